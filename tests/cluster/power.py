"""Power cuts for real hosts: simulated by power_layer.c, or made by shutting down an ext4 on a loop device."""

import contextlib
import ctypes
import fcntl
import mmap
import os
import pathlib
import random
import shutil
import signal
import struct
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

import harness

LAYER = harness.BIN_DIR.parent / "tests/cluster/libpower_layer.so"
SECTOR_BYTES = 512
SPAN, CHANGE = struct.Struct("2q"), struct.Struct("5q")
CHANGE_WRITE, CHANGE_SPACE, CHANGE_DURABLE = range(3)


class Change(NamedTuple):
    """As in power_layer.c."""

    kind: int
    offset: int
    size: int
    content: bytes
    file_bytes: int


def read_changes(journal: pathlib.Path) -> Iterator[Change]:
    if journal.stat().st_size == 0:
        return
    with open(journal, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as records:
        position, end = SPAN.unpack_from(records)
        while position < end:
            kind, offset, size, content_bytes, file_bytes = CHANGE.unpack_from(records, position)
            position += CHANGE.size + content_bytes
            yield Change(kind, offset, size, records[position - content_bytes : position], file_bytes)


def undo_some(path: pathlib.Path, changes: list[Change], chance: random.Random) -> None:
    """Leave the file's size, and each sector, in one of the states that it has had since it was last durable."""
    loss = chance.choice([0, 1, 0.05, 0.5, 0.95])
    tearing = chance.choice([0, 0.1, 1])
    durable: set[int] = set()
    with open(path, "r+b", buffering=0) as file:
        sizes = [os.fstat(file.fileno()).st_size]
        size_min = 0
        for change in reversed(changes):
            sectors = range(change.offset, change.offset + change.size, SECTOR_BYTES)
            if change.kind == CHANGE_DURABLE:
                durable.update(sectors)
                size_min = max(size_min, min(sectors.stop, sizes[-1]))
            elif chance.random() < tearing or chance.random() < loss:
                content = change.content.ljust(change.size, b"\0")
                share = chance.choice([0.1, 0.5, 0.9]) if chance.random() < tearing else 1
                for sector in sectors:
                    if chance.random() < share and sector not in durable:
                        start = sector - change.offset
                        os.pwrite(file.fileno(), content[start : start + SECTOR_BYTES], sector)
            sizes.append(change.file_bytes)
        file.truncate(max(size_min, chance.choice(sizes) if chance.random() < loss else sizes[0]))


class Disk:
    """A data directory below the layer. What it holds at first is durable."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.dir = directory.resolve()
        self._journals = pathlib.Path(f"{self.dir}.unflushed")
        self.dir.mkdir(exist_ok=True)
        self._forget()

    def _forget(self) -> None:
        shutil.rmtree(self._journals, ignore_errors=True)
        self._journals.mkdir()
        self._names = set(os.listdir(self.dir))

    def environment(self, cut_at: int = 0, cut_file: str = "") -> dict[str, str]:
        variables = {"LD_PRELOAD": str(LAYER), "POWER_DIR": str(self.dir), "POWER_CUT_AT": str(cut_at)}
        return variables | ({"POWER_CUT_FILE": cut_file} if cut_file else {})

    def cut(self, chance: random.Random) -> set[str]:
        """After the host was killed. Returns the names of the files that had unflushed writes."""
        written = set()
        for journal in sorted(self._journals.glob("*.journal")):
            changes = list(read_changes(journal))
            if changes:
                undo_some(self.dir / journal.stem, changes, chance)
            if any(change.kind == CHANGE_WRITE for change in changes):
                written.add(journal.stem)
        for name in sorted(set(os.listdir(self.dir)) - self._names):
            if not (self._journals / f"{name}.named").exists() and chance.random() < 0.5:
                (self.dir / name).unlink()
        self._forget()
        return written


class Supply:
    """Hosts in a process group of their own, so that one signal ends all. Use it in a with statement."""

    def __init__(self) -> None:
        self.processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> "Supply":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        for process in self.processes:
            process.communicate()

    def start(self, command: list[str], log: pathlib.Path, variables: dict[str, str]) -> None:
        with open(log, "ab") as output:
            process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command, "--ready-fd", "1"],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=output,
                env=harness.environment() | variables,
                process_group=self.processes[0].pid if self.processes else 0,
            )
        self.processes.append(process)

    def await_ready(self) -> bool:
        """False if a host has ended before it was ready."""
        return all(process.stdout and process.stdout.readline() == b"ready\n" for process in self.processes)

    def kill(self) -> None:
        if self.processes:
            os.killpg(self.processes[0].pid, signal.SIGKILL)  # No process was waited for, so the group exists.


class Ext4:
    """A file system of the test's own, on a loop device."""

    IMAGE_BYTES = 4 << 30

    def __init__(self, workspace: pathlib.Path) -> None:
        self.dir = workspace / "ext4"
        self._image = workspace / "ext4.image"

    def create(self) -> bool:
        """In a new mount namespace, so call it before there are threads. False without root or loop devices."""
        clone_newns = 0x20000
        self.dir.mkdir()
        with open(self._image, "wb") as image:
            image.truncate(self.IMAGE_BYTES)
        with contextlib.suppress(FileNotFoundError):
            return (
                ctypes.CDLL(None).unshare(clone_newns) == 0
                and harness.run(["mount", "--make-rprivate", "/"]).returncode == 0
                and harness.run(["mkfs.ext4", "-q", "-E", "lazy_journal_init", self._image]).returncode == 0
                and self.mount().returncode == 0
            )
        return False

    def mount(self) -> "subprocess.CompletedProcess[bytes]":
        result: subprocess.CompletedProcess[bytes]
        result = harness.run(["mount", "-o", "loop,noinit_itable", self._image, self.dir])
        return result

    def unmount(self) -> None:
        harness.must(harness.run(["umount", self.dir]))

    def shut_down(self) -> None:
        """Drop all that the file system has not written yet, its journal's buffers included."""
        ext4_ioc_shutdown, no_log_flush = 0x8004587D, 2
        descriptor = os.open(self.dir, os.O_RDONLY | os.O_DIRECTORY)
        try:
            device = os.fstat(descriptor).st_dev
            backing = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not self._image.samefile(backing.read_text().strip()):
                raise AssertionError(f"{self.dir} is not the test's own file system")
            fcntl.ioctl(descriptor, ext4_ioc_shutdown, struct.pack("I", no_log_flush))
        finally:
            os.close(descriptor)
