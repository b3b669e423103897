"""
One loaded rs:5,3 cluster, whose hosts are started again when they end, meets eight faults in turn.

For each fault, status and a log must name it, and after the remedy that they name, every host must have an intact
fragment of every acknowledged write. That is read from copies of the data directories, not from what hosts report.
The load's history is checked at the end. The test prints what was said, and how long the cluster took to be whole.
"""

import contextlib
import ctypes
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import time
import unittest
from collections.abc import Callable, Iterator
from typing import Any

import harness
import proxy

HOSTS = [f"s{i}" for i in range(1, 6)]
BLOCK_BYTES = 4096
VALUE_BYTES = 3 * BLOCK_BYTES  # so that a fragment is one block
OLD_KEY_COUNT = 1000  # written once, at the start
NEW_KEY_COUNT = 500  # written once during each fault, so that no client mends them
DISK_MIB = 128  # of s1
MEND_SECONDS_MAX = 90
STORE_LIST = harness.BIN_DIR.parent / "tests/bench/store_list"

Tag = tuple[int, int]


@dataclasses.dataclass
class Row:
    fault: str
    status: str
    log: str
    remedy: str
    seconds: float


def enter_own_mounts() -> bool:
    """Give this process a private mount namespace; call it before there are threads."""
    clone_newns = 0x20000
    is_own = ctypes.CDLL(None).unshare(clone_newns) == 0
    return is_own and harness.run(["mount", "--make-rprivate", "/"]).returncode == 0


class NightWatch(unittest.TestCase):
    def begin(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.cluster = self.stack.enter_context(harness.Clients("night"))
        self.dir: pathlib.Path = self.cluster.dir
        self.has_small_disk = enter_own_mounts()
        if self.has_small_disk:
            (self.dir / "s1").mkdir()
            harness.must(harness.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "none", str(self.dir / "s1")]))
            self.stack.callback(harness.run, ["umount", str(self.dir / "s1")])
        self.ports = {host: harness.free_port() for host in HOSTS}
        self.proxies = {host: self.stack.enter_context(proxy.Proxy(self.ports[host])) for host in ("s1", "s2")}
        self.cluster.addresses = {host: f"tcp://127.0.0.1:{port}" for host, port in self.ports.items()}
        self.cluster.addresses |= {host: gate.address for host, gate in self.proxies.items()}
        harness.write_genesis(self.dir / "genesis.conf", self.cluster.addresses)
        if self.cluster.is_secure:
            harness.write_keys(self.dir, self.cluster.addresses)
        self.cluster.seeds = self.cluster.where()
        self.hosts: dict[str, harness.Aregd] = {}
        for host in HOSTS:
            self.start(host)
        self.log_offsets = dict.fromkeys(HOSTS, 0)
        self.histories: list[pathlib.Path] = []
        self.prefixes: dict[str, int] = {}
        self.acknowledged: dict[str, Tag] = {}
        self.restarted: list[str] = []
        self.rows: list[Row] = []
        self.await_status(0, "healthy")
        self.write_keys("old/", OLD_KEY_COUNT)
        self.await_whole()
        self.old_fragments = {host: self.old_digests(host) for host in HOSTS}
        keys = ["--keys", "50", "--prefix", "hot/", "--value", str(VALUE_BYTES)]
        self.load = harness.Load(self.cluster, keys, flags=["--rate", "150", "--depth", "8", "--timeout", "20s"])

    # Hosts.

    def start(self, host: str, genesis: str = "genesis.conf", *more_flags: str) -> None:
        (self.dir / f"{host}.conf").write_text("")
        flags = ["--reserve", "8MiB", "-c", str(self.dir / f"{host}.conf"), *more_flags]
        flags += harness.key_flags(self.dir, host) if self.cluster.is_secure else []
        listen = f"tcp://127.0.0.1:{self.ports[host]}"
        aregd = harness.Aregd(self.dir / genesis, host, self.dir / host, listen, *flags)
        self.hosts[host] = self.stack.enter_context(aregd)

    def kill(self, host: str) -> None:
        """It stays down until start()."""
        self.hosts.pop(host).kill()

    def start_empty(self, host: str, genesis: str = "genesis.conf") -> None:
        self.kill(host)
        shutil.rmtree(self.dir / host)
        self.start(host, genesis)

    def set_quota(self, host: str, quota: str) -> None:
        self.hosts[host].set_quota(self.dir / f"{host}.conf", quota)

    def wait(self, claim: Callable[[], Any], what: str) -> None:
        def look() -> Any:
            for host, aregd in self.hosts.items():
                if aregd.process.poll() is not None:
                    self.restarted.append(host)
                    aregd.start()
            return claim()

        harness.wait_until(look, MEND_SECONDS_MAX, what)

    # What the admin sees.

    def admin(self, *arguments: str) -> str:
        return str(harness.must(self.cluster.reconfig(*arguments, seconds_max=600)).stdout.decode())

    def await_status(self, exit_code: int, pattern: str) -> str:
        """Wait for this exit code and a line with the pattern; returns both."""
        found = ""

        def is_shown() -> bool:
            nonlocal found
            result = self.cluster.reconfig("status")
            line = re.search(f".*{pattern}.*", result.stdout.decode())
            found = f"{exit_code}: {' '.join(line[0].split())}" if line else ""
            return bool(line and result.returncode == exit_code)

        self.wait(is_shown, f"status exits with {exit_code}, and says: {pattern}")
        return found

    def await_log(self, host: str, pattern: str) -> str:
        """The first line with the pattern since the fault began, without its time."""

        def find() -> re.Match[str] | None:
            offset = self.log_offsets[host]
            text = (self.dir / f"{host}.log").read_bytes()[offset:].decode()
            return re.search(rf"^\S+ +(.*{pattern}.*)", text, re.MULTILINE)

        self.wait(find, f"{host} logs: {pattern}")
        line = find()
        assert line
        return line[1]

    # What the disks hold.

    def bench(self, prefix: str, key_count: int, *flags: str) -> list[dict[str, Any]]:
        """One operation on each key, none of which may fail."""
        history = self.dir / f"once-{len(self.histories)}.jsonl"
        self.histories.append(history)
        self.cluster.bench(
            "--prefix", prefix, "--keys", key_count, "--ops", key_count, "--dist", "in-turn", "--value", VALUE_BYTES,
            "--clients", 1, "--depth", 8, "--first-client", 100 + len(self.histories), "--history", history, *flags,
        )  # fmt: skip
        operations: list[dict[str, Any]] = harness.read_history(history)
        self.assertEqual([operation["status"] for operation in operations], ["ok"] * key_count)
        return operations

    def write_keys(self, prefix: str, key_count: int) -> None:
        self.prefixes[prefix] = key_count
        self.acknowledged |= {write["key"]: write["version"] for write in self.bench(prefix, key_count, "--mix", "w")}

    def write_new_keys(self) -> None:
        self.write_keys(f"new{len(self.prefixes)}/", NEW_KEY_COUNT)

    @contextlib.contextmanager
    def frozen(self, host: str) -> Iterator[None]:
        process = self.hosts[host].process
        process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WNOWAIT)
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)

    def copy_directory(self, host: str, name: str) -> pathlib.Path:
        shutil.rmtree(self.dir / name, ignore_errors=True)
        with self.frozen(host):
            shutil.copytree(self.dir / host, self.dir / name)
        return self.dir / name

    def intact_fragments(self, host: str) -> dict[str, tuple[Tag, str]]:
        """Key -> tag and digest, in the latest configuration that the host has data of."""
        listing = harness.must(harness.run([str(STORE_LIST), str(self.copy_directory(host, "copy"))])).stdout.decode()
        rows = [line.split() for line in listing.splitlines()]
        latest = max((int(row[0]) for row in rows), default=0)
        return {
            key: ((int(tag.split(".")[0]), int(tag.split(".")[1], 16)), digest)
            for index, key, tag, digest in rows
            if int(index) == latest and digest != "damaged"
        }

    def old_digests(self, host: str) -> set[str]:
        return {digest for key, (_, digest) in self.intact_fragments(host).items() if key.startswith("old/")}

    def count_lacking(self, host: str) -> int:
        fragments = self.intact_fragments(host)
        return sum(key not in fragments or fragments[key][0] < tag for key, tag in self.acknowledged.items())

    def await_whole(self, first: str = "s1") -> float:
        """Returns when the last host that lacked something was seen whole; at the earliest, when `first` was."""
        for listed in json.loads(harness.must(self.cluster.areg("ls", "hot/", "--json")).stdout)["keys"]:
            z, writer = listed["tag"].split(".")
            self.acknowledged[listed["key"]] = (int(z), int(writer, 16))
        whole_at = 0.0
        for host in [first, *(host for host in HOSTS if host != first)]:
            if host == first or self.count_lacking(host):
                self.wait(lambda: self.count_lacking(host) == 0, f"{host} has all its fragments")
                whole_at = time.monotonic()
        return whole_at

    def mend(self, host: str, row: Row, remedy: Callable[[], Any]) -> None:
        """Apply the remedy, and time the way back to a whole and healthy cluster."""
        began_at = time.monotonic()
        remedy()
        row.seconds = self.await_whole(host) - began_at
        self.rows.append(row)
        self.await_status(0, "data: no fragment is known to be damaged or missing")
        self.assertEqual(self.old_digests(host), self.old_fragments[host])
        self.load.wait_for_progress()

    # The faults.

    def disk_full(self) -> None:
        if not self.has_small_disk:
            self.skipTest("mounting a small disk needs root")
        filler = self.dir / "s1/filler"
        with open(filler, "wb", buffering=0) as file, self.assertRaisesRegex(OSError, "No space"):
            for _ in range(DISK_MIB + 1):
                file.write(bytes(1 << 20))

        def refuses_new_keys() -> bool:
            """The host first reuses the blocks of overwritten values, and a busy machine leaves many."""
            self.write_new_keys()
            return self.count_lacking("s1") >= NEW_KEY_COUNT

        self.wait(refuses_new_keys, "s1 refuses new keys")
        status = self.await_status(11, "warning: s1 is full: .* free space on its disk")
        log = self.await_log("s1", "the disk is full")
        self.assertEqual(self.cluster.reconfig("ok-to-stop", "s2").returncode, 9)
        self.mend("s1", Row("disk full", status, log, "free space", 0), filler.unlink)

    def quota_reached(self) -> None:
        self.set_quota("s2", "1 MiB")
        self.await_log("s2", "settings reloaded")
        self.write_new_keys()
        log = self.await_log("s2", "the quota is reached")
        status = self.await_status(11, r"warning: s2 is full: .* raise its storage\.quota")
        self.assertGreaterEqual(self.count_lacking("s2"), NEW_KEY_COUNT)
        self.mend("s2", Row("quota reached", status, log, "raise the quota", 0), lambda: self.set_quota("s2", "1 GiB"))

    def flipped_bits(self) -> None:
        chance = harness.seeded_random()
        with open(self.dir / "s3/fragments", "r+b", buffering=0) as file:
            for offset in range(0, os.fstat(file.fileno()).st_size, BLOCK_BYTES):
                block = os.pread(file.fileno(), BLOCK_BYTES, offset)
                if hashlib.blake2b(block, digest_size=16).hexdigest() in self.old_fragments["s3"]:
                    at = chance.randrange(BLOCK_BYTES)
                    os.pwrite(file.fileno(), bytes([block[at] ^ 1 << chance.randrange(8)]), offset + at)
        self.assertEqual(self.old_digests("s3"), set())
        row = Row("1,000 flipped bits", "", "", "scrub (or the weekly one)", 0)

        def scrub() -> None:
            document = json.loads(self.admin("scrub", "s3", "--json"))
            (result,) = document["hosts"]
            self.assertEqual(result["damaged"], OLD_KEY_COUNT)
            self.assertGreaterEqual(result["rebuilt"], OLD_KEY_COUNT)
            row.status = f"0 until a scrub; scrub: {result['damaged']} damaged, {result['rebuilt']} rebuilt"
            row.log = self.await_log("s3", "damaged")

        self.mend("s3", row, scrub)

    def host_dead(self) -> None:
        self.kill("s4")
        self.write_new_keys()
        status = self.await_status(11, "s4 .* down")
        log = self.await_log("s1", "s4 at .* has not answered")
        self.mend("s4", Row("host dead", status, log, "start it", 0), lambda: self.start("s4"))

    def disk_replaced(self) -> None:
        self.start_empty("s5")
        self.write_new_keys()
        status = self.await_status(11, "s5 .* its data is gone .*apply replace s5 s5")
        log = self.await_log("s5", "has lost its data")
        row = Row("disk replaced", status, log, "apply replace s5 s5", 0)
        self.mend("s5", row, lambda: self.admin("apply", "replace", "s5", "s5"))

    def wrong_cluster_file(self) -> None:
        (self.dir / "other.conf").write_text((self.dir / "genesis.conf").read_text().replace("delta = 8", "delta = 7"))
        self.start_empty("s4", "other.conf")
        self.write_new_keys()
        status = self.await_status(11, "warning: s4 was started from another cluster file")
        self.await_status(11, "stop s4, move its data directory aside")
        log = self.await_log("s1", "s4 .* belongs to another cluster")

        def begin_again() -> None:
            self.start_empty("s4")
            self.await_status(11, "s4 .*apply replace s4 s4")
            self.admin("apply", "replace", "s4", "s4")

        self.mend("s4", Row("wrong cluster file", status, log, "right file, apply replace s4 s4", 0), begin_again)

    def firewall(self) -> None:
        self.proxies["s1"].bar(self.hosts["s2"].process.pid)
        self.proxies["s2"].bar(self.hosts["s1"].process.pid)
        self.write_new_keys()
        status = self.await_status(11, "warning: s1 cannot reach s2 at .* check firewalls")
        log = self.await_log("s1", "s2 at .* has not answered")

        def open_port() -> None:
            for gate in self.proxies.values():
                gate.heal()

        self.mend("s1", Row("firewall", status, log, "open the port", 0), open_port)

    def old_directory(self) -> None:
        copy = self.copy_directory("s3", "yesterday")
        copied_at = time.monotonic()
        self.write_new_keys()
        self.wait(lambda: time.monotonic() > copied_at + 10, "the host runs for ten more seconds")
        self.kill("s3")
        shutil.rmtree(self.dir / "s3")
        copy.rename(self.dir / "s3")
        self.start("s3")
        status = self.await_status(11, "warning: s3 is fenced")
        log = self.await_log("s3", "fenced")
        self.admin("ok-to-stop", "s3")

        def rebuild() -> None:
            self.start_empty("s3")
            self.admin("apply", "replace", "s3", "s3")

        self.mend("s3", Row("old directory", status, log, "empty directory, apply replace s3 s3", 0), rebuild)

    def print_rows(self) -> None:
        print("\n| fault | status | log | remedy | whole after |\n| --- | --- | --- | --- | --- |")
        for row in self.rows:
            print(f"| {row.fault} | {row.status} | {row.log or 'nothing'} | {row.remedy} | {row.seconds:.1f} s |")

    def meet(self, fault: Callable[[], None]) -> None:
        self.log_offsets = {host: (self.dir / f"{host}.log").stat().st_size for host in HOSTS}
        fault()

    def meet_faults(self) -> None:
        for fault in (self.disk_full, self.quota_reached, self.flipped_bits, self.host_dead, self.disk_replaced,
                      self.wrong_cluster_file, self.firewall, self.old_directory):  # fmt: skip
            try:
                self.meet(fault)
            except unittest.SkipTest as reason:
                print(f"skipped: {fault.__name__}: {reason}")

    def read_everything(self) -> None:
        """Without each host in turn, so that reads need the fragments of the others."""
        for host in HOSTS:
            self.admin("ok-to-stop", host)
            self.kill(host)
            for prefix, key_count in self.prefixes.items():
                self.bench(prefix, key_count, "--mix", "c", "--no-fill")
            self.start(host)
            self.await_status(0, "healthy")

    def test_each_fault_is_named_and_mended_and_no_acknowledged_write_is_lost(self) -> None:
        with contextlib.ExitStack() as stack:
            self.begin(stack)
            stack.callback(self.print_rows)
            self.meet_faults()
            self.load.end()
            self.read_everything()
            self.assertTrue(self.cluster.check(*self.histories, flags=["--expect-no-failures"])["linearizable"])
            self.assertEqual(self.restarted, [])


if __name__ == "__main__":
    harness.main()
