"""Queues with partitions (docs/use/coordination.md, "Partitions"). test_orders.py has them under kills."""

import asyncio
import contextlib
import json
import unittest
from collections.abc import Iterable
from typing import Any

import harness
from harness import admit, must
from library import areg

LARGE = 5000  # In a backlog, such a job has a register of its own.

cluster = harness.Cluster(3, "repl:3", name="partitions", sync="none", shards=4, transactional=True, secure=True)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


def drain(queue: Any) -> list[bytes]:
    found = []
    while job := queue.take():
        job.finish()
        found.append(job.data)
    return found


def partitions_of(ids: Iterable[int]) -> set[int]:
    return {job_id % 100 for job_id in ids}


def numbered(count: int, size: int = 0) -> list[bytes]:
    return [(b"%03d" % number).ljust(size) for number in range(count)]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.connect()
        self.prefix = self.id().rpartition(".")[2] + "/"
        self.name = self.prefix + "mail"
        self.queue = self.client.queue(self.name, partitions=4, lease=600)

    def connect(self, seeds: str | None = None, **options: Any) -> Any:
        return self.enterContext(areg.Client(seeds or cluster.seeds, timeout=30, **options))

    def keys(self) -> list[bytes]:
        return [key.key.removeprefix(self.prefix.encode()) for key in self.client.list_keys(self.prefix)]


class Calls(Case):
    def test_a_worker_without_the_option_gets_each_job_of_all_partitions_once(self) -> None:
        jobs = numbered(80, 700) + [b"large".ljust(LARGE)] * 8
        ids = [self.queue.push(job) for job in jobs]
        self.assertEqual((len(set(ids)), partitions_of(ids)), (len(jobs), {0, 1, 2, 3}))
        worker = self.connect().queue(self.name)
        self.assertEqual(worker.counts(), (len(jobs), 0))
        self.assertEqual({job.id: job.data for job in worker.jobs()}, dict(zip(ids, jobs)))
        self.assertEqual(sorted(drain(worker)), jobs)
        self.assertEqual(self.keys(), [b"mail", *[b"mail#partition.%02dof04" % index for index in range(4)]])

    def test_a_take_finds_the_only_job_among_64_partitions(self) -> None:
        queue = self.client.queue(self.name, partitions=64)
        for job in numbered(10):
            job_id = queue.push(job)
            with queue.take() as taken:
                self.assertEqual((taken.id, taken.data), (job_id, job))
        self.assertIsNone(queue.take())

    def test_jobs_with_one_order_key_keep_their_order_through_pushes_and_commits(self) -> None:
        other, expected = self.connect(), {}
        for number, job in enumerate(numbered(60, 700)):
            key = b"anna ben cleo".split()[number % 3]
            expected.setdefault(key, []).append(job)
            if number % 2:
                other.transact(lambda txn: txn.push(self.name, job, order_key=key))
            else:
                self.queue.push(job, order_key=key)
        taken = drain(self.queue)
        self.assertEqual({key: [job for job in taken if job in jobs] for key, jobs in expected.items()}, expected)

    def test_a_token_or_an_id_changes_only_its_own_job(self) -> None:
        ids = [self.queue.push(b"%d" % key, order_key=b"%d" % key) for key in range(12)]
        self.assertGreater(len(partitions_of(ids)), 1)
        renewed, released, finished = (self.queue.take() for _ in range(3))
        renewed.renew()
        released.release(delay=600)
        finished.finish()
        self.assertRaises(areg.Busy, self.queue.drop, renewed.id)
        self.assertRaises(areg.NotFound, self.queue.retry, finished.id)
        self.assertRaises(areg.NotFound, self.queue.drop, 199)
        self.assertRaises(areg.NotFound, self.queue.drop, 0)
        states = {job.id: job.state for job in self.queue.jobs() if job.state != "waiting"}
        self.assertEqual((states, self.queue.counts()), ({renewed.id: "taken", released.id: "delayed"}, (9, 2)))
        self.queue.retry(released.id)
        self.assertEqual(self.queue.counts(), (10, 1))
        self.queue.drop(released.id)
        self.assertEqual({job.id for job in self.queue.jobs()}, set(ids) - {finished.id, released.id})

    def test_a_waiting_take_gets_a_new_job_a_delayed_one_and_a_lapsed_one(self) -> None:
        async def work() -> None:
            async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
                worker, producer = client.queue(self.name, lease=600), client.queue(self.name, partitions=64)
                for job in numbered(3):  # The first wait begins before the queue exists.
                    waiting = asyncio.ensure_future(worker.take(wait=60))
                    self.assertIsNone(await worker.take(wait=0.1))
                    await producer.push(job)
                    self.assertEqual((await waiting).data, job)
                await producer.push(b"delayed", delay=0.2)
                self.assertEqual((await client.queue(self.name, lease=0.2).take(wait=60)).data, b"delayed")
                self.assertEqual((await worker.take(wait=60)).attempt, 2)

        asyncio.run(work())

    def test_many_pushes_at_once_get_their_own_ids_and_keep_the_order_of_their_key(self) -> None:
        async def push_all() -> Any:
            async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
                queue = client.queue(self.name, partitions=4)
                pushes = (queue.push(job, order_key="k" if index % 2 else None) for index, job in enumerate(jobs))
                return await asyncio.gather(*pushes)

        jobs = numbered(600, 200)
        ids = asyncio.run(push_all())
        self.assertEqual({job.id: job.data for job in self.queue.jobs()}, dict(zip(ids, jobs)))
        self.assertEqual((ids[1::2], len(partitions_of(ids[1::2])), len(partitions_of(ids))), (sorted(ids[1::2]), 1, 4))

    def test_a_queue_keeps_its_number_of_partitions_or_its_strict_order(self) -> None:
        strict = self.client.queue(self.prefix + "strict", long=True)
        jobs = numbered(10, 700)
        for job in jobs:
            strict.push(job, order_key=job)
        self.queue.push(b"first")
        for name, text in (self.name, "has 4 partitions"), (self.prefix + "strict", "keeps its order"):
            self.assertRaisesRegex(areg.InvalidArgument, text, self.client.queue(name, partitions=8).push, b"")
            with self.assertRaisesRegex(areg.InvalidArgument, text):
                self.client.transact(lambda txn: txn.push(name, b"", partitions=8))
        self.assertEqual((drain(strict), drain(self.queue)), (jobs, [b"first"]))

    def test_bad_numbers_and_keys_are_refused(self) -> None:
        for count in 1, 3, 48, 128:
            with self.assertRaises(areg.InvalidArgument):
                self.client.queue(self.name, partitions=count).push(b"")
        for name in self.name + "\0", self.name.ljust(944, "x"):
            self.assertRaisesRegex(areg.InvalidArgument, "943", self.client.queue(name, partitions=2).push, b"")
        self.client[self.name] = b"no queue"
        self.assertRaisesRegex(areg.InvalidArgument, "other than a queue", self.queue.push, b"")
        self.assertEqual(self.keys(), [b"mail"])
        longest = self.client.queue(self.name.ljust(943, "x"), partitions=2)
        for job in numbered(5, LARGE):
            longest.push(job)
        self.assertEqual(sorted(drain(longest)), numbered(5, LARGE))

    def test_after_a_delete_no_register_token_or_hint_of_the_old_queue_counts(self) -> None:
        other = self.connect()
        for count in 8, None, 4:
            for job in numbered(20, LARGE):
                self.client.queue(self.name, partitions=4).push(job)
            old = self.queue.take()
            other.queue(self.name).delete()
            self.assertEqual(self.keys(), [])
            other.queue(self.name, partitions=count).push(b"a", order_key="k")
            self.assertRaises(areg.Stale, old.finish)
            if count:
                self.client.queue(self.name).push(b"b", order_key="k")
            else:
                self.client.transact(lambda txn: txn.push(self.name, b"b", order_key="k"))
            self.assertEqual(drain(other.queue(self.name)), [b"a", b"b"])
            self.queue.delete()

    def test_an_interrupted_delete_refuses_calls_until_it_is_repeated(self) -> None:
        self.queue.push(b"job")
        self.client[self.name] = self.client[self.name][:-1] + b"\1"  # as after the first write of a delete
        client = self.connect()
        queue = client.queue(self.name, partitions=4)
        pushes = [lambda: queue.push(b""), lambda: client.transact(lambda txn: txn.push(self.name, b""))]
        for call in queue.take, queue.counts, queue.jobs, *pushes:
            self.assertRaisesRegex(areg.Busy, "areg queue del", call)
        queue.delete()
        self.assertEqual(self.keys(), [])

    def test_a_push_brings_back_the_jobs_of_a_root_that_a_plain_delete_has_removed(self) -> None:
        self.queue.push(b"old", order_key="k")
        del self.client[self.name]
        queue = self.connect().queue(self.name, partitions=4)
        queue.push(b"new", order_key="k")
        self.assertEqual(drain(queue), [b"old", b"new"])

    def test_a_lost_job_stops_only_its_partition_until_it_is_dropped(self) -> None:
        jobs = numbered(3, LARGE)
        stopped = partitions_of(self.queue.push(job, order_key="k") for job in jobs[:2]).pop()
        del self.client[self.prefix.encode() + next(key for key in self.keys() if b"record." in key)]
        self.queue.push(jobs[2], order_key="k")
        self.assertEqual(self.queue.take().data, jobs[0])
        for key in "abcdefgh":
            if self.queue.push(key.encode(), order_key=key) % 100 != stopped:
                self.assertEqual(self.queue.take().data, key.encode())
        self.assertRaisesRegex(areg.Corrupt, f"partition {stopped}: .* areg queue drop", self.queue.take)
        self.queue.drop(0)
        self.assertEqual(self.queue.take().data, jobs[2])

    def test_a_full_partition_passes_a_random_job_on_and_refuses_one_with_its_key(self) -> None:
        queue, job = self.client.queue(self.name, partitions=2), bytes(65000)
        for _ in range(16):
            queue.push(job, order_key="k", delay=600)
        self.assertRaises(areg.Full, queue.push, job, order_key="k", delay=600)
        for _ in range(8):
            queue.push(job, delay=600)
            self.client.transact(lambda txn: txn.push(self.name, job, delay=600))
        self.assertRaises(areg.Full, queue.push, job, delay=600)
        self.assertRaises(areg.Full, self.client.transact, lambda txn: txn.push(self.name, job, delay=600))
        self.assertEqual(queue.counts(), (0, 32))

    def test_a_saved_transaction_keeps_partitions_and_order_keys(self) -> None:
        first = self.client.transaction()
        for job in numbered(16):
            first.push(self.name, job, partitions=16, order_key=job)
        saved = first.save()
        self.assertEqual(self.client.transaction(saved).save(), saved)
        for _ in range(2):
            self.connect().transaction(saved).commit(request=self.prefix + "request")
        queue = self.client.queue(self.name, partitions=16)
        places = [(job.data, job.id % 100) for job in queue.jobs()]
        self.assertEqual(sorted(places), [(job, queue.push(b"", order_key=job) % 100) for job in numbered(16)])

    def test_a_transaction_cannot_use_the_key_of_its_queue(self) -> None:
        self.queue.push(b"first")
        for client in self.client, self.connect():
            txn = client.transaction()
            txn.push(self.name, b"")
            txn.delete(self.name)
            self.assertRaisesRegex(areg.InvalidArgument, "any other way", txn.commit)
        self.assertEqual(drain(self.queue), [b"first"])

    def test_a_limited_key_needs_only_the_prefix_of_its_queue(self) -> None:
        client = self.connect(admit(cluster, "shop", "write", "--prefix", self.name).seeds)
        queue = client.queue(self.name)
        client.transact(lambda txn: txn.push(self.name, b"now", partitions=4))
        queue.push(b"later", delay=0.3)
        self.assertEqual({queue.take(wait=60).data for _ in range(2)}, {b"now", b"later"})
        self.assertRaises(areg.AccessDenied, client.queue("outside", partitions=4).push, b"")
        queue.delete()
        self.assertEqual(self.keys(), [])

    def test_jobs_are_encrypted_in_every_register(self) -> None:
        ring = cluster.dir / "app.values"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        client, jobs = self.connect(values=ring), [b"<secret>" + job for job in numbered(12, LARGE)]
        for job in jobs[:6]:
            client.transact(lambda txn: txn.push(self.name, job, partitions=2))
        for job in jobs[6:]:
            client.queue(self.name).push(job)
        self.assertNotIn(b"<secret>", b"".join(value for _, value, _ in self.client.scan(self.prefix)))
        self.assertRaisesRegex(areg.InvalidArgument, "encrypted", self.queue.take)
        self.assertEqual(sorted(drain(self.connect(values=ring).queue(self.name))), jobs)


class Commands(Case):
    def run_json(self, *words: object) -> Any:
        return json.loads(must(cluster.areg(*words, "--json")).stdout)

    def test_the_shell_creates_fills_shows_and_deletes_a_queue(self) -> None:
        first = self.run_json("queue", "push", self.name, "one", "--partitions", 16, "--order-key", "k")["id"]
        pushed = self.run_json("txn", "push", self.name, "two", "order-key", "k", "delay", "1h", "partitions", 16)
        jobs = self.run_json("queue", "ls", self.name)["jobs"]
        self.assertEqual([(job["data"], job["id"] % 100) for job in jobs], [("one", first % 100), ("two", first % 100)])
        tag = self.run_json("stat", f"{self.name}#partition.{first % 100:02}of16")["tag"]
        self.assertEqual(pushed["results"][0]["tag"], tag)
        status = {"queue": self.name, "partitions": 16, "waiting": 1, "taken": 1}
        self.assertLessEqual(status.items(), self.run_json("queue", "status", self.name).items())
        must(cluster.areg("queue", "retry", self.name, jobs[1]["id"]))
        must(cluster.areg("queue", "drop", self.name, first))
        printed = must(cluster.areg("queue", "status", self.name)).stdout
        self.assertEqual(printed, b"partitions\t16\nwaiting\t1\ntaken\t0\n")
        for words in ["partitions"], ["partitions", 3], ["partitions", 8], ["order-key"]:
            self.assertEqual(cluster.areg("txn", "push", self.name, "x", *words).returncode, 2, words)
        self.assertEqual(cluster.areg("queue", "push", self.name, "x", "--partitions", 5).returncode, 2)
        must(cluster.areg("queue", "del", self.name))
        self.assertEqual(self.keys(), [])

    def test_the_status_of_an_absent_queue_is_empty_and_has_a_hint(self) -> None:
        absent = must(cluster.areg("queue", "status", self.name))
        self.assertIn(b"there is no queue", absent.stderr)
        self.client.queue(self.name).push(b"job")
        drain(self.queue)
        empty = must(cluster.areg("queue", "status", self.name))
        self.assertEqual((empty.stdout, empty.stderr), (absent.stdout, b""))

    def test_log_del_removes_the_partitions_that_a_plain_delete_has_left_and_no_others(self) -> None:
        neighbours = [b"mail#partition.00of04x", b"mail#partition.notes", b"mail#partition.x#partition.00of02"]
        for key in neighbours:
            self.client[self.prefix.encode() + key] = b"other"
        for count in 4, 64:
            for job in numbered(12, LARGE):
                self.connect().queue(self.name, partitions=count).push(job, order_key=job[:3] if count > 4 else "k")
            keys = self.keys()
            self.assertEqual((cluster.areg("log", "del", self.name).returncode, self.keys()), (2, keys))
            must(cluster.areg("del", self.name))
        must(cluster.areg("log", "del", self.name))
        self.assertEqual(self.keys(), neighbours)

    def test_an_import_skips_the_whole_queue_if_its_new_name_is_empty_or_too_long(self) -> None:
        ring, file = cluster.dir / "renamed.values", cluster.dir / "renamed.areg"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        for values in "", ring:
            queue = self.connect(values=values).queue(self.name, partitions=2)
            command = ["env", f"AREG_SECURITY_VALUES={values}", cluster.program("areg"), "import", file]
            command += ["--prefix", self.name]
            for job in numbered(3, LARGE):
                queue.push(job, order_key="k")
            must(cluster.areg("export", self.prefix, "-o", file))
            queue.delete()
            for name in "", self.name.ljust(944, "x"):
                result = harness.run([*command, "--to", name], cluster.seeds)
                self.assertIn(b"empty or too long", result.stderr)
                self.assertEqual((self.keys(), list(self.client.list_keys("#"))), ([], []))
            must(harness.run([*command, "--to", name[:-1]], cluster.seeds))
            longest = self.connect(values=values).queue(name[:-1])
            self.assertEqual(drain(longest), numbered(3, LARGE))
            longest.delete()

    def test_an_import_of_its_key_brings_a_whole_queue_from_a_chain_of_exports(self) -> None:
        jobs = numbered(40, 2000) + [b"large".ljust(LARGE)] * 4
        for index, flags in enumerate(([], ["--consistent"])):
            name, copy = f"{self.prefix}{index}/mail", f"{self.prefix}copy{index}/"
            full, later = (cluster.dir / f"{kind}{index}.areg" for kind in ("full", "later"))
            queue, part = self.client.queue(name, partitions=4, lease=600), name.removesuffix("mail")
            for job in jobs[:20]:
                queue.push(job)
            must(cluster.areg("export", part, "-o", full, *flags))
            for job in jobs[20:]:
                queue.push(job)
            taken = queue.take()
            must(cluster.areg("export", part, "-o", later, "--since", full, *flags))
            must(cluster.areg("import", full, later, "--prefix", part, "--key", name, "--to", copy))
            restored = self.client.queue(copy + "mail")
            self.assertEqual([job[:3] for job in restored.jobs()], [job[:3] for job in queue.jobs()])
            self.assertEqual(sorted([*drain(restored), taken.data]), jobs)

    def test_a_backup_restores_a_deleted_queue_with_larger_tokens(self) -> None:
        folder = cluster.dir / "backups"
        for job in numbered(8):
            self.queue.push(job, order_key="k")
        must(cluster.areg("backup", folder))
        token = self.queue.take().token
        self.queue.delete()
        must(cluster.areg("import", folder, "--key", self.name))
        self.assertGreater(self.queue.take().token, token)
        self.assertEqual(drain(self.queue), numbered(8)[1:])


class Faults(unittest.TestCase):
    def test_jobs_pass_through_the_partitions_that_have_a_quorum(self) -> None:
        own = self.enterContext(harness.Clients("partitions-outage", secure=False))
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2")}
        # All keys of a transaction must be in one pool, so the simulator has the outages of commits.
        fragile = '{ name = "fragile"; prefix = "mail#partition.01"; code = "repl:1"; on = [ "s2" ]; decided = true; }'
        hosts = harness.start_genesis(self.enterContext(contextlib.ExitStack()), own, addresses, "--sync", "none",
                                      code="repl:1", on=["s1"], decided=True, more_pools=[fragile])  # fmt: skip
        queue = self.enterContext(areg.Client(own.seeds, timeout=60)).queue("mail", partitions=2, lease=600)
        keys = {queue.push(b"early", order_key=key) % 100: key for key in "abcdefgh"}
        self.assertEqual(len(drain(queue)), 8)
        queue.push(b"stranded", order_key=keys[1])
        hosts["s2"].kill()
        self.assertEqual(partitions_of(queue.push(job) for job in numbered(3)), {0})
        self.assertEqual([queue.take().data for _ in range(3)], numbered(3))
        self.assertRaises(areg.Unavailable, queue.push, b"refused", order_key=keys[1], timeout=0.3)
        for call in queue.take, queue.counts, queue.jobs:
            self.assertRaises(areg.Unavailable, call, timeout=0.3)
        hosts["s2"].start()
        self.assertEqual(drain(queue), [b"stranded"])

    def test_a_queue_that_has_filled_its_host_is_drained_and_deleted(self) -> None:
        own = self.enterContext(harness.Clients("partitions-full", secure=False))
        stack, addresses = self.enterContext(contextlib.ExitStack()), {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}
        flags = "--sync", "none", "--quota", "4MiB"
        harness.start_genesis(stack, own, addresses, *flags, code="repl:1", transactional=True)
        client = self.enterContext(areg.Client(own.seeds, timeout=30))
        queue, ids = client.queue("mail", partitions=8), set()
        with self.assertRaisesRegex(areg.Full, "(?i)full"):
            for number in range(5000):
                ids.add(queue.push(bytes(60_000 if number % 2 else 500)))
        self.assertRaises(areg.Full, client.transact, lambda txn: txn.push("mail", bytes(60_000)))
        for _ in range(len(ids) // 2):
            with queue.take() as job:
                ids.remove(job.id)
        self.assertEqual({job.id for job in queue.jobs()}, ids)
        queue.delete()
        self.assertEqual(list(client), [])


if __name__ == "__main__":
    harness.main()
