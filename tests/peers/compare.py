#!/usr/bin/env python3
"""Measure areg side by side with other stores, the floor and former builds, and print the ratios beside their goals.

Each figure is the median of the rounds; in each round, the sides take turns. Filled clusters are kept in $PEERS_TMP
(default: build/peers), and used again. The exit code is 1 if a goal is missed.
"""

import argparse
import contextlib
import functools
import itertools
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import summarize

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PEERS_TMP = Path(os.environ.get("PEERS_TMP") or ROOT / "build" / "peers").resolve()
SMALL_BYTES = 100
FEW_KEYS = 1000
IDLE_CHECKPOINT_SECONDS = 11
NOISE = 0.05  # by which "no slower" may be missed
S3_PEERS = {"MinIO": "minio", "SeaweedFS": "weed"}  # with their programs
# Bytes of an object, outstanding requests, objects in a round, and the goal for the CPU time relative to MinIO's.
S3_LOADS = {"4KiB": (4 << 10, 16, 4096, 0.5), "1MiB": (1 << 20, 16, 256, 0.9), "256MiB": (256 << 20, 1, 2, 1.7)}

Point = dict[str, Any]


def run(*command: object, variables: dict[str, str] | None = None) -> str:
    words = list(map(str, command))
    result = subprocess.run(words, env=os.environ | (variables or {}), stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"failed with exit code {result.returncode}: {' '.join(words)}\n{result.stdout}")
    return result.stdout


def process_figure(pid: int, name: str) -> int:
    (line,) = [line for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith(f"{name}:")]
    return int(line.split()[1])


def busy_mark(*points: Point) -> str:
    return " (busy machine)" if any(point["foreign_cores"] > summarize.FOREIGN_CORES_MAX for point in points) else ""


@dataclass
class Cluster:
    """One cluster of a store's script."""

    peer: str
    name: str
    prefix: Path | None = None  # of areg's programs
    code: str = "rs:5,3"

    @property
    def data(self) -> Path:
        return PEERS_TMP / "run" / f"{self.peer}-{self.name}" / "data"

    def script(self, *arguments: object) -> str:
        variables = {"PEERS_TMP": str(PEERS_TMP), "CLUSTER": self.name, "TAG": self.name, "STORE": "disk"}
        if self.prefix:
            variables |= {"PREFIX": str(self.prefix), "CODE": self.code, "LD_LIBRARY_PATH": f"{self.prefix}/lib"}
        return run(HERE / f"{self.peer}.sh", *arguments, variables=variables)

    def command(self, program: str, *arguments: object) -> list[str]:
        return ["env", f"LD_LIBRARY_PATH={self.prefix}/lib", f"{self.prefix}/bin/{program}", *map(str, arguments)]

    def lab(self, *arguments: object) -> list[str]:
        return self.command("areg-lab", *arguments, "--dir", self.data / "cluster")

    def seeds(self) -> str:
        return self.data.with_name("seeds").read_text().strip()

    def pids(self) -> list[int]:
        return list(map(int, self.script("pids").split()))

    def measure(self, op: str, size: int, key_count: int, *flags: object) -> Point:
        line = self.script("measure", "-o", op, "-s", size, "-k", key_count, *flags)
        with open(PEERS_TMP / "compare.jsonl", "a") as results:
            results.write(line)
        point: Point = json.loads(line)
        return point | {"disk_bytes": point["disk_wr_b_op"] / len(self.pids())}

    def is_catching_up(self) -> bool:
        """After a start, areg's hosts compare all their keys, and too slowly to be seen by their CPU time."""
        if self.peer != "areg":
            return False
        hosts = json.loads(run(*self.command("areg", "ping", "--json", "--seeds", self.seeds())))["hosts"]
        return '"is_catching_up": true' in json.dumps(hosts)

    def settle(self) -> None:
        """Wait until the servers have ended the work that follows a start or a load."""
        stats = [Path(f"/proc/{pid}/stat") for pid in self.pids()]

        def ticks() -> int:
            return sum(sum(map(int, stat.read_text().rpartition(") ")[2].split()[11:13])) for stat in stats)

        os.sync()
        for _ in range(240):
            before = ticks()
            time.sleep(0.5)
            if ticks() - before < 0.05 * os.sysconf("SC_CLK_TCK") and not self.is_catching_up():
                return

    @contextlib.contextmanager
    def running(self, keeps_data: bool = False) -> Iterator["Cluster"]:
        try:
            self.script("start")
            self.settle()
            yield self
        finally:
            if keeps_data:
                self.script("stop")
            else:
                self.script("down")

    def fresh(self) -> "contextlib.AbstractContextManager[Cluster]":
        self.script("down")
        return self.running()

    def filled(self, key_count: int, fill: Callable[["Cluster", int], None]) -> "Cluster":
        """Fill it, unless it was kept from an earlier run."""
        marker = self.data / "filled"
        if not marker.exists():
            print(f"filling {self.data}", file=sys.stderr)
            self.script("down")
            fill(self, key_count)
            marker.touch()
        return self


def fill_by_puts(cluster: Cluster, key_count: int) -> None:
    with cluster.running(keeps_data=True):
        cluster.measure("fill", SMALL_BYTES, key_count, "-c", 512, "-a", 128)
        time.sleep(2)  # for the confirmations
        cluster.settle()


def fill_stores(cluster: Cluster, key_count: int) -> None:
    """With copies of one register."""
    fill_by_puts(cluster, 1)
    for index in cluster.data.glob("cluster/*/data.mdb"):
        run(f"{cluster.prefix}/tests/bench/store_fill", index.parent, f"k{SMALL_BYTES}-", key_count)


@dataclass
class Comparison:
    options: argparse.Namespace
    rows: list[list[str]] = field(default_factory=list)

    def areg(self, name: str, code: str = "rs:5,3") -> Cluster:
        return Cluster("areg", name, self.options.prefix, code)

    def areg_with(self, key_count: int) -> Cluster:
        return self.areg(str(key_count)).filled(key_count, fill_stores)

    def etcd_with_keys(self) -> Cluster:
        return Cluster("etcd", str(self.options.keys)).filled(self.options.keys, fill_by_puts)

    def release_with_keys(self) -> Cluster:
        cluster = Cluster("areg", f"release-{self.options.keys}", self.options.release)
        return cluster.filled(self.options.keys, fill_by_puts)

    def in_turns(self, *sides: Callable[[], Point]) -> list[Point]:
        rounds = [[side() for side in sides] for _ in range(self.options.rounds)]
        names = ("cpu_ms_op", "ops_s", "p50_ms", "disk_bytes", "foreign_cores")
        return [{name: statistics.median(each[name] for each in side) for name in names} for side in zip(*rounds)]

    def add(self, case: str, unit: str, figure: float, other: tuple[str, float] | None = None, **goal: float) -> None:
        """`goal` is at_most or at_least, for the ratio to the other figure if there is one."""
        result = figure / other[1] if other else figure
        is_met = goal.get("at_least", result) <= result <= goal.get("at_most", result)
        beside = [f"{other[0]}: {summarize.number(other[1])}", f"{result:.2f}"] if other else ["", ""]
        goal_text = "".join(f"{name.replace('_', ' ')} {limit:g}" for name, limit in goal.items())
        verdict = "" if not goal else "met" if is_met else "missed"
        self.rows.append([case, unit, summarize.number(figure), *beside, goal_text, verdict])
        print(" | ".join(self.rows[-1]), file=sys.stderr)

    def add_pair(self, case: str, ours: Point, name: str, theirs: Point, cpu: float = 0, rate: float = 0) -> None:
        case += busy_mark(ours, theirs)
        self.add(case, "CPU ms", ours["cpu_ms_op"], (name, theirs["cpu_ms_op"]), **({"at_most": cpu} if cpu else {}))
        self.add(case, "per second", ours["ops_s"], (name, theirs["ops_s"]), **({"at_least": rate} if rate else {}))

    # ---------------------------------------------------------------- the cases

    def many_puts(self, cluster: Cluster, key_count: int, seconds: float) -> Point:
        flags = ["-c", 64, "-a", 64, "-w", self.options.seconds, "-t", seconds, "-b", 1 << 20]
        return cluster.measure("put", SMALL_BYTES, key_count, *flags)

    def case_keys(self) -> None:
        """puts of 100 B, 64 outstanding, among many keys: against etcd, and against 1,000 keys"""
        count, seconds = self.options.keys, self.options.seconds
        with contextlib.ExitStack() as stack:
            large, small, etcd = (
                stack.enter_context(cluster.running(keeps_data=True))
                for cluster in (self.areg_with(count), self.areg_with(FEW_KEYS), self.etcd_with_keys())
            )

            def turn(cluster: Cluster, key_count: int, load_seconds: float) -> Point:
                point = self.many_puts(cluster, key_count, load_seconds)
                if cluster is large:
                    time.sleep(IDLE_CHECKPOINT_SECONDS)  # It must not run in the next turn.
                cluster.settle()
                return point

            many, few, theirs = self.in_turns(
                lambda: turn(large, count, 10 * seconds),
                lambda: turn(small, FEW_KEYS, 2 * seconds),
                lambda: turn(etcd, count, 5 * seconds),
            )
        case = f"put 100 B, 64 outstanding, {count:,} keys"
        self.add_pair(case, many, "etcd", theirs, cpu=0.5, rate=1)
        self.add_pair(case, many, "1,000 keys", few, cpu=1.3)
        case += busy_mark(many, theirs)
        self.add(case, "bytes to each disk", many["disk_bytes"], ("etcd", theirs["disk_bytes"]))

    def case_bytes(self) -> None:
        """the same load for a long time: bytes to each disk"""
        count, seconds = self.options.keys, self.options.long
        with self.areg_with(count).running(keeps_data=True) as cluster:
            point = self.many_puts(cluster, count, seconds)
        case = f"put 100 B, 64 outstanding, {count:,} keys, for {seconds:g} s{busy_mark(point)}"
        self.add(case, "bytes to each disk", point["disk_bytes"], at_most=1500)
        self.add(case, "CPU ms", point["cpu_ms_op"])
        self.add(case, "per second", point["ops_s"])

    def pair(self, ours: Cluster, theirs: Cluster, op: str, size: int, key_count: int, *flags: object) -> list[Point]:
        def side(cluster: Cluster) -> Callable[[], Point]:
            def measure() -> Point:
                point = cluster.measure(op, size, key_count, "-t", self.options.seconds, *flags)
                cluster.settle()
                return point

            return measure

        return self.in_turns(side(ours), side(theirs))

    def case_small(self) -> None:
        """puts and gets of 256 B: against etcd and the floor"""
        with self.areg("small").fresh() as areg, Cluster("etcd", "small").fresh() as etcd:
            with Cluster("floor", "small").fresh() as floor:
                for cluster in (areg, etcd, floor):
                    cluster.measure("fill", 256, 1024, "-c", 8)
                for op, load, flags, other, cpu in (
                    ("put", "one at a time", ["-c", 1, "-a", 0], etcd, 0.9),
                    ("put", "64 processes", ["-c", 64, "-a", 0, "-p"], floor, 1.4),
                    ("get", "one at a time", ["-c", 1, "-a", 0], floor, 1.8),
                    ("get", "one at a time", ["-c", 1, "-a", 0], etcd, 0),
                    ("put", "64 outstanding", ["-c", 64, "-a", 64], etcd, 0),
                    ("get", "64 outstanding", ["-c", 64, "-a", 64], etcd, 0),
                ):
                    ours, theirs = self.pair(areg, other, op, 256, 1024, *flags)
                    self.add_pair(f"{op} 256 B, {load}", ours, other.peer, theirs, cpu=cpu)
                    if load == "one at a time":
                        self.add(f"{op} 256 B, {load}", "median ms", ours["p50_ms"], (other.peer, theirs["p50_ms"]))

    def large_values(self, other: Cluster, name: str, sizes_kib: list[int], **goals: float) -> None:
        with self.areg("large").fresh() as areg, other.fresh():
            for kib in sizes_kib:
                key_count = min(1024, (128 << 10) // kib)
                for cluster in (areg, other):
                    cluster.measure("fill", kib << 10, key_count, "-c", 8)
                for op in ("get", "put"):
                    ours, theirs = self.pair(areg, other, op, kib << 10, key_count, "-c", 16)
                    self.add_pair(f"{op} {kib} KiB, 16 outstanding", ours, name, theirs, **goals)

    def case_large(self) -> None:
        """values of 64 KiB to 4 MiB: against the build of --before"""
        before = Cluster("areg", "before", self.options.before)
        self.large_values(before, "before", [64, 1024, 4096], cpu=1 + NOISE, rate=1 - NOISE)

    def case_mib(self) -> None:
        """values of 1 MiB: against etcd"""
        self.large_values(Cluster("etcd", "large"), "etcd", [1024])

    def s3_load(self, clusters: list[Cluster], load: str) -> None:
        """Each put creates an object. Whole passes are measured, since a time limit would cut long requests."""
        size, outstanding, count, minio_goal = S3_LOADS[load]
        prefixes = (f"new{i}-" for i in itertools.count())

        def turn(cluster: Cluster, op: str) -> Point:
            point = cluster.measure(op, size, count, "-c", outstanding, "-K", next(prefixes) if op == "fill" else "k")
            cluster.settle()
            return point

        for cluster in clusters:
            cluster.measure("fill", size, count, "-c", outstanding)
            turn(cluster, "scan")
        for name, op in (("get", "scan"), ("put", "fill")):
            ours, *others = self.in_turns(*(functools.partial(turn, cluster, op) for cluster in clusters))
            case = f"S3 {name} {load}, {outstanding} outstanding"
            for peer, theirs in zip(self.options.s3_peers, others):
                self.add_pair(case, ours, peer, theirs, cpu=minio_goal if peer == "MinIO" else 1)
            if not others:
                self.add(case + busy_mark(ours), "CPU ms", ours["cpu_ms_op"])
                self.add(case + busy_mark(ours), "per second", ours["ops_s"])

    def case_s3(self) -> None:
        """objects through the S3 gateway: against MinIO and SeaweedFS"""
        clusters = [Cluster("areg-s3", "s3", self.options.prefix)]
        clusters += [Cluster(peer.lower(), "s3") for peer in self.options.s3_peers]
        for load in self.options.s3_sizes:
            with contextlib.ExitStack() as stack:
                self.s3_load([stack.enter_context(cluster.fresh()) for cluster in clusters], load)

    def replace_host(self, original: Cluster) -> tuple[float, Point, Point]:
        """In a copy of the cluster. Returns the seconds, and a client's figures before and meanwhile."""
        cluster = Cluster("areg", "replace", original.prefix)
        cluster.script("down")
        shutil.copytree(original.data, cluster.data)
        bench = cluster.lab("bench", "--json", "--value", SMALL_BYTES, "--keys", 200, "--clients", 1)
        bench += ["--rate", "100", "--depth", "64"]
        with cluster.running():
            try:
                new_host = run(*cluster.lab("host", "s6", "add", "-q")).strip()
                usual = json.loads(run(*bench, "--run", f"{3 * self.options.seconds}s"))
                change = ["apply", "replace", "s2", new_host, "--plans", str(cluster.data / "plans"), "-q"]
                with subprocess.Popen([*bench, "--no-fill", "--run", "1h"], stdout=subprocess.PIPE) as client:
                    try:
                        start = time.monotonic()
                        run(*cluster.command("areg-reconfig", *change, "--seeds", cluster.seeds()))
                        seconds = time.monotonic() - start
                    finally:
                        client.send_signal(signal.SIGTERM)
                    return seconds, usual, json.loads(client.communicate()[0])
            finally:
                run(*cluster.lab("host", "all", "kill"))

    def case_replace(self) -> None:
        """replace a host of a cluster with many keys, once: against the build of --release"""
        count = self.options.keys
        ours = self.areg_with(count)
        theirs = self.release_with_keys()
        results = {"": self.replace_host(ours), " with the release": self.replace_host(theirs)}
        case = f"replace a host, {count:,} keys"
        self.add(case, "seconds", results[""][0], ("release", results[" with the release"][0]), at_most=0.25)
        for side, (_, usual, meanwhile) in results.items():
            for kind in ("read", "write"):
                p99_ms, usual_ms = (figures[kind]["p99_ns"] / 1e6 for figures in (meanwhile, usual))
                goal = {} if side else {"at_most": 3}
                self.add(case + side, f"p99 of {kind}s, ms", p99_ms, ("usual", usual_ms), **goal)

    def large_host(self) -> Cluster:
        return self.areg(f"host-{self.options.registers}", "repl:1").filled(self.options.registers, fill_stores)

    def case_host(self) -> None:
        """one host with very many registers: its own memory under load, and its start"""
        cluster, count = self.large_host(), self.options.registers
        case = f"one host, {count:,} registers"
        peak_kib = 0

        def restart(action: str) -> float:
            run(*cluster.lab("host", "s1", action, "--timeout", "300s"))
            with open(cluster.data / "cluster/s1/data.mdb", "rb", buffering=0) as index:
                while index.read(1 << 20):  # into the page cache
                    pass
            start = time.monotonic()
            run(*cluster.lab("host", "s1", "start", "--timeout", "300s"))
            run(*cluster.command("areg", "stat", f"k{SMALL_BYTES}-{count - 1}", "--seeds", cluster.seeds()))
            return time.monotonic() - start

        def watch(work: Callable[[], object]) -> None:
            nonlocal peak_kib
            (host,) = json.loads(run(*cluster.lab("host", "--json")))["hosts"]
            with ThreadPoolExecutor() as pool:
                result = pool.submit(work)
                while not wait([result], timeout=0.05).done:
                    peak_kib = max(peak_kib, process_figure(host["pid"], "RssAnon"))
                result.result()

        with cluster.running(keeps_data=True):
            try:
                flags = ["-c", 256, "-t", 15 * self.options.seconds, "-b", 1 << 20]
                watch(lambda: cluster.measure("put", SMALL_BYTES, count, *flags))
                self.add(case, "seconds until it serves after kill -9", restart("kill"), at_most=10)
                watch(lambda: time.sleep(self.options.seconds))
                self.add(case, "seconds until it serves after a stop", restart("stop"), at_most=10)
                self.add(case, "most RssAnon, MiB", peak_kib / 1024, at_most=256)
            finally:
                run(*cluster.lab("host", "s1", "kill"))

    def prepare(self, cases: list[str]) -> None:
        count = self.options.keys
        if "keys" in cases:
            self.etcd_with_keys()
            self.areg_with(FEW_KEYS)
        if {"keys", "bytes", "replace"}.intersection(cases):
            self.areg_with(count)
        if "replace" in cases:
            self.release_with_keys()
        if "host" in cases:
            self.large_host()


CASES = {name.removeprefix("case_"): case for name, case in vars(Comparison).items() if name.startswith("case_")}


def parse_options() -> argparse.Namespace:
    def build(text: str) -> Path:
        if not Path(text, "bin/aregd").exists() or not Path(text, "lib/libareg.so").exists():
            raise argparse.ArgumentTypeError(f"{text} lacks bin/aregd or lib/libareg.so")
        return Path(text).resolve()

    cases = "cases:\n" + "\n".join(f"  {name:9}{case.__doc__}" for name, case in CASES.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=cases, formatter_class=argparse.RawTextHelpFormatter)
    add = parser.add_argument
    add("cases", nargs="*", metavar="CASE", help="default: all whose builds and programs are there")
    add("--prefix", type=build, metavar="DIR", help="the build directory to measure (default: build build/release)")
    add("--before", type=build, metavar="DIR", help="a former build or installation, for the case large")
    add("--release", type=build, metavar="DIR", help="that of release 0.1.0, for the case replace")
    add("--rounds", type=int, default=3, metavar="N", help="default: 3")
    add("--seconds", type=float, default=3, metavar="S", help="of a point; others take multiples of it (default: 3)")
    add("--long", type=float, default=600, metavar="S", help="seconds of the case bytes (default: 600)")
    add("--keys", type=int, default=10**6, metavar="N", help="default: 1000000")
    add("--registers", type=int, default=10**7, metavar="N", help="of the case host (default: 10000000)")
    add("--s3-sizes", nargs="+", choices=S3_LOADS, default=list(S3_LOADS), help="of the case s3 (default: all)")
    add("--s3-peers", nargs="*", choices=S3_PEERS, default=list(S3_PEERS), help="without a name: none (default: both)")
    add("--prepare", action="store_true", help="only fill the clusters; this needs no idle machine")
    options = parser.parse_args()
    builds = {"large": "before", "replace": "release"}
    lacking = {case: f"--{flag}" for case, flag in builds.items() if not getattr(options, flag)}
    if missing := [S3_PEERS[peer] for peer in options.s3_peers if not shutil.which(S3_PEERS[peer])]:
        lacking["s3"] = f"{' and '.join(missing)} in PATH; see {HERE / 'README.md'}"
    for case in options.cases:
        if case not in CASES:
            parser.error(f"unknown case {case}; the cases are: {' '.join(CASES)}")
        if case in lacking:
            parser.error(f"the case {case} needs {lacking[case]}")
    if min(options.rounds, options.seconds, options.long, options.keys, options.registers) <= 0:
        parser.error("numbers must be above 0")
    options.cases = options.cases or [case for case in CASES if case not in lacking]
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if not options.prefix:
        run(ROOT / "scripts/build.sh", "release", "aregd", "areg", "areg-lab", "areg-reconfig", "areg-s3", "store_fill")
        options.prefix = ROOT / "build/release"
    comparison = Comparison(options)
    comparison.prepare(options.cases)
    try:
        for case in [] if options.prepare else options.cases:
            CASES[case](comparison)
    finally:
        summarize.print_table(["case", "figure", "areg", "beside", "ratio", "goal", ""], comparison.rows)
    sys.exit(any(row[-1] == "missed" for row in comparison.rows))


if __name__ == "__main__":
    main()
