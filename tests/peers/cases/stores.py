"""Puts and gets, beside other stores and the floor."""

import itertools

from clusters import Cluster, Point, all_fresh
from comparison import Comparison, key_count_for, only

S3_PEERS = {"MinIO": "minio", "MinIO-1": "minio", "SeaweedFS": "weed"}  # with their programs
# Bytes of an object, outstanding requests, objects in a round, and the goals for the CPU time relative to MinIO's.
S3_LOADS = {
    "4KiB": (4 << 10, 16, 2048, {"put": 0.12, "get": 0.10}),
    "1MiB": (1 << 20, 16, 256, {"put": 0.5, "get": 0.25}),
    "256MiB": (256 << 20, 1, 2, {"put": 0.9, "get": 0.9}),
}


def case_small(bench: Comparison) -> None:
    """puts and gets of 256 B: beside etcd and the floor"""
    peers = {peer: Cluster(peer, "small") for peer in ("etcd", "floor")}
    with all_fresh({"areg": bench.areg("small")} | peers) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", 256, 1024, "-c", 8)
        for op, load, flags, other, cpu in (
            ("put", "one at a time", ["-c", 1, "-a", 0], "etcd", 0.9),
            ("put", "64 processes", ["-c", 64, "-a", 0, "-p"], "floor", 1.4),
            ("get", "one at a time", ["-c", 1, "-a", 0], "floor", 1.8),
            ("get", "one at a time", ["-c", 1, "-a", 0], "etcd", 0),
            ("put", "64 outstanding", ["-c", 64, "-a", 64], "etcd", 0),
            ("get", "64 outstanding", ["-c", 64, "-a", 64], "etcd", 0),
        ):
            results = bench.load({side: clusters[side] for side in ("areg", other)}, op, 256, 1024, *flags)
            bench.add_costs(f"{op} 256 B, {load}", results, cpu=cpu)
            if load == "one at a time":
                bench.add_sides(f"{op} 256 B, {load}", "median ms", "p50_ms", results)


def case_mib(bench: Comparison) -> None:
    """values of 1 MiB: beside etcd"""
    size = 1 << 20
    with all_fresh({"areg": bench.areg("mib"), "etcd": Cluster("etcd", "mib")}) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", size, key_count_for(size), "-c", 8)
        for op in ("get", "put"):
            results = bench.load(clusters, op, size, key_count_for(size), "-c", 16)
            bench.add_costs(f"{op} 1 MiB, 16 outstanding", results)


def s3_load(bench: Comparison, clusters: dict[str, Cluster], load: str) -> None:
    """Each put creates an object. Whole passes are measured, since a time limit would cut long requests."""
    size, outstanding, count, goals = S3_LOADS[load]
    prefixes = (f"new{i}-" for i in itertools.count())

    def turn(cluster: Cluster, op: str) -> Point:
        point = cluster.measure(op, size, count, "-c", outstanding, "-K", next(prefixes) if op == "fill" else "k")
        cluster.settle()
        return point

    for cluster in clusters.values():
        cluster.measure("fill", size, count, "-c", outstanding)
        turn(cluster, "scan")
    for name, op in (("get", "scan"), ("put", "fill")):
        results = bench.in_turns(clusters, lambda cluster: turn(cluster, op))
        case = f"S3 {name} {load}, {outstanding} outstanding"
        for peer in bench.options.s3_peers:
            bench.add_costs(case, only(results, "areg", peer), cpu=goals[name] if peer == "MinIO" else 0)
        if not bench.options.s3_peers:
            bench.add_costs(case, results)


def case_s3(bench: Comparison) -> None:
    """objects through the S3 gateway: beside MinIO, as five servers and as one, and SeaweedFS"""
    peers = {"MinIO": Cluster("minio", "s3"), "MinIO-1": Cluster("minio", "s3-1", settings={"SERVERS": "1"}),
             "SeaweedFS": Cluster("seaweedfs", "s3")}  # fmt: skip
    clusters = {"areg": Cluster("areg-s3", "s3", bench.options.prefix)}
    clusters |= {peer: peers[peer] for peer in bench.options.s3_peers}
    for load in bench.options.s3_sizes:
        with all_fresh(clusters):
            s3_load(bench, clusters, load)
