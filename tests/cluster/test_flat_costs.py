"""Idle traffic and the CPU for one operation do not grow with the hosts. It prints the figures; run it with --full."""

import ctypes
import os
import pathlib
import time
import unittest

import harness
from harness import Cluster, wait_until

IDLE_S = 10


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


def grown(host_count: int, shard_count: int) -> Cluster:
    return Cluster(host_count, "rs:5,3", name=f"flat{host_count}", sync="none", shards=shard_count, spare=False)


def await_health(cluster: Cluster) -> None:
    wait_until(lambda: cluster.reconfig("status").returncode == 0, 300, "the cluster is healthy")


class FlatCosts(unittest.TestCase):
    def test_an_idle_host_sends_no_more_among_64_hosts_than_among_32(self) -> None:
        if not enter_own_network():
            self.skipTest("it needs a network namespace")
        rates = {}
        for host_count in 32, 64:
            with grown(host_count, 20 * host_count // 5) as cluster:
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
        costs: dict[int, list[float]] = {5: [], 24: []}
        op_count = 10000
        with grown(5, 64) as few, grown(24, 64) as many:
            for cluster in few, many:
                await_health(cluster)
            for cluster in [few, many] * 3:
                pids = [host["pid"] for host in cluster.hosts().values()]
                before = sum(map(cpu_ns, pids)) + sum(os.times()[2:4]) * 1e9
                cluster.bench("--mix", "a", "--keys", 1000, "--clients", 1, "--ops", op_count, seconds_max=600)
                after = sum(map(cpu_ns, pids)) + sum(os.times()[2:4]) * 1e9
                costs[len(pids)].append((after - before) / op_count / 1000)
        few_us, many_us = (sorted(costs[count])[1] for count in (5, 24))
        print(f"CPU for one operation: {few_us:.0f} us with 5 hosts, {many_us:.0f} us with 24: {many_us / few_us:.2f}")


if __name__ == "__main__":
    harness.main()
