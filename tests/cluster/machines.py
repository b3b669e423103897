"""
Machines that boot a bare Debian with its systemd, in containers, on a network that reaches nothing else.

Each has a cgroup of its own, and its mounts are in a private namespace. They end with the test's process.
"""

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Sequence

import debian
import harness


def start(stack: contextlib.ExitStack, arguments: list[str]) -> "subprocess.Popen[bytes]":
    process: subprocess.Popen[bytes] = harness.start(["setpriv", "--pdeathsig", "KILL", *arguments])
    stack.callback(harness.finish, process, 120)
    stack.callback(process.kill)
    return process


def start_network(stack: contextlib.ExitStack) -> str:
    """A network namespace with the bridge br0; returns its path."""
    script = "ip link add br0 type bridge && ip link set br0 up && echo ready && exec sleep infinity"
    holder = start(stack, ["unshare", "--net", "sh", "-c", script])
    assert holder.stdout and holder.stdout.readline() == b"ready\n", "cannot make a network namespace with a bridge"
    return f"/proc/{holder.pid}/ns/net"


def make_cgroup(stack: contextlib.ExitStack, name: str) -> pathlib.Path:
    mount = subprocess.check_output(["findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET"], text=True).strip()
    own = pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip()
    cgroup = pathlib.Path(mount + own) / f"areg-test-{os.getpid()}-{name}"
    cgroup.mkdir()

    def remove() -> None:
        harness.wait_until(lambda: "populated 0" in (cgroup / "cgroup.events").read_text(), 120, f"{name} ends")
        for folder, _, _ in os.walk(cgroup, topdown=False):
            os.rmdir(folder)

    stack.callback(remove)
    return cgroup


def children(pid: int) -> list[int]:
    try:
        return [int(word) for word in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    except OSError:
        return []


class Machine:
    """Boots `system`, and runs until `stack` is closed. It sees the block devices `devices`."""

    def __init__(self, stack: contextlib.ExitStack, system: debian.Debian, network: str, address: str,
                 devices: Sequence[str] = ()) -> None:
        self.root, self.name, self.address = system.root, system.root.name, address
        self.network, self.devices = network, devices
        self.power = stack.enter_context(contextlib.ExitStack())
        self.boot()

    def boot(self) -> None:
        # systemd-nspawn sees only its own cgroup, and a /run of its own.
        boot = ('mount -t cgroup2 none /sys/fs/cgroup && mount -t tmpfs none /run && exec systemd-nspawn --quiet '
                '--boot --register=no --keep-unit --link-journal=no --console=passive --network-bridge=br0 '
                '-D "$0" "$@"')
        links = ["nsenter", f"--net={self.network}", "ip", "link"]
        harness.wait_until(lambda: f"vb-{self.name}@".encode() not in harness.run(links).stdout, 120,
                           f"the last boot of {self.name} has left the network")
        self.container = start(self.power, [
            "sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(make_cgroup(self.power, self.name)),
            "nsenter", f"--net={self.network}", *debian.PRIVATE, "--cgroup", "sh", "-c", boot, str(self.root),
            *(f"--bind={device}" for device in self.devices)])
        self.pid = 0
        harness.wait_until(self.find_systemd, 120, f"{self.name} boots")
        debian.must(["nsenter", "--net", "-t", str(self.pid), "sh", "-c",
                     f"ip address add {self.address}/24 dev host0 && ip link set host0 up"])
        self.run("systemctl is-system-running --wait")

    def lose(self) -> None:
        """All its processes die, and its peers get no sign of that."""
        debian.must(["nsenter", "--net", "-t", str(self.pid), "ip", "link", "delete", "host0"])
        self.power.close()

    def shut_down(self) -> None:
        self.run("systemctl poweroff")
        self.container.wait(300)
        self.power.close()

    def find_systemd(self) -> bool:
        if self.container.poll() is not None:
            raise AssertionError(f"{self.name} cannot boot: {harness.finish(self.container, 10).stderr.decode()}")
        for child in [grandchild for child in children(self.container.pid) for grandchild in children(child)]:
            with contextlib.suppress(OSError):
                if (pathlib.Path(f"/proc/{child}/comm").read_text() == "systemd\n"
                        and pathlib.Path(f"/proc/{child}/root/run/systemd/private").exists()):
                    self.pid = child
        return self.pid != 0

    def command(self, script: str) -> list[str]:
        return ["nsenter", "--all", "--root", "--wd", "-t", str(self.pid), *debian.ENVIRONMENT, "bash", "-lec", script]

    def run(self, script: str) -> debian.Result:
        """In a login shell of root, with bash -e."""
        result: debian.Result = harness.run(self.command(script), seconds_max=600)
        return result

    def must(self, script: str) -> str:
        """The output of a script that has to succeed."""
        output: bytes = harness.must(self.run(script)).stdout
        return output.decode().strip()
