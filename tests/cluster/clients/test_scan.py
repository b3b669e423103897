"""Listings with values, a start and a limit, on real hosts."""

import asyncio
import json
import unittest

import harness
from library import areg


class Scan(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "rs:3,2", name="scan", sync="none", pools=True))
        cls.client = cls.enterClassContext(areg.Client(cls.cluster.seeds, timeout=30))

    def fill(self, values):
        begun = [(key, value, self.client.begin_put(key, value)) for key, value in sorted(values.items())]
        return [(key, value, put.result()) for key, value, put in begun]

    def ls(self, *arguments):
        return harness.run([harness.program("areg"), "ls", *arguments], self.cluster.seeds)

    def test_a_scan_has_each_value_from_its_start_up_to_its_limit(self):
        entries = self.fill({b"user/%03d" % i: b"v" * i for i in range(300)})
        for key, _, _ in entries[100:200]:
            del self.client[key]
        del entries[100:200]
        self.assertEqual(list(self.client.scan("user/")), entries)
        self.assertEqual(list(self.client.scan("user/", start="a", limit=64)), entries[:64])
        self.assertEqual(list(self.client.scan("user/", start="user/099", limit=70)), entries[99:169])
        self.assertEqual(list(self.client.scan("user/", start="v")), [])
        self.assertRaises(areg.InvalidArgument, list, self.client.scan(start="k" * 1025))

        async def scan():
            async with areg.AsyncClient(self.cluster.seeds) as client:
                return [entry async for entry in client.scan("user/", start="user/010")]

        self.assertEqual(asyncio.run(scan()), entries[10:])

    def test_any_key_can_be_the_start(self):
        ends = [b"a", b"a\0", b"a\xff", b"a" + b"\xff" * 700, b"b", *(b"c" * size for size in range(440, 470, 3))]
        self.fill({b"odd/" + end: b"" for end in ends})
        keys = [key.key for key in self.client.list_keys("odd/")]
        for at, key in enumerate(keys):
            self.assertEqual([entry.key for entry in self.client.scan("odd/", start=key)], keys[at:])

    def test_a_key_that_is_deleted_after_the_listing_does_not_count(self):
        entries = self.fill({b"gone/%03d" % i: b"v" for i in range(200)})
        scan = self.client.scan("gone/", limit=100)
        first = next(scan)
        for key, _, _ in entries[64:130]:
            del self.client[key]
        self.assertEqual([first, *scan], entries[:64] + entries[130:166])

    def test_a_scan_reads_at_most_16_mib_ahead(self):
        self.fill({b"large/%d" % i: bytes(6 << 20) for i in range(3)})
        scan = self.client.scan("large/")
        next(scan)
        self.client["large/2"] = b"later"
        self.assertEqual([len(entry.value) for entry in scan], [6 << 20, 5])

    def test_the_command_prints_values_as_text_json_or_exact_bytes(self):
        entries = self.fill({b"sh/a": b"1", b"sh/b": b"two\nlines", b"sh/c": b"", b"sh/d": b"\xff\0"})
        page = "sh/", "--start", "sh/b", "-n", "2"
        self.assertEqual(self.ls(*page).stdout, b"sh/b\nsh/c\n")
        self.assertEqual(self.ls(*page, "--values").stdout, b"sh/b\ttwo\\x0alines\nsh/c\t\n")
        exact = self.ls("sh/", "--values", "-0")
        self.assertEqual((exact.returncode, exact.stdout), (1, b"sh/a\x001\0sh/b\0two\nlines\0sh/c\0\0"))
        keys = json.loads(self.ls("sh/", "--values", "--json").stdout)["keys"]
        self.assertEqual(keys[1], {"key": "sh/b", "tag": str(entries[1][2]), "value": "two\nlines"})
        self.assertEqual(keys[3]["value_base64"], "/wA=")

    def test_a_scan_decrypts_values_and_names_the_unreadable_ones(self):
        ring = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        client = self.enterContext(areg.Client(self.cluster.seeds, values=ring))
        client["secret/a"], client["secret/d"] = b"first", b"last"
        self.client["secret/b"], self.client["secret/c"] = self.client["secret/a"], b"not encrypted"
        scan = client.scan("secret/")
        self.assertEqual(next(scan).value, b"first")
        self.assertRaisesRegex(areg.Corrupt, "secret/b", next, scan)
        errors = {}
        values = [entry.value for entry in client.scan("secret/", on_unreadable=errors.__setitem__)]
        self.assertEqual(values, [b"first", b"last"])
        self.assertEqual(list(map(type, errors.values())), [areg.Corrupt, areg.AccessDenied])
        command = ["env", f"AREG_SECURITY_VALUES={ring}", harness.program("areg"), "ls", "secret/", "--values"]
        listed = harness.run(command, self.cluster.seeds)
        self.assertEqual(listed.stdout, b"secret/a\tfirst\nsecret/d\tlast\n")
        self.assertIn(b"secret/b", listed.stderr)
        self.assertNotEqual(listed.returncode, 0)


if __name__ == "__main__":
    harness.main()
