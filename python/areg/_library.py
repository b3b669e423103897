"""areg.h in Python: its structs and functions, and the conversion of results."""

from __future__ import annotations

import ctypes
import functools
import os
from ctypes import POINTER, c_bool, c_char, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any, NamedTuple

from ._errors import BY_CODE, Canceled, Error, MaybeApplied, OtherVersion

GET, PUT, DEL, STAT = 1, 2, 3, 4
NO_WAIT = 0
KEEP = c_void_p(1)
FOREVER = 0xFFFFFFFF
LEAVE, WRITE = 0, 1
TIMEOUT_SECONDS = 5

# The longest time until a blocking call notices a signal, such as Ctrl-C.
SIGNAL_WAIT_MS = 50


class Tag(NamedTuple):
    """Identifies the write that a value is from. Tags are ordered, and unique per write."""

    z: int
    writer: int

    def __str__(self) -> str:
        return f"{self.z}.{self.writer:x}"


class Value(NamedTuple):
    """A register's value and tag."""

    data: bytes
    tag: Tag


class Size(NamedTuple):
    """The size and tag of a register's value."""

    size: int
    tag: Tag


class Key(NamedTuple):
    """One listed register."""

    key: bytes
    tag: Tag


class Host(NamedTuple):
    """One host's reply to a ping; `status` is a JSON object with its counters, or empty."""

    id: str
    address: str
    is_up: bool
    round_trip_us: int
    status: str


class CTag(ctypes.Structure):
    _fields_ = [("z", c_uint64), ("writer", c_uint64)]


class COptions(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("inflight_max", c_uint32), ("detail", c_void_p), ("detail_bytes", c_size_t)]


class CKeys(ctypes.Structure):
    _fields_ = [("secret", c_char_p), ("values", c_char_p)]


class COpOptions(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("base", c_void_p)]


class CRequest(ctypes.Structure):
    _fields_ = [
        ("op", c_int),
        ("key", c_char_p),
        ("key_bytes", c_size_t),
        ("data", c_char_p),
        ("data_bytes", c_size_t),
        ("value", c_void_p),
        ("base", POINTER(CTag)),
        ("timeout_ms", c_uint32),
        ("done", c_void_p),
        ("arg", c_void_p),
    ]


class CResult(ctypes.Structure):
    _fields_ = [
        ("id", c_uint64),
        ("error", c_int),
        ("tag", CTag),
        ("value", c_void_p),
        ("value_bytes", c_uint64),
        ("rounds", c_uint32),
        ("configuration", c_uint32),
        ("detail", c_char_p),
        ("arg", c_void_p),
    ]


class CHost(ctypes.Structure):
    _fields_ = [
        ("id", c_char_p),
        ("address", c_char_p),
        ("is_up", c_bool),
        ("round_trip_us", c_uint32),
        ("status", c_char_p),
    ]


class CLeaseOptions(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("lease_ms", c_uint32), ("wait_ms", c_uint32)]


class CJob(ctypes.Structure):
    _fields_ = [("id", c_uint64), ("token", c_uint64), ("attempt", c_uint32), ("value", c_void_p)]


class CRecord(ctypes.Structure):
    _fields_ = [
        ("position", c_uint64),
        ("tags", POINTER(c_uint64)),
        ("tag_count", c_size_t),
        ("data", POINTER(c_char)),
        ("data_bytes", c_size_t),
    ]


class CAppendOptions(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("after", POINTER(c_uint64)), ("tag", c_uint64)]


class CReadOptions(ctypes.Structure):
    _fields_ = [("timeout_ms", c_uint32), ("wait_ms", c_uint32), ("tag", c_uint64)]


class CBackupReport(ctypes.Structure):
    _fields_ = [
        ("struct_bytes", c_size_t),
        ("id", c_uint64),
        ("since_id", c_uint64),
        ("begin_ms", c_uint64),
        ("file_bytes", c_uint64),
        ("total_bytes", c_uint64),
        ("value_count", c_uint64),
        ("value_bytes", c_uint64),
        ("deleted_count", c_uint64),
        ("unchanged_count", c_uint64),
        ("kept_count", c_uint64),
        ("resumed_count", c_uint64),
        ("unreadable_count", c_uint64),
        ("damage_count", c_uint64),
        ("skipped_count", c_uint64),
        ("plain_count", c_uint64),
        ("detail", c_char * 512),
        ("prefix_bytes", c_size_t),
        ("prefix", ctypes.c_uint8 * 1024),
    ]


class CProblem(ctypes.Structure):
    _fields_ = [("kind", c_int), ("key", c_void_p), ("key_bytes", c_size_t), ("offset", c_uint64), ("detail", c_char_p)]


UPDATE_FN = ctypes.CFUNCTYPE(c_int, c_void_p, c_size_t, c_void_p, c_void_p)
RECORD_FN = ctypes.CFUNCTYPE(c_bool, POINTER(CRecord), c_void_p)
KEY_FN = ctypes.CFUNCTYPE(c_bool, POINTER(c_char), c_size_t, CTag, c_void_p)
HOST_FN = ctypes.CFUNCTYPE(None, POINTER(CHost), c_void_p)
PROGRESS_FN = ctypes.CFUNCTYPE(c_bool, POINTER(CBackupReport), c_void_p)
PROBLEM_FN = ctypes.CFUNCTYPE(None, POINTER(CProblem), c_void_p)

_BACKUP_BEGIN: list[tuple[str, Any]] = [("struct_bytes", c_size_t), ("timeout_ms", c_uint32), ("fd", c_int)]
_BACKUP_END: list[tuple[str, Any]] = [("progress", PROGRESS_FN), ("problem", PROBLEM_FN), ("arg", c_void_p)]


class CExportOptions(ctypes.Structure):
    _fields_ = [
        *_BACKUP_BEGIN,
        ("prefix", c_char_p),
        ("prefix_bytes", c_size_t),
        ("since", c_char_p),
        ("pool", c_char_p),
        *_BACKUP_END,
    ]


class CImportOptions(ctypes.Structure):
    _fields_ = [*_BACKUP_BEGIN, ("flags", c_uint64), *_BACKUP_END]


_ON_KEY = [c_void_p, c_char_p, c_size_t]
_OPTIONS, _LEASE, _NUMBER = POINTER(COpOptions), POINTER(CLeaseOptions), POINTER(c_uint64)

# name -> return type and argument types
FUNCTIONS: dict[str, tuple[Any, list[Any]]] = {
    "areg_version": (c_char_p, []),
    "areg_strerror": (c_char_p, [c_int]),
    "areg_open": (c_int, [POINTER(c_void_p), c_char_p, POINTER(COptions)]),
    "areg_open_with_keys": (c_int, [POINTER(c_void_p), c_char_p, POINTER(COptions), POINTER(CKeys)]),
    "areg_close": (None, [c_void_p]),
    "areg_detail": (c_char_p, [c_void_p]),
    "areg_submit": (c_int, [c_void_p, POINTER(CRequest), c_size_t, POINTER(c_uint64)]),
    "areg_next": (c_bool, [c_void_p, c_uint32, POINTER(CResult)]),
    "areg_cancel": (c_int, [c_void_p, c_uint64]),
    "areg_run": (c_size_t, [c_void_p, c_uint32]),
    "areg_interrupt": (None, [c_void_p]),
    "areg_fd": (c_int, [c_void_p]),
    "areg_value_bytes": (c_size_t, [c_void_p]),
    "areg_value_data": (c_void_p, [c_void_p]),
    "areg_value_free": (None, [c_void_p]),
    "areg_list": (c_int, [c_void_p, c_char_p, c_size_t, POINTER(COpOptions), KEY_FN, c_void_p]),
    "areg_ping": (c_int, [c_void_p, POINTER(COpOptions), HOST_FN, c_void_p]),
    "areg_update": (c_int, [*_ON_KEY, _OPTIONS, UPDATE_FN, c_void_p, POINTER(CTag)]),
    "areg_increment": (c_int, [*_ON_KEY, c_int64, _OPTIONS, POINTER(c_int64)]),
    "areg_lock_acquire": (c_int, [*_ON_KEY, _LEASE, _NUMBER]),
    "areg_lock_renew": (c_int, [*_ON_KEY, c_uint64, _LEASE]),
    "areg_lock_release": (c_int, [*_ON_KEY, c_uint64, _OPTIONS]),
    "areg_fenced_get": (c_int, [*_ON_KEY, c_uint64, _OPTIONS, POINTER(c_void_p)]),
    "areg_fenced_put": (c_int, [*_ON_KEY, c_uint64, c_char_p, c_size_t, _OPTIONS]),
    "areg_queue_push": (c_int, [*_ON_KEY, c_char_p, c_size_t, _OPTIONS, _NUMBER]),
    "areg_queue_take": (c_int, [*_ON_KEY, _LEASE, POINTER(CJob)]),
    "areg_queue_renew": (c_int, [*_ON_KEY, c_uint64, _LEASE]),
    "areg_queue_finish": (c_int, [*_ON_KEY, c_uint64, _OPTIONS]),
    "areg_queue_release": (c_int, [*_ON_KEY, c_uint64, _OPTIONS]),
    "areg_queue_count": (c_int, [*_ON_KEY, _OPTIONS, _NUMBER, _NUMBER]),
    "areg_log_append": (c_int, [*_ON_KEY, POINTER(CRecord), c_size_t, POINTER(CAppendOptions), _NUMBER]),
    "areg_log_next": (c_int, [*_ON_KEY, c_uint64, POINTER(CReadOptions), RECORD_FN, c_void_p, _NUMBER]),
    "areg_log_prev": (c_int, [*_ON_KEY, c_uint64, POINTER(CReadOptions), RECORD_FN, c_void_p]),
    "areg_log_tail": (c_int, [*_ON_KEY, _OPTIONS, _NUMBER, _NUMBER]),
    "areg_log_trim": (c_int, [*_ON_KEY, c_uint64, _OPTIONS]),
    "areg_export": (c_int, [c_void_p, c_char_p, POINTER(CExportOptions), POINTER(CBackupReport)]),
    "areg_import": (c_int, [c_void_p, c_char_p, POINTER(CImportOptions), POINTER(CBackupReport)]),
    "areg_import_check": (c_int, [c_char_p, POINTER(CImportOptions), POINTER(CBackupReport)]),
}


def _refuse(path: str, name: str, *_: object) -> None:
    raise OtherVersion(f"{path} is older than this package, and lacks {name}(): upgrade the library to use this call")


def _load() -> ctypes.CDLL:
    path = os.environ.get("AREG_LIBRARY", "libareg.so.0")
    try:
        library = ctypes.CDLL(path)
    except OSError as error:
        raise ImportError(
            f"areg's C library cannot be loaded ({error}): install it, or name its path in $AREG_LIBRARY"
        ) from None
    if not hasattr(library, "areg_open"):
        raise ImportError(f"{path} is not areg's C library: name the path of libareg.so.0 in $AREG_LIBRARY")
    for name, (result, arguments) in FUNCTIONS.items():
        if not hasattr(library, name):
            setattr(library, name, functools.partial(_refuse, path, name))
            continue
        function = getattr(library, name)
        function.restype = result
        function.argtypes = arguments
    return library


lib = _load()


def library_version() -> str:
    """The version of the C library."""
    return _text(lib.areg_version())


def _text(bytes_or_none: bytes | None) -> str:
    return (bytes_or_none or b"").decode(errors="replace")


def error_of(code: int, detail: bytes | None, tag: CTag | None = None) -> Error:
    """The exception for an outcome that is not AREG_OK."""
    sentence = _text(lib.areg_strerror(code))
    more = _text(detail)
    message = f"{sentence}: {more}" if more and more != sentence else sentence
    return BY_CODE.get(code, Error)(message, tag_of(tag) if tag is not None and tag.z else None)


def coordination_error_of(code: int, detail: bytes | None) -> Error:
    """The same for locks, queues and logs. Their details are complete, unless they list hosts or omit the outcome."""
    kind = BY_CODE.get(code, Error)
    if not detail or b"://" in detail or kind in (MaybeApplied, Canceled):
        return error_of(code, detail)
    return kind(_text(detail))


def tag_of(tag: CTag) -> Tag:
    return Tag(tag.z, tag.writer)


def take_bytes(result: CResult) -> bytes:
    """Copy the value that was read, and free the library's memory."""
    value, result.value = result.value, None
    return take_value(value, result.value_bytes)


def take_value(value: int | None, value_bytes: int | None = None) -> bytes:
    """Copy a struct areg_value, and free it."""
    try:
        data = lib.areg_value_data(value)
        if not data:
            raise error_of(12, None)
        return ctypes.string_at(data, lib.areg_value_bytes(value) if value_bytes is None else value_bytes)
    finally:
        lib.areg_value_free(value)


def key_bytes(key: str | bytes) -> bytes:
    if isinstance(key, str):
        return key.encode()
    if isinstance(key, bytes):
        return key
    raise TypeError(f"a key is bytes or text, not {type(key).__name__}")


def data_bytes(data: bytes | bytearray | memoryview) -> bytes:
    if isinstance(data, str):
        raise TypeError("a value is bytes: encode the text first")
    return data if isinstance(data, bytes) else bytes(memoryview(data))


def milliseconds(timeout: float | None, what: str = "a timeout") -> int:
    """Convert seconds to the library's milliseconds; None selects the default."""
    if timeout is None:
        return 0
    if not timeout > 0:
        raise ValueError(f"{what} is above 0 seconds")
    return max(round(min(timeout * 1000, FOREVER)), 1)


def lease_milliseconds(lease: float) -> int:
    if lease is None:
        raise TypeError("lease is a number of seconds, not None; math.inf lasts until it is released")
    return milliseconds(lease, "a lease")


def wait_milliseconds(wait: float) -> int:
    if wait is None:
        raise TypeError("wait is a number of seconds, not None; 0 does not wait, and math.inf waits without limit")
    if not wait >= 0:
        raise ValueError("a time to wait is 0 seconds or more")
    return milliseconds(wait) if wait else NO_WAIT
