"""Commands check what they have promised, and the commands that they suggest lead on."""

import contextlib
import json
import pathlib
import re
import shlex
import signal
import unittest.mock
from typing import Any

import harness
from disasters import LARGE, QUICK, DisasterTest, value_of
from harness import must, slow, wait_until
from objects import test_objects_hosts
from proxy import Proxy

UNAVAILABLE, CONFLICT, UNFINISHED, REFUSED = 4, 5, 6, 9


def large(prefix: str, count: int, size: int = LARGE) -> dict[str, str]:
    return {f"{prefix}{i}": value_of(f"{prefix}{i}", size) for i in range(count)}


def quota(size: str) -> Any:
    """For the hosts that start meanwhile."""
    usual = harness.environment
    return unittest.mock.patch("harness.environment", lambda seeds=None: usual(seeds) | {"AREG_STORAGE_QUOTA": size})


def await_rescue(cluster: Any, pool: str, bytes_per_s: int) -> None:
    """Until the workers of a pending rescue in this pool have that limit."""

    def shows() -> bool:
        pending = json.loads(cluster.reconfig("progress", "--json", *QUICK).stdout).get("pending", [])
        return any(
            row["pool"] == pool and row["pending"]["reason"].startswith("rescue") and worker.get("slices_given")
            and worker["bytes_per_s"] == bytes_per_s
            for row in pending for worker in row["workers"]
        )  # fmt: skip

    wait_until(shows, 90, f"a rescue runs at {bytes_per_s} B/s")


class Results(DisasterTest):
    def start_small(self, host_count: int, **options: Any) -> None:
        with quota("8 MiB"):
            self.start(host_count, "repl:3", key_count=1, sync="none", **options)

    def test_a_host_is_not_called_removable_while_its_data_has_found_no_room(self) -> None:
        self.start_small(4, shards=8, spare=False)
        self.put(large("a", 30, 100_000))
        self.admin(0, "pause")
        self.admin(0, "host", "remove", "s4", "--no-wait")
        self.put(large("b", 60, 100_000))
        result = self.cluster.reconfig("resume", "--json")
        self.assertIn(result.returncode, (10, 11, 12), result.stderr)
        self.assertEqual(json.loads(result.stdout)["discard"], [])
        self.assertIn(b"it is full and lacks fragments", result.stderr)
        self.assertIn(self.cluster.reconfig("resume").returncode, (10, 11, 12))
        advice = re.search("do not decommission s4: .* areg-reconfig (.*)", result.stderr.decode())
        assert advice, result.stderr
        self.cluster.reconfig(*advice[1].split())
        self.assertEqual(len(json.loads(self.admin(0, "host", "list", "--json"))["hosts"]), 4)
        self.assert_values()

    def test_without_a_map_apply_names_a_new_host_that_has_found_no_room(self) -> None:
        self.start(3, "repl:3", key_count=1, sync="none")
        self.put(large("a", 40, 100_000))
        with quota("2 MiB"):
            (s4,) = self.cluster.add_hosts("s4")
        text = self.admin(11, "apply", "replace", "s3", s4, "--force", "--pool", "default")
        self.assertNotIn("can be decommissioned: s3", text)
        self.assertIn("s4 is too small", text)
        self.assertIn("run: areg-reconfig undo --pool default\n", text)
        self.admin(11, "resume")
        self.assertIn("can be decommissioned: s4", self.admin(0, "undo"))
        self.assert_recovered()

    def test_resume_waits_for_a_deletion_and_a_change_that_was_taken_back_is_no_success(self) -> None:
        self.start(4, "repl:3", key_count=1, sync="none")
        self.admin(0, "pool", "create", "p", "--code", "repl:3", "--plain", "--shards", 1)
        self.admin(0, "pool", "set", "default", "--on", "s1,s2,s3")
        self.put(large("a", 20))
        widening = ["pool", "set", "default", "--code", "repl:4", "--on", "all"]
        change = self.cluster.reconfig_begin(*widening, "--rate", "1kB/s")
        self.await_status("pool default: .*repl:4")
        self.admin(0, "pool", "set", "default", "--code", "repl:3", "--rate", "none")
        result = harness.finish(change, 60)
        self.assertEqual(result.returncode, CONFLICT, result.stderr)
        self.cluster.stop("s4")
        self.admin(0, "pool", "delete", "p", "--yes", "--no-wait")
        self.assertFalse(json.loads(self.admin(0, "progress", "--json"))["done"])
        self.assertIn("pending: pool p\n", self.admin(UNFINISHED, "resume", "--timeout", "1s"))
        self.cluster.start_hosts("s4")
        self.admin(0, "resume")
        self.admin(0, "pool", "create", "p", "--code", "repl:3", "--plain", "--shards", 1)

    @slow
    def test_a_change_that_full_hosts_hold_up_names_them(self) -> None:
        self.start_small(3)
        self.put(large("a", 70, 100_000))
        text = self.admin(UNFINISHED, "apply", "recode", "rs:3,2", "--force", "--timeout", "2s")
        self.assertRegex(text, "find no room; full: s[1-3] s[1-3]")

    @slow
    def test_a_lost_host_is_replaced_while_a_change_is_paused(self) -> None:
        self.start(sync="none")
        self.put(large("a", 20))
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2", "--rate", "1kB/s", "--no-wait")
        self.await_status("1 shard moving")
        self.admin(0, "pause")
        self.empty("s4")
        self.admin(0, *self.advised(self.await_status("apply replace s4 s4\n")), "--no-wait")
        self.admin(0, "resume", "--rate", "none")
        self.assert_recovered()


class Commands(DisasterTest):
    def test_a_suggested_command_has_the_seeds_and_a_reader_is_told_that_it_needs_an_admin(self) -> None:
        self.start(3, "repl:3", key_count=1, secure=True, sync="none")
        self.admin(0, "allow", "add", "web", harness.keygen(self.cluster.dir, "web"), "--role", "read")
        reader = self.cluster.with_key("web")
        self.assertNotIn(b"admin", reader.reconfig("status").stdout)
        self.empty("s3")
        self.assertNotIn("admin", self.await_status("next: run: areg-reconfig apply"))
        self.assertIn(b"role read; the commands above need an admin's key", reader.reconfig("status").stdout)
        settings = self.cluster.dir / "it's mine.conf"
        settings.write_text(pathlib.Path(self.cluster.where()).read_text())
        program = self.cluster.program("areg-reconfig")
        flags = ["--config", str(settings), "--plans", str(self.cluster.dir / "my plans")]
        status = harness.run([program, "status", *flags]).stdout.decode()
        command = json.loads(harness.run([program, "status", "--json", *flags]).stdout)["next"]["command"]
        self.assertIn(f"next: run: {command}\n", status)
        self.assertEqual(shlex.split(command), ["areg-reconfig", "apply", *flags[:2], "replace", "s3", "s3"])
        unlisted = ["plan", "add", f"s9@tcp://127.0.0.1:{harness.free_port()}", "recode", "repl:4", "--timeout", "1s"]
        problems = json.loads(harness.run([program, *unlisted, "--json", *flags]).stdout)["problems"]
        self.assertIn("areg-reconfig allow add --config ", " ".join(problems))
        plan = must(harness.run([program, "plan", "replace", "s3", "s3", *flags])).stdout.decode()
        must(harness.run([program, *shlex.split(plan.split("carry it out with: ")[1])[1:]]))
        self.assert_recovered()


class InterruptedRescues(DisasterTest):
    def interrupt(self, rescue: Any) -> None:
        rescue.send_signal(signal.SIGINT)
        result = harness.finish(rescue, 60)
        self.assertEqual(result.returncode, UNFINISHED, result.stderr)

    def test_with_a_map_status_names_the_same_successors_and_throttle_holds_throughout(self) -> None:
        self.start(sync="none")
        self.admin(0, "pool", "create", "other", "--code", "rs:5,3", "--shards", 1)
        self.put(large("a", 40))
        self.admin(0, "repair")
        self.admin(0, "throttle", "5kB/s")
        s6, s7 = self.cluster.add_hosts("s6", "s7")
        self.destroy("s2", "s4")
        words = ["rescue", f"s2={s7}", f"s4={s6}"]
        rescue = self.cluster.reconfig_begin(*words)
        await_rescue(self.cluster, "default", 5000)
        self.interrupt(rescue)
        self.admin(0, "throttle", "6kB/s")
        await_rescue(self.cluster, "default", 6000)
        self.assertIn("a rescue is not finished", self.admin(UNFINISHED, "resume", *QUICK))
        self.assertEqual(self.advised(self.await_status("the rescue that has begun")), words)
        rescue = self.cluster.reconfig_begin(*words)
        self.admin(0, "throttle", "none")
        must(harness.finish(rescue, 60))
        self.admin(0, "resume")
        self.assertEqual([host["id"] for host in json.loads(self.admin(0, "host", "list", "--json"))["hosts"]],
                         ["s1", "s3", "s5", "s7", "s6"])  # fmt: skip
        self.assert_recovered()

    def test_throttle_lifts_the_limit_that_a_rescue_has_given_to_a_change_of_the_map(self) -> None:
        def rates() -> set[int]:
            pending = json.loads(self.cluster.reconfig("progress", "--json").stdout).get("pending", [])
            return {worker["bytes_per_s"] for row in pending for worker in row["workers"] if worker.get("slices_given")}

        self.start(sync="none")
        self.put(large("a", 200))
        self.admin(0, "host", "set", "s1", "--rack", "r1")
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2", "--rate", "2kB/s", "--no-wait")
        wait_until(lambda: rates() == {2000}, 90, "hosts are recoding")
        self.admin(0, "pause")
        self.admin(0, "throttle", "none")
        wait_until(lambda: rates() == {0}, 90, "the workers have no limit")
        rescue = self.cluster.reconfig_begin("rescue", "--on-lost", "older", "--pool", "default", "--rate", "1kB/s")
        # The command ends if hosts renew the pause just then.
        wait_until(lambda: rates() == {1000} or rescue.poll() is not None, 90, "the workers have the rescue's limit")
        rescue.kill()
        rescue.wait()
        self.admin(0, "throttle", "none")
        self.assertNotIn(1000, rates())

    def test_a_rescue_keeps_the_limit_of_the_change_that_it_completes_and_status_keeps_its_code(self) -> None:
        self.start(sync="none")
        self.put(large("a", 2))
        change = self.cluster.reconfig_begin("apply", "replace", "s5", *self.cluster.add_hosts("s6"), "--rate", "1kB/s")
        self.await_status("next: wait while the hosts move registers")
        self.interrupt(change)
        self.admin(0, "pause")
        self.put(large("b", 300))
        self.admin(0, "throttle", "40kB/s")
        self.destroy("s4")
        self.assertIn("tolerates no failure", self.admin(REFUSED, "rescue", "s4", "--code", "rs:4,4"))
        words = ["rescue", "s4", "--code", "rs:4,2"]
        rescue = self.cluster.reconfig_begin(*words)
        await_rescue(self.cluster, "default", 40_000)
        self.interrupt(rescue)
        self.assertEqual(self.advised(self.await_status("the rescue that has begun")), words)
        self.assertIn("a rescue is not finished", self.admin(CONFLICT, "apply", "delta", 2))
        self.admin(0, *words, "--rate", "none")
        self.assertIn("name the lost hosts", self.admin(2, "rescue"))
        self.assert_recovered()

    @slow
    def test_with_a_map_the_advice_leads_on_after_any_kind_of_rescue(self) -> None:
        for host_count, code, words in (
            (7, "rs:5,3", ["s2", "s4"]),
            (5, "rs:5,3", ["s2", "s4", "--code", "repl:3"]),
            (6, "repl:5", ["s1", "s2", "s3", "--code", "repl:3", "--force", "--on-lost", "delete"]),
        ):
            with self.subTest(words):
                self.start(host_count, code, shards=20, spare=False, sync="none")
                self.admin(0, "host", "set", "s1", "--rack", "r1")
                self.put(large("a", 200))
                self.admin(0, "repair")
                self.destroy(*(word for word in words if re.fullmatch(r"s\d", word)))
                rescue = self.cluster.reconfig_begin("rescue", *words, "--rate", "20kB/s")
                await_rescue(self.cluster, "default", 20_000)
                rescue.kill()
                advised = self.advised(self.await_status("the rescue that has begun"))
                self.assertEqual(advised[1:], [word for word in words if word not in ("--on-lost", "delete")])
                self.admin(0, *advised, "--rate", "none")
                self.admin(0, "resume")
                self.assert_recovered()
                self.doCleanups()


class LaterMaps(test_objects_hosts.ObjectTest):
    """The map changes while a rescue is slow, and has runs that have not begun."""

    def index(self) -> Any:
        return json.loads(self.admin(0, "status", "media", "--json"))["shards"][0]["config"]["index"]

    def test_a_rescue_goes_on_under_a_later_map_unless_that_wants_something_else_for_the_shard(self) -> None:
        self.start_objects(shard_count=1)
        self.create("other", shard_count=1)
        for name in range(12):  # A worker begins several moves at once, so it needs more pieces to wait for its limit.
            self.write(f"a{name}")
        for edit, exit_code in (
            (["pool", "delete", "other", "--yes"], 0),  # Hosts then free its name, in a map of their own.
            (["pool", "set", "media", "--code", "rs:3,2", "--force", "--no-wait"], CONFLICT),
        ):
            index = self.index()
            first = self.cluster.reconfig_begin("rescue", "--on-lost", "older", "--pool", "media", "--rate", "2kB/s")
            await_rescue(self.cluster, "media", 2000)
            first.kill()
            # It completes the first rescue, and only then proposes its own change.
            rescue = self.cluster.reconfig_begin("rescue", "--force", "--pool", "media", "--rate", "1kB/s")
            await_rescue(self.cluster, "media", 1000)
            self.admin(0, *edit)
            self.admin(0, "throttle", "none")
            result = harness.finish(rescue, 60)
            self.assertEqual(result.returncode, exit_code, result.stderr)
            if exit_code == 0:
                self.assertEqual(self.index(), index + 2)
        self.admin(0, "resume")
        self.assert_objects()

    def test_throttle_does_not_turn_away_the_shards_that_wait_for_their_turn(self) -> None:
        def count_limited() -> int:
            pending = json.loads(self.cluster.reconfig("progress", "--json").stdout).get("pending", [])
            return sum(any(worker.get("bytes_per_s") == 1000 for worker in row["workers"]) for row in pending)

        self.start(shards=20, sync="none")
        self.admin(0, "host", "set", "s1", "--rack", "r1")
        self.put(large("a", 200))
        self.admin(0, "repair")
        self.empty("s5")
        rescue = self.cluster.reconfig_begin("rescue", "s5=s5", "--rate", "1kB/s")
        wait_until(lambda: count_limited() == 16, 90, "as many shards as possible are being rescued")
        self.admin(0, "throttle", "1GB/s")
        self.assertIn(b"20 of 20 shards rescued", must(harness.finish(rescue, 60)).stdout)
        self.assert_recovered()


class Holds(test_objects_hosts.ObjectTest):
    def media(self) -> Any:
        return json.loads(self.cluster.reconfig("status", "media", "--json").stdout)["shards"][0]

    def test_a_map_that_is_made_anew_gets_a_hold_and_a_lost_shard_is_emptied_only_on_request(self) -> None:
        self.start_objects(6, shard_count=1)
        own = json.loads(self.admin(0, "status", "--json"))["map"]["shard"]
        lost = sorted(member["id"] for member in own["config"]["members"])
        survivor = next(host for host in self.cluster.ids if host not in lost)
        self.admin(0, "pool", "set", "default", "--on", ",".join(lost[2:]))
        self.admin(0, "pool", "set", "media", "--on", ",".join([survivor, *lost[:2]]))
        self.write("a")
        self.admin(0, "repair")
        self.empty(*lost)
        self.cluster.seeds = self.cluster.where(survivor)
        words = ["rescue", *(f"{host}={host}" for host in lost)]
        self.assertIn("rescue: 1; of these, only with --force: 1; shards without a survivor: 2",
                      self.admin(REFUSED, "plan", *words))  # fmt: skip
        text = self.admin(UNAVAILABLE, *words, "--force")
        self.assertIn("created anew: the map, from the newest copy", text)
        self.assertIn("pool default, shard 0 cannot be rescued", text)
        self.await_pool(held=True)
        self.assert_objects()
        text = self.admin(0, *words, "--force", "--on-lost", "delete")
        self.assertRegex(text, "(?s)created anew: pool default, shard 0, empty.* areg-reconfig scrub")
        self.await_status(r": healthy\n$")

    def test_a_rescue_that_cannot_put_its_hold_changes_no_name(self) -> None:
        self.cluster = self.enterContext(harness.Clients("holds", secure=False))
        ports = {f"s{i}": harness.free_port() for i in (1, 2, 3)}
        proxies = {host: self.enterContext(Proxy(port)) for host, port in ports.items()}
        addresses = {host: proxy.address for host, proxy in proxies.items()}
        listen = {host: f"tcp://127.0.0.1:{port}" for host, port in ports.items()}
        stack = self.enterContext(contextlib.ExitStack())
        harness.start_genesis(stack, self.cluster, addresses, "--sync", "none", listen=listen, code="repl:3")
        self.create("media", shard_count=1)
        self.write("a")
        for proxy in proxies.values():
            proxy.swallow_from(b"hold/")
        words = ["rescue", "--force", "--pool", "media"]
        self.assertIn("has not put the collection of objects on hold", self.admin(UNFINISHED, *words))
        for proxy in proxies.values():
            proxy.swallow_from(None)
            proxy.cut()
        self.assertEqual((self.media()["config"]["index"], self.media()["pending"]), (0, None))
        self.admin(0, *words)
        self.await_pool(held=True)
        self.assert_objects()

    def test_a_rescue_that_is_killed_has_put_its_hold_before_it_changed_a_name(self) -> None:
        self.start_objects(shard_count=1)
        for name in range(24):
            self.write(f"a{name}")
        for flags, advised in ((["--force"], ["--force"]), (["--on-lost", "older", "--pool", "media"], [])):
            rescue = self.cluster.reconfig_begin("rescue", *flags, "--rate", "20kB/s")
            await_rescue(self.cluster, "media", 20_000)
            rescue.kill()
            self.await_pool(held=True)
            self.assertEqual(self.advised(self.await_status("the rescue that has begun")), ["rescue", *advised])
            index = self.media()["pending"]["index"]
            text = self.admin(0, "rescue", *advised, "--rate", "none")
            self.assertEqual("acknowledged writes may be missing" in text, bool(advised))
            self.assertEqual(self.media()["config"]["index"], index)
            self.abort("b")
            self.admin(0, "scrub")
            self.assertEqual(self.collect(), test_objects_hosts.SMALL)
            self.await_pool(held=False)
        self.assert_objects()


if __name__ == "__main__":
    harness.main()
