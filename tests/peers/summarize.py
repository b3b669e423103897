#!/usr/bin/env python3
"""Print the medians of all results in $PEERS_TMP (default: build/peers) as Markdown tables.

Runs in which other processes used more than 0.3 cores are left out. If a point has only such runs, they are used, and
the row is marked with *.
"""

import argparse
import json
import os
import statistics
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Run = dict[str, Any]

FOREIGN_CORES_MAX = 0.3
POINT_FIELDS = ("op", "size", "conc", "peer", "mode")
COLUMNS = {
    "ops_s": "ops/s", "mb_s": "MB/s", "p50_ms": "p50 ms", "p99_ms": "p99 ms", "cpu_ms_op": "CPU ms/op",
    "srv_ms_op": "servers", "cli_ms_op": "client", "kthr_ms_op": "kernel threads", "lo_b_op": "net B/op",
    "disk_wr_b_op": "disk B/op", "disk_flush_op": "flushes/op", "rss_mb": "RSS MiB",
}  # fmt: skip


def number(value: float) -> str:
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def figures(runs: list[Run]) -> list[str]:
    """The medians of one point, the numbers of runs used and failed, and the spread of the throughput."""
    good = [run for run in runs if run["ops"] and not run["errors"]]
    quiet = [run for run in good if run["foreign_cores"] <= FOREIGN_CORES_MAX]
    used = quiet or good
    if not used:
        return ["-"] * len(COLUMNS) + ["0", str(len(runs)), "-"]
    medians = [number(statistics.median(run[field] for run in used)) for field in COLUMNS]
    rates = [run["ops_s"] for run in used]
    spread = (max(rates) - min(rates)) / statistics.median(rates)
    return [*medians, f"{len(used)}{'' if quiet else '*'}", str(len(runs) - len(good)), f"{spread:.0%}"]


def load_rows(runs: list[Run]) -> Iterator[list[str]]:
    points = defaultdict(list)
    for run in runs:
        if run["op"] in ("put", "get"):
            points[tuple(run[field] for field in POINT_FIELDS)].append(run)
    for point in sorted(points):
        yield [*map(str, point), *figures(points[point])]


def disk_rows(runs: list[Run]) -> Iterator[list[str]]:
    for run in runs:
        if run["op"] == "diskuse":
            ratios = (allocated / run["user_bytes"] for allocated in (run["after"] - run["before"], run["after"]))
            yield [run["peer"], run["mode"], str(run["size"]), *map(number, ratios)]


def print_table(heading: list[str], rows: list[list[str]]) -> None:
    if rows:
        for row in (heading, ["---"] * len(heading), *rows):
            print("|", " | ".join(row), "|")
        print()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("peers", nargs="*", metavar="PEER", help="only these stores (default: all)")
    peers = parser.parse_args().peers
    folder = Path(os.environ.get("PEERS_TMP") or Path(__file__).resolve().parents[2] / "build" / "peers") / "results"
    files = [file for file in sorted(folder.glob("*.jsonl")) if not peers or file.stem in peers]
    runs = [json.loads(line) for file in files for line in file.read_text().splitlines()]
    if not runs:
        parser.exit(1, f"no results in {folder}\n")
    print_table([*POINT_FIELDS, *COLUMNS.values(), "runs", "failed", "spread"], list(load_rows(runs)))
    print_table(["peer", "mode", "size", "disk growth / value bytes", "disk use / value bytes"], list(disk_rows(runs)))


if __name__ == "__main__":
    main()
