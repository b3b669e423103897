"""Export, import and ping: the blocking functions of the library, each of which gets a thread and a handle."""

from __future__ import annotations

import ctypes
import warnings
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple, Optional, Union

from . import _library as c
from ._calls import Hubs, Work
from ._errors import BY_CODE, Corrupt, Error, Incomplete, Stale

# A path, or an open file descriptor.
File = Union[c.Path, int]

_PROBLEM_COUNT_MAX = 100_000
_PROBLEM_NAMES = "unreadable damaged skipped plain_pool file_kept pool doubt shard no_instant"
_PROBLEM_KINDS = dict(enumerate(_PROBLEM_NAMES.split(), 1))
_KEEP_EXISTING, _FORCE = 1, 2
_CONSISTENT, _PARTIAL = 1, 2


class Problem(NamedTuple):
    """
    Something that has not stopped an export or an import.

    kind    "unreadable", "damaged", "skipped", "plain_pool", "file_kept", "pool", "doubt", "shard" or "no_instant"
    key     None if it concerns the file
    offset  of damage in the file
    """

    kind: str
    key: bytes | None
    offset: int
    message: str


class Report(NamedTuple):
    """What an export or an import has done, as in struct areg_backup_report. `problems` has the first 100,000."""

    id: int
    since_id: int
    begin_ms: int
    file_bytes: int
    total_bytes: int
    value_count: int
    value_bytes: int
    deleted_count: int
    unchanged_count: int
    kept_count: int
    resumed_count: int
    unreadable_count: int
    damage_count: int
    skipped_count: int
    plain_count: int
    prefix: bytes
    pool: str
    named_pools: list[str]
    problems: list[Problem]


Progress = Optional[Callable[[Report], object]]


class _Copy(Work[Report]):
    """areg_export(), areg_import() or areg_import_check()."""

    def __init__(
        self, function: Any, file: File, options: Any, progress: Progress, timeout: float | None, hubs: Hubs
    ) -> None:
        self._hubs = hubs
        self._function, self._options, self._progress = function, options, progress or (lambda _: None)
        self._path = None if isinstance(file, int) else c.path_bytes(file)
        self._problems: list[Problem] = []
        self._reports: list[Report] = []  # of progress
        options.struct_bytes, options.timeout_ms = ctypes.sizeof(options), c.milliseconds(timeout)
        options.fd = file if isinstance(file, int) else -1

    def _report_of(self, report: c.CBackupReport) -> Report:
        numbers = (getattr(report, name) for name in Report._fields[:-4])
        prefix = bytes(report.prefix)[: report.prefix_bytes]
        return Report._make([*numbers, prefix, c.text(report.pool), c.text(report.named_pools).split(), self._problems])

    def tell(self) -> None:
        while self._reports:
            self._progress(self._reports.pop(0))

    def _note_problem(self, problem: c.CProblem) -> None:
        if len(self._problems) < _PROBLEM_COUNT_MAX:
            key = ctypes.string_at(problem.key, problem.key_bytes) if problem.key else None
            kind = _PROBLEM_KINDS.get(problem.kind, "other")
            self._problems.append(Problem(kind, key, problem.offset, c.text(problem.detail)))

    def run(self, handle: ctypes.c_void_p | None) -> Report:
        options = type(self._options).from_buffer_copy(self._options)
        raw = c.CBackupReport(ctypes.sizeof(c.CBackupReport))
        options.progress = c.PROGRESS_FN(self.callback(lambda report: self._reports.append(self._report_of(report))))
        options.problem = c.PROBLEM_FN(self.callback(self._note_problem))
        with self._hubs.lent_to(handle):
            code = self._function(*([handle] if handle else []), self._path, options, raw)
        report = self._report_of(raw)
        for problem in report.problems:
            if problem.kind == "doubt":
                warnings.warn(f"{problem.key!r}: {problem.message}" if problem.key else problem.message, RuntimeWarning)
            elif problem.kind == "plain_pool" or (problem.kind in ("pool", "shard", "no_instant") and not code):
                warnings.warn(problem.message, RuntimeWarning)
        if not code:
            return report
        error = BY_CODE.get(code, Error)(c.text(raw.detail))
        if self._is_without_effect(error, report):
            raise error
        raise Incomplete(str(error), report) from error

    def _is_without_effect(self, error: Error, report: Report) -> bool:
        if isinstance(error, Corrupt) or report.skipped_count:
            return False
        if self._function is not c.lib.areg_import:
            return True
        return not report.id or isinstance(error, Stale)  # the file was unusable, or out of order


class _Ping(Work[list[c.Host]]):
    def __init__(self, timeout: float | None) -> None:
        self._options = c.COpOptions(c.milliseconds(timeout))

    def run(self, handle: ctypes.c_void_p | None) -> list[c.Host]:
        hosts = []

        def note(host: c.CHost) -> None:
            name, address, status = map(c.text, (host.id, host.address, host.status))
            hosts.append(c.Host(name, address, host.is_up, host.round_trip_us, status))

        if code := c.lib.areg_ping(handle, self._options, c.HOST_FN(self.callback(note)), None):
            raise c.error_of(code, c.lib.areg_detail(handle))
        return hosts


def ping(self: object, *, timeout: float | None = None) -> Work[list[c.Host]]:
    """The status of every host."""
    return _Ping(timeout)


def export_to(
    self: Any,
    file: File,
    prefix: str | bytes = b"",
    *,
    since: c.Path | None = None,
    pool: str | None = None,
    consistent: bool = False,
    partial: bool = False,
    progress: Progress = None,
    timeout: float | None = None,
) -> Work[Report]:
    """
    Write the registers that begin with a prefix to a file: a path, or a descriptor. Raises Incomplete if some are
    unreadable, or if a log, queue or object lacks one; the file then has all others.

    since       an earlier export: write only what differs from it
    pool        write only this pool, so that the others may be down (default: the client's pool, else all)
    consistent  write each transactional pool as of one instant. Raises Stale if its keys never rest
    partial     go on past shards without a quorum and pools without an instant, and then raise Incomplete
    progress    called about ten times a second; an exception in it ends the call
    timeout     for each operation
    """
    name = c.key_bytes(prefix)
    options = c.CExportOptions(prefix=name, prefix_bytes=len(name), since=c.path_bytes(since), pool=c.path_bytes(pool))
    options.flags = (_CONSISTENT if consistent else 0) | (_PARTIAL if partial else 0)
    return _Copy(c.lib.areg_export, file, options, progress, timeout, self._hubs)


def import_from(
    self: Any,
    file: File,
    *,
    prefix: str | bytes = b"",
    keys: Iterable[str | bytes] | None = None,
    bucket: str | None = None,
    to: str | bytes | None = None,
    keep_existing: bool = False,
    force: bool = False,
    progress: Progress = None,
    timeout: float | None = None,
) -> Work[Report]:
    """
    Write the registers of an export to the cluster. Raises Stale if the file is out of order, and Incomplete if it is
    damaged, if keys were skipped or are still broken, or if the import has stopped. Repeat the call to continue.

    prefix         take only the keys or objects that begin with it
    keys           take only these
    bucket         take only this bucket of the S3 gateway, with its objects
    to             write this in place of the prefix, or of the bucket's name
    keep_existing  write only registers that have no value, or a lost one
    force          ignore earlier imports: allow any order, and begin at the file's beginning
    """
    options = c.CImportOptions(bucket=c.path_bytes(bucket))
    options.flags = (_KEEP_EXISTING if keep_existing else 0) | (_FORCE if force else 0)
    options.prefix = start = c.key_bytes(prefix)
    options.prefix_bytes = len(start)
    if to is not None:
        options.to = new = c.key_bytes(to)
        options.to_bytes = len(new)
    if keys is not None:
        names = [] if isinstance(keys, (str, bytes)) else [c.key_bytes(key) for key in keys]
        if not names:
            raise ValueError("keys must be a list of at least one key")
        options.names = names  # The pointers do not keep them alive.
        pointers = (ctypes.cast(ctypes.c_char_p(name), ctypes.POINTER(ctypes.c_char)) for name in names)
        options.keys = (c.CKey * len(names))(*(c.CKey(at, len(name)) for at, name in zip(pointers, names)))
        options.key_count = len(names)
    return _Copy(c.lib.areg_import, file, options, progress, timeout, self._hubs)


def check_export(file: File, *, progress: Progress = None) -> Report:
    """Verify an export without a cluster. Raises Incomplete if it is cut or damaged."""
    check = _Copy(c.lib.areg_import_check, file, c.CImportOptions(), progress, None, Hubs(1))
    return check.wait(None, set(), lambda: None)
