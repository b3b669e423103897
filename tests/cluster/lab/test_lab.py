"""areg-lab as people use it: local clusters, load, histories and the simulator."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import harness
from harness import SOURCE_DIR

CAMPAIGN_SECONDS_MAX = 180  # With a sanitizer, six seeds keep a fast core busy for 12 s.


def lab(*arguments, **options):
    return harness.run([harness.program("areg-lab"), *map(str, arguments)], **options)


def operation(client, op, value_hash, version, start_ns, end_ns, status="ok"):
    return json.dumps({
        "client": client, "op": op, "key": "k1", "value_hash": value_hash, "version": version,
        "start_ns": start_ns, "end_ns": end_ns, "status": status,
    })  # fmt: skip


class LocalClusters(unittest.TestCase):
    def test_data_survives_down_and_up(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="down-up") as cluster:
            harness.must(cluster.areg("put", "k", "kept"))
            harness.must(lab("down", "--dir", cluster.dir))
            listed = json.loads(harness.must(lab("host", "--json", "--dir", cluster.dir)).stdout)
            self.assertEqual([host["state"] for host in listed["hosts"]], ["down"] * 3)
            harness.must(lab("down", "--dir", cluster.dir))
            seeds = harness.must(lab("up", "--dir", cluster.dir)).stdout.decode().strip()
            self.assertEqual(seeds, cluster.seeds)
            self.assertEqual(harness.must(cluster.areg("get", "k")).stdout, b"kept")

    def test_a_new_cluster_survives_the_loss_of_a_host_right_after_up(self):
        for secure in (False, True):
            with self.subTest(secure=secure), harness.Cluster(3, "repl:3", shards=64, secure=secure) as cluster:
                cluster.kill("s3")
                harness.must(cluster.areg("put", "k", "v"))

    def test_spare_hosts_and_keys_cause_no_warning_at_the_start(self):
        with harness.Workspace("no-warning") as workspace:
            result = lab("shell", "-q", "-n", 6, "--code", "rs:5,3", "--spare", "--secure", "--dir", workspace.dir,
                         "--", "true")  # fmt: skip
            self.assertEqual((result.returncode, result.stderr), (0, b""))

    def test_the_same_command_means_the_same_cluster(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="same") as cluster:
            for flags in ([], ["-n", 3], ["--code", "rs:3,1"], ["-n", 3, "--code", "rs:3,1"]):
                seeds = harness.must(lab("up", "--dir", cluster.dir, *flags)).stdout.decode().strip()
                self.assertEqual(seeds, cluster.seeds)
            for flags in (["-n", 4], ["--code", "rs:3,2"], ["--code", "x"], ["--delta", 8], ["-n", 4, "--aregd", "/"]):
                result = lab("up", "--dir", cluster.dir, *flags)
                self.assertEqual(result.returncode, 2, flags)
                self.assertIn(b"there is a cluster of 3 hosts, rs:3,1", result.stderr)

    def test_a_plain_pool_stays_beside_a_transactional_one_through_changes_and_a_restart(self) -> None:
        with harness.Cluster(hosts=3, code="repl:3", name="pools", secure=True, pools=True, shards=2) as cluster:
            harness.must(cluster.areg("put", "meta/owner", "ann", "--if-absent"))
            harness.must(cluster.reconfig("apply", "replace", "s3", *cluster.add_hosts("s4")))
            harness.must(lab("down", "--dir", cluster.dir))
            again = harness.must(lab("up", "--pools", "--json", "--dir", cluster.dir))
            self.assertEqual([json.loads(again.stdout)[field] for field in ("pools", "decided")], [True, False])
            self.assertEqual(cluster.areg("put", "meta/owner", "bob", "--if-absent").returncode, 5)
            self.assertIn(b"use a key under meta/ or", cluster.areg("put", "owner", "bob", "--if-absent").stderr)
            shards = json.loads(cluster.reconfig("status", "--json").stdout)["shards"]
            self.assertEqual([shard["pool"] for shard in shards], ["default", "default", "meta"])
            self.assertIn(b"apply --pool default decided", lab("up", "--decided", "--dir", cluster.dir).stderr)

    def test_the_transactional_pool_is_replicated_beside_a_code_that_cannot_decide(self) -> None:
        flags = ["-q", "--pools", "--code", "grid:2x2", "--sync", "none"]
        harness.must(lab("shell", *flags, "--", "areg", "put", "meta/owner", "ann", "--if-absent", "--ttl", "9s"))

    def test_pools_are_refused_where_they_cannot_be(self) -> None:
        for flags, message in ((["--decided"], b"--decided or --pools"), (["--shards", 1024], b"at most 1023")):
            result = lab("shell", "--pools", *flags, "--", "true")
            self.assertEqual(result.returncode, 2, flags)
            self.assertIn(message, result.stderr)
        with harness.Cluster(hosts=1, code="repl:1", name="one-pool") as cluster:
            result = lab("up", "--pools", "--dir", cluster.dir)
            self.assertEqual(result.returncode, 2)
            self.assertIn(b"created without --pools", result.stderr)

    def test_hosts_are_listed_as_they_are(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="listed") as cluster:
            cluster.kill("s1")
            cluster.pause("s2")
            listed = json.loads(harness.must(lab("host", "--json", "--dir", cluster.dir)).stdout)
            self.assertEqual([host["state"] for host in listed["hosts"]], ["down", "paused", "up"])

    def test_a_shell_has_a_cluster_that_ends_with_it(self):
        command = 'areg put k v >/dev/null && areg get k && echo " $AREG_LAB_DIR" && exit 7'
        result = lab("shell", "-q", "-n", "3", "--", "/bin/sh", "-c", command)
        self.assertEqual(result.returncode, 7, result.stderr)
        value, directory = result.stdout.decode().split()
        self.assertEqual(value, "v")
        self.assertFalse(os.path.exists(directory))

    def test_a_shell_that_is_terminated_ends_its_command_and_its_cluster(self):
        with harness.Workspace("shell") as workspace:
            up = ["shell", "-n", "3", "--dir", workspace.dir / "c", "--", "/bin/sh", "-c", "echo begun; exec sleep 60"]
            shell = harness.start([harness.program("areg-lab"), *map(str, up)])
            self.assertEqual(shell.stdout.readline(), b"begun\n")
            shell.send_signal(signal.SIGTERM)
            self.assertEqual(harness.finish(shell, 20).returncode, 128 + signal.SIGTERM)
            listed = json.loads(harness.must(lab("host", "--json", "--dir", workspace.dir / "c")).stdout)
            self.assertEqual({host["state"] for host in listed["hosts"]}, {"down"})

    def test_mistakes_are_answered_with_a_suggestion(self):
        for arguments, answer in [
            (["dwon"], "did you mean down?"),
            (["up", "--cdoe", "rs:5,3"], "did you mean --code?"),
            (["up", "--code", "rs:3,5"], "rs:N,K"),
            (["up", "-n", "4", "--code", "rs:5,3"], "rs:5,3 needs 5 hosts"),
            (["host", "s1", "kil"], "did you mean kill?"),
            (["bench", "--mix", "z"], "--mix must be"),
            (["bench", "--dist", "normal"], "zipf"),
            (["bench", "--closed", "--rate", "5"], "--closed or --rate"),
            (["bench", "--value", "2KiB..1KiB"], "--value must be"),
            (["bench", "--clients", "0"], "--clients, --readers and --writers must add up to between 1 and"),
            (["bench"], "which cluster?"),
            (["bench", "--value", "7", "--history", "x"], "at least 8 B"),
            (["-n", "3", "up"], "the command comes first"),
            (["--quiet", "up", "x"], "unexpected argument"),
            (["check"], "which history?"),
            (["demo"], "not supported by this version"),
        ]:
            result = lab(*arguments)
            self.assertEqual(result.returncode, 2, arguments)
            self.assertIn(answer, result.stderr.decode())
            self.assertEqual(result.stdout, b"")

    def test_output_that_can_not_be_written_exits_1(self):
        with harness.Cluster(hosts=1, code="rs:1,1", name="full") as cluster:
            for words in (["--help"], ["--version"], ["host"], ["up"], ["bench", "--ops", "1", "--keys", "1"]):
                arguments = [harness.program("areg-lab"), *words]
                if words[0][0] != "-":
                    arguments += ["--dir", str(cluster.dir)]
                with self.subTest(words=words), open("/dev/full", "wb") as full:
                    result = subprocess.run(arguments, stdout=full, stderr=subprocess.PIPE, timeout=30)
                    self.assertEqual(result.returncode, 1)
                    self.assertIn(b"stdout: No space left", result.stderr)

    def test_no_program_succeeds_with_a_full_or_closed_stdout(self):
        package = SOURCE_DIR / "python" / "areg_lab"
        commands = [[harness.program(name), flag] for name in ("areg", "areg-reconfig", "areg-lab", "aregd")
                    for flag in ("--help", "--version")] + [[sys.executable, package, "--help"]]
        for command in commands:
            for redirection in (">/dev/full", ">&-"):
                with self.subTest(command=command, redirection=redirection):
                    result = subprocess.run(["sh", "-c", f'exec "$@" {redirection}', "sh", *command],
                                            stderr=subprocess.PIPE, timeout=30)
                    self.assertEqual(result.returncode, 1)
                    self.assertIn(b": stdout: ", result.stderr)
        result = lab("sim", "--ops", 200, "--history", "/dev/full")
        self.assertEqual(result.returncode, 1)
        self.assertIn(b"/dev/full: ", result.stderr)

    def test_what_happens_to_no_host_is_a_mistake(self):
        with harness.Cluster(hosts=1, code="rs:1,1", name="nobody") as cluster:
            for hosts in ("", ",", "s2", "s1,s2"):
                result = lab("host", hosts, "kill", "--dir", cluster.dir)
                self.assertEqual(result.returncode, 3, hosts)
                self.assertIn(b"there is no host", result.stderr)
            listed = json.loads(harness.must(lab("host", "--json", "--dir", cluster.dir)).stdout)
            self.assertEqual(listed["hosts"][0]["state"], "up")
            ended = json.loads(harness.must(lab("down", "--json", "--dir", cluster.dir)).stdout)
            self.assertEqual(ended, {"v": 1, "ended": 1, "killed": 0})

    def test_every_command_has_help_with_examples(self):
        for command in ["up", "down", "host", "shell", "bench", "summary", "check"]:
            text = harness.must(lab(command, "--help")).stdout.decode()
            self.assertIn("examples:", text)
            self.assertLess(max(map(len, text.splitlines())), 121)


class SecureClusters(unittest.TestCase):
    def test_the_printed_file_is_all_that_programs_need_also_after_hosts_were_added_and_restarted(self):
        with harness.Cluster(hosts=3, code="repl:3", name="secure", secure=True, sync="none") as cluster:
            harness.must(cluster.areg("put", "k", "kept"))
            cluster.kill("s3")
            harness.must(cluster.reconfig("apply", "replace", "s3", *cluster.add_hosts("s4")))
            harness.must(lab("down", "--dir", cluster.dir))
            for flags in ([], ["--secure"]):
                printed = harness.must(lab("up", "--dir", cluster.dir.name, *flags, cwd=cluster.dir.parent)).stdout
                self.assertEqual(printed.decode(), f"{cluster.dir.resolve()}/client.conf\n")
            cluster.kill("s1")
            self.assertEqual(harness.must(cluster.areg("get", "k")).stdout, b"kept")
            self.assertEqual(cluster.own_status("s4")["security"]["state"], "closed")

    def test_the_document_names_seeds_with_keys_and_the_files_which_bench_takes(self):
        with harness.Cluster(hosts=1, code="repl:1", name="document", secure=True) as cluster:
            document = json.loads(harness.must(lab("up", "--json", "--dir", cluster.dir)).stdout)
            (host,) = document["hosts"]
            self.assertEqual(document["seeds"], f"{host['address']}/{host['key']}")
            self.assertTrue(os.path.isfile(document["allow"]) and os.path.isfile(host["secret"]))
            bench = ["bench", "--keys", 1, "--ops", 1, "--seeds", document["seeds"]]
            harness.must(lab(*bench, "--secret", document["secret"]))
            self.assertIn(b"this client has none", lab(*bench).stderr)

    def test_neither_hosts_nor_the_shell_get_the_callers_key(self):
        shell = [harness.program("areg-lab"), "shell", "-n", "1"]
        for flags in ([], ["--secure"]):
            command = ["env", "AREG_SECURITY_SECRET=/nonexistent", *shell, *flags, "--", "areg", "put", "k", "v"]
            harness.must(harness.run(command))

    def test_an_open_cluster_is_not_taken_for_a_secure_one(self):
        with harness.Cluster(hosts=1, code="repl:1", name="open", secure=False) as cluster:
            result = lab("up", "--secure", "--dir", cluster.dir)
            self.assertEqual((result.returncode, result.stdout), (2, b""))
            self.assertIn(b"was created without --secure", result.stderr)

    def test_files_in_the_way_stay_and_a_failed_start_leaves_no_key(self):
        for name, flags in (("admin.secret", []), ("client.conf", []), ("other", ["--aregd", "/bin/false"])):
            with self.subTest(name), harness.Workspace("in-the-way") as workspace:
                (workspace.dir / name).write_text("mine")
                self.assertNotEqual(lab("up", "--secure", "--dir", workspace.dir, *flags).returncode, 0)
                left = {path.name for path in workspace.dir.iterdir() if path.suffix != ".log"}
                self.assertEqual(left, {name, "lock"})
                self.assertEqual((workspace.dir / name).read_text(), "mine")


class Load(unittest.TestCase):
    def test_an_open_loop_keeps_its_rate_and_says_so_by_the_second(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="rate") as cluster:
            csv = cluster.dir / "load.csv"
            result = cluster.bench("--rate", 100, "--run", "3s", "--depth", 64, "--keys", 10, "--csv", csv)
            ops = result["read"]["ops"] + result["write"]["ops"]
            self.assertAlmostEqual(ops, 300, delta=8)
            rows = [line.split(",") for line in csv.read_text().splitlines()]
            self.assertEqual(rows[0][:6], ["span", "begin_s", "seconds", "op", "ops", "ok"])
            self.assertEqual(sum(int(row[4]) for row in rows if row[0] == "second"), ops)

    def test_operations_that_were_due_and_could_not_begin_count(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="missed") as cluster:
            cluster.bench("--mix", "w", "--ops", 10, "--keys", 10)
            cluster.pause()
            load = ["--rate", 1000, "--run", "1s", "--clients", 1, "--depth", 2, "--keys", 10, "--timeout", 300]
            result = lab("bench", "--json", "--no-fill", "--seeds", cluster.seeds, *load)
            self.assertEqual(result.returncode, 4, result.stderr)
            document = json.loads(result.stdout)
            kinds = [document["read"], document["write"]]
            self.assertEqual(sum(kind["ops"] for kind in kinds), 1000)
            self.assertGreater(sum(kind["errors"]["AREG_EBUSY"] for kind in kinds), 900)
            self.assertGreater(min(kind["p50_ns"] for kind in kinds), 100_000_000)
            self.assertEqual(document["read"]["per_second"], 0)

    def test_a_second_signal_ends_a_load_at_once(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="signals") as cluster:
            cluster.bench("--mix", "w", "--ops", 10, "--keys", 10)
            history = os.path.join(cluster.dir, "history.jsonl")
            child = cluster.bench_begin("--no-fill", "--timeout", 60000, "--history", history)
            harness.wait_until(lambda: os.path.exists(history) and os.path.getsize(history) > 0, 30,
                               "operations have ended")
            cluster.pause()
            child.send_signal(signal.SIGINT)
            began = time.monotonic()
            while child.poll() is None and time.monotonic() - began < 10:
                time.sleep(0.3)
                child.send_signal(signal.SIGINT)
            self.assertEqual(harness.finish(child, 1).returncode, -signal.SIGINT)

    def test_a_load_that_is_to_ignore_a_signal_does(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="ignored") as cluster:
            cluster.pause()  # so that the load cannot end before the signal
            words = ["bench", "--json", "--no-fill", "--ops", "400", "--run", "1h", "--keys", "10", "--timeout", "60s",
                     "--seeds", cluster.seeds]
            child = harness.start(["/bin/sh", "-c", 'trap "" HUP; exec "$0" "$@"', harness.program("areg-lab"), *words])
            harness.wait_until(lambda: len(os.listdir(f"/proc/{child.pid}/task")) > 4, 10, "clients have begun")
            child.send_signal(signal.SIGHUP)
            cluster.resume()
            document = json.loads(harness.must(harness.finish(child, 60)).stdout)
            self.assertEqual(document["read"]["ops"] + document["write"]["ops"], 400)

    def test_a_load_leaves_the_registers_of_users_alone(self):
        with harness.Cluster(hosts=1, code="rs:1,1", name="users", sync="none") as cluster:
            for prefix, mix in (("", "a"), ("app/", "w")):
                harness.must(cluster.areg("put", f"{prefix}k0", "mine"))
                for _ in range(2):  # loads share their keys
                    cluster.bench("--prefix", prefix, "--mix", mix, "--keys", 1, "--ops", 5)
                self.assertEqual(harness.must(cluster.areg("get", f"{prefix}k0")).stdout, b"mine")
            keys = harness.must(cluster.areg("ls")).stdout.split()
            self.assertEqual(keys, [b"app/k0", b"app/k0.areg-bench", b"k0", b"k0.areg-bench"])

    def test_the_local_cluster_is_found_by_flag_then_environment_then_place(self):
        with harness.Cluster(hosts=1, code="rs:1,1", name="found") as cluster:
            arguments = [harness.program("areg-lab"), "bench", "--json", "--ops", "1", "--keys", "1"]
            nowhere = "tcp://127.0.0.1:1"

            def bench(*flags, directory=None, **environment):
                return subprocess.run([*arguments, *flags], cwd=directory, capture_output=True, timeout=30,
                                      env={**harness.environment(), **environment})  # fmt: skip

            def cpu(result):
                return json.loads(harness.must(result).stdout)["hosts_cpu_us_per_op"]

            self.assertIsNotNone(cpu(bench("--dir", str(cluster.dir), AREG_SEEDS=nowhere)))
            self.assertIsNotNone(cpu(bench(AREG_LAB_DIR=str(cluster.dir))))
            self.assertIsNotNone(cpu(bench(AREG_LAB_DIR=str(cluster.dir), AREG_SEEDS=cluster.seeds)))
            os.symlink(cluster.dir, cluster.dir / "areg-cluster")
            self.assertIsNotNone(cpu(bench(directory=cluster.dir)))
            # CPU time is reported only if the local cluster is the one under load.
            with harness.Cluster(hosts=1, code="rs:1,1", name="other") as other:
                self.assertIsNone(cpu(bench("--seeds", other.seeds, AREG_LAB_DIR=str(cluster.dir))))
                self.assertIsNone(cpu(bench(AREG_SEEDS=other.seeds, AREG_LAB_DIR=str(cluster.dir))))
            result = bench("--dir", "/nonexistent", AREG_SEEDS=cluster.seeds)
            self.assertEqual(result.returncode, 3)
            self.assertIn(b"there is no cluster in /nonexistent", result.stderr)

    def test_the_summary_of_a_history_is_what_the_load_measured(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="summary") as cluster:
            history = cluster.dir / "load.jsonl"
            result = cluster.bench("--mix", "a", "--ops", 400, "--keys", 10, "--history", history)
            summary = json.loads(harness.must(lab("summary", "--json", history)).stdout)
            operations = harness.read_history(history)
            for kind in ("read", "write"):
                filled = 10 if kind == "write" else 0
                self.assertEqual(summary[kind]["ok"], result[kind]["ok"] + filled)
                latencies = sorted(each["end_ns"] - each["start_ns"] for each in operations if each["op"] == kind)
                self.assertEqual(summary[kind]["max_ns"], latencies[-1])
                median = latencies[(len(latencies) - 1) // 2]
                self.assertAlmostEqual(summary[kind]["p50_ns"], median, delta=median / 60)
            # All written values differ, and --last excludes older operations.
            hashes = [each["value_hash"] for each in operations if each["op"] == "write"]
            self.assertEqual(len(hashes), len(set(hashes)))
            ends = [each["end_ns"] for each in operations]
            self.assertEqual(ends, sorted(ends))
            nothing = json.loads(harness.must(lab("summary", "--json", "--last", "1ns", history)).stdout)
            self.assertEqual(nothing["read"]["ops"], 0)

    def test_the_last_seconds_have_their_unknown_outcomes(self):
        with harness.Workspace("unknown") as workspace:
            history = workspace.dir / "load.jsonl"
            now_ns = time.monotonic_ns()
            old_ns = now_ns - 60_000_000_000
            # Lines are in order of completion, so the second unknown write is recent.
            history.write_text("\n".join([
                operation(1, "write", "00000000000000a1", None, old_ns - 2, None, "info"),
                operation(1, "read", None, "0.0", old_ns - 2, old_ns),
                operation(1, "read", None, "0.0", now_ns - 2, now_ns - 1),
                operation(1, "write", "00000000000000a2", None, old_ns - 2, None, "info"),
            ]) + "\n")  # fmt: skip
            summary = json.loads(harness.must(lab("summary", "--json", "--last", "50s", history)).stdout)
            self.assertEqual(summary["write"]["unknown"], 1)
            self.assertEqual(summary["read"]["ops"], 1)

    def test_what_is_no_history_has_no_summary(self):
        with harness.Workspace("none") as workspace:
            result = lab("summary", workspace.dir)
            self.assertEqual(result.returncode, 1)
            self.assertIn(b"directory", result.stderr)
            long_line = workspace.dir / "long.jsonl"
            long_line.write_text(" " * 20000 + "\n")
            self.assertEqual(lab("summary", long_line).returncode, 1)

    def test_a_cluster_that_is_not_there_ends_the_load_with_exit_4(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="gone") as cluster:
            cluster.kill()
            result = lab("bench", "--seeds", cluster.seeds, "--timeout", 300, "--keys", 1)
            self.assertEqual(result.returncode, 4, result.stderr)


class Check(unittest.TestCase):
    def test_a_violation_is_shown_as_the_operations_that_contradict(self):
        with harness.Workspace("check") as workspace:
            first = workspace.dir / "first.jsonl"
            second = workspace.dir / "second.jsonl"
            first.write_text("\n".join([
                operation(1, "write", "00000000000000a1", "1.1", 10, 20),
                operation(1, "write", "00000000000000a2", "2.1", 30, 40),
            ]) + "\n")  # fmt: skip
            second.write_text(operation(2, "read", "00000000000000a1", "1.1", 50, 60) + "\n")
            self.assertEqual(lab("check", first).returncode, 0)
            result = lab("check", first, second)
            self.assertEqual(result.returncode, 1)
            text = result.stdout.decode()
            self.assertIn("not linearizable", text)
            self.assertIn(f"{first}:2", text)
            self.assertIn(f"{second}:1", text)
            verdict = json.loads(lab("check", "--json", first, second).stdout)
            self.assertFalse(verdict["linearizable"])
            self.assertEqual([place["line"] for place in verdict["by_versions"]["at"]], [2, 1])
            self.assertEqual(sorted(place["line"] for place in verdict["by_values"]["at"]), [1, 1, 2])

    def test_each_checker_says_what_it_could_not_check(self):
        with harness.Workspace("check") as workspace:
            history = workspace.dir / "load.jsonl"
            lines = [operation(1, "write", "00000000000000a1", None, 10, 20)]
            lines.append(operation(1, "read", "00000000000000a1", None, 30, 40))
            history.write_text("\n".join(lines) + "\n")
            self.assertEqual(lab("check", history).returncode, 0)
            verdict = json.loads(lab("check", "--json", history).stdout)
            self.assertIs(verdict["linearizable"], True)
            self.assertIs(verdict["by_versions"]["linearizable"], None)
            self.assertIs(verdict["by_values"]["linearizable"], True)
            result = lab("check", "--versions", history)
            self.assertEqual(result.returncode, 10)
            self.assertIn("completed without a version", result.stdout.decode())
            self.assertIn(f"the first because of {history}:1\n", result.stdout.decode())
            lines.append(operation(2, "write", "00000000000000a2", None, 50, 60))
            lines.append(operation(2, "write", "00000000000000a1", None, 70, 80))
            lines.append(operation(2, "read", "00000000000000a1", None, 90, 95))
            history.write_text("\n".join(lines) + "\n")
            result = lab("check", history)
            self.assertEqual(result.returncode, 10)
            reason = f"the first because of {history}:1 and {history}:4, which both write 00000000000000a1\n"
            self.assertIn(reason, result.stdout.decode())
            self.assertIs(json.loads(lab("check", "--json", history).stdout)["linearizable"], None)

    def test_a_read_of_a_failed_version_is_a_violation_and_unknown_reads_are_ignored(self):
        with harness.Workspace("check") as workspace:
            history = workspace.dir / "load.jsonl"
            lines = [
                operation(1, "write", "b", "2.2", 3, 4, "fail"),
                operation(2, "write", "b", None, 3, None, "info"),
                operation(3, "read", "c", "9.9", 3, None, "info"),
            ]
            for version, exit_code in (("2.2", 1), ("3.3", 0)):
                history.write_text("\n".join([*lines, operation(4, "read", "b", version, 5, 6)]) + "\n")
                result = lab("check", "--json", history)
                self.assertEqual(result.returncode, exit_code, result.stderr)
                self.assertIs(json.loads(result.stdout)["linearizable"], exit_code == 0)

    def test_failures_matter_only_when_none_is_expected(self):
        with harness.Workspace("check") as workspace:
            history = workspace.dir / "load.jsonl"
            history.write_text(
                operation(1, "write", "00000000000000a1", "1.1", 10, 20) + "\n"
                + operation(1, "read", None, None, 30, 40, "fail") + "\n"
            )  # fmt: skip
            self.assertEqual(lab("check", history).returncode, 0)
            self.assertEqual(lab("check", "--expect-no-failures", history).returncode, 1)

    def test_a_history_from_any_editor_is_read_and_keeps_its_line_numbers(self):
        with harness.Workspace("check") as workspace:
            history = workspace.dir / "load.jsonl"
            write = operation(1.0, "write", "00000000000000a1", "1.1", 10.0, 2e1)
            stale = operation(2, "read", None, "0.0", 30, 40)
            history.write_bytes(f"\ufeff\r\n{write}\r\n \t\r\n\r\n{stale}".encode())
            result = lab("check", "--json", history)
            self.assertEqual(result.returncode, 1, result.stderr)
            self.assertEqual({at["line"] for at in json.loads(result.stdout)["by_versions"]["at"]}, {2, 5})
            summary = json.loads(harness.must(lab("summary", "--json", history)).stdout)
            self.assertEqual((summary["read"]["ops"], summary["write"]["ops"]), (1, 1))
            for content, answer in ((f"\n{write}\n\n\0{stale}\n".encode(), ":4: the line is not"),
                                    (f"{write}\r{stale}\r".encode(), ":1: the lines end with CR"),
                                    (write.encode("utf-16"), ":1: the file is in UTF-16")):
                history.write_bytes(content)
                for command in ("check", "summary"):
                    self.assertIn(answer, lab(command, history).stderr.decode())

    def test_a_table_from_a_spreadsheet_is_read(self):
        with harness.Workspace("tables") as workspace:
            for name, text in (("a", "point,repeat,op,p50_us\n0,0,read,5\n"),
                               ("b", "\ufeffpoint,repeat,op,p50_us\r\n\r\n0,0,read,5\r\n,,,\r\n")):
                (workspace.dir / name).mkdir()
                (workspace.dir / name / "points.csv").write_bytes(text.encode())
            harness.must(lab("compare", workspace.dir / "a", workspace.dir / "b", "--metric", "p50_us"))

    def test_a_malformed_history_is_no_verdict(self):
        with harness.Workspace("check") as workspace:
            history = workspace.dir / "load.jsonl"
            history.write_text(operation(1, "write", "00000000000000a1", "1.1", 10, 20)[:-5])
            result = lab("check", history)
            self.assertEqual(result.returncode, 11)
            self.assertEqual(result.stdout, b"")
            self.assertIn(f"{history}:1: the line is cut off", result.stderr.decode())
            result = lab("check", "--json", history)
            self.assertEqual(result.returncode, 11)
            document = json.loads(result.stdout)
            self.assertEqual((document["linearizable"], document["file"], document["line"]), (None, str(history), 1))
            line = operation(1, "write", "00000000000000a1", "1.1", 10, 20)
            history.write_text(line.replace('"status"', '"state"') + "\n")
            self.assertIn(f'{history}:1: missing field "status"', lab("check", history).stderr.decode())
            history.write_text("")
            self.assertEqual(lab("check", history).returncode, 10)


class Simulator(unittest.TestCase):
    def test_the_same_seed_is_the_same_run_and_another_is_not(self):
        with tempfile.TemporaryDirectory() as directory:
            log = os.path.join(directory, "log")
            flags = ["sim", "--ops", 200, "--nemesis", "all"]
            with open(log, "wb") as file:
                file.write(harness.must(lab(*flags, "--seed", 11, "--log")).stdout)
            same = harness.must(lab(*flags, "--seed", 11, "--diff", log))
            self.assertIn(b"no difference", same.stdout)
            other = lab(*flags, "--seed", 12, "--diff", log)
            self.assertEqual(other.returncode, 1)
            self.assertIn(b"differs", other.stdout)

    def test_a_run_tells_what_was_drawn_and_what_became_of_it(self):
        result = json.loads(harness.must(lab("sim", "--seed", 5, "--ops", 300, "--code", "rs:5,3", "--json")).stdout)
        self.assertEqual((result["seed"], result["code"], result["hosts"], result["broken"]), (5, "rs:5,3", 5, None))
        self.assertGreater(result["events"], 1000)
        text = harness.must(lab("sim", "--seed", 5, "--ops", 300, "--code", "rs:5,3")).stdout.decode()
        self.assertIn(result["trace"], text)
        self.assertIn("every invariant held", text)

    def test_the_history_of_a_run_is_checked_like_any_other(self):
        with tempfile.TemporaryDirectory() as directory:
            history = os.path.join(directory, "history.jsonl")
            harness.must(lab("sim", "--seed", 3, "--ops", 500, "--history", history))
            harness.must(lab("check", history))
            for seed in range(1, 30):
                broken = lab("sim", "--seed", seed, "--plant", "low-tag", "--history", history)
                if broken.returncode == 1:
                    self.assertIn(f"again     areg-lab sim --seed {seed} --plant low-tag".encode(), broken.stdout)
                if lab("check", history).returncode == 1:
                    return
            self.fail("no seed produced a history that shows the planted bug")

    def test_a_campaign_finds_a_planted_bug_and_goes_on_where_it_was(self):
        with tempfile.TemporaryDirectory() as directory:
            state = os.path.join(directory, "next")
            harness.must(lab("sim", "--seeds", 6, "--state", state, "--jobs", 2, seconds_max=CAMPAIGN_SECONDS_MAX))
            with open(state, encoding="ascii") as file:
                self.assertEqual(file.read(), "7\n")
            found = lab("sim", "--seeds", 6, "--state", state, "--plant", "no-floor", "--json",
                        seconds_max=CAMPAIGN_SECONDS_MAX)
            self.assertEqual(found.returncode, 1)
            result = json.loads(found.stdout)
            self.assertGreater(result["broken_count"], 0)
            self.assertTrue(all(7 <= broken["seed"] < 13 for broken in result["broken"]))

    def test_a_scenario_is_played_step_by_step(self):
        scenario = os.path.join(os.path.dirname(__file__), "../../sim/scenarios/S10-late-write-back.scenario")
        played = harness.must(lab("sim", "--scenario", scenario)).stdout.decode()
        self.assertIn('A: w1 = put k "a"', played)
        self.assertIn("passed: ", played)
        planted = lab("sim", "--scenario", scenario, "--plant", "fifo-trim", "--json")
        self.assertEqual(planted.returncode, 1)
        self.assertFalse(json.loads(planted.stdout)["passed"])
        unreadable = lab("sim", "--scenario", __file__)
        self.assertEqual((unreadable.returncode, unreadable.stdout), (1, b""))
        self.assertIn(b"test_lab.py:1: ", unreadable.stderr)

    def test_mistakes_are_answered_with_a_suggestion(self):
        for flags, words in (
            (["--nemesis", "crsh"], b"did you mean crash?"),
            (["--plant", "no-flor"], b"did you mean no-floor?"),
            (["--code", "rs:3,5"], b"--code must be"),
            (["--hosts", 4, "--code", "rs:5,3"], b"needs 5 hosts"),
            (["--instants", "--objects"], b"without --objects"),
            (["--instants", "--code", "ldr:3,3"], b"needs a repl, rs or ec code"),
            (["--seeds", 3, "--log"], b"are for a single run"),
            (["--state", "/dev/null/x", "--seeds", 1], b"/dev/null/x"),
        ):
            failed = lab("sim", *flags)
            self.assertNotEqual(failed.returncode, 0, flags)
            self.assertIn(words, failed.stderr)


if __name__ == "__main__":
    harness.main()
