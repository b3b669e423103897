"""The calls on single registers. Each function makes the call for the method of its name, and documents it."""

from __future__ import annotations

import ctypes
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Any, Optional, TypeVar, Union

from . import _library as c
from ._calls import DELETE, LEAVE, Batches, Call, Change, Lookup
from ._errors import Error
from ._library import Data, Entry, Kind, Tag

T = TypeVar("T")
Base = Union[str, Sequence[int], None]  # a tag, also as text or from JSON
Answer = Union[Data, Change, Awaitable[Union[Data, Change]]]


def data_of(state: c.CCall) -> bytes:
    return bytes(state.data[: state.size])


def nothing(_: c.CCall) -> None:
    return None


def with_data(data: Data) -> dict[str, Any]:
    content = c.data_bytes(data)
    return {"data": content, "data_bytes": len(content)}


def _tag_of(state: c.CCall) -> Tag:
    return tuple.__new__(Tag, (state.z, state.writer))  # twice as fast as Tag()


def _value_of(state: c.CCall) -> c.Value:
    return tuple.__new__(c.Value, (state.data[: state.size], _tag_of(state)))


def _pointer_to(base: Base) -> Any:
    return None if base is None else ctypes.pointer(c.CTag(*Tag.parse(base)))


def read(self: object, key: str | bytes, *, timeout: float | None = None) -> Call[c.Value]:
    """The value and its tag."""
    return Call(Kind.GET, key, timeout, _value_of)


def put(
    self: object,
    key: str | bytes,
    data: Data,
    *,
    base: Base = None,
    ttl: float | None = None,
    timeout: float | None = None,
) -> Call[Tag]:
    """
    Write. With a base, raise Stale if the register has another tag: a compare-and-set, except in plain pools.
    The key expires after `ttl` seconds, which needs a transactional pool; without it, the key loses its TTL.
    """
    call, content = Call(Kind.PUT, key, timeout, _tag_of), c.data_bytes(data)
    call.request.data, call.request.data_bytes = content, len(content)
    if base is not None:
        call.request.base = _pointer_to(base)
    if ttl is not None:
        call.request.ttl_ms = c.ttl_milliseconds(ttl)
    return call


def delete(self: object, key: str | bytes, *, base: Base = None, timeout: float | None = None) -> Call[Tag]:
    """Delete the register's value."""
    return Call(Kind.DEL, key, timeout, _tag_of, base=_pointer_to(base))


def stat(self: object, key: str | bytes, *, timeout: float | None = None) -> Call[c.Size]:
    """The value's size and tag, without transferring the value."""
    return Call(Kind.STAT, key, timeout, lambda state: c.Size(state.size, _tag_of(state)))


def ttl(self: object, key: str | bytes, *, timeout: float | None = None) -> Call[float | None]:
    """The seconds until the key expires; None if it has no TTL. Raises NotFound if it has no value."""
    return Call(Kind.STAT, key, timeout, lambda state: state.ttl_ms / 1000 or None)


def renew(self: object, key: str | bytes, tag: Base, *, ttl: float, timeout: float | None = None) -> Call[None]:
    """Start the key's TTL again; its value and tag stay. Raises Stale if it has expired, or has another tag."""
    return Call(Kind.LEASE_RENEW, key, timeout, nothing, base=_pointer_to(tag), lease_ms=c.lease_milliseconds(ttl))


class _Asking(Call[T]):
    may_ask = True


class Listing(_Asking[T]):
    """Passes each batch to its `result`."""

    def ask(self) -> None:
        self.result(self.at.contents)


def list_keys(self: object, prefix: str | bytes = b"", *, timeout: float | None = None) -> Call[list[c.Key]]:
    """The keys that begin with a prefix, in order. `timeout` is for each page of keys."""
    keys: list[c.Key] = []

    def collect(state: c.CCall) -> list[c.Key]:
        keys.extend([c.Key(each.key[: each.key_bytes], Tag(each.z, each.writer)) for each in state.keys[: state.count]])
        return keys

    return Listing(Kind.LIST, prefix, timeout, collect)


class Scan(Batches[Entry]):
    on_unreadable: Callable[[bytes, Error], object] | None

    def batch(self) -> Iterator[c.Entry]:
        for each in self.at.contents.entries[: self.at.contents.count]:
            key = each.key[: each.key_bytes]
            if not each.error:
                yield c.Entry(key, each.data[: each.size], Tag(each.z, each.writer))
            elif self.on_unreadable:
                self.on_unreadable(key, c.error_of(each.error, each.detail))
            else:
                place = f"the scan has stopped at {key!r} (on_unreadable lets it go on): "
                raise c.error_of(each.error, place.encode() + each.detail)


def scan(
    self: object,
    prefix: str | bytes = b"",
    *,
    start: str | bytes = b"",
    limit: int | None = None,
    on_unreadable: Callable[[bytes, Error], object] | None = None,
    timeout: float | None = None,
) -> Batches[Entry]:
    """
    Iterate over (key, value, tag) of the keys that begin with a prefix, in order, from the key `start` on.

    A value that is lost or cannot be decrypted raises its error, unless on_unreadable(key, error) is given.
    """
    count_max = 0 if limit is None else c.integer("limit", limit, 1, 2**32 - 1)
    call = Scan(Kind.SCAN, prefix, timeout, nothing, count_max=count_max, **with_data(c.key_bytes(start)))
    call.on_unreadable = on_unreadable
    return call


def create(
    self: object, key: str | bytes, data: Data, *, ttl: float | None = None, timeout: float | None = None
) -> Call[Tag]:
    """Write only if the register holds no value, also after a delete; else raise Stale. Not for plain pools."""
    return Call(Kind.CREATE, key, timeout, _tag_of, ttl_ms=c.ttl_milliseconds(ttl), **with_data(data))


class _Update(_Asking[Optional[bytes]]):
    change: Callable[[bytes | None], Any]
    old: bytes | None

    def take_question(self, handle: object) -> bool:
        if has_question := super().take_question(handle):
            self.old = data_of(self.at.contents) if self.at.contents.data else None
        return has_question

    def ask(self) -> Any:
        return self.change(self.old)

    def take_answer(self, answer: Any) -> None:
        """A forgotten `return` must not delete the register."""
        if not isinstance(answer, (bytes, bytearray, memoryview, Change)):
            raise TypeError(f"the function must return bytes, areg.DELETE or areg.LEAVE, not {type(answer).__name__}")
        self.answer = answer if isinstance(answer, Change) else bytes(answer)

    def finish(self) -> bytes | None:
        super().finish()
        return self.old if self.answer is LEAVE else None if self.answer is DELETE else self.answer


def update(
    self: object,
    key: str | bytes,
    change: Callable[[bytes | None], Answer],
    *,
    ttl: float | None = None,
    timeout: float | None = None,
) -> Call[bytes | None]:
    """
    Replace the value by change(value) in one atomic step, and return the new value. None stands for no value.

    `change` returns bytes, areg.DELETE or areg.LEAVE; with AsyncClient it may be a coroutine function. It runs again
    after each conflict, and never after MaybeApplied. If it raises, nothing is written. `timeout` covers the whole
    call, including `change`. The key expires `ttl` seconds after this write; without `ttl`, it loses its TTL.
    """
    call = _Update(Kind.UPDATE, key, timeout, nothing, ttl_ms=c.ttl_milliseconds(ttl))
    call.change = change
    return call


def increment(
    self: object, key: str | bytes, delta: int = 1, *, ttl: float | None = None, timeout: float | None = None
) -> Call[int]:
    """
    Add to a counter, which begins at 0, and return the sum. A delta of 0 only reads.
    The counter expires `ttl` seconds after this write; without `ttl`, it loses its TTL.
    """
    delta = c.integer("delta", delta, -(2**63), 2**63 - 1)
    return Call(Kind.INCREMENT, key, timeout, lambda state: int(state.sum), delta=delta, ttl_ms=c.ttl_milliseconds(ttl))


def fenced_get(self: Any, key: str | bytes, *, token: int | None, timeout: float | None = None) -> Call[bytes | None]:
    """Read a fenced register, which refuses smaller tokens from now on. token=None only reads."""
    return Lookup(Kind.FENCED_GET, key, timeout, data_of, token=0 if token is None else c.integer("a token", token, 1))


def fenced_put(self: object, key: str | bytes, data: Data, *, token: int, timeout: float | None = None) -> Call[None]:
    """Write a fenced register. Raises Stale if a larger token has read or written it."""
    return Call(Kind.FENCED_PUT, key, timeout, nothing, token=c.integer("a token", token, 1), **with_data(data))
