#!/usr/bin/python3
"""Plants random bugs of one line, one at a time, and runs the tests that cover that line until one fails.

A mutant has a changed comparison, a dropped condition or statement, or a narrower type. One that survives shows a gap
in the tests, unless it changes no behaviour. Run scripts/coverage.sh first. The sources stay as they are: only
build/cov gets the mutants. The exit code is 1 if any survives.
"""
import argparse
import collections
import contextlib
import os
import pathlib
import random
import re
import resource
import select
import signal
import subprocess
import sys
import time
from typing import Iterator, NamedTuple, Optional

import profiles
from mutations import Mutant, mutants_of
from profiles import BUILD, MUTANT_SOURCE, Run, Test

DATA_BYTES_MAX = 8 << 30  # of each process: a mutant may allocate in an endless loop


def limit_test() -> None:
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_DATA, (DATA_BYTES_MAX, DATA_BYTES_MAX))
    for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):  # which a background job ignores
        signal.signal(number, signal.SIG_DFL)


def plant(mutant: Mutant) -> dict[str, str]:
    """Returns the environment of a build in which clang reads the mutant in place of its source.

    The objects then depend on the mutant's file. So every later build makes them anew once that file is gone.
    """
    MUTANT_SOURCE.write_bytes(mutant.source())
    for name in profiles.objects_of(mutant.path):
        (BUILD / name).unlink(missing_ok=True)
    source = re.sub(r"\W", ".", mutant.path)
    return {"CCACHE_DISABLE": "1", "CCC_OVERRIDE_OPTIONS": f"# s/^.*{source}$/{MUTANT_SOURCE.name}/ O0 +-w"}


def start(test: Test) -> subprocess.Popen[bytes]:
    return subprocess.Popen(test.command, cwd=test.folder, env=os.environ | test.environment, stdin=subprocess.DEVNULL,
                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True,
                            preexec_fn=limit_test)


def stop(process: subprocess.Popen[bytes]) -> None:
    """After SIGINT, a test ends its cluster and deletes its files."""
    for number in (signal.SIGINT, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(timeout=10)


class Failure(NamedTuple):
    run: Run
    is_timeout: bool


def first_failure(runs: list[Run], tests: dict[str, Test]) -> Optional[Failure]:
    """Runs these tests at once. A test also fails if it takes much longer than without a mutant."""
    deadline = time.monotonic() + 15 + 5 * max(run.seconds for run in runs)
    running: dict[int, tuple[Run, subprocess.Popen[bytes]]] = {}
    with contextlib.ExitStack() as stack:
        for run in runs:
            process = start(tests[run.test])
            stack.callback(stop, process)
            descriptor = os.pidfd_open(process.pid)
            stack.callback(os.close, descriptor)
            running[descriptor] = run, process
        while running:
            ended = select.select(list(running), [], [], max(deadline - time.monotonic(), 0))[0]
            if not ended:
                return Failure(next(iter(running.values()))[0], is_timeout=True)
            for run, process in map(running.pop, ended):
                if process.wait() != 0:
                    return Failure(run, is_timeout=False)
    return None


class Trials:
    def __init__(self, sources: list[str], options: argparse.Namespace) -> None:
        self.options = options
        self.tests = profiles.list_tests(options.tests)
        self.runs = list(profiles.runs_of_tests(sources, self.tests))
        self.finds: collections.Counter[tuple[str, str]] = collections.Counter()  # by source and test

    def cost(self, run: Run, path: str) -> float:
        """Quick tests go first, and those that concentrate on this source or have found its other mutants."""
        source = pathlib.PurePath(path)
        is_neighbour = run.test.startswith(".".join(["unit", *source.parent.parts]))
        promise = (1 + 3 * is_neighbour + 10 * (source.stem in run.test)) * (1 + self.finds[path, run.test])
        return float((run.seconds + 0.3) / promise / len(run.lines[path]) ** 2)

    def affordable(self, runs: list[Run]) -> Iterator[Run]:
        seconds_left = self.options.seconds
        for run in runs:
            if run.seconds <= seconds_left:
                seconds_left -= run.seconds
                yield run

    def groups(self, runs: list[Run]) -> Iterator[list[Run]]:
        """The first tests are the most likely to fail, so groups begin small."""
        done_count = 0
        while done_count < len(runs):
            group = runs[done_count:done_count + min(done_count + 1, self.options.jobs)]
            if any(self.tests[run.test].runs_alone for run in group):
                group = group[:1]
            yield group
            done_count += len(group)

    def build(self, runs: list[Run], environment: dict[str, str]) -> bool:
        """False: the mutant does not compile."""
        result = profiles.build([target for run in runs for target in self.tests[run.test].targets()], environment)
        if result.returncode != 0 and not re.search(rf"^{MUTANT_SOURCE.name}:.*error", result.stdout, re.MULTILINE):
            sys.exit(result.stdout + result.stderr)
        return result.returncode == 0

    def passes_without_mutant(self, run: Run, path: str) -> bool:
        profiles.compile_originals([path])
        return self.build([run], profiles.CCACHE_ENVIRONMENT) and not first_failure([run], self.tests)

    def verdict(self, mutant: Mutant) -> Optional[str]:
        """None: the mutant does not compile."""
        covering = [run for run in self.runs if mutant.line in run.lines[mutant.path]]
        chosen = list(self.affordable(sorted(covering, key=lambda run: self.cost(run, mutant.path))))
        environment = plant(mutant)
        for group in self.groups(chosen):
            if not self.build(group, environment):
                return None
            if not (failure := first_failure(group, self.tests)):
                continue
            # A busy machine can also cause a timeout, or the failure of a test with real processes.
            is_doubtful = failure.is_timeout or failure.run.test.startswith("cluster.")
            if is_doubtful and not self.passes_without_mutant(failure.run, mutant.path):
                print(f"mutants: {failure.run.test} also fails without a mutant, and is left out", flush=True)
                self.runs.remove(failure.run)
                return self.verdict(mutant)
            self.finds[mutant.path, failure.run.test] += 1
            return f"found by {failure.run.test}{' (timeout)' if failure.is_timeout else ''}"
        return f"SURVIVED {len(chosen)} of the {len(covering)} tests that run this line"


def mutants_named(argument: str) -> Iterator[Mutant]:
    pattern, _, lines = argument.partition(":")
    if lines and not re.fullmatch(r"\d+(-\d+)?(,\d+(-\d+)?)*", lines):
        sys.exit(f"{argument}: lines are given like 10,20-30")
    spans = [[int(number) for number in span.split("-")] for span in lines.split(",") if span]
    for path in profiles.sources_matching(pattern):
        for mutant in mutants_of(path):
            if not spans or any(span[0] <= mutant.line <= span[-1] for span in spans):
                yield mutant


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", metavar="FILE[:LINES]",
                        help="such as server/store/wal.c:10,20-30 (default: those of scripts/critical_files.txt)")
    parser.add_argument("--count", type=int, default=100, metavar="N", help="plant N mutants at most (default: 100)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="default: a random one")
    parser.add_argument("--tests", default="", metavar="REGEX", help="run only the tests with such a name")
    parser.add_argument("--seconds", type=float, default=120,
                        help="give each mutant only tests that usually take so long together (default: 120)")
    parser.add_argument("--jobs", type=int, default=2 * (os.cpu_count() or 1), metavar="N",
                        help="run N tests at once (default: two for each core)")
    parser.add_argument("--list", action="store_true", help="only show the mutants")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    profiles.all_profiles()
    population = sorted({mutant for name in options.files or profiles.critical_sources()
                         for mutant in mutants_named(name)})
    drawn = sorted(random.Random(options.seed).sample(population, min(options.count, len(population))))
    print(f"mutants: {len(drawn)} of {len(population)}, with --seed {options.seed}", flush=True)
    if options.list:
        print(*(f"{mutant.path}:{mutant.line}: {mutant.description}" for mutant in drawn), sep="\n")
        return 0
    sources = sorted({mutant.path for mutant in drawn})
    profiles.compile_originals(sources)
    trials = Trials(sources, options)
    verdicts = []
    for path in sources:
        try:
            for mutant in (mutant for mutant in drawn if mutant.path == path):
                verdict = trials.verdict(mutant)
                print(f"{path}:{mutant.line}: {mutant.description:.150}: {verdict or 'does not compile'}", flush=True)
                verdicts += [verdict] if verdict else []
        finally:
            profiles.compile_originals([path])
    found_count = sum(verdict.startswith("found") for verdict in verdicts)
    print(f"mutants: {found_count} of {len(verdicts)} were found")
    return 0 if found_count == len(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
