#!/usr/bin/env python3
"""Measures areg on a local cluster and the bare loop (areg-bare) in turns, and prints one table.

Wall-clock figures of a busy machine mean little, and CPU time per operation, all processes together, means most; the
ratio of areg's to the bare loop's, measured one right after the other, is what to look at. Each line is the median of
its repetitions; the span of the ratio tells how far to trust it.

cases:
  matrix     one client with 1 to 64 operations outstanding, values of all sizes
  threads    64 threads, each with a handle and one blocking call at a time, beside one handle with 64 outstanding
  processes  the same with 64 processes
  large      16 large puts at once on one handle, beside a bare loop that keeps its memory
  beside     small operations of one thread while another thread puts or gets large values; also throttled
  slow       large puts over slow links, and small gets of the same process meanwhile
  python     small puts of the Python package with asyncio, beside the C library's; with --against, all kinds of call
  decided    compare-and-set by 1 to 32 writers of one register, beside etcd; a transactional pool beside a plain one
  sealed     sealed connections with each cipher library, beside open ones; only with the first mode of --sync
  scrub      puts while all hosts scrub, beside puts while none does; only with the first mode of --sync
  transactions  a commit beside a conditional put; transfers between two keys by 1 to 32 writers, beside etcd
"""

import argparse
import contextlib
import json
import os
import shutil
import statistics
import sys

import decided
import revision
import scrub
import sealed
import side_by_side
import slow_links
import transactions
from sides import Areg, Bare, Load, bytes_of, run_json

CASES = ("matrix", "threads", "processes", "large", "beside", "slow", "python", "decided", "sealed", "scrub",
         "transactions")
CROWD = 64  # clients of the cases with many
FIGURES = ("ops_per_s", "p50_us", "p99_us", "client_cpu_us", "hosts_cpu_us")


def cpu(figures):
    return figures["client_cpu_us"] + figures["hosts_cpu_us"]


def medians(runs):
    return {name: statistics.median(run[name] for run in runs) for name in FIGURES}


# ---------------------------------------------------------------- the table


def ratios_of(side_names):
    """areg to each of the others, and an older areg to the bare loop."""
    names = list(side_names)
    return [(name, other) for i, name in enumerate(names) for other in names[i + 1:]]


def print_header(side_names):
    others = list(side_names)[1:]
    ratios = [f"CPU {name}/{other}" for name, other in ratios_of(side_names)] if len(others) > 1 else ["CPU ratio"]
    print((f"{'sync':<6}{'size':>7}{'depth':>8}  {'op':<5}"
           f"|{'areg/s':>8}{'p50':>8}{'p99':>9}{'CPU/op':>9}{'client':>9}{'hosts':>9}  "
           + "".join(f"|{name + '/s':>8}{'p50':>8}{'p99':>9}{'CPU/op':>9}  " for name in others)
           + "".join(f"| {ratio:<20}" for ratio in ratios)).rstrip())


def ratio_cell(runs, other_runs):
    ratios = sorted(cpu(a) / cpu(b) for a, b in zip(runs, other_runs))
    span = f"{ratios[0]:.2f}-{ratios[-1]:.2f}" if len(ratios) > 1 else ""
    return f"|{statistics.median(ratios):>6.2f}  {span:<13}"


def print_row(sync, load, runs):
    """runs: side -> its repetitions."""
    areg = medians(runs["areg"])
    depth = f"{load.threads}thr" if load.threads > 1 else f"{load.processes}proc" if load.processes > 1 else load.depth
    row = (f"{sync:<6}{load.size:>7}{depth:>8}  {load.op:<5}"
           f"|{areg['ops_per_s']:>8.0f}{areg['p50_us']:>8.0f}{areg['p99_us']:>9.0f}"
           f"{cpu(areg):>9.0f}{areg['client_cpu_us']:>9.0f}{areg['hosts_cpu_us']:>9.0f}  ")
    for name in list(runs)[1:]:
        other = medians(runs[name])
        row += f"|{other['ops_per_s']:>8.0f}{other['p50_us']:>8.0f}{other['p99_us']:>9.0f}{cpu(other):>9.0f}  "
    print((row + "".join(ratio_cell(runs[name], runs[other]) for name, other in ratios_of(runs))).rstrip(), flush=True)


# ---------------------------------------------------------------- measuring


def measure_row(options, case, sides, results, load):
    """All sides in turns."""
    runs = {name: [] for name in sides}
    for _ in range(options.repeat):
        for name, side in sides.items():
            # What a client keeps of its memory shows only after a while.
            runs[name].append(side.measure(load, options.run * (4 if load.keeps_memory else 1)))
    sync = sides["areg"].sync
    print_row(sync, load, runs)
    results.write(json.dumps({"case": case, "sync": sync} | load._asdict() | runs) + "\n")


def loads_of(case, options, ops):
    """Those of each size, in their order."""
    if case == "matrix":
        return {size: [Load(op, size, depth) for depth in options.depths for op in ops] for size in options.sizes}
    if case == "large":
        return {size: [Load("put", size, 16, keeps_memory=True)] for size in ("1MiB", "4MiB")}
    many = Load("", "256", **{case: CROWD})
    return {"256": [load._replace(op=op) for op in ("put", "get") for load in (Load("", "256", CROWD), many)]}


def measure_case(options, case, sides, results, ops=("put", "get")):
    for size, loads in loads_of(case, options, ops).items():
        for side in sides.values():
            side.warm_up(size)
        for load in loads:
            measure_row(options, case, sides, results, load)


@contextlib.contextmanager
def open_sides(options, sync):
    """areg, an older one, and the bare loop."""
    with contextlib.ExitStack() as stack:
        sides = {}
        for name, build in options.builds.items():
            directory = os.path.join(options.dir, f"cluster-{sync}" if name == "areg" else f"cluster-{sync}-{name}")
            sides[name] = stack.enter_context(Areg(options.bin, build, directory, sync))
        sides["bare"] = Bare(options.bin, os.path.join(options.dir, "bare"), sync)
        yield sides


def measure_side_by_side(options, results):
    runs = {}
    with open_sides(options, "batch") as sides:
        for name in options.builds:
            sides[name].warm_up("256")
        for _ in range(options.repeat):
            for name in options.builds:
                for title, throttle in ((name, "off"), (f"{name}, throttled", "on")):
                    figures = side_by_side.measure(sides[name], 1 if options.quick else 20, 4 * options.run, throttle)
                    runs.setdefault(title, []).append(figures)
    side_by_side.print_table(runs)
    results.write(json.dumps({"case": "beside"} | runs) + "\n")


def measure_slow_links(options, results):
    case = slow_links.Case(2, "4MiB", options.run) if options.quick else slow_links.Case(8, "16MiB", 2)
    runs = {name: [] for name in (*options.builds, "bare")}
    for _ in range(options.repeat):
        for name, build in options.builds.items():
            directory = os.path.join(options.dir, f"slow-{name}")
            runs[name].append(slow_links.measure_areg(options.bin, build, directory, case))
        runs["bare"].append(slow_links.measure_bare(options.bin, os.path.join(options.dir, "bare"), case))
    slow_links.print_table(runs, case)
    results.write(json.dumps({"case": "slow", "puts": case.puts, "size": case.value} | runs) + "\n")


def measure_python(options, results):
    tests = os.path.dirname(os.path.abspath(__file__))
    command = [sys.executable, os.path.join(tests, "python_puts.py")]
    variables = {"PYTHONPATH": os.path.join(tests, "..", "..", "python"),
                 "AREG_LIBRARY": os.path.join(options.bin, "..", "lib", "libareg.so.0")}
    runs = {"c": [], "python": []}
    with Areg(options.bin, options.bin, os.path.join(options.dir, "python"), "batch") as side:
        side.warm_up("256")
        for _ in range(options.repeat):
            runs["c"].append(side.measure(Load("put", "256", CROWD), 4 * options.run)["ops_per_s"])
            runs["python"].append(run_json(command, AREG_SEEDS=side.seeds, **variables)["ops_per_s"])
    ratio = statistics.median(python / c for c, python in zip(runs["c"], runs["python"]))
    print(f"{CROWD} puts of 256 B outstanding: {statistics.median(runs['python']):.0f}/s with Python's asyncio, "
          f"{statistics.median(runs['c']):.0f}/s with the C library, {ratio:.2f} times as many")
    results.write(json.dumps({"case": "python"} | runs) + "\n")
    if options.against:
        measure_python_against(options, results)


def measure_python_against(options, results):
    """Each package with the library of its own build, on the same hosts."""
    command = [sys.executable, os.path.join(os.path.dirname(os.path.abspath(__file__)), "python_calls.py")]
    runs = {name: [] for name in options.builds}
    pool = "--code", "rs:5,3", "--decided"
    with Areg(options.bin, options.bin, os.path.join(options.dir, "python"), "none", pool) as side:
        for _ in range(options.repeat):
            for name, build in options.builds.items():
                variables = {"PYTHONPATH": os.path.join(build, "..", "..", "..", "python"),
                             "AREG_LIBRARY": os.path.join(build, "..", "lib", "libareg.so.0")}
                runs[name].append(run_json(command, AREG_SEEDS=side.seeds, **variables))
    print(f"Python, as a multiple of {options.against}:\n{'call':18} {'rate':>6} {'CPU':>6}")
    for call in runs["areg"][0]:
        pairs = list(zip(runs["areg"], runs["before"]))
        rate, cpu = (statistics.median(a[call][f] / b[call][f] for a, b in pairs) for f in ("per_s", "cpu_us"))
        print(f"{call:18} {rate:6.2f} {cpu:6.2f}")
    results.write(json.dumps({"case": "python_against"} | runs) + "\n")


# ---------------------------------------------------------------- the program


def parse():
    parser = argparse.ArgumentParser(prog="scripts/bench.sh", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="a small part of it, once, and shorter")
    parser.add_argument("--cases", help="default: all of them; with --quick, --sizes or --depths: matrix")
    parser.add_argument("--against", metavar="REVISION",
                        help="measure this older revision, too; it is built in build/bench/REVISION at first")
    parser.add_argument("--sizes", help="of the matrix; default: 256,4KiB,64KiB,1MiB,4MiB")
    parser.add_argument("--depths", help="of the matrix: operations outstanding; default: 1,16,64")
    parser.add_argument("--sync", help="batch (flush every commit), none, or both; default: batch,none")
    parser.add_argument("--repeat", type=int, help="default: 3")
    parser.add_argument("--run", type=float, help="seconds for each measurement; default: 0.7")
    parser.add_argument("--bin", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--dir", required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    quick = options.quick
    is_matrix = quick or options.sizes or options.depths
    options.cases = (options.cases or ("matrix" if is_matrix else ",".join(CASES))).split(",")
    options.sizes = (options.sizes or ("256,64KiB,1MiB" if quick else "256,4KiB,64KiB,1MiB,4MiB")).split(",")
    options.depths = (options.depths or ("1,64" if quick else "1,16,64")).split(",")
    options.sync = (options.sync or ("batch" if quick else "batch,none")).split(",")
    try:
        options.depths = [int(depth) for depth in options.depths]
        if min(map(bytes_of, options.sizes)) < 1 or not set(options.sync) <= {"batch", "none"}:
            raise ValueError
    except ValueError:
        parser.error("sizes have the form 256 or 64KiB, depths are numbers, and --sync is batch, none or both")
    if not set(options.cases) <= set(CASES):
        parser.error(f"--cases are some of {','.join(CASES)}")
    options.repeat = options.repeat or (1 if quick else 3)
    options.run = options.run or (0.4 if quick else 0.7)
    return options


def main():
    options = parse()
    os.makedirs(options.dir, exist_ok=True)
    options.builds = {"areg": options.bin}
    if options.against:
        options.builds["before"] = revision.programs_of(options.against, options.dir)
    on_clusters = [case for case in options.cases if case in ("matrix", "threads", "processes", "large")]
    if on_clusters:
        print("put and get of rs:5,3, 5 hosts on loopback; times in us; CPU of clients and all hosts; "
              "sync none: no flush; 64thr, 64proc: threads, processes with one operation each")
        print_header([*options.builds, "bare"])
    with open(os.path.join(options.dir, "results.jsonl"), "w", encoding="utf-8") as results:
        for sync in options.sync if on_clusters else ():
            is_first = sync == options.sync[0]
            with open_sides(options, sync) as sides:
                # Flushing is nothing that a get does, and what else there is does not depend on it: one mode will do.
                for case in on_clusters if is_first else {"matrix"} & set(on_clusters):
                    measure_case(options, case, sides, results, ("put", "get") if is_first else ("put",))
        if "beside" in options.cases:
            measure_side_by_side(options, results)
        if "slow" in options.cases:
            measure_slow_links(options, results)
        if "python" in options.cases:
            measure_python(options, results)
        if "decided" in options.cases:
            results.writelines(json.dumps(row) + "\n" for row in decided.measure(options))
        if "sealed" in options.cases:
            results.writelines(json.dumps(row) + "\n" for row in sealed.measure(options))
        if "scrub" in options.cases:
            results.writelines(json.dumps(row) + "\n" for row in scrub.measure(options))
        if "transactions" in options.cases:
            results.writelines(json.dumps(row) + "\n" for row in transactions.measure(options))
    shutil.rmtree(os.path.join(options.dir, "bare"), ignore_errors=True)


if __name__ == "__main__":
    main()
