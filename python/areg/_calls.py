"""
Handles and calls of the library, which Client and AsyncClient run in their own ways.

A signal handler or a cancellation may raise an exception at any line of this package. So the state of a call is in C,
the main thread runs no Python inside a callback or a destructor, and a client abandons a call after any exception.
"""

from __future__ import annotations

import _thread
import contextlib
import contextvars
import ctypes
import enum
import functools
import gc
import inspect
import operator
import os
import time
import warnings
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, Generic, NamedTuple, NoReturn, TypeVar, Union

from . import _library as c
from ._errors import BY_CODE, Canceled, Error, InvalidArgument, MaybeApplied
from ._library import Kind, lib

T = TypeVar("T")
Seeds = Union[c.Path, Iterable[str], None]

SIGNAL_WAIT_MS = 50  # the longest time until a blocking call notices a signal
GIVE_BACK_MS = 100  # the longest time for which an exception waits until a lease is given back
STOP_SECONDS = 0.5  # and until an export or an import has stopped


class Change(enum.Enum):
    """What the function of an update may return instead of a value."""

    LEAVE = enum.auto()
    DELETE = enum.auto()


LEAVE: Final = Change.LEAVE
DELETE: Final = Change.DELETE


class Record(NamedTuple):
    """One record of a log. Log.extend() ignores `position`."""

    data: bytes
    tags: tuple[int, ...] = ()
    position: int = 0


class Tail(NamedTuple):
    """The positions of the last record that was appended, and of the last one that was trimmed; 0 if there is none."""

    last: int
    trimmed: int


class JobCounts(NamedTuple):
    """The jobs that can be taken, and those that are taken or delayed. Dead jobs are in neither count."""

    waiting: int
    taken: int


class Finalizer:
    """Calls `free`, which must be written in C, when it is dropped. A method __del__ would swallow Ctrl-C."""

    free: Callable[[], object] = int
    __del__ = property(operator.attrgetter("free"))

    def __init__(self, free: Callable[[], object], *kept: object) -> None:
        self.free, self._kept = free, kept


class Resource(Finalizer):
    """Memory of the library. The destructors of a reference cycle run in any order, so one may find it freed."""

    def __init__(self, free: Callable[[Any], object], at: Any) -> None:
        self.free, self._at = functools.partial(free, at), at

    @property
    def at(self) -> Any:
        return self._refuse() if gc.is_finalized(self) else self._at

    def _refuse(self) -> NoReturn:
        raise InvalidArgument("the garbage collector has freed this object: use it before its owner is dropped")


class Handle:
    """A handle of the library. `at` becomes NULL when it is closed, and the library then refuses it."""

    def __init__(self) -> None:
        self.at, self._owned = ctypes.c_void_p(), ctypes.c_void_p()
        # Another destructor of the same reference cycle may still use `at`.
        steps = functools.partial(setattr, self.at, "value", None), functools.partial(lib.areg_close, self._owned)
        run_steps = functools.partial(list, map(operator.methodcaller("__call__"), steps))
        self._closer: Finalizer | None = Finalizer(run_steps)
        self._close_lock = _thread.allocate_lock()

    def open(
        self, seeds: Seeds, pool: str | None, keys: Iterable[c.Path | None], timeout: float | None, inflight_max: int
    ) -> Handle:
        where = os.environ.get("AREG_SEEDS", "") if seeds is None else seeds
        where = where if isinstance(where, (str, os.PathLike)) else ",".join(where)
        detail = ctypes.create_string_buffer(512)
        options = c.COptions(c.milliseconds(timeout), inflight_max, ctypes.addressof(detail), len(detail))
        paths = c.CKeys(*map(c.path_bytes, keys))
        if paths.values is None and os.environ.get("AREG_SECURITY_VALUES") == "":
            message = "the variable AREG_SECURITY_VALUES is empty, so it encrypts no values; name a file, or unset it"
            warnings.warn(message, RuntimeWarning)
        if code := lib.areg_open_with_keys(self._owned, c.path_bytes(where), options, paths):
            raise c.error_of(code, detail.value)
        if pool is not None:
            check(lib.areg_use_pool(self._owned, c.path_bytes(pool)), self._owned)
        self.at.value = self._owned.value
        return self

    def open_on_hub(self, model: ctypes.c_void_p, hub_index: int, cache_bytes: int) -> None:
        """Become a clone, unless that has happened. It can be repeated after an exception."""
        if not model:
            raise InvalidArgument("the client is closed")
        if not self._owned:
            check(lib.areg_clone_on_hub(self._owned, model, hub_index), model)
        if not self.at:
            check(lib.areg_cache_set(self._owned, cache_bytes), self._owned)
            self.at.value = self._owned.value

    def set_up(self, cache_bytes: int, hubs: Hubs) -> Handle:
        check(lib.areg_cache_set(self.at, cache_bytes), self.at)
        check(lib.areg_hubs_set(self.at, hubs.count), self.at)
        return self

    def abandon(self) -> None:
        """Close it, but leave its memory alone."""
        self.at.value = self._owned.value = None

    def close(self) -> None:
        self.at.value = None
        self._closer = None

    def close_in_turn(self) -> None:
        """Wait until all calls have ended, also if another thread is closing. Not for a thread that handles signals."""
        with self._close_lock:
            self.close()


class Hubs:
    """The hubs of a client. One export or import at a time may use all, since it starts a thread for each."""

    def __init__(self, count: int) -> None:
        if isinstance(count, bool) or not hasattr(count, "__index__"):
            raise TypeError(f"hubs is a whole number, not {count!r}")
        self.count = c.integer("hubs", count, 1, c.HUB_COUNT_MAX)
        self._is_lent = _thread.allocate_lock()

    @contextlib.contextmanager
    def lent_to(self, handle: ctypes.c_void_p | None) -> Iterator[None]:
        """Not for a thread that handles signals."""
        if not handle or not self._is_lent.acquire(blocking=False):
            yield
            return
        try:
            check(lib.areg_hubs_set(handle, self.count), handle)
            yield
        finally:
            lib.areg_hubs_set(handle, 1)  # Ends the threads.
            self._is_lent.release()


# The deadlines of this thread or task, each with its handle.
_DUES: contextvars.ContextVar[tuple[tuple[ctypes.c_void_p, float], ...]] = contextvars.ContextVar("dues", default=())


class Due:
    """The block of Client.due()."""

    def __init__(self, handles: list[Handle], seconds: float) -> None:
        has_passed = hasattr(seconds, "__float__") and seconds <= 0  # The time that is left may be computed.
        self._handles, self._due_ms = handles, -1 if has_passed else c.milliseconds(seconds, "a deadline")

    def __enter__(self) -> None:
        self._outer = _DUES.get()
        if self._due_ms not in (0, c.FOREVER):
            end = time.monotonic() + self._due_ms / 1000
            _DUES.set((*self._outer, *[(handle.at, end) for handle in self._handles]))

    def __exit__(self, *_: object) -> None:
        _DUES.set(self._outer)

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, *_: object) -> None:
        self.__exit__()


def _begin_due(handle: ctypes.c_void_p, call: Call[Any]) -> int:
    """Begin a call with the earliest deadline of its handle. One that has passed is like none."""
    now = time.monotonic()
    left = min((end for at, end in _DUES.get() if at is handle), default=now) - now
    try:
        if handle and left > 0:
            lib.areg_due_set(handle, c.milliseconds(left))
        return int(lib.areg_call_begin(handle, ctypes.byref(call.request), ctypes.byref(call.at)))
    finally:
        if handle:
            lib.areg_due_set(handle, 0)


def clone(at: ctypes.c_void_p) -> Handle:
    """A handle for another thread."""
    copy = Handle()
    check(lib.areg_clone(copy._owned, at), at)
    copy.at.value = copy._owned.value
    return copy


def check(code: int, at: ctypes.c_void_p, *, is_complete: bool = False) -> None:
    """Raise if the library has refused to do something with a handle."""
    if code and not at:
        raise InvalidArgument("the client is closed")
    if code:
        raise c.error_of(code, lib.areg_detail(at), is_complete=is_complete)


class Call(Resource, Generic[T]):
    """A struct areg_call, with its request. Subclasses turn its pauses and its end into something else."""

    is_open = False  # it has begun, and has been neither finished nor abandoned
    may_ask = False  # it may pause with a question
    answer: bytes | Change = LEAVE

    def __init__(
        self, kind: Kind, key: str | bytes, timeout: float | None, result: Callable[[c.CCall], T], **fields: Any
    ) -> None:
        name, request = c.key_bytes(key), c.CRequest()  # Its constructor is much slower than assignments.
        request.kind, request.key, request.key_bytes = kind, name, len(name)
        if timeout is not None:
            request.timeout_ms = c.milliseconds(timeout)
        for field in fields:
            setattr(request, field, fields[field])
        self.kind, self.result, self.request = kind, result, request
        Resource.__init__(self, lib.areg_call_free, c.CALL())

    def is_running(self) -> bool:
        return bool(at := self.at) and at.contents.state == c.RUNNING

    def proceed(self, handle: ctypes.c_void_p) -> None:
        """Begin the call, or resume it after a pause."""
        self.is_open, at = True, self.at
        if not at and _DUES.get():
            code = _begin_due(handle, self)
        elif not at:
            code = lib.areg_call_begin(handle, ctypes.byref(self.request), ctypes.byref(at))
        elif at.contents.state != c.PAUSED:
            return
        elif isinstance(self.answer, bytes):
            code = lib.areg_call_resume(handle, at, 1, self.answer, len(self.answer))
        else:
            code = lib.areg_call_resume(handle, at, 2 if self.answer is DELETE else 0, None, 0)
        if code:
            check(code, handle, is_complete=self.kind > Kind.LIST)

    def take_question(self, handle: object) -> bool:
        """Whether it has paused, and wants ask() and a resume. It copies the results that close() would free."""
        return self.may_ask and self.at.contents.state == c.PAUSED

    def ask(self) -> Any:
        """Returns a change; with AsyncClient also an awaitable."""

    def take_answer(self, answer: Any) -> None:
        """Accept what ask() has returned."""

    def take_error(self, error: Exception) -> bool:
        """Whether the call goes on, although ask() has raised."""
        return False

    def finish(self) -> T:
        self.is_open, state = False, self.at.contents
        if state.error:
            raise self.error_of(state)
        return self.result(state)

    def error_of(self, state: c.CCall) -> Error:
        """The details of locks, queues and logs are complete, unless they list hosts or omit the outcome."""
        is_complete = self.kind > Kind.LIST and b"://" not in state.detail
        is_complete &= BY_CODE.get(state.error) not in (MaybeApplied, Canceled)
        has_tag = self.kind <= Kind.CREATE or self.kind in (Kind.WAIT_CHANGE, Kind.TXN_EXPECT)
        tag = c.Tag(state.z, state.writer) if has_tag else None
        return c.error_of(state.error, state.detail, tag, is_complete=is_complete)

    def is_interrupted(self) -> bool:
        """After an exception: whether that may be something other than the call's own error."""
        return self.is_open or not self.at or not self.at.contents.error

    def abandon(self) -> None:
        """An exception has ended the caller's wait. The client cancels the call next."""
        self.is_open = False


class Lookup(Call[T]):
    """A call that gives None in place of NotFound."""

    def finish(self) -> Any:
        return None if self.at.contents.error == c.NOT_FOUND else super().finish()


class Batches(Call[None], Generic[T]):
    """Each run reads one batch of an iterator."""

    def has_more(self) -> bool:
        return not self.at or self.at.contents.state == c.PAUSED

    def batch(self) -> Iterator[T]:
        raise NotImplementedError


class Work(Generic[T]):
    """A blocking function of the library, on a thread of its own. Signal handlers never run there."""

    _is_stopped = _is_started = has_ended = False
    _handle: Handle | None = None
    _error: BaseException | None = None

    def run(self, handle: ctypes.c_void_p | None) -> T:
        raise NotImplementedError

    def tell(self) -> None:
        """Call the application's functions, on its own thread."""

    def callback(self, function: Callable[[Any], None]) -> Callable[[Any, object], bool]:
        """For ctypes, which would swallow an exception."""

        def call(at: Any, _: object) -> bool:
            try:
                function(at.contents)
            except BaseException as error:
                self._error = error
            return not self._error and not self._is_stopped

        return call

    def start(self, handle: Handle | None, running: set[Work[Any]], on_end: Callable[[], object]) -> None:
        """The handle is closed with its last reference. The work is in `running` for as long as it runs."""

        def work() -> None:
            try:
                self._result = self.run(self._handle.at if self._handle else None)
            except BaseException as error:
                self._error = self._error or error
            self._handle, self.has_ended = None, True
            running.discard(self)
            on_end()

        self._handle = handle
        running.add(self)
        # A threading.Thread can hang after an exception in start(), and can swallow one when it is dropped.
        self._is_started = bool(_thread.start_new_thread(work, ()))

    def stop(self) -> bool:
        """Returns whether it still runs. Then wait a moment, since the application may close its file next."""
        self._is_stopped, handle = True, self._handle
        if handle:
            lib.areg_interrupt(handle.at)
        return self._is_started and not self.has_ended

    def finish(self) -> T:
        self.tell()
        if self._error:
            raise self._error
        return self._result

    def wait(self, handle: Handle | None, running: set[Work[Any]], meanwhile: Callable[[], object]) -> T:
        """Start, and wait for the end."""
        ended = _thread.allocate_lock()
        ended.acquire()
        try:
            self.start(handle, running, ended.release)
            while not ended.acquire(timeout=SIGNAL_WAIT_MS / 1000):
                meanwhile()
                self.tell()
            return self.finish()
        except BaseException:
            if self.stop():
                ended.acquire(timeout=STOP_SECONDS)
            raise


def like(make: Callable[..., Any], method: Any, returns: str = "{}") -> Any:
    """Give a method the documentation and the signature of the function that makes its call."""
    signature = inspect.signature(make)
    result = returns.format(signature.return_annotation.partition("[")[2][:-1])
    method.__signature__, method.__doc__ = signature.replace(return_annotation=result), make.__doc__
    return method


def public(cls: type[T]) -> type[T]:
    """For help(): give a class the documentation of its base, and its methods their names."""
    cls.__doc__ = cls.__doc__ or cls.__bases__[0].__doc__
    for name, method in vars(cls).items():
        if inspect.isfunction(method):
            method.__name__, method.__qualname__ = name, f"{cls.__name__}.{name}"
    return cls
