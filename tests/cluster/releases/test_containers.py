"""
Hosts and clients in containers: mounted key files, names that resolve late, cgroups, and too few descriptors.

All of it runs in a network and mounts of its own, so no look-up of a name leaves this process's namespaces.
"""

import contextlib
import ctypes
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Sequence

import harness

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
PATIENCE_S = harness.COMMAND_SECONDS_MAX
USER, GROUP = 4321, 4322
AS_USER = ("setpriv", f"--reuid={USER}", f"--regid={USER}", f"--groups={GROUP}", "--pdeathsig=keep")
AS_FIRST_PROCESS = ("unshare", "--pid", "--mount-proc", "--kill-child")
MIB = 1 << 20
Word = str | pathlib.Path


def enter_namespaces() -> bool:
    commands = (["mount", "--make-rprivate", "/"], ["ip", "link", "set", "lo", "up"], [*AS_USER, "true"])
    return ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) == 0 and all(
        harness.run(["env", *command]).returncode == 0 for command in commands
    )


class Container(unittest.TestCase):
    """A directory that every user can enter, with the programs in it, and a cluster file for one host."""

    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="areg-test-")))
        self.mount(self.dir, "-t", "tmpfs", "-o", "mode=1777", "tmpfs")
        for name in ("bin", "lib"):
            (self.dir / name).mkdir()
            self.mount(self.dir / name, "--bind", harness.BIN_DIR.parent / name)
        self.port = harness.free_port()
        self.address = f"tcp://127.0.0.1:{self.port}"
        self.write_genesis(self.address)
        self.log_path = self.dir / "log"

    def mount(self, target: Word, *arguments: Word) -> None:
        harness.must(harness.run(["mount", *arguments, target]))
        self.addCleanup(lambda: harness.must(harness.run(["umount", "--lazy", target])))

    def write_genesis(self, address: str) -> None:
        harness.write_genesis(self.dir / "genesis.conf", {"s1": address}, code="repl:1", decided=True)
        (self.dir / "genesis.conf").chmod(0o644)

    def command(self, program: str, *arguments: Word, prefix: Sequence[Word] = ()) -> list[Word]:
        return [*prefix, "env", f"LD_LIBRARY_PATH={self.dir}/lib", self.dir / "bin" / program, *arguments]

    def call(self, program: str, *arguments: Word, prefix: Sequence[Word] = (), code: int = 0) -> str:
        result = harness.run(self.command(program, *arguments, prefix=prefix), cwd=self.dir)
        output: str = (result.stdout + result.stderr).decode()
        self.assertEqual(result.returncode, code, output)
        return output

    def begin(self, *flags: Word, prefix: Sequence[Word] = ()) -> subprocess.Popen[bytes]:
        """Start the host with a new log."""
        source = () if "--join" in flags else ("--genesis", "genesis.conf")
        own = ("--id", "s1", "--data", "data", "--reserve", "0")
        command = self.command("aregd", *source, *own, *flags, prefix=prefix)
        with open(self.log_path, "wb") as log:
            host = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *command], stderr=log, cwd=self.dir,
                                    env=harness.environment())
        self.addCleanup(host.wait)
        self.addCleanup(host.kill)
        return host

    def await_log(self, words: str) -> str:
        try:
            harness.wait_until(lambda: words in self.log_path.read_text(), PATIENCE_S, words)
        except AssertionError:
            self.fail(f"{words!r} is not in the log:\n{self.log_path.read_text()}")
        return self.log_path.read_text()

    def stop(self, host: subprocess.Popen[bytes]) -> None:
        host.terminate()
        self.assertEqual(host.wait(PATIENCE_S), 0, self.log_path.read_text())

    def write_keys(self) -> tuple[str, ...]:
        """Returns the flags of the admin."""
        harness.write_keys(self.dir, ["s1"])
        (self.dir / "allow.conf").chmod(0o644)
        return "--seeds", f"{self.address}/{harness.public_key(self.dir, 's1')}", "--secret", "admin.secret"


class KeyFiles(Container):
    def setUp(self) -> None:
        super().setUp()
        self.admin = self.write_keys()
        self.call("areg-reconfig", "keygen", "--values", "values")
        self.generation = 0
        self.volume = self.dir / "volume"
        for name in ("volume", "mounted"):
            (self.dir / name).mkdir()
            (self.dir / name).chmod(0o755)
        self.mount(self.dir / "mounted", "--bind", "-o", "ro", self.volume)

    def publish(self, mode: int = 0o440, group: int = GROUP) -> None:
        """Put the present secrets into the read-only directory "mounted", in the way of Kubernetes."""
        self.generation += 1
        folder = self.volume / f"..{self.generation}"
        folder.mkdir()
        folder.chmod(0o755)
        for name in ("s1.secret", "admin.secret", "values"):
            (folder / name).write_bytes((self.dir / name).read_bytes())
            os.chown(folder / name, 0, group)
            (folder / name).chmod(mode)
            if self.generation == 1:
                (self.volume / name).symlink_to(f"..data/{name}")
        (self.volume / "..next").symlink_to(folder.name)
        (self.volume / "..next").rename(self.volume / "..data")

    def test_mounted_keys_of_every_kind_work_and_are_read_again_after_the_link_is_swapped(self) -> None:
        self.publish()
        host = self.begin("--secret", "mounted/s1.secret", "--allow", "allow.conf", prefix=AS_USER)
        self.await_log("ready on")
        client = (*AS_USER, "env", "AREG_SECURITY_VALUES=mounted/values")
        flags = (*self.admin[:2], "--secret", "mounted/admin.secret")
        self.call("areg", "log", "append", *flags, "news", "first", prefix=client)
        follower = harness.start(self.command("areg", "log", "follow", *flags, "--from", "1", "news",
                                              prefix=("env", "-C", self.dir, *client)))
        self.addCleanup(follower.communicate)
        self.addCleanup(follower.kill)

        def next_record() -> bytes:
            self.assertTrue(select.select([follower.stdout], [], [], PATIENCE_S)[0])
            return bytes(follower.stdout.readline())

        self.assertIn(b"first", next_record())
        (self.dir / "s1.secret").unlink()
        key = harness.keygen(self.dir, "s1")
        self.assertIn("role host", self.call("areg-reconfig", "allow", "add", "s1", key, *flags, prefix=AS_USER))
        for _ in range(2):
            self.call("areg-reconfig", "keygen", "--values", "values")
        self.publish()
        self.call("areg", "log", "append", *flags, "news", "second", prefix=client)
        self.assertIn(b"second", next_record())
        host.send_signal(signal.SIGHUP)
        new = ("--seeds", f"{self.address}/{key}", *flags[2:])
        harness.wait_until(lambda: harness.run(self.command("areg", "ping", *new), cwd=self.dir).returncode == 0,
                           PATIENCE_S, "the host uses its new key")
        self.stop(host)

    def show(self, path: str, code: int = 0) -> str:
        return self.call("areg-reconfig", "keygen", "--show", path, prefix=AS_USER, code=code)

    def test_a_refusal_names_a_remedy_that_fits_the_file(self) -> None:
        for mode in (0o644, 0o444, 0o460):
            self.publish(mode)
            self.assertIn("defaultMode: 0440", self.show("mounted/s1.secret", code=7))
        self.publish(group=0)
        self.assertIn("fsGroup", self.show("mounted/s1.secret", code=7))
        self.publish(0o640)
        self.show("mounted/s1.secret")
        (self.dir / "s1.secret").chmod(0o644)
        self.assertIn(f"run chown {USER} and chmod 600", self.show("s1.secret", code=7))
        os.chown(self.dir / "s1.secret", USER, GROUP)
        (self.dir / "s1.secret").chmod(0o640)
        self.assertIn("run chmod 600", self.show("s1.secret", code=7))
        (self.dir / "s1.secret").chmod(0o600)
        self.show("s1.secret")

    def test_a_credential_of_systemd_works_and_keeps_its_list_in_a_rotation(self) -> None:
        owner, user, group, mask, other = 1, 2, 4, 16, 32
        entries = ((owner, 4, -1), (user, 4, USER), (group, 0, -1), (mask, 4, -1), (other, 0, -1))
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        try:
            os.setxattr(self.dir / "s1.secret", "system.posix_acl_access", acl)
        except OSError:
            self.skipTest("tmpfs has no access control lists")
        self.show("s1.secret")
        os.chown(self.dir / "values", USER, USER)
        os.setxattr(self.dir / "values", "system.posix_acl_access", acl)
        self.call("areg-reconfig", "keygen", "--values", "values", prefix=AS_USER)
        self.assertEqual(os.getxattr(self.dir / "values", "system.posix_acl_access"), acl)

    def test_a_rotation_of_value_keys_keeps_the_file_readable_for_its_group(self) -> None:
        values = self.dir / "values"
        os.chown(values, 0, GROUP)
        values.chmod(0o440)
        self.call("areg-reconfig", "keygen", "--values", "values")
        self.assertEqual((values.stat().st_gid, values.stat().st_mode & 0o777), (GROUP, 0o440))


class Rotation(Container):
    def test_a_new_key_keeps_the_role_and_prefixes_of_its_name_unless_others_are_given(self) -> None:
        admin = self.write_keys()
        self.begin(*harness.key_flags(self.dir, "s1"))
        self.await_log("ready on")

        def add(file: str, *flags: str) -> tuple[str, list[str]]:
            if not (self.dir / f"{file}.secret").exists():
                harness.keygen(self.dir, file)
            output = self.call("areg-reconfig", "allow", "add", "web", f"{file}.secret", "--json", *admin, *flags)
            (peer,) = json.loads(output.splitlines()[0])["peers"]
            return peer["role"], peer["prefixes"]

        add("first", "--role", "write", "--prefix", "app/")
        self.assertEqual(add("second"), ("write", ["app/"]))
        for _ in range(2):
            self.assertEqual(add("third", "--role", "write"), ("write", ["app/"]))
        self.call("areg", "put", "app/k", "v", *admin[:2], "--secret", "third.secret")
        self.call("areg", "put", "other", "v", *admin[:2], "--secret", "third.secret", code=7)
        self.assertEqual(add("fourth", "--role", "read"), ("read", ["app/"]))
        self.assertIn("different roles", self.call("areg-reconfig", "allow", "add", "web", "1" * 64, *admin, code=2))
        self.assertEqual(add("fourth", "--all"), ("read", []))
        self.assertEqual(add("fourth", "--prefix", "new/"), ("read", ["new/"]))
        for file in ("first", "second", "third", "fourth"):
            self.call("areg-reconfig", "allow", "del", f"{file}.secret", *admin)
        self.assertEqual(add("fifth"), ("read", ["new/"]))
        self.assertEqual(add("sixth", "--role", "admin"), ("admin", []))


class Names(Container):
    def setUp(self) -> None:
        super().setUp()
        files = {"hosts": "", "nsswitch.conf": "hosts: files dns\n",
                 "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n"}
        (self.dir / "etc").mkdir()
        for name, text in files.items():
            (self.dir / "etc" / name).write_text(text)
        if os.path.isdir("/var/run/nscd"):  # It would look names up for us, outside.
            self.mount("/var/run/nscd", "-t", "tmpfs", "tmpfs")
        self.mount("/etc", "--bind", self.dir / "etc")
        self.named = f"tcp://s1.areg.test:{self.port}"
        self.write_genesis(self.named)

    def test_a_host_waits_until_its_name_resolves_to_this_machine(self) -> None:
        admin = self.write_keys()
        host = self.begin(*harness.key_flags(self.dir, "s1"))
        self.assertIn("keeps trying", self.await_log(f"the name in {self.named} does not resolve yet"))
        (self.dir / "etc/hosts").write_text("192.0.2.1 s1.areg.test\n")
        self.await_log("which does not belong to this machine")
        (self.dir / "etc/hosts").write_text("127.0.0.1 s1.areg.test\n")
        self.assertEqual(self.await_log(f"ready on tcp://0.0.0.0:{self.port}").count("does not resolve"), 1)
        self.call("areg", "put", "k", "v", *admin)
        self.stop(host)

    def reached(self, entries: str, *flags: Word) -> set[str]:
        """The addresses at which a host accepts connections, if its name has these entries."""
        numbers = ("127.0.1.1", "10.9.0.1", "10.9.0.2", "fd09::1")
        for number in numbers[1:]:
            if harness.run(["ip", "address", "replace", number, "dev", "lo"]).returncode != 0:
                self.skipTest("this kernel has no IPv6")
        lines = [f"{number} s1.areg.test\n" for number in entries.split()]
        (self.dir / "etc/hosts").write_text("".join(lines) + "127.0.1.2 s2.areg.test\n")
        (self.dir / "etc/host.conf").write_text("multi on\n")
        shutil.rmtree(self.dir / "data", ignore_errors=True)
        host = self.begin(*flags)
        self.await_log("ready on")
        found = set()
        for number in numbers:
            with contextlib.suppress(ConnectionRefusedError), socket.create_connection((number, self.port), PATIENCE_S):
                found.add(number)
        if "fd09::1" in found:
            seed = f"tcp://[fd09::1]:{self.port}/{harness.public_key(self.dir, 's1')}"
            self.call("areg", "put", "k", "v", "--seeds", seed, "--secret", "admin.secret")
        self.stop(host)
        return found

    def test_a_closed_host_is_reached_if_its_name_leads_to_loopback_or_to_both_kinds_of_address(self) -> None:
        self.write_keys()
        keys = harness.key_flags(self.dir, "s1")
        for flags in (), ("--listen", self.named):
            self.assertEqual(self.reached("127.0.1.1", *keys, *flags), {"127.0.1.1", "10.9.0.1", "10.9.0.2", "fd09::1"})
        self.assertEqual(self.reached("10.9.0.1 fd09::1 10.9.0.1 fd09::7", *keys), {"10.9.0.1", "fd09::1"})
        self.assertNotIn(" warn ", self.log_path.read_text())
        self.assertEqual(self.reached("127.0.1.1", *keys, "--listen", f"tcp://127.0.1.1:{self.port}"), {"127.0.1.1"})

    def test_a_host_that_admits_everybody_keeps_one_address_and_names_the_cause(self) -> None:
        harness.write_keys(self.dir, ["s1"], is_closed=False)
        for flags in (), harness.key_flags(self.dir, "s1"):
            self.assertEqual(self.reached("127.0.1.1", *flags, "--metrics", "s1.areg.test:0"), {"127.0.1.1"})
            for loss in "reach this host", "read the metrics":
                self.assertRegex(self.log_path.read_text(), f" warn .*127.0.1.1 .*/etc/hosts.*cannot {loss}")
            self.assertEqual(self.reached("10.9.0.1 fd09::1", *flags), {"10.9.0.1"})
            self.assertRegex(self.log_path.read_text(), " warn .*fd09::1.*set listen")

    def test_hosts_on_several_loopback_addresses_can_share_a_port(self) -> None:
        self.write_keys()
        hosts = {"s1": self.named, "s2": self.named.replace("s1", "s2")}
        harness.write_genesis(self.dir / "genesis.conf", hosts, code="repl:2")
        self.assertEqual(self.reached("127.0.1.1", *harness.key_flags(self.dir, "s1")), {"127.0.1.1"})

    def test_a_gateway_warns_if_its_name_leads_to_loopback(self) -> None:
        (self.dir / "etc/hosts").write_text("127.0.1.1 s1.areg.test\n")
        self.call("areg-s3", "user", "add", "ann", "--users", "users")
        flags = "--seeds", self.address, "--users", "users", "--listen", "s1.areg.test:0", "--metrics", "wrong"
        self.assertIn("/etc/hosts", self.call("areg-s3", "serve", *flags, code=2))

    def test_a_signal_ends_the_wait_also_while_the_name_server_is_silent(self) -> None:
        host = self.begin("--listen", self.named)
        self.await_log("does not resolve yet")
        self.stop(host)
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.bind(("127.0.0.1", 53))
            host = self.begin()
            self.await_log("the name server is slow")
            self.stop(host)

    def test_a_signal_ends_a_waiting_host_that_is_the_first_process_of_its_container(self) -> None:
        join = ("--join", self.named, "--listen", self.address)
        for flags, words, code in ((join, "getting the description", 143), ((), "does not resolve yet", 0)):
            parent = self.begin(*flags, prefix=AS_FIRST_PROCESS)
            self.await_log(words)
            os.kill(int(pathlib.Path(f"/proc/{parent.pid}/task/{parent.pid}/children").read_text()), signal.SIGTERM)
            self.assertEqual(parent.wait(PATIENCE_S / 2), code)


class Cgroups(Container):
    def resources(self, groups: str, files: dict[str, object], *flags: str) -> tuple[int, int]:
        """The cores and the MiB of a host that finds `groups` in /proc/self/cgroup, and `files` in /sys/fs/cgroup."""
        root = pathlib.Path(tempfile.mkdtemp(dir=self.dir))
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(f"{content}\n")
        (self.dir / "groups").write_text(f"{groups}\n")
        script = 'mount --bind "$0" /sys/fs/cgroup && mount --bind groups /proc/$$/cgroup && exec "$@"'
        host = self.begin(*flags, prefix=("unshare", "--mount", "sh", "-c", script, root))
        ((cores, mib),) = re.findall(r"(\d+) cores?, limits.memory (\d+) ?MiB", self.await_log("ready on"))
        self.stop(host)
        return int(cores), int(mib)

    def test_the_default_memory_and_the_cores_follow_the_lowest_limit_on_the_way_to_the_top(self) -> None:
        cores = len(os.sched_getaffinity(0))
        v1 = "4:memory:/a/b\n3:cpuset:/a\n2:cpu,cpuacct:/a/b\n1:name=systemd:/c\n0::/"
        cases: list[tuple[str, dict[str, object], tuple[int, int]]] = [
            ("0::/", {"memory.max": 256 * MIB, "cpu.max": "50000 100000"}, (1, 128)),
            ("0::/", {"memory.max": "max", "memory.high": "max", "cpu.max": "max 100000"}, (cores, 512)),
            ("0::/", {"memory.max": 8 << 30, "cpu.max": "150000 100000"}, (min(cores, 2), 512)),
            ("0::/a/b:c", {"a/b:c/memory.max": "max", "a/memory.high": 300 * MIB, "a/cpu.max": "1 1"}, (1, 150)),
            ("0::/a", {"a/cpuset.cpus.effective": 3, "b/memory.max": MIB}, (1, 512)),
            ("0::/a", {"a/cpuset.cpus.effective": "0,2-9999", "cpuset.cpus.effective": 1}, (cores, 512)),
            ("0::/docker/1/a", {"a/memory.max": 400 * MIB}, (cores, 200)),
            (v1, {"memory/a/b/memory.limit_in_bytes": (1 << 63) - 4096, "memory/a/memory.limit_in_bytes": 200 * MIB,
                  "cpu,cpuacct/a/cpu.cfs_quota_us": 9, "cpu,cpuacct/a/cpu.cfs_period_us": 10}, (1, 100)),
            (v1, {"memory/memory.limit_in_bytes": 100 * MIB, "cpuset/a/cpuset.effective_cpus": "1-1"}, (1, 64)),
            (v1, {"cpu/cpu.cfs_quota_us": -1, "cpu/cpu.cfs_period_us": 100000}, (cores, 512)),
            ("nonsense\n:\n0::", {"memory.max": "", "cpu.max": "5 0", "cpuset.cpus.effective": "3-"}, (cores, 512)),
        ]
        for groups, files, expected in cases:
            with self.subTest(files=files):
                self.assertEqual(self.resources(groups, files), expected)

    def test_a_memory_limit_that_is_set_stays_and_gets_a_warning_if_the_cgroup_is_too_small(self) -> None:
        self.assertEqual(self.resources("0::/", {"memory.max": 256 * MIB}, "--memory", "300MiB")[1], 300)
        self.assertIn("the cgroup allows only 256 MiB", self.log_path.read_text())


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Descriptors(Container):
    def run_out(self, limit: int, flags: Sequence[str], client: Sequence[str]) -> None:
        host = self.begin(*flags, prefix=("prlimit", f"--nofile={limit}"))
        self.await_log("ready on")
        with contextlib.ExitStack() as stack:
            for _ in range(100):
                stack.enter_context(socket.create_connection(("127.0.0.1", self.port), PATIENCE_S))
            self.assertIn("Too many open files", self.await_log("no new connection can be accepted"))
            before = cpu_seconds(host.pid)
            time.sleep(0.5)  # the time of the measurement
            self.assertLess(cpu_seconds(host.pid) - before, 0.15)
        self.call("areg", "put", "k", "v", "--timeout", "20s", *client)
        self.await_log("new connections can be accepted again")
        self.stop(host)

    def test_a_host_without_a_key_says_so_does_not_spin_and_recovers(self) -> None:
        self.run_out(48, (), ("--seeds", self.address))

    def test_a_host_with_a_key_says_so_does_not_spin_and_recovers(self) -> None:
        self.run_out(48, harness.key_flags(self.dir, "s1"), self.write_keys())

    def test_a_host_says_so_when_its_limit_makes_it_drop_handshakes(self) -> None:
        self.run_out(128, harness.key_flags(self.dir, "s1"), self.write_keys())


if __name__ == "__main__":
    if not enter_namespaces():
        print("skipped: this needs root, namespaces, ip and setpriv")
        sys.exit(77)
    harness.main()
