"""areg-lab up spreads its pools over more hosts than the code takes, and status sums such a cluster up."""

import json
import re
import unittest
import unittest.mock
from typing import Any

import harness
from harness import Cluster, must, wait_until


def status(cluster: Cluster) -> Any:
    return json.loads(cluster.reconfig("status", "--json").stdout)


class Spread(unittest.TestCase):
    def test_status_has_a_line_for_each_pool_and_names_the_step_after_a_loss(self) -> None:
        with Cluster(6, "repl:3", "spread", spare=False, racks=3, shards=16, pools=True, sync="none") as cluster:
            wait_until(lambda: cluster.reconfig("status").returncode == 0, 30, "all hosts have caught up")
            text = must(cluster.reconfig("status")).stdout.decode()
            self.assertIn("\npool default: healthy, repl:3, 16 shards on 6 hosts, tolerates the loss of 1 more\n", text)
            self.assertNotIn("  shard ", text)
            document = status(cluster)
            racks = {host["id"]: host["rack"] for host in document["hosts"]}
            for shard in document["shards"]:
                self.assertCountEqual([racks[m["id"]] for m in shard["config"]["members"]], ["r1", "r2", "r3"])
            self.assertEqual(sum(host["slots"] for host in document["hosts"]), 17 * 3)
            self.assertEqual(document["capacity"]["shortfall_bytes"], 0)
            must(cluster.reconfig("ok-to-stop", "s1", "s4"))  # one rack
            self.assertEqual(cluster.reconfig("ok-to-stop", "s1", "s2", "s5").returncode, 9)

            cluster.kill("s6")
            result = cluster.reconfig("status")
            self.assertEqual(result.returncode, 11, result)
            self.assertIn(b"more shards are not healthy", result.stdout)
            self.assertIn(b"if that is impossible: run: areg-reconfig host remove s6\n", result.stdout)
            must(cluster.reconfig("host", "remove", "s6"))
            wait_until(lambda: cluster.reconfig("scrub").returncode == 0, 30, "the other hosts have all data")

    def test_status_warns_when_the_other_hosts_could_not_hold_the_data_of_the_largest(self) -> None:
        with Cluster(4, "repl:3", "spread-full", spare=False, shards=4, sync="none") as cluster:
            for key in range(4):
                must(cluster.areg("put", key, "-", stdin=bytes(1 << 20)))
            self.assertNotIn(b"could not be repaired", cluster.reconfig("status").stdout)
            cluster.stop()
            variables = harness.environment() | {"AREG_STORAGE_QUOTA": "1 MiB"}
            with unittest.mock.patch("harness.environment", return_value=variables):
                cluster.start_hosts()
            self.assertRegex(cluster.reconfig("status").stdout.decode(), r"the loss of s\d could not be repaired")
            document = status(cluster)
            self.assertEqual(document["next"]["hosts"], sorted(document["next"]["hosts"]))
            self.assertGreater(document["capacity"]["shortfall_bytes"], 0)
            self.assertTrue(any(host["nearly_full"] for host in document["hosts"]))

    def test_a_small_host_gets_a_warning_at_80_percent_and_a_small_weight(self) -> None:
        with Cluster(5, "rs:5,3", "spread-80", sync="none") as cluster:
            for key in range(20):  # 60 MiB for each host. With less than 11 MiB free, it would count as full.
                must(cluster.areg("put", key, "-", "--timeout", "60s", stdin=bytes(9 << 20)))
            cluster.stop()
            for quota, ids in (("74 MiB", ["s1"]), ("296 MiB", cluster.ids[1:])):
                variables = harness.environment() | {"AREG_STORAGE_QUOTA": quota}
                with unittest.mock.patch("harness.environment", return_value=variables):
                    cluster.start_hosts(*ids)
            wait_until(lambda: cluster.reconfig("scrub").returncode == 0, 60, "all hosts serve, and have all data")
            text = cluster.reconfig("status").stdout.decode()
            self.assertEqual(re.findall(r"warning: (s\d) is 8\d % full", text), ["s1"], text)
            must(cluster.reconfig("pool", "create", "p", "--code", "repl:3", "--plain", "--shards", 1))
            hosts = json.loads(must(cluster.reconfig("host", "list", "--json")).stdout)["hosts"]
            self.assertEqual([host["weight"] for host in hosts], [25, 100, 100, 100, 100])


if __name__ == "__main__":
    harness.main()
