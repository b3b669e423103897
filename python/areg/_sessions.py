"""Sessions. The library has their rules; a read that it cannot answer from the cache is an ordinary call."""

from __future__ import annotations

import ctypes
import functools
from collections.abc import Callable
from typing import Any, NamedTuple, Optional, TypeVar

from . import _library as c
from . import _registers as registers
from ._calls import Call, Finalizer, Resource, check, public
from ._errors import InvalidArgument, NotFound, Stale
from ._library import lib
from ._registers import Base

T = TypeVar("T")
S = TypeVar("S", bound="BaseSession")
Seconds = Optional[float]

_TEXT_BYTES = 2800  # AREG_SESSION_TEXT_BYTES
_COUNT_CACHE_HITS, _COUNT_SESSION_HITS = 32, 33


class Hits(NamedTuple):
    """Reads from the cache: those that the hosts have checked, and those of sessions that needed no message."""

    checked: int
    session: int


def hits_of(handle: ctypes.c_void_p) -> Hits:
    if not handle:
        raise InvalidArgument("the client is closed")
    return Hits(lib.areg_counter(handle, _COUNT_CACHE_HITS), lib.areg_counter(handle, _COUNT_SESSION_HITS))


class BaseSession:
    def __init__(self, client: Any, token: str | None, max_age: float) -> None:
        if token is not None and not isinstance(token, str):
            raise TypeError(f"a token is text, not {type(token).__name__}")
        if not hasattr(max_age, "__float__"):
            raise TypeError(f"max_age is a number of seconds, not {max_age!r}")
        text = None if token is None else token.replace("\0", "?").encode("ascii", "replace")
        max_age_ms = c.wait_milliseconds(max_age, "max_age")
        self._client, self._handle, session = client, client._handle.at, ctypes.c_void_p()
        self._session = Resource(lib.areg_session_free, session)
        client._use(lambda at: check(lib.areg_session_begin(at, text, max_age_ms, session), at, is_complete=True))

    def token(self) -> str:
        """The text with which any client continues this session."""
        return str(self._guard(lib.areg_session_token, ctypes.create_string_buffer(_TEXT_BYTES)).decode())

    def include(self) -> None:
        """Make all operations that have ended by now part of the session, such as a transaction beside it."""
        self._guard(lib.areg_session_include)

    def __enter__(self: S) -> S:
        return self

    def __exit__(self, raised: type[BaseException] | None, error: object, traceback: object) -> None:
        """A session holds nothing but memory, and its token is of use after the block."""

    def _guard(self, function: Callable[..., T], *arguments: object) -> T:
        """Call a function that needs no open client."""
        return function(self._session.at, *arguments)

    def _use(self, function: Callable[..., T], key: str | bytes, *arguments: object) -> T:
        def call(handle: ctypes.c_void_p) -> T:
            if not handle:
                raise InvalidArgument("the client is closed")
            if handle is not self._handle:
                raise InvalidArgument("the client was opened again: begin a new session with this one's token")
            return function(self._session.at, name, len(name), *arguments)

        name = c.key_bytes(key)
        return self._client._use(call)  # type: ignore[no-any-return]

    def _cached(self, key: str | bytes) -> c.Value | None:
        value, tag = ctypes.c_void_p(), (ctypes.c_uint64 * 2)()
        freer = Finalizer(functools.partial(lib.areg_value_free, value))
        if not self._use(lib.areg_session_cached, key, value, tag) or not (data := lib.areg_value_data(value)):
            return None
        found = c.Value(ctypes.string_at(data, lib.areg_value_bytes(value)), c.Tag(*tag))
        del freer
        return found

    def _note(self, key: str | bytes, tag: c.Tag) -> c.Tag:
        self._use(lib.areg_session_note, key, (ctypes.c_uint64 * 2)(*tag))
        return tag


@public
class Session(BaseSession):
    """Reads that need no message if the cache allows it. See Client.session()."""

    __iter__ = None  # Python would try the keys 0, 1, ...

    def read(self, key: str | bytes, *, timeout: Seconds = None) -> c.Value:
        """The value and its tag."""
        if cached := self._cached(key):
            return cached
        value = self._run(registers.read(self, key, timeout=timeout))
        self._note(key, value.tag)
        return value

    def get(self, key: str | bytes, default: Any = None, *, timeout: Seconds = None) -> Any:
        """The register's value, or `default` if it holds none."""
        try:
            return self.read(key, timeout=timeout).data
        except NotFound:
            return default

    def put(
        self, key: str | bytes, data: c.Data, *, base: Base = None, ttl: Seconds = None, timeout: Seconds = None
    ) -> c.Tag:
        """Like Client.put()."""
        return self._note(key, self._run(registers.put(self, key, data, base=base, ttl=ttl, timeout=timeout)))

    def delete(self, key: str | bytes, *, base: Base = None, timeout: Seconds = None) -> c.Tag:
        """Like Client.delete()."""
        tag = self._run(registers.delete(self, key, base=base, timeout=timeout))
        self.include()
        return tag

    def __getitem__(self, key: str | bytes) -> bytes:
        return self.read(key).data

    def __setitem__(self, key: str | bytes, data: c.Data) -> None:
        self.put(key, data)

    def __delitem__(self, key: str | bytes) -> None:
        self.delete(key)

    def __contains__(self, key: str | bytes) -> bool:
        return self.get(key) is not None

    def _guard(self, function: Callable[..., T], *arguments: object) -> T:
        return self._client._use(lambda _: function(self._session.at, *arguments))  # type: ignore[no-any-return]

    def _run(self, call: Call[T]) -> T:
        try:
            return self._client._run(call)  # type: ignore[no-any-return]
        except (NotFound, Stale):
            self.include()
            raise


@public
class AsyncSession(BaseSession):
    """Like Session, for AsyncClient."""

    async def read(self, key: str | bytes, *, timeout: Seconds = None) -> c.Value:
        """The value and its tag."""
        if cached := self._cached(key):
            return cached
        value = await self._run(registers.read(self, key, timeout=timeout))
        self._note(key, value.tag)
        return value

    async def get(self, key: str | bytes, default: Any = None, *, timeout: Seconds = None) -> Any:
        """The register's value, or `default` if it holds none."""
        try:
            return (await self.read(key, timeout=timeout)).data
        except NotFound:
            return default

    async def put(
        self, key: str | bytes, data: c.Data, *, base: Base = None, ttl: Seconds = None, timeout: Seconds = None
    ) -> c.Tag:
        """Like AsyncClient.put()."""
        return self._note(key, await self._run(registers.put(self, key, data, base=base, ttl=ttl, timeout=timeout)))

    async def delete(self, key: str | bytes, *, base: Base = None, timeout: Seconds = None) -> c.Tag:
        """Like AsyncClient.delete()."""
        tag = await self._run(registers.delete(self, key, base=base, timeout=timeout))
        self.include()
        return tag

    async def __aenter__(self) -> AsyncSession:
        return self

    async def __aexit__(self, *_: object) -> None:
        """As __exit__()."""

    async def _run(self, call: Call[T]) -> T:
        try:
            return await self._client._run(call)  # type: ignore[no-any-return]
        except (NotFound, Stale):
            self.include()
            raise
