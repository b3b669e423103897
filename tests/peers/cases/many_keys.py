"""Clusters with millions of keys. They are filled once, and kept."""

import contextlib
import json
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from clusters import Cluster, Point, run
from comparison import Comparison, busy_mark, only

SMALL_BYTES = 100
FEW_KEYS = 1000
IDLE_CHECKPOINT_SECONDS = 11


def process_figure(pid: int, name: str) -> int:
    (line,) = [line for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith(f"{name}:")]
    return int(line.split()[1])


def fill_by_puts(cluster: Cluster, key_count: int) -> None:
    with cluster.running(keeps_data=True):
        cluster.measure("fill", SMALL_BYTES, key_count, "-c", 512, "-a", 128)
        time.sleep(2)  # for the confirmations
        cluster.settle()


def fill_stores(cluster: Cluster, key_count: int) -> None:
    """With copies of one register."""
    fill_by_puts(cluster, 1)
    for index in cluster.data.glob("cluster/*/data.mdb"):
        run(f"{cluster.prefix}/tests/bench/store_fill", index.parent, f"k{SMALL_BYTES}-", key_count)


def areg_with(bench: Comparison, key_count: int) -> Cluster:
    return bench.areg(str(key_count)).filled(key_count, fill_stores)


def etcd_with_keys(bench: Comparison) -> Cluster:
    return Cluster("etcd", str(bench.options.keys)).filled(bench.options.keys, fill_by_puts)


def many_puts(bench: Comparison, cluster: Cluster, key_count: int, seconds: float) -> Point:
    flags = ["-c", 64, "-a", 64, "-w", bench.options.seconds, "-t", seconds, "-b", 1 << 20]
    return cluster.measure("put", SMALL_BYTES, key_count, *flags)


def case_keys(bench: Comparison) -> None:
    """puts of 100 B, 64 outstanding, among many keys: beside etcd, and beside 1,000 keys"""
    count, seconds = bench.options.keys, bench.options.seconds
    sides = {
        "areg": (areg_with(bench, count), count, 10 * seconds),
        "1,000 keys": (areg_with(bench, FEW_KEYS), FEW_KEYS, 2 * seconds),
        "etcd": (etcd_with_keys(bench), count, 5 * seconds),
    }

    def turn(side: tuple[Cluster, int, float]) -> Point:
        point = many_puts(bench, *side)
        if side is sides["areg"]:
            time.sleep(IDLE_CHECKPOINT_SECONDS)  # It must not run in the next turn.
        side[0].settle()
        return point

    with contextlib.ExitStack() as stack:
        for cluster, _, _ in sides.values():
            stack.enter_context(cluster.running(keeps_data=True))
        results = bench.in_turns(sides, turn)
    case = f"put 100 B, 64 outstanding, {count:,} keys"
    beside_etcd = only(results, "areg", "etcd")
    bench.add_costs(case, beside_etcd, cpu=0.5, rate=1)
    bench.add_costs(case, only(results, "areg", "1,000 keys"), cpu=1.3)
    bench.add_sides(case + busy_mark(*beside_etcd.values()), "bytes to each disk", "disk_bytes", beside_etcd)


def case_bytes(bench: Comparison) -> None:
    """the same load for a long time: bytes to each disk"""
    count, seconds = bench.options.keys, bench.options.long
    with areg_with(bench, count).running(keeps_data=True) as cluster:
        point = many_puts(bench, cluster, count, seconds)
    case = f"put 100 B, 64 outstanding, {count:,} keys, for {seconds:g} s{busy_mark([point])}"
    bench.add(case, "bytes to each disk", [point["disk_bytes"]], at_most=1500)
    bench.add(case, "CPU ms", [point["cpu_ms_op"]])
    bench.add(case, "per second", [point["ops_s"]])


def replace_host(bench: Comparison, original: Cluster) -> tuple[float, Point, Point]:
    """In a copy of the cluster. Returns the seconds, and a client's figures before and meanwhile."""
    cluster = Cluster("areg", "replace", original.prefix)
    cluster.script("down")
    shutil.copytree(original.data, cluster.data)
    load = cluster.lab("bench", "--json", "--value", SMALL_BYTES, "--keys", 200, "--clients", 1)
    load += ["--rate", "100", "--depth", "64"]
    with cluster.running():
        try:
            new_host = run(*cluster.lab("host", "s6", "add", "-q")).strip()
            usual = json.loads(run(*load, "--run", f"{3 * bench.options.seconds}s"))
            change = ["apply", "replace", "s2", new_host, "--plans", str(cluster.data / "plans"), "-q"]
            with subprocess.Popen([*load, "--no-fill", "--run", "1h"], stdout=subprocess.PIPE) as client:
                try:
                    start = time.monotonic()
                    run(*cluster.command("areg-reconfig", *change, "--seeds", cluster.seeds()))
                    seconds = time.monotonic() - start
                finally:
                    client.send_signal(signal.SIGTERM)
                return seconds, usual, json.loads(client.communicate()[0])
        finally:
            run(*cluster.lab("host", "all", "kill"))


def case_replace(bench: Comparison) -> None:
    """replace a host of a cluster with many keys, once: a client's p99 meanwhile, beside the usual one"""
    count = bench.options.keys
    seconds, usual, meanwhile = replace_host(bench, areg_with(bench, count))
    case = f"replace a host, {count:,} keys"
    bench.add(case, "seconds", [seconds])
    for kind in ("read", "write"):
        p99_ms, usual_ms = (figures[kind]["p99_ns"] / 1e6 for figures in (meanwhile, usual))
        bench.add(case, f"p99 of {kind}s, ms", [p99_ms], ("usual", [usual_ms]), at_most=3)


def large_host(bench: Comparison) -> Cluster:
    count = bench.options.registers
    return bench.areg(f"host-{count}", CODE="repl:1").filled(count, fill_stores)


def case_host(bench: Comparison) -> None:
    """one host with very many registers: its own memory under load, and its start"""
    cluster, count = large_host(bench), bench.options.registers
    case = f"one host, {count:,} registers"
    peak_kib = 0

    def restart(action: str) -> float:
        run(*cluster.lab("host", "s1", action, "--timeout", "300s"))
        with open(cluster.data / "cluster/s1/data.mdb", "rb", buffering=0) as index:
            while index.read(1 << 20):  # into the page cache
                pass
        start = time.monotonic()
        run(*cluster.lab("host", "s1", "start", "--timeout", "300s"))
        run(*cluster.command("areg", "stat", f"k{SMALL_BYTES}-{count - 1}", "--seeds", cluster.seeds()))
        return time.monotonic() - start

    def watch(work: Callable[[], object]) -> None:
        nonlocal peak_kib
        (host,) = json.loads(run(*cluster.lab("host", "--json")))["hosts"]
        with ThreadPoolExecutor() as pool:
            result = pool.submit(work)
            while not wait([result], timeout=0.05).done:
                peak_kib = max(peak_kib, process_figure(host["pid"], "RssAnon"))
            result.result()

    with cluster.running(keeps_data=True):
        try:
            flags = ["-c", 256, "-t", 15 * bench.options.seconds, "-b", 1 << 20]
            watch(lambda: cluster.measure("put", SMALL_BYTES, count, *flags))
            bench.add(case, "seconds until it serves after kill -9", [restart("kill")], at_most=10)
            watch(lambda: time.sleep(bench.options.seconds))
            bench.add(case, "seconds until it serves after a stop", [restart("stop")], at_most=10)
            bench.add(case, "most RssAnon, MiB", [peak_kib / 1024], at_most=256)
        finally:
            run(*cluster.lab("host", "s1", "kill"))


def prepare(bench: Comparison, cases: list[str]) -> None:
    count = bench.options.keys
    if "keys" in cases:
        etcd_with_keys(bench)
        areg_with(bench, FEW_KEYS)
    if {"keys", "bytes", "replace"}.intersection(cases):
        areg_with(bench, count)
    if "host" in cases:
        large_host(bench)
