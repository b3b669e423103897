"""
Builds the TypeScript package, and programs that use it, in copies below build/. So the source tree stays clean.

Run as a script, it only installs the tools from npm. That is the only step that needs the network.
"""

import fcntl
import functools
import hashlib
import json
import shutil

import harness
from harness import must

SOURCE_DIR = harness.SOURCE_DIR / "client/typescript"
BUILD_DIR = harness.SOURCE_DIR / "build/typescript"
SECONDS_MAX = 300


def npm(folder, *arguments):
    command = ["npm", *arguments, "--no-audit", "--no-fund", "--no-update-notifier"]
    return must(harness.run(command, cwd=folder, seconds_max=SECONDS_MAX))


def _digest(paths):
    digest = hashlib.sha256()
    for path in sorted(paths):
        digest.update(b"%s\0%s\0" % (path.name.encode(), path.read_bytes()))
    return digest.hexdigest()[:16]


def _once(folder, make):
    """Fill the folder, unless a test has done so. Tests may run at the same time."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    with open(folder.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / ".complete").exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            make(folder)
            (folder / ".complete").touch()
    return folder


@functools.cache
def tools():
    """A folder whose node_modules has the package's devDependencies."""
    manifests = [SOURCE_DIR / "package.json", SOURCE_DIR / "package-lock.json"]

    def install(folder):
        for path in manifests:
            shutil.copy(path, folder)
        npm(folder, "ci", "--prefer-offline", "--ignore-scripts")

    return _once(BUILD_DIR / f"tools-{_digest(manifests)}", install)


def run_tool(name, folder, *arguments):
    """Run tsc or eslint, which must succeed."""
    must(harness.run([tools() / "node_modules/.bin" / name, *arguments], cwd=folder, seconds_max=SECONDS_MAX))


def copy_sources(folder):
    """Make the folder a copy of the package's sources, with the tools."""
    generated = shutil.ignore_patterns("node_modules", "dist", "*.tgz")
    shutil.copytree(SOURCE_DIR, folder, dirs_exist_ok=True, ignore=generated)
    (folder / "node_modules").symlink_to(tools() / "node_modules")


@functools.cache
def tarball():
    """The result of npm pack."""
    def pack(folder):
        copy_sources(folder)
        npm(folder, "pack")

    sources = [*SOURCE_DIR.glob("*.json"), *SOURCE_DIR.glob("src/*")]
    folder = _once(BUILD_DIR / f"package-{_digest(sources)}", pack)
    return next(folder.glob("areg-*.tgz"))


@functools.cache
def project():
    """A new project that has installed only the tarball."""
    def install(folder):
        (folder / "package.json").write_text('{"private": true, "type": "module"}\n')
        npm(folder, "install", "--offline", tarball())

    return _once(BUILD_DIR / f"project-{_digest([tarball()])}", install)


def program(*sources):
    """
    Compile files of TypeScript that import "areg", with the package's strict options. Returns the folder that has
    NAME.js beside each NAME.ts; node runs either.
    """
    def build(folder):
        for path in sources:
            shutil.copy(path, folder)
        options = json.loads((SOURCE_DIR / "tsconfig.json").read_text())["compilerOptions"]
        options |= {"noEmit": False, "paths": {}, "typeRoots": [str(tools() / "node_modules/@types")]}
        files = [path.name for path in sources]
        (folder / "tsconfig.json").write_text(json.dumps({"compilerOptions": options, "files": files}))
        run_tool("tsc", folder)

    return _once(project() / f"program-{_digest(sources)}", build)


if __name__ == "__main__":
    tools()
