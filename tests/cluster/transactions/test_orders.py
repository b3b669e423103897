"""
Jobs that are pushed inside transactions (docs/use/transactions.md, "Push a job").

With AREG_TEST_SLOW=1, 10,000 orders are written while clients and hosts are killed.
"""

import asyncio
import collections
import itertools
import json
import subprocess
import sys
import unittest
from typing import Any

import harness
from harness import IS_SLOW, admit, must, wait_until
from library import PYTHON_VARIABLES, areg

ORDERS, CLIENT_KILLS, HOST_KILLS = (10000, 50, 10) if IS_SLOW else (120, 2, 1)
LARGE = 5000  # In a backlog, such a job has a register of its own.

# It writes orders until it is killed, and prints the outcome of each. Every tenth job is large.
CLERK = """
import areg, itertools, os, sys
client = areg.Client(sys.argv[1], timeout=10)
for number in itertools.count():
    order = b"order/%s.%d" % (sys.argv[2].encode(), number)
    def place(txn):
        txn[order] = b"1 apple"
        job = order.ljust(5000 if number % 10 == 0 else 100)
        txn.push("mail", job, long=True, partitions=int(sys.argv[3]) or None)
    try:
        client.transact(place, request=b"request/" + order if number % 2 else None)
        os.write(1, b"committed %s\\n" % order)
    except areg.MaybeApplied:
        pass
    except areg.Unavailable:
        os.write(1, b"failed %s\\n" % order)
"""
# It prints each job before it finishes it.
WORKER = """
import areg, contextlib, os, sys
queue = areg.Client(sys.argv[1], timeout=10).queue("mail", lease=2)
while True:
    with contextlib.suppress(areg.MaybeApplied, areg.Unavailable, areg.Stale):
        if job := queue.take(wait=600):
            os.write(1, b"%d %s\\n" % (job.id, job.data.strip()))
            job.finish()
"""

cluster = harness.Cluster(3, "repl:3", name="orders", sync="none", shards=4, transactional=True, secure=True)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


def drain(queue: Any) -> list[bytes]:
    found = []
    while job := queue.take():
        job.finish()
        found.append(job.data)
    return found


class Pushes(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        self.prefix = self.id().rpartition(".")[2] + "/"
        self.order, self.mail, self.request = (self.prefix + name for name in ("order", "mail", "request"))
        self.queue = self.client.queue(self.mail)

    def placing(self, *jobs: bytes, **options: Any) -> Any:
        def place(txn: Any) -> bytes:
            txn[self.order] = b"placed"
            for job in jobs:
                txn.push(self.mail, job, **options)
            return b"reply"

        return place

    def keys(self) -> list[bytes]:
        return [key.key.removeprefix(self.prefix.encode()) for key in self.client.list_keys(self.prefix)]

    def test_jobs_keep_their_order_in_short_and_long_queues_and_leave_no_register(self) -> None:
        for long in False, True:
            jobs = [(b"%d" % number).ljust(number % 4 * 2000) for number in range(40)]
            self.queue.push(b"")
            self.client.transact(self.placing(*jobs[:20], long=long))
            for job in jobs[20:]:
                self.client.transact(self.placing(job))
            self.client.transact(self.placing(b"later", delay=600))
            self.assertEqual(self.queue.counts(), (41, 1))
            self.assertEqual(any(b"part." in key for key in self.keys()), long)
            self.assertEqual(drain(self.queue), [b"", *jobs])
            self.assertEqual(self.keys(), [b"mail", b"order"])
            self.queue.delete()

    def test_tokens_rise_through_a_delete_after_many_jobs_in_one_commit(self) -> None:
        self.client.transact(self.placing(*[b""] * 128))
        ids = [job.id for job in self.queue.jobs()]
        self.assertEqual(ids, sorted(set(ids)))
        token = self.queue.take().token
        self.queue.delete()
        self.assertGreater(self.queue.push(b""), token)

    def test_only_a_change_of_a_read_key_repeats_the_function(self) -> None:
        runs = []

        def place(txn: Any) -> None:
            runs.append(txn.get(self.order))
            txn.push(self.mail, bytes(LARGE), long=True)
            self.client.queue(self.mail, long=True).push(bytes(4096))
            if len(runs) == 1:
                self.client[self.order] = b"changed"

        self.client.transact(place)
        self.assertEqual(runs, [None, b"changed"])
        self.assertEqual([len(job) for job in drain(self.queue)], [4096, 4096, LARGE])
        self.assertEqual(self.keys(), [b"mail", b"order"])

    def test_rivals_on_one_queue_run_their_functions_once(self) -> None:
        runs = []

        async def place(client: Any, number: int) -> None:
            def fill(txn: Any) -> None:
                runs.append(number)
                txn[f"{self.order}/{number}"] = b""
                txn.push(self.mail, (b"%d" % number).ljust(LARGE), long=True)

            await client.transact(fill)

        async def place_all() -> None:
            async with areg.AsyncClient(cluster.seeds, timeout=60) as one:
                async with areg.AsyncClient(cluster.seeds, timeout=60) as other:
                    await asyncio.gather(*(place((one, other)[number % 2], number) for number in range(40)))

        asyncio.run(place_all())
        self.assertEqual(sorted(runs), list(range(40)))
        self.assertEqual(sorted(map(int, drain(self.queue))), list(range(40)))
        self.assertEqual([key for key in self.keys() if b"\0" in key], [])

    def test_a_canceled_commit_has_its_job_exactly_if_it_has_its_order(self) -> None:
        async def place_all() -> None:
            async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
                for number in range(30):
                    txn = client.transaction()
                    txn[f"{self.order}/{number}"] = b""
                    txn.push(self.mail, (b"%d" % number).ljust(LARGE), long=True)
                    commit = asyncio.ensure_future(txn.commit())
                    await asyncio.wait([commit], timeout=number / 5000)
                    commit.cancel()
                    await asyncio.wait([commit])

        self.queue.push(bytes(LARGE))
        asyncio.run(place_all())
        jobs = sorted(map(int, drain(self.queue)[1:]))
        self.assertEqual(jobs, sorted(int(key[6:]) for key in self.keys() if key.startswith(b"order/")))

    def test_a_saved_transaction_keeps_its_jobs_and_a_request_pushes_them_once(self) -> None:
        first = self.client.transaction()
        self.placing(b"now")(first)
        first.push(self.mail, b"later", delay=600, long=True)
        saved = first.save()
        self.assertEqual(self.client.transaction(saved).save(), saved)
        for _ in range(2):
            self.assertEqual(self.client.transaction(saved).commit(b"reply", request=self.request), b"reply")
            self.assertEqual(self.client.transact(self.placing(b"again"), request=self.request), b"reply")
        jobs = [(job.data, job.state) for job in self.queue.jobs()]
        self.assertEqual(jobs, [(b"now", "waiting"), (b"later", "delayed")])
        self.assertTrue(self.client[self.mail].startswith(b"aregque\2"))
        for size in range(len(saved)):
            self.assertRaises(areg.InvalidArgument, self.client.transaction, saved[:size])

    def test_a_full_queue_refuses_the_order_but_not_a_repeated_request(self) -> None:
        txn = self.client.transaction()
        self.placing(*[bytes(65000)] * 16)(txn)
        saved = txn.save()
        txn.commit(request=self.request)
        del self.client[self.order]
        self.assertEqual(self.client.transaction(saved).commit(request=self.request), b"")
        self.assertRaisesRegex(areg.Full, "long=True", self.client.transact, self.placing(bytes(65000)))
        self.assertNotIn(self.order, self.client)
        self.client.transact(self.placing(bytes(65000), long=True))
        self.assertEqual(self.queue.counts(), (17, 0))

    def test_a_failed_commit_deletes_its_large_jobs(self) -> None:
        self.queue.push(bytes(LARGE))
        self.client[self.order] = b"no queue"
        txn = self.client.transaction()
        txn.push(self.mail, bytes(LARGE), long=True)
        txn.push(self.order, b"")
        self.assertRaisesRegex(areg.InvalidArgument, 'order": .* other than a queue', txn.commit)
        self.assertEqual((self.keys(), self.queue.counts()), ([b"mail", b"order"], (1, 0)))

    def test_mistakes_and_limits_are_refused_without_effect(self) -> None:
        txn = self.client.transaction()
        self.assertRaises(areg.InvalidArgument, txn.push, "", b"")
        self.assertRaises(areg.InvalidArgument, txn.push, "a\0b", b"", long=True)
        self.assertRaises(areg.InvalidArgument, txn.push, self.mail, b"", delay=float("inf"))
        self.assertRaises(areg.TooBig, txn.push, self.mail, bytes(65537))
        self.assertRaisesRegex(areg.TooBig, "128 jobs", self.client.transact, self.placing(*[b""] * 129))
        for number in range(128):
            txn.push(f"{self.mail}/{number}", b"")
        txn[self.order] = b""
        self.assertRaisesRegex(areg.TooBig, "128 keys", txn.commit)
        for use in "get", "delete":
            txn = self.client.transaction()
            txn.push(self.mail, b"")
            getattr(txn, use)(self.mail)
            self.assertRaisesRegex(areg.InvalidArgument, "any other way", txn.commit)
        self.assertRaises(areg.InvalidArgument, self.client.transact, self.placing(b""), request=self.mail)
        self.assertEqual(self.keys(), [])

    def test_a_limited_key_pushes_only_within_its_prefix(self) -> None:
        limited = admit(cluster, "shop", "write", "--prefix", self.prefix)
        client = self.enterContext(areg.Client(limited.seeds, timeout=30))
        client.transact(self.placing(bytes(LARGE), bytes(LARGE), long=True))
        del client[self.order]
        self.mail = "outside"
        self.assertRaisesRegex(areg.AccessDenied, "outside", client.transact, self.placing(b""))
        self.assertEqual((self.queue.counts(), self.order in client), ((2, 0), False))

    def test_jobs_are_encrypted_in_every_register(self) -> None:
        ring = cluster.dir / "app.values"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30, values=ring))
        jobs = [b"<secret>".ljust(LARGE if number % 5 == 0 else 3000) for number in range(12)]
        for job in jobs:
            client.transact(self.placing(job, long=True))
        stored = {key: value for key, value, _ in self.client.scan(self.prefix)}
        self.assertTrue(any(b"part." in key for key in stored) and any(b"record." in key for key in stored))
        self.assertNotIn(b"<secret>", b"".join(stored.values()))
        self.assertRaisesRegex(areg.InvalidArgument, "encrypted", self.client.transact, self.placing(b""))
        self.assertEqual(drain(client.queue(self.mail)), jobs)

    def test_the_shell_pushes_only_if_all_conditions_hold(self) -> None:
        steps = ["absent", self.order, "put", self.order, "1", "push", self.mail, "-", "long"]
        steps += ["push", self.mail, "later", "delay", "10m"]
        results = json.loads(must(cluster.areg("txn", "--json", *steps, stdin=b"now")).stdout)["results"]
        self.assertEqual([result["op"] for result in results], ["put", "push", "push"])
        self.assertEqual(cluster.areg("txn", *steps).returncode, 5)
        for words in [], ["x", "delay"], ["x", "delay", "5"], ["x", "delay", "50d"], ["x", "ttl", "1s"]:
            self.assertEqual(cluster.areg("txn", "push", self.mail, *words).returncode, 2, words)
        self.assertIn(b"limit of a job", cluster.areg("txn", "push", self.mail, "-", stdin=bytes(65537)).stderr)
        jobs = [(job.data, job.state) for job in self.queue.jobs()]
        self.assertEqual(jobs, [(b"now", "waiting"), (b"later", "delayed")])


class Kills(unittest.TestCase):
    partition_count = 0

    def start(self, code: str, output: str) -> "subprocess.Popen[bytes]":
        command = [sys.executable, "-Bc", code, self.cluster.seeds, str(next(self.numbers)), str(self.partition_count)]
        variables = harness.environment() | dict(variable.split("=", 1) for variable in PYTHON_VARIABLES)
        with open(self.cluster.dir / output, "ab") as file:
            process = subprocess.Popen(command, stdout=file, env=variables, preexec_fn=harness._end_with_parent)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def end(self, process: "subprocess.Popen[bytes]") -> None:
        self.assertIsNone(process.poll())
        process.kill()
        process.wait()

    def lines(self, output: str) -> list[list[bytes]]:
        return [line.split() for line in (self.cluster.dir / output).read_bytes().splitlines()]

    def await_orders(self, count: int) -> None:
        path = self.cluster.dir / "outcomes"
        wait_until(lambda: path.read_bytes().count(b"committed") >= count, 300, f"{count} orders")

    def test_each_order_has_exactly_one_job_while_clients_and_hosts_are_killed(self) -> None:
        self.cluster = harness.Cluster(5, "rs:5,3", "mail", shards=8, sync="none", transactional=True)
        self.enterContext(self.cluster)
        self.numbers, choices = itertools.count(), harness.seeded_random()
        roles = [(CLERK, "outcomes")] * 3 + [(WORKER, "jobs")]
        processes = [self.start(*role) for role in roles]
        faults = ["client"] * CLIENT_KILLS + ["host"] * HOST_KILLS
        choices.shuffle(faults)
        self.await_orders(ORDERS // (len(faults) + 1))
        for position, fault in enumerate(faults, 2):
            host, index = choices.choice(self.cluster.ids), choices.randrange(len(roles))
            if fault == "host":
                self.cluster.kill(host)
            else:
                self.end(processes[index])
                processes[index] = self.start(*roles[index])
            self.await_orders(ORDERS * position // (len(faults) + 1))
            if fault == "host":
                self.cluster.start_hosts(host)
        for process in processes:
            self.end(process)

        client = self.enterContext(areg.Client(self.cluster.seeds, timeout=60))
        # A finish of the killed worker may still take effect, but that job is in its output.
        jobs = {(int(job_id), order) for job_id, order in self.lines("jobs")}
        jobs |= {(job.id, job.data.strip()) for job in client.queue("mail").jobs()}
        orders = [key.key for key in client.list_keys("order/")]
        self.assertEqual(collections.Counter(order for _, order in jobs), dict.fromkeys(orders, 1))
        outcomes, stored = self.lines("outcomes"), set(orders)
        self.assertEqual([line for line in outcomes if (line[1] in stored) != (line[0] == b"committed")], [])
        print(f"{len(orders)} orders; the worker took {len(self.lines('jobs'))} jobs")


class KillsWithPartitions(Kills):
    partition_count = 16


if __name__ == "__main__":
    harness.main()
