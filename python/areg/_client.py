"""The blocking client."""

from __future__ import annotations

import contextlib
import functools
import gc
import threading
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar, cast, overload

from . import _backup as backup
from . import _files as files
from . import _library as c
from . import _objects as objects
from . import _registers as registers
from . import _transactions as transactions
from . import _watch as watches
from ._calls import GIVE_BACK_MS, SIGNAL_WAIT_MS, Call, Finalizer, Handle, Record, Seeds, Work
from ._calls import Batches, Due, check, clone, like, public
from ._errors import Error, NotFound
from ._files import ObjectReader, ObjectWriter
from ._leases import BaseClient, BaseJob, BaseLease, BaseLock, BaseQueue, Holding, begin_keeping
from ._library import lib
from ._logs import BaseLog, Cursor, Reading
from ._objects import Note
from ._sessions import Hits, Session, hits_of

if TYPE_CHECKING:  # Python 3.9 lacks these.
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")


def _blocking(make: Callable[Concatenate[Any, P], Call[T] | Work[T]]) -> Callable[Concatenate[Any, P], T]:
    return like(make, lambda self, /, *args, **kwargs: self._run(make(self, *args, **kwargs)))  # type: ignore


def _beginning(make: Callable[Concatenate[Any, P], Call[T]]) -> Callable[Concatenate[Any, P], Pending[T]]:
    def begin(self: Client, /, *args: Any, **kwargs: Any) -> Pending[T]:
        return Pending(self, make(self, *args, **kwargs))

    return like(make, begin, "Pending[{}]")  # type: ignore


class _Records(Cursor, Iterator[Record]):
    def __next__(self) -> Record:
        while call := self._needed():
            self._run(call)
            self._done = call
        return self._pop(StopIteration)


def _iterating(make: Callable[Concatenate[Any, P], Reading]) -> Callable[Concatenate[Any, P], Iterator[Record]]:
    def iterate(self: Log, /, *args: Any, **kwargs: Any) -> Iterator[Record]:
        return _Records(self, functools.partial(make, self, *args, **kwargs))

    return like(make, iterate, "Iterator[Record]")  # type: ignore


def _scanning(make: Callable[Concatenate[Any, P], Batches[T]]) -> Callable[Concatenate[Any, P], Iterator[T]]:
    def iterate(self: Client, /, *args: Any, **kwargs: Any) -> Iterator[T]:
        call = make(self, *args, **kwargs)
        while call.has_more():
            self._run(call)
            yield from call.batch()

    return like(make, iterate, "Iterator[{}]")  # type: ignore


class Watch(Iterator[watches.Event]):
    """The events of Client.watch()."""

    def __init__(self, client: Client, call: watches.Watching) -> None:
        self._client = client
        self._call: watches.Watching | None = call

    def __next__(self) -> watches.Event:
        end = time.monotonic() + (self._call.wait_seconds if self._call else 0)
        while (call := self._call) and not call.has_event():  # A signal handler may close the watch.
            self._client._use(call.proceed)
            wait_ms = c.wait_milliseconds(min(max(end - time.monotonic(), 0), SIGNAL_WAIT_MS / 1000))
            if (code := self._client._use(lib.areg_call_wait, call.at, wait_ms)) != c.BUSY:
                check(code, self._client._handle.at)
            elif wait_ms == c.NO_WAIT:
                raise StopIteration
        if not call:
            raise StopIteration
        return call.pop()

    def close(self) -> None:
        """End the watch."""
        if self._call and not gc.is_finalized(self._call):
            self._client._use(lib.areg_call_cancel, self._call.at)
        self._call = None

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _watching(make: Callable[Concatenate[Any, P], watches.Watching]) -> Callable[Concatenate[Any, P], Watch]:
    def watch(self: Client, /, *args: Any, **kwargs: Any) -> Watch:
        return Watch(self, make(self, *args, **kwargs))

    return like(make, watch, "Watch")  # type: ignore


class Pending(Generic[T]):
    """An operation that was begun; result() waits for it."""

    def __init__(self, client: Client, call: Call[T]) -> None:
        self._client, self._call = client, call
        call.request.flags = c.LIMIT
        client._use(call.proceed)

    def done(self) -> bool:
        """Whether the operation has ended; does not block."""
        return not self._call.is_running() or self._client._use(lib.areg_call_wait, self._call.at, c.NO_WAIT) != c.BUSY

    def cancel(self) -> None:
        """Cancel: result() then raises Canceled, or MaybeApplied for a write that may have reached a host."""
        self._client._use(lib.areg_call_cancel, self._call.at)

    def result(self) -> T:
        """Wait for the operation, then return or raise like the blocking call."""
        if self._call.at.contents.state == c.RUNNING:
            self._client._use(self._call.wait)
        return self._call.finish()


class _Keeper(Work[None]):
    def __init__(self, call: Call[None]) -> None:
        self._call = call

    def run(self, handle: Any) -> None:
        lib.areg_call_wait(handle, self._call.at, c.FOREVER)


def _exit(self: Lock | Lease | Job, raised: type[BaseException] | None, *_: object) -> None:
    try:
        was_lost, error = self.lost.is_set(), None
        if method := self._way_out(raised):
            getattr(self, method)()
    except Error as failure:
        error = failure
    except BaseException:
        method = self._way_out(raised)
        self._let_go()
        with contextlib.suppress(Error):
            if method:
                getattr(self, method)(timeout=GIVE_BACK_MS / 1000)
        raise
    self._leave(raised, was_lost, error)


@public
class Lock(BaseLock):
    lost: threading.Event
    acquire = _blocking(BaseLock._acquire)
    renew = _blocking(Holding._renew)
    release = _blocking(BaseLock._release)
    __exit__ = _exit

    def __enter__(self) -> Lock:
        return (self.acquire(), self)[1]  # An exception between two lines would leave the lock held.


@public
class Lease(BaseLease):
    lost: threading.Event
    acquire = _blocking(BaseLock._acquire)
    release = _blocking(BaseLock._release)
    __exit__ = _exit

    def __enter__(self) -> Lease:
        return (self.acquire(), self)[1]


@public
class Job(BaseJob):
    lost: threading.Event
    renew = _blocking(Holding._renew)
    finish = _blocking(BaseJob._finish)
    release = _blocking(BaseJob._release)
    __exit__ = _exit

    def __enter__(self) -> Job:
        return self


@public
class Queue(BaseQueue):
    _Job = Job
    push = _blocking(BaseQueue._push)
    counts = _blocking(BaseQueue._counts)
    jobs = _blocking(BaseQueue._jobs)
    retry = _blocking(BaseQueue._retry)
    drop = _blocking(BaseQueue._drop)
    delete = _blocking(BaseQueue._delete)

    def take(self, *, wait: float = 0, timeout: float | None = None) -> Job | None:
        return self._run(self._take(wait, timeout))  # type: ignore[no-any-return]

    take.__doc__ = BaseQueue._take.__doc__


@public
class Log(BaseLog):
    append = _blocking(BaseLog._append)
    extend = _blocking(BaseLog._extend)
    tail = _blocking(BaseLog._tail)
    trim = _blocking(BaseLog._trim)
    read = _iterating(BaseLog._read)
    follow = _iterating(BaseLog._follow)

    def __iter__(self) -> Iterator[Record]:
        return self.read()

    def __reversed__(self) -> Iterator[Record]:
        return self.read(backward=True)


@public
class Transaction(transactions.BaseTransaction):
    read = _blocking(transactions.BaseTransaction._read)
    get = _blocking(transactions.BaseTransaction._get)
    get_many = _blocking(transactions.BaseTransaction._get_many)
    expect = _blocking(transactions.BaseTransaction._expect)
    commit = _blocking(transactions.BaseTransaction._commit)
    __iter__ = None  # Python would try the keys 0, 1, ...

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, raised: type[BaseException] | None, *_: object) -> None:
        if self._leave(raised):
            self.commit()

    def __getitem__(self, key: str | bytes) -> bytes:
        return self.read(key).data

    def __contains__(self, key: str | bytes) -> bool:
        return self.get(key) is not None

    def _run(self, call: Call[T]) -> T:
        return self._client._run(call)  # type: ignore[no-any-return]


@public
class Upload(objects.BaseUpload):
    stat = _blocking(objects.BaseUpload._stat)
    complete = _blocking(objects.BaseUpload._complete)
    abort = _blocking(objects.BaseUpload._abort)

    def open_part(
        self, number: int, *, label: Note = None, size: int | None = None, timeout: float | None = None
    ) -> ObjectWriter:
        return ObjectWriter(files.RawWriter(self._client, self._open_part(number, label, size, timeout)))

    open_part.__doc__ = objects.BaseUpload._open_part.__doc__


@public
class Client(BaseClient[Lock, Lease, Queue, Log, Transaction]):
    """
    Reads and writes registers, and waits for each operation. Use one client per thread; all clients share
    the process's connections.

    seeds         addresses of some hosts, "tcp://h1:7600,tcp://h2:7600" or a list of them; or the path of a settings
                  file; without it, $AREG_SEEDS
    pool          the name of the pool that holds the keys; without it, from the settings file or $AREG_POOL; "" for the
                  pools of the cluster file
    secret        the path of this client's key file, for a secured cluster; without it, from the settings file or
                  $AREG_SECURITY_SECRET
    values        the path of a file of value keys, with which values are encrypted; without it, from the settings file
                  or $AREG_SECURITY_VALUES
    timeout       deadline in seconds, for operations without their own (default: 5)
    inflight_max  limit of concurrent operations (begin_read() and so on)
    cache         bytes for a cache of values; reads stay atomic (default: none)
    """

    _Lock, _Lease, _Queue, _Log, _Event = Lock, Lease, Queue, Log, threading.Event
    _Transaction = Transaction

    def __init__(
        self,
        seeds: Seeds = None,
        *,
        pool: str | None = None,
        secret: c.Path | None = None,
        values: c.Path | None = None,
        timeout: float | None = None,
        inflight_max: int = 1024,
        cache: int = 0,
    ) -> None:
        self._users: dict[int, int] = {}  # holds the thread that is using the handle
        self._works: set[Work[Any]] = set()
        self._dropped: list[Call[Any]] = []  # streams of files, to be canceled; any thread may add one
        self._lasting: set[Call[Any]] = set()  # The garbage collector must not free them before their cancel.
        cache = c.cache_bytes(cache)
        self._handle = Handle().open(seeds, pool, (secret, values), timeout, inflight_max).with_cache(cache)

    def close(self) -> None:
        """Cancel the operations in progress, stop renewing leases, and release the connections."""
        for work in self._use(lambda _: self._works.copy()):
            work.stop()
        self._use(lambda _: self._handle.close())

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # Like a dictionary.

    def __getitem__(self, key: str | bytes) -> bytes:
        return self.read(key).data

    def __setitem__(self, key: str | bytes, data: c.Data) -> None:
        self.put(key, data)

    def __delitem__(self, key: str | bytes) -> None:
        self.delete(key)

    def __contains__(self, key: str | bytes) -> bool:
        try:
            self.stat(key)
        except NotFound:
            return False
        return True

    def __iter__(self) -> Iterator[bytes]:
        return iter([key.key for key in self.list_keys()])

    @overload
    def get(self, key: str | bytes, *, timeout: float | None = None) -> bytes | None: ...
    @overload
    def get(self, key: str | bytes, default: T, *, timeout: float | None = None) -> bytes | T: ...

    def get(self, key: str | bytes, default: object = None, *, timeout: float | None = None) -> object:
        """The register's value, or `default` if it holds none."""
        try:
            return self.read(key, timeout=timeout).data
        except NotFound:
            return default

    read = _blocking(registers.read)
    put = _blocking(registers.put)
    delete = _blocking(registers.delete)
    stat = _blocking(registers.stat)
    ttl = _blocking(registers.ttl)
    list_keys = _blocking(registers.list_keys)
    scan = _scanning(registers.scan)
    watch = _watching(watches.watch)
    wait_change = _blocking(watches.wait_change)
    ping = _blocking(backup.ping)
    export_to = _blocking(backup.export_to)
    import_from = _blocking(backup.import_from)

    # Many at once: begin them all, then ask for their results.

    begin_read = _beginning(registers.read)
    begin_put = _beginning(registers.put)
    begin_delete = _beginning(registers.delete)
    begin_stat = _beginning(registers.stat)

    # These, and locks, queues and logs, need a transactional pool. In a plain one, they raise InvalidArgument.

    create = _blocking(registers.create)
    renew = _blocking(registers.renew)
    update = _blocking(registers.update)
    increment = _blocking(registers.increment)
    fenced_get = _blocking(registers.fenced_get)
    fenced_put = _blocking(registers.fenced_put)
    transact = _blocking(transactions.transact)
    get_many = _blocking(transactions.get_many)

    # These need an object pool, which refuses all of the above.

    @overload
    def open(self, name: str | bytes, mode: Literal["rb"] = "rb", **options: Any) -> ObjectReader: ...
    @overload
    def open(self, name: str | bytes, mode: Literal["wb", "xb"], **options: Any) -> ObjectWriter: ...
    @overload
    def open(self, name: str | bytes, mode: Literal["r", "rt"], **options: Any) -> files.TextReader: ...
    @overload
    def open(self, name: str | bytes, mode: Literal["w", "wt", "x", "xt"], **options: Any) -> files.TextWriter: ...

    def open(
        self,
        name: str | bytes,
        mode: str = "rb",
        *,
        metadata: Note = None,
        label: Note = None,
        size: int | None = None,
        base: objects.Base = None,
        timeout: float | None = None,
        **text: str | None,
    ) -> Any:
        stream = objects.stream_of(name, mode, metadata, label, size, base, timeout)
        return files.open_file(self, stream, mode, text)

    open.__doc__ = objects.stream_of.__doc__
    stat_object = _blocking(objects.stat_object)
    list_objects = _scanning(objects.list_objects)
    delete_object = _blocking(objects.delete_object)
    collect = _blocking(objects.collect)

    def create_upload(
        self, name: str | bytes, *, metadata: Note = None, label: Note = None, timeout: float | None = None
    ) -> Upload:
        """Begin an upload in parts. It expires after 7 days. `timeout` is also the default of its calls."""
        info = self._run(objects.create_upload(name, metadata, label, timeout))
        return self.upload(name, info.id, timeout=timeout)

    def upload(self, name: str | bytes, id: str, *, timeout: float | None = None) -> Upload:
        """The upload in parts with this name and id, which any process may have begun."""
        return Upload(self, name, id, timeout)

    def session(self, token: str | None = None, *, max_age: float = 1) -> Session:
        """
        Begin a session, or continue that of a token. It reads from the cache without a message, but sees its own writes
        and the causes of all that it has read. A value was the newest at most `max_age` seconds ago.
        """
        return Session(self, token, max_age)

    @property
    def hits(self) -> Hits:
        """The reads that the cache has answered since the client was opened."""
        return self._use(hits_of)

    def due(self, seconds: float) -> Due:
        """
        Operations that this thread or task begins in the `with` block should end within `seconds` of its start. Hosts
        write the earliest first; nothing fails because of it. In nested blocks, the earliest deadline counts.
        """
        return Due(self._handle, seconds)

    # Internals.

    def _use(self, function: Callable[..., T], *arguments: object) -> T:
        """Call a function with the handle. Two threads at once would crash the library. A lock could stay locked."""
        thread = threading.get_ident()
        try:
            try:
                if self._users.setdefault(0, thread) != thread:
                    raise RuntimeError("another thread uses this client: make one for each thread")
                return function(self._handle.at, *arguments)
            finally:
                if self._users.get(0) == thread:
                    self._users.clear()
        finally:  # An exception may have hit the first one.
            if self._users.get(0) == thread:
                self._users.clear()

    def _cancel_dropped(self, handle: Any) -> None:
        while self._dropped:
            if (call := self._dropped[0]).at:
                call.cancel(handle)
            self._lasting.discard(call)
            del self._dropped[0]

    def _run(self, call: Call[T] | Work[T]) -> T:
        if self._dropped:
            self._use(self._cancel_dropped)
        if isinstance(call, Work):
            return call.wait(self._use(clone), self._works, lambda: self._use(lib.areg_run, c.NO_WAIT))
        try:
            self._use(call.wait)
            while call.has_question():
                try:
                    call.take_answer(call.ask())
                except Exception as error:
                    if not call.take_error(error):
                        raise
                self._use(call.wait)
            result: T = call.finish()
            return cast(T, self._run(result)) if isinstance(result, Call) else result
        except BaseException:
            if call.is_interrupted():
                call.abandon()
                if call.at:
                    self._use(call.cancel)
            raise

    def _keep(self, call: Call[None], end: float, on_end: Callable[[], None]) -> Finalizer:
        handle = self._use(clone)
        keeper = Finalizer(functools.partial(lib.areg_interrupt, handle.at), handle)
        begin_keeping(call, end, handle.at)
        _Keeper(call).start(handle, self._works, on_end)
        return keeper
