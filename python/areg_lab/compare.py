"""
Compares two runs of the same experiment, and reports regressions with their confidence intervals.

Points are paired by their parameters, not by their numbers.
"""

from __future__ import annotations

import dataclasses
import json
import math
import random
import re
from typing import Any, NamedTuple

from .quantity import ROUGH, is_cost, parameter_text, quantity_of, value_text
from .run import (
    LATER_PARAMETERS, RESAMPLE_COUNT, DataError, Interval, Row, Run, has_rough, interval_95, median_range, repeats_of,
    resampled_medians, sample_of,
)  # fmt: skip

UNKNOWN = Interval(math.nan, math.nan, math.nan)


class Line(NamedTuple):
    """One point and operation: medians, and the ratio after / before."""

    row: Row  # of the run before
    before: list[float]
    after: list[float]
    ratio: Interval
    change: str
    rough: tuple[bool, bool]  # before and after


class Metric(NamedTuple):
    name: str
    lines: list[Line]
    ratio: Interval  # geometric mean over all lines
    change: str


@dataclasses.dataclass
class Comparison:
    tolerance: float
    columns: list[str]  # the parameters that distinguish points
    metrics: list[Metric]

    @property
    def worse_count(self) -> int:
        changes = [line.change for metric in self.metrics for line in metric.lines]
        return (changes + [metric.change for metric in self.metrics]).count("worse")

    @property
    def repeats_min(self) -> int:
        counts = [min(len(line.before), len(line.after))
                  for metric in self.metrics for line in metric.lines if line.change != "unknown"]  # fmt: skip
        return min(counts, default=0)


# ---------------------------------------------------------------- pairs


def _blame(before: Run, after: Run) -> DataError:
    """The error for runs that are not comparable. It names the parameters whose values differ."""
    told = []
    for column in before.parameters:
        values = [list(dict.fromkeys(row[column] for row in run.points.rows)) for run in (before, after)]
        if set(values[0]) != set(values[1]):
            texts = [", ".join(some[:6] + ["..."] * (len(some) > 6)) for some in values]
            told.append(f"{column} is {texts[0]} before and {texts[1]} after")
    why = "; ".join(told) or "the values of all columns are the same, but in other combinations"
    return DataError(f"the runs are not comparable: {why}")


def _pair(before: Run, after: Run) -> list[tuple[list[Row], list[Row]]]:
    """Pair the repeats of each point in the two runs. Points with equal parameters are paired in order."""
    for which, here, there in (("before", before, after), ("after", after, before)):
        for column in list(here.parameters):
            if column in there.points.columns:
                continue
            if column not in LATER_PARAMETERS:
                raise DataError(f"only the run {which} has a column {column}")
            if not LATER_PARAMETERS[column]:
                here.parameters.remove(column)
                continue
            there.points.columns.append(column)
            there.parameters.append(column)
            for row in there.points.rows:
                row[column] = LATER_PARAMETERS[column]
    candidates: dict[tuple[str, ...], list[list[Row]]] = {}
    groups = repeats_of(after.points)
    for rows in groups:
        candidates.setdefault(tuple(rows[0][name] for name in before.parameters), []).append(rows)
    pairs = []
    for rows in repeats_of(before.points):
        same = candidates.get(tuple(rows[0][name] for name in before.parameters))
        if not same:
            raise _blame(before, after)
        pairs.append((rows, same.pop(0)))
    if len(pairs) < len(groups):
        raise _blame(before, after)
    if not pairs:
        raise DataError("neither run has measured anything")
    return pairs


# ---------------------------------------------------------------- metrics


def _verdict(metric: str, ratio: Interval, tolerance: float) -> str:
    """Classify a ratio. An interval within the tolerance is "same"; one that is partly outside is "unclear"."""
    low, high = max(1 - tolerance, 0), 1 + tolerance
    if math.isnan(ratio.middle):
        return "unknown"
    if ratio.low > high or ratio.high < low:
        return "worse" if (ratio.low > high) == is_cost(metric) else "better"
    return "same" if ratio.low >= low and ratio.high <= high else "unclear"


def _compare_metric(name: str, pairs: list[tuple[list[Row], list[Row]]], tolerance: float) -> Metric:
    chance = random.Random(1)
    lines = []
    middles: list[float] = []  # logarithms of ratios
    resamples: list[list[float]] = []
    for rows in pairs:
        before, after = (sample_of(some, name) for some in rows)
        ratio = UNKNOWN
        if before and after and min(before + after) > 0:
            medians = [chance.choices(resampled_medians(sample), k=RESAMPLE_COUNT) for sample in (before, after)]
            middles.append(math.log(median_range(after).middle / median_range(before).middle))
            resamples.append([math.log(new / old) for old, new in zip(*medians)])
            ratio = Interval(*map(math.exp, interval_95(middles[-1], resamples[-1])))
        rough = (has_rough(rows[0], name), has_rough(rows[1], name))
        lines.append(Line(rows[0][0], before, after, ratio, _verdict(name, ratio, tolerance), rough))
    overall = UNKNOWN
    if middles:
        means = [sum(logarithms) / len(middles) for logarithms in zip(*resamples)]
        overall = Interval(*map(math.exp, interval_95(sum(middles) / len(middles), means)))
    return Metric(name, lines, overall, _verdict(name, overall, tolerance))


def compare(before: Run, after: Run, metrics: str, tolerance: float) -> Comparison:
    """`metrics` are columns, separated by commas. Raises DataError if the runs are not comparable."""
    pairs = _pair(before, after)
    names = re.findall("[^, ]+", metrics)
    if not names:
        raise DataError("no columns to compare")
    for name in names:
        if name not in before.points.columns or name not in after.points.columns:
            raise DataError(f"there is no column {name} to compare")
    columns = [name for name in before.parameters
               if name not in ("n", "k") and (name == "op" or before.points.varies(name))]  # fmt: skip
    return Comparison(tolerance, columns, [_compare_metric(name, pairs, tolerance) for name in names])


# ---------------------------------------------------------------- output


def _median(sample: list[float]) -> float | None:
    return median_range(sample).middle if sample else None


def _ratio_text(ratio: Interval, change: str) -> str:
    if change == "unknown":
        return f"  {'-':>9}  {'-':<22}  {change}"
    low, middle, high = (f"{(value - 1) * 100:+.1f} %" for value in ratio)
    return f"  {middle:>9}  {low:>9} to {high:>9}  {'WORSE' if change == 'worse' else change}"


def print_text(comparison: Comparison) -> None:
    labels = [", ".join(parameter_text(name, line.row[name]) for name in comparison.columns)
              for line in comparison.metrics[0].lines]  # fmt: skip
    width = max(map(len, [*labels, "geometric mean"]))
    for metric in comparison.metrics:
        kind, to_base, _ = quantity_of(metric.name)
        print(f"{metric.name:<{width}}  {'before':>10}  {'after':>10}  {'change':>9}  {'  95 % interval':<22}")
        for label, line in zip(labels, metric.lines):
            medians = [_median(sample) for sample in (line.before, line.after)]
            cells = ["-" if median is None else "~" * is_rough + value_text(kind, median * to_base)
                     for median, is_rough in zip(medians, line.rough)]  # fmt: skip
            print(f"{label:<{width}}  {cells[0]:>10}  {cells[1]:>10}{_ratio_text(line.ratio, line.change)}")
        print(f"{'geometric mean':<{width}}  {'':>10}  {'':>10}{_ratio_text(metric.ratio, metric.change)}\n")
    if any(any(line.rough) for metric in comparison.metrics for line in metric.lines):
        print(f"~ rough: {ROUGH}")
    tolerance = f"{comparison.tolerance * 100:g} %"
    if comparison.worse_count:
        print(f"{comparison.worse_count} figures are worse by more than {tolerance}")
    else:
        print(f"nothing is worse by more than {tolerance}")


def _json_text(value: Any) -> str:
    """Numbers have 9 digits at most, and whole ones no fraction: 283, not 283.0."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{_json_text(name)}:{_json_text(inner)}" for name, inner in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_json_text, value)) + "]"
    if isinstance(value, float):
        return "null" if math.isnan(value) else f"{value:.9g}"
    return json.dumps(value, ensure_ascii=False)


def _ratio_json(ratio: Interval, change: str) -> dict[str, Any]:
    return {"ratio": ratio.middle, "low": ratio.low, "high": ratio.high, "change": change}


def print_json(comparison: Comparison) -> None:
    metrics = [{
        "metric": metric.name, **_ratio_json(metric.ratio, metric.change),
        "points": [{
            "parameters": {name: line.row[name] for name in comparison.columns},
            "before_repeats": len(line.before), "after_repeats": len(line.after),
            "before": _median(line.before), "after": _median(line.after), **_ratio_json(line.ratio, line.change),
            "rough": any(line.rough),
        } for line in metric.lines],
    } for metric in comparison.metrics]  # fmt: skip
    print(_json_text({"v": 1, "tolerance": comparison.tolerance, "worse": comparison.worse_count, "metrics": metrics}))
