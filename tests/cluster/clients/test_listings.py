"""Listings agree with reads, page through long keys, and end on slow links, as batches of writes do."""

import itertools
import unittest

import harness
import proxy
from library import areg


def fill(client, values):
    for put in [client.begin_put(key, value) for key, value in values.items()]:
        put.result()


class Interrupted(unittest.TestCase):
    """The keys are so long that a proxy can tell the first round of a write from the second."""

    def interrupt(self, cluster, *arguments):
        cluster.swallow(["s3"], 0)  # So the first round needs s4 and s5, and uses up their bytes.
        cluster.swallow(["s4", "s5"], 1700)
        self.assertNotEqual(cluster.areg(*arguments, "--timeout", "1s").returncode, 0)
        cluster.swallow(["s3", "s4", "s5"], None)

    def test_writes_that_reached_too_few_hosts_change_no_listing(self):
        kept, absent = "k" * 1000, "n" * 1000
        cluster = self.enterContext(proxy.ProxiedCluster("interrupted", secure=False))
        harness.must(cluster.areg("put", kept, "value"))
        self.interrupt(cluster, "del", kept)
        self.interrupt(cluster, "put", absent, "value")
        cluster.hosts["s5"].kill()
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        value, tag = client.read(kept)
        self.assertEqual(client.list_keys(), [(kept.encode(), tag)])
        self.assertEqual(list(client.scan()), [(kept.encode(), value, tag)])
        self.assertEqual(harness.must(cluster.areg("ls", "-q")).stdout.decode().split(), [kept])
        harness.must(cluster.areg("export", "-o", cluster.dir / "export"))
        self.assertIn(b"value", (cluster.dir / "export").read_bytes())
        harness.must(cluster.areg("del", "--prefix", "k", "--yes"))
        self.assertNotIn(kept, client)


class LongKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "repl:3", name="long-keys", sync="none", shards=2))
        cls.client = cls.enterClassContext(areg.Client(cls.cluster.seeds, timeout=30))
        sizes = itertools.cycle((451, 463, 464, 600, 1024))
        cls.keys = [(b"x" * 448 + b"%03d" % i).ljust(next(sizes), b"y") for i in range(40)]
        fill(cls.client, dict.fromkeys(cls.keys, b"v"))

    def test_pages_have_each_key_once(self):
        keys, start = [], b""
        while len(keys) <= 40 and (page := [entry.key for entry in self.client.scan(start=start, limit=5)]):
            keys, start = keys + page, page[-1] + b"\0"
        self.assertEqual(keys, self.keys)

    def test_the_start_need_not_be_a_key(self):
        start = b"x" * 448 + b"017" + b"z" * 100
        listed = harness.must(self.cluster.areg("ls", "-q", "--start", start.decode(), "-n", "10")).stdout
        self.assertEqual(listed.split(), self.keys[18:28])

    def test_a_continued_export_has_each_key_once(self):
        path = self.cluster.dir / "export"
        self.client.export_to(path, b"x")
        whole = path.read_bytes()
        path.with_suffix(".partial").write_bytes(whole[: len(whole) // 2])
        self.assertGreater(self.client.export_to(path, b"x").resumed_count, 0)
        self.assertEqual([path.read_bytes().count(key) for key in self.keys], [1] * len(self.keys))

    def test_objects_and_their_directories_come_once(self):
        harness.must(self.cluster.reconfig("pool", "create", "media", "--objects", "--code", "repl:3"))
        client = self.enterContext(areg.Client(self.cluster.seeds, pool="media", timeout=30))
        top = b"d" * 500
        names = [top + b"%d/%d" % pair for pair in itertools.product(range(6), range(3))]
        for name in names:
            with client.open(name, "wb") as file:
                file.write(b"v")
        for delimiter, expected in (b"", names), (b"/", [top + b"%d/" % i for i in range(6)]):
            for option, end in ("after", b""), ("start", b"\0"):
                found, where = [], {}
                while len(found) <= 18 and (page := list(client.list_objects(delimiter=delimiter, limit=4, **where))):
                    found += [info.name for info in page]
                    where = {option: found[-1] + end}
                self.assertEqual(found, expected)


class SlowLink(unittest.TestCase):
    """All values together take several times as long as the timeout, and a host queues only half of them."""

    TIMEOUT_SECONDS = 2

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(proxy.ProxiedCluster("slow-link", hosts=1, code="repl:1"))
        cls.values = {b"%02d" % i: b"%02d" % i * 500_000 for i in range(16)}
        with areg.Client(cls.cluster.seeds, timeout=30) as client:
            fill(client, cls.values)
        cls.cluster.proxies["s1"].slow(3_500_000)

    def open(self):
        return self.enterContext(areg.Client(self.cluster.seeds, timeout=self.TIMEOUT_SECONDS))

    def test_a_watch_becomes_current_without_an_outage(self):
        with self.open().watch("", prefix=True) as events:
            seen = list(itertools.islice(events, 17))
        self.assertEqual([event.kind for event in seen], ["put"] * 16 + ["current"])

    def test_a_scan_has_all_values(self):
        self.assertTrue({key: value for key, value, _ in self.open().scan()} == self.values)

    def test_an_export_has_all_values(self):
        path = self.cluster.dir / "export"
        harness.must(self.cluster.areg("export", "-o", path, "--timeout", f"{self.TIMEOUT_SECONDS}s"))
        self.assertGreater(path.stat().st_size, 16_000_000)

    def test_a_batch_of_gets_has_all_values(self):
        keys = b"".join(key + b"\n" for key in self.values)
        result = harness.must(self.cluster.areg("get", "--stdin", "--timeout", f"{self.TIMEOUT_SECONDS}s", stdin=keys))
        self.assertGreater(len(result.stdout), 16_000_000)


class SlowUplink(unittest.TestCase):
    """One write takes a tenth of the timeout, and all together twice the timeout."""

    def setUp(self):
        self.cluster = self.enterContext(proxy.ProxiedCluster("slow-uplink", hosts=1, code="repl:1"))
        value = self.cluster.dir / "value"
        value.write_bytes(b"v" * 50_000)
        self.pairs = [word for i in range(20) for word in (str(i), f"@{value}")]

    def test_a_batch_of_puts_writes_all_values(self):
        self.cluster.proxies["s1"].slow(250_000)
        harness.must(self.cluster.areg("put", *self.pairs, "--timeout", "2s"))

    def test_an_import_sends_each_value_once(self):
        path = self.cluster.dir / "export"
        harness.must(self.cluster.areg("put", *self.pairs))
        harness.must(self.cluster.areg("export", "-o", path))
        link, sizes = self.cluster.proxies["s1"], []
        link.meddle(proxy.TO_HOST, lambda _, data: sizes.append(len(data)) or data)
        link.slow(250_000)
        harness.must(self.cluster.areg("import", path, "--timeout", "2s"))
        self.assertLess(sum(sizes), 1_200_000)


class SlowestLink(unittest.TestCase):
    def test_a_scan_ends_although_one_packet_outlasts_the_wait_for_a_ping(self):
        cluster = self.enterContext(proxy.ProxiedCluster("slowest-link", hosts=1, code="repl:1"))
        values = {b"%d" % i: b"%d" % i * 15_000 for i in range(4)}
        with areg.Client(cluster.seeds, timeout=30) as client:
            fill(client, values)
        client = self.enterContext(areg.Client(cluster.seeds, timeout=3))
        cluster.proxies["s1"].slow(12_000)
        self.assertTrue({key: value for key, value, _ in client.scan()} == values)


if __name__ == "__main__":
    harness.main()
