"""Large objects through areg, Python and the S3 gateway."""

import itertools
import os
import resource
import sys
import time
from collections.abc import Callable
from pathlib import Path

from clusters import PEERS_TMP, Cluster, Point, all_fresh, run
from comparison import Comparison

from .python import package_of

BYTES = 256 << 20
SOURCE = PEERS_TMP / "object"
PYTHON = {
    "put": "import areg, shutil, sys\nwith areg.Client().open(sys.argv[1], 'wb') as file:\n"
    f"    shutil.copyfileobj(open('{SOURCE}', 'rb'), file, 1 << 20)",
    "get": "import areg, sys\nfile, room = areg.Client().open(sys.argv[1]), bytearray(1 << 20)\n"
    "while file.readinto(room):\n    pass",
}


def cpu_seconds(pids: list[int]) -> float:
    """Of the servers, and of all programs that have ended."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    threads = (path for pid in pids for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    return ended.ru_utime + ended.ru_stime + sum(int(path.read_text().split()[0]) for path in threads) / 1e9


def measure_program(cluster: Cluster, *command: object) -> Point:
    assert cluster.prefix
    variables = {"PYTHONPATH": str(package_of(cluster.prefix)), "AREG_LIBRARY": f"{cluster.prefix}/lib/libareg.so.0"}
    variables["AREG_SEEDS"] = cluster.data.with_name("variables").read_text().split("AREG_SEEDS='")[1].split("'")[0]
    variables["AREG_POOL"] = "objects"
    pids = cluster.pids()
    begin, cpu = time.monotonic(), cpu_seconds(pids)
    run(*command, variables=variables)
    return {"cpu_ms_op": 1000 * (cpu_seconds(pids) - cpu), "ops_s": 1 / (time.monotonic() - begin)}


def by_areg(cluster: Cluster, op: str, name: str) -> Point:
    arguments = [f"@{SOURCE}"] if op == "put" else ["--output", os.devnull]
    return measure_program(cluster, *cluster.command("areg", op, name, *arguments))


def by_python(cluster: Cluster, op: str, name: str) -> Point:
    return measure_program(cluster, sys.executable, "-c", PYTHON[op], name)


def by_gateway(cluster: Cluster, op: str, name: str) -> Point:
    return cluster.measure("fill" if op == "put" else "scan", BYTES, 1, "-c", 1, "-K", name)


def drop_cache(cluster: Cluster) -> None:
    for path in cluster.data.rglob("fragments"):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def add_client(bench: Comparison, clusters: dict[str, Cluster], title: str,
               move: Callable[[Cluster, str, str], Point]) -> None:  # fmt: skip
    names = (f"new{i}" for i in itertools.count())

    def turn(cluster: Cluster, op: str, name: str, is_cold: bool = False) -> Point:
        if is_cold:
            drop_cache(cluster)
        point = move(cluster, op, name)
        cluster.settle()
        return point

    def add(load: str, measure: Callable[[Cluster], Point]) -> None:
        results = bench.in_turns(clusters, measure)
        bench.add_sides(f"{title}: {load}", "CPU ms", "cpu_ms_op", results)
        bench.add_sides(f"{title}: {load}", "per second", "ops_s", results)

    for cluster in clusters.values():
        for op in ("put", "get", "get"):
            turn(cluster, op, "read")
    add("get of 256 MiB from the cache", lambda cluster: turn(cluster, "get", "read"))
    add("get of 256 MiB from the disk", lambda cluster: turn(cluster, "get", "read", is_cold=True))
    add("put of 256 MiB", lambda cluster: turn(cluster, "put", next(names)))


def case_objects(bench: Comparison) -> None:
    """an object of 256 MiB, through areg, Python and the S3 gateway"""
    SOURCE.write_bytes(os.urandom(BYTES))
    for title, move in (("areg", by_areg), ("Python", by_python), ("S3", by_gateway)):
        with all_fresh(bench.builds("objects", "areg-s3")) as clusters:
            add_client(bench, clusters, title, move)
    SOURCE.unlink()
