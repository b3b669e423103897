"""Logs, apart from waiting. A method that returns a call documents the public one."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from ctypes import c_uint64, pointer
from typing import Any

from . import _library as c
from ._calls import Call, Record, Tail
from ._errors import InvalidArgument
from ._leases import limit_wait
from ._library import Data, Kind
from ._registers import nothing


def _tag_filter(tag: int | None) -> int:
    return 0 if tag is None else c.integer("a tag", tag, 1)


def _c_record(record: Record | Data) -> c.CNewRecord:
    data = c.data_bytes(record.data if isinstance(record, Record) else record)
    tags = [c.integer("a tag", tag, 1) for tag in record.tags] if isinstance(record, Record) else []
    return c.CNewRecord(0, (c_uint64 * len(tags))(*tags), len(tags), data, len(data))


class Reading(Call[None]):
    """Reads one batch of records. After an error behind some records, the next batch meets that error again."""

    log: BaseLog
    index = 0  # of the record that the iterator returns next

    def finish(self) -> None:
        self.is_open, state = False, self.at.contents
        if state.error and not state.count:
            raise self.error_of(state)
        self.log.id, found = state.id or self.log.id, state.records[: state.count]
        self.batch = [Record(it.data[: it.data_bytes], tuple(it.tags[: it.tag_count]), it.position) for it in found]

    def following(self) -> Reading | None:
        state, request = self.at.contents, self.request
        if not self.batch or not (state.state == c.PAUSED or state.error or request.wait_ms):
            return None
        start = state.position if self.kind == Kind.NEXT else self.batch[-1].position - 1
        timeout = c.seconds(request.timeout_ms) or None
        return self.log._reading(self.kind, start, request.tag or None, state.id, timeout, request.wait_ms)


class Cursor:
    """The place of an iterator. Unlike a generator, it goes on from there after an exception."""

    _done: Reading | None = None

    def __init__(self, log: BaseLog, first: Callable[[], Reading | None]) -> None:
        self._run, self._first = log._run, first

    def _needed(self) -> Reading | None:
        if not self._done:
            return self._first()
        return None if self._done.index < len(self._done.batch) else self._done.following()

    def _pop(self, end: type[Exception]) -> Record:
        if not (done := self._done) or (index := done.index) == len(done.batch):
            raise end
        try:
            done.index += 1
            return done.batch[index]
        except BaseException:
            done.index = index
            raise

    def close(self) -> None:
        self._done, self._first = None, lambda: None


class BaseLog:
    """
    A sequence of records, in the same order for all readers. Positions begin at 1 and rise, with gaps.

    A log that is deleted and made anew gets another id. `id` is the one that the latest read or tail() has found.
    """

    def __init__(self, client: Any, name: str | bytes, timeout: float | None) -> None:
        self._run, self._name, self._timeout = client._run, name, timeout
        self.id: int | None = None

    def _limit(self, timeout: float | None) -> float | None:
        return self._timeout if timeout is None else timeout

    def _append(
        self,
        data: Data,
        *,
        tags: Iterable[int] = (),
        after: int | None = None,
        after_tag: int | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Append a record, and return its position. Raises Stale if a record (with `after_tag`) is above `after`."""
        record = Record(c.data_bytes(data), tuple(tags))
        return self._extend([record], after=after, after_tag=after_tag, timeout=timeout)

    def _extend(
        self,
        records: Iterable[Record | Data],
        *,
        after: int | None = None,
        after_tag: int | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Append 1 to 256 records at consecutive positions, all or none, and return the last position."""
        if after is None and after_tag is not None:
            raise InvalidArgument("after_tag needs after")
        batch = [_c_record(record) for record in records]
        fields = {"records": (c.CNewRecord * len(batch))(*batch), "record_count": len(batch)}
        fields["after"] = None if after is None else pointer(c_uint64(c.integer("a position", after)))
        fields["tag"] = _tag_filter(after_tag)
        return Call(Kind.APPEND, self._name, self._limit(timeout), lambda state: int(state.position), **fields)

    def _tail(self, *, timeout: float | None = None) -> Call[Tail]:
        """The last position that was appended, and the last one that was trimmed."""

        def note(state: c.CCall) -> Tail:
            self.id = state.id or None
            return Tail(state.position, state.trimmed)

        return Call(Kind.TAIL, self._name, self._limit(timeout), note)

    def _trim(self, before: int, *, timeout: float | None = None) -> Call[None]:
        """Remove the records below this position. Raises InvalidArgument if it is above the last position plus 1."""
        trim = Call(Kind.TRIM, self._name, self._limit(timeout), nothing, position=c.integer("a position", before))

        def check(tail: c.CCall) -> Any:
            if before > tail.position + 1:  # One digit too many must not empty the log.
                raise InvalidArgument(
                    f"the log ends at position {tail.position}; nothing was removed. "
                    f"To remove all records, use trim({tail.position + 1})"
                )
            return trim

        return Call(Kind.TAIL, self._name, self._limit(timeout), check)

    def _reading(
        self, kind: Kind, start: int, tag: int | None, log_id: int | str | None, timeout: float | None, wait_ms: int = 0
    ) -> Reading:
        call = Reading(kind, self._name, self._limit(timeout), nothing, wait_ms=wait_ms, tag=_tag_filter(tag))
        call.request.id = c.integer("a log's id", int(log_id) if isinstance(log_id, str) else log_id or 0)
        call.request.position, call.log = c.integer("a position", start), self
        return call

    def _read(
        self,
        start: int | None = None,
        *,
        tag: int | None = None,
        backward: bool = False,
        log_id: int | str | None = None,
        timeout: float | None = None,
    ) -> Reading:
        """
        The records from the position `start` on. Raises Stale if the log does not have the id `log_id`; going forward,
        also if the next record was trimmed, or if `start` is beyond the next position.
        """
        position = start if start is not None else 2**64 - 1 if backward else 0
        return self._reading(Kind.PREV if backward else Kind.NEXT, position, tag, log_id, timeout)

    def _follow(
        self,
        start: int | None = None,
        *,
        tag: int | None = None,
        log_id: int | str | None = None,
        wait: float | None = None,
        timeout: float | None = None,
    ) -> Reading:
        """
        Like read(), then each new record. It waits through outages, and raises Stale if the log is deleted. It ends
        only if no record comes for `wait` or `timeout` seconds.
        """
        return self._reading(Kind.NEXT, start or 0, tag, log_id, timeout, limit_wait(wait, math.inf, timeout))
