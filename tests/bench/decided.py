"""Transactional pools: writers that compete for one register, beside etcd; and costs beside a plain pool."""

import argparse
import contextlib
import http.client
import json
import os
import shutil
import statistics
import sys
from collections.abc import Iterator

import sides

TESTS_DIR = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
sys.path.append(os.path.join(TESTS_DIR, "cluster"))
import harness  # noqa: E402

Figures = dict[str, float]
Runs = dict[str, list[Figures]]  # side -> its repetitions
Row = dict[str, object]  # a line of results.jsonl

WRITER_COUNTS = (1, 2, 4, 8, 16, 32)
# Title, kind of operation, flags of areg-lab bench. A handle has seen the latest tag of one key, but not of many.
COSTS = (
    ("get", "read", "--mix c --clients 1 --keys {keys}"),
    ("put, one key", "write", "--mix w --clients 1 --keys 1"),
    ("put, many keys", "write", "--mix w --clients 1 --keys {keys}"),
    ("put, 64 at a time", "write", "--mix w --clients 1 --depth 64 --keys {keys}"),
    ("get and conditional put", "update", "--mix f --clients 0 --writers 1 --keys {keys}"),
)


def median(runs: list[Figures], name: str) -> float:
    return statistics.median(run[name] for run in runs)


# ---------------------------------------------------------------- etcd


def is_leader(port: int) -> bool:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
        try:
            connection.request("POST", "/v3/maintenance/status", "{}")
            status = json.load(connection.getresponse())
            return bool(status["leader"] == status["header"]["member_id"])
        except (OSError, KeyError, ValueError):
            return False


@contextlib.contextmanager
def open_etcd(directory: str) -> Iterator[int]:
    """Three members. Yields the port of the leader, where clients are served fastest."""
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    peers = {harness.free_port(): f"http://127.0.0.1:{harness.free_port()}" for _ in range(3)}
    members = ",".join(f"m{port}={peer}" for port, peer in peers.items())
    with contextlib.ExitStack() as stack:
        for port, peer in peers.items():
            url = f"http://127.0.0.1:{port}"
            member = stack.enter_context(harness.start([
                "etcd", "--name", f"m{port}", "--data-dir", f"{directory}/m{port}", "--listen-client-urls", url,
                "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", members, "--logger", "zap", "--log-level", "error", "--log-outputs",
                f"{directory}/m{port}.log"]))
            stack.callback(member.kill)
        harness.wait_until(lambda: any(map(is_leader, peers)), 60, f"etcd has a leader; its logs are in {directory}")
        yield next(filter(is_leader, peers))
    shutil.rmtree(directory)


# ---------------------------------------------------------------- writers on one register


def build_generators(options: argparse.Namespace) -> str:
    """Build the load generators of tests/peers; returns their directory."""
    directory = os.path.join(options.dir, "loadgen")
    library = os.path.abspath(os.path.join(options.bin, "..", "lib", "libareg.so"))
    source = os.path.join(TESTS_DIR, "peers", "loadgen")
    for flags in (["-S", source, "-B", directory, "-G", "Ninja", f"-DAREG_LIBRARY={library}"],
                  ["--build", directory, "--target", "load_areg", "load_etcd"]):
        harness.must(harness.run(["cmake", *flags], seconds_max=300))
    return directory


def print_writers_header(rate: str) -> None:
    titles = (rate, "p50 ms", "p99 ms", "max ms", "conflicts", "unknown", "fairness")
    print(f"{'writers':>7}  {'store':<8}|" + "".join(f"{title:>10}" for title in titles))


def print_writers(count: int, runs: Runs) -> None:
    for side, its in runs.items():
        print(f"{count:>7}  {side:<8}|{median(its, 'ops_s'):>10.0f}"
              + "".join(f"{median(its, name):>10.2f}" for name in ("p50_ms", "p99_ms", "max_ms", "conflicts_per_op"))
              + f"{sum(run['unknown'] for run in its):>10}{median(its, 'fairness'):>10.2f}", flush=True)


@contextlib.contextmanager
def open_stores(options: argparse.Namespace) -> Iterator[dict[str, list[str]]]:
    """Two transactional pools and etcd. Yields the command of the load generator for each."""
    generators = build_generators(options)
    with contextlib.ExitStack() as stack:
        commands = {}
        for i, code in enumerate(("repl:3", "rs:5,3")):
            side = stack.enter_context(open_areg(options, f"writers-{i}", "--code", code, "--transactional"))
            commands[code] = [f"{generators}/load_areg", "-x", f"seeds={side.seeds}"]
        if shutil.which("etcd"):
            port = stack.enter_context(open_etcd(os.path.join(options.dir, "etcd")))
            commands["etcd"] = [f"{generators}/load_etcd", "-x", f"ports={port}"]
        else:
            print("bench: etcd is left out; to compare with it, install the package etcd-server", file=sys.stderr)
        yield commands


def measure_writers(options: argparse.Namespace) -> Iterator[Row]:
    with open_stores(options) as commands:
        print("\nthreads that increment one counter by a read and a compare-and-set; latency includes all retries;\n"
              "conflicts: for each success; unknown: in all; fairness (Jain): 1 is even, 1/writers is one writer alone")
        print_writers_header("updates/s")
        for count in (1, 4) if options.quick else WRITER_COUNTS:
            runs: Runs = {name: [] for name in commands}
            for turn in range(options.repeat):
                flags = f"-o update -s 8 -k 1 -K counter-{count}-{turn}- -c {count} -t {1.3 * options.run} -b 1000"
                for name, command in commands.items():
                    runs[name].append(sides.run_json([*command, *flags.split()]))
            print_writers(count, runs)
            yield {"case": "decided", "writers": count, **runs}


# ---------------------------------------------------------------- plain and transactional pools


def open_areg(options: argparse.Namespace, name: str, *pool: str) -> sides.Areg:
    return sides.Areg(options.bin, options.bin, os.path.join(options.dir, name), "batch", pool)


def measure_cost(side: sides.Areg, kind: str, flags: str) -> Figures:
    result = sides.run_json([side.lab, "bench", "--json", "-q", "--dir", side.directory, "--value", "256", "--timeout",
                             str(sides.TIMEOUT_MS), *flags.split()])
    tally = result[kind]
    if tally["ok"] != tally["ops"] or tally["ok"] == 0:
        sys.exit(f"bench: operations failed: {tally}")
    return {"ops_per_s": tally["per_second"], "p50_us": tally["p50_ns"] / 1e3, "p99_us": tally["p99_ns"] / 1e3,
            "cpu_us": result["client_cpu_us_per_op"] + result["hosts_cpu_us_per_op"],
            "rounds": result["rounds_per_read"] + result["rounds_per_write"]}


def measure_costs(options: argparse.Namespace) -> Iterator[Row]:
    key_count = 200 if options.quick else 5000
    with open_areg(options, "plain", "--code", "rs:5,3") as plain, \
            open_areg(options, "decided", "--code", "rs:5,3", "--transactional") as decided:
        pools = {"plain": plain, "decided": decided}
        for side in pools.values():
            measure_cost(side, "read", f"--mix c --clients 1 --depth 64 --keys {key_count} --ops 64")  # fills the keys
        print("\none client, values of 256 B, rs:5,3; times in us; CPU of the client and all hosts")
        print(f"{'':<25}" + "".join(f"|{name + '/s':>10}{'p50':>10}{'p99':>10}{'CPU/op':>10}{'rounds':>8} "
                                    for name in pools))
        for title, kind, pattern in COSTS:
            flags = f"{pattern.format(keys=key_count)} --dist uniform --no-fill --run {int(options.run * 1000)}ms"
            runs: Runs = {name: [] for name in pools}
            for _ in range(options.repeat):
                for name, side in pools.items():
                    runs[name].append(measure_cost(side, kind, flags))
            cells = ["".join(f"{median(its, name):>10.0f}" for name in ("ops_per_s", "p50_us", "p99_us", "cpu_us"))
                     + f"{median(its, 'rounds'):>8.2f}" for its in runs.values()]
            print(f"{title:<25}|" + " |".join(cells), flush=True)
            yield {"case": "decided", "op": title, **runs}


def measure(options: argparse.Namespace) -> Iterator[Row]:
    """Print both tables, and yield their rows."""
    yield from measure_writers(options)
    yield from measure_costs(options)
