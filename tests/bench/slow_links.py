"""
Large values over slow links: how much is sent for them in all, and how long small reads of the same process take
meanwhile.
"""

import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import time

import sides

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
import harness  # noqa: E402

HOSTS, FRAGMENTS = 5, 3
LINK_BYTES_PER_S = 100_000_000 // 8
SMALL = ["--op", "get", "--value", "256", "--keys", "100"]
SETTLED_S, SETTLED_BYTES = 0.3, 10000  # hosts talk to each other a little, always

FIGURES = (
    ("sent_per_byte", "sent for each byte of value", 2),
    ("puts_s", "seconds until all puts are done", 2),
    ("usual_p99_ms", "p99 of small gets alone, ms", 1),
    ("own_p99_ms", "p99 beside the puts, another handle, ms", 1),
    ("same_p99_ms", "p99 beside the puts, same handle, ms", 1),
    ("failed", "operations failed", 0),
)


class Links:
    """Slow links to the hosts that listen at these ports; ends with the with-statement."""

    def __init__(self, tools, ports):
        self.command = [os.path.join(tools, "areg-links"), "--to", ",".join(map(str, ports)), "--bandwidth",
                        str(LINK_BYTES_PER_S)]
        self.process = self.ports = None

    def __enter__(self):
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.ports = self.process.stdout.readline().strip().split(",")
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait()
        self.process.stdout.close()

    def bytes_from_clients(self):
        """Once hardly any more come."""
        before = -SETTLED_BYTES
        while True:
            self.process.stdin.write("\n")
            self.process.stdin.flush()
            now = json.loads(self.process.stdout.readline())["from_clients_bytes"]
            if now - before < SETTLED_BYTES:
                return now
            before = now
            time.sleep(SETTLED_S)


class Host(harness.Aregd):
    """An aregd of any build."""

    def __init__(self, build, *arguments):
        super().__init__(*arguments)
        self._arguments[0] = os.path.join(build, "aregd")


class Case:
    """What is put, and for how long small values are read without it."""

    def __init__(self, puts, value, seconds):
        self.puts, self.value = puts, value
        self.usual = ["--run", f"{int(seconds * 1000)}ms"]
        self.bulk = ["--threads", "2", "--run", "1h", "--bulk", str(puts), "--bulk-value", value]

    def measure(self, links, run):
        """run(flags) is one of the programs with these flags."""
        usual = run(self.usual)
        before = links.bytes_from_clients()
        beside = run(self.bulk)
        sent = links.bytes_from_clients() - before
        return {
            "sent_per_byte": sent / (self.puts * sides.bytes_of(self.value)),
            "puts_s": beside["bulk"]["max_us"] / 1e6,
            "usual_p99_ms": usual["p99_us"] / 1e3,
            "own_p99_ms": beside["p99_us"] / 1e3,
            "same_p99_ms": beside["beside"]["p99_us"] / 1e3 if beside["beside"]["ops"] else None,
            "failed": usual["failed"] + beside["failed"],
        }


def measure_areg(tools, build, directory, case):
    """Hosts of that build behind slow links, and its libareg."""
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    ports = [harness.free_port() for _ in range(HOSTS)]
    with contextlib.ExitStack() as stack:
        links = stack.enter_context(Links(tools, ports))
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{port}" for i, port in enumerate(links.ports)}
        genesis = os.path.join(directory, "genesis.conf")
        harness.write_genesis(genesis, addresses, f"rs:{HOSTS},{FRAGMENTS}")
        for name, port in zip(addresses, ports):
            stack.enter_context(Host(build, genesis, name, os.path.join(directory, name), f"tcp://127.0.0.1:{port}"))
        seeds = ",".join(addresses.values())
        sides.run_json([os.path.join(build, "areg-lab"), "bench", "--json", "-q", "--seeds", seeds, "--mix", "c",
                        "--keys", "100", "--value", "256", "--ops", "100"])

        def run(flags):
            command, variables = sides.calls_command(tools, build, "--seeds", seeds, *SMALL, *flags)
            # Releases differ in the default.
            return sides.run_json(command, **variables, AREG_THROTTLE=os.environ.get("AREG_THROTTLE", "off"))

        figures = case.measure(links, run)
    shutil.rmtree(directory)
    return figures


def measure_bare(tools, directory, case):
    os.makedirs(directory, exist_ok=True)
    ports = [harness.free_port() for _ in range(HOSTS)]
    with Links(tools, ports) as links:
        command = [os.path.join(tools, "areg-bare"), "--json", "--dir", directory, *SMALL, "--ports",
                   ",".join(map(str, ports)), "--via", ",".join(links.ports)]
        return case.measure(links, lambda flags: sides.run_json([*command, *flags]))


def median(runs, name):
    known = [run[name] for run in runs if run[name] is not None]
    return statistics.median(known) if known else None


def cell(value, digits=2):
    return f"{'-':>10}" if value is None else f"{value:>10.{digits}f}"


def ratio(value, other):
    return None if value is None or not other else value / other


def print_table(runs, case):
    """runs: side -> its repetitions; the first side is areg."""
    print(f"\n{case.puts} puts of {case.value} at once over links of {LINK_BYTES_PER_S * 8 // 1000000} Mbit/s; "
          f"n/k is {HOSTS / FRAGMENTS:.2f}")
    others = list(runs)[1:]
    print(f"{'':<42}|" + "".join(f"{side:>10}" for side in runs) + "  |" +
          "".join(f"{'areg/' + side:>13}" for side in others))
    for name, text, digits in FIGURES:
        medians = {side: median(runs[side], name) for side in runs}
        print(f"{text:<42}|" + "".join(cell(value, digits) for value in medians.values()) + "  |" +
              "".join(f"   {cell(ratio(medians['areg'], medians[side]))}" for side in others), flush=True)
