"""The pool that most users have: transactional, with keys and 64 shards. Beside a plain one, etcd and the floor."""

import contextlib
import time

from cases.many_keys import IDLE_CHECKPOINT_SECONDS
from cases.transactions import COUNTER_BYTES
from clusters import Cluster, Point, all_fresh
from comparison import Comparison, Results, key_count_for, only

SMALL_BYTES = 256
KEY_COUNT = 1024
ALONE = ("-c", 1, "-a", 0)
PROCESSES = ("-c", 64, "-a", 0, "-p")
OUTSTANDING = ("-c", 64, "-a", 64)
# The operation, the load and its flags, and the goal for the CPU time beside each other side; 0: none.
SMALL_LOADS: list[tuple[str, str, tuple[object, ...], dict[str, float]]] = [
    ("put", "one at a time", ALONE, {"plain": 1.15, "etcd": 1}),
    ("get", "one at a time", ALONE, {"etcd": 0}),
    ("get", "64 outstanding", OUTSTANDING, {"etcd": 0}),
    ("put", "64 processes", PROCESSES, {"floor": 1.8, "plain": 0, "etcd": 0}),
    ("get", "64 processes", PROCESSES, {"floor": 1.4}),
]


def stores(bench: Comparison, name: str) -> dict[str, Cluster]:
    return {
        "areg": bench.areg(name, UP="--secure --shards 64 --transactional"),
        "plain": bench.areg(f"{name}-plain", UP="--secure --shards 64"),
        "etcd": Cluster("etcd", name),
    }


def add_goals(bench: Comparison, case: str, results: Results, cpu_goals: dict[str, float]) -> None:
    for other, goal in cpu_goals.items():
        bench.add_costs(case, only(results, "areg", other), cpu=goal)


def case_headline(bench: Comparison) -> None:
    """a transactional pool with keys: beside a plain one, etcd and the floor"""
    with all_fresh(stores(bench, "headline") | {"floor": Cluster("floor", "headline")}) as clusters:

        def among(*others: str) -> dict[str, Cluster]:
            return {side: clusters[side] for side in ("areg", *others)}

        for cluster in clusters.values():
            cluster.measure("fill", SMALL_BYTES, KEY_COUNT, "-c", 8)
        for op, load, flags, cpu_goals in SMALL_LOADS:
            results = bench.load(among(*cpu_goals), op, SMALL_BYTES, KEY_COUNT, *flags)
            add_goals(bench, f"{op} 256 B, {load}", results, cpu_goals)
            if flags is ALONE:
                bench.add_sides(f"{op} 256 B, {load}", "median ms", "p50_ms", only(results, "areg", "etcd"))
        for cluster in among("etcd").values():
            cluster.measure("fill", COUNTER_BYTES, 1000, "-c", 16)
        for account_count, writer_count, goal in ((1000, 8, 0.7), (20, 32, 0.4)):
            results = bench.load(among("etcd"), "transfer", COUNTER_BYTES, account_count, "-c", writer_count, "-a", 0)
            bench.add_costs(f"transfer, {account_count} accounts, {writer_count} writers", results, rate=goal)
        size = 1 << 20
        for cluster in among("etcd").values():
            cluster.measure("fill", size, key_count_for(size), "-c", 8)
        for op in ("get", "put"):
            results = bench.load(among("etcd"), op, size, key_count_for(size), "-c", 16)
            bench.add_costs(f"{op} 1 MiB, 16 outstanding", results)


def fill(cluster: Cluster, key_count: int) -> None:
    with cluster.running(keeps_data=True):
        cluster.measure("fill", SMALL_BYTES, key_count, "-c", 512, "-a", 128)
        time.sleep(2)  # for the confirmations
        cluster.settle()


def filled_stores(bench: Comparison) -> dict[str, Cluster]:
    count = bench.options.keys
    return {side: cluster.filled(count, fill) for side, cluster in stores(bench, f"million-{count}").items()}


def case_million(bench: Comparison) -> None:
    """the same pool: puts of 256 B, 64 outstanding, among many keys"""
    count, seconds = bench.options.keys, bench.options.seconds

    def turn(cluster: Cluster) -> Point:
        flags = [*OUTSTANDING, "-w", seconds, "-t", 5 * seconds, "-b", 1 << 20]
        point = cluster.measure("put", SMALL_BYTES, count, *flags)
        if cluster.peer == "areg":
            time.sleep(IDLE_CHECKPOINT_SECONDS)  # It must not run in the next turn.
        cluster.settle()
        return point

    with contextlib.ExitStack() as stack:
        clusters = {side: stack.enter_context(each.running(True)) for side, each in filled_stores(bench).items()}
        results = bench.in_turns(clusters, turn)
        add_goals(bench, f"put 256 B, 64 outstanding, {count} keys", results, {"plain": 1.3, "etcd": 0.6})
