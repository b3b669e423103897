"""Upgrades from release 0.2.0, the neighbour of this one: with a map, transactions, objects and buckets."""

import contextlib
import json
import unittest

import harness
import s3_harness
import upgrades
from harness import must
from library import areg

RELEASE = "057a0c5c92a8bfe7fd2d95a8569a9b4c8a084a78"
LONG_KEYS = [b"long/".ljust(1020, b"x") + b"%04d" % number for number in range(12)]

# The pool, the mix, the clients of each release, and the flags of each load.
LOADS = [("default", "a", 2, upgrades.KEYS)]
if harness.IS_SLOW:
    LOADS.append(("orders", "t", 1, ["--keys", 20, "--value", 100]))
    LOADS.append(("objects", "a", 1, ["--keys", 4, "--value", "100..1MiB"]))


class Application:
    """Uses every kind of data, with the programs of either release, and remembers what the cluster must hold."""

    def __init__(self, test, cluster):
        self.test, self.cluster = test, cluster
        self.chance = harness.seeded_random()
        self.users = s3_harness.Users(cluster.dir / "s3-users.conf", {"alice": ["--create-buckets"]})
        self.objects, self.files, self.records = {}, {}, []

    def gateway(self, bin_dir):
        return s3_harness.Gateway(self.cluster, self.users, bin_dir=bin_dir)

    def create_pools(self, bin_dir):
        programs = self.cluster.with_programs(bin_dir)
        must(programs.reconfig("pool", "create", "orders", "--code", "rs:5,3", "--shards", 2))
        must(programs.reconfig("pool", "create", "objects", "--objects", "--code", "rs:5,3", "--shards", 2))
        must(programs.areg("put", "--pool", "orders", "--stdin", stdin=b"".join(key + b"\tv\n" for key in LONG_KEYS)))
        with self.gateway(bin_dir) as gateway:
            gateway.client().put("bucket").expect()

    def write(self, bin_dir):
        programs = self.cluster.with_programs(bin_dir)
        self.records.append(word := b"step%d" % len(self.records))
        name = word.decode()
        must(programs.areg("txn", "--pool", "orders", "put", "a", name, "put", "b", name, "ttl", "1h"))
        must(programs.areg("log", "append", "--pool", "orders", "log", name))
        must(programs.areg("queue", "push", "--pool", "orders", "jobs", name))
        self.objects[name] = self.chance.randbytes(self.chance.choice([100, 300_000, 5 << 20]))
        must(programs.areg("put", "--pool", "objects", name, stdin=self.objects[name]))
        with self.gateway(bin_dir) as gateway:
            self.files[name] = self.chance.randbytes(300_000)
            gateway.client().put_parts(f"bucket/{name}", {1: self.files[name]}).expect()

    def check(self, bin_dir):
        def output(pool, *words):
            return must(self.cluster.with_programs(bin_dir).areg(*words, "--pool", pool)).stdout

        equal = self.test.assertEqual
        equal([output("orders", "get", key) for key in "ab"], [self.records[-1]] * 2)
        equal([line.split()[-1] for line in output("orders", "log", "read", "log").splitlines()], self.records)
        equal(sorted(output("orders", "ls", "long/").split()), LONG_KEYS)
        with areg.Client(self.cluster.seeds, pool="orders", timeout=30) as client:
            equal([job.data for job in client.queue("jobs").jobs()], self.records)
            self.test.assertTrue(3000 < client.ttl("b") <= 3600)
        equal([name for name, data in self.objects.items() if output("objects", "get", name) != data], [])
        with self.gateway(bin_dir) as gateway:
            s3 = gateway.client()
            equal(s3.keys("bucket"), sorted(self.files))
            equal([name for name, data in self.files.items() if s3.get(f"bucket/{name}").expect().body != data], [])


class Upgrade(upgrades.Upgrades, unittest.TestCase):
    release = RELEASE
    programs = [*upgrades.Upgrades.programs, "areg-s3"]

    @contextlib.contextmanager
    def old_application(self, **options):
        with self.old_cluster(name="upgrade-map", shards=2, **options) as cluster:
            application = Application(self, cluster)
            application.create_pools(self.old)
            application.write(self.old)
            yield cluster, application

    def upgrade_with_a_map(self, secure):
        releases = self.old, harness.BIN_DIR
        with self.old_application(secure=secure) as (cluster, application):
            old, new = (cluster.with_programs(bin_dir) for bin_dir in releases)
            loads = [harness.Load(cluster, ["--pool", pool, *flags], clients, bin_dirs=releases, mix=mix, name=pool)
                     for pool, mix, clients, flags in LOADS]
            for hosts, admin, code in (["s1", "s2"], new, "rs:5,2"), (["s3", "s4"], old, "rs:5,3"), (["s5"], None, ""):
                for writer, reader in releases, reversed(releases):
                    application.write(writer)
                    application.check(reader)
                self.replace_hosts(cluster, loads, hosts, harness.BIN_DIR)
                if admin:  # Data moves between old and new hosts, and the rebalancer is a new one.
                    must(admin.reconfig("pool", "set", "orders", "--code", code))
            must(new.reconfig("host", "add", *cluster.add_hosts("s6")))
            # Under load, the restarted hosts may need longer to catch up than status waits for them.
            harness.wait_until(lambda: new.reconfig("status").returncode == 0, 60, "all hosts have caught up")
            self.check_clients(cluster)
            for reader in releases:
                application.check(reader)

            for load in loads:
                load.end_first()  # Old clients cannot use ec.
            for pool in "default", "orders", "objects":
                must(new.reconfig("pool", "set", pool, "--code", "ec:3+2"))
            cluster.kill("s1", "s2")
            for load in loads:
                load.wait_for_progress()
                load.end()
            application.check(harness.BIN_DIR)

    def test_no_operation_fails_while_hosts_are_upgraded_one_by_one_and_all_pools_change_to_ec(self):
        self.upgrade_with_a_map(secure=False)

    def test_hosts_with_keys_also_pass_on_the_allow_list_between_releases(self):
        self.upgrade_with_a_map(secure=True)

    def test_ec_needs_new_hosts_and_shuts_old_clients_out_of_its_pool_only(self):
        recode = "pool", "set", "orders", "--code", "ec:3+2"
        with self.old_application() as (cluster, application):
            old, new = (cluster.with_programs(bin_dir) for bin_dir in (self.old, harness.BIN_DIR))

            def assert_refused(host, *words):
                result = new.reconfig(*words)
                self.assertEqual(result.returncode, 9, result)
                self.assertIn(f"{host} runs an older release", result.stderr.decode())

            (outdated,) = cluster.add_hosts("s9")
            self.restart(cluster, harness.BIN_DIR, "s1", "s2", "s3", "s4")
            harness.wait_until(lambda: new.reconfig("status").returncode == 0, 60, "all hosts serve")
            self.assertRegex(new.reconfig("status").stdout, rb"not yet upgraded to release [0-9.]+: s5\n")
            assert_refused("s5", *recode)
            assert_refused("s5", "pool", "create", "new", "--code", "ec:2+1", "--on", "s1,s2,s3")
            self.restart(cluster, harness.BIN_DIR, "s5")
            harness.wait_until(lambda: new.reconfig("status").returncode == 0, 60, "all hosts serve")
            self.assertNotIn(b"upgraded", new.reconfig("status").stdout)
            self.assertIn(b"before release 0.3.0 cannot use pool orders", must(new.reconfig(*recode)).stderr)
            must(new.reconfig("pool", "create", "new", "--code", "ec:2+1", "--plain", "--shards", 1))
            must(new.reconfig("pool", "set", "default", "--code", "ec:4+1"))
            assert_refused("s9", "host", "add", outdated)

            for pool in "orders", "new", "default":
                for words in ("get", "a"), ("put", "a", "old"), ("ls",):
                    result = old.areg(*words, "--pool", pool)
                    self.assertEqual((result.returncode, pool, words), (8, pool, words), result)
            pools = must(new.reconfig("pool", "list")).stdout
            self.assertNotEqual(old.reconfig("pool", "set", "orders", "--code", "rs:5,3").returncode, 0)
            self.assertEqual(must(new.reconfig("pool", "list")).stdout.count(b" ec:"), pools.count(b" ec:"))
            self.assertEqual(must(old.areg("get", "--pool", "objects", "step0")).stdout, application.objects["step0"])
            application.write(harness.BIN_DIR)
            application.check(harness.BIN_DIR)
            must(new.reconfig("pool", "set", "orders", "--code", "rs:5,3"))
            application.check(self.old)

    def test_a_plan_without_a_map_also_says_that_ec_shuts_old_clients_out(self):
        with harness.Cluster(3, "repl:3", "upgrade-plan", sync="none") as cluster:
            self.assertIn(b"before release 0.3.0", must(cluster.reconfig("plan", "recode", "ec:2+1")).stdout)
            self.assertNotIn(b"before release", must(cluster.reconfig("plan", "recode", "rs:3,1")).stdout)

    def test_old_directories_with_a_map_and_objects_open_whole(self):
        with self.old_application() as (cluster, application):
            application.write(self.old)
            cluster.kill("s1", "s2", "s3")
            self.restart(cluster, harness.BIN_DIR)
            application.check(harness.BIN_DIR)
            new = cluster.with_programs(harness.BIN_DIR)
            must(new.reconfig("scrub"))
            self.assertEqual({row["status"]["scrub"]["damaged"] for row in new.status().values()}, {0})

    def test_the_old_release_refuses_a_directory_with_records_that_it_would_misread(self):
        with harness.Workspace("upgrade-format") as workspace:
            host = upgrades.LoneHost(workspace.dir)
            with host.running(harness.BIN_DIR):
                switch = [harness.program("areg-reconfig"), "pool", "set", "default", "--transactional", "--force"]
                must(harness.run(switch, host.address))
            with host.running(self.old):
                must(harness.run([harness.program("areg"), "put", "a", "1", "b", "1", "--ttl", "1h"], host.address))
            with host.running(harness.BIN_DIR):
                self.assert_values(host.address, {b"a": b"1", b"b": b"1"})
            with host.running(self.old):
                self.assert_values(host.address, {b"a": b"1", b"b": b"1"})
            with host.running(harness.BIN_DIR):
                must(harness.run([harness.program("areg"), "txn", "put", "a", "2", "put", "b", "2"], host.address))
            for words in b"another version", b"has a newer format than 3":  # after a kill, and after a clean stop
                refusal = harness.run(host.command(self.old))
                self.assertNotEqual(refusal.returncode, 0)
                self.assertIn(words, refusal.stderr)
                with host.running(harness.BIN_DIR) as process:
                    self.assert_values(host.address, {b"a": b"2", b"b": b"2"})
                    self.assertEqual(process.stop(), 0)

    def test_an_old_export_restores_every_kind_of_data(self):
        with self.old_application(sync="none") as (cluster, application):
            files = [self.installed.dir / name for name in ("full.areg", "next.areg")]
            must(cluster.with_programs(self.old).areg("export", "-o", files[0]))
            application.write(self.old)
            must(cluster.with_programs(self.old).areg("export", "--since", files[0], "-o", files[1]))
            with harness.Cluster(3, "repl:3", "upgrade-import", sync="none", secure=cluster.is_secure) as other:
                must(other.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 1))
                must(other.reconfig("pool", "create", "objects", "--objects", "--code", "repl:3", "--shards", 1))
                for file in files:
                    must(other.areg("import", file))
                application.cluster = other
                application.check(harness.BIN_DIR)

    def test_the_old_release_reads_an_export_with_a_set_up_and_a_map_with_the_automatic_rebuild(self):
        with self.old_application(sync="none") as (cluster, application):
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            file = self.installed.dir / "full.areg"
            for refused in new.areg("export", "--consistent", "-o", file), new.reconfig("auto-rebuild", "1h"):
                self.assertRegex(refused.stderr, b"upgrade")
            self.restart(cluster, harness.BIN_DIR)
            must(new.reconfig("auto-rebuild", "1h"))
            must(old.reconfig("pool", "create", "later", "--code", "repl:3", "--shards", 1))
            self.assertIn(b"60 min", must(new.reconfig("auto-rebuild")).stdout)
            must(new.areg("export", "--consistent", "-o", file))
            self.assertIn(b"with the set-up", must(new.areg("import", "--check", file)).stdout)
            must(new.areg("del", "--pool", "orders", "a"))
            self.install(self.old)
            must(old.reconfig("host", "add", *cluster.add_hosts("s6")))
            must(old.areg("import", file))
            application.check(self.old)

    def test_an_old_gateway_opens_no_bucket_and_drops_no_setting_unnoticed(self):
        cluster = self.enterContext(s3_harness.new_cluster(1, "repl:1"))
        application = Application(self, cluster)
        new, old = (self.enterContext(application.gateway(bin_dir)) for bin_dir in (harness.BIN_DIR, self.old))
        policy = json.dumps({"Statement": s3_harness.statement("GetObject", "bucket/*")}).encode()
        new.client().put("bucket").expect()
        new.client().put("bucket", policy, {"policy": ""}).expect(204)
        new.client().put("bucket/tagged", b"data", headers={"x-amz-tagging": "a=b"}).expect()
        self.assertNotIn("tags", old.client().get("bucket/tagged").expect().headers)
        old.unsigned("GET", "/bucket/tagged").expect(403)
        old.client().put("bucket/key", b"data").expect()
        old.client().put("bucket").expect()
        new.client().delete("bucket").expect(409)
        old.client().put("bucket/key", b"again").expect()
        new.unsigned("GET", "/bucket/key").expect()

        old.client().delete("bucket").expect(409)  # It has written the record to mark it.
        self.assertIn(b"0.2.0", new.client().get("bucket", query={"policy": ""}).expect(500).body)
        harness.wait_until(lambda: "put or delete its policy" in new.log(), 30, "the gateway warns")
        new.unsigned("GET", "/bucket/key").expect(403)
        new.client().put("bucket", policy, {"policy": ""}).expect(204)
        self.assertEqual(new.client().get("bucket", query={"policy": ""}).body, policy)

    def test_the_old_python_package_works_with_the_new_library_and_hosts(self):
        with harness.Cluster(3, "repl:3", "upgrade-python", sync="none", transactional=True) as cluster:
            calls = ["bool(client.put('k', b'v', ttl=60))", "client.get('k')", "client.increment('n')",
                     "[row[0] for row in client.scan('k')]", "client.log('log').append(b'')"]
            for count, library in enumerate((self.old, harness.BIN_DIR), 1):
                printed = self.old_python(cluster, *calls, library=library)
                self.assertEqual(printed, ["True", "b'v'", str(count), "[b'k']", str(count)])

    def test_an_old_worker_takes_the_jobs_of_a_transaction_but_cannot_load_one_that_has_jobs(self):
        with harness.Cluster(1, "repl:1", "upgrade-jobs", sync="none", transactional=True) as cluster:
            with areg.Client(cluster.seeds, timeout=30) as client, client.transaction() as txn:
                txn["order"] = b"placed"
                saved = [txn.save()]
                for size in 5000, 5001, 10:
                    txn.push("mail", bytes(size), long=True)
                saved.append(txn.save())
            calls = [f"client.transaction({one!r}).save() == {one!r}" for one in saved]
            printed = self.old_python(cluster, *calls, *["len(client.queue('mail', lease=600).take().data)"] * 3)
            self.assertEqual(printed, ["True", "InvalidArgument", "5000", "5001", "10"])


if __name__ == "__main__":
    upgrades.main(RELEASE)
