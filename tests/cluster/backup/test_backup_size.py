"""
A large cluster is exported under load, wiped, and imported into another code: complete, and in little memory.

AREG_TEST_REGISTERS is the number of values of 1 KiB (default: 1,000,000); a thousandth as many have 1 MiB.
scripts/bench.sh measures the speed.
"""

import contextlib
import hashlib
import os
import threading
import time
import unittest
from collections.abc import Iterator
from typing import Any

import harness
from backup.exports import peak_memory_bytes, start_pools
from library import areg

SMALL_COUNT = int(os.environ.get("AREG_TEST_REGISTERS", 1_000_000))
SIZES = {"1KiB": SMALL_COUNT, "1MiB": SMALL_COUNT // 1000}
SECONDS_MAX = 3600


def fill(cluster: Any) -> None:
    for size, count in SIZES.items():
        flags = "--mix", "w", "--prefix", f"data/{size}/", "--value", size, "--keys", count, "--ops", count
        cluster.bench(
            *flags, "--no-fill", "--dist", "in-turn", "--clients", 1, "--depth", 64, "--timeout", "60s",
            seconds_max=SECONDS_MAX,
        )  # fmt: skip


def digest(cluster: Any) -> tuple[int, str]:
    """The number of registers at rest, and a hash of their keys and values."""
    total = hashlib.sha256()
    with areg.Client(cluster.seeds, timeout=60) as client:
        keys = [key.key for key in client.list_keys("data/")]
        for i in range(0, len(keys), 200):
            for key, pending in [(key, client.begin_read(key)) for key in keys[i : i + 200]]:
                total.update(key + pending.result().data)
    return len(keys), total.hexdigest()


@contextlib.contextmanager
def load(cluster: Any, tokens: list[int]) -> Iterator[None]:
    """Reads and writes, a log that is appended to and trimmed, a queue and a lock."""
    is_done = threading.Event()

    def coordinate() -> None:
        with areg.Client(cluster.seeds, timeout=60) as client:
            log, queue, positions = client.log("d/log"), client.queue("d/queue"), []
            queue.push(b"job")
            while not is_done.is_set():
                with client.lock("d/lock", lease=1) as lock:
                    positions.append(log.append((b"%d" % len(positions)).ljust(6000 if len(positions) % 5 else 3000)))
                    tokens.append(lock.token)
                queue.push(b"job")
                queue.take().finish()
                if len(positions) % 50 == 0:
                    log.trim(positions[-30])

    thread = threading.Thread(target=coordinate)
    bench = cluster.bench_begin("--prefix", "load/", "--rate", 200, "--depth", 16, "--run", "10h")
    thread.start()
    try:
        harness.wait_until(lambda: len(tokens) > 60, 120, "the log is trimmed")
        yield
        assert thread.is_alive()
    finally:
        is_done.set()
        thread.join()
        cluster.bench_end(bench)


class Size(unittest.TestCase):
    def measure(self, cluster: Any, name: str, *arguments: Any) -> None:
        begin = time.monotonic()
        peak_bytes = peak_memory_bytes(cluster, *arguments, "--timeout", "60s", seconds_max=SECONDS_MAX)
        print(f"{name}: {time.monotonic() - begin:.1f} s, {peak_bytes >> 20} MiB")
        with self.subTest(name):
            self.assertLessEqual(peak_bytes, 128 << 20)

    def test_a_loaded_cluster_is_exported_wiped_and_imported_into_another_code(self) -> None:
        files = self.enterContext(harness.Workspace("backup-size")).dir
        tokens: list[int] = []
        with contextlib.ExitStack() as stack:
            source = start_pools(stack, "rs:5,3", 5, 1)
            fill(source)
            expected = digest(source)
            self.assertEqual(expected[0], sum(SIZES.values()))
            with load(source, tokens):
                self.measure(source, "export", "export", "-o", files / "full")
                since = "--since", files / "full"
                self.measure(source, "export --since", "export", *since, "-o", files / "second")
        with contextlib.ExitStack() as stack:
            target = start_pools(stack, "repl:3", 3, 4)
            self.measure(target, "import", "import", files / "full")
            harness.must(target.areg("import", files / "second", seconds_max=SECONDS_MAX))
            self.assertEqual(digest(target), expected)
            client = stack.enter_context(areg.Client(target.seeds, timeout=60))
            numbers = [int(record.data) for record in client.log("d/log").read()]
            self.assertEqual(numbers, list(range(numbers[0], numbers[0] + max(len(numbers), 30))))
            client.log("d/log").extend([bytes(4000)] * 20)
            client.queue("d/queue").take(wait=20).finish()
            self.assertGreater(client.lock("d/lock", wait=20).acquire(), max(tokens))


if __name__ == "__main__":
    harness.main()
