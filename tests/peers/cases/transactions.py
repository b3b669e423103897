"""Compare-and-set and transactions: beside etcd, and beside plain pools."""

import itertools
import shutil
import sys

from clusters import Cluster, Point, all_fresh
from comparison import Comparison, Results, column

CODES = ("repl:3", "rs:5,3")
COUNTER_BYTES = 8
# By title: the operation, whether it has many keys, and how many are outstanding. A handle has seen the latest tag of
# one key, but not those of many.
COSTS = {
    "get": ("get", True, 1),
    "put, one key": ("put", False, 1),
    "put, many keys": ("put", True, 1),
    "put, 64 outstanding": ("put", True, 64),
}


def stores(bench: Comparison) -> dict[str, Cluster]:
    clusters = {code: bench.areg(f"writers-{i}", CODE=code, UP="--transactional") for i, code in enumerate(CODES)}
    if shutil.which("etcd"):
        return clusters | {"etcd": Cluster("etcd", "writers")}
    print("bench: etcd is left out; to compare with it, install etcd-server and etcd-client", file=sys.stderr)
    return clusters


def writer_counts(bench: Comparison) -> tuple[int, ...]:
    return (1, 4) if bench.options.quick else (1, 2, 4, 8, 16, 32)


def add_contention(bench: Comparison, case: str, results: Results) -> None:
    """Latency includes all retries. Fairness is Jain's index: 1 is even, and 1/writers is one writer alone."""
    figures = {"per second": "ops_s", "p99 ms": "p99_ms", "fairness": "fairness"}
    for code in CODES:
        sides = {side: results[side] for side in (code, "etcd") if side in results}
        for unit, name in figures.items():
            bench.add_sides(f"{case}, {code}", unit, name, sides)
        bench.add(f"{case}, {code}", "conflicts for each success", column(results[code], "conflicts_per_op"))
        bench.add(f"{case}, {code}", "unknown outcomes", [sum(column(results[code], "unknown"))])


def case_decided(bench: Comparison) -> None:
    """1 to 32 writers that increment one counter: beside etcd; and a transactional pool beside a plain one"""
    prefixes = (f"counter{i}-" for i in itertools.count())
    with all_fresh(stores(bench)) as clusters:
        for count in writer_counts(bench):
            results = bench.in_turns(clusters, lambda cluster: bench.measure(
                cluster, "update", COUNTER_BYTES, 1, "-c", count, "-a", 0, "-K", next(prefixes)))  # fmt: skip
            add_contention(bench, f"increment, {count} writers", results)
    many = 200 if bench.options.quick else 5000
    pools = {"transactional": bench.areg("transactional", UP="--transactional"), "plain": bench.areg("plain")}
    with all_fresh(pools):
        for cluster in pools.values():
            cluster.measure("fill", 256, many, "-c", 64)
        for title, (op, has_many_keys, outstanding) in COSTS.items():
            results = bench.load(pools, op, 256, many if has_many_keys else 1, "-c", outstanding)
            bench.add_costs(f"transactional pool: {title}", results)
            bench.add_sides(f"transactional pool: {title}", "median ms", "p50_ms", results)


def case_transactions(bench: Comparison) -> None:
    """a commit beside a conditional put; transfers between two accounts by 1 to 32 writers: beside etcd"""
    many = 100 if bench.options.quick else 1000
    prefixes = (f"counter{i}-" for i in itertools.count())

    def write_alone(cluster: Cluster, op: str) -> Point:
        """Without the reads before the write."""
        key_count, prefix = (2, "k") if op == "transfer" else (1, next(prefixes))
        return bench.measure(cluster, op, COUNTER_BYTES, key_count, "-W", "-c", 1, "-a", 0, "-K", prefix)

    with all_fresh(stores(bench)) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", COUNTER_BYTES, many, "-c", 16)
        for code in CODES:
            ops = {"commit": "transfer", "conditional put": "update"}
            results = bench.in_turns(ops, lambda op: write_alone(clusters[code], op), times=3)
            bench.add_sides(f"commit of 2 keys, {code}", "median ms", "p50_ms", results)
        for account_count in (many, 20):
            for count in writer_counts(bench):
                results = bench.load(clusters, "transfer", COUNTER_BYTES, account_count, "-c", count, "-a", 0)
                add_contention(bench, f"transfer, {account_count} accounts, {count} writers", results)
