"""
Every feature at once on a secured cluster of three machines with three disks each, under faults and changes: no
operation fails, all histories are linearizable, and nothing grows.

The test goes in rounds. Each has new loads, a change and a fault at the same time, and then the checks and the
collection of garbage. Every few minutes, the cluster rests and is measured. The test runs for twice AREG_TEST_SECONDS,
so for two hours in scripts/test.sh --soak.
"""

import contextlib
import itertools
import shutil
import statistics
import sys
import time
import unittest
from collections.abc import Iterator

import harness
import slow_disks
from faults.application import PATIENCE_S, Application
from faults.test_torture import size_of
from harness import must
from library import areg

CODE = "ec:3+2"
CODES_FOR_MACHINES = "repl:3", "ec:2+1", "ec:4+2"  # each tolerates the loss of a machine
OTHER_CODES = "rs:5,3", *CODES_FOR_MACHINES
POOLS = "default", "plain", "objects", "users"
MACHINES = ("s1", "s4", "s7"), ("s2", "s5", "s8"), ("s3", "s6", "s9")  # as areg-lab up --machines names them
LASTING = MACHINES[0][:2]  # They never restart, so a leak adds up.
HOSTS = tuple(sorted(itertools.chain(*MACHINES)))
MORTAL = tuple(host for host in HOSTS if host not in LASTING)
WEIGHT = 1000  # of every host, so that each has slots, and a fault of any of them hits data
SLOW_MS = "20-400"  # for each flush
GROWTH_MAX = 1.1
JUDGED_SECONDS_MIN = 1800  # of each half. In a shorter one, caches and tables are still filling.
LOAD_S = 180  # between two rests
REST_S = 22  # In this time, idle processes return their free memory, and hosts their free disk blocks.
AT_REST = [f"memory of {name}" for name in (*LASTING, "gateway")]  # Like the disks. All else: after each round.
LOG_COUNT = 2

# The name, the mix, and the flags of each load.
LOADS = (
    ("plain", "a", ["--pool", "plain", "--keys", 50, "--value", "100..1MiB", "--due", "1s"]),
    ("cached", "a", ["--keys", 20, "--value", "8KiB", "--cache", "1MiB"]),
    ("updates", "f", ["--keys", 4, "--value", "100"]),
    ("transfers", "t", ["--keys", 20, "--value", "100"]),
    ("logs", "a", ["--logs", LOG_COUNT, "--tags", 4, "--value", "100..8KiB"]),
    ("objects", "a", ["--pool", "objects", "--keys", 8, "--value", "100..6MiB"]),
)


class Everything(unittest.TestCase):
    def begin(self, stack: contextlib.ExitStack) -> None:
        self.chance = harness.seeded_random()
        cluster = harness.Cluster(len(HOSTS), CODE, "everything", secure=True, spare=False, machines=len(MACHINES),
                                  shards=4, transactional=True, objects=True, metrics=True)
        with slow_disks.disk_layer():
            self.cluster = stack.enter_context(cluster)
        self.disks = {host: slow_disks.Disk(cluster.dir / host, counts_reads=False) for host in HOSTS}
        self.admin("host", "set", *HOSTS, "--weight", WEIGHT)
        self.admin("pool", "create", "plain", "--plain", "--code", CODE, "--shards", 4)
        self.application = Application(self, stack, self.cluster, CODE)
        changes = self.recode, self.drain, self.back_up
        faults = self.kill, self.kill_machine, self.pause, self.lose_disk, self.slow_disk, self.dying_disk
        pairs = list(itertools.product(changes, faults))
        self.pairs = itertools.cycle(self.chance.sample(pairs, len(pairs)))
        self.drained = None  # the host of the latest drain
        self.backups = self.cluster.dir / "backups"

    def admin(self, *words: object) -> None:
        print(time.strftime("%T"), *words, file=sys.stderr)
        must(self.cluster.reconfig(*words, seconds_max=5 * PATIENCE_S))

    def await_health(self) -> None:
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, PATIENCE_S, "a healthy cluster")

    def start_hosts(self, *hosts: str) -> None:
        with slow_disks.disk_layer():
            self.cluster.start_hosts(*hosts)

    def wait_for_progress(self) -> None:
        for load in self.loads:
            load.wait_for_progress(PATIENCE_S)
        self.wait_for_application()

    # Each change goes on in the hosts while the fault happens, and is taken back afterwards.

    @contextlib.contextmanager
    def recode(self) -> Iterator[None]:
        pool = self.chance.choice(POOLS)
        codes = CODES_FOR_MACHINES if self.fault == self.kill_machine else OTHER_CODES
        self.admin("pool", "set", pool, "--code", self.chance.choice(codes), "--no-wait")
        yield
        self.admin("pool", "set", pool, "--code", CODE)

    @contextlib.contextmanager
    def drain(self) -> Iterator[None]:
        self.drained = self.chance.choice(HOSTS)
        self.admin("host", "set", self.drained, "--weight", 0, "--no-wait")
        yield
        self.admin("host", "set", self.drained, "--weight", WEIGHT)

    @contextlib.contextmanager
    def back_up(self) -> Iterator[None]:
        flags = "--consistent", "--keep", 1, "--force", "--timeout", f"{PATIENCE_S}s"
        backup = self.cluster.areg_begin("backup", self.backups, *flags)
        yield
        must(harness.finish(backup, 5 * PATIENCE_S))

    @contextlib.contextmanager
    def kill(self, host_count: int) -> Iterator[None]:
        hosts = self.chance.sample(MORTAL, host_count)
        self.cluster.kill(*hosts)
        yield
        self.start_hosts(*hosts)

    @contextlib.contextmanager
    def kill_machine(self, _: int) -> Iterator[None]:
        hosts = self.chance.choice(MACHINES[1:])
        self.cluster.kill(*hosts)
        yield
        self.start_hosts(*hosts)

    @contextlib.contextmanager
    def pause(self, host_count: int) -> Iterator[None]:
        hosts = self.chance.sample(HOSTS, host_count)
        self.cluster.pause(*hosts)
        yield
        self.cluster.resume(*hosts)

    @contextlib.contextmanager
    def lose_disk(self, host_count: int) -> Iterator[None]:
        hosts = self.chance.sample(MORTAL, host_count)
        self.cluster.kill(*hosts)
        yield
        self.swap_disks(hosts)

    def swap_disks(self, hosts: list[str]) -> None:
        for host in hosts:
            shutil.rmtree(self.cluster.dir / host)
            self.disks[host].mend()
        self.start_hosts(*hosts)
        self.admin("host", "add", *(f"{host}@{self.cluster.addresses[host]}" for host in hosts))

    @contextlib.contextmanager
    def slow_disk(self, host_count: int) -> Iterator[None]:
        disks = [self.disks[host] for host in self.chance.sample(HOSTS, host_count)]
        for disk in disks:
            disk.delay_flushes(SLOW_MS)
        yield
        for disk in disks:
            disk.mend()

    @contextlib.contextmanager
    def dying_disk(self, host_count: int) -> Iterator[None]:
        """First it is slow, then it cannot read, and then it cannot write, so that its host exits."""
        hosts = self.chance.sample([host for host in MORTAL if host != self.drained], host_count)  # That may not write.
        for decay in (lambda disk: disk.delay_flushes(SLOW_MS)), slow_disks.Disk.fail_all_reads:
            for host in hosts:
                decay(self.disks[host])
            self.wait_for_progress()
        for host in hosts:
            self.disks[host].fail_flushes()
        yield
        harness.wait_until(lambda: all(self.cluster.hosts()[host]["state"] == "down" for host in hosts), PATIENCE_S,
                           "the hosts exit at the I/O error")
        self.swap_disks(hosts)

    def run_round(self) -> None:
        self.loads = [harness.Load(self.cluster, ["--prefix", f"{name}/", *flags], 1, ["--timeout", f"{PATIENCE_S}s"],
                                   mix=mix, name=name, bin_dirs=[harness.BIN_DIR] * (2 if mix in "ft" else 1),
                                   start_seconds_max=PATIENCE_S)
                      for name, mix, flags in LOADS]
        change, self.fault = next(self.pairs)
        host_count = 1 if change == self.recode else 2
        print(time.strftime("%T"), change.__name__, self.fault.__name__, host_count, file=sys.stderr)
        with self.application.running() as self.wait_for_application:
            with change(), self.fault(host_count):
                self.wait_for_progress()
            self.await_health()
            self.wait_for_application()
        for load in self.loads:
            load.end()
        self.application.check_and_trim()

    def collect_garbage(self) -> None:
        for number in range(LOG_COUNT):
            must(self.cluster.areg("log", "del", f"logs/log{number}.areg-bench"))
        must(self.cluster.areg("collect", "--pool", "objects", "--now", seconds_max=PATIENCE_S))
        for pool in "default", "objects":
            self.admin("pool", "compact", pool)
        self.admin("scrub")
        self.await_health()

    def measure(self) -> dict[str, int]:
        hosts = self.cluster.hosts()
        pids = {host: hosts[host]["pid"] for host in LASTING} | {"gateway": self.application.gateway.process.pid}
        sizes = {}
        for name, pid in pids.items():
            sizes[f"memory of {name}"], sizes[f"descriptors of {name}"] = size_of(pid)
        files = [file for host in hosts for file in (self.cluster.dir / host).iterdir()]
        return sizes | {"disks": sum(512 * file.stat().st_blocks for file in files)}

    def rest(self) -> dict[str, int]:
        """Returns the smallest sizes meanwhile: the kernel soon fills the gaps in a host's huge pages again."""
        samples = []
        for _ in range(REST_S):
            time.sleep(1)
            samples.append(self.measure())
        return {name: min(sizes[name] for sizes in samples) for name in samples[0]}

    def restore(self) -> None:
        with self.back_up():
            pass
        with harness.Cluster(3, "ec:2+1", "everything-restored", secure=True, transactional=True) as other:
            must(other.reconfig("restore", self.backups, "--code", "ec:2+1", "--yes", seconds_max=PATIENCE_S))
            with areg.Client(other.seeds, timeout=PATIENCE_S, values=self.application.values) as client:
                self.application.check(client)
            with areg.Client(other.seeds, timeout=PATIENCE_S) as client:
                self.application.api.check(client)

    def run_half(self, seconds: float) -> dict[str, int]:
        """Returns the largest sizes, but the median for the disks: the values have random sizes."""
        rounds, rests = [], []
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            rest_time = min(time.monotonic() + LOAD_S, until)
            while time.monotonic() < rest_time:
                self.run_round()
                self.collect_garbage()
                rounds.append(self.measure())
            rests.append(self.rest())
            print(rests[-1], file=sys.stderr)
        peaks = {name: max(sizes[name] for sizes in (rests if name in AT_REST else rounds)) for name in rests[0]}
        return peaks | {"disks": statistics.median_low(sizes["disks"] for sizes in rests)}

    def test_nothing_fails_or_grows_under_faults_and_changes(self) -> None:
        seconds = harness.load_seconds(90)
        with contextlib.ExitStack() as stack:
            self.begin(stack)
            first, second = self.run_half(seconds), self.run_half(seconds)
            self.restore()
        growth = {name: round(size / first[name], 3) for name, size in second.items()}
        print("the sizes of the second half, against those of the first:", growth, file=sys.stderr)
        if seconds >= JUDGED_SECONDS_MIN:
            self.assertEqual({name: factor for name, factor in growth.items() if factor > GROWTH_MAX}, {})


if __name__ == "__main__":
    harness.main()
