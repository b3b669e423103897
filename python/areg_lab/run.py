"""Reads a run directory's tables and manifest, and computes medians over repeats.

All input is validated. Only points.csv is required; other files that cannot be read are listed in the report.
"""

from __future__ import annotations

import codecs
import csv
import dataclasses
import functools
import io
import json
import math
import pathlib
import random
import re
from collections import Counter
from typing import Any, NamedTuple

from .quantity import PERCENTILES, is_rough, number_of

Row = dict[str, str]

FILE_BYTES_MAX = 256 << 20
SIDE_TABLES = ("latencies", "timeline", "events", "checks", "limits")
RESAMPLE_COUNT = 2000
BOOTSTRAP_COUNT_MIN = 5  # with fewer repeats, the range is more informative than an interval

# Known parameter columns, for tables without the column "op", which otherwise marks the end of the parameters.
PARAMETERS = """backend code n k delta hosts readers writers mixed depth keys value_bytes dist rate_hz events op
registers clients switched_off delay_min_us delay_max_us shards pools bandwidth_bytes_per_s""".split()

# Parameters that the tables of former releases lack, with the values that they had there; "": unknown.
LATER_PARAMETERS = {
    "pool": "plain", "shards": "1", "functions": "none", "crashes": "0", "spread": "0", "secure": "0",
    "disk_bytes_per_s": "0", "due_us": "0", "hides_due": "0", "cache": "none", "reads": "", "swept": "",
    "logs": "", "tags": "", "slow_disk_us": "0",
}  # fmt: skip

NO_TEXT = re.compile("[^\t\n\r -~\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


class DataError(Exception):
    """A file is malformed, or lacks the requested data."""


def read_text(path: pathlib.Path) -> str:
    """A file's text; control characters and characters that XML forbids become U+FFFD."""
    with open(path, "rb") as file:
        data = file.read(FILE_BYTES_MAX + 1)
    if len(data) > FILE_BYTES_MAX:
        raise DataError(f"{path}: larger than {FILE_BYTES_MAX >> 20} MiB")
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return clean(data.decode("utf-16" if is_utf16 else "utf-8-sig", "replace"))


def clean(text: str) -> str:
    return NO_TEXT.sub("\ufffd", text)


class Table:
    """
    Rows by column names, without empty ones. A last line without a newline may be cut off, and is left out, unless the
    run `is_complete`: then an editor has dropped the newline.
    """

    def __init__(self, path: pathlib.Path | None = None, is_complete: bool = False) -> None:
        self.columns: list[str] = []
        self.rows: list[Row] = []
        if not path:
            return
        text = read_text(path)
        reader = csv.reader(io.StringIO(text, newline=""))
        try:
            lines = [(reader.line_num, cells) for cells in reader if any(cell.strip() for cell in cells)]
        except csv.Error as error:
            raise DataError(f"{path}:{reader.line_num}: {error}") from None
        is_whole = is_complete and lines and len(lines[-1][1]) == len(lines[0][1])
        if lines and (not (is_whole or text.rstrip(" \t").endswith(("\n", "\r"))) or text.count('"') % 2):
            lines.pop()
        if not lines:
            raise DataError(f"{path}:1: there is no line of column names")
        self.columns = [name.strip() for name in lines[0][1]]
        if len(self.columns) == 1 and re.search("[;\t]", self.columns[0]):
            raise DataError(f"{path}:1: save the table with commas between its columns, and points in its numbers")
        if "" in self.columns or len(set(self.columns)) < len(self.columns):
            raise DataError(f"{path}:1: every column needs a name of its own")
        for number, cells in lines[1:]:
            if len(cells) != len(self.columns):
                raise DataError(f"{path}:{number}: {len(cells)} cells in {len(self.columns)} columns")
            self.rows.append(dict(zip(self.columns, cells)))

    def varies(self, column: str) -> bool:
        return len({row[column] for row in self.rows}) > 1


@dataclasses.dataclass
class Run:
    """A run directory that was read."""

    dir: pathlib.Path
    points: Table
    plots: list[dict[str, Any]]  # as areg-lab reads them from experiment.cfg
    tables: dict[str, Table] = dataclasses.field(default_factory=dict)
    manifest: str = ""
    facts: dict[str, Any] = dataclasses.field(default_factory=dict)  # of the manifest
    parameters: list[str] = dataclasses.field(default_factory=list)  # columns with settings, not results
    problems: list[str] = dataclasses.field(default_factory=list)

    def fact(self, name: str) -> str:
        """A text or a number of the manifest; "" if it is not there."""
        value = self.facts.get(name)
        return clean(str(value)) if isinstance(value, (str, int, float)) else ""

    @property
    def name(self) -> str:
        return self.fact("name") or clean(self.dir.resolve().name)

    @property
    def title(self) -> str:
        return self.fact("title") or self.name

    @functools.cached_property
    def varied(self) -> list[str]:
        """Parameters that differ between points, without n and k if the code implies them."""
        silent = ("n", "k") if "code" in self.points.columns else ()
        return [name for name in self.parameters if name not in silent and self.points.varies(name)]


def _is_complete(directory: pathlib.Path) -> bool:
    try:
        return bool(re.search(r'"complete"\s*:\s*true', read_text(directory / "manifest.json")))
    except (OSError, DataError):
        return False  # read_run() reports it


def read_run(directory: str, plots: list[dict[str, Any]] | None = None, problem: str | None = None) -> Run:
    """
    Read a run directory. `plots` are the figures to draw; without any, a default is chosen. `problem` is an error that
    the caller has already found.

    Raises FileNotFoundError (there is no points.csv), OSError, DataError.
    """
    path = pathlib.Path(directory)
    is_complete = _is_complete(path)
    run = Run(path, Table(path / "points.csv", is_complete), plots or [])
    if problem:
        run.problems.append(clean(problem))
    for name in SIDE_TABLES:
        run.tables[name] = Table()
        try:
            run.tables[name] = Table(path / f"{name}.csv", is_complete)
        except FileNotFoundError:
            pass
        except (OSError, DataError) as error:
            run.problems.append(str(error))
    try:
        run.manifest = read_text(path / "manifest.json")
        facts = json.loads(run.manifest)
        if not isinstance(facts, dict):
            raise ValueError
        run.facts = facts
    except OSError as error:
        run.problems.append(f"manifest.json: {error.strerror}")
    except (ValueError, RecursionError):
        run.problems.append("manifest.json is not a JSON object")
    run.parameters = _find_parameters(run.points)
    run.plots = run.plots or _choose_plots(run)
    return run


def _has_words(table: Table, column: str) -> bool:
    return any(row[column] and math.isnan(number_of(row[column])) for row in table.rows)


def _find_parameters(points: Table) -> list[str]:
    """All columns up to `op`, and the later ones; without `op`, those of known names or with words in them."""
    if "op" in points.columns:
        end = points.columns.index("op")
        found = [*points.columns[:end], *(name for name in points.columns[end:] if name in LATER_PARAMETERS), "op"]
        found.sort(key=lambda name: name != "swept")  # only this one is the same in all groups
    else:
        found = [name for name in points.columns if name in PARAMETERS or _has_words(points, name)]
    return [name for name in found if name not in ("point", "repeat")]


def _spans_decades(table: Table, column: str) -> bool:
    numbers = sample_of(table.rows, column)
    return bool(numbers) and min(numbers) > 0 and max(numbers) / min(numbers) > 20


def _choose_plots(run: Run) -> list[dict[str, Any]]:
    """The default plot: median latency against the first parameter that varies."""
    points = run.points
    x = next((name for name in run.varied if name != "op"), "op")
    if "p50_us" not in points.columns or x not in points.columns or not points.rows:
        return []
    kind = "bars" if _has_words(points, x) else "lines"
    return [{"kind": kind, "title": "", "x": x, "y": "p50_us", "bound": "", "op": "",
             "series": "op" if "op" in points.columns else "",
             "log_x": _spans_decades(points, x), "log_y": _spans_decades(points, "p50_us")}]  # fmt: skip


# ---------------------------------------------------------------- repeats


def repeats_of(points: Table) -> list[list[Row]]:
    """
    Group the rows by point and operation. If a trial has several such rows, as with the backend "scale", they are
    matched across repeats by their position.
    """
    places: Counter[tuple[str, ...]] = Counter()
    groups: dict[tuple[Any, ...], list[Row]] = {}
    for row in points.rows:
        key = (row.get("point", ""), row.get("op", ""))
        place = 0
        if "repeat" in row:
            place = places[(*key, row["repeat"])]
            places[(*key, row["repeat"])] += 1
        groups.setdefault((*key, place), []).append(row)
    return list(groups.values())


def sample_of(rows: list[Row], column: str) -> list[float]:
    """The numbers in a column; other cells are skipped."""
    found = (number_of(row.get(column, "")) for row in rows)
    return [number for number in found if not math.isnan(number)]


def has_rough(rows: list[Row], column: str) -> bool:
    """Whether a column of points.csv is a percentile of too few operations in any of the rows."""
    return any(is_rough(PERCENTILES.get(column, 1), count) for count in sample_of(rows, "ops"))


class Interval(NamedTuple):
    low: float
    middle: float
    high: float


def quantile(ordered: list[float], share: float) -> float:
    rank = share * (len(ordered) - 1)
    below = int(rank)
    above = min(below + 1, len(ordered) - 1)
    return ordered[below] + (rank - below) * (ordered[above] - ordered[below])


def median_range(sample: list[float]) -> Interval:
    """The minimum, the median and the maximum."""
    ordered = sorted(sample)
    return Interval(ordered[0], quantile(ordered, 0.5), ordered[-1])


@functools.lru_cache(maxsize=None)
def _median_ranks(count: int) -> dict[tuple[int, int], int]:
    """How often each pair of ranks is the middle of a resample. This depends only on the sample's size."""
    chance = random.Random(count)
    drawn = (sorted(chance.choices(range(count), k=count)) for _ in range(RESAMPLE_COUNT))
    return dict(sorted(Counter((ranks[(count - 1) // 2], ranks[count // 2]) for ranks in drawn).items()))


def resampled_medians(sample: list[float]) -> list[float]:
    """The medians of bootstrap resamples. The result is deterministic."""
    ordered, ranks = sorted(sample), _median_ranks(len(sample))
    return [median for (low, high), times in ranks.items() for median in [(ordered[low] + ordered[high]) / 2] * times]


def interval_95(middle: float, resampled: list[float]) -> Interval:
    ordered = sorted(resampled)
    return Interval(quantile(ordered, 0.025), middle, quantile(ordered, 0.975))


def median_interval(sample: list[float]) -> Interval:
    """The median with its 95 % bootstrap interval, or with the range if there are few values."""
    if len(sample) < BOOTSTRAP_COUNT_MIN:
        return median_range(sample)
    return interval_95(median_range(sample).middle, resampled_medians(sample))
