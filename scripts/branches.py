#!/usr/bin/env python3
"""Lists the branches that neither the tests nor the simulator took in the runs of scripts/coverage.sh."""
import argparse
import collections
import dataclasses
import json
import pathlib
import re

import profiles


@dataclasses.dataclass(frozen=True, order=True)
class Branch:
    """One of the two outcomes of a condition, or a case of a switch."""

    path: str
    line: int
    column: int
    condition: str
    outcome: bool


def branch_counts(profile: pathlib.Path, sources: list[str]) -> collections.Counter[Branch]:
    counts: collections.Counter[Branch] = collections.Counter()
    for report in profiles.export(profile, sources):
        for file in json.loads(report)["data"][0]["files"]:
            path = profiles.from_root(file["filename"])
            if path not in sources:
                continue
            lines = (profiles.ROOT / path).read_text().splitlines()
            for line, column, end_line, end_column, true_count, false_count, *_ in file["branches"]:
                condition = lines[line - 1][column - 1:end_column - 1 if end_line == line else None]
                if re.match(r"!?((S3_)?PLANTED|SWITCHED_OFF)\(|(true|false)$", condition):
                    continue
                counts[Branch(path, line, column, condition, True)] += true_count
                if not re.match(r"(case|default|switch)\b", condition):
                    counts[Branch(path, line, column, condition, False)] += false_count
    return counts


def share(counts: list[int]) -> str:
    return f"{100 * sum(map(bool, counts)) / max(len(counts), 1):5.1f} % of {len(counts):6,}"


def print_summary(profile: pathlib.Path) -> None:
    sources = profiles.counted_sources()
    profiles.compile_originals(sources)
    lines = profiles.line_counts(profile, sources)
    branches = branch_counts(profile, sources)
    groups: dict[str, set[str]] = collections.defaultdict(set)
    for path in sources:
        groups[path.split("/")[0]].add(path)
    groups |= {"critical": set(profiles.critical_sources()), "all": set(sources)}
    print(f"{'':10}{'lines':>17}{'branches':>21}")
    for name, paths in groups.items():
        line_share = share([count for path in paths for count in lines[path].values()])
        branch_share = share([count for branch, count in branches.items() if branch.path in paths])
        print(f"{name:10}{line_share}    {branch_share}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", metavar="FILE", help="default: those of scripts/critical_files.txt")
    parser.add_argument("--tests", default="", metavar="REGEX", help="count only the tests with such a name")
    parser.add_argument("--summary", action="store_true", help="show the share of lines and branches in each folder")
    options = parser.parse_args()
    chosen = [profile for profile in profiles.all_profiles() if re.search(options.tests, profile.stem)]
    if not chosen:
        parser.error(f"no test with a profile matches {options.tests}")
    merged = profiles.BUILD / "merged.profdata"
    profiles.merge(chosen, merged)
    if options.summary:
        print_summary(merged)
        return
    sources = [path for pattern in options.files for path in profiles.sources_matching(pattern)]
    sources = sources or profiles.critical_sources()
    profiles.compile_originals(sources)
    counts = branch_counts(merged, sources)
    missed = sorted(branch for branch, count in counts.items() if not count)
    for branch in missed:
        print(f"{branch.path}:{branch.line}: never {str(branch.outcome).lower()}: {branch.condition}")
    print(f"branches: {len(missed)} of {len(counts)} were never taken")


if __name__ == "__main__":
    main()
