"""`plan` and `apply` agree about changes that could not be finished."""

import shutil
import unittest

import harness
import proxy

UNAVAILABLE = 4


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


if __name__ == "__main__":
    harness.main()
