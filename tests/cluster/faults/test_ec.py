"""The code ec:K+M serves with any M hosts down (docs/concepts.md, "Codes")."""

import contextlib
import json
import shutil
import unittest

import harness
import s3_harness
from harness import must
from library import areg

KEYS = ["--keys", 30, "--value", "24KiB"]
MIB = 1 << 20


def lose(cluster, *hosts):
    cluster.kill(*hosts)
    for host in hosts:
        shutil.rmtree(cluster.dir / host)


def stored(cluster, figure):
    return sum(row["status"]["store"][figure] for row in cluster.status().values() if row["status"])


def write(client, chance, prefix, count, size=100_000):
    values = {f"{prefix}{number}": chance.randbytes(size) for number in range(count)}
    for key, value in values.items():
        client[key] = value
    return values


def wrong_keys(client, values):
    return [key for key, value in values.items() if client.get(key) != value]


class TwoOutages(s3_harness.S3Test):
    """M hosts miss writes and return. At once, M others are lost with their disks."""

    def setUp(self):
        self.chance = harness.seeded_random()

    def strike(self, cluster, count, is_paused, use):
        hosts = self.chance.sample(cluster.ids, 2 * count)
        first, second = hosts[:count], hosts[count:]
        use("before")
        (cluster.pause if is_paused else cluster.kill)(*first)
        use("during")
        (cluster.resume if is_paused else cluster.start_hosts)(*first)
        lose(cluster, *second)
        use("after")
        return second

    def run_under_load(self, k, m, is_paused, **options):
        cluster = self.enterContext(harness.Cluster(k + m, f"ec:{k}+{m}", name="ec", shards=2, sync="none", **options))
        client, values = self.enterContext(areg.Client(cluster.seeds, timeout=30)), {}
        load = harness.Load(cluster, KEYS, flags=["--timeout", "30s"], clients=2)

        def use(phase):
            values.update(write(client, self.chance, phase, 10))
            load.wait_for_progress(60)

        lost = self.strike(cluster, m, is_paused, use)
        self.assertEqual(wrong_keys(client, values), [])
        successors = cluster.add_hosts(*(f"new{number}" for number in range(m)))
        must(cluster.reconfig("apply", *(word for pair in zip(lost, successors) for word in ("replace", *pair))))
        cluster.kill(*[host for host in cluster.ids if host not in lost][:m])
        self.assertEqual(wrong_keys(client, values), [])
        load.end()

    def test_a_plain_pool_loses_nothing_when_two_of_five_are_killed(self):
        self.run_under_load(3, 2, is_paused=False)

    def test_a_transactional_pool_loses_nothing_when_two_of_five_are_paused(self):
        self.run_under_load(3, 2, is_paused=True, transactional=True)

    def test_one_of_three_may_fail(self):
        self.run_under_load(2, 1, is_paused=self.chance.random() < 0.5, transactional=self.chance.random() < 0.5)

    def test_four_of_twelve_may_fail(self):
        self.run_under_load(8, 4, is_paused=False, transactional=self.chance.random() < 0.5)

    def test_s3_serves_all_objects(self):
        self.start("--timeout", "30s", cluster=self.enterContext(s3_harness.new_cluster(5, "ec:3+2")))
        objects = {}

        def use(phase):
            for size in 100, 300_000, 6 * MIB:
                path = f"{self.path}-{phase}-{size}"
                objects[path] = self.chance.randbytes(size)
                self.s3.put(path, objects[path]).expect()
            for path, data in objects.items():
                self.assert_holds(data, path)
            self.assertEqual(len(self.s3.keys(self.bucket)), len(objects))

        self.strike(self.cluster, 2, self.chance.random() < 0.5, use)


class Space(unittest.TestCase):
    def test_the_extra_space_of_an_outage_outlasts_restarts_is_shown_and_is_freed(self):
        cluster = self.enterContext(harness.Cluster(5, "ec:3+2", name="ec-space", sync="none", transactional=True))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        cluster.kill("s2", "s4")
        values = write(client, harness.seeded_random(), "key", 30, 300_000)
        for restart in cluster.kill, cluster.stop:
            restart("s1", "s3", "s5")
            cluster.start_hosts("s1", "s3", "s5")
            self.assertEqual(wrong_keys(client, values), [])
            self.assertEqual(stored(cluster, "handoff_bytes"), 30 * 2 * 3 * 100_000)
        shown = cluster.reconfig("status")
        self.assertIn(b"3 of 5 members up, tolerates the loss of 0 more", shown.stdout)
        self.assertRegex(shown.stdout + shown.stderr, rb"store 17\.\d+ ?MiB extra")
        cluster.start_hosts("s2", "s4")
        harness.wait_until(lambda: stored(cluster, "fragment_bytes") == 30 * 5 * 100_000, 60, "five fragments of each")
        harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 30, "the cluster is healthy")
        must(cluster.reconfig("scrub"))
        cluster.kill("s1", "s3")
        self.assertEqual(wrong_keys(client, values), [])

    def test_a_full_cluster_that_loses_a_host_reads_deletes_and_replaces_it(self):
        cluster, stack = self.enterContext(harness.Clients("ec-full")), self.enterContext(contextlib.ExitStack())
        addresses = {f"s{number}": f"tcp://127.0.0.1:{harness.free_port()}" for number in range(1, 6)}
        cluster.ids, flags = list(addresses), ("--quota", "24MiB", "--sync", "none")
        hosts = harness.start_genesis(stack, cluster, addresses, *flags, code="ec:3+2", transactional=True, shards=2)
        client, chance = self.enterContext(areg.Client(cluster.seeds, timeout=30)), harness.seeded_random()
        values = {}
        while cluster.status()["s1"]["status"]["store"]["used_bytes"] < 0.95 * 24 * MIB:
            values |= write(client, chance, f"{len(values)}-", 4, 600_000)
        hosts["s3"].kill()
        self.assertEqual(wrong_keys(client, values), [])
        for key in list(values)[:2]:
            del client[key], values[key]
            self.assertNotIn(key, client)
        newcomer = self.enterContext(harness.Newcomer(cluster, "s6", *flags))
        must(cluster.reconfig("apply", "replace", "s3", newcomer.word))
        for host in "s1", "s2":
            hosts[host].kill()
        self.assertEqual(wrong_keys(client, values), [])


class Changes(unittest.TestCase):
    def test_a_pool_is_recoded_to_and_from_ec_under_load_and_keeps_its_fragments(self):
        cluster = self.enterContext(harness.Cluster(5, "rs:5,3", name="ec-recode", sync="none", transactional=True))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        values = write(client, harness.seeded_random(), "key", 20, MIB)
        must(cluster.reconfig("repair"))  # A slow member may have missed a write, which the change would send to it.

        def received_bytes():
            return sum(row["status"]["net"]["bytes_in"] for row in cluster.status().values())

        plan = json.loads(must(cluster.reconfig("plan", "recode", "ec:3+2", "--json")).stdout)["shards"][0]
        self.assertEqual((plan["tolerance"], plan["outage_factor"], plan["receives"]), ([1, 2], [0, 0.6667], []))
        before = received_bytes()
        must(cluster.reconfig("apply", "recode", "ec:3+2"))
        self.assertLess(received_bytes() - before, MIB)
        load = harness.Load(cluster, KEYS, flags=["--timeout", "30s"], clients=2)
        for code in "repl:5", "ec:4+1", "ec:3+2", "rs:5,3":
            cluster.kill("s5")
            load.wait_for_progress()
            cluster.start_hosts("s5")
            must(cluster.reconfig("apply", "recode", code))
        load.end()
        self.assertEqual(wrong_keys(client, values), [])

    def test_other_features_work_with_two_hosts_down(self):
        cluster = self.enterContext(harness.Cluster(5, "ec:3+2", name="ec-all", secure=True, transactional=True))
        limited = harness.admit(cluster, "app", "write", "--prefix", "app/")
        reader = harness.admit(cluster, "viewer", "read")
        cluster.kill("s1", "s4")
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        with client.watch("app/key", wait=30) as watch:
            next(watch)
            must(limited.areg("put", "app/key", "v" * 5000))
            self.assertEqual(next(watch).value, b"v" * 5000)
        must(limited.areg("txn", "put", "app/a", "1", "put", "app/b", "2"))
        self.assertEqual(must(reader.areg("get", "app/b")).stdout, b"2")
        must(cluster.areg("export", "-o", cluster.dir / "all.areg"))
        must(limited.areg("del", "app/key"))
        must(cluster.areg("import", cluster.dir / "all.areg"))
        self.assertEqual(client["app/key"], b"v" * 5000)

    def test_init_and_pool_create_name_ec_where_it_tolerates_more(self):
        hint = b"ec:3+2 tolerates the loss of 2 hosts instead of 1"
        cluster = self.enterContext(harness.Cluster(5, "repl:5", name="ec-hint", sync="none"))
        for number, code in enumerate(["rs:5,3", "ec:3+2", "repl:5"]):
            words = [f"h{i}@tcp://127.0.0.1:{7000 + i}" for i in range(5)]
            made = must(harness.run([harness.program("areg-reconfig"), "init", "--code", code, "-o",
                                     cluster.dir / f"setup{number}", *words]))  # fmt: skip
            created = must(cluster.reconfig("pool", "create", f"p{number}", "--code", code, "--shards", 1))
            self.assertEqual([hint in made.stdout, hint in created.stdout + created.stderr], [number == 0] * 2)


if __name__ == "__main__":
    harness.main()
