"""
A bare Debian in a folder, for the tests of packages and of the wheel. It needs root, and scripts/setup.sh --full.

It is of this machine's release. All mounts are made in private mount namespaces, so none is left behind, and deleting a
folder cannot reach through one.
"""

import fcntl
import pathlib
import platform
import shutil
import subprocess

import harness

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
ENVIRONMENT = ["env", "-i", f"PATH={PATH}", "HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]
PRIVATE = ["unshare", "--mount", "--propagation", "private", "--pid", "--fork", "--kill-child", "--mount-proc"]
INSTALL_SECONDS_MAX = 1800

Result = subprocess.CompletedProcess[bytes]


def must(arguments: list[str]) -> None:
    harness.must(harness.run(arguments, seconds_max=INSTALL_SECONDS_MAX))


def base() -> pathlib.Path:
    """The result of debootstrap, which is kept for later runs."""
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    folder, partial = harness.WORK_DIR / f"debian-{release}", harness.WORK_DIR / f"debian-{release}.partial"
    harness.WORK_DIR.mkdir(parents=True, exist_ok=True)
    with open(harness.WORK_DIR / "debian.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            shutil.rmtree(partial, ignore_errors=True)
            must([*PRIVATE, "debootstrap", "--variant=minbase", release, str(partial)])
            for package in (partial / "var/cache/apt/archives").glob("*.deb"):
                package.unlink()
            partial.rename(folder)
    return folder


class Debian:
    """A new copy of `origin`, or of a minimal system, in the folder `root`. The caller deletes the folder."""

    def __init__(self, root: pathlib.Path, origin: "Debian | None" = None) -> None:
        self.root = root
        must(["cp", "-a", "--reflink=auto", str(origin.root if origin else base()), str(root)])
        for name in ("etc/hosts", "etc/resolv.conf"):
            shutil.copyfile(f"/{name}", root / name)

    def run(self, script: str, seconds_max: float = 120) -> Result:
        """In bash -e, as root in /, with this machine's network. Processes that the script leaves end with it."""
        enter = 'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"'
        command = [*PRIVATE, "sh", "-c", enter, str(self.root), *ENVIRONMENT, "bash", "-ec", script]
        result: Result = harness.run(command, seconds_max=seconds_max)
        return result

    def install(self, *words: str) -> None:
        """apt-get install, without recommended packages."""
        script = f"apt-get update -q && apt-get install -qy --no-install-recommends {' '.join(words)}"
        harness.must(self.run(script, INSTALL_SECONDS_MAX))
