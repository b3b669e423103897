"""
Connections that break in every way, again and again, under load: all that clients may see of it is that time passes.

Every run of the suite has 10 s of it. scripts/test.sh --soak has an hour, in which connections are cut more than
10,000 times.
"""

import collections
import pathlib
import re
import signal
import sys
import time
import unittest

import harness
from library import areg
from proxy import BOTH_WAYS, TO_CLIENT, TO_HOST, ProxiedCluster

RECOVERY_SECONDS_MAX = 10
STRETCH_SECONDS = 50  # then the histories are judged, and new ones begin
OPERATION_SECONDS_MAX = 60  # far longer than any fault: no operation may fail

# However often peers come and go: what hosts may use for values, and as much for all else. Clients keep 64 MiB for
# their next values, and have up to 8 MiB on its way from and to each host.
HOST_FLAGS = ["--memory", "64MiB"]
HOST_MEMORY_BYTES_MAX = 128 << 20
CLIENT_MEMORY_BYTES_MAX = 256 << 20
DESCRIPTOR_COUNT_MAX = 250

KEYS = ["--keys", 30, "--value", "100..4MiB"]  # fragments of one piece, and of several
LARGE = ["--prefix", "large-", "--keys", 8, "--value", "1MiB", "--clients", 2]  # for clients that die


def cut(proxy, random):
    proxy.cut(is_reset=random.random() < 0.5)


def stall(proxy, random):
    proxy.stall(random.choice([BOTH_WAYS, [TO_HOST], [TO_CLIENT]]))


def slow(proxy, random):
    proxy.slow(random.choice([1000, 10_000, 100_000]))


def flip(proxy, random):
    """One bit, often of what comes first: sizes and headers."""
    offset = random.choice([random.randrange(12), random.randrange(100), random.randrange(1 << 18)])
    proxy.flip(random.choice(BOTH_WAYS), offset, random.randrange(8))


def flip_greeting(proxy, random):
    """One bit of what a new connection begins with."""
    proxy.cut()
    flip(proxy, random)


def forget(proxy, _):
    proxy.forget()


def freeze(proxy, _):
    proxy.freeze()


FAULTS = [cut, stall, slow, flip, flip_greeting, forget, freeze]


def break_connections(proxies, random, log):
    """Of some hosts or of all, for up to two seconds; after that, every link is as good as before."""
    victims = random.sample(list(proxies), random.choice([1, 2, len(proxies)]))
    faults = random.sample(FAULTS, random.randint(1, len(FAULTS)))
    until = time.monotonic() + random.uniform(0, 2)
    while time.monotonic() < until:
        host, fault = random.choice(victims), random.choice(faults)
        print(time.monotonic_ns(), host, fault.__name__, file=log, flush=True)
        fault(proxies[host], random)
        time.sleep(random.uniform(0, 0.1))
    for proxy in proxies.values():
        proxy.heal()


def size_of(pid):
    """A process's memory, without what the kernel can take back, and its descriptors."""
    process = pathlib.Path(f"/proc/{pid}")
    memory_kib = re.search(r"RssAnon:\s+(\d+) kB", (process / "status").read_text())[1]
    return int(memory_kib) << 10, len(list((process / "fd").iterdir()))


class Torture(unittest.TestCase):
    def check_processes(self, cluster, load):
        """None has ended, and none has grown too large."""
        processes = {host_id: host.process for host_id, host in cluster.hosts.items()}
        processes |= {f"load {i}": process for i, process in enumerate(load.processes)}
        for name, process in processes.items():
            self.assertIsNone(process.poll(), f"{name} has ended")
            memory_bytes, descriptor_count = size_of(process.pid)
            is_host = name in cluster.hosts
            self.assertLess(memory_bytes, HOST_MEMORY_BYTES_MAX if is_host else CLIENT_MEMORY_BYTES_MAX, name)
            self.assertLess(descriptor_count, DESCRIPTOR_COUNT_MAX, name)

    def torture(self, cluster, random, seconds, log):
        load = harness.Load(cluster, KEYS, flags=["--timeout", 1000 * OPERATION_SECONDS_MAX])
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            reader = cluster.bench_begin("--mix", "c", *LARGE, "--no-fill", "--depth", 32, "--run", "1h")
            time.sleep(random.uniform(0, 0.5))
            reader.send_signal(signal.SIGSTOP)  # from here on, replies come that it never reads
            break_connections(cluster.proxies, random, log)
            reader.kill()
            reader.communicate()
            # Operations can do without one host. Now that one is away they need all others: each must have come back.
            absent = cluster.proxies[random.choice(list(cluster.proxies))]
            absent.stall()
            try:
                load.wait_for_every_client(RECOVERY_SECONDS_MAX)
            finally:
                self.check_processes(cluster, load)
            absent.heal()
        load.end()

    def test_no_operation_fails_of_broken_connections_and_every_client_soon_goes_on(self):
        random = harness.seeded_random()
        with ProxiedCluster("torture", flags=HOST_FLAGS) as cluster:
            faults = cluster.dir / "faults"  # when they began, in the time of the histories
            cluster.bench("--mix", "w", *LARGE, "--dist", "in-turn", "--ops", 8)
            until = time.monotonic() + harness.load_seconds(10)
            with open(faults, "w", encoding="utf-8") as log:
                while (seconds := until - time.monotonic()) > 0:
                    self.torture(cluster, random, min(seconds, STRETCH_SECONDS), log)
            fault_counts = collections.Counter(line.split()[2] for line in faults.read_text().splitlines())
            print(dict(fault_counts), file=sys.stderr)
            for host_id, host in cluster.hosts.items():
                self.assertEqual(host.stop(), 0, host_id)


class DamagedSize(unittest.TestCase):
    def test_a_frame_that_swallows_all_replies_is_not_taken_for_a_slow_packet(self):
        cluster = self.enterContext(ProxiedCluster("damaged-size", hosts=1, code="repl:1", shards=64, secure=False))
        heads = []
        cluster.proxies["s1"].meddle(TO_CLIENT, lambda _, data: heads.pop() + data if heads else data)
        client = self.enterContext(areg.Client(cluster.seeds, timeout=RECOVERY_SECONDS_MAX))
        keys = [str(number) for number in range(200)]
        for key in keys:
            client.put(key, key.encode())
        heads.append(b"\x02" + (1 << 19).to_bytes(8, "big"))  # In ZMTP, this begins a frame of 512 KiB.
        damaged_at = time.monotonic()
        reads = [client.begin_read(key) for key in keys]  # While they wait, they keep asking where their shards are.
        self.assertEqual([read.result().data.decode() for read in reads], keys)
        self.assertGreater(time.monotonic() - damaged_at, 2.5, "the frame was to last until the host counts as silent")


if __name__ == "__main__":
    harness.main()
