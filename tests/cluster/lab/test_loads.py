"""Caches, deadlines and other features in the loads of areg-lab, and the targets of experiments."""

import csv
import json
import os
import unittest
import unittest.mock

import harness

SIMULATED = """backend = "sim";
workload : { readers = 1; writers = 1; keys = 2; value = "1KiB"; run = "20ms"; };
sweep = ( { set = "cluster.code"; quick = [ "repl:3", "rs:5,3", "rs:4,2" ]; } );
"""
LOCAL = 'cluster : { code = "repl:3"; sync = false; pool = "%s"; };\nchecks = [ "no-failures" ];\n'


def rows(path):
    with open(path, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


class Bench(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(hosts=3, code="repl:3", name="loads", sync="none"))

    def lab(self, *arguments):
        return harness.run([harness.program("areg-lab"), "bench", "--seeds", self.cluster.seeds, *map(str, arguments)])

    def test_a_checked_cache_saves_bytes_and_a_session_saves_requests(self):
        # With more hosts, a slow one makes a read fetch the value once more: for a hedge, or to write it back.
        cluster = self.enterContext(harness.Cluster(hosts=1, code="repl:1", name="loads-cache", sync="none"))
        load = ("--mix", "c", "--keys", 1, "--clients", 1, "--value", "64KiB", "--ops", 100)
        self.assertNotIn("hit_share", cluster.bench(*load)["read"])
        checked = cluster.bench(*load, "--cache", "1MiB")
        self.assertEqual((checked["read"]["hit_share"], checked["read"]["silent_share"]), (1, 0))
        self.assertLess(checked["counters"]["bytes_received"], 1024)  # a slow seed may still send its configuration
        session = cluster.bench(*load, "--cache", "1MiB", "--max-age", "1h")
        self.assertGreaterEqual(session["read"]["silent_share"], 0.98)
        self.assertLessEqual(session["counters"]["reads"], 2)
        self.assertEqual(cluster.bench(*load, "--cache", "1KiB")["read"]["hit_share"], 0)

    def test_text_and_csv_show_shares_and_rough_percentiles(self):
        path = self.cluster.dir / "load.csv"
        text = harness.must(self.lab("--mix", "c", "--keys", 1, "--clients", 1, "--value", "8KiB", "--ops", 100,
                                     "--cache", "1MiB", "--due", "60s", "--csv", path)).stdout.decode()
        self.assertRegex(text, r"read +\d+ +[\d.]+ .?s +~[\d.]+ .?s +~[\d.]+ .?s +[\d.]+ .?s +100 ")
        self.assertIn("read: 100.0 % hits of the cache, 0.0 % without a request", text)
        self.assertIn("read: 100.0 % met the deadline", text)
        whole = rows(path)[-1]
        self.assertEqual([whole[name] for name in ("on_time_share", "hit_share", "silent_share", "rough_percentiles")],
                         ["1", "1", "0", "p99_us p999_us"])

    def test_a_deadline_counts_from_when_an_operation_was_due(self):
        """One client cannot do a million writes a second, so nearly all are late or never begin."""
        write = self.cluster.bench("--mix", "w", "--clients", 1, "--rate", 1000000, "--run", "200ms", "--due",
                                   "20ms")["write"]
        self.assertLess(write["on_time_share"] * write["ops"], 25000)
        self.assertLess(round(write["on_time_share"] * write["ops"]), write["ok"])

    def test_a_load_of_logs_counts_each_record_and_reads_the_newest_with_a_tag(self):
        cluster = self.enterContext(harness.Cluster(1, "repl:1", "loads-logs", sync="none", transactional=True))
        history = cluster.dir / "logs.jsonl"
        result = cluster.bench("--logs", 2, "--tags", 3, "--value", "100..8KiB", "--clients", 2, "--depth", 2, "--ops",
                               200, "--history", history)
        self.assertEqual((result["read"]["ok"] + result["write"]["ok"], result["read"]["not_found"]), (200, 0))
        records = set()
        for name in "log0.areg-bench", "log1.areg-bench":
            lines = harness.must(cluster.areg("log", "read", name, "--json")).stdout
            records |= {(f"{name}#{tag}", record["position"])
                        for record in json.loads(lines)["records"] for tag in record["tags"]}
        self.assertEqual(len(records), 2 * 3 + result["write"]["ok"])
        self.assertEqual({(op["key"], op["version"][0]) for op in harness.read_history(history)}, records)
        self.assertTrue(cluster.check(history, flags=["--expect-no-failures"])["linearizable"])
        empty = cluster.bench("--logs", 1, "--prefix", "new/", "--mix", "c", "--no-fill", "--ops", 3)
        self.assertEqual(empty["read"]["not_found"], 3)

    def test_what_logs_cannot_do_is_refused(self):
        for flags, said in ((("--tags", 2), b"needs --logs"), (("--logs", 1, "--keys", 1), b"not both"),
                            (("--logs", 1, "--mix", "t"), b"logs have no"),
                            (("--logs", 1, "--mix", "w"), b"not transactional")):
            result = self.lab(*flags)
            self.assertEqual(result.returncode, 2, result)
            self.assertIn(said, result.stderr)

    def test_what_sessions_cannot_do_is_refused(self):
        session = ("--cache", "1MiB", "--max-age", "1s")
        for flags, said in ((session[2:], b"needs a cache"), (("--cache", "much"), b"must be a size"),
                            ((*session, "--history", self.cluster.dir / "h"), b"not linearizable"),
                            ((*session, "--depth", 2), b"--depth 1"), ((*session, "--mix", "f"), b"--depth 1")):
            result = self.lab(*flags)
            self.assertEqual(result.returncode, 2)
            self.assertIn(said, result.stderr)


class Experiments(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("loads")).dir
        # Without a Python in PATH, no time goes into drawing.
        self.enterContext(unittest.mock.patch.dict(os.environ, {"PATH": str(self.dir)}))

    def run_file(self, text, *flags, name="run"):
        (self.dir / "mine.cfg").write_text(f'title = "t";\n{text}\n')
        return harness.run([harness.program("areg-lab"), "exp", "run", str(self.dir / "mine.cfg"), "-q", "-o",
                            str(self.dir / name), *flags])

    def points(self, text):
        harness.must(self.run_file(text))
        return rows(self.dir / "run/points.csv")

    def test_the_timeline_has_the_windows_that_the_file_asks_for(self):
        for backend in "sim", "local":
            text = f'backend = "{backend}"; window = "400ms"; workload : {{ readers = 1; rate = 100; run = "1s"; }};'
            harness.must(self.run_file(text, name=backend))
            self.assertEqual([row["time_s"] for row in rows(self.dir / backend / "timeline.csv")][:3],
                             ["0", "0.4", "0.8"])
        for row in rows(self.dir / "sim/timeline.csv")[:3]:  # The last one is half as long.
            self.assertAlmostEqual(float(row["ops_per_s"]), 100, delta=10)

    def test_targets_are_met_or_missed_and_are_judged_once(self):
        text = SIMULATED + """targets = (
            { where = "op=write code=rs:5,3"; wants = "sent_values_per_op<1"; times = "op=write k<3"; },
            { where = "op=write code!=rs:5,3"; wants = "sent_values_per_op<=2.5"; },
            { where = "op=write code=rs:9,5"; wants = "failed=0"; } );"""
        for _ in range(2):
            result = self.run_file(text)
            self.assertEqual(result.returncode, 1)
            self.assertIn(b"target missed: point 0, repeat 0: sent_values_per_op<=2.5", result.stderr)
            checks = rows(self.dir / "run/checks.csv")
            self.assertEqual([(row["point"], row["passed"]) for row in checks],
                             [("1", "1"), ("0", "0"), ("2", "1"), ("0", "0")])
        self.assertAlmostEqual(float(checks[0]["measured"]), 5 / 3, delta=0.05)
        self.assertAlmostEqual(float(checks[0]["bound"]), 2, delta=0.05)  # of rs:4,2, not the 3 of repl:3
        self.assertIn("no such measurement", checks[3]["detail"])
        result = self.run_file(text, "--set", "cluster.code=rs:4,2", name="one")
        harness.must(result)
        self.assertIn(b"target skipped: with --set, no row has op=write code=rs:9,5", result.stderr)
        result = self.run_file(text, "--set", "workload.keys=2", name="all")
        self.assertIn(b"no such measurement", result.stderr)

    def test_all_groups_show_the_swept_setting_of_one(self):
        points = self.points('''backend = "sim"; workload : { run = "10ms"; value = "64B"; };
            groups : { a : { writers = 1; }; b : { readers = 1; }; };
            sweep = ( { set = "groups.a.writers"; quick = [ 1, 2 ]; }, { set = "groups.a.keys"; quick = [ 3 ]; } );''')
        self.assertEqual([(row["op"], row["swept"]) for row in points],
                         [("a.write", "1/3"), ("b.read", "1/3"), ("a.write", "2/3"), ("b.read", "2/3")])

    def test_mistakes_are_told_before_the_run(self):
        for text, said in (
            ('targets = ( { wants = "p98_us<1"; } );', 'no column "p98_us"'),
            ('targets = ( { wants = "p99_us < 1"; } );', "without spaces"),
            ('targets = ( { wants = "p99_us<1ms"; } );', "without spaces"),
            ('targets = ( { where = "op=read"; } );', '"wants" must compare'),
            ('targets = ( 1 );', "mine.cfg:3"),
            ('targets = "ok>0";', "must be a list"),
            ('groups : { a : { cache = "session"; }; };', 'needs workload.functions = "chains"'),
            ('groups : { a : { functions = "chains"; value = "1KiB"; }; };', "16 B for each key"),
            ('groups : { a : { transfers = true; }; };', '"transactional"'),
            ('groups : { a : { logs = 1; }; };', '"transactional"'),
            ('groups : { a : { tags = 2; }; };', "needs workload.logs"),
            ('groups : { a : { shift_for = "1s"; shift_rate = 5; }; };', "needs workload.rate"),
        ):
            result = self.run_file("workload : { mixed = 1; };\n" + text)
            self.assertEqual(result.returncode, 2, text)
            self.assertIn(said, result.stderr.decode())

    def test_only_a_cache_by_age_has_causal_anomalies(self):
        groups = "".join(f'{name} : {{ cache = "{name}"; }};' for name in ("none", "age", "checked", "session"))
        points = self.points(LOCAL % "plain" + f"groups : {{ {groups} }};" + """workload : {
            functions = "chains"; mixed = 1; reads = 80; keys = 4; value = "8KiB"; max_age = "1h"; ops = 100; };""")
        self.assertEqual([[float(row[name]) > 0 for name in ("causal_anomalies", "hit_share", "silent_share")]
                          for row in points],
                         [[False, False, False], [True, True, True], [False, True, False], [False, True, True]])

    def test_reads_by_tag_stay_right_through_a_change(self):
        (read, write) = self.points("""cluster : { code = "repl:3"; sync = false; pool = "transactional"; };
            workload : { logs = 2; tags = 4; readers = 1; writers = 2; value = "1KiB"; run = "1s"; };
            events = ( { at = "0s"; do = "reconfigure"; words = "replace s3 s4"; } );
            checks = [ "linearizable", "no-failures" ];""")
        self.assertEqual([read[name] for name in ("op", "logs", "tags", "configuration_max", "stored_values_max")],
                         ["read", "2", "4", "1", ""])
        self.assertGreater(float(write["sent_values_per_op"]), 3)  # the whole head, not only the record

    def test_updates_transfers_and_a_shift_have_their_own_rows(self):
        """Each group ends after a count of operations: on a busy machine, a short time may pass without any."""
        points = self.points(LOCAL % "transactional" + """workload : { keys = 2; value = "64B"; run = "20s"; };
            groups : { u : { writers = 4; keys = 1; updates = true; ops = 400; };
                       t : { mixed = 1; transfers = true; ops = 40; };
                       s : { mixed = 1; depth = 256; reads = 100; rate = 100; shift_at = "100ms"; shift_for = "100ms";
                             shift_rate = 500; shift_reads = 0; ops = 80; }; };""")
        row = {row["op"]: row for row in points}
        self.assertEqual(list(row), ["u.update", "t.txn", "t.multi", "s.read", "s.write"])
        self.assertGreater(int(row["u.update"]["lost"]), 0)
        self.assertEqual(int(row["u.update"]["lost"]) + int(row["u.update"]["ok"]), int(row["u.update"]["ops"]))
        self.assertGreater(int(row["t.txn"]["ok"]), 0)
        self.assertEqual((row["s.read"]["ops"], row["s.write"]["ops"]), ("30", "50"))
        self.assertEqual(row["s.write"]["rough_percentiles"], "p90_us p99_us p999_us")


if __name__ == "__main__":
    harness.main()
