"""Prints how many orders with a job some workers commit at $AREG_SEEDS: orders.py QUEUE PARTITIONS WORKERS SECONDS"""

import itertools
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import areg

queue, partitions, worker_count, seconds = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), float(sys.argv[4])
numbers = itertools.count()


def place(client: areg.Client) -> bool:
    order = f"{queue}/order/{next(numbers)}"

    def fill(txn: areg.Transaction) -> None:
        txn.expect(order, None)
        txn[order] = b"pear"
        txn.push(queue, order.encode(), long=True, partitions=partitions or None)

    try:
        client.transact(fill)
    except areg.Unavailable:
        return False
    return True


def work(end: float) -> list[bool]:
    outcomes = []
    with areg.Client() as client:
        while time.monotonic() < end:
            outcomes.append(place(client))
    return outcomes


with areg.Client(timeout=30) as first, ThreadPoolExecutor(worker_count) as workers:
    place(first)  # It connects, and creates the queue.
    begin = time.monotonic()
    outcomes = list(itertools.chain(*workers.map(work, [begin + seconds] * worker_count)))
    rate = sum(outcomes) / (time.monotonic() - begin)
    if first.queue(queue).counts().waiting != sum(outcomes) + 1:
        sys.exit("the queue does not have one job for each order")
print(json.dumps({"ops_s": rate, "failed": outcomes.count(False)}))
