"""Halts one thread of a host, as a hanging disk would."""

import contextlib
import ctypes
import os
import pathlib
import unittest
from collections.abc import Callable, Iterator

PTRACE_CONT, PTRACE_DETACH, PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT = 7, 17, 24, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000
FDATASYNC = {"x86_64": 75, "aarch64": 83}


@contextlib.contextmanager
def traced(pid: int, name: str) -> Iterator[Callable[[int], int]]:
    """Halt a thread. The function lets it go on to its next stop, and returns its system call there, or -1."""
    ptrace = ctypes.CDLL(None).ptrace
    for task in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(OSError):  # it has ended
            if pathlib.Path(f"/proc/{task}/comm").read_text() == f"{name}\n":
                thread = int(task)

    def go_on(request: int) -> int:
        ptrace(request, thread, None, None)
        if request == PTRACE_CONT:
            ptrace(PTRACE_INTERRUPT, thread, None, None)
        os.waitpid(thread, WAIT_FOR_THREADS)
        return int(pathlib.Path(f"/proc/{thread}/syscall").read_text().split()[0])

    if ptrace(PTRACE_SEIZE, thread, None, None) != 0:
        raise unittest.SkipTest("this process may not trace others")
    try:
        go_on(PTRACE_INTERRUPT)
        yield go_on
    finally:
        ptrace(PTRACE_DETACH, thread, None, None)


@contextlib.contextmanager
def hanging_commit(pid: int, begin_write: Callable[[], object]) -> Iterator[None]:
    """The host's writer stands still in its next flush."""
    with traced(pid, "aregd writer") as go_on:
        begin_write()
        while go_on(PTRACE_SYSCALL) != FDATASYNC[os.uname().machine]:
            pass
        yield
