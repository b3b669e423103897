"""Upgrades from release 0.0.1, which has neither keys nor decided pools."""

import contextlib
import unittest

import harness
import upgrades

RELEASE = "27963f12b80060fe157a5fe283d042b2953eb19c"


class UpgradeFromFirstRelease(upgrades.FirstFormat, unittest.TestCase):
    release = RELEASE

    @harness.open_only("the older release has no keys")
    def test_no_operation_fails_while_hosts_are_upgraded_one_by_one(self):
        self.upgrade_under_load(secure=False)

    @harness.open_only("the older release has no keys")
    def test_a_decided_pool_takes_no_old_host_or_client_and_other_pools_keep_both(self):
        with harness.Clients("old-and-decided") as new, contextlib.ExitStack() as stack:
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(4)}
            genesis = new.dir / "genesis.conf"
            meta = '{ name = "meta"; prefix = "meta/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; }'
            harness.write_genesis(genesis, addresses, "repl:4", more_pools=[meta])
            new.seeds = ",".join(addresses.values())
            old = new.with_programs(self.old)

            def start(host, bin_dir):
                aregd = harness.Aregd(genesis, host, new.dir / host, addresses[host], bin_dir=bin_dir)
                return stack.enter_context(aregd)

            def assert_refused(host, *change):
                result = new.reconfig("apply", "--pool", "meta", "--force", *change)
                self.assertEqual(result.returncode, 9, result)
                self.assertIn(f"{host} runs an older release".encode(), result.stderr)

            hosts = {host: start(host, harness.BIN_DIR if host < "s3" else self.old) for host in addresses}
            tag = harness.must(old.areg("put", "meta/k", "before")).stdout.decode().strip()
            assert_refused("s3", "decided")
            assert_refused("s3", "decided", "remove", "s3")
            hosts["s3"].stop()
            start("s3", harness.BIN_DIR)
            assert_refused("s4", "decided", "add", "s4")
            load = harness.Load(new, ["--keys", 10], clients=1, bin_dirs=(self.old, harness.BIN_DIR))
            # Clients of both releases also use the pool while it is switched.
            histories = [new.dir / f"meta-{i}.jsonl" for i in range(2)]
            flags = ["--prefix", "meta/", "--keys", 2, "--clients", 2, "--no-fill", "--timeout", 500, "--run", "1h"]
            benches = [clients.bench_begin(*flags, "--first-client", 2 * i, "--history", histories[i])
                       for i, clients in enumerate((old, new))]  # fmt: skip
            harness.wait_for_progress(histories[0], ["write"])
            harness.must(new.reconfig("apply", "--pool", "meta", "decided"))
            harness.wait_for_progress(histories[1], ["read"])
            for bench in benches:
                new.bench_end(bench)
            self.assertTrue(new.check(*histories)["linearizable"])
            assert_refused("s4", "add", "s4")

            commands = (["get", "meta/k"], ["put", "meta/k", "lost"], ["del", "meta/k"], ["ls"])
            for client in [old.areg_begin(*command, "--timeout", 500) for command in commands]:
                result = harness.finish(client, 30)
                self.assertEqual(result.returncode, 4, result)
            self.assertEqual(harness.must(new.areg("get", "meta/k")).stdout, b"before")
            hosts["s1"].kill()  # Every quorum of the default pool now has the old host.
            harness.must(new.areg("put", "meta/k", "after", "--base", tag, "--seeds", addresses["s4"]))
            harness.must(old.areg("put", "other", "value"))
            load.wait_for_progress()
            load.end()

    def test_old_clients_and_hosts_work_with_hosts_that_have_keys_until_the_cluster_is_closed(self):
        with harness.Clients("old-and-keyed", secure=False) as cluster, contextlib.ExitStack() as stack:
            cluster.addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(3)}
            cluster.seeds = cluster.where()
            genesis = cluster.dir / "genesis.conf"
            harness.write_genesis(genesis, cluster.addresses, "repl:3")
            harness.write_keys(cluster.dir, cluster.addresses, is_closed=False)
            old = cluster.with_programs(self.old)

            def start(host, bin_dir):
                flags = [] if bin_dir == self.old else harness.key_flags(cluster.dir, host)
                aregd = harness.Aregd(genesis, host, cluster.dir / host, cluster.addresses[host], "--sync", "none",
                                      *flags, bin_dir=bin_dir)  # fmt: skip
                stack.enter_context(aregd)
                return aregd

            def await_health():
                harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 20, "every host serves")

            hosts = {host: start(host, harness.BIN_DIR if host == "s1" else self.old) for host in cluster.addresses}
            await_health()
            load = harness.Load(cluster, ["--keys", 10, "--value", "100..1MiB"], clients=1, bin_dirs=(self.old,))
            # Registers move in both directions between old hosts and those with keys.
            for host, code in (("s2", "rs:3,1"), ("s3", "repl:3")):
                self.check_clients(cluster)
                harness.must(old.reconfig("apply", "recode", code))
                refused = cluster.with_key("admin").reconfig("secure", "--close")
                self.assertNotEqual(refused.returncode, 0, refused)
                hosts[host].stop()
                start(host, harness.BIN_DIR)
                await_health()
                load.wait_for_progress()
            load.end()
            admin = cluster.with_key("admin")
            harness.must(old.areg("put", "k", "old"))
            harness.must(admin.reconfig("secure", "--close"))
            self.assertEqual(old.areg("put", "k", "lost", "--timeout", 500).returncode, 4)
            self.assertEqual(harness.must(admin.areg("get", "k")).stdout, b"old")


if __name__ == "__main__":
    upgrades.main(RELEASE)
