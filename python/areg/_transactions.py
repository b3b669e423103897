"""Transactions, apart from waiting. A function or method that returns a call documents the public one."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import inspect
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

from . import _library as c
from ._calls import LEAVE, Call, Finalizer, Resource
from ._errors import InvalidArgument, Stale
from ._library import Data, Kind, Tag, lib
from ._registers import Base, _Asking, _pointer_to, data_of, nothing

T = TypeVar("T")
PUSH_LONG = 1


def _names(keys: Iterable[str | bytes]) -> list[bytes]:
    if isinstance(keys, (str, bytes)):
        raise TypeError("get_many() takes a list of keys; for one key, use get()")
    return [c.key_bytes(key) for key in keys]


def _request_key(request: str | bytes | None, keep: float | None) -> bytes:
    name = b"" if request is None else c.key_bytes(request)
    if request is not None and not name:  # The library would commit each repetition.
        raise InvalidArgument("the request key is empty: give a key, or None")
    if request is None and keep is not None:
        raise InvalidArgument("keep= needs request=: it is the TTL of the request key")
    if keep is not None and not hasattr(keep, "__float__"):
        raise TypeError(f"keep is a number of seconds, not {keep!r}")
    if keep is not None and not keep > 0:
        raise InvalidArgument("keep must be above 0 seconds")
    return name


def _data_or(default: Any, entry: c.CEntry) -> Any:
    return default if entry.error == c.NOT_FOUND else _value_of(entry).data


def _value_of(entry: c.CEntry) -> c.Value:
    tag = Tag(entry.z, entry.writer)
    if entry.error:
        raise c.error_of(entry.error, entry.detail or repr(entry.key[: entry.key_bytes]).encode(), tag)
    return c.Value(entry.data[: entry.size], tag)


class BaseTransaction:
    """
    Reads and writes of several keys, which take effect at one instant. Writes wait for the commit, and reads see them.
    A read raises Stale if a key that was read before has changed: the transaction then has a conflict.

    A `with` block commits at its end, unless it has called commit(). If the block raises, nothing is written.
    """

    _unchecked_count = 0  # coroutines of expect() that have not run to their end
    _needs_commit = True
    _is_discarded = False

    def __init__(self, driver: Any, timeout: float | None = None) -> None:
        self._client, self._timeout = driver, timeout
        self._txn = Resource(lib.areg_txn_free, ctypes.c_void_p())

    def _open(self, saved: Data | None) -> None:
        content = None if saved is None else c.data_bytes(saved)
        if content is None:
            code = lib.areg_txn_begin(None, self._txn.at)
        else:
            code = lib.areg_txn_load(None, content, len(content), self._txn.at)
        if code:
            raise c.error_of(code, None if content is None else b"these are not the unchanged bytes of save()")

    def _use(self, function: Callable[..., int], *arguments: object) -> None:
        def call(_: object) -> None:
            if code := function(self._txn.at, *arguments):
                raise c.error_of(code, lib.areg_txn_detail(self._txn.at), is_complete=True)

        self._client._use(call)

    def _limit(self, timeout: float | None) -> float | None:
        return self._timeout if timeout is None else timeout

    def _leave(self, raised: type[BaseException] | None) -> bool:
        """Whether the end of a `with` block must commit."""
        self._is_discarded |= self._needs_commit and raised is not None
        return self._needs_commit and raised is None

    def _check_complete(self) -> None:
        if self._is_discarded:
            raise InvalidArgument("the transaction's with block has raised, so nothing was written: begin a new one")
        if self._unchecked_count:
            raise InvalidArgument("a condition is unchecked, so nothing was written: await each expect()")

    def put(self, key: str | bytes, data: Data, *, ttl: float | None = None) -> None:
        """Write in the commit. The key then expires after `ttl` seconds; without `ttl`, it loses its TTL."""
        name, content = c.key_bytes(key), c.data_bytes(data)
        self._use(lib.areg_txn_put, name, len(name), content, len(content), c.ttl_milliseconds(ttl))

    def delete(self, key: str | bytes) -> None:
        """Delete in the commit."""
        name = c.key_bytes(key)
        self._use(lib.areg_txn_del, name, len(name))

    __setitem__, __delitem__ = put, delete

    def push(
        self,
        queue: str | bytes,
        data: Data,
        *,
        delay: float = 0,
        long: bool = False,
        partitions: int | None = None,
        order_key: str | bytes | None = None,
    ) -> None:
        """Add a job in the commit, without returning its id. The options are those of Client.queue() and its push()."""
        name, content = c.key_bytes(queue), c.data_bytes(data)
        fields = c.push_fields(delay, c.partition_count(partitions), order_key)
        options = c.CPushOptions(ctypes.sizeof(c.CPushOptions), flags=PUSH_LONG if long else 0, **fields)
        self._use(lib.areg_txn_push_with, name, len(name), content, len(content), options)

    def save(self) -> bytes:
        """The tags that were read, the writes and the jobs, for transaction(saved) in any process. Not encrypted."""
        self._check_complete()
        saved = ctypes.c_void_p()
        freer = Finalizer(functools.partial(lib.areg_value_free, saved))  # noqa: F841
        self._use(lib.areg_txn_save, saved)
        return ctypes.string_at(lib.areg_value_data(saved), lib.areg_value_bytes(saved))

    def _set_reply(self, reply: Data) -> None:
        content = c.data_bytes(reply)
        self._use(lib.areg_txn_reply, content, len(content))

    def _reading(self, names: list[bytes], timeout: float | None, result: Callable[[Any], T]) -> Call[T]:
        keys = (c.CNewKey * len(names))(*[c.CNewKey(name, len(name)) for name in names])
        fields = {"txn": self._txn.at, "keys": keys, "key_count": len(names)}
        timeout = self._limit(timeout)
        return Call(Kind.TXN_GET, b"", timeout, lambda state: result(state.entries[: state.count]), **fields)

    def _read(self, key: str | bytes, *, timeout: float | None = None) -> Call[c.Value]:
        """The value and its tag. Raises NotFound if the key has no value."""
        return self._reading([c.key_bytes(key)], timeout, lambda found: _value_of(found[0]))

    def _get(self, key: str | bytes, default: Any = None, *, timeout: float | None = None) -> Call[Any]:
        """The value, or `default` if the key has none."""
        return self._reading([c.key_bytes(key)], timeout, lambda found: _data_or(default, found[0]))

    def _get_many(self, keys: Iterable[str | bytes], *, timeout: float | None = None) -> Call[list[bytes | None]]:
        """The values in the order of the keys; None for a key without one. Faster than a get() for each key."""
        return self._reading(_names(keys), timeout, lambda found: [_data_or(None, entry) for entry in found])

    def _expect(self, key: str | bytes, tag: Base, *, timeout: float | None = None) -> Call[None]:
        """Require this tag; None: that the key has no value. Otherwise raise Stale, and fail without another try."""
        return Call(Kind.TXN_EXPECT, key, self._limit(timeout), nothing, txn=self._txn.at, base=_pointer_to(tag))

    def _commit(
        self,
        reply: Data | None = None,
        *,
        request: str | bytes | None = None,
        keep: float | None = None,
        timeout: float | None = None,
    ) -> Call[bytes]:
        """
        Commit, once, and return the reply; without `reply`, the saved one or b"". The options are those of transact().

        Raises Stale after a conflict or a failed expect(), unless `request` was committed before.
        """
        self._check_complete()
        self._needs_commit, name = False, _request_key(request, keep)
        keep_ms = c.ttl_milliseconds(keep)
        call = Call(Kind.TXN_COMMIT, name, self._limit(timeout), data_of, txn=self._txn.at, ttl_ms=keep_ms)
        if reply is not None:
            with contextlib.suppress(Stale):  # The commit reports it, unless the request key has a reply.
                self._set_reply(reply)
        return call


def _is_stale(error: object) -> bool:
    """A TaskGroup wraps the exceptions of its reads."""
    inner = getattr(error, "exceptions", None)
    return all(map(_is_stale, inner)) if isinstance(inner, tuple) and inner else isinstance(error, Stale)


class _Transact(_Asking[Any]):
    driver: Any
    kind_of_txn: type[BaseTransaction]
    function: Callable[[Any], Any]
    txn: BaseTransaction
    returned: Any = None
    stale: Exception | None = None

    def take_question(self, handle: object) -> bool:
        if has_question := super().take_question(handle):
            self.answer, self.stale, self.txn = LEAVE, None, self.kind_of_txn(self.driver)
            at = self.txn._txn.at
            at.value = lib.areg_txn_ref(self.at.contents.txn)
        return has_question

    def ask(self) -> Any:
        return self.function(self.txn)

    def take_answer(self, answer: Any) -> None:
        if inspect.isawaitable(answer):  # Its code has not run, so the commit would lack its writes.
            raise TypeError("the function has returned an awaitable: await it, which needs AsyncClient")
        self.txn._check_complete()
        if self.request.key_bytes and answer is not None:
            if not isinstance(answer, (bytes, bytearray, memoryview)):
                raise TypeError(f"with a request, the function must return bytes or None, not {type(answer).__name__}")
            self.txn._set_reply(answer)
        self.returned, self.answer = answer, b""

    def take_error(self, error: Exception) -> bool:
        """Only the library can tell a conflict from any other Stale."""
        self.stale = error if _is_stale(error) else None
        return self.stale is not None

    def finish(self) -> Any:
        self.is_open, state = False, self.at.contents
        if self.stale and not state.is_repeat and state.error in (0, c.STALE):
            raise self.stale
        super().finish()
        return data_of(state) if self.request.key_bytes else self.returned


def transact(
    self: Any,
    function: Callable[[Any], object],
    *,
    request: str | bytes | None = None,
    keep: float | None = None,
    timeout: float | None = None,
) -> Call[Any]:
    """
    Run function(transaction), commit its writes in one atomic step, and return its result.

    The function runs again after each conflict; with AsyncClient it may be a coroutine function. If it raises, nothing
    is written. `timeout` covers all tries, including the function.

    With `request`, a key, the result is the reply: bytes, or None for b"". The commit stores it there for `keep`
    seconds (default: 24 hours). Meanwhile a repeated request only returns that reply, so repeat after MaybeApplied.
    """
    call = _Transact(Kind.TRANSACT, _request_key(request, keep), timeout, nothing, ttl_ms=c.ttl_milliseconds(keep))
    call.driver, call.kind_of_txn, call.function = self._driver(), self._Transaction, function
    return call


def get_many(self: object, keys: Iterable[str | bytes], *, timeout: float | None = None) -> Call[list[bytes | None]]:
    """The values of one instant, in the order of the keys; None for a key without one."""
    names = _names(keys)
    return transact(self, lambda txn: txn.get_many(names), timeout=timeout)
