"""areg-reconfig rescue, and changes that meet lost registers. test_recover.py has more cases."""

import contextlib
import json
import os
import shutil
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import harness
from disasters import LARGE, DisasterTest, value_of
from harness import must, slow


class Rescues(DisasterTest):
    def version(self, key: str) -> int:
        return int(json.loads(must(self.cluster.areg("stat", key, "--json")).stdout)["tag"].split(".")[0])

    def test_with_two_of_five_disks_destroyed_all_of_10000_values_return(self) -> None:
        self.start(key_count=10_000, shards=4, sync="none")
        self.destroy("s2", "s4")
        s6, s7 = self.cluster.add_hosts("s6", "s7")
        document = json.loads(must(self.cluster.reconfig("rescue", f"s2={s6}", f"s4={s7}", "--json")).stdout)
        self.assertEqual([(run["outcome"], run["forced"]) for run in document["results"]], [("finalized", False)] * 4)
        self.assertEqual((document["lost"], document["discard"]), ([], ["s2", "s4"]))
        self.assert_recovered()
        self.assertIn("nothing is left to rescue", self.admin(0, "rescue", f"s2={s6}", f"s4={s7}"))

    def test_a_mistake_is_refused_and_changes_nothing(self) -> None:
        self.start(3, "repl:3")
        self.empty("s2", "s3")
        mistakes = (
            (2, ["--code", "repl:1"], "name the lost hosts"),
            (2, ["s2=s2", "--on-lost", "del"], "takes delete or older"),
            (3, ["s2=s2", "S3=S3", "--force"], "did you mean s3?"),
            (4, ["s1=s1", "s2=s2", "--force"], "add s3=s3 to the command"),
            (4, ["--force"], "add s2=s2 to the command"),
            (9, ["s2=s2", "s3=s3", "--on-lost", "delete"], "only 1 of the 3 members of c0 survive"),
            (9, ["s2", "s3", "--force"], "like --code repl:1"),
        )
        with ThreadPoolExecutor(len(mistakes)) as pool:  # Most of them first wait for a quorum.
            texts = [pool.submit(self.admin, code, "rescue", *words, "--timeout", "2s") for code, words, _ in mistakes]
            self.assertIn("areg-reconfig status", self.admin(4, "apply", "replace", "s2", "s2", "--timeout", "2s"))
        for text, (_, _, why) in zip(texts, mistakes):
            self.assertIn(why, text.result())
        said = self.admin(0, "rescue", "s2=s2", "s3=s3", "--force")
        self.assertRegex(said, r"import --keep-existing .*\n.*--pool NAME")
        self.assertEqual(self.cluster.shard()["config"]["index"], 1)
        self.assert_recovered()

    def test_lost_registers_are_listed_and_stay_until_the_admin_gives_them_up(self) -> None:
        self.start(decided=True)
        self.cluster.stop("s1")
        must(self.cluster.areg("put", "k1", "on four hosts", "a\nb", "on four hosts"))
        self.destroy("s4", "s5")
        self.cluster.start_hosts("s1")  # a survivor that waits for the others
        words = ["rescue", "s4", "s5", "--code", "repl:3"]
        text = self.admin(12, *words)
        self.assertIn('lost: "a\\x0ab"\nlost: "k1"\n', text)
        self.assertIn("--on-lost older", text)
        status = self.await_status(r'data: 2 values are lost.*\n  lost: "a\\x0ab"\n  lost: "k1"\n')
        self.assertIn("to list the lost registers", status)
        result = self.cluster.reconfig(*self.advised(status), "--on-lost", "older", "--json")
        self.assertEqual(result.returncode, 12, result.stderr)
        self.assertIn("k1", [register["key"] for register in json.loads(result.stdout)["lost"]])
        text = self.admin(0, *words, "--on-lost", "delete")
        self.assertIn("can break a lock", text)
        self.assertIn('deleting: "k1"\n', text)
        del self.values["k1"]
        self.assert_recovered()

    def test_status_leads_away_from_a_code_that_tolerates_no_failure(self) -> None:
        self.start(2, "repl:2", key_count=1)
        self.admin(0, *self.advised(self.await_status("tolerates no failure")))
        self.assert_recovered()

    def test_another_change_of_a_restored_shard_names_the_rescue_that_it_still_needs(self) -> None:
        self.start(3, "repl:3", decided=True)
        self.cluster.stop()
        self.accept("s1", "s2", "s3")
        self.cluster.start_hosts()
        self.assertIn("run: areg-reconfig rescue --force\n", self.admin(0, "apply", "replace", "s1", "s1"))
        self.assertNotIn("restored", self.admin(0, "rescue", "--force"))
        self.assertGreater(self.version("k1"), 2**32)

    def test_a_restored_pool_without_the_named_host_keeps_its_code(self) -> None:
        stack = self.enterContext(contextlib.ExitStack())
        self.cluster = stack.enter_context(harness.Clients("apart"))
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(4)}
        apart = '{ name = "apart"; prefix = "apart/"; code = "rs:3,1"; on = [ "s1", "s2", "s3" ]; }'
        hosts = harness.start_genesis(stack, self.cluster, addresses, code="repl:4", more_pools=[apart])
        self.values = {}
        self.put({"k": "one", "apart/k": "other"})
        self.admin(0, "repair")
        for host in hosts.values():
            host.stop()
        for host in ("s1", "s2", "s3"):
            self.accept(host)
            hosts[host].start()
        self.admin(0, "rescue", "s4", "--code", "repl:3", "--force")
        shards = json.loads(must(self.cluster.reconfig("status", "--json")).stdout)["shards"]
        self.assertEqual([(shard["pool"], shard["config"]["index"], shard["config"]["code"]) for shard in shards],
                         [("default", 1, "repl:3"), ("apart", 1, "rs:3,1")])  # fmt: skip
        self.assert_values()

    @slow
    def test_a_lost_register_can_return_to_an_older_value(self) -> None:
        self.start(5, "repl:5")
        self.cluster.stop("s1")
        must(self.cluster.areg("put", "k1", value_of("newer", LARGE)))
        self.cluster.stop("s2", "s3")
        self.rot(b"<newer>", "s2", "s3")
        self.destroy("s4", "s5")
        self.cluster.start_hosts("s1", "s2", "s3")
        self.assertIn('lost: "k1"', self.admin(12, "rescue", "s4", "s5", "--code", "repl:3"))
        self.admin(0, "rescue", "s4", "s5", "--on-lost", "older")
        self.assert_recovered()

    @slow
    def test_force_raises_versions_and_a_named_host_that_returns_is_fenced(self) -> None:
        self.start(3, "repl:3", decided=True)
        before = self.version("k1")
        self.cluster.kill("s2", "s3")
        s4, s5 = self.cluster.add_hosts("s4", "s5")
        text = self.admin(0, "rescue", f"s2={s4}", f"s3={s5}", "--force")
        for warning in ("writes may be missing", "may repeat", "old data directories", "restart all clients"):
            self.assertIn(warning, text)
        self.assertGreaterEqual(self.version("k1"), before + 2**32)
        self.cluster.start_hosts("s2")
        harness.wait_until(lambda: "is fenced" in self.cluster.log("s2"), 10, "s2 is fenced")
        self.assert_recovered()

    @slow
    def test_a_closed_cluster_is_rescued_by_admins_only_also_after_a_restart(self) -> None:
        self.start(3, "repl:3", secure=True)
        self.admin(0, "allow", "add", "app", harness.keygen(self.cluster.dir, "app"), "--role", "write")
        self.cluster.stop("s1")
        self.destroy("s2", "s3")
        self.cluster.start_hosts()
        words = ["rescue", "s2=s2", "s3=s3", "--force"]
        self.assertEqual(self.cluster.with_key("app").reconfig(*words).returncode, 7)
        self.admin(0, *words)
        self.assert_recovered()

    @slow
    def test_without_a_majority_the_key_of_a_new_host_is_listed_in_the_allow_file(self) -> None:
        self.start(3, "repl:3", secure=True)
        folder = self.cluster.dir
        self.destroy("s2", "s3")
        self.cluster.stop("s1")
        self.cluster.start_hosts("s1")
        key = harness.keygen(folder, "s4")
        address = f"tcp://127.0.0.1:{harness.free_port()}"
        words = ["rescue", f"s2=s4@{address}", "s3", "--code", "repl:2", "--force"]
        self.assertIn("allow file", self.admin(9, *words))
        self.admin(0, "allow", "add", "s4", key, "--role", "host", "--file", folder / "allow.conf")
        os.kill(self.cluster.hosts()["s1"]["pid"], signal.SIGHUP)
        flags = ["--id", "s4", "--data", folder / "s4", "--listen", address, "--secret", folder / "s4.secret"]
        host = harness.start([harness.program("aregd"), "--join", self.cluster.seed("s1"), *flags])
        self.addCleanup(harness.finish, host, harness.COMMAND_SECONDS_MAX)
        self.addCleanup(host.terminate)
        self.assertTrue(any(b"ready on" in line for line in host.stderr))
        self.admin(0, *words)
        self.assert_values()

    @slow
    def test_codes_with_other_quorums_are_rescued_by_force(self) -> None:
        for count, code, lost in ((4, "grid:2x2", ["s1", "s3"]), (6, "ldr:3,3", ["s1", "s2", "s5"])):
            with self.subTest(code):
                self.start(count, code)
                self.empty(*lost)
                self.admin(0, *self.advised(self.await_status("rescue .* --force")))
                self.assert_recovered()

    @slow
    def test_a_rescue_of_several_pools_is_killed_at_any_point_and_repeated(self) -> None:
        choices = harness.seeded_random()
        stack = self.enterContext(contextlib.ExitStack())
        self.cluster = stack.enter_context(harness.Clients("killed"))
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(5)}
        pools = [
            '{ name = "kept"; prefix = "kept/"; code = "repl:3"; on = [ "s1", "s2", "s4" ]; decided = true; }',
            '{ name = "apart"; prefix = "apart/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; }',
        ]
        hosts = harness.start_genesis(stack, self.cluster, addresses, shards=12, more_pools=pools)
        self.values = {}
        self.put({f"{pool}{i}": value_of(f"{i}") for pool in ("", "kept/", "apart/") for i in range(300)})
        self.admin(0, "repair")
        for host in ("s4", "s5"):
            hosts[host].kill()
            shutil.rmtree(self.cluster.dir / host)
            hosts[host].start()
        words = self.advised(self.await_status("run: areg-reconfig rescue s4=s4 s5=s5\n"))
        for _ in range(4):
            rescue = self.cluster.reconfig_begin(*words, "--rate", "2 kB/s")
            for _ in range(choices.randrange(1, 4)):
                rescue.stdout.readline()
            rescue.send_signal(choices.choice([signal.SIGINT, signal.SIGKILL]))
            self.assertIn(harness.finish(rescue, 10).returncode, (0, 6, -signal.SIGINT, -signal.SIGKILL))
        self.admin(0, *words, "--rate", "none")
        shards = json.loads(must(self.cluster.reconfig("status", "--json")).stdout)["shards"]
        self.assertEqual({(shard["pool"], shard["config"]["index"]) for shard in shards},
                         {("default", 1), ("kept", 1), ("apart", 0)})  # fmt: skip
        self.assert_recovered()

    def begin_slow_change(self, *words: str) -> None:
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(40)})
        change = self.cluster.reconfig_begin("apply", *words, "--rate", "10 kB/s")
        self.await_status("next: wait while the hosts move registers")
        change.send_signal(signal.SIGINT)
        self.assertEqual(harness.finish(change, 10).returncode, 6)

    @slow
    def test_a_pending_change_is_completed_first_also_if_it_is_paused_and_the_rescue_is_interrupted(self) -> None:
        self.start()
        self.begin_slow_change("replace", "s5", *self.cluster.add_hosts("s6"))
        self.admin(0, "pause")
        self.empty("s4")
        self.destroy("s5")
        words = self.advised(self.await_status(r"impossible: run: areg-reconfig rescue s4=s4 s5\n"))
        rescue = self.cluster.reconfig_begin(*words)
        self.assertIn(b"pending: ", rescue.stdout.readline())
        rescue.send_signal(signal.SIGINT)
        result = harness.finish(rescue, 10)
        self.assertEqual(result.returncode, 6)
        self.assertIn(b"repeat the command", result.stderr)
        self.admin(0, *words, "--rate", "none")
        self.assertEqual(self.cluster.members(), ["s1", "s2", "s3", "s4", "s6"])
        self.assert_recovered()

    @slow
    def test_a_pending_configuration_without_a_quorum_is_replaced_only_with_force(self) -> None:
        self.start(3, "repl:3")
        s4, s5 = self.cluster.add_hosts("s4", "s5")
        self.begin_slow_change("replace", "s2", s4, "replace", "s3", s5)
        self.destroy("s4", "s5")
        self.await_status("start 2 new hosts, and run: areg-reconfig rescue s4=NEW@ADDRESS s5=NEW@ADDRESS --force")
        self.assertIn("only 1 of the 3 members of c1", self.admin(9, "rescue", "s4=s2", "s5=s3"))
        self.admin(0, "rescue", "s4=s2", "s5=s3", "--force", "--rate", "none")
        self.assert_recovered()

    @slow
    def test_status_leads_out_of_a_pending_configuration_without_a_quorum_that_has_lost_registers(self) -> None:
        self.start(3, "repl:3")
        self.lose_value("doomed", "s1", "s2", "s3")
        s4, s5 = self.cluster.add_hosts("s4", "s5")
        change = self.cluster.reconfig_begin("apply", "replace", "s2", s4, "replace", "s3", s5)
        self.assertIn(b"decided: ", change.stdout.readline())
        change.kill()
        self.empty("s4", "s5")
        self.cluster.stop("s1")  # It forgets that its transfer was stuck.
        self.cluster.start_hosts("s1")
        self.assertIn('lost: "doomed"', self.admin(12, *self.advised(self.await_status("rescue s4=s4 s5=s5 --force"))))
        self.admin(0, *self.advised(self.await_status("to list the lost registers")), "--on-lost", "delete")
        self.assert_recovered()


class Timeouts(DisasterTest):
    def assert_in_time(self, seconds: int, commands: dict[str, int]) -> None:
        """Run these commands at once. Each must end with its exit code before a second timeout has passed."""

        def run(command: str) -> None:
            began = time.monotonic()
            self.admin(commands[command], *command.split(), "--timeout", f"{seconds}s")
            self.assertLess(time.monotonic() - began, 2 * seconds, command)

        with ThreadPoolExecutor(len(commands)) as pool:
            list(pool.map(run, commands))

    def test_without_a_quorum_the_steps_of_a_command_share_its_timeout(self) -> None:
        self.start(3, "repl:3", key_count=1)
        self.cluster.pause("s2", "s3")
        self.addCleanup(self.cluster.resume, "s2", "s3")
        self.assert_in_time(2, {"status": 12, "ok-to-stop s1": 9, "resume": 4, "rescue --force": 4, "seeds": 0})

    @slow
    def test_a_dead_worker_is_not_awaited_anew_for_each_shard(self) -> None:
        self.start(3, "repl:3", key_count=2000, shards=8)
        change = self.cluster.reconfig_begin("apply", "recode", "rs:3,1", "--rate", "100 B/s")
        for _ in range(8):
            self.assertIn(b"decided: ", change.stdout.readline())
        change.kill()
        self.cluster.kill("s3")
        self.assert_in_time(2, {"progress": 0, "pause": 4, "throttle 1kB/s": 4})

    @slow
    def test_a_throttled_transfer_of_large_values_outlasts_the_timeout(self) -> None:
        self.start(3, "repl:3", key_count=1)
        self.put({f"large{i}": value_of(f"large{i}", 500_000) for i in range(6)})
        began = time.monotonic()
        self.admin(0, "apply", "replace", "s3", *self.cluster.add_hosts("s4"), "--rate", "300 kB/s", "--timeout", "1s")
        self.assertGreater(time.monotonic() - began, 6)

    @slow
    def test_a_rescue_without_names_ends_a_change_that_waits_for_lost_registers(self) -> None:
        self.start(3, "repl:3", decided=True)
        self.lose_value("doomed", "s1", "s2", "s3")
        self.assertIn("rescue --on-lost", self.admin(6, "apply", "delta", 2, "--timeout", "1s"))
        self.admin(0, "rescue", "--on-lost", "delete")
        self.assertEqual(self.cluster.shard()["config"]["index"], 1)
        self.assert_recovered()


if __name__ == "__main__":
    harness.main()
