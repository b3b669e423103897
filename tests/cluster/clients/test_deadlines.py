"""Deadlines on real hosts, whose disks are made so slow that they decide every latency."""

import itertools
import os
import statistics
import time
import unittest
from unittest import mock

import harness
from library import areg

SLOW_DISK = {
    "LD_PRELOAD": str(harness.BIN_DIR.parent / "tests" / "cluster" / "libdisk_layer.so"),
    "DISK_BYTES_PER_S": "20000000",
}
BULK = ["--mix", "w", "--clients", 32, "--keys", 1000, "--value", "300KiB", "--run", "60s"]


def timed(function):
    begin = time.monotonic()
    function()
    return time.monotonic() - begin


class Deadlines(unittest.TestCase):
    def test_writes_with_a_deadline_pass_bulk_writes_and_a_missed_one_fails_nothing(self):
        with mock.patch.dict(os.environ, SLOW_DISK):
            cluster = self.enterContext(harness.Cluster(3, "repl:3", "deadlines", transactional=True, sync="none"))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        history = cluster.dir / "bulk.jsonl"
        bulk = cluster.bench_begin(*BULK, "--timeout", "30s", "--history", history)
        harness.wait_for_progress(history, ["write"])

        def put(seconds):
            with client.due(seconds):
                client.put("k", b"v")

        def transact():
            with client.due(0.9):
                client.transact(lambda txn: txn.put("a", b"1") or txn.put("b", b"2"))

        # Between two long commits, the hosts' queues may be empty for a moment.
        waits = (timed(lambda: client.put("k", b"v")) for _ in range(1000))
        without = statistics.median(itertools.islice((wait for wait in waits if wait > 0.1), 3))
        urgent = min(timed(lambda: put(0.9)) for _ in range(9))
        self.assertLess(urgent, without / 2)
        self.assertLess(min(timed(transact) for _ in range(3)), without)
        put(0.001)
        self.assertEqual(cluster.bench_end(bulk)["write"]["failed"], 0)
        cluster.check(history)


if __name__ == "__main__":
    harness.main()
