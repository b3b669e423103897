"""Ways to wait that Ctrl-C, or the cancellation of a task, can end."""

from __future__ import annotations

import asyncio
import contextlib
import math
import random
import threading
import time
from collections.abc import AsyncIterator, Callable
from concurrent import futures
from ctypes import c_void_p
from typing import Any, Generic, TypeVar

from . import _library as c
from ._calls import Call
from ._errors import Unavailable

T = TypeVar("T")

# Gives back a lock or a job that was obtained just when its caller stopped waiting.
Undo = Callable[[Any], Call[None]]

_RANDOM = random.SystemRandom()  # independent of the application's seed


class Background(Generic[T]):
    """One blocking call on its own thread. The handle is in use until `future` is done."""

    def __init__(self, handle: c_void_p, call: Call[T]) -> None:
        self.future: futures.Future[T] = futures.Future()
        self._handle = handle
        self._call = call
        self._lock = threading.Lock()
        self._has_returned = self._is_interrupted = False

    def start(self) -> None:
        threading.Thread(target=self._run, name="areg").start()

    def interrupt(self) -> None:
        """Make the call end soon."""
        with self._lock:
            if not self.future.cancel() and not self._has_returned:
                self._is_interrupted = True
                c.lib.areg_interrupt(self._handle)

    def result_or_none(self) -> T | None:
        """The result of a call that has ended; None if it has failed."""
        return None if self.future.cancelled() or self.future.exception() else self.future.result()

    def wait(self) -> T:
        """Wait in short turns: a signal that another thread has received does not end a wait."""
        while not self.future.done():
            futures.wait([self.future], c.SIGNAL_WAIT_MS / 1000)
        return self.future.result()

    def _run(self) -> None:
        if not self.future.set_running_or_notify_cancel():
            return
        try:
            self.future.set_result(self._call_once())
        except BaseException as error:
            self.future.set_exception(error)

    def _call_once(self) -> T:
        try:
            return self._call(self._handle)
        finally:
            with self._lock:
                self._has_returned = True
            # An interrupt that came too late must not cancel the next call. A wait without an outcome consumes it.
            while self._is_interrupted and c.lib.areg_run(self._handle, 1):
                continue


class Backoff:
    """Random, growing pauses between tries, within `seconds` from now."""

    def __init__(self, seconds: float) -> None:
        c.wait_milliseconds(seconds)  # checks it
        self._deadline = time.monotonic() + seconds
        self._pause_max = 0.002

    def left(self) -> float:
        return max(self._deadline - time.monotonic(), 0)

    def pause(self) -> float:
        self._pause_max = min(2 * self._pause_max, 0.1)
        return min(_RANDOM.uniform(0, self._pause_max), self.left())


class Deadline(Backoff):
    """One timeout for all steps of a call."""

    def __init__(self, timeout: float | None, client_timeout: float | None) -> None:
        c.milliseconds(timeout)  # checks it
        super().__init__(timeout or client_timeout or c.TIMEOUT_SECONDS)
        self._reason = "the timeout ended before the call was complete"

    def timeout(self) -> float:
        """The timeout for the next step."""
        if left := self.left():
            return left
        raise Unavailable(f"{self._reason}; nothing was written")

    def pause_after_conflict(self) -> float:
        self._reason = "other writers were faster until the timeout"
        return self.pause()

    @contextlib.asynccontextmanager
    async def holding(self, gate: asyncio.Lock | asyncio.Semaphore) -> AsyncIterator[None]:
        """Like `async with gate`, within the timeout. Before Python 3.12, wait_for() could lose a cancellation."""
        entering = asyncio.create_task(gate.acquire())
        try:
            await asyncio.wait([entering], timeout=None if self.left() == math.inf else self.left())
            if not entering.done():
                raise Unavailable("earlier calls of this client lasted until the timeout; nothing was written")
            yield
        finally:
            if not entering.cancel() and not entering.cancelled():
                gate.release()
