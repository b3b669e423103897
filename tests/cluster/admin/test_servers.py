"""
The manual's three servers with four disks each, under their own systemd and under load: machines are lost and reboot,
and disks are pulled, hang and are swapped. The admin runs no command that changes the cluster, until a key is rotated
and a server is replaced at the end.

It needs root, loop devices and Debian's archive, and takes some minutes: scripts/test.sh --full runs it. The machines
get the programs and the unit of this build; test_packages.py covers the packages.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

import debian
import harness
import machines

ADDRESSES = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.9"]  # the last one is for the replacement
DISKS = ["d1", "d2", "d3", "d4"]
ALL = {f"s{i}" for i in range(1, 13)}
DISK_BYTES = 2 << 30
SECONDS_MAX = 600
TIMEOUT_S = 30
REBUILD_AFTER = "20s"
EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


def manual_commands(heading: str) -> list[str]:
    """The blocks of shell commands in a section of deploy.md."""
    page = (harness.SOURCE_DIR / "docs/operate/deploy.md").read_text()
    section = re.split(r"(?m)^##+ ", page.partition(f"# {heading}\n")[2])[0]
    return re.findall(r"(?s)```sh\n(.*?)```", section)


def library_packages(programs: list[str]) -> set[str]:
    """The Debian packages with the libraries that these programs name, and with the cipher."""
    text = subprocess.check_output(["readelf", "--dynamic", *programs], text=True)
    names = {name for name in re.findall(r"NEEDED.*\[(.*)\]", text) if "libareg" not in name} | {"libcrypto.so.3"}
    owners = subprocess.check_output(["dpkg-query", "--search", *(f"*-linux-gnu/{name}" for name in names)], text=True)
    return {line.partition(":")[0] for line in owners.splitlines() if not line.startswith("diversion")}


class Servers(unittest.TestCase):
    def setUp(self) -> None:
        harness.WORK_DIR.mkdir(parents=True, exist_ok=True)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="servers-", dir=harness.WORK_DIR))
        self.addCleanup(shutil.rmtree, self.folder)
        system = self.make_system()
        self.stack = self.enterContext(contextlib.ExitStack())
        network = machines.start_network(self.stack)
        self.unused = {address: [self.make_device() for _ in range(len(DISKS) + 1)] for address in ADDRESSES}
        self.servers = [
            machines.Machine(self.stack, debian.Debian(self.folder / f"m{i}", system), network, address, [*devices])
            for i, (address, devices) in enumerate(self.unused.items(), 1)]
        self.admin = machines.Machine(self.stack, debian.Debian(self.folder / "admin", system), network, "10.0.0.99")
        self.history = self.admin.root / "root/load.jsonl"

    def make_system(self) -> debian.Debian:
        system = debian.Debian(self.folder / "system")
        programs = [harness.program(name) for name in ("aregd", "areg", "areg-reconfig", "areg-lab")]
        build = pathlib.Path(programs[0]).parents[1]
        library = build / "lib/libareg.so.0"
        system.install("systemd", "e2fsprogs", *library_packages([*programs, str(library)]))
        for program in programs:
            shutil.copy(program, system.root / "usr/bin")
        shutil.copy(library, system.root / "usr/lib")
        shutil.copy(build / "package/aregd@.service", system.root / "usr/lib/systemd/system")
        harness.must(system.run("ldconfig; useradd --system --user-group --home /var/lib/areg areg\n"
                                "mkdir /etc/areg /slots"))
        return system

    def make_device(self) -> str:
        """It is detached when its last user ends, also if this process is killed."""
        descriptor, path = tempfile.mkstemp(prefix="disk-", dir=self.folder)
        os.ftruncate(descriptor, DISK_BYTES)
        os.close(descriptor)
        device = subprocess.check_output(["losetup", "--find", "--show", path], text=True).strip()
        self.stack.enter_context(open(device, "rb"))
        debian.must(["losetup", "--detach", device])
        return device

    def tearDown(self) -> None:
        print(self.admin.run("areg-reconfig status; true").stdout.decode())
        print(self.admin.run("areg-reconfig history").stdout.decode())
        for server in self.servers:
            print(server.run("journalctl -u 'aregd@*' --lines 100").stdout.decode())

    # ------------------------------------------------------------ the admin

    def push_in(self, server: machines.Machine, disk: str, commands: str) -> None:
        """A container has no udev, so a link stands for the label of the file system."""
        device = self.unused[server.address].pop()
        server.must(f"ln -sfn {device} /slots/{disk}\n"
                    + commands.replace("LABEL=", "/slots/").replace("/dev/sdb", device).replace("d1", disk))

    def paste(self, line: str) -> None:
        """A line that a command has printed. The machines have no sshd."""
        if copy := re.fullmatch(r"scp (?:-r )?(\S+) root@(\S+):(\S+)", line):
            target = self.servers[ADDRESSES.index(copy[2])].root / copy[3].lstrip("/")
            debian.must(["cp", "-r", f"{self.admin.root}{os.path.join('/root', copy[1])}", str(target)])
        elif remote := re.fullmatch(r"ssh -n root@(\S+) (.*)", line):
            self.servers[ADDRESSES.index(remote[1])].must(remote[2])
        elif line.startswith("export "):
            self.admin.must(f"echo '{line}' >>/root/.profile")
        else:
            self.assertEqual(line, "areg-reconfig status")

    def deploy(self) -> None:
        self.assertEqual(self.admin.must("systemd-analyze verify aregd@s1.service 2>&1"), "")
        prepare, init = manual_commands("Servers with several disks")
        for server in self.servers:
            for disk in DISKS:
                self.push_in(server, disk, prepare)
        printed = self.admin.must("cd; " + init.replace("--auto-rebuild 30m", f"--auto-rebuild {REBUILD_AFTER}"))
        for line in re.findall(r"(?m)^  (.*)", printed.partition("\n\n")[2]):
            self.paste(line)
            if line == "areg-reconfig status":  # The rest starts a gateway, which these machines lack.
                break
        self.await_health(ALL)

    def run_and_paste(self, script: str) -> None:
        """For a command that prints steps, and waits for them."""
        command = harness.start(self.admin.command(f"cd; exec 2>&1; {script}"))
        has_pasted = False  # If the steps are quick, the command never says that it waits.
        while (line := command.stdout.readline()).startswith(b"  ") or not has_pasted:
            print(line.decode(), end="")
            self.assertTrue(line, "the command has ended")
            if line.startswith(b"  "):
                self.paste(line.decode().strip())
                has_pasted = True
        print(harness.must(harness.finish(command, SECONDS_MAX)).stdout.decode())

    def await_status(self, claim: Callable[[Any], bool], what: str) -> None:
        def is_so() -> bool:
            status = json.loads(self.admin.run("areg-reconfig status --json").stdout)
            if "health" in status and claim(status):
                return True
            time.sleep(1)  # A status of twelve hosts costs the load its CPU.
            return False

        begin = time.monotonic()
        harness.wait_until(is_so, SECONDS_MAX, what)
        print(f"{what}: after {time.monotonic() - begin:.0f} s", flush=True)

    def await_health(self, hosts: set[str]) -> None:
        def is_healthy(status: Any) -> bool:
            if status["health"] != "healthy" or {host["id"] for host in status["hosts"]} != hosts:
                return False
            text = self.admin.run("areg-reconfig status").stdout.decode()
            left = json.loads(self.admin.run("areg-reconfig progress --json").stdout)
            claim = f"on {len(hosts)} hosts, tolerates the loss of 2 more, or of 1 machine"
            return claim in text and not left["pending"]

        self.await_status(is_healthy, f"healthy with {len(hosts)} hosts")

    def await_load(self) -> None:
        harness.wait_for_progress(self.history, ("write",), SECONDS_MAX, client_count=4)

    # ------------------------------------------------------------ faults

    def pull(self, server: machines.Machine, disk: str) -> None:
        """From now on, the file system answers with I/O errors, and what was not flushed is lost."""
        self.assertEqual(server.must(f"findmnt -no FSTYPE /srv/{disk}"), "ext4")
        descriptor = os.open(f"/proc/{server.pid}/root/srv/{disk}", os.O_RDONLY)
        try:
            self.assertEqual(os.major(os.fstat(descriptor).st_dev), 7, "only a loop device may be shut down")
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(descriptor)

    def change(self, server: machines.Machine, disk: str) -> None:
        self.push_in(server, disk, *manual_commands("Change a disk"))

    def lose_each_machine(self) -> None:
        for server in self.servers[:3]:
            server.lose()
            self.await_status(lambda status: status["health"] == "at_risk", f"{server.name} is missed")
            self.await_load()
            server.boot()
            self.await_health(ALL)

    def reboot_all(self) -> None:
        self.reboot_begin_ns = time.monotonic_ns()
        for server in self.servers:
            server.shut_down()
        for server in self.servers:
            server.boot()
        self.await_health(ALL)
        self.reboot_end_ns = time.monotonic_ns()

    def pull_a_disk_and_change_it_later(self) -> None:
        self.pull(self.servers[0], "d2")
        self.await_health(ALL - {"s2"})
        self.change(self.servers[0], "d2")
        self.await_health(ALL)

    def let_a_disk_hang_and_change_it_later(self) -> None:
        server = self.servers[1]
        server.must("mountpoint /srv/d1 && fsfreeze --freeze /srv/d1")
        try:
            self.await_health(ALL - {"s5"})
            self.await_load()
        finally:
            server.must("fsfreeze --unfreeze /srv/d1")
        self.pull(server, "d1")
        self.change(server, "d1")
        self.await_health(ALL)

    def swap_a_disk(self) -> None:
        server = self.servers[2]
        self.pull(server, "d4")
        self.change(server, "d4")
        harness.wait_until(lambda: server.run("ls /srv/d4/areg/data.mdb").returncode == 0, SECONDS_MAX, "s12 starts")
        self.await_health(ALL)

    def rotate_a_key_and_replace_a_server(self) -> None:
        self.run_and_paste("areg-reconfig rotate s3")
        self.run_and_paste(*manual_commands("Replace a machine"))
        self.servers[1].lose()
        self.await_health(ALL)
        peers = json.loads(self.admin.must("areg-reconfig allow list --json"))["peers"]
        self.assertCountEqual([peer["name"] for peer in peers], [*ALL, "admin", "gateway"])
        self.servers[1].boot()

    def meets_reboot(self, operation: Any) -> bool:
        """An operation with an unknown outcome has no end in the history."""
        end_ns = operation["end_ns"] or operation["start_ns"] + TIMEOUT_S * 10**9
        return bool(end_ns >= self.reboot_begin_ns and operation["start_ns"] <= self.reboot_end_ns)

    def test_the_cluster_heals_without_a_command_and_no_operation_fails_outside_the_reboot(self) -> None:
        self.deploy()
        load = harness.start(self.admin.command(
            "echo $$ >/root/load.pid; exec areg-lab bench --mix a --keys 500 --value 1KiB..64KiB --rate 40 --depth 8 "
            f"--run 2h --timeout {TIMEOUT_S}s --history /root/load.jsonl"))
        for step in (self.lose_each_machine, self.reboot_all, self.pull_a_disk_and_change_it_later,
                     self.let_a_disk_hang_and_change_it_later, self.swap_a_disk,
                     self.rotate_a_key_and_replace_a_server):
            self.await_load()
            print(step.__name__, flush=True)
            step()
        self.await_load()
        self.admin.must("kill $(</root/load.pid)")
        print(harness.finish(load, 120).stdout.decode())
        print(self.admin.must("areg-lab check /root/load.jsonl; areg-reconfig scrub"))
        operations = harness.read_history(self.history)
        failed = [operation for operation in operations if operation["status"] != "ok"]
        print(f"{len(failed)} of {len(operations)} operations have failed")
        self.assertEqual([operation for operation in failed if not self.meets_reboot(operation)], [])
        slowest_ns = max(one["end_ns"] - one["start_ns"] for one in operations if not self.meets_reboot(one))
        print(f"outside the reboot, the slowest one took {slowest_ns / 1e9:.1f} s")


if __name__ == "__main__":
    unittest.main()
