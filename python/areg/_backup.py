"""Export and import, as calls that Client and AsyncClient run in their own ways."""

from __future__ import annotations

import ctypes
import os
import warnings
from collections.abc import Callable
from concurrent import futures
from ctypes import byref, c_void_p
from typing import Any, NamedTuple, Optional, Union

from . import _library as c
from ._calls import Call
from ._errors import BY_CODE, Corrupt, Error, Incomplete, InvalidArgument, Stale

# A path, or an open file descriptor.
File = Union[str, "os.PathLike[str]", int]

_PROBLEM_COUNT_MAX = 100_000
_PROBLEM_KINDS = {1: "unreadable", 2: "damaged", 3: "skipped", 4: "plain_pool", 5: "file_kept"}
_KEEP_EXISTING, _FORCE = 1, 2


class Problem(NamedTuple):
    """
    Something that has not stopped an export or an import.

    kind    "unreadable", "damaged", "skipped", "plain_pool" or "file_kept"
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
    problems: list[Problem]


Progress = Optional[Callable[[Report], object]]


def _path(path: str | os.PathLike[str]) -> bytes:
    encoded = os.fsencode(path)
    if b"\0" in encoded:
        raise InvalidArgument("a path or a name contains a zero byte")
    return encoded


class _Copy(Call[Report]):
    """areg_export(), areg_import() or areg_import_check(). `progress` runs on the thread of the call."""

    def __init__(self, function: Any, file: File, options: Any, progress: Progress, timeout: float | None) -> None:
        super().__init__(function, b"", options, result=lambda: self._report_of(self._report))
        self.timeout = timeout
        self.is_canceled = False
        self._path = None if isinstance(file, int) else _path(file)
        self._progress = progress
        self._problems: list[Problem] = []
        self._raised: BaseException | None = None
        self._report = c.CBackupReport(ctypes.sizeof(c.CBackupReport))
        options.struct_bytes = ctypes.sizeof(options)
        options.fd = file if isinstance(file, int) else -1
        options.progress, options.problem = c.PROGRESS_FN(self._note_progress), c.PROBLEM_FN(self._note_problem)

    def _report_of(self, report: c.CBackupReport) -> Report:
        numbers = (getattr(report, name) for name in Report._fields[:-2])
        return Report._make([*numbers, bytes(report.prefix)[: report.prefix_bytes], self._problems])

    def _note_progress(self, report: Any, _: object) -> bool:
        try:
            if self._progress and not self._raised:
                self._progress(self._report_of(report.contents))
        except BaseException as error:  # ctypes would swallow it
            self._raised = error
        return not self._raised and not self.is_canceled

    def _note_problem(self, at: Any, _: object) -> None:
        problem = at.contents
        if len(self._problems) < _PROBLEM_COUNT_MAX:
            key = ctypes.string_at(problem.key, problem.key_bytes) if problem.key else None
            kind = _PROBLEM_KINDS.get(problem.kind, "other")
            self._problems.append(Problem(kind, key, problem.offset, problem.detail.decode(errors="replace")))

    def __call__(self, handle: c_void_p | None) -> Report:
        code = self._function(*([handle] if handle else []), self._path, byref(self._options), byref(self._report))
        if self._raised:
            raise self._raised
        report = self._result()
        for problem in report.problems:
            if problem.kind == "plain_pool":
                warnings.warn(problem.message, RuntimeWarning)
        if not code:
            return report
        error = BY_CODE.get(code, Error)(self._report.detail.decode(errors="replace"))
        if self._is_without_effect(error, report):
            raise error
        raise Incomplete(str(error), report) from error

    def _is_without_effect(self, error: Error, report: Report) -> bool:
        if isinstance(error, Corrupt) or report.skipped_count:
            return False
        if self._function is not c.lib.areg_import:
            return True
        return not report.id or isinstance(error, Stale)  # the file was unusable, or out of order


def export_call(
    file: File,
    prefix: str | bytes,
    since: str | os.PathLike[str] | None,
    pool: str | None,
    progress: Progress,
    timeout: float | None,
) -> Call[Report]:
    name = c.key_bytes(prefix)
    options = c.CExportOptions(prefix=name, prefix_bytes=len(name), since=None if since is None else _path(since))
    options.pool = None if pool is None else _path(pool)
    return _Copy(c.lib.areg_export, file, options, progress, timeout)


def import_call(
    file: File, keep_existing: bool, force: bool, progress: Progress, timeout: float | None
) -> Call[Report]:
    options = c.CImportOptions(flags=(_KEEP_EXISTING if keep_existing else 0) | (_FORCE if force else 0))
    return _Copy(c.lib.areg_import, file, options, progress, timeout)


def check_export(file: File, *, progress: Progress = None) -> Report:
    """Verify an export without a cluster. Raises Incomplete if it is cut or damaged."""
    call = _Copy(c.lib.areg_import_check, file, c.CImportOptions(), progress, None)
    with futures.ThreadPoolExecutor(1, "areg") as thread:  # This one stays free for Ctrl-C.
        try:
            return thread.submit(call, None).result()
        finally:
            call.is_canceled = True
