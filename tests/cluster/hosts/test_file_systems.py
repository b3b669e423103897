"""A host on each file system that the manual names: under load, on a full disk, and after a crash. Needs root."""

import contextlib
import ctypes
import os
import pathlib
import shutil
import unittest

import harness
from harness import IS_SLOW, slow

CLONE_NEWNS = 0x20000
HAS_OWN_MOUNTS = (
    ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0 and harness.run(["mount", "--make-rprivate", "/"]).returncode == 0
)
DISK_MIB = {"ext4": 64, "btrfs": 128, "xfs": 320}  # about the least that mkfs accepts
SIZES = (10, 1500, 3000, 300_000)
MIB = 1 << 20


@unittest.skipUnless(HAS_OWN_MOUNTS, "mounting needs root")
class FileSystems(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Clients("file-systems", secure=False))
        self.cluster.addresses = {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}
        self.cluster.seeds = self.cluster.where()
        harness.write_genesis(self.cluster.dir / "genesis.conf", self.cluster.addresses, "repl:1")
        self.values: dict[str, bytes] = {}

    # ---------------------------------------------------------------- disks

    def mount(self, kind: str, source: str, options: str) -> pathlib.Path:
        disk = self.cluster.dir / kind
        disk.mkdir()
        result = harness.run(["mount", "-t", kind, "-o", options, source, str(disk)])
        if result.returncode != 0:
            self.skipTest(f"cannot mount {kind}: {result.stderr.decode()}")
        self.addCleanup(harness.run, ["umount", str(disk)])
        return disk

    def make(self, kind: str, *layout: str) -> pathlib.Path:
        if not shutil.which(f"mkfs.{kind}"):
            self.skipTest(f"mkfs.{kind} is missing; run scripts/setup.sh --tests")
        image = self.cluster.dir / f"{kind}.img"
        with open(image, "wb") as file:
            file.truncate(DISK_MIB[kind] * MIB)
        # With fixed blocks, ext4 is as on large disks.
        blocks = ["-b", "4096"] if kind == "ext4" else []
        harness.must(harness.run([f"mkfs.{kind}", "-q", *blocks, *layout, str(image)]))
        return self.mount(kind, str(image), "loop")

    def fill(self, disk: pathlib.Path) -> None:
        """As another program. A flush may free some space, so this ends when none has come back."""
        with open(disk / "filler", "ab", buffering=0) as file:
            filled_bytes = -1
            while filled_bytes < file.tell():
                filled_bytes = file.tell()
                for size in (MIB, 4096):
                    with contextlib.suppress(OSError):
                        while file.write(bytes(size)):
                            pass
                harness.run(["sync", "-f", str(disk)])

    def unfill(self, disk: pathlib.Path) -> None:
        for filler in disk.glob("**/filler"):
            filler.unlink()
        harness.must(harness.run(["sync", "-f", str(disk)]))
        harness.wait_until(lambda: self.try_put("room", MIB), 60, "there is room again")

    # ---------------------------------------------------------------- the host

    def start(self, data: pathlib.Path) -> harness.Aregd:
        data.mkdir(exist_ok=True)
        genesis, address = self.cluster.dir / "genesis.conf", self.cluster.addresses["s1"]
        host = harness.Aregd(genesis, "s1", data, address, "--reserve", "4MiB")
        host.log_path = self.cluster.dir / "s1.log"
        self.enterContext(host)
        return host

    def try_put(self, key: str, size: int) -> bool:
        """False: the host is full."""
        value = os.urandom(size)
        result = self.cluster.areg("put", key, stdin=value)
        if result.returncode == 0:
            self.values[key] = value
        else:
            self.assertIn(b"full", result.stderr)
        return result.returncode == 0

    def delete(self, key: str) -> None:
        harness.must(self.cluster.areg("del", key))
        del self.values[key]

    def load(self) -> None:
        for size in SIZES * 2:
            self.assertTrue(self.try_put(f"k{size}", size))

    def check(self) -> None:
        for key, value in self.values.items():
            self.assertTrue(harness.must(self.cluster.areg("get", key)).stdout == value, key)

    def crash(self, host: harness.Aregd) -> None:
        host.kill()
        host.start()
        self.check()

    # ---------------------------------------------------------------- stories

    def another_program_fills(self, disk: pathlib.Path, host: harness.Aregd) -> None:
        self.fill(disk)
        self.assertFalse(self.try_put("new", 8 * MIB))
        self.load()
        self.delete(f"k{SIZES[0]}")
        self.crash(host)
        self.delete(f"k{SIZES[1]}")
        self.unfill(disk)

    def the_host_fills_and_returns(self, data: pathlib.Path, count_max: int) -> None:
        count = 0
        while count < count_max and self.try_put(f"large{count}", 4 * MIB):
            count += 1
        self.assertGreater(count, 5)
        for i in range(count):
            self.delete(f"large{i}")
        # The headroom, and as much again where the file system cannot preallocate it.
        harness.wait_until(lambda: (data / "fragments").stat().st_blocks * 512 < 10 * MIB, 90, "the space is back")

    def survives(self, disk: pathlib.Path) -> None:
        host = self.start(disk / "s1")
        self.load()
        self.another_program_fills(disk, host)
        if IS_SLOW:
            self.the_host_fills_and_returns(disk / "s1", 1000)
            self.load()
            self.another_program_fills(disk, host)  # now the file may have holes
            self.crash(host)

    def serves_without_a_size(self, disk: pathlib.Path) -> None:
        self.assertEqual(os.statvfs(disk).f_blocks, 0)
        host = self.start(disk / "s1")
        self.load()
        self.assertRegex(self.cluster.reconfig("status").stdout, rb"TiB +up\n")
        harness.must(self.cluster.reconfig("plan", "delta", "4"))
        if IS_SLOW:
            self.the_host_fills_and_returns(disk / "s1", 10)
        self.crash(host)

    @slow
    def test_a_host_survives_a_full_btrfs(self) -> None:
        self.survives(self.make("btrfs"))

    @slow
    def test_a_host_survives_a_full_ext4(self) -> None:
        self.survives(self.make("ext4"))

    @slow
    def test_a_host_survives_a_full_ext4_with_large_clusters(self) -> None:
        self.survives(self.make("ext4", "-O", "bigalloc", "-C", "65536"))

    @slow
    def test_deletes_leave_room_in_large_clusters_also_after_holes_were_punched_and_a_restart(self) -> None:
        data = self.make("ext4", "-O", "bigalloc", "-C", "262144") / "s1"
        host = self.start(data)
        self.assertTrue(self.try_put("large", 8 * MIB))
        count = 0
        while self.try_put(f"old{count}", 128_000):
            count += 1
        for i in range(0, count, 2):
            self.delete(f"old{i}")
        blocks = (data / "fragments").stat().st_blocks
        self.delete("large")
        harness.wait_until(lambda: (data / "fragments").stat().st_blocks < blocks - 4096, 90, "holes are punched")
        self.crash(host)
        for i in range(count // 3 + 64):
            self.assertTrue(self.try_put(f"new{i}", 128_000), f"value {i} after {count // 2} deletes")
        self.check()

    @slow
    def test_a_host_survives_a_full_xfs(self) -> None:
        self.survives(self.make("xfs"))

    @slow
    def test_a_host_survives_a_full_tmpfs(self) -> None:
        self.survives(self.mount("tmpfs", "none", "size=64m"))

    @slow
    def test_a_host_survives_a_full_overlay(self) -> None:
        base = self.make("ext4")
        for name in ("lower", "upper", "work"):
            (base / name).mkdir()
        self.survives(self.mount("overlay", "none", f"lowerdir={base}/lower,upperdir={base}/upper,workdir={base}/work"))

    def test_ramfs_reports_no_size_and_is_not_full(self) -> None:
        self.serves_without_a_size(self.mount("ramfs", "none", "rw"))

    @slow
    def test_an_unlimited_tmpfs_reports_no_size_and_is_not_full(self) -> None:
        self.serves_without_a_size(self.mount("tmpfs", "none", "size=0"))

    def reads_on_while_overwrites_need_space(self, disk: pathlib.Path, host: harness.Aregd) -> None:
        self.check()
        if not self.try_put("maybe", SIZES[0]):
            self.check()
        self.crash(host)
        self.unfill(disk)
        self.load()
        self.crash(host)

    @slow
    def test_a_host_reads_on_after_a_snapshot_of_a_full_btrfs(self) -> None:
        disk = self.make("btrfs")
        host = self.start(disk / "s1")
        self.load()
        self.fill(disk)
        harness.must(harness.run(["btrfs", "subvolume", "snapshot", str(disk), str(disk / "snapshot")]))
        self.reads_on_while_overwrites_need_space(disk, host)

    @slow
    def test_a_host_reads_on_with_older_files_on_a_full_btrfs(self) -> None:
        host = self.start(self.cluster.dir / "s1")
        self.load()
        host.stop()
        disk = self.make("btrfs")
        shutil.copytree(self.cluster.dir / "s1", disk / "s1")
        host = self.start(disk / "s1")
        self.fill(disk)
        self.reads_on_while_overwrites_need_space(disk, host)


if __name__ == "__main__":
    harness.main()
