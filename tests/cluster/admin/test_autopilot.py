"""areg-reconfig autopilot on real clusters under load. Some tests run only with AREG_TEST_SLOW=1."""

import contextlib
import itertools
import json
import os
import select
import signal
import time
import unittest

import harness
from harness import Cluster, must, slow

KEYS = ["--keys", 64, "--value", "24KiB"]
# With these delays, reads meet the limit with every code for five hosts, and writes only with repl:5.
FLAGS = ["--slo-p99", "122ms", "--rtt", "2ms", "--rtt-max", "80ms", "--commit", "100us", "--every", "200ms"]


class Autopilot:
    """A running autopilot, and the lines that it has printed."""

    def __init__(self, cluster, *flags):
        self.process = cluster.reconfig_begin("autopilot", "--json", *FLAGS, *flags)
        self.lines = []
        self._unread = b""

    def expect(self, action, reason=""):
        """Read on until a line has this action (None: any) and this text in its reason."""
        deadline = time.monotonic() + 60
        while True:
            while b"\n" not in self._unread:
                is_ready = select.select([self.process.stdout], [], [], max(0, deadline - time.monotonic()))[0]
                assert is_ready and time.monotonic() < deadline, (action, reason, self.lines[-5:])
                more = os.read(self.process.stdout.fileno(), 4096)
                assert more, (action, reason, self.lines[-5:], self.process.stderr.read())
                self._unread += more
            text, self._unread = self._unread.split(b"\n", 1)
            line = json.loads(text)
            self.lines.append(line)
            if action in (line["action"], None) and reason in line["reason"]:
                return line

    def changes(self):
        return [line["code"] for line in self.lines if line["action"] == "change"]

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        return harness.finish(self.process, 30)


def load(cluster, mix, *flags):
    return cluster.bench_begin("--mix", mix, *KEYS, "--clients", 2, "--run", "1h", *flags)


def configs(cluster, pool="default"):
    shards = json.loads(cluster.reconfig("status", "--json").stdout)["shards"]
    return [shard["config"] for shard in shards if shard["pool"] == pool]


def codes(cluster, pool="default"):
    return {config["code"] for config in configs(cluster, pool)}


def count_assigned(cluster):
    """The pending shards whose slices have all been given to workers. Only these go on without their admin."""
    shards = json.loads(must(cluster.reconfig("progress", "--json")).stdout)["pending"]
    return sum(sum(row.get("slices_given", 0) for row in shard["workers"]) >= shard["slices"] for shard in shards)


class AutopilotTest(unittest.TestCase):
    def test_the_code_follows_a_load_that_shifts_twice_and_no_operation_fails(self):
        with Cluster(5, "repl:5", shards=2, sync="none") as cluster:
            cluster.bench("--mix", "w", *KEYS, "--dist", "in-turn", "--clients", 1, "--ops", 64)
            pilot = Autopilot(cluster, "--tolerate", 1, "--cooldown", 0, "--bandwidth", "none")
            pilot.expect("wait", "too little load")
            histories = [cluster.dir / "reads.jsonl", cluster.dir / "writes.jsonl"]
            reads = load(cluster, "c", "--history", histories[0])
            self.assertEqual(pilot.expect("changed")["code"], "rs:5,3")
            writes = load(cluster, "w", "--rate", 100, "--first-client", 2, "--history", histories[1])
            self.assertEqual(pilot.expect("changed")["code"], "repl:5")
            cluster.bench_end(writes)
            self.assertEqual(pilot.expect("changed")["code"], "rs:5,3")
            pilot.expect("keep")
            self.assertIn(b"no change in progress", must(pilot.stop()).stderr)
            self.assertEqual(pilot.changes(), ["rs:5,3", "repl:5", "rs:5,3"])
            self.assertEqual(codes(cluster), {"rs:5,3"})
            self.assertIn(b"autopilot: rs:5,3 (predicted p99", must(cluster.reconfig("history")).stdout)

            # A new autopilot takes the cooldown from the history, also from behind a later change.
            must(cluster.reconfig("apply", "delta", 4))
            pilot = Autopilot(cluster, "--tolerate", 2, "--bandwidth", "none")
            pilot.expect("wait", "the cooldown ends in")
            cluster.bench_end(reads)
            cluster.check(*histories, flags=["--expect-no-failures"])

    def test_a_dry_run_changes_nothing_and_an_interrupted_change_is_completed(self):
        with Cluster(5, "repl:5", shards=20, sync="none") as cluster:
            must(cluster.reconfig("apply", "delta", 4))  # It keeps the code, so no cooldown follows.
            reads = load(cluster, "c")
            dry = Autopilot(cluster, "--tolerate", 1, "--dry-run", "--bandwidth", "none")
            cautious = Autopilot(cluster, "--bandwidth", "none")
            self.assertEqual(dry.expect("propose")["code"], "rs:5,3")
            self.assertEqual(cautious.expect("keep")["code"], "repl:5")
            must(dry.stop())
            must(cautious.stop())
            self.assertEqual(codes(cluster), {"repl:5"})

            pilot = Autopilot(cluster, "--tolerate", 1, "--rate", "1 kB/s", "--bandwidth", "none")
            pilot.expect("change")
            # Workers move their first registers at once, whatever the rate, which may complete a few shards.
            harness.wait_until(lambda: count_assigned(cluster) >= 8, 30, "hosts are moving registers")
            stopped = pilot.stop()
            self.assertEqual(stopped.returncode, 6)
            self.assertIn(b"start the autopilot again", stopped.stderr)
            self.assertNotIn(b"areg-reconfig resume", stopped.stderr)
            self.assertIn("repl:5", codes(cluster))

            pilot = Autopilot(cluster)
            self.assertNotIn("reads_per_s", pilot.expect("start"))
            self.assertNotIn("reads_per_s", pilot.expect("wait", "hosts are moving registers to rs:5,3"))
            must(cluster.reconfig("throttle", "none"))
            pilot.expect("resume")
            pilot.expect("changed")
            self.assertEqual(codes(cluster), {"rs:5,3"})
            cluster.bench_end(reads)

    def test_with_a_map_it_uses_the_hosts_of_its_pool_until_that_is_deleted(self):
        with Cluster(6, "rs:5,3", sync="none") as cluster:
            hosts = ["s2", "s3", "s4", "s5", "s6"]
            on = ",".join(hosts)
            must(cluster.reconfig("pool", "create", "photos", "--code", "repl:3", "--shards", 2, "--on", on))
            self.assertEqual(cluster.reconfig("autopilot", *FLAGS).returncode, 2)
            must(cluster.areg("put", "other", "pool"))
            reads = load(cluster, "c", "--pool", "photos")
            flags = ["--pool", "photos", "--slo-p99", "1s", "--bandwidth", "none"]
            pilot = Autopilot(cluster, *flags)
            pilot.expect("wait", "--shared")
            must(pilot.stop())
            self.assertEqual(pilot.changes(), [])

            pilot = Autopilot(cluster, *flags, "--shared")
            self.assertEqual(pilot.expect("changed")["code"], "rs:5,3")
            for config in configs(cluster, "photos"):
                self.assertCountEqual([member["id"] for member in config["members"]], hosts)
            self.assertIn(b"transactional", must(cluster.reconfig("pool", "list")).stdout)
            cluster.bench_end(reads)
            must(cluster.reconfig("pool", "delete", "photos", "--yes"))
            ended = harness.finish(pilot.process, 90)
            self.assertEqual(ended.returncode, 3)
            self.assertIn(b"pool photos has been deleted", ended.stderr)

    def test_it_finds_the_only_value_of_another_pool_in_any_of_many_shards(self):
        with Cluster(3, "repl:3", sync="none") as cluster:
            must(cluster.reconfig("pool", "create", "wide", "--code", "repl:3", "--shards", 256))
            must(cluster.reconfig("pool", "create", "files", "--code", "repl:3", "--shards", 1, "--objects"))
            pilot = Autopilot(cluster, "--pool", "default")
            for pool, key in ("wide", "a"), ("wide", "b"), ("wide", "c"), ("files", "object"):
                pilot.expect("wait", "too little load")
                must(cluster.areg("put", "--pool", pool, key, "value"))
                pilot.expect("wait", "the load may be that of another pool")
                must(cluster.areg("del", "--pool", pool, key))

    def test_it_ignores_a_pool_on_other_hosts_and_waits_for_one_that_it_cannot_list(self):
        with Cluster(6, "repl:3", sync="none") as cluster:
            create = ["pool", "create", "--code", "repl:3", "--shards", 1, "--on"]
            must(cluster.reconfig(*create, "s1,s2,s3", "photos"))
            must(cluster.reconfig(*create, "s3,s5,s6", "near"))
            must(cluster.reconfig(*create, "s4,s5,s6", "far"))
            must(cluster.areg("put", "--pool", "far", "key", "value"))
            pilot = Autopilot(cluster, "--pool", "photos", "--timeout", "2s")
            pilot.expect("wait", "too little load")
            cluster.kill("s5")
            cluster.kill("s6")
            self.assertRegex(pilot.expect("wait", "cannot list another pool")["reason"], "status.*--shared$")
            cluster.start_hosts("s5", "s6")
            pilot.expect("wait", "too little load")

    @slow
    def test_the_cooldown_ends_although_other_changes_keep_cutting_the_history(self):
        with Cluster(4, "repl:4", sync="none") as cluster:
            deltas = itertools.cycle([4, 5])
            for _ in range(130):
                must(cluster.reconfig("apply", "delta", next(deltas)))
            load(cluster, "c")
            flags = ["--tolerate", 1, "--slo-p99", "1s", "--bandwidth", "none"]
            pilot = Autopilot(cluster, *flags)
            pilot.expect("wait", "the cooldown ends in")  # The history might hide a change of the code.
            must(pilot.stop())
            pilot = Autopilot(cluster, *flags, "--cooldown", "5s", "--dry-run")
            deadline = time.monotonic() + 30
            while pilot.expect(None, "meets the limit")["action"] != "propose":
                self.assertLess(time.monotonic(), deadline, pilot.lines[-3:])
                must(cluster.reconfig("apply", "delta", next(deltas)))

    @slow
    def test_it_waits_for_a_host_that_is_down(self):
        with Cluster(5, "repl:5", sync="none") as cluster:
            cluster.kill("s5")
            load(cluster, "c")
            pilot = Autopilot(cluster, "--tolerate", 1, "--bandwidth", "none")
            for _ in range(4):
                pilot.expect("wait", "not healthy")
            self.assertEqual(pilot.changes(), [])
            cluster.start_hosts("s5")
            self.assertEqual(pilot.expect("changed")["code"], "rs:5,3")

    @slow
    def test_it_goes_on_after_a_change_is_refused_for_lack_of_space(self):
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(harness.Clients("full"))
            addresses = {f"s{i}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(1, 6)}
            harness.start_genesis(stack, cluster, addresses, "--quota", "48MiB", "--sync", "none")
            cluster.bench("--mix", "w", "--keys", 48, "--value", "1MiB", "--prefix", "large", "--dist", "in-turn",
                          "--clients", 1, "--ops", 48)  # fmt: skip
            load(cluster, "c")
            pilot = Autopilot(cluster, "--tolerate", 2, "--slo-p99", "1m", "--bandwidth", "none", "--every", "2s")
            for _ in range(2):
                self.assertEqual(pilot.expect("failed", "refused")["code"], "repl:5")
            must(pilot.stop())
            self.assertEqual(codes(cluster), {"rs:5,3"})

    @slow
    def test_it_keeps_a_pool_tolerating_the_loss_of_a_rack(self):
        with Cluster(5, "repl:3", shards=2, sync="none", spare=False, racks=3) as cluster:
            load(cluster, "c")
            pilot = Autopilot(cluster, "--slo-p99", "1s", "--bandwidth", "none", "--cooldown", 0)
            self.assertEqual(pilot.expect("failed", "refused")["code"], "rs:5,3")
            self.assertIn(b"would stop tolerating the loss of rack", pilot.stop().stderr)
            self.assertEqual(codes(cluster), {"repl:3"})

    def test_it_refuses_bad_flags_and_a_key_that_is_no_admins(self):
        with Cluster(3, "repl:3", sync="none", secure=True) as cluster:
            for flags in ([], ["--slo-p99", "soon"], [*FLAGS, "--rate", "fast"], [*FLAGS, "--tolerate", 0]):
                self.assertEqual(cluster.reconfig("autopilot", *flags).returncode, 2, flags)
            for flag, number in ("--hosts", 4), ("--tolerate", 2):
                refused = cluster.reconfig("autopilot", *FLAGS, flag, number, seconds_max=20)
                self.assertEqual(refused.returncode, 2)
                self.assertRegex(refused.stderr.decode(), f"(leave out|lower) {flag}")
            self.assertEqual(cluster.reconfig("autopilot", *FLAGS, "--pool", "none").returncode, 3)
            must(cluster.reconfig("allow", "add", "app", harness.keygen(cluster.dir, "app"), "--role", "write"))
            refused = cluster.with_key("app").reconfig("autopilot", *FLAGS)
            self.assertEqual(refused.returncode, 7)
            self.assertIn(b"needs the role admin", refused.stderr)


if __name__ == "__main__":
    harness.main()
