"""Many writes to one log, queue or counter, which combine within a handle."""

import itertools

from cases.transactions import COUNTER_BYTES, POOL
from clusters import Cluster, Point, all_fresh
from comparison import Comparison, busy_mark, only

OUTSTANDING = 64
GAIN_MIN = 15
LOADS = {
    "appends of 256 B to one log": ("append", 256),
    "appends of 1 KiB to one log": ("append", 1024),
    "pushes of 256 B to one long queue": ("push", 256),
    "increments of one counter": ("increment", COUNTER_BYTES),
}


def case_combining(bench: Comparison) -> None:
    """appends, pushes and increments on one key: 64 at a time on one handle, beside one"""
    prefixes = (f"new{i}-" for i in itertools.count())

    def turn(op: str, size: int, cluster: Cluster, outstanding: int) -> Point:
        return bench.measure(cluster, op, size, 1, "-c", outstanding, "-K", next(prefixes))

    with all_fresh(bench.builds("combining", CODE="ec:3+2", HOSTS="5", UP=POOL)) as clusters:
        sides = {"areg": (clusters["areg"], OUTSTANDING), "one": (clusters["areg"], 1)}
        if "before" in clusters:
            sides["before"] = clusters["before"], OUTSTANDING
        for title, (op, size) in LOADS.items():
            results = bench.in_turns(sides, lambda side: turn(op, size, *side))
            case = f"{title}, {OUTSTANDING} at a time{busy_mark(*results.values())}"
            bench.add_sides(case, "per second", "ops_s", only(results, "areg", "one"), at_least=GAIN_MIN)
            bench.add_sides(case, "median ms", "p50_ms", only(results, "areg", "one"))
            if "before" in results:
                bench.add_sides(case, "per second", "ops_s", only(results, "areg", "before"))
