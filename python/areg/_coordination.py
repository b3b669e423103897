"""
Updates, counters, locks, queues and logs for Client. Their logic and their documentation are in _aio_coordination.py.

Each class here runs the coroutines of its twin without an event loop: they block in _Inline, and so never suspend.
"""

from __future__ import annotations

import abc
import contextlib
import functools
import math
import time
from collections.abc import Callable, Coroutine, Iterator
from typing import TYPE_CHECKING, Any, TypeVar

from . import _calls as calls
from . import _library as c
from ._aio_coordination import AsyncCoordination, AsyncJob, AsyncLock, AsyncLog, AsyncQueue, Cursor
from ._calls import Call, Data, Record
from ._waiting import Backoff, Deadline, Undo

if TYPE_CHECKING:  # Python 3.9 lacks these.
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")


def _finish(coroutine: Coroutine[Any, Any, T]) -> T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    except RuntimeError as error:
        if str(error) == "coroutine raised StopIteration" and error.__cause__:  # the function of an update did
            raise error.__cause__ from None
        raise
    raise AssertionError("a blocking call was suspended")


def _blocking(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    """The blocking form of a twin's method, with the same parameters and docstring."""

    def run(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return _finish(method(self._twin, *arguments, **keywords))

    functools.update_wrapper(run, method)
    run.__qualname__ = method.__qualname__.removeprefix("Async")
    return run


def _documented_as(twin: object) -> Callable[[T], T]:
    def document(front: T) -> T:
        front.__doc__ = twin.__doc__
        return front

    return document


class _Inline(AsyncCoordination):
    """Blocks the calling thread wherever AsyncClient would suspend a task."""

    def __init__(self, client: Coordination) -> None:
        self._client, self._timeout = client, client._timeout

    async def _run(self, call: Call[T], undo: Undo | None = None) -> T:
        return self._client._run(call, undo)

    async def _do(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Any:
        return self._client._do(op, key, data, base, timeout)

    async def _sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def _split_wait(self, seconds: float) -> tuple[float, Backoff]:
        return seconds, Backoff(0)

    def _in_turn(self, key: str | bytes, deadline: Deadline) -> contextlib.AbstractAsyncContextManager[object]:
        return contextlib.AsyncExitStack()  # does nothing: a Client makes one call at a time


class Coordination(abc.ABC):
    """The methods of Client that need a decided pool. In a plain pool, they raise InvalidArgument."""

    _timeout: float | None

    @abc.abstractmethod
    def _run(self, call: Call[T], undo: Undo | None = None) -> T:
        """Run a blocking call of the library."""

    @abc.abstractmethod
    def _do(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Any:
        """Run one operation on a register."""

    @property
    def _twin(self) -> AsyncCoordination:
        return _Inline(self)  # not stored, because a cycle would keep a forgotten client open

    @_documented_as(AsyncCoordination.update)
    def update(
        self, key: str | bytes, change: Callable[[bytes | None], Data | calls.Change], *, timeout: float | None = None
    ) -> bytes | None:
        return _finish(self._twin.update(key, lambda old: calls.checked_change(change(old)), timeout=timeout))

    increment = _blocking(AsyncCoordination.increment)
    fenced_get = _blocking(AsyncCoordination.fenced_get)
    fenced_put = _blocking(AsyncCoordination.fenced_put)

    @_documented_as(AsyncCoordination.lock)
    def lock(
        self, key: str | bytes, *, lease: float = 10, wait: float = math.inf, timeout: float | None = None
    ) -> Lock:
        return Lock(self, key, lease, wait, timeout)

    @_documented_as(AsyncCoordination.queue)
    def queue(self, key: str | bytes, *, lease: float = 10, timeout: float | None = None) -> Queue:
        return Queue(self, key, lease, timeout)

    @_documented_as(AsyncCoordination.log)
    def log(self, name: str | bytes, *, timeout: float | None = None) -> Log:
        return Log(self, name, timeout)


@_documented_as(AsyncLock)
class Lock:
    def __init__(
        self, client: Coordination, key: str | bytes, lease: float, wait: float, timeout: float | None
    ) -> None:
        self._twin = AsyncLock(client._twin, key, lease, wait, timeout)

    @property
    @_documented_as(AsyncLock.token)
    def token(self) -> int:
        return self._twin.token

    acquire = _blocking(AsyncLock.acquire)
    renew = _blocking(AsyncLock.renew)
    release = _blocking(AsyncLock.release)

    def __enter__(self) -> Lock:
        self.acquire()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _finish(self._twin.__aexit__(kind))


@_documented_as(AsyncQueue)
class Queue:
    def __init__(self, client: Coordination, key: str | bytes, lease: float, timeout: float | None) -> None:
        self._twin = AsyncQueue(client._twin, key, lease, timeout)

    push = _blocking(AsyncQueue.push)
    counts = _blocking(AsyncQueue.counts)

    @_documented_as(AsyncQueue.take)
    def take(self, *, wait: float = 0) -> Job | None:
        job = _finish(self._twin.take(wait=wait))
        return Job(self, calls.Taken(job.id, job.token, job.attempt, job.data)) if job else None


@_documented_as(AsyncJob)
class Job:
    def __init__(self, queue: Queue, taken: calls.Taken) -> None:
        self.id, self.token, self.attempt, self.data = taken
        self._twin = AsyncJob(queue._twin, taken)

    renew = _blocking(AsyncJob.renew)
    finish = _blocking(AsyncJob.finish)
    release = _blocking(AsyncJob.release)

    def __enter__(self) -> Job:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _finish(self._twin.__aexit__(kind))


@_documented_as(AsyncLog)
class Log:
    def __init__(self, client: Coordination, name: str | bytes, timeout: float | None) -> None:
        self._twin = AsyncLog(client._twin, name, timeout)

    append = _blocking(AsyncLog.append)
    extend = _blocking(AsyncLog.extend)
    tail = _blocking(AsyncLog.tail)
    trim = _blocking(AsyncLog.trim)

    @_documented_as(AsyncLog.read)
    def read(self, start: int | None = None, *, tag: int | None = None, backward: bool = False) -> Iterator[Record]:
        cursor = Cursor(self._twin, start, tag, backward)
        while page := _finish(cursor.read()):
            yield from page.records

    @_documented_as(AsyncLog.follow)
    def follow(self, start: int | None = None, *, tag: int | None = None) -> Iterator[Record]:
        cursor = Cursor(self._twin, start, tag, backward=False)
        while page := _finish(cursor.follow()):
            yield from page.records

    def __iter__(self) -> Iterator[Record]:
        return self.read()

    def __reversed__(self) -> Iterator[Record]:
        return self.read(backward=True)
