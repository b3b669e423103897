"""Open objects as files: those of the module io for Client, and their counterparts for asyncio."""

from __future__ import annotations

import functools
import io
import operator
import sys
import types
import warnings
from collections.abc import Callable, Coroutine, Generator
from typing import TYPE_CHECKING, Any, TypeVar

from ._calls import like, public
from ._errors import InvalidArgument
from ._objects import BaseFile, BaseReader, BaseWriter, Note, ObjectInfo, Steps, Stream, advance

if TYPE_CHECKING:  # Python 3.9 lacks these.
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")
F = TypeVar("F", bound="_AsyncFile")
W = TypeVar("W", bound="_Committing")

_BUFFER_BYTES = 64 << 10  # Larger reads and writes bypass the buffer.
_NOTHING: Any = int  # as __del__: that of io would close the file, and swallow Ctrl-C


class _Closing(BaseWriter):
    """close() gets no exception from `finally`, or from a wrapper's `with` block, so it looks for one."""

    _is_in_block = False

    def __init__(self, client: Any, stream: Stream) -> None:
        self._handled = sys.exc_info()[1]
        super().__init__(client, stream)

    def _is_unwinding(self) -> bool:
        return sys.exc_info()[1] not in (None, self._handled)

    def _may_commit(self) -> bool:
        if self._needs_commit and self._is_unwinding():
            is_news = self._stream and not self._is_in_block
            self._release()
            if is_news:
                message = "close() has aborted the upload, since an exception is being handled; commit() would not"
                warnings.warn(message, RuntimeWarning, stacklevel=3)
            return False
        return self._needs_commit


class _RawFile(BaseFile, io.RawIOBase):
    __del__ = _NOTHING
    tell: Any = property(operator.attrgetter("_position.__int__"))  # In C, since a new buffer swallows its exceptions.

    def __init__(self, client: Any, stream: Stream) -> None:
        super().__init__(client, stream)
        self._run(self._open())

    def close(self) -> None:
        io.RawIOBase.close(self)
        self._release()

    def _run(self, steps: Steps[T]) -> T:
        try:
            while isinstance(step := self._client._use(functools.partial(advance, steps)), Stream):
                self._client._run(step)
            return step  # type: ignore[no-any-return]
        except BaseException:
            self._fail()
            raise


class RawReader(BaseReader, _RawFile):
    mode = "rb"

    def readable(self) -> bool:
        return True

    seekable = readable

    def readinto(self, buffer: Any) -> int:
        return self._run(self._refill(buffer) if len(buffer) <= _BUFFER_BYTES else self._readinto(buffer))

    def readall(self) -> bytes:
        return self._run(self._read())

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        return self._run(self._seek(offset, whence))


class RawWriter(_Closing, _RawFile):
    mode = "wb"

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        if not self._stream and self._is_unwinding():  # The last flush of a wrapper must not hide the exception.
            return len(data)
        return self._run(self._write(data))


@public
class ObjectReader(io.BufferedReader):
    """One state of an object, as a seekable file. `info` describes it."""

    __del__ = _NOTHING

    def __init__(self, raw: RawReader) -> None:
        super().__init__(raw, _BUFFER_BYTES)
        self.info = raw.info


class TextReader(io.TextIOWrapper):
    """An ObjectReader for text."""

    __del__ = _NOTHING
    buffer: ObjectReader

    @property
    def info(self) -> ObjectInfo:
        return self.buffer.info


class _Committing:
    __del__ = _NOTHING
    _raw: RawWriter
    _ignores_close = False

    @property
    def info(self) -> ObjectInfo | None:
        """The object, after its commit."""
        return self._raw.info

    def commit(self, *, metadata: Note = None, label: Note = None) -> ObjectInfo:
        """Make the object visible, and close the file. `metadata` and `label` replace those of open()."""
        try:
            if self._raw._stream:
                self.flush()  # type: ignore[attr-defined]
            return self._raw._run(self._raw._commit(metadata=metadata, label=label))
        finally:
            self.abort()

    def abort(self) -> None:
        """Close the file without a commit."""
        self._raw._abort()
        self._raw.close()

    def close(self) -> None:
        """Commit. But abort while an exception is being handled that was raised after open()."""
        if self._ignores_close:
            self._ignores_close = False
        elif not self._raw.closed and self._raw._may_commit():
            self.commit()
        else:
            self._raw.close()

    def _dealloc_warn(self, _: object) -> None:
        """A wrapper of the module io calls this when it is dropped, just before its close()."""
        self._ignores_close = True

    def __enter__(self: W) -> W:
        self._raw._is_in_block = True
        return self

    def __exit__(self, raised: type[BaseException] | None, *_: object) -> None:
        if not raised and self._raw._needs_commit:
            self.commit()
        self.abort()


@public
class ObjectWriter(_Committing, io.BufferedWriter):  # type: ignore[misc]
    __doc__ = BaseWriter.__doc__

    closed: Any = property(operator.attrgetter("_shown.closed"))  # In C, since a wrapper asks before each write.

    def __init__(self, raw: RawWriter) -> None:
        self._raw = raw
        self._shown: Any = raw
        io.BufferedWriter.__init__(self, raw, _BUFFER_BYTES)

    def writable(self) -> bool:
        """Each new wrapper calls this."""
        self._shown = self._raw
        return io.BufferedWriter.writable(self)

    def _dealloc_warn(self, wrapper: object) -> None:
        self._drops_buffer = getattr(wrapper, "buffer", None) is not self
        super()._dealloc_warn(wrapper)

    def close(self) -> None:
        """Commit. But abort while an exception is being handled that was raised after open()."""
        if self._ignores_close and self._drops_buffer:
            # That buffer is now unusable. Unless the file seems closed, a wrapper around it would close it again.
            self._shown = types.SimpleNamespace(closed=True)
        super().close()


class TextWriter(_Committing, io.TextIOWrapper):  # type: ignore[misc]
    """An ObjectWriter for text."""

    def __init__(self, writer: ObjectWriter, **text: Any) -> None:
        self._raw = writer._raw
        io.TextIOWrapper.__init__(self, writer, **text)


def open_file(client: Any, stream: Stream, mode: str, text: dict[str, Any]) -> Any:
    if "b" in mode and text:
        raise InvalidArgument(f"mode {mode!r} has no option {min(text)}=; encoding=, errors= and newline= are for text")
    text = {**text, "encoding": text.get("encoding") or "utf-8"}
    if mode[0] == "r":
        reader = ObjectReader(RawReader(client, stream))
        return reader if "b" in mode else TextReader(reader, **text)
    writer = ObjectWriter(RawWriter(client, stream))
    try:
        return writer if "b" in mode else TextWriter(writer, **text)
    except BaseException:
        writer.abort()
        raise


def _awaitable(make: Callable[Concatenate[Any, P], Steps[T]]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    async def run(self: _AsyncFile, /, *args: Any, **kwargs: Any) -> Any:
        return await self._run(make(self, *args, **kwargs))

    return like(make, run)  # type: ignore


class _AsyncFile(BaseFile):
    async def __aenter__(self: F) -> F:
        await self._run(self._open())
        return self

    def __await__(self: F) -> Generator[Any, None, F]:
        return (yield from self.__aenter__().__await__())

    def tell(self) -> int:
        """The position, in bytes."""
        return self._position

    async def _run(self, steps: Steps[T]) -> T:
        if self._stream and self._stream.is_open:
            raise RuntimeError("another task waits for this file: open one for each task")
        try:
            while isinstance(step := self._client._use(functools.partial(advance, steps)), Stream):
                await self._client._run(step)
            return step  # type: ignore[no-any-return]
        except BaseException:
            self._fail()
            raise


@public
class AsyncObjectReader(BaseReader, _AsyncFile):
    read = _awaitable(BaseReader._read)
    readinto = _awaitable(BaseReader._readinto)
    readline = _awaitable(BaseReader._readline)
    seek = _awaitable(BaseReader._seek)

    async def close(self) -> None:
        """Close the file."""
        self._release()

    async def __aexit__(self, *_: object) -> None:
        self._release()

    def __aiter__(self) -> AsyncObjectReader:
        return self

    async def __anext__(self) -> bytes:
        if line := await self.readline():
            return line
        raise StopAsyncIteration


@public
class AsyncObjectWriter(_Closing, _AsyncFile):
    __doc__ = BaseWriter.__doc__
    write = _awaitable(BaseWriter._write)

    async def commit(self, *, metadata: Note = None, label: Note = None) -> ObjectInfo:
        """Make the object visible, and close the file. `metadata` and `label` replace those of open()."""
        info = await self._run(self._commit(metadata=metadata, label=label))
        self._release()
        return info

    async def abort(self) -> None:
        """Close the file without a commit."""
        self._abort()

    async def close(self) -> None:
        """Commit. But abort while an exception is being handled that was raised after open()."""
        if self._may_commit():
            await self.commit()

    async def __aexit__(self, raised: type[BaseException] | None, *_: object) -> None:
        if not raised and self._needs_commit:
            await self.commit()
        self._abort()
