"""idle_watches.py COUNT PID...: prints the largest share of a core that a host uses for idle watches at $AREG_SEEDS."""

import asyncio
import json
import sys
from pathlib import Path

import areg

RENEWAL_S = 5  # Each watch asks again after this time.


def cpu_ns(pid: str) -> int:
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))


async def measure(count: int, pids: list[str]) -> float:
    async with areg.AsyncClient(timeout=60) as client:
        changes = []
        for i in range(count):
            watch = client.watch(f"svc/{i}/", prefix=True)
            await anext(watch)
            changes.append(asyncio.ensure_future(anext(watch)))
        await asyncio.sleep(RENEWAL_S)
        before = [cpu_ns(pid) for pid in pids]
        await asyncio.sleep(3 * RENEWAL_S)
        used_ns = max(cpu_ns(pid) - ns for pid, ns in zip(pids, before))
        for change in changes:
            change.cancel()
    return used_ns / 1e9 / (3 * RENEWAL_S)


print(json.dumps({"percent": 100 * asyncio.run(measure(int(sys.argv[1]), sys.argv[2:]))}))
