"""
Upgrades from the releases before 0.3.0, whose hosts cannot share a cluster with those of this one. Their directories
open, and their clients are served.
"""

import contextlib
import itertools
import json
import re
import shutil
import signal
import sys
import unittest
from collections.abc import Iterator
from typing import Any

import harness
import power
import s3_harness
import upgrades
from harness import must
from library import areg
from map_upgrades import Application, WithMap, start_loads
from upgrades import DELETE_COUNT, LoneHost, Values, await_health, write_values

BRIDGE = "0.3.0"  # Its hosts work with those of all other releases.
ADVICE = r"install (release )?0\.3\.0 first"
BULK = {b"bulk/%d" % number: b"%4000d" % number for number in range(400)}  # more than hosts move at once
BULK_LINES = b"".join(b"%s\t%s\n" % pair for pair in sorted(BULK.items()))
DYING_CLIENT = harness.BIN_DIR.parent / "tests/cluster/dying_client"
PATIENT = ["--timeout", 60_000]  # long enough for a restart of all hosts
START_CALL_COUNT = 30  # more than the writes and flushes of a first start
SWITCH = ["pool", "set", "default", "--transactional"]


def advice_count(text: str | bytes) -> int:
    return len(re.findall(ADVICE, text if isinstance(text, str) else text.decode()))


def pending_changes(admin: harness.Clients) -> Any:
    return json.loads(admin.reconfig("progress", "--json").stdout)["pending"]


def hold_up_transfer(admin: harness.Clients) -> None:
    """After it has moved a part of the registers."""
    harness.wait_until(lambda: any(change["registers"] for change in pending_changes(admin)), 30, "hosts move data")
    must(admin.reconfig("throttle", "1 kB/s"))


class Older(upgrades.Upgrades):
    """The cases of every release."""

    @contextlib.contextmanager
    def old_cluster(self, *arguments: Any, **options: Any) -> Iterator[harness.Cluster]:
        """areg-lab up would wait in vain for old hosts. So it starts new ones, and the old ones begin anew."""
        self.install(harness.BIN_DIR)
        with harness.Cluster(*arguments, bin_dir=self.installed.dir, **options) as cluster:
            cluster.kill()
            for host in cluster.ids:
                shutil.rmtree(cluster.dir / host)
            self.restart(cluster, self.old)
            await_health(cluster.with_programs(self.old))
            yield cluster

    @contextlib.contextmanager
    def upgraded_cluster(self, *arguments: Any, **options: Any) -> Iterator[harness.Cluster]:
        with self.old_cluster(*arguments, **options) as cluster:
            self.restart(cluster, harness.BIN_DIR)
            await_health(cluster.with_programs(harness.BIN_DIR))
            yield cluster

    def upgrade_all_at_once(self, secure: bool) -> None:
        with self.old_cluster(name="upgrade", secure=secure) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            if secure:
                must(old.reconfig("allow", "add", "web", harness.keygen(cluster.dir, "web"), "--role", "read"))
            load = harness.Load(cluster, upgrades.KEYS, flags=PATIENT, bin_dirs=(self.old,))
            self.restart(cluster, harness.BIN_DIR)
            load.wait_for_progress()
            self.check_clients(cluster)
            must(old.reconfig("apply", "recode", "rs:5,2"))
            must(new.reconfig("apply", "recode", "rs:5,3"))
            load.wait_for_progress()
            load.end()
            if secure:
                self.await_one_allow_list(cluster)
                reader = old.with_key("web")
                self.assertEqual([reader.areg(*words).returncode for words in (["get", "k"], ["del", "k"])], [3, 7])

    def test_no_operation_of_an_old_client_fails_while_all_hosts_are_stopped_and_upgraded(self) -> None:
        self.upgrade_all_at_once(secure=False)

    def test_no_operation_fails_while_hosts_are_upgraded_one_by_one_through_the_bridge(self) -> None:
        bridge = upgrades.build_release(BRIDGE)
        with self.old_cluster(3, "repl:3", "upgrade-bridge", secure=False) as cluster:
            load = harness.Load(cluster, upgrades.KEYS, bin_dirs=(self.old,))
            for bin_dir in bridge, harness.BIN_DIR:
                for host in cluster.ids:
                    self.replace_hosts(cluster, [load], [host], bin_dir)
                    await_health(cluster.with_programs(bin_dir))
            self.check_clients(cluster)
            load.end()
            self.assertEqual([advice_count(cluster.log(host)) for host in cluster.ids], [0, 0, 0])

    def test_a_change_that_was_pending_at_the_stop_is_completed(self) -> None:
        chance = harness.seeded_random()
        for end in harness.Cluster.stop, harness.Cluster.kill:
            with self.subTest(end.__name__), self.old_cluster(name="upgrade-pending") as cluster:
                old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
                values = dict(BULK)
                bridge = cluster.with_programs(upgrades.build_release(BRIDGE))
                must(bridge.areg("put", "--stdin", *PATIENT, stdin=BULK_LINES, seconds_max=120))
                admin = old.reconfig_begin("apply", "recode", "rs:5,2", "--rate", "40 kB/s")
                hold_up_transfer(old)
                admin.kill()
                write_values(cluster.seeds, values, chance, self.old)
                end(cluster)
                self.restart(cluster, harness.BIN_DIR)
                self.assertEqual(new.shard()["pending"]["code"], "rs:5,2")
                self.assert_values(cluster.seeds, values)
                must(new.reconfig("resume", "--rate", "none"))
                self.assertEqual([new.shard()["config"]["code"], new.shard()["pending"]], ["rs:5,2", None])
                self.assert_values(cluster.seeds, values)
                self.check_clients(cluster)
                self.assert_undamaged(cluster)

    def test_a_cluster_that_lost_too_many_disks_is_rescued_after_the_upgrade(self) -> None:
        values: Values = {}
        with self.old_cluster(name="upgrade-rescue") as cluster:
            cluster.kill("s5")  # So every write reaches all the other members.
            write_values(cluster.seeds, values, harness.seeded_random(), self.old)
            cluster.kill()
            self.install(harness.BIN_DIR)
            cluster.start_hosts("s1", "s2", "s3")
            must(cluster.with_programs(harness.BIN_DIR).reconfig("rescue", "s4", "s5", "--code", "repl:3"))
            self.assert_values(cluster.seeds, values)

    def test_new_clients_and_commands_refuse_a_cluster_of_old_hosts_and_change_nothing(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-refuse") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "k", "old"))
            results = [new.areg(*words) for words in (["get", "k"], ["put", "k", "lost"], ["ls"], ["export"])]
            results += [new.reconfig(*words) for words in (["status"], ["apply", "delta", 4], ["ok-to-stop", "s1"])]
            for result in results:
                self.assertEqual((result.returncode, advice_count(result.stdout + result.stderr)), (8, 1), result)
            with self.assertRaisesRegex(areg.OtherVersion, ADVICE), areg.Client(cluster.seeds) as client:
                client.get("k")
            self.assert_values(cluster.seeds, {b"k": b"old"}, self.old)
            self.assertEqual(old.shard()["config"]["index"], 0)

    def test_a_forgotten_old_host_is_named_once_and_counts_for_nothing(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-mixed") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "k", "old"))
            self.restart(cluster, harness.BIN_DIR, "s1", "s2")
            for host in "s1", "s2":
                harness.wait_until(lambda: advice_count(cluster.log(host)), 30, f"{host} names the old host")
            self.assertLessEqual(advice_count(must(new.areg("put", "k", "new")).stderr), 1)
            self.assertEqual(must(old.areg("get", "k")).stdout, b"new")

            status = new.reconfig("status")
            self.assertEqual((status.returncode, advice_count(status.stdout + status.stderr)), (11, 1), status)
            self.assertIn(b"next: upgrade s3", status.stdout)
            self.assertEqual([new.shard()[field] for field in ("health", "up", "tolerance_now")], ["at_risk", 2, 0])
            self.assertNotEqual(new.reconfig("ok-to-stop", "s1").returncode, 0)
            must(new.reconfig("ok-to-stop", "s3"))
            ping = must(new.areg("ping"))
            self.assertRegex(ping.stdout.decode(), r"s3 +\S+ +down")
            self.assertEqual(advice_count(ping.stderr), 1)

            cluster.stop("s2")  # That is an outage, because s2 would be enough.
            for words in ["get", "k"], ["put", "k", "lost"]:
                result = new.areg(*words, "--timeout", "2s")
                self.assertEqual((result.returncode, advice_count(result.stderr)), (4, 1), result)
            self.assertEqual(advice_count(cluster.log("s1")), 1)

            self.restart(cluster, harness.BIN_DIR, "s2", "s3")
            await_health(new)
            cluster.stop("s1")
            self.assert_values(cluster.seeds, {b"k": b"new"})

    def test_a_single_new_host_is_no_quorum_among_old_ones(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-alone") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "k", "old"))
            self.restart(cluster, harness.BIN_DIR, "s1")
            for result in new.areg("get", "k"), new.areg("put", "k", "lost"), new.reconfig("apply", "delta", 4):
                self.assertEqual((result.returncode, advice_count(result.stderr)), (8, 1), result)
            status = new.reconfig("status")
            self.assertIn(status.returncode, (8, 12), status)
            self.assertRegex((status.stdout + status.stderr).decode(), ADVICE)
            self.assert_values(cluster.seeds, {b"k": b"old"}, self.old)

    def test_an_old_host_cannot_become_a_member(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-outdated") as cluster:
            new = cluster.with_programs(harness.BIN_DIR)
            (outdated,) = cluster.add_hosts("s4")
            self.restart(cluster, harness.BIN_DIR, *cluster.ids)
            await_health(new)
            before = new.shard()["config"]
            for words in ["host", "add"], ["apply", "--force", "add"]:
                result = new.reconfig(*words, outdated)
                self.assertEqual((result.returncode, advice_count(result.stderr)), (8, 1), result)
                self.assertEqual([new.shard()[part] for part in ("config", "pending")], [before, None])

    def test_an_admin_can_return_by_an_export_that_the_bridge_imports(self) -> None:
        values: Values = {}
        with self.upgraded_cluster(3, "repl:3", "upgrade-return") as cluster:
            write_values(cluster.seeds, values, harness.seeded_random())
            export = must(cluster.with_programs(harness.BIN_DIR).areg("export")).stdout
        with self.old_cluster(3, "repl:3", "upgrade-return") as cluster:
            must(cluster.with_programs(upgrades.build_release(BRIDGE)).areg("import", "-", stdin=export))
            self.assert_values(cluster.seeds, values, self.old)


class WithKeys(Older):
    """For the releases with keys, decided pools and the fence."""

    def test_the_allow_list_holds_after_the_upgrade(self) -> None:
        self.upgrade_all_at_once(secure=True)

    def test_old_directories_of_a_decided_pool_open_whole(self) -> None:
        self.open_old_directories(decided=True)

    def test_an_outdated_copy_of_an_old_directory_is_fenced(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-fence") as cluster:
            old = cluster.with_programs(self.old)
            must(old.areg("put", "k", "old"))
            cluster.stop("s2", "s3")
            shutil.copytree(cluster.dir / "s2", cluster.dir / "copy")
            cluster.start_hosts("s2")
            must(old.areg("put", "k", "new"))
            # A host that starts asks all others, so s3 is a witness without waiting for a heartbeat.
            cluster.start_hosts("s3")
            cluster.stop()
            shutil.rmtree(cluster.dir / "s2")
            (cluster.dir / "copy").rename(cluster.dir / "s2")
            self.install(harness.BIN_DIR)
            cluster.start_hosts("s1", "s3")
            cluster.start_hosts("s2")
            self.assertEqual(cluster.own_status("s2")["fence"]["state"], "went_back")


class FirstFormat(Older):
    """For the releases of store format 1."""

    def is_refused(self, host: LoneHost) -> bool:
        """By the old release, which must then change nothing."""
        before = host.files()
        with power.Supply() as supply:
            supply.start(host.command(self.old), log := host.data.with_name("old.log"), {})
            if supply.await_ready():
                return False
        self.assertIn("not in the format 1", log.read_text())
        log.unlink()
        self.assertEqual(host.files(), before)
        return True

    def test_the_old_release_refuses_an_upgraded_directory_and_changes_nothing(self) -> None:
        chance = harness.seeded_random()
        values: Values = {}
        with harness.Workspace("upgrade-refused") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(self.old):
                write_values(host.address, values, chance, self.old)
            with host.running(harness.BIN_DIR):
                ping = must(harness.run([harness.program("areg"), "ping", "--json"], host.address))
                (row,) = json.loads(ping.stdout)["hosts"]
                self.assertEqual(row["status"]["store"]["tombstone_count"], DELETE_COUNT)
            self.assertTrue(self.is_refused(host), "after a kill right after the first start")
            with host.running(harness.BIN_DIR):
                write_values(host.address, values, chance)
            self.assertTrue(self.is_refused(host), "with writes that are only in the log")
            with host.running(harness.BIN_DIR) as process:
                self.assert_values(host.address, values)
                self.assertEqual(process.stop(), 0)
            self.assertTrue(self.is_refused(host), "after a clean stop")

    def test_a_kill_or_power_cut_at_any_write_of_the_first_start_loses_nothing(self) -> None:
        chance = harness.seeded_random()
        moments = list(itertools.product(range(1, START_CALL_COUNT + 1), (False, True)))
        old_values: Values = {}
        with harness.Workspace("upgrade-interrupted") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(self.old):
                write_values(host.address, old_values, chance, self.old)
            original = host.data.rename(workspace.dir / "original")
            for call, loses_power in moments:
                print(f"call {call}, {'power cut' if loses_power else 'kill'}", file=sys.stderr)
                disk = power.Disk(shutil.copytree(original, host.data))
                with power.Supply() as supply:
                    supply.start(host.command(harness.BIN_DIR), workspace.dir / "new.log", disk.environment(call))
                    is_ready = supply.await_ready()
                if call == START_CALL_COUNT:
                    self.assertTrue(is_ready, "the start has more calls than were tried")
                if loses_power:
                    disk.cut(chance)
                values = dict(old_values)
                if not self.is_refused(host):  # Then the upgrade has not begun, and must also find later writes.
                    with host.running(self.old):
                        self.assert_values(host.address, values, self.old)
                        write_values(host.address, values, chance, self.old)
                with host.running(harness.BIN_DIR):
                    self.assert_values(host.address, values)
                shutil.rmtree(host.data)


class From001(FirstFormat, unittest.TestCase):
    """It has neither keys nor decided pools."""

    release = "0.0.1"

    @harness.open_only("the older release has no keys")
    def test_a_decided_pool_takes_no_old_client_and_other_pools_keep_them(self):
        with harness.Clients("old-and-decided") as new, contextlib.ExitStack() as stack:
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(4)}
            meta = '{ name = "meta"; prefix = "meta/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; }'
            hosts = harness.start_genesis(stack, new, addresses, code="repl:4", more_pools=[meta])
            old = new.with_programs(self.old)
            await_health(new)
            tag = must(old.areg("put", "meta/k", "before")).stdout.decode().strip()
            load = harness.Load(new, ["--keys", 10], clients=1, bin_dirs=(self.old, harness.BIN_DIR))
            # Clients of both releases also use the pool while it is switched.
            histories = [new.dir / f"meta-{i}.jsonl" for i in range(2)]
            flags = ["--prefix", "meta/", "--keys", 2, "--clients", 2, "--no-fill", "--timeout", 500, "--run", "1h"]
            benches = [clients.bench_begin(*flags, "--first-client", 2 * i, "--history", histories[i])
                       for i, clients in enumerate((old, new))]  # fmt: skip
            harness.wait_for_progress(histories[0], ["write"])
            must(new.reconfig("apply", "--pool", "meta", "decided"))
            harness.wait_for_progress(histories[1], ["read"])
            for bench in benches:
                new.bench_end(bench)
            self.assertTrue(new.check(*histories)["linearizable"])

            commands = (["get", "meta/k"], ["put", "meta/k", "lost"], ["del", "meta/k"], ["ls"])
            for client in [old.areg_begin(*command, "--timeout", 500) for command in commands]:
                result = harness.finish(client, 30)
                self.assertEqual(result.returncode, 4, result)
            self.assertEqual(must(new.areg("get", "meta/k")).stdout, b"before")
            hosts["s1"].kill()
            must(new.areg("put", "meta/k", "after", "--base", tag, "--seeds", addresses["s4"]))
            must(old.areg("put", "other", "value"))
            load.wait_for_progress()
            load.end()

    def test_old_clients_work_with_hosts_that_got_keys_at_the_upgrade_until_the_cluster_is_closed(self):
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

            hosts = [start(host, self.old) for host in cluster.addresses]
            await_health(old)
            load = harness.Load(cluster, ["--keys", 10, "--value", "100..1MiB"], 1, PATIENT, bin_dirs=(self.old,))
            for aregd in hosts:
                aregd.stop()
            for host in cluster.addresses:
                start(host, harness.BIN_DIR)
            await_health(cluster)
            self.check_clients(cluster)
            must(old.reconfig("apply", "recode", "rs:3,1"))
            load.wait_for_progress()
            load.end()
            admin = cluster.with_key("admin")
            must(old.areg("put", "k", "old"))
            must(admin.reconfig("secure", "--close"))
            self.assertEqual(old.areg("put", "k", "lost", "--timeout", 500).returncode, 4)
            self.assertEqual(must(admin.areg("get", "k")).stdout, b"old")


class From010(FirstFormat, WithKeys, unittest.TestCase):
    """It has no map."""

    release = "0.1.0"

    def test_an_upgraded_cluster_grows_under_old_clients_and_refuses_old_admins(self) -> None:
        with self.upgraded_cluster(3, "repl:3", "upgrade-grow", shards=8, sync="none") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)

            def state() -> Any:
                status = json.loads(new.reconfig("status", "--json").stdout)
                configs = [(shard["config"], shard["pending"]) for shard in status["shards"]]
                return status["map"] and status["map"]["serial"], configs

            load = harness.Load(cluster, ["--keys", 50, "--value", "4KiB"], clients=2, bin_dirs=(self.old,))
            must(new.reconfig("host", "add", *cluster.add_hosts("s4", "s5", "s6", "s7")))
            must(new.reconfig("pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2))
            load.wait_for_progress()
            hosts = json.loads(must(new.reconfig("status", "default", "--json")).stdout)["hosts"]
            self.assertEqual([host["slots"] > 0 for host in hosts], [True] * 7)

            before = state()
            self.assertEqual(old.reconfig("apply", "delta", 4).returncode, 8)
            self.assertEqual(state(), before)
            self.check_clients(cluster)

            # An old client knows only its seed and the first hosts, and each shard lacks one of the four seeds.
            must(new.reconfig("host", "remove", "s1", "s2", "s3"))
            new.stop("s1", "s2", "s3")
            readers = []
            for seed, key in itertools.product(["s4", "s5", "s6", "s7"], range(4)):
                readers.append(old.areg_begin("get", f"absent {key}", "--seeds", old.where(seed), "--timeout", 30_000))
            self.assertEqual([harness.finish(reader, 60).returncode for reader in readers], [3] * 16)
            load.wait_for_progress()
            load.end()

    def test_old_waiters_and_their_logs_and_locks_go_on_after_the_upgrade(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-wait", decided=True) as cluster:
            old = cluster.with_programs(self.old)
            lock = "client.lock('lock', lease=0.1).__enter__().token"
            token, _ = self.old_python(cluster, lock, "client.queue('jobs').push(b'job')")
            must(old.areg("log", "append", "log", "before"))
            follower = old.areg_begin("log", "follow", "log", "-n", 2, *PATIENT)
            self.assertIn(b"before", harness.next_line(follower.stdout))
            self.restart(cluster, harness.BIN_DIR)
            with areg.Client(cluster.seeds, timeout=30) as client, client.lock("lock", wait=30) as held:
                self.assertGreater(held.token, int(token))
                self.assertEqual(client.queue("jobs").take().data, b"job")
                client.log("log").append(b"after")
            self.assertIn(b"after", must(harness.finish(follower, 30)).stdout)

    def test_the_old_python_package_works_with_the_new_library_on_ec(self) -> None:
        with harness.Cluster(3, "ec:2+1", "upgrade-python", sync="none", transactional=True) as cluster:
            calls = ["bool(client.put('k', b'v'))", "client.get('k')", "list(client)", "client.increment('n')",
                     "client.log('log').append(b'')", "client.queue('jobs').push(b'job') > 0",
                     "client.queue('jobs').take().data", "client.lock('lock').__enter__().token > 0"]
            printed = self.old_python(cluster, *calls, library=harness.BIN_DIR)
            self.assertEqual(printed, ["True", "b'v'", "[b'k']", "1", "1", "True", "b'job'", "True"])

    def test_an_old_library_shares_short_queues_and_leaves_long_ones_intact(self) -> None:
        with self.upgraded_cluster(3, "repl:3", "upgrade-queue", decided=True) as cluster:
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

    def test_a_transactional_pool_takes_no_old_admin_or_client(self) -> None:
        with self.upgraded_cluster(3, "repl:3", "upgrade-switch", decided=True) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "k", "before"))
            must(new.reconfig(*SWITCH))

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
        with self.upgraded_cluster(3, "repl:3", "upgrade-txn", decided=True) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "a", "old"))
            refused = new.areg("txn", "put", "a", "lost", "put", "b", "lost")
            self.assertEqual(refused.returncode, 2, refused)
            self.assertIn("run: areg-reconfig " + " ".join(SWITCH), refused.stderr.decode())
            self.assertEqual(must(old.areg("get", "a")).stdout, b"old")
            must(new.reconfig(*SWITCH))
            dying = harness.run([str(DYING_CLIENT), cluster.seeds, "default", "2", "2000", "a=new", "b=new"])
            self.assertEqual(dying.returncode, -signal.SIGKILL, dying)
            commands = (["get", "a"], ["put", "b", "lost"], ["ls"])
            for client in [old.areg_begin(*command, "--timeout", 500) for command in commands]:
                result = harness.finish(client, 30)
                self.assertEqual((result.returncode, result.stdout), (4, b""), result)
            self.assert_values(cluster.seeds, {b"a": b"old"})

    def test_old_clients_keep_their_pool_beside_transactional_and_object_pools(self) -> None:
        with harness.Clients("upgrade-beside") as new, contextlib.ExitStack() as stack:
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(3)}
            meta = '{ name = "meta"; prefix = "meta/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; }'
            harness.start_genesis(stack, new, addresses, "--sync", "none", code="repl:3", more_pools=[meta])
            load = harness.Load(new, ["--keys", 10], clients=1, bin_dirs=(self.old,))
            must(new.reconfig("pool", "set", "meta", "--transactional"))
            load.wait_for_progress()
            must(new.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 2))
            must(new.reconfig("pool", "compact", "orders"))
            must(new.reconfig("pool", "create", "media", "--objects", "--code", "repl:3", "--shards", 2))
            must(new.areg("put", "--pool", "media", "k", stdin=bytes(5 << 20)))
            must(new.reconfig("apply", "--pool", "default", "delta", 4))
            load.wait_for_progress()
            load.end()
            must(new.with_programs(self.old).areg("put", "k", "value"))
            self.assertEqual(must(new.with_programs(self.old).areg("ls", "n")).stdout, b"")
            self.assertEqual(must(new.areg("get", "--pool", "media", "k")).stdout, bytes(5 << 20))

    def test_the_old_release_refuses_the_directory_of_a_transactional_pool(self) -> None:
        with harness.Workspace("upgrade-transactional") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(harness.BIN_DIR):
                must(harness.run([harness.program("areg-reconfig"), *SWITCH, "--force"], host.address))
                must(harness.run([harness.program("areg"), "put", "k", "value", "--ttl", "1h"], host.address))
            self.assertTrue(self.is_refused(host))
            with host.running(harness.BIN_DIR):
                self.assert_values(host.address, {b"k": b"value"})

    def test_an_old_proposer_gets_its_votes_after_a_resume_without_a_member(self) -> None:
        with self.upgraded_cluster(3, "repl:3", "upgrade-vote") as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(new.areg("put", "k", "value"))
            cluster.stop("s3")
            must(new.reconfig("resume"))
            cluster.start_hosts("s3")
            must(old.reconfig("apply", "delta", 4))  # This ends the empty vote.
            must(new.reconfig("resume"))
            self.assertEqual(must(old.areg("get", "k")).stdout, b"value")

    def test_a_change_of_a_decided_pool_reuses_the_fragments_of_the_old_release(self) -> None:
        with self.old_cluster(3, "repl:3", "upgrade-adopt", decided=True) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            for key in range(20):
                must(old.areg("put", key, "value"))
            self.restart(cluster, harness.BIN_DIR)
            must(new.reconfig("apply", "delta", 4))
            self.assertGreater(sum(row["status"]["replica"]["adoptions"] for row in new.status().values()), 0)


class From020(WithMap, WithKeys, unittest.TestCase):
    """It has a map, but neither the code ec nor settings of buckets."""

    release = "0.2.0"

    def test_old_applications_go_on_while_a_cluster_with_a_map_is_upgraded_grown_and_recoded(self):
        releases = self.old, harness.BIN_DIR
        for secure in False, True:
            with self.subTest(secure=secure), self.old_application(secure=secure) as (cluster, application):
                old, new = (cluster.with_programs(bin_dir) for bin_dir in releases)
                loads = start_loads(cluster, (self.old,), PATIENT)
                self.restart(cluster, harness.BIN_DIR)
                for admin, code in (new, "rs:5,2"), (old, "rs:5,3"):
                    for writer, reader in releases, reversed(releases):
                        application.write(writer)
                        application.check(reader)
                    must(admin.reconfig("pool", "set", "orders", "--code", code))
                must(new.reconfig("host", "add", *cluster.add_hosts("s6")))
                self.check_clients(cluster)
                for load in loads:
                    load.wait_for_progress()
                    load.end()
                application.check(self.old)

                for pool in "default", "orders", "objects":
                    must(new.reconfig("pool", "set", pool, "--code", "ec:3+2"))
                cluster.kill("s1", "s2")
                application.check(harness.BIN_DIR)

    def test_a_change_of_the_map_that_was_pending_at_a_kill_is_completed(self):
        with self.old_application() as (cluster, application):
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            must(old.areg("put", "--pool", "orders", "--stdin", *PATIENT, stdin=BULK_LINES, seconds_max=120))
            must(old.reconfig("pool", "set", "orders", "--code", "rs:5,2", "--rate", "40 kB/s", "--no-wait"))
            hold_up_transfer(old)
            application.write(self.old)
            cluster.kill()
            self.restart(cluster, harness.BIN_DIR)
            self.assertTrue(pending_changes(new))
            application.check(harness.BIN_DIR)
            must(new.reconfig("resume", "--rate", "none"))
            await_health(new)
            shards = json.loads(new.reconfig("status", "orders", "--json").stdout)["shards"]
            self.assertEqual([(shard["config"]["code"], shard["pending"]) for shard in shards], [("rs:5,2", None)] * 2)
            self.assertTrue(must(new.areg("ls", "--pool", "orders", "--values", "bulk/")).stdout == BULK_LINES)
            application.check(self.old)
            self.assert_undamaged(cluster)

    def test_a_change_of_the_map_waits_for_a_forgotten_old_host_and_names_it(self):
        with self.old_application() as (cluster, application):
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            cluster.stop("s5")
            must(old.reconfig("pool", "set", "orders", "--code", "rs:5,2", "--no-wait", "--force"))
            self.restart(cluster, harness.BIN_DIR, "s1", "s2", "s3", "s4")
            self.restart(cluster, self.old, "s5")
            harness.wait_until(lambda: re.search(rf"held up: s5 .*{ADVICE}", new.reconfig("progress").stdout.decode()),
                               60, "the rebalancer names the old host")
            self.restart(cluster, harness.BIN_DIR, "s5")
            must(new.reconfig("resume"))
            application.check(harness.BIN_DIR)

    def test_the_folders_of_the_old_init_start_a_cluster(self):
        with harness.Clients("upgrade-init") as new, contextlib.ExitStack() as stack:
            old, setup = new.with_programs(self.old), new.dir / "setup"
            addresses = {host: f"127.0.0.1:{harness.free_port()}" for host in "abc"}
            hosts = [f"{host}@{address}" for host, address in addresses.items()]
            must(old.reconfig("init", "repl:3", *hosts, "-o", setup, "--data", new.dir, "--metrics", "none"))
            for host, address in addresses.items():
                stack.enter_context(harness.Aregd(setup / host / "genesis.conf", host, new.dir / host,
                                                  f"tcp://{address}", "-c", str(setup / host / "aregd.conf")))
            old.seeds = new.seeds = str(setup / "admin/client.conf")
            await_health(new)
            self.check_clients(new)

    def test_ec_shuts_old_clients_out_of_its_pool_only(self):
        recode = "pool", "set", "orders", "--code", "ec:3+2"
        with self.old_application() as (cluster, application):
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))
            self.restart(cluster, harness.BIN_DIR)
            await_health(new)
            self.assertNotIn(b"upgraded", new.reconfig("status").stdout)
            self.assertIn(b"before release 0.3.0 cannot use pool orders", must(new.reconfig(*recode)).stderr)
            must(new.reconfig("pool", "create", "new", "--code", "ec:2+1", "--plain", "--shards", 1))
            must(new.reconfig("pool", "set", "default", "--code", "ec:4+1"))

            for pool in "orders", "new", "default":
                for words in ("get", "a"), ("put", "a", "old"), ("ls",):
                    result = old.areg(*words, "--pool", pool)
                    self.assertEqual((result.returncode, pool, words), (8, pool, words), result)
            pools = must(new.reconfig("pool", "list")).stdout
            self.assertNotEqual(old.reconfig("pool", "set", "orders", "--code", "rs:5,3").returncode, 0)
            self.assertEqual(must(new.reconfig("pool", "list")).stdout.count(b" ec:"), pools.count(b" ec:"))
            self.assertEqual(must(old.areg("get", "--pool", "objects", "step0")).stdout, application.objects["step0"])
            application.write(harness.BIN_DIR)
            application.check(harness.BIN_DIR)
            must(new.reconfig("pool", "set", "orders", "--code", "rs:5,3"))
            application.check(self.old)

    def test_the_old_release_refuses_a_directory_with_records_that_it_would_misread(self):
        with harness.Workspace("upgrade-format") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(harness.BIN_DIR):
                switch = [harness.program("areg-reconfig"), "pool", "set", "default", "--transactional", "--force"]
                must(harness.run(switch, host.address))
            with host.running(self.old):
                must(harness.run([self.old / "areg", "put", "a", "1", "b", "1", "--ttl", "1h"], host.address))
            with host.running(harness.BIN_DIR):
                self.assert_values(host.address, {b"a": b"1", b"b": b"1"})
            with host.running(self.old):
                self.assert_values(host.address, {b"a": b"1", b"b": b"1"}, self.old)
            with host.running(harness.BIN_DIR):
                must(harness.run([harness.program("areg"), "txn", "put", "a", "2", "put", "b", "2"], host.address))
            for words in b"another version", b"has a newer format than 3":  # after a kill, and after a clean stop
                refusal = harness.run(host.command(self.old))
                self.assertNotEqual(refusal.returncode, 0)
                self.assertIn(words, refusal.stderr)
                with host.running(harness.BIN_DIR) as process:
                    self.assert_values(host.address, {b"a": b"2", b"b": b"2"})
                    self.assertEqual(process.stop(), 0)

    def test_the_old_release_reads_an_export_with_a_set_up_and_a_map_with_the_automatic_rebuild(self):
        with self.old_application(sync="none") as (cluster, application):
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            file = self.installed.dir / "full.areg"
            self.restart(cluster, harness.BIN_DIR)
            must(new.reconfig("auto-rebuild", "1h"))
            must(old.reconfig("pool", "create", "later", "--code", "repl:3", "--shards", 1))
            self.assertIn(b"60 min", must(new.reconfig("auto-rebuild")).stdout)
            must(new.areg("export", "--consistent", "-o", file))
            self.assertIn(b"with the set-up", must(new.areg("import", "--check", file)).stdout)
            must(new.areg("del", "--pool", "orders", "a"))
            must(old.reconfig("host", "add", *cluster.add_hosts("s6")))
            must(old.areg("import", file))
            application.check(self.old)

    def test_an_old_gateway_opens_no_bucket_and_drops_no_setting_unnoticed(self):
        cluster = self.enterContext(s3_harness.new_cluster(1, "repl:1"))
        application = Application(self, cluster)
        new, old = (self.enterContext(application.gateway(bin_dir)) for bin_dir in (harness.BIN_DIR, self.old))
        policy = json.dumps({"Statement": s3_harness.statement("GetObject", "bucket/*")}).encode()
        new.client().put("bucket").expect()
        new.client().put("bucket", policy, {"policy": ""}).expect(204)
        new.client().put("bucket/tagged", b"data", headers={"x-amz-tagging": "a=b"}).expect()
        self.assertNotIn("tags", old.client().get("bucket/tagged").expect().headers)
        old.unsigned("GET", "/bucket/tagged").expect(403)
        old.client().put("bucket/key", b"data").expect()
        old.client().put("bucket").expect()
        new.client().delete("bucket").expect(409)
        old.client().put("bucket/key", b"again").expect()
        new.unsigned("GET", "/bucket/key").expect()

        old.client().delete("bucket").expect(409)  # It has written the record to mark it.
        self.assertIn(b"0.2.0", new.client().get("bucket", query={"policy": ""}).expect(500).body)
        harness.wait_until(lambda: "put or delete its policy" in new.log(), 30, "the gateway warns")
        new.unsigned("GET", "/bucket/key").expect(403)
        new.client().put("bucket", policy, {"policy": ""}).expect(204)
        self.assertEqual(new.client().get("bucket", query={"policy": ""}).body, policy)

    def test_an_old_worker_takes_the_jobs_of_a_transaction_but_cannot_load_one_that_has_jobs(self):
        with harness.Cluster(1, "repl:1", "upgrade-jobs", sync="none", transactional=True) as cluster:
            with areg.Client(cluster.seeds, timeout=30) as client, client.transaction() as txn:
                txn["order"] = b"placed"
                saved = [txn.save()]
                for size in 5000, 5001, 10:
                    txn.push("mail", bytes(size), long=True)
                saved.append(txn.save())
            calls = [f"client.transaction({one!r}).save() == {one!r}" for one in saved]
            printed = self.old_python(cluster, *calls, *["len(client.queue('mail', lease=600).take().data)"] * 3)
            self.assertEqual(printed, ["True", "InvalidArgument", "5000", "5001", "10"])


if __name__ == "__main__":
    upgrades.main("0.0.1", "0.1.0", "0.2.0", BRIDGE)
