"""Puts and gets, beside the build of --against."""

from clusters import Cluster, all_fresh
from comparison import NOISE, Comparison, key_count_for, size_text

CROWD = 64


def compare(bench: Comparison, clusters: dict[str, Cluster], size: int, loads: dict[str, list[object]],
            ops: tuple[str, ...] = ("put", "get")) -> None:  # fmt: skip
    """loads: the flags of the load generator, by their titles."""
    key_count = key_count_for(size)
    for cluster in clusters.values():
        cluster.measure("fill", size, key_count, "-c", 8)
        cluster.measure("put", size, key_count, "-c", 16, "-t", bench.options.seconds)  # until the files have grown
    for title, flags in loads.items():
        for op in ops:
            results = bench.load(clusters, op, size, key_count, *flags)
            bench.add_costs(f"{op} {size_text(size)}, {title}", results, cpu=1 + NOISE, rate=1 - NOISE)


def case_matrix(bench: Comparison) -> None:
    """one client with each of --sizes, --depths and --sync"""
    for sync in bench.options.sync:
        # A get flushes nothing, so one mode is enough for it.
        ops = ("put", "get") if sync == bench.options.sync[0] else ("put",)
        loads = {f"{depth} outstanding, sync {sync}": ["-c", depth] for depth in bench.options.depths}
        with all_fresh(bench.builds("matrix", SYNC=sync)) as clusters:
            for size in bench.options.sizes:
                compare(bench, clusters, size, loads, ops)


def case_crowds(bench: Comparison) -> None:
    """64 operations at once: on one handle, from threads with a handle each, and from processes"""
    loads: dict[str, list[object]] = {
        f"{CROWD} outstanding": ["-c", CROWD],
        f"{CROWD} threads": ["-c", CROWD, "-a", 0],
        f"{CROWD} processes": ["-c", CROWD, "-a", 0, "-p"],
    }
    with all_fresh(bench.builds("crowds")) as clusters:
        compare(bench, clusters, 256, loads)
