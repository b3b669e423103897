"""What a change of the code costs the only client of a nearly idle cluster."""

import itertools
import json
import signal
import subprocess
import time

from clusters import Cluster, Point, all_fresh, run
from comparison import Comparison, column, size_text

CODES = ("rs:5,3", "ec:3+2")  # A cluster begins with the last one.
ROUNDS_MAX, P99_FACTOR_MAX = 2.2, 5
# Shards, the size of the stored values, and their number for each second of --run. Small values move in batches.
# With one shard, every operation of the client meets the pending change.
STORES = ((64, 4096, 5000), (64, 256, 20000), (1, 4096, 5000))
CLIENT = ("--mix", "a", "--value", 256, "--keys", 200, "--clients", 1, "--rate", 200, "--depth", 64)


def fill(cluster: Cluster, size: int, count: int) -> None:
    keys = "--prefix", "stored/", "--keys", count, "--dist", "in-turn", "--value", size
    run(*cluster.lab("bench", "-q", "--mix", "w", *keys, "--ops", count, "--clients", 1, "--depth", 64))
    run(*cluster.lab("bench", "-q", *CLIENT, "--ops", 1))


def change(bench: Comparison, cluster: Cluster, code: str) -> Point:
    load = cluster.lab("bench", "--json", "--no-fill", *CLIENT)
    cluster.settle()
    usual = json.loads(run(*load, "--run", f"{round(1000 * bench.options.seconds)}ms"))
    with subprocess.Popen([*load, "--run", "1h"], stdout=subprocess.PIPE) as client:
        try:
            start = time.monotonic()
            cluster.ask("areg-reconfig", "pool", "set", "default", "--code", code, "-q")
            seconds = time.monotonic() - start
        finally:
            client.send_signal(signal.SIGTERM)
        meanwhile = json.loads(client.communicate()[0])
    cluster.settle()
    point = {"seconds": seconds, "failed": 0}
    for kind in "read", "write":
        point |= {f"{kind}_p99_ms": meanwhile[kind]["p99_ns"] / 1e6, f"{kind}_usual_ms": usual[kind]["p99_ns"] / 1e6}
        point[f"{kind}_rounds"] = meanwhile[f"rounds_per_{kind}"]
        point["failed"] += meanwhile[kind]["failed"] + meanwhile[kind]["unknown"]
    return point


def case_change(bench: Comparison) -> None:
    """a change of the code beside 200 operations a second: their rounds and p99, and the time of the change"""
    for shard_count, size, per_second in STORES[: 1 if bench.options.quick else None]:
        count = round(per_second * bench.options.seconds)
        up = f"--secure --shards {shard_count} --transactional"
        with all_fresh(bench.builds("change", CODE=CODES[-1], HOSTS="5", UP=up)) as clusters:
            for cluster in clusters.values():
                fill(cluster, size, count)
            sides = {side: (cluster, itertools.cycle(CODES)) for side, cluster in clusters.items()}
            results = bench.in_turns(sides, lambda side: change(bench, side[0], next(side[1])))
        case = f"change of {count:,} values of {size_text(size)}, {shard_count} shard{'s' * (shard_count > 1)}"
        bench.add_sides(case, "seconds", "seconds", results)
        for side, rounds in results.items():
            title = case if side == "areg" else f"{case}, {side}"
            rounds_goal = {"at_most": ROUNDS_MAX} if side == "areg" else {}
            p99_goal = {"at_most": P99_FACTOR_MAX} if side == "areg" else {}
            bench.add(title, "rounds of a put", column(rounds, "write_rounds"), None, **rounds_goal)
            bench.add(title, "rounds of a get", column(rounds, "read_rounds"))
            for kind, name in {"write": "puts", "read": "gets"}.items():
                usual = "usual", column(rounds, f"{kind}_usual_ms")
                bench.add(title, f"p99 of {name}, ms", column(rounds, f"{kind}_p99_ms"), usual, **p99_goal)
            bench.add(title, "failed operations", [sum(column(rounds, "failed"))], at_most=0)
