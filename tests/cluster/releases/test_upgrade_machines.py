"""Clusters of 0.3.0 meet machines and rebuilds. It runs in namespaces of its own, where addresses are machines."""

import json
import re
import shlex
import shutil
import unittest

import harness
import upgrades
from admin.test_machines import MACHINES, enter_network
from harness import must

NEW = harness.BIN_DIR
JUDGED_SECONDS = 20  # several rounds of the rebalancer and of the automatic rebuild


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.old = upgrades.build_release("0.3.0")
        self.cluster = self.enterContext(harness.Clients("upgrade-machines", secure=False))
        self.hosts, self.values = {}, {}

    def found(self, addresses, **options):
        cluster = self.cluster
        cluster.addresses, cluster.ids = addresses, list(addresses)
        cluster.seeds = cluster.where()
        harness.write_genesis(cluster.dir / "genesis.conf", addresses, **options)
        for host in addresses:
            self.run_host(host, self.old)
        upgrades.await_health(cluster.with_programs(self.old))
        upgrades.write_values(cluster.seeds, self.values, harness.seeded_random(), self.old)

    def run_host(self, host, bin_dir):
        if host in self.hosts:
            self.hosts[host].stop()
        cluster = self.cluster
        aregd = harness.Aregd(cluster.dir / "genesis.conf", host, cluster.dir / host, cluster.addresses[host],
                              "--sync", "none", bin_dir=bin_dir)
        self.hosts[host] = self.enterContext(aregd)

    def layout(self):
        status = json.loads(self.cluster.reconfig("status", "--json").stdout)
        shards = [*status["shards"], status["map"]["shard"]]
        return status["map"]["serial"], [(shard["config"], shard["pending"]) for shard in shards]

    def check_values(self):
        with upgrades.client_of(self.cluster.seeds, NEW) as client:
            self.assertTrue({key: client[key] for key in client} == self.values)

    def test_an_upgrade_moves_no_data_until_the_admin_spreads_it(self):
        cluster = self.cluster
        places = [f"tcp://{machine}:{port}" for machine in MACHINES for port in (7600, 7601)]
        self.found({f"s{i}": place for i, place in enumerate(places, 1)}, code="repl:3", shards=16,
                   on=["s1", "s2", "s3"])
        old = cluster.with_programs(self.old)
        must(old.reconfig("pool", "set", "default", "--on", "all"))
        must(old.reconfig("auto-rebuild", "10m"))
        before = self.layout()
        for host in cluster.ids:
            self.run_host(host, NEW)
            upgrades.await_health(cluster)
        harness.wait_until(lambda: all(row["status"]["uptime_s"] > JUDGED_SECONDS for row in cluster.status().values()),
                           60, "the hosts have had time to act")
        self.assertEqual(self.layout(), before)

        shown = must(cluster.reconfig("status")).stdout.decode()
        self.assertIn("would stop", shown)
        must(cluster.reconfig(*shlex.split(re.findall(r"areg-reconfig (pool [^;\n]*)", shown)[0])))
        for host in ("s1", "s2"):
            self.hosts[host].kill()
        self.check_values()

    def rebuild_without_s1(self, has_map):
        """s1 returns with the old release, and so cannot join."""
        cluster = self.cluster
        self.found({f"s{i}": f"tcp://127.0.0.1:{7700 + i}" for i in range(1, 6)}, code="ec:3+2", shards=2)
        if has_map:
            must(cluster.with_programs(self.old).reconfig("host", "set", "s1", "--weight", 2))
        for host in ("s3", "s4"):
            self.run_host(host, NEW)
        for host in ("s1", "s5"):
            self.hosts[host].stop()
        shutil.rmtree(cluster.dir / "s5")
        self.run_host("s5", NEW)
        harness.wait_until(lambda: b"data is gone" in cluster.reconfig("status").stdout, 60, "s5 is noticed")
        self.assertIn(b"all members must be up", cluster.reconfig("apply", "replace", "s5", "s5").stderr)

        self.run_host("s2", NEW)
        harness.wait_until(lambda: b"3 of 5 members up" in cluster.reconfig("status").stdout, 60, "s2 serves")
        must(cluster.reconfig("apply", "replace", "s5", "s5"))
        self.run_host("s1", self.old)
        harness.wait_until(lambda: b"data is gone" in cluster.reconfig("status").stdout, 60, "s1 is noticed")

    def check_two_losses(self):
        upgrades.await_health(self.cluster)
        for host in ("s2", "s3"):
            self.hosts[host].kill()
        self.check_values()

    def test_a_member_that_has_missed_a_rebuild_joins_after_its_upgrade(self):
        self.rebuild_without_s1(has_map=False)
        self.run_host("s1", NEW)
        self.check_two_losses()

    def test_status_names_the_command_that_rebuilds_a_member_which_cannot_join(self):
        self.rebuild_without_s1(has_map=True)
        advice = re.search(r"next: run: areg-reconfig (.*)", self.cluster.reconfig("status").stdout.decode())
        must(self.cluster.reconfig(*shlex.split(advice[1])))
        self.check_two_losses()


if __name__ == "__main__":
    enter_network()
    upgrades.main("0.3.0")
