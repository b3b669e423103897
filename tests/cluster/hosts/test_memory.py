"""
More clients than a host has memory for: they wait for each other.

With AREG_TEST_SECONDS of 300 or more, there are 100 clients, beside 2,000 connections that are idle. This takes 20 GB.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import unittest

import harness

SECONDS = harness.load_seconds(10)
IS_LONG = SECONDS >= 300
CLIENT_COUNT = 100 if IS_LONG else 12
IDLE_COUNT = 400 if IS_LONG else 20  # processes; each is connected to five hosts
MEMORY_MIB = 512 if IS_LONG else 128
DEPTH = 4
KEY_COUNT = CLIENT_COUNT * DEPTH // 4  # reads are sure to end only if few write the same key at once
VALUE_MIB = 16 if IS_LONG else 8

# Clients have a machine of their own elsewhere. Here, malloc gives back at once what they have freed.
os.environ["MALLOC_MMAP_THRESHOLD_"] = str(1 << 20)


class Hosts(harness.Clients):
    """Five hosts with a limit of memory. Use it in a with statement."""

    def __enter__(self):
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(5)}
        with contextlib.ExitStack() as stack:
            flags = ("--sync", "none", "--memory", f"{MEMORY_MIB}MiB")
            hosts = harness.start_genesis(stack, self, addresses, *flags)
            self.processes = {host: aregd.process for host, aregd in hosts.items()}
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *error):
        self.end_children()
        self._stack.close()
        super().__exit__(*error)


def memory_mib(process):
    """Without what the kernel can take back."""
    with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
        return int(re.search(r"RssAnon:\s+(\d+) kB", status.read())[1]) / 1024


class Peaks(threading.Thread):
    """The most memory that each host has had."""

    def __init__(self, processes):
        super().__init__(daemon=True)
        self.mib = dict.fromkeys(processes, 0)
        self._processes = processes
        self._is_over = threading.Event()
        self.start()

    def run(self):
        while not self._is_over.wait(0.05):
            for host, process in self._processes.items():
                self.mib[host] = max(self.mib[host], memory_mib(process))

    def end(self):
        self._is_over.set()
        self.join()


@contextlib.contextmanager
def idle_clients(cluster):
    """Processes that are connected to every host, and say nothing."""
    library = harness.BIN_DIR.parent / "lib/libareg.so"
    script = harness.pathlib.Path(__file__).with_name("idle_clients.py")
    command = [sys.executable, script, library, cluster.seeds, str(IDLE_COUNT)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as idle:
        if idle.stdout.readline() != f"{IDLE_COUNT}\n".encode():
            raise AssertionError("not all idle clients have connected")
        yield


class Memory(unittest.TestCase):
    def test_hosts_stay_within_their_memory_and_clients_that_want_more_take_turns(self):
        large = ["--prefix", "large-", "--keys", KEY_COUNT, "--value", f"{VALUE_MIB}MiB"]
        with Hosts("memory") as cluster:
            harness.must(cluster.areg("put", "idle", "x"))
            cluster.bench("--mix", "w", *large, "--dist", "in-turn", "--ops", KEY_COUNT)
            with idle_clients(cluster):
                peaks = Peaks(cluster.processes)
                flags = ["--no-fill", "--timeout", 300_000, "--run", f"{SECONDS:.0f}s"]
                load = ["--mix", "a", *large, "--clients", 1, "--depth", DEPTH, *flags]
                clients = [cluster.bench_begin(*load) for _ in range(CLIENT_COUNT)]
                reports = [json.loads(harness.must(harness.finish(client, SECONDS + 300)).stdout) for client in clients]
                peaks.end()
        counts = []
        for report in reports:
            outcomes = [report[kind] for kind in ("read", "write")]
            self.assertEqual(sum(outcome["failed"] + outcome["unknown"] for outcome in outcomes), 0, report)
            counts.append(sum(outcome["ok"] for outcome in outcomes))
        average = sum(counts) / CLIENT_COUNT
        print(f"MiB: {peaks.mib}; operations: {min(counts)} to {max(counts)}, {average} on average", file=sys.stderr)
        self.assertGreaterEqual(min(counts), average / 2)
        self.assertLess(max(peaks.mib.values()), MEMORY_MIB)

    def test_an_idle_host_returns_the_memory_of_a_load(self):
        with Hosts("memory-returned") as cluster:
            def most_mib():
                return max(map(memory_mib, cluster.processes.values()))

            kept_mib = most_mib() + MEMORY_MIB / 8 + 4
            peaks = Peaks(cluster.processes)
            cluster.bench("--mix", "a", "--keys", 200, "--value", "64KiB..8MiB", "--depth", 64, "--ops", 1000,
                          "--timeout", 300_000)
            peaks.end()
            self.assertGreater(max(peaks.mib.values()), kept_mib)
            harness.wait_until(lambda: most_mib() < kept_mib, 30, f"no host has more than {kept_mib:.0f} MiB")


if __name__ == "__main__":
    harness.main()
