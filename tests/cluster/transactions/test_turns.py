"""
A slow call gets its turn beside a writer that never stops (docs/internals/protocol.md, "Holds").
"""

import asyncio
import subprocess
import sys
import time
import unittest
from typing import Any, Awaitable, Callable

import harness
from harness import admit, wait_until
from library import PYTHON_VARIABLES, areg

RIVAL = """
import areg, sys
client = areg.Client(sys.argv[1], timeout=60)
while True:
    client.increment("shop/counter")
"""
STEP = 10**9

cluster = harness.Cluster(3, "repl:3", name="turns", sync="none", shards=4, transactional=True, secure=True)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


class Turns(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=60))
        self.other = self.enterContext(areg.Client(cluster.seeds, timeout=60))
        variables = harness.environment() | dict(variable.split("=", 1) for variable in PYTHON_VARIABLES)
        rival = self.enterContext(subprocess.Popen([sys.executable, "-Bc", RIVAL, cluster.seeds], env=variables))
        self.addCleanup(rival.kill)
        self.await_rival()

    def await_rival(self) -> None:
        before = self.other.get("shop/counter")
        wait_until(lambda: self.other.get("shop/counter") != before, 60, "the rival writes")

    def work(self) -> None:
        """It takes as long as dozens of the rival's increments, but much less than the longest hold."""
        end = time.monotonic() + 0.2
        for _ in range(200):
            if time.monotonic() < end:
                self.other.get("idle")

    def test_a_slow_update_succeeds_and_the_rival_goes_on(self) -> None:
        def add(value: bytes) -> bytes:
            self.work()
            return b"%d" % (int(value) + STEP)

        for _ in range(2):
            self.client.update("shop/counter", add)
            self.await_rival()
        self.assertEqual(int(self.client.get("shop/counter")) // STEP, 2)

    def test_a_slow_transaction_of_a_limited_reader_succeeds_and_the_rival_goes_on(self) -> None:
        def read(txn: Any) -> None:
            txn.get("shop/counter")
            self.work()
            txn.get("shop/idle")

        limited = admit(cluster, "auditor", "read", "--prefix", "shop/")
        reader = self.enterContext(areg.Client(limited.seeds, timeout=60))
        for _ in range(2):
            reader.transact(read)
            self.await_rival()


class NeedlessWaits(unittest.IsolatedAsyncioTestCase):
    """Each test measures a wait that a hold of 2 s must not lengthen. A busy machine may, so one short wait counts."""

    async def asyncSetUp(self) -> None:
        self.client = await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=60))
        self.other = self.enterContext(areg.Client(cluster.seeds, timeout=60))

    async def assert_short(self, measure: Callable[[str], Awaitable[float]]) -> None:
        for number in range(10):
            if await measure(f"{self.id()}/{number}") < 1:
                return
        self.fail("it waited for the hold every time")

    def lose(self, key: str, attempt: int) -> None:
        """Two such tries of a call give its third one the longest hold."""
        time.sleep(0.5 if attempt == 1 else 0.05)
        self.other.increment(key)

    async def test_a_blocking_call_releases_its_holds_before_its_handle_idles(self) -> None:
        async def measure(key: str) -> float:
            tries = []

            def read(txn: Any) -> None:
                txn.get(key)
                tries.append(txn)
                if len(tries) < 3:
                    self.lose(key, len(tries))
                    txn.put(key, b"0")

            with areg.Client(cluster.seeds, timeout=60) as idle:
                idle.transact(read)
                begin = time.monotonic()
                # Handles of one process share their connections, so a call of any other one might send the release.
                cluster.areg("put", key, "0")
                return time.monotonic() - begin

        await self.assert_short(measure)

    async def test_a_renewal_does_not_wait_behind_a_push_of_its_handle(self) -> None:
        async def measure(key: str) -> float:
            queue = self.client.queue(key, lease=600)
            await queue.push(b"first")
            job = await queue.take()
            tries, waits, pushes = [], [], []

            async def hold(txn: Any) -> None:
                await txn.get(key)
                await txn.get(key + "/lost")
                tries.append(txn)
                if len(tries) < 3:
                    self.lose(key + "/lost", len(tries))
                    txn.put(key + "/lost", b"0")
                    return
                pushes.append(asyncio.create_task(queue.push(b"second")))
                await asyncio.wait(pushes, timeout=0.1)
                begin = time.monotonic()
                await job.renew()
                waits.append(time.monotonic() - begin)

            async with areg.AsyncClient(cluster.seeds, timeout=60) as holder:
                await holder.transact(hold)
            await asyncio.gather(*pushes)
            return waits[0]

        await self.assert_short(measure)

    async def test_a_call_that_waits_for_its_turn_releases_its_holds(self) -> None:
        async def measure(key: str) -> float:
            tries, increments = [], []
            lock = self.other.lock(key + "/lock", lease=600)
            lock.acquire()

            async def write(txn: Any) -> None:
                await txn.get(key)
                tries.append(time.monotonic())
                if len(tries) < 3:
                    self.lose(key, len(tries))
                elif len(tries) == 3:
                    # The function gives up its turn, and the increment takes it. Then this try loses, too.
                    increments.append(asyncio.create_task(self.client.increment(key)))
                    await asyncio.wait(increments, timeout=0.25)
                    await txn.get(key + "/lock")
                    tries[-1] = time.monotonic()
                    lock.release()  # It passes holds.
                    await txn.get(key + "/more")
                txn.put(key, b"0")

            await self.client.transact(write)
            await asyncio.gather(*increments)
            return tries[3] - tries[2]

        await self.assert_short(measure)


if __name__ == "__main__":
    harness.main()
