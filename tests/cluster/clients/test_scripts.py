"""What scripts need of areg: many keys in one process, the present members in ping, and commands that end in time."""

import base64
import contextlib
import json
import shutil
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness


def json_lines(items: dict[bytes, bytes]) -> bytes:
    return b"".join(
        b'{"key_base64":"%s","value_base64":"%s"}\n' % (base64.b64encode(key), base64.b64encode(value))
        for key, value in items.items()
    )


def member(document: dict[str, str], name: str) -> bytes:
    return document[name].encode() if name in document else base64.b64decode(document[f"{name}_base64"])


class ManyKeys(unittest.TestCase):
    """The tests share one cluster; each has its own keys."""

    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "rs:3,2", "many", shards=2, sync="none", decided=True))

    def areg(self, *arguments: object, stdin: bytes = b"", exit_code: int = 0) -> Any:
        result = self.cluster.areg(*arguments, stdin=stdin)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def test_results_keep_the_order_of_the_keys_and_a_missing_key_stops_nothing(self) -> None:
        self.assertRegex(self.areg("put", "a/1", "old", "a/2", "", "a/1", "one").stdout, rb"^(a/\d\t\d+\.\w+\n){3}$")
        result = self.areg("get", "a/2", "a/none", "a/1", exit_code=3)
        self.assertEqual(result.stdout, b"a/2\t\na/1\tone\n")
        self.assertRegex(result.stderr, rb"a/none: not found\n.*1 of 3 keys failed")
        self.areg("del", "a/1", "a/2")
        lines = self.areg("get", "a/1", "a/2", "--json", exit_code=3).stdout.splitlines()
        self.assertEqual([json.loads(line)["error"] for line in lines], ["AREG_ENOTFOUND"] * 2)

    def test_one_of_several_creates_wins_also_after_a_delete(self) -> None:
        for _ in range(2):
            rivals = [self.cluster.areg_begin("put", "leader", i, "--if-absent") for i in range(4)]
            codes = [harness.finish(rival, 30).returncode for rival in rivals]
            self.assertEqual(sorted(codes), [0, 5, 5, 5])
            self.assertEqual(int(self.areg("get", "leader").stdout), codes.index(0))
            self.areg("del", "leader")
        for words in (["--base", "0.0"], ["other", "y"]):
            self.assertIn(b"--if-absent", self.areg("put", "leader", "x", "--if-absent", *words, exit_code=2).stderr)
        self.areg("get", "leader", exit_code=3)

    def test_jobs_are_pushed_listed_retried_and_dropped(self) -> None:
        late = int(self.areg("queue", "push", "jobs", "late", "--delay", "3600s").stdout)
        odd = json.loads(self.areg("queue", "push", "jobs", "--json", stdin="\x1b[2J\x9b\n".encode()).stdout)["id"]
        first, second = self.areg("queue", "ls", "jobs").stdout.decode().splitlines()
        self.assertRegex(first, rf"^{late}\tdelayed\t0\t3\d{{6}}\tlate$")
        self.assertEqual(second, f"{odd}\twaiting\t0\t-\t" + r"\x1b[2J\xc2\x9b\x0a")
        self.assertEqual(self.areg("queue", "ls", "jobs", "--dead").stdout, b"")
        self.areg("queue", "retry", "jobs", late)
        self.areg("queue", "drop", "jobs", odd)
        self.areg("queue", "drop", "jobs", odd, exit_code=3)
        self.areg("queue", "retry", "jobs", "first", exit_code=2)
        jobs = [{"id": late, "state": "waiting", "attempt": 0, "left_ms": None, "data": "late"}]
        document = json.loads(self.areg("queue", "ls", "jobs", "--json").stdout)
        self.assertEqual(document, {"v": 1, "queue": "jobs", "jobs": jobs, "error": None})

    def test_keys_and_values_of_any_bytes_pass_through_json(self) -> None:
        random = harness.seeded_random()
        items = {b"b/%d" % i + random.randbytes(i % 5): random.randbytes(i % 50) for i in range(700)}
        items[b"b/\n\0\t\xc2\x9b"] = random.randbytes(1 << 20)
        self.areg("put", "--stdin-json", stdin=json_lines(items))
        output = self.areg("get", "--stdin-json", "--json", stdin=json_lines(items)).stdout
        documents = [json.loads(line) for line in output.splitlines()]
        self.assertEqual([(member(each, "key"), member(each, "value")) for each in documents], list(items.items()))
        self.areg("put", "--stdin-json", stdin=output)
        self.assertEqual(self.areg("del", "--prefix", "b/", "--yes").stdout, b"%d\n" % len(items))
        self.assertEqual(self.areg("ls", "b/").stdout, b"")

    def test_no_separator_in_a_key_or_value_reaches_a_script(self) -> None:
        pairs = b"c/a\nb\0one\ntwo\0c/c\0\0"
        self.areg("put", "--stdin", "-0", stdin=pairs)
        self.areg("log", "append", "c/log", "x" * 5000)
        keys = self.areg("ls", "-0", "c/").stdout
        self.assertEqual(keys, b"c/a\nb\0c/c\0c/log\0")
        self.assertEqual(self.areg("get", "--stdin", "-0", stdin=keys.removesuffix(b"c/log\0")).stdout, pairs)
        self.assertEqual(self.areg("get", "c/a\nb", "c/c", exit_code=2).stdout, b"c/c\t\n")
        self.areg("put", "--stdin", stdin=b"c/zero\0c/c\tv\n")
        self.assertEqual(self.areg("ls", "-0", "c/", exit_code=1).stdout, keys)

    def test_bad_input_is_named_and_nothing_after_it_is_written(self) -> None:
        for flags, text in (
            (["--stdin"], b"d/1\tv\nno tab\nd/2\tv\n"),
            (["--stdin"], b"d/1\tv\n" + b"k" * 1025 + b"\tv\nd/2\tv\n"),
            (["--stdin", "-0"], b"d/1\0v\0d/2\0cut"),
            (["--stdin-json"], b'{"key":"d/1","value":"v"}\n{"key":"d/2","value_base64":"a"}\n'),
        ):
            with self.subTest(text[:20]):
                self.assertRegex(self.areg("put", *flags, stdin=text, exit_code=2).stderr, rb"(line|item) 2: ")
                self.assertEqual(self.areg("del", "--prefix", "d/", "--yes").stdout, b"1\n")
        for words in (["put", "d/1", "v", "d/2"], ["del", "d/1", "d/2", "--base", "0.0"], ["get", "a", "b", "-o", "f"]):
            self.areg(*words, exit_code=2)
        self.assertEqual(self.areg("ls", "d/").stdout, b"")

    def test_a_key_is_answered_while_stdin_stays_open(self) -> None:
        self.areg("put", "e", "v")
        command = [self.cluster.program("areg"), "get", "--stdin"]
        environment = harness.environment(self.cluster.seeds)
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as child:
            assert child.stdin and child.stdout
            child.stdin.write(b"e\n")
            child.stdin.flush()
            self.assertEqual(child.stdout.readline(), b"e\tv\n")

    def test_a_prefix_is_deleted_only_after_a_yes(self) -> None:
        self.areg("put", "f/1", "v", "f/2", "v", "fg", "v")
        for answer in (b"", b"n\n"):
            self.assertIn(b"Delete 2 keys", self.areg("del", "--prefix", "f/", stdin=answer, exit_code=9).stderr)
        self.areg("del", "--prefix", "", "--yes", exit_code=2)
        self.assertEqual(json.loads(self.areg("del", "--prefix", "f/", "--json", stdin=b"y\n").stdout)["deleted"], 2)
        self.assertEqual(self.areg("del", "--prefix", "f/").stdout, b"0\n")
        self.assertEqual(self.areg("ls", "f").stdout, b"fg\n")

    def test_a_log_with_an_old_head_refuses_appends_and_can_be_removed(self) -> None:
        self.areg("put", "g2", "other")
        self.areg("log", "append", "g", "first")
        old_head = self.areg("get", "g").stdout
        for _ in range(2):
            self.areg("log", "append", "g", *["o" * 4000] * 9)
        self.areg("put", "g", stdin=old_head)
        self.areg("log", "append", "g", *["n" * 4000] * 9)
        self.assertIn(b"areg log del", self.areg("log", "append", "g", "refused", exit_code=1).stderr)
        self.assertEqual(self.areg("log", "read", "g", "--lines").stdout.split(), [b"first", *[b"n" * 4000] * 9])
        self.areg("log", "del", "g2", exit_code=2)
        self.areg("log", "del", "g")
        self.assertEqual(self.areg("ls", "g").stdout, b"g2\n")
        self.assertEqual(self.areg("log", "append", "g", "new").stdout, b"1\n")


class Members(unittest.TestCase):
    def pinged(self, clients: harness.Clients) -> dict[str, bool]:
        hosts = json.loads(harness.must(clients.areg("ping", "--json", "--timeout", "2s")).stdout)["hosts"]
        return {host["id"]: host["up"] for host in hosts}

    def test_ping_follows_changes_also_without_a_quorum(self) -> None:
        with harness.Cluster(2, "repl:2", "members", shards=2, sync="none") as cluster:
            s3, s4 = cluster.add_hosts("s3", "s4")
            harness.must(cluster.reconfig("apply", "replace", "s1", s3, "--force"))
            self.assertEqual(self.pinged(cluster), {"s2": True, "s3": True})

            harness.must(cluster.areg("put", "--stdin", stdin=b"".join(b"%d\t%9999d\n" % (i, i) for i in range(100))))
            change = cluster.reconfig_begin("apply", "replace", "s2", s4, "--force", "--rate", "10 KiB/s")
            harness.wait_until(lambda: "s4" in self.pinged(cluster), 20, "the change is pending")
            change.kill()
            cluster.kill("s1", "s2")
            cluster.seeds = cluster.where("s3")
            self.assertEqual(self.pinged(cluster), {"s2": False, "s3": True, "s4": True})

    def test_a_fenced_host_names_the_members(self) -> None:
        with harness.Cluster(3, "repl:3", "members-fenced", sync="none") as cluster:
            harness.must(cluster.reconfig("apply", "replace", "s3", *cluster.add_hosts("s4")))
            cluster.stop("s4")
            shutil.copytree(cluster.dir / "s4", cluster.dir / "copy")
            cluster.start_hosts("s4")
            cluster.stop("s2")
            harness.must(cluster.areg("put", "k", "v"))
            cluster.stop("s4")
            shutil.rmtree(cluster.dir / "s4")
            (cluster.dir / "copy").rename(cluster.dir / "s4")
            cluster.start_hosts("s4")
            harness.wait_until(lambda: cluster.own_status("s4")["fence"]["state"] == "went_back", 10, "s4 is fenced")
            cluster.kill("s1", "s3")
            cluster.seeds = cluster.where("s4")
            self.assertEqual(self.pinged(cluster), {"s1": False, "s2": False, "s4": True})

    def test_every_command_ends_at_its_timeout_without_a_quorum(self) -> None:
        keys = b"".join(b"%d\tv\n" % i for i in range(5000))
        commands = [
            "get k", "put k v", "del k", "stat k", "ls", "get --stdin", "put --stdin", "del --stdin", "del --prefix k",
            "del --prefix k --yes", "log append k v", "log append k --lines", "log read k", "log tail k",
            "log trim k --all", "log del k",
        ]  # fmt: skip
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(harness.Cluster(3, "repl:3", "timeouts", sync="none", decided=True))
            cluster.pause("s2", "s3")
            stack.callback(cluster.resume, "s2", "s3")

            def run(command: str, timeout_ms: int = 300) -> tuple[int, bool]:
                began = time.monotonic()
                result = cluster.areg(*command.split(), "--timeout", timeout_ms, stdin=keys)
                return result.returncode, time.monotonic() - began < timeout_ms / 1000 + 2.7

            with ThreadPoolExecutor(6) as pool:
                outcomes = dict(zip(commands, pool.map(run, commands)))
            self.assertEqual(outcomes, dict.fromkeys(commands, (4, True)))
            self.assertEqual(run("ping", 3000), (0, True))  # s1 has to answer within this time.


if __name__ == "__main__":
    harness.main()
