"""
Runs the calls of Client on one handle, for any number of threads.

A mutex guards the handle. A thread that is alone keeps the mutex while it waits in the library, which is fastest. Once
two threads have met, they take the mutex only for steps that do not wait. One waiting thread, the leader, then sleeps
on the handle's descriptor, works for all, and wakes each other thread when its call has paused or ended.

So threads share one cache, one order of writes and one view of the cluster, and a file or a watch works on any thread.
A pool of handles would give none of that.
"""

from __future__ import annotations

import _thread
import contextlib
import ctypes
import math
import os
import select
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar, cast

from . import _library as c
from ._calls import GIVE_BACK_MS, SIGNAL_WAIT_MS, Call, Handle, check
from ._errors import InvalidArgument, MaybeApplied
from ._library import lib

T = TypeVar("T")
Step = Callable[[ctypes.c_void_p], object]

_SLICE_SECONDS = SIGNAL_WAIT_MS / 1000
# If the leader has done no work for this long, another thread takes over. The leader may be in a signal handler.
_STALL_SECONDS = 2 * _SLICE_SECONDS


def _no_step(_: object) -> None:
    pass


class _Waiter:
    """A thread that waits for a call of a shared handle."""

    is_done = False  # Its call has stopped running. Without the mutex, the call's own state may be half written.
    skips_turns = False
    state: c.CCall

    def __init__(self, call: Call[Any]) -> None:
        self.call, self.bell = call, _thread.allocate_lock()
        self.bell.acquire()

    def wake(self) -> None:
        if self.bell.locked():
            self.bell.release()


class Driver:
    """Files, sessions and transactions use it in place of their client, since they must stay on one handle."""

    def __init__(self) -> None:
        self._handle = Handle()
        self._dropped: list[Call[Any]] = []  # streams of files, to be canceled; any thread may add one
        self._lasting: set[Call[Any]] = set()  # The garbage collector must not free them before their cancel.
        self._mutex: Any = threading.RLock()
        self._pid = os.getpid()
        self._is_shared = False  # two threads have met
        self._asking: set[int] = set()  # the id() of each call whose function runs now
        # These change only with the mutex.
        self._waiters: dict[_Waiter, None] = {}
        self._leader: _Waiter | None = None
        self._turn_time = 0.0
        self._fd = -1

    def _use(self, function: Callable[..., T], *arguments: object) -> T:
        """Call a function with the handle and its mutex. After an exception, `with` could leave the mutex locked."""
        mutex = self._mutex
        if mutex._is_owned():  # in a signal handler or a destructor
            return function(self._handle.at, *arguments)
        try:
            try:
                if not mutex.acquire(False):
                    self._contend()
                return function(self._handle.at, *arguments)
            finally:
                if mutex._is_owned():
                    mutex.release()
        except BaseException:  # It may have hit the lines above.
            if mutex._is_owned():
                mutex.release()
            raise

    def _contend(self) -> None:
        self._is_shared = True
        while not self._mutex.acquire(timeout=_SLICE_SECONDS):
            if os.getpid() != self._pid:  # The thread that has the mutex does not exist here.
                raise InvalidArgument("this client was opened in the parent process: open a new one")

    def _run(self, call: Call[T]) -> T:
        if self._dropped:
            self._cancel_files()
        try:
            self.wait(call, call.proceed)
            while call.may_ask and self._use(call.take_question):
                self._answer(call)
                self.wait(call, call.proceed)
            result: T = call.finish()
            return cast(T, self._run(result)) if isinstance(result, Call) else result
        except BaseException as error:
            if call.is_interrupted():
                call.abandon()
                self._cancel(call)
            closed = "the client was closed during the call; "  # Else it would read like an outage.
            if isinstance(error, MaybeApplied) and not self._handle.at:
                error.args = (closed + str(error).removeprefix(closed),)
            raise

    def _answer(self, call: Call[Any]) -> None:
        try:
            self._asking.add(id(call))
            call.take_answer(call.ask())
        except Exception as error:
            if not call.take_error(error):
                raise
        finally:
            self._asking.discard(id(call))

    def _cancel(self, call: Call[Any]) -> None:
        """Cancel, and wait a moment for the end."""
        if call.at and not self._use(lib.areg_call_cancel, call.at):
            with contextlib.suppress(InvalidArgument):  # in a forked child
                self.wait(call, seconds=GIVE_BACK_MS / 1000)

    def _cancel_files(self) -> None:
        while calls := self._dropped[:1]:
            self._cancel(calls[0])
            self._lasting.discard(calls[0])
            with contextlib.suppress(ValueError):  # Another thread was faster.
                self._dropped.remove(calls[0])

    def close(self) -> None:
        def close(_: object) -> None:
            self._handle.close()
            self._wake()

        try:
            self._use(close)
        except InvalidArgument:  # A thread of the parent process was changing the handle.
            self._handle.abandon()

    def look(self) -> None:
        """Do the handle's pending work, unless a leader does it."""

        def run(handle: ctypes.c_void_p) -> None:
            lib.areg_run(handle, c.NO_WAIT)
            self._wake()

        if not self._leader:
            self._use(run)

    def wait(self, call: Call[Any], step: Step = _no_step, seconds: float = math.inf) -> bool:
        """Call `step` with the handle, then wait until the call has paused or ended. False: the time is over."""
        end = math.inf if seconds == math.inf else time.monotonic() + seconds
        if self._is_shared:
            return self._wait_with_others(call, step, end)
        return self._use(self._wait_alone, call, step, end) or (
            self._is_shared and self._wait_with_others(call, _no_step, end)
        )

    def _wait_alone(self, handle: ctypes.c_void_p, call: Call[Any], step: Step, end: float) -> bool:
        """Python handles signals only outside the library."""
        step(handle)
        wait_ms = SIGNAL_WAIT_MS
        while wait_ms and not self._is_shared:
            if end != math.inf:
                wait_ms = _slice_ms(end)
            if (code := lib.areg_call_wait(handle, call.at, wait_ms)) != c.BUSY:
                if code:
                    check(code, handle)
                return True
        return False

    def _wait_with_others(self, call: Call[Any], step: Step, end: float) -> bool:
        waiter = _Waiter(call)
        try:
            self._use(self._join, waiter, step)
            while not waiter.is_done and (wait_ms := _slice_ms(end)):
                if self._leader is waiter:
                    poller = select.poll()
                    if (fd := self._fd) >= 0:
                        poller.register(fd, select.POLLIN)
                    is_late = not poller.poll(wait_ms if fd >= 0 else 1)
                else:
                    is_late = not waiter.bell.acquire(timeout=wait_ms / 1000)
                if not waiter.is_done:
                    self._use(self._go_on, waiter, is_late)
            return waiter.is_done
        finally:
            if not waiter.is_done:
                self._use(self._leave, waiter)

    # The rest needs the mutex.

    def _join(self, handle: ctypes.c_void_p, waiter: _Waiter, step: Step) -> None:
        step(handle)
        waiter.state = waiter.call.at.contents
        self._waiters[waiter] = None
        if waiter.state.state != c.RUNNING or os.getpid() != self._pid:
            self._turn(handle, waiter)
        else:
            self._go_on(handle, waiter, False)

    def _go_on(self, handle: ctypes.c_void_p, waiter: _Waiter, is_late: bool) -> None:
        if waiter.is_done:
            return
        if is_late and self._asking and not waiter.skips_turns:
            # An update keeps its key's turn while its function runs, and that may be waiting for this call.
            waiter.skips_turns = True
            self._turn(handle, waiter, 1)
        elif self._leader in (None, waiter) or time.monotonic() - self._turn_time > _STALL_SECONDS:
            self._leader, self._turn_time = waiter, time.monotonic()
            if self._fd < 0 and handle:  # Without a descriptor, the leader looks once in a millisecond.
                self._fd = lib.areg_fd(handle)
            self._turn(handle, waiter)

    def _turn(self, handle: ctypes.c_void_p, waiter: _Waiter, wait_ms: int = c.NO_WAIT) -> None:
        if (code := lib.areg_call_wait(handle, waiter.call.at, wait_ms)) not in (0, c.BUSY):
            check(code, handle)
        self._wake()

    def _leave(self, _: object, waiter: _Waiter) -> None:
        self._waiters.pop(waiter, None)
        self._wake()

    def _wake(self) -> None:
        """Wake the threads whose calls have stopped running, and one more if there is no leader."""
        for waiter in [each for each in list(self._waiters) if each.state.state]:
            waiter.is_done = True
            waiter.wake()
            self._waiters.pop(waiter, None)
        if self._leader not in self._waiters:
            self._leader = None
            if self._waiters:  # The latest call is likely to last longest.
                next(reversed(self._waiters)).wake()


def _slice_ms(end: float) -> int:
    """The time for the next sleep; 0 if the wait is over."""
    return SIGNAL_WAIT_MS if end == math.inf else math.ceil(min(max(end - time.monotonic(), 0), _SLICE_SECONDS) * 1000)
