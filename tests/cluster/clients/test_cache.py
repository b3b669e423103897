"""The cache, sessions and the deadlines of Python (docs/use/cache.md)."""

import asyncio
import contextlib
import ctypes
import importlib
import sys
import unittest
from unittest import mock

import harness
from library import PYTHON_VARIABLES, areg, build

lib = importlib.import_module("areg._library").lib

READS, CACHE_HITS = 0, 32
HOUR = 3600
OLD, NEW = b"old." * 4096, b"new." * 4096

cluster = harness.Cluster(5, "rs:5,3", name="cache", sync="none", transactional=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def count(client, counter):
    return ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_void_p, ctypes.c_int)(("areg_counter", lib))(
        client._handle.at, counter
    )


class Clients(unittest.TestCase):
    def setUp(self):
        self.client, self.other, self.key = self.open(cache=8 << 20), self.open(), self.id()

    def open(self, seeds=None, **options):
        return self.enterContext(areg.Client(seeds or cluster.seeds, timeout=30, **options))

    def assert_hit(self, client, key, data):
        hits = count(client, CACHE_HITS)
        self.assertEqual((client[key], count(client, CACHE_HITS)), (data, hits + 1))


class Cache(Clients):
    def test_in_c_a_cached_mebibyte_costs_less_than_two_kibibytes(self):
        program = build(cluster.dir, "sessions.c", "cc")
        wire_bytes = int(harness.must(harness.run([program, cluster.seeds])).stdout)
        print(f"a checked hit: {wire_bytes} bytes")
        self.assertIn(wire_bytes, range(1, 2048))

    def test_a_get_sees_every_kind_of_write_of_any_client(self):
        def transact(client):
            with client.transaction() as txn:
                txn[self.key], txn[self.key + "2"] = NEW, NEW

        def expire(client):
            client.put(self.key, NEW, ttl=0.001)
            harness.wait_until(lambda: self.key not in self.other, 30, "the key expires")

        writes = [
            (lambda client: client.put(self.key, NEW), NEW),
            (lambda client: client.put(self.key, b""), b""),
            (lambda client: client.update(self.key, lambda data: data + b"!"), OLD + b"!"),
            (lambda client: client.delete(self.key), None),
            (transact, NEW),
            (expire, None),
        ]
        for writer in self.other, self.client:
            for write, expected in writes:
                self.client[self.key] = OLD
                self.assert_hit(self.client, self.key, OLD)
                write(writer)
                self.assertEqual([self.client.get(self.key), self.client.get(self.key)], [expected, expected])

    def test_a_cached_value_ends_with_its_ttl_and_survives_a_renewal(self):
        tag = self.other.put(self.key, OLD, ttl=HOUR)
        self.assertEqual(self.client[self.key], OLD)
        self.other.renew(self.key, tag, ttl=HOUR)
        self.assert_hit(self.client, self.key, OLD)
        with contextlib.suppress(areg.Stale):  # So short a TTL may end before the call does.
            self.other.renew(self.key, tag, ttl=0.001)
        harness.wait_until(lambda: self.key not in self.other, 30, "the key expires")
        self.assertIsNone(self.client.get(self.key))

    def test_hits_go_on_through_a_change_of_the_code_and_not_through_an_outage(self):
        own = self.enterContext(harness.Cluster(4, "repl:4", name="cache-change", sync="none"))
        client, other = self.open(own.seeds, cache=1 << 20), self.open(own.seeds)
        client["stays"] = client["changes"] = OLD
        harness.must(own.reconfig("apply", "recode", "rs:4,2"))
        other["changes"] = NEW
        self.assert_hit(client, "stays", OLD)
        self.assertEqual(client["changes"], NEW)
        own.kill("s1", "s2")
        self.assertRaises(areg.Unavailable, client.read, "stays", timeout=0.1)
        self.assertEqual(client.session(max_age=HOUR)["stays"], OLD)

    def test_encrypted_values_are_cached_as_plaintext(self):
        ring = cluster.dir / "cache.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        client, other = self.open(values=ring, cache=1 << 20), self.open(values=ring)
        client[self.key] = OLD
        self.assert_hit(client, self.key, OLD)
        other[self.key] = NEW
        self.assertEqual(client[self.key], NEW)
        self.assert_hit(client, self.key, NEW)
        self.other[self.key] = OLD
        for _ in range(2):
            self.assertRaises(areg.AccessDenied, client.read, self.key)


class Sessions(Clients):
    def test_reads_without_writes_need_no_message_once_they_are_checked(self):
        keys = [f"{self.key}{i}" for i in range(10)]
        for key in keys:
            self.other[key] = key.encode()
        token = None
        for turn in range(5):
            reads = count(self.client, READS)
            with self.client.session(token, max_age=HOUR) as session:
                self.assertEqual([session[key].decode() for key in keys], keys)
            token = session.token()
            self.assertEqual(count(self.client, READS) - reads, 10 if turn < 2 else 0)

    def test_a_session_sees_the_causes_of_what_it_reads(self):
        photo, album = self.key + "/photo", self.key + "/album"
        self.client[photo] = OLD
        self.other[photo], self.other[album] = NEW, NEW
        session = self.client.session(max_age=HOUR)
        self.assertEqual([session[photo], session[album], session[photo]], [OLD, NEW, NEW])

    def test_a_value_is_never_older_than_max_age(self):
        for max_age in 0, 0.001:
            self.client[self.key] = OLD
            for _ in range(50):
                self.other[self.key] = NEW
            self.assertEqual(self.client.session(max_age=max_age)[self.key], NEW)

    def test_a_token_carries_writes_and_deletes_to_another_process(self):
        script = "import areg, sys\nwith areg.Client(sys.argv[1]) as client:\n s = client.session()\n {}\n"
        for write, expected in ("s[sys.argv[2]] = b'new'", b"new"), ("del s[sys.argv[2]]", None):
            self.client[self.key] = OLD
            arguments = [sys.executable, "-c", script.format(f"{write}; print(s.token())"), cluster.seeds, self.key]
            token = harness.must(harness.run(["env", *PYTHON_VARIABLES, *arguments])).stdout.decode().strip()
            self.assertEqual(self.client.session(max_age=HOUR)[self.key], OLD)
            self.assertEqual(self.client.session(token, max_age=HOUR).get(self.key), expected)

    def test_an_included_transaction_is_part_of_the_token(self):
        self.client[self.key] = OLD
        session = self.other.session()
        with self.other.transaction() as txn:
            txn[self.key] = NEW
        session.include()
        self.assertEqual(self.client.session(session.token(), max_age=HOUR)[self.key], NEW)

    def test_white_space_around_a_token_is_ignored_and_an_empty_one_is_none(self):
        self.client[self.key] = OLD
        writer = self.other.session()
        writer[self.key] = NEW
        for token, expected in ("", OLD), ("\n", OLD), (f" {writer.token()}\r\n", NEW):
            self.assertEqual(self.client.session(token, max_age=HOUR)[self.key], expected)
        self.assertEqual(self.client[self.key], NEW)
        self.assertEqual((self.client.hits.checked, self.client.hits.session), (1, 2))

    def test_bad_input_gets_a_clear_error(self):
        session = self.client.session()
        for token in f"{session.token()} x", "x" * 5000, "\u00e9", session.token()[:-1], session.token() + "\0":
            self.assertRaisesRegex(areg.InvalidArgument, "token is damaged", self.client.session, token)
        self.assertRaises(TypeError, self.client.session, b"token")
        self.assertRaises(ValueError, self.client.session, max_age=-1)
        self.assertRaisesRegex(TypeError, "max_age is a number of seconds", self.client.session, max_age=None)
        self.assertRaisesRegex(TypeError, "max_age is a number of seconds", self.client.session, max_age="1s")
        self.assertRaises(areg.InvalidArgument, self.open, cache=-1)
        for cache in "64MiB", 64e6, True:
            self.assertRaisesRegex(TypeError, "cache is a whole number of bytes", self.open, cache=cache)
            self.assertRaisesRegex(TypeError, "cache is a whole number of bytes", areg.AsyncClient, cache=cache)
        self.assertRaises(areg.InvalidArgument, session.read, "")
        self.client.close()
        self.assertRaisesRegex(areg.InvalidArgument, "closed", session.read, self.key)
        self.assertRaisesRegex(areg.InvalidArgument, "closed", self.client.session)

    def test_asyncio_has_the_same_cache_and_sessions(self):
        async def story():
            async with areg.AsyncClient(cluster.seeds, cache=1 << 20, timeout=30) as client:
                await client.put(self.key, OLD)
                self.assertEqual(await asyncio.gather(*(client.get(self.key) for _ in range(2000))), [OLD] * 2000)
                self.assertEqual(count(client, CACHE_HITS), 2000)
                writer = self.other.session()
                writer[self.key] = NEW
                self.assertEqual(await client.session(max_age=HOUR).get(self.key), OLD)
                self.assertEqual(client.hits, (2000, 1))
                async with client.session(writer.token(), max_age=HOUR) as session:
                    self.assertEqual(await session.get(self.key), NEW)
                    await session.put(self.key, b"own")
                    self.assertEqual(await session.get(self.key), b"own")
                    await session.delete(self.key)
                    self.assertIsNone(await session.get(self.key))

        asyncio.run(story())


class Deadlines(Clients):
    def dues_of(self, action):
        """The deadlines that the library was given, in whole hours."""
        with mock.patch.object(lib, "areg_due_set", wraps=lib.areg_due_set) as due_set:
            action()
        return [round(call.args[1] / 1000 / HOUR) for call in due_set.call_args_list if call.args[1]]

    def test_the_earliest_deadline_of_a_client_counts(self):
        def story():
            with self.client.due(2 * HOUR):
                for inner in 1, 3:
                    with self.client.due(inner * HOUR):
                        self.client[self.key] = self.other[self.key] = OLD
                self.client[self.key] = OLD
            self.client[self.key] = OLD

        self.assertEqual(self.dues_of(story), [1, 2, 2])

    def test_a_deadline_that_has_passed_is_like_none(self):
        def story():
            for left in 0, -0.5:
                with self.client.due(HOUR), self.client.due(left):
                    self.client[self.key] = OLD

        self.assertEqual(self.dues_of(story), [])
        self.assertRaises(ValueError, self.client.due, float("nan"))

    def test_each_task_has_its_own_deadline(self):
        async def write(client, hours):
            async with client.due(hours * HOUR):
                for _ in range(2):
                    await client.put(self.key, OLD)

        async def story():
            async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
                await asyncio.gather(write(client, 1), write(client, 2), client.put(self.key, OLD))

        self.assertEqual(sorted(self.dues_of(lambda: asyncio.run(story()))), [1, 1, 2, 2])


if __name__ == "__main__":
    harness.main()
