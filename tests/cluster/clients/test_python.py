"""Updates, counters, locks, queues and logs of the Python package, on a real cluster."""

import asyncio
import contextlib
import functools
import gc
import importlib
import inspect
import json
import math
import os
import pathlib
import pickle
import pydoc
import signal
import subprocess
import sys
import threading
import time
import unittest
import zipfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import harness
from library import PYTHON_DIR, areg

cluster = harness.Cluster(3, "repl:3", name="python", sync="none", decided=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def make_damaged_log(name):
    """The records a and c, and a lost one between them."""
    with areg.Client(cluster.seeds, timeout=30) as client:
        client.log(name).extend([b"a", b"b" * 5000, b"c"])
        client.delete(client.list_keys(name + "\0")[0].key)


class Moves(unittest.TestCase):
    def test_idle_clients_follow_a_cluster_whose_hosts_are_all_replaced_and_stopped(self):
        with harness.Cluster(3, "repl:3", name="python-move", sync="none", decided=True, shards=4) as moving:
            client = self.enterContext(areg.Client(moving.seeds, timeout=30))
            lock = client.lock("lock", lease=600)
            lock.acquire()
            new = moving.add_hosts("s4", "s5", "s6")
            changes = [word for i in range(3) for word in ("replace", f"s{i + 1}", new[i])]
            harness.must(moving.reconfig("apply", *changes))
            moving.stop("s1", "s2", "s3")
            self.assertEqual([client.increment(f"counter {i}") for i in range(16)], [1] * 16)
            lock.release()
            client.close()


class Blocking(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        self.key = self.id()

    def test_concurrent_updates_and_increments_all_count(self):
        def work(_):
            with areg.Client(cluster.seeds, timeout=30) as client:
                client.update(self.key, lambda old: (old or b"") + b"x")
                return client.increment("counter")

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(sorted(pool.map(work, range(40))), list(range(1, 41)))
        self.assertEqual(self.client[self.key], b"x" * 40)

    def test_an_update_can_leave_delete_and_create_again(self):
        tag = self.client.put(self.key, b"")
        self.assertEqual(self.client.update(self.key, lambda _: areg.LEAVE), b"")
        self.assertEqual(self.client.stat(self.key).tag, tag)
        self.assertIsNone(self.client.update(self.key, lambda _: areg.DELETE))
        self.assertEqual(self.client.update(self.key, lambda old: repr(old).encode()), b"None")

    def test_a_failed_update_writes_nothing(self):
        def conflict(_):
            self.client[self.key] = b"kept"
            return b"lost"

        self.assertRaises((areg.Unavailable, areg.MaybeApplied), self.client.update, self.key, conflict, timeout=0.3)
        self.client[self.key] = b"kept"
        self.assertRaises(ZeroDivisionError, self.client.update, self.key, lambda _: 1 / 0)
        for wrong in (None, "text", 5):
            self.assertRaises(TypeError, self.client.update, self.key, lambda _: wrong)
        self.assertEqual(self.client[self.key], b"kept")

    def test_the_function_of_a_blocking_update_is_no_coroutine(self):
        self.assertRaises(StopIteration, self.client.update, self.key, lambda _: next(iter(())))
        awaitable = asyncio.sleep(0, b"value")
        self.addCleanup(awaitable.close)
        self.assertRaises(TypeError, self.client.update, self.key, lambda _: awaitable)
        self.assertNotIn(self.key, self.client)

    def test_a_blocking_client_works_inside_an_event_loop(self):
        async def use():
            with self.client.lock(self.key):
                self.assertRaises(areg.Busy, self.client.lock(self.key, wait=0.01).acquire)

        asyncio.run(use())

    def test_the_blocking_classes_have_the_methods_and_documentation_of_the_async_ones(self):
        for name in ("Client", "Lock", "Queue", "Job", "Log", "Upload"):
            for method, twin in inspect.getmembers(getattr(areg, f"Async{name}"), inspect.isfunction):
                if not method.startswith("_"):
                    blocking = getattr(getattr(areg, name), method)
                    self.assertEqual(blocking.__doc__, twin.__doc__)
                    self.assertEqual(*(list(inspect.signature(each).parameters) for each in (blocking, twin)))
                    self.assertFalse(inspect.iscoroutinefunction(blocking), blocking)

    def test_the_timeout_of_an_update_covers_its_function(self):
        def slow(_):
            return self.client.queue("empty").take(wait=0.2) or b"late"

        self.assertRaises(areg.Unavailable, self.client.update, self.key, slow, timeout=0.15)
        self.assertNotIn(self.key, self.client)

    def test_a_counter_may_end_with_a_newline(self):
        self.client[self.key] = b"5\n"
        self.assertEqual(self.client.increment(self.key), 6)

    def test_a_lease_that_is_lost_in_a_block_is_not_reported_as_no_effect(self):
        queue = self.client.queue(self.key + " queue", lease=0.01)
        queue.push(b"job")
        for held, take_away in (
            (self.client.lock(self.key, lease=0.01), self.client.lock(self.key).acquire),
            (queue.take(), lambda: queue.take(wait=30)),
        ):
            with self.assertRaises(areg.LeaseError) as caught, held:
                take_away()
            self.assertNotIsInstance(caught.exception, areg.NoEffect)
            self.assertIsInstance(caught.exception.__cause__, areg.Stale)

    def test_an_outage_after_a_block_is_not_reported_as_no_effect(self):
        self.addCleanup(cluster.resume)
        with self.assertRaisesRegex(areg.LeaseError, "no quorum"), self.client.lock(self.key) as lock:
            lock._timeout = 0.2  # only for the release
            cluster.pause()

    def test_a_released_job_moves_to_the_back(self):
        queue = self.client.queue(self.key)
        first, second = queue.push(b"a"), queue.push(b"b")
        queue.take().release()
        self.assertEqual([queue.take().id, queue.take().id], [second, first])

    def test_a_lock_excludes_others_and_is_released_after_an_exception(self):
        other = self.client.lock(self.key, wait=0)
        with self.assertRaises(ZeroDivisionError), self.client.lock(self.key, lease=math.inf) as lock:
            self.assertRaises(areg.Busy, other.acquire)
            self.assertRaises(RuntimeError, lock.acquire)
            lock.renew()
            raise ZeroDivisionError
        other.acquire()

    def test_a_holder_whose_lease_has_ended_is_fenced_off(self):
        late = self.client.lock(self.key, lease=0.01)
        late.acquire()
        with self.client.lock(self.key) as lock:
            self.assertIsNone(self.client.fenced_get("fenced", token=lock.token))
            self.assertRaises(areg.Stale, self.client.fenced_put, "fenced", b"late", token=late.token)
            self.client.fenced_put("fenced", b"new", token=lock.token)
        self.assertRaisesRegex(areg.Stale, "^this token does not hold the lock", late.release)
        self.assertEqual(self.client.fenced_get("fenced", token=None), b"new")

    def test_a_job_returns_to_the_queue_until_it_is_finished(self):
        queue = self.client.queue(self.key)
        job_id = queue.push(b"a\0b")
        late = self.client.queue(self.key, lease=0.01).take()
        with self.assertRaises(ZeroDivisionError), queue.take(wait=30):
            raise ZeroDivisionError
        self.assertRaises(areg.Stale, late.finish)
        with queue.take() as job:
            job.renew()
            self.assertEqual((job.id, job.data, job.attempt, queue.counts()), (job_id, b"a\0b", 3, (0, 1)))
        self.assertEqual((queue.take(), queue.counts()), (None, (0, 0)))

    def test_iterators_return_every_record_across_pages(self):
        log = self.client.log(self.key)
        values = [os.urandom(1 << 20), *(os.urandom(i % 50) for i in range(1499))]
        for i in range(0, 1500, 250):
            last = log.extend(values[i : i + 250])
        self.assertEqual([record.data for record in log], values)
        self.assertEqual([record.data for record in reversed(log)], values[::-1])
        self.assertEqual(len(list(log.read(1024, backward=True))), len([r for r in log if r.position <= 1024]))
        position = log.append(b"x", tags=[7, 2**64 - 1], after=last)
        self.assertRaises(areg.Stale, log.append, b"y", after=last, after_tag=7)
        self.assertEqual(list(log.read(tag=7)), [(b"x", (7, 2**64 - 1), position)])
        log.trim(position)
        self.assertEqual(log.tail(), (position, last))
        self.assertRaises(areg.Stale, next, log.follow(1))

    def test_iterators_return_the_records_before_an_error(self):
        make_damaged_log(self.key)
        log = self.client.log(self.key)
        for records, first in ((log.read(), b"a"), (log.follow(), b"a"), (reversed(log), b"c")):
            self.assertEqual(next(records).data, first)
            self.assertRaisesRegex(areg.Corrupt, "^a register of the log was deleted", next, records)

    def test_follow_stops_when_the_log_is_deleted(self):
        log = self.client.log(self.key)
        log.extend([b"a", b"b"])
        early, late = log.follow(2), log.follow(2)
        self.assertEqual(next(early), next(late))
        del self.client[self.key]
        self.assertRaisesRegex(areg.Stale, "the log was deleted;", next, early)
        log.append(b"new")
        self.assertRaisesRegex(areg.Stale, "deleted and made anew", next, late)

    def test_a_trim_beyond_the_end_removes_nothing(self):
        log = self.client.log(self.key)
        log.append(b"a")
        self.assertRaisesRegex(areg.InvalidArgument, "ends at position 1", log.trim, 3)
        self.assertEqual(log.tail(), (1, 0))
        log.trim(2)
        self.assertEqual(log.tail(), (1, 1))

    def test_follow_continues_after_an_outage(self):
        log = self.client.log(self.key)
        log.append(b"a")
        records = self.client.log(self.key, timeout=0.5).follow()
        self.assertEqual(next(records).data, b"a")
        log.append(b"b")
        cluster.pause()
        outage = threading.Timer(0.7, cluster.resume)
        outage.start()
        self.addCleanup(outage.join)
        self.assertEqual(next(records).data, b"b")

    def test_numbers_that_do_not_fit_are_refused(self):
        log = self.client.log(self.key)
        self.assertRaises(ValueError, self.client.increment, self.key, 2**64 + 1)
        self.assertRaises(TypeError, self.client.increment, self.key, 1.5)
        self.assertRaises(ValueError, log.trim, -1)
        self.assertRaises(ValueError, log.append, b"", tags=[0])
        self.assertRaises(ValueError, log.extend, [b""] * 257)
        self.assertRaises(ValueError, self.client.lock(self.key, lease=0).acquire)
        self.assertRaisesRegex(TypeError, "^lease .*math.inf", self.client.lock(self.key, lease=None).acquire)
        self.assertRaisesRegex(TypeError, "^wait .*math.inf", self.client.lock(self.key, wait=None).acquire)
        self.assertRaises(ValueError, self.client.update, self.key, self.fail, timeout=0)
        self.assertRaises(ValueError, self.client.queue(self.key).take, wait=-1)
        self.assertNotIn(self.key, self.client)

    def test_ctrl_c_ends_every_wait_and_the_client_stays_usable(self):
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        self.client.lock(self.key, lease=math.inf).acquire()
        for wait in (
            self.client.lock(self.key).acquire,
            lambda: self.client.queue("empty").take(wait=math.inf),
            lambda: next(self.client.log("empty").follow()),
        ):
            with self.assertRaises(KeyboardInterrupt):
                threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGINT)).start()
                wait()
            self.assertEqual(self.client.increment("empty", 0), 0)

    def test_an_older_library_is_named_at_the_import(self):
        older = cluster.dir / "older.so"
        older.write_bytes(pathlib.Path(os.environ["AREG_LIBRARY"]).read_bytes().replace(b"\0areg_call", b"\0gone_call"))
        variables = os.environ | {"AREG_LIBRARY": str(older), "PYTHONPATH": str(PYTHON_DIR)}
        result = subprocess.run([sys.executable, "-c", "import areg"], env=variables, capture_output=True, timeout=60)
        self.assertRegex(result.stderr, b"ImportError: .* lacks areg_call_begin.*upgrade")

    def test_an_update_refuses_a_plain_pool(self):
        with harness.Cluster(3, "repl:3", sync="none") as plain, areg.Client(plain.seeds) as client:
            self.assertRaisesRegex(areg.InvalidArgument, "areg-reconfig pool set", client.update, "k", self.fail)


class Async(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.client = await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=30))
        self.key = self.id()

    async def test_many_tasks_take_turns_with_a_lock(self):
        async def work():
            async with self.client.lock(self.key, lease=60) as lock:
                old = await self.client.fenced_get("turns", token=lock.token)
                await self.client.fenced_put("turns", (old or b"") + b"x", token=lock.token)

        await asyncio.gather(*(work() for _ in range(20)))
        self.assertEqual(await self.client.fenced_get("turns", token=None), b"x" * 20)

    async def test_the_function_of_an_update_may_await(self):
        async def change(old):
            return (old or b"") + await self.client.get("empty", b"x")

        await asyncio.gather(*(self.client.update(self.key, change) for _ in range(10)))
        with self.assertRaises(ZeroDivisionError):
            await self.client.update(self.key, lambda _: 1 / 0)
        self.assertEqual(await self.client.get(self.key), b"x" * 10)

    async def test_updates_of_one_key_take_turns_without_conflicts(self):
        runs = []

        def change(old):
            runs.append(old)
            return b"%d" % (int(old or 0) + 1)

        await asyncio.gather(
            *(self.client.update(self.key, change) if i % 2 else self.client.increment(self.key) for i in range(100))
        )
        self.assertEqual((await self.client.get(self.key), len(runs)), (b"100", 50))

    async def test_the_timeout_covers_the_wait_for_a_key(self):
        cluster.pause()
        self.addCleanup(cluster.resume)
        earlier = asyncio.gather(*(self.client.increment(f"{self.key}{i}") for i in range(8)))
        with self.assertRaisesRegex(areg.Unavailable, "earlier calls"):
            await asyncio.create_task(self.client.update(f"{self.key}0", self.fail, timeout=0.05))
        cluster.resume()
        self.assertEqual(await earlier, [1] * 8)
        self.assertEqual(await self.client.increment(f"{self.key}0"), 2)

    async def test_a_lease_that_is_lost_in_a_block_is_not_reported_as_no_effect(self):
        with self.assertRaises(areg.LeaseError):
            async with self.client.lock(self.key, lease=0.01):
                await self.client.lock(self.key).acquire()
        queue = self.client.queue(self.key + " queue", lease=0.01)
        await queue.push(b"job")
        with self.assertRaises(areg.LeaseError):
            async with await queue.take():
                await queue.take(wait=30)

    async def test_iterators_report_a_lost_record_and_a_deleted_log(self):
        make_damaged_log(self.key)
        log = self.client.log(self.key)
        read, followed = log.read(), log.follow(3)
        self.assertEqual([(await anext(records)).data for records in (read, followed)], [b"a", b"c"])
        with self.assertRaises(areg.Corrupt):
            await anext(read)
        await self.client.delete(self.key)
        with self.assertRaises(areg.Stale):
            await anext(followed)

    async def test_waiting_tasks_get_jobs_and_records_from_other_tasks(self):
        queue, log = self.client.queue(self.key), self.client.log("done")

        async def work():
            async with await queue.take(wait=30) as job:
                await log.append(job.data)

        record, *_ = await asyncio.gather(anext(log.follow()), work(), queue.push(b"job"))
        self.assertEqual([record], [each async for each in log])
        self.assertEqual((record.data, await queue.counts()), (b"job", (0, 0)))

    async def test_a_follower_goes_on_after_a_time_limit(self) -> None:
        log = self.client.log(self.key)
        async with contextlib.aclosing(log.follow()) as records:
            for data in (b"a", b"b"):
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(anext(records), 0.02)
                await log.append(data)
                self.assertEqual((await anext(records)).data, data)
        self.assertIsNone(await anext(records, None))

    async def test_a_cancellation_does_not_affect_the_next_call(self):
        for i in range(50):
            task = asyncio.create_task(self.client.increment(self.key, 0))
            asyncio.get_running_loop().call_later(i / 50_000, task.cancel)
            await asyncio.wait([task])
            self.assertEqual(await self.client.increment(self.key, 0), 0)

    async def test_cancelling_and_closing_end_calls_during_an_outage(self):
        cluster.pause()
        self.addCleanup(cluster.resume)
        other = asyncio.create_task(self.client.increment(self.key, timeout=math.inf))
        with self.assertRaises(asyncio.TimeoutError):
            await asyncio.wait_for(self.client.increment(self.key, timeout=math.inf), 0.05)
        await self.client.close()
        with self.assertRaises(areg.Canceled):
            await other


class Cycles(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        gc.disable()  # Then one collection runs the destructors from the oldest object to the newest.
        self.addCleanup(gc.enable)

    def test_a_destructor_cannot_use_what_the_collector_has_freed(self) -> None:
        client, errors = self.enterContext(areg.Client(cluster.seeds, timeout=30)), []

        class Owner:
            def __init__(self, thing: Any, use: Any) -> None:
                self.thing, self.use, self.cycle = thing, use, self

            def __del__(self) -> None:
                try:
                    self.use(self.thing)
                except areg.InvalidArgument as error:
                    errors.append(str(error).partition(":")[0])

        Owner(areg.Client(cluster.seeds), lambda other: other.get(self.id()))
        Owner(client.session(), areg.Session.token)
        Owner(client.transaction(), areg.Transaction.save)
        Owner(client.begin_put(self.id(), b""), areg.Pending.result)
        Owner(client.watch(self.id()), areg.Watch.close)  # This has nothing left to do.
        gc.collect()
        self.assertEqual(errors, ["the client is closed"] + 3 * ["the garbage collector has freed this object"])

    async def test_a_client_goes_on_after_a_task_is_collected_in_an_update(self) -> None:
        has_begun = asyncio.Event()

        async def wait_forever(_: object) -> None:
            has_begun.set()
            await asyncio.Future()

        async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
            asyncio.create_task(client.update(self.id(), wait_forever))
            await asyncio.wait_for(has_begun.wait(), 30)
            with self.assertLogs("asyncio"):  # It reports the task.
                gc.collect()
            self.assertEqual(await client.increment(self.id()), 1)


class Ordinary(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        self.key = self.id()

    def test_a_tag_is_a_base_also_as_text_and_from_json(self) -> None:
        tag = self.client.put(self.key, b"")
        for convert in (str, json.dumps, lambda tag: json.loads(json.dumps(tag))):
            base = convert(tag)
            self.assertEqual(areg.Tag.parse(base), tag)
            tag = self.client.put(self.key, b"", base=base)
            self.assertRaises(areg.Stale, self.client.delete, self.key, base=base)
        for wrong in ("", "1", "1.x", "1." + "f" * 17, [1], [-1, 1], 5):
            self.assertRaises(areg.InvalidArgument, self.client.put, self.key, b"", base=wrong)

    def test_create_writes_only_without_a_value_also_after_a_delete(self) -> None:
        for _ in range(2):
            tag = self.client.create(self.key, b"first")
            with self.assertRaises(areg.Stale) as caught:
                self.client.create(self.key, b"second")
            self.assertEqual((self.client.read(self.key), caught.exception.tag), ((b"first", tag), tag))
            del self.client[self.key]

    @harness.open_only("the seeds are a settings file already")
    def test_paths_are_accepted_as_file_names(self) -> None:
        async def read() -> Any:
            async with areg.AsyncClient(settings) as client:
                return await client.get(self.key)

        settings, export = cluster.dir / "paths.conf", cluster.dir / "paths.export"
        settings.write_text(f"seeds = {json.dumps(cluster.seeds.split(','))};")
        with areg.Client(settings) as client:
            client[self.key] = b"value"
            client.export_to(export, self.key)
        self.assertEqual((asyncio.run(read()), areg.check_export(export).value_count), (b"value", 1))

    def test_every_call_has_a_timeout(self) -> None:
        for name in ("Client", "Lock", "Queue", "Job", "Log", "Upload"):
            for owner in (getattr(areg, name), getattr(areg, f"Async{name}")):
                for method, function in inspect.getmembers(owner, inspect.isfunction):
                    if not method.startswith("_") and method not in ("close", "due", "session"):
                        self.assertIn("timeout", inspect.signature(function).parameters, function)

    def test_help_shows_the_names_and_results_of_methods(self) -> None:
        text = pydoc.plain(pydoc.render_doc(areg.Client))
        self.assertRegex(text, r"\|  begin_read\([^)]*\) -> '?Pending\[.*Value\]")
        self.assertRegex(text, r"\|  put\([^)]*\) -> '?Tag'?\n.*Write")

    def test_methods_that_a_subclass_or_a_mock_replaces_are_used(self) -> None:
        with mock.patch.object(areg.Client, "read", autospec=True, return_value=areg.Value(b"mock", None)):
            self.assertEqual((self.client.get(self.key), self.client[self.key]), (b"mock", b"mock"))
        with mock.patch.object(areg.Lock, "release", autospec=True) as release, self.client.lock(self.key) as lock:
            pass
        release.assert_called_once_with(lock)

    def test_pickles_of_the_first_releases_load(self) -> None:
        for name in ("Record", "Tail", "JobCounts"):
            self.assertIs(pickle.loads(f"careg._calls\n{name}\n.".encode()), getattr(areg, name))

    def test_the_wheel_is_marked_as_typed(self) -> None:
        with mock.patch.dict(os.environ, AREG_WHEEL_LIBRARY="none"):
            wheel = importlib.import_module("backend").build_wheel(str(cluster.dir))
        with zipfile.ZipFile(cluster.dir / wheel) as archive:
            self.assertIn("areg/py.typed", archive.namelist())

    def test_a_job_whose_lease_has_ended_goes_behind_the_waiting_ones(self) -> None:
        queue = self.client.queue(self.key)
        first, second = queue.push(b"a"), queue.push(b"b")
        self.client.queue(self.key, lease=0.01).take()
        harness.wait_until(lambda: queue.counts() == (2, 0), 30, "the lease ends")
        self.assertEqual([queue.take().id, queue.take().id], [second, first])

    def test_a_delayed_job_is_taken_only_after_its_delay(self) -> None:
        queue = self.client.queue(self.key)
        queue.push(b"late", delay=3600)
        queue.push(b"soon", delay=0.05)
        with queue.take(wait=30) as job:
            self.assertEqual(job.data, b"soon")
            job.release(delay=3600)
        self.assertIsNone(queue.take())
        self.assertEqual([(job.state, 3000 < job.left <= 3600) for job in queue.jobs()], [("delayed", True)] * 2)

    def test_a_job_is_set_aside_after_its_attempts_until_it_is_retried_or_dropped(self) -> None:
        queue = self.client.queue(self.key, max_attempts=2)
        bad = queue.push(b"bad")
        for mend in (queue.retry, queue.drop):
            for _ in range(2):
                queue.take().release()
            self.assertIsNone(queue.take())
            self.assertEqual([job[:3] for job in queue.jobs()], [(bad, "dead", 2)])
            mend(bad)
        self.assertEqual(queue.jobs(), [])
        self.assertRaises(areg.NotFound, queue.retry, bad)

    def test_a_job_that_has_ended_is_stale(self) -> None:
        queue = self.client.queue(self.key)
        queue.push(b"")
        with queue.take() as job:
            pass
        for call in (job.release, job.finish, job.renew):
            self.assertRaises(areg.Stale, call)

    def test_a_job_is_released_after_a_refused_argument(self) -> None:
        queue = self.client.queue(self.key)
        queue.push(b"")
        with self.assertRaises(ValueError), queue.take() as job:
            job.release(delay=-1)
        self.assertEqual(queue.counts(), (1, 0))

    def test_a_reader_notices_a_position_or_an_id_of_another_log(self) -> None:
        log = self.client.log(self.key)
        log.append(b"a")
        self.assertEqual(list(log.read(log.tail().last + 1)), [])
        self.assertRaises(areg.Stale, next, log.follow(3))
        old_id = log.id
        del self.client[self.key]
        log.extend([b"b", b"c"])
        self.assertRaisesRegex(areg.Stale, "made anew", next, log.follow(2, log_id=str(old_id)))
        self.assertEqual(next(log.follow(2)).data, b"c")
        self.assertNotIn(log.id, (None, old_id))

    def test_the_progress_of_an_export_is_reported_on_the_calling_thread(self) -> None:
        def progress(_: object) -> None:
            raise LookupError(threading.current_thread())

        self.client[self.key] = os.urandom(1 << 20)
        read_fd, write_fd = os.pipe()
        self.addCleanup(os.close, read_fd)
        self.addCleanup(os.close, write_fd)
        with self.assertRaises(LookupError) as caught:
            self.client.export_to(write_fd, self.key, progress=progress)
        self.assertEqual(caught.exception.args, (threading.current_thread(),))


class Leases(unittest.IsolatedAsyncioTestCase):
    """With Client. Each test awaits what a call returns, if that can be awaited."""

    async def asyncSetUp(self) -> None:
        self.client, self.key = await self.open(), self.id()
        self.rival = await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=30))

    async def open(self) -> Any:
        return self.enterContext(areg.Client(cluster.seeds, timeout=30))

    async def done(self, result: Any) -> Any:
        return await result if inspect.isawaitable(result) else result

    async def until(self, claim: Any) -> None:
        async with asyncio.timeout(30):
            while not claim():
                await asyncio.sleep(0.01)

    async def hold(self, **options: Any) -> tuple[Any, Any]:
        """A lock and a job."""
        lock, queue = self.client.lock(self.key, **options), self.client.queue(self.key + " queue", **options)
        await self.done(queue.push(b"job"))
        await self.done(lock.acquire())
        return lock, await self.done(queue.take())

    async def take_both(self) -> None:
        await self.rival.lock(self.key).acquire(wait=30)
        self.assertIsNotNone(await self.rival.queue(self.key + " queue").take(wait=30))

    async def test_the_holder_learns_how_much_of_its_lease_is_left(self) -> None:
        self.assertEqual(self.client.lock(self.key).lease_left, 0)
        for held in await self.hold(lease=100):
            self.assertTrue(50 < held.lease_left <= 100)
            await self.done(held.release())
            self.assertEqual(held.lease_left, 0)

    async def test_auto_renew_keeps_leases_also_through_an_outage(self) -> None:
        lock, job = await self.hold(lease=6, auto_renew=True)
        self.addCleanup(cluster.resume)
        cluster.pause()
        await self.until(lambda: job.lease_left < 3.9)  # A renewal is due.
        cluster.resume()
        await self.until(lambda: min(lock.lease_left, job.lease_left) > 4)
        self.assertFalse(lock.lost.is_set() or job.lost.is_set())
        await self.done(lock.release())
        await self.done(job.finish())

    async def test_a_block_is_told_when_its_lease_is_lost(self) -> None:
        self.addCleanup(cluster.resume)
        lock = self.client.lock(self.key, lease=0.2, auto_renew=True)
        with self.assertRaisesRegex(areg.LeaseError, "its lease was lost"):
            async with contextlib.AsyncExitStack() as stack:
                enter = stack.enter_async_context if hasattr(lock, "__aenter__") else stack.enter_context
                await self.done(enter(lock))
                cluster.pause()
                await self.until(lock.lost.is_set)
                self.assertEqual(lock.lease_left, 0)
                cluster.resume()

    async def test_a_release_is_no_loss(self) -> None:
        lock = self.client.lock(self.key, lease=60, auto_renew=True)
        for _ in range(50):
            await self.done(lock.acquire())
            await self.done(lock.release())
            self.assertFalse(lock.lost.is_set())

    async def test_closing_the_client_ends_the_renewals(self) -> None:
        lock, job = await self.hold(lease=0.2, auto_renew=True)
        await self.done(self.client.close())
        await self.until(lambda: lock.lost.is_set() and job.lost.is_set())
        await self.take_both()

    async def test_a_forgotten_lock_or_job_is_not_renewed(self) -> None:
        await self.hold(lease=0.2, auto_renew=True)
        await self.take_both()

    async def test_a_release_and_a_finish_can_be_repeated_after_an_outage(self) -> None:
        lock, job = await self.hold(lease=math.inf)
        self.addCleanup(cluster.resume)
        cluster.pause()
        for end in (lock.release, job.finish):
            with self.assertRaises(areg.Unavailable):
                await self.done(end(timeout=0.05))
        cluster.resume()
        await self.done(lock.release())
        await self.done(job.finish())
        await self.rival.lock(self.key).acquire(wait=0)
        self.assertEqual(await self.rival.queue(self.key + " queue").jobs(), [])


class AsyncLeases(Leases):
    async def open(self) -> Any:
        return await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=30))

    async def test_another_event_loop_is_refused(self) -> None:
        for call in (self.client.get(self.key), self.client.close()):
            with self.assertRaisesRegex(RuntimeError, "another event loop"):
                await asyncio.to_thread(asyncio.run, call)
        self.assertIsNone(await self.client.get(self.key))

    async def test_a_client_can_be_closed_before_it_is_opened_and_opened_again(self) -> None:
        client = areg.AsyncClient(cluster.seeds, timeout=30)
        await client.close()
        for number in (1, 2):
            async with client:
                self.assertEqual(await client.increment(self.key), number)

    @harness.open_only("it starts its own hosts")
    async def test_many_calls_on_a_dead_pool_do_not_delay_a_healthy_one(self) -> None:
        stack = self.enterContext(contextlib.ExitStack())
        pools = stack.enter_context(harness.Clients("python_pools"))
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2")}
        dead = '{ name = "dead"; prefix = "dead/"; code = "repl:1"; decided = true; on = [ "s2" ]; }'
        options = {"code": "repl:1", "decided": True, "on": ["s1"], "more_pools": [dead]}
        hosts = harness.start_genesis(stack, pools, addresses, "--sync", "none", **options)
        async with areg.AsyncClient(pools.seeds, timeout=math.inf, inflight_max=8) as client:
            await client.increment("dead/0")
            hosts["s2"].kill()
            waiting = [asyncio.create_task(client.increment(f"dead/{i}")) for i in range(500)]
            async with asyncio.timeout(30), client.lock("lock") as lock:
                await asyncio.gather(lock.renew(), *(client.put(f"key {i}", b"") for i in range(100)))
            self.assertFalse(any(task.done() for task in waiting))
        for error in await asyncio.gather(*waiting, return_exceptions=True):
            self.assertIsInstance(error, areg.Canceled)


class Sharing(unittest.TestCase):
    def test_a_forked_child_cannot_end_the_lease_of_its_parent(self) -> None:
        with areg.Client(cluster.seeds, timeout=30) as client, client.lock(self.id(), lease=6, auto_renew=True) as lock:
            if not (child := os.fork()):
                try:
                    self.assertRaises(areg.InvalidArgument, lock.release)
                    client.close()
                    with areg.Client(cluster.seeds, timeout=30) as own:
                        self.assertRaises(areg.Busy, own.lock(self.id(), wait=0).acquire)
                    os._exit(0)
                finally:
                    os._exit(1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            end = time.monotonic() + lock.lease_left
            harness.wait_until(lambda: time.monotonic() + lock.lease_left > end + 0.5, 30, "a renewal")


class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "repl:3", secure=True, sync="none", decided=True))
        keys = {name: harness.keygen(cls.cluster.dir, name) for name in ("write", "read", "unlisted")}
        for role in ("write", "read"):
            harness.must(cls.cluster.reconfig("allow", "add", role, keys[role], "--role", role, "--prefix", "app/"))

    def client(self, name):
        return areg.Client(self.cluster.seed("s1"), secret=self.cluster.dir / f"{name}.secret", timeout=30)

    def test_clients_of_one_process_have_their_own_rights(self):
        with self.client("write") as writer, self.client("read") as reader:
            writer["app/key"] = b"value"
            self.assertEqual(reader["app/key"], b"value")
            self.assertRaisesRegex(areg.AccessDenied, "role", reader.put, "app/key", b"other")
            self.assertRaisesRegex(PermissionError, "role", reader.increment, "app/counter")
            self.assertRaisesRegex(areg.AccessDenied, "prefix", writer.put, "key", b"value")
            self.assertRaisesRegex(areg.AccessDenied, "prefix", writer.list_keys, "other/")
            self.assertEqual(writer["app/key"], b"value")

    def test_an_async_client_finds_its_key_after_a_change_of_directory(self):
        async def use(name):
            with contextlib.chdir(self.cluster.dir):
                unopened = areg.AsyncClient(self.cluster.seed("s1"), secret=f"{name}.secret", timeout=30)
            async with unopened as client:
                await client.put("app/async", b"1")
                return await client.increment("app/async"), len(await client.list_keys("app/async"))

        self.assertEqual(asyncio.run(use("write")), (2, 1))
        self.assertRaisesRegex(areg.AccessDenied, "role", asyncio.run, use("read"))

    def test_a_refused_client_is_told_why_long_before_its_timeout(self):
        keyless = functools.partial(areg.Client, self.cluster.addresses["s1"], timeout=30)
        for make, words in ((lambda: self.client("unlisted"), "not on the allow-list"), (keyless, "closed")):
            for call in (lambda one: one.read("key"), areg.Client.list_keys, areg.Client.ping):
                begin = time.monotonic()
                with make() as client:
                    self.assertRaisesRegex(areg.AccessDenied, words, call, client)
                self.assertLess(time.monotonic() - begin, 20)

    def test_the_command_exits_with_7_and_the_reason(self):
        reading = [["get", "app/key"], ["stat", "app/key"], ["ls", "app/"], ["ping"], ["log", "tail", "app/log"]]
        writing = [["put", "app/key", "value"], ["del", "app/key"], ["log", "append", "app/log", "record"]]
        for name, commands, words in (("unlisted", reading + writing, b"allow-list"), ("read", writing, b"role")):
            for command in commands:
                refused = self.cluster.areg(*command, "--secret", self.cluster.dir / f"{name}.secret")
                self.assertEqual((refused.returncode, refused.stdout), (7, b""), refused)
                self.assertIn(words, refused.stderr)

    def test_an_unusable_key_file_is_named(self):
        self.assertRaisesRegex(areg.AccessDenied, "missing.secret", self.client, "missing")
        self.assertRaises(areg.InvalidArgument, self.client, "write.secret\0")


if __name__ == "__main__":
    harness.main()
