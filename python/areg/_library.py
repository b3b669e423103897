"""areg.h in Python: its structs and functions, and the conversion of results."""

from __future__ import annotations

import ctypes
import enum
import math
import operator
import os
import re
from collections.abc import Sequence
from ctypes import POINTER, c_bool, c_char, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any, NamedTuple, Union

from ._errors import BY_CODE, Error, InvalidArgument

Data = Union[bytes, bytearray, memoryview]
Path = Union[str, "os.PathLike[str]"]

NO_WAIT, FOREVER = 0, 0xFFFFFFFF
HUB_COUNT_MAX = 64
PARTITION_COUNT_MAX = 64
NOT_FOUND, STALE, BUSY = 1, 2, 5
RUNNING, PAUSED, ENDED = 0, 1, 2
REPORT, BORROW, LIMIT, PREFIX = 1, 2, 4, 8
IF_ABSENT, HAS_SIZE, AFTER, NOW, ABORT_UPLOADS = 1, 2, 4, 8, 16


class Kind(enum.IntEnum):
    GET, PUT, DEL, STAT, LIST, CREATE, UPDATE, INCREMENT, FENCED_GET, FENCED_PUT = range(1, 11)
    ACQUIRE, LOCK_RENEW, LOCK_KEEP, LOCK_RELEASE = range(11, 15)
    PUSH, TAKE, JOB_RENEW, JOB_KEEP, FINISH, JOB_RELEASE, COUNT, JOBS, RETRY, DROP = range(15, 25)
    APPEND, NEXT, PREV, TAIL, TRIM = range(25, 30)
    WATCH, WAIT_CHANGE = range(30, 32)
    LEASE_ACQUIRE, LEASE_RENEW, LEASE_KEEP, LEASE_RELEASE = range(33, 37)
    SCAN, SCAN_KEYS, PUSH_LONG, QUEUE_DELETE = range(40, 44)
    TRANSACT, TXN_GET, TXN_EXPECT, TXN_COMMIT = range(44, 48)
    OBJECT_WRITE, OBJECT_READ, OBJECT_DELETE, OBJECT_LIST, OBJECT_COLLECT = range(50, 55)
    UPLOAD_BEGIN, UPLOAD_PART, UPLOAD_PARTS, UPLOAD_COMPLETE, UPLOAD_ABORT, UPLOAD_LIST = range(55, 61)


class Tag(NamedTuple):
    """Identifies the write that a value is from. Tags are ordered, and unique per write."""

    z: int
    writer: int

    def __str__(self) -> str:
        return f"{self.z}.{self.writer:x}"

    @classmethod
    def parse(cls, tag: str | Sequence[int]) -> Tag:
        """The tag of which str() has made this text, or JSON this text or pair of numbers."""
        if isinstance(tag, str) and (found := re.fullmatch("([0-9]{1,20})[.]([0-9a-f]+)", tag)):
            tag = int(found[1]), int(found[2], 16)
        if isinstance(tag, str) and (found := re.fullmatch(r"\[\s*([0-9]{1,20}),\s*([0-9]{1,20})\s*\]", tag)):
            tag = int(found[1]), int(found[2])
        if isinstance(tag, (Value, Size)):
            raise InvalidArgument(f"give the field .tag of this {type(tag).__name__}")
        if not isinstance(tag, (tuple, list)) or len(tag) != 2:
            raise InvalidArgument(f'a tag looks like "12.9f3a", not {tag!r}')
        return cls(integer("a tag's number", tag[0]), integer("a tag's number", tag[1]))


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


class Entry(NamedTuple):
    """One register of a scan."""

    key: bytes
    value: bytes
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


class CHost(ctypes.Structure):
    _fields_ = [
        ("id", c_char_p),
        ("address", c_char_p),
        ("is_up", c_bool),
        ("round_trip_us", c_uint32),
        ("status", c_char_p),
    ]


def _fields(kind: Any, names: str) -> list[tuple[str, Any]]:
    return [(name, kind) for name in names.split()]


_BYTES = POINTER(c_char)  # A slice of it is a copy.
_TAGGED: list[tuple[str, Any]] = [("position", c_uint64), ("tags", POINTER(c_uint64)), ("tag_count", c_size_t)]


class CNewRecord(ctypes.Structure):
    _fields_ = [*_TAGGED, ("data", c_char_p), ("data_bytes", c_size_t)]


class CRecord(ctypes.Structure):
    _fields_ = [*_TAGGED, ("data", _BYTES), ("data_bytes", c_size_t)]


class CNewKey(ctypes.Structure):
    _fields_ = [("key", c_char_p), ("key_bytes", c_size_t), *_fields(c_uint64, "z writer")]


class CKey(ctypes.Structure):
    _fields_ = [("key", _BYTES), ("key_bytes", c_size_t), *_fields(c_uint64, "z writer")]


class CEntry(ctypes.Structure):
    _fields_ = [*CKey._fields_, ("data", _BYTES), ("size", c_size_t), ("error", c_int), ("detail", c_char_p)]


class CJob(ctypes.Structure):
    _fields_ = [("id", c_uint64), *_fields(c_uint32, "state attempt left_ms"), ("data", _BYTES), ("size", c_size_t)]


class CEvent(ctypes.Structure):
    _fields_ = [
        *_fields(c_int, "kind error"),
        ("key", _BYTES),
        ("key_bytes", c_size_t),
        ("data", _BYTES),
        ("data_bytes", c_size_t),
        *_fields(c_uint64, "z writer"),
        ("detail", c_char_p),
    ]


def _sized(kind: Any, names: str) -> list[tuple[str, Any]]:
    return [field for name in names.split() for field in ((name, kind), (f"{name}_bytes", c_size_t))]


_LABEL: tuple[str, Any] = ("label", ctypes.c_uint8 * 48)
_OBJECT_BEGIN: list[tuple[str, Any]] = [("struct_bytes", c_size_t), *_fields(c_uint32, "flags timeout_ms")]


class CPart(ctypes.Structure):
    _fields_ = [*_fields(c_uint32, "number label_bytes"), *_fields(c_uint64, "attempt bytes time_ms"), _LABEL]


class CObjectInfo(ctypes.Structure):
    _fields_ = [
        *_sized(_BYTES, "name"),
        ("id", ctypes.c_uint8 * 16),
        *_fields(c_uint64, "bytes time_ms"),
        *_sized(_BYTES, "metadata"),
        ("parts", POINTER(CPart)),
        ("part_count", c_size_t),
        ("label_bytes", c_uint32),
        ("is_prefix", c_bool),
        _LABEL,
        ("has_old_key", c_bool),
    ]


class CObjectOptions(ctypes.Structure):
    _fields_ = [
        *_OBJECT_BEGIN,
        *_sized(c_char_p, "metadata label"),
        ("base", c_char_p),
        *_fields(c_uint64, "size_bytes piece_count_max"),
        ("unchanged", POINTER(CObjectInfo)),
    ]


class CObjectQuery(ctypes.Structure):
    _fields_ = [*_OBJECT_BEGIN, *_sized(c_char_p, "prefix start delimiter"), ("limit", c_uint64)]


class CRequest(ctypes.Structure):
    _fields_ = [
        ("struct_bytes", c_size_t),
        *_fields(c_uint32, "kind flags"),
        ("key", c_char_p),
        ("key_bytes", c_size_t),
        *_fields(c_uint32, "timeout_ms wait_ms"),
        ("data", c_char_p),
        *_fields(c_size_t, "data_bytes arg"),
        ("base", POINTER(CTag)),
        ("delta", c_int64),
        ("token", c_uint64),
        *_fields(c_uint32, "lease_ms left_ms delay_ms attempt_max"),
        *_fields(c_uint64, "id position tag"),
        ("after", POINTER(c_uint64)),
        ("records", POINTER(CNewRecord)),
        ("record_count", c_size_t),
        ("count_max", c_uint32),
        ("ttl_ms", c_uint64),
        ("txn", c_void_p),
        ("keys", POINTER(CNewKey)),
        ("key_count", c_size_t),
        ("object", POINTER(CObjectOptions)),
        ("query", POINTER(CObjectQuery)),
        ("upload", c_char_p),
        ("parts", POINTER(CPart)),
        ("part_count", c_size_t),
        ("order_key", c_char_p),
        ("order_key_bytes", c_size_t),
        *_fields(c_uint64, "partition_count bytes_max"),
    ]


class CPushOptions(ctypes.Structure):
    _fields_ = [
        ("struct_bytes", c_size_t),
        *_fields(c_uint32, "timeout_ms delay_ms flags partition_count"),
        ("order_key", c_char_p),
        ("order_key_bytes", c_size_t),
    ]


class CCall(ctypes.Structure):
    _fields_ = [
        *_fields(c_int, "state error"),
        ("detail", c_char_p),
        ("arg", c_size_t),
        *_fields(c_uint64, "z writer"),
        ("data", _BYTES),
        ("size", c_size_t),
        ("sum", c_int64),
        *_fields(c_uint64, "token id"),
        ("attempt", c_uint32),
        *_fields(c_uint64, "position trimmed waiting_count taken_count"),
        ("count", c_size_t),
        ("keys", POINTER(CKey)),
        ("records", POINTER(CRecord)),
        ("jobs", POINTER(CJob)),
        ("events", POINTER(CEvent)),
        ("entries", POINTER(CEntry)),
        ("ttl_ms", c_uint64),
        ("txn", c_void_p),
        ("is_repeat", c_bool),
        ("object", POINTER(CObjectInfo)),
        *_sized(c_void_p, "room"),
        *_fields(c_uint64, "freed_bytes partition_count"),
    ]


class CExportPool(ctypes.Structure):
    _fields_ = [
        ("name", c_char * 40),
        *_fields(c_uint64, "key_count value_bytes lost_count"),
        ("ttl_counts", c_uint64 * 8),
    ]


class CBackupReport(ctypes.Structure):
    _fields_ = [
        ("struct_bytes", c_size_t),
        *_fields(c_uint64, "id since_id begin_ms file_bytes total_bytes value_count value_bytes deleted_count"),
        *_fields(c_uint64, "unchanged_count kept_count resumed_count unreadable_count damage_count skipped_count"),
        ("plain_count", c_uint64),
        ("detail", c_char * 512),
        ("prefix_bytes", c_size_t),
        ("prefix", ctypes.c_uint8 * 1024),
        ("pool", c_char * 40),
        ("named_pools", c_char * 2176),
        *_fields(c_uint64, "flags missing_shard_count staged_count instant_count pause_ms missing_instant_count"),
        ("cluster", c_char * 72),
        ("cluster_id", c_uint64),
        ("incarnations", c_uint64 * 8),
        ("restored_id", c_uint64),
        ("pool_count", c_size_t),
        ("pools", CExportPool * 64),
    ]


class CProblem(ctypes.Structure):
    _fields_ = [("kind", c_int), *_sized(c_void_p, "key"), ("offset", c_uint64), *_fields(c_char_p, "detail pool")]


CALL = POINTER(CCall)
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
        ("flags", c_uint64),
    ]


class CImportOptions(ctypes.Structure):
    _fields_ = [
        *_BACKUP_BEGIN,
        ("flags", c_uint64),
        *_BACKUP_END,
        ("prefix", c_char_p),
        ("prefix_bytes", c_size_t),
        ("keys", POINTER(CKey)),
        ("key_count", c_size_t),
        ("bucket", c_char_p),
        ("to", c_char_p),
        ("to_bytes", c_size_t),
        ("each", c_void_p),
    ]


# name -> return type and argument types. The functions that every call needs are faster without those.
FUNCTIONS: dict[str, tuple[Any, Any]] = {
    "areg_version": (c_char_p, []),
    "areg_strerror": (c_char_p, [c_int]),
    "areg_open_with_keys": (c_int, [POINTER(c_void_p), c_char_p, POINTER(COptions), POINTER(CKeys)]),
    "areg_use_pool": (c_int, [c_void_p, c_char_p]),
    "areg_cache_set": (c_int, [c_void_p, c_size_t]),
    "areg_counter": (c_uint64, [c_void_p, c_int]),
    "areg_due_set": (None, [c_void_p, c_uint32]),
    "areg_session_begin": (c_int, [c_void_p, c_char_p, c_uint32, POINTER(c_void_p)]),
    "areg_session_cached": (c_bool, [c_void_p, c_char_p, c_size_t, POINTER(c_void_p), c_void_p]),
    "areg_session_note": (None, [c_void_p, c_char_p, c_size_t, c_void_p]),
    "areg_session_include": (None, [c_void_p]),
    "areg_session_token": (c_char_p, [c_void_p, c_char_p]),
    "areg_session_free": (None, [c_void_p]),
    "areg_clone": (c_int, [POINTER(c_void_p), c_void_p]),
    "areg_clone_on_hub": (c_int, [POINTER(c_void_p), c_void_p, c_uint32]),
    "areg_hubs_set": (c_int, [c_void_p, c_uint32]),
    "areg_close": (None, [c_void_p]),
    "areg_detail": (c_char_p, [c_void_p]),
    "areg_run": (c_size_t, [c_void_p, c_uint32]),
    "areg_interrupt": (None, [c_void_p]),
    "areg_fd": (c_int, [c_void_p]),
    "areg_call_begin": (c_int, None),
    "areg_call_wait": (c_int, [c_void_p, CALL, c_uint32]),
    "areg_call_next": (c_bool, None),
    "areg_call_resume": (c_int, [c_void_p, CALL, c_int, c_char_p, c_size_t]),
    "areg_call_write": (c_int, [c_void_p, CALL, c_void_p, c_size_t]),
    "areg_call_commit": (c_int, [c_void_p, CALL, POINTER(CObjectOptions)]),
    "areg_call_read": (c_int, [c_void_p, CALL, c_uint64, c_uint64]),
    "areg_call_cancel": (c_int, [c_void_p, CALL]),
    "areg_call_lease_left_ms": (c_uint32, [CALL]),
    "areg_call_free": (None, None),
    "areg_value_data": (c_void_p, [c_void_p]),
    "areg_value_bytes": (c_size_t, [c_void_p]),
    "areg_value_free": (None, [c_void_p]),
    "areg_txn_begin": (c_int, [c_void_p, POINTER(c_void_p)]),
    "areg_txn_load": (c_int, [c_void_p, c_char_p, c_size_t, POINTER(c_void_p)]),
    "areg_txn_save": (c_int, [c_void_p, POINTER(c_void_p)]),
    "areg_txn_put": (c_int, [c_void_p, c_char_p, c_size_t, c_char_p, c_size_t, c_uint64]),
    "areg_txn_del": (c_int, [c_void_p, c_char_p, c_size_t]),
    "areg_txn_push_with": (c_int, [c_void_p, c_char_p, c_size_t, c_char_p, c_size_t, POINTER(CPushOptions)]),
    "areg_txn_reply": (c_int, [c_void_p, c_char_p, c_size_t]),
    "areg_txn_detail": (c_char_p, [c_void_p]),
    "areg_txn_ref": (c_void_p, [c_void_p]),
    "areg_txn_free": (None, [c_void_p]),
    "areg_ping": (c_int, [c_void_p, POINTER(COpOptions), HOST_FN, c_void_p]),
    "areg_export": (c_int, [c_void_p, c_char_p, POINTER(CExportOptions), POINTER(CBackupReport)]),
    "areg_import": (c_int, [c_void_p, c_char_p, POINTER(CImportOptions), POINTER(CBackupReport)]),
    "areg_import_check": (c_int, [c_char_p, POINTER(CImportOptions), POINTER(CBackupReport)]),
}


def _open() -> tuple[str, ctypes.CDLL]:
    """The library that $AREG_LIBRARY names; without that, the package's own, or else the system's."""
    own = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib", "libareg.so.0")
    named = os.environ.get("AREG_LIBRARY")
    paths = [named] if named else [own, "libareg.so.0"] if os.path.exists(own) else ["libareg.so.0"]
    problems = []
    for path in paths:
        try:
            return path, ctypes.CDLL(path)
        except OSError as error:
            problems.append(str(error))
    advice = (
        "correct or unset $AREG_LIBRARY"
        if named
        else "install areg's manylinux wheel, which includes it, or install the library, or name its path in "
        "$AREG_LIBRARY. pip compiles it if you run areg's scripts/setup.sh, and then install this package again with "
        "--force-reinstall --no-cache-dir"
    )
    raise ImportError(f"areg's C library cannot be loaded ({'; '.join(problems)}): {advice}")


def _load() -> ctypes.CDLL:
    path, library = _open()
    if not hasattr(library, "areg_open"):
        raise ImportError(f"{path} is not areg's C library: name the path of libareg.so.0 in $AREG_LIBRARY")
    for name, (result, arguments) in FUNCTIONS.items():
        if not hasattr(library, name):
            raise ImportError(f"{path} is older than this package, and lacks {name}(): upgrade the library")
        function = getattr(library, name)
        function.restype = result
        function.argtypes = arguments
    return library


lib = _load()


def library_version() -> str:
    """The version of the C library."""
    return text(lib.areg_version())


def text(bytes_or_none: bytes | None) -> str:
    return (bytes_or_none or b"").decode(errors="replace")


def error_of(code: int, detail: bytes | None, tag: Tag | None = None, *, is_complete: bool = False) -> Error:
    """The exception for an outcome that is not AREG_OK. `is_complete`: the detail needs no introduction."""
    sentence, more = text(lib.areg_strerror(code)), text(detail)
    is_complete |= "a transaction has locked" in more  # The hosts did answer.
    message = more if more and (is_complete or more == sentence) else f"{sentence}: {more}" if more else sentence
    return BY_CODE.get(code, Error)(message, tag if tag and tag.z else None)


def key_bytes(key: str | bytes) -> bytes:
    if isinstance(key, str):
        return key.encode()
    if isinstance(key, bytes):
        return key
    raise TypeError(f"a key is bytes or text, not {type(key).__name__}")


def data_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        raise TypeError("a value is bytes: encode the text first")
    return data if isinstance(data, bytes) else bytes(memoryview(data))


def path_bytes(path: Path | None) -> bytes | None:
    encoded = None if path is None else os.fsencode(path)
    if encoded and b"\0" in encoded:
        raise InvalidArgument("a path or a name contains a zero byte")
    return encoded


def integer(what: str, number: int, low: int = 0, high: int = 2**64 - 1) -> int:
    """ctypes would silently cut a number that does not fit."""
    if not low <= operator.index(number) <= high:
        raise InvalidArgument(f"{what} must be between {low} and {high}, not {number}")
    return number


def cache_bytes(cache: int) -> int:
    if isinstance(cache, bool) or not hasattr(cache, "__index__"):
        raise TypeError(f"cache is a whole number of bytes, such as 64 << 20, not {cache!r}")
    return integer("cache", cache)


def milliseconds(timeout: float | None, what: str = "a timeout") -> int:
    """Convert seconds to the library's milliseconds; None selects the default."""
    if timeout is None:
        return 0
    if not hasattr(timeout, "__float__"):
        raise TypeError(f"{what} is a number of seconds, not {timeout!r}")
    if not timeout > 0:
        raise ValueError(f"{what} must be above 0 seconds")
    return max(round(min(timeout * 1000, FOREVER)), 1)


def ttl_milliseconds(ttl: float | None) -> int:
    """Rounded up, since a key lives at least its TTL. The library refuses one that is too long."""
    if ttl is None:
        return 0
    if not hasattr(ttl, "__float__"):
        raise TypeError(f"ttl is a number of seconds, not {ttl!r}")
    if not ttl > 0:
        raise InvalidArgument("a TTL must be above 0 seconds; to keep a key for ever, write it without a TTL")
    return math.ceil(min(ttl * 1000, 2**63))


def lease_milliseconds(lease: float) -> int:
    if lease is None:
        raise TypeError("lease is a number of seconds, not None; math.inf lasts until it is released")
    return milliseconds(lease, "a lease")


def wait_milliseconds(wait: float, what: str = "a time to wait") -> int:
    if wait is None:
        raise TypeError("wait is a number of seconds, not None; 0 does not wait, and math.inf waits without limit")
    if not wait >= 0:
        raise ValueError(f"{what} must be 0 seconds or more")
    return milliseconds(wait) if wait else NO_WAIT


def partition_count(partitions: int | None) -> int:
    return 0 if partitions is None else integer("partitions", partitions, 2, PARTITION_COUNT_MAX)


def push_fields(delay: float, partitions: int, order_key: str | bytes | None) -> dict[str, Any]:
    """What a push has in common in a call and in a transaction."""
    fields: dict[str, Any] = {"delay_ms": wait_milliseconds(delay, "a delay"), "partition_count": partitions}
    if order_key is not None:
        name = key_bytes(order_key)
        fields.update(order_key=name, order_key_bytes=len(name))
    return fields


def seconds(time_ms: int) -> float:
    return math.inf if time_ms == FOREVER else time_ms / 1000
