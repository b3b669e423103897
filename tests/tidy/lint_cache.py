"""Remembers which files clang-tidy has passed, as ccache does for the compiler: a whole run takes minutes.

A file's digest covers the project's headers that it includes, its compiler flags, and clang-tidy's version and
settings. It does not cover the system's headers, nor the checkout's path, so all clones share the cache.
"""
import collections
import hashlib
import json
import os
import pathlib
import re
import subprocess
import tempfile

DIGEST_COUNT_MAX = 20000


class LintCache:
    def __init__(self, tree, program, flags):
        self._tree = tree
        self._path = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "areg/clang-tidy")
        try:
            self._passed = dict.fromkeys(self._path.read_text().split())
        except (OSError, ValueError):
            self._passed = {}
        version = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
        self._settings = [version, *flags, pathlib.Path(tree.root, ".clang-tidy").read_text()]
        self._commands = collections.defaultdict(list)
        for entry in json.loads(pathlib.Path(tree.build, "compile_commands.json").read_text()):
            self._commands[os.path.relpath(entry["file"], tree.root)].append(entry["command"])
        # An include stands for every file of its name, which may be too many but never too few.
        named = collections.defaultdict(list)
        for path in tree.text:
            named[os.path.basename(path)].append(path)
        self._includes = {
            path: [found for name in re.findall(r'#\s*include\s*["<]([^">]+)', text)
                   for found in named[os.path.basename(name)] if f"/{found}".endswith("/" + name.lstrip("./"))]
            for path, text in tree.text.items()}

    def _digest(self, path):
        reached, pending = {path}, [path]
        while pending:
            found = set(self._includes[pending.pop()]) - reached
            reached |= found
            pending += found
        flags = [text.replace(self._tree.root, "") for text in self._settings + self._commands[path]]
        inputs = [path, flags, [(name, self._tree.text[name]) for name in sorted(reached)]]
        return hashlib.sha256(json.dumps(inputs).encode()).hexdigest()

    def has_passed(self, path):
        return self._digest(path) in self._passed

    def save(self, passed_paths):
        """Without a writable cache, the next run is only slower."""
        fresh = dict.fromkeys(map(self._digest, passed_paths))
        digests = [digest for digest in self._passed if digest not in fresh] + list(fresh)
        try:
            self._path.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile("w", dir=self._path.parent, delete=False) as file:
                file.write("\n".join(digests[-DIGEST_COUNT_MAX:]))
            os.replace(file.name, self._path)
        except OSError:
            pass
