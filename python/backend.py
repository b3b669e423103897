"""
Builds the package for pip, with nothing but Python itself: a wheel is an archive of its files and three lists.

The wheel includes the C library if that can be compiled here. $AREG_WHEEL_LIBRARY names a compiled libareg.so.0 to
include instead, or is "none".

As a program, it writes a wheel for other machines into a folder, or fails: python3 backend.py FOLDER
"""

from __future__ import annotations

import base64
import hashlib
import io
import os
import pathlib
import re
import sys
import tarfile
import tempfile
import zipfile

import bundle

FOLDER = pathlib.Path(__file__).resolve().parent
PROJECT = (FOLDER / "pyproject.toml").read_text(encoding="utf-8")

# The sources of the library are above this folder in the repository, and below it in an sdist.
IS_SDIST = (FOLDER / "PKG-INFO").exists()
SOURCE = FOLDER / "library" if IS_SDIST else FOLDER.parent
SOURCE_PARTS = ["CMakeLists.txt", "LICENSE", "client", "codec", "core", "include", "net", "scripts"]


def _setting(name: str) -> str:
    found = re.search(rf'^{name} = "(.*)"$', PROJECT, re.MULTILINE)
    assert found, name
    return found[1]


def _version() -> str:
    header = (SOURCE / "include/areg.h").read_text(encoding="utf-8")
    return ".".join(re.findall(r"^#define AREG_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)$", header, re.MULTILINE))


NAME = f"{_setting('name')}-{_version()}"


def _metadata() -> bytes:
    lines = [
        "Metadata-Version: 2.1",
        f"Name: {_setting('name')}",
        f"Version: {_version()}",
        f"Summary: {_setting('description')}",
        f"License: {_setting('license')}",
        f"Requires-Python: {_setting('requires-python')}",
    ]
    return "\n".join([*lines, ""]).encode()


def _package_files() -> list[pathlib.Path]:
    return [path for path in sorted(FOLDER.glob("areg*/*py*")) if path.is_file()]


def _bundle(*, must_be_portable: bool) -> bundle.Bundle:
    """As much as this machine can make: the library with its dependencies, the library alone, or nothing."""
    given = os.environ.get("AREG_WHEEL_LIBRARY")
    best = bundle.Bundle("any", {}, {})
    if given == "none" and not must_be_portable:
        return best
    if given and not os.path.isfile(given):
        sys.exit(f"areg: $AREG_WHEEL_LIBRARY must be the absolute path of {bundle.LIBRARY}, not {given!r}")
    with tempfile.TemporaryDirectory(prefix="areg-wheel-") as folder:
        work = pathlib.Path(folder)
        try:
            library = pathlib.Path(given).resolve() if given else bundle.compile_library(SOURCE, work)
            best = bundle.alone(library)
            best = bundle.self_contained(library, work)
        except bundle.Failure as failure:
            lacking = "the dependencies of the C library" if best.libraries else "the C library"
            message = f"areg: cannot include {lacking}: {failure}\nareg: run scripts/setup.sh to prepare for the build"
            if must_be_portable:
                sys.exit(message)
            print(message, file=sys.stderr)
    return best


def _write_wheel(directory: str, native: bundle.Bundle) -> str:
    info = f"{NAME}.dist-info"
    tag = f"py3-none-{native.platform}"
    is_pure = "false" if native.libraries else "true"
    files = {path.relative_to(FOLDER).as_posix(): path.read_bytes() for path in _package_files()}
    files.update({f"areg/lib/{name}": content for name, content in native.libraries.items()})
    files[f"{info}/licenses/LICENSE"] = (SOURCE / "LICENSE").read_bytes()
    files.update({f"{info}/licenses/{name}": text for name, text in sorted(native.licences.items())})
    files[f"{info}/METADATA"] = _metadata()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: areg\nRoot-Is-Purelib: {is_pure}\nTag: {tag}\n".encode()
    record = []
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        record.append(f"{name},sha256={digest},{len(content)}\n")
    files[f"{info}/RECORD"] = "".join([*record, f"{info}/RECORD,,\n"]).encode()
    wheel = f"{NAME}-{tag}.whl"
    with zipfile.ZipFile(pathlib.Path(directory) / wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)  # It has a fixed date, so the same files give the same wheel.
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    """The package and its metadata; returns the archive's name."""
    return _write_wheel(wheel_directory, _bundle(must_be_portable=False))


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """The sources, with those of the library; returns the archive's name."""
    sdist = f"{NAME}.tar.gz"
    with tarfile.open(pathlib.Path(sdist_directory) / sdist, "w:gz") as archive:
        for path in [FOLDER / "pyproject.toml", FOLDER / "backend.py", FOLDER / "bundle.py", *_package_files()]:
            archive.add(path, f"{NAME}/{path.relative_to(FOLDER)}")
        for part in SOURCE_PARTS:
            archive.add(SOURCE / part, f"{NAME}/library/{part}")
        info = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        info.size = len(_metadata())
        archive.addfile(info, io.BytesIO(_metadata()))
    return sdist


if __name__ == "__main__":
    if len(sys.argv) != 2 or not os.path.isdir(sys.argv[1]):
        sys.exit("usage: backend.py FOLDER (an existing one, for the wheel)")
    print(os.path.join(sys.argv[1], _write_wheel(sys.argv[1], _bundle(must_be_portable=True))))
