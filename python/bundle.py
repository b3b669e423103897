"""
The C library for a wheel: compiles it, and adds the shared libraries that it needs.

auditwheel is not used: it misses the cipher libraries, which are loaded with dlopen(), and pip would have to download
it.
"""

from __future__ import annotations

import os
import platform
import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

LIBRARY = "libareg.so.0"

# The loader takes two libraries with one name for the same. With this prefix, Python's ssl module never gets our
# libcrypto, nor do we get its. net/crypto/cipher.c has the prefix, too.
PREFIX = "areg-"

# Every system with glibc has these (PEP 600).
RUNTIME = re.compile(r"(libc|libm|libdl|librt|libpthread|libgcc_s|ld-linux[\w-]*)[.]so")

# The licences of these headers apply, too: their code is compiled into the library.
HEADERS = [Path("/usr/include/xxhash.h"), Path("/usr/include/msgpack/pack.h")]


class Failure(Exception):
    """A tool or a dependency is missing, or has failed."""


class Bundle(NamedTuple):
    """What a wheel gets beside the Python code."""

    platform: str
    libraries: dict[str, bytes]
    licences: dict[str, bytes]


def _run(*command: str | Path) -> str:
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                              env={**os.environ, "LC_ALL": "C"}, check=False)  # fmt: skip
    except OSError as error:
        raise Failure(f"cannot run {command[0]}: {error.strerror}") from None
    if done.returncode != 0:
        raise Failure(f"{command[0]} failed:\n{(done.stdout + done.stderr)[-2000:].strip()}")
    return done.stdout


def compile_library(source: Path, work: Path) -> Path:
    """Inside another project, areg builds only its library, and needs nothing that only hosts need."""
    (work / "CMakeLists.txt").write_text(
        'cmake_minimum_required(VERSION 4.4)\nproject(wheel C)\nadd_subdirectory("${AREG_SOURCE}" areg)\n'
    )
    build = work / "build"
    generator = "Ninja" if shutil.which("ninja") else "Unix Makefiles"
    _run("cmake", "-S", work, "-B", build, "-G", generator, f"-DAREG_SOURCE={source}", "-DCMAKE_BUILD_TYPE=Release")
    jobs = os.environ.get("AREG_JOBS") or str(len(os.sched_getaffinity(0)))
    _run("cmake", "--build", build, "--target", "libareg", "--parallel", jobs)
    return build / "areg" / "lib" / LIBRARY


def alone(library: Path) -> Bundle:
    """For this machine only: the library uses the system's libraries."""
    return Bundle(f"linux_{platform.machine()}", {LIBRARY: library.read_bytes()}, {})


def _ciphers() -> dict[str, Path]:
    """The cipher libraries that belong to the compiler's headers, by the names under which they are loaded."""
    found = {}
    for name in ("libcrypto.so", "libIPSec_MB.so"):
        path = Path(_run(*os.environ.get("CC", "cc").split(), f"-print-file-name={name}").strip())
        if path.is_absolute():
            found[_run("patchelf", "--print-soname", path).strip()] = path.resolve()
        elif name == "libcrypto.so":
            raise Failure(f"the compiler does not find {name}")
    return found


def _dependencies(library: Path) -> dict[str, Path]:
    """Direct and indirect ones, by name."""
    found = {}
    for name, path in re.findall(r"^\s*(\S+) => (.+?)(?: \(0x\w+\))?$", _run("ldd", library), re.MULTILINE):
        if path == "not found":
            raise Failure(f"{library} needs {name}, which is not installed")
        if not RUNTIME.match(name):
            found[name] = Path(path).resolve()
    return found


def _licences(files: list[Path]) -> dict[str, bytes]:
    """The copyright files of the Debian packages that have these files, and the licences to which they refer."""
    # dpkg may know a file of /usr/lib as one of /lib.
    owners = _run("dpkg-query", "--search", *(f"*{str(file).removeprefix('/usr')}" for file in files))
    packages = sorted(set(re.findall(r"^([a-z0-9][a-z0-9.+-]+(?::\w+)?): /", owners, re.MULTILINE)))
    sources = _run("dpkg-query", "--show", "-f", "${Package}: ${source:Package} ${source:Version}\n", *packages)
    system = re.findall(r'^PRETTY_NAME="?([^"\n]*)', Path("/etc/os-release").read_text("utf-8"), re.MULTILINE)
    heading = f"This wheel has code from these packages of {''.join(system)}, each with its source package:\n"
    licences = {"SOURCES": (heading + sources).encode()}
    for package in packages:
        name = package.partition(":")[0]
        text = licences[f"{name}/copyright"] = Path("/usr/share/doc", name, "copyright").read_bytes()
        for common in Path("/usr/share/common-licenses").iterdir():
            if re.search(re.escape(bytes(common)) + rb"(?![\w-]|[.]\d)", text):
                licences[f"common-licenses/{common.name}"] = common.read_bytes()
    return licences


def _manylinux(files: list[Path]) -> str:
    """The tag for the newest glibc that one of the files needs."""
    headers = _run("objdump", "--private-headers", *files).replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36")
    minor = max(map(int, re.findall(r" GLIBC_2[.](\d+)", headers)))
    return f"manylinux_2_{minor}_{platform.machine()}"


def self_contained(library: Path, work: Path) -> Bundle:
    """For any machine with a new enough glibc. Needs patchelf, and dpkg for the licences."""
    others = _ciphers()
    for path in [library, *others.values()]:
        others.update(_dependencies(path))
    try:
        licences = _licences([*others.values(), *HEADERS])
    except OSError as error:
        raise Failure(f"cannot read a licence: {error}") from None
    copies = []
    for name, path in {LIBRARY: library, **others}.items():
        copy = work / (name if name == LIBRARY else PREFIX + name)
        shutil.copyfile(path, copy)
        _run("patchelf", "--set-soname", PREFIX + name, copy)
        for needed in _run("patchelf", "--print-needed", copy).split():
            if needed in others:
                _run("patchelf", "--replace-needed", needed, PREFIX + needed, copy)
        _run("patchelf", "--set-rpath", "$ORIGIN", copy)
        copies.append(copy)
    return Bundle(_manylinux(copies), {copy.name: copy.read_bytes() for copy in copies}, licences)
