"""
Transactions in Python, blocking and with asyncio, on real clusters (docs/use/transactions.md).

With AREG_TEST_SLOW=1, there are 1,000 repeated requests, and the time of a commit is judged.
"""

import asyncio
import contextlib
import itertools
import re
import signal
import subprocess
import sys
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
from harness import IS_SLOW, SOURCE_DIR, admit
from library import PYTHON_VARIABLES, areg

KEYS_MAX, BYTES_MAX = 128, 4 << 20
FREE_SECONDS_MAX = 2.5 if IS_SLOW else 10  # The default suite shares the machine.

cluster = harness.Cluster(3, "repl:3", name="python-txn", sync="none", transactional=True, shards=4)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


def python(code: str, *arguments: str) -> list[str]:
    """The command for a program that has the package."""
    return ["env", *PYTHON_VARIABLES, sys.executable, "-B", "-c", code, *arguments]


def writing(values: dict[str, bytes], reply: object = None) -> Callable[[Any], object]:
    def write(txn: Any) -> object:
        for key, value in values.items():
            txn[key] = value
        return reply

    return write


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        self.x, self.y, self.request = (f"{self.id()}/{name}" for name in ("x", "y", "request"))

    def assert_values(self, *values: bytes | None) -> None:
        self.assertEqual(self.client.get_many([self.x, self.y]), list(values))
        self.assertEqual([self.client.get(self.x), self.client.get(self.y)], list(values))


class Blocking(Case):
    def test_a_transaction_sees_its_own_writes_and_others_see_them_after_the_commit(self) -> None:
        tag = self.client.put(self.x, b"old")

        def move(txn: Any) -> int:
            self.assertEqual(txn.read(self.x), (b"old", tag))
            self.assertRaises(KeyError, lambda: txn[self.y])
            txn.put(self.y, txn[self.x], ttl=3600)
            del txn[self.x]
            self.assertEqual((self.x in txn, txn.get(self.x, 5)), (False, 5))
            self.assertEqual(txn.get_many([self.y, self.x, self.y]), [b"old", None, b"old"])
            self.assert_values(b"old", None)
            return 7

        self.assertEqual(self.client.transact(move), 7)
        self.assert_values(None, b"old")
        self.assertAlmostEqual(self.client.ttl(self.y), 3600, delta=60)
        self.assertEqual([key.key.decode() for key in self.client.list_keys(self.id())], [self.y])
        self.assertEqual(self.client.get_many([]), [])

    def test_an_exception_ends_the_call_without_effect(self) -> None:
        for error in (ZeroDivisionError(), KeyboardInterrupt(), areg.Stale("of another call")):

            def fail(txn: Any) -> None:
                txn[self.x] = txn[self.y] = b"lost"
                raise error

            with self.assertRaises(type(error)) as raised:
                self.client.transact(fail, request=self.request)
            self.assertIs(raised.exception, error)
        self.assert_values(None, None)
        self.assertNotIn(self.request, self.client)

    def test_a_with_block_commits_at_its_end_unless_it_has_raised_or_committed(self) -> None:
        with self.client.transaction() as txn:
            txn[self.x] = b"1"
            self.assert_values(None, None)
        with self.client.transaction() as txn:
            txn[self.y] = txn[self.x]
            self.assertEqual(txn.commit(b"ok", request=self.request), b"ok")
        with self.assertRaises(ZeroDivisionError), self.client.transaction() as txn:
            txn[self.x] = b"lost"
            raise ZeroDivisionError
        for way_to_commit in (txn.commit, txn.save):
            self.assertRaisesRegex(areg.InvalidArgument, "has raised", way_to_commit)
        with self.assertRaises(areg.Stale), self.client.transaction() as txn:
            txn[self.y] = txn[self.x] + b"lost"
            self.client[self.x] = b"2"
        self.assert_values(b"2", b"1")

    def test_a_conflict_restarts_the_function_even_if_that_hides_the_error(self) -> None:
        for hidden in ((), (areg.Stale,)):
            self.client.transact(writing({self.x: b"1", self.y: b"1"}))
            runs = itertools.count(1)

            def join(txn: Any) -> int:
                run, x, y = next(runs), txn[self.x], b"?"
                if run == 1:
                    self.client.transact(writing({self.x: b"2", self.y: b"2"}))
                with contextlib.suppress(*hidden):
                    y = txn[self.y]
                    self.assertEqual(x, y)
                txn[self.x] = x + y
                return run

            self.assertEqual(self.client.transact(join), 2)
            self.assert_values(b"22", b"2")

    def test_a_failed_expectation_is_final(self) -> None:
        tag = self.client.put(self.x, b"kept")
        for expected in (None, "1.1"):
            with self.assertRaisesRegex(areg.Stale, re.escape(self.x)) as raised:
                self.client.transact(lambda txn: (txn.put(self.y, b"lost"), txn.expect(self.x, expected)))
            self.assertEqual(raised.exception.tag, tag)
        self.assert_values(b"kept", None)
        self.client.transact(lambda txn: (txn.expect(self.x, tag), txn.expect(self.y, None), txn.put(self.y, b"new")))
        self.assert_values(b"kept", b"new")

    def test_a_repeated_request_gets_the_first_reply_without_a_run(self) -> None:
        self.assertEqual(self.client.transact(writing({self.x: b"1"}, b"ok"), request=self.request, keep=600), b"ok")
        self.assertEqual(self.client.transact(self.fail, request=self.request), b"ok")
        self.assertAlmostEqual(self.client.ttl(self.request), 600, delta=60)
        for function in (writing({}), self.fail):
            self.assertEqual(self.client.transact(function, request=self.y), b"")

    def test_a_commit_gets_the_first_reply_even_after_a_conflict_or_a_failed_expectation(self) -> None:
        conflicting, failing, other = (self.client.transaction() for _ in range(3))
        conflicting.get(self.x)
        self.client.transact(writing({self.x: b"1"}, b"first"), request=self.request)
        self.assertRaises(areg.Stale, conflicting.get, self.y)
        for txn in (failing, other):
            self.assertRaises(areg.Stale, txn.expect, self.x, None)
        for txn in (conflicting, failing):
            self.assertEqual(txn.commit(b"second", request=self.request), b"first")
        self.assertRaises(areg.Stale, other.commit, b"second", request=self.y)
        self.assert_values(b"1", None)

    def test_a_request_key_with_another_value_is_refused(self) -> None:
        self.client[self.request] = b"no reply"
        for commit in (lambda **options: self.client.transact(self.fail, **options), self.client.transaction().commit):
            self.assertRaisesRegex(areg.InvalidArgument, "unused key", commit, request=self.request)
        self.assertEqual(self.client[self.request], b"no reply")

    def test_a_loaded_transaction_keeps_its_reply_unless_the_commit_has_one(self) -> None:
        txn = self.client.transaction()
        txn._set_reply(b"saved")  # as areg_txn_reply() in a C program
        self.assertEqual(self.client.transaction(txn.save()).commit(request=self.x), b"saved")
        self.assertEqual(self.client.transaction(txn.save()).commit(b"", request=self.y), b"")

    def test_each_request_counts_once_although_it_runs_three_times_at_once(self) -> None:
        count = 1000 if IS_SLOW else 60

        def add(txn: Any) -> bytes:
            txn[self.x] = b"%d" % (int(txn.get(self.x, b"0")) + 1)
            return bytes(txn[self.x])

        with contextlib.ExitStack() as stack, ThreadPoolExecutor(3) as pool:
            clients = [stack.enter_context(areg.Client(cluster.seeds, timeout=30)) for _ in range(3)]
            for number in range(1, count + 1):
                replies = pool.map(lambda client: client.transact(add, request=f"{self.request}/{number}"), clients)
                self.assertEqual(list(replies), [b"%d" % number] * 3)
        self.assert_values(b"%d" % count, None)

    def test_another_process_commits_a_saved_transaction_once_unless_a_read_key_has_changed(self) -> None:
        program = (
            "import areg, sys\n"
            "txn = areg.Client().transaction(sys.stdin.buffer.read())\n"
            "txn[sys.argv[1]] += b' and second'\n"
            "print(txn.commit(sys.argv[3].encode(), request=sys.argv[2]).decode())\n"
        )

        def commit(saved: bytes, reply: str) -> Any:
            return harness.run(python(program, self.y, self.request, reply), cluster.seeds, saved)

        def begin() -> bytes:
            txn = self.client.transaction()
            txn[self.y] = txn[self.x]
            return bytes(txn.save())

        self.client[self.x] = b"outdated"
        saved = begin()
        self.client[self.x] = b"first"
        self.assertIn(b"Stale", commit(saved, "lost").stderr)
        self.assert_values(b"first", None)
        saved = begin()
        self.assertEqual([harness.must(commit(saved, reply)).stdout for reply in "ab"], [b"a\n"] * 2)
        self.assert_values(b"first", b"first and second")
        for damaged in (b"", saved[:-1], saved + b"\0", b"no transaction"):
            self.assertRaises(areg.InvalidArgument, self.client.transaction, damaged)

    def test_the_limit_of_keys_counts_reads_writes_and_the_request(self) -> None:
        keys = [f"{self.x}/{number}" for number in range(KEYS_MAX)]
        self.client.transact(writing(dict.fromkeys(keys, b"kept")))
        self.assertRaises(areg.TooBig, self.client.transact, writing(dict.fromkeys([*keys, self.y], b"")))
        self.assertRaises(areg.TooBig, self.client.transact, writing(dict.fromkeys(keys, b"")), request=self.request)
        self.assertRaises(areg.TooBig, self.client.get_many, [*keys, self.y])
        self.assertEqual(self.client.get_many(keys), [b"kept"] * KEYS_MAX)

    def test_the_limit_of_bytes_counts_old_and_new_values(self) -> None:
        half = bytes(BYTES_MAX // 2)
        self.assertRaises(areg.TooBig, self.client.transact, writing({self.x: half, self.y: half + b"!"}))
        self.client.transact(writing({self.x: half, self.y: half}))
        self.assertRaises(areg.TooBig, self.client.transact, writing({self.x: b"!", self.y: b""}))
        self.assertTrue(self.client.get_many([self.x, self.y]) == [half, half])

    def test_mistakes_are_refused_without_effect(self) -> None:
        write, awaitable = {self.x: b"lost", self.y: b"lost"}, asyncio.sleep(0)
        self.addCleanup(awaitable.close)
        self.assertRaises(TypeError, self.client.transact, writing(write, awaitable))
        self.assertRaises(TypeError, self.client.transact, writing(write, "text"), request=self.request)
        self.assertRaises(TypeError, self.client.get_many, self.x)
        self.assertRaises(areg.InvalidArgument, self.client.transact, writing(write), request="")
        self.assertRaisesRegex(areg.InvalidArgument, "needs request", self.client.transact, writing(write), keep=60)
        self.assertRaisesRegex(areg.InvalidArgument, "needs request", self.client.transaction().commit, keep=60)
        for keep, error in ((0, areg.InvalidArgument), (float("inf"), areg.InvalidArgument), ("1h", TypeError)):
            self.assertRaisesRegex(error, "keep (must|is)", self.client.transact, self.fail, request="r", keep=keep)
        self.assertRaisesRegex(TypeError, "not iterable", list, self.client.transaction())
        self.assertRaises(areg.InvalidArgument, self.client.transact, writing(write), request=self.y)
        self.assertRaises(areg.InvalidArgument, self.client.transact, writing(write | {"": b""}))
        self.assertRaises(areg.InvalidArgument, self.client.transact, lambda txn: (writing(write)(txn), txn.commit()))
        committed = self.client.transaction()
        committed.commit()
        for ended in (committed, self.client.transact(lambda txn: txn)):
            self.assertRaises(areg.InvalidArgument, ended.put, self.x, b"lost")
            self.assertRaises(areg.InvalidArgument, ended.get, self.x)
            self.assertRaises(areg.InvalidArgument, ended.commit)
        self.assert_values(None, None)

    def test_the_timeout_ends_endless_conflicts(self) -> None:
        def lose(txn: Any) -> None:
            txn[self.y] = txn.get(self.x, b"")
            self.client[self.x] = b"kept"

        self.client[self.x] = b"kept"  # The timeout may end the first run before its put.
        self.assertRaises((areg.Unavailable, areg.MaybeApplied), self.client.transact, lose, timeout=0.3)
        self.assert_values(b"kept", None)

    def test_a_read_ends_at_its_own_timeout_and_the_transaction_goes_on(self) -> None:
        def read(txn: Any) -> None:
            begin = time.monotonic()
            single.pause("s1")
            try:
                self.assertRaises(areg.Unavailable, txn.get, "x", timeout=0.2)
            finally:
                single.resume("s1")
            self.assertLess(time.monotonic() - begin, 10)
            txn["y"] = txn["x"]

        single = self.enterContext(harness.Cluster(1, "repl:1", sync="none", transactional=True))
        with areg.Client(single.seeds, timeout=30) as client:
            client["x"] = b"value"
            client.transact(read)
            self.assertEqual(client["y"], b"value")

    def test_a_plain_pool_is_refused_with_the_command_that_changes_it(self) -> None:
        with harness.Cluster(1, "repl:1", sync="none") as plain, areg.Client(plain.seeds) as client:
            for function in (writing({"x": b"", "y": b""}), lambda txn: txn.get("x")):
                self.assertRaisesRegex(areg.InvalidArgument, "areg-reconfig pool set", client.transact, function)
            self.assertEqual(list(client), [])

    def test_the_examples_of_the_manual_print_what_they_state(self) -> None:
        page = (SOURCE_DIR / "docs/use/transactions.md").read_text()
        code = "".join(re.findall(r"(?ms)^```python\n(.*?)^```", page))
        printed = harness.must(harness.run(python(code), cluster.seeds)).stdout.decode()
        self.assertEqual(printed.splitlines(), re.findall(r"# prints (.*)", code) or None)


class Async(Case, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.tasks = await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=30))

    async def test_tasks_of_one_client_lose_no_update_and_never_see_half_of_one(self) -> None:
        async def add(txn: Any) -> None:
            x, y = await asyncio.gather(txn.get(self.x, b""), txn.get(self.y, b""))
            self.assertEqual(x, y)
            txn[self.x] = txn[self.y] = x + b"."

        async def work() -> None:
            for _ in range(5):
                await self.tasks.transact(add)
                self.assertEqual(*await self.tasks.get_many([self.x, self.y]))

        await asyncio.gather(*(work() for _ in range(8)))
        self.assert_values(b"." * 40, b"." * 40)

    async def test_a_conflict_in_a_task_group_restarts_the_function(self) -> None:
        async def copy(txn: Any) -> None:
            txn[self.y] = await txn.get(self.x, b"outdated")
            if self.x not in self.client:
                self.client[self.x] = b"new"
            async with asyncio.TaskGroup() as group:
                group.create_task(txn.get(self.request))
                group.create_task(txn.get(self.request + "2"))

        await self.tasks.transact(copy)
        self.assert_values(b"new", b"new")

    async def test_a_with_block_commits_at_its_end_unless_it_has_raised(self) -> None:
        async with self.tasks.transaction() as txn:
            txn[self.x] = await txn.get(self.y, b"1")
        with self.assertRaises(asyncio.CancelledError):
            async with self.tasks.transaction() as txn:
                txn[self.y] = b"lost"
                raise asyncio.CancelledError
        self.assert_values(b"1", None)

    async def test_a_condition_without_await_stops_the_commit(self) -> None:
        def forget(txn: Any) -> None:
            txn[self.x] = b"new"
            self.addCleanup(txn.expect(self.y, "1.1").close)

        txn = self.tasks.transaction()
        forget(txn)
        self.assertRaisesRegex(areg.InvalidArgument, "await each expect", txn.save)
        for commit in (txn.commit, lambda: self.tasks.transact(forget)):
            with self.assertRaisesRegex(areg.InvalidArgument, "await each expect"):
                await commit()
        with self.assertRaises(areg.Stale):
            await self.tasks.transact(lambda txn: txn.expect(self.y, "1.1"))
        self.assert_values(None, None)
        txn = self.tasks.transaction()
        await asyncio.gather(txn.expect(self.x, None), txn.expect(self.y, None))
        txn[self.x] = b"new"
        await txn.commit()
        self.assert_values(b"new", None)

    async def test_a_cancellation_at_any_turn_of_the_loop_leaves_all_or_nothing_and_no_locked_key(self) -> None:
        for turn_count in itertools.count():
            value = b"%d" % turn_count
            task = asyncio.create_task(self.tasks.transact(writing({self.x: value, self.y: value})))
            for _ in range(turn_count):
                await asyncio.sleep(0)
            is_running = task.cancel()
            await asyncio.wait([task])
            self.assertEqual(*await self.tasks.get_many([self.x, self.y], timeout=0.9))  # A host's timer takes 1 s.
            if not is_running:
                break
        self.assert_values(value, value)


class Crashes(unittest.TestCase):
    WRITER = (
        "import areg, itertools\n"
        "client = areg.Client(timeout=30)\n"
        "for number in itertools.count():\n"
        "    client.transact(lambda txn: [txn.put(key, b'%d' % number) for key in ('a/primary', 'b/other')])\n"
    )

    def freeze_in_a_commit(self, writer: subprocess.Popen[bytes], reader: Any) -> float:
        """Stop the writer at a moment at which it has locked the second key; returns that moment."""
        seen = reader.get("b/other")
        for _ in range(100):
            harness.wait_until(lambda: reader.get("b/other") != seen, 20, "the writer commits")
            writer.send_signal(signal.SIGSTOP)
            begin = time.monotonic()
            try:
                seen = reader.get("b/other", timeout=0.4)
            except (areg.Unavailable, areg.Busy):
                return begin
            writer.send_signal(signal.SIGCONT)
        self.fail("the key was never locked")

    def test_the_keys_of_a_killed_client_are_soon_readable_also_with_a_limited_key(self) -> None:
        closed = harness.Cluster(name="txn-kill", secure=True, sync="none", transactional=True, shards=4)
        self.enterContext(closed)
        admin = self.enterContext(areg.Client(closed.seeds, timeout=30))
        limited = self.enterContext(areg.Client(admit(closed, "reader", "read", "--prefix", "b/").seeds, timeout=30))
        self.assertRaises(areg.AccessDenied, limited.get_many, ["a/primary", "b/other"])
        for reader in (admin, limited):
            with harness.start(python(self.WRITER), closed.seeds) as writer:
                try:
                    begin = self.freeze_in_a_commit(writer, reader)
                finally:
                    writer.kill()
            value = reader.get("b/other")
            self.assertEqual(admin.get("a/primary"), value)
            print(f"{time.monotonic() - begin:.2f} s", end=" ", file=sys.stderr)
            self.assertLess(time.monotonic() - begin, FREE_SECONDS_MAX)


if __name__ == "__main__":
    harness.main()
