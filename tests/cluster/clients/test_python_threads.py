"""Threads that share one Client of the Python package, and clients with several hubs."""

import asyncio
import contextlib
import itertools
import math
import os
import pathlib
import random
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from library import areg

SECONDS = 60
COUNT_READS = 0
LARGE = random.Random(1).randbytes(12 << 20)

cluster = harness.Cluster(3, "repl:3", name="python_threads", sync="none", transactional=True, objects=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def library_threads():
    count = 0
    for path in pathlib.Path("/proc/self/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # The thread has ended.
            count += path.read_text() == "areg hub\n"
    return count


def reads_by_hub(client):
    handles = [driver._handle.at for driver in client._drivers]
    return [areg._library.lib.areg_counter(handle, COUNT_READS) if handle else 0 for handle in handles]


def in_new_thread(function, *arguments):
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(function, *arguments).result()


class WithThreads(unittest.TestCase):
    def setUp(self):
        self.threads = self.enterContext(ThreadPoolExecutor(200))
        self.key = self.id()

    def connect(self, **options):
        """It is closed before the threads are joined, so a failed test does not hang."""
        return self.enterContext(areg.Client(cluster.seeds, timeout=SECONDS, **options))

    def together(self, count, work):
        """The results of work(number), each from another thread."""
        barrier = threading.Barrier(count)
        futures = [self.threads.submit(lambda i: (barrier.wait(SECONDS), work(i))[1], i) for i in range(count)]
        return [future.result(SECONDS) for future in futures]

    def waiting(self, client, function, *arguments, **options):
        """The future of a call that has begun to wait in another thread."""
        driver = client._first
        driver._is_shared = True
        count = len(driver._waiters)
        future = self.threads.submit(function, *arguments, **options)
        harness.wait_until(lambda: len(driver._waiters) > count or future.done(), SECONDS, "the thread waits")
        return future


class Sharing(WithThreads):
    def test_each_of_200_threads_gets_its_own_results(self):
        client = self.connect()

        def work(number):
            key = f"{self.key}/{number}"
            for value in (b"%d" % number, b"%d" % -number):
                tag = client.put(key, value)
                self.assertEqual(client.read(key), (value, tag))
            self.assertRaisesRegex(areg.Stale, ".", client.create, key, b"")
            return client.increment(self.key)

        self.assertEqual(sorted(self.together(200, work)), list(range(1, 201)))

    def test_updates_transactions_and_locks_of_threads_exclude_each_other(self):
        def add(txn):
            txn[f"{self.key}/txn"] = txn.get(f"{self.key}/txn", b"") + b"x"

        def work(_):
            client.update(f"{self.key}/update", lambda old: (old or b"") + b"x")
            client.transact(add)
            with client.lock(self.key, lease=SECONDS, auto_renew=True):
                client[f"{self.key}/lock"] = client.get(f"{self.key}/lock", b"") + b"x"

        for hubs in (1, 3):
            client, self.key = self.connect(hubs=hubs), f"{self.id()}{hubs}"
            self.together(8, work)
            self.assertEqual([entry.value for entry in client.scan(f"{self.key}/")], [b"x" * 8] * 3)

    def test_a_thread_that_waits_alone_lets_a_second_one_in(self):
        client, has_begun = self.connect(), threading.Event()
        wait = areg._library.lib.areg_call_wait
        with mock.patch.object(areg._library.lib, "areg_call_wait", lambda *all: (has_begun.set(), wait(*all))[1]):
            taking = self.threads.submit(client.queue(self.key).take, wait=math.inf)
            self.assertTrue(has_begun.wait(SECONDS))
        self.threads.submit(client.queue(self.key).push, b"job").result(SECONDS)
        self.assertEqual(taking.result(SECONDS).data, b"job")

    def test_no_thread_depends_on_a_timer_to_be_woken(self):
        client = self.connect()
        client._first._is_shared = True
        with mock.patch.multiple(areg._driver, SIGNAL_WAIT_MS=10_000 * SECONDS, _STALL_SECONDS=math.inf):
            self.together(8, lambda number: [client.get(self.key) for _ in range(10 * number)])
            with client.lock(self.key, lease=SECONDS, auto_renew=True):  # Its thread also works for the hub.
                self.together(8, lambda number: [client.stat(self.key) for _ in range(10 * number)])

    def test_the_thread_that_works_for_all_hands_that_on_when_its_call_ends(self):
        client, other, keys = self.connect(), self.connect(), [f"{self.key}/{number}" for number in range(3)]
        with mock.patch.multiple(areg._driver, SIGNAL_WAIT_MS=10_000 * SECONDS, _STALL_SECONDS=math.inf):
            waits = [self.waiting(client, client.wait_change, key, None) for key in keys]
            for key, wait in zip(keys, waits):
                other[key] = b"value"
                self.assertEqual(wait.result(SECONDS).data, b"value")

    def test_the_writes_of_threads_that_take_turns_keep_their_order(self):
        client = self.connect()
        writes = [in_new_thread(client.begin_put, self.key, b"%d" % number) for number in range(20)]
        last = in_new_thread(client.put, self.key, b"last")
        tags = self.together(20, lambda number: writes[number].result())
        self.assertEqual((sorted({*tags, last}), client[self.key]), ([*tags, last], b"last"))

    def test_threads_share_the_cache_and_a_session(self):
        client = self.connect(cache=1 << 20)
        client[self.key] = LARGE[:10_000]
        self.assertEqual(self.together(8, lambda _: client[self.key]), [LARGE[:10_000]] * 8)
        session = client.session(max_age=3600)
        self.assertEqual(self.together(8, lambda _: session[self.key]), [LARGE[:10_000]] * 8)
        self.assertEqual(sum(client.hits), 16)
        self.assertGreater(client.hits.session, 0)

    def test_the_function_of_an_update_may_wait_for_a_thread_that_writes_the_same_key(self):
        def change(old):
            if old is None:
                self.threads.submit(client.update, self.key, lambda _: b"other,").result(SECONDS)
            return (old or b"") + b"own"

        client = self.connect()
        client._first._is_shared = True
        self.assertEqual(client.update(self.key, change), b"other,own")

    def test_a_watch_and_a_scan_go_on_in_another_thread(self):
        for hubs in (1, 2):
            client, prefix = self.connect(hubs=hubs), f"{self.key}{hubs}/"
            for write in [client.begin_put(f"{prefix}{i:04}", b"") for i in range(200)]:
                write.result()
            scan, watch = client.scan(prefix), client.watch(prefix)
            self.assertEqual((next(scan).value, next(watch).kind), (b"", "current"))
            client[prefix] = b"new"
            value, rest = in_new_thread(lambda: (next(watch).value, [e for e in scan if e.key != prefix.encode()]))
            self.assertEqual((value, len(rest)), (b"new", 199))

    def test_closing_a_watch_ends_its_loop_in_another_thread(self):
        client = self.connect()
        watch = client.watch(self.key)
        self.assertEqual(next(watch).kind, "current")
        events = self.waiting(client, list, watch)
        watch.close()
        self.assertEqual(events.result(SECONDS), [])

    def test_files_of_one_thread_work_in_many(self):
        client = self.connect(pool="objects")
        writers = [client.open(f"{self.key}/{number}", "wb") for number in range(4)]
        self.together(4, lambda number: (writers[number].write(LARGE[number : 3 << 20]), writers[number].commit()))
        readers = [client.open(f"{self.key}/{number}") for number in range(4)]
        self.assertTrue(all(self.together(4, lambda number: readers[number].read() == LARGE[number : 3 << 20])))


class Ending(WithThreads):
    def test_close_ends_the_waits_and_the_renewals_of_all_threads(self):
        client = self.connect()
        lock = client.lock(self.key, lease=SECONDS, auto_renew=True)
        lock.acquire()
        waits = [
            self.waiting(client, client.lock(self.key).acquire),
            self.waiting(client, client.queue(f"{self.key}/queue").take, wait=math.inf),
            self.waiting(client, client.wait_change, f"{self.key}/absent", None),
        ]
        client.close()
        for wait in waits:
            self.assertRaises(areg.Canceled, wait.result, SECONDS)
        self.assertTrue(lock.lost.wait(SECONDS))

    def test_a_close_at_any_line_of_an_update_never_fakes_its_success(self):
        def trace(frame, event, _):
            if not frame.f_code.co_filename.startswith(areg.__path__[0]):
                return None
            if event == "line" and next(lines) == number and not client._first._mutex._is_owned():
                in_new_thread(client.close)
            return trace

        reader = self.connect()
        for number in itertools.count(0, 2):
            client, key, lines = self.connect(), f"{self.key}/{number}", itertools.count()
            client[key] = b"old" * 100
            client._first._is_shared = True
            try:
                sys.settrace(trace)
                client.update(key, lambda old: old + b"!")
                endings = [b"!"]
            except (areg.Canceled, areg.InvalidArgument):
                endings = [b""]
            except areg.MaybeApplied as error:
                self.assertIn("the client was closed", str(error))
                endings = [b"", b"!"]
            finally:
                sys.settrace(None)
            self.assertIn(reader[key], [b"old" * 100 + ending for ending in endings])
            client.close()
            if next(lines) <= number:
                break

    def test_ctrl_c_in_the_thread_that_works_for_all_leaves_the_others_working(self):
        def interrupt():
            harness.wait_until(lambda: client._first._leader, SECONDS, "the main thread leads")
            taking = self.waiting(client, client.queue(self.key).take, wait=math.inf)
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            return taking

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        client = self.connect()
        client._first._is_shared = True
        interrupting = self.threads.submit(interrupt)
        self.assertRaises(KeyboardInterrupt, client.wait_change, f"{self.key}/absent", None)
        self.connect().queue(self.key).push(b"job")
        self.assertEqual(interrupting.result(SECONDS).result(SECONDS).data, b"job")

    def test_a_forked_child_is_refused_although_a_thread_of_its_parent_is_in_a_call(self):
        client, is_inside, may_leave = self.connect(), threading.Event(), threading.Event()
        pending = client.begin_read(self.key)
        self.addCleanup(may_leave.set)
        self.threads.submit(client._use, lambda _: (is_inside.set(), may_leave.wait(SECONDS)))
        self.assertTrue(is_inside.wait(SECONDS))
        if not (child := os.fork()):
            try:
                signal.alarm(SECONDS)
                self.assertRaisesRegex(areg.InvalidArgument, "parent process", client.get, self.key)
                self.assertRaisesRegex(areg.InvalidArgument, "parent process", pending.result)
                client.close()
                self.connect()[self.key] = b"child"
                os._exit(0)
            finally:
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        may_leave.set()
        self.assertEqual(client[self.key], b"child")

    def test_threads_go_on_without_a_descriptor_to_sleep_on(self):
        client = self.connect()
        client._first._is_shared = True
        with mock.patch.object(areg._library.lib, "areg_fd", lambda _: -1):
            self.assertEqual(sorted(self.together(4, lambda _: client.increment(self.key))), [1, 2, 3, 4])


class Hubs(WithThreads):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(areg._client, "_VISIT_SECONDS", math.inf))

    def test_the_writes_of_a_thread_keep_their_order_while_calls_visit_other_hubs(self):
        def work(number):
            key = f"{self.key}/{number}"
            for _ in range(4):
                client.transact(lambda txn: txn.get(key))
                first, last = client.begin_put(key, b"first"), client.put(key, b"last")
                self.assertLess(first.result(), last)

        client = self.connect(hubs=2)
        self.together(2, lambda _: client.get(self.key))
        with mock.patch.object(areg._client, "_VISIT_SECONDS", -1):
            self.together(2, work)

    def test_threads_are_spread_over_the_hubs(self):
        client = self.connect(hubs=3)
        self.together(6, lambda _: [client.get(self.key) for _ in range(5)])
        self.assertEqual((reads_by_hub(client), library_threads()), ([10, 10, 10], 0))
        client.close()
        self.assertEqual([bool(driver._handle.at) for driver in client._drivers], [False] * 3)

    def test_a_closed_client_opens_no_further_hub(self):
        client = self.connect(hubs=2)
        client.close()
        for _ in range(2):
            self.assertRaisesRegex(areg.InvalidArgument, "closed", in_new_thread, client.get, self.key)

    def test_a_hub_that_could_not_be_opened_is_opened_later(self):
        client = self.connect(hubs=2)
        client.get(self.key)
        with mock.patch.object(areg._library.lib, "areg_clone_on_hub", lambda *_: 13):
            self.assertRaises(areg.LocalFailure, in_new_thread, client.get, self.key)
        self.together(2, lambda _: client.get(self.key))
        self.assertEqual(reads_by_hub(client), [2, 1])

    def test_idle_and_new_hubs_follow_a_cluster_that_moves_twice(self):
        with harness.Cluster(1, "repl:1", name="python_threads_move", sync="none") as moving:
            client = self.enterContext(areg.Client(moving.seeds, timeout=SECONDS, hubs=3))
            idle = self.enterContext(ThreadPoolExecutor(1))
            client["key"] = b"value"
            idle.submit(client.get, "key").result()
            for old, new in (("s1", "s2"), ("s2", "s3")):
                harness.must(moving.reconfig_elsewhere([old], "apply", "replace", old, *moving.add_hosts(new)))
                with mock.patch.object(areg._client, "_VISIT_SECONDS", -1):
                    for _ in range(2):
                        client.get("key")
                moving.stop(old)
            self.assertEqual(idle.submit(client.get, "key").result(), b"value")
            self.assertEqual(in_new_thread(client.get, "key"), b"value")
            self.assertEqual(reads_by_hub(client), [2, 4, 1])
            client.close()

    def test_the_idle_threads_of_a_file_follow_a_cluster_that_moves_twice(self):
        def write(data):
            with client.open("object", "wb") as file:
                file.write(data)

        with harness.Cluster(1, "repl:1", name="python_threads_idle", sync="none", objects=True) as moving:
            with areg.Client(moving.seeds, pool="objects", timeout=SECONDS, hubs=2) as client:
                write(LARGE)
                for old, new in (("s1", "s2"), ("s2", "s3")):
                    harness.must(moving.reconfig_elsewhere([old], "apply", "replace", old, *moving.add_hosts(new)))
                    write(b"too small for a further hub")
                    moving.stop(old)
                write(LARGE)
                with client.open("object") as file:
                    self.assertTrue(file.read() == LARGE)

    def test_a_deadline_counts_on_every_hub(self):
        def put(_):
            with client.due(SECONDS):
                client[self.key] = b""

        client = self.connect(hubs=2)
        with mock.patch.object(areg._library.lib, "areg_due_set") as due_set:
            self.together(2, put)
        self.assertEqual(len({call.args[0].value for call in due_set.call_args_list if call.args[1]}), 2)

    def test_the_objects_of_all_threads_share_one_library_thread_for_each_hub(self):
        def work(number):
            with client.open(f"{self.key}/{number}", "wb") as file:
                file.write(LARGE)
            return client.open(f"{self.key}/{number}").read() == LARGE

        client = self.connect(pool="objects", hubs=2)
        self.assertTrue(all(self.together(4, work)))
        self.assertEqual(library_threads(), 2)
        client.close()
        harness.wait_until(lambda: not library_threads(), SECONDS, "the library's threads have ended")

    def test_one_export_at_a_time_uses_all_hubs(self):
        client = self.connect(hubs=2)
        for number in range(4):
            client[f"{self.key}/{number}"] = LARGE[: 1 << 20]
        pipes = [[self.enterContext(open(*end, buffering=0)) for end in zip(os.pipe(), ("rb", "wb"))] for _ in range(3)]

        def export(output):
            with output:
                return client.export_to(output.fileno(), f"{self.key}/").value_count

        exports = [self.threads.submit(export, output) for _, output in pipes]
        for source, _ in pipes:  # Each export has read a value then, and waits for its pipe.
            received_bytes = 0
            while received_bytes < 100_000:
                received_bytes += len(source.read(4096) or self.fail("the export has ended"))
        count = library_threads()
        self.together(3, lambda number: pipes[number][0].read())
        self.assertIn(count, (1, 2))
        self.assertEqual([each.result(SECONDS) for each in exports], [4] * 3)
        harness.wait_until(lambda: not library_threads(), SECONDS, "the library's threads have ended")

    def test_asyncio_uses_hubs_for_objects_only_if_asked(self):
        async def count_threads(**options):
            async with areg.AsyncClient(cluster.seeds, pool="objects", timeout=SECONDS, **options) as client:
                async with client.open(self.key, "wb") as file:
                    await file.write(LARGE)
                async with client.open(self.key) as file:
                    self.assertTrue(await file.read() == LARGE)
                return library_threads()

        self.assertEqual(asyncio.run(count_threads()), 0)
        self.assertIn(asyncio.run(count_threads(hubs=2)), (1, 2))

    def test_a_bad_number_of_hubs_is_refused(self):
        for make in (areg.Client, areg.AsyncClient):
            for hubs in (0, 65):
                self.assertRaisesRegex(areg.InvalidArgument, "between 1 and 64", make, cluster.seeds, hubs=hubs)
            for hubs in (True, 1.5, None):
                self.assertRaisesRegex(TypeError, "hubs is a whole number", make, cluster.seeds, hubs=hubs)


if __name__ == "__main__":
    harness.main()
