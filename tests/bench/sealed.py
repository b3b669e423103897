"""What sealed connections cost, beside open ones."""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

import sides

Figures = dict[str, float]
Runs = dict[str, list[Figures]]  # side -> its repetitions
Row = dict[str, object]  # a line of results.jsonl

CIPHERS = ("ipsec-mb", "openssl")
LOADS = [sides.Load(op, size, depth) for size, depth in (("256", 64), ("1MiB", 1), ("1MiB", 16))
         for op in ("put", "get")]
FIRST_GET_COUNT = 10  # in each repetition


class Keyed(sides.Areg):
    """Hosts with keys. With a cipher, connections are sealed; without, the cluster is opened, and clients have no key.
    """

    def __init__(self, options: argparse.Namespace, cipher: str | None) -> None:
        directory = os.path.join(options.dir, f"sealed-{cipher or 'keyed'}")
        super().__init__(options.bin, options.bin, directory, options.sync[0], ("--code", "rs:5,3", "--secure"))
        self.variables = {"AREG_CIPHER": cipher or ""}

    def __enter__(self) -> "Keyed":
        super().__enter__()
        if not self.variables["AREG_CIPHER"]:
            sides.run_json([os.path.join(self.build, "areg-reconfig"), "secure", "--open", "--json", "--seeds",
                            self.seeds, "--plans", os.path.join(self.directory, "plans")])
            self.seeds = self.addresses
        return self


def is_available(options: argparse.Namespace, cipher: str) -> bool:
    command = [os.path.join(options.bin, "areg-lab"), "shell", "-q", "-n", "1", "--secure", "--", "true"]
    variables = os.environ | {"AREG_CIPHER": cipher}
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        print(f"bench: {cipher} is left out: {done.stderr.strip()}", file=sys.stderr)
    return done.returncode == 0


def in_turns(names: list[str], repeat: int) -> Iterator[str]:
    """Each round begins with another side, so that none always follows the same one."""
    for turn in range(repeat):
        first = turn % len(names)
        yield from names[first:] + names[:first]


def cpu_us(run: Figures) -> float:
    return run["client_cpu_us"] + run["hosts_cpu_us"]


def print_load(load: sides.Load, runs: Runs) -> None:
    row = f"{load.size:>6}{load.depth:>6}  {load.op:<4}|{statistics.median(map(cpu_us, runs['open'])):>8.1f} "
    for its in list(runs.values())[1:]:
        ratios = sorted(cpu_us(run) / cpu_us(other) for run, other in zip(its, runs["open"]))
        row += (f"|{statistics.median(map(cpu_us, its)):>9.1f}{statistics.median(ratios):>6.2f}"
                f"{f'{ratios[0]:.2f}-{ratios[-1]:.2f}':>12} ")
    print(row.rstrip(), flush=True)


def run_areg(side: sides.Areg, *words: str) -> Figures:
    """The time from the start of the process to its end."""
    begin = time.perf_counter()
    subprocess.run([pathlib.Path(side.build, "areg"), *words, "--seeds", side.seeds], env=os.environ | side.variables,
                   stdout=subprocess.DEVNULL, check=True)
    return {"ms": (time.perf_counter() - begin) * 1e3}


def measure_first_get(clusters: dict[str, sides.Areg], repeat: int) -> Runs:
    runs: Runs = {name: [] for name in clusters}
    for side in clusters.values():
        run_areg(side, "put", "first", "value")
    for name in in_turns(list(clusters), repeat * FIRST_GET_COUNT):
        runs[name].append(run_areg(clusters[name], "get", "first"))
    medians = [f"{name} {statistics.median(run['ms'] for run in its):.1f} ms" for name, its in runs.items()]
    print(f"a new process with one get: {', '.join(medians)}", flush=True)
    return runs


def measure(options: argparse.Namespace) -> Iterator[Row]:
    """Print the table, and yield its rows."""
    sync = options.sync[0]
    clusters = {"open": sides.Areg(options.bin, options.bin, os.path.join(options.dir, "sealed-open"), sync),
                "keyed": Keyed(options, None)}
    clusters |= {cipher: Keyed(options, cipher) for cipher in CIPHERS if is_available(options, cipher)}
    with contextlib.ExitStack() as stack:
        for side in clusters.values():
            stack.enter_context(side)
        print(f"\nCPU of the client and all hosts for each operation, in us, and its ratio to open; sync {sync}\n"
              "open: hosts without keys; keyed: open connections to hosts with keys; the others: sealed connections")
        print(f"{'size':>6}{'depth':>6}  {'op':<4}|{'open':>8} "
              + "".join(f"|{name:>9}{'ratio':>6}{'span':>12} " for name in list(clusters)[1:]).rstrip())
        warm_size = None
        for load in LOADS:
            if load.size != warm_size:
                for side in clusters.values():
                    side.warm_up(load.size)
                warm_size = load.size
            runs: Runs = {name: [] for name in clusters}
            for name in in_turns(list(clusters), options.repeat):
                runs[name].append(clusters[name].measure(load, options.run))
            print_load(load, runs)
            yield {"case": "sealed", "sync": sync, **load._asdict(), **runs}
        yield {"case": "sealed", "op": "first get", **measure_first_get(clusters, options.repeat)}
