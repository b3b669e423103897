"""Appends, pushes and increments of one client that wait for their turn are one write, on real hosts."""

import asyncio
import contextlib
import itertools
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from library import areg

SECONDS = 60
COUNT_WRITES = 1  # AREG_COUNT_WRITES


def write_count(client):
    return client._use(areg._library.lib.areg_counter, COUNT_WRITES)


def writers(client):
    """Each takes data, and returns a number that rises with each success."""
    queue, log = client.queue("jobs", long=True), client.log("log")
    return {"log": log.append, "jobs": queue.push, "n": lambda _, **options: client.increment("n", **options)}


class Combining(unittest.TestCase):
    def start(self):
        self.cluster = self.enterContext(harness.Cluster(3, "ec:2+1", "combining", sync="none", transactional=True))

    def at_once(self, calls):
        """`calls` makes coroutines for a client. Returns their results and exceptions."""

        async def run():
            async with areg.AsyncClient(self.cluster.seeds, timeout=SECONDS) as client:
                return await asyncio.gather(*calls(client), return_exceptions=True)

        return asyncio.run(run())

    def test_threads_that_share_a_client_share_encrypted_writes(self):
        self.start()
        values = self.cluster.dir / "values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        client = self.enterContext(areg.Client(self.cluster.seeds, values=values, timeout=SECONDS))
        secrets = [b"secret %d" % number for number in range(16)]
        threads = self.enterContext(ThreadPoolExecutor(len(secrets)))
        results = {}
        for key, write in writers(client).items():
            before = write_count(client)
            self.cluster.pause(*self.cluster.ids)
            futures = [threads.submit(write, secret) for secret in secrets]
            harness.wait_until(lambda: len(client._driver()._waiters) == len(secrets), SECONDS, "all threads wait")
            self.cluster.resume(*self.cluster.ids)
            results[key] = sorted(zip((future.result() for future in futures), secrets))
            self.assertEqual(write_count(client) - before, 1)
        self.assertEqual([(record.position, record.data) for record in client.log("log")], results["log"])
        self.assertEqual([(job.id, job.data) for job in client.queue("jobs").jobs()], results["jobs"])
        self.assertEqual([total for total, _ in results["n"]], list(range(1, 17)))
        with areg.Client(self.cluster.seeds, timeout=SECONDS) as without_keys:
            for key in "log", "jobs":
                self.assertNotIn(b"secret", without_keys[key])

    def test_full_hosts_refuse_only_the_calls_that_need_room(self):
        self.cluster = self.enterContext(harness.Clients("combining-full"))
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
        stack = self.enterContext(contextlib.ExitStack())
        flags = "--quota", "1MiB", "--sync", "none"
        harness.start_genesis(stack, self.cluster, addresses, *flags, code="repl:3", transactional=True)
        client = self.enterContext(areg.Client(self.cluster.seeds, timeout=SECONDS))
        client["n"] = b"1"
        client.log("log").append(b"first")
        keys = map(str, itertools.count())
        for size in 100_000, 3000, 100, 1:
            with contextlib.suppress(areg.Full):
                while True:
                    client[next(keys)] = bytes(size)
        totals = self.at_once(lambda client: [client.increment("n", delta) for delta in (1, 1, 10**18, 1)])
        self.assertEqual([totals[0], totals[1], type(totals[2]), totals[3]], [2, 3, areg.Full, 4])
        positions = self.at_once(lambda client: [client.log("log").append(bytes(1000)) for _ in range(8)])
        self.assertEqual(list(map(type, positions)), [areg.Full] * 8)
        self.assertEqual([record.data for record in client.log("log")], [b"first"])

    def test_in_an_outage_each_call_ends_at_its_own_timeout(self):
        self.start()

        async def run():
            async with areg.AsyncClient(self.cluster.seeds, timeout=SECONDS) as client:
                await client.increment("n")
                self.cluster.kill("s1", "s2")
                calls = [asyncio.ensure_future(client.increment("n", timeout=t)) for t in (0.2, None, 0.1, None)]
                await asyncio.wait(calls[0::2])
                self.cluster.start_hosts("s1", "s2")
                return await asyncio.gather(*calls, return_exceptions=True)

        totals = asyncio.run(run())
        self.assertEqual([type(totals[0]), totals[1], type(totals[2]), totals[3]],
                         [areg.Unavailable, 2, areg.Unavailable, 3])  # fmt: skip

    def test_each_call_takes_effect_once_and_in_order_through_kills_and_cancellations(self):
        self.start()
        chance, numbers = harness.seeded_random(), itertools.count()
        results = {key: {} for key in ("log", "jobs", "n")}  # by the number of the call; None: unknown

        async def call(key, write):
            number = next(numbers)
            results[key][number] = None
            try:
                results[key][number] = await write(b"%d" % number, timeout=chance.choice([None, None, 0.005]))
            except areg.MaybeApplied:
                pass
            except areg.NoEffect:
                del results[key][number]
            return results[key].get(number)

        async def burst(key, write):
            calls = [asyncio.ensure_future(call(key, write)) for _ in range(16)]
            for victim in chance.sample(calls, 2):
                asyncio.get_running_loop().call_later(chance.random() / 200, victim.cancel)
            successes = [each for each in await asyncio.gather(*calls, return_exceptions=True) if isinstance(each, int)]
            self.assertEqual(successes, sorted(successes))

        def disturb():
            for hosts in ["s1"], ["s2", "s3"]:
                self.cluster.kill(*hosts)
                self.cluster.start_hosts(*hosts)
            harness.must(self.cluster.reconfig("apply", "recode", "repl:3"))

        async def work(faults):
            async with areg.AsyncClient(self.cluster.seeds, timeout=SECONDS) as client:
                while not faults.done():
                    await asyncio.gather(*itertools.starmap(burst, writers(client).items()))

        async def run():
            faults = asyncio.ensure_future(asyncio.to_thread(disturb))
            await asyncio.gather(faults, work(faults), work(faults))

        asyncio.run(run())
        with areg.Client(self.cluster.seeds, timeout=SECONDS) as client:
            total = client.increment("n", 0)
            stored = {"log": [(int(record.data), record.position) for record in client.log("log")],
                      "jobs": [(int(job.data), job.id) for job in client.queue("jobs").jobs()]}  # fmt: skip
        for key, pairs in stored.items():
            self.assertEqual(len(pairs), len(dict(pairs)))
            self.assertLessEqual(dict(pairs).keys(), results[key].keys())
            self.assertLessEqual({pair for pair in results[key].items() if pair[1]}, set(pairs))
        totals = [each for each in results["n"].values() if each]
        self.assertEqual(len(totals), len(set(totals)))
        self.assertTrue(0 < len(totals) <= total <= len(results["n"]), (len(totals), total, len(results["n"])))


if __name__ == "__main__":
    harness.main()
