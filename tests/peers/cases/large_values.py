"""What large values cost the small operations of the same process."""

import contextlib
import dataclasses
import socket
import time

from clusters import Cluster, Point, all_fresh, fail
from comparison import Comparison, column, size_text

SMALL = (256, 100, "-c", 1, "-a", 0)  # size, keys and flags
SETTLED_SECONDS, SETTLED_BYTES = 0.3, 10000  # Hosts always exchange a few bytes.
LINK_BYTES_PER_S = 12_500_000


def add_small_beside_large(bench: Comparison, clusters: dict[str, Cluster], title: str, small: str, large: str,
                           size: int) -> None:  # fmt: skip
    results = bench.load(clusters, small, *SMALL, "-B", large, "-S", size)
    case = f"small {small}s beside {large}s of {size_text(size)}, {title}"
    bench.add_sides(case, "p99 ms", "p99_ms", results)
    bench.add_sides(case, f"large {large}s, MB/s", "bulk_mb_s", results)


def with_throttle(clusters: dict[str, Cluster], throttle: str) -> dict[str, Cluster]:
    setting = {"AREG_THROTTLE": throttle}
    return {side: dataclasses.replace(each, settings=each.settings | setting) for side, each in clusters.items()}


def case_beside(bench: Comparison) -> None:
    """small operations of one thread while another puts or gets values of 16 MiB, without and with the throttle"""
    with all_fresh(bench.builds("beside")) as clusters:
        for cluster in clusters.values():
            cluster.measure("fill", *SMALL)
        for small in ("get", "put"):
            bench.add_sides(f"small {small}s alone", "p99 ms", "p99_ms", bench.load(clusters, small, *SMALL))
            for throttle in ("off", "on"):
                sides = with_throttle(clusters, throttle)
                for large in ("get", "put"):
                    add_small_beside_large(bench, sides, f"throttle {throttle}", small, large, 16 << 20)


def free_ports(count: int) -> str:
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        ports = [str(listener.getsockname()[1]) for listener in listeners]
    return ",".join(ports)


def received_bytes(cluster: Cluster) -> int:
    """Of all hosts, once hardly any more arrive."""
    before = -SETTLED_BYTES
    for _ in range(200):
        now: int = sum(host["status"]["net"]["bytes_in"] for host in cluster.ask("areg", "ping")["hosts"])
        if now - before < SETTLED_BYTES:
            return now
        before = now
        time.sleep(SETTLED_SECONDS)
    fail("the hosts still receive data, a minute after the load")


def case_slow(bench: Comparison) -> None:
    """large puts over links of 100 Mbit/s, and small gets beside them"""
    count, size = (2, 4 << 20) if bench.options.quick else (8, 16 << 20)

    def put_all(cluster: Cluster) -> Point:
        before = received_bytes(cluster)
        point = cluster.measure("fill", size, count, "-c", count)
        return point | {"sent": (received_bytes(cluster) - before) / (count * size)}

    links = f"{bench.options.prefix}/bin/areg-links"
    clusters = bench.builds("slow", "areg-slow", LINKS=links, BANDWIDTH=str(LINK_BYTES_PER_S))
    with contextlib.ExitStack() as stack:
        for cluster in clusters.values():
            cluster.settings = cluster.settings | {"PORTS": free_ports(5)}
            stack.enter_context(cluster.fresh()).measure("fill", *SMALL)
        results = bench.in_turns(clusters, put_all)
        case = f"{count} puts of {size_text(size)} at once, slow links"
        bench.add_sides(case, "seconds", "secs", results)
        seconds, least = column(results["areg"], "secs"), count * size / 3 / LINK_BYTES_PER_S  # a third for each host
        bench.add(case, "seconds for the links", seconds, ("their minimum", [least] * len(seconds)), at_most=3)
        bench.add_sides(case, "bytes sent for each byte", "sent", results)
        bench.add_sides("small gets alone, slow links", "p99 ms", "p99_ms", bench.load(clusters, "get", *SMALL))
        for throttle in ("off", "on"):
            title = f"slow links, throttle {throttle}"
            add_small_beside_large(bench, with_throttle(clusters, throttle), title, "get", "put", size)
