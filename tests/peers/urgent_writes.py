"""Prints the median times of writes with and without a deadline, at $AREG_SEEDS, whose disks are busy."""

import itertools
import json
import statistics
import time
from collections.abc import Callable

import areg

COUNT = 5
QUEUED_MS = 100
# Bulk writes wait about 0.5 s, and are due 1 s after their arrival. So a deadline below 0.5 s passes them all.
DUE_SECONDS = 0.4


def timed_ms(call: Callable[[], object]) -> float:
    begin = time.monotonic()
    call()
    return 1e3 * (time.monotonic() - begin)


def urgent_ms(call: Callable[[], object]) -> float:
    with client.due(DUE_SECONDS):
        return timed_ms(call)


def put() -> None:
    client.put("k", b"v")


def put_two(txn: areg.Transaction) -> None:
    txn.put("a", b"1")
    txn.put("b", b"2")


with areg.Client(timeout=60) as client:
    # Before the load begins, and between two long commits, the hosts' queues are empty.
    waits = filter(lambda ms: ms > QUEUED_MS, (timed_ms(put) for _ in range(100_000)))
    figures = {
        "without_ms": statistics.median(itertools.islice(waits, COUNT)),
        "put_ms": statistics.median(urgent_ms(put) for _ in range(COUNT)),
        "transaction_ms": statistics.median(urgent_ms(lambda: client.transact(put_two)) for _ in range(COUNT)),
    }
print(json.dumps(figures))
