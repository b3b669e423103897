"""Object pools in areg-lab: local clusters, loads and experiments."""

import json
import os
import signal
import unittest

import harness
from lab.test_experiments import exp, rows
from lab.test_lab import lab


class Up(unittest.TestCase):
    def test_the_object_pool_has_the_code_and_the_hosts_of_the_cluster_and_outlasts_a_restart(self) -> None:
        with harness.Cluster(4, "rs:3,2", name="objects", secure=True, objects=True, shards=2, delta=3,
                             sync="none") as cluster:
            harness.must(lab("down", "--dir", cluster.dir))
            self.assertTrue(json.loads(harness.must(lab("up", "--json", "--dir", cluster.dir)).stdout)["objects"])
            pool = json.loads(harness.must(cluster.reconfig("pool", "list", "--json")).stdout)["pools"][-1]
            self.assertEqual([pool[field] for field in ("name", "code", "shards", "delta", "hosts", "state")],
                             ["objects", "rs:3,2", 2, 3, ["s1", "s2", "s3"], "ready"])

    def test_an_object_pool_is_refused_where_it_cannot_be(self) -> None:
        result = lab("shell", "--objects", "--code", "grid:2x2", "--", "true")
        self.assertEqual(result.returncode, 2)
        self.assertIn(b"--objects needs a repl, rs or ec code", result.stderr)
        with harness.Cluster(hosts=3, code="repl:3", name="no-objects", sync="none") as cluster:
            result = lab("up", "--objects", "--dir", cluster.dir)
            self.assertEqual(result.returncode, 2)
            command = f'PATH="$0:$PATH"; {result.stderr.decode().split("run: ")[1]}'
            harness.must(harness.run(["bash", "-c", command, harness.BIN_DIR], cwd=cluster.dir))


class Bench(unittest.TestCase):
    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "rs:3,2", name="bench", objects=True, sync="none"))

    def bench(self, *flags: object) -> dict:
        return self.cluster.bench("--pool", "objects", *flags)

    def test_a_history_of_small_and_large_objects_is_linearizable(self) -> None:
        history = self.cluster.dir / "history.jsonl"
        self.bench("--prefix", "h/", "--keys", 2, "--value", "8..9MiB", "--depth", 2, "--ops", 100,
                   "--history", history)
        self.cluster.check(history)
        operations = [json.loads(line) for line in history.read_text().splitlines()]
        self.assertEqual([operation["status"] for operation in operations], ["ok"] * 102)
        hashes = [operation["value_hash"] for operation in operations if operation["op"] == "write"]
        self.assertEqual(len(set(hashes)), len(hashes))

    def test_a_history_shows_one_wrong_byte_in_the_last_piece(self) -> None:
        load, name = ["--prefix", "b/", "--keys", 1, "--value", "5MiB", "--ops", 1], "b/k0.areg-bench"
        histories = [self.cluster.dir / f"{kind}.jsonl" for kind in ("write", "read")]
        self.bench(*load, "--mix", "w", "--history", histories[0])
        data = harness.must(self.cluster.areg("get", "--pool", "objects", name)).stdout
        self.assertEqual(len(data), 5 << 20)
        self.assertNotEqual(data[:4096], data[4 << 20:][:4096])
        for flip in (0, 1):
            harness.must(self.cluster.areg("put", "--pool", "objects", name, "-",
                                           stdin=data[:-1] + bytes([data[-1] ^ flip])))
            self.bench(*load, "--mix", "c", "--no-fill", "--first-client", 9, "--history", histories[1])
            self.assertEqual(lab("check", *histories).returncode, flip)

    def test_memory_does_not_grow_with_the_object(self) -> None:
        child = self.cluster.bench_begin("--pool", "objects", "--prefix", "m/", "--mix", "c", "--keys", 1,
                                         "--clients", 1, "--value", "192MiB", "--ops", 1)
        report = json.loads(child.stdout.read())
        usage = os.wait4(child.pid, 0)[2]
        self.assertEqual(report["read"]["ok"], 1)
        self.assertAlmostEqual(report["read"]["bytes_per_second"] * report["seconds"] / (192 << 20), 1, delta=0.05)
        self.assertLess(usage.ru_maxrss << 10, 128 << 20)

    def test_a_signal_abandons_a_long_upload(self) -> None:
        def stored_bytes() -> int:
            return self.cluster.status()["s1"]["status"]["replica"]["put_bytes"]

        before = stored_bytes()
        child = self.cluster.bench_begin("--pool", "objects", "--prefix", "s/", "--mix", "w", "--clients", 1,
                                         "--value", "1TiB")
        harness.wait_until(lambda: stored_bytes() > before + (4 << 20), 20, "pieces arrive")
        child.send_signal(signal.SIGINT)
        self.assertEqual(json.loads(harness.finish(child, 20).stdout)["write"]["ops"], 0)

    def test_names_lie_in_the_given_number_of_directories(self) -> None:
        self.bench("--prefix", "t/", "--mix", "c", "--keys", 5, "--dirs", 2, "--value", 0, "--ops", 1)
        self.assertEqual(harness.must(self.cluster.areg("ls", "--pool", "objects", "t/")).stdout.decode().split(),
                         [f"t/{name}.areg-bench" for name in ("d0/k0", "d0/k2", "d0/k4", "d1/k1", "d1/k3")])

    def test_flags_that_do_not_fit_the_pool_are_refused(self) -> None:
        for pool, flags, message in (("objects", ["--mix", "f"], b"neither updates nor transactions"),
                                     ("objects", ["--mix", "t"], b"neither updates nor transactions"),
                                     ("objects", ["--cache", "1MiB"], b"objects are not cached"),
                                     ("objects", ["--value", "6TiB"], b"5TiB"),
                                     ("default", ["--value", "17MiB"], b"objects need an object pool"),
                                     ("none", ["--value", "17MiB"], b"there is no pool none")):
            result = lab("bench", "--seeds", self.cluster.seeds, "--pool", pool, *flags)
            self.assertEqual(result.returncode, 2, flags)
            self.assertIn(message, result.stderr)


class Experiments(unittest.TestCase):
    def test_costs_are_those_of_the_code_without_the_map_and_the_replaced_objects(self) -> None:
        with harness.Workspace("exp-objects") as workspace:
            (workspace.dir / "objects.cfg").write_text(
                'title = "t"; checks = [ "linearizable", "no-failures" ]; plots = ();\n'
                'cluster : { code = "rs:3,2"; pool = "objects"; sync = false; };\n'
                'workload : { writers = 1; keys = 1; ops = 2; value = "257KiB"; };\n')
            harness.must(exp("run", workspace.dir / "objects.cfg", "-o", workspace.dir / "run"))
            [row] = rows(workspace.dir / "run", "points.csv")
            self.assertEqual((row["pool"], row["op"], row["ok"]), ("objects", "write", "2"))
            self.assertAlmostEqual(float(row["sent_values_per_op"]), 1.5, delta=0.1)
            self.assertAlmostEqual(float(row["stored_values_rest"]), 1.5, delta=0.005)  # the map would add 0.01

    def test_settings_that_do_not_fit_objects_are_refused(self) -> None:
        with harness.Workspace("exp-objects") as workspace:
            for name, setting, message in (("object-size", "workload.updates=true", b"objects have no workload"),
                                           ("object-size", "cluster.code=grid:2x2", b"an object pool needs a repl, rs"),
                                           ("object-size", "cluster.pool=plain", b'unless cluster.pool = "objects"'),
                                           ("chain", "cluster.pool=objects", b'needs backend = "local"')):
                result = exp("run", name, "--set", setting, "-o", workspace.dir / "run")
                self.assertEqual(result.returncode, 2, setting)
                self.assertIn(message, result.stderr)


if __name__ == "__main__":
    harness.main()
