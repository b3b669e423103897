"""Compare-and-set and transactions: beside etcd, and beside plain pools."""

import itertools
import shutil
import sys

from clusters import Cluster, Point, all_fresh
from comparison import Comparison, Results, column

CODES = ("repl:3", "rs:5,3")
COUNTER_BYTES = 8
# Like for like: the pool that most users have, on as many hosts as etcd has members. Both survive as many failures.
POOL = "--secure --shards 64 --transactional"
CODES_BY_HOSTS = {3: "ec:2+1", 5: "ec:3+2"}
ACCOUNT_COUNT = 1000
TRANSFERS = ((ACCOUNT_COUNT, 8), (20, 32))  # accounts and writers
TRANSFER_RATE_MIN = 1.1  # of etcd's
# By title: the operation, whether it has many keys, and how many are outstanding. A handle has seen the latest tag of
# one key, but not those of many.
COSTS = {
    "get": ("get", True, 1),
    "put, one key": ("put", False, 1),
    "put, many keys": ("put", True, 1),
    "put, 64 outstanding": ("put", True, 64),
}


def with_etcd(clusters: dict[str, Cluster], etcd: Cluster) -> dict[str, Cluster]:
    if shutil.which("etcd"):
        return clusters | {"etcd": etcd}
    print("bench: etcd is left out; to compare with it, install etcd-server and etcd-client", file=sys.stderr)
    return clusters


def stores(bench: Comparison) -> dict[str, Cluster]:
    clusters = {code: bench.areg(f"writers-{i}", CODE=code, UP="--transactional") for i, code in enumerate(CODES)}
    return with_etcd(clusters, Cluster("etcd", "writers"))


def areg_on(bench: Comparison, name: str, host_count: int, up: str = POOL) -> Cluster:
    return bench.areg(f"{name}-{host_count}", CODE=CODES_BY_HOSTS[host_count], HOSTS=str(host_count), UP=up)


def etcd_on(name: str, member_count: int, **settings: str) -> Cluster:
    return Cluster("etcd", f"{name}-{member_count}", settings={"N": str(member_count)} | settings)


def writer_counts(bench: Comparison) -> tuple[int, ...]:
    return (1, 4) if bench.options.quick else (1, 2, 4, 8, 16, 32)


def add_contention(bench: Comparison, case: str, code: str, results: Results, **rate_goal: float) -> None:
    """Latency includes all retries. Fairness is Jain's index: 1 is even, and 1/writers is one writer alone."""
    sides = {side: results[side] for side in (code, "etcd") if side in results}
    bench.add_sides(f"{case}, {code}", "per second", "ops_s", sides, **rate_goal)
    for unit, name in {"p99 ms": "p99_ms", "fairness": "fairness"}.items():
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
            for code in CODES:
                add_contention(bench, f"increment, {count} writers", code, results)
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
    """a commit beside a conditional put; transfers between two accounts: beside as many members of etcd"""
    prefixes = (f"counter{i}-" for i in itertools.count())
    others = [] if bench.options.quick else [(accounts, writers) for accounts, _ in TRANSFERS for writers in (1, 8, 32)]

    def write_alone(cluster: Cluster, op: str) -> Point:
        """Without the reads before the write."""
        key_count, prefix = (2, "k") if op == "transfer" else (1, next(prefixes))
        return bench.measure(cluster, op, COUNTER_BYTES, key_count, "-W", "-c", 1, "-a", 0, "-K", prefix)

    for count in bench.options.members:
        code = CODES_BY_HOSTS[count]
        with all_fresh(with_etcd({code: areg_on(bench, "transfers", count)}, etcd_on("transfers", count))) as clusters:
            for cluster in clusters.values():
                cluster.measure("fill", COUNTER_BYTES, ACCOUNT_COUNT, "-c", 16)
            ops = {"commit": "transfer", "conditional put": "update"}
            results = bench.in_turns(ops, lambda op: write_alone(clusters[code], op), times=3)
            bench.add_sides(f"commit of 2 keys, {code}", "median ms", "p50_ms", results)
            for accounts, writers in dict.fromkeys([*others, *TRANSFERS]):
                results = bench.load(clusters, "transfer", COUNTER_BYTES, accounts, "-c", writers, "-a", 0)
                goal = {"at_least": TRANSFER_RATE_MIN} if (accounts, writers) in TRANSFERS else {}
                add_contention(bench, f"transfer, {accounts} accounts, {writers} writers", code, results, **goal)
