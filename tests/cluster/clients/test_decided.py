"""Decided pools on real hosts: compare-and-set, the live switch, and what admins see of both."""

import contextlib
import json
import shutil
import time
import unittest

import harness

KEYS = ["--keys", 8, "--value", "100..16KiB"]
PATIENT = ["--timeout", 30000]
NEVER_WRITTEN = "0.0"
USAGE, NOT_FOUND, UNAVAILABLE, STALE, REFUSED = 2, 3, 4, 5, 9


def put(cluster, *arguments, **options):
    """The tag of a write that must succeed."""
    return harness.must(cluster.areg("put", *arguments, *PATIENT, **options)).stdout.decode().strip()


def get(cluster, key):
    return harness.must(cluster.areg("get", key, *PATIENT)).stdout


def listed_tags(cluster, prefix):
    listed = json.loads(harness.must(cluster.areg("ls", prefix, "--json")).stdout)
    return {row["key"]: row["tag"] for row in listed["keys"]}


class Case(unittest.TestCase):
    def assert_fails(self, result, exit_code, text):
        self.assertEqual(result.returncode, exit_code, result)
        self.assertIn(text, (result.stdout + result.stderr).decode())

    def race(self, cluster, key, base):
        """Check that one of several concurrent writers on this base wins; returns the winner's tag."""
        writers = [cluster.areg_begin("put", key, i, "--base", base, *PATIENT) for i in range(6)]
        results = [harness.finish(writer, 60) for writer in writers]
        codes = [result.returncode for result in results]
        self.assertEqual(sorted(codes), [0] + [STALE] * 5, results)
        self.assertEqual(int(get(cluster, key)), codes.index(0))
        return results[codes.index(0)].stdout.decode().strip()


class CompareAndSet(Case):
    def test_one_of_many_writers_wins_while_hosts_are_killed(self):
        for hosts, code in ((3, "repl:3"), (5, "rs:5,3")):
            with self.subTest(code), harness.Cluster(hosts, code, "winner", decided=True) as cluster:
                load = harness.Load(cluster, ["--keys", 2, "--value", 100], flags=PATIENT, mix="f")
                tag = self.race(cluster, "prize", NEVER_WRITTEN)
                deadline = time.monotonic() + harness.load_seconds(0)
                turn = 0
                while turn < 1 or time.monotonic() < deadline:
                    victim = cluster.ids[turn % hosts]
                    cluster.kill(victim)
                    tag = self.race(cluster, "prize", tag)
                    cluster.start_hosts(victim)
                    cluster.kill()
                    cluster.start_hosts()
                    tag = self.race(cluster, "prize", tag)
                    load.wait_for_progress()
                    turn += 1
                for bench in load.processes:
                    cluster.bench_end(bench)
                self.assertTrue(cluster.check(*load.histories)["linearizable"])
                operations = [operation for path in load.histories for operation in harness.read_history(path)]
                self.assertNotIn("info", {operation["status"] for operation in operations})
                bases = [(op["key"], op["cas_base"]) for op in operations if op["status"] == "ok" and "cas_base" in op]
                self.assertGreater(len(bases), 0)
                self.assertEqual(len(set(bases)), len(bases))

    def test_values_of_the_largest_size_have_one_winner_and_outlive_a_lost_disk(self):
        random = harness.seeded_random()
        values = [random.randbytes(16 << 20) for _ in range(2)]
        with harness.Cluster(name="lost-disk", decided=True) as cluster:
            for i, value in enumerate(values):
                (cluster.dir / f"value-{i}").write_bytes(value)
            flags = ["--base", NEVER_WRITTEN, *PATIENT]
            writers = [cluster.areg_begin("put", "large", f"@{cluster.dir}/value-{i}", *flags) for i in range(2)]
            codes = [harness.finish(writer, 60).returncode for writer in writers]
            self.assertEqual(sorted(codes), [0, STALE])
            tags = listed_tags(cluster, "")

            cluster.kill("s2")
            shutil.rmtree(cluster.dir / "s2")
            cluster.start_hosts("s2")
            harness.must(cluster.reconfig("apply", "replace", "s2", "s2"))
            self.assertTrue(cluster.shard()["config"]["decided"])
            cluster.kill("s1")  # Every quorum now has the rebuilt host.
            self.assertTrue(get(cluster, "large") == values[codes.index(0)])
            self.assertEqual(listed_tags(cluster, ""), tags)
            self.race(cluster, "large", tags["large"])

    def test_full_hosts_refuse_a_write_without_effect_and_still_read_and_delete(self):
        with harness.Clients("full") as cluster, contextlib.ExitStack() as stack:
            addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
            harness.start_genesis(stack, cluster, addresses, "--quota", "4MiB", code="repl:3", decided=True)
            large = bytes(2500 << 10)
            small_tag = put(cluster, "small", "kept")
            large_tag = put(cluster, "large", stdin=large)

            def grow():
                return cluster.areg("put", "small", "--base", small_tag, "--json", stdin=large)

            self.assertIn(b"AREG_EFULL", grow().stdout)
            self.assertEqual(get(cluster, "small"), b"kept")
            harness.must(cluster.areg("del", "large", "--base", large_tag))
            # A host that the delete has not reached learns of it in its next survey, within 30 s.
            harness.wait_until(
                lambda: all(host["status"]["store"]["used_bytes"] < 1 << 20 for host in cluster.status().values()),
                90, "the deleted value's space is free",
            )  # fmt: skip
            harness.must(grow())


class Switch(Case):
    def test_a_switch_under_load_keeps_every_value_and_tag(self):
        for hosts, code, more in ((3, "repl:3", []), (5, "repl:5", ["recode", "rs:5,3"])):
            with self.subTest(code), harness.Cluster(hosts, code, "switch", shards=2) as cluster:
                tags = {key: put(cluster, key, key) for key in ("old/a", "old/b", "old/c")}
                deleted_tag = harness.must(cluster.areg("del", "old/c")).stdout.decode().strip()
                del tags["old/c"]
                load = harness.Load(cluster, KEYS, flags=PATIENT)
                harness.must(cluster.reconfig("apply", "decided", *more))
                load.wait_for_progress()
                load.end()
                self.assertEqual(listed_tags(cluster, "old/"), tags)
                self.assertEqual([get(cluster, key).decode() for key in tags], list(tags))
                self.assertEqual(cluster.areg("get", "old/c").returncode, NOT_FOUND)
                self.race(cluster, "old/a", tags["old/a"])
                put(cluster, "old/c", "again", "--base", deleted_tag)

    def test_a_switch_is_completed_after_its_admin_and_a_host_were_killed(self):
        with harness.Cluster(name="switch-killed") as cluster:
            cluster.bench("--prefix", "cold/", "--keys", 60, "--value", "16KiB", "--mix", "c", "--ops", 1)
            tags = listed_tags(cluster, "cold/")
            load = harness.Load(cluster, KEYS, flags=PATIENT)
            admin = cluster.reconfig_begin("apply", "decided", "recode", "rs:5,2", "--rate", "1 kB/s")
            harness.wait_until(lambda: cluster.shard()["pending"], 20, "a pending configuration")
            admin.kill()
            cluster.kill("s3")
            key = "cold/k7.areg-bench"
            tags[key] = self.race(cluster, key, tags[key])
            load.wait_for_progress()
            cluster.start_hosts("s3")
            harness.must(cluster.reconfig_elsewhere(["s1"], "resume", "--rate", "none"))
            self.assertTrue(cluster.shard()["config"]["decided"])
            load.end()
            self.assertEqual(listed_tags(cluster, "cold/"), tags)

    def test_a_dead_member_blocks_the_switch_unless_the_change_removes_it(self):
        with harness.Cluster(4, "repl:4", "switch-dead") as cluster:
            tag = put(cluster, "k", "v")
            cluster.kill("s4")
            self.assert_fails(cluster.reconfig("apply", "decided", "--force"), UNAVAILABLE, "s4 does not answer")
            harness.must(cluster.reconfig("apply", "decided", "remove", "s4"))
            self.race(cluster, "k", tag)


class Admin(Case):
    def test_a_saved_plan_switches_one_named_pool_for_good(self):
        with harness.Clients("pools") as cluster, contextlib.ExitStack() as stack:
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(4)}
            meta = '{ name = "meta"; prefix = "meta/"; code = "repl:4"; }'
            harness.start_genesis(stack, cluster, addresses, code="repl:4", more_pools=[meta])

            def in_meta(*arguments):
                return cluster.reconfig(*arguments, "--pool", "meta")

            def flags(command, rows):
                document = json.loads(harness.must(cluster.reconfig(command, "--json")).stdout)
                return [row["config"]["decided"] for row in document[rows]]

            self.assert_fails(cluster.reconfig("apply", "decided"), USAGE, "--pool")
            plan = harness.must(in_meta("plan", "decided")).stdout.decode()
            self.assertIn("releases before 0.1.0 get AREG_EUNAVAIL", plan)
            self.assertIn("cannot be undone", plan)
            harness.must(cluster.reconfig("apply", plan.split()[-1]))
            self.assertEqual(flags("status", "shards"), [False, True])
            self.assertEqual(cluster.reconfig("status").stdout.count(b"(decided pool)"), 1)

            self.assert_fails(in_meta("undo", "--force"), REFUSED, "cannot be undone")
            self.assert_fails(in_meta("apply", "decided"), REFUSED, "already decided")
            self.assert_fails(in_meta("apply", "recode", "ldr:1,3", "--force"), REFUSED, "needs a repl, rs or ec code")
            harness.must(in_meta("apply", "recode", "rs:4,2"))
            harness.must(in_meta("undo"))
            self.assertEqual(flags("history", "configs"), [False, False, True, True, True])

    def test_a_pool_that_cannot_be_decided_is_refused_before_any_host_starts(self):
        with harness.Workspace("refused") as workspace:
            up = [harness.program("areg-lab"), "up", "--dir", workspace.dir / "lab", "--decided", "--code", "ldr:3,3"]
            self.assert_fails(harness.run(up), USAGE, "needs a repl, rs or ec code")
            genesis = workspace.dir / "genesis.conf"
            addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(6)}
            check = [harness.program("aregd"), "--check", "--genesis", genesis, "--id", "s1", "--data", workspace.dir]
            harness.write_genesis(genesis, addresses, "ldr:3,3", decided=True)
            self.assert_fails(harness.run(check), USAGE, "needs a repl, rs or ec code")
            harness.write_genesis(genesis, addresses, "repl:6", decided=True)
            self.assertIn(b"repl:6, decided,", harness.must(harness.run(check)).stdout)
            genesis.write_text(genesis.read_text().replace("true", '"yes"'))
            self.assert_fails(harness.run(check), USAGE, '"decided" must be true or false')


if __name__ == "__main__":
    harness.main()
