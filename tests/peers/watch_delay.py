"""Prints the median times from a put's return to its event, and of a get, at $AREG_SEEDS."""

import json
import statistics
import time

import areg

events, gets = [], []
with areg.Client(timeout=60) as writer, areg.Client(timeout=60) as watcher, watcher.watch("key", wait=60) as watch:
    while next(watch).kind != "current":
        pass
    for _ in range(1000):
        writer.put("key", b"value")
        begin = time.perf_counter()
        next(watch)
        middle = time.perf_counter()
        watcher.read("key")
        events.append(middle - begin)
        gets.append(time.perf_counter() - middle)
print(json.dumps({"event_ms": 1e3 * statistics.median(events), "get_ms": 1e3 * statistics.median(gets)}))
