"""
Exceptions, grouped by the operation's effect on the register.

    Error
      NoEffect      the operation has not changed anything, and never will: it may be repeated
      MaybeApplied  the write may take effect now, later, or never
      LeaseError    the block of a lock or a job has run, but its lease was lost or could not be ended
      Incomplete    an export or an import has done only a part of its work
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ._backup import Report
    from ._library import Tag


class Error(Exception):
    """The base of all areg errors. `tag`, if set, is the tag of the conflicting value, or of the write itself."""

    def __init__(self, message: str, tag: Tag | None = None) -> None:
        super().__init__(message)
        self.tag = tag


class MaybeApplied(Error):
    """The write may take effect now, later, or never."""


class LeaseError(Error):
    """
    A `with` block has run, but releasing its lock or finishing its job failed. The block's effects stay.
    `__cause__` is the reason: Stale if another client has taken the lock or the job.
    """


class Incomplete(Error):
    """
    An export lacks unreadable registers, a file is damaged, or an import has skipped keys or stopped halfway.
    `report` has the counts and the problems, and `__cause__` is the reason.
    """

    def __init__(self, message: str, report: Report) -> None:
        super().__init__(message)
        self.report = report

    def __reduce__(self) -> tuple[object, ...]:  # for pickle
        return type(self), (str(self), self.report)


class NoEffect(Error):
    """No effect, now or ever."""


class NotFound(NoEffect, KeyError):
    """The register holds no value."""

    def __str__(self) -> str:  # KeyError would print it in quotes
        return str(self.args[0])


class Stale(NoEffect):
    """The register has another tag than `base` (see `tag`); or a token, a position or a transaction is outdated."""


class InvalidArgument(NoEffect, ValueError):
    """A key, a value, an address or an option that cannot be used; or a client of the parent process."""


class TooBig(NoEffect, ValueError):
    """A value above 16 MiB, or 48 bytes less if it is encrypted; or a transaction above its limits."""


class Busy(NoEffect):
    """Too many operations are under way, or the lock is held."""


class Unavailable(NoEffect, ConnectionError):
    """No quorum of hosts has answered in time."""


class Full(NoEffect):
    """Too many hosts have no free space for the value, or the queue is full."""


class AccessDenied(NoEffect, PermissionError):
    """The hosts refuse this client or this operation; or a key file is unusable; or no value key fits a value."""


class OtherVersion(NoEffect):
    """A host speaks another version of the protocol."""


class Corrupt(NoEffect):
    """Too few intact fragments of the newest value are left, or an encrypted value was changed."""


class Canceled(NoEffect):
    """The operation was canceled before it had any effect."""


class OutOfMemory(NoEffect, MemoryError):
    """This process is out of memory."""


class LocalFailure(NoEffect, OSError):
    """A local file or socket failed, or this process has no descriptor or thread left."""


BY_CODE: dict[int, type[Error]] = {
    1: NotFound,
    2: Stale,
    3: InvalidArgument,
    4: TooBig,
    5: Busy,
    6: Unavailable,
    7: Full,
    8: AccessDenied,
    9: OtherVersion,
    10: Corrupt,
    11: Canceled,
    12: OutOfMemory,
    13: LocalFailure,
    14: MaybeApplied,
}
