"""
A figure as plain data: rows of a run's tables gathered into panels, series and points.

Repeats of a point become their median, with an interval. Parameters that vary besides x and the series become panels,
so that different points are never mistaken for repeats.
"""

from __future__ import annotations

import dataclasses
import math
import re
from typing import Any, Dict, Iterable, NamedTuple, Set, Tuple

from .quantity import PERCENTILES, ROUGH, cell_text, is_rough, number_of, parameter_text, quantity_of
from .run import BOOTSTRAP_COUNT_MIN, DataError, Row, Run, Table, clean, median_interval, median_range

GROUP_COUNT_MAX = 12  # series of a panel, and panels
TABLES = {"cdf": "latencies", "timeline": "timeline"}  # other kinds of plots use points.csv
FAILURES = ("failed", "unknown")  # the columns that count operations without success

_Place = Tuple[int, int, float]  # panel, series, and position on the axis
# The (repeat, value, bound) of each measurement.
_Measured = Dict[_Place, Set[Tuple[str, float, float]]]


class Point(NamedTuple):
    """`low` and `high` are the interval of y, or of x in a CDF; NAN with only one repeat."""

    x: float
    y: float
    low: float = math.nan
    high: float = math.nan
    is_rough: bool = False  # a percentile of too few operations
    has_failed: bool = False  # some of its operations have failed, or have an unknown outcome


class Mark(NamedTuple):
    """An event of a timeline."""

    begin: float
    end: float
    label: str


@dataclasses.dataclass
class Panel:
    """One pair of axes; all panels of a figure have the same scales."""

    title: str
    series: dict[int, list[Point]] = dataclasses.field(default_factory=dict)  # by the index of its label
    bounds: dict[int, list[Point]] = dataclasses.field(default_factory=dict)
    marks: list[Mark] = dataclasses.field(default_factory=list)

    @property
    def has_common_bound(self) -> bool:
        """Whether the bound is the same for all series."""
        bounds = list(self.bounds.values())
        return all(points == bounds[0] for points in bounds)


@dataclasses.dataclass
class Figure:
    """All values are in base units."""

    kind: str
    title: str
    note: str
    x: str  # columns
    y: str
    log_x: bool
    log_y: bool
    names: list[str]  # labels of a categorical x axis, at 0, 1, 2 ...; otherwise empty
    labels: list[str]  # of the series
    panels: list[Panel]
    x_label: str = ""  # in place of the column's name
    op: str = ""  # the kind of operation, if it shows only one

    @property
    def points(self) -> list[Point]:
        return [point for panel in self.panels for points in panel.series.values() for point in points]

    @property
    def has_rough(self) -> bool:
        return any(point.is_rough for point in self.points)

    @property
    def has_failed(self) -> bool:
        return any(point.has_failed for point in self.points)


class _Groups:
    """The distinct combinations of values in some columns, in order of first appearance."""

    def __init__(self, columns: list[str], rows: Iterable[Row]) -> None:
        self.columns = columns
        self.first: dict[tuple[str, ...], Row] = {}
        for row in rows:
            self.first.setdefault(self.key(row), row)
        self.indices = {key: index for index, key in enumerate(self.first)}

    def key(self, row: Row) -> tuple[str, ...]:
        return tuple(row[column] for column in self.columns)

    def index(self, row: Row) -> int:
        return self.indices[self.key(row)]

    def labels(self) -> list[str]:
        return [", ".join(parameter_text(column, row[column]) for column in self.columns)
                for row in self.first.values()]  # fmt: skip


def _find_facets(run: Run, rows: list[Row], columns: list[str]) -> list[str]:
    """The parameters that are needed, besides `columns`, to distinguish all points."""

    def difference(a: Row, b: Row) -> str | None:
        if all(a.get(name) == b.get(name) for name in ("point", "op")):
            return None  # repeats of each other
        return next((name for name in run.parameters if a[name] != b[name]), None)

    facets: list[str] = []
    while True:
        first: dict[tuple[str, ...], Row] = {}
        keys = ((tuple(row[name] for name in columns + facets), row) for row in rows)
        found = next((name for key, row in keys if (name := difference(first.setdefault(key, row), row))), None)
        if not found:
            return facets
        facets.append(found)


def _words(text: str) -> list[str]:
    return re.findall("[^, ]+", text)


def _choose_table(run: Run, plot: dict[str, Any]) -> Table:
    name = TABLES.get(plot["kind"], "points")
    table = run.tables.get(name, run.points)
    if not table.columns:
        raise DataError(f"there is no {name}.csv")
    for column in (plot["x"], plot["y"]):
        if column not in table.columns:
            raise DataError(f"{name}.csv has no column {column}")
    if plot["bound"] and plot["bound"] not in run.points.columns:
        raise DataError(f"points.csv has no column {plot['bound']}")
    for column in _words(plot["series"]):
        if column not in run.points.columns:
            raise DataError(f"points.csv has no column {column} (named in series)")
    return table


def _base(row: Row, column: str) -> float:
    """A cell in the base unit; NAN also for numbers that no axis can show."""
    number = number_of(row.get(column, "")) * quantity_of(column).to_base
    return number if abs(number) < 1e100 else math.nan


def _count(row: Row, *columns: str) -> float:
    """The sum of these cells; missing ones count as 0."""
    return sum(number for column in columns if (number := number_of(row.get(column, ""))) > 0)


def _window_s(table: Table) -> dict[str, float]:
    """The length of a timeline's windows, by point: the start of its second window."""
    lengths: dict[str, float] = {}
    for row in table.rows:
        if (start := number_of(row.get("time_s", ""))) > 0:
            lengths.setdefault(row.get("point", ""), start)
    return lengths


def make_figure(run: Run, plot: dict[str, Any]) -> Figure:
    """Raises DataError if the tables do not hold what is asked for."""
    table = _choose_table(run, plot)
    kind, x, y = plot["kind"], plot["x"], plot["y"]
    points = [row for row in run.points.rows if plot["op"] in ("", row.get("op"))]
    series_columns = [name for name in _words(plot["series"]) if table is not run.points or name != x]
    facets = _find_facets(run, points, series_columns + ([x] if table is run.points else []))
    series, panels = _Groups(series_columns, points), _Groups(facets, points)
    if len(series.first) > GROUP_COUNT_MAX:
        raise DataError(f"there are more than {GROUP_COUNT_MAX} series; name fewer columns in series")

    shared = [name for name in ("point", "op") if name in table.columns and name in run.points.columns]
    point_of: dict[tuple[str, ...], Row] = {}
    for row in points:
        point_of.setdefault(tuple(row[name] for name in shared), row)
    has_names = kind == "bars" or (kind == "lines" and any(math.isnan(number_of(row[x])) for row in table.rows))
    key_column, value_column = (y, x) if kind == "cdf" else (x, y)
    names: dict[str, int] = {}
    measured: _Measured = {}
    rough: set[_Place] = set()
    failed: set[_Place] = set()
    window_s = _window_s(table)
    op_counts = {(row.get("point"), row.get("repeat"), row.get("op")): row.get("ops", "") for row in points}
    failed_trials = {(row.get("point"), row.get("repeat"), row.get("op")) for row in points if _count(row, *FAILURES)}
    # Without a success, a latency is only the time until the operations fail, and the space that of earlier values.
    needs_success = y in PERCENTILES or y.endswith("_values_rest")
    has_outage = False
    for number, row in enumerate(points if table is run.points else table.rows):
        point = row if table is run.points else point_of.get(tuple(row[name] for name in shared))
        if not point or panels.index(point) >= GROUP_COUNT_MAX:
            continue
        if row is point and needs_success and row.get("ok") == "0" and number_of(row.get("ops", "")) > 0:
            has_outage = True
            continue
        if has_names:
            key = float(names.setdefault(cell_text(x, row[x]) or "none", len(names)))
        else:
            key = _base(row, key_column)
        if key >= 0:
            place = panels.index(point), series.index(point), key
            trial = row.get("point"), row.get("repeat"), row.get("op")
            group = measured.setdefault(place, set())
            # A set, so that a value repeated in several rows of one trial counts once.
            group.add((row.get("repeat", str(number)), _base(row, value_column), _base(point, plot["bound"])))
            if kind == "timeline":
                count = number_of(row.get("ops_per_s", "")) * window_s.get(row.get("point", ""), math.nan)
                count += _count(row, "failed")
            else:
                count = number_of(op_counts.get(trial, ""))
            if is_rough(key if kind == "cdf" else max(PERCENTILES.get(name, 0) for name in (x, y)) or 1, count):
                rough.add(place)
            if trial in failed_trials if kind == "cdf" else _count(row, *FAILURES):
                failed.add(place)

    title = clean(plot["title"]) or f"{quantity_of(y).label} against {quantity_of(x).label}"
    figure = Figure(kind, title[0].upper() + title[1:], "", x, y, plot["log_x"], plot["log_y"] and kind != "bars",
                    list(names), series.labels(), [Panel(title) for title in panels.labels()[:GROUP_COUNT_MAX]])
    figure.x_label = clean(plot.get("x_label", ""))
    if len(ops := {row.get("op", "") for row in points}) == 1:
        figure.op = ops.pop()
    _add_points(figure, measured, rough, failed)
    if failed_count := sum(_count(row, *FAILURES) for row in points):
        figure.note += f" {failed_count:,.0f} of {sum(_count(row, 'ops') for row in points):,.0f} operations failed"
        figure.note += "; crosses show where." if figure.has_failed else "."
    if has_outage:
        figure.note += " Trials in which no operation succeeded are left out."
    if len(panels.first) > GROUP_COUNT_MAX:
        figure.note += f" Only the first {GROUP_COUNT_MAX} panels are shown."
    if kind == "timeline":
        for panel, point in zip(figure.panels, panels.first.values()):
            panel.marks = _marks_of(run, point)
    return figure


def _add_points(figure: Figure, measured: _Measured, rough: set[_Place], failed: set[_Place]) -> None:
    """Reduce repeats to medians and intervals, and describe the method in the figure's note."""
    is_cdf = figure.kind == "cdf"
    counts, hidden_count = set(), 0
    for place, values in sorted(measured.items()):
        panel_index, series, key = place
        sample = [value for _, value, _ in values if not math.isnan(value)]
        limits = [bound for _, _, bound in values if not math.isnan(bound)]
        low, middle, high = median_interval(sample) if sample else (math.nan, math.nan, math.nan)
        if is_cdf and figure.log_y and key >= 1 or not sample and figure.kind != "timeline":
            continue  # 100 % is at infinity on a tail axis; only a timeline has gaps
        x, y = (middle, key) if is_cdf else (key, middle)
        if figure.log_x and x <= 0 or figure.log_y and not is_cdf and y <= 0:
            hidden_count += 1
            continue
        panel = figure.panels[panel_index]
        counts.add(len(sample))
        whole = Point(x, y, low, high) if len(sample) > 1 else Point(x, y)
        panel.series.setdefault(series, []).append(whole._replace(is_rough=place in rough, has_failed=place in failed))
        if limits:
            limit = median_range(limits).middle
            panel.bounds.setdefault(series, []).append(Point(limit, key) if is_cdf else Point(key, limit))
    if not any(counts):
        raise DataError("nothing was measured for this plot")
    figure.note = _note(figure.kind, min(counts - {0}), max(counts))
    if figure.kind != "bars" and not all(panel.has_common_bound for panel in figure.panels):
        figure.note += " A bound ends with its series' marker."
    if figure.has_rough:
        figure.note += f" {'Bars with a dotted outline' if figure.kind == 'bars' else 'Hollow markers'}: {ROUGH}."
    if hidden_count:
        figure.note += f" {hidden_count} points at 0 are not on this logarithmic scale."


def _note(kind: str, least: int, most: int) -> str:
    if most == 1:
        return "One run."
    what = "whiskers" if kind in ("bars", "lines") else "band"
    shown = "95 % interval of the median (bootstrap)" if most >= BOOTSTRAP_COUNT_MIN else "smallest to largest"
    if least < BOOTSTRAP_COUNT_MIN <= most:
        shown += f", below {BOOTSTRAP_COUNT_MIN} runs smallest to largest"
    return f"Median of {most if least == most else f'{least} to {most}'} runs; {what}: {shown}."


def _marks_of(run: Run, point: Row) -> list[Mark]:
    """The events of a point, in the first of its repeats that has any."""
    rows = [row for row in run.tables["events"].rows if row.get("point") == point.get("point")]
    marks = []
    for row in rows:
        begin, end = (number_of(row.get(name, "")) for name in ("begin_s", "end_s"))
        if row.get("repeat") == rows[0].get("repeat") and not math.isnan(begin):
            marks.append(Mark(begin, max(begin, end), row.get("event", "")))
    return sorted(marks)
