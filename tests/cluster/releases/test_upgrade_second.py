"""Upgrades from release 0.1.0, which has no map."""

import concurrent.futures
import contextlib
import itertools
import json
import shutil
import signal
import unittest
from typing import Any

import harness
import upgrades
from library import areg
from upgrades import LoneHost, Values, write_values

RELEASE = "c87ab9eaba0add084500e2960b6b82216d96a94a"
DYING_CLIENT = harness.BIN_DIR.parent / "tests/cluster/dying_client"
SWITCH = ["pool", "set", "default", "--transactional"]


class UpgradeFromSecondRelease(upgrades.FirstFormat, unittest.TestCase):
    release = RELEASE

    def test_no_operation_fails_while_hosts_are_upgraded_one_by_one(self):
        self.upgrade_under_load(secure=False)

    def test_hosts_with_keys_also_pass_on_the_allow_list_between_releases(self):
        self.upgrade_under_load(secure=True)

    def test_an_upgraded_cluster_grows_under_old_clients_and_refuses_old_admins_and_hosts(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-grow", shards=8, sync="none") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)

            def state() -> Any:
                status = json.loads(new.reconfig("status", "--json").stdout)
                configs = [(shard["config"], shard["pending"]) for shard in status["shards"]]
                return status["map"] and status["map"]["serial"], configs

            def assert_refused(word: str, host: str) -> None:
                before = state()
                result = new.reconfig("host", "add", word)
                self.assertEqual(result.returncode, 9, result)
                self.assertRegex(result.stderr.decode(), rf"\b{host}\b.*(older|upgrade)")
                self.assertEqual(state(), before)

            load = harness.Load(cluster, ["--keys", 50, "--value", "4KiB"], clients=2, bin_dirs=(self.old,))
            (outdated,) = cluster.add_hosts("s9")
            self.replace_hosts(cluster, [load], ["s1", "s2"], harness.BIN_DIR)
            added = cluster.add_hosts("s4", "s5", "s6", "s7")
            assert_refused(added[0], "s3")
            self.replace_hosts(cluster, [load], ["s3"], harness.BIN_DIR)

            harness.must(new.reconfig("host", "add", *added))
            harness.must(new.reconfig("pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2))
            load.wait_for_progress()
            hosts = json.loads(harness.must(new.reconfig("status", "default", "--json")).stdout)["hosts"]
            self.assertEqual([host["slots"] > 0 for host in hosts], [True] * 7)
            assert_refused(outdated, "s9")

            before = state()
            self.assertEqual(old.reconfig("apply", "delta", 4).returncode, 8)
            self.assertEqual(state(), before)
            self.check_clients(cluster)

            # An old client knows only its seed and the first hosts, and each shard lacks one of the four seeds.
            harness.must(new.reconfig("host", "remove", "s1", "s2", "s3"))
            new.stop("s1", "s2", "s3")
            readers = []
            for seed, key in itertools.product(["s4", "s5", "s6", "s7"], range(4)):
                readers.append(old.areg_begin("get", f"absent {key}", "--seeds", old.where(seed), "--timeout", 30_000))
            self.assertEqual([harness.finish(reader, 60).returncode for reader in readers], [3] * 16)
            load.wait_for_progress()
            load.end()

    def test_waiting_calls_poll_old_hosts_and_a_watch_needs_a_quorum_of_new_ones(self) -> None:
        with self.old_cluster(3, "repl:3", decided=True) as cluster, areg.Client(cluster.seeds, timeout=30) as client:
            follower = harness.start([harness.program("areg"), "log", "follow", "log", "-n", "1"], cluster.seeds)
            self.assertRaises(areg.OtherVersion, next, client.watch("log", wait=30))
            self.assertRaises(areg.Busy, client.wait_change, "log", None, wait=0.3)
            client.log("log").append(b"record")
            self.assertIn(b"record", harness.must(harness.finish(follower, 30)).stdout)
            self.restart(cluster, harness.BIN_DIR, "s1", "s2")
            with client.watch("key", wait=30) as watch:
                self.assertEqual(next(watch).kind, "current")
                client["key"] = b"value"
                self.assertEqual(next(watch).value, b"value")

    def test_locks_queues_and_logs_wake_their_waiters_with_any_number_of_old_hosts(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-wait", decided=True) as cluster:
            client, other, worker = (self.enterContext(areg.Client(cluster.seeds, timeout=30)) for _ in range(3))
            threads = self.enterContext(concurrent.futures.ThreadPoolExecutor())

            def lock_token() -> int:
                with other.lock("lock", wait=30) as lock:
                    return int(lock.token)

            # The waiters begin before the upgrade of a host, and are woken after it.
            for host in None, "s1", "s2", "s3":
                name = f"after-{host}"
                follower = harness.start([harness.program("areg"), "log", "follow", name, "-n", "1"], cluster.seeds)
                with client.lock("lock", lease=60) as held:
                    token, job = threads.submit(lock_token), threads.submit(worker.queue("jobs").take, wait=30)
                    self.assertRaises(areg.Busy, client.wait_change, name, None, wait=0.2)
                    if host:
                        self.restart(cluster, harness.BIN_DIR, host)
                    first = held.token
                client.queue("jobs", long=True).push(name.encode())
                client.log(name).append(b"record")
                self.assertGreater(token.result(10), first)
                self.assertEqual(job.result(10).data, name.encode())
                job.result().finish()
                self.assertIn(b"record", harness.must(harness.finish(follower, 10)).stdout)

    def test_the_old_python_package_works_with_the_new_library_on_ec(self) -> None:
        with harness.Cluster(3, "ec:2+1", "upgrade-python", sync="none", transactional=True) as cluster:
            calls = ["bool(client.put('k', b'v'))", "client.get('k')", "list(client)", "client.increment('n')",
                     "client.log('log').append(b'')", "client.queue('jobs').push(b'job') > 0",
                     "client.queue('jobs').take().data", "client.lock('lock').__enter__().token > 0"]
            printed = self.old_python(cluster, *calls, library=harness.BIN_DIR)
            self.assertEqual(printed, ["True", "b'v'", "[b'k']", "1", "1", "True", "b'job'", "True"])

    def test_an_old_library_shares_short_queues_and_leaves_long_ones_intact(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-queue", decided=True) as cluster:
            client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
            client.queue("jobs").push(b"delayed", delay=600)
            calls = ["client.queue('jobs').take()", "client.queue('jobs').push(b'old') > 0"]
            self.assertEqual(self.old_python(cluster, *calls), ["None", "True"])
            jobs = [b"%900d" % number for number in range(40)]
            for job in jobs:
                client.queue("jobs", long=True).push(job)
            before = {key: client.stat(key).tag for key in client}
            calls += ["client.queue('jobs').counts()", "client.lock('jobs').__enter__()"]
            calls += ["client.fenced_put('jobs', b'', token=1)", "client.log('jobs').append(b'')"]
            self.assertEqual(self.old_python(cluster, *calls), ["InvalidArgument"] * len(calls))
            for command in ["del", "jobs"], ["trim", "jobs", 2]:
                self.assertNotEqual(cluster.with_programs(self.old).areg("log", *command).returncode, 0)
            self.assertEqual({key: client.stat(key).tag for key in client}, before)
            self.assertEqual([job.data for job in client.queue("jobs").jobs()], [b"delayed", b"old", *jobs])

    def test_a_transactional_pool_takes_no_old_host_admin_or_client(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-switch", decided=True) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)

            def assert_refused(host: str, *command: Any) -> None:
                before = new.shard()
                result = new.reconfig(*command)
                self.assertEqual(result.returncode, 9, result)
                self.assertRegex(result.stderr.decode(), rf"\b{host}\b.*older release.*upgrade")
                self.assertEqual([new.shard()[part] for part in ("config", "pending")], [before["config"], None])

            harness.must(old.areg("put", "k", "before"))
            (outdated,) = cluster.add_hosts("s4")
            self.restart(cluster, harness.BIN_DIR, "s1", "s2")
            assert_refused("s3", *SWITCH)
            assert_refused("s3", "apply", "--force", "transactional", "remove", "s3")
            cluster.stop("s3")
            self.assertNotEqual(new.reconfig(*SWITCH, "--timeout", 1000).returncode, 0)
            cluster.start_hosts("s3")
            harness.must(new.reconfig(*SWITCH))
            assert_refused("s4", "apply", "--force", "add", outdated)
            assert_refused("s4", "host", "add", outdated)

            before = new.shard()["config"]
            commands = (["get", "k"], ["put", "k", "lost"], ["del", "k"], ["ls"], ["log", "append", "log", "lost"])
            for client in [old.areg_begin(*command, "--timeout", 500) for command in commands]:
                result = harness.finish(client, 30)
                self.assertEqual((result.returncode, result.stdout), (4, b""), result)
            self.assertEqual(self.old_python(cluster, "client.lock('k').__enter__()", timeout=0.5), ["Unavailable"])
            for command in ["apply", "delta", 4], ["resume"]:
                result = old.reconfig(*command, "--timeout", 500)
                self.assertIn(result.returncode, (4, 8), result)
            self.assertEqual(new.shard()["config"], before)
            self.assert_values(cluster.seeds, {b"k": b"before"})

    def test_a_transaction_names_the_way_to_its_pool_and_an_old_client_gets_no_intent(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-txn", decided=True) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            harness.must(old.areg("put", "a", "old"))
            for upgraded in ["s1", "s2"], ["s3"]:
                refused = new.areg("txn", "put", "a", "lost", "put", "b", "lost")
                self.assertEqual(refused.returncode, 2, refused)
                self.assertIn("run: areg-reconfig " + " ".join(SWITCH), refused.stderr.decode())
                self.assertIn(b"upgrade it first", new.reconfig(*SWITCH).stderr)
                self.restart(cluster, harness.BIN_DIR, *upgraded)
            self.assertEqual(harness.must(old.areg("get", "a")).stdout, b"old")
            harness.must(new.reconfig(*SWITCH))
            dying = harness.run([str(DYING_CLIENT), cluster.seeds, "default", "2", "2000", "a=new", "b=new"])
            self.assertEqual(dying.returncode, -signal.SIGKILL, dying)
            commands = (["get", "a"], ["put", "b", "lost"], ["ls"])
            for client in [old.areg_begin(*command, "--timeout", 500) for command in commands]:
                result = harness.finish(client, 30)
                self.assertEqual((result.returncode, result.stdout), (4, b""), result)
            self.assert_values(cluster.seeds, {b"a": b"old"})

    def test_old_hosts_ignore_deadlines(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-due", decided=True) as cluster:
            with areg.Client(cluster.seeds) as client, client.due(30):
                client.put("k", b"second", base=client.put("k", b"first"))
            self.assert_values(cluster.seeds, {b"k": b"second"})

    def test_old_clients_keep_their_pool_beside_transactional_and_object_pools(self) -> None:
        with harness.Clients("upgrade-beside") as new, contextlib.ExitStack() as stack:
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(3)}
            meta = '{ name = "meta"; prefix = "meta/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; }'
            harness.start_genesis(stack, new, addresses, "--sync", "none", code="repl:3", more_pools=[meta])
            load = harness.Load(new, ["--keys", 10], clients=1, bin_dirs=(self.old,))
            harness.must(new.reconfig("pool", "set", "meta", "--transactional"))
            load.wait_for_progress()
            harness.must(new.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 2))
            harness.must(new.reconfig("pool", "compact", "orders"))
            harness.must(new.reconfig("pool", "create", "media", "--objects", "--code", "repl:3", "--shards", 2))
            harness.must(new.areg("put", "--pool", "media", "k", stdin=bytes(5 << 20)))
            harness.must(new.reconfig("apply", "--pool", "default", "delta", 4))
            load.wait_for_progress()
            load.end()
            harness.must(new.with_programs(self.old).areg("put", "k", "value"))
            self.assertEqual(harness.must(new.with_programs(self.old).areg("ls", "n")).stdout, b"")
            self.assertEqual(harness.must(new.areg("get", "--pool", "media", "k")).stdout, bytes(5 << 20))

    def test_the_old_release_refuses_the_directory_of_a_transactional_pool(self) -> None:
        with harness.Workspace("upgrade-transactional") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(harness.BIN_DIR):
                harness.must(harness.run([harness.program("areg-reconfig"), *SWITCH, "--force"], host.address))
                harness.must(harness.run([harness.program("areg"), "put", "k", "value", "--ttl", "1h"], host.address))
            self.assertTrue(self.is_refused(host))
            with host.running(harness.BIN_DIR):
                self.assert_values(host.address, {b"k": b"value"})

    def test_old_directories_of_a_decided_pool_open_whole(self) -> None:
        self.open_old_directories(decided=True)

    def test_an_admin_can_return_by_rebuilding_a_host_or_by_an_export(self) -> None:
        values: Values = {}
        with self.old_cluster(3, "repl:3", "upgrade-return") as cluster:
            self.restart(cluster, harness.BIN_DIR, "s1")
            write_values(cluster.seeds, values, harness.seeded_random())
            cluster.stop("s1")
            shutil.rmtree(cluster.dir / "s1")
            self.install(self.old)
            cluster.start_hosts("s1")
            harness.must(cluster.with_programs(self.old).reconfig("apply", "replace", "s1", "s1"))
            cluster.stop("s2")
            self.assert_values(cluster.seeds, values)

            self.restart(cluster, harness.BIN_DIR)
            export = harness.must(cluster.with_programs(harness.BIN_DIR).areg("export")).stdout
        with self.old_cluster(3, "repl:3", "upgrade-return") as cluster:
            harness.must(cluster.with_programs(harness.BIN_DIR).areg("import", "-", stdin=export))
            self.assert_values(cluster.seeds, values)

    def test_hosts_of_each_release_fence_an_outdated_copy_that_runs_the_other(self):
        releases = itertools.permutations((self.old, harness.BIN_DIR))
        for (others, own), secure in itertools.product(releases, (False, True)):
            trio = self.old_cluster(3, "repl:3", "upgrade-fence", secure=secure)
            with self.subTest(own=own, secure=secure), trio as cluster:
                client = cluster.with_programs(harness.BIN_DIR)
                if others != self.old:
                    self.restart(cluster, others, "s1", "s3")
                harness.must(client.areg("put", "k", "old"))
                cluster.stop("s2", "s3")
                shutil.copytree(cluster.dir / "s2", cluster.dir / "copy")
                self.install(own)
                cluster.start_hosts("s2")
                harness.must(client.areg("put", "k", "new"))
                # A host that starts asks all others, so s3 is a witness without waiting for a heartbeat.
                self.install(others)
                cluster.start_hosts("s3")
                self.install(own)
                cluster.stop("s2")
                shutil.rmtree(cluster.dir / "s2")
                (cluster.dir / "copy").rename(cluster.dir / "s2")
                cluster.start_hosts("s2")
                self.assertEqual(cluster.own_status("s2")["fence"]["state"], "went_back")

    def test_resume_without_a_member_needs_a_quorum_of_new_hosts(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-vote") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            harness.must(new.areg("put", "k", "value"))
            self.restart(cluster, harness.BIN_DIR, "s1")
            harness.must(new.reconfig("resume"))
            cluster.stop("s3")
            unknown = new.reconfig("resume")
            self.assertEqual((unknown.returncode, unknown.stdout), (6, b""), unknown)
            self.assertIn(b"s3 may store an interrupted proposal", unknown.stderr)

            self.restart(cluster, harness.BIN_DIR, "s2")
            harness.must(new.reconfig("resume"))

            # An old proposer still gets its votes, and its change ends the empty vote.
            cluster.start_hosts("s3")
            harness.must(old.reconfig("apply", "delta", 4))
            harness.must(new.reconfig("resume"))
            self.assertEqual(harness.must(old.areg("get", "k")).stdout, b"value")

    def test_in_a_decided_pool_new_hosts_reuse_their_fragments_and_old_ones_are_sent_theirs(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-adopt", decided=True) as cluster:
            new = cluster.with_programs(harness.BIN_DIR)
            for key in range(20):
                harness.must(new.areg("put", key, "value"))
            harness.must(new.reconfig("repair"))
            self.install(harness.BIN_DIR)
            cluster.stop("s1", "s2")
            cluster.start_hosts("s1", "s2")
            puts = new.status()["s3"]["status"]["replica"]["puts"]
            harness.must(new.reconfig("apply", "delta", 4))
            counters = {host: row["status"]["replica"] for host, row in new.status().items()}
            self.assertGreater(counters["s1"]["adoptions"] + counters["s2"]["adoptions"], 0)  # one may lag
            self.assertGreaterEqual(counters["s3"]["puts"] - puts, 20)


if __name__ == "__main__":
    upgrades.main(RELEASE)
