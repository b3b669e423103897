"""
The image of the Containerfile, and containers from it, without a container engine. It needs root, Debian's archive,
micromamba and scripts/setup.sh --full.

buildah runs each container in a chroot. This module adds what an engine would: a network namespace on a bridge that
reaches nothing else, a new address at each start, names in /etc/hosts, and signals.

AREG_IMAGE_STORE names a folder in which the image is kept for later runs, in place of building it for each.
"""

import contextlib
import ctypes
import itertools
import json
import os
import pathlib
import resource
import shutil
import signal
import subprocess
from collections.abc import Mapping, Sequence

import debian
import harness
import machines

IMAGE = "localhost/areg"
BASE = "localhost/debian"
MICROMAMBA = "localhost/micromamba"
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
OUTSIDE = "10.0.0.1"  # the address of the bridge itself
PATIENCE_S = 120
CLONE_NEWNS = 0x20000


class Image:
    """Create it before any thread: it gives this process a mount namespace of its own."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "a mount namespace needs root"
        debian.must(["mount", "--make-rprivate", "/"])
        store = pathlib.Path(os.environ.get("AREG_IMAGE_STORE") or stack.enter_context(harness.Workspace("image")).dir)
        (store / "tmp").mkdir(parents=True, exist_ok=True)
        stack.callback(harness.run, ["umount", "--lazy", f"{store}/root/overlay"])
        self.program = ["env", f"TMPDIR={store}/tmp", "buildah", "--root", f"{store}/root", "--runroot", f"{store}/run"]
        self.program += ["--storage-driver", "overlay"]
        if not self.has(BASE):
            container = self.buildah("from", "scratch")
            self.buildah("add", container, str(debian.base()), "/")
            self.buildah("commit", "--rm", container, BASE)
        if not self.has(MICROMAMBA):
            container = self.buildah("from", "--pull-never", BASE)
            self.buildah("copy", container, shutil.which("micromamba") or "micromamba", "/usr/bin/")
            self.buildah("copy", container, CERTIFICATES, CERTIFICATES)
            self.buildah("commit", "--rm", container, MICROMAMBA)
        if not self.has(IMAGE):
            self.buildah("build", "--isolation", "chroot", "--format", "docker", "--layers", "--pull-never",
                         "--build-arg", f"BASE={BASE}", "--build-arg", f"MICROMAMBA={MICROMAMBA}", "--tag", IMAGE,
                         str(harness.SOURCE_DIR))
        self.config = json.loads(self.buildah("inspect", "--type", "image", IMAGE))["Docker"]["config"]

    def has(self, name: str) -> bool:
        return bool(harness.run([*self.program, "inspect", "--type", "image", name]).returncode == 0)

    def buildah(self, *words: str) -> str:
        result = harness.must(harness.run([*self.program, *words], seconds_max=2 * debian.INSTALL_SECONDS_MAX))
        return str(result.stdout.decode().strip())


class Network:
    """The bridge, and the names of the containers that run on it. `folder` is for files of the containers."""

    def __init__(self, stack: contextlib.ExitStack, folder: pathlib.Path) -> None:
        self.folder = folder
        self.enter = ["nsenter", f"--net={machines.start_network(stack)}"]
        debian.must([*self.enter, "sh", "-c", f"ip address add {OUTSIDE}/24 dev br0 && ip link set lo up"])
        self.addresses: dict[str, str] = {}
        self._numbers = itertools.count(2)
        for name in "hosts", "resolv.conf":
            (folder / name).write_text("127.0.0.1 localhost\n" if name == "hosts" else "nameserver 127.0.0.1\n")
            (folder / name).chmod(0o644)

    def attach(self, name: str, pid: int) -> None:
        """Connect the network namespace of a process, under a new address."""
        number = next(self._numbers)
        self.addresses[name] = f"10.0.0.{number}"
        debian.must([*self.enter, "sh", "-c", f"ip link add v{number} type veth peer name eth0 netns {pid} && "
                                              f"ip link set v{number} master br0 up"])
        debian.must(["nsenter", "--net", "-t", str(pid), "sh", "-c",
                     f"ip address add {self.addresses[name]}/24 dev eth0 && ip link set eth0 up"])
        self._publish()

    def detach(self, name: str) -> None:
        del self.addresses[name]
        self._publish()

    def _publish(self) -> None:
        """In place, since the containers have this file mounted."""
        lines = ["127.0.0.1 localhost", *(f"{address} {name}" for name, address in self.addresses.items())]
        with open(self.folder / "hosts", "r+") as file:
            file.write("\n".join(lines).ljust(4000) + "\n")

    def run(self, script: str) -> debian.Result:
        """In bash -e, on the machine's side of the bridge."""
        result: debian.Result = harness.run([*self.enter, "bash", "-ec", script], seconds_max=PATIENCE_S)
        return result


def descendants(pid: int) -> list[int]:
    found = []
    for file in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [int(word) for word in file.read_text().split()]
    return found + [later for child in found for later in descendants(child)]


class Container:
    """Runs `command` (default: that of the image) until close(). mounts: SOURCE:TARGET[:ro]."""

    def __init__(self, image: Image, network: Network, name: str, command: Sequence[str] = (),
                 variables: Mapping[str, str] = {}, mounts: Sequence[str] = (), user: str = "",
                 is_connected: bool = True) -> None:
        self.image, self.name = image, name
        self.stack = contextlib.ExitStack()
        holder = machines.start(self.stack, ["unshare", "--net", "sh", "-c",
                                             "ip link set lo up && echo ready && exec sleep infinity"])
        harness.next_line(holder.stdout)
        if is_connected:
            network.attach(name, holder.pid)
            self.stack.callback(network.detach, name)
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]  # Engines pass this on; buildah would allow 1,024.
        container = image.buildah("from", "--pull-never", f"--ulimit=nofile=1024:{files_max}", IMAGE)
        self.stack.callback(image.buildah, "rm", container)
        image.buildah("mount", container)
        for volume in image.config["Volumes"].keys() & {mount.split(":")[1] for mount in mounts}:
            image.buildah("config", "--volume", f"{volume}-", container)  # buildah's own would hide the mount.

        memory = network.folder / f"{name}.shm"
        memory.mkdir(exist_ok=True)
        memory.chmod(0o1777)
        mounts = [*mounts, f"{memory}:/dev/shm", *(f"{network.folder}/{n}:/etc/{n}" for n in ("hosts", "resolv.conf"))]
        self._run = ["setpriv", "--pdeathsig", "KILL", "nsenter", "--net", "-t", str(holder.pid), *debian.PRIVATE,
                     *image.program, "run", "--isolation", "chroot", "--no-hosts",
                     *(f"--volume={mount}" for mount in mounts),
                     *(f"--env={key}={value}" for key, value in variables.items()),
                     *([f"--user={user}"] if user else []), container, "--"]
        self.command = list(command or image.config["Cmd"])
        self._log = network.folder / f"{name}.log"
        with open(self._log, "wb") as log:
            self.process = subprocess.Popen([*self._run, *image.config["Entrypoint"], *self.command],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=harness.environment())
        self.stack.callback(self.process.wait)
        self.stack.callback(self.process.kill)

    def close(self) -> None:
        self.stack.close()

    def log(self) -> str:
        return self._log.read_text(errors="replace")

    def execute(self, *words: str) -> debian.Result:
        """Like docker exec: without the entry point."""
        result: debian.Result = harness.run([*self._run, *words], seconds_max=PATIENCE_S)
        return result

    def is_healthy(self) -> bool:
        assert self.process.poll() is None, f"{self.name} has exited: {self.log()}"
        kind, *words = self.image.config["Healthcheck"]["Test"]
        assert kind == "CMD"
        return self.execute(*words).returncode == 0

    def await_health(self) -> None:
        harness.wait_until(self.is_healthy, PATIENCE_S, f"{self.name} is healthy; see {self._log}")

    def pid(self) -> int:
        """Of its program."""
        name = "areg-dev" if self.command[0] == "dev" else self.command[0]
        (pid,) = [pid for pid in descendants(self.process.pid)
                  if pathlib.Path(f"/proc/{pid}/comm").read_text().strip() == name]
        return pid

    def wait(self) -> int:
        """Returns the exit code, and closes the container."""
        code = self.process.wait(PATIENCE_S)
        self.close()
        return code

    def stop(self, number: signal.Signals | None = None) -> int:
        os.kill(self.pid(), number or signal.Signals[self.image.config["StopSignal"]])
        return self.wait()
