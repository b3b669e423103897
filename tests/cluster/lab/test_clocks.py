"""Histories of several machines. A time namespace gives a load the clock of another machine."""

import json
import unittest

import harness


def elsewhere(offset_s):
    """The words that run a command with a clock that is so far ahead."""
    return ["unshare", "--time", "--monotonic", str(offset_s), "--kill-child"]


def lab(*arguments):
    return harness.run([harness.program("areg-lab"), *map(str, arguments)])


def read(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def write(path, operations):
    path.write_text("".join(json.dumps(operation) + "\n" for operation in operations))
    return path


def begin_load(cluster, name, prefix, *flags):
    history = cluster.dir / f"{name}.jsonl"
    words = ["bench", "--seeds", cluster.seeds, "--keys", 2, "--clients", 1, "--value", 64, "--history", history]
    return harness.start([*prefix, harness.program("areg-lab"), *map(str, words), *map(str, flags)]), history


def record(cluster, prefixes, *flags):
    """Run one load for each prefix, all at once; returns their histories."""
    loads = [begin_load(cluster, f"load{i}", prefix, *flags) for i, prefix in enumerate(prefixes)]
    for child, _ in loads:
        harness.must(harness.finish(child, 60))
    return [history for _, history in loads]


class OneMachine(unittest.TestCase):
    def test_loads_and_hosts_of_one_machine_name_the_same_clock(self):
        with harness.Cluster(hosts=3, code="repl:3", name="one_clock") as cluster:
            histories = record(cluster, [[], []], "--ops", 20)
            clocks = {operation["clock_id"] for path in histories for operation in read(path)}
            self.assertEqual(len(clocks), 1)
            self.assertEqual(clocks, {host["status"]["clock_id"] for host in cluster.status().values()})
            self.assertNotIn("clocks", cluster.check(*histories))

    def test_a_missing_history_and_a_repeated_one_get_advice(self):
        with harness.Workspace("advice") as work:
            line = {"client": 0, "op": "read", "key": "k", "value_hash": "1", "version": "1.1", "status": "ok"}
            history = write(work.dir / "one.jsonl", [line | {"start_ns": 1, "end_ns": 2}])
            alone, twice = lab("check", history), lab("check", history, work.dir / ".." / work.dir.name / history.name)
            self.assertEqual((alone.returncode, twice.returncode), (1, 11))
            self.assertIn(b"give their histories too, or use --partial", alone.stdout)
            self.assertIn(b"named twice", twice.stderr)
            harness.must(lab("check", "--partial", history))


class SeveralMachines(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if harness.run(["env", *elsewhere(1), "true"]).returncode != 0:
            raise unittest.SkipTest("time namespaces need privileges")

    def test_clocks_that_are_hours_apart_are_judged_if_they_were_measured(self):
        with harness.Cluster(hosts=3, code="repl:3", name="hours") as cluster:
            histories = record(cluster, [elsewhere(5000), elsewhere(20000), []], "--run", "1s", "--rate", 100)
            verdict = cluster.check(*histories)
            self.assertEqual([clock["clock_id"] for clock in verdict["clocks"]],
                             [read(path)[0]["clock_id"] for path in histories])
            self.assertGreater(verdict["clock_bound_ns"], 0)
            self.assertIn(b"3 clocks, known to each other within", lab("check", *histories).stdout)
            self.assertLess(json.loads(lab("summary", "--json", *histories).stdout)["seconds"], 1000)
            self.assertIn(b"another machine", lab("summary", "--last", "1s", histories[0]).stderr)

            operations = [operation for path in histories for operation in read(path)]
            harness.seeded_random().shuffle(operations)
            together = cluster.check(write(cluster.dir / "all.jsonl", operations))
            self.assertEqual(together["clock_bound_ns"], verdict["clock_bound_ns"])

            for operation in operations:  # as with hosts of an older release
                operation.pop("clock_readings", None)
            unmeasured = write(cluster.dir / "unmeasured.jsonl", operations)
            result = lab("check", unmeasured)
            self.assertEqual(result.returncode, 10)
            self.assertRegex(result.stdout.decode(), r"\nnot judged: the clocks \w+ and \w+ were not measured")
            self.assertNotIn(b"linearizable", result.stdout)
            verdict = json.loads(lab("check", "--json", unmeasured).stdout)
            self.assertEqual((verdict["linearizable"], verdict["clock_bound_ns"]), (None, None))

    def test_runs_in_turn_have_an_order_though_a_host_hangs(self):
        with harness.Cluster(hosts=3, code="repl:3", name="in_turn") as cluster:
            cluster.bench("--mix", "w", "--prefix", "other", "--ops", 5)  # a new cluster needs all of its hosts
            cluster.pause("s1")
            child, first = begin_load(cluster, "first", elsewhere(20000), "--mix", "w", "--ops", 40)
            harness.must(harness.finish(child, 60))
            flags = ("--mix", "c", "--no-fill", "--run", "1s", "--rate", 20)
            child, second = begin_load(cluster, "second", elsewhere(5000), *flags)
            harness.must(harness.finish(child, 60))
            cluster.resume("s1")
            self.assertEqual(len(cluster.check(first, second)["clocks"]), 2)

            # Only the other machine's writes show that this read is stale.
            operations = read(second)
            oldest = next(op for op in read(first) if op["key"] == operations[-1]["key"])
            for operation in operations:
                if operation["key"] == oldest["key"]:
                    operation.update(version=oldest["version"], value_hash=oldest["value_hash"])
            result = lab("check", first, write(cluster.dir / "false.jsonl", operations))
            self.assertEqual(result.returncode, 1, result.stdout)
            self.assertIn(b"times are those of the clock", result.stdout)


if __name__ == "__main__":
    harness.main()
