"""
Deadlines reach the queues of real hosts, whose disks are made so slow that they decide the order of writes.

tests/unit/sim/test_deadlines.c checks the latencies in virtual time, and the benchmark `deadlines` in real time.
"""

import os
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
# Bulk writes wait about 0.5 s, and count as due after 1 s. A write passes only those that are due later.
DUE_SECONDS = 0.4
STRAGGLER_COUNT = 4  # Of 32 writes, deadlines pass about 24. Without them, one or two end late by chance.


def spans_of(function, count):
    """The begin and the end of each call, by the clock of histories."""
    spans = []
    for _ in range(count):
        begin_ns = time.monotonic_ns()
        function()
        spans.append((begin_ns, time.monotonic_ns()))
    return spans


def most_passed(writes, spans):
    """The largest number of writes that began before one of the spans, and ended after it."""
    return max(sum(write["start_ns"] < begin and end < write["end_ns"] for write in writes) for begin, end in spans)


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
            with client.due(DUE_SECONDS):
                client.transact(lambda txn: txn.put("a", b"1") or txn.put("b", b"2"))

        # In the order of arrival, a write can end just after a later one, but not after two that follow each other.
        pairs = spans_of(lambda: put(DUE_SECONDS) or put(DUE_SECONDS), 9)
        transactions = spans_of(transact, 6)
        put(0.001)
        self.assertEqual(cluster.bench_end(bulk)["write"]["failed"], 0)
        cluster.check(history)
        writes = harness.read_history(history)
        self.assertGreater(most_passed(writes, pairs), STRAGGLER_COUNT)
        self.assertGreater(most_passed(writes, transactions), STRAGGLER_COUNT)


if __name__ == "__main__":
    harness.main()
