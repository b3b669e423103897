"""
An exception at any instant of any public call of the Python package: from a trace function, a cancellation or a signal.

Afterwards the result was complete or the exception has arrived, the client works, and no lock or job is stuck.
"""

import asyncio
import contextlib
import dis
import gc
import inspect
import io
import itertools
import os
import signal
import sys
import threading
import time
import traceback
import unittest
import warnings
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from types import FrameType
from typing import Any, NamedTuple
from unittest import mock

import harness
from harness import IS_SLOW, slow
from library import areg

PACKAGE = areg.__path__[0] + os.sep
SECONDS = 60  # for leases and waits: no check relies on the end of a lease
KEYS = (f"key {number}" for number in itertools.count())
RECORDS = [(b"a", (), 1), (b"b", (), 2)]
ASYNC_NAMES = {"__aenter__": "__enter__", "__aexit__": "__exit__", "__aiter__": "__iter__", "__anext__": "__next__"}

cluster = harness.Cluster(1, "repl:1", name="python_exceptions", sync="none", transactional=True, objects=True)
small = harness.Cluster(1, "repl:1", name="python_exceptions_small", sync="none")  # for listing all keys


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)
    client = unittest.enterModuleContext(areg.Client(cluster.seeds, timeout=SECONDS))
    client["fixed/1"] = client["fixed/2"] = b"value"
    client.put("expiring", b"", ttl=3600)
    client.log("log").extend([b"a", b"b"])
    client.export_to(cluster.dir / "export", "fixed/")
    with areg.Client(unittest.enterModuleContext(small).seeds, timeout=SECONDS) as other:
        other["1"] = other["2"] = b""
    with areg.Client(cluster.seeds, pool="objects", timeout=SECONDS) as other, other.open("fixed", "wb") as file:
        file.write(b"value")


class CtrlC(KeyboardInterrupt):
    pass


class TimeLimit(RuntimeError):
    pass


INJECTED = CtrlC, TimeLimit, asyncio.CancelledError


class Case(NamedTuple):
    """One use of a method. NEW stands for an unused key. `expected` is the result, a test of it, or an exception."""

    arguments: tuple[Any, ...] = ()
    expected: Any = None
    options: dict[str, Any] = {}


NEW = object()


def is_a(name: str) -> Callable[[object], bool]:
    return lambda result: type(result).__name__.removeprefix("Async") == name


def is_number(result: object) -> bool:
    return isinstance(result, int) and result > 0


def has_value(result: Any) -> bool:
    return bool(result.data == b"value")


def has_two_values(report: Any) -> bool:
    return bool(report.value_count == 2)


def write_two(txn: Any) -> bytes:
    txn["left"] = txn["right"] = os.urandom(8)
    return b"value"


def has_size(info: Any) -> bool:
    return bool(info.size == 5)


OBJECT_CALLS = "open", "stat_object", "list_objects", "delete_object", "collect", "create_upload", "upload"

# By the names of the blocking classes.
CASES: dict[str, list[Case]] = {
    "Client.__init__": [Case()],
    "Client.__enter__": [Case((), is_a("Client"))],
    "Client.__exit__": [Case((None, None, None))],
    "Client.close": [Case()],
    "Client.__getitem__": [Case(("fixed/1",), b"value")],
    "Client.__setitem__": [Case((NEW, b""))],
    "Client.__delitem__": [Case((NEW,))],
    "Client.__contains__": [Case((NEW,), False)],
    "Client.__iter__": [Case((), [b"1", b"2"])],
    "Client.get": [Case(("fixed/1",), b"value"), Case((NEW, b"default"), b"default")],
    "Client.read": [Case(("fixed/1",), has_value), Case(("",), areg.InvalidArgument)],
    "Client.put": [Case((NEW, b""), is_a("Tag")), Case(("fixed/1", b""), areg.Stale, {"base": "1.1"})],
    "Client.delete": [Case((NEW,), is_a("Tag"))],
    "Client.stat": [Case(("fixed/1",), lambda size: size.size == 5)],
    "Client.list_keys": [Case(("fixed/",), lambda keys: [key.key for key in keys] == [b"fixed/1", b"fixed/2"])],
    "Client.watch": [Case((NEW,), is_a("list"), {"wait": 0})],
    "Client.wait_change": [Case(("fixed/1", None), has_value)],
    "Client.scan": [Case(("fixed/",), lambda entries: [entry.value for entry in entries] == [b"value"] * 2)],
    "Client.ping": [Case((), lambda hosts: [host.id for host in hosts] == ["s1"])],
    "Client.export_to": [Case((os.devnull, "fixed/"), has_two_values, {"progress": repr})],
    "Client.import_from": [Case((cluster.dir / "export",), has_two_values, {"force": True})],
    "Client.begin_read": [Case(("fixed/1",), lambda pending: has_value(pending.result()))],
    "Client.begin_put": [Case((NEW, b""), lambda pending: pending.result().z > 0)],
    "Client.begin_delete": [Case((NEW,), lambda pending: is_a("Tag")(pending.result()))],
    "Client.begin_stat": [Case(("fixed/1",), lambda pending: pending.result().size == 5)],
    "Client.create": [Case((NEW, b""), is_a("Tag"))],
    "Client.update": [Case((NEW, lambda old: b"new"), b"new")],
    "Client.increment": [Case((NEW,), 1)],
    "Client.fenced_get": [Case((NEW,), None, {"token": 1})],
    "Client.fenced_put": [Case((NEW, b""), None, {"token": 1})],
    "Client.transact": [Case((write_two,), b"value", {"request": NEW})],
    "Client.get_many": [Case((["fixed/1", "absent"],), [b"value", None])],
    "Client.transaction": [Case((), is_a("Transaction"))],
    "Client.lock": [Case((NEW,), is_a("Lock"))],
    "Client.lease": [Case((NEW, b""), is_a("Lease"))],
    "Client.ttl": [Case(("expiring",), is_a("float"))],
    "Client.renew": [Case(("expiring", "1.1"), areg.Stale, {"ttl": SECONDS})],
    "Client.queue": [Case((NEW,), is_a("Queue"))],
    "Client.log": [Case((NEW,), is_a("Log"))],
    "Client.due": [Case((SECONDS,), is_a("Due"))],
    "Client.hits": [Case((), is_a("Hits"))],
    "Client.session": [Case((), is_a("Session")), Case(("no token",), areg.InvalidArgument)],
    "Client.open": [Case(("fixed",), is_a("ObjectReader")), Case((NEW, "xb"), is_a("ObjectWriter"))],
    "Client.stat_object": [Case(("fixed",), has_size)],
    "Client.list_objects": [Case(("fixed",), lambda entries: [entry.size for entry in entries] == [5])],
    "Client.delete_object": [Case((NEW,), areg.NotFound)],
    "Client.collect": [Case((NEW,), 0)],
    "Client.create_upload": [Case((NEW,), is_a("Upload"))],
    "Client.upload": [Case((NEW, "0" * 32), is_a("Upload"))],
    "Upload.open_part": [Case((2,), is_a("ObjectWriter"))],
    "Upload.stat": [Case((), lambda info: has_size(info.parts[0]))],
    "Upload.complete": [Case(([1],), has_size)],
    "Upload.abort": [Case()],
    "ObjectWriter.write": [Case((b"",), 0)],
    "ObjectWriter.tell": [Case((), 5)],
    "ObjectWriter.writable": [Case((), True)],
    "ObjectWriter.info": [Case()],
    "ObjectWriter.commit": [Case((), has_size)],
    "ObjectWriter.abort": [Case()],
    "ObjectWriter.close": [Case()],
    "ObjectWriter.__enter__": [Case((), is_a("ObjectWriter"))],
    "ObjectWriter.__await__": [Case((), is_a("ObjectWriter"))],
    "ObjectWriter.__exit__": [Case((None, None, None)), Case((OSError, OSError(), None))],
    "ObjectReader.read": [Case((5,), b"value")],
    "ObjectReader.readinto": [Case((bytearray(),), 0)],
    "ObjectReader.readline": [Case((0,), b"")],
    "ObjectReader.seek": [Case((-1, os.SEEK_END), 4)],
    "ObjectReader.tell": [Case((), 0)],
    "ObjectReader.close": [Case()],
    "ObjectReader.__enter__": [Case((), is_a("ObjectReader"))],
    "ObjectReader.__await__": [Case((), is_a("ObjectReader"))],
    "ObjectReader.__exit__": [Case((None, None, None))],
    "ObjectReader.__iter__": [Case((), is_a("ObjectReader"))],
    "ObjectReader.__next__": [Case((), b"value")],
    "Session.read": [Case(("fixed/1",), has_value)],
    "Session.get": [Case((NEW, b"default"), b"default")],
    "Session.put": [Case((NEW, b""), is_a("Tag"))],
    "Session.delete": [Case((NEW,), is_a("Tag"))],
    "Session.token": [Case((), is_a("str"))],
    "Session.include": [Case()],
    "Session.__enter__": [Case((), is_a("Session"))],
    "Session.__exit__": [Case((None, None, None))],
    "Session.__getitem__": [Case(("fixed/1",), b"value")],
    "Session.__setitem__": [Case((NEW, b""))],
    "Session.__delitem__": [Case((NEW,))],
    "Session.__contains__": [Case((NEW,), False)],
    "Pending.done": [Case((), is_a("bool"))],
    "Pending.cancel": [Case()],
    "Pending.result": [Case((), has_value)],
    "Lock.acquire": [Case((), is_number)],
    "Lock.renew": [Case()],
    "Lock.release": [Case()],
    "Lock.__enter__": [Case((), is_a("Lock"))],
    "Lock.__exit__": [Case((None, None, None))],
    "Lock.token": [Case((), is_number)],
    "Lock.lease_left": [Case((), lambda left: 0 < left <= SECONDS)],
    "Lock.lost": [Case((), is_a("Event"))],
    "Lease.acquire": [Case((), is_number)],
    "Lease.release": [Case()],
    "Lease.__enter__": [Case((), is_a("Lease"))],
    "Lease.__exit__": [Case((None, None, None))],
    "Lease.token": [Case((), is_number)],
    "Lease.tag": [Case((), is_a("Tag"))],
    "Lease.lease_left": [Case((), lambda left: 0 < left <= SECONDS)],
    "Lease.lost": [Case((), is_a("Event"))],
    "Queue.push": [Case((b"",), is_number)],
    "Queue.take": [Case((), has_value)],
    "Queue.counts": [Case((), (1, 0))],
    "Queue.jobs": [Case((), [(1, "waiting", 0, 0, b"value")])],
    "Queue.retry": [Case((1,))],
    "Queue.drop": [Case((1,))],
    "Queue.delete": [Case()],
    "Job.renew": [Case()],
    "Job.finish": [Case()],
    "Job.release": [Case()],
    "Job.__enter__": [Case((), has_value)],
    "Job.__exit__": [Case((None, None, None)), Case((OSError, OSError(), None))],
    "Job.lease_left": [Case((), lambda left: 0 < left <= SECONDS)],
    "Job.lost": [Case((), is_a("Event"))],
    "Log.append": [Case((b"",), is_number)],
    "Log.extend": [Case(([b"", areg.Record(b"", (7,))],), is_number)],
    "Log.tail": [Case((), (2, 0))],
    "Log.trim": [Case((1,))],
    "Log.read": [Case((), RECORDS), Case((4,), areg.Stale)],
    "Log.follow": [Case((), RECORDS, {"wait": 0.001})],
    "Log.__iter__": [Case((), RECORDS)],
    "Log.__reversed__": [Case((), RECORDS[::-1])],
    "Transaction.read": [Case(("fixed/1",), has_value)],
    "Transaction.get": [Case((NEW, b"default"), b"default")],
    "Transaction.get_many": [Case((["fixed/1"],), [b"value"])],
    "Transaction.expect": [Case(("fixed/1", None), areg.Stale)],
    "Transaction.put": [Case((NEW, b""))],
    "Transaction.delete": [Case((NEW,))],
    "Transaction.push": [Case((NEW, b""))],
    "Transaction.save": [Case((), is_a("bytes"))],
    "Transaction.commit": [Case((b"reply",), b"reply")],
    "Transaction.__enter__": [Case((), is_a("Transaction"))],
    "Transaction.__exit__": [Case((None, None, None))],
    "Transaction.__getitem__": [Case(("fixed/1",), b"value")],
    "Transaction.__setitem__": [Case((NEW, b""))],
    "Transaction.__delitem__": [Case((NEW,))],
    "Transaction.__contains__": [Case((NEW,), False)],
    "Watch.__next__": [Case((), lambda event: event.value == b"value")],
    "Watch.__enter__": [Case((), lambda result: result is not None)],
    "Watch.__exit__": [Case((None, None, None))],
    "Watch.close": [Case()],
    "Tag.parse": [Case(("1.f",), (1, 15))],
    "areg.check_export": [Case((cluster.dir / "export",), has_two_values)],
    "areg.library_version": [Case((), is_a("str"))],
}


def public_calls(is_async: bool) -> Iterator[tuple[str, str]]:
    """The owner, by its blocking name, and the name of each function, method and property."""
    for name in areg.__all__:
        thing, owner = getattr(areg, name), name.removeprefix("Async")
        if inspect.isfunction(thing) and not is_async:
            yield "areg", name
        if not inspect.isclass(thing) or issubclass(thing, Exception) or (owner != name) != is_async:
            continue
        for member, value in inspect.getmembers(thing):
            function = getattr(value, "fget", getattr(value, "func", getattr(value, "__func__", value)))
            is_own = inspect.isfunction(function) and function.__code__.co_filename.startswith(PACKAGE)
            is_special = member.endswith("__") and member != "__str__" and (member != "__init__" or owner == "Client")
            if is_own and (is_special or not member.startswith("_")):
                yield owner, member


def is_in_package(frame: FrameType) -> bool:
    return frame.f_code.co_filename.startswith(PACKAGE)


class Trap:
    """Raises at the event with this number, in the package."""

    def __init__(self, number: int, events: tuple[str, ...]) -> None:
        self.count, self.events = number, events
        self.error: type[BaseException] = (CtrlC, TimeLimit)[number % 2]
        self.place = ""  # where it has gone off
        self.is_between_lines = "return" in events  # It may hit a result on its way to the caller.

    def arm(self) -> None:
        sys.settrace(self.trace)

    def disarm(self) -> None:
        sys.settrace(None)

    def is_due(self, frame: FrameType) -> bool:
        self.count -= 1
        if self.count == -1:
            self.place = "".join(traceback.format_stack(frame, 4))
        return self.count == -1

    def trace(self, frame: FrameType, event: str, argument: Any) -> Any:
        if not is_in_package(frame):
            return None
        # No exception can arise while a frame is suspended or unwinds.
        is_real = event != "return" or dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN")
        if event in self.events and is_real and self.is_due(frame):
            raise self.error
        return self.trace


class Cancellation(Trap):
    """Cancels the task at an await: when it begins, or when its future is done."""

    awaited: object = None

    def trace(self, frame: FrameType, event: str, argument: Any) -> Any:
        if event == "return" and asyncio.isfuture(argument) and argument is not self.awaited:
            task = asyncio.current_task()
            if task and frame.f_code.co_flags & inspect.CO_COROUTINE:
                self.awaited = argument
                if self.is_due(frame):
                    task.cancel()
                elif self.is_due(frame):
                    argument.add_done_callback(lambda _: task.cancel())
        return self.trace if is_in_package(frame) else None


class Switch(Trap):
    """Calls a function between two lines, as another thread may."""

    def __init__(self, number: int, function: Callable[[], None]) -> None:
        super().__init__(number, ("line",))
        self.function = function

    def trace(self, frame: FrameType, event: str, argument: Any) -> Any:
        if event in self.events and self.is_due(frame):
            self.function()
        return self.trace if is_in_package(frame) else None


class Alarm(Trap):
    """A real signal. It spares asyncio's own code, which an exception can break."""

    def __init__(self, number: int, seconds: float, is_async: bool) -> None:
        super().__init__(number, ("return",))
        self.seconds, self.is_async, self.is_armed = seconds, is_async, False

    def arm(self) -> None:
        self.is_armed = True
        signal.signal(signal.SIGALRM, self.handle)
        signal.setitimer(signal.ITIMER_REAL, self.seconds)

    def disarm(self) -> None:
        self.is_armed = False
        signal.setitimer(signal.ITIMER_REAL, 0)

    def handle(self, _: int, frame: FrameType | None) -> None:
        if not self.is_armed or not frame:
            return
        frames = [frame] if self.is_async else [each for each, _ in traceback.walk_stack(frame)]
        if any(map(is_in_package, frames)):
            self.place = "".join(traceback.format_stack(frame, 4))
            raise self.error
        signal.setitimer(signal.ITIMER_REAL, 50e-6)


class Blocking(unittest.TestCase):
    is_async = False

    def setUp(self) -> None:
        self.enterContext(warnings.catch_warnings())
        warnings.filterwarnings("ignore", "the writer of .* was dropped")  # So many of them would bury a failure.
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.logged: list[Any] = []
        self.swallowed: list[Any] = []
        self.loop.set_exception_handler(lambda _, context: self.logged.append(context.get("exception", context)))
        self.addCleanup(setattr, sys, "unraisablehook", sys.unraisablehook)
        sys.unraisablehook = lambda event: self.swallowed.append(traceback.format_exception(event.exc_value))
        self.thread = self.enterContext(ThreadPoolExecutor(1))
        self.client = self.opened(self.new_client())
        self.addCleanup(lambda: self.wait(self.client.close()))
        self.objects = self.opened(self.new_client("objects"))
        self.addCleanup(lambda: self.wait(self.objects.close()))

    def new_client(self, pool: str | None = None) -> Any:
        make = areg.AsyncClient if self.is_async else areg.Client
        return make(cluster.seeds, pool=pool, timeout=SECONDS, cache=1 << 20)

    def opened(self, client: Any) -> Any:
        return self.wait(client.__aenter__()) if self.is_async else client

    def wait(self, result: Any, items: Any = None) -> Any:
        """The outcome of either kind of call. An iterator extends `items`."""

        async def outcome() -> tuple[Any, BaseException | None]:
            try:
                if inspect.isawaitable(result):
                    return await result, None
                async for each in result:
                    items.append(each)
                return items, None
            except BaseException as error:
                return None, error

        if isinstance(result, io.IOBase):
            return result
        if isinstance(result, Iterator):
            items.extend(result)
            return items
        if not inspect.isawaitable(result) and not isinstance(result, AsyncIterator):
            return result
        task = self.loop.create_task(outcome())
        task.add_done_callback(lambda _: self.loop.stop())  # After CtrlC, this may stop a later run.
        deadline = self.loop.call_later(2 * SECONDS, self.loop.stop)
        while not task.done():
            self.assertLess(self.loop.time(), deadline.when(), "the call hangs")
            try:
                self.loop.run_forever()
            except CtrlC as error:  # It has ended the loop, but the call must survive.
                self.logged.append(error)
        deadline.cancel()
        value, failure = task.result()
        if failure:
            raise failure
        return value

    def prepare(self, owner: str, name: str, key: str, auto_renew: bool) -> Any:
        """The object of a call."""
        if owner == "Client" and name in ("__init__", "__enter__"):
            return self.new_client()
        if owner == "Client" and name == "__iter__":
            return areg.Client(small.seeds, timeout=SECONDS)
        if owner == "Client" and name in ("close", "__exit__"):
            client = self.opened(self.new_client())
            self.kept = client.lock(key, lease=SECONDS, auto_renew=True)
            self.wait(self.kept.acquire())
            return client
        if owner == "Client" and name in OBJECT_CALLS:
            return self.objects
        if owner == "ObjectReader":
            reader = self.objects.open("fixed")
            return reader if name in ("__enter__", "__await__") else self.wait(reader)
        if owner in ("ObjectWriter", "Upload"):
            upload = self.wait(self.objects.create_upload(key)) if owner == "Upload" else None
            writer = self.wait(upload.open_part(1) if upload else self.objects.open(key, "wb"))
            self.wait(writer.write(b"value"))
            if upload:
                self.wait(writer.commit())
            return upload or writer
        if owner in ("Lock", "Lease"):
            lock = self.client.lock(key, lease=SECONDS, auto_renew=auto_renew)
            lock = self.client.lease(key, b"", ttl=SECONDS) if owner == "Lease" else lock
            if name not in ("acquire", "__enter__"):
                self.wait(lock.acquire())
            return lock
        if owner in ("Queue", "Job"):
            queue = self.client.queue(key, lease=SECONDS, auto_renew=auto_renew)
            self.wait(queue.push(b"value"))
            return queue if owner == "Queue" else self.wait(queue.take())
        if owner == "Log":
            return self.client.log("key of a log" if name in ("append", "extend") else "log")
        if owner == "Transaction":
            write_two(txn := self.client.transaction())
            return txn
        if owner == "Session":
            return self.client.session(max_age=SECONDS)
        if owner == "Pending":
            return self.client.begin_read("fixed/1")
        if owner == "Watch":
            watch = self.client.watch(key, wait=0 if name == "__enter__" else SECONDS)
            if name != "__enter__":
                self.assertEqual(self.next_event(watch).kind, "current")
                self.wait(self.client.put(key, b"value"))
            return watch
        return {"Client": self.client, "Tag": areg.Tag, "areg": areg}[owner]

    def next_event(self, watch: Any) -> Any:
        return self.wait(watch.__anext__()) if self.is_async else next(watch)

    def attempt(self, owner: str, member: str, case: Case, auto_renew: bool, trap: Trap) -> None:
        name, key = ASYNC_NAMES.get(member, member), next(KEYS)
        subject = self.prepare(owner, name, key, auto_renew)
        arguments = [cluster.seeds] if name == "__init__" else [key if one is NEW else one for one in case.arguments]
        options = {option: key if one is NEW else one for option, one in case.options.items()}
        iterator: Any = None
        watch: Any = None
        items: list[Any] = []
        try:
            trap.arm()
            result = subject if name == "__await__" else getattr(subject, member)
            result = result(*arguments, **options) if callable(result) else result
            iterator = result if owner == "Log" and isinstance(result, (Iterator, AsyncIterator)) else None
            watch = result if name == "watch" else None
            result = self.wait(result, items)
        except (*INJECTED, areg.Error) as error:
            result = error.with_traceback(None)
        finally:
            trap.disarm()
        try:
            has_arrived = isinstance(result, INJECTED)
            if not has_arrived:
                self.check_result(result, case.expected)
            elif iterator and case.expected is not areg.Stale and not trap.is_between_lines:
                self.assertEqual(self.wait(iterator, items), case.expected, "the iterator goes on")
            self.check_object(owner, name, key, subject, has_arrived, trap)
            if name == "take" and not has_arrived:
                self.wait(result.finish())
            if watch and self.logged:  # The traceback keeps it alive.
                self.wait(watch.close())
            watch = None
            self.check_client()
            # The loop gets the exceptions of those callbacks that have no task to pass them to.
            self.assertEqual([each for each in self.logged if not isinstance(each, INJECTED)], [])
            self.assertEqual(has_arrived + len(self.logged), bool(trap.place), "exceptions that have arrived")
            self.assertEqual(self.swallowed, [])
        except BaseException as error:
            error.add_note(f"{owner}.{member}, auto_renew={auto_renew}, after an exception at\n{trap.place}")
            raise
        finally:
            self.logged.clear()
            self.swallowed.clear()

    def check_result(self, result: Any, expected: Any) -> None:
        if inspect.isclass(expected):
            self.assertIsInstance(result, expected)
        elif callable(expected):
            self.assertTrue(not isinstance(result, Exception) and expected(result), result)
        else:
            self.assertEqual(result, expected)

    def check_object(self, owner: str, name: str, key: str, subject: Any, has_arrived: bool, trap: Trap) -> None:
        must_be_free = has_arrived and not trap.is_between_lines and name in ("acquire", "__enter__", "take")
        if owner in ("Lock", "Lease"):
            if not must_be_free:
                with contextlib.suppress(RuntimeError):  # It is not acquired.
                    self.wait(subject.release())
            self.wait(subject.acquire(wait=SECONDS / 2))
            self.wait(subject.release())
        elif owner == "Job":
            with contextlib.suppress(areg.Stale):
                self.wait(subject.release())
            self.assertEqual(self.wait(self.client.queue(key).counts()).taken, 0)
        elif owner == "Queue" and must_be_free:
            self.wait(self.wait(subject.take(wait=SECONDS / 2)).finish())
        elif owner == "Watch":
            if name == "__next__" and not (has_arrived and trap.is_between_lines):
                if has_arrived:
                    self.assertEqual(self.next_event(subject).value, b"value", "no event is lost")
                self.wait(self.client.delete(key))
                self.assertEqual(self.next_event(subject).kind, "delete", "no event is repeated")
            self.wait(subject.close())
        elif owner == "ObjectWriter":
            self.wait(subject.abort())
            self.wait_until(self.is_idle, "the commit has ended")
            sizes = [entry.size for entry in self.wait(self.objects.list_objects(key, limit=1), [])]
            may_commit = name in ("commit", "close", "__exit__")
            self.assertIn(sizes, ([], [5]) if may_commit else ([],))
        elif owner == "ObjectReader":
            if has_arrived and name.startswith("read"):
                self.wait(subject.seek(0))
                self.assertEqual(self.wait(subject.read()), b"value", "the file goes on")
            self.wait(subject.close())
        elif owner == "Pending":
            with contextlib.suppress(areg.Canceled) if name == "cancel" else contextlib.nullcontext():
                self.assertTrue(has_value(subject.result()))
        elif owner == "Client" and name == "__enter__":
            if has_arrived:
                with contextlib.suppress(RuntimeError) if trap.is_between_lines else contextlib.nullcontext():
                    self.opened(subject)
            self.assertEqual(self.wait(subject.get("fixed/1")), b"value")
            self.wait(subject.close())
        elif owner == "Client" and name in ("close", "__exit__"):
            with contextlib.suppress(areg.InvalidArgument):  # It is closed or it works, but never hangs.
                self.assertEqual(self.wait(subject.get("fixed/1")), b"value")
            self.wait(subject.close())
            self.wait_until(lambda: self.kept.lost.is_set() or bool(self.logged), "renewing has ended")
        elif name in ("transact", "commit", "__exit__"):
            self.assertEqual(*self.wait(self.client.get_many(["left", "right"])))
        elif name == "update":
            self.assertEqual(self.wait(subject.update(key, lambda _: b"next")), b"next")
        if owner in ("Lock", "Lease", "Job"):
            self.assertFalse(subject.lost.is_set())

    def check_client(self) -> None:
        if self.is_async:
            self.assertEqual(self.wait(self.client.get("fixed/1")), b"value")
        else:
            self.assertEqual(self.thread.submit(self.client.get, "fixed/1").result(), b"value")
        self.wait_until(self.is_idle, "nothing renews a lease, and no export or import runs")

    def is_idle(self) -> bool:
        running = [entry for one in (self.client, self.objects) for entry in getattr(one, "_running", {}).values()]
        calls = [call for call, _ in running if call.is_running()]
        return not calls and not any(work._is_started for work in self.client._works.copy())

    def wait_until(self, claim: Callable[[], bool], what: str) -> None:
        begin = time.monotonic()
        while not claim():
            self.assertLess(time.monotonic() - begin, SECONDS / 4, what)
            self.wait(asyncio.sleep(0)) if self.is_async else time.sleep(0.0001)
            if time.monotonic() - begin > 0.1:
                gc.collect()

    def uses(self) -> Iterator[tuple[str, str, Case, bool]]:
        for owner, member in public_calls(self.is_async):
            name = ASYNC_NAMES.get(member, member)
            has_lease = owner in ("Lock", "Job") or name == "take"
            for case in CASES[f"{owner}.{name}"]:
                for auto_renew in (False, True) if name in ("acquire", "take") and owner != "Lease" else (has_lease,):
                    yield owner, member, case, auto_renew

    def try_each(self, make: Callable[[int], Trap], step: int = 1) -> None:
        count = 0
        choices = harness.seeded_random()
        for use in self.uses():
            with self.subTest(use[:2]):
                for number in itertools.count(choices.randrange(step), step):
                    self.attempt(*use, trap := make(number))
                    if not trap.place:
                        break
                    count += 1
        print(f"{count} exceptions", end=" ", file=sys.stderr)
        self.assertGreater(count, 0)

    def test_every_public_call_has_a_case(self) -> None:
        calls = [*public_calls(False), *public_calls(True)]
        self.assertEqual({f"{owner}.{ASYNC_NAMES.get(name, name)}" for owner, name in calls}, set(CASES))

    def test_an_exception_at_any_line_does_no_harm(self) -> None:
        self.try_each(lambda number: Trap(number, ("line",)), step=1 if IS_SLOW else 5)

    @slow
    def test_an_exception_at_any_call_or_return_does_no_harm(self) -> None:
        self.try_each(lambda number: Trap(number, ("call", "return")))

    def test_a_signal_at_a_random_moment_does_no_harm(self) -> None:
        random, uses = harness.seeded_random(), list(self.uses())
        for number in range(10_000 if IS_SLOW else 500):
            self.attempt(*random.choice(uses), Alarm(number, 10 ** random.uniform(-5.5, -3), self.is_async))

    def test_the_late_end_of_its_former_renewals_does_not_mark_a_lock_as_lost(self) -> None:
        keep = self.enterContext(mock.patch.object(self.client, "_keep", wraps=self.client._keep))
        lock = self.client.lock(next(KEYS), lease=SECONDS, auto_renew=True)
        self.wait(lock.acquire())
        for number in itertools.count():
            self.wait(lock.release())
            *_, on_end = keep.call_args.args
            switch = Switch(number, on_end)
            try:
                switch.arm()
                self.wait(lock.acquire())
            finally:
                switch.disarm()
            self.assertFalse(lock.lost.is_set(), switch.place)
            if not switch.place:
                break

    def test_a_slow_report_of_a_loss_does_not_mark_the_next_hold_as_lost(self) -> None:
        keep = self.enterContext(mock.patch.object(self.client, "_keep", wraps=self.client._keep))
        lock = self.client.lock(next(KEYS), lease=SECONDS, auto_renew=True)
        self.wait(lock.acquire())
        *_, on_end = keep.call_args.args
        is_stalled, is_held_again, set_lost = threading.Event(), threading.Event(), lock.lost.set

        def set_lost_late() -> None:
            is_stalled.set()
            is_held_again.wait(0.5)  # This times out if acquire() waits for the report.
            set_lost()

        with mock.patch.object(lock.lost, "set", set_lost_late):
            report = self.thread.submit(on_end)
            self.assertTrue(is_stalled.wait(SECONDS))
        self.wait(lock.release())
        self.wait(lock.acquire())
        is_held_again.set()
        report.result(SECONDS)
        self.assertFalse(lock.lost.is_set())

        *_, on_end = keep.call_args.args
        self.thread.submit(on_end).result(SECONDS)
        self.assertTrue(lock.lost.is_set(), "the loss of the next hold is reported")


class Shared(Blocking):
    """Threads have met in the client, so it waits in another way."""

    def new_client(self, pool: str | None = None) -> Any:
        client = areg.Client(cluster.seeds, pool=pool, timeout=SECONDS, cache=1 << 20, hubs=2)
        client._first._is_shared = True
        return client

    def uses(self) -> Iterator[tuple[str, str, Case, bool]]:
        """Other calls wait like these."""
        names = "read", "update", "transact", "close", "acquire", "commit", "__next__", "result", "done"
        return (use for use in super().uses() if IS_SLOW or use[1] in names)


class Async(Blocking):
    is_async = True

    def test_a_cancellation_at_any_await_does_no_harm(self) -> None:
        self.try_each(lambda number: Cancellation(number, ()))

    def test_a_second_close_waits_for_the_first(self) -> None:
        may_end, handle = threading.Event(), self.client._handle
        handle._closer = areg._calls.Finalizer(lambda: may_end.wait(SECONDS), handle._closer)  # like a slow host
        closes = [self.loop.create_task(self.client.close()) for _ in range(2)]
        ended, _ = self.wait(asyncio.wait(closes, timeout=0.2))
        may_end.set()
        self.wait(asyncio.gather(*closes))
        self.assertEqual(ended, set())


if __name__ == "__main__":
    harness.main()
