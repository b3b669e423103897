"""The traffic of an idle host does not grow with the number of hosts. It prints the figures."""

import ctypes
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


class FlatCosts(unittest.TestCase):
    def test_an_idle_host_sends_no_more_among_64_hosts_than_among_32(self) -> None:
        if not enter_own_network():
            self.skipTest("it needs a network namespace")
        rates = {}
        for host_count in 32, 64:
            with Cluster(host_count, name="flat", shards=20 * host_count // 5, spare=False, sync="none") as cluster:
                wait_until(lambda: cluster.reconfig("status").returncode == 0, 300, "the cluster is healthy")
                samples = []
                for _ in range(3):  # The first ones may contain the surveys after the last changes.
                    before = sent_bytes()
                    time.sleep(IDLE_S)
                    samples.append((sent_bytes() - before) / IDLE_S)
                rates[host_count] = sorted(samples)[1]
            print(f"{host_count} idle hosts: {rates[host_count] / 1e6:.2f} MB/s together")
        self.assertLessEqual(rates[32], 2e6)
        self.assertLessEqual(rates[64] / 64, 1.2 * rates[32] / 32)


if __name__ == "__main__":
    harness.main()
