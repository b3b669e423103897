"""A rebuild needs only a quorum that has the data: another member may be down, hang, or be full."""

import concurrent.futures
import contextlib
import os
import shutil
import unittest
from collections.abc import Iterator
from typing import Any

import harness
from harness import must

VALUES = {f"key{i}": os.urandom(30000) for i in range(12)}
NOTE = b"s1 does not serve; the rebuild goes on without it"


def empty(cluster: Any, host: str) -> None:
    cluster.kill(host)
    shutil.rmtree(cluster.dir / host)
    cluster.start_hosts(host)
    harness.wait_until(lambda: b"data is gone" in cluster.reconfig("status").stdout, 60, f"{host} is noticed")


def await_health(cluster: Any) -> None:
    harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 90, "the cluster is healthy")


class DegradedRebuild(unittest.TestCase):
    def check_values(self, cluster: Any) -> None:
        for key, value in VALUES.items():
            self.assertEqual(must(cluster.areg("get", key)).stdout, value)

    @contextlib.contextmanager
    def cluster(self, name: str, host_count: int = 5) -> Iterator[Any]:
        """After the block, the cluster must tolerate two failures again."""
        with harness.Cluster(host_count, "ec:3+2", name, shards=4, spare=False, sync="none") as cluster:
            for key, value in VALUES.items():
                must(cluster.areg("put", key, stdin=value))
            yield cluster
            await_health(cluster)
            cluster.kill("s2", "s3")
            self.check_values(cluster)

    def without_a_map(self) -> None:
        with self.cluster("degraded-apply") as cluster:
            cluster.kill("s1")
            empty(cluster, "s5")
            self.assertIn(b"run now: areg-reconfig apply replace s5 s5", cluster.reconfig("status").stdout)
            self.assertIn(NOTE, must(cluster.reconfig("apply", "replace", "s5", "s5")).stderr)
            cluster.kill("s2")
            self.check_values(cluster)
            cluster.start_hosts("s1", "s2")

    def with_a_map_and_a_member_that_hangs(self) -> None:
        with self.cluster("degraded-add") as cluster:
            must(cluster.reconfig("host", "set", "s1", "--weight", "2"))
            cluster.pause("s1")
            empty(cluster, "s5")
            self.assertIn(NOTE, must(cluster.reconfig("host", "add", "s5", seconds_max=120)).stderr)
            cluster.resume("s1")

    def a_dead_host_is_removed(self) -> None:
        with self.cluster("degraded-remove", 6) as cluster:
            cluster.kill("s1", "s6")
            must(cluster.reconfig("host", "remove", "s6", seconds_max=120))
            cluster.start_hosts("s1")

    def an_old_copy_does_not_join(self) -> None:
        with self.cluster("degraded-copy") as cluster:
            cluster.stop("s1")
            shutil.copytree(cluster.dir / "s1", cluster.dir / "copy")
            empty(cluster, "s5")
            must(cluster.reconfig("apply", "replace", "s5", "s5"))
            cluster.start_hosts("s1")
            await_health(cluster)
            cluster.stop("s1")
            (cluster.dir / "s1").rename(cluster.dir / "real")
            (cluster.dir / "copy").rename(cluster.dir / "s1")
            cluster.start_hosts("s1")
            harness.wait_until(lambda: b"fenced" in cluster.reconfig("status").stdout, 60, "the copy is fenced")
            cluster.stop("s1")
            shutil.rmtree(cluster.dir / "s1")
            (cluster.dir / "real").rename(cluster.dir / "s1")
            cluster.start_hosts("s1")

    def a_member_is_full(self) -> None:
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(harness.Clients("degraded-full"))
            cluster.ids = [f"s{number}" for number in range(1, 6)]
            addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in cluster.ids}
            settings = cluster.dir / "quota.conf"
            settings.write_text("")
            flags = ("--sync", "none", "-c", str(settings))
            hosts = harness.start_genesis(stack, cluster, addresses, *flags, code="ec:3+2")
            for key, value in VALUES.items():
                must(cluster.areg("put", key, stdin=value))
            hosts["s1"].set_quota(settings, "64 KiB")
            harness.wait_until(lambda: b"full: s1" in cluster.reconfig("status").stdout, 30, "s1 is full")
            settings.write_text("")
            hosts["s5"].kill()
            shutil.rmtree(cluster.dir / "s5")
            hosts["s5"].start()
            harness.wait_until(lambda: b"data is gone" in cluster.reconfig("status").stdout, 60, "s5 is noticed")
            self.assertIn(b"finalized: ", cluster.reconfig("apply", "replace", "s5", "s5").stdout)
            hosts["s2"].kill()
            hosts["s3"].kill()
            self.check_values(cluster)

    def test_a_quorum_with_the_data_is_enough(self) -> None:
        """The clusters mostly wait, so they run side by side."""
        stories = (
            self.without_a_map,
            self.with_a_map_and_a_member_that_hangs,
            self.a_dead_host_is_removed,
            self.an_old_copy_does_not_join,
            self.a_member_is_full,
        )
        with concurrent.futures.ThreadPoolExecutor(len(stories)) as pool:
            for story, future in [(story, pool.submit(story)) for story in stories]:
                with self.subTest(story.__name__):
                    future.result()


if __name__ == "__main__":
    harness.main()
