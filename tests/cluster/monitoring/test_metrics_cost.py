"""
What scrapers cost the clients. It takes 100 s of an idle machine. AREG_TEST_SECONDS sets the time of a round.

    AREG_BIN_DIR=build/release/bin python3 tests/cluster/monitoring/test_metrics_cost.py
"""

import contextlib
import json
import statistics
import subprocess
import unittest

import harness
from harness import Cluster, must, scrape
from monitoring.test_metrics import REQUEST, await_probe, connect

PAIR_COUNT = 20
IDLE_COUNT = 100  # for each host
KINDS = ("read", "write")
LOAD = ("--mix", "a", "--keys", 1000, "--value", "4KiB", "--clients", 4)


def measure(cluster: Cluster, addresses: list[str]) -> dict[str, float]:
    """The clients' p99 in ms. Each address has scrapers that never read, and is scraped once a second."""
    with contextlib.ExitStack() as stack:
        for address in addresses * IDLE_COUNT:
            stack.enter_context(connect(address, REQUEST))
        bench = cluster.bench_begin(*LOAD, "--no-fill", "--run", f"{harness.load_seconds(2) * 1000:.0f}ms")
        pause_s = 0.5
        while not has_ended(bench, pause_s):
            for address in addresses:
                assert scrape(address)["areg_is_ready"] == 1
            pause_s = 1
        report = json.loads(must(harness.finish(bench, harness.COMMAND_SECONDS_MAX)).stdout)
    return {kind: report[kind]["p99_ns"] / 1e6 for kind in KINDS}


def has_ended(process: "subprocess.Popen[bytes]", wait_s: float) -> bool:
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.communicate(timeout=wait_s)
    return process.returncode is not None


class Cost(unittest.TestCase):
    def test_scrapers_change_the_clients_p99_by_less_than_a_tenth(self) -> None:
        with Cluster(5, "rs:5,3", name="scraped", metrics=True) as cluster:
            addresses = list(cluster.metrics_addresses().values())
            for address in addresses:
                await_probe(address, "ok")
            cluster.bench(*LOAD, "--run", "2s")
            alone: list[dict[str, float]] = []
            scraped: list[dict[str, float]] = []
            for pair in range(PAIR_COUNT):
                # The order alternates, so that a drift of the machine favors neither.
                for is_scraped in (pair % 2 == 0, pair % 2 == 1):
                    (scraped if is_scraped else alone).append(measure(cluster, addresses if is_scraped else []))
        ratios = []
        for kind in KINDS:
            pairs = [with_them[kind] / without[kind] for with_them, without in zip(scraped, alone)]
            low, median, high = statistics.quantiles(pairs, n=4)
            print(f"\n{kind} p99: {statistics.median(p99[kind] for p99 in alone):.2f} ms alone, "
                  f"{statistics.median(p99[kind] for p99 in scraped):.2f} ms with scrapers; "
                  f"median ratio of {PAIR_COUNT} pairs {median:.3f} (quartiles {low:.3f}, {high:.3f})", end="")
            ratios.append(median)
        print()
        self.assertLess(max(ratios), 1.1)


if __name__ == "__main__":
    harness.main()
