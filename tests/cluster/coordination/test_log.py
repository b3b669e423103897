"""areg log on real clusters: what it prints, what it refuses, and how it exits."""

import base64
import json
import os
import select
import signal
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import next_line


class Log(unittest.TestCase):
    """The tests share one cluster; each has its own log."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(name="log", sync="none", decided=True))

    def setUp(self):
        self.name = self._testMethodName

    def run_log(self, command, *arguments, exit_code=0, stdin=b""):
        result = self.cluster.areg("log", command, self.name, *arguments, stdin=stdin)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def append(self, *arguments, stdin=b""):
        return int(self.run_log("append", *arguments, stdin=stdin).stdout)

    def values(self, *flags):
        return self.run_log("read", "--lines", *flags).stdout.decode().splitlines()

    def document(self, *arguments, **options):
        return json.loads(self.run_log(*arguments, "--json", **options).stdout)

    def log_id(self) -> str:
        return str(int(self.run_log("tail", "--id").stdout))

    def follow(self, *flags):
        return self.cluster.areg_begin("log", "follow", self.name, *flags)

    def kill(self, *hosts):
        self.cluster.kill(*hosts)
        self.addCleanup(self.cluster.start_hosts, *hosts)

    def test_a_new_log_is_empty(self):
        self.assertIsNone(self.document("append", "--lines")["position"])
        self.assertEqual(self.run_log("tail").stdout, b"0\n")
        self.assertEqual(self.document("read"), {"v": 1, "log": self.name, "records": [], "error": None})

    def test_records_are_selected_by_position_tag_and_direction(self):
        self.assertEqual([self.append("a", "--tags", "7,9"), self.append("b", "c")], [1, 3])
        self.append("--tags", 7, stdin=b"d")
        self.assertEqual(self.run_log("read", "-n", 2).stdout, b"1\t7,9\ta\n2\t-\tb\n")
        self.assertEqual(self.values("--from", 3), ["c", "d"])
        self.assertEqual(self.values("--backward", "--tag", 7), ["d", "a"])
        self.assertEqual(self.values("--backward", "--from", 3, "-n", 2), ["c", "b"])

    def test_values_of_any_content_come_back_and_stay_text(self):
        large = os.urandom(1 << 20)
        self.append("é\n\x1b[2J\x9b\\", "", "-", stdin=large)
        self.assertEqual(self.run_log("read", "-n", 2).stdout.decode(), "1\t-\té\\x0a\\x1b[2J\\xc2\\x9b\\x5c\n2\t-\t\n")
        self.assertEqual(self.run_log("read", "--from", 2, "--raw").stdout, large)
        self.assertEqual(base64.b64decode(self.document("read")["records"][2]["value_base64"]), large)

    def test_json_and_errors_contain_no_control_characters(self):
        self.name += "\x9b"
        value = "".join(map(chr, range(0x100)))
        self.append(stdin=value.encode())
        read, followed = (self.run_log(command, "--json", "-n", 1).stdout for command in ("read", "follow"))
        self.assertEqual([json.loads(read)["records"][0]["value"], json.loads(followed)["value"]], [value, value])
        for output in (read, followed, self.run_log("append", "x", "--tags", "\x1b[31m", exit_code=2).stderr):
            self.assertNotRegex(output.decode().rstrip("\n"), "[\0-\x1f\x7f-\x9f]")

    def test_ls_gives_a_pipe_the_exact_keys_of_a_log(self):
        self.append("x" * 5000)
        head, part = harness.must(self.cluster.areg("ls", self.name)).stdout.decode().splitlines()
        self.assertTrue(part.startswith(head + "\0record."), part)
        listed = json.loads(self.cluster.areg("ls", self.name, "--json").stdout)
        self.assertEqual([head, part], [each["key"] for each in listed["keys"]])

    def test_a_lost_part_is_reported_as_such(self):
        self.append(*["x" * 4000] * 9)
        last = self.append("y")
        head = harness.must(self.cluster.areg("get", self.name)).stdout
        self.name += " without its parts"
        harness.must(self.cluster.areg("put", self.name, stdin=head))
        self.assertIn(b"read: a register of the log was deleted", self.run_log("read", exit_code=1).stderr)
        self.assertEqual(self.values("--from", last), ["y"])

    def test_follow_stops_when_the_log_is_deleted(self):
        self.append("a", "b")
        follower = self.follow("--new")
        next_line(follower.stderr)
        harness.must(self.cluster.areg("del", self.name))
        self.append("new")
        result = harness.finish(follower, 30)
        self.assertEqual((result.returncode, result.stdout), (5, b""))
        self.assertIn(b"deleted after position 2", result.stderr)

    def test_a_position_beyond_the_next_one_is_refused(self) -> None:
        self.append("a", "b")
        self.assertEqual(self.values("--from", 3), [])
        for command in ("read", "follow"):
            self.assertRegex(self.run_log(command, "--from", 4, exit_code=5).stderr, b"4 is beyond the end.* at 2;")

    def test_the_id_tells_a_log_from_a_new_one_with_the_same_positions(self) -> None:
        self.append("a", "b")
        old = self.log_id()
        for flags in ([], ["--backward"]):
            records = self.document("read", "--log-id", old, *flags)["records"]
            self.assertEqual([record["log_id"] for record in records], [old, old])
        self.assertEqual(self.document("follow", "-n", 1)["log_id"], old)
        self.run_log("del")
        self.assertEqual(self.log_id(), "0")
        self.assertIn(b"was deleted;", self.run_log("read", "--log-id", old, exit_code=5).stderr)
        self.append("c", "d", "e")
        self.run_log("trim", "--before", 3)
        for line in ("read --from 2", "read --backward", "follow --from 3", "follow --from 2", "follow --new"):
            result = self.run_log(*line.split(), "--log-id", old, exit_code=5)
            self.assertEqual(result.stdout, b"")
            self.assertRegex(result.stderr, b"and made anew;.*leave out --from and --log-id")

    def test_follow_waits_through_an_outage_at_its_start(self) -> None:
        self.append("old")
        self.kill("s1", "s2")
        old, new, stopped = (self.follow("--lines", "-n", 1, "--timeout", 500, *own) for own in ([], ["--new"], []))
        for follower in (old, new, stopped):
            self.assertIn(b"retrying", next_line(follower.stderr))
        stopped.terminate()
        result = harness.finish(stopped, 30)
        self.assertEqual(result.returncode, 1)
        self.assertIn(b"interrupted after 0 of 1 records", result.stderr)
        self.doCleanups()
        while b"after position 1" not in next_line(new.stderr):
            continue
        self.append("new")
        self.assertEqual([harness.must(harness.finish(each, 30)).stdout for each in (old, new)], [b"old\n", b"new\n"])

    def test_a_signal_ends_a_command_whose_output_is_full_and_never_with_success(self) -> None:
        self.append(stdin=bytes(2 << 20))
        keys = [f"many/{i:0900}" for i in range(200)]
        harness.must(self.cluster.areg("put", "--stdin", stdin="".join(f"{key}\tx\n" for key in keys).encode()))
        for words in (["log", "follow", self.name], ["log", "read", self.name], ["ls", "-q", "many/"], ["get", *keys]):
            ends = os.pipe()
            command = [harness.program("areg"), *words, "--seeds", self.cluster.seeds]
            with subprocess.Popen(command, stdout=ends[1]) as process, open(ends[0]), open(ends[1], "w") as pipe:
                harness.wait_until(lambda: not select.select([], [pipe], [], 0)[1], 30, "a full pipe")
                process.terminate()
                self.assertEqual(process.wait(30), -signal.SIGTERM, words[:2])

    def test_each_line_of_stdin_becomes_a_record(self):
        lines = ["", "x" * 100_000, *(f"line {i:090}" for i in range(1000))]
        appended = self.document("append", "--lines", "--after", 0, stdin="\n".join(lines).encode())
        self.assertEqual((appended["count"], appended["position"]), (1002, self.document("tail")["last"]))
        self.assertEqual(self.values(), lines)
        self.assertEqual(self.values("--backward"), lines[::-1])

    def test_a_line_that_is_too_long_is_refused_with_the_progress_so_far(self):
        result = self.run_log("append", "--lines", stdin=b"a\n" + b"x" * (17 << 20), exit_code=1)
        self.assertIn(b"only up to line 1,", result.stderr)
        self.assertEqual(self.values(), ["a"])

    def test_an_interrupted_append_reports_its_progress(self):
        command = [harness.program("areg"), "log", "append", self.name, "--lines", "--seeds", self.cluster.seeds]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as appender:
            appender.stdin.write(b"a\nhalf a line")
            self.run_log("follow", "-n", 1)
            appender.send_signal(signal.SIGINT)
            self.assertIn(appender.wait(30), (1, 6))
            self.assertRegex(appender.stderr.read(), b"only up to line 1,|unknown: records 1 to 1 ")
        self.assertEqual(self.values(), ["a"])

    def test_one_of_several_conditional_appends_wins(self):
        rivals = [self.cluster.areg_begin("log", "append", self.name, i, "--after", 0, "--tags", 7) for i in range(4)]
        codes = [harness.finish(rival, 30).returncode for rival in rivals]
        self.assertEqual(sorted(codes), [0, 5, 5, 5])
        refused = self.document("append", "x", "--after", 0, "--after-tag", 7, exit_code=5)
        self.assertEqual(refused["error"], "AREG_ESTALE")
        self.append("y", "--after", 0, "--after-tag", 8)
        self.assertEqual(self.values(), [str(codes.index(0)), "y"])

    def test_concurrent_appends_appear_once_and_in_order_while_a_host_dies(self):
        def append_ten(writer):
            values = [f"{writer} {i} {'x' * 2000}" for i in range(10)]
            appended = [(self.append(value, "--timeout", 20000), value) for value in values]
            self.assertEqual(appended, sorted(appended))
            return appended

        follower = self.follow("--json", "-n", 40)
        with ThreadPoolExecutor(4) as pool:
            results = pool.map(append_ten, range(4))
            followed = next_line(follower.stdout)
            self.kill("s2")
            appended = sorted(sum(results, []))
        followed += harness.must(harness.finish(follower, 30)).stdout
        for records in (self.document("read")["records"], map(json.loads, followed.splitlines())):
            self.assertEqual([(record["position"], record["value"]) for record in records], appended)

    def test_trimmed_records_are_never_skipped_silently(self):
        self.append("a", "b", "c")
        self.run_log("trim", "--before", 3)
        self.assertEqual(self.values(), ["c"])
        self.assertIn(b"position 2 was trimmed", self.run_log("read", "--from", 2, exit_code=5).stderr)
        followed = self.run_log("follow", "--from", 1, "-n", 1, "-q")
        self.assertEqual(followed.stdout, b"3\t-\tc\n")
        self.assertIn(b"1 to 2 were trimmed", followed.stderr)
        self.run_log("trim", "--all")
        tail = {"v": 1, "log": self.name, "last": 3, "trimmed": 3, "log_id": self.log_id()}
        self.assertEqual(self.document("tail"), tail)

    def test_a_trim_with_an_unknown_outcome_names_the_cause(self):
        """An outage cannot be timed to begin within a trim, so a stub gives the library's answer."""
        stub = self.cluster.dir / "stub.so"
        source = b'int areg_log_trim() { return 14; } const char *areg_detail() { return "s1 tcp://h1: no answer"; }'
        harness.must(harness.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", stub], stdin=source))
        preload = ["env", f"LD_PRELOAD={stub}", "ASAN_OPTIONS=verify_asan_link_order=0"]
        result = harness.run([*preload, harness.program("areg"), "log", "trim", self.name, "--all"], self.cluster.seeds)
        self.assertEqual(result.returncode, 6, result.stderr)
        self.assertRegex(result.stderr, b"outcome unknown: no quorum.*h1: no answer.*--before 1")

    def test_follow_survives_an_outage_and_ends_on_ctrl_c(self):
        self.append("old")
        follower = self.follow("--new", "--lines", "--timeout", 1000)
        self.assertIn(b"after position 1", next_line(follower.stderr))
        self.kill("s1", "s2")
        refused = self.run_log("append", "lost", "--timeout", 300, exit_code=4)
        self.assertRegex(refused.stderr, b"no quorum.*nothing was appended")
        self.assertIn(b"retrying", next_line(follower.stderr))
        self.doCleanups()
        self.append("new")
        self.assertEqual(next_line(follower.stdout), b"new\n")
        follower.send_signal(signal.SIGINT)
        self.assertEqual(harness.must(harness.finish(follower, 30)).stdout, b"")

    def test_follow_ends_when_its_output_is_closed_or_full(self):
        def shell(ending):
            script = f'"$0" log follow "$1" --lines {ending}'
            return harness.run(["sh", "-c", script, harness.program("areg"), self.name], self.cluster.seeds)

        self.append("a")
        closed, full = shell("| head -n 1"), shell("> /dev/full")
        self.assertEqual((closed.stdout, closed.stderr), (b"a\n", b""))
        self.assertEqual((full.returncode, full.stderr.count(b"stdout")), (1, 1))

    def test_typos_are_explained_and_change_nothing(self):
        self.append("a")
        for line, message in (
            ("apend x", "did you mean append"),
            ("append x --tag 7", "--tags"),
            *((f"append x --tags {tags}", "above 0") for tags in ("0", "red", "1,", "-1", 2**64, "1,2,3,4,5,6,7,8,9")),
            ("append x --after-tag 7", "needs --after"),
            ("append x --after last", "--after"),
            ("append x --lines", "no VALUE"),
            ("read --raw --json", "only one"),
            ("follow --new --from 1", "only one"),
            ("trim", "either"),
            ("trim --all --before 1", "either"),
            ("trim --before 11", "ends at position 1"),
        ):
            with self.subTest(line):
                self.assertIn(message, self.run_log(*line.split(), exit_code=2).stderr.decode())
        self.run_log("append", "x", f"@{self.cluster.dir}/missing", exit_code=1)
        self.assertEqual(self.values(), ["a"])

    def check_all_commands_refuse(self, message):
        for words in (["append", "x"], ["read"], ["tail"], ["trim", "--all"], ["follow"]):
            self.assertIn(message, self.run_log(*words, exit_code=2).stderr)

    def test_a_register_with_other_content_stays_as_it_is(self):
        harness.must(self.cluster.areg("put", self.name, "precious", "--base", "0.0"))
        self.check_all_commands_refuse(b"a log")
        self.assertEqual(self.cluster.areg("get", self.name).stdout, b"precious")

    def test_a_plain_pool_is_refused_with_the_command_that_changes_it(self):
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", sync="none"))
        self.check_all_commands_refuse(b"areg-reconfig pool set default --transactional")
        self.assertEqual(self.cluster.areg("ls").stdout, b"")


if __name__ == "__main__":
    harness.main()
