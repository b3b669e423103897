"""The blocking client."""

from __future__ import annotations

import contextlib
import functools
import gc
import itertools
import threading
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Generic, Literal, TypeVar, overload

from . import _backup as backup
from . import _files as files
from . import _library as c
from . import _objects as objects
from . import _registers as registers
from . import _transactions as transactions
from . import _watch as watches
from ._calls import GIVE_BACK_MS, Batches, Call, Due, Finalizer, Hubs, Record, Seeds, Work, clone, like, public
from ._driver import Driver
from ._errors import Error, InvalidArgument, NotFound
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

_VISIT_SECONDS = 1  # how often a call takes another hub than that of its thread
_BOUND_KINDS = c.Kind.TRANSACT, c.Kind.OBJECT_READ  # They use their thread's driver by themselves.


def _blocking(make: Callable[Concatenate[Any, P], Call[T]]) -> Callable[Concatenate[Any, P], T]:
    return like(make, lambda self, /, *args, **kwargs: self._run(make(self, *args, **kwargs)))  # type: ignore


def _working(make: Callable[Concatenate[Any, P], Work[T]]) -> Callable[Concatenate[Any, P], T]:
    return like(make, lambda self, /, *args, **kwargs: self._work(make(self, *args, **kwargs)))  # type: ignore


def _beginning(make: Callable[Concatenate[Any, P], Call[T]]) -> Callable[Concatenate[Any, P], Pending[T]]:
    def begin(self: Client, /, *args: Any, **kwargs: Any) -> Pending[T]:
        self._own.has_begun = True  # Its later writes must follow this one, on the same hub.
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
        call, driver = make(self, *args, **kwargs), self._driver()
        while call.has_more():
            driver._run(call)
            yield from call.batch()

    return like(make, iterate, "Iterator[{}]")  # type: ignore


class Watch(Iterator[watches.Event]):
    """The events of Client.watch()."""

    def __init__(self, client: Client, call: watches.Watching) -> None:
        self._driver = client._driver()
        self._call: watches.Watching | None = call

    def __next__(self) -> watches.Event:
        end = time.monotonic() + (self._call.wait_seconds if self._call else 0)
        while call := self._driver._use(self._waiting_call):
            if not self._driver.wait(call, seconds=end - time.monotonic()):
                raise StopIteration
        if not (call := self._call):  # A signal handler or another thread may close the watch.
            raise StopIteration
        return call.pop()

    def close(self) -> None:
        """End the watch. A loop over it in another thread ends, too."""
        self._driver._use(self._end)

    def _waiting_call(self, handle: Any) -> watches.Watching | None:
        if not (call := self._call) or call.has_event():
            return None
        call.proceed(handle)
        return call

    def _end(self, handle: Any) -> None:
        if self._call and not gc.is_finalized(self._call):
            lib.areg_call_cancel(handle, self._call.at)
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
        self._driver, self._call = client._driver(), call
        call.request.flags = c.LIMIT
        self._driver._use(call.proceed)

    def done(self) -> bool:
        """Whether the operation has ended; does not block."""
        try:
            return self._driver.wait(self._call, seconds=0)
        except InvalidArgument:  # in a forked child, where result() raises at once
            return True

    def cancel(self) -> None:
        """Cancel: result() then raises Canceled, or MaybeApplied for a write that may have reached a host."""
        self._driver._use(lib.areg_call_cancel, self._call.at)

    def result(self) -> T:
        """Wait for the operation, then return or raise like the blocking call."""
        if self._driver._use(self._is_running):
            self._driver.wait(self._call)
        return self._call.finish()

    def _is_running(self, _: object) -> bool:
        return bool(self._call.at.contents.state == c.RUNNING)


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
        return ObjectWriter(files.RawWriter(self._client._first, self._open_part(number, label, size, timeout)))

    open_part.__doc__ = objects.BaseUpload._open_part.__doc__


@public
class Client(BaseClient[Lock, Lease, Queue, Log, Transaction]):
    """
    Reads and writes registers, and waits for each operation. Any number of threads may use it at once.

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
    hubs          how many cores the library may use, up to 64. Each hub has its own connections, `cache` and
                  `inflight_max`, and threads are spread over them (default: 1)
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
        hubs: int = 1,
    ) -> None:
        self._works: set[Work[Any]] = set()
        self._cache_bytes, self._hubs = c.cache_bytes(cache), Hubs(hubs)
        self._drivers = [Driver() for _ in range(self._hubs.count)]  # Each further one opens for its first thread.
        self._first = self._drivers[0]  # It has all files, and spreads their pieces over the hubs by itself.
        self._handle = self._first._handle.open(seeds, pool, (secret, values), timeout, inflight_max)
        self._handle.set_up(self._cache_bytes, self._hubs)
        self._thread_numbers, self._own = itertools.count(), threading.local()
        self._visit_numbers, self._visit_time = itertools.count(), time.monotonic()
        if self._hubs.count == 1:
            self._run = self._first._run  # type: ignore[assignment]

    def close(self) -> None:
        """Cancel the operations in progress, stop renewing leases, and release the connections."""
        self._stop_works()
        for driver in self._drivers:  # The first one comes first, so that no other can open later.
            driver.close()
        self._stop_works()  # Other threads may have started more.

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
    ping = _working(backup.ping)
    export_to = _working(backup.export_to)
    import_from = _working(backup.import_from)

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
        return files.open_file(self._first, stream, mode, text)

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
        return Session(self._driver(), token, max_age)

    @property
    def hits(self) -> Hits:
        """The reads that the cache has answered since the client was opened."""
        others = [driver for driver in self._drivers[1:] if driver._handle.at]
        return Hits(*map(sum, zip(*[driver._use(hits_of) for driver in (self._first, *others)])))

    def due(self, seconds: float) -> Due:
        """
        Operations that this thread or task begins in the `with` block should end within `seconds` of its start. Hosts
        write the earliest first; nothing fails because of it. In nested blocks, the earliest deadline counts.
        """
        return Due([driver._handle for driver in self._drivers], seconds)

    # Internals.

    def _driver(self) -> Driver:
        """That of this thread."""
        if self._hubs.count == 1:
            return self._first
        if not hasattr(self._own, "index"):
            index = next(self._thread_numbers) % self._hubs.count
            if not (handle := self._drivers[index]._handle).at:
                self._first._use(handle.open_on_hub, index, self._cache_bytes)
            self._own.index = index
        return self._drivers[self._own.index]  # type: ignore[no-any-return]

    def _use(self, function: Callable[..., T], *arguments: object) -> T:
        return self._driver()._use(function, *arguments)

    def _run(self, call: Call[T]) -> T:
        """A hub without calls would not follow changes of the cluster, so the open ones get a call in turn."""
        driver, now = self._driver(), time.monotonic()
        may_visit = call.kind not in _BOUND_KINDS and not hasattr(self._own, "has_begun")
        if may_visit and now - self._visit_time > _VISIT_SECONDS:
            self._visit_time = now
            drivers = [each for each in self._drivers if each._handle.at] or [driver]
            driver = drivers[next(self._visit_numbers) % len(drivers)]
        return driver._run(call)

    def _work(self, work: Work[T]) -> T:
        def meanwhile() -> None:
            driver.look()
            if not self._handle.at:  # close() has run before the work had started.
                work.stop()

        driver = self._driver()
        self._first._cancel_files()
        return work.wait(driver._use(clone), self._works, meanwhile)

    def _stop_works(self) -> None:
        for work in self._works.copy():
            work.stop()

    def _keep(self, call: Call[None], end: float, on_end: Callable[[], None]) -> Finalizer:
        handle = self._use(clone)
        keeper = Finalizer(functools.partial(lib.areg_interrupt, handle.at), handle)
        begin_keeping(call, end, handle.at)
        _Keeper(call).start(handle, self._works, on_end)
        if not self._handle.at:  # Another thread has closed the client meanwhile.
            self._stop_works()
        return keeper
