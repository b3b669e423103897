"""Clients of pools that are reached by name: old handles, limited keys, encrypted values, export and import."""

import asyncio
import json
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

import harness
from harness import must
from library import areg

Result = subprocess.CompletedProcess[bytes]


def creation(name: str) -> list[str]:
    return ["pool", "create", name, "--code", "repl:3", "--shards", "4", "--decided"]


class PoolTest(unittest.TestCase):
    def start(self, name: str, *pools: str, secure: bool = harness.IS_SECURE) -> Any:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name=name, secure=secure, sync="none"))
        for pool in pools:
            must(cluster.reconfig(*creation(pool)))
        return cluster

    def client(self, cluster: Any, pool: str | None, **options: Any) -> Any:
        return self.enterContext(areg.Client(cluster.seeds, pool=pool, timeout=30, **options))

    def assert_refused(self, result: Result, code: int, text: str) -> None:
        self.assertEqual(result.returncode, code, result.stderr)
        self.assertIn(text, result.stderr.decode())


class Names(PoolTest):
    def test_twenty_creations_give_one_pool_and_its_old_handles_never_succeed(self) -> None:
        cluster = self.start("pool-names")
        self.assert_refused(cluster.areg("get", "k", "--pool", "videos"), 2, "there is no pool videos")
        children = [cluster.reconfig_begin(*creation("videos")) for _ in range(20)]
        results = [harness.finish(child, 120) for child in children]
        self.assertEqual(sorted(result.returncode for result in results), [0] + [5] * 19, results)

        for host in cluster.ids:
            with areg.Client(cluster.where(host), pool="videos", timeout=30) as client:
                client.increment("count")
        old, idle = self.client(cluster, "videos"), self.client(cluster, "videos")
        self.assertEqual((old.increment("count"), list(idle)), (4, [b"count"]))
        self.assertEqual(list(self.client(cluster, None)), [])

        def assert_deleted(client: Any) -> None:
            calls: list[Callable[[], object]] = [
                client.list_keys,
                lambda: client.put("k", b"old"),
                lambda: client.get("count"),
                lambda: client.lock("lock").acquire(),
                lambda: client.log("log").append(b"old"),
                lambda: client.export_to(cluster.dir / "old.areg"),
            ]
            for call in calls:
                self.assertRaisesRegex(areg.InvalidArgument, "was deleted", call)

        must(cluster.reconfig("pool", "delete", "videos", "--yes"))
        assert_deleted(old)
        must(cluster.reconfig(*creation("videos")))
        assert_deleted(old)
        assert_deleted(idle)
        self.assertEqual(list(self.client(cluster, "videos")), [])

    def test_every_way_to_name_a_pool_leads_to_its_keys_and_its_encryption(self) -> None:
        cluster = self.start("pool-ways", "a", "b", secure=False)
        settings, ring = cluster.dir / "a.conf", cluster.dir / "app.values"
        settings.write_text('pool = "a";')
        must(cluster.areg("put", "k", "in a", "--config", settings))
        command = ["env", "AREG_POOL=b", cluster.program("areg")]
        must(harness.run([*command, "put", "k", "in b"], cluster.seeds))
        must(harness.run([*command, "put", "k", "in default", "--pool", ""], cluster.seeds))
        self.assertEqual(must(harness.run([*command, "get", "k", "--config", settings], cluster.seeds)).stdout, b"in a")
        settings.write_text('pool = "";')
        result = must(harness.run([*command, "get", "k", "--config", settings], cluster.seeds))
        self.assertEqual(result.stdout, b"in default")

        async def get(pool: str) -> Any:
            async with areg.AsyncClient(cluster.seeds, pool=pool, timeout=30) as client:
                return await client.get("k")

        for pool in ("a", "b", "default"):
            self.assertEqual(asyncio.run(get(pool)), f"in {pool}".encode())
        self.assertEqual(cluster.bench("--pool", "b", "--keys", 1, "--ops", 1)["pool"], "b")
        self.assertEqual(len(self.client(cluster, "b").list_keys()), 2)
        self.assert_refused(cluster.areg("ls", "--pool", "a b"), 2, "the name of a pool")

        # The first put is encrypted before the client can tell whether its pool is one of the cluster file.
        must(harness.run([cluster.program("areg-reconfig"), "keygen", "--values", ring]))
        for written, read in (("default", None), ("a", "a")):
            self.client(cluster, written, values=ring).put("secret", b"plain text")
            self.assertEqual(self.client(cluster, read, values=ring)["secret"], b"plain text")
        switching = self.client(cluster, "b", values=ring)
        for name in (b"a", b"default", None):
            self.assertEqual(areg._library.lib.areg_use_pool(switching._handle.at, name), 0)
            self.assertEqual((switching["secret"], list(switching)), (b"plain text", [b"k", b"secret"]))
        self.client(cluster, "b").put("secret", self.client(cluster, "a")["secret"])
        self.assertRaises(areg.Corrupt, self.client(cluster, "b", values=ring).get, "secret")
        copy = self.client(cluster, "a").export_to(cluster.dir / "a.areg")
        self.assertEqual((copy.value_count, copy.pool), (2, "a"))
        self.assert_refused(cluster.areg("import", cluster.dir / "a.areg", "--pool", "b"), 2, "encrypted values")

    def test_a_shard_that_has_left_all_its_first_hosts_is_found(self) -> None:
        cluster = self.start("pool-moved")
        must(cluster.areg("put", "k", "v"))
        must(cluster.reconfig("host", "add", *cluster.add_hosts("s4", "s5", "s6", "s7")))
        must(cluster.reconfig("pool", "set", "default", "--on", "s4,s5,s6"))
        cluster.stop("s1", "s2", "s3")
        cluster.seeds = cluster.where("s7")
        self.assertEqual(must(cluster.areg("get", "k", "--timeout", "30s")).stdout, b"v")


class Keys(PoolTest):
    def test_a_key_reaches_only_its_pools(self) -> None:
        cluster = self.start("pool-keys", "a", "b", secure=True)

        def allow(name: str, *flags: str, file: str = "") -> Any:
            harness.keygen(cluster.dir, file or name)
            must(cluster.reconfig("allow", "add", name, harness.public_key(cluster.dir, file or name), *flags))
            return cluster.with_key(file or name)

        allow("pooled", "--role", "write", "--pool", "a")
        rotated = allow("pooled", "--prefix", "app/", file="rotated")
        prefixed = allow("prefixed", "--role", "write", "--prefix", "app/")
        must(rotated.areg("put", "app/k", "v", "--pool", "a"))
        must(prefixed.areg("put", "app/k", "v"))
        for who, key, pool in ((rotated, "k", "a"), (rotated, "app/k", "b"), (rotated, "app/k", ""),
                               (prefixed, "app/k", "a")):  # fmt: skip
            self.assert_refused(who.areg("get", key, "--pool", pool), 7, "limited to other prefixes or pools")
        self.assert_refused(rotated.areg("get", "app/k", "--pool", "b"), 7, "get in the pool b")
        self.assert_refused(rotated.areg("get", "app/k", "--pool", "c"), 2, "there is no pool c")
        self.assert_refused(prefixed.areg("export", "app/", "-o", cluster.dir / "app.areg"), 0, "pool a is left out")

        exported = cluster.dir / "exported.conf"
        exported.write_bytes(must(cluster.reconfig("allow", "list", "--export")).stdout)
        peers = json.loads(must(cluster.reconfig("allow", "list", "--file", exported, "--json")).stdout)["peers"]
        limits = sorted((peer["pools"], peer["prefixes"]) for peer in peers if peer["name"] == "pooled")
        self.assertEqual(limits, [(["a"], []), (["a"], ["app/"])])


class Backup(PoolTest):
    def test_a_chain_of_exports_does_not_bring_back_the_values_of_a_deleted_pool(self) -> None:
        source, target = self.start("pool-source", "v", "w"), self.start("pool-target", "v", "w")
        full, gone, quiet, again = (source.dir / name for name in ("full", "gone", "quiet", "again"))
        old = self.client(source, "v")
        for i in range(5):
            old.put(f"k{i}", b"old")
        old.log("log").extend([bytes([i]) * 100_000 for i in range(3)])
        self.client(source, "w").put("k", b"stays")
        must(source.areg("export", "-o", full))
        must(source.reconfig("pool", "delete", "v", "--yes"))
        for words, count in (["-o", quiet, "--pool", "w"], 0), (["-o", gone], 6):
            report = json.loads(must(source.areg("export", "--since", full, "--json", *words)).stdout)
            self.assertEqual(report["deleted"], count)
        must(source.reconfig(*creation("v")))
        self.client(source, "v").put("new", b"new")
        must(source.areg("export", "--since", gone, "-o", again))
        for file in full, gone, again:
            must(target.areg("import", file))
        self.assertEqual([list(self.client(target, pool)) for pool in "vw"], [[b"new"], [b"k"]])

        must(target.areg("import", full, "--pool", "w"))
        must(target.areg("import", full, "--pool", "default"))
        must(target.reconfig("pool", "delete", "v", "--yes"))
        must(target.areg("import", gone))
        must(target.reconfig(*creation("v")))
        must(target.areg("import", again))
        self.assertEqual(list(self.client(target, "v")), [b"new"])

    def test_a_chain_of_exports_cannot_leave_out_a_pool_and_so_miss_its_deletion(self) -> None:
        source, target = self.start("pool-source", "a", "b", secure=True), self.start("pool-target")
        full, middle, last = (source.dir / name for name in ("full", "middle", "last"))
        harness.keygen(source.dir, "limited")
        key = harness.public_key(source.dir, "limited")
        must(source.reconfig("allow", "add", "limited", key, "--role", "read", "--prefix", "app/"))
        limited = source.with_key("limited")
        must(source.areg("put", "app/k", "old", "--pool", "a"))
        must(source.areg("export", "app/", "-o", full))

        # The key of `limited` may read no pool by name, and `target` has no map of pools.
        for who, advice in (limited, "use a key that may read the pool, or"), (target, "has no such pool, so"):
            with self.subTest(advice):
                refusal = who.areg("export", "app/", "--since", full, "-o", middle)
                self.assert_refused(refusal, 2, f"{advice} make a full export")
                self.assertFalse(middle.exists())
        must(limited.areg("export", "app/", "-o", middle))
        self.assert_refused(limited.areg("export", "app/", "--since", middle, "-o", last), 0, "pool a is left out")

        must(source.areg("export", "app/", "--since", full, "-o", middle, "--pool", "b"))
        must(source.reconfig("pool", "delete", "a", "--yes"))
        self.assert_refused(source.areg("export", "app/", "--since", middle, "-o", last), 2, "give the same pool")
        must(source.areg("export", "app/", "--since", full, "-o", last))
        for pool in "ab":
            must(target.reconfig(*creation(pool)))
        for file in full, last:
            must(target.areg("import", file))
        self.assertEqual(list(self.client(target, "a")), [])

    def test_an_export_has_all_pools_and_an_import_names_those_that_are_missing(self) -> None:
        source, target = self.start("pool-source", "b", "a"), self.start("pool-target")
        full, more = source.dir / "full.areg", source.dir / "more.areg"
        clients = {pool: self.client(source, pool) for pool in ("default", "a", "b")}
        for pool, client in clients.items():
            client.put("k", pool.encode())
            client.put("same", pool.encode())
        records = [bytes([i]) * 100_000 for i in range(3)]
        clients["b"].log("log").extend(records)
        must(source.areg("export", "-o", full))
        self.assertIn(b"the cluster file, and a b\n", must(source.areg("import", "--check", full)).stdout)
        clients["a"].delete("k")
        clients["b"].put("new", b"new")
        report = json.loads(must(source.areg("export", "--since", full, "-o", more, "--json")).stdout)
        self.assertEqual((report["values"], report["deleted"]), (1, 1))

        refusal = target.areg("import", full)
        self.assert_refused(refusal, 2, "lacks the pools a, b; nothing was written")
        self.assertEqual(must(target.areg("ls")).stdout, b"")
        for line in refusal.stderr.decode().splitlines()[:2]:
            must(target.reconfig(*line.split("run: areg-reconfig ")[1].split()))
        must(target.areg("import", full, "--pool", "a"))
        self.assertEqual([len(self.client(target, pool).list_keys()) for pool in clients], [0, 2, 0])
        must(target.areg("import", full, "--pool", "default"))
        self.assert_refused(target.areg("import", more), 5, "none was imported in the pool b")
        must(target.areg("import", full))
        must(target.areg("import", more, "--pool", "b"))
        must(target.areg("import", more))
        for pool, client in clients.items():
            copy = self.client(target, pool)
            self.assertEqual({key: copy[key] for key in copy}, {key: client[key] for key in client})
        self.assertEqual([record.data for record in self.client(target, "b").log("log")], records)

        must(source.reconfig("pool", "delete", "a", "--yes"))
        self.assert_refused(source.areg("export", "-o", more), 0, "is kept as")
        self.assert_refused(source.areg("export", "--pool", "b", "-o", more), 0, "only the pool b")
        self.assert_refused(source.areg("export", "--since", more, "-o", full), 2, "give the same pool")
        must(source.areg("export", "--pool", "default", "-o", full))
        must(target.areg("import", full, "--pool", "b"))
        self.assertEqual(self.client(target, "b")["k"], b"default")

    def test_only_force_merges_the_pools_of_the_cluster_file(self) -> None:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="pool-merge", pools=True, sync="none"))
        file = cluster.dir / "old.areg"
        for key in ("k", "meta/k"):
            must(cluster.areg("put", key, "v"))
        must(cluster.areg("export", "-o", file))
        must(cluster.reconfig(*creation("p")))
        self.assert_refused(cluster.areg("import", file, "--pool", "p"), 2, "add --force to merge")
        self.assertEqual(self.client(cluster, "p").list_keys(), [])
        must(cluster.areg("import", file, "--pool", "p", "--force"))
        self.assertEqual(list(self.client(cluster, "p")), [b"k", b"meta/k"])


if __name__ == "__main__":
    harness.main()
