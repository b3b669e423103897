"""
The library's blocking calls for coordination and logs, as objects that Client and AsyncClient run in their own ways,
and the checks of their arguments. No code of the application runs inside the library.
"""

from __future__ import annotations

import contextlib
import ctypes
import enum
import math
import operator
from collections.abc import Callable, Iterator
from ctypes import byref, c_uint64, c_void_p
from typing import Any, Final, Generic, NamedTuple, TypeVar, Union

from . import _library as c
from ._errors import Error, InvalidArgument, LeaseError, NotFound

T = TypeVar("T")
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
    error: Error | None  # met after the records


class Call(Generic[T]):
    """
    A function of the library, with its arguments after the handle and the key.

    recover      gives the result after an error, or raises
    takes_turns  a write that would conflict with other writes of the key, so AsyncClient runs them one by one
    """

    def __init__(
        self,
        function: Any,
        key: str | bytes,
        *arguments: Any,
        result: Callable[[], T],
        recover: Callable[[Error], T] | None = None,
        takes_turns: bool = False,
    ) -> None:
        self.key, self.takes_turns = c.key_bytes(key), takes_turns
        self._function, self._arguments, self._result, self._recover = function, arguments, result, recover
        self._options = next(argument for argument in arguments if hasattr(argument, "timeout_ms"))

    @property
    def timeout(self) -> float | None:
        timeout_ms: int = self._options.timeout_ms
        return math.inf if timeout_ms == c.FOREVER else timeout_ms / 1000 or None

    @timeout.setter
    def timeout(self, seconds: float | None) -> None:
        self._options.timeout_ms = c.milliseconds(seconds)

    def __call__(self, handle: c_void_p) -> T:
        code = self._function(handle, self.key, len(self.key), *self._arguments)
        if not code:
            return self._result()
        error = c.coordination_error_of(code, c.lib.areg_detail(handle))
        if self._recover:
            return self._recover(error)
        raise error


def command(function: Any, key: str | bytes, *arguments: Any) -> Call[None]:
    """A call without a result."""
    return Call(function, key, *arguments, result=lambda: None)


def integer(what: str, number: int, low: int = 0, high: int = 2**64 - 1) -> int:
    """ctypes would silently cut a number that does not fit."""
    if not low <= operator.index(number) <= high:
        raise InvalidArgument(f"{what} must be between {low} and {high}, not {number}")
    return number


def tag_filter(tag: int | None) -> int:
    return 0 if tag is None else integer("a tag", tag, 1)


def op_options(timeout: float | None) -> c.COpOptions:
    return c.COpOptions(c.milliseconds(timeout), None)


def lease_options(timeout: float | None, lease: float, wait: float = 0) -> c.CLeaseOptions:
    return c.CLeaseOptions(c.milliseconds(timeout), c.lease_milliseconds(lease), c.wait_milliseconds(wait))


def allow_missing(error: Error) -> None:
    if not isinstance(error, NotFound):
        raise error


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

    arguments = op_options(timeout), c.UPDATE_FN(note), None, byref(tag)
    return Call(c.lib.areg_update, key, *arguments, result=lambda: (found[-1], c.tag_of(tag)))


def checked_change(wanted: object) -> bytes | Change:
    """What the function of an update has returned. A forgotten `return` must not delete the register."""
    if isinstance(wanted, Change):
        return wanted
    if not isinstance(wanted, (bytes, bytearray, memoryview)):
        raise TypeError(f"the function must return bytes, areg.DELETE or areg.LEAVE, not {type(wanted).__name__}")
    return bytes(wanted)


@contextlib.contextmanager
def leaving_block(raised: type[BaseException] | None, action: str) -> Iterator[None]:
    """For ending a lease after a `with` block. A NoEffect error would invite the caller to run the block again."""
    try:
        yield
    except Error as error:
        if raised is None:  # Otherwise the block's own exception matters more.
            raise LeaseError(f"the block has run, and its effects stay, but {action} failed ({error})") from error


def c_record(record: Record | Data) -> c.CRecord:
    data = c.data_bytes(record.data if isinstance(record, Record) else record)
    tags = [integer("a tag", tag, 1) for tag in record.tags] if isinstance(record, Record) else []
    copy = (ctypes.c_char * len(data)).from_buffer_copy(data)
    return c.CRecord(0, (c_uint64 * len(tags))(*tags), len(tags), copy, len(data))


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

    def page(self, resume: int, error: Error | None) -> Page:
        if self._raised:
            raise self._raised
        if error and not self.records:
            raise error
        return Page(self.records, resume, self.is_full, error)


def next_page(log: str | bytes, start: int | None, tag: int | None, timeout: float | None) -> Call[Page]:
    found, resume = _Collector(), c_uint64()
    options = c.CReadOptions(c.milliseconds(timeout), c.NO_WAIT, tag_filter(tag))
    arguments = integer("a position", start or 0), options, c.RECORD_FN(found.note), None, byref(resume)

    def page(error: Error | None = None) -> Page:
        return found.page(resume.value, error)

    return Call(c.lib.areg_log_next, log, *arguments, result=page, recover=page)


def previous_page(log: str | bytes, start: int | None, tag: int | None, timeout: float | None) -> Call[Page]:
    found = _Collector()
    options = c.CReadOptions(c.milliseconds(timeout), c.NO_WAIT, tag_filter(tag))
    start = LOG_END if start is None else integer("a position", start)

    def page(error: Error | None = None) -> Page:
        return found.page(found.records[-1].position - 1 if found.records else 0, error)

    return Call(c.lib.areg_log_prev, log, start, options, c.RECORD_FN(found.note), None, result=page, recover=page)
