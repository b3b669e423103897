"""Handoffs outlast a change beside a full host, or are counted and restored (docs/internals/protocol.md)."""

import concurrent.futures
import json
import re
import unittest

import harness
from harness import must, wait_until
from library import areg

MIB = 1 << 20
COUNT = 12
REFUSED = 9


class BesideAFullHost(unittest.TestCase):
    """ec:2+1 on s1 to s3, with fragments of 1 MiB."""

    def flags(self, host, quota_mib):
        settings = self.cluster.dir / f"{host}.conf"
        settings.write_text(f'storage = {{ quota = "{quota_mib} MiB"; }};\n')
        return ["-c", str(settings)]

    def start(self, quotas_mib, count=COUNT, size=2 * MIB, **options):
        cluster = self.cluster = self.enterContext(harness.Clients("handoffs"))
        cluster.addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in quotas_mib}
        cluster.ids, genesis = list(quotas_mib), cluster.dir / "genesis.conf"
        harness.write_genesis(genesis, cluster.addresses, code="ec:2+1", **options)
        if cluster.is_secure:
            harness.write_keys(cluster.dir, cluster.addresses)
        cluster.seeds, self.hosts, self.metrics = cluster.where(), {}, f"127.0.0.1:{harness.free_port()}"
        for host, address in cluster.addresses.items():
            flags = ["--sync", "none", *self.flags(host, quotas_mib[host])]
            flags += harness.key_flags(cluster.dir, host) if cluster.is_secure else []
            flags += ["--metrics", self.metrics] if host == "s2" else []
            self.hosts[host] = self.enterContext(harness.Aregd(genesis, host, cluster.dir / host, address, *flags))
        wait_until(lambda: cluster.reconfig("status").returncode == 0, 30, "every host serves")
        self.client, chance = self.enterContext(areg.Client(cluster.seeds, timeout=30)), harness.seeded_random()
        self.values = {f"key{number}": chance.randbytes(size) for number in range(count)}
        for key, value in self.values.items():
            self.client[key] = value

    def replace(self, host, quota_mib, *flags):
        self.hosts["s4"] = self.enterContext(harness.Newcomer(self.cluster, "s4", *self.flags("s4", quota_mib)))
        return self.cluster.reconfig("apply", "replace", host, self.hosts["s4"].word, *flags)

    def set_quota(self, host, quota_mib):
        self.hosts[host].set_quota(self.cluster.dir / f"{host}.conf", f"{quota_mib} MiB")
        wait_until(lambda: self.shown(host)["status"]["store"]["quota_bytes"] == quota_mib * MIB, 10, "the new quota")

    def status(self):
        return json.loads(self.cluster.reconfig("status", "--json").stdout)

    def shown(self, host):
        rows = {}

        def has_answered():
            rows.update((row["id"], row) for row in self.status()["hosts"])
            return rows[host].get("status")

        wait_until(has_answered, 30, f"{host} sends its status")
        return rows[host]

    def counted_by(self, host):
        return sum(keys for _, keys, *_ in self.shown(host)["status"]["store"]["pool_usage"].values())

    def assert_readable_without(self, host):
        self.hosts[host].kill()
        self.assertEqual([key for key, value in self.values.items() if self.client.get(key) != value], [])

    def test_a_change_keeps_the_handoffs_and_the_quota_and_a_scrub_rebuilds_a_rotten_handoff(self):
        self.start({"s1": 4, "s2": 26, "s3": 64}, transactional=True)
        self.cluster.reconfig("repair", "s2")  # It may have been late for a write.
        rebuilt_count = self.shown("s2")["status"]["repair"]["fragments"]
        must(self.replace("s3", 64))
        self.assertEqual(self.shown("s2")["lacks"]["hollow"], 0)
        self.assertEqual(self.shown("s2")["status"]["repair"]["fragments"], rebuilt_count)
        self.assertLessEqual(self.shown("s1")["status"]["store"]["fragment_bytes"], 4 * MIB)
        self.hosts["s2"].stop()
        self.assertEqual(harness.rot(self.cluster.dir / "s2" / "fragments", self.values[f"key{COUNT // 2}"][:32]), 1)
        self.hosts["s2"].start()
        wait_until(lambda: b"3 of 3 members up" in self.cluster.reconfig("status").stdout, 30, "s2 serves")
        self.cluster.reconfig("scrub", "s2")
        self.assertEqual(self.shown("s2")["status"]["scrub"]["damaged"], 1)
        self.assert_readable_without("s4")

    def test_a_change_is_refused_if_a_host_has_no_room_to_copy_the_small_values_of_one_shard(self):
        empty = '{ name = "empty"; prefix = "empty/"; code = "ec:2+1"; shards = 8; transactional = true; }'
        self.start({"s1": 2, "s2": 64, "s3": 64}, count=1000, size=3000, transactional=True, more_pools=[empty])
        wait_until(lambda: self.counted_by("s1") > 0, 30, "s1 has counted its keys")
        self.assertIn(b"s1 keeps two copies", must(self.cluster.reconfig("plan", "compact")).stderr)
        for has_map in False, True:
            if has_map:
                must(self.cluster.reconfig("auto-rebuild", "1h"))
            for command, code in (("apply", "delta", 4), REFUSED), (("plan", "delta", 4, "--force"), 0):
                result = self.cluster.reconfig(*command)
                self.assertEqual(result.returncode, code, result.stderr)
                self.assertEqual(re.findall(rb"(\w+) keeps two copies", result.stdout + result.stderr), [b"s1"])
        must(self.cluster.reconfig("plan", "compact"))

    def peak_count(self, host, *command):
        """The most registers that the host stores during the command. Its bytes also depend on checkpoints."""
        with concurrent.futures.ThreadPoolExecutor() as threads:
            change, peak = threads.submit(self.cluster.reconfig, *command), 0
            while concurrent.futures.wait([change], timeout=0.2).not_done:
                peak = max(peak, self.shown(host)["status"]["store"]["register_count"])
        must(change.result())
        self.assertGreater(peak, 0)  # A change of a transactional shard takes a second.
        return peak

    def assert_changes_copy_less_than(self, share):
        self.set_quota("s1", 1)
        with self.subTest("without a map"):
            self.assertLess(self.peak_count("s1", "apply", "delta", 4), (1 + share) * len(self.values))
        must(self.cluster.reconfig("auto-rebuild", "1h"))
        with self.subTest("with a map"):
            self.assertLess(self.peak_count("s1", "apply", "delta", 5), (1 + share) * len(self.values))
        self.assert_readable_without("s2")

    @harness.slow
    def test_a_full_member_with_small_values_stays_near_its_quota_during_a_change(self):
        self.start({"s1": 64, "s2": 64, "s3": 64}, count=1500, size=3000, transactional=True, shards=20)
        self.assert_changes_copy_less_than(0.3)

    def test_pools_of_one_shard_take_turns_on_a_full_member(self):
        pools = [f'{{ name = "p{i}"; prefix = "key{i}"; code = "ec:2+1"; transactional = true; }}' for i in range(1, 5)]
        self.start({"s1": 64, "s2": 64, "s3": 64}, count=555, size=3000, transactional=True, more_pools=pools)
        wait_until(lambda: self.counted_by("s1") == 555, 30, "s1 has counted all keys")
        self.assert_changes_copy_less_than(0.6)

    def test_keys_that_a_full_member_lacks_count_in_status_and_in_plans(self):
        self.start({"s1": 4, "s2": 64, "s3": 64}, transactional=True)
        wait_until(lambda: self.counted_by("s2") == self.counted_by("s3") == COUNT, 30, "s2 and s3 have counted")
        wait_until(lambda: self.status()["pools"][0]["usage"]["keys"] == COUNT, 30, "status shows all keys")
        result = self.replace("s3", COUNT // 2)
        self.assertEqual(result.returncode, REFUSED, result.stderr)
        self.assertRegex(result.stderr, rb"s4 has .* of free space, but needs about 12")
        listed = json.loads(must(self.cluster.reconfig("pool", "list", "--json")).stdout)
        self.assertEqual(listed["pools"][0]["registers"], COUNT)

    def test_hollow_handoffs_lower_the_tolerance_until_they_are_filled(self):
        self.start({"s1": 64, "s2": 64, "s3": 64})
        wait_until(lambda: self.shown("s2")["status"]["store"]["handoff_bytes"] == 0, 30, "no member is late")
        self.set_quota("s2", COUNT + 3)
        result = self.replace("s1", 4, "--force")
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(b"s2 had no room for handoffs", result.stderr)
        status = self.cluster.reconfig("status").stdout
        self.assertIn(b"tolerates the loss of 0 more", status)
        self.assertRegex(status, rb"warning: s2 had no room for the handoffs of \d+ registers")
        self.assertRegex(self.cluster.reconfig("scrub").stdout, rb"(?s)s2 .* \d+ with a hollow handoff.*loss of 0 more")
        self.assertEqual(json.loads(self.cluster.reconfig("repair", "--json").stdout)["read_tolerance"], 0)
        self.assertEqual(self.cluster.reconfig("ok-to-stop", "s3").returncode, REFUSED)

        def metric(*words):
            return [value for name, value in harness.scrape(self.metrics).items() if all(w in name for w in words)]

        wait_until(lambda: metric('member="s2"', "lacks_fragments") == [1], 30, "the metrics name s2")
        wait_until(lambda: metric("pool_read_tolerance", "default") == [0], 30, "the metrics show no tolerance")
        hollow = "member_hollow_registers", 'member="s2"'
        wait_until(lambda: metric(*hollow) == [self.shown("s2")["lacks"]["hollow"]], 30, "the metrics count them")
        self.set_quota("s2", 64)
        wait_until(lambda: self.shown("s2")["lacks"]["hollow"] == 0, 30, "s2 fills its handoffs by itself")
        self.assert_readable_without("s3")


@harness.slow
class BesideAStuckShard(unittest.TestCase):
    """One full host with the pools p1 and p2, of which p1 has a lost value."""

    def start(self, has_map):
        cluster = self.cluster = self.enterContext(harness.Clients("stuck", secure=False))
        address, genesis, settings = f"tcp://127.0.0.1:{harness.free_port()}", cluster.dir / "g", cluster.dir / "s"
        cluster.addresses, cluster.ids = {"s1": address}, ["s1"]
        pools = [f'{{ name = "p{i}"; prefix = "p{i}"; code = "repl:1"; transactional = true; }}' for i in (1, 2)]
        harness.write_genesis(genesis, cluster.addresses, code="repl:1", transactional=True, more_pools=pools)
        cluster.seeds = cluster.where()
        settings.write_text("")
        flags = "--sync", "none", "-c", str(settings)
        host = self.enterContext(harness.Aregd(genesis, "s1", cluster.dir / "s1", address, *flags))
        client = self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        client["p1-lost"] = lost = harness.seeded_random().randbytes(100_000)
        client["filler"] = bytes(3_500_000)
        for pool in "p1", "p2":
            for number in range(1900):
                client[f"{pool}-{number}"] = bytes(1 if number < 1500 else 1000)
        if has_map:
            must(cluster.reconfig("auto-rebuild", "1h"))
        host.stop()
        self.assertEqual(harness.rot(cluster.dir / "s1" / "fragments", lost[:32]), 1)
        settings.write_text('storage = { quota = "4 MiB"; };')
        host.start()

    def shard(self, pool):
        return json.loads(self.cluster.reconfig("status", "--json", "--pool", pool).stdout)["shards"][0]

    def test_another_pool_is_still_compacted(self):
        self.start(has_map=False)
        for number in range(1500):
            del self.client[f"p1-{number}"]
        wait_until(lambda: self.shard("p1")["pending"], 60, "the compaction of p1 begins")
        for number in range(1500):
            del self.client[f"p2-{number}"]
        wait_until(lambda: self.shard("p2")["config"]["index"] > 0, 60, "p2 is compacted")

    def test_another_pool_still_changes_with_a_rate_limit(self):
        self.start(has_map=True)
        must(self.cluster.reconfig("apply", "delta", 4, "--force", "--no-wait", "--rate", "50 MiB/s"))
        wait_until(lambda: self.shard("p2")["config"]["delta"] == 4, 120, "p2 has changed")
        self.assertTrue(self.shard("p1")["pending"])


if __name__ == "__main__":
    harness.main()
