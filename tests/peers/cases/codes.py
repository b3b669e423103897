"""The code ec, beside rs with the same fragments."""

import time

from clusters import Cluster, all_fresh
from comparison import Comparison, key_count_for

MIB = 1 << 20
DOWN = "s2,s4"
OUTAGE_KEY_COUNT = 2048
CATCH_UP_SECONDS_MAX = 300


def both_codes(bench: Comparison) -> dict[str, Cluster]:
    codes = {"ec": "ec:3+2", "rs": "rs:5,3"}
    return {name: bench.areg(name, CODE=code, HOSTS="5", UP="--transactional") for name, code in codes.items()}


def case_ec(bench: Comparison) -> None:
    """ec:3+2 beside rs:5,3, and with two hosts down"""
    degraded = bench.areg("ec-down", CODE="ec:3+2", HOSTS="5", UP="--transactional")
    with all_fresh(both_codes(bench)) as clusters, degraded.fresh():
        degraded.set_hosts(DOWN, "kill")
        for size, outstanding in (MIB, 16), (MIB, 1), (256, 1):
            key_count, case = key_count_for(size), f"{size >> 20} MiB" if size >= MIB else f"{size} B"
            for cluster in *clusters.values(), degraded:
                cluster.measure("fill", size, key_count, "-c", 8)
            for op in "put", "get":
                title = f"{op} {case}, {outstanding} outstanding"
                results = bench.load(clusters, op, size, key_count, "-c", outstanding)
                bench.add_costs(title, results, cpu=1.1 if size == MIB else 0)
                goal = {"at_most": 1.5} if (op, size) == ("put", MIB) else {}
                bench.add_sides(title, "p99 ms", "p99_ms", results, **goal)
            if outstanding > 1:
                results = bench.load({"down": degraded, "all up": clusters["ec"]}, "put", size, key_count, "-c", 16)
                bench.add_sides(f"put {case}, 16 outstanding, two down", "per second", "ops_s", results, at_least=0.5)


def disk_mib(cluster: Cluster) -> float:
    return sum(file.stat().st_blocks for file in cluster.data.glob("cluster/s*/*")) * 512 / MIB


def case_outage(bench: Comparison) -> None:
    """the disks of ec:3+2 after an outage during which 2 GiB were written, beside rs:5,3 without one"""
    with all_fresh(both_codes(bench)) as clusters:
        ec, rs = clusters["ec"], clusters["rs"]
        ec.set_hosts(DOWN, "kill")
        for cluster in ec, rs:
            cluster.measure("fill", MIB, OUTAGE_KEY_COUNT, "-c", 8)
        rs.settle()
        usual = "rs", [disk_mib(rs)]
        bench.add("during the outage, three hosts", "MiB", [disk_mib(ec)], usual)
        ec.set_hosts(DOWN, "start")
        start = time.monotonic()
        ec.settle()
        while disk_mib(ec) > 1.05 * usual[1][0] and time.monotonic() < start + CATCH_UP_SECONDS_MAX:
            time.sleep(1)
        bench.add("after it", "MiB", [disk_mib(ec)], usual, at_most=1.05)
        bench.add("time until then", "s", [time.monotonic() - start], at_most=CATCH_UP_SECONDS_MAX)
