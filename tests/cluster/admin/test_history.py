"""The history that hosts keep for all admins."""

import contextlib
import json
import shutil
import subprocess
import unittest

import harness

NOT_FOUND, DENIED = 3, 7
OLD, NEW = ("s1", "s2", "s3"), ("s4", "s5", "s6")


def stranger(cluster: harness.Clients, *words: object) -> "subprocess.CompletedProcess[bytes]":
    """Run areg-reconfig as an admin whose machine has no records."""
    shutil.rmtree(cluster.dir / "plans", ignore_errors=True)
    result: subprocess.CompletedProcess[bytes] = cluster.reconfig(*words)
    return result


def reasons(cluster: harness.Clients) -> list[str]:
    """The notes of all changes of the last shard, as a stranger sees them."""
    rows = json.loads(harness.must(stranger(cluster, "history", "--json")).stdout)["configs"]
    assert not any(row["missing_before"] for row in rows), rows
    return [row["config"]["reason"] for row in rows if row["shard"] == rows[-1]["shard"]][1:]


def change(cluster: harness.Clients, reason: str, *words: object) -> None:
    harness.must(stranger(cluster, "apply", *words, "-m", reason))


def replace_all(cluster: harness.Cluster) -> list[str]:
    return [word for old, new in zip(OLD, cluster.add_hosts(*NEW)) for word in ("replace", old, new)]


class History(unittest.TestCase):
    def test_it_survives_a_restart_a_rebuilt_host_and_the_replacement_of_all_hosts(self) -> None:
        with harness.Cluster(3, "repl:3", name="history", shards=2, sync="none") as cluster:
            change(cluster, "one", "delta", 1)
            change(cluster, "two", "delta", 2)
            cluster.stop()
            shutil.rmtree(cluster.dir / "s3")
            cluster.start_hosts()
            change(cluster, "rebuilt", "replace", "s3", "s3")
            change(cluster, "moved", *replace_all(cluster))
            cluster.kill(*OLD)
            cluster.seeds = cluster.where(*NEW)
            change(cluster, "five", "delta", 5)
            harness.must(stranger(cluster, "undo"))
            config = json.loads(cluster.reconfig("history", "--json").stdout)["configs"][-1]["config"]
            self.assertEqual(config["delta"], 2)
            cluster.kill("s4")
            self.assertEqual(reasons(cluster), ["one", "two", "rebuilt", "moved", "five", "undo"])

    def test_it_lists_the_configuration_of_a_created_pool_that_never_changed(self) -> None:
        with harness.Cluster(3, "repl:3", name="history", sync="none") as cluster:
            harness.must(cluster.reconfig("pool", "create", "new", "--code", "repl:3", "--shards", 1))
            listed = harness.must(stranger(cluster, "history", "-v")).stdout.decode()
            self.assertRegex(listed, r"pool new, shard \d+\n  current .* c0 repl:3 ")

    def test_it_survives_an_apply_that_is_killed_while_it_replaces_all_hosts(self) -> None:
        with harness.Cluster(3, "repl:3", name="history", sync="none") as cluster:
            change(cluster, "one", "delta", 1)
            change(cluster, "two", "delta", 2)
            for key in range(40):  # a few would be moved at once, whatever the rate
                harness.must(cluster.areg("put", key, "-", stdin=bytes(100_000)))
            apply = cluster.reconfig_begin("apply", *replace_all(cluster), "-m", "moved", "--rate", "1 kB/s")
            harness.wait_until(lambda: cluster.shard()["pending"] is not None, 20, "the change is decided")
            apply.kill()
            harness.must(stranger(cluster, "resume", "--rate", "none"))
            cluster.kill(*OLD)
            cluster.seeds = cluster.where(*NEW)
            self.assertEqual(reasons(cluster), ["one", "two", "moved"])

    def test_a_gap_is_shown_until_an_admin_with_records_makes_a_change(self) -> None:
        with harness.Clients("history") as cluster, contextlib.ExitStack() as stack:
            addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in OLD}
            # A full host keeps no history, like one of an older release.
            settings = cluster.dir / "aregd.conf"
            settings.write_text('storage: { quota = "1 B"; sync = "none"; };')
            hosts = harness.start_genesis(stack, cluster, addresses, "-c", str(settings), code="repl:3")
            for delta, reason in enumerate(("one", "two", "three")):
                harness.must(cluster.reconfig("apply", "delta", delta, "-m", reason, "--force"))
            self.assertEqual(harness.must(cluster.reconfig("history")).stdout.count(b"  over "), 3)
            self.assertIn(b"... not recorded", harness.must(cluster.reconfig_elsewhere(OLD, "history")).stdout)
            rows = json.loads(cluster.reconfig_elsewhere(OLD, "history", "--json").stdout)["configs"]
            self.assertEqual([(row["config"]["index"], row["missing_before"]) for row in rows], [(0, 0), (3, 2)])
            self.assertEqual(cluster.reconfig_elsewhere(OLD, "undo").returncode, NOT_FOUND)
            settings.write_text('storage: { sync = "none"; };')
            for host in hosts.values():
                host.stop()
                host.start()
            harness.must(cluster.reconfig("apply", "delta", 4, "-m", "four"))
            self.assertEqual(reasons(cluster), ["one", "two", "three", "four"])

    def test_a_reader_sees_the_history_and_a_plan_but_is_told_that_it_cannot_apply_it(self) -> None:
        with harness.Cluster(3, "repl:3", name="history", secure=True, sync="none") as cluster:
            change(cluster, "one", "delta", 1)
            change(cluster, "two", "delta", 2)
            harness.must(cluster.reconfig("allow", "add", "eye", harness.keygen(cluster.dir, "eye"), "--role", "read"))
            reader = cluster.with_key("eye")
            self.assertEqual(reasons(reader), ["one", "two"])
            for words in (["delta", 3], ["delta", 2], ["recode", "rs:9,5"]):  # possible, no change, unsafe
                codes = [reader.reconfig(command, *words).returncode for command in ("plan", "apply")]
                self.assertEqual(codes, [DENIED, DENIED], words)
            self.assertNotIn(b"carry it out", reader.reconfig("plan", "delta", 3).stdout)
            plan = json.loads(reader.reconfig("plan", "delta", 3, "--json").stdout)
            self.assertEqual(plan["problems"], ["apply needs an admin's key"])
            harness.must(cluster.reconfig("apply", plan["plan"]))


if __name__ == "__main__":
    harness.main()
