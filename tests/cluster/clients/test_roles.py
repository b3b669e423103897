"""Readers and writers of limited roles on real hosts, which take the protocol's helping steps for them."""

import unittest

import harness


class Roles(unittest.TestCase):
    def begin(self, cluster, role, *flags):
        """Load on two contended registers; returns the process and its history."""
        key = harness.keygen(cluster.dir, role)
        harness.must(cluster.reconfig("allow", "add", role, key, "--role", role, "--prefix", "app/"))
        history = cluster.dir / f"{role}.jsonl"
        load = cluster.with_key(role).bench_begin(
            "--prefix", "app/", "--keys", 2, "--clients", 3, "--run", "1h", "--timeout", 30000, "--history", history,
            *flags,
        )  # fmt: skip
        harness.wait_for_progress(history)
        return load, history

    def figures(self, cluster, group, name):
        return sum(host["status"][group][name] for host in cluster.status().values())

    def test_they_stay_atomic_and_are_never_denied_through_changes_and_a_crash(self):
        with harness.Cluster(5, "rs:5,3", name="roles", secure=True, sync="none") as cluster:
            writer, writes = self.begin(cluster, "write", "--mix", "w", "--value", "100..600KiB")
            harness.wait_until(lambda: len(cluster.areg("ls").stdout.split()) == 2, 20, "both registers are written")
            reader, reads = self.begin(cluster, "read", "--mix", "c", "--no-fill", "--first-client", 3)
            for change in (["recode", "repl:5"], ["recode", "rs:5,3"], ["decided"], ["recode", "rs:5,2"]):
                harness.must(cluster.reconfig("apply", *change))
                before = self.figures(cluster, "service", "settles")
                harness.wait_until(lambda: self.figures(cluster, "service", "settles") > before, 30, "a SETTLE")
            self.assertEqual(self.figures(cluster, "security", "denied_requests"), 0)
            cluster.kill("s2")
            for load, history in ((reader, reads), (writer, writes)):
                harness.wait_for_progress(history)
                cluster.bench_end(load)
            cluster.check(reads, writes, flags=["--expect-no-failures"])


if __name__ == "__main__":
    harness.main()
