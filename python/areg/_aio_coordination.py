"""
Updates, counters, locks, queues and logs for AsyncClient.

Client runs the same coroutines without an event loop (_coordination.py). So they may wait only by the abstract methods
of AsyncCoordination, and must not use asyncio.
"""

from __future__ import annotations

import abc
import contextlib
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from ctypes import byref, c_int64, c_uint64, c_void_p, pointer
from typing import Any, TypeVar

from . import _calls as calls
from . import _library as c
from ._calls import Call, Data, JobCounts, Page, Record, Tail, Taken
from ._calls import allow_missing, command, integer, lease_options, op_options
from ._errors import Busy, InvalidArgument, NotFound, Stale, Unavailable
from ._waiting import Backoff, Deadline, Undo

T = TypeVar("T")


class AsyncCoordination(abc.ABC):
    """The methods of AsyncClient that need a decided pool. In a plain pool, they raise InvalidArgument."""

    _timeout: float | None

    @abc.abstractmethod
    async def _run(self, call: Call[T], undo: Undo | None = None) -> T:
        """Run a blocking call of the library."""

    @abc.abstractmethod
    async def _do(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Any:
        """Run one operation on a register."""

    @abc.abstractmethod
    async def _sleep(self, seconds: float) -> None:
        """Pause between two tries."""

    @abc.abstractmethod
    def _split_wait(self, seconds: float) -> tuple[float, Backoff]:
        """Divide the wait for a lock or a job: the seconds within each call of the library, and the pauses between."""

    @abc.abstractmethod
    def _in_turn(self, key: str | bytes, deadline: Deadline) -> contextlib.AbstractAsyncContextManager[object]:
        """Keep this client's other tasks from changing the register meanwhile."""

    async def update(
        self,
        key: str | bytes,
        change: Callable[[bytes | None], Data | calls.Change | Awaitable[Data | calls.Change]],
        *,
        timeout: float | None = None,
    ) -> bytes | None:
        """
        Replace the value by change(value) in one atomic step, and return the new value. None stands for no value.

        `change` returns bytes, areg.DELETE or areg.LEAVE. It runs again after each conflict, and never after
        MaybeApplied. If it raises, nothing is written. `timeout` covers the whole call, including `change`.
        """
        deadline = Deadline(timeout, self._timeout)
        async with self._in_turn(key, deadline):
            while True:
                old, tag = await self._run(calls.read_decided(key, deadline.timeout()))
                wanted = change(old)
                new = calls.checked_change(await wanted if isinstance(wanted, Awaitable) else wanted)
                if new is calls.LEAVE:
                    return old
                try:
                    if isinstance(new, bytes):
                        await self._do(c.PUT, key, new, tag, deadline.timeout())
                        return new
                    await self._do(c.DEL, key, b"", tag, deadline.timeout())
                    return None
                except Stale:
                    await self._sleep(deadline.pause_after_conflict())

    async def increment(self, key: str | bytes, delta: int = 1, *, timeout: float | None = None) -> int:
        """Add to a counter, which begins at 0, and return the sum. A delta of 0 only reads."""
        total = c_int64()
        arguments = key, integer("delta", delta, -(2**63), 2**63 - 1), op_options(timeout), byref(total)
        call = Call(c.lib.areg_increment, *arguments, result=lambda: total.value, takes_turns=delta != 0)
        return await self._run(call)

    async def fenced_get(self, key: str | bytes, *, token: int | None, timeout: float | None = None) -> bytes | None:
        """Read a fenced register, which refuses smaller tokens from now on. token=None only reads."""
        value = c_void_p()
        arguments = key, 0 if token is None else integer("a token", token, 1), op_options(timeout), byref(value)
        return await self._run(
            Call(c.lib.areg_fenced_get, *arguments, result=lambda: c.take_value(value.value), recover=allow_missing)
        )

    async def fenced_put(self, key: str | bytes, data: Data, *, token: int, timeout: float | None = None) -> None:
        """Write a fenced register. Raises Stale if a larger token has read or written it."""
        content, token = c.data_bytes(data), integer("a token", token, 1)
        await self._run(command(c.lib.areg_fenced_put, key, token, content, len(content), op_options(timeout)))

    def lock(
        self, key: str | bytes, *, lease: float = 10, wait: float = math.inf, timeout: float | None = None
    ) -> AsyncLock:
        """The lock in this register, not yet acquired. Acquiring it raises Busy after `wait` seconds."""
        return AsyncLock(self, key, lease, wait, timeout)

    def queue(self, key: str | bytes, *, lease: float = 10, timeout: float | None = None) -> AsyncQueue:
        """The queue in this register. A job that is not finished within `lease` seconds can be taken again."""
        return AsyncQueue(self, key, lease, timeout)

    def log(self, name: str | bytes, *, timeout: float | None = None) -> AsyncLog:
        """The log with this name. The first append creates it."""
        return AsyncLog(self, name, timeout)


class AsyncLock:
    """
    A lock with a lease, for one holder. The lease is not renewed automatically. As a context manager, it raises
    LeaseError after the block if the release fails.
    """

    def __init__(
        self, client: AsyncCoordination, key: str | bytes, lease: float, wait: float, timeout: float | None
    ) -> None:
        self._client, self._key, self._lease, self._wait, self._timeout = client, key, lease, wait, timeout
        self._token: int | None = None
        self._is_in_use = False

    @property
    def token(self) -> int:
        """The fencing token, which is larger than that of every earlier holder."""
        if self._token is None:
            raise RuntimeError("the lock is not acquired")
        return self._token

    async def acquire(self) -> int:
        """Wait for the lock, and return the token."""
        if self._is_in_use:
            raise RuntimeError("this lock object is in use: call client.lock() for each holder")
        self._is_in_use = True
        try:
            self._token = await self._wait_for_token()
        finally:
            self._is_in_use = self._token is not None
        return self._token

    async def renew(self) -> None:
        """Begin a new lease. Raises Stale if another client has acquired the lock."""
        options = lease_options(self._timeout, self._lease)
        await self._client._run(command(c.lib.areg_lock_renew, self._key, self.token, options))

    async def release(self) -> None:
        """Raises Stale like renew(). After any other error, the lock is free when its lease ends."""
        token, self._token, self._is_in_use = self.token, None, False
        await self._client._run(self._releasing(token))

    async def __aenter__(self) -> AsyncLock:
        await self.acquire()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if self._token is not None:
            with calls.leaving_block(kind, "releasing the lock"):
                await self.release()

    async def _wait_for_token(self) -> int:
        wait, backoff = self._client._split_wait(self._wait)
        token = c_uint64()
        while True:
            options = lease_options(self._timeout, self._lease, wait)
            call = Call(c.lib.areg_lock_acquire, self._key, options, byref(token), result=lambda: token.value)
            try:
                return await self._client._run(call, self._releasing)
            except Busy:
                if not backoff.left():
                    raise
            await self._client._sleep(backoff.pause())

    def _releasing(self, token: int) -> Call[None]:
        return command(c.lib.areg_lock_release, self._key, token, op_options(self._timeout))


class AsyncQueue:
    """Gives each job to one worker at a time."""

    def __init__(self, client: AsyncCoordination, key: str | bytes, lease: float, timeout: float | None) -> None:
        self._client, self._key, self._lease, self._timeout = client, key, lease, timeout

    async def push(self, data: Data) -> int:
        """Add a job, and return its id."""
        content, job_id = c.data_bytes(data), c_uint64()
        arguments = self._key, content, len(content), op_options(self._timeout), byref(job_id)
        call = Call(c.lib.areg_queue_push, *arguments, result=lambda: job_id.value, takes_turns=True)
        return await self._client._run(call)

    async def take(self, *, wait: float = 0) -> AsyncJob | None:
        """The first job without a running lease; None if there is none after `wait` seconds."""
        wait, backoff = self._client._split_wait(wait)
        job = c.CJob()

        def result() -> Taken | None:
            return Taken(job.id, job.token, job.attempt, c.take_value(job.value))

        while True:
            options = lease_options(self._timeout, self._lease, wait)
            call = Call(c.lib.areg_queue_take, self._key, options, byref(job), result=result, recover=allow_missing)
            taken = await self._client._run(call, self._releasing)
            if taken or not backoff.left():
                return AsyncJob(self, taken) if taken else None
            await self._client._sleep(backoff.pause())

    async def counts(self) -> JobCounts:
        """How many jobs are waiting, and how many are taken."""
        waiting, taken = c_uint64(), c_uint64()
        arguments = self._key, op_options(self._timeout), byref(waiting), byref(taken)
        await self._client._run(command(c.lib.areg_queue_count, *arguments))
        return JobCounts(waiting.value, taken.value)

    def _releasing(self, job: Taken | AsyncJob) -> Call[None]:
        return command(c.lib.areg_queue_release, self._key, job.token, op_options(self._timeout))


class AsyncJob:
    """
    A job that was taken; `attempt` is 1 the first time. As a context manager, it is finished at the end of the block,
    or released if the block raises. Its methods raise Stale if another worker has taken it; the end of the block
    raises LeaseError instead, as for any other failure to finish the job.
    """

    def __init__(self, queue: AsyncQueue, taken: calls.Taken) -> None:
        self.id, self.token, self.attempt, self.data = taken
        self._queue = queue
        self._has_ended = False

    async def renew(self) -> None:
        """Begin a new lease."""
        queue = self._queue
        options = lease_options(queue._timeout, queue._lease)
        await queue._client._run(command(c.lib.areg_queue_renew, queue._key, self.token, options))

    async def finish(self) -> None:
        """Remove the job from the queue."""
        queue = self._queue
        await self._end(command(c.lib.areg_queue_finish, queue._key, self.token, op_options(queue._timeout)))

    async def release(self) -> None:
        """End the lease, and move the job to the back of the queue."""
        await self._end(self._queue._releasing(self))

    async def __aenter__(self) -> AsyncJob:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if self._has_ended:
            return
        with calls.leaving_block(kind, "finishing the job"):
            if kind is None:
                await self.finish()
            else:
                await self.release()

    async def _end(self, call: Call[None]) -> None:
        self._has_ended = True
        await self._queue._client._run(call)


class AsyncLog:
    """A sequence of records, in the same order for all readers. Positions begin at 1 and rise, with gaps."""

    def __init__(self, client: AsyncCoordination, name: str | bytes, timeout: float | None) -> None:
        self._client, self._name, self._timeout = client, name, timeout

    async def append(
        self, data: Data, *, tags: Iterable[int] = (), after: int | None = None, after_tag: int | None = None
    ) -> int:
        """Append a record, and return its position. Raises Stale if a record (with `after_tag`) is above `after`."""
        return await self.extend([Record(c.data_bytes(data), tuple(tags))], after=after, after_tag=after_tag)

    async def extend(
        self, records: Iterable[Record | Data], *, after: int | None = None, after_tag: int | None = None
    ) -> int:
        """Append 1 to 256 records at consecutive positions, all or none, and return the last position."""
        options = c.CAppendOptions(c.milliseconds(self._timeout), None, calls.tag_filter(after_tag))
        if after is not None:
            options.after = pointer(c_uint64(integer("a position", after)))
        elif after_tag is not None:
            raise InvalidArgument("after_tag needs after")
        batch, position = [calls.c_record(record) for record in records], c_uint64()
        arguments = self._name, (c.CRecord * len(batch))(*batch), len(batch), options, byref(position)
        call = Call(c.lib.areg_log_append, *arguments, result=lambda: position.value, takes_turns=True)
        return await self._client._run(call)

    async def read(
        self, start: int | None = None, *, tag: int | None = None, backward: bool = False
    ) -> AsyncIterator[Record]:
        """The records from the position `start` on. Reading forward raises Stale if the next record was trimmed."""
        cursor = Cursor(self, start, tag, backward)
        while page := await cursor.read():
            for record in page.records:
                yield record

    async def follow(self, start: int | None = None, *, tag: int | None = None) -> AsyncIterator[Record]:
        """
        Like read(), then each new record, without end. After a first successful read, it retries through outages.
        Raises Stale if the tail goes back, because the log was deleted.
        """
        cursor = Cursor(self, start, tag, backward=False)
        while page := await cursor.follow():
            for record in page.records:
                yield record

    async def tail(self) -> Tail:
        """The last position that was appended, and the last one that was trimmed."""
        last, trimmed = c_uint64(), c_uint64()
        arguments = self._name, op_options(self._timeout), byref(last), byref(trimmed)
        await self._client._run(command(c.lib.areg_log_tail, *arguments))
        return Tail(last.value, trimmed.value)

    async def trim(self, before: int) -> None:
        """Remove the records below this position. Raises InvalidArgument if it is above the last position plus 1."""
        last, _ = await self.tail()
        if integer("a position", before) > last + 1:  # One digit too many must not empty the log.
            raise InvalidArgument(
                f"the log ends at position {last}; nothing was removed. To remove all records, use trim({last + 1})"
            )
        await self._client._run(command(c.lib.areg_log_trim, self._name, before, op_options(self._timeout)))

    def __aiter__(self) -> AsyncIterator[Record]:
        return self.read()


class Cursor:
    """The progress of one iterator over a log. It has no generator, which an event loop would take charge of."""

    def __init__(self, log: AsyncLog, start: int | None, tag: int | None, backward: bool) -> None:
        self._log, self._client, self._start, self._tag = log, log._client, start, tag
        self._page_call = calls.previous_page if backward else calls.next_page
        self._page: Page | None = None  # the latest
        self._reached = 0  # the highest position that the log has had

    async def read(self) -> Page | None:
        """The next page; None at the end."""
        if self._page and self._page.error:
            raise self._page.error
        return await self._fetch() if not self._page or self._page.has_more else None

    async def follow(self) -> Page:
        """After the first page, poll the tag of the log's register, so that an idle log transfers no values."""
        if not self._page:
            return await self._fetch()
        if self._page.error and not isinstance(self._page.error, Unavailable):
            raise self._page.error
        backoff = Backoff(math.inf)
        seen = None
        while True:
            with contextlib.suppress(Unavailable):
                head = c.Size(0, c.Tag(0, 0))
                with contextlib.suppress(NotFound):
                    head = await self._client._do(c.STAT, self._log._name, b"", None, self._log._timeout)
                if head != seen:
                    page = await self._fetch()
                    if page.records:
                        return page
                    await self._check_tail()
                    seen = head
            await self._client._sleep(backoff.pause())

    async def _fetch(self) -> Page:
        page = await self._client._run(self._page_call(self._log._name, self._start, self._tag, self._log._timeout))
        self._page, self._start = page, page.resume
        if page.records:
            self._reached = max(self._reached, page.records[-1].position)
        return page

    async def _check_tail(self) -> None:
        last, _ = await self._log.tail()
        if last < self._reached:
            raise Stale(
                f"the log was deleted after position {self._reached}; "
                "to read a new log of this name, follow it from its beginning"
            )
        self._reached = last
