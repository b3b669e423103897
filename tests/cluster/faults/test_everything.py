"""
Every feature at once on one secured cluster, under faults and changes: no operation fails, all histories are
linearizable, and nothing grows.

The test goes in rounds. Each has new loads, a change and a fault at the same time, and then the checks and the
collection of garbage. Every few minutes, the cluster rests and is measured. The test runs for twice AREG_TEST_SECONDS,
so for two hours in scripts/test.sh --soak.
"""

import concurrent.futures
import contextlib
import itertools
import shutil
import statistics
import sys
import threading
import time
import unittest
from collections.abc import Callable, Iterator

import harness
import s3_harness
from faults.test_torture import size_of
from harness import must
from library import areg

CODE = "ec:3+2"
OTHER_CODES = "rs:5,3", "repl:3", "ec:2+1", "ec:4+2"  # each tolerates one failure or more
POOLS = "default", "plain", "objects"
LASTING = "s1", "s2"  # They never restart, so a leak adds up.
MORTAL = "s3", "s4", "s5", "s6"
PATIENCE_S = 120
GROWTH_MAX = 1.1
JUDGED_SECONDS_MIN = 1800  # of each half. In a shorter one, caches and tables are still filling.
LOAD_S = 180  # between two rests
REST_S = 22  # In this time, idle processes return their free memory, and hosts their free disk blocks.
AT_REST = [f"memory of {name}" for name in (*LASTING, "gateway")]  # Like the disks. All else: after each round.
ACCOUNTS = [f"app/account/{number}" for number in range(5)]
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


class Application:
    """Lives through all rounds, with a limited key and encrypted values, and knows what the cluster must hold."""

    def __init__(self, test: unittest.TestCase, stack: contextlib.ExitStack, cluster: harness.Cluster) -> None:
        self.equal = test.assertEqual
        self.chance = harness.seeded_random()
        limited = harness.admit(cluster, "app", "write", "--prefix", "app/")
        self.values = str(cluster.dir / "app.values")
        must(cluster.reconfig("keygen", "--values", self.values))
        self.client = stack.enter_context(areg.Client(limited.seeds, timeout=PATIENCE_S, values=self.values))
        for account in ACCOUNTS:
            self.client[account] = b"100"
        self.events = stack.enter_context(self.client.watch("app/watched"))
        self.log = self.client.log("app/log")
        self.queue = self.client.queue("app/jobs", lease=10 * PATIENCE_S, long=True)
        self.step_count = 0
        self.logged: list[bytes] = []

        users = s3_harness.Users(cluster.dir / "s3-users.conf", {"alice": ["--create-buckets"]})
        self.gateway = stack.enter_context(s3_harness.Gateway(cluster, users, "--timeout", f"{PATIENCE_S}s"))
        self.s3 = self.gateway.client()
        self.s3.put("bucket").expect()
        self.s3.put("bucket", s3_harness.lifecycle(("old/", 1)), {"lifecycle": ""}).expect()
        self.files = {f"bucket/{number}": self.chance.randbytes(300_000) for number in range(20)}
        for path, data in self.files.items():
            self.s3.put(path, data).expect()

    def step(self) -> None:
        self.step_count += 1
        word = b"%d" % self.step_count
        payer, payee = self.chance.sample(ACCOUNTS, 2)

        def pay(txn: areg.Transaction) -> None:
            txn[payer], txn[payee] = b"%d" % (int(txn[payer]) - 1), b"%d" % (int(txn[payee]) + 1)
            txn.push("app/jobs", word, long=True)

        self.client.transact(pay)
        with self.queue.take() as job:
            self.equal(job.data, word)
        with self.client.lock("app/lock", lease=10 * PATIENCE_S) as lock:
            self.client.fenced_put("app/fenced", word, token=lock.token)
        self.equal(self.client.increment("app/count"), self.step_count)
        self.client.put(f"app/expiring/{self.step_count}", word, ttl=1)
        self.log.append(word)
        self.logged.append(word)
        self.client["app/watched"] = word
        next(event for event in self.events if event.value == word)

        path, other = self.chance.sample(sorted(self.files), 2)
        data = self.files[path] = self.chance.randbytes(300_000)
        (self.s3.put(path, data) if self.step_count % 2 else self.s3.put_parts(path, {1: data})).expect()
        assert self.s3.get(other).expect().body == self.files[other], other

    def check(self, client: areg.Client) -> None:
        self.equal(sum(map(int, client.get_many(ACCOUNTS))), 100 * len(ACCOUNTS))
        self.equal(client.increment("app/count", 0), self.step_count)
        self.equal([record.data for record in client.log("app/log").read()][-len(self.logged):], self.logged)

    def check_and_trim(self) -> None:
        self.check(self.client)
        self.equal([path for path, data in self.files.items() if self.s3.get(path).expect().body != data], [])
        harness.wait_until(lambda: not list(self.client.list_keys("app/expiring/")), PATIENCE_S, "all keys expire")
        self.log.trim(self.log.append(b"trimmed"))
        self.logged = [b"trimmed"]

    @contextlib.contextmanager
    def running(self) -> Iterator[Callable[[], None]]:
        """Yields a function that waits for a whole further step."""
        is_over = threading.Event()

        def run() -> None:
            while not is_over.is_set():
                self.step()

        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            future = threads.submit(run)

            def wait_for_progress() -> None:
                count = self.step_count + 2
                harness.wait_until(lambda: self.step_count >= count or future.done(), PATIENCE_S, "a step")
                if future.done():
                    future.result()

            try:
                yield wait_for_progress
            finally:
                is_over.set()
            future.result()


class Everything(unittest.TestCase):
    def begin(self, stack: contextlib.ExitStack) -> None:
        self.chance = harness.seeded_random()
        self.cluster = stack.enter_context(harness.Cluster(6, CODE, "everything", secure=True, spare=False, shards=4,
                                                           transactional=True, objects=True, metrics=True))
        self.admin("pool", "create", "plain", "--plain", "--code", CODE, "--shards", 4)
        self.application = Application(self, stack, self.cluster)
        changes, faults = (self.recode, self.drain, self.back_up), (self.kill, self.pause, self.lose_disk)
        pairs = list(itertools.product(changes, faults))
        self.pairs = itertools.cycle(self.chance.sample(pairs, len(pairs)))
        self.backups = self.cluster.dir / "backups"

    def admin(self, *words: object) -> None:
        print(time.strftime("%T"), *words, file=sys.stderr)
        must(self.cluster.reconfig(*words, seconds_max=5 * PATIENCE_S))

    def await_health(self) -> None:
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, PATIENCE_S, "a healthy cluster")

    # Each change goes on in the hosts while the fault happens, and is taken back afterwards.

    @contextlib.contextmanager
    def recode(self) -> Iterator[None]:
        pool = self.chance.choice(POOLS)
        self.admin("pool", "set", pool, "--code", self.chance.choice(OTHER_CODES), "--no-wait")
        yield
        self.admin("pool", "set", pool, "--code", CODE)

    @contextlib.contextmanager
    def drain(self) -> Iterator[None]:
        host = self.chance.choice(LASTING + MORTAL)
        self.admin("host", "set", host, "--weight", 0, "--no-wait")
        yield
        self.admin("host", "set", host, "--weight", 1000)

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
        self.cluster.start_hosts(*hosts)

    @contextlib.contextmanager
    def pause(self, host_count: int) -> Iterator[None]:
        hosts = self.chance.sample(LASTING + MORTAL, host_count)
        self.cluster.pause(*hosts)
        yield
        self.cluster.resume(*hosts)

    @contextlib.contextmanager
    def lose_disk(self, host_count: int) -> Iterator[None]:
        hosts = self.chance.sample(MORTAL, host_count)
        self.cluster.kill(*hosts)
        for host in hosts:
            shutil.rmtree(self.cluster.dir / host)
        yield
        self.cluster.start_hosts(*hosts)
        self.admin("host", "add", *(f"{host}@{self.cluster.addresses[host]}" for host in hosts))

    def run_round(self) -> None:
        loads = [harness.Load(self.cluster, ["--prefix", f"{name}/", *flags], 1, ["--timeout", f"{PATIENCE_S}s"],
                              mix=mix, name=name, bin_dirs=[harness.BIN_DIR] * (2 if mix in "ft" else 1),
                              start_seconds_max=PATIENCE_S)
                 for name, mix, flags in LOADS]
        change, fault = next(self.pairs)
        host_count = 1 if change == self.recode else 2
        print(time.strftime("%T"), change.__name__, fault.__name__, host_count, file=sys.stderr)
        with self.application.running() as wait_for_application:
            with change(), fault(host_count):
                for load in loads:
                    load.wait_for_progress(PATIENCE_S)
                wait_for_application()
            self.await_health()
            wait_for_application()
        for load in loads:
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
