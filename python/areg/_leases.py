"""Locks, leases, queues and jobs, apart from waiting. A method that returns a call documents the public one."""

from __future__ import annotations

import ctypes
import functools
import math
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any, ClassVar, Generic, NamedTuple, TypeVar

from . import _library as c
from ._calls import Call, Finalizer, JobCounts, Lookup
from ._errors import Error, LeaseError, NoEffect, Stale
from ._library import Data, Kind
from ._registers import Listing, data_of, nothing, with_data
from ._transactions import BaseTransaction

T = TypeVar("T")
L = TypeVar("L", bound="BaseLock")
E = TypeVar("E", bound="BaseLease")
Q = TypeVar("Q", bound="BaseQueue")
G = TypeVar("G")
X = TypeVar("X", bound=BaseTransaction)


class JobStatus(NamedTuple):
    """One job of a queue. `state` is "waiting", "taken", "delayed" or "dead"; `left` is of its lease or its delay."""

    id: int
    state: str
    attempt: int
    left: float
    data: bytes


def limit_wait(wait: float | None, usual: float, timeout: float | None) -> int:
    """As with the locks of `threading`, a timeout ends a wait, unless the same call says how long to wait."""
    return c.wait_milliseconds(wait if wait is not None else min(usual, timeout) if timeout else usual)


class _LeaseCall(Call[T]):
    """Tells its lock or job of all ways in which it may end."""

    on_error: Callable[[Error], bool] | None = None  # returns whether to ignore the error
    on_abandon: Callable[[], None] | None = None

    def finish(self) -> T:
        state = self.at.contents
        if state.error and self.on_error and self.on_error(self.error_of(state)):
            self.is_open = False
            return self.result(state)
        return super().finish()

    def abandon(self) -> None:
        super().abandon()
        if self.on_abandon:
            self.on_abandon()


class Holding:
    """What locks, leases and jobs share."""

    _RENEW: ClassVar[Kind]
    _KEEP: ClassVar[Kind]
    _ACTION: ClassVar[str]
    token: Any
    _token: int | None = None  # it may be possible to end the lease with it
    _is_held = False  # and the application has not tried to end the lease
    _is_unsure = False  # a call may have ended the lease
    _end = 0.0  # by time.monotonic()
    _keeping: Call[None] | None = None
    _keeper: Finalizer | None = None  # renews the lease until it is dropped

    def __init__(self, client: Any, key: str | bytes, lease: float, timeout: float | None, auto_renew: bool) -> None:
        self._client, self._key, self._lease, self._timeout, self._auto_renew = client, key, lease, timeout, auto_renew
        self._run = client._run
        # Held while on_end() sets `lost`. Reentrant, since an exception may leave an event loop's thread holding it.
        self._reporting = threading.RLock()

    @functools.cached_property
    def lost(self) -> Any:  # Python 3.9 cannot make an asyncio.Event before its loop runs.
        """An event that is set when auto_renew could not keep the lease."""
        return self._client._Event()

    @property
    def lease_left(self) -> float:
        """The seconds until the lease ends, unless it is renewed; 0 if it has ended."""
        kept = c.seconds(c.lib.areg_call_lease_left_ms(self._keeping.at)) if self._keeping and self._keeper else 0
        return 0 if self.lost.is_set() else max(self._end - time.monotonic(), kept, 0)

    def _call(self, kind: Kind, timeout: float | None, result: Callable[[c.CCall], T], **fields: Any) -> _LeaseCall[T]:
        timeout = self._timeout if timeout is None else timeout
        return _LeaseCall(kind, self._key, timeout, result, lease_ms=c.lease_milliseconds(self._lease), **fields)

    def _note_lease(self, state: c.CCall) -> None:
        self._end = time.monotonic() + c.seconds(c.lib.areg_call_lease_left_ms(state))

    def _hold(self, state: c.CCall) -> None:
        self._note_lease(state)
        self._keeping = None  # First, since the thread that renewed the former lease may call its on_end() only now.
        # Wait for that thread if it is about to set `lost`. After a timeout, the new lease has expired too.
        # The mutex is replaced first and never released, so that an exception here cannot block a later lease.
        former_reporting, self._reporting = self._reporting, threading.RLock()
        former_reporting.acquire(timeout=c.lib.areg_call_lease_left_ms(state) / 1000)
        self._token, self._is_held, self._is_unsure = state.token, True, False
        if self.lost.is_set():
            self.lost.clear()
        if not self._auto_renew:
            return
        call = self._keeping = self._call(self._KEEP, None, nothing, token=state.token)
        holder = weakref.ref(self)  # A lease that the application has forgotten must end.
        reporting = self._reporting

        def on_end() -> None:
            if not reporting.acquire(blocking=False):  # The next lease has begun.
                return
            if (lease := holder()) and lease._is_held and lease._keeping is call:
                lease.lost.set()
            reporting.release()

        self._keeper = self._client._keep(call, self._end, on_end)

    def _let_go(self) -> None:
        self._is_held, self._is_unsure = False, True
        self._end, self._keeper = time.monotonic() + self.lease_left, None

    def _ending(self, kind: Kind, timeout: float | None, **fields: Any) -> _LeaseCall[None]:
        token, was_unsure = self.token, self._is_unsure

        def end(_: object = None) -> None:
            self._token, self._end, self._is_unsure = None, 0, False

        def on_abandon() -> None:
            self._token, self._is_unsure = token, True

        def on_error(error: Error) -> bool:
            self._is_unsure = was_unsure or not isinstance(error, NoEffect)
            if isinstance(error, Stale):
                end()
            return isinstance(error, Stale) and was_unsure and kind != Kind.FINISH

        call = self._call(kind, timeout, end, token=token, **fields)
        call.on_error, call.on_abandon = on_error, on_abandon
        self._let_go()
        return call

    def _renew(self, *, timeout: float | None = None) -> Call[None]:
        """Begin a new lease. Raises Stale if it was lost."""
        return self._call(self._RENEW, timeout, self._note_lease, token=self.token)

    def _leave(self, raised: type[BaseException] | None, was_lost: bool, error: Error | None) -> None:
        """After a `with` block. A NoEffect error would invite the caller to run the block again."""
        if raised:  # The block's own exception matters more.
            return
        if was_lost and self._keeping and self._keeping.at and self._keeping.at.contents.error:
            error = self._keeping.error_of(self._keeping.at.contents)
        if error or was_lost:
            failure = "its lease was lost" if was_lost else f"{self._ACTION} failed"
            reason = f" ({error})" if error else ""
            raise LeaseError(f"the block has run, and its effects stay, but {failure}{reason}") from error


class BaseLock(Holding):
    """
    A lock with a lease, for one holder. As a context manager, it raises LeaseError after the block if the lease was
    lost, or if the release fails.
    """

    _RENEW, _KEEP, _ACTION = Kind.LOCK_RENEW, Kind.LOCK_KEEP, "releasing the lock"
    _ACQUIRE, _RELEASE, _NOUN = Kind.ACQUIRE, Kind.LOCK_RELEASE, "lock"
    _acquiring: Callable[[], Call[Any] | None] = staticmethod(lambda: None)

    def __init__(
        self, client: Any, key: str | bytes, lease: float, wait: float, timeout: float | None, auto_renew: bool
    ) -> None:
        super().__init__(client, key, lease, timeout, auto_renew)
        self._wait = wait

    @property
    def token(self) -> int:
        """The fencing token, which is larger than that of every earlier holder."""
        if self._token is None:
            raise RuntimeError(f"the {self._NOUN} is not acquired")
        return self._token

    def _acquire(self, *, wait: float | None = None, timeout: float | None = None) -> Call[int]:
        """Wait for the key, also through an outage, and return the token. Raises Busy after `wait` or `timeout`."""
        if self._is_held or ((earlier := self._acquiring()) and earlier.is_open):
            raise RuntimeError(f"this {self._NOUN} object is in use: call client.{self._NOUN}() for each holder")

        def hold(state: c.CCall) -> int:
            self._hold(state)
            return self.token

        call = self._call(self._ACQUIRE, timeout, hold, wait_ms=limit_wait(wait, self._wait, timeout))
        call.on_abandon = self._give_up
        self._acquiring = weakref.ref(call)
        return call

    def _give_up(self) -> None:
        self._let_go()
        self._end = 0

    def _release(self, *, timeout: float | None = None) -> Call[None]:
        """Raises Stale like renew(). After any other exception, it can be repeated."""
        return self._ending(self._RELEASE, timeout)

    def _way_out(self, raised: type[BaseException] | None) -> str | None:
        """The method that the end of a `with` block calls."""
        return None if self._token is None else "release"


class BaseLease(BaseLock):
    """
    A key that lives while its holder renews it, which happens by itself. It is used like a lock; the event `lost` is
    set before another client can have the key, unless one deletes or overwrites it.
    """

    _RENEW, _KEEP, _ACTION = Kind.LEASE_RENEW, Kind.LEASE_KEEP, "deleting the lease's key"
    _ACQUIRE, _RELEASE, _NOUN = Kind.LEASE_ACQUIRE, Kind.LEASE_RELEASE, "lease"
    _writer = 0

    def __init__(self, client: Any, key: str | bytes, data: Data, ttl: float, wait: float, timeout: float | None):
        super().__init__(client, key, ttl, wait, timeout, auto_renew=True)
        self._data = with_data(data)

    @property
    def tag(self) -> c.Tag:
        """The key's tag, which renewals keep."""
        return c.Tag(self.token, self._writer)

    def _call(self, kind: Kind, timeout: float | None, result: Callable[[c.CCall], T], **fields: Any) -> _LeaseCall[T]:
        own = self._data if kind == self._ACQUIRE else {"base": ctypes.pointer(c.CTag(fields["token"], self._writer))}
        return super()._call(kind, timeout, result, **fields, **own)

    def _hold(self, state: c.CCall) -> None:
        self._writer = state.writer
        super()._hold(state)


class BaseJob(Holding):
    """
    A job that was taken; `attempt` is 1 the first time. As a context manager, it is finished at the end of the block,
    or released if the block raises or its lease was lost. Its methods raise Stale if another worker has taken it; the
    end of the block raises LeaseError instead, as for any other failure to finish the job.
    """

    _RENEW, _KEEP, _ACTION = Kind.JOB_RENEW, Kind.JOB_KEEP, "finishing the job"
    _way: str | None = None
    token: int

    def __init__(self, queue: BaseQueue, state: c.CCall) -> None:
        super().__init__(queue._client, queue._key, queue._lease, queue._timeout, queue._auto_renew)
        self.id: int = state.id
        self.attempt: int = state.attempt
        self.token, self.data = state.token, data_of(state)
        self._hold(state)

    def _finish(self, *, timeout: float | None = None) -> Call[None]:
        """Remove the job from the queue. After NoEffect, it can be repeated."""
        return self._ending(Kind.FINISH, timeout)

    def _release(self, *, delay: float = 0, timeout: float | None = None) -> Call[None]:
        """End the lease, and move the job to the back of the queue. It cannot be taken for `delay` seconds."""
        return self._ending(Kind.JOB_RELEASE, timeout, delay_ms=c.wait_milliseconds(delay, "a delay"))

    def _way_out(self, raised: type[BaseException] | None) -> str | None:
        if self._is_held:  # Otherwise the block has called one of them, or an exception has hit its end.
            self._way = "release" if raised or self.lost.is_set() else "finish"
        return self._way if self._token else None


class BaseQueue:
    """Gives each job to one worker at a time."""

    _Job: ClassVar[type[BaseJob]]
    _is_long = False
    _partition_count = 0

    def __init__(
        self, client: Any, key: str | bytes, lease: float, timeout: float | None, attempts: int | None, auto_renew: bool
    ) -> None:
        self._client, self._key, self._lease, self._timeout, self._auto_renew = client, key, lease, timeout, auto_renew
        self._run = client._run
        self._attempt_max = 0 if attempts is None else c.integer("max_attempts", attempts, 1, 2**32 - 1)

    def _call(self, kind: Kind, timeout: float | None, result: Callable[[c.CCall], T], **fields: Any) -> Call[T]:
        make: type[Call[T]] = Lookup if kind == Kind.TAKE else Listing if kind == Kind.JOBS else Call
        return make(kind, self._key, self._timeout if timeout is None else timeout, result, **fields)

    def _push(
        self, data: Data, *, delay: float = 0, order_key: str | bytes | None = None, timeout: float | None = None
    ) -> Call[int]:
        """
        Add a job, and return its id. It cannot be taken for `delay` seconds. In a queue with partitions, only jobs with
        the same `order_key` keep their order.
        """
        fields = c.push_fields(delay, self._partition_count, order_key)
        fields["struct_bytes"] = ctypes.sizeof(c.CRequest)
        kind = Kind.PUSH_LONG if self._is_long else Kind.PUSH
        return self._call(kind, timeout, lambda state: int(state.id), **fields, **with_data(data))

    def _take(self, wait: float, timeout: float | None) -> Call[Any]:
        """The first waiting job; None if there is none after `wait` seconds. The wait goes on through an outage."""
        call = self._call(Kind.TAKE, timeout, lambda state: self._Job(self, state), attempt_max=self._attempt_max)
        call.request.wait_ms, call.request.lease_ms = c.wait_milliseconds(wait), c.lease_milliseconds(self._lease)
        return call

    def _counts(self, *, timeout: float | None = None) -> Call[JobCounts]:
        """How many jobs are waiting, and how many are taken or delayed."""
        return self._call(Kind.COUNT, timeout, lambda state: JobCounts(state.waiting_count, state.taken_count))

    def _jobs(self, *, timeout: float | None = None) -> Call[list[JobStatus]]:
        """All jobs, including the dead ones: in the queue's order, one partition after the other."""
        jobs: list[JobStatus] = []

        def status_of(job: c.CJob) -> JobStatus:
            state = ("waiting", "taken", "delayed", "dead")[job.state]
            return JobStatus(job.id, state, job.attempt, c.seconds(job.left_ms), job.data[: job.size])

        def collect(state: c.CCall) -> list[JobStatus]:
            jobs.extend(map(status_of, state.jobs[: state.count]))
            return jobs

        return self._call(Kind.JOBS, timeout, collect)

    def _retry(self, job_id: int, *, timeout: float | None = None) -> Call[None]:
        """Make a job wait again, with no attempts. Raises NotFound, or Busy if a worker has it."""
        return self._call(Kind.RETRY, timeout, nothing, id=c.integer("a job's id", job_id))

    def _drop(self, job_id: int, *, timeout: float | None = None) -> Call[None]:
        """Remove a job; with id 0, the lost jobs that stop a long queue. Raises like retry()."""
        return self._call(Kind.DROP, timeout, nothing, id=c.integer("a job's id", job_id))

    def _delete(self, *, timeout: float | None = None) -> Call[None]:
        """Delete the queue with all its jobs, and free their space."""
        return self._call(Kind.QUEUE_DELETE, timeout, nothing)


def begin_keeping(call: Call[None], end: float, handle: Any) -> None:
    """Begin the call that keeps a lease, with the time that is left now."""
    call.request.left_ms = int(min(max(end - time.monotonic(), 0) * 1000, c.FOREVER))
    call.proceed(handle)


class BaseClient(Generic[L, E, Q, G, X]):
    _Lock: type[L]
    _Lease: type[E]
    _Queue: type[Q]
    _Log: Callable[..., G]
    _Transaction: type[X]
    _driver: Callable[[], Any]

    def lock(
        self,
        key: str | bytes,
        *,
        lease: float = 10,
        wait: float = math.inf,
        timeout: float | None = None,
        auto_renew: bool = False,
    ) -> L:
        """The lock in this register, not yet acquired. Acquiring it raises Busy after `wait` seconds."""
        return self._Lock(self, key, lease, wait, timeout, auto_renew)

    def lease(
        self, key: str | bytes, data: Data, *, ttl: float = 10, wait: float = math.inf, timeout: float | None = None
    ) -> E:
        """A lease, not yet acquired. Acquiring it waits until the key has no value, and creates it with `data`."""
        return self._Lease(self, key, data, ttl, wait, timeout)

    def queue(
        self,
        key: str | bytes,
        *,
        lease: float = 10,
        timeout: float | None = None,
        max_attempts: int | None = None,
        auto_renew: bool = False,
        long: bool = False,
        partitions: int | None = None,
    ) -> Q:
        """
        The queue in this register. A job whose lease ends is given out again, up to `max_attempts` times in all.
        With `long`, a push makes the queue long: its backlog may then exceed 1 MiB. With `partitions` (2, 4, 8, 16,
        32 or 64), the first push creates a long queue with so many registers, whose writers do not wait for each other.
        """
        queue = self._Queue(self, key, lease, timeout, max_attempts, auto_renew)
        queue._is_long, queue._partition_count = long, c.partition_count(partitions)
        return queue

    def log(self, name: str | bytes, *, timeout: float | None = None) -> G:
        """The log with this name. The first append creates it."""
        return self._Log(self, name, timeout)

    def transaction(self, saved: Data | None = None, *, timeout: float | None = None) -> X:
        """A new transaction, or one from save(), for `with` or commit(). `timeout` is the default of its calls."""
        txn = self._Transaction(self._driver(), timeout)
        txn._open(saved)
        return txn
