"""A host reads its disk in reader threads, so a slow read holds up only the request that needs it."""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import signal
import sys
import unittest

import harness
import slow_disks
from harness import IS_SLOW, must, wait_until
from slow_disks import PATIENCE_S

MIB = 1 << 20
SMALL_BYTES = 20_000  # too large for the index
INDEX_KEYS = "--keys", 20_000, "--value", 1500
EXIT_NOT_FOUND = 3

chance = harness.seeded_random()


class HostTest(unittest.TestCase):
    """After start(), the host s1 alone has all data."""

    def start(self, *flags, host_count=1):
        stack = self.enterContext(contextlib.ExitStack())
        pool = {"code": "repl:1", "on": ["s1"]}
        self.cluster, self.hosts = slow_disks.start_hosts(stack, "readers", host_count, *flags, **pool)
        self.host, self.disk = self.hosts["s1"], slow_disks.Disk(self.cluster.dir / "s1")
        self.values = {}

    def tearDown(self):
        for host in self.hosts.values():
            self.assertEqual(host.stop(), 0, host.log_path.read_text())

    def put(self, key, size):
        self.values[key] = chance.randbytes(size)
        must(self.cluster.areg("put", key, "--timeout", "60s", stdin=self.values[key]))
        return key

    def put_many(self, count, size=MIB // 2):
        return [self.put(f"key{i}", size) for i in range(count)]

    def begin_gets(self, *keys):
        """One client for each key."""
        return [self.cluster.areg_begin("get", key, "--timeout", f"{PATIENCE_S}s") for key in keys]

    def assert_gets(self, gets, *keys):
        values = [must(harness.finish(get, PATIENCE_S)).stdout for get in gets]
        self.assertTrue(values == [self.values[key] for key in keys], f"other values of {keys}")

    def assert_holds(self, *keys):
        self.assert_gets(self.begin_gets(*keys), *keys)

    def status(self):
        """Also of a host that is no member."""
        def documents():
            return re.findall(r" status (\{.*)\n", self.host.log_path.read_text())

        count = len(documents())
        self.host.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: len(documents()) > count, PATIENCE_S, "the host logs its status")
        return json.loads(documents()[-1])

    def fetch_count(self):
        return self.status()["service"]["fetches"]

    def await_fetches(self, count):
        wait_until(lambda: self.fetch_count() >= count, PATIENCE_S, f"the readers have got {count} reads")

    def process_file(self, name):
        return pathlib.Path(f"/proc/{self.host.process.pid}/{name}")

    def thread_states(self, name):
        """For each thread of this name: the fields of its file stat, from the third on."""
        texts = []
        for path in self.process_file("task").glob("*/stat"):
            with contextlib.suppress(OSError):  # The thread has ended.
                texts.append(path.read_text())
        return [text.rpartition(")")[2].split() for text in texts if f"({name})" in text]

    def memory_bytes(self):
        return int(re.search(r"RssAnon:\s*(\d+)", self.process_file("status").read_text())[1]) << 10


class Passing(HostTest):
    def test_a_small_get_and_puts_pass_a_blocked_large_read(self):
        self.start()
        self.put("large", MIB)
        self.assert_holds(self.put("small", SMALL_BYTES))
        with self.disk.blocked("large"):
            gets = self.begin_gets("large")
            self.disk.await_depth(1)
            self.assert_holds("small", self.put("new", SMALL_BYTES))
            self.put("new and large", MIB)
            self.assertIsNone(gets[0].poll())
        self.assert_gets(gets, "large")


class Queues(HostTest):
    def test_a_small_uncached_fragment_passes_a_full_queue_of_large_reads_in_a_reader(self):
        self.start("--readers", "2")
        keys = self.put_many(6)
        self.put("small", SMALL_BYTES)
        self.disk.lose_cache()
        with self.disk.blocked("large"):
            gets = self.begin_gets(*keys)
            self.await_fetches(4)
            self.disk.await_depth(2)
            self.assert_holds("small")
            self.assertEqual(self.disk.threads(), ["aregd reader"] * 3)
        self.assert_gets(gets, *keys)

    def test_other_requests_pass_a_blocked_small_read(self):
        self.start()
        self.put("small", SMALL_BYTES)
        self.disk.lose_cache()
        with self.disk.blocked("small"):
            gets = self.begin_gets("small")
            self.disk.await_depth(1)
            self.assert_holds(self.put("in the index", 100), self.put("large", MIB))
        self.assert_gets(gets, "small")

    def test_the_disk_gets_as_many_large_reads_at_once_as_there_are_readers(self):
        self.start("--readers", "3")
        keys = self.put_many(9)
        with self.disk.blocked("large"):
            gets = self.begin_gets(*keys)
            self.await_fetches(6)
            self.disk.await_depth(3)
        self.assert_gets(gets, *keys)
        self.assertEqual(max(self.disk.depths()), 3)

    def test_sigterm_with_queued_reads_ends_the_host_cleanly_and_the_client_goes_on(self):
        self.start("--readers", "2")
        keys = self.put_many(8)
        with self.disk.blocked("large"):
            gets = self.begin_gets(*keys)
            self.await_fetches(4)
            self.disk.await_depth(2)
            self.host.process.terminate()
            wait_until(lambda: not self.thread_states("aregd network"), PATIENCE_S, "the network thread ends")
        self.assertEqual(self.host.process.wait(PATIENCE_S), 0, self.host.log_path.read_text())
        self.host.start()
        self.assert_gets(gets, *keys)

    def test_clients_that_vanish_with_queued_reads_leave_nothing_behind(self):
        def descriptor_count():
            return len(list(self.process_file("fd").iterdir()))

        self.start("--readers", "2", "--memory", "64MiB")
        flags = "--keys", 16, "--value", "1MiB", "--dist", "in-turn", "--clients", 1
        self.cluster.bench("--mix", "w", *flags, "--ops", 16)
        self.put("key", MIB)
        first_count = descriptor_count()  # Not at the start, when the host's threads still open theirs.
        for _ in range(50 if IS_SLOW else 8):  # Together, their fetches are larger than the memory for replies.
            fetch_count = self.fetch_count()
            with self.disk.blocked("large"):
                load = self.cluster.bench_begin("--mix", "c", *flags, "--no-fill", "--depth", 16, "--timeout", "120s")
                self.await_fetches(fetch_count + 1)  # Its share shrinks while vanished clients hold replies.
                load.kill()
                load.wait()
            self.assert_holds("key")
        wait_until(lambda: descriptor_count() <= first_count, PATIENCE_S, "all connections are closed")
        if IS_SLOW:
            self.assertLess(self.memory_bytes(), 64 * MIB)


class Races(HostTest):
    """A fetch pins no blocks, so it may read what was written there later."""

    @contextlib.contextmanager
    def blocked_get(self, key):
        with self.disk.blocked("large"):
            gets = self.begin_gets(key)
            self.disk.await_depth(1)
            self.disk.let_further_reads_pass("large")
            yield gets
        self.disk.await_depth(0)

    def reuse_blocks_of(self, value):
        def is_overwritten():
            self.put("filler", len(value))
            return value[:64] not in self.disk.fragments.read_bytes()

        wait_until(is_overwritten, PATIENCE_S, "the blocks are reused")

    def assert_no_damage(self):
        status = self.status()
        self.assertEqual((status["replica"]["damaged"], status["service"]["reads_failed"]), (0, 0))
        self.assertEqual(status["repair"]["keys"], [])

    def test_a_value_that_is_overwritten_during_its_read_gives_the_new_one(self):
        self.start()
        old = self.values[self.put("key", MIB)]
        with self.blocked_get("key") as gets:
            self.put("key", MIB)
            self.reuse_blocks_of(old)
        self.assert_gets(gets, "key")
        self.assert_no_damage()

    def test_a_value_that_is_deleted_during_its_read_is_not_found(self):
        self.start()
        old = self.values[self.put("key", MIB)]
        with self.blocked_get("key") as gets:
            must(self.cluster.areg("del", "key"))
            self.reuse_blocks_of(old)
        self.assertEqual(harness.finish(gets[0], PATIENCE_S).returncode, EXIT_NOT_FOUND)
        self.assert_no_damage()

    def test_a_value_that_a_change_moves_during_its_read_comes_from_the_new_host(self):
        self.start(host_count=2)
        with self.blocked_get(self.put("key", MIB)) as gets:
            must(self.cluster.reconfig("apply", "replace", "s1", f"s2@{self.cluster.addresses['s2']}"))
            wait_until(lambda: self.status()["store"]["fragment_bytes"] == 0, PATIENCE_S, "s1 deletes its data")
        self.assert_gets(gets, "key")
        self.assert_no_damage()


class Faults(HostTest):
    def test_a_read_error_is_damage_of_that_fragment_only(self):
        self.start()
        for size in SMALL_BYTES, MIB:
            keys = self.put_many(3, size)
            self.disk.fail_at(self.values[keys[1]][:64])
            gets = self.begin_gets(keys[1])
            wait_until(lambda: self.lacking_keys() == [keys[1]], PATIENCE_S, "the fragment is marked")
            self.assert_holds(keys[0], keys[2])
            self.assertEqual((self.lacking_keys(), self.status()["is_ready"]), ([keys[1]], True))
            gets[0].kill()
            self.assertEqual(gets[0].communicate()[0], b"")
            self.disk.mend()
            self.assert_holds(self.put(keys[1], size))
            wait_until(lambda: not self.lacking_keys(), PATIENCE_S, "the new value ends the damage")

    def lacking_keys(self):
        return [row["key"] for row in self.status()["repair"]["keys"]]

    def test_a_read_that_hangs_shows_and_stalls_the_host_until_it_ends(self):
        def probe():
            return harness.http_get(address, "/healthz")

        address = f"127.0.0.1:{harness.free_port()}"
        self.start("--metrics", address)
        self.put("key", MIB)
        with self.disk.blocked("large"):
            gets = self.begin_gets("key")
            self.disk.await_depth(1)
            wait_until(lambda: self.status()["writer"]["batch_age_us"] > 100_000, PATIENCE_S, "the read's age shows")
            if IS_SLOW:
                wait_until(lambda: "stalled: a commit or a read" in probe()[1], PATIENCE_S, "the host is stalled")
                self.assertEqual(probe()[0], 503)
                self.assertIn(b"not serving: stalled", self.cluster.reconfig("status").stdout)
        self.assert_gets(gets, "key")
        wait_until(lambda: probe()[0] == 200 and self.status()["writer"]["batch_age_us"] == 0, PATIENCE_S, "it serves")


class Pages(HostTest):
    def evict_index(self):
        process_madvise, madv_pageout = 440, 21
        index = self.cluster.dir / "s1/data.mdb"
        spans = re.findall(r"^(\w+)-(\w+) .*/data\.mdb$", self.process_file("maps").read_text(), re.MULTILINE)
        with open(os.pidfd_open(self.host.process.pid), "rb", 0) as process, open(index, "rb") as file:
            os.fsync(file.fileno())
            for begin, _ in spans:
                span = (ctypes.c_size_t * 2)(int(begin, 16), index.stat().st_size)
                if ctypes.CDLL(None).syscall(process_madvise, process.fileno(), span, 1, madv_pageout, 0) < 0:
                    self.skipTest("process_madvise() needs Linux 5.10 and CAP_SYS_NICE")
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def fault_count(self, thread):
        return sum(int(fields[9]) for fields in self.thread_states(thread))

    def assert_readers_take_the_faults(self, read):
        def read_evicted():
            self.evict_index()
            read()

        self.start()
        self.cluster.bench("--mix", "w", *INDEX_KEYS, "--dist", "in-turn", "--depth", 32, "--ops", 20_000)
        self.assertEqual(self.host.stop(), 0)  # This moves all records from the log into the index.
        self.host.start()
        read_evicted()
        if self.fault_count("aregd network") == 0:
            self.skipTest("this file system keeps its pages")
        read_evicted()
        before = self.fault_count("aregd network"), self.fault_count("aregd reader")
        for _ in range(10):
            read_evicted()
        network, readers = self.fault_count("aregd network") - before[0], self.fault_count("aregd reader") - before[1]
        print(f"major faults: {network} in the network thread, {readers} in the readers", file=sys.stderr)
        self.assertLess(network, readers / 4)

    @harness.slow
    def test_look_ups_move_to_the_readers_when_the_index_has_left_the_page_cache(self):
        flags = "--mix", "c", *INDEX_KEYS, "--no-fill", "--dist", "uniform", "--ops", 200
        self.assert_readers_take_the_faults(lambda: self.cluster.bench(*flags))
        self.assertGreater(self.fetch_count(), 1000)

    @harness.slow
    def test_the_listings_of_watches_move_to_the_readers_too(self):
        self.assert_readers_take_the_faults(lambda: must(self.cluster.areg("watch", "", "--prefix", "-n", 2000)))

    def heap_bytes(self, field):
        sizes = re.findall(rf"\[heap\]\n(?:.*\n)*?{field}:\s*(\d+)", self.process_file("smaps").read_text())
        return sum(map(int, sizes)) << 10

    @harness.slow
    def test_huge_pages_return_when_large_puts_resume_after_an_idle_time(self):
        def put_until_pages_are_huge():
            load = self.cluster.bench_begin("--mix", "w", "--keys", 32, "--value", "1MiB", "--depth", 4, "--run", "1h")
            wait_until(lambda: self.heap_bytes("AnonHugePages") > max(16 * MIB, 0.9 * self.heap_bytes("Rss")), 20,
                       "the heap is in huge pages")
            self.cluster.bench_end(load)

        self.start()
        setting = pathlib.Path("/sys/kernel/mm/transparent_hugepage/enabled")
        release = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))
        if not setting.exists() or "[never]" in setting.read_text() or release < (6, 1):
            self.skipTest("needs transparent huge pages, and Linux 6.1")
        put_until_pages_are_huge()
        busy_bytes = self.heap_bytes("AnonHugePages")
        wait_until(lambda: self.heap_bytes("AnonHugePages") < 0.6 * busy_bytes, PATIENCE_S, "a trim")
        put_until_pages_are_huge()


if __name__ == "__main__":
    harness.main()
