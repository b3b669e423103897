"""Objects and uploads, apart from waiting. A function or method that returns a call documents the public one."""

from __future__ import annotations

import ctypes
import functools
import io
import operator
import re
import sys
import warnings
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any, NamedTuple, TypeVar, Union

from . import _library as c
from ._calls import Batches, Call, Finalizer, check
from ._errors import Canceled, InvalidArgument
from ._library import Data, Kind, lib
from ._registers import nothing

T = TypeVar("T")
Note = Union[str, Data, None]  # metadata or a label; text is stored as UTF-8
Steps = Generator["Stream", None, T]  # A method of a file yields its stream whenever that must be waited for.

_MEMORY = ctypes.c_char * (2**31 - 1)  # A type for each length would be slow.
_NEWLINE = re.compile(b"\n")


class Part(NamedTuple):
    """One finished attempt to upload a part. The parts of an object have no time and no label."""

    number: int
    attempt: int
    size: int
    time: float
    label: bytes


class ObjectInfo(NamedTuple):
    """
    An object or an upload. `time` is in seconds since 1970. Listings have no metadata and no parts.
    An entry with `is_prefix` stands for all names that begin with `name`; its other fields are empty.
    """

    name: bytes
    id: str
    size: int
    time: float
    label: bytes
    metadata: bytes
    parts: tuple[Part, ...]
    is_prefix: bool


Base = Union[str, ObjectInfo, None]  # an id; or an info, which also requires its time, metadata and label


def _part_of(it: c.CPart) -> Part:
    return Part(it.number, it.attempt, it.bytes, it.time_ms / 1000, bytes(it.label)[: it.label_bytes])


def _entry_of(it: c.CObjectInfo) -> ObjectInfo:
    name, id_text = it.name[: it.name_bytes], "" if it.is_prefix else bytes(it.id).hex()
    label, metadata = bytes(it.label)[: it.label_bytes], it.metadata[: it.metadata_bytes]
    parts = tuple(map(_part_of, it.parts[: it.part_count]))
    return ObjectInfo(name, id_text, it.bytes, it.time_ms / 1000, label, metadata, parts, it.is_prefix)


def _info_of(state: c.CCall) -> ObjectInfo:
    return _entry_of(state.object.contents)


def _id_bytes(id_text: str) -> bytes:
    if not isinstance(id_text, str) or not re.fullmatch("[0-9a-fA-F]{32}", id_text):
        raise InvalidArgument(f"an id is text of 32 hexadecimal digits, such as info.id, not {id_text!r}")
    return bytes.fromhex(id_text)


def _number(number: int) -> int:
    return c.integer("a part's number", number, 1, 10_000)


def _set_bytes(struct: ctypes.Structure, **fields: Note) -> None:
    for field, value in fields.items():
        if not isinstance(value, (str, bytes, bytearray, memoryview, type(None))):
            raise TypeError(f"{field} is bytes or text, not {type(value).__name__}")
        if value is not None:
            content = value.encode() if isinstance(value, str) else bytes(value)
            setattr(struct, field, content)
            setattr(struct, f"{field}_bytes", len(content))


def _state_of(info: ObjectInfo) -> c.CObjectInfo:
    state = c.CObjectInfo(id=tuple(_id_bytes(info.id)), time_ms=round(info.time * 1000))
    state.metadata, state.metadata_bytes = ctypes.create_string_buffer(info.metadata), len(info.metadata)
    state.label_bytes = c.integer("a label's size", len(info.label), 0, len(state.label))
    state.label = tuple(info.label)
    return state


def _options(
    flags: int = 0, metadata: Note = None, label: Note = None, base: Base = None, size: int | None = None
) -> Any:
    if base is not None and flags & c.IF_ABSENT:
        raise InvalidArgument("base= needs an object, so it cannot be combined with mode x or if_absent=")
    options = c.CObjectOptions(ctypes.sizeof(c.CObjectOptions), flags)
    if isinstance(base, ObjectInfo):
        options.unchanged = ctypes.pointer(_state_of(base))
    elif base is not None:
        options.base = _id_bytes(base)
    _set_bytes(options, metadata=metadata, label=label)
    if size is not None:
        options.flags, options.size_bytes = flags | c.HAS_SIZE, c.integer("size", size)
    return ctypes.pointer(options)


def _memory(address: Any, size: int) -> memoryview:
    return memoryview(ctypes.cast(address, ctypes.POINTER(_MEMORY)).contents).cast("B")[:size]


class Stream(Call[None]):
    """The one call of an open object. Its file resumes and cancels it, so running it only waits for the next pause."""

    def proceed(self, handle: ctypes.c_void_p) -> None:
        if not self.at:
            super().proceed(handle)
        self.is_open = True

    def finish(self) -> None:
        self.is_open = False

    def is_interrupted(self) -> bool:
        return False


def stream_of(
    name: str | bytes, mode: str, metadata: Note, label: Note, size: int | None, base: Base, timeout: float | None
) -> Stream:
    """
    Open an object as a file: "rb" reads one state, "wb" writes, and "xb" writes only if there is no object. Client also
    has the text modes "r", "w" and "x", with `encoding` (default: UTF-8), `errors` and `newline`.

    A writer's `with` block, close() or commit() makes the object visible; `size` refuses any other length. The commit,
    or opening a reader, raises Stale unless the object has the id `base`. If `base` is the info of a reader or of
    stat_object(), a commit also requires its time, metadata and label. `timeout` is for each step.
    """
    if not re.fullmatch("[rwx][bt]?", mode):
        raise InvalidArgument(f"the mode is r, w or x, with b for bytes, not {mode!r}; an object is written as a whole")
    if mode[0] == "r" and (metadata, label, size) != (None, None, None):
        raise InvalidArgument("metadata=, label= and size= are for writing; a reader finds them in the file's info")
    options = _options(c.IF_ABSENT if mode[0] == "x" else 0, metadata, label, base, size)
    return Stream(Kind.OBJECT_READ if mode[0] == "r" else Kind.OBJECT_WRITE, name, timeout, nothing, object=options)


def advance(steps: Steps[T], _: object) -> Stream | T:
    """Call it through the client's _use(), since the steps use the handle, and memory that the stream has lent."""
    try:
        return next(steps)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]


class BaseFile:
    _position = 0

    def __init__(self, client: Any, stream: Stream) -> None:
        self._client = client
        self._stream: Stream | None = stream
        self._dropper: Finalizer | None = Finalizer(functools.partial(client._dropped.append, stream))
        client._lasting.add(stream)

    def _release(self) -> None:
        """Cancel the stream, which aborts an upload. The garbage collector has any thread, so it only drops it."""
        was_open, self._stream, self._dropper = bool(self._stream), None, None
        if was_open and self._client._handle.at and sys.exc_info()[0] is not GeneratorExit:
            self._client._cancel_files()

    def _fail(self) -> None:
        """An exception has ended a method."""
        self._release()

    def _refusal(self) -> Exception:
        return ValueError("the file is closed")

    def _pause(self, resume: Callable[..., int] | None = None, *arguments: object) -> Steps[c.CCall]:
        stream, handle = self._stream, self._client._handle.at
        if not stream:
            raise self._refusal()
        if not handle:
            raise InvalidArgument("the client is closed")
        while not stream.at or stream.is_running():  # It is new, or a read was interrupted.
            yield stream
        state: c.CCall = stream.at.contents
        if resume and state.state == c.PAUSED:
            check(resume(handle, stream.at, *arguments), handle, is_complete=True)
            while stream.is_running():
                yield stream
        if state.error:
            raise stream.error_of(state)
        return state

    def _open(self) -> Steps[None]:
        yield from self._pause()


class BaseReader(BaseFile):
    """One state of an object, open for reading. `info` describes it."""

    info: ObjectInfo

    def _open(self) -> Steps[None]:
        self.info = _info_of((yield from self._pause()))

    def _fail(self) -> None:
        if not hasattr(self, "info"):
            self._release()
        elif self._stream:
            self._stream.abandon()

    def _show(self, offset: int, wanted_bytes: int) -> Steps[memoryview]:
        """Some bytes from this offset on, which are lent until the next pause. The library fetches the wanted ones."""
        state = yield from self._pause(lib.areg_call_read, offset, min(wanted_bytes, 2**63))
        return _memory(state.data, state.size)

    def _copy(self, size: int, take: Callable[[memoryview], object], *, is_line: bool = False) -> Steps[int]:
        """The position moves last, so a read that has failed can be repeated."""
        position, end = self._position, self._position + (size if size >= 0 else 2**63)
        while position < end and (shown := (yield from self._show(position, 1 if is_line else end - position))):
            found = _NEWLINE.search(shown) if is_line else None
            end = min(end, position + found.end()) if found else end
            count = min(len(shown), end - position)
            take(shown[:count])
            if is_line:  # The library reads ahead only if it sees no gaps.
                yield from self._show(position, count)
            position += count
        count, self._position = position - self._position, position
        return count

    def _read(self, size: int | None = -1) -> Steps[bytes]:
        """Read `size` bytes, or fewer at the end; without a size, all that is left."""
        data = io.BytesIO()  # Its getvalue() makes no copy.
        yield from self._copy(-1 if size is None else operator.index(size), data.write)
        return data.getvalue()

    def _readline(self, size: int | None = -1) -> Steps[bytes]:
        """Read a line with its newline, but at most `size` bytes."""
        data = io.BytesIO()
        yield from self._copy(-1 if size is None else operator.index(size), data.write, is_line=True)
        return data.getvalue()

    def _readinto(self, buffer: Any) -> Steps[int]:
        """Fill a buffer, and return the number of bytes. It is smaller only at the end."""
        room = memoryview(buffer).cast("B")

        def take(data: memoryview) -> None:
            nonlocal room
            room[: len(data)], room = data, room[len(data) :]

        return self._copy(len(room), take)

    def _refill(self, buffer: Any) -> Steps[int]:
        """Like _readinto(), but it fetches no second piece, since the application may want only one byte."""
        shown = yield from self._show(self._position, 1)
        return (yield from self._readinto(memoryview(buffer).cast("B")[: len(shown)]))

    def _seek(self, offset: int, whence: int = io.SEEK_SET) -> Steps[int]:
        """Move the position, and return it. This fetches nothing."""
        if whence not in (io.SEEK_SET, io.SEEK_CUR, io.SEEK_END):
            raise InvalidArgument(f"whence is 0, 1 or 2, not {whence!r}")
        if not self._stream or not hasattr(self, "info"):
            yield from self._open()
        position = operator.index(offset) + (0, self._position, self.info.size)[whence]
        if not 0 <= position < 2**63:  # zipfile expects an OSError.
            raise io.UnsupportedOperation(f"a file has no position {position}")
        self._position = position
        return position


class BaseWriter(BaseFile):
    """
    An object or a part, open for writing. A `with` block commits at its end, unless it has called commit() or abort().
    If the block or a write raises, nothing is committed. A file that is dropped commits nothing either, and warns.
    `info` is None before the commit.
    """

    info: ObjectInfo | None = None
    _needs_commit = True
    _warner: Finalizer | None = None

    def _open(self) -> Steps[None]:
        yield from self._pause()
        self._warn_if_dropped()

    def _warn_if_dropped(self) -> None:
        if self._stream and not self._warner:
            name = self._stream.request.key.decode(errors="backslashreplace")
            message = (f"the writer of {name!r} was dropped without a commit, so nothing was stored; "
                       "use it in a with block, or call its close()")  # fmt: skip
            self._warner = Finalizer(functools.partial(warnings.warn, message, RuntimeWarning))

    def _release(self) -> None:
        if self._warner:
            self._warner.free = int
        super()._release()

    def _refusal(self) -> Exception:
        if self._needs_commit:
            return Canceled("an earlier exception has aborted the upload, so nothing was changed: write it again")
        return super()._refusal()

    def _write(self, data: Data) -> Steps[int]:
        """Append all of these bytes, and return their number."""
        rest = memoryview(data).cast("B")
        size, state = len(rest), (yield from self._pause())
        self._warn_if_dropped()  # A file of asyncio opens itself at its first write.
        while rest:
            count = min(len(rest), state.room_bytes)
            _memory(state.room, count)[:] = rest[:count]
            yield from self._pause(lib.areg_call_write, state.room, count)
            rest = rest[count:]
        self._position += size
        return size

    def _commit(self, *, metadata: Note = None, label: Note = None) -> Steps[ObjectInfo]:
        if not self._stream:
            raise self._refusal()
        self._needs_commit = False
        self.info = _info_of((yield from self._pause(lib.areg_call_commit, _options(0, metadata, label))))
        return self.info

    def _abort(self) -> None:
        self._needs_commit = False
        self._release()


class BaseUpload:
    """An upload in parts. Any process can continue it with client.upload(name, id)."""

    def __init__(self, client: Any, name: str | bytes, id: str, timeout: float | None) -> None:
        self._client, self._run, self._timeout = client, client._run, timeout
        self.name, self.id = c.key_bytes(name), _id_bytes(id).hex()

    def _limit(self, timeout: float | None) -> float | None:
        return self._timeout if timeout is None else timeout

    def _call(self, kind: Kind, timeout: float | None, result: Callable[[c.CCall], T], **fields: Any) -> Call[T]:
        return Call(kind, self.name, self._limit(timeout), result, upload=_id_bytes(self.id), **fields)

    def _open_part(self, number: int, label: Note, size: int | None, timeout: float | None) -> Stream:
        """A file for one more attempt at the part with this number, from 1 to 10,000. Parts may have any size."""
        fields = {"upload": _id_bytes(self.id), "position": _number(number), "object": _options(label=label, size=size)}
        return Stream(Kind.UPLOAD_PART, self.name, self._limit(timeout), nothing, **fields)

    def _stat(self, *, timeout: float | None = None) -> Call[ObjectInfo]:
        """The upload, with all finished attempts as `parts`: by number, and then by time."""
        return self._call(Kind.UPLOAD_PARTS, timeout, _info_of)

    def _complete(
        self,
        parts: Iterable[Part | int] | None = None,
        *,
        metadata: Note = None,
        label: Note = None,
        base: Base = None,
        if_absent: bool = False,
        timeout: float | None = None,
    ) -> Call[ObjectInfo]:
        """
        Commit these parts, in ascending order, or else all. A number stands for the part's latest attempt.
        The upload's metadata passes to the object, but its label does not. After Stale, the upload stays open.
        """
        pairs = [each[:2] if isinstance(each, (tuple, list)) else (each, 0) for each in parts or ()]
        if parts is not None and not pairs:
            raise InvalidArgument("the list of parts is empty; to commit all parts, give None")
        chosen = [c.CPart(_number(number), 0, c.integer("an attempt", attempt)) for number, attempt in pairs]
        fields = {"parts": (c.CPart * len(chosen))(*chosen), "part_count": len(chosen)}
        fields["object"] = _options(c.IF_ABSENT if if_absent else 0, metadata, label, base)
        return self._call(Kind.UPLOAD_COMPLETE, timeout, _info_of, **fields)

    def _abort(self, *, timeout: float | None = None) -> Call[None]:
        """End the upload. Hosts then delete its parts."""
        return self._call(Kind.UPLOAD_ABORT, timeout, nothing)


def create_upload(name: str | bytes, metadata: Note, label: Note, timeout: float | None) -> Call[ObjectInfo]:
    return Call(Kind.UPLOAD_BEGIN, name, timeout, _info_of, object=_options(0, metadata, label))


def stat_object(self: Any, name: str | bytes, *, timeout: float | None = None) -> Call[ObjectInfo]:
    """An object's id, size, time, label and metadata. Raises NotFound if there is no such object."""

    def take(state: c.CCall) -> ObjectInfo:
        def read(handle: ctypes.c_void_p) -> ObjectInfo:
            if not handle:  # Another thread has closed the client, which frees the result.
                raise InvalidArgument("the client is closed")
            info = _info_of(state)
            lib.areg_call_cancel(handle, state)
            return info

        return self._use(read)  # type: ignore[no-any-return]

    return Call(Kind.OBJECT_READ, name, timeout, take)


def delete_object(
    self: object, name: str | bytes, *, base: Base = None, timeout: float | None = None
) -> Call[None]:
    """Delete an object. Raises NotFound if there is none, and Stale if it does not match `base`, as in open()."""
    return Call(Kind.OBJECT_DELETE, name, timeout, nothing, object=_options(base=base))


def collect(
    self: object,
    name: str | bytes | None = None,
    *,
    now: bool = False,
    abort_uploads: bool = False,
    timeout: float | None = None,
) -> Call[int]:
    """
    Delete the garbage of one name, or of the pool, and return its bytes. Hosts also do this by themselves.
    `now` includes replaced objects that readers may still use, and `abort_uploads` all open uploads.
    """
    if name in ("", b""):
        raise InvalidArgument("the name is empty; to collect the whole pool, give None")
    options = _options((c.NOW if now else 0) | (c.ABORT_UPLOADS if abort_uploads else 0))
    return Call(Kind.OBJECT_COLLECT, name or b"", timeout, lambda state: int(state.freed_bytes), object=options)


class _Listing(Batches[ObjectInfo]):
    def batch(self) -> Iterator[ObjectInfo]:
        return map(_entry_of, self.at.contents.object[: self.at.contents.count])


def list_objects(
    self: object,
    prefix: str | bytes = b"",
    *,
    start: str | bytes = b"",
    after: str | bytes = b"",
    delimiter: str | bytes = b"",
    limit: int | None = None,
    uploads: bool = False,
    timeout: float | None = None,
) -> Batches[ObjectInfo]:
    """
    Iterate over the objects whose names begin with a prefix, in order, from the name `start` on or after the name
    `after`. Names with the delimiter after the prefix are shown as one entry with `is_prefix`.
    With `uploads`, it lists the open uploads in parts instead. `timeout` is for each page.
    """
    if start and after:
        raise InvalidArgument("give either start or after")
    query = c.CObjectQuery(ctypes.sizeof(c.CObjectQuery), c.AFTER if after else 0)
    query.limit = 0 if limit is None else c.integer("limit", limit, 1)
    _set_bytes(query, prefix=prefix, start=after or start, delimiter=delimiter)
    kind = Kind.UPLOAD_LIST if uploads else Kind.OBJECT_LIST
    return _Listing(kind, b"", timeout, nothing, query=ctypes.pointer(query))
