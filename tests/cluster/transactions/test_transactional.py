"""Transactional pools on real hosts: the live switch, and the space that deleted keys give back."""

import contextlib
import itertools
import json
import re
import shutil
import time
import unittest
from typing import Any

import harness
from harness import IS_SLOW, Newcomer, must
from library import areg

ERROR, USAGE, NOT_FOUND, REFUSED = 1, 2, 3, 9
SWITCH = "areg-reconfig pool set default --transactional"
BATCH_COUNT = 100
TOMBSTONE_BYTES = 300
QUOTA_BYTES = 8 << 20 if IS_SLOW else 1 << 19


def status(cluster: Any) -> Any:
    return json.loads(cluster.reconfig("status", "--json").stdout)


def pool_of(cluster: Any, name: str = "default") -> Any:
    return next(pool for pool in status(cluster)["pools"] if pool["name"] == name)


def stores(cluster: Any) -> list[Any]:
    return [row["status"]["store"] for row in cluster.status().values()]


def come_and_go(client: Any, batch: int) -> None:
    """Create a batch of new keys, and delete those that were stored. Raises the error of a put."""
    keys = [f"cart/{batch:016}/{number:016}" for number in range(BATCH_COUNT)]
    errors = []
    deletes = []
    for key, put in [(key, client.begin_put(key, b"v" * 100)) for key in keys]:
        try:
            put.result()
            deletes.append(client.begin_delete(key))
        except areg.Error as error:
            errors.append(error)
    for delete in deletes:
        delete.result()
    if errors:
        raise errors[0]


class Case(unittest.TestCase):
    def start(self, name: str, **options: Any) -> Any:
        return self.enterContext(harness.Cluster(3, "repl:3", name, sync="none", **options))

    def start_small(self, name: str, quota_bytes: int, **options: Any) -> Any:
        cluster = self.enterContext(harness.Clients(name))
        stack = self.enterContext(contextlib.ExitStack())
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
        flags = ["--quota", str(quota_bytes), "--sync", "none"]
        cluster.daemons = harness.start_genesis(stack, cluster, addresses, *flags, code="repl:3", **options)
        return cluster

    def client(self, cluster: Any, **options: Any) -> Any:
        return self.enterContext(areg.Client(cluster.seeds, timeout=30, **options))

    def assert_fails(self, result: Any, exit_code: int, text: str) -> None:
        self.assertEqual(result.returncode, exit_code, result)
        self.assertIn(text, result.stderr.decode())

    def await_tombstones(self, cluster: Any, count: int, pool: str = "default") -> None:
        harness.wait_until(lambda: pool_of(cluster, pool)["tombstones"] == count, 30, f"{count} tombstones")


class Switch(Case):
    def test_plain_and_decided_pools_switch_under_load_and_stay_linearizable(self) -> None:
        for is_decided in (False, True):
            with self.subTest(decided=is_decided), harness.Cluster(name="switch", decided=is_decided) as cluster:
                load = harness.Load(cluster, ["--keys", 8, "--value", "100..16KiB"], flags=["--timeout", 30000])
                load.wait_for_progress()
                self.assertIn(b"cannot be undone", must(cluster.reconfig("plan", *SWITCH.split()[1:])).stdout)
                must(cluster.reconfig(*SWITCH.split()[1:]))
                load.wait_for_progress()
                load.end()
                self.assertIn(b"already", must(cluster.reconfig(*SWITCH.split()[1:])).stderr)
                self.assert_fails(cluster.reconfig("undo"), REFUSED, "transactional pool cannot be undone")
                self.assertTrue(pool_of(cluster)["transactional"])
                self.assertIsNone(status(cluster)["map"])

    def test_a_code_without_compare_and_set_is_changed_in_the_same_step(self) -> None:
        cluster = self.enterContext(harness.Cluster(4, "ldr:3,1", "switch-ldr", sync="none"))
        must(cluster.areg("put", "kept", "value"))
        self.assert_fails(cluster.reconfig("pool", "compact", "default"), REFUSED, SWITCH + " --code repl:4")
        self.assert_fails(cluster.reconfig(*SWITCH.split()[1:]), REFUSED, "needs a repl, rs or ec code")
        must(cluster.reconfig(*SWITCH.split()[1:], "--code", "repl:4"))
        self.assertIn(b"repl:4, transactional", must(cluster.reconfig("status")).stdout)
        self.assertEqual(must(cluster.areg("get", "kept")).stdout, b"value")

    def test_the_command_that_a_refusal_names_works_with_each_code_and_with_a_map(self) -> None:
        source = self.enterContext(harness.Cluster(1, "repl:1", "advice", sync="none", transactional=True))
        must(source.areg("queue", "push", "jobs", "first"))
        must(source.areg("export", "-o", source.dir / "export"))
        for code, change, refused in (
            ("rs:4,2", [], ["put", "key", "value", "--if-absent"]),
            ("ldr:3,1", [], ["lease", "run", "key", "value", "--", "true"]),
            ("repl:4", ["apply", "recode", "grid:2x2"], ["import", source.dir / "export"]),
            ("repl:4", ["pool", "set", "default", "--code", "grid:2x2"], ["log", "append", "key", "value"]),
        ):
            with self.subTest(refused), harness.Cluster(4, code, "advice", sync="none") as cluster:
                if change:
                    must(cluster.reconfig(*change))
                advice = cluster.areg(*refused).stderr.decode().partition("run: areg-reconfig ")[2]
                must(cluster.reconfig(*re.split("[;\n]", advice)[0].split()))
                self.assertNotIn(b"transactional", must(cluster.areg(*refused)).stderr)

    def test_a_new_pool_is_transactional_and_an_import_asks_for_that_kind(self) -> None:
        cluster = self.start("create")
        create = ["pool", "create", "orders", "--shards", 2, "--code"]
        self.assert_fails(cluster.reconfig(*create, "ldr:3,3"), USAGE, "add --plain")
        self.assert_fails(cluster.reconfig(*create, "repl:3", "--plain", "--transactional"), USAGE, "one kind")
        self.assert_fails(cluster.reconfig("pool", "compact", "orders"), NOT_FOUND, "there is no pool orders")
        must(cluster.reconfig(*create, "repl:3"))
        self.assertRegex(must(cluster.reconfig("pool", "list")).stdout, rb"orders +repl:3 +transactional")
        with areg.Client(cluster.seeds, pool="orders", timeout=30) as client:
            come_and_go(client, 0)
        self.await_tombstones(cluster, BATCH_COUNT, "orders")
        self.assertEqual(pool_of(cluster)["tombstones"], 0)
        for _ in range(2):  # The first may come before the hosts have stored that the deletes are complete.
            must(cluster.reconfig("pool", "compact", "orders"))
        self.await_tombstones(cluster, 0, "orders")
        must(cluster.areg("export", "-o", cluster.dir / "export"))
        must(cluster.reconfig("pool", "delete", "orders", "--yes"))
        self.assert_fails(cluster.areg("import", cluster.dir / "export"), USAGE, "--shards 2 --transactional")


class Tombstones(Case):
    def test_a_full_plain_pool_gets_its_space_back_by_the_command_that_status_names(self) -> None:
        for has_map in (False, True):
            with self.subTest(has_map=has_map):
                cluster = self.start_small("full-plain", 1 << 19)
                if has_map:
                    must(cluster.reconfig("pool", "create", "other", "--code", "repl:3", "--shards", 1))
                client = self.client(cluster)
                client["kept"] = b"value"
                with self.assertRaisesRegex(areg.Error, "is full"):
                    for batch in range(1000):
                        come_and_go(client, batch)
                text = cluster.reconfig("status").stdout.decode()
                self.assertIn(SWITCH, text)
                self.assertNotIn("delete values", text)
                self.assertGreater(stores(cluster)[0]["kept_tombstone_count"], 1000)
                self.assert_fails(cluster.reconfig("pool", "compact", "default"), REFUSED, SWITCH)
                must(cluster.reconfig(*SWITCH.split()[1:]))
                harness.wait_until(lambda: all(store["used_bytes"] < 1 << 18 for store in stores(cluster)), 30, "space")
                come_and_go(client, 1000)
                self.assertEqual(client["kept"], b"value")

    def test_a_put_does_not_wait_for_the_tombstones_of_a_plain_pool(self) -> None:
        cluster = self.start_small("kept", 1 << 18)
        must(cluster.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 1))
        client = self.client(cluster)
        with self.assertRaisesRegex(areg.Error, "full"):
            for batch in range(1000):
                come_and_go(client, batch)
        self.assert_fails(cluster.areg("put", "--pool", "orders", "large", "x" * 100_000), ERROR, "is full")

    def churn(self, cluster: Any, seconds: float, **options: Any) -> None:
        """At full speed. It leaves two quotas of tombstones; with AREG_TEST_SLOW ten, and takes at least `seconds`."""
        client = self.client(cluster, **options)
        batch_count = (10 if IS_SLOW else 2) * QUOTA_BYTES // TOMBSTONE_BYTES // BATCH_COUNT
        end = time.monotonic() + (seconds if IS_SLOW else 0)
        tokens: list[int] = []
        while len(tokens) < batch_count or time.monotonic() < end:
            come_and_go(client, len(tokens))
            with client.lock("lock") as lock:
                tokens.append(lock.token)
        self.assertTrue(all(earlier < later for earlier, later in itertools.pairwise(tokens)))
        if IS_SLOW:
            print(f"{len(tokens) * BATCH_COUNT} keys came and went under a quota of {QUOTA_BYTES} bytes")

    def test_keys_come_and_go_under_a_small_quota_and_tokens_rise(self) -> None:
        cluster = self.start_small("churn", QUOTA_BYTES, transactional=True)
        self.churn(cluster, harness.load_seconds(60))
        self.assertGreater(cluster.shard()["config"]["index"], 0)

    def test_keys_come_and_go_in_a_pool_of_many_shards(self) -> None:
        cluster = self.start_small("churn-shards", QUOTA_BYTES)
        must(cluster.reconfig("pool", "create", "carts", "--code", "repl:3", "--shards", 64 if IS_SLOW else 8))
        self.churn(cluster, 0, pool="carts")

    def test_a_dead_member_is_named_and_can_be_replaced_despite_the_tombstones(self) -> None:
        cluster = self.start_small("member-down", 1 << 19, transactional=True)
        client = self.client(cluster)
        harness.wait_until(lambda: b"3 of 3 members up" in cluster.reconfig("status").stdout, 30, "all members")
        cluster.daemons["s1"].kill()
        for batch in range(15):
            come_and_go(client, batch)
        self.assertIn(b"cannot drop them while s1 does not serve", cluster.reconfig("status").stdout)
        if IS_SLOW:  # Hosts let puts wait for 8 s first.
            with self.assertRaisesRegex(areg.Error, "is full"):
                for batch in range(15, 1000):
                    come_and_go(client, batch)
        cluster.ids = ["s2", "s3"]
        successor = self.enterContext(Newcomer(cluster, "s4", "--quota", str(1 << 18)))
        must(cluster.reconfig("apply", "replace", "s1", successor.word))
        come_and_go(client, 1000)

    def test_hosts_drop_a_pile_without_rebuilding_a_member_and_undo_passes_over_that(self) -> None:
        cluster = self.start("pile", transactional=True)
        must(cluster.reconfig("apply", "delta", 3))
        client = self.client(cluster)
        for batch in range(99):
            come_and_go(client, batch)
        cluster.kill("s3")
        shutil.move(cluster.dir / "s3", cluster.dir / "disk")
        cluster.start_hosts("s3")
        come_and_go(client, 99)
        harness.wait_until(lambda: "s3 has lost its data; see" in cluster.log("s1"), 30, "the refusal")
        self.assertEqual(cluster.shard()["config"]["index"], 1)
        cluster.kill("s3")
        shutil.rmtree(cluster.dir / "s3")
        shutil.move(cluster.dir / "disk", cluster.dir / "s3")
        cluster.start_hosts("s3")
        harness.wait_until(lambda: cluster.shard()["config"]["index"] == 2, 30, "the compaction")
        harness.wait_until(lambda: pool_of(cluster)["tombstones"] <= BATCH_COUNT, 30, "the tombstones are gone")
        must(cluster.reconfig("undo"))
        self.assertEqual(cluster.shard()["config"]["delta"], 8)


if __name__ == "__main__":
    harness.main()
