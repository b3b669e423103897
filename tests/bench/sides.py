"""What is measured in turns: areg, as one build of it has it, and the bare loop (areg-bare)."""

import collections
import json
import os
import shutil
import subprocess
import sys

UNITS = {"B": 1, "KiB": 1 << 10, "MiB": 1 << 20}
CLUSTER_BYTES_MAX = 256 << 20  # of values, in each cluster
KEY_COUNT_MIN, KEY_COUNT_MAX = 100, 10000
TIMEOUT_MS = 60000  # a disk that others keep busy is slow, and has not failed

# Memory that was freed is used again, instead of being given back to the kernel and cleared by it each time.
KEPT_MEMORY = {
    "MALLOC_TRIM_THRESHOLD_": "536870912",
    "MALLOC_MMAP_THRESHOLD_": "33554432",
    "MALLOC_TOP_PAD_": "16777216",
}

# One kind of operation: by one client with `depth` of them outstanding, or by clients with one each, which are
# `threads` in each of `processes`. The bare loop may keep its memory.
Load = collections.namedtuple("Load", "op size depth processes threads keeps_memory", defaults=(1, 1, 1, False))


def bytes_of(text):
    """ValueError if it is no size."""
    digits = text.rstrip("KMiB ")
    unit = text[len(digits):].strip() or "B"
    if unit not in UNITS:
        raise ValueError(text)
    return int(digits) * UNITS[unit]


def key_count(size):
    return max(KEY_COUNT_MIN, min(KEY_COUNT_MAX, CLUSTER_BYTES_MAX // max(bytes_of(size), 1)))


def run_json(command, **variables):
    """The document that the command printed; its stderr is shown if it fails."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False,
                          env=os.environ | variables)
    if done.returncode != 0:
        sys.exit(f"bench: {' '.join(command)} failed ({done.returncode}):\n{done.stderr}")
    return json.loads(done.stdout)


def figures_of(result):
    """Of a document of areg-bare or areg-calls."""
    if result.get("failed"):
        sys.exit(f"bench: operations failed: {result}")
    return {"ops_per_s": result["ops_per_s"], "p50_us": result["p50_us"], "p99_us": result["p99_us"],
            "client_cpu_us": result["client_cpu_us_per_op"], "hosts_cpu_us": result["hosts_cpu_us_per_op"]}


def calls_command(tools, build, *more):
    """areg-calls of this build with the libareg of any: the command, and the variables that it needs."""
    library = os.path.join(os.path.dirname(os.path.abspath(build)), "lib")
    usage = subprocess.run([os.path.join(build, "areg-lab"), "bench", "--help"], check=True, stdout=subprocess.PIPE)
    suffix = [] if b".areg-bench" in usage.stdout else ["--suffix", ""]  # older releases fill keys without one
    return [os.path.join(tools, "areg-calls"), "--json", *suffix, *more], {"LD_LIBRARY_PATH": library}


class Areg:
    """
    A cluster of areg-lab that runs the programs in the directory `build`; ends with the with-statement. `tools` is
    where areg-calls is, and `pool` are flags of areg-lab up.
    """

    def __init__(self, tools, build, directory, sync, pool=("--code", "rs:5,3")):
        self.pool = pool
        self.tools, self.build, self.directory, self.sync = tools, build, directory, sync
        self.lab = os.path.join(build, "areg-lab")
        self.variables = {}  # for hosts and clients
        self.seeds = self.addresses = self.pids = None

    def __enter__(self):
        self.down()
        up = run_json([self.lab, "up", "-q", "--json", *self.pool, "--sync", self.sync, "--dir", self.directory],
                      **self.variables)
        self.addresses = ",".join(host["address"] for host in up["hosts"])
        self.seeds = up.get("settings", self.addresses)
        self.pids = ",".join(str(host["pid"]) for host in up["hosts"])
        return self

    def __exit__(self, *_):
        self.down()

    def down(self):
        if os.path.isdir(self.directory):
            subprocess.run([self.lab, "down", "-q", "--dir", self.directory], check=False, stdout=subprocess.DEVNULL)
            shutil.rmtree(self.directory)

    def bench(self, mix, size, depth, *more):
        return run_json([self.lab, "bench", "--json", "-q", "--dir", self.directory, "--mix", mix, "--value", size,
                         "--keys", str(key_count(size)), "--clients", "1", "--depth", str(depth), "--timeout",
                         str(TIMEOUT_MS), "--seeds", self.seeds, *more], **self.variables)

    def warm_up(self, size):
        """Write every key, and then some, until files have grown and superseded values are dropped as fast as written.
        """
        self.bench("c", size, 16, "--ops", "64")
        self.bench("w", size, 16, "--no-fill", "--run", "700ms")

    def measure(self, load, seconds):
        run = f"{int(seconds * 1000)}ms"
        if load.processes * load.threads > 1:
            command, variables = calls_command(
                self.tools, self.build, "--seeds", self.seeds, "--hosts", self.pids, "--op", load.op, "--value",
                load.size, "--keys", str(key_count(load.size)), "--processes", str(load.processes), "--threads",
                str(load.threads), "--run", run)
            return figures_of(run_json(command, **variables))
        result = self.bench({"put": "w", "get": "c"}[load.op], load.size, load.depth, "--no-fill", "--run", run)
        kind = result[{"put": "write", "get": "read"}[load.op]]
        if kind["ok"] != kind["ops"] or kind["ok"] == 0:
            sys.exit(f"bench: operations failed: {kind}")
        return {"ops_per_s": kind["per_second"], "p50_us": kind["p50_ns"] / 1e3, "p99_us": kind["p99_ns"] / 1e3,
                "client_cpu_us": result["client_cpu_us_per_op"], "hosts_cpu_us": result["hosts_cpu_us_per_op"]}


class Bare:
    """The bare loop, which starts hosts of its own each time."""

    def __init__(self, tools, directory, sync):
        self.command = [os.path.join(tools, "areg-bare"), "--json", "--dir", directory, "--sync", sync]
        os.makedirs(directory, exist_ok=True)

    def warm_up(self, size):
        """Its hosts are new each time."""

    def measure(self, load, seconds):
        variables = KEPT_MEMORY if load.keeps_memory else {}
        return figures_of(run_json([
            *self.command, "--op", load.op, "--value", load.size, "--keys", str(key_count(load.size)), "--depth",
            str(load.depth), "--processes", str(load.processes), "--threads", str(load.threads), "--run",
            f"{int(seconds * 1000)}ms"], **variables))
