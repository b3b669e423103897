"""Long queues on real hosts. With AREG_TEST_SLOW=1, the killed workers have 100,000 jobs."""

import asyncio
import os
import subprocess
import sys
import threading
import unittest

import harness
from harness import IS_SLOW
from library import PYTHON_DIR, areg

JOB_COUNT, JOB_BYTES = (100_000, 20) if IS_SLOW else (600, 2000)
# A worker that dies between its two lines may or may not have finished the job.
WORKER = """
import areg, os, sys
queue = areg.Client(sys.argv[1], timeout=60).queue("jobs", lease=0.5)
while job := queue.take(wait=600):
    os.write(1, b"begin %d %d\\n" % (int(job.data), job.token))
    try:
        job.finish()
        os.write(1, b"finished %d %d\\n" % (int(job.data), job.token))
    except areg.Stale:
        os.write(1, b"refused %d %d\\n" % (int(job.data), job.token))
"""


def job_of(number, size):
    return (b"%d" % number).ljust(size)


def drain(queue):
    numbers = []
    while job := queue.take():
        job.finish()
        numbers.append(int(job.data))
    return numbers


class LongQueues(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(3, "rs:3,2", name="queues", sync="none", transactional=True))
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=60))

    def command(self, *arguments):
        return harness.run([harness.program("areg"), "queue", *arguments], self.cluster.seeds)

    def keys(self):
        return [key.key for key in self.client.list_keys()]

    def test_each_job_is_finished_once_while_workers_are_killed(self):
        queue = self.client.queue("jobs", long=True)
        for number in range(JOB_COUNT):
            queue.push(job_of(number, JOB_BYTES))
        self.assertEqual(queue.counts(), (JOB_COUNT, 0))
        path = self.cluster.dir / "finished"
        output = self.enterContext(path.open("ab"))
        variables = harness.environment() | {"PYTHONPATH": str(PYTHON_DIR), "AREG_LIBRARY": os.environ["AREG_LIBRARY"]}

        def start():
            worker = subprocess.Popen([sys.executable, "-Bc", WORKER, self.cluster.seeds], stdout=output, env=variables)
            self.enterContext(worker)
            self.addCleanup(worker.kill)
            return worker

        workers = [start() for _ in range(3)]
        for left in range(JOB_COUNT, 0, -min(JOB_COUNT // 6, 1000)):
            harness.wait_until(lambda: sum(queue.counts()) < left, 120, "the workers go on")
            self.assertIsNone(workers[0].poll())
            workers.pop(0).kill()
            workers.append(start())
            if left == JOB_COUNT:
                harness.must(self.cluster.reconfig("pool", "compact", "default"))
        harness.wait_until(lambda: queue.counts() == (0, 0), 120, "all jobs are finished")
        self.assertIsNone(queue.take())
        self.assertEqual(self.keys(), [b"jobs"])
        states = {(int(job), int(token)): state for state, job, token in map(str.split, path.read_text().splitlines())}
        last_tokens = dict(sorted(states))
        self.assertEqual(list(last_tokens), list(range(JOB_COUNT)))
        for (job, token), state in states.items():
            self.assertNotEqual(state, "refused" if token == last_tokens[job] else "finished", job)

    def test_a_full_queue_names_the_way_to_a_long_one_and_keeps_its_jobs(self):
        queue = self.client.queue("jobs")
        ids = [queue.push(job_of(number, 65_000)) for number in range(16)]
        self.assertRaisesRegex(areg.Full, "--long", queue.push, bytes(65_000))
        ids.append(int(harness.must(self.command("push", "jobs", "16", "--long")).stdout))
        ids += [queue.push(job_of(number, 65_000)) for number in range(17, 40)]
        self.assertEqual([(job.id, int(job.data)) for job in queue.jobs()], list(zip(ids, range(40))))
        self.assertEqual(len(harness.must(self.command("ls", "jobs")).stdout.splitlines()), 40)
        self.assertIn(b"backlog", self.command("drop", "jobs", str(ids[-1])).stderr)
        queue.drop(ids[0])
        delayed = queue.push(b"40", delay=600)
        self.assertEqual(drain(queue), list(range(1, 40)))
        self.assertEqual(self.keys(), [b"jobs"])
        queue.retry(delayed)
        self.assertEqual(drain(queue), [40])

    def test_a_delete_leaves_no_key(self):
        async def fill(deletes):
            async with areg.AsyncClient(self.cluster.seeds, timeout=60) as client:
                queue = client.queue("jobs", long=True)
                await asyncio.gather(*(queue.push(job_of(number, 200 * number)) for number in range(30)))
                self.assertEqual(len(await queue.jobs()), 30)
                if deletes:
                    await queue.delete()

        asyncio.run(fill(deletes=False))
        harness.must(self.command("del", "jobs"))
        self.assertEqual(self.keys(), [])
        asyncio.run(fill(deletes=True))
        self.assertEqual(self.keys(), [])
        self.client["text"] = b"no queue"
        self.assertRaises(areg.InvalidArgument, self.client.queue("text").delete)
        self.assertRaises(areg.InvalidArgument, self.client.queue("a\0b", long=True).push, b"")

    def check_exports(self, **options):
        queue = self.enterContext(areg.Client(self.cluster.seeds, timeout=60, **options)).queue("jobs", long=True)
        pushed, finished, stop = [], [], threading.Event()

        def push():
            queue.push(job_of(len(pushed), 5000 if len(pushed) % 5 == 0 else 3000))
            pushed.append(len(pushed))

        def work():
            while not stop.is_set():
                push()
                job = queue.take()
                job.finish()
                finished.append(int(job.data))

        for _ in range(40):
            push()
        worker = threading.Thread(target=work)
        worker.start()
        exports = []
        try:
            for i in range(4):
                harness.wait_until(lambda: len(finished) > 10 * i, 60, "the worker goes on")
                pushed_count = len(pushed)
                self.client.export_to(self.cluster.dir / f"export{i}")
                exports.append((self.cluster.dir / f"export{i}", pushed_count, len(finished)))
        finally:
            stop.set()
            worker.join()
        other = self.enterContext(harness.Cluster(1, "repl:1", name="queues_restored", sync="none", decided=True))
        client = self.enterContext(areg.Client(other.seeds, timeout=60, **options))
        queue = client.queue("jobs")
        for path, pushed_count, finished_count in exports:
            client.import_from(path, force=True)
            numbers = [int(job.data) for job in queue.jobs()]
            self.assertEqual(numbers, list(range(numbers[0], numbers[-1] + 1)))
            self.assertLessEqual(numbers[0], finished_count + 1)
            self.assertGreaterEqual(numbers[-1], pushed_count - 1)
        queue.push(job_of(10**6, 3000))
        # The first job may have been taken at the time of the export.
        self.assertEqual([number for number in drain(queue) if number != numbers[0]], [*numbers[1:], 10**6])

    def test_an_export_of_a_busy_queue_has_each_unfinished_job(self):
        self.check_exports()

    def test_an_export_needs_no_value_keys_for_that(self):
        ring = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        self.check_exports(values=ring)


if __name__ == "__main__":
    harness.main()
