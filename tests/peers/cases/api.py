"""Small values through the HTTP API, beside as many members of etcd as areg has hosts."""

from cases.headline import KEY_COUNT, PROCESSES, SMALL_BYTES
from cases.transactions import CODES_BY_HOSTS, POOL, etcd_on
from clusters import Cluster, all_fresh
from comparison import Comparison

CPU_GOALS = {"put": 1.0, "get": 1.2}  # of etcd's


def case_api(bench: Comparison) -> None:
    """the pools of headline and etcd: 64 processes put and get 256 B through one gateway, whose CPU counts"""
    for count in bench.options.members:
        code = CODES_BY_HOSTS[count]
        settings = {"CODE": code, "HOSTS": str(count), "UP": POOL, "SYNC": bench.options.sync[0]}
        gateway = Cluster("areg-api", f"api-{count}", bench.options.prefix, settings)
        with all_fresh({"areg": gateway, "etcd": etcd_on("api", count)}) as clusters:
            for cluster in clusters.values():
                cluster.measure("fill", SMALL_BYTES, KEY_COUNT, "-c", 8)
            for op, goal in CPU_GOALS.items():
                results = bench.load(clusters, op, SMALL_BYTES, KEY_COUNT, *PROCESSES)
                bench.add_costs(f"{code}, API: {op} 256 B, 64 processes", results, cpu=goal)
