"""The blocking client."""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import threading
from collections.abc import Callable, Iterable, Iterator
from types import TracebackType
from typing import Any, Generic, NamedTuple, TypeVar

from . import _library as c
from ._backup import File, Progress, Report, export_call, import_call
from ._calls import Call, Data
from ._coordination import Coordination
from ._errors import Error, InvalidArgument, NotFound
from ._waiting import Background, Undo

T = TypeVar("T")


def outcome_of(op: int, result: c.CResult) -> Any:
    """Return or raise what an operation has ended with."""
    if result.error:
        raise c.error_of(result.error, result.detail, result.tag)
    tag = c.tag_of(result.tag)
    if op == c.GET:
        return c.Value(c.take_bytes(result), tag)
    return c.Size(result.value_bytes, tag) if op == c.STAT else tag


class KeyFiles(NamedTuple):
    """The paths of a client's own key and of its value keys; None: from the settings file or the environment."""

    secret: str | os.PathLike[str] | None
    values: str | os.PathLike[str] | None

    def absolute(self) -> KeyFiles:
        return KeyFiles(*(path and pathlib.Path(path).absolute() for path in self))


class Handle:
    """A handle of the C library, and the requests made on it."""

    def __init__(
        self, seeds: str | Iterable[str] | None, key_files: KeyFiles, timeout: float | None, inflight_max: int
    ) -> None:
        self.at: ctypes.c_void_p | None = None
        where = os.environ.get("AREG_SEEDS", "") if seeds is None else seeds
        where = where if isinstance(where, str) else ",".join(where)
        detail = ctypes.create_string_buffer(512)
        options = c.COptions(c.milliseconds(timeout), inflight_max, ctypes.addressof(detail), len(detail))
        handle = ctypes.c_void_p()
        paths = [None if path is None else os.fsencode(path) for path in key_files]
        if paths == [None, None]:  # also works with a library that knows no keys
            error = c.lib.areg_open(ctypes.byref(handle), os.fsencode(where), ctypes.byref(options))
        elif any(b"\0" in path for path in paths if path):
            raise InvalidArgument("the path of a key file contains a zero byte")
        else:
            keys = ctypes.byref(c.CKeys(*paths))
            error = c.lib.areg_open_with_keys(ctypes.byref(handle), os.fsencode(where), ctypes.byref(options), keys)
        if error:
            raise c.error_of(error, detail.value)
        self.at = handle

    def open(self) -> ctypes.c_void_p:
        if self.at is None:
            raise InvalidArgument("the client is closed")
        return self.at

    def close(self) -> None:
        handle, self.at = self.at, None
        if handle is not None:
            c.lib.areg_close(handle)

    def submit(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> int:
        """Returns the operation's id."""
        handle = self.open()
        name, content = c.key_bytes(key), c.data_bytes(data)
        request = c.CRequest(op, name, len(name), content, len(content), None, None, c.milliseconds(timeout), c.KEEP)
        if base is not None:
            request.base = ctypes.pointer(c.CTag(base.z, base.writer))
        operation = ctypes.c_uint64()
        error = c.lib.areg_submit(handle, ctypes.byref(request), 1, ctypes.byref(operation))
        if error:
            raise c.error_of(error, c.lib.areg_detail(handle))
        return operation.value

    def list_keys(self, prefix: str | bytes, timeout: float | None) -> list[c.Key]:
        def read(key: Any, key_bytes: int, tag: c.CTag, _: object) -> c.Key:
            return c.Key(ctypes.string_at(key, key_bytes), c.tag_of(tag))

        name = c.key_bytes(prefix)
        return self._collect(c.lib.areg_list, (name, len(name)), timeout, c.KEY_FN, read)

    def ping(self, timeout: float | None) -> list[c.Host]:
        def read(at: Any, _: object) -> c.Host:
            host = at.contents
            texts = [text.decode(errors="replace") for text in (host.id, host.address, host.status)]
            return c.Host(texts[0], texts[1], host.is_up, host.round_trip_us, texts[2])

        return self._collect(c.lib.areg_ping, (), timeout, c.HOST_FN, read)

    def _collect(
        self, function: Any, arguments: Iterable[object], timeout: float | None, callback: Any, read: Callable[..., T]
    ) -> list[T]:
        """Call a function of the library that reports items to a callback of this type."""
        items: list[T] = []
        raised: list[BaseException] = []  # Ctrl-C, which ctypes would swallow

        def note(*item: object) -> bool:
            try:
                items.append(read(*item))
                return True
            except BaseException as error:
                raised.append(error)
                return False

        handle, options = self.open(), c.COpOptions(c.milliseconds(timeout), None)
        error = function(handle, *arguments, ctypes.byref(options), callback(note), None)
        if raised:
            raise raised[0]
        if error:
            raise c.error_of(error, c.lib.areg_detail(handle))
        return items


class Pending(Generic[T]):
    """An operation that was begun; result() waits for it."""

    def __init__(self, client: Client, op: int, operation: int) -> None:
        self._client = client
        self._op = op
        self._operation = operation
        self._value: T | None = None
        self._error: Error | None = None
        self._has_ended = False

    def _end(self, result: c.CResult) -> None:
        self._has_ended = True
        try:
            self._value = outcome_of(self._op, result)
        except Error as error:
            self._error = error.with_traceback(None)  # which would refer to this object

    def done(self) -> bool:
        """Whether the operation has ended; does not block."""
        if not self._has_ended:
            self._client._turn(c.NO_WAIT)
        return self._has_ended

    def cancel(self) -> None:
        """Cancel: result() then raises Canceled, or MaybeApplied for a write that may have reached a host."""
        self._client._cancel(self._operation)

    def result(self) -> T:
        """Wait for the operation, then return or raise like the blocking call."""
        while not self._has_ended:
            self._client._turn(c.SIGNAL_WAIT_MS)
        if self._error:
            raise self._error
        return self._value  # type: ignore[return-value]


class Client(Coordination):
    """
    Reads and writes registers, and waits for each operation. Use one client per thread; all clients share
    the process's connections.

    seeds         addresses of some hosts, "tcp://h1:7600,tcp://h2:7600" or a list of them; or the path of a settings
                  file; without it, $AREG_SEEDS
    secret        the path of this client's key file, for a secured cluster; without it, from the settings file or
                  $AREG_SECURITY_SECRET
    values        the path of a file of value keys, with which values are encrypted; without it, from the settings file
                  or $AREG_SECURITY_VALUES
    timeout       deadline in seconds, for operations without their own (default: 5)
    inflight_max  limit of concurrent operations (begin_read() and so on)
    """

    def __init__(
        self,
        seeds: str | Iterable[str] | None = None,
        *,
        secret: str | os.PathLike[str] | None = None,
        values: str | os.PathLike[str] | None = None,
        timeout: float | None = None,
        inflight_max: int = 1024,
    ) -> None:
        self._timeout = timeout
        self._lock = threading.Lock()
        self._pending: dict[int, Pending[Any]] = {}
        self._result = c.CResult()
        self._handle = Handle(seeds, KeyFiles(secret, values), timeout, inflight_max)

    def close(self) -> None:
        """Cancel the operations in progress, and release the connections."""
        with self._alone():
            if self._handle.at is None:
                return
            for operation in self._pending:
                c.lib.areg_cancel(self._handle.at, operation)
            while self._pending and self._take(c.FOREVER):
                continue
            self._handle.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.close()

    def __del__(self) -> None:
        if hasattr(self, "_handle"):
            self._handle.close()

    # Like a dictionary.

    def __getitem__(self, key: str | bytes) -> bytes:
        return self.read(key).data

    def __setitem__(self, key: str | bytes, data: bytes | bytearray | memoryview) -> None:
        self.put(key, data)

    def __delitem__(self, key: str | bytes) -> None:
        self.delete(key)

    def __contains__(self, key: str | bytes) -> bool:
        try:
            self.stat(key)
        except NotFound:
            return False
        return True

    def get(self, key: str | bytes, default: T | None = None) -> bytes | T | None:
        """The register's value, or `default` if it holds none."""
        try:
            return self.read(key).data
        except NotFound:
            return default

    # Operations.

    def read(self, key: str | bytes, *, timeout: float | None = None) -> c.Value:
        """The value and its tag."""
        return self._wait(self.begin_read(key, timeout=timeout))

    def put(self, key: str | bytes, data: Data, *, base: c.Tag | None = None, timeout: float | None = None) -> c.Tag:
        """Write. With a base, raise Stale if the register has another tag: a compare-and-set in decided pools only."""
        return self._wait(self.begin_put(key, data, base=base, timeout=timeout))

    def delete(self, key: str | bytes, *, base: c.Tag | None = None, timeout: float | None = None) -> c.Tag:
        """Delete the register's value."""
        return self._wait(self.begin_delete(key, base=base, timeout=timeout))

    def stat(self, key: str | bytes, *, timeout: float | None = None) -> c.Size:
        """The value's size and tag, without transferring the value."""
        return self._wait(self.begin_stat(key, timeout=timeout))

    def list_keys(self, prefix: str | bytes = b"", *, timeout: float | None = None) -> list[c.Key]:
        """The keys that begin with a prefix, in order."""
        with self._alone():
            return self._handle.list_keys(prefix, timeout)

    def __iter__(self) -> Iterator[bytes]:
        return (key.key for key in self.list_keys())

    def ping(self, *, timeout: float | None = None) -> list[c.Host]:
        """The status of every host."""
        with self._alone():
            return self._handle.ping(timeout)

    def export_to(
        self,
        file: File,
        prefix: str | bytes = b"",
        *,
        since: str | os.PathLike[str] | None = None,
        pool: str | None = None,
        progress: Progress = None,
        timeout: float | None = None,
    ) -> Report:
        """
        Write the registers that begin with a prefix to a file: a path, or a descriptor. Raises Incomplete if some are
        unreadable; the file then has all others.

        since     an earlier export: write only what differs from it
        pool      write only the pool of this name, so that the others may be down; not with `since`
        progress  called about ten times a second; an exception in it ends the call. It may run on another thread;
                  with asyncio, it is a callback of the event loop
        timeout   for each operation
        """
        return self._run(export_call(file, prefix, since, pool, progress, timeout))

    def import_from(
        self,
        file: File,
        *,
        keep_existing: bool = False,
        force: bool = False,
        progress: Progress = None,
        timeout: float | None = None,
    ) -> Report:
        """
        Write the registers of an export to the cluster. Raises Stale if the file is out of order, and Incomplete if it
        is damaged, if keys were skipped, or if the import has stopped. Repeat the call to continue.

        keep_existing  write only registers that have no value, or a lost one
        force          ignore earlier imports: allow any order, and begin at the file's beginning
        """
        return self._run(import_call(file, keep_existing, force, progress, timeout))

    # Many at once: begin them all, then ask for their results.

    def begin_read(self, key: str | bytes, *, timeout: float | None = None) -> Pending[c.Value]:
        return self._begin(c.GET, key, b"", None, timeout)

    def begin_put(
        self, key: str | bytes, data: Data, *, base: c.Tag | None = None, timeout: float | None = None
    ) -> Pending[c.Tag]:
        return self._begin(c.PUT, key, data, base, timeout)

    def begin_delete(
        self, key: str | bytes, *, base: c.Tag | None = None, timeout: float | None = None
    ) -> Pending[c.Tag]:
        return self._begin(c.DEL, key, b"", base, timeout)

    def begin_stat(self, key: str | bytes, *, timeout: float | None = None) -> Pending[c.Size]:
        return self._begin(c.STAT, key, b"", None, timeout)

    # Internals.

    def _alone(self) -> _Alone:
        return _Alone(self._lock)

    def _do(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Any:
        return self._wait(self._begin(op, key, data, base, timeout))

    def _begin(self, op: int, key: str | bytes, data: Data, base: c.Tag | None, timeout: float | None) -> Pending[Any]:
        with self._alone():
            operation = self._handle.submit(op, key, data, base, timeout)
            pending = self._pending[operation] = Pending(self, op, operation)
            return pending

    def _run(self, call: Call[T], undo: Undo | None = None) -> T:
        with self._alone():
            handle = self._handle.open()
            if threading.current_thread() is not threading.main_thread():
                return call(handle)
            # Python handles signals in the main thread, and only while that thread is outside the library.
            background = Background(handle, call)
            try:
                background.start()
                return background.wait()
            except BaseException:
                while not background.future.done():
                    with contextlib.suppress(BaseException):  # a second Ctrl-C, while the handle is still in use
                        background.interrupt()
                        background.wait()
                if undo and (obtained := background.result_or_none()):
                    with contextlib.suppress(Error):
                        undo(obtained)(handle)
                raise

    def _wait(self, pending: Pending[T]) -> T:
        try:
            return pending.result()
        except BaseException:
            if not pending._has_ended:  # Ctrl-C
                pending.cancel()
            raise

    def _turn(self, wait_ms: int) -> None:
        """Wait up to `wait_ms` for one operation to end, then collect all others that have ended."""
        with self._alone():
            while self._take(wait_ms):
                wait_ms = c.NO_WAIT

    def _take(self, wait_ms: int) -> bool:
        """Collect one outcome, without losing it if Ctrl-C arrives meanwhile."""
        result = self._result
        result.id = 0
        try:
            c.lib.areg_next(self._handle.open(), wait_ms, ctypes.byref(result))
        finally:
            if result.id:
                self._pending.pop(result.id)._end(result)
        return result.id != 0

    def _cancel(self, operation: int) -> None:
        with self._alone():
            if operation in self._pending:
                c.lib.areg_cancel(self._handle.open(), operation)


class _Alone:
    """Raises if two threads use a client at once. The C library does not check this, and could crash."""

    def __init__(self, lock: threading.Lock) -> None:
        self._lock = lock

    def __enter__(self) -> None:
        if not self._lock.acquire(blocking=False):
            raise RuntimeError("another thread uses this client: make one for each thread")

    def __exit__(self, *_: object) -> None:
        self._lock.release()
