"""Queues with partitions, whose writers do not take turns."""

import itertools

from cases.python import run_script
from clusters import ROOT, Cluster, Point
from comparison import Comparison, column

WORKER_COUNT = 16
GAIN_MIN = 10
# A worker commits about six orders a second, so a measurement needs a multiple of the usual time.
TIME_FACTOR = 4
SETTINGS = {"CODE": "ec:3+2", "HOSTS": "5", "SHARDS": "64", "POOL": "transactional", "SECURE": "1", "BANDWIDTH": "none",
            "DELAY": "10ms"}  # fmt: skip


def case_orders(bench: Comparison) -> None:
    """orders with a job, at a round trip of 20 ms: 16 workers beside one, with and without partitions"""
    queues = (f"mail{i}" for i in itertools.count())

    def measure(cluster: Cluster, partition_count: int, worker_count: int) -> Point:
        load = next(queues), partition_count, worker_count, TIME_FACTOR * bench.options.seconds
        return run_script("orders.py", cluster, ROOT / "python", bench.options.prefix, *load)

    with bench.builds("orders", "areg-slow", **SETTINGS)["areg"].fresh() as cluster:
        for partition_count in 64, 16, 0:
            goal = {"at_least": GAIN_MIN} if partition_count == 64 else {}
            sides = {"areg": WORKER_COUNT, "one worker": 1}
            results = bench.in_turns(sides, lambda worker_count: measure(cluster, partition_count, worker_count))
            case = f"orders with a job, 20 ms, {partition_count or 'no'} partitions, {WORKER_COUNT} workers"
            bench.add_sides(case, "per second", "ops_s", results, **goal)
            bench.add(case, "timeouts", [sum(column(results["areg"], "failed"))])
