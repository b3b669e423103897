"""Idle traffic and the CPU for one operation do not grow with the hosts. It prints the figures; run it with --full."""

import contextlib
import ctypes
import pathlib
import statistics
import time
import unittest
from typing import Any

import harness
from harness import Cluster, wait_until
from backup.test_backup import areg

IDLE_S = 10
KEY_COUNT, OP_COUNT = 200, 2000
ROUND_COUNT = 60  # The ratio of a single round varies by about 0.1.


def enter_own_network() -> bool:
    """Give this process a loopback interface of its own, whose counters then show only the cluster's traffic."""
    clone_newnet = 0x40000000
    return ctypes.CDLL(None).unshare(clone_newnet) == 0 and harness.run("ip link set lo up".split()).returncode == 0


def sent_bytes() -> int:
    """With the headers of TCP and IP."""
    (line,) = [line for line in pathlib.Path("/proc/self/net/dev").read_text().splitlines() if "lo:" in line]
    return int(line.split(":")[1].split()[8])


def cpu_ns(pid: int) -> int:
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))


def grown(host_count: int, shard_count: int, **options: Any) -> Cluster:
    return Cluster(host_count, "rs:5,3", name=f"flat{host_count}", shards=shard_count, spare=False, **options)


def await_health(cluster: Cluster) -> None:
    wait_until(lambda: cluster.reconfig("status").returncode == 0, 300, "the cluster is healthy")


class FlatCosts(unittest.TestCase):
    def test_an_idle_host_sends_no_more_among_64_hosts_than_among_32(self) -> None:
        if not enter_own_network():
            self.skipTest("it needs a network namespace")
        rates = {}
        for host_count in 32, 64:
            with grown(host_count, 20 * host_count // 5, sync="none") as cluster:
                await_health(cluster)
                samples = []
                for _ in range(3):  # The first ones may contain the surveys after the last changes.
                    before = sent_bytes()
                    time.sleep(IDLE_S)
                    samples.append((sent_bytes() - before) / IDLE_S)
                rates[host_count] = sorted(samples)[1]
            print(f"{host_count} idle hosts: {rates[host_count] / 1e6:.2f} MB/s together")
        self.assertLessEqual(rates[32], 2e6)
        self.assertLessEqual(rates[64] / 64, 1.2 * rates[32] / 32)

    def test_an_operation_takes_little_more_cpu_with_24_hosts_than_with_5(self) -> None:
        choices = harness.seeded_random()
        value = bytes(4096)

        def cost_us(cluster: Cluster) -> float:
            pids = [host["pid"] for host in cluster.hosts().values()]
            before = sum(map(cpu_ns, pids)) + time.process_time_ns()
            for i in range(OP_COUNT):
                key = str(choices.randrange(KEY_COUNT))
                if i % 2:
                    clients[cluster].put(key, value)
                else:
                    clients[cluster].get(key)
            return (sum(map(cpu_ns, pids)) + time.process_time_ns() - before) / OP_COUNT / 1000

        with contextlib.ExitStack() as stack:
            clusters = [stack.enter_context(grown(count, 64)) for count in (5, 24)]
            clients = {cluster: stack.enter_context(areg.Client(cluster.seeds)) for cluster in clusters}
            for cluster, client in clients.items():
                await_health(cluster)
                for key in range(KEY_COUNT):
                    client.put(str(key), value)
            rounds = [[cost_us(cluster) for cluster in clusters] for _ in range(ROUND_COUNT)]
        few, many = map(statistics.mean, zip(*rounds))
        print(f"CPU for one operation: {few:.0f} us with 5 hosts, {many:.0f} us with 24: {many / few:.2f} times that")
        self.assertLessEqual(many / few, 1.3)


if __name__ == "__main__":
    harness.main()
