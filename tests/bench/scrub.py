"""What a scrub at its default rate costs a put."""

import argparse
import os
import pathlib
import statistics
from collections.abc import Iterator

import sides
from sealed import Figures, Row, cpu_us, in_turns

# Values for the scrub to read, and how many it reads in a second. At 192 KiB it reads the most from the disk.
STORED = (("256", 2000), ("16KiB", 1000), ("192KiB", 320), ("1MiB", 60))
LOAD = sides.Load("put", "256", 64)
SPARE_S = 2


def admin(side: sides.Areg, *words: str) -> dict:
    return sides.run_json([os.path.join(side.build, "areg-reconfig"), *words, "--json", "--seeds", side.seeds])


def scrubbing_count(side: sides.Areg) -> int:
    return sum(host["status"]["scrub"]["is_running"] for host in admin(side, "status")["hosts"])


def threads_cpu_ns(side: sides.Areg, name: str = "") -> int:
    """Of the hosts' threads whose names begin so."""
    threads = [thread for pid in side.pids.split(",") for thread in pathlib.Path("/proc", pid, "task").iterdir()]
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads
               if (thread / "comm").read_text().startswith(name))


def measure_busy(side: sides.Areg, seconds: float) -> Figures:
    """With all five hosts scrubbing throughout. Returns when they have finished."""
    admin(side, "scrub", "--no-wait")
    scrub_ns, all_ns = threads_cpu_ns(side, "aregd scrub"), threads_cpu_ns(side)
    figures = side.measure(LOAD, seconds)
    share = (threads_cpu_ns(side, "aregd scrub") - scrub_ns) / (threads_cpu_ns(side) - all_ns)
    figures["scrub_share"] = share * figures["hosts_cpu_us"] / cpu_us(figures)
    if scrubbing_count(side) != 5:
        raise SystemExit("bench: a scrub ended before the run did")
    admin(side, "scrub")
    return figures


def measure(options: argparse.Namespace) -> Iterator[Row]:
    """Print the table, and yield its rows."""
    sync = options.sync[0]
    print(f"\nCPU of the client and all hosts for each put of 256 B, 64 outstanding, in us; sync {sync}")
    print(f"{'stored':>7} |{'no scrub':>9}{'scrub':>9}{'ratio':>7}{'span':>12}{'scrub threads':>15}")
    for size, per_second in STORED:
        with sides.Areg(options.bin, options.bin, os.path.join(options.dir, "scrub"), sync) as side:
            count = str(int(per_second * (options.run + SPARE_S)))
            side.bench("c", size, 16, "--prefix", "a/", "--keys", count, "--ops", "1")  # the scrub begins with these
            side.warm_up(LOAD.size)
            runs: dict[str, list[Figures]] = {"idle": [], "busy": []}
            for name in in_turns(list(runs), options.repeat):
                is_busy = name == "busy"
                runs[name].append(measure_busy(side, options.run) if is_busy else side.measure(LOAD, options.run))
        idle, busy = (statistics.median(map(cpu_us, its)) for its in runs.values())
        ratios = sorted(cpu_us(one) / cpu_us(other) for one, other in zip(runs["busy"], runs["idle"]))
        print(f"{size:>7} |{idle:>9.1f}{busy:>9.1f}{statistics.median(ratios):>7.3f}"
              f"{f'{ratios[0]:.2f}-{ratios[-1]:.2f}':>12}"
              f"{statistics.median(run['scrub_share'] for run in runs['busy']):>15.1%}", flush=True)
        yield {"case": "scrub", "sync": sync, "stored": size, **runs}
