"""The Python package, and features that are measured through it."""

import json
import subprocess
import sys
from pathlib import Path

from clusters import HERE, PEERS_TMP, ROOT, Cluster, Point, fail, run
from comparison import Comparison, column


def run_script(name: str, cluster: Cluster, package: Path, prefix: Path, *arguments: object) -> Point:
    variables = {"PYTHONPATH": str(package), "AREG_LIBRARY": f"{prefix}/lib/libareg.so.0"}
    variables["AREG_SEEDS"] = cluster.seeds()
    point: Point = json.loads(run(sys.executable, "-B", HERE / name, *arguments, variables=variables))
    return point


def package_of(prefix: Path) -> Path:
    """A build directory is two levels below its source."""
    for folder in (prefix / "python", prefix / "../../python"):
        if (folder / "areg").is_dir():
            return folder
    fail(f"{prefix} has no folder python/, and is not in a source tree")


def case_python(bench: Comparison) -> None:
    """each kind of call of the Python package, on a decided pool without flushes; and its puts beside those of C"""
    builds = {"areg": (ROOT / "python", bench.options.prefix)}
    if bench.options.against:
        builds["before"] = (package_of(bench.options.against), bench.options.against)
    with bench.areg("python", SYNC="none", UP="--decided").fresh() as cluster:
        results = bench.in_turns(builds, lambda build: run_script("python_calls.py", cluster, *build))
        in_c = bench.load({"C": cluster}, "put", 256, 64, "-c", 64)["C"]
    for call in results["areg"][0]:
        sides = {side: [point[call] for point in rounds] for side, rounds in results.items()}
        bench.add_sides(f"Python: {call}", "per second", "per_s", sides)
        bench.add_sides(f"Python: {call}", "client's CPU us", "cpu_us", sides)
    rates = [point["asyncio put"]["per_s"] for point in results["areg"]]
    bench.add("Python: asyncio put", "per second", rates, ("C", column(in_c, "ops_s")))


def case_watch(bench: Comparison) -> None:
    """the time from a put's return to its event: beside a get; and the hosts' CPU time for 10,000 idle watches"""
    with bench.areg("watch", UP="--transactional").fresh() as cluster:
        arguments = "watch_delay.py", cluster, ROOT / "python", bench.options.prefix
        rounds = [run_script(*arguments) for _ in range(bench.options.repeat)]
    bench.add("event of a watch", "median ms", column(rounds, "event_ms"), ("get", column(rounds, "get_ms")), at_most=2)
    count = 100 if bench.options.quick else 10_000
    with bench.areg("idle-watches", CODE="repl:3", UP="--shards 64", SYNC="none").fresh() as cluster:
        point = run_script("idle_watches.py", cluster, ROOT / "python", bench.options.prefix, count, *cluster.pids())
    bench.add(f"{count:,} idle watches, 64 shards", "% of a core on a host", [point["percent"]], at_most=10)


def case_deadlines(bench: Comparison) -> None:
    """a put and a transaction with deadlines, among 32 bulk writers on disks of 20 MB/s: beside a put without one"""
    layer = PEERS_TMP / "disk_layer.so"
    run("cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", layer, ROOT / "tests/cluster/disk_layer.c")
    disk = {"LD_PRELOAD": str(layer), "DISK_BYTES_PER_S": "20000000"}
    with bench.areg("deadlines", CODE="repl:3", UP="--transactional", SYNC="none", **disk).fresh() as cluster:
        load = "--mix", "w", "--clients", 32, "--keys", 1000, "--value", "300KiB", "--run", "1h", "--timeout", "30s"
        with subprocess.Popen(cluster.lab("bench", "--json", *load), stdout=subprocess.DEVNULL) as bulk:
            try:
                arguments = "urgent_writes.py", cluster, ROOT / "python", bench.options.prefix
                rounds = [run_script(*arguments) for _ in range(bench.options.repeat)]
            finally:
                bulk.terminate()
    without = "put without", column(rounds, "without_ms")
    bench.add("put with a deadline, beside bulk writes", "median ms", column(rounds, "put_ms"), without, at_most=0.5)
    bench.add("the same for a transaction", "median ms", column(rounds, "transaction_ms"), without, at_most=1)
