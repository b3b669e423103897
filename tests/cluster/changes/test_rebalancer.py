"""What holds the rebalancer up, and disasters in a cluster with a map. test_growth.py has the good cases."""

import json
import re
import shutil
import signal
import unittest
from typing import Any

import harness
from changes import test_moved
from disasters import LARGE, QUICK, DisasterTest, value_of
from harness import must, slow


class MapTest(DisasterTest):
    def found(self, host_count: int, code: str = "rs:5,3", **options: Any) -> None:
        """Five hosts grow to this many."""
        self.start(code=code, key_count=60, shards=6, sync="none", **options)
        words = self.cluster.add_hosts(*(f"s{i + 1}" for i in range(5, host_count))) if host_count > 5 else []
        self.admin(0, "host", "add", *self.cluster.ids, *words, "--weight", 1)
        self.admin(0, "repair")

    def hosts(self) -> list[str]:
        listed = json.loads(must(self.cluster.reconfig("host", "list", "--json")).stdout)
        return [host["id"] for host in listed["hosts"]]

    def rebalancer(self) -> tuple[str, Any]:
        """The host that acts, and its state."""
        running = [host for host, row in self.cluster.hosts().items() if row["state"] == "up"]
        states = [(host, self.cluster.own_status(host)["rebalancer"]) for host in running]
        return next((each for each in states if each[1]["is_active"]), ("", {"held_up": ""}))

    def await_held_up(self, text: str) -> None:
        harness.wait_until(lambda: text in self.rebalancer()[1]["held_up"], 60, f"the rebalancer says {text}")

    def assert_as_wanted(self, hosts: list[str]) -> None:
        harness.wait_until(lambda: self.hosts() == hosts, 60, f"the map has only {hosts}")
        self.admin(0, "resume")
        self.assert_recovered()


class Waiting(MapTest):
    def test_shards_and_the_name_of_a_deleted_pool_wait_for_a_host_that_is_down(self) -> None:
        self.found(5)
        create = ["pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2]
        self.admin(0, *create)
        self.admin(0, "pause")
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2", "--no-wait")
        self.await_held_up("areg-reconfig resume")
        active = self.rebalancer()[0]
        down = "s1" if active != "s1" else "s2"
        self.cluster.kill(down)
        self.admin(0, "pool", "delete", "videos", "--yes", "--no-wait")
        resume = self.cluster.reconfig_begin("resume")
        harness.wait_until(lambda: not json.loads(self.cluster.reconfig("progress", "--json").stdout)["paused"], 60,
                           "the pause has ended")  # fmt: skip
        self.await_held_up(f"areg-reconfig apply replace {down} NEW@ADDRESS")
        resume.kill()
        resume.wait()
        self.assertIn(b"being deleted", self.cluster.reconfig(*create).stderr)
        begin = len(self.cluster.log(active))
        self.cluster.start_hosts(down)
        harness.wait_until(lambda: "rebalancing has ended" in self.cluster.log(active)[begin:], 60, "the end is logged")
        self.admin(0, *create)
        self.assert_recovered()

    @slow
    def test_a_host_that_lost_its_disk_gets_nothing_until_it_is_added_again(self) -> None:
        self.found(6)
        self.admin(0, "pause")
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2", "--no-wait")
        self.empty("s3")
        self.cluster.reconfig("resume", "--timeout", "500ms")
        self.await_held_up("s3 has lost its data")
        self.admin(0, "host", "add", f"s3@{self.cluster.addresses['s3']}", "--timeout", "60s")
        self.assert_recovered()


class Rescues(MapTest):
    def test_names_are_enough_and_the_map_then_wants_what_the_rescue_made(self) -> None:
        self.found(7)
        self.destroy("s2", "s4")
        self.assertRegex(self.admin(0, "plan", "rescue", "s2", "s4"), r"(?s)slots move.*only with --force: 0;")
        self.assertEqual(len(self.hosts()), 7)
        self.admin(0, "rescue", "s2", "s4")
        self.assert_values()
        self.assert_as_wanted(["s1", "s3", "s5", "s6", "s7"])

    @slow
    def test_lost_hosts_get_successors_or_a_smaller_code(self) -> None:
        self.found(5, decided=True)
        self.destroy("s5")
        self.empty("s4")
        self.assertIn("like --code", self.admin(9, "rescue", "s4", "s5"))
        words = ["rescue", "s4=s4", f"s5={self.cluster.add_hosts('s6')[0]}"]
        self.admin(0, *words)
        self.assertIn("nothing is left to rescue", self.admin(0, *words))
        self.assert_as_wanted(["s1", "s2", "s3", "s4", "s6"])
        self.destroy("s1", "s2")
        self.admin(0, "rescue", "s1", "s2", "--code", "repl:3")
        self.assert_as_wanted(["s3", "s4", "s6"])

    @slow
    def test_status_advises_to_repeat_an_interrupted_rescue(self) -> None:
        self.found(6)
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(60)})
        self.admin(0, "repair")
        self.destroy("s4")
        interrupted = self.cluster.reconfig_begin("rescue", "s4", "--rate", "1 kB/s")
        self.await_status("completes the rescue that has begun")
        interrupted.send_signal(signal.SIGINT)
        self.assertEqual(harness.finish(interrupted, 30).returncode, 6)
        self.admin(0, *self.advised(self.await_status("run: areg-reconfig rescue s4\n")), "--rate", "none")
        self.assert_as_wanted(["s1", "s2", "s3", "s5", "s6"])

    @slow
    def test_a_removal_without_a_quorum_is_left_to_the_rescue(self) -> None:
        self.found(7)
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(60)})
        self.admin(0, "repair")
        self.admin(0, "pause")
        self.admin(0, "host", "remove", "s1", "s2", "--no-wait")
        self.destroy("s1")
        self.empty("s2")
        self.cluster.reconfig("resume", "--timeout", "500ms")
        self.await_held_up("too few of its members serve")
        interrupted = self.cluster.reconfig_begin("rescue", "s1", "s2=s2", "--rate", "1 kB/s")
        self.await_held_up("a rescue is pending")
        interrupted.send_signal(signal.SIGINT)
        result = harness.finish(interrupted, 30)
        self.assertEqual((result.returncode, result.stderr.count(b"repeat the command")), (6, 1), result.stderr)
        self.admin(0, "rescue", "s1", "s2=s2", "--rate", "none")
        self.assert_as_wanted(["s3", "s4", "s5", "s6", "s7"])

    @slow
    def test_with_force_a_map_without_a_majority_is_rescued_too(self) -> None:
        self.found(5, "repl:5")
        self.destroy("s1", "s2", "s3")
        self.admin(9, "rescue", "s1", "s2", "s3", "--code", "repl:2")
        self.admin(0, "rescue", "s1", "s2", "s3", "--code", "repl:2", "--force")
        self.admin(0, *self.advised(self.await_status("tolerates no failure; run: areg-reconfig host add")))
        self.admin(0, *self.advised(self.await_status("pool set default --code repl:3")))
        self.assert_as_wanted(["s4", "s5", "s6"])

    @slow
    def test_a_named_host_that_returns_as_status_advises_saves_the_lost_registers(self) -> None:
        self.found(8)
        self.cluster.kill("s1", "s2", "s3")
        self.assertIn("only if status advises it", self.admin(12, "rescue", "s1", "s2", "s3", "--force"))
        self.assertIn('" in pool default\n', self.await_status("(?s)  lost: .*next: bring back s1 s2 s3"))
        self.cluster.start_hosts("s2")
        self.await_status("the old copies on s2")
        self.cluster.stop("s2")
        self.accept("s2")
        self.cluster.start_hosts("s2")
        self.admin(0, *self.advised(self.await_status("rescue s1 s3 --force")))
        self.assert_as_wanted(["s4", "s5", "s6", "s7", "s8"])

    @slow
    def test_a_rescue_that_deletes_lost_registers_at_once_lists_them_with_their_pool(self) -> None:
        self.found(8, decided=True)
        self.destroy("s1", "s2", "s3")
        text = self.admin(0, "rescue", "s1", "s2", "s3", "--force", "--on-lost", "delete")
        deleted = re.findall(r'deleting: "(.*)" in pool default\n', text)
        self.assertTrue(deleted)
        self.assertIn(f"lost registers deleted: {len(deleted)}\n", text)
        self.values = {key: value for key, value in self.values.items() if key not in deleted}
        self.assert_as_wanted(["s4", "s5", "s6", "s7", "s8"])

    @slow
    def test_a_map_whose_members_are_all_lost_is_made_anew_from_a_copy(self) -> None:
        self.found(7, "repl:3")
        own = json.loads(must(self.cluster.reconfig("status", "--json")).stdout)["map"]["shard"]["config"]
        lost = sorted(member["id"] for member in own["members"])
        left = sorted(set(self.cluster.addresses) - set(lost))
        self.admin(0, "pool", "set", "default", "--on", ",".join([*left, lost[0]]))
        self.admin(0, "repair")
        self.destroy(*lost)
        self.cluster.seeds = self.cluster.where(*left)
        self.assertIn("--force", self.next_step()["if_gone"]["command"])
        words = ["rescue", f"{lost[0]}={self.cluster.add_hosts('s8')[0]}", *lost[1:]]
        self.assertIn("add --force", self.admin(9, *words))
        self.assertIn("created anew", self.admin(0, *words, "--force"))
        self.admin(0, "pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2)
        self.assert_as_wanted([*left, "s8"])

    @slow
    def test_shards_without_a_survivor_are_given_up_only_on_request(self) -> None:
        self.found(6)
        for pool in ("scratch", "other"):
            self.admin(0, "pool", "create", pool, "--code", "repl:1", "--force", "--decided", "--shards", 12)
            lines = b"".join(b"k%d\tv\n" % i for i in range(60))
            must(self.cluster.areg("put", "--pool", pool, "--stdin", stdin=lines))
        self.destroy("s6")
        self.assertIn("rescue s6 --force --on-lost delete", self.await_status("cannot be rescued"))
        self.assertIn("pool scratch, shard", self.admin(4, "rescue", "s6", "--force"))
        self.admin(0, "pool", "delete", "other", "--yes", "--no-wait")
        self.cluster.stop("s5")
        self.assertIn("s5 does not answer", self.admin(4, "rescue", "s6", "--force", "--on-lost", "delete"))
        self.cluster.start_hosts("s5")
        self.assertIn("s6 does not answer", self.admin(4, "rescue", "--force", "--on-lost", "delete"))  # It is leaving.
        status = self.await_status("cannot be rescued")
        self.assertIn("next: bring back s6", status)
        result = json.loads(must(self.cluster.reconfig(*self.advised(status), "--json")).stdout)
        self.assertEqual(len(result["recreated"]), 2)
        self.assertIn(len(must(self.cluster.areg("ls", "--pool", "scratch")).stdout.split()), range(1, 60))
        self.admin(0, "pool", "set", "scratch", "--code", "repl:3")
        self.assert_as_wanted(["s1", "s2", "s3", "s4", "s5"])

    @slow
    def test_a_smaller_code_is_only_for_pools_that_would_have_too_few_hosts(self) -> None:
        self.found(7)
        self.assertIn("leave out --code", self.admin(9, "rescue", "s1", "s2", "--code", "repl:2"))
        self.admin(0, "pool", "create", "locks", "--code", "repl:3", "--decided", "--shards", 1, "--on", "s1,s6,s7")
        self.destroy("s1", "s2")
        self.assertNotIn("--code", self.admin(9, "rescue", "s1", "s2"))
        self.assertIn("tolerates no failure", self.admin(9, "rescue", "s1", "s2", "--code", "repl:2"))
        self.assertNotIn("shard 0", self.admin(0, "rescue", "s1", "s2", "--code", "repl:2", "--force"))
        pools = json.loads(must(self.cluster.reconfig("pool", "list", "--json")).stdout)["pools"]
        self.assertEqual({pool["name"]: pool["code"] for pool in pools}, {"default": "rs:5,3", "locks": "repl:2"})

    @slow
    def test_a_pool_that_would_have_too_few_hosts_is_first_spread(self) -> None:
        self.found(7)
        self.admin(0, "pool", "create", "locks", "--code", "repl:3", "--decided", "--shards", 1, "--on", "s1,s2,s7")
        self.destroy("s1", "s2")
        advice = self.admin(9, "rescue", "s1", "s2", "--force").split("run: areg-reconfig ")[1].split(";")[0]
        self.admin(0, *advice.split())
        self.admin(0, "rescue", "s1", "s2", "--force")
        self.assert_as_wanted(["s3", "s4", "s5", "s6", "s7"])

    @slow
    def test_after_each_restore_an_interrupted_rescue_holds_up_edits_until_it_has_raised_the_map(self) -> None:
        def shown() -> Any:
            return json.loads(self.cluster.reconfig("status", "--json", *QUICK).stdout)["map"]

        self.found(5)
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(100)})
        for restore_count in 1, 2:
            index = shown()["shard"]["config"]["index"]
            self.destroy("s5")
            self.cluster.stop("s1", "s2", "s3", "s4")
            self.accept("s1", "s2", "s3", "s4")
            self.cluster.start_hosts()
            rescue = self.cluster.reconfig_begin("rescue", "s5=s5", "--force", "--rate", "20KiB/s")
            harness.wait_until(lambda: shown()["shard"]["config"]["index"] > index, 60, "the map's shard is rescued")
            rescue.kill()
            rescue.wait()
            create = ["pool", "create", f"pool{restore_count}", "--code", "repl:3", "--shards", 1]
            self.assertIn("a rescue is not finished", self.admin(5, *create))
            self.admin(0, "rescue", "s5=s5", "--force", "--rate", "none")
            self.assertGreater(shown()["serial"], restore_count * 2**20)
            self.admin(0, *create)
        self.assert_recovered()

    def test_after_a_restore_no_shard_moves_before_its_own_rescue(self) -> None:
        self.found(5)
        self.admin(0, "pool", "create", "locks", "--code", "repl:3", "--decided", "--shards", 2)
        must(self.cluster.areg("put", "--pool", "locks", "k", "v"))
        self.admin(0, "repair")
        self.cluster.stop()
        self.accept(*self.cluster.ids)
        self.cluster.start_hosts()
        status = self.cluster.own_status("s1")
        self.assertTrue(0 < status["restored_map_serial"] <= status["map_serial"])
        self.admin(0, "rescue", "--force", "--pool", "default")
        self.admin(0, "pool", "set", "locks", "--code", "repl:5", "--no-wait")
        self.await_held_up("pool locks, shard 4096: it was restored")
        self.admin(0, "rescue", "--force")
        self.admin(0, "resume")
        tag = json.loads(must(self.cluster.areg("stat", "--pool", "locks", "k", "--json")).stdout)["tag"]
        self.assertGreater(int(tag.split(".")[0]), 2**32)
        self.assert_values()

    @slow
    def test_a_cluster_that_is_restored_with_an_earlier_map_can_grow(self) -> None:
        self.found(6, decided=True)
        self.cluster.stop()
        self.copy("s1", "s2", "s3", "s4", "s5")
        self.cluster.start_hosts()
        self.admin(0, "pool", "set", "default", "--code", "rs:5,2")
        self.admin(0, "pool", "set", "default", "--code", "rs:6,2")
        self.cluster.stop()
        self.bring_back_copies("s1", "s2", "s3", "s4", "s5")
        self.accept("s1", "s2", "s3", "s4", "s5")
        shutil.rmtree(self.cluster.dir / "s6")
        self.cluster.start_hosts()
        self.await_held_up("rescue --force")
        self.admin(0, "rescue", "s6=s6", "--force")
        self.admin(0, "host", "add", *self.cluster.add_hosts("s7"), "--weight", 1)
        self.assert_as_wanted([f"s{i + 1}" for i in range(7)])


class Repairs(MapTest):
    @slow
    def test_a_scrub_mends_a_created_pool(self) -> None:
        self.found(6)
        self.admin(0, "pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2, "--on", "s4,s5,s6")
        must(self.cluster.areg("put", "--pool", "videos", "k", "-", stdin=b"<video>".ljust(LARGE)))
        self.admin(0, "repair")
        self.rot(b"<video>", "s6")
        self.cluster.reconfig("scrub")
        self.admin(0, "repair")
        self.assertGreater(self.cluster.own_status("s6")["repair"]["fragments"], 0)
        self.assert_recovered()

    @slow
    def test_all_other_hosts_rebuild_a_dead_one_at_once(self) -> None:
        self.found(9)
        self.admin(0, "pool", "create", "videos", "--code", "rs:5,3", "--plain", "--shards", 36)
        lines = "".join(f"k{i}\t{value_of(str(i), LARGE)}\n" for i in range(360))
        must(self.cluster.areg("put", "--pool", "videos", "--stdin", stdin=lines.encode()))
        self.destroy("s9")
        self.admin(0, "host", "remove", "s9", "--rate", "1 kB/s", "--no-wait")

        def receivers() -> set[str]:
            status = json.loads(self.cluster.reconfig("status", "--json").stdout)
            changes = [(shard["config"], shard["pending"]) for shard in status["shards"] if shard["pending"]]
            ids = [[{member["id"] for member in config["members"]} for config in change] for change in changes]
            return set().union(*(after - before for before, after in ids))

        harness.wait_until(lambda: len(receivers()) == 8, 60, "eight hosts receive at the same time")
        self.admin(0, "throttle", "none")
        self.assert_as_wanted([f"s{i + 1}" for i in range(8)])


class Moves(unittest.TestCase):
    @slow
    def test_all_hosts_of_a_map_move_at_once(self) -> None:
        with test_moved.five_hosts() as hosts:
            cluster = hosts.cluster
            must(cluster.reconfig("pool", "create", "videos", "--code", "repl:3", "--plain", "--shards", 2))
            hosts.move_all()
            must(cluster.reconfig("host", "move", *hosts.words()))
            hosts.restart(cluster.addresses, has_setting=False)
            test_moved.Moved().check_stored(hosts)
            must(cluster.reconfig("pool", "set", "videos", "--code", "repl:5"))


if __name__ == "__main__":
    harness.main()
