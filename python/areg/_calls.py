"""
The library's blocking calls for coordination and logs. Each function here checks its arguments and returns a Call,
which Client and AsyncClient run in their own ways. No code of the application runs inside the library.
"""

from __future__ import annotations

import ctypes
import enum
import operator
from collections.abc import Callable, Iterable
from ctypes import byref, c_uint64, c_void_p
from typing import Any, Final, NamedTuple, TypeVar, Union

from . import _library as c
from ._errors import InvalidArgument, NotFound

T = TypeVar("T")
Call = Callable[[c_void_p], T]
Data = Union[bytes, bytearray, memoryview]

LOG_END = 2**64 - 1

# An iterator over a log reads ahead until it has this many records or bytes.
_PAGE_RECORDS = 1024
_PAGE_BYTES = 1 << 20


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
    """The jobs that can be taken, and those with a running lease."""

    waiting: int
    taken: int


class Taken(NamedTuple):
    id: int
    token: int
    attempt: int
    data: bytes


class Page(NamedTuple):
    records: list[Record]
    resume: int
    has_more: bool


def _integer(what: str, number: int, low: int = 0, high: int = 2**64 - 1) -> int:
    """ctypes would silently cut a number that does not fit."""
    if not low <= operator.index(number) <= high:
        raise InvalidArgument(f"{what} must be between {low} and {high}, not {number}")
    return number


def _filter(tag: int | None) -> int:
    return 0 if tag is None else _integer("a tag", tag, 1)


def _options(timeout: float | None) -> Any:
    return byref(c.COpOptions(c.milliseconds(timeout), None))


def _lease_options(timeout: float | None, lease: float, wait: float = 0) -> Any:
    return byref(c.CLeaseOptions(c.milliseconds(timeout), c.milliseconds(lease, "a lease"), c.wait_milliseconds(wait)))


def _call(function: Any, key: str | bytes, *arguments: Any, result: Callable[[], T]) -> Call[T]:
    name = c.key_bytes(key)

    def call(handle: c_void_p) -> T:
        error = function(handle, name, len(name), *arguments)
        if error:
            raise c.error_of(error, c.lib.areg_detail(handle))
        return result()

    return call


def _nothing() -> None:
    return None


def _or_none(call: Call[T]) -> Call[T | None]:
    def lenient(handle: c_void_p) -> T | None:
        try:
            return call(handle)
        except NotFound:
            return None

    return lenient


def read_decided(key: str | bytes, timeout: float | None) -> Call[tuple[bytes | None, c.Tag]]:
    """An update that changes nothing. Unlike a read, it refuses a plain pool."""
    tag = c.CTag()
    found: list[bytes | None] = []

    def note(data: int | None, data_bytes: int, *_: object) -> int:
        try:
            found.append(None if data is None else ctypes.string_at(data, data_bytes))
        except MemoryError:
            return c.WRITE  # without a value, which gives AREG_ENOMEM
        return c.LEAVE

    arguments = _options(timeout), c.UPDATE_FN(note), None, byref(tag)
    return _call(c.lib.areg_update, key, *arguments, result=lambda: (found[-1], c.tag_of(tag)))


def changed_value(wanted: object) -> bytes | None:
    """The value that an update writes. A forgotten `return` must not delete the register."""
    if wanted is DELETE:
        return None
    if not isinstance(wanted, (bytes, bytearray, memoryview)):
        raise TypeError(f"the function must return bytes, areg.DELETE or areg.LEAVE, not {type(wanted).__name__}")
    return bytes(wanted)


def increment(key: str | bytes, delta: int, timeout: float | None) -> Call[int]:
    total = ctypes.c_int64()
    delta = _integer("delta", delta, -(2**63), 2**63 - 1)
    return _call(c.lib.areg_increment, key, delta, _options(timeout), byref(total), result=lambda: total.value)


def acquire(key: str | bytes, lease: float, wait: float, timeout: float | None) -> Call[int]:
    token = c_uint64()
    options = _lease_options(timeout, lease, wait)
    return _call(c.lib.areg_lock_acquire, key, options, byref(token), result=lambda: token.value)


def renew_lease(function: Any, key: str | bytes, token: int, lease: float, timeout: float | None) -> Call[None]:
    return _call(function, key, token, _lease_options(timeout, lease), result=_nothing)


def end_lease(function: Any, key: str | bytes, token: int, timeout: float | None) -> Call[None]:
    return _call(function, key, token, _options(timeout), result=_nothing)


def fenced_get(key: str | bytes, token: int | None, timeout: float | None) -> Call[bytes | None]:
    value = c_void_p()
    arguments = 0 if token is None else _integer("a token", token, 1), _options(timeout), byref(value)
    return _or_none(_call(c.lib.areg_fenced_get, key, *arguments, result=lambda: c.take_value(value.value)))


def fenced_put(key: str | bytes, data: Data, token: int, timeout: float | None) -> Call[None]:
    content = c.data_bytes(data)
    token = _integer("a token", token, 1)
    return _call(c.lib.areg_fenced_put, key, token, content, len(content), _options(timeout), result=_nothing)


def push(key: str | bytes, data: Data, timeout: float | None) -> Call[int]:
    content, job_id = c.data_bytes(data), c_uint64()
    arguments = content, len(content), _options(timeout), byref(job_id)
    return _call(c.lib.areg_queue_push, key, *arguments, result=lambda: job_id.value)


def take(key: str | bytes, lease: float, wait: float, timeout: float | None) -> Call[Taken | None]:
    job = c.CJob()

    def result() -> Taken:
        return Taken(job.id, job.token, job.attempt, c.take_value(job.value))

    return _or_none(_call(c.lib.areg_queue_take, key, _lease_options(timeout, lease, wait), byref(job), result=result))


def count(key: str | bytes, timeout: float | None) -> Call[JobCounts]:
    waiting, taken = c_uint64(), c_uint64()
    arguments = _options(timeout), byref(waiting), byref(taken)
    return _call(c.lib.areg_queue_count, key, *arguments, result=lambda: JobCounts(waiting.value, taken.value))


def _c_record(record: Record | Data) -> c.CRecord:
    data = c.data_bytes(record.data if isinstance(record, Record) else record)
    tags = [_integer("a tag", tag, 1) for tag in record.tags] if isinstance(record, Record) else []
    copy = (ctypes.c_char * len(data)).from_buffer_copy(data)
    return c.CRecord(0, (c_uint64 * len(tags))(*tags), len(tags), copy, len(data))


def append(
    log: str | bytes, records: Iterable[Record | Data], after: int | None, after_tag: int | None, timeout: float | None
) -> Call[int]:
    options = c.CAppendOptions(c.milliseconds(timeout), None, _filter(after_tag))
    if after is not None:
        options.after = ctypes.pointer(c_uint64(_integer("a position", after)))
    elif after_tag is not None:
        raise InvalidArgument("after_tag needs after")
    batch, position = [_c_record(record) for record in records], c_uint64()
    arguments = (c.CRecord * len(batch))(*batch), len(batch), byref(options), byref(position)
    return _call(c.lib.areg_log_append, log, *arguments, result=lambda: position.value)


class _Collector:
    """Copies the records of one page."""

    def __init__(self) -> None:
        self.records: list[Record] = []
        self.is_full = False
        self._bytes = 0
        self._raised: BaseException | None = None

    def note(self, at: Any, _: object) -> bool:
        try:
            record = at.contents
            data = ctypes.string_at(record.data, record.data_bytes)
            self.records.append(Record(data, tuple(record.tags[: record.tag_count]), record.position))
        except BaseException as error:  # ctypes would swallow it
            self._raised = error
            return False
        self._bytes += len(data)
        self.is_full = len(self.records) >= _PAGE_RECORDS or self._bytes >= _PAGE_BYTES
        return not self.is_full

    def page(self, resume: int) -> Page:
        if self._raised:
            raise self._raised
        return Page(self.records, resume, self.is_full)


def next_page(log: str | bytes, start: int | None, tag: int | None, timeout: float | None) -> Call[Page]:
    found, resume = _Collector(), c_uint64()
    options = c.CReadOptions(c.milliseconds(timeout), c.NO_WAIT, _filter(tag))
    arguments = _integer("a position", start or 0), byref(options), c.RECORD_FN(found.note), None, byref(resume)
    return _call(c.lib.areg_log_next, log, *arguments, result=lambda: found.page(resume.value))


def previous_page(log: str | bytes, start: int | None, tag: int | None, timeout: float | None) -> Call[Page]:
    found = _Collector()
    options = c.CReadOptions(c.milliseconds(timeout), c.NO_WAIT, _filter(tag))
    start = LOG_END if start is None else _integer("a position", start)

    def result() -> Page:
        return found.page(found.records[-1].position - 1 if found.records else 0)

    return _call(c.lib.areg_log_prev, log, start, byref(options), c.RECORD_FN(found.note), None, result=result)


def tail(log: str | bytes, timeout: float | None) -> Call[Tail]:
    last, trimmed = c_uint64(), c_uint64()
    arguments = _options(timeout), byref(last), byref(trimmed)
    return _call(c.lib.areg_log_tail, log, *arguments, result=lambda: Tail(last.value, trimmed.value))


def trim(log: str | bytes, before: int, timeout: float | None) -> Call[None]:
    return _call(c.lib.areg_log_trim, log, _integer("a position", before), _options(timeout), result=_nothing)
