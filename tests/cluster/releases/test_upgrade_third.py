"""Upgrades from release 0.2.0, which has a map, but neither the code ec nor settings of buckets."""

import json
import unittest

import harness
import s3_harness
import upgrades
from harness import must
from library import areg
from map_upgrades import Application, WithMap

RELEASE = "057a0c5c92a8bfe7fd2d95a8569a9b4c8a084a78"


class UpgradeFromThirdRelease(WithMap, unittest.TestCase):
    release = RELEASE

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
