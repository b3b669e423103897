"""
A slow call gets its turn beside a writer that never stops (docs/internals/protocol.md, "Holds").
"""

import asyncio
import subprocess
import sys
import time
import unittest
from typing import Any

import harness
from harness import admit, must, wait_until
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
    """A request that waited for a hold of 2 s would be put off hundreds of times. One that passes it may be once."""

    async def asyncSetUp(self) -> None:
        self.client = await self.enterAsyncContext(areg.AsyncClient(cluster.seeds, timeout=60))
        self.other = self.enterContext(areg.Client(cluster.seeds, timeout=60))

    def count_held(self) -> int:
        return sum(host["status"]["service"]["held"] for host in cluster.status().values())

    def assert_no_wait(self, held_count: int) -> None:
        self.assertLess(held_count, 20)

    def lose(self, key: str, attempt: int) -> None:
        """Two such tries of a call give its third one the longest hold."""
        time.sleep(0.5 if attempt == 1 else 0.05)
        self.other.increment(key)

    async def test_a_blocking_call_releases_its_holds_before_its_handle_idles(self) -> None:
        key, tries = self.id(), []

        def read(txn: Any) -> None:
            txn.get(key)
            tries.append(txn)
            if len(tries) < 3:
                self.lose(key, len(tries))
                txn.put(key, b"0")

        with areg.Client(cluster.seeds, timeout=60) as idle:
            before = self.count_held()
            idle.transact(read)
            # Handles of one process share their connections, so a call of any other one might send the release.
            must(cluster.areg("put", key, "0"))
            self.assert_no_wait(self.count_held() - before)

    async def test_a_renewal_does_not_wait_behind_a_push_of_its_handle(self) -> None:
        key, tries, counts, pushes = self.id(), [], [], []
        queue = self.client.queue(key, lease=600)
        await queue.push(b"first")
        job = await queue.take()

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
            before = self.count_held()
            await job.renew()
            counts.append(self.count_held() - before)

        async with areg.AsyncClient(cluster.seeds, timeout=60) as holder:
            await holder.transact(hold)
        await asyncio.gather(*pushes)
        self.assert_no_wait(counts[0])

    async def test_a_call_that_waits_for_its_turn_releases_its_holds(self) -> None:
        key, tries, counts, increments = self.id(), [], [], []
        lock = self.other.lock(key + "/lock", lease=600)
        lock.acquire()

        async def increment() -> None:
            await self.client.increment(key)
            counts.append(self.count_held())

        async def write(txn: Any) -> None:
            await txn.get(key)
            tries.append(txn)
            if len(tries) < 3:
                self.lose(key, len(tries))
            elif len(tries) == 3:
                # The function gives up its turn, and the increment takes it. Then this try loses, too.
                increments.append(asyncio.create_task(increment()))
                await asyncio.wait(increments, timeout=0.25)
                await txn.get(key + "/lock")
                counts.append(self.count_held())
                lock.release()  # It passes holds.
                await txn.get(key + "/more")
            txn.put(key, b"0")

        await self.client.transact(write)
        await asyncio.gather(*increments)
        self.assert_no_wait(counts[1] - counts[0])


if __name__ == "__main__":
    harness.main()
