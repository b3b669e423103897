"""Transactions in the shell and in C (docs/use/transactions.md)."""

import json
import unittest

import harness
from library import build

cluster = harness.Cluster(3, "repl:3", name="transactions", sync="none", shards=4, transactional=True, secure=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def txn(*words, clients=cluster, stdin=b""):
    return json.loads(harness.must(clients.areg("txn", "--json", *words, stdin=stdin)).stdout)


def values(*keys, clients=cluster):
    steps = [word for key in keys for word in ("get", key)]
    return [result["value"] for result in txn(*steps, clients=clients)["results"]]


class Transactions(unittest.TestCase):
    def refused(self, code, *words, clients=cluster):
        result = clients.areg("txn", *words)
        self.assertEqual((result.returncode, result.stdout), (code, b""), result.stderr)
        return result.stderr.decode()

    def test_three_processes_commit_each_request_once_and_get_the_same_replies(self):
        program = build(cluster.dir, "transactions.c", "cc", "-std=gnu11")
        for copy in [harness.start([program], cluster.seeds) for _ in range(3)]:
            replies = harness.must(harness.finish(copy, 60)).stdout.split()
            self.assertEqual(list(map(int, replies)), list(range(1, 101)))
        self.assertEqual(values("count/a", "count/b"), ["100", "100"])
        jobs = harness.must(cluster.areg("queue", "ls", "count/jobs")).stdout.splitlines()
        self.assertEqual([int(line.split()[-1]) for line in jobs], list(range(1, 101)))

    def test_the_writes_take_effect_only_with_all_conditions(self):
        old = harness.must(cluster.areg("put", "stock", "42")).stdout.decode().strip()
        steps = ["if", "stock", old, "absent", "order", "put", "stock", "41", "put", "order", "-", "ttl", "90s"]
        written = txn(*steps, stdin=b"apple")["results"]
        read = txn("get", "stock", "get", "order")["results"]
        self.assertEqual([result["tag"] for result in written], [result["tag"] for result in read])
        self.assertIn("ttl_ms", json.loads(cluster.areg("stat", "order", "--json").stdout))
        self.assertIn('conflict: key "stock": ', self.refused(5, "del", "order", "if", "stock", old))
        self.assertIn('key "order": ', self.refused(5, "absent", "order", "del", "stock"))
        self.assertIn("stock", self.refused(5, "del", "stock", "del", "order", "absent", "stock"))
        self.assertEqual(cluster.areg("txn", "get", "stock", "get", "none", "get", "order").stdout,
                         b"stock\t41\norder\tapple\n")  # fmt: skip
        results = txn("get", "stock", "del", "stock", "get", "stock", "del", "order")["results"]
        self.assertEqual([result.get("value", "-") for result in results], ["41", "-", None, "-"])
        self.assertEqual(values("stock", "order"), [None, None])

    def test_a_get_after_a_write_has_the_new_tag(self):
        (old,) = txn("put", "own", "1")["results"]
        before, written, after = txn("get", "own", "put", "own", "2", "get", "own")["results"]
        self.assertEqual((before["tag"], after["tag"]), (old["tag"], written["tag"]))

    def test_a_repeated_command_succeeds_without_effect(self):
        steps = ["absent", "once", "put", "once", "1", "--request", "req/once", "--keep", "1h"]
        self.assertFalse(txn(*steps)["repeated"])
        self.assertEqual(txn(*steps), {"v": 1, "repeated": True, "results": []})
        self.assertIn(b"committed before", harness.must(cluster.areg("txn", *steps)).stderr)
        self.assertLessEqual(json.loads(cluster.areg("stat", "req/once", "--json").stdout)["ttl_ms"], 3600_000)

    def test_an_ordinary_value_is_not_taken_for_a_committed_request(self):
        for value in ("", "an ordinary value"):
            txn("put", "used", value)
            self.assertIn('request key "used": ', self.refused(2, "put", "lost", "1", "--request", "used"))
            self.assertEqual(values("used", "lost"), [value, None])

    def test_an_ambiguous_line_is_refused_before_the_commit(self):
        self.assertIn("nothing was written", self.refused(1, "put", "lines", "a\nb", "get", "lines"))
        self.assertIn("nothing was written", self.refused(1, "put", "lines", "a", "put", "t\tb", "1"))
        self.assertEqual(values("lines", "t\tb"), [None, None])
        txn("--", "put", "lines", "-5\n")
        self.assertEqual(values("lines"), ["-5\n"])

    def test_mistakes_and_limits_are_refused_without_effect(self):
        for words in (["pt", "k"], ["put", "k"], ["if", "k", "new"], ["put", "k", "v", "ttl", "5"], ["get", ""],
                      ["put", "k", "v", "ttl"], ["--keep", "1h"], ["--request", ""], ["get", "k", "--request", "r"],
                      ["--request", "first"], ["put", "k", "-", "put", "l", "-"]):  # fmt: skip
            self.refused(2, "put", "first", "1", *words)
        self.assertIn("keep must be", self.refused(2, "put", "first", "1", "--request", "r", "--keep", "99999d"))
        many = [word for i in range(128) for word in ("put", f"many/{i}", "v")]
        self.assertIn(b"128 keys", cluster.areg("txn", "put", "first", "1", *many).stderr)
        self.assertIn(b"4 MiB", cluster.areg("txn", "put", "first", "1", "put", "k", "-", stdin=bytes(4 << 20)).stderr)
        self.assertEqual(values("first", "many/0"), [None, None])
        self.assertEqual(len(txn(*many)["results"]), 128)

    def test_what_users_wrote_stays_text(self):
        key, value = 'k\x1b[2J"', "\x9b2J\n\x1b"
        txn("put", key, value, "put", "binary", "-", stdin=b"\xff")
        printed = harness.must(cluster.areg("txn", "get", key, "get", "binary", "--json")).stdout.decode()
        self.assertNotRegex(printed, "[\x1b\x9b]")
        first, second = json.loads(printed)["results"]
        self.assertEqual((first["key"], first["value"], second["value_base64"]), (key, value, "/w=="))
        self.assertNotIn("\x1b", self.refused(1, "get", key) + self.refused(5, "absent", key))

    def test_encrypted_values_are_sealed_for_their_own_keys_in_any_pool(self):
        ring = cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        harness.must(cluster.reconfig("pool", "create", "named", "--code", "repl:3", "--shards", 2))
        for pool in ("default", "named"):
            areg = ["env", f"AREG_SECURITY_VALUES={ring}", harness.program("areg"), "--pool", pool]

            def run(*words, areg=areg):
                return harness.must(harness.run([*areg, *words], cluster.seeds)).stdout

            run("put", "e/a", "<secret 1>")
            for _ in range(2):
                run("txn", "put", "e/a", "<secret 2>", "put", "e/b", "<secret 3>", "--request", "e/r")
            self.assertEqual(run("txn", "get", "e/a", "get", "e/b"), b"e/a\t<secret 2>\ne/b\t<secret 3>\n")
            self.assertEqual(run("get", "e/b"), b"<secret 3>")
            harness.must(cluster.areg("put", "e/plain", "open", "--pool", pool))
            refusal = harness.run([*areg, "txn", "get", "e/plain"], cluster.seeds)
            self.assertEqual(refusal.returncode, 7)
            self.assertIn(b'key "e/plain": ', refusal.stderr)
            run("txn", "put", "e/plain", "<secret 4>", "del", "e/a")
        files = [path for path in cluster.dir.rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if b"<secret" in path.read_bytes()], [])

    def test_a_key_with_a_prefix_commits_only_within_it(self):
        key = harness.keygen(cluster.dir, "app")
        harness.must(cluster.reconfig("allow", "add", "app", key, "--role", "write", "--prefix", "app/"))
        app = cluster.with_key("app")
        txn("put", "app/a", "1", "put", "app/b", "1", "--request", "app/r", clients=app)
        self.assertIn('key "outside": ', self.refused(7, "put", "app/a", "2", "put", "outside", "2", clients=app))
        self.assertIn('request key "out": ', self.refused(7, "put", "app/a", "2", "--request", "out", clients=app))
        self.assertEqual(values("app/a", "app/b", clients=app), ["1", "1"])

    def test_another_kind_of_pool_names_the_command_for_the_change(self):
        harness.must(cluster.reconfig("pool", "create", "plain", "--code", "repl:3", "--shards", 1, "--plain"))
        for words in (["get", "a"], ["put", "a", "1"], ["put", "a", "1", "del", "b"]):
            self.assertRegex(self.refused(2, *words, "--pool", "plain"),
                             'key "a": .*no transactions.*run: areg-reconfig ')  # fmt: skip


if __name__ == "__main__":
    harness.main()
