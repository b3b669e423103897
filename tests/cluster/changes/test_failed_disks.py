"""areg-reconfig auto-rebuild: the hosts rebuild one that runs, but whose disk has failed."""

import contextlib
import shutil
import unittest
from collections.abc import Iterator
from typing import Any

import harness
from changes.test_auto_rebuild import AFTER_SECONDS, alert_times, run_side_by_side, status
from harness import must
from tracing import hanging_commit

FAILED = f"failed for {AFTER_SECONDS} s, and removed: s1@"


class FailedDisks(unittest.TestCase):
    @contextlib.contextmanager
    def rebuilding_s1(self, name: str, host_count: int, reason: str, sync: str = "none") -> Iterator[Any]:
        """The disk of s1 fails in the block. The cluster must heal by itself, and then spare another host."""
        with harness.Cluster(host_count, "ec:2+1", name, shards=4, spare=False, sync=sync, metrics=True) as cluster:
            must(cluster.areg("put", "key", "value"))
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
            with contextlib.ExitStack() as stack:
                yield cluster, stack
                harness.wait_until(lambda: reason in "".join(map(cluster.log, cluster.ids)), 60, reason)
                harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 60, "the cluster is healthy")
            cluster.kill("s2")
            self.assertEqual(must(cluster.areg("get", "key")).stdout, b"value")

    def replace_a_hanging_host(self) -> None:
        with self.rebuilding_s1("rebuild-hanging", 4, FAILED, sync="batch") as (cluster, stack):
            host = cluster.hosts()["s1"]
            stack.enter_context(hanging_commit(host["pid"], lambda: cluster.bench_begin("--keys", 20, "--ops", 40)))
            harness.wait_until(lambda: harness.http_get(host["metrics"], "/healthz")[0] == 503, 30, "/healthz fails")

    def replace_a_damaged_host(self) -> None:
        with self.rebuilding_s1("rebuild-damaged", 4, FAILED) as (cluster, _):
            cluster.stop("s1")
            (cluster.dir / "s1" / "data.mdb").write_bytes(b"")
            cluster.start_hosts("s1")
            harness.wait_until(lambda: status(cluster)["auto_rebuild"]["failed"] == ["s1"], 30, "s1 has failed")
            self.assertEqual(harness.http_get(cluster.metrics_addresses()["s1"], "/healthz")[0], 200)

    def replace_a_host_without_its_files(self) -> None:
        with self.rebuilding_s1("rebuild-deleted", 4, FAILED) as (cluster, _):
            must(cluster.reconfig("auto-rebuild", "1h"))
            shutil.rmtree(cluster.dir / "s1")
            advice = b"next: keep s1 running, and wait for the automatic rebuild"
            harness.wait_until(lambda: advice in cluster.reconfig("status").stdout, 60, "status says to wait")
            self.assertIn(advice, cluster.reconfig("status", "--pool", "default").stdout)
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))

    def rebuild_an_empty_host_in_place(self) -> None:
        with self.rebuilding_s1("rebuild-empty", 3, "rebuilt in place: s1@") as (cluster, _):
            self.assertIn(b"needs all its 3 hosts", must(cluster.reconfig("status")).stdout)
            cluster.stop("s1")
            shutil.rmtree(cluster.dir / "s1")
            cluster.start_hosts("s1")

    def add_a_removed_host_on_its_new_disk(self) -> None:
        with harness.Cluster(4, "ec:2+1", "rebuild-swapped", secure=True, shards=4, spare=False, sync="none",
                             metrics=True) as cluster:
            must(cluster.areg("put", "key", "value"))
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
            cluster.kill("s1")
            harness.wait_until(lambda: len(status(cluster)["hosts"]) == 3, 60, "s1 has left")
            text = cluster.reconfig("status").stdout
            self.assertIn(b"will add it again if it returns on a new disk", text)
            self.assertNotIn(b"allow del", text)
            shutil.rmtree(cluster.dir / "s1")
            cluster.start_hosts("s1")
            harness.wait_until(lambda: "added again: s1@" in "".join(map(cluster.log, cluster.ids)), 60, "s1 is back")
            harness.wait_until(lambda: [host["slots"] for host in status(cluster)["hosts"]] == [3] * 4, 60, "its slots")
            harness.wait_until(lambda: set(alert_times(cluster, "s2", "s3", "s4")) == {0}, 30, "the alert ends")
            self.assertEqual(must(cluster.areg("get", "key")).stdout, b"value")

    def test_the_cluster_heals_without_a_command(self) -> None:
        run_side_by_side(self, self.replace_a_hanging_host, self.replace_a_damaged_host,
                         self.replace_a_host_without_its_files, self.rebuild_an_empty_host_in_place,
                         self.add_a_removed_host_on_its_new_disk)


if __name__ == "__main__":
    harness.main()
