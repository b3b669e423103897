"""What all cases share: sides that take turns, and the table of figures, ratios and goals."""

import argparse
import statistics
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import TypeVar

import summarize
from clusters import Cluster, Point

NOISE = 0.05  # by which "no slower" may be missed

Rounds = list[Point]  # of one side
Results = dict[str, Rounds]  # by side
Side = TypeVar("Side")


def column(rounds: Rounds, name: str) -> list[float]:
    return [point[name] for point in rounds]


def busy_mark(*sides: Rounds) -> str:
    cores = max(statistics.median(column(rounds, "foreign_cores")) for rounds in sides)
    return " (busy machine)" if cores > summarize.FOREIGN_CORES_MAX else ""


def key_count_for(size: int) -> int:
    """The values of a cluster fill up to 128 MiB."""
    return min(1024, max(1, (128 << 20) // size))


def size_text(size: int) -> str:
    unit, shift = ("MiB", 20) if size % (1 << 20) == 0 else ("KiB", 10) if size % (1 << 10) == 0 else ("B", 0)
    return f"{size >> shift} {unit}"


@dataclass
class Comparison:
    options: argparse.Namespace
    rows: list[list[str]] = field(default_factory=list)

    def areg(self, name: str, **settings: str) -> Cluster:
        return Cluster("areg", name, self.options.prefix, {"SYNC": self.options.sync[0]} | settings)

    def builds(self, name: str, peer: str = "areg", **settings: str) -> dict[str, Cluster]:
        """A cluster of this build, as "areg", and one of the build of --against, as "before"."""
        prefixes = {"areg": self.options.prefix, "before": self.options.against}
        settings = {"SYNC": self.options.sync[0]} | settings
        return {side: Cluster(peer, f"{name}-{side}", prefix, settings) for side, prefix in prefixes.items() if prefix}

    def in_turns(self, sides: Mapping[str, Side], measure: Callable[[Side], Point], times: int = 1) -> Results:
        """Each round begins with another side, so that a drift of the machine favors none."""
        names = list(sides)
        results: Results = {name: [] for name in names}
        for turn in range(times * self.options.repeat):
            first = turn % len(names)
            for name in names[first:] + names[:first]:
                results[name].append(measure(sides[name]))
        return results

    def measure(self, cluster: Cluster, op: str, size: int, key_count: int, *flags: object) -> Point:
        point = cluster.measure(op, size, key_count, "-t", self.options.seconds, *flags)
        cluster.settle()
        return point

    def load(self, clusters: dict[str, Cluster], op: str, size: int, key_count: int, *flags: object) -> Results:
        """The same load on each cluster, in turns."""
        return self.in_turns(clusters, lambda cluster: self.measure(cluster, op, size, key_count, *flags))

    def add(self, case: str, unit: str, figures: list[float], other: tuple[str, list[float]] | None = None,
            **goal: float) -> None:  # fmt: skip
        """One figure for each round. `goal` is at_most or at_least, for the ratio to the other side if there is one."""
        result = figure = statistics.median(figures)
        beside = ["", "", ""]
        if other:
            ratios = [ours / theirs for ours, theirs in zip(figures, other[1])]
            result = statistics.median(ratios)
            span = f"{min(ratios):.2f}-{max(ratios):.2f}" if len(ratios) > 1 else ""
            beside = [f"{other[0]}: {summarize.number(statistics.median(other[1]))}", f"{result:.2f}", span]
        is_met = goal.get("at_least", result) <= result <= goal.get("at_most", result)
        goal_text = "".join(f"{name.replace('_', ' ')} {limit:g}" for name, limit in goal.items())
        verdict = "" if not goal else "met" if is_met else "missed"
        self.rows.append([case, unit, summarize.number(figure), *beside, goal_text, verdict])
        print(" | ".join(self.rows[-1]), file=sys.stderr)

    def add_sides(self, case: str, unit: str, name: str, sides: Results, **goal: float) -> None:
        """The figure of this name: that of the first side, beside that of each other side."""
        ours, *others = ((side, column(rounds, name)) for side, rounds in sides.items())
        for other in others:
            self.add(case, unit, ours[1], other, **goal)
        if not others:
            self.add(case, unit, ours[1])

    def add_costs(self, case: str, sides: Results, cpu: float = 0, rate: float = 0) -> None:
        """CPU time and rate, with the goals that are not 0."""
        case += busy_mark(*sides.values())
        self.add_sides(case, "CPU ms", "cpu_ms_op", sides, **({"at_most": cpu} if cpu else {}))
        self.add_sides(case, "per second", "ops_s", sides, **({"at_least": rate} if rate else {}))

    def print_table(self) -> None:
        summarize.print_table(["case", "figure", "areg", "beside", "ratio", "span", "goal", ""], self.rows)


def only(sides: Results, *names: str) -> Results:
    return {name: sides[name] for name in names}
