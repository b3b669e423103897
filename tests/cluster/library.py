"""The library of the build under test: its Python package, and C programs that use it. It needs NO_SANITIZER."""

import importlib
import os
import re
import sys
from typing import Any

import harness
from harness import SOURCE_DIR

LIBRARY_DIR = harness.BIN_DIR.parent / "lib"
PYTHON_DIR = SOURCE_DIR / "python"

os.environ["AREG_LIBRARY"] = str(LIBRARY_DIR / "libareg.so.0")
sys.path.insert(0, str(PYTHON_DIR))
areg: Any = importlib.import_module("areg")
# With these, another Python process imports the same package.
PYTHON_VARIABLES = [f"PYTHONPATH={PYTHON_DIR}", f"AREG_LIBRARY={os.environ['AREG_LIBRARY']}"]
# As in enum areg_counter.
COUNTERS = ["reads", "writes", "read_rounds", "write_rounds", "write_backs", "messages_sent"]


def counter(client: Any, name: str) -> int:
    return int(client._use(lambda handle: areg._library.lib.areg_counter(handle, COUNTERS.index(name))))


def examples(page, language):
    text = (SOURCE_DIR / "docs" / page).read_text()
    return "".join(re.findall(rf"^```{language}\n(.*?)^```", text, re.MULTILINE | re.DOTALL))


def build(directory, name, *compiler):
    source = SOURCE_DIR / "tests" / "programs" / name
    flags = ["-Wall", "-Wextra", "-Werror", "-g", f"-I{SOURCE_DIR}/include"]
    libraries = [f"-L{LIBRARY_DIR}", f"-Wl,-rpath,{LIBRARY_DIR}", "-lareg", "-lpthread"]
    harness.must(harness.run([*compiler, *flags, "-o", directory / source.stem, source, *libraries], seconds_max=120))
    return directory / source.stem
