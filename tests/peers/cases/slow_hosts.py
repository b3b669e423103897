"""The code ec on hosts whose flushes take longer: tests/cluster/disk_layer.c reads each host's delay from a file."""

import json
import subprocess
import time
from collections.abc import Iterable

from clusters import Cluster, Point, fail, preloadable, run
from comparison import Comparison, column

HOSTS = [f"s{number}" for number in range(1, 6)]
SLOW_HOSTS = ["s1"]
NO_HOSTS: list[str] = []
SLOW_MS = "100"
BUSY_MS = "100", "0-200", "1000-2000"
MINIMUM = 5 / 3  # values that a write with ec:3+2 sends
PUT_COUNT = 500
NAMING_SECONDS_MAX = 60


def slowed(bench: Comparison, name: str, flags: str) -> Cluster:
    return bench.areg(name, CODE="ec:3+2", HOSTS="5", UP=flags, SYNC="batch", LD_PRELOAD=preloadable("disk_layer"))


def delay(cluster: Cluster, hosts: Iterable[str], milliseconds: str) -> None:
    """The other hosts get no delay."""
    for host in HOSTS:
        (cluster.data / "cluster" / f"{host}.delay").write_text(milliseconds if host in hosts else "0")


def writes(cluster: Cluster, *flags: object) -> list[str]:
    return cluster.lab("bench", "--json", "--mix", "w", "--clients", 1, "--timeout", "60s", *flags)


def measure(cluster: Cluster, *flags: object) -> Point:
    """The client is new, so its first writes pay for learning about the hosts."""
    point: Point = json.loads(run(*writes(cluster, *flags)))
    if point["write"]["ok"] != point["write"]["ops"]:
        fail(f"writes have failed: {point['write']['errors']}")
    return point | {"p50_ms": point["write"]["p50_ns"] / 1e6}


def seconds_until_named(cluster: Cluster, hosts: list[str]) -> float:
    start = time.monotonic()
    while time.monotonic() < start + 2 * NAMING_SECONDS_MAX:
        status = subprocess.run(
            cluster.command("areg-reconfig", "status", "--json", "--seeds", cluster.seeds()), stdout=subprocess.PIPE
        )
        if [host["id"] for host in json.loads(status.stdout)["hosts"] if host["slow"]] == hosts:
            break
        time.sleep(0.5)
    return time.monotonic() - start


def case_lagging(bench: Comparison) -> None:
    """ec:3+2 with 100 ms more for each flush on one host: beside the same cluster without that"""

    def put_beside(hosts: list[str]) -> Point:
        delay(cluster, hosts, SLOW_MS)
        point = measure(cluster, "--value", size, "--keys", 256, "--ops", PUT_COUNT)
        delay(cluster, [], "0")
        cluster.settle()
        return point

    with slowed(bench, "slow", "--transactional").fresh() as cluster:
        for size in "256B", "64KiB":
            results = bench.in_turns({"slow": SLOW_HOSTS, "usual": NO_HOSTS}, put_beside, times=3)
            case = f"put {size}, one slow host"
            bench.add_sides(case, "median ms", "p50_ms", results, at_most=1.5)
            bench.add(case, "rounds", column(results["slow"], "rounds_per_write"), at_most=2.05)
        with subprocess.Popen(writes(cluster, "--rate", 50, "--run", "1h"), stdout=subprocess.DEVNULL) as load:
            try:
                for case, hosts in ("status names the host", SLOW_HOSTS), ("and stops after its recovery", NO_HOSTS):
                    time.sleep(0 if bench.options.quick else 20)  # until the hosts remember only the present state
                    delay(cluster, hosts, SLOW_MS)
                    bench.add(case, "s", [seconds_until_named(cluster, hosts)], at_most=NAMING_SECONDS_MAX)
            finally:
                load.terminate()


def case_busy(bench: Comparison) -> None:
    """the bytes of an upload to ec:3+2 while the flushes of all hosts take longer: beside the code's minimum"""

    def upload_with(milliseconds: str) -> Point:
        delay(cluster, HOSTS, milliseconds)
        size = "8MiB" if bench.options.quick else "64MiB"
        point = measure(cluster, "--pool", "objects", "--value", size, "--keys", 1, "--ops", 1)
        delay(cluster, [], "0")
        time.sleep(int(milliseconds.split("-")[-1]) * 2 / 1000)  # A host that is still in a flush would be late.
        return {"sent": point["counters"]["bytes_sent"] / point["value_bytes"]}

    with slowed(bench, "busy", "--objects").fresh() as cluster:
        for milliseconds, rounds in bench.in_turns({ms: ms for ms in ("0", *BUSY_MS)}, upload_with).items():
            case, minimum = f"upload, {milliseconds} ms more for each flush", ("minimum", [MINIMUM] * len(rounds))
            bench.add(case, "bytes for each byte", column(rounds, "sent"), minimum, at_most=1.05)
