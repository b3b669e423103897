"""
One AsyncClient keeps 1,000 locks while another pool is down and all hosts of the locks' pool are replaced.

It lasts AREG_TEST_SECONDS, or else until every lock has outlived its first lease on the new hosts.
"""

import asyncio
import contextlib
import math
import threading
import time
import unittest

import harness
from library import areg

LOCK_COUNT, STUCK_COUNT, LEASE_SECONDS = 1000, 100, 8
OLD, NEW = ("s1", "s2", "s3"), ("s4", "s5", "s6")


class ManyLeases(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(contextlib.ExitStack())
        self.cluster = stack.enter_context(harness.Clients("leases"))
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in (*OLD, *NEW, "lone")}
        down = '{ name = "down"; prefix = "down/"; code = "repl:1"; decided = true; on = [ "lone" ]; }'
        self.hosts = harness.start_genesis(
            stack, self.cluster, addresses, code="repl:3", decided=True, on=OLD, more_pools=[down]
        )

    def replace_hosts(self):
        words = [word for old, new in zip(OLD, NEW) for word in ("replace", old, new)]
        harness.must(self.cluster.reconfig("apply", "--pool", "default", "--timeout", "8s", *words))
        for host in OLD:
            self.hosts[host].kill()

    async def hold(self, client, key, held, end):
        async with client.lock(key, lease=LEASE_SECONDS, auto_renew=True) as lock:
            held.put_nowait(lock)
            await end.wait()
            self.assertFalse(lock.lost.is_set())

    async def watch(self, locks, end):
        """Returns the least that was left of any lease."""
        left = math.inf
        while not end.is_set():
            left = min(left, *(lock.lease_left for lock in locks))
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(end.wait(), 0.25)
        return left

    def test_no_lease_is_lost_beside_a_dead_pool_while_all_hosts_are_replaced(self):
        asyncio.run(self.hold_all())

    async def hold_all(self):
        async with areg.AsyncClient(self.cluster.where(*OLD), timeout=30) as client:
            await client.increment("down/first")
            self.hosts["lone"].kill()
            waits = (
                lambda key: client.increment(key, timeout=math.inf),
                lambda key: client.lock(key).acquire(),
                lambda key: client.queue(key).take(wait=math.inf),
                lambda key: anext(client.log(key).follow()),
                lambda key: client.list_keys(key, timeout=math.inf),
            )
            stuck = [asyncio.ensure_future(waits[i % len(waits)](f"down/{i}")) for i in range(STUCK_COUNT)]
            keys, held, end = [f"lock/{i}" for i in range(LOCK_COUNT)], asyncio.Queue(), asyncio.Event()
            holders = asyncio.gather(*(self.hold(client, key, held, end) for key in keys))
            locks = [await asyncio.wait_for(held.get(), 30) for _ in keys]
            watcher = asyncio.create_task(self.watch(locks, end))
            begin = time.monotonic()
            self.assertEqual(threading.active_count(), 1)

            await asyncio.to_thread(self.replace_hosts)
            seconds = max(harness.load_seconds(0) - (time.monotonic() - begin), LEASE_SECONDS)
            await asyncio.wait([holders], timeout=seconds)
            async with areg.AsyncClient(self.cluster.where(*NEW), timeout=30) as rival:
                tries = (rival.lock(key, wait=0).acquire() for key in keys)
                outcomes = await asyncio.gather(*tries, return_exceptions=True)
            self.assertEqual({type(outcome) for outcome in outcomes}, {areg.Busy})
            self.assertFalse([call for call in stuck if call.done()])
            end.set()
            print(f"held for {time.monotonic() - begin:.0f} s; every lease had {await watcher:.1f} s left at all times")
            await holders
            for call in stuck:
                call.cancel()


if __name__ == "__main__":
    harness.main()
