"""
The examples of docs/use/coordination.md and docs/use/log.md, run by competing processes.

AREG_TEST_ROUNDS is how often the photo album is filled (default: 1).
"""

import os
import select
import signal
import subprocess
import unittest

import harness
from library import build, examples

LONG_LEASE_MS = 600_000
SHORT_LEASE_MS = 100


class Client(subprocess.Popen):
    """A process of tests/programs/recipes.c."""

    def send(self, *commands):
        self.stdin.write("".join(f"{command}\n" for command in commands).encode())

    def reply(self):
        assert select.select([self.stdout], [], [], harness.COMMAND_SECONDS_MAX)[0], "no reply"
        return self.stdout.readline().decode().strip()

    def ask(self, command):
        self.send(command)
        return self.reply()

    def wait_until_paused(self):
        harness.wait_until(lambda: os.waitid(os.P_PID, self.pid, os.WSTOPPED | os.WNOHANG), 20, "the process pauses")


class Coordination(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(hosts=3, code="repl:3", transactional=True))
        header = cls.cluster.dir / "examples.h"
        header.write_text(examples("use/coordination.md", "c") + examples("use/log.md", "c"))
        cls.program = build(cls.cluster.dir, "recipes.c", "cc", "-std=gnu11", "-include", header)

    def clients(self, count, cluster=None):
        cluster = cluster or self.cluster
        options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0, "cwd": cluster.dir}
        variables = harness.environment(cluster.seeds)
        clients = [self.enterContext(Client([self.program], env=variables, **options)) for _ in range(count)]
        for client in clients:
            self.addCleanup(client.kill)
        return clients

    def results(self, clients, count):
        """The results of each client's next commands, which must all succeed."""
        replies = [client.reply() for client in clients for _ in range(count)]
        self.assertEqual([reply for reply in replies if not reply.startswith("AREG_OK")], [])
        return [reply.removeprefix("AREG_OK").strip() for reply in replies]

    def compete(self, clients, command, count):
        for client in clients:
            client.send(*[command] * count)
        return self.results(clients, count)

    def fill_album(self, cluster, clients, code, victim):
        def add(photos):
            for number, client in enumerate(clients):
                client.send(*(f"photo {number}-{photo}" for photo in photos))

        pid = cluster.hosts()[victim]["pid"]
        add(range(17))
        self.results(clients[:1], 1)
        harness.must(cluster.reconfig("apply", "recode", code))
        add(range(17, 25))
        self.results(clients[1:], 1)
        os.kill(pid, signal.SIGKILL)
        self.results(clients, 24)
        index = harness.must(cluster.areg("get", "album")).stdout.decode().split()
        self.assertCountEqual(index, [f"{number}-{photo}" for number in range(8) for photo in range(25)])

    def test_the_album_keeps_200_of_200_additions_through_a_new_code_and_a_crash(self):
        choices = harness.seeded_random()
        with harness.Cluster(code="repl:5", decided=True) as cluster:
            clients = self.clients(8, cluster)
            for number in range(int(os.environ.get("AREG_TEST_ROUNDS", 1))):
                victim = choices.choice(cluster.ids)
                self.fill_album(cluster, clients, ["rs:5,3", "rs:5,2", "repl:5"][number % 3], victim)
                harness.must(cluster.areg("del", "album"))
                cluster.start_hosts(victim)

    def test_four_workers_get_each_of_200_jobs_once(self):
        workers = self.clients(4)
        workers[0].send(*(f"order job{number}" for number in range(200)))
        self.results(workers[:1], 200)
        done = self.compete(workers, f"work now {LONG_LEASE_MS}", 50)
        self.assertCountEqual(done, [f"job{number} 1" for number in range(200)])
        self.assertRegex(workers[0].ask("work now"), "^AREG_ENOTFOUND")

    def test_the_job_of_a_killed_worker_comes_back(self):
        first, second = self.clients(2)
        self.assertEqual(first.ask("order sunset"), "AREG_OK")
        first.send(f"work die {SHORT_LEASE_MS}")
        self.assertEqual(first.wait(harness.COMMAND_SECONDS_MAX), -signal.SIGKILL)
        self.assertEqual(second.ask("work wait"), "AREG_OK sunset 2")

    def test_a_paused_lock_holder_is_fenced_once_the_next_one_has_read(self):
        old, new = self.clients(2)
        old.send(f"report pause-old {SHORT_LEASE_MS}")
        old.wait_until_paused()
        new.send(f"report pause-new {LONG_LEASE_MS}")
        new.wait_until_paused()
        old.send_signal(signal.SIGCONT)
        self.assertRegex(old.reply(), "^AREG_ESTALE")
        new.send_signal(signal.SIGCONT)
        self.assertEqual(new.reply(), "AREG_OK")
        self.assertEqual(old.ask("report again"), "AREG_OK pause-new")

    def test_a_counter_gives_out_each_number_once(self):
        self.assertCountEqual(map(int, self.compete(self.clients(4), "invoice", 10)), range(1, 41))
        self.assertEqual(harness.must(self.cluster.areg("get", "invoices")).stdout.strip(), b"40")

    def test_conditional_appends_never_overdraw_the_account(self):
        clients = self.clients(4)
        self.assertEqual(clients[0].ask("book 25"), "AREG_OK booked")
        self.assertEqual(clients[0].ask(f"book {2**63 - 1}"), "AREG_OK refused")
        self.assertEqual(self.compete(clients, "book -1", 10).count("booked"), 25)

    def test_the_shell_example_of_the_log_works(self):
        script = 'PATH="$0:$PATH"\n' + examples("use/log.md", "sh")
        result = harness.must(harness.run(["sh", "-ec", script, harness.BIN_DIR], self.cluster.seeds))
        self.assertIn(b"1\t7\t2 apples\n", result.stdout)
        kept = harness.must(self.cluster.areg("log", "read", "orders", "--lines"))
        self.assertEqual(kept.stdout, b"3 pears\n1\n2\n3\n")

    def test_the_shell_example_of_the_queue_works(self) -> None:
        script = 'PATH="$0:$PATH"\n' + examples("use/coordination.md", "sh")
        result = harness.must(harness.run(["sh", "-ec", script, harness.BIN_DIR], self.cluster.seeds))
        partitions = rb"\d+\n\d+\npartitions\t16\nwaiting\t2\ntaken\t0\n"
        self.assertRegex(result.stdout, rb"^\d+\tdelayed\t0\t\d+\tremind ann\n" + partitions + b"$")

    def test_the_example_of_calls_that_do_not_block_works(self) -> None:
        source = self.cluster.dir / "calls.c"
        source.write_text("#include <areg.h>" + examples("use/c.md", "c").rpartition("#include <areg.h>")[2])
        source.write_text(source.read_text().replace("count/b", "count/b \u00e9"), encoding="utf-8")
        result = harness.must(harness.run([build(self.cluster.dir, source, "cc")], self.cluster.seeds))
        self.assertCountEqual(result.stdout.splitlines(), [b"count/a is 5", b"count/b \xc3\xa9 is 5", b"count/c is 5"])

    def test_callbacks_may_throw_fork_and_end_their_thread(self):
        program = build(self.cluster.dir, "unwinding.cc", "c++", "-std=c++17")
        cluster = self.enterContext(harness.Cluster(hosts=3, code="repl:3", decided=True))
        result = harness.run([program], cluster.seeds, cwd=cluster.dir)
        failed = cluster.dir / "failed"
        self.assertEqual(failed.read_text() if failed.exists() else "", "")
        harness.must(result)

    def test_a_program_watches_and_waits_for_changes(self):
        program = build(self.cluster.dir, "watching.c", "cc", "-std=gnu11")
        cluster = self.enterContext(harness.Cluster(hosts=3, code="repl:3"))
        result = harness.run([program], cluster.seeds, cwd=cluster.dir)
        failed = cluster.dir / "failed"
        self.assertEqual(result.returncode, 0, failed.read_text() if failed.exists() else result.stderr)


if __name__ == "__main__":
    harness.main()
