"""Upgrades from release 0.3.0, the neighbour of this one."""

import concurrent.futures
import itertools
import shutil
import threading
import unittest

import harness
import upgrades
from harness import must
from map_upgrades import WithMap, start_loads
from upgrades import Values, await_health, write_values

RELEASE = "0.3.0"


class Upgrade(WithMap, unittest.TestCase):
    release = RELEASE
    knows_ec = True
    has_supported_hosts = True

    def upgrade_with_a_map(self, secure):
        releases = self.old, harness.BIN_DIR
        with self.old_application(secure=secure) as (cluster, application):
            old, new = (cluster.with_programs(bin_dir) for bin_dir in releases)
            loads = start_loads(cluster, releases)
            for hosts, admin, code in (["s1", "s2"], new, "rs:5,2"), (["s3", "s4"], old, "rs:5,3"), (["s5"], None, ""):
                for writer, reader in releases, reversed(releases):
                    application.write(writer)
                    application.check(reader)
                self.replace_hosts(cluster, loads, hosts, harness.BIN_DIR)
                if admin:  # Data moves between old and new hosts, and the rebalancer is a new one.
                    must(admin.reconfig("pool", "set", "orders", "--code", code))
            must(new.reconfig("host", "add", *cluster.add_hosts("s6")))
            await_health(new)
            self.check_clients(cluster)
            for reader in releases:
                application.check(reader)

            for pool in "default", "orders", "objects":
                must(new.reconfig("pool", "set", pool, "--code", "ec:3+2"))
            cluster.kill("s1", "s2")
            for load in loads:
                load.wait_for_progress()
                load.end()
            application.check(harness.BIN_DIR)

    def test_no_operation_fails_while_hosts_are_upgraded_one_by_one_and_all_pools_change_to_ec(self):
        self.upgrade_with_a_map(secure=False)

    def test_hosts_with_keys_also_pass_on_the_allow_list_between_releases(self):
        self.upgrade_with_a_map(secure=True)

    @harness.slow
    def test_an_ec_cluster_loses_nothing_while_it_is_upgraded_beside_transactions_queues_objects_and_s3(self):
        """By the steps of the manual, which also lead back."""
        releases = self.old, harness.BIN_DIR
        is_over = threading.Event()

        def write():
            while not is_over.is_set():
                for bin_dir in releases:
                    application.write(bin_dir)

        def wait_for_writes():
            count = len(application.records) + len(releases) + 1
            harness.wait_until(lambda: len(application.records) >= count or writer.done(), 120, "both releases write")

        with self.old_application("ec:3+2", secure=True, transactional=True) as (cluster, application):
            admin = cluster.with_programs(harness.BIN_DIR)
            loads = start_loads(cluster, releases)
            must(admin.areg("export", "--consistent", "-o", cluster.dir / "before-upgrade.areg"))
            with concurrent.futures.ThreadPoolExecutor(1) as threads:
                writer = threads.submit(write)
                try:
                    for bin_dir, host in itertools.product((harness.BIN_DIR, self.old, harness.BIN_DIR), cluster.ids):
                        harness.wait_until(lambda: admin.reconfig("ok-to-stop", host).returncode == 0, 60, "ok to stop")
                        cluster.stop(host)
                        wait_for_writes()
                        self.install(bin_dir)
                        cluster.start_hosts(host)
                        await_health(admin)
                finally:
                    is_over.set()
            writer.result()
            for load in loads:
                load.wait_for_progress()
                load.end()
            self.assert_undamaged(cluster)
            cluster.kill("s1", "s4")
            for reader in releases:
                application.check(reader)

    def upgrade_without_a_map(self, secure):
        with self.old_cluster(name="upgrade", secure=secure) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            load = harness.Load(cluster, upgrades.KEYS, bin_dirs=(self.old, harness.BIN_DIR))
            self.check_clients(cluster)
            self.replace_hosts(cluster, [load], ["s1", "s2", "s3"], harness.BIN_DIR)
            self.check_clients(cluster)
            # Registers move between old and new hosts, whoever asks for it.
            must(old.reconfig("apply", "recode", "rs:5,2"))
            must(new.reconfig("apply", "recode", "rs:5,3"))
            self.replace_hosts(cluster, [load], ["s4", "s5"], harness.BIN_DIR)
            self.check_clients(cluster)
            load.end()

    @harness.slow
    def test_no_operation_fails_while_a_plain_pool_without_a_map_is_upgraded_and_recoded(self):
        for secure in False, True:
            with self.subTest(secure=secure):
                self.upgrade_without_a_map(secure)

    def test_handoffs_pass_between_releases_while_an_ec_cluster_without_a_map_is_upgraded(self):
        with self.old_cluster(3, "ec:2+1", "upgrade-ec", transactional=True, shards=2) as cluster:
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))
            load = harness.Load(cluster, ["--keys", 20, "--value", "100..64KiB"], 1,
                                bin_dirs=(self.old, harness.BIN_DIR))
            for delta, (host, admin) in enumerate(zip(cluster.ids, (new, old, new)), 4):
                self.replace_hosts(cluster, [load], [host], harness.BIN_DIR)
                await_health(new)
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

    def test_holds_are_denied_only_after_the_upgrade_and_the_old_release_keeps_the_denial(self):
        with self.old_cluster(3, "repl:3", "upgrade-holds", secure=True, sync="none") as cluster:
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))
            deny = "allow", "add", "web", harness.keygen(cluster.dir, "web"), "--role", "write", "--no-holds"
            self.restart(cluster, harness.BIN_DIR, "s1", "s2")
            await_health(new)
            refusal = new.reconfig(*deny)
            self.assertEqual(refusal.returncode, 8, refusal)
            self.assertIn(b"First upgrade: s3\n", refusal.stderr)
            self.assertNotIn(b"web", must(new.reconfig("allow", "list")).stdout)

            cluster.stop("s3")
            must(new.reconfig(*deny))
            self.restart(cluster, self.old, "s3")  # It has missed the upgrade, and must still take the list.
            self.await_one_allow_list(cluster)
            must(new.with_key("web").areg("put", "key", "value"))

            must(old.reconfig("allow", "add", "web", harness.keygen(cluster.dir, "next"), "--pool", "default"))
            exported = cluster.dir / "exported.conf"
            exported.write_bytes(must(old.reconfig("allow", "list", "--export")).stdout)
            for place in [], ["--file", exported]:
                self.assertEqual(must(new.reconfig("allow", "list", *place)).stdout.count(b"no holds"), 2)

    def test_old_hosts_store_a_queue_with_partitions_and_old_clients_get_an_error_from_it(self):
        with self.old_cluster(3, "repl:3", "upgrade-partitions", transactional=True, sync="none") as cluster:
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))
            for number in range(4):
                must(new.areg("queue", "push", "jobs", "-", "--partitions", 2, stdin=b"%5000d" % number))
            before = must(new.areg("queue", "ls", "jobs")).stdout
            calls = [f"client.queue('jobs').{call}" for call in ("take()", "take(wait=60)", "counts()", "jobs()")]
            calls += ["client.queue('jobs').push(b'')", "client.queue('jobs').delete()"]
            calls += ["client.transact(lambda txn: txn.push('jobs', b''))"]
            self.assertEqual(self.old_python(cluster, *calls), ["InvalidArgument"] * len(calls))
            self.assertNotEqual(old.areg("log", "del", "jobs").returncode, 0)
            self.assertEqual(must(new.areg("queue", "ls", "jobs")).stdout, before)

            # An old program on the new library has the old struct of a request, and finds the partitions.
            count = self.old_python(cluster, "tuple(client.queue('jobs').counts())", library=harness.BIN_DIR)
            self.assertEqual(count, ["(4, 0)"])
            must(old.areg("export", "-o", cluster.dir / "old.areg"))
            must(new.areg("import", cluster.dir / "old.areg", "--prefix", "jobs", "--to", "copy"))
            self.assertEqual(must(new.areg("queue", "ls", "copy")).stdout, before)

    def test_a_plan_without_a_map_also_says_that_ec_shuts_old_clients_out(self):
        with harness.Cluster(3, "repl:3", "upgrade-plan", sync="none") as cluster:
            self.assertIn(b"before release 0.3.0", must(cluster.reconfig("plan", "recode", "ec:2+1")).stdout)
            self.assertNotIn(b"before release", must(cluster.reconfig("plan", "recode", "rs:3,1")).stdout)

    @harness.slow
    def test_hosts_of_each_release_fence_an_outdated_copy_that_runs_the_other(self):
        releases = itertools.permutations((self.old, harness.BIN_DIR))
        for (others, own), secure in itertools.product(releases, (False, True)):
            trio = self.old_cluster(3, "repl:3", "upgrade-fence", secure=secure)
            with self.subTest(own=own, secure=secure), trio as cluster:
                client = cluster.with_programs(harness.BIN_DIR)
                if others != self.old:
                    self.restart(cluster, others, "s1", "s3")
                must(client.areg("put", "k", "old"))
                cluster.stop("s2", "s3")
                shutil.copytree(cluster.dir / "s2", cluster.dir / "copy")
                self.install(own)
                cluster.start_hosts("s2")
                must(client.areg("put", "k", "new"))
                # A host that starts asks all others, so s3 is a witness without waiting for a heartbeat.
                self.install(others)
                cluster.start_hosts("s3")
                self.install(own)
                cluster.stop("s2")
                shutil.rmtree(cluster.dir / "s2")
                (cluster.dir / "copy").rename(cluster.dir / "s2")
                cluster.start_hosts("s2")
                self.assertEqual(cluster.own_status("s2")["fence"]["state"], "went_back")

    @harness.slow
    def test_the_old_release_opens_the_directories_again(self):
        with self.old_application() as (cluster, application):
            for bin_dir in harness.BIN_DIR, self.old:
                cluster.kill("s1", "s2")
                self.restart(cluster, bin_dir)
                application.check(bin_dir)
                must(cluster.with_programs(bin_dir).reconfig("pool", "set", "orders", "--code", "ec:3+2"))
                application.write(bin_dir)
            self.assert_undamaged(cluster)

    @harness.slow
    def test_an_admin_can_return_by_rebuilding_a_host_or_by_an_export(self) -> None:
        values: Values = {}
        with self.old_cluster(3, "repl:3", "upgrade-return") as cluster:
            self.restart(cluster, harness.BIN_DIR, "s1")
            write_values(cluster.seeds, values, harness.seeded_random())
            cluster.stop("s1")
            shutil.rmtree(cluster.dir / "s1")
            self.install(self.old)
            cluster.start_hosts("s1")
            must(cluster.with_programs(self.old).reconfig("apply", "replace", "s1", "s1"))
            cluster.stop("s2")
            self.assert_values(cluster.seeds, values)

            self.restart(cluster, harness.BIN_DIR)
            export = must(cluster.with_programs(harness.BIN_DIR).areg("export")).stdout
        with self.old_cluster(3, "repl:3", "upgrade-return") as cluster:
            must(cluster.with_programs(harness.BIN_DIR).areg("import", "-", stdin=export))
            self.assert_values(cluster.seeds, values)


if __name__ == "__main__":
    upgrades.main(RELEASE)
