"""A client for asyncio, driven by the descriptor of its one handle."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import functools
import gc
import inspect
import math
import os
import pathlib
import threading
from collections.abc import AsyncIterator, Callable, Coroutine
from typing import TYPE_CHECKING, Any, Literal, TypeVar, overload

from . import _backup as backup
from . import _library as c
from . import _objects as objects
from . import _registers as registers
from . import _transactions as transactions
from . import _watch as watches
from ._calls import GIVE_BACK_MS, SIGNAL_WAIT_MS, STOP_SECONDS, Call, Finalizer, Handle, Record, Seeds, Work
from ._calls import Batches, Due, Hubs, clone, like, public
from ._errors import Error, InvalidArgument, NotFound
from ._files import AsyncObjectReader, AsyncObjectWriter
from ._leases import BaseClient, BaseJob, BaseLease, BaseLock, BaseQueue, Holding, begin_keeping
from ._library import Kind, lib
from ._logs import BaseLog, Cursor, Reading
from ._objects import Note
from ._sessions import AsyncSession, Hits, hits_of

if TYPE_CHECKING:  # Python 3.9 lacks these.
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")

_OUTLASTING_CANCEL = (
    Kind.ACQUIRE, Kind.TAKE, Kind.LOCK_RELEASE, Kind.JOB_RELEASE, Kind.FINISH, Kind.LEASE_ACQUIRE, Kind.LEASE_RELEASE,
    Kind.TRANSACT, Kind.TXN_GET, Kind.TXN_EXPECT, Kind.TXN_COMMIT,
)  # fmt: skip


def _awaitable(
    make: Callable[Concatenate[Any, P], Call[T] | Work[T]],
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    async def run(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        return await self._run(make(self, *args, **kwargs))

    return like(make, run)  # type: ignore


def _condition(make: Callable[Concatenate[Any, P], Call[T]]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Like _awaitable(), but the transaction counts the coroutines, so that it notices a forgotten await."""

    async def run(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        try:
            result = await self._run(make(self, *args, **kwargs))
        except Exception:  # After a cancellation, the condition stays unchecked.
            self._unchecked_count -= 1
            raise
        self._unchecked_count -= 1
        return result

    def create(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._unchecked_count += 1
        return run(self, *args, **kwargs)

    return like(make, create, "Coroutine[Any, Any, {}]")  # type: ignore


class _Records(Cursor, AsyncIterator[Record]):
    async def __anext__(self) -> Record:
        while call := self._needed():
            before = self._done
            await self._run(call)
            if self._done is before:  # Another task may have been faster.
                self._done = call
        return self._pop(StopAsyncIteration)

    async def aclose(self) -> None:
        self.close()


def _iterating(make: Callable[Concatenate[Any, P], Reading]) -> Callable[Concatenate[Any, P], AsyncIterator[Record]]:
    def iterate(self: AsyncLog, /, *args: Any, **kwargs: Any) -> AsyncIterator[Record]:
        return _Records(self, functools.partial(make, self, *args, **kwargs))

    return like(make, iterate, "AsyncIterator[Record]")  # type: ignore


def _scanning(make: Callable[Concatenate[Any, P], Batches[T]]) -> Callable[Concatenate[Any, P], AsyncIterator[T]]:
    async def iterate(self: AsyncClient, /, *args: Any, **kwargs: Any) -> AsyncIterator[T]:
        call = make(self, *args, **kwargs)
        while call.has_more():
            await self._run(call)
            for entry in call.batch():
                yield entry

    return like(make, iterate, "AsyncIterator[{}]")  # type: ignore


class AsyncWatch(AsyncIterator[watches.Event]):
    """The events of AsyncClient.watch()."""

    def __init__(self, client: AsyncClient, call: watches.Watching) -> None:
        self._client = client
        self._call: watches.Watching | None = call
        self._dropper: Finalizer | None = Finalizer(functools.partial(client._dropped.append, call))
        client._lasting.add(call)

    async def __anext__(self) -> watches.Event:
        client, loop = self._client, asyncio.get_running_loop()
        end = loop.time() + (self._call.wait_seconds if self._call else 0)
        while (call := self._call) and not call.has_event():
            client._check()
            # Tasks that wait together share one future. Unlike `await`, asyncio.wait() never cancels it.
            future = client._running[id(call)][1] if id(call) in client._running else None
            future = future if future and not future.done() else client._expect(call)
            call.proceed(client._handle.at)
            try:
                call.is_open = True
                await asyncio.wait([future], timeout=None if end == math.inf else end - loop.time())
            finally:
                call.is_open = False
            if not future.done():
                raise StopAsyncIteration
            future.result()
        if not call:
            raise StopAsyncIteration
        return call.pop()

    async def close(self) -> None:
        """End the watch."""
        self._call = self._dropper = None
        if self._client._handle.at:
            self._client._cancel_dropped()

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def _watching(make: Callable[Concatenate[Any, P], watches.Watching]) -> Callable[Concatenate[Any, P], AsyncWatch]:
    def watch(self: AsyncClient, /, *args: Any, **kwargs: Any) -> AsyncWatch:
        return AsyncWatch(self, make(self, *args, **kwargs))

    return like(make, watch, "AsyncWatch")  # type: ignore


async def _exit(self: AsyncLock | AsyncLease | AsyncJob, raised: type[BaseException] | None, *_: object) -> None:
    try:
        was_lost, error = self.lost.is_set(), None
        if method := self._way_out(raised):
            await getattr(self, method)()
    except Error as failure:
        error = failure
    except BaseException:
        method = self._way_out(raised)
        self._let_go()
        with contextlib.suppress(Error):
            if method:
                await getattr(self, method)(timeout=GIVE_BACK_MS / 1000)
        raise
    self._leave(raised, was_lost, error)


@public
class AsyncLock(BaseLock):
    lost: asyncio.Event
    acquire = _awaitable(BaseLock._acquire)
    renew = _awaitable(Holding._renew)
    release = _awaitable(BaseLock._release)
    __aexit__ = _exit

    async def __aenter__(self) -> AsyncLock:
        return (await self.acquire(), self)[1]  # An exception between two lines would leave the lock held.


@public
class AsyncLease(BaseLease):
    lost: asyncio.Event
    acquire = _awaitable(BaseLock._acquire)
    release = _awaitable(BaseLock._release)
    __aexit__ = _exit

    async def __aenter__(self) -> AsyncLease:
        return (await self.acquire(), self)[1]


@public
class AsyncJob(BaseJob):
    lost: asyncio.Event
    renew = _awaitable(Holding._renew)
    finish = _awaitable(BaseJob._finish)
    release = _awaitable(BaseJob._release)
    __aexit__ = _exit

    async def __aenter__(self) -> AsyncJob:
        return self


@public
class AsyncQueue(BaseQueue):
    _Job = AsyncJob
    push = _awaitable(BaseQueue._push)
    counts = _awaitable(BaseQueue._counts)
    jobs = _awaitable(BaseQueue._jobs)
    retry = _awaitable(BaseQueue._retry)
    drop = _awaitable(BaseQueue._drop)
    delete = _awaitable(BaseQueue._delete)

    async def take(self, *, wait: float = 0, timeout: float | None = None) -> AsyncJob | None:
        return await self._run(self._take(wait, timeout))  # type: ignore[no-any-return]

    take.__doc__ = BaseQueue._take.__doc__


@public
class AsyncLog(BaseLog):
    append = _awaitable(BaseLog._append)
    extend = _awaitable(BaseLog._extend)
    tail = _awaitable(BaseLog._tail)
    trim = _awaitable(BaseLog._trim)
    read = _iterating(BaseLog._read)
    follow = _iterating(BaseLog._follow)

    def __aiter__(self) -> AsyncIterator[Record]:
        return self.read()


@public
class AsyncTransaction(transactions.BaseTransaction):
    read = _awaitable(transactions.BaseTransaction._read)
    get = _awaitable(transactions.BaseTransaction._get)
    get_many = _awaitable(transactions.BaseTransaction._get_many)
    expect = _condition(transactions.BaseTransaction._expect)
    commit = _awaitable(transactions.BaseTransaction._commit)
    _last: Call[Any] | None = None

    async def __aenter__(self) -> AsyncTransaction:
        return self

    async def __aexit__(self, raised: type[BaseException] | None, *_: object) -> None:
        if self._leave(raised):
            await self.commit()

    async def _run(self, call: Call[T]) -> T:
        """The library takes one call of a transaction at a time. A lock could stay locked after an exception."""
        while self._last and self._last.is_open:
            entry = self._client._running.get(id(self._last))
            await (asyncio.wait([entry[1]]) if entry and not entry[1].done() else asyncio.sleep(0))
        self._last = call
        return await self._client._run(call)  # type: ignore[no-any-return]


@public
class AsyncUpload(objects.BaseUpload):
    stat = _awaitable(objects.BaseUpload._stat)
    complete = _awaitable(objects.BaseUpload._complete)
    abort = _awaitable(objects.BaseUpload._abort)

    def open_part(
        self, number: int, *, label: Note = None, size: int | None = None, timeout: float | None = None
    ) -> AsyncObjectWriter:
        return AsyncObjectWriter(self._client, self._open_part(number, label, size, timeout))

    open_part.__doc__ = objects.BaseUpload._open_part.__doc__


@public
class AsyncClient(BaseClient[AsyncLock, AsyncLease, AsyncQueue, AsyncLog, AsyncTransaction]):
    """
    Like Client, for asyncio:

        async with areg.AsyncClient(seeds) as client:
            await asyncio.gather(*(client.put(f"key {i}", b"value") for i in range(10_000)))

    Any number of tasks of one event loop may use it at once. Operations that they begin together share packets.
    `hubs` applies only to objects, exports and imports.
    """

    _Lock, _Lease, _Queue, _Log, _Event = AsyncLock, AsyncLease, AsyncQueue, AsyncLog, asyncio.Event
    _Transaction = AsyncTransaction

    def __init__(
        self,
        seeds: Seeds = None,
        *,
        pool: str | None = None,
        secret: c.Path | None = None,
        values: c.Path | None = None,
        timeout: float | None = None,
        inflight_max: int = 1024,
        cache: int = 0,
        hubs: int = 1,
    ) -> None:
        seeds = seeds if seeds is None or isinstance(seeds, (str, os.PathLike)) else list(seeds)
        keys = [path and pathlib.Path(path).absolute() for path in (secret, values)]
        self._options = seeds, pool, keys, timeout, inflight_max
        self._cache_bytes, self._hubs = c.cache_bytes(cache), Hubs(hubs)
        self._handle, self._fd = Handle(), -1
        self._running: dict[int, tuple[Call[Any], asyncio.Future[None]]] = {}  # by the id() of the call
        self._dropped: list[Call[Any]] = []  # to be canceled; any thread may add one
        self._lasting: set[Call[Any]] = set()  # The garbage collector must not free them before their cancel.
        self._works: set[Work[Any]] = set()

    async def __aenter__(self) -> AsyncClient:
        if self._handle.at:
            raise RuntimeError("the client is open already: tasks share it within one 'async with'")
        self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
        try:
            self._handle = Handle().open(*self._options).set_up(self._cache_bytes, self._hubs)
            self._fd = lib.areg_fd(self._handle.at)
            if self._fd < 0:
                raise c.error_of(13, b"no descriptor is left")
            self._loop.add_reader(self._fd, self._turn)
            return self
        except BaseException:
            await self.close()
            raise

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Cancel the operations in progress, stop renewing leases, and release the connections."""
        if self._handle.at and not self._loop.is_closed():
            self._check()
        try:
            await asyncio.shield(self._shut())
        except BaseException:
            self._shut()  # Tasks would wait forever for a client that is half closed.
            raise

    @overload
    async def get(self, key: str | bytes, *, timeout: float | None = None) -> bytes | None: ...
    @overload
    async def get(self, key: str | bytes, default: T, *, timeout: float | None = None) -> bytes | T: ...

    async def get(self, key: str | bytes, default: object = None, *, timeout: float | None = None) -> object:
        """The register's value, or `default` if it holds none."""
        try:
            return (await self.read(key, timeout=timeout)).data
        except NotFound:
            return default

    read = _awaitable(registers.read)
    put = _awaitable(registers.put)
    delete = _awaitable(registers.delete)
    stat = _awaitable(registers.stat)
    ttl = _awaitable(registers.ttl)
    list_keys = _awaitable(registers.list_keys)
    scan = _scanning(registers.scan)
    watch = _watching(watches.watch)
    wait_change = _awaitable(watches.wait_change)
    ping = _awaitable(backup.ping)
    export_to = _awaitable(backup.export_to)
    import_from = _awaitable(backup.import_from)
    create = _awaitable(registers.create)
    renew = _awaitable(registers.renew)
    update = _awaitable(registers.update)
    increment = _awaitable(registers.increment)
    fenced_get = _awaitable(registers.fenced_get)
    fenced_put = _awaitable(registers.fenced_put)
    transact = _awaitable(transactions.transact)
    get_many = _awaitable(transactions.get_many)

    @overload
    def open(self, name: str | bytes, mode: Literal["rb"] = "rb", **options: Any) -> AsyncObjectReader: ...
    @overload
    def open(self, name: str | bytes, mode: Literal["wb", "xb"], **options: Any) -> AsyncObjectWriter: ...

    def open(
        self,
        name: str | bytes,
        mode: str = "rb",
        *,
        metadata: Note = None,
        label: Note = None,
        size: int | None = None,
        base: objects.Base = None,
        timeout: float | None = None,
        **text: str | None,
    ) -> Any:
        stream = objects.stream_of(name, mode, metadata, label, size, base, timeout)
        if "b" not in mode or text:
            raise InvalidArgument('AsyncClient has only the modes "rb", "wb" and "xb", without an encoding')
        return (AsyncObjectReader if mode == "rb" else AsyncObjectWriter)(self, stream)

    open.__doc__ = objects.stream_of.__doc__
    stat_object = _awaitable(objects.stat_object)
    list_objects = _scanning(objects.list_objects)
    delete_object = _awaitable(objects.delete_object)
    collect = _awaitable(objects.collect)

    async def create_upload(
        self, name: str | bytes, *, metadata: Note = None, label: Note = None, timeout: float | None = None
    ) -> AsyncUpload:
        """Begin an upload in parts. It expires after 7 days. `timeout` is also the default of its calls."""
        info = await self._run(objects.create_upload(name, metadata, label, timeout))
        return self.upload(name, info.id, timeout=timeout)

    def upload(self, name: str | bytes, id: str, *, timeout: float | None = None) -> AsyncUpload:
        """The upload in parts with this name and id, which any process may have begun."""
        return AsyncUpload(self, name, id, timeout)

    def session(self, token: str | None = None, *, max_age: float = 1) -> AsyncSession:
        """
        Begin a session, or continue that of a token. It reads from the cache without a message, but sees its own writes
        and the causes of all that it has read. A value was the newest at most `max_age` seconds ago.
        """
        return AsyncSession(self, token, max_age)

    @property
    def hits(self) -> Hits:
        """The reads that the cache has answered since the client was opened."""
        return self._use(hits_of)

    def due(self, seconds: float) -> Due:
        """
        Operations that this thread or task begins in the `with` block should end within `seconds` of its start. Hosts
        write the earliest first; nothing fails because of it. In nested blocks, the earliest deadline counts.
        """
        return Due([self._handle], seconds)

    # Internals.

    def _check(self) -> None:
        if not self._handle.at:
            raise InvalidArgument("the client is not open: use it within 'async with'")
        if asyncio.get_running_loop() is not self._loop:
            raise RuntimeError("this client belongs to another event loop: open one for each loop")

    def _use(self, function: Callable[[ctypes.c_void_p], T]) -> T:
        if not self._handle.at or threading.get_ident() != self._thread:  # Two threads would crash the library.
            self._check()
        return function(self._handle.at)

    def _driver(self) -> AsyncClient:
        return self

    def _cancel_files(self) -> None:
        self._use(self._cancel_dropped)

    def _shut(self) -> asyncio.Future[None]:
        self._handle.at.value = None
        if self._fd >= 0:
            self._loop.remove_reader(self._fd)
            self._fd = -1
        for call, future in self._running.values():
            if call.kind <= Kind.STAT and not self._loop.is_closed():
                future.cancel()
        for work in self._works.copy():
            work.stop()
        # Closing may wait for slow hosts.
        closing = asyncio.get_running_loop().run_in_executor(None, self._handle.close_in_turn)
        closing.add_done_callback(self._wake_all)
        return closing

    def _expect(self, call: Call[Any]) -> asyncio.Future[None]:
        """A future for the call's next pause or end. Until then, the client holds what the call has borrowed."""
        future, number = self._loop.create_future(), id(call)
        call.request.flags, call.request.arg = call.request.flags | c.REPORT | c.BORROW, number
        self._running[number] = call, future
        return future

    async def _run(self, call: Call[T] | Work[T]) -> T:
        self._check()
        if isinstance(call, Work):
            return await self._work(call)
        try:
            while True:
                future = self._expect(call)
                call.proceed(self._handle.at)
                await future
                if not call.take_question(self._handle.at):
                    result = call.finish()
                    return await self._run(result) if isinstance(result, Call) else result
                try:
                    answer = call.ask()
                    call.take_answer(await answer if inspect.isawaitable(answer) else answer)
                except Exception as failure:
                    if not call.take_error(failure):
                        raise
        except BaseException as error:
            if call.is_interrupted():
                call.abandon()
                self._dropped.append(call)
                if not isinstance(error, GeneratorExit) and self._handle.at:  # The garbage collector has any thread.
                    self._cancel_dropped()
                    if call.kind in _OUTLASTING_CANCEL and call.is_running():
                        await asyncio.wait([self._expect(call)], timeout=GIVE_BACK_MS / 1000)
            raise

    async def _work(self, work: Work[T]) -> T:
        def on_end() -> None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                ended.get_loop().call_soon_threadsafe(ended.set_result, None)

        ended = self._loop.create_future()
        try:
            work.start(clone(self._handle.at), self._works, on_end)
            while not work.has_ended:
                await asyncio.wait([ended], timeout=SIGNAL_WAIT_MS / 1000)
                work.tell()
            return work.finish()
        except BaseException as error:
            if work.stop() and not isinstance(error, GeneratorExit):
                await asyncio.wait([ended], timeout=STOP_SECONDS)
            raise

    def _keep(self, call: Call[None], end: float, on_end: Callable[[], None]) -> Finalizer:
        keeper = Finalizer(functools.partial(self._dropped.append, call))
        self._expect(call).add_done_callback(lambda _: on_end())
        begin_keeping(call, end, self._handle.at)
        call.is_open = False  # No task waits for it.
        return keeper

    def _cancel_dropped(self, _: object = None) -> None:
        while self._dropped:
            call = self._dropped[0]
            if not gc.is_finalized(call):  # A paused call is freed with a task that nothing refers to.
                if id(call) not in self._running:
                    self._expect(call)
                lib.areg_call_cancel(self._handle.at, call.at)
                if not call.is_running():
                    self._wake(id(call))
            self._lasting.discard(call)
            del self._dropped[0]

    def _wake(self, number: int) -> None:
        if entry := self._running.get(number):
            if not entry[1].done():
                entry[1].set_result(None)
            del self._running[number]

    def _wake_all(self, *_: object) -> None:
        for number, (call, future) in list(self._running.items()):
            if not call.is_running() and not future.get_loop().is_closed():
                self._wake(number)

    def _turn(self) -> None:
        """Send new requests, and wake the tasks whose calls have paused or ended."""
        try:
            self._cancel_dropped()
            found = c.CALL()
            arguments = self._handle.at, c.NO_WAIT, ctypes.byref(found)
            while lib.areg_call_next(*arguments):
                self._wake(found.contents.arg)
        except BaseException as error:
            self._loop.call_soon(self._wake_all)
            waiting = [each for call, each in self._running.values() if call.at and call.is_open and not each.done()]
            if not waiting or isinstance(error, (KeyboardInterrupt, SystemExit)):
                raise
            waiting[0].set_exception(error)  # The loop would only log the exception of a signal handler.
