"""Upgrades from release 0.3.0, the neighbour of this one."""

import unittest

import harness
import upgrades
from harness import must
from map_upgrades import WithMap

RELEASE = "5422f640eddf2dc0ec54a8df31b5507b4d043f3b"


class Upgrade(WithMap, unittest.TestCase):
    release = RELEASE
    knows_ec = True

    def test_handoffs_pass_between_releases_while_an_ec_cluster_without_a_map_is_upgraded(self):
        with self.old_cluster(3, "ec:2+1", "upgrade-ec", transactional=True, shards=2) as cluster:
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))
            load = harness.Load(cluster, ["--keys", 20, "--value", "100..64KiB"], 1,
                                bin_dirs=(self.old, harness.BIN_DIR))
            for delta, (host, admin) in enumerate(zip(cluster.ids, (new, old, new)), 4):
                self.replace_hosts(cluster, [load], [host], harness.BIN_DIR)
                harness.wait_until(lambda: new.reconfig("status").returncode == 0, 60, f"{host} has caught up")
                must(admin.reconfig("apply", "delta", delta))
                self.assertEqual(b"not yet upgraded" in new.reconfig("status").stdout, host != "s3")
            load.end()

    def test_a_backup_folder_of_the_old_release_is_continued_and_restored(self):
        folder = self.installed.dir / "nights"
        with self.old_application(sync="none") as (cluster, application):
            new = cluster.with_programs(harness.BIN_DIR)
            must(cluster.with_programs(self.old).areg("backup", folder, "--consistent"))
            application.write(self.old)
            must(new.areg("backup", folder, "--consistent"))
            self.restart(cluster, harness.BIN_DIR)
            application.write(harness.BIN_DIR)
            must(new.areg("backup", folder, "--consistent"))
            for bin_dir in self.old, harness.BIN_DIR:
                with harness.Cluster(name="upgrade-restore", sync="none", secure=cluster.is_secure) as other:
                    must(other.with_programs(bin_dir).reconfig("restore", folder, "--yes"))
                    application.cluster = other
                    application.check(harness.BIN_DIR)

    def test_the_bytes_in_a_backup_folder_of_the_old_release_are_guarded(self):
        with harness.Cluster(1, "repl:1", "upgrade-guard", sync="none") as cluster:
            folder = cluster.dir / "nights"
            for number in range(8):
                must(cluster.areg("put", number, stdin=bytes(1 if number else 1 << 20)))
            for _ in range(2):
                must(cluster.with_programs(self.old).areg("backup", folder))
            must(cluster.areg("del", 0))
            refused = cluster.areg("backup", folder)
            self.assertEqual((refused.returncode, b"has shrunk from 1" in refused.stderr), (9, True), refused)

    def test_a_plan_without_a_map_also_says_that_ec_shuts_old_clients_out(self):
        with harness.Cluster(3, "repl:3", "upgrade-plan", sync="none") as cluster:
            self.assertIn(b"before release 0.3.0", must(cluster.reconfig("plan", "recode", "ec:2+1")).stdout)
            self.assertNotIn(b"before release", must(cluster.reconfig("plan", "recode", "rs:3,1")).stdout)


if __name__ == "__main__":
    upgrades.main(RELEASE)
