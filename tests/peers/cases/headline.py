"""
The pool that most users have: transactional, with keys and 64 shards. Beside as many members of etcd as it has hosts, a
plain pool and the floor.
"""

import contextlib
import itertools
import time

from cases.many_keys import IDLE_CHECKPOINT_SECONDS
from cases.transactions import ACCOUNT_COUNT, CODES_BY_HOSTS, COUNTER_BYTES, TRANSFER_RATE_MIN, TRANSFERS
from cases.transactions import areg_on, etcd_on
from clusters import Cluster, Point, all_fresh
from comparison import Comparison, Results, busy_mark, key_count_for, only

SMALL_BYTES = 256
LARGE_BYTES = 1 << 20
KEY_COUNT = 1024
DELAY = "1ms"  # each way
ALONE = ("-c", 1, "-a", 0)
PROCESSES = ("-c", 64, "-a", 0, "-p")
OUTSTANDING = ("-c", 64, "-a", 64)
# The operation, the load and its flags, and the goal for the CPU time beside each other side; 0: none.
SMALL_LOADS: list[tuple[str, str, tuple[object, ...], dict[str, float]]] = [
    ("put", "one at a time", ALONE, {"plain": 1.15, "etcd": 1}),
    ("get", "one at a time", ALONE, {"etcd": 0}),
    ("put", "64 outstanding", OUTSTANDING, {"etcd": 0}),
    ("get", "64 outstanding", OUTSTANDING, {"etcd": 0}),
    ("put", "64 processes", PROCESSES, {"floor": 1.8, "plain": 0, "etcd": 0}),
    ("get", "64 processes", PROCESSES, {"floor": 1.4, "etcd": 0}),
]


def stores(bench: Comparison, name: str, count: int) -> dict[str, Cluster]:
    return {
        "areg": areg_on(bench, name, count),
        "plain": areg_on(bench, f"{name}-plain", count, "--secure --shards 64"),
        "etcd": etcd_on(name, count),
    }


def add_goals(bench: Comparison, case: str, results: Results, cpu_goals: dict[str, float]) -> None:
    for other, goal in cpu_goals.items():
        bench.add_costs(case, only(results, "areg", other), cpu=goal)


def updates(bench: Comparison, clusters: dict[str, Cluster]) -> Results:
    """A read and then a conditional write, by one writer."""
    prefixes = (f"counter{i}-" for i in itertools.count())
    return bench.in_turns(
        clusters, lambda cluster: bench.measure(cluster, "update", COUNTER_BYTES, 1, *ALONE, "-K", next(prefixes))
    )


def transfers(bench: Comparison, clusters: dict[str, Cluster], loads: list[tuple[int, int]]) -> dict[str, Results]:
    """`loads` has the numbers of accounts and writers. Returns the results by title."""
    for cluster in clusters.values():
        cluster.measure("fill", COUNTER_BYTES, ACCOUNT_COUNT, "-c", 16)
    return {
        f"transfer, {accounts} accounts, {writers} writers": bench.load(
            clusters, "transfer", COUNTER_BYTES, accounts, "-c", writers, "-a", 0
        )
        for accounts, writers in loads
    }


def measure_headline(bench: Comparison, code: str, clusters: dict[str, Cluster]) -> None:
    def among(*others: str) -> dict[str, Cluster]:
        return {side: clusters[side] for side in ("areg", *others)}

    for cluster in clusters.values():
        cluster.measure("fill", SMALL_BYTES, KEY_COUNT, "-c", 8)
    for op, load, flags, cpu_goals in SMALL_LOADS:
        results = bench.load(among(*cpu_goals), op, SMALL_BYTES, KEY_COUNT, *flags)
        add_goals(bench, f"{code}: {op} 256 B, {load}", results, cpu_goals)
        if flags is ALONE:
            bench.add_sides(f"{code}: {op} 256 B, {load}", "median ms", "p50_ms", only(results, "areg", "etcd"))
    bench.add_costs(f"{code}: update, one at a time", updates(bench, among("etcd")))
    for title, results in transfers(bench, among("etcd"), list(TRANSFERS)).items():
        bench.add_costs(f"{code}: {title}", results, rate=TRANSFER_RATE_MIN)
    for cluster in among("etcd").values():
        cluster.measure("fill", LARGE_BYTES, key_count_for(LARGE_BYTES), "-c", 8)
    for op in ("get", "put"):
        results = bench.load(among("etcd"), op, LARGE_BYTES, key_count_for(LARGE_BYTES), "-c", 16)
        bench.add_costs(f"{code}: {op} 1 MiB, 16 outstanding", results)


def case_headline(bench: Comparison) -> None:
    """transactional pools with keys, ec:2+1 and ec:3+2: beside as many members of etcd, a plain pool and the floor"""
    for count in bench.options.members:
        floor = Cluster("floor", f"headline-{count}", settings={"N": str(count), "K": str(count // 2 + 1)})
        with all_fresh(stores(bench, "headline", count) | {"floor": floor}) as clusters:
            measure_headline(bench, CODES_BY_HOSTS[count], clusters)


def distant_stores(bench: Comparison, count: int) -> dict[str, Cluster]:
    links = {"DELAY": DELAY, "LINKS": str(bench.options.prefix / "bin/areg-links")}
    pool = {"CODE": CODES_BY_HOSTS[count], "HOSTS": str(count), "SHARDS": "64", "POOL": "transactional"}
    settings = links | pool | {"SECURE": "1", "BANDWIDTH": "none", "SYNC": bench.options.sync[0]}
    return {
        "areg": Cluster("areg-slow", f"distance-{count}", bench.options.prefix, settings),
        "etcd": etcd_on("distance", count, **links),
    }


def case_distance(bench: Comparison) -> None:
    """the same pools and etcd, with a round trip of 2 ms between any two processes"""

    def add_rows(title: str, results: Results) -> None:
        case = f"{CODES_BY_HOSTS[count]}, 2 ms: {title}{busy_mark(*results.values())}"
        bench.add_sides(case, "per second", "ops_s", results)
        bench.add_sides(case, "median ms", "p50_ms", results)

    for count in bench.options.members:
        with all_fresh(distant_stores(bench, count)) as clusters:
            for cluster in clusters.values():
                cluster.measure("fill", SMALL_BYTES, KEY_COUNT, "-c", 16)
            for op, load, flags, _ in SMALL_LOADS:
                if flags is not PROCESSES:
                    add_rows(f"{op} 256 B, {load}", bench.load(clusters, op, SMALL_BYTES, KEY_COUNT, *flags))
            add_rows("update, one at a time", updates(bench, clusters))
            for title, results in transfers(bench, clusters, [(ACCOUNT_COUNT, 1), *TRANSFERS]).items():
                add_rows(title, results)


def fill(cluster: Cluster, key_count: int) -> None:
    with cluster.running(keeps_data=True):
        cluster.measure("fill", SMALL_BYTES, key_count, "-c", 512, "-a", 128)
        time.sleep(2)  # for the confirmations
        cluster.settle()


def filled_stores(bench: Comparison, host_count: int) -> dict[str, Cluster]:
    count = bench.options.keys
    return {side: each.filled(count, fill) for side, each in stores(bench, f"million-{count}", host_count).items()}


def case_million(bench: Comparison) -> None:
    """the same pools: puts of 256 B, 64 outstanding, among many keys"""
    count, seconds = bench.options.keys, bench.options.seconds

    def turn(cluster: Cluster) -> Point:
        flags = [*OUTSTANDING, "-w", seconds, "-t", 5 * seconds, "-b", 1 << 20]
        point = cluster.measure("put", SMALL_BYTES, count, *flags)
        if cluster.peer == "areg":
            time.sleep(IDLE_CHECKPOINT_SECONDS)  # It must not run in the next turn.
        cluster.settle()
        return point

    for host_count in bench.options.members:
        with contextlib.ExitStack() as stack:
            kept = filled_stores(bench, host_count)
            clusters = {side: stack.enter_context(each.running(True)) for side, each in kept.items()}
            case = f"{CODES_BY_HOSTS[host_count]}: put 256 B, 64 outstanding, {count} keys"
            add_goals(bench, case, bench.in_turns(clusters, turn), {"plain": 1.3, "etcd": 0.6})
