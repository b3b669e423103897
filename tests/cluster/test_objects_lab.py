"""Object pools in areg-lab: local clusters, loads and experiments."""

import json
import unittest

import harness
from test_lab import lab


class Up(unittest.TestCase):
    def test_the_object_pool_has_the_code_and_the_hosts_of_the_cluster_and_outlasts_a_restart(self) -> None:
        with harness.Cluster(4, "rs:3,2", name="objects", secure=True, objects=True, shards=2, sync="none") as cluster:
            harness.must(lab("down", "--dir", cluster.dir))
            self.assertTrue(json.loads(harness.must(lab("up", "--json", "--dir", cluster.dir)).stdout)["objects"])
            pool = json.loads(harness.must(cluster.reconfig("pool", "list", "--json")).stdout)["pools"][-1]
            self.assertEqual([pool[field] for field in ("name", "code", "shards", "hosts", "state")],
                             ["objects", "rs:3,2", 2, ["s1", "s2", "s3"], "ready"])

    def test_an_object_pool_is_refused_where_it_cannot_be(self) -> None:
        result = lab("shell", "--objects", "--code", "grid:2x2", "--", "true")
        self.assertEqual(result.returncode, 2)
        self.assertIn(b"--objects needs a repl or rs code", result.stderr)
        with harness.Cluster(hosts=3, code="repl:3", name="no-objects", sync="none") as cluster:
            result = lab("up", "--objects", "--dir", cluster.dir)
            self.assertEqual(result.returncode, 2)
            harness.must(cluster.reconfig(*result.stderr.decode().split("run: areg-reconfig ")[1].split()))


if __name__ == "__main__":
    harness.main()
