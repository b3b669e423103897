"""Builds the package for pip, with nothing but Python itself: a wheel is an archive of its files and three lists."""

from __future__ import annotations

import base64
import hashlib
import io
import pathlib
import re
import tarfile
import zipfile

FOLDER = pathlib.Path(__file__).parent
PROJECT = (FOLDER / "pyproject.toml").read_text(encoding="utf-8")


def _setting(name: str) -> str:
    found = re.search(rf'^{name} = "(.*)"$', PROJECT, re.MULTILINE)
    assert found, name
    return found[1]


def _version() -> str:
    """From the repository's areg.h. An unpacked sdist has it in its metadata."""
    if (FOLDER / "PKG-INFO").exists():
        path, pattern = FOLDER / "PKG-INFO", r"^Version: (.+)$"
    else:
        path, pattern = FOLDER / "../include/areg.h", r"^#define AREG_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)$"
    return ".".join(re.findall(pattern, path.read_text(encoding="utf-8"), re.MULTILINE))


NAME = f"{_setting('name')}-{_version()}"


def _metadata() -> bytes:
    lines = [
        "Metadata-Version: 2.1",
        f"Name: {_setting('name')}",
        f"Version: {_version()}",
        f"Summary: {_setting('description')}",
        f"Requires-Python: {_setting('requires-python')}",
    ]
    return "\n".join([*lines, ""]).encode()


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    """The package and its metadata; returns the archive's name."""
    files = {path.relative_to(FOLDER).as_posix(): path.read_bytes() for path in sorted(FOLDER.glob("areg*/*py*"))
             if path.is_file()}  # fmt: skip
    info = f"{NAME}.dist-info"
    files[f"{info}/METADATA"] = _metadata()
    files[f"{info}/WHEEL"] = b"Wheel-Version: 1.0\nGenerator: areg\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    record = []
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        record.append(f"{name},sha256={digest},{len(content)}\n")
    files[f"{info}/RECORD"] = "".join([*record, f"{info}/RECORD,,\n"]).encode()
    wheel = f"{NAME}-py3-none-any.whl"
    with zipfile.ZipFile(pathlib.Path(wheel_directory) / wheel, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return wheel


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """The sources; returns the archive's name."""
    sdist = f"{NAME}.tar.gz"
    with tarfile.open(pathlib.Path(sdist_directory) / sdist, "w:gz") as archive:
        for path in [FOLDER / "pyproject.toml", FOLDER / "backend.py", *sorted(FOLDER.glob("areg*/*py*"))]:
            if path.is_file():
                archive.add(path, f"{NAME}/{path.relative_to(FOLDER)}")
        info = tarfile.TarInfo(f"{NAME}/PKG-INFO")
        info.size = len(_metadata())
        archive.addfile(info, io.BytesIO(_metadata()))
    return sdist
