"""How gateways and hosts scale with cores and disks. On few cores, sleeps stand in for work."""

import array
import itertools
import os
import subprocess
from pathlib import Path

from cases.transactions import POOL
from clusters import Cluster, Point, all_fresh, fail, preloadable
from comparison import Comparison, column, key_count_for

MIB = 1 << 20
SMALL = 256, 1024  # size and keys


def gateway(bench: Comparison, name: str, hub_count: int, **settings: str) -> Cluster:
    settings |= {"AREG_S3_HUBS": str(hub_count), "LD_PRELOAD": preloadable("cores_layer")}
    return Cluster("areg-s3", f"{name}-{hub_count}", bench.options.prefix, settings)


def hosts(bench: Comparison, name: str, **settings: str) -> Cluster:
    return bench.areg(name, CODE="ec:3+2", HOSTS="5", UP=POOL, **settings)


def slow_disks(bench: Comparison, name: str, read_ms: int, **settings: str) -> Cluster:
    return hosts(bench, name, LD_PRELOAD=preloadable("disk_layer"), DISK_READ_MS=str(read_ms), **settings)


def pids_of(cluster: Cluster, program: str) -> list[int]:
    return [pid for pid in cluster.pids() if Path(f"/proc/{pid}/comm").read_text() == f"{program}\n"]


def cpu_seconds(cluster: Cluster, program: str) -> float:
    stats = [Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split() for pid in pids_of(cluster, program)]
    return sum(int(fields[11]) + int(fields[12]) for fields in stats) / os.sysconf("SC_CLK_TCK")


def peak_mib(cluster: Cluster, program: str) -> float:
    statuses = [Path(f"/proc/{pid}/status").read_text() for pid in pids_of(cluster, program)]
    return max(int(status.partition("VmHWM:")[2].split()[0]) for status in statuses) / 1024


def seconds_under_locks(cluster: Cluster) -> list[float]:
    return [ns / 1e9 for ns in array.array("Q", Path(cluster.settings["LOCKS_FILE"]).read_bytes())[1::2]]


def case_locks(bench: Comparison) -> None:
    """the share of a gateway's CPU time under its busiest lock, with gets of 16 MiB: 8 hubs, and one"""
    load = 16 * MIB, 16, "-c", 16

    def get(cluster: Cluster) -> Point:
        before, total = seconds_under_locks(cluster), cpu_seconds(cluster, "areg-s3")
        bench.measure(cluster, "get", *load)
        held = max(now - then for now, then in zip(seconds_under_locks(cluster), before))
        return {"percent": 100 * held / (cpu_seconds(cluster, "areg-s3") - total)}

    goals: dict[int, dict[str, float]] = {8: {"at_most": 12}, 1: {}}
    for hub_count, goal in goals.items():
        cluster = gateway(bench, "locks", hub_count)
        cluster.settings["LOCKS_FILE"] = str(cluster.data / "locks")
        with cluster.fresh():
            cluster.measure("fill", *load)
            shares = [get(cluster)["percent"] for _ in range(bench.options.repeat)]
            bench.add(f"S3 gets of 16 MiB, {hub_count} hubs", "% of the CPU time under one lock", shares, None, **goal)


def case_hubs(bench: Comparison) -> None:
    """a gateway whose large sends sleep 10 ms each: 8 hubs beside one"""
    sides = {f"{count} hubs": gateway(bench, "hubs", count, SEND_MS="10") for count in (8, 1)}
    with all_fresh(sides) as clusters:
        results = bench.in_turns(clusters, lambda cluster: cluster.measure("fill", MIB, 96, "-c", 16))
        bench.add_sides("S3 puts of 1 MiB, sends of 10 ms", "per second", "ops_s", results, at_least=6)


def case_readers(bench: Comparison) -> None:
    """hosts whose large reads sleep: 8 readers beside one, and small gets beside such reads"""
    load = MIB, key_count_for(MIB), "-c", 64
    sides = {f"{n} readers": slow_disks(bench, f"readers-{n}", 10, AREG_STORAGE_READERS=str(n)) for n in (8, 1)}
    with all_fresh(sides) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", *load)
        results = bench.load(clusters, "get", *load)
        bench.add_sides("gets of 1 MiB, reads of 10 ms", "per second", "ops_s", results, at_least=6)

    def small_gets(is_beside: bool) -> Point:
        small = "get", *SMALL, "-c", 1, "-a", 0, "-t", bench.options.seconds, "-w", 2
        if not is_beside:
            return cluster.measure(*small)
        flags = "-q", "--mix", "c", "--value", "1MiB", "--keys", 16, "--clients", 16, "--run", "1h"
        with subprocess.Popen(cluster.lab("bench", *flags), stdout=subprocess.DEVNULL) as large:
            try:
                point = cluster.measure(*small)
                return point if large.poll() is None else fail("the large gets have ended early")
            finally:
                large.terminate()

    with slow_disks(bench, "readers", 200).fresh() as cluster:
        cluster.measure("fill", *SMALL, "-c", 8)
        results = bench.in_turns({"beside": True, "alone": False}, small_gets)
        bench.add_sides("small gets beside reads of 200 ms", "p99 ms", "p99_ms", results, at_most=2)


def case_threads(bench: Comparison) -> None:
    """small gets of 64 threads: beside 64 at a time on one handle"""
    with hosts(bench, "threads").fresh() as cluster:
        cluster.measure("fill", *SMALL, "-c", 8)
        depths = {"threads": 0, "one handle": 64}
        results = bench.in_turns(depths, lambda depth: bench.measure(cluster, "get", *SMALL, "-c", 64, "-a", depth))
        bench.add_costs("get 256 B, 64 threads", results, rate=0.5)


def case_five(bench: Comparison) -> None:
    """sealed gets of 1 MiB from ec:3+2: beside five members of etcd"""
    load = MIB, key_count_for(MIB), "-c", 16
    with all_fresh({"areg": hosts(bench, "five"), "etcd": Cluster("etcd", "five", settings={"N": "5"})}) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", *load)
        bench.add_costs("get 1 MiB, 16 outstanding", bench.load(clusters, "get", *load), cpu=0.8, rate=1.1)


def case_sizing(bench: Comparison) -> None:
    """the cores of hosts, clients and a gateway for a GiB/s and for 10,000 small writes a second, with keys"""

    def through_gateway(op: str, size: int, count: int, outstanding: int) -> Point:
        before = {program: cpu_seconds(cluster, program) for program in ("aregd", "areg-s3")}
        cluster.measure(op, size, count, "-c", outstanding, "-K", next(prefixes) if op == "fill" else "k")
        cluster.settle()
        units = count * size / (1 << 30) if size >= MIB else count / 10_000
        return {program: (cpu_seconds(cluster, program) - seconds) / units for program, seconds in before.items()}

    prefixes = (f"new{i}-" for i in itertools.count())
    for case, load in (
        ("1 GiB/s of S3 gets", ("scan", 16 * MIB, 64, 8)),
        ("1 GiB/s of S3 puts", ("fill", 16 * MIB, 32, 8)),
        ("10,000 S3 puts of 4 KiB a second", ("fill", 4096, 8192, 64)),
    ):
        with Cluster("areg-s3", "sizing", bench.options.prefix, {"UP": "--secure"}).fresh() as cluster:
            cluster.measure("fill", *load[1:3], "-c", load[3])
            cluster.settle()
            rounds = [through_gateway(*load) for _ in range(bench.options.repeat)]
            for program, name in ("aregd", "hosts"), ("areg-s3", "gateway"):
                bench.add(case, f"cores: {name}", column(rounds, program))
                bench.add(case, f"peak MiB of one: {name}", [peak_mib(cluster, program)])

    large = 4 * MIB, key_count_for(4 * MIB)
    for case, op, values, flags, per_second in (
        ("1 GiB/s of gets", "get", large, ("-c", 8), 256),
        ("1 GiB/s of puts", "put", large, ("-c", 8), 256),
        ("10,000 puts of 256 B a second, one process", "put", SMALL, ("-c", 64, "-a", 64), 10_000),
        ("10,000 puts of 256 B a second, 64 processes", "put", SMALL, ("-c", 64, "-a", 0, "-p"), 10_000),
    ):
        with hosts(bench, "sizing").fresh() as cluster:
            cluster.measure("fill", *values, "-c", 8)
            rounds = bench.load({"areg": cluster}, op, *values, *flags)["areg"]
            for figure, name in ("srv_ms_op", "hosts"), ("cli_ms_op", "clients"):
                bench.add(case, f"cores: {name}", [ms * per_second / 1000 for ms in column(rounds, figure)])
            bench.add(case, "peak MiB of one: hosts", [peak_mib(cluster, "aregd")])
