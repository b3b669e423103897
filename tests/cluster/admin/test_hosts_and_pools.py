"""areg-reconfig host and pool, and the older commands in a cluster with a map. AREG_TEST_SLOW=1 runs all cases."""

import contextlib
import json
import pathlib
import signal
import time
import unittest
import unittest.mock
from typing import Any

import harness
import proxy
from harness import Newcomer, slow

USAGE, NOT_FOUND, UNAVAILABLE, CONFLICT, UNFINISHED, DENIED, REFUSED, AT_RISK = 2, 3, 4, 5, 6, 7, 9, 11
CREATE = ("pool", "create", "p", "--plain", "--code")


class MapTest(unittest.TestCase):
    cluster: Any

    def start(self, **options: Any) -> None:
        self.cluster = self.enterContext(harness.Cluster(name="map", sync="none", **({"shards": 8} | options)))

    def fill(self, count: int, size: str) -> None:
        keys = ["--keys", count, "--ops", count, "--value", size, "--dist", "in-turn", "--clients", 1]
        self.cluster.bench("--mix", "w", *keys, "--timeout", "60s")

    def admin(self, exit_code: int, *words: Any) -> str:
        result = self.cluster.reconfig(*words)
        output = str((result.stdout + result.stderr).decode())
        self.assertEqual(result.returncode, exit_code, output)
        return output

    def document(self, *words: Any) -> Any:
        return json.loads(harness.must(self.cluster.reconfig(*words, "--json")).stdout)

    def slots(self) -> dict[str, int]:
        return {host["id"]: host["slots"] for host in self.document("host", "list")["hosts"]}

    def pools(self) -> dict[str, Any]:
        return {pool["name"]: pool for pool in self.document("pool", "list")["pools"]}


class Commands(MapTest):
    def test_plans_and_refusals_found_no_map(self) -> None:
        self.start()
        self.fill(50, "1KiB")  # Now the hosts serve.
        (s6,) = self.cluster.add_hosts("s6")
        plan = self.document("plan", "host", "add", s6, "--rack", "r2")
        self.assertEqual((plan["problems"], plan["pools"][0]["hosts"][-1]), ([], "s6"))
        self.assertIn(plan["moved_slots"], (6, 7))
        self.assertIn("too few to spread", self.admin(0, "plan", *CREATE, "repl:3", "--shards", 1))
        notes = self.admin(0, "plan", "host", "set", "s1", "s2", "--rack", "r1")
        self.assertIn("does not tolerate the loss of rack r1", notes)
        for exit_code, text, words in (
            (NOT_FOUND, "nothing to undo", ["plan", "undo"]),
            (REFUSED, "host move", ["host", "add", s6.replace("s6@", "s5@")]),
            (REFUSED, "address of s7 is missing", ["host", "add", "s7"]),
            (REFUSED, "first add a host", ["host", "remove", "s1"]),
            (NOT_FOUND, "no host s9", ["host", "set", "s9", "--rack", "r1"]),
            (USAGE, "named twice", ["host", "add", s6, s6]),
            (USAGE, "--rack does not apply", ["host", "remove", "s1", "--rack", "r1"]),
            (USAGE, "--plain", ["pool", "create", "p", "--code", "ldr:1,1"]),
            (USAGE, "--on takes", ["pool", "set", "default", "--on", "s1,,s2"]),
            (USAGE, "leave out --no-wait", ["apply", "delta", 1, "--no-wait"]),
            (CONFLICT, "exists already", ["pool", "create", "default", "--code", "repl:3", "--plain"]),
            (REFUSED, "tolerates no failure", ["pool", "set", "default", "--code", "rs:5,4"]),
            (REFUSED, "cannot be deleted", ["pool", "delete", "default", "--yes"]),
        ):
            self.assertIn(text, self.admin(exit_code, *words))
        if not self.cluster.is_secure:
            self.assertIn("is s6, not s7", self.admin(UNAVAILABLE, "host", "add", s6.replace("s6@", "s7@")))
        self.assertEqual(self.document("host", "list")["serial"], 0)

    def test_an_interrupted_pool_create_names_the_way_forward(self) -> None:
        self.start()
        self.cluster.pause("s2", "s3", "s4")
        command = self.cluster.reconfig_begin(*CREATE, "repl:3")

        def catches_signals() -> bool:
            mask = pathlib.Path(f"/proc/{command.pid}/status").read_text().split("SigCgt:")[1].split()[0]
            return bool(int(mask, 16) >> (signal.SIGTERM - 1) & 1)

        harness.wait_until(catches_signals, 30, "the command has begun")
        command.terminate()
        result = harness.finish(command, 30)
        self.cluster.resume("s2", "s3", "s4")
        self.assertEqual(result.returncode, UNFINISHED, result)
        self.assertIn(b"repeat the command", result.stderr)

    def test_the_older_commands_edit_the_map(self) -> None:
        self.start()
        self.fill(20, "4KiB")
        s6, s7 = self.cluster.add_hosts("s6", "s7")
        self.admin(0, "pool", "create", "few", "--code", "repl:3", "--decided", "--shards", 2, "--on", "s1,s2,s3")
        self.assertIn("pool few keeps its hosts", self.admin(0, "host", "add", s6))
        before = self.slots()

        replaced = self.document("apply", self.document("plan", "replace", "s1", s7)["plan"], "-m", "a new machine")
        self.assertEqual(replaced["discard"], ["s1"])
        self.assertEqual([result["outcome"] for result in replaced["results"]], ["finalized"] * before["s1"])
        self.assertEqual([shard["comes"] for shard in replaced["shards"]], [["s7"]] * before["s1"])
        self.assertIn("removes s7", self.admin(0, "plan", "undo"))
        self.assertEqual(self.document("undo")["discard"], ["s7"])
        self.assertEqual(self.slots(), before)
        self.admin(0, "apply", "--pool", "few", "add", "s4")
        self.admin(REFUSED, "apply", "--pool", "few", "add", "s4")
        listed = [(pool["code"], pool["registers"] > 10) for pool in self.pools().values()]
        self.assertEqual(listed, [("rs:5,3", True), ("repl:4", False)])

        self.admin(0, "pause")
        self.assertIn("paused", self.admin(UNFINISHED, "apply", "--pool", "default", "recode", "rs:6,2"))
        progress = self.document("progress")
        self.assertEqual((progress["paused"], progress["pools"][0]["shards_left"]), (True, 8))
        output = self.admin(0, "resume", "-q")
        self.assertEqual(output, "finalized: pool default: rs:6,2 on 6 hosts; 8 of 8 shards changed\n")
        self.assertRegex(self.admin(0, "history"), r"removes s1; adds s7 at .*: a new machine\n")

        self.assertIn("pool few may have values", self.admin(0, "plan", "pool", "delete", "few"))
        self.admin(REFUSED, "pool", "delete", "few")
        self.assertIn("deleted: pool few", self.admin(0, "pool", "delete", "few", "--yes"))
        self.assertIn("cannot be undone", self.admin(REFUSED, "undo"))
        self.assertEqual(list(self.pools()), ["default"])

    @slow
    def test_the_rate_limits_a_host_and_not_each_shard_and_ctrl_c_leaves_the_work_to_the_hosts(self) -> None:
        self.start(shards=32)
        self.fill(300, "96KiB")
        (s6,) = self.cluster.add_hosts("s6")
        began = time.monotonic()
        command = self.cluster.reconfig_begin("host", "add", s6, "--rate", "1 MiB/s")
        while b"moving registers" not in (line := command.stderr.readline()):
            self.assertTrue(line)
        command.send_signal(signal.SIGINT)
        self.assertEqual(harness.finish(command, 30).returncode, UNFINISHED)
        harness.wait_until(lambda: self.document("progress")["done"], 60, "the hosts complete the change")
        self.assertGreater(time.monotonic() - began, 5)  # s6 gets 8 MiB.

    @slow
    def test_a_plan_tells_a_large_pool_from_an_empty_one(self) -> None:
        self.start()
        self.admin(0, "pool", "create", "empty", "--code", "rs:5,3", "--plain")
        self.fill(300, "96KiB")
        self.assertLess(self.document("plan", "pool", "set", "empty", "--code", "repl:5")["moved_bytes"], 1 << 20)
        copies = self.document("plan", "pool", "set", "default", "--code", "repl:5")["moved_bytes"] / (300 * 96 << 10)
        self.assertAlmostEqual(copies, 5, delta=1)
        self.assertAlmostEqual(self.pools()["default"]["value_bytes"] / (96 << 10), 300, delta=10)
        self.assertIn("300 registers", self.admin(0, "advise", "--pool", "default", "--window", "100ms"))
        self.admin(0, "pause")
        self.assertIn("at most 20 B/s", self.admin(0, "throttle", 20))
        status = self.cluster.reconfig("status").stdout.decode()
        self.assertRegex(status, "rebalancing: paused.*\nrebalancing: at most 20")
        self.admin(0, "resume", "--rate", "none")
        self.admin(0, "pool", "set", "empty", "--decided")
        self.assertTrue(self.pools()["empty"]["decided"])

    @slow
    def test_without_a_map_throttle_and_pause_also_reach_the_shards_that_have_not_begun(self) -> None:
        self.start(shards=48)
        self.fill(480, "64KiB")

        def count_limited() -> int:
            shards = self.document("progress")["pending"]
            return sum(all(worker.get("bytes_per_s") for worker in shard["workers"]) for shard in shards)

        def begin(code: str) -> Any:
            command = self.cluster.reconfig_begin("apply", "recode", code, "--rate", "20 kB/s", "--timeout", "5s")
            harness.wait_until(lambda: count_limited() == 16, 30, "16 shards are moving")
            return command

        command = begin("rs:5,2")
        self.admin(0, "throttle", "100 MB/s")
        harness.must(harness.finish(command, 60))  # With the first rate, it would take ten minutes.
        command = begin("rs:5,3")
        self.admin(0, "pause")
        self.assertEqual(harness.finish(command, 60).returncode, UNFINISHED)
        self.assertEqual(len(self.document("progress")["pending"]), 16)


class Troubles(MapTest):
    def test_a_forced_host_add_names_a_host_that_is_too_small_for_its_share(self) -> None:
        self.start()
        self.fill(200, "96KiB")
        s6 = self.enterContext(Newcomer(self.cluster, "s6", "--quota", "2 MiB"))
        output = self.admin(AT_RISK, "host", "add", s6.word, "--weight", 1_000_000, "--force")
        self.assertRegex(output, "s6 is too small .* lacks fragments.* run: areg-reconfig host remove s6\n")
        self.admin(0, "host", "remove", "s6")
        self.admin(0, "status")

    def test_the_advice_for_a_deletion_that_a_needed_host_holds_up_works(self) -> None:
        self.start()
        self.admin(0, *CREATE, "rs:5,3", "--shards", 2)
        self.cluster.kill("s3")
        self.admin(0, "pool", "delete", "p", "--yes", "--no-wait")
        advice = "areg-reconfig apply replace s3 NEW@ADDRESS"
        harness.wait_until(lambda: advice in self.admin(0, "progress"), 60, "the advice is shown")
        self.admin(0, "apply", "replace", "s3", *self.cluster.add_hosts("s6"))
        harness.wait_until(lambda: "p" not in self.pools(), 60, "the name is free")

    @slow
    def test_a_dead_host_is_named_until_it_is_removed(self) -> None:
        self.start()
        self.fill(20, "4KiB")
        self.cluster.kill("s3")
        self.assertIn("s3 does not answer", self.admin(UNAVAILABLE, *CREATE, "repl:5"))
        output = self.admin(UNFINISHED, "host", "add", *self.cluster.add_hosts("s6"), "--timeout", "5s")
        self.assertRegex(output, "no progress: s3 does not .* areg-reconfig host remove s3")
        self.assertIn("held up: s3", self.admin(0, "progress"))
        self.assertIn("can be decommissioned: s3", self.admin(0, "host", "remove", "s3"))
        self.assertEqual(self.slots(), dict.fromkeys(("s1", "s2", "s4", "s5", "s6"), 8))

    @slow
    def test_a_host_that_cannot_reach_the_members_is_not_added(self) -> None:
        self.cluster = self.enterContext(proxy.ProxiedCluster("map", shards=8))
        self.cluster.ids = list(self.cluster.proxies)
        s6 = self.enterContext(Newcomer(self.cluster, "s6"))
        for each in self.cluster.proxies.values():
            each.bar(s6.process.pid)
        self.assertIn("s6 cannot reach s", self.admin(UNAVAILABLE, "host", "add", s6.word, "--timeout", "5s"))
        self.assertNotIn("s6", self.slots())
        for each in self.cluster.proxies.values():
            each.heal()
        self.admin(0, "host", "add", s6.word)

    @slow
    def test_history_and_undo_reach_back_beyond_a_forced_rescue(self) -> None:
        self.start()
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2", "-m", "before the rescue")
        self.admin(0, "rescue", "--force")
        self.assertRegex(self.admin(0, "history"), r"^map 2 .*\nmap \d{7} .* recodes .*before the rescue")
        self.admin(0, "undo")
        self.assertEqual(self.pools()["default"]["code"], "rs:5,3")

    @slow
    def test_no_map_is_founded_while_a_shard_lacks_its_quorum(self) -> None:
        self.start()
        self.fill(100, "1KiB")
        self.cluster.kill("s2", "s3")
        self.assertIn("has no quorum", self.admin(UNAVAILABLE, "host", "add", *self.cluster.add_hosts("s6")))
        self.assertEqual(self.document("host", "list")["serial"], 0)

    @slow
    def test_host_add_rebuilds_a_host_that_has_lost_its_disk(self) -> None:
        self.start()
        self.fill(20, "4KiB")
        for host in ("s2", "s4"):  # before the founding, and after it
            self.cluster.kill(host)
            for file in (self.cluster.dir / host).iterdir():
                file.unlink()
            self.cluster.start_hosts(host)
            self.assertIn(f"rebuilds {host}", self.admin(0, "host", "add", host))
            self.assertGreaterEqual(self.cluster.own_status(host)["store"]["register_count"], 20)

    @slow
    def test_the_changes_of_admins_who_act_at_once_all_take_effect(self) -> None:
        self.start()
        self.fill(20, "4KiB")
        commands = [("host", "add", word) for word in self.cluster.add_hosts("s6", "s7", "s8")]
        running = [self.cluster.reconfig_begin(*words) for words in commands]
        running.append(self.cluster.reconfig_begin(*CREATE, "repl:3"))
        for command in running:
            harness.must(harness.finish(command, 120))
        self.admin(0, "resume")
        self.assertEqual(len([count for count in self.slots().values() if count > 0]), 8)
        self.assertEqual(self.pools()["p"]["state"], "ready")

    @slow
    def test_a_closed_cluster_needs_an_admin_and_a_listed_host(self) -> None:
        self.start(secure=True)
        (s6,) = self.cluster.add_hosts("s6")
        self.admin(0, "allow", "add", "web", harness.keygen(self.cluster.dir, "web"), "--role", "write")
        for words in (["host", "add", s6], ["plan", "host", "add", s6], [*CREATE, "repl:3"]):
            self.assertEqual(self.cluster.with_key("web").reconfig(*words).returncode, DENIED, words)
        self.admin(0, "host", "add", s6)
        self.assertEqual(self.cluster.with_key("web").reconfig("pause").returncode, DENIED)
        self.assertIn("allow del", self.admin(0, "host", "remove", "s6"))
        self.admin(0, "allow", "del", "s6")
        self.assertIn("not on the allow-list", self.admin(REFUSED, "host", "add", s6))

    def grow_when_full(self, count: int, value_bytes: int, *, decided: bool) -> None:
        self.cluster = self.enterContext(harness.Clients("map", secure=False))
        stack = self.enterContext(contextlib.ExitStack())
        settings = self.cluster.dir / "aregd.conf"
        settings.write_text('storage.quota = "8 MiB";')
        addresses = {f"s{i}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(1, 6)}
        harness.start_genesis(stack, self.cluster, addresses, "-c", str(settings), "--sync", "none", shards=64,
                              decided=decided)  # fmt: skip
        self.cluster.ids = list(addresses)
        load = f"bench --mix w --keys {count} --ops {count} --value {value_bytes} --dist in-turn --clients 1 --depth 32"
        harness.run([harness.program("areg-lab"), *load.split()], self.cluster.seeds, seconds_max=120)
        self.assertNotEqual(self.cluster.areg("put", "more", "-", stdin=bytes(256 << 10)).returncode, 0)
        self.assertIn("up, full", self.admin(0, "host", "list"))
        words = [stack.enter_context(Newcomer(self.cluster, host, "-c", str(settings))).word for host in ("s6", "s7")]
        self.admin(0, "host", "add", *words)
        harness.wait_until(lambda: self.cluster.areg("put", "more", "x").returncode == 0, 30, "there is room again")
        self.assertIn("% full, above 90 %", self.admin(REFUSED, "host", "remove", "s6", "s7"))
        self.assertIn("% full, above 90 %", self.admin(REFUSED, "plan", "recode", "repl:5"))

    @slow
    def test_a_full_cluster_grows_but_does_not_shrink_above_90_percent(self) -> None:
        self.grow_when_full(450, 64 << 10, decided=False)

    @slow
    def test_the_same_with_small_values_in_a_decided_pool(self) -> None:
        self.grow_when_full(17000, 1000, decided=True)

    @slow
    def test_a_dead_host_of_a_full_cluster_is_replaced_and_not_removed(self) -> None:
        self.start(shards=64)
        self.admin(0, "host", "add", *self.cluster.add_hosts("s6"))
        self.cluster.stop()
        variables = harness.environment() | {"AREG_STORAGE_QUOTA": "8 MiB"}
        with unittest.mock.patch("harness.environment", return_value=variables):
            self.cluster.start_hosts()
        load = "bench --mix w --keys 400 --ops 400 --value 64KiB --dist in-turn --clients 1"  # The last writes fail.
        harness.run([harness.program("areg-lab"), *load.split()], self.cluster.seeds, seconds_max=120)
        self.cluster.kill("s6")
        self.assertIn(b"areg-reconfig apply replace s6 NEW@ADDRESS", self.cluster.reconfig("status").stdout)
        self.assertRegex(self.admin(REFUSED, "host", "remove", "s6"), "% full: .* apply replace")
        self.admin(0, "apply", "replace", "s6", *self.cluster.add_hosts("s7"))


if __name__ == "__main__":
    harness.main()
