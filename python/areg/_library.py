"""areg.h in Python: its structs and functions, and the conversion of results."""

from __future__ import annotations

import ctypes
import os
from ctypes import POINTER, c_bool, c_char, c_char_p, c_int, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any, NamedTuple

from ._errors import BY_CODE, Error

GET, PUT, DEL, STAT = 1, 2, 3, 4
NO_WAIT = 0
KEEP = c_void_p(1)
FOREVER = 0xFFFFFFFF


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


KEY_FN = ctypes.CFUNCTYPE(c_bool, POINTER(c_char), c_size_t, CTag, c_void_p)
HOST_FN = ctypes.CFUNCTYPE(None, POINTER(CHost), c_void_p)

# name -> return type and argument types
FUNCTIONS: dict[str, tuple[Any, list[Any]]] = {
    "areg_version": (c_char_p, []),
    "areg_strerror": (c_char_p, [c_int]),
    "areg_open": (c_int, [POINTER(c_void_p), c_char_p, POINTER(COptions)]),
    "areg_close": (None, [c_void_p]),
    "areg_detail": (c_char_p, [c_void_p]),
    "areg_submit": (c_int, [c_void_p, POINTER(CRequest), c_size_t, POINTER(c_uint64)]),
    "areg_next": (c_bool, [c_void_p, c_uint32, POINTER(CResult)]),
    "areg_cancel": (c_int, [c_void_p, c_uint64]),
    "areg_fd": (c_int, [c_void_p]),
    "areg_value_data": (c_void_p, [c_void_p]),
    "areg_value_free": (None, [c_void_p]),
    "areg_list": (c_int, [c_void_p, c_char_p, c_size_t, POINTER(COpOptions), KEY_FN, c_void_p]),
    "areg_ping": (c_int, [c_void_p, POINTER(COpOptions), HOST_FN, c_void_p]),
}


def _load() -> ctypes.CDLL:
    path = os.environ.get("AREG_LIBRARY", "libareg.so.0")
    try:
        library = ctypes.CDLL(path)
    except OSError as error:
        raise ImportError(
            f"areg's C library cannot be loaded ({error}): install it, or name its path in $AREG_LIBRARY"
        ) from None
    for name, (result, arguments) in FUNCTIONS.items():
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


def tag_of(tag: CTag) -> Tag:
    return Tag(tag.z, tag.writer)


def take_bytes(result: CResult) -> bytes:
    """Copy the value that was read, and free the library's memory."""
    value, result.value = result.value, None
    try:
        data = lib.areg_value_data(value)
        if not data:
            raise error_of(12, None)
        return ctypes.string_at(data, result.value_bytes)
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


def milliseconds(timeout: float | None) -> int:
    """Convert seconds to the library's milliseconds; None selects the default."""
    if timeout is None:
        return 0
    if not timeout > 0:
        raise ValueError("a timeout is above 0 seconds")
    return min(max(round(timeout * 1000), 1), FOREVER)
