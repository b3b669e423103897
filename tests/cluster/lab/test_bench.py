"""
What areg-lab bench measures: that it is true, and that it is the cluster's; and that scripts/bench.sh compares all that
it says it does.

The two tests of Omission are an illustration, too. A cluster that stands still for a second makes everybody wait who
wants something of it meanwhile. A closed loop wants nothing while it waits: it asks again when it has its answer, so
the second counts once for each client, among thousands of quick answers, and 99.9 % of them are as quick as ever. Users
do not wait for each other; an open loop asks when they would, and counts the time from then on. This is what Gil Tene
calls coordinated omission.
"""

import csv
import json
import os
import pty
import signal
import subprocess
import threading
import time
import unittest

import harness

ROUNDING = 1 + 1 / 60  # of a percentile, by its histogram


def line_count(path):
    with open(path, "rb") as file:
        return sum(block.count(b"\n") for block in iter(lambda: file.read(1 << 20), b""))


def is_lateness_own(result, percentile, count):
    """
    `count` operations were at least as late as the percentile. With one outstanding, the generator's own delays cannot
    overlap, so they fit into the run. The waits for the cluster do overlap, and would not fit.
    """
    return count * result["generator"][percentile] <= ROUNDING * 1e9 * result["seconds"]


class Truth(unittest.TestCase):
    def assert_hosts_count_the_same(self, cluster, group, counter, kind, *load, asked):
        """Compare the reported operations with the hosts' counters, and the reported time with our own clock. Each
        operation goes to `asked` hosts."""

        def count():
            return sum(host["status"][group][counter] for host in cluster.status().values()) / asked

        begin, begin_s = count(), time.monotonic()
        samples = []
        child = cluster.bench_begin("--closed", "--no-fill", "--keys", 100, "--run", "2s", *load)
        while child.poll() is None:
            samples.append((time.monotonic(), count(), time.monotonic()))
        process_s = time.monotonic() - begin_s
        result = json.loads(harness.must(harness.finish(child, 30)).stdout)
        harness.wait_until(lambda: count() == count(), 10, "nothing is under way any more")
        end = count()
        self.assertAlmostEqual(end - begin, result[kind]["ok"], delta=0.1 * result[kind]["ok"])
        # The load lasts at least from the first to the last sample that was certainly taken during it.
        in_flight = 10 * result["clients"]
        during = [(asked_s, answered_s) for asked_s, seen, answered_s in samples if begin < seen < end - in_flight]
        counted_s = during[-1][0] - during[0][1] if during else 0
        reported_s = result[kind]["ok"] / result[kind]["per_second"]
        print(f"{kind}s: reported for {reported_s:.2f} s, counted for {counted_s:.2f} s, run in {process_s:.2f} s")
        self.assertTrue(counted_s <= reported_s <= process_s)

    def test_the_throughput_of_a_closed_loop_is_what_the_hosts_count(self):
        with harness.Cluster(hosts=3, code="repl:3", name="throughput", sync="none") as cluster:
            cluster.bench("--mix", "w", "--keys", 100, "--ops", 500)  # a new host's first commit makes its files
            self.assert_hosts_count_the_same(cluster, "replica", "puts", "write", "--mix", "w", asked=3)
            self.assert_hosts_count_the_same(cluster, "service", "gets", "read", "--mix", "c", asked=2)

    def test_threads_on_several_hubs_have_a_linearizable_history_and_more_connections(self):
        with harness.Cluster(hosts=3, code="repl:3", name="hubs", sync="none") as cluster:
            path = cluster.dir / "load.jsonl"
            child = cluster.bench_begin("--hubs", 4, "--keys", 3, "--value", "64KiB", "--run", "1h", "--history", path)

            def socket_count():
                folder = f"/proc/{child.pid}/fd"
                return sum("socket" in os.path.realpath(f"{folder}/{name}") for name in os.listdir(folder))

            harness.wait_until(lambda: socket_count() >= 4 * 3 and path.exists() and path.stat().st_size > 10000, 30,
                               "four hubs are at work")
            cluster.bench_end(child)
            cluster.check(path)

    def test_the_rows_of_all_seconds_are_the_row_of_the_whole(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="rows") as cluster:
            path = cluster.dir / "load.csv"
            result = cluster.bench("--mix", "f", "--keys", 5, "--run", "1500ms", "--csv", path)
            with open(path, encoding="ascii") as file:
                rows = list(csv.DictReader(file))
            for kind in ("read", "update"):
                seconds = [row for row in rows if row["span"] == "second" and row["op"] == kind]
                (whole,) = [row for row in rows if row["span"] == "all" and row["op"] == kind]
                for name in ("ops", "ok", "lost", "failed", "unknown"):
                    self.assertEqual(sum(int(row[name]) for row in seconds), result[kind][name])
                    self.assertEqual(int(whole[name]), result[kind][name])
                self.assertEqual(int(whole["p999_us"]), result[kind]["p999_ns"] // 1000)


class Omission(unittest.TestCase):
    STALL_S = 1
    OPS = 2000

    def read_during_a_stall(self, cluster, *load):
        """Pause two of three hosts under load. Returns the report, all reads, and how many began in the pause."""
        history = cluster.dir / f"{load[0]}.jsonl"
        child = cluster.bench_begin("--mix", "c", "--keys", 10, "--clients", 1, "--run", "1h", "--history", history,
                                    *load)  # fmt: skip
        harness.wait_for_progress(history, ["read"])
        cluster.pause("s2", "s3")
        paused_ns = time.monotonic_ns()
        time.sleep(self.STALL_S)
        resumed_ns = time.monotonic_ns()
        cluster.resume("s2", "s3")
        harness.wait_until(lambda: line_count(history) > self.OPS, 60, f"{self.OPS} operations")
        result = cluster.bench_end(child)
        reads = result["read"]
        # Operations that were due when the load was stopped may not have begun.
        self.assertLessEqual(reads["failed"] - reads["errors"].get("AREG_EBUSY", 0) + reads["unknown"], 0)
        print(f"{load[0]}: of {reads['ops']} reads, p50 {reads['p50_ns'] / 1e6:.1f} ms, "
              f"p99.9 {reads['p999_ns'] / 1e6:.1f} ms, the slowest {reads['max_ns'] / 1e6:.1f} ms")  # fmt: skip
        self.assertGreater(reads["max_ns"], 0.9e9 * self.STALL_S)
        operations = [each for each in harness.read_history(history) if each["op"] == "read"]
        return result, operations, sum(paused_ns < each["start_ns"] < resumed_ns for each in operations)

    def test_a_closed_loop_hides_a_stall_from_all_but_one_of_its_operations(self):
        with harness.Cluster(hosts=3, code="repl:3", name="closed") as cluster:
            result, reads, stalled_count = self.read_during_a_stall(cluster, "--closed")
            self.assertLessEqual(stalled_count, 1)
            latencies = sorted(each["end_ns"] - each["start_ns"] for each in reads)
            self.assertLessEqual(result["read"]["p999_ns"], ROUNDING * latencies[-2])

    def test_an_open_loop_shows_a_stall_to_all_that_were_due(self):
        with harness.Cluster(hosts=3, code="repl:3", name="open") as cluster:
            # One client with one operation outstanding, too; a quarter of two thousand are due while nobody answers.
            result, _, _ = self.read_during_a_stall(cluster, "--rate", 500)
            reads = result["read"]
            self.assertGreater(reads["p999_ns"], 0.9e9 * self.STALL_S)
            # The cluster caused the wait, not the generator.
            self.assertTrue(is_lateness_own(result, "late_p99_ns", reads["ok"] // 100), result)


class Generator(unittest.TestCase):
    def test_a_generator_that_is_the_limit_says_so(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="limit") as cluster:
            history = cluster.dir / "load.jsonl"
            child = cluster.bench_begin("--rate", 200, "--depth", 64, "--keys", 10, "--run", "2s", "--history", history)
            harness.wait_for_progress(history, ["read"])
            child.send_signal(signal.SIGSTOP)
            time.sleep(0.5)
            child.send_signal(signal.SIGCONT)
            result = harness.must(harness.finish(child, 30))
            document = json.loads(result.stdout)
            self.assertGreater(document["generator"]["late_p99_ns"], 0.2e9)
            self.assertTrue(document["generator"]["is_limit"])
            self.assertIn(b"the load generator may be the limit", result.stderr)

    def test_what_waits_for_the_cluster_is_not_late_through_the_generator(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="slots") as cluster:
            # Far more is due than one outstanding operation can do: nearly all of it waits for its turn.
            result = cluster.bench("--mix", "w", "--rate", 100000, "--clients", 1, "--depth", 1, "--ops", 300)
            self.assertTrue(is_lateness_own(result, "late_p50_ns", result["write"]["ok"] // 2), result)


class Operations(unittest.TestCase):
    def test_an_update_that_another_write_comes_before_is_lost_and_has_not_failed(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="updates") as cluster:
            history = cluster.dir / "load.jsonl"
            result = cluster.bench("--mix", "f", "--keys", 1, "--clients", 4, "--ops", 800, "--history", history)
            updates = result["update"]
            self.assertGreater(updates["lost"], 0)
            self.assertGreater(updates["ok"], 0)
            self.assertEqual(updates["failed"] + updates["unknown"] + result["write"]["ops"], 0)
            self.assertEqual(updates["ok"] + updates["lost"], updates["ops"])
            self.assertTrue(cluster.check(history)["linearizable"])
            writes = [each["status"] for each in harness.read_history(history) if each["op"] == "write"]
            self.assertEqual(writes.count("ok"), updates["ok"] + 1)  # and the one that filled
            self.assertEqual(writes.count("fail"), updates["lost"])

    def test_readers_read_writers_write_and_values_differ_in_size(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="sorts") as cluster:
            history = cluster.dir / "load.jsonl"
            load = ["--clients", 0, "--readers", 2, "--writers", 1, "--value", "1KiB..64KiB", "--dist", "latest"]
            result = cluster.bench(*load, "--keys", 20, "--ops", 600, "--history", history)
            operations = harness.read_history(history)
            self.assertEqual({each["client"] for each in operations if each["op"] == "read"}, {0, 1})
            self.assertGreater(result["write"]["ok"], 0)
            writers = {each["client"] for each in operations if each["op"] == "write"}
            self.assertEqual(writers, {0, 1, 2})  # the first two have helped to fill
            # Each order of magnitude is as likely as the others, so the mean is 15 KiB and not 32.
            counters = result["counters"]
            mean_bytes = counters["bytes_sent"] / 3 / result["write"]["ops"]
            self.assertGreater(mean_bytes, 4 << 10)
            self.assertLess(mean_bytes, 28 << 10)

    def test_the_configuration_in_use_is_told(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="configuration") as cluster:
            self.assertEqual(cluster.bench("--mix", "w", "--ops", 20, "--keys", 5)["configuration"], 0)
            harness.must(cluster.reconfig("apply", "recode", "repl:3"))
            self.assertEqual(cluster.bench("--mix", "c", "--ops", 20, "--keys", 5)["configuration"], 1)

    def test_a_terminal_shows_one_line_that_changes(self):
        with harness.Cluster(hosts=3, code="rs:3,1", name="terminal") as cluster:
            ours, theirs = pty.openpty()
            arguments = ["bench", "--mix", "w", "--run", "2500ms", "--keys", "5", "--seeds", cluster.seeds]
            child = subprocess.Popen([harness.program("areg-lab"), *arguments], stdout=subprocess.DEVNULL,
                                     stderr=theirs, env=harness.environment())  # fmt: skip
            os.close(theirs)
            shown = []

            def read():
                try:
                    while piece := os.read(ours, 4096):
                        shown.append(piece)
                except OSError:
                    pass  # a terminal reports this error when its last writer has closed it

            reader = threading.Thread(target=read)
            reader.start()
            self.assertEqual(child.wait(timeout=30), 0)
            reader.join()
            os.close(ours)
            text = b"".join(shown).decode()
            self.assertEqual(text.count("\r"), 2)
            self.assertNotIn("\n", text)
            self.assertIn("c0  failed 0  unknown 0  |  write ", text)


class Comparison(unittest.TestCase):
    """scripts/bench.sh, with the programs of this build."""

    def compare(self, *flags):
        """Returns the rows of its table by case and figure: areg's figure, and the one beside it."""
        with harness.Workspace("comparison") as workspace:
            command = ["env", f"PEERS_TMP={workspace.dir}", harness.SOURCE_DIR / "scripts/bench.sh", "--quick"]
            command += ["--prefix", harness.BIN_DIR.parent, "--run", "0.1", *flags]
            result = harness.run(command, seconds_max=300)
            rows = [line[2:].split(" | ") for line in result.stdout.decode().splitlines()[2:] if line]
            has_missed = any(row[-1].startswith("missed") for row in rows)
            self.assertEqual(result.returncode, int(has_missed), result.stderr.decode())
        for row in rows:
            self.assertGreater(float(row[2]), 0, row)
        return {(row[0].removesuffix(" (busy machine)"), row[1]): (float(row[2]), row[3]) for row in rows}

    def test_each_size_and_depth_is_measured(self):
        rows = self.compare("--sizes", "256,4KiB", "--depths", "2", "--sync", "none")
        cases = [f"{op} {size}, 2 outstanding, sync none" for size in ("256 B", "4 KiB") for op in ("put", "get")]
        self.assertEqual(list(rows), [(case, figure) for case in cases for figure in ("CPU ms", "per second")])
        self.assertEqual({beside for _, beside in rows.values()}, {""})

    def test_many_clients_are_compared_with_an_earlier_build(self):
        rows = self.compare("--cases", "crowds", "--against", harness.BIN_DIR)
        cases = [f"{op} 256 B, 64 {kind}" for kind in ("outstanding", "threads", "processes") for op in ("put", "get")]
        self.assertEqual([case for case, figure in rows if figure == "CPU ms"], cases)
        for _, beside in rows.values():
            self.assertGreater(float(beside.removeprefix("before: ")), 0)

    def test_small_and_large_operations_of_one_process_both_make_progress(self):
        self.assertEqual(len(self.compare("--cases", "beside")), 2 + 8 * 2)

    def test_sealed_connections_are_compared_with_open_ones_to_both_kinds_of_host(self):
        rows = self.compare("--cases", "sealed", "--sync", "none")
        for side in ("keyed", "openssl"):
            self.assertIn((f"a new process with one get, {side}", "ms"), rows)
            self.assertEqual(sum(case.endswith(side) and figure == "CPU ms" for case, figure in rows), 6)
        self.assertEqual({beside.split(":")[0] for _, beside in rows.values()}, {"open"})

    def test_what_large_puts_send_over_slow_links_is_counted(self):
        rows = self.compare("--cases", "slow")
        case = "2 puts of 4 MiB at once, slow links"
        self.assertGreater(rows[case, "seconds"][0], 0.2)  # fragments of a third, at 12.5 MB/s for each host
        self.assertGreater(rows[case, "bytes sent for each byte"][0], 4 / 3)  # a quorum has its fragments

    def test_many_writes_to_one_key_are_compared_with_one_at_a_time(self):
        rows = self.compare("--cases", "combining", "--sync", "none")
        self.assertEqual([beside.split(":")[0] for _, beside in rows.values()], ["one"] * 8)

    def test_urgent_writes_are_compared_with_one_that_has_no_deadline(self):
        rows = self.compare("--cases", "deadlines")
        self.assertEqual([beside.split(":")[0] for _, beside in rows.values()], ["put without"] * 2)

    def test_the_traffic_of_idle_hosts_and_the_cost_of_idle_watches_are_measured(self):
        self.assertEqual(len(self.compare("--cases", "idle,watch")), 2 + 2)


if __name__ == "__main__":
    harness.main()
