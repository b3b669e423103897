"""`plan` and `apply` agree about changes that could not be finished."""

import json
import shutil
import unittest

import harness
import proxy

UNAVAILABLE = 4


def plan_id(cluster: harness.Clients, change: str) -> str:
    return str(json.loads(harness.must(cluster.reconfig("plan", *change.split(), "--json")).stdout)["plan"])


class Plan(unittest.TestCase):
    def assert_unavailable(self, cluster: harness.Clients, problem: bytes, *words: object) -> None:
        plan, apply = (cluster.reconfig_begin(command, *words, "--timeout", 1500) for command in ("plan", "apply"))
        planned = harness.finish(plan, 30)
        self.assertEqual((planned.returncode, harness.finish(apply, 30).returncode), (UNAVAILABLE, UNAVAILABLE))
        self.assertIn(problem, planned.stdout)

    def test_a_majority_that_is_no_quorum_of_the_code_cannot_be_changed(self) -> None:
        with harness.Cluster(name="plan", sync="none") as cluster:
            harness.must(cluster.areg("put", "key", "value"))
            cluster.kill("s4", "s5")
            words = ("remove", "s4", "remove", "s5", "recode", "repl:3")
            self.assert_unavailable(cluster, b"only 3 of 5 members answer", *words)

    def test_a_change_is_not_decided_if_too_few_members_have_their_data(self) -> None:
        with harness.Cluster(name="plan", sync="none") as cluster:
            harness.must(cluster.areg("put", "key", "value"))
            cluster.stop("s4", "s5")
            for host in ("s4", "s5"):
                shutil.rmtree(cluster.dir / host)
            cluster.start_hosts("s4", "s5")
            self.assert_unavailable(cluster, b"at most 3 of 5 members serve c0", *"replace s4 s4 replace s5 s5".split())

    def test_members_that_cannot_reach_each_other_cannot_be_changed(self) -> None:
        with proxy.ProxiedCluster("plan") as cluster:
            harness.must(cluster.areg("put", "key", "value"))
            for host in ("s2", "s3"):
                cluster.proxies[host].bar(cluster.hosts["s1"].process.pid)
            harness.wait_until(lambda: cluster.reconfig("plan", "delta", 1, "--timeout", 500).returncode, 20, "the cut")
            self.assert_unavailable(cluster, b"s1 cannot reach s2", "delta", 1)

    def test_a_plan_that_changes_no_shard_advises_its_words_instead_of_its_id(self) -> None:
        with harness.Cluster(3, "repl:3", "plan", sync="none") as cluster:
            harness.must(cluster.reconfig("host", "add", *cluster.add_hosts("s4")))
            harness.must(cluster.reconfig("host", "set", "s4", "--weight", 0))
            plan = harness.must(cluster.reconfig("plan", "remove", "s4"))
            self.assertNotIn(b"carry it out with", plan.stdout)
            self.assertIn(b"use apply with the same words", plan.stderr)
            self.assertIn(b"decommissioned: s4", harness.must(cluster.reconfig("apply", "remove", "s4")).stdout)

    def test_plans_that_differ_only_in_a_host_without_slots_have_different_ids(self) -> None:
        with harness.Cluster(3, "repl:3", "plan", sync="none") as cluster:
            harness.must(cluster.reconfig("host", "add", *cluster.add_hosts("s4", "s5")))
            harness.must(cluster.reconfig("host", "set", "s4", "s5", "--weight", 0))
            changes = ("delta 1", "delta 1 remove s4", "delta 1 remove s5", "remove s4", "remove s5")
            ids = [plan_id(cluster, change) for change in changes]
            self.assertEqual(len(set(ids)), len(changes), ids)
            self.assertNotIn("p-0000000000", ids)
            self.assertEqual(plan_id(cluster, "remove s4 delta 1"), ids[1])
            harness.must(cluster.reconfig("apply", ids[0]))
            hosts = json.loads(harness.must(cluster.reconfig("host", "list", "--json")).stdout)["hosts"]
            self.assertEqual([host["leaving"] for host in hosts], [False] * 5)

    def test_the_id_shows_whether_a_host_stays_after_it_has_lost_its_last_slot(self) -> None:
        with harness.Cluster(5, "repl:4", "plan", shards=1, spare=False, sync="none") as cluster:
            [shard] = json.loads(harness.must(cluster.reconfig("plan", "recode", "repl:3", "--json")).stdout)["shards"]
            [host] = shard["leaves"]
            self.assertNotEqual(plan_id(cluster, "recode repl:3"), plan_id(cluster, f"recode repl:3 remove {host}"))


if __name__ == "__main__":
    harness.main()
