"""Parts of an export: to list and to restore some keys or a bucket, and to save the shards that are left."""

import json
import unittest
from typing import Any

import exports
import harness
import s3_harness
from harness import must
from library import areg

USAGE, NOT_FOUND, UNAVAILABLE, CONFLICT, DENIED, INCOMPLETE = 2, 3, 4, 5, 7, 12
VALUES = {b"ann/a": b"1", b"ann/b": b"22", b"anna": b"333", b"bob/a": b"4444"}
RECORDS = [exports.numbered(number) for number in range(24)]


def listing(*words: object) -> list[Any]:
    """Without a cluster."""
    result = must(harness.run([harness.program("areg"), "import", "--list", "--json", *map(str, words)]))
    return [json.loads(line) for line in result.stdout.splitlines()]


def with_value_keys(cluster: Any) -> Any:
    must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", str(cluster.dir / "app.values")]))
    secret = ' secret = "admin.secret";' if cluster.is_secure else ""
    programs = cluster.with_programs(cluster.bin_dir)
    programs.seeds = str(cluster.dir / "app.conf")
    with open(programs.seeds, "w") as file:
        file.write(f'seeds = ["{cluster.seed("s1")}"]; security = {{ values = "app.values";{secret} }};')
    return programs


class Registers(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(1, "repl:1", "parts", sync="none", transactional=True))
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        self.full, self.next = self.cluster.dir / "full.areg", self.cluster.dir / "next.areg"

    def fill(self, client: Any) -> None:
        exports.put_all(client, VALUES)
        for record in RECORDS:
            client.log("logs/ann").append(record)
        must(self.cluster.areg("export", "-o", self.full))

    def test_a_prefix_or_a_key_comes_back_and_all_other_keys_stay(self) -> None:
        self.fill(self.client)
        exports.put_all(self.client, dict.fromkeys(VALUES, b"later"))
        must(self.cluster.areg("import", self.full, "--prefix", "ann/"))
        self.assertEqual([self.client[key] for key in VALUES], [b"1", b"22", b"later", b"later"])
        self.client["ann/a"] = b"later"
        self.client.import_from(self.full, keys=["bob/a", "anna"])
        self.assertEqual([self.client[key] for key in VALUES], [b"later", b"22", b"333", b"4444"])
        for flags in ["--prefix", "carl/"], ["--key", "ann"], ["--key", "anna", "--key", "x"], ["--bucket", "ann"]:
            result = self.cluster.areg("import", self.full, *flags)
            self.assertEqual((result.returncode, b"--list" in result.stderr), (NOT_FOUND, True), result)

    def test_a_chain_goes_under_another_prefix_with_its_deletions_and_logs(self) -> None:
        self.fill(self.client)
        del self.client["ann/a"]
        self.client["ann/c"] = b"new"
        must(self.cluster.areg("export", "--since", self.full, "-o", self.next))
        must(self.cluster.areg("import", self.full, self.next, "--prefix", "ann/", "--to", "old/"))
        self.assertEqual(exports.content(self.client, b"old/"), {b"old/b": b"22", b"old/c": b"new"})
        self.client.import_from(self.full, prefix="logs/", to="copies/")
        self.assertEqual([record.data for record in self.client.log("copies/ann").read()], RECORDS)
        self.assertEqual(self.cluster.areg("import", self.next, "--prefix", "bob/", "--to", "x/").returncode, CONFLICT)
        must(self.cluster.areg("import", self.full, self.next))

    def test_a_chain_gives_the_newest_value_and_a_mistake_changes_nothing(self) -> None:
        self.fill(self.client)
        self.client["ann/a"] = b"second"
        del self.client["ann/b"]
        must(self.cluster.areg("export", "--since", self.full, "-o", self.next))
        must(self.cluster.areg("export", "--since", self.next, "-o", third := self.cluster.dir / "third.areg"))
        exports.put_all(self.client, dict.fromkeys(VALUES, b"later"))
        for words, exit_code in (
            ([self.full, self.next, third, "--key", "ann/b"], NOT_FOUND), ([self.full, third], CONFLICT),
            ([self.full, third, "--check"], CONFLICT), ([self.full, "--to", "x/"], USAGE),
        ):  # fmt: skip
            self.assertEqual(self.cluster.areg("import", *words).returncode, exit_code, words)
            self.assertEqual({self.client[key] for key in VALUES}, {b"later"})
        must(self.cluster.areg("import", self.full, self.next, "--key", "ann/a", "--to", "copy"))
        del self.client["ann/a"]
        must(self.cluster.areg("import", self.full, self.next, third, "--keep-existing", "--prefix", "ann/"))
        self.assertEqual([self.client[key] for key in ("copy", "ann/a", "ann/b")], [b"second", b"second", b"later"])

    def test_a_log_that_has_grown_does_not_leave_the_other_keys_at_the_first_file(self) -> None:
        self.fill(self.client)
        self.client["ann/a"] = b"second"
        must(self.cluster.areg("export", "--since", self.full, "-o", self.next))
        self.client.log("logs/ann").append(b"later")
        self.assertEqual(self.cluster.areg("import", self.full, self.next).returncode, CONFLICT)
        self.assertEqual(self.client["ann/a"], b"second")

    def test_encrypted_values_go_under_another_prefix_only_with_their_keys(self) -> None:
        application = with_value_keys(self.cluster)
        client = self.enterContext(areg.Client(application.seeds, timeout=30))
        self.fill(client)
        refused = self.cluster.areg("import", self.full, "--prefix=", "--to", "old/")
        self.assertEqual((refused.returncode, b"value keys" in refused.stderr), (DENIED, True), refused)
        self.assertEqual(list(self.client.list_keys("old/")), [])
        must(application.areg("import", self.full, "--prefix=", "--to", "old/"))
        self.assertEqual({key: client[b"old/" + key] for key in VALUES}, VALUES)
        self.assertEqual([record.data for record in client.log("old/logs/ann").read()], RECORDS)
        self.assertNotIn(b"4444", self.client["old/bob/a"])

    def test_a_list_shows_each_key_once_with_its_state_and_as_text(self) -> None:
        self.client["\x1b[2J\n"] = b""
        self.fill(self.client)
        del self.client["anna"]
        must(self.cluster.areg("export", "--since", self.full, "-o", self.next))
        rows = listing(self.full, "--prefix", "ann")
        self.assertEqual([(row["key"], row["bytes"]) for row in rows], [("ann/a", 1), ("ann/b", 2), ("anna", 3)])
        self.assertEqual([row["key"] for row in listing(self.full, "--prefix", "logs/")], ["logs/ann"])
        states = [row["state"] for row in listing(self.next, "--prefix", "ann")]
        self.assertEqual(states, ["unchanged", "unchanged", "deleted"])
        text = must(self.cluster.areg("import", "--list", self.full)).stdout
        self.assertEqual((text.count(b"\n"), b"\x1b" in text), (len(VALUES) + 2, False))

    def test_a_list_of_one_pool_has_only_its_keys(self) -> None:
        must(self.cluster.reconfig("pool", "create", "other", "--code=repl:1", "--shards=1", "--force"))
        must(self.cluster.areg("put", "--pool", "other", "inside", "1"))
        self.fill(self.client)
        self.assertEqual([row["key"] for row in listing(self.full, "--pool", "other")], ["inside"])
        self.assertEqual(self.cluster.areg("import", "--list", self.full, "--pool", "none").returncode, NOT_FOUND)


class Buckets(unittest.TestCase):
    def restore_bucket(self, cluster: Any, programs: Any) -> None:
        file = cluster.dir / "all.areg"
        with s3_harness.Gateway(programs, s3_harness.shared_users()) as gateway:
            s3 = gateway.client()
            files = {"small": b"small", "large": s3_harness.LARGE}
            for bucket in "photos", "photos-2":
                s3.put(bucket).expect()
                for name, data in files.items():
                    s3.put(f"{bucket}/{name}", data).expect()
            must(cluster.areg("export", "-o", file))
            s3.delete_keys("photos", *files)
            s3.delete("photos").expect(204)
            s3.put("photos-2/small", b"later").expect()

            must(cluster.areg("import", file, "--bucket", "photos"))
            must(programs.areg("import", file, "--bucket", "photos-2", "--to", "yesterday"))
            for bucket in "photos", "yesterday":
                self.assertTrue({name: s3.get(f"{bucket}/{name}").expect().body for name in s3.keys(bucket)} == files)
            self.assertEqual(s3.get("photos-2/small").body, b"later")

            s3.delete_keys("photos", *files)
            s3.delete("photos").expect(204)
            s3.put("photos").expect()
            s3.put("photos/new", b"new").expect()
            self.assertEqual(programs.areg("import", file, "--bucket", "photos").returncode, CONFLICT)
            for words in ["--prefix", "photos/"], ["--key", "photos-2/small", "--to", "photos/other"]:
                self.assertEqual(programs.areg("import", file, *words).returncode, CONFLICT)
            must(programs.areg("import", file, "--key", "photos-2/small", "--to", "photos-2/former"))
            self.assertEqual((s3.keys("photos"), s3.get("photos-2/former").body), (["new"], b"small"))
            must(cluster.areg("export", "--since", file, "-o", later := cluster.dir / "later.areg"))
            must(programs.areg("import", file, later, "--bucket", "photos", "--to", "anew"))
            self.assertEqual(s3.keys("anew"), ["new"])

    def test_a_deleted_bucket_comes_back_while_the_others_stay_in_use(self) -> None:
        with s3_harness.new_cluster(1, "repl:1") as cluster:
            self.restore_bucket(cluster, cluster)

    def test_an_encrypted_bucket_comes_back_too(self) -> None:
        with s3_harness.new_cluster(1, "repl:1") as cluster:
            self.restore_bucket(cluster, with_value_keys(cluster))


class MissingShards(unittest.TestCase):
    def test_a_partial_export_has_every_key_of_the_other_shards(self) -> None:
        with harness.Cluster(7, "repl:3", "partial", shards=6, sync="none", spare=False, transactional=True) as cluster:
            values = {b"key %d" % number: b"%d" % number for number in range(40)}
            client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
            exports.put_all(client, values)
            full, partial = cluster.dir / "full.areg", cluster.dir / "partial.areg"
            must(cluster.areg("export", "-o", full))
            status = json.loads(must(cluster.reconfig("status", "--json")).stdout)
            members = [{member["id"] for member in shard["config"]["members"]} for shard in status["shards"]]
            down = sorted(members[0])[:2]
            missing = {number for number, hosts in enumerate(members) if hosts >= set(down)}
            cluster.kill(*down)
            self.assertEqual(cluster.areg("export", "--timeout", 300, "-o", partial).returncode, UNAVAILABLE)

            self.assertRegex(cluster.reconfig("status").stdout, rb"rescue .*--force\n.*areg export --partial")
            reads = {key: cluster.areg_begin("get", key, "--timeout", "3s") for key in map(bytes.decode, values)}
            readable = {key for key, read in reads.items() if harness.finish(read, 60).returncode == 0}
            self.assertTrue(0 < len(readable) < len(values))
            for flags in [], ["--consistent"], ["--since", full]:
                result = cluster.areg("export", "--partial", "--timeout", "1s", "-o", partial, *flags)
                self.assertEqual(result.returncode, INCOMPLETE, result)
                self.assertRegex(result.stderr.decode(), rf"shards? {min(missing)}\b")
                rows = listing(partial)
                self.assertEqual({row["key"] for row in rows if row["state"] in ("value", "unchanged")}, readable)
                self.assertNotIn("deleted", {row["state"] for row in rows})
            with harness.Cluster(1, "repl:1", "partial-copy", sync="none", transactional=True) as other:
                self.assertEqual(other.reconfig("restore", full, partial, "--yes").returncode, INCOMPLETE)
                self.assertEqual(len(must(other.areg("ls")).stdout.splitlines()), len(values))


if __name__ == "__main__":
    harness.main()
