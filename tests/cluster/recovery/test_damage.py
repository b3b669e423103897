"""Hosts notice damage of their files at once, and say what a restore has taken back."""

import os
import pathlib
import shutil
import struct
import unittest
from collections.abc import Callable
from typing import Any

import harness
from harness import Cluster, must, wait_until

VALUE = bytes(range(256)) * 96  # its fragments are too large to be stored in their records
FIRST_SLOT = struct.pack(">I", 1)


def rot(cluster: Cluster, host: str, table_key: bytes) -> None:
    """Flip a bit in the seal of a record of a running host. In LMDB, a key follows its length."""
    pattern = struct.pack("=HH", 0, len(table_key)) + table_key
    cluster.stop(host)  # The checkpoint puts the record into the index.
    cluster.start_hosts(host)
    cluster.pause(host)
    with open(cluster.dir / host / "data.mdb", "r+b", buffering=0) as file:
        image = file.read()
        at = image.index(pattern)
        while at >= 0:
            seal = at + len(pattern)
            os.pwrite(file.fileno(), bytes([image[seal] ^ 1]), seal)
            at = image.find(pattern, seal)
    cluster.resume(host)


def figures(cluster: Cluster, host: str) -> Any:
    return cluster.own_status(host)


def lack_count(cluster: Cluster, host: str, name: str) -> int:
    return int(figures(cluster, host)["repair"]["shards"].get("0", {}).get(name, 0))


def await_exit_code(cluster: Cluster, exit_code: int) -> None:
    wait_until(lambda: cluster.reconfig("status").returncode == exit_code, 20, f"status exits with {exit_code}")


def await_log(cluster: Cluster, host: str, words: str) -> None:
    wait_until(lambda: words in cluster.log(host), 10, f"{host} logs: {words}")


def put_everywhere(cluster: Cluster, *keys: str) -> None:
    for key in keys:
        must(cluster.areg("put", key, "-", stdin=key.encode() + VALUE))
    must(cluster.reconfig("repair"))


def accept(cluster: Cluster, host: str) -> str:
    return str(must(harness.run([harness.program("aregd"), "--accept-data", str(cluster.dir / host)])).stdout.decode())


class FragmentFile(unittest.TestCase):
    def test_a_file_that_does_not_match_the_index_is_rebuilt_before_the_cluster_is_healthy(self) -> None:
        with Cluster(3, "repl:3", name="fragments", sync="none") as cluster:
            put_everywhere(cluster, "a", "b", "c")
            path = cluster.dir / "s1/fragments"
            older = path.read_bytes()
            put_everywhere(cluster, "d")
            damages: list[tuple[Callable[[pathlib.Path], object], int]] = [
                (lambda path: path.write_bytes(older.ljust(path.stat().st_size)), 1),
                (lambda path: os.truncate(path, path.stat().st_size - len(VALUE)), 1),
                (pathlib.Path.unlink, 4),
                (lambda path: None, 0),
            ]
            for damage, bad_count in damages:
                cluster.stop("s1")
                damage(path)
                cluster.start_hosts("s1")
                await_exit_code(cluster, 0)
                self.assertEqual(figures(cluster, "s1")["repair"]["fragments"], bad_count)
            self.assertEqual(cluster.log("s1").count("fragments is missing, cut off, replaced or damaged"), 3)


class RottenRecords(unittest.TestCase):
    def test_the_first_request_reports_a_corrupt_register_and_a_rebuild_mends_it(self) -> None:
        with Cluster(3, "repl:3", name="register", sync="none") as cluster:
            put_everywhere(cluster, "key")
            rot(cluster, "s1", FIRST_SLOT + b"key")

            def is_met() -> bool:
                """A put needs only two hosts, and may end before it has connected to s1."""
                must(cluster.areg("put", "key", "anew"))
                return 'the record of register "key" in shard 0 is corrupt' in cluster.log("s1")

            wait_until(is_met, 10, "s1 logs the corrupt record")
            wait_until(lambda: lack_count(cluster, "s1", "bad_records") == 1, 10, "s1 counts the record")
            self.assertEqual(cluster.reconfig("status").returncode, 11)
            must(cluster.reconfig("apply", "replace", "s1", "s1"))
            await_exit_code(cluster, 0)
            wait_until(lambda: figures(cluster, "s1")["store"]["register_count"] == 1, 10, "the record is deleted")
            must(cluster.reconfig("scrub", "s1"))

    def test_registers_without_an_intact_record_are_lost_until_deleted_also_during_a_change(self) -> None:
        with Cluster(3, "repl:3", name="records", sync="none") as cluster:
            put_everywhere(cluster, "key")
            for host in cluster.ids:
                rot(cluster, host, FIRST_SLOT + b"key")
            self.assertIn(b'lost: "key"', cluster.reconfig("scrub").stdout)
            self.assertEqual([lack_count(cluster, host, "lost") for host in cluster.ids], [1, 1, 1])

            # The change must be decided within the timeout, and stay pending.
            self.assertNotEqual(cluster.reconfig("apply", "delta", 4, "--timeout", "3s").returncode, 0)

            def is_put_everywhere() -> bool:
                """A host that joins the pending configuration after a write is not repaired until the change ends."""
                must(cluster.areg("put", "later", "value"))
                return all(figures(cluster, host)["store"]["register_count"] == 2 for host in cluster.ids)

            wait_until(is_put_everywhere, 10, "all hosts store it")
            for host in cluster.ids:
                rot(cluster, host, struct.pack(">I", 2) + b"later")
            cluster.stop("s1")
            cluster.start_hosts("s1")
            wait_until(lambda: lack_count(cluster, "s1", "lost") == 2, 10, "s1 counts both registers")
            for key in "key", "later":
                must(cluster.areg("del", key))
            wait_until(lambda: lack_count(cluster, "s1", "lost") == 0, 10, "s1 counts none")
            must(cluster.reconfig("resume"))
            await_exit_code(cluster, 0)

    def test_a_rotten_record_of_a_configuration_fences_its_host_at_the_first_request(self) -> None:
        with Cluster(3, "repl:3", name="final", sync="none") as cluster:
            must(cluster.reconfig("apply", "replace", "s1", "s1"))
            rot(cluster, "s2", b"\2final.0")
            change = cluster.reconfig_begin("apply", "replace", "s1", "s1")
            await_log(cluster, "s2", "a record of the host or of a configuration is corrupt")
            change.kill()
            await_exit_code(cluster, 11)

    def test_a_host_with_a_rotten_descriptor_stops_and_is_fenced_at_its_next_start(self) -> None:
        with Cluster(1, "repl:1", name="stops", sync="none") as cluster:
            must(cluster.reconfig("scrub"))
            rot(cluster, "s1", b"\4" + FIRST_SLOT)  # the descriptor
            cluster.stop()
            cluster.start_hosts("s1")
            await_log(cluster, "s1", "this host is fenced")


class Restores(unittest.TestCase):
    def test_a_damaged_log_is_given_up_only_after_the_admin_has_moved_it_away(self) -> None:
        with Cluster(1, "repl:1", name="log", sync="none") as cluster:
            put_everywhere(cluster, "key")
            cluster.stop()
            (cluster.dir / "s1/wal.0").unlink()
            cluster.start_hosts()
            self.assertIn(b"next: the old copies on s1 may have the missing data", cluster.reconfig("status").stdout)
            cluster.stop()
            refusal = harness.run([harness.program("aregd"), "--accept-data", str(cluster.dir / "s1")])
            self.assertIn(b"wal.0 is missing. Nothing was accepted: rebuild the host. Or", refusal.stderr)
            (cluster.dir / "s1/wal.1").unlink()
            self.assertIn("warning: wal.0 and wal.1 are missing", accept(cluster, "s1"))
            cluster.start_hosts()
            self.assertEqual(must(cluster.areg("get", "key")).stdout, b"key" + VALUE)

    def test_copies_of_different_ages_show_their_lost_registers_without_a_repair(self) -> None:
        with Cluster(5, "rs:5,3", name="rolling", sync="none") as cluster:
            for host in cluster.ids:
                put_everywhere(cluster, "key")
                wait_until(lambda: figures(cluster, host)["store"]["entry_count"] == 1, 10, "the old value is gone")
                cluster.stop(host)
                shutil.copytree(cluster.dir / host, cluster.dir / f"{host}.copy")
                cluster.start_hosts(host)
            cluster.stop()
            for host in cluster.ids:
                shutil.rmtree(cluster.dir / host)
                (cluster.dir / f"{host}.copy").rename(cluster.dir / host)
                accept(cluster, host)
            cluster.start_hosts()
            for host in cluster.ids:
                wait_until(lambda: lack_count(cluster, host, "lost") == 1, 20, f"{host} counts the register as lost")
            self.assertIn(b'lost: "key"', cluster.reconfig("status").stdout)

    def test_only_what_a_directory_has_is_warned_of_and_a_shard_is_restored_until_it_changes(self) -> None:
        with Cluster(1, "repl:1", name="plain", secure=False, shards=2) as cluster:
            self.assertFalse(figures(cluster, "s1")["restored"])
            cluster.stop()
            text = accept(cluster, "s1")
            for words in "writes and deletes", "shards 0 to 1: c0\n", "areg-reconfig rescue --force":
                self.assertIn(words, text)
            self.assertNotRegex(text, "token|allow-list")
            cluster.start_hosts()
            self.assertEqual(figures(cluster, "s1")["restored_shards"], [0, 1])
            must(cluster.reconfig("apply", "replace", "s1", "s1", "--force"))
            self.assertFalse(figures(cluster, "s1")["restored"])
        with Cluster(1, "repl:1", name="decided", secure=True, decided=True) as cluster:
            cluster.stop()
            self.assertRegex(accept(cluster, "s1"), "(?s)tokens of locks.*later positions.*keys that were removed")


if __name__ == "__main__":
    harness.main()
