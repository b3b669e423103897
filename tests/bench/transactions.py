"""Transactions: a commit beside a conditional put; and transfers between two accounts, beside etcd."""

import argparse
import statistics
from collections.abc import Iterator

import decided
import sides
from decided import Figures, Row, Runs

Stores = dict[str, list[str]]  # name -> the command of its load generator

COMMIT_PAIR_COUNT = 3  # for each repetition: a ratio of two short runs is noisy


def generate(command: list[str], seconds: float, flags: str) -> Figures:
    """Exits if an operation has failed, or the sum of the accounts has changed."""
    figures: Figures = sides.run_json([*command, *f"-s 8 -b 1000 -w {seconds / 4} -t {seconds} {flags}".split()])
    return figures


def measure_commits(options: argparse.Namespace, stores: Stores) -> Iterator[Row]:
    print("\none writer without contention; median times in ms, without the reads before the write")
    print(f"{'store':<8}|{'conditional put':>17}{'commit of 2 keys':>18}{'ratio':>8}  span")
    for name, command in stores.items():
        if name == "etcd":
            continue
        puts, commits = [], []
        for turn in range(options.repeat * (1 if options.quick else COMMIT_PAIR_COUNT)):
            puts.append(generate(command, options.run, f"-o update -W -c 1 -k 1 -K counter-{turn}-"))
            commits.append(generate(command, options.run, "-o transfer -W -c 1 -k 2"))
        ratios = [commit["p50_ms"] / put["p50_ms"] for put, commit in zip(puts, commits)]
        print(f"{name:<8}|{decided.median(puts, 'p50_ms'):>17.2f}{decided.median(commits, 'p50_ms'):>18.2f}"
              f"{statistics.median(ratios):>8.2f}  {min(ratios):.2f}-{max(ratios):.2f}", flush=True)
        yield {"case": "transactions", "store": name, "put": puts, "commit": commits}


def measure_transfers(options: argparse.Namespace, stores: Stores, account_count: int) -> Iterator[Row]:
    print(f"\nthreads that read and write two of {account_count} accounts in a transaction; latency includes all "
          "retries;\nconflicts: for each success; unknown: in all; fairness (Jain): 1 is even")
    decided.print_writers_header("commits/s")
    for count in (1, 4) if options.quick else decided.WRITER_COUNTS:
        runs: Runs = {name: [] for name in stores}
        for _ in range(options.repeat):
            for name, command in stores.items():
                runs[name].append(generate(command, options.run, f"-o transfer -c {count} -k {account_count}"))
        decided.print_writers(count, runs)
        yield {"case": "transactions", "accounts": account_count, "writers": count, **runs}


def measure(options: argparse.Namespace) -> Iterator[Row]:
    """Print three tables, and yield their rows."""
    many = 100 if options.quick else 1000
    with decided.open_stores(options) as stores:
        for command in stores.values():
            generate(command, options.run, f"-o fill -c 16 -k {many}")
        yield from measure_commits(options, stores)
        for account_count in (many, 20):
            yield from measure_transfers(options, stores, account_count)
