"""Watches, apart from waiting. A function that returns a call documents the public method."""

from __future__ import annotations

import ctypes
import math
from typing import Any, Literal, NamedTuple

from . import _library as c
from ._calls import Call, check
from ._errors import Error, InvalidArgument
from ._leases import limit_wait
from ._library import Kind, Tag, lib
from ._registers import Base, _pointer_to, _value_of, nothing

_KINDS: dict[int, Any] = {1: "put", 2: "delete", 3: "current", 4: "unavailable"}


class Event(NamedTuple):
    """
    One event of a watch. A "put" has key, value and tag, and a "delete" has key and tag. "current": the watch has
    caught up. "unavailable": it may be behind, or cannot read this key; see `error`. Unused fields are empty.
    """

    kind: Literal["put", "delete", "current", "unavailable"]
    key: bytes
    value: bytes
    tag: Tag
    error: Error | None


def _event_of(it: c.CEvent) -> Event:
    error = c.error_of(it.error, it.detail) if it.error else None
    return Event(_KINDS[it.kind], it.key[: it.key_bytes], it.data[: it.data_bytes], Tag(it.z, it.writer), error)


class _Batch:
    index = 0  # of the event that the iterator returns next

    def __init__(self, events: list[Event]) -> None:
        self.events = events
        self.resumes: list[int] = []  # the outcome of each try to resume the call after this batch


class Watching(Call[None]):
    """One call for the whole watch. An exception does not cancel it, so its iterator can go on."""

    batch: _Batch | None = None
    wait_seconds = math.inf

    def _is_resumed(self) -> bool:
        return bool(self.at) and (not self.batch or 0 in self.batch.resumes)

    def proceed(self, handle: ctypes.c_void_p) -> None:
        if not self.at:
            check(lib.areg_call_begin(handle, ctypes.byref(self.request), ctypes.byref(self.at)), handle)
        elif self.batch and not self._is_resumed():
            # Python runs no line between the resume and its note, so no exception can repeat or lose a batch.
            self.batch.resumes.extend(map(lib.areg_call_resume, [handle], [self.at], [0], [None], [0]))
            check(self.batch.resumes[-1], handle)

    def has_event(self) -> bool:
        """Whether pop() has an event; otherwise the call must proceed. Raises if the watch has ended."""
        if self._is_resumed() and not self.is_running():
            state = self.at.contents
            self.batch = _Batch([_event_of(it) for it in state.events[: state.count] if it.kind in _KINDS])
        if self.batch and self.batch.index < len(self.batch.events):
            return True
        if self.at and self.at.contents.state == c.ENDED:
            raise self.error_of(self.at.contents)
        return False

    def pop(self) -> Event:
        assert self.batch
        batch, index = self.batch, self.batch.index
        try:
            batch.index += 1
            return batch.events[index]
        except BaseException:
            batch.index = index
            raise


def watch(
    self: object,
    key: str | bytes,
    *,
    prefix: bool = False,
    after: Base = None,
    wait: float | None = None,
    timeout: float | None = None,
) -> Watching:
    """
    The events of a key, or of all keys with this prefix: the present values, then "current", then changes. A watch may
    skip writes, but never a key's last one. `after` is the tag of a value that needs no event.

    It waits through outages, and goes on after an exception. The iteration stops only if no event comes for `wait` or
    `timeout` seconds; a new loop then continues it. close() or `with` ends the watch.
    """
    if prefix and after is not None:
        raise InvalidArgument("a tag belongs to one key: give either prefix or after")
    call = Watching(Kind.WATCH, key, timeout, nothing, base=_pointer_to(after), flags=c.PREFIX if prefix else 0)
    call.wait_seconds = c.seconds(limit_wait(wait, math.inf, timeout))
    return call


def wait_change(
    self: object, key: str | bytes, tag: Base, *, wait: float | None = None, timeout: float | None = None
) -> Call[c.Value]:
    """
    Wait until the register has another tag than this one (None: a register that was never written), then return or
    raise like read(). Raises Busy if that takes more than `wait` or `timeout` seconds.
    """
    fields: dict[str, Any] = {"base": _pointer_to(tag), "wait_ms": limit_wait(wait, math.inf, timeout)}
    return Call(Kind.WAIT_CHANGE, key, timeout, _value_of, **fields)
