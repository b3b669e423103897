"""Ctrl-C during the commands of a queue with partitions, during direct puts and combined appends; and slow hosts."""

import itertools
import os
import signal
import threading
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
import proxy
from harness import must, wait_until
from library import areg

SECONDS = 60
LARGE = 5000  # In a backlog, such a job has a register of its own.
SIGNAL_COUNT = 30

cluster = harness.Cluster(3, "ec:2+1", name="interruptions", sync="none", shards=4, transactional=True, secure=True)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.connect(cluster)
        self.name = self.id().rpartition(".")[2]
        self.relays: list[proxy.Proxy] = []

    def connect(self, clients: harness.Clients) -> Any:
        return self.enterContext(areg.Client(clients.seeds, timeout=SECONDS))

    def delayed(self, seconds: float, *hosts: str) -> harness.Clients:
        clients = cluster.with_programs(cluster.bin_dir)
        clients.addresses = dict(cluster.addresses)
        for host in hosts:
            relay = self.enterContext(proxy.Proxy(int(cluster.addresses[host].rpartition(":")[2])))
            relay.delay(seconds)
            self.relays.append(relay)
            clients.addresses[host] = f"{host}@{relay.address}"
        clients.seeds = clients.where()
        return clients


class Queues(Case):
    def test_a_delete_that_ctrl_c_has_ended_is_completed_by_the_next_one(self) -> None:
        queue = self.client.queue(self.name, partitions=64)
        for _ in range(200):
            queue.push(bytes(LARGE))
        first = next(key.key for key in self.client.list_keys(self.name + "#"))
        deleting = self.delayed(0.02, *cluster.ids).areg_begin("queue", "del", self.name)
        wait_until(lambda: first not in self.client, SECONDS, "the first partition is deleted")
        deleting.send_signal(signal.SIGINT)
        self.assertEqual(harness.finish(deleting, SECONDS).returncode, -signal.SIGINT)
        for words in ["status", self.name], ["ls", self.name], ["push", self.name, "job"]:
            self.assertIn(b"repeat it with: areg queue del", cluster.areg("queue", *words).stderr)
        must(cluster.areg("queue", "del", self.name))
        self.assertEqual(list(self.client.list_keys(self.name)), [])

    def test_each_job_passes_once_while_a_host_is_stopped(self) -> None:
        self.addCleanup(cluster.resume, "s2")
        cluster.pause("s2")
        client, worker = self.client, self.connect(cluster).queue(self.name, lease=600)
        jobs = [(b"%02d" % number).ljust(number % 3 * LARGE) for number in range(48)]

        def push(job: bytes) -> None:
            if int(job) % 2:
                client.transact(lambda txn: txn.push(self.name, job, partitions=16))
            else:
                client.queue(self.name, partitions=16).push(job)

        def take(_: bytes) -> Any:
            with worker.take(wait=SECONDS) as job:
                return job.data

        with ThreadPoolExecutor(4) as producers, ThreadPoolExecutor(4) as workers:
            taken = workers.map(take, jobs)
            list(producers.map(push, jobs))
            self.assertEqual(sorted(taken), jobs)
        self.assertEqual((worker.take(), worker.counts()), (None, (0, 0)))

    def test_calls_end_if_their_quorum_becomes_slower_than_their_first_patience(self) -> None:
        clients = self.delayed(0, "s2")
        producer, committer, worker = (self.connect(clients) for _ in range(3))
        for client in producer, committer, worker:  # Each handle notes a fast read of the root.
            client.queue(self.name, partitions=2).push(b"early")
        self.addCleanup(cluster.resume, "s3")
        cluster.pause("s3")
        self.relays[0].delay(0.3)
        with ThreadPoolExecutor(3) as threads:
            pushed = threads.submit(producer.queue(self.name).push, b"pushed")
            committed = threads.submit(committer.transact, lambda txn: txn.push(self.name, b"committed"))
            taken = threads.submit(worker.queue(self.name, lease=600).take)
            self.assertIsNotNone(taken.result())
            pushed.result()
            self.relays[0].delay(0)  # A commit has many rounds.
            committed.result()
        jobs = sorted(job.data for job in self.client.queue(self.name).jobs())
        self.assertEqual(jobs, [b"committed", b"early", b"early", b"early", b"pushed"])


class Python(Case):
    def interrupt(self, call: Callable[[], object]) -> None:
        """Repeat the call, and end it with a real signal at a random moment; all this SIGNAL_COUNT times."""
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        chance = harness.seeded_random()
        for _ in range(SIGNAL_COUNT):
            try:
                threading.Timer(chance.random() / 50, os.kill, (os.getpid(), signal.SIGINT)).start()
                while True:
                    call()
            except KeyboardInterrupt:
                call()

    def test_an_interrupted_update_counts_at_most_once(self) -> None:
        sums: list[int] = []
        self.interrupt(lambda: sums.append(int(self.client.update(self.name, lambda old: b"%d" % (int(old or 0) + 1)))))
        self.assertEqual(sums, sorted(set(sums)))
        self.assertLessEqual(sums[-1], len(sums) + SIGNAL_COUNT)
        self.assertEqual(int(self.connect(cluster)[self.name]), sums[-1])

    def test_an_interrupted_append_harms_none_of_those_that_it_is_combined_with(self) -> None:
        log, numbers, is_over = self.client.log(self.name), itertools.count(), threading.Event()
        positions: dict[bytes, int] = {}

        def append() -> None:
            data = b"%d" % next(numbers)
            positions[data] = log.append(data)

        def work() -> None:
            while not is_over.is_set():
                append()

        with ThreadPoolExecutor(4) as threads:
            others = [threads.submit(work) for _ in range(4)]
            try:
                self.interrupt(append)
            finally:
                is_over.set()
            for other in others:
                other.result()
        stored = [(record.data, record.position) for record in log]
        self.assertEqual(len(stored), len(dict(stored)))
        self.assertLessEqual(set(positions.items()), set(stored))
        self.assertLessEqual(len(stored), len(positions) + SIGNAL_COUNT)


if __name__ == "__main__":
    harness.main()
