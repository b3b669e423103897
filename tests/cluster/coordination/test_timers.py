"""The hosts' timers: many at once, through crashes, and in `status` (docs/internals/expiry.md)."""

import asyncio
import time
import unittest

import harness
from harness import IS_SLOW
from library import areg

HOSTS = ("s1", "s2", "s3")


class Timers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", name="timers", transactional=True))
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))

    def total(self, figure):
        return sum(self.cluster.own_status(host)["expiry"][figure] for host in HOSTS)

    def test_many_keys_expire_after_a_crash_of_all_hosts(self):
        count = 5000

        async def put_all():
            async with areg.AsyncClient(self.cluster.seeds, timeout=30) as client:
                await asyncio.gather(*(client.put(f"key/{i}", b"value", ttl=3) for i in range(count)))

        self.client["stays"] = b""
        asyncio.run(put_all())
        self.cluster.kill(*HOSTS)
        self.cluster.start_hosts(*HOSTS)
        begin = time.monotonic()
        harness.wait_until(lambda: self.total("timers") == 0, 60, "all timers end")
        print(f"{self.total('deleted')} of {count} keys deleted within {time.monotonic() - begin:.1f} s of the restart")
        self.assertEqual(list(self.client), [b"stays"])

    def test_a_ttl_runs_on_through_a_clean_restart_of_all_hosts(self):
        begin = time.monotonic()
        self.client.put("key", b"value", ttl=600)
        harness.wait_until(lambda: self.client.ttl("key") < 599, 30, "the idle hosts count")
        self.cluster.stop(*HOSTS)
        stopped = time.monotonic()
        harness.wait_until(lambda: time.monotonic() > stopped + 1, 30, "the hosts are down for a second")
        self.cluster.start_hosts(*HOSTS)
        left = self.client.ttl("key")
        self.assertGreater(left, 600 - (time.monotonic() - begin))
        self.assertLess(left, 600 - 1.9)

    @unittest.skipUnless(IS_SLOW, "it needs an idle machine, and a minute")
    def test_leases_end_on_time_in_a_backlog_of_their_shard(self):
        due = time.monotonic() + 30

        async def put_some(client, first):
            for i in range(first, 20_000, 200):
                await client.put(f"session/{i}", b"value", ttl=due - time.monotonic())

        async def put_all():
            async with areg.AsyncClient(self.cluster.seeds, timeout=30) as client:
                await asyncio.gather(*(put_some(client, first) for first in range(200)))

        asyncio.run(put_all())
        ends = {"leader": due + 0.1, "session/last": due + 1}
        for key, end in ends.items():
            self.client.put(key, b"me", ttl=end - time.monotonic())
        for key, end in ends.items():
            harness.wait_until(lambda key=key: key not in self.client, 60, f"{key} expires")
            print(f"{key} was {time.monotonic() - end:.2f} s late, beside {self.total('timers') // 3} timers")
            self.assertLess(time.monotonic(), end + 1.5)
        harness.wait_until(lambda: self.total("timers") == 0, 60, "all timers end")
        print(f"the backlog has lasted {time.monotonic() - due:.1f} s, with {self.total('failed')} failed deletes")

    @unittest.skipUnless(IS_SLOW, "it waits for 15 s")
    def test_status_shows_that_expiry_is_behind_without_a_quorum(self):
        self.client.put("key", b"value", ttl=1)
        holder = next(host for host in HOSTS if self.cluster.own_status(host)["expiry"]["timers"] > 0)
        others = [host for host in HOSTS if host != holder]
        self.cluster.kill(*others)
        harness.wait_until(lambda: self.cluster.own_status(holder)["expiry"]["late_s"] >= 5, 30, "expiry is late")
        self.assertRegex(self.cluster.reconfig("status").stdout, rb"expiry is \d+ s behind on " + holder.encode())
        self.cluster.start_hosts(*others)
        harness.wait_until(lambda: self.total("timers") + self.total("late_s") == 0, 30, "expiry catches up")
        self.assertNotIn("key", self.client)


if __name__ == "__main__":
    harness.main()
