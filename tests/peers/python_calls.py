"""Rates and CPU time of the Python package that is first in $PYTHONPATH, on a decided pool at $AREG_SEEDS."""

import asyncio
import json
import os
import time
from collections.abc import Callable
from typing import Any

import areg

VALUE, TASK_COUNT = bytes(256), 64
PREFIX = f"{os.getpid()}/"


def measure(count: int, run: Callable[[], object]) -> dict[str, float]:
    begin, cpu = time.monotonic(), time.process_time()
    run()
    return {"per_s": count / (time.monotonic() - begin), "cpu_us": 1e6 * (time.process_time() - cpu) / count}


def blocking(count: int, call: Callable[[str], object]) -> dict[str, float]:
    return measure(count, lambda: [call(f"{PREFIX}{i % TASK_COUNT}") for i in range(count)])


def in_tasks(count: int, call: Callable[[areg.AsyncClient, str], Any]) -> dict[str, float]:
    async def work(client: areg.AsyncClient, key: str) -> None:
        for _ in range(count // TASK_COUNT):
            await call(client, key)

    async def run() -> None:
        async with areg.AsyncClient(timeout=60) as client:
            await asyncio.gather(*(work(client, f"{PREFIX}{i}") for i in range(TASK_COUNT)))

    return measure(count, lambda: asyncio.run(run()))


def lock(key: str) -> None:
    with client.lock("lock/" + key):
        pass


async def lock_in_task(client: areg.AsyncClient, key: str) -> None:
    async with client.lock("lock/" + key):
        pass


with areg.Client(timeout=60) as client:
    log = client.log(PREFIX + "log")
    for _ in range(40):
        log.extend([VALUE] * 250)
    for begin in range(0, 10_000, 500):
        for pending in [client.begin_put(f"list/{PREFIX}{i}", b"") for i in range(begin, begin + 500)]:
            pending.result()
    figures = {
        "put": blocking(1024, lambda key: client.put(key, VALUE)),
        "get": blocking(2048, client.get),
        "increment": blocking(512, lambda key: client.increment("counter/" + key)),
        "lock": blocking(256, lock),
        "listed key": measure(30_000, lambda: [client.list_keys("list/" + PREFIX) for _ in range(3)]),
        "log record": measure(30_000, lambda: [list(log) for _ in range(3)]),
        "asyncio put": in_tasks(4096, lambda client, key: client.put(key, VALUE)),
        "asyncio get": in_tasks(8192, lambda client, key: client.get(key)),
        "asyncio increment": in_tasks(2048, lambda client, key: client.increment("counter/" + key)),
        "asyncio lock": in_tasks(1024, lock_in_task),
    }
print(json.dumps(figures))
