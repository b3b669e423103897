"""Copies on rows and columns of hosts."""

import unittest

import harness


class Grid(unittest.TestCase):
    def test_a_grid_works_while_hosts_of_two_columns_are_down_and_is_recoded_under_load(self):
        with harness.Cluster(hosts=9, code="grid:3x3", name="grid") as cluster:
            load = harness.Load(cluster, ["--keys", 50, "--value", "4KiB"])
            for code, down in (("rs:9,5", ["s1", "s5"]), ("grid:3x3", ["s2", "s9"])):
                cluster.kill(*down)
                load.wait_for_progress()
                cluster.start_hosts(*down)
                harness.must(cluster.reconfig("apply", "recode", code))
                self.assertEqual(cluster.shard()["config"]["code"], code)
            cluster.kill("s3", "s4")
            load.wait_for_progress()
            load.end()

    def test_without_a_whole_column_nothing_is_written_and_all_can_be_read(self):
        with harness.Cluster(hosts=9, code="grid:3x3", name="grid") as cluster:
            harness.must(cluster.areg("put", "k", "before"))
            cluster.kill("s1", "s5", "s9")
            # A read would have to write back a value that the hosts have not yet stored as confirmed.
            harness.wait_until(lambda: cluster.areg("get", "k", "--timeout", 500).returncode == 0, 20, "k is confirmed")
            refused = cluster.areg("put", "k", "after", "--timeout", 1000)
            self.assertEqual(refused.returncode, 4, refused.stderr)
            self.assertIn(b"nothing was written", refused.stderr)
            self.assertEqual(harness.must(cluster.areg("get", "k")).stdout, b"before")

    def test_reads_take_one_round_again_after_a_recode(self):
        with harness.Cluster(hosts=4, code="repl:4", name="grid") as cluster:
            keys = ["--keys", 20, "--value", "1KiB"]
            cluster.bench("--mix", "w", *keys, "--ops", 100)
            harness.must(cluster.reconfig("apply", "recode", "grid:2x2"))
            cluster.bench("--mix", "c", *keys, "--no-fill", "--dist", "in-turn", "--ops", 200)
            harness.wait_until(
                lambda: cluster.bench("--mix", "c", *keys, "--no-fill", "--ops", 400)["rounds_per_read"] < 1.2,
                10, "what is complete is known to all hosts",
            )  # fmt: skip


if __name__ == "__main__":
    harness.main()
