"""
Atomic registers on an areg cluster.

    import areg

    with areg.Client("tcp://h1:7600,tcp://h2:7600") as client:
        client["greeting"] = b"hello"
        print(client["greeting"])

Client waits for each operation, AsyncClient is for asyncio. Keys are bytes or text (UTF-8), values are bytes.
"""

from ._aio import AsyncClient, AsyncJob, AsyncLease, AsyncLock, AsyncLog, AsyncQueue, AsyncTransaction, AsyncUpload
from ._aio import AsyncWatch
from ._backup import Problem, Report, check_export
from ._calls import DELETE, LEAVE, Change, JobCounts, Record, Tail
from ._client import Client, Job, Lease, Lock, Log, Pending, Queue, Transaction, Upload, Watch
from ._errors import (
    AccessDenied, Busy, Canceled, Corrupt, Error, Full, Incomplete, InvalidArgument, LeaseError, LocalFailure,
    MaybeApplied, NoEffect, NotFound, OtherVersion, OutOfMemory, Stale, TooBig, Unavailable,
)  # fmt: skip
from ._files import AsyncObjectReader, AsyncObjectWriter, ObjectReader, ObjectWriter
from ._leases import JobStatus
from ._library import Entry, Host, Key, Size, Tag, Value, library_version
from ._objects import ObjectInfo, Part
from ._sessions import AsyncSession, Session
from ._watch import Event

__all__ = [
    "AccessDenied", "AsyncClient", "AsyncJob", "AsyncLease", "AsyncLock", "AsyncLog", "AsyncObjectReader",
    "AsyncObjectWriter", "AsyncQueue", "AsyncSession", "AsyncTransaction", "AsyncUpload", "AsyncWatch", "Busy",
    "Canceled", "Change", "Client", "Corrupt", "DELETE", "Entry", "Error", "Event", "Full", "Host", "Incomplete",
    "InvalidArgument", "Job", "JobCounts", "JobStatus", "Key", "LEAVE", "Lease", "LeaseError", "LocalFailure", "Lock",
    "Log", "MaybeApplied", "NoEffect", "NotFound", "ObjectInfo", "ObjectReader", "ObjectWriter", "OtherVersion",
    "OutOfMemory", "Part", "Pending", "Problem", "Queue", "Record", "Report", "Session", "Size", "Stale", "Tag", "Tail",
    "TooBig", "Transaction", "Unavailable", "Upload", "Value", "Watch", "check_export", "library_version",
]  # fmt: skip
