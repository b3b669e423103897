"""The console's type checker and linter, with the tools of the TypeScript package."""

import pathlib
import shutil
import sys
import unittest

import consoles
import harness

sys.path.append(str(pathlib.Path(__file__).parents[1] / "api"))
import typescript  # noqa: E402


class Sources(unittest.TestCase):
    def test_tsc_and_eslint_find_nothing(self):
        with harness.Workspace("console-lint") as copy:
            shutil.copytree(consoles.SOURCE_DIR, copy.dir, dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("node_modules"))
            (copy.dir / "node_modules").symlink_to(typescript.tools() / "node_modules")
            typescript.run_tool("tsc", copy.dir)
            typescript.run_tool("eslint", copy.dir, "--max-warnings", "0")


if __name__ == "__main__":
    harness.main()
