"""
The commands "draw" and "compare", which areg-lab calls. Exit codes are those of areg-lab.

The plots of each run come on stdin, as a JSON list of {"plots": [...], "problem": "..."} that areg-lab builds from the
runs' experiment.cfg. Without this list, default plots are drawn.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib.util
import io
import json
import logging
import os
import pathlib
import re
import sys
import warnings
from typing import TYPE_CHECKING

from .compare import compare, print_json, print_text
from .run import DataError, read_run

if TYPE_CHECKING:
    from .drawing import Drawn

FAILED, INVALID, NOT_FOUND, UNAVAILABLE = 1, 2, 3, 4
SYSTEM_PYTHON = "/usr/bin/python3"  # has Debian's matplotlib, even if another Python comes first in PATH
PLOT_NAME = re.compile(r"\d\d-(lines|bars|cdf|timeline)\.(svg|pdf|png)")


def fail(code: int, why: str) -> int:
    print(f"areg-lab: {why}", file=sys.stderr)
    return code


def find_matplotlib() -> int:
    """Return 0 if matplotlib is available. Otherwise re-execute with the system's Python, or report the error."""
    logging.getLogger("matplotlib").setLevel(logging.ERROR)  # It already logs during its import.
    if importlib.util.find_spec("matplotlib"):
        return 0
    if sys.executable != SYSTEM_PYTHON and os.path.exists(SYSTEM_PYTHON):
        os.execv(SYSTEM_PYTHON, [SYSTEM_PYTHON, str(pathlib.Path(__file__).parent), *sys.argv[1:]])
    return fail(UNAVAILABLE, "figures and reports are drawn by matplotlib, which is not installed: "
                "apt-get install python3-matplotlib, or pip install matplotlib")  # fmt: skip


def _inherit(path: pathlib.Path, draft_fd: int) -> None:
    """Give the draft the mode of the file that it replaces, and its group and owner as far as we may."""
    old = path.stat()
    with contextlib.suppress(OSError):
        os.fchown(draft_fd, -1, old.st_gid)
        os.fchown(draft_fd, old.st_uid, -1)
    with contextlib.suppress(OSError):  # Some file systems have no modes.
        os.fchmod(draft_fd, old.st_mode & 0o777)


def _replace(path: pathlib.Path, data: bytes) -> None:
    draft = path.with_name(f"{path.name}.{os.getpid()}.draft")
    try:
        with open(draft, "wb") as file:
            if path.exists():
                _inherit(path, file.fileno())
            file.write(data)
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)


def write_file(path: pathlib.Path, data: bytes) -> None:
    """Write a file completely or not at all, by the rules of core/os/replacement.h. An OSError names the file."""
    try:
        if str(path).startswith(("/dev/std", "/dev/fd/", "/proc/")) or (path.exists() and not path.is_file()):
            with open(path, "ab") as file:
                file.write(data)
        else:
            _replace(pathlib.Path(os.path.realpath(path)), data)
    except OSError as error:
        error.filename = path
        raise


def write_plots(directory: pathlib.Path, plots: list[Drawn]) -> int:
    """Replace the plot files in `directory`. Plots that could not be drawn are reported; the others are written."""
    code = 0
    directory.mkdir(exist_ok=True)
    for path in directory.iterdir():
        if PLOT_NAME.fullmatch(path.name):
            path.unlink()
    for number, drawn in enumerate(plots, 1):
        for extension, data in drawn.files.items():
            write_file(directory / f"{number:02}-{drawn.kind}.{extension}", data)
        if drawn.problem:
            code = fail(INVALID, f"{directory.parent}: plot {number} ({drawn.kind}): {drawn.problem}")
    return code


def draw_runs(has_plots: bool, page: str, directories: list[str]) -> int:
    """Write plots/ of each run, or one page about all runs, or both."""
    if code := find_matplotlib():
        return code
    from .drawing import draw  # imported late, because it needs matplotlib
    from .page import make_page

    warnings.simplefilter("ignore")  # matplotlib's warnings do not help users
    wanted = [] if sys.stdin.isatty() else json.loads(sys.stdin.buffer.read().decode("utf-8", "replace") or "[]")
    runs, plots = [], []
    for index, directory in enumerate(directories):
        want = wanted[index] if index < len(wanted) else {}
        try:
            run = read_run(directory, want.get("plots"), want.get("problem"))
            drawn = [draw(run, plot, ["svg", "pdf", "png"] if has_plots else ["svg"]) for plot in run.plots]
            if has_plots:
                if want.get("problem"):
                    fail(0, f"{want['problem']}; default plots are drawn instead")
                code = write_plots(run.dir / "plots", drawn) or code
        except (OSError, DataError) as error:
            code = fail_data(error)
            if page:
                return code
            continue
        runs.append(run)
        plots.append(drawn)
    if page:
        try:
            write_file(pathlib.Path(page), make_page(runs, plots).encode("utf-8", "replace"))
        except OSError as error:
            return fail(FAILED, f"{page}: {error.strerror}")
    return code


def compare_runs(metrics: str, tolerance: float, form: str, before: str, after: str) -> int:
    """The exit code is 1 if something has become worse."""
    comparison = compare(read_run(before), read_run(after), metrics, tolerance)
    if form == "json":
        print_json(comparison)
    elif form == "text":
        print_text(comparison)
    if comparison.repeats_min < 3 and form != "quiet":
        print("areg-lab: some points have fewer than 3 repeats, so their intervals are unreliable", file=sys.stderr)
    return FAILED if comparison.worse_count else 0


def fail_data(error: Exception) -> int:
    if isinstance(error, OSError):
        code = NOT_FOUND if isinstance(error, FileNotFoundError) else FAILED
        return fail(code, f"{error.filename or 'stdout'}: {error.strerror}")
    return fail(INVALID, str(error))


def run_command(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="areg_lab", description="Draw and compare runs of areg-lab experiments.")
    commands = parser.add_subparsers(dest="command", required=True)
    drawing = commands.add_parser("draw", help="figures and reports; stdin: a JSON list of the plots of each run")
    drawing.add_argument("--plots", action="store_true", help="write plots/ of each run")
    drawing.add_argument("--page", metavar="FILE", default="", help="write one page about all runs")
    drawing.add_argument("runs", nargs="+")
    comparing = commands.add_parser("compare", help="show what is worse in the second of two runs")
    for name in ("metrics", "tolerance", "form", "before", "after"):
        comparing.add_argument(name)
    try:
        given = parser.parse_args(arguments)
    except SystemExit as end:  # after the help, or an error
        return INVALID if end.code else 0
    if given.command == "draw":
        return draw_runs(given.plots, given.page, given.runs)
    return compare_runs(given.metrics, float(given.tolerance), given.form, given.before, given.after)


def main(arguments: list[str]) -> int:
    """Output is collected and written at the end, because print() and argparse both hide some failures to write."""
    if isinstance(sys.stderr, io.TextIOWrapper):
        sys.stderr.reconfigure(encoding="utf-8", errors="surrogateescape")
    try:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            code = run_command(arguments)
        if output.getvalue():
            with open(1, "w", encoding="utf-8", errors="surrogateescape", closefd=False) as stdout:
                stdout.write(output.getvalue())
    except (OSError, DataError) as error:
        code = fail_data(error)
    except KeyboardInterrupt:
        code = FAILED
    return code
