"""The manual's examples in Python, with the inputs that their pages do not show."""

import re
import shutil
import unittest
from unittest import mock

import harness
import s3_harness
from library import areg


def example(page, word):
    """The block that has this word."""
    blocks = re.findall(r"(?ms)^```py\w*\n(.*?)^```", (harness.SOURCE_DIR / "docs/use" / page).read_text())
    (block,) = (block for block in blocks if word in block)
    return block


def run(code, **names):
    exec(code, names)
    return names


class Examples(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "repl:3", name="examples", sync="none", decided=True))
        cls.ring = cls.cluster.dir / "values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", cls.ring]))

    def open_pool(self, name, *flags):
        """Returns a client with value keys, and one without."""
        harness.must(self.cluster.reconfig("pool", "create", name, "--code", "repl:3", "--shards", 1, *flags))
        return [self.enterContext(areg.Client(self.cluster.seeds, pool=name, timeout=30, values=values))
                for values in (str(self.ring), "")]

    def test_the_mirror_drops_unreadable_values_and_yields_copies(self):
        client, plain = self.open_pool("mirror")
        plain["app/stray"] = client["app/a"] = b"1"
        copies = run(example("watch.md", "def mirror"))["mirror"](client, "app/")
        self.addCleanup(copies.close)
        first = next(copies)
        del plain["app/stray"]
        self.assertEqual(next(copies), {b"app/a": b"1"})
        plain["app/a"] = b"2"
        self.assertEqual((first, next(copies)), ({b"app/a": b"1"}, {}))

    def rewrite(self, word, client):
        printed = []
        run(example("python.md", word), areg=areg, client=client, print=lambda *words: printed.append(words[1]))
        return printed

    def test_the_loop_over_keys_names_an_unreadable_value_and_goes_on(self):
        client, plain = self.open_pool("keys")
        client["a"] = plain["m"] = client["z"] = b""
        before = {name: plain[name] for name in "amz"}
        self.assertEqual(self.rewrite("for key in client:", client), [b"m"])
        self.assertEqual([plain[name] == before[name] for name in "amz"], [False, True, False])

    def test_so_does_the_loop_over_objects(self):
        client, plain = self.open_pool("files", "--objects")
        for name, writer in ("a", client), ("m", plain), ("z", client):
            with writer.open(name, "wb") as file:
                file.write(b"\xff")
        before = self.enterContext(client.open("z")).info.id
        self.assertEqual(self.rewrite("copyfileobj", client), [b"m"])
        with client.open("z") as file:
            self.assertEqual((file.read(), file.info.id == before), (b"\xff", False))

    def test_a_payment_needs_stock_and_a_session_no_profile(self):
        client, _ = self.open_pool("shop")
        pay = run(example("transactions.md", "def pay").partition("\nwith ")[0])["pay"]
        self.assertEqual(client.transact(pay), b"sold out")
        client["stock"] = b"1"
        self.assertEqual([client.transact(pay) for _ in range(2)], [b"paid", b"sold out"])
        handler = run(example("cache.md", "def handler"), client=client, render=lambda old: old or b"new")["handler"]
        handler(handler({}))
        self.assertEqual(client["reply"], b"new")

    def test_a_head_is_made_only_from_the_parts_of_one_log(self):
        _, client = self.open_pool("logs")
        code = example("log.md", "parts =")
        self.assertRaises(SystemExit, run, code, client=client)
        for number in 9, 10:
            client[f"orders\0part.a.{number}"] = b"%d" % number
        run(code, client=client)
        client["orders\0part.b.11"] = b"of a deleted log"
        self.assertRaises(SystemExit, run, code, client=client)
        self.assertEqual(client["orders"], b"10")


class BesideGateway(s3_harness.S3Test):
    def test_the_loop_over_objects_rewrites_an_object_and_keeps_what_is_changed_meanwhile(self):
        self.start()
        client = self.enterContext(areg.Client(self.cluster.seeds, pool="objects", timeout=30))
        self.s3.put(self.bucket, query={"acl": ""}, headers={"x-amz-acl": "public-read"}).expect()
        self.s3.put(self.path, b"data", headers={"x-amz-acl": "public-read"}).expect()
        before = client.stat_object(self.path)
        changes = [lambda: self.s3.put(self.path, s3_harness.tagging({"a": "b"}), {"tagging": ""}),
                   lambda: self.s3.put(self.path, query={"acl": ""}, headers={"x-amz-acl": "private"})]

        def copy_and_change(old, new, copy=shutil.copyfileobj):
            copy(old, new)
            if changes and old.info.name == before.name:
                changes.pop()().expect()

        with mock.patch("shutil.copyfileobj", copy_and_change):
            run(example("python.md", "copyfileobj"), areg=areg, client=client)
        self.gateway.unsigned("GET", f"/{self.path}").expect(403)
        self.assert_headers(self.assert_holds(b"data"), {"x-amz-tagging-count": "1"})
        self.assertNotEqual(client.stat_object(self.path).id, before.id)


if __name__ == "__main__":
    harness.main()
