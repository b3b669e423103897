"""The files of running hosts are deleted or replaced: that shows, and the advice of status saves the data."""

import json
import shutil
import unittest
from typing import Any

import harness
from harness import Cluster, must, scrape, wait_until

PATIENCE_S = 20
AT_RISK = 11
REFUSED = 9


def status(cluster: Cluster) -> Any:
    return json.loads(cluster.reconfig("status", "--json").stdout)


def await_lost(cluster: Cluster, *hosts: str) -> None:
    def are_named() -> bool:
        return tuple(host["id"] for host in status(cluster)["hosts"] if host["files_lost"]) == hosts

    wait_until(are_named, PATIENCE_S, f"the hosts without their files are {hosts}")


class LostFiles(unittest.TestCase):
    def test_each_file_and_the_directory_are_missed_until_they_are_back(self) -> None:
        with Cluster(1, "repl:1", "moved", sync="none", metrics=True) as cluster:
            data, aside = cluster.dir / "s1", cluster.dir / "aside"
            for path in data / "data.mdb", data / "wal.0", data / "wal.1", data / "fragments", data:
                path.rename(aside)
                if path == data:
                    shutil.copytree(aside, data)
                await_lost(cluster, "s1")
                shutil.rmtree(path, ignore_errors=True)
                aside.rename(path)
                await_lost(cluster)
            wait_until(lambda: "are back" in cluster.log("s1"), PATIENCE_S, "the host logs it")

    def test_the_only_copies_survive_if_the_admin_follows_the_advice(self) -> None:
        with Cluster(3, "ec:2+1", "deleted", sync="none", metrics=True) as cluster:
            must(cluster.areg("put", "before", "one"))
            for host in "s1", "s2":
                shutil.rmtree(cluster.dir / host)
            await_lost(cluster, "s1", "s2")
            must(cluster.areg("put", "after", "two"))
            page = cluster.metrics_addresses()["s1"]
            wait_until(lambda: scrape(page)["areg_has_lost_files"] == 1, PATIENCE_S, "the metric")
            wait_until(lambda: "were deleted or replaced" in cluster.log("s1"), PATIENCE_S, "the host logs it")
            shown = cluster.reconfig("status")
            self.assertEqual(shown.returncode, AT_RISK)
            self.assertIn(b"warning: files of s2 were deleted or replaced", shown.stdout)
            self.assertIn(b"apply replace s1 NEW@ADDRESS replace s2 NEW@ADDRESS", shown.stdout)
            for command in ("ok-to-stop", "s1"), ("host", "add", "s1"):
                refusal = cluster.reconfig(*command)
                self.assertEqual(refusal.returncode, REFUSED)
                self.assertIn(b"were deleted or replaced", refusal.stderr)

            first, second = cluster.add_hosts("s4", "s5")
            must(cluster.reconfig("apply", "replace", "s1", first, "replace", "s2", second))
            cluster.kill("s1", "s2")
            wait_until(lambda: cluster.reconfig("status").returncode == 0, PATIENCE_S, "the cluster is healthy")
            self.assertEqual([must(cluster.areg("get", key)).stdout for key in ("before", "after")], [b"one", b"two"])


if __name__ == "__main__":
    harness.main()
