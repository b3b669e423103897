"""Runs flake8 or mypy: python_lint.py TOOL [ARGUMENT...]

Each version has checks of its own, so only the findings of one are errors. Those of another skip the test.
"""
import re
import subprocess
import sys

VERSIONS = {"flake8": "5.0", "mypy": "1.0"}  # those of Debian 12
SKIPPED = 77


def main(tool: str, *arguments: str) -> int:
    exit_code = subprocess.run([tool, *arguments], check=False).returncode
    printed = subprocess.run([tool, "--version"], capture_output=True, text=True, check=True).stdout
    version = re.findall(r"\d+[.]\d+", printed)[0]
    if exit_code == 0 or version == VERSIONS[tool]:
        return exit_code
    print(f"skipped: this is {tool} {version}, and only the findings of {VERSIONS[tool]} are errors")
    return SKIPPED


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
