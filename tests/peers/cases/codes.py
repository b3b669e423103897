"""The code ec: beside rs with the same fragments, and while hosts fail."""

import json
import subprocess
import time

from cases.transactions import POOL
from clusters import Cluster, Point, all_fresh, run
from comparison import Comparison, column, key_count_for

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


def case_failure(bench: Comparison) -> None:
    """a client of ec:3+2 with 500 operations a second, while a host is killed or freezes: its slowest operations"""
    client = "--json", "--mix", "a", "--value", 256, "--keys", 200, "--clients", 1, "--rate", 500, "--depth", 256
    seconds = bench.options.seconds

    def measure(actions: tuple[str, str] | None) -> Point:
        command = cluster.lab("bench", *client, "--no-fill", "--run", f"{round(4000 * seconds)}ms")
        with subprocess.Popen(command, stdout=subprocess.PIPE) as load:
            time.sleep(seconds)
            if actions:
                cluster.set_hosts("s2", actions[0])
            report = json.loads(load.communicate()[0])
        if actions:
            cluster.set_hosts("s2", actions[1])
        cluster.settle()
        point = {"failed": sum(report[kind]["failed"] + report[kind]["unknown"] for kind in ("read", "write"))}
        return point | {f"{kind} {name} ms": report[kind][f"{name}_ns"] / 1e6
                        for kind in ("read", "write") for name in ("p50", "max")}

    faults = {"no failure": None, "a host is killed": ("kill", "start"), "a host freezes": ("pause", "resume")}
    with bench.areg("failure", CODE="ec:3+2", HOSTS="5", UP=POOL).fresh() as cluster:
        run(*cluster.lab("bench", *client, "--ops", 1))
        for fault, rounds in bench.in_turns(faults, measure).items():
            for name in sorted(rounds[0].keys() - {"failed"}):
                bench.add(fault, name, column(rounds, name))
            bench.add(fault, "failed operations", [sum(column(rounds, "failed"))], at_most=0)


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
