"""A client for asyncio, driven by the descriptor of its handle."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import os
import weakref
from collections import deque
from collections.abc import Iterable
from concurrent import futures
from types import TracebackType
from typing import Any, TypeVar

from . import _library as c
from ._aio_coordination import AsyncCoordination
from ._backup import File, Progress, Report, export_call, import_call
from ._calls import Call, Data
from ._client import Client, Handle, KeyFiles, outcome_of
from ._errors import Busy, Canceled, Error, InvalidArgument, NotFound
from ._waiting import Background, Backoff, Deadline, Undo

T = TypeVar("T")

# So many blocking calls of the library run at once, each with a thread and a handle.
_THREAD_COUNT_MAX = 8


async def _until_done(background: Background[Any]) -> None:
    """Cancelling this wait leaves the call running."""
    ended = asyncio.wrap_future(background.future)
    ended.add_done_callback(lambda _: ended.cancelled() or ended.exception())  # or asyncio would log the exception
    await asyncio.wait([ended])


class AsyncClient(AsyncCoordination):
    """
    Like Client, for asyncio:

        async with areg.AsyncClient(seeds) as client:
            await asyncio.gather(*(client.put(f"key {i}", b"value") for i in range(10_000)))

    Operations that tasks begin together share packets. Those above `inflight_max` wait for their turn.
    """

    def __init__(
        self,
        seeds: str | Iterable[str] | None = None,
        *,
        secret: str | os.PathLike[str] | None = None,
        values: str | os.PathLike[str] | None = None,
        timeout: float | None = None,
        inflight_max: int = 1024,
    ) -> None:
        self._seeds = seeds if seeds is None or isinstance(seeds, str) else list(seeds)
        self._key_files = KeyFiles(secret, values).absolute()  # further handles are opened later
        self._timeout = timeout
        self._inflight_max = inflight_max
        self._handle: Handle | None = None
        self._under_way: dict[int, tuple[int, asyncio.Future[Any]]] = {}
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._result = c.CResult()
        self._is_turn_planned = False
        self._key_locks: weakref.WeakValueDictionary[bytes, asyncio.Lock] = weakref.WeakValueDictionary()
        self._idle_handles: list[Handle] = []
        self._calls: dict[Background[Any], Handle] = {}

    async def __aenter__(self) -> AsyncClient:
        self._threads = asyncio.Semaphore(_THREAD_COUNT_MAX)
        self._loop = asyncio.get_running_loop()
        self._handle = Handle(self._seeds, self._key_files, self._timeout, self._inflight_max)
        fd = c.lib.areg_fd(self._handle.at)
        if fd < 0:
            self._handle.close()
            raise c.error_of(13, b"no descriptor is left")
        self._fd = fd
        self._loop.add_reader(fd, self._turn)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None
    ) -> None:
        await self.close()

    async def close(self) -> None:
        """Cancel the operations in progress, and release the connections."""
        if not self._handle:
            return
        handle, self._handle = self._handle, None
        self._loop.remove_reader(self._fd)
        for _, future in self._under_way.values():
            future.cancel()
        for room in self._waiting:
            room.cancel()
        self._under_way.clear()
        calls, self._calls = self._calls, {}
        handles, self._idle_handles = [handle, *self._idle_handles, *calls.values()], []
        for background in calls:
            background.interrupt()

        def close_handles() -> None:
            futures.wait([background.future for background in calls if not background.future.done()])
            for each in handles:
                each.close()

        await asyncio.to_thread(close_handles)  # it may wait for slow hosts

    async def read(self, key: str | bytes, *, timeout: float | None = None) -> c.Value:
        """The value and its tag."""
        value: c.Value = await self._do(c.GET, key, b"", None, timeout)
        return value

    async def get(self, key: str | bytes, default: bytes | None = None) -> bytes | None:
        """The register's value, or `default` if it holds none."""
        try:
            return (await self.read(key)).data
        except NotFound:
            return default

    async def put(
        self, key: str | bytes, data: Data, *, base: c.Tag | None = None, timeout: float | None = None
    ) -> c.Tag:
        """Write. With a base, raise Stale if the register has another tag: a compare-and-set in decided pools only."""
        tag: c.Tag = await self._do(c.PUT, key, data, base, timeout)
        return tag

    async def delete(self, key: str | bytes, *, base: c.Tag | None = None, timeout: float | None = None) -> c.Tag:
        """Delete the register's value."""
        tag: c.Tag = await self._do(c.DEL, key, b"", base, timeout)
        return tag

    async def stat(self, key: str | bytes, *, timeout: float | None = None) -> c.Size:
        """The value's size and tag, without transferring the value."""
        size: c.Size = await self._do(c.STAT, key, b"", None, timeout)
        return size

    async def list_keys(self, prefix: str | bytes = b"", *, timeout: float | None = None) -> list[c.Key]:
        """The keys that begin with a prefix, in order."""
        return await asyncio.to_thread(self._with_own_client, lambda client: client.list_keys(prefix, timeout=timeout))

    async def ping(self, *, timeout: float | None = None) -> list[c.Host]:
        """The status of every host."""
        return await asyncio.to_thread(self._with_own_client, lambda client: client.ping(timeout=timeout))

    async def export_to(
        self,
        file: File,
        prefix: str | bytes = b"",
        *,
        since: str | os.PathLike[str] | None = None,
        pool: str | None = None,
        progress: Progress = None,
        timeout: float | None = None,
    ) -> Report:
        """
        Write the registers that begin with a prefix to a file: a path, or a descriptor. Raises Incomplete if some are
        unreadable; the file then has all others.

        since     an earlier export: write only what differs from it
        pool      write only the pool of this name, so that the others may be down; not with `since`
        progress  called about ten times a second; an exception in it ends the call. It may run on another thread;
                  with asyncio, it is a callback of the event loop
        timeout   for each operation
        """
        return await self._run(export_call(file, prefix, since, pool, self._on_loop(progress), timeout))

    async def import_from(
        self,
        file: File,
        *,
        keep_existing: bool = False,
        force: bool = False,
        progress: Progress = None,
        timeout: float | None = None,
    ) -> Report:
        """
        Write the registers of an export to the cluster. Raises Stale if the file is out of order, and Incomplete if it
        is damaged, if keys were skipped, or if the import has stopped. Repeat the call to continue.

        keep_existing  write only registers that have no value, or a lost one
        force          ignore earlier imports: allow any order, and begin at the file's beginning
        """
        return await self._run(import_call(file, keep_existing, force, self._on_loop(progress), timeout))

    def _on_loop(self, progress: Progress) -> Progress:
        if progress is None:
            return None
        call = progress
        return lambda report: self._loop.call_soon_threadsafe(call, report)

    def _with_own_client(self, call: Any) -> Any:
        secret, values = self._key_files
        with Client(self._seeds, secret=secret, values=values, timeout=self._timeout) as client:
            return call(client)

    async def _sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def _split_wait(self, seconds: float) -> tuple[float, Backoff]:
        return 0, Backoff(seconds)  # In the library, waiting tasks would use up the threads that the holder needs.

    def _in_turn(self, key: str | bytes, deadline: Deadline) -> contextlib.AbstractAsyncContextManager[object]:
        return deadline.holding(self._key_locks.setdefault(c.key_bytes(key), asyncio.Lock()))

    async def _run(self, call: Call[T], undo: Undo | None = None) -> T:
        if not self._handle:
            raise InvalidArgument("the client is not open: use it within 'async with'")
        deadline = Deadline(call.timeout, self._timeout)
        async with contextlib.AsyncExitStack() as held:
            if call.takes_turns:
                await held.enter_async_context(self._in_turn(call.key, deadline))
            await held.enter_async_context(deadline.holding(self._threads))
            call.timeout = deadline.timeout()
            outcome = await self._run_on_thread(call, undo)
        return outcome

    async def _run_on_thread(self, call: Call[T], undo: Undo | None) -> T:
        if not self._handle:
            raise Canceled("the client was closed")
        idle = self._idle_handles
        handle = idle.pop() if idle else Handle(self._seeds, self._key_files, self._timeout, 0)
        background = Background(handle.open(), call)
        self._calls[background] = handle
        try:
            background.start()
            await _until_done(background)
        except (asyncio.CancelledError, RuntimeError):  # RuntimeError: no thread is left
            background.interrupt()
            await _until_done(background)
            if undo and (obtained := background.result_or_none()):
                with contextlib.suppress(Error):
                    await self._run_on_thread(undo(obtained), None)
            raise
        finally:
            if background.future.done() and background in self._calls:  # Otherwise close() frees the handle.
                self._idle_handles.append(self._calls.pop(background))
        if background.future.cancelled():
            raise Canceled("the client was closed")
        return background.future.result()

    async def _do(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Any:
        while True:
            if not self._handle:
                raise InvalidArgument("the client is not open: use it within 'async with'")
            try:
                operation = self._handle.submit(op, key, data, base, timeout)
                break
            except Busy:
                room: asyncio.Future[None] = self._loop.create_future()
                self._waiting.append(room)
                try:
                    await room
                except asyncio.CancelledError:
                    if room.done() and not room.cancelled():
                        self._make_room()  # pass the free slot to the next task
                    raise
        future: asyncio.Future[Any] = self._loop.create_future()
        self._under_way[operation] = op, future
        if not self._is_turn_planned:  # send once all ready tasks have submitted their operations
            self._is_turn_planned = True
            self._loop.call_soon(self._turn)
        try:
            return await future
        except asyncio.CancelledError:
            if self._handle and operation in self._under_way:
                c.lib.areg_cancel(self._handle.at, operation)
            raise

    def _make_room(self) -> None:
        """Let the next task begin its operation."""
        while self._waiting:
            room = self._waiting.popleft()
            if not room.done():
                room.set_result(None)
                return

    def _turn(self) -> None:
        """Send new requests, and collect finished operations."""
        self._is_turn_planned = False
        if not self._handle:
            return
        result = self._result
        while c.lib.areg_next(self._handle.at, c.NO_WAIT, ctypes.byref(result)):
            op, future = self._under_way.pop(result.id)
            self._make_room()
            try:
                outcome = outcome_of(op, result)
            except Error as error:
                if not future.done():
                    future.set_exception(error)
                continue
            if not future.done():
                future.set_result(outcome)
