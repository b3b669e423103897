"""
Derives a column's quantity from its name ("p50_us": median latency in microseconds), and formats values with units.

Base units are seconds, bytes and bytes a second.
"""

from __future__ import annotations

import math
from typing import NamedTuple


class Quantity(NamedTuple):
    kind: str  # a key of UNITS
    to_base: float  # a cell's number times this is in the base unit
    label: str  # "median latency"


class Unit(NamedTuple):
    in_base: float
    name: str


UNITS = {
    "plain": [Unit(1, "")],
    "time": [Unit(1, "s"), Unit(1e-3, "ms"), Unit(1e-6, "µs"), Unit(1e-9, "ns")],
    "bytes": [Unit(2**30, "GiB"), Unit(2**20, "MiB"), Unit(2**10, "KiB"), Unit(1, "B")],
    "bandwidth": [Unit(2**30, "GiB/s"), Unit(2**20, "MiB/s"), Unit(2**10, "KiB/s"), Unit(1, "B/s")],
}

# Endings of names, longest first: kind, factor to the base unit, and words instead of the ending.
ENDINGS = {
    "_bytes_per_host": ("bytes", 1, " for each host"),
    "_bytes_per_s": ("bandwidth", 1, ""),
    "_per_s": ("plain", 1, " a second"),
    "_seconds": ("time", 1, ""),
    "_values": ("plain", 1, ", in values"),
    "_bytes": ("bytes", 1, ""),
    "_hz": ("plain", 1, " a second"),
    "_ns": ("time", 1e-9, ""),
    "_us": ("time", 1e-6, ""),
    "_ms": ("time", 1e-3, ""),
    "_s": ("time", 1, ""),
}

# Labels for the columns whose names would make poor labels.
LABELS = {
    "value_bytes": "size of a value", "depth": "operations in flight of each client",
    "rate_hz": "operations a second, offered", "delay_min_us": "delay of a message, at least",
    "delay_max_us": "delay of a message, at most", "bandwidth_bytes_per_s": "bandwidth of a host", "op": "operation",
    "ops": "operations", "ok": "succeeded", "unknown": "of unknown outcome", "seconds": "duration",
    "ops_per_s": "operations a second", "min_us": "smallest latency", "mean_us": "mean latency",
    "p50_us": "median latency", "p90_us": "90 % latency", "p99_us": "99 % latency", "p999_us": "99.9 % latency",
    "max_us": "largest latency", "sent_values_per_op": "values sent per operation",
    "received_values_per_op": "values received per operation", "stored_values_max": "fragments at most, in values",
    "stored_values_rest": "fragments at rest, in values", "disk_values_rest": "disk space at rest, in values",
    "moved_values": "values moved by changes", "stored_values_mean": "fragments on average, in values",
    "on_time_share": "share of deadlines met", "hit_share": "share of reads from the cache", "lost": "lost updates",
    "silent_share": "share of reads without a request", "due_us": "deadline", "hides_due": "order of writes",
    "disk_bytes_per_s": "speed of a disk", "slow_disk_us": "delay of one host's commits", "reads": "reads, in %",
    "overhead_bytes_per_op": "overhead bytes per operation",
    "client_cpu_us_per_op": "CPU of clients per operation", "hosts_cpu_us_per_op": "CPU of hosts per operation",
    "configuration_max": "last configuration", "bound_rounds": "bound of rounds",
    "bound_sent_values": "bound of values sent", "bound_received_values": "bound of values received",
    "bound_stored_values": "bound of fragments", "bound_latency_us": "bound of latency",
    "whole_share": "share of shards rebuilt", "whole_s": "time to rebuild", "full_s": "time to rebuild all",
    "bound_full_s": "bound of time to rebuild all", "cpu_s": "CPU", "virtual_s": "virtual time",
    "read_p99_us": "99 % latency of reads",
}  # fmt: skip

# Labels for an axis that shows one kind of operation, such as "read". Storage and CPU belong to all kinds together.
OPERATION_LABELS = {
    "ops": "{}s", "ok": "successful {}s", "failed": "failed {}s", "unknown": "{}s of unknown outcome",
    "ops_per_s": "{}s a second", "on_time_share": "share of {}s on time",
}  # fmt: skip
OPERATION_NOUNS = {"txn": "transaction", "multi": "read-only transaction"}

# Formats for the values of parameters. Others are printed as "LABEL VALUE".
PHRASES = {
    "value_bytes": "{}", "bandwidth_bytes_per_s": "{}", "hosts": "{} hosts", "readers": "{} readers",
    "writers": "{} writers", "mixed": "{} clients", "keys": "{} keys", "rate_hz": "{} a second", "depth": "depth {}",
    "delay_min_us": "delay at least {}", "delay_max_us": "delay {}", "n": "n = {}", "k": "k = {}",
    "crashes": "{} % crash", "reads": "{} % reads", "logs": "{} logs", "tags": "{} tags",
}  # fmt: skip

# Words for the values of switches and choices.
SWITCHES = {
    "hides_due": {"0": "by deadline", "1": "by arrival"}, "secure": {"0": "without keys", "1": "with keys"},
    "spread": {"0": "on n hosts", "1": "on all hosts"},
    "cache": {"none": "no cache", "age": "cache by age", "checked": "checked cache", "session": "sessions"},
}  # fmt: skip


# A percentile is rough if fewer operations lie beyond it. lab/load/bench_report.h has the same rule.
TAIL_COUNT_MIN = 10
PERCENTILES = {"p50_us": 0.5, "p90_us": 0.9, "p99_us": 0.99, "p999_us": 0.999}
ROUGH = f"fewer than {TAIL_COUNT_MIN} operations lie beyond this percentile"


def is_rough(share: float, count: float) -> bool:
    """Whether the quantile `share` of `count` operations is rough. The maximum is exact; NAN is never rough."""
    return share < 1 and count > 0 and count * (1 - share) < TAIL_COUNT_MIN - 1e-6


def quantity_of(column: str) -> Quantity:
    """The quantity of a column. An unknown column gets a label made from its name."""
    name = column.removesuffix("_per_op")
    per_op = " per operation" if name != column else ""
    kind, to_base, words = "time" if column == "seconds" else "plain", 1.0, ""
    for ending, meaning in ENDINGS.items():
        if name.endswith(ending):
            name = name.removesuffix(ending)
            kind, to_base, words = meaning
            break
    return Quantity(kind, to_base, LABELS.get(column, name.replace("_", " ") + words + per_op))


def operation_noun(op: str) -> str:
    """A cell of the column `op` in words: "urgent write" for "urgent.write"."""
    group, _, kind = op.rpartition(".")
    return f"{group} {OPERATION_NOUNS.get(kind, kind)}".strip() or "operation"


def axis_label(column: str, op: str) -> str:
    """The label of a column in the rows of one kind of operation; `op` is empty for several kinds."""
    label, noun = quantity_of(column).label, operation_noun(op)
    if not op or "cpu" in column:
        return label
    if column in OPERATION_LABELS:
        return OPERATION_LABELS[column].format(noun)
    return f"{label} of {noun}s" if label.endswith("latency") else label.replace("per operation", f"per {noun}")


def is_cost(column: str) -> bool:
    """Whether a higher value is a worse one: a latency, not a throughput."""
    gains = ("ops_per_s", "throughput", "available", "on_time_share", "hit_share", "silent_share")
    return column not in ("ok", "ops") and not any(gain in column for gain in gains)


def unit_for(kind: str, value: float) -> Unit:
    """The unit in which a base value has a whole part of one to three digits, or the nearest one."""
    units = UNITS[kind]
    if value == 0:
        return next(unit for unit in units if unit.in_base == 1)
    return next((unit for unit in units if abs(value) >= unit.in_base * (1 - 1e-9)), units[-1])


def number_text(number: float, digits: int = 3) -> str:
    """ "12,300", "1.25", "0.0042": at most `digits` significant digits, without trailing zeros."""
    rounded = float(f"{number:.{digits - 1}e}")
    size = abs(rounded)
    if size >= 1e15 or 0 < size < 1e-6:
        return f"{number:.{digits}g}"
    magnitude = math.floor(math.log10(size) + 1e-12) if size else 0
    text = f"{rounded:,.{max(digits - 1 - magnitude, 0)}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def value_text(kind: str, value: float) -> str:
    """A base value with its unit: "1.25 ms"."""
    unit = unit_for(kind, max(value, float(f"{value:.2e}")))
    number = value / unit.in_base
    return f"{number_text(number, 4 if abs(number) >= 1000 else 3)} {unit.name}".rstrip()


def number_of(cell: str) -> float:
    """A cell's number; NAN if it is empty or no finite number."""
    try:
        number = float(cell)
    except ValueError:
        return math.nan
    return number if math.isfinite(number) else math.nan


def cell_text(column: str, cell: str) -> str:
    """Format a cell, without its column's name: "64 KiB", "rs:5,3"."""
    number, quantity = number_of(cell), quantity_of(column)
    if math.isnan(number) or column in SWITCHES:
        return SWITCHES.get(column, {}).get(cell, cell)
    return number_text(number, 12) if quantity.kind == "plain" else value_text(quantity.kind, number * quantity.to_base)


def parameter_text(column: str, cell: str) -> str:
    """Describe a point by one of its parameters: "rs:5,3", "delta 8", "64 KiB", "10 keys"."""
    if column == "switched_off":
        return "nothing off" if cell in ("", "none") else f"{cell} off"
    if column in SWITCHES:
        return cell_text(column, cell)
    label = quantity_of(column).label
    if math.isnan(number_of(cell)):
        return cell or f"no {label}"
    text = cell_text(column, cell)
    return PHRASES[column].format(text) if column in PHRASES else f"{label} {text}"
