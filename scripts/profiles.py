#!/usr/bin/env python3
"""The profiles in build/cov: for each test that has passed, how often it ran each part of the product.

A profile counts by function. So it stays valid when lines move, except for the functions whose branches have changed.

As a program, this serves scripts/coverage.sh:

    ctest ... | profiles.py    copy CTest's output, and turn the counters of each finished test into its profile
    profiles.py keep NAME      do that for the counters of a run outside of CTest
    profiles.py targets REGEX  print what must be built for these tests
"""
import collections
import dataclasses
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
from typing import Any, Iterable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = ROOT / "build/cov"
COUNTERS = BUILD / "counters"  # tests/tiers.cmake gives each test a folder here
PROFILES = BUILD / "profiles"
MUTANT_SOURCE = BUILD / "mutant.c"
CCACHE_ENVIRONMENT = {"CCACHE_DEPEND": "1", "CCACHE_BASEDIR": str(ROOT)}  # as in scripts/build.sh
# What tests in Python or the shell run, or preload.
PROGRAMS = ["areg", "aregd", "areg-lab", "areg-reconfig", "areg-gateway", "areg-s3", "areg-s3-planted",
            "dying_client", "lazy_lab", "date_layer", "disk_layer", "flush_layer", "power_layer"]


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    command: list[str]  # empty while its program is not built
    folder: str
    environment: dict[str, str]
    runs_alone: bool

    def targets(self) -> list[str]:
        if not self.command:
            return [self.name.replace("unit", "test", 1).replace(".", "_") if self.name.startswith("unit.") else "all"]
        built = [word for word in self.command if word.startswith(f"{BUILD}/") and os.path.isfile(word)]
        return [os.path.relpath(path, BUILD) for path in built] or PROGRAMS


def list_tests(pattern: str) -> dict[str, Test]:
    listed = subprocess.run(["ctest", "--show-only=json-v1"], cwd=BUILD, capture_output=True, check=True).stdout
    tests = {}
    for test in (test for test in json.loads(listed)["tests"] if re.search(pattern, test["name"])):
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        environment = dict(entry.split("=", 1) for entry in properties.get("ENVIRONMENT", []))
        environment.pop("LLVM_PROFILE_FILE", None)
        tests[test["name"]] = Test(test["name"], test.get("command", []), properties["WORKING_DIRECTORY"], environment,
                                   bool(properties.get("RUN_SERIAL")))
    return tests


@dataclasses.dataclass(frozen=True)
class Compilation:
    """A source is compiled once for the product, and perhaps again with planted bugs."""

    words: list[str]

    @property
    def output(self) -> str:
        return self.words[self.words.index("-o") + 1]


@functools.cache
def compilations() -> dict[str, list[Compilation]]:
    """By the source's path from the root."""
    found = collections.defaultdict(list)
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        found[str(pathlib.Path(entry["file"]).relative_to(ROOT))].append(Compilation(shlex.split(entry["command"])))
    return dict(found)


def objects_of(path: str) -> list[str]:
    return [compilation.output for compilation in compilations()[path]]


def build(targets: list[str], environment: dict[str, str]) -> subprocess.CompletedProcess[str]:
    command = ["ninja", "-j", os.environ.get("AREG_JOBS", str(os.cpu_count())), *targets]
    return subprocess.run(command, cwd=BUILD, env=os.environ | environment, capture_output=True, text=True)


def compile_originals(sources: list[str]) -> None:
    """The objects tell where the counted parts are. They may be outdated, or those of a mutant."""
    MUTANT_SOURCE.unlink(missing_ok=True)
    objects = [name for path in sources for name in objects_of(path)]
    result = build(objects, CCACHE_ENVIRONMENT)
    if result.returncode != 0:
        sys.exit(result.stdout + result.stderr)


def counted_sources() -> list[str]:
    """Generated files hold only data."""
    counted = (path for path, each in compilations().items() if any("-fcoverage-mapping" in c.words for c in each))
    return sorted(path for path in counted if not path.startswith("build/"))


def critical_sources() -> list[str]:
    lines = (ROOT / "scripts/critical_files.txt").read_text().splitlines()
    return [path for line in lines if line and not line.startswith("#") for path in sources_matching(line)]


def sources_matching(pattern: str) -> list[str]:
    found = [path for path in counted_sources() if pathlib.PurePath("/", path).match(f"/{pattern}")]
    return found or sys.exit(f"{pattern} is no C source of the product; give its path from the top of the tree")


def all_profiles() -> list[pathlib.Path]:
    return sorted(PROFILES.glob("*.profdata")) or sys.exit("there are no profiles; run scripts/coverage.sh first")


def merge(inputs: Iterable[pathlib.Path], output: pathlib.Path) -> None:
    # A process that is killed while it starts may leave half a file.
    subprocess.run(["llvm-profdata-22", "merge", "--sparse", "--failure-mode=all", "-o", output, *inputs], check=True)


def export(profile: pathlib.Path, sources: list[str], *options: str) -> Iterator[str]:
    """The reports of llvm-cov. It takes one form of each function, so planted bugs need a report of their own."""
    counted = [each for path in sources for each in compilations()[path] if "-fcoverage-mapping" in each.words]
    for is_planted in (False, True):
        objects = [each.output for each in counted if ("-DAREG_PLANTED" in each.words) == is_planted]
        if objects:
            command = ["llvm-cov-22", "export", "--skip-functions", "--skip-expansions", f"--instr-profile={profile}",
                       *options, objects[0], *(f"--object={path}" for path in objects[1:])]
            yield subprocess.run(command, cwd=BUILD, capture_output=True, text=True, check=True).stdout


def from_root(reported: str) -> str:
    return re.sub(r"^([.][.]?/)+", "", reported.removeprefix(f"{BUILD}/").removeprefix(f"{ROOT}/"))


def line_counts(profile: pathlib.Path, sources: list[str]) -> dict[str, collections.Counter[int]]:
    """How often each line with code has run."""
    counts: dict[str, collections.Counter[int]] = {path: collections.Counter() for path in sources}
    for report in export(profile, sources, "--format=lcov"):
        for record in report.split("SF:")[1:]:
            path = from_root(record.partition("\n")[0])
            for line, count in re.findall(r"^DA:(\d+),(\d+)", record, re.MULTILINE) if path in counts else ():
                counts[path][int(line)] += int(count)
    return counts


@dataclasses.dataclass(frozen=True)
class Run:
    """What one test has run."""

    test: str
    seconds: float
    lines: dict[str, set[int]]


def runs_of_tests(sources: list[str], tests: Iterable[str]) -> Iterator[Run]:
    """The first call for a source takes some minutes. Its results are kept beside the profiles."""
    digests = {path: hashlib.sha256((ROOT / path).read_bytes()).hexdigest() for path in sources}
    wanted = set(tests)
    for profile in (profile for profile in all_profiles() if profile.stem in wanted):
        notes_file = profile.with_suffix(".json")
        notes = json.loads(notes_file.read_text())
        stale = [path for path in sources if notes["sources"].get(path, {}).get("digest") != digests[path]]
        if stale:
            for path, counts in line_counts(profile, stale).items():
                notes["sources"][path] = {"digest": digests[path], "lines": list(+counts)}
            notes_file.write_text(json.dumps(notes))
        yield Run(profile.stem, notes["seconds"], {path: set(notes["sources"][path]["lines"]) for path in sources})


def collect(test: str, seconds: float, has_passed: bool) -> None:
    profile = PROFILES / f"{test}.profdata"
    profile.unlink(missing_ok=True)
    counters = list((COUNTERS / test).glob("*.profraw"))
    if has_passed and counters:
        merge(counters, profile)
        notes: dict[str, Any] = {"seconds": seconds, "sources": {}}
        profile.with_suffix(".json").write_text(json.dumps(notes))
    shutil.rmtree(COUNTERS / test, ignore_errors=True)


def follow_ctest() -> None:
    for line in sys.stdin.buffer:
        sys.stdout.buffer.write(line)
        sys.stdout.flush()
        if finished := re.match(rb" *\d+/\d+ Test +#\d+: (\S+) [.* ]*(.*\S) +([\d.]+) sec$", line):
            collect(finished[1].decode(), float(finished[3]), has_passed=finished[2] == b"Passed")


def main(words: list[str]) -> None:
    PROFILES.mkdir(exist_ok=True)
    if not words:
        follow_ctest()
    elif words[0] == "keep":
        collect(words[1], seconds=0, has_passed=True)
    else:
        print(*sorted({target for test in list_tests(words[1]).values() for target in test.targets()}), sep="\n")


if __name__ == "__main__":
    main(sys.argv[1:])
