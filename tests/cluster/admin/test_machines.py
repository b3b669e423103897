"""Machines with several hosts. It runs in namespaces of its own: three addresses are three machines."""

import contextlib
import json
import os
import re
import sys
import unittest

import harness
from harness import must

MACHINES = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
SKIPPED = 77


class Machines(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Clients("machines", secure=False))
        self.hosts = {}

    def start(self, genesis, addresses, flags_of=lambda host: []):
        for host, address in addresses.items():
            aregd = harness.Aregd(genesis, host, self.cluster.dir / host, address, "--sync", "none", *flags_of(host))
            self.hosts[host] = self.enterContext(aregd)
        self.await_health()

    def await_health(self):
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 60, "the cluster is healthy")

    def status(self):
        return json.loads(self.cluster.reconfig("status", "--json").stdout)

    def test_three_machines_with_four_disks_tolerate_the_loss_of_any_machine(self):
        cluster, setup = self.cluster, self.cluster.dir / "setup"
        places = [f"{machine}:{7600 + disk}" for machine in MACHINES for disk in range(4)]
        flags = ["--transactional", "--code", "ec:4+2", "--shards", 8, "--metrics", "none", "-o", setup]
        self.assertNotIn(b"warning", must(cluster.reconfig("init", *flags, *places)).stderr)
        cluster.seeds = str(setup / "admin/client.conf")
        self.start(setup / "s1/genesis.conf", {f"s{i}": f"tcp://{place}" for i, place in enumerate(places, 1)},
                   lambda host: ["-c", str(setup / host / "aregd.conf")])
        self.assertEqual(self.status()["pools"][0]["machine_tolerance"], 1)

        must(cluster.reconfig("pool", "set", "default", "--on", "all"))
        self.await_health()
        self.assertIn(b"on 12 hosts, tolerates the loss of 2 more, or of 1 machine", cluster.reconfig("status").stdout)
        for machine in MACHINES:
            must(cluster.reconfig("ok-to-stop", "--machine", machine))
            lost = [host["id"] for host in self.status()["hosts"] if host["machine"] == machine]
            self.assertEqual(len(lost), 4)
            for host in lost:
                self.hosts[host].kill()
            lines = b"".join(b"key%d\t%s\n" % (i, machine.encode()) for i in range(32))
            must(cluster.areg("put", "--stdin", "--timeout", "30s", stdin=lines))
            self.assertEqual(must(cluster.areg("get", "key7")).stdout, machine.encode())
            status = self.status()
            self.assertEqual((status["health"], status["map"]["shard"]["can_write"]), ("at_risk", True))
            self.assertEqual(status["pools"][0]["machine_tolerance"], 0)
            other = MACHINES[MACHINES.index(machine) - 1]
            self.assertEqual(cluster.reconfig("ok-to-stop", "--machine", other).returncode, 9)
            for host in lost:
                self.hosts[host].start()
            self.await_health()
        self.assertEqual(cluster.reconfig("ok-to-stop", "--machine", "10.0.0.4").returncode, 3)
        self.assertEqual(cluster.reconfig("ok-to-stop").returncode, 2)

    def test_a_host_starts_only_on_its_own_mounted_disk(self):
        cluster, setup = self.cluster, self.cluster.dir / "setup"
        disks = [cluster.dir / name for name in ("one", "two", "three")]
        must(cluster.reconfig("init", "--disks", ",".join(map(str, disks)), "--metrics", "none", "-o", setup,
                              f"{MACHINES[0]}:7800"))
        cluster.seeds = str(setup / "admin/client.conf")
        hosts = [harness.Aregd(setup / f"s{i}/genesis.conf", f"s{i}", disk / "areg", f"tcp://{MACHINES[0]}:{7799 + i}",
                               "-c", str(setup / f"s{i}/aregd.conf")) for i, disk in enumerate(disks, 1)]

        def assert_refused(message, *flags):
            result = harness.run([cluster.program("aregd"), "-c", str(setup / "s1/aregd.conf"), *flags])
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(message, result.stderr)

        with contextlib.ExitStack() as stack:
            for disk in disks:
                assert_refused(b"storage.mount", "--mount", str(disk))
                disk.mkdir()
                assert_refused(b"no disk is mounted", "--mount", str(disk))
                self.assertEqual(os.listdir(disk), [])
                must(harness.run(["mount", "-t", "tmpfs", "disk", str(disk)]))
                stack.callback(harness.run, ["umount", "--recursive", str(disk)])
            assert_refused(b"is not on", "--data", str(cluster.dir / "elsewhere"))
            for host in hosts:
                stack.enter_context(host)
            self.await_health()
            self.assertEqual([host.stop() for host in hosts], [0, 0, 0])
            must(harness.run(["mount", "--bind", str(disks[1]), str(disks[0])]))
            stack.callback(harness.run, ["umount", str(disks[0])])
            assert_refused(b"belongs to host s2")

    def test_a_crowded_pool_stays_healthy_and_its_warning_names_the_command_that_spreads_it(self):
        cluster, genesis = self.cluster, self.cluster.dir / "genesis.conf"
        addresses = {f"s{i + 1}": f"tcp://{MACHINES[i // 2]}:{7700 + i}" for i in range(6)}
        harness.write_genesis(genesis, addresses, "repl:3", shards=4, on=["s1", "s2", "s3"])
        cluster.seeds = ",".join(addresses.values())
        self.start(genesis, addresses)
        self.assertEqual(cluster.reconfig("ok-to-stop", "--machine", MACHINES[0]).returncode, 9)
        advice = re.search(r"warning: the loss of machine 10.0.0.1 would stop pool default; .* run: areg-reconfig (.*)",
                           must(cluster.reconfig("status")).stdout.decode())
        must(cluster.reconfig(*advice[1].split()))
        self.await_health()
        self.assertNotIn(b"loss of machine", must(cluster.reconfig("status")).stdout)
        must(cluster.reconfig("ok-to-stop", "--machine", MACHINES[0]))

        plan = must(cluster.reconfig("plan", "host", "remove", "s5", "s6"))
        self.assertIn(b"pool default does not tolerate the loss of machine", plan.stdout + plan.stderr)

        must(cluster.reconfig("host", "set", "s1", "s2", "--rack", "r1", "--machine", "m1"))
        place = f"tcp://{MACHINES[0]}:7707"
        newcomer = harness.start([cluster.program("aregd"), "--join", cluster.seeds, "--id", "s7", "--data",
                                  str(cluster.dir / "s7"), "--listen", place])
        self.addCleanup(harness.finish, newcomer, harness.COMMAND_SECONDS_MAX)
        self.addCleanup(newcomer.terminate)
        must(cluster.reconfig("host", "add", f"s7@{place}"))
        self.assertEqual([(host["rack"], host["machine"]) for host in self.status()["hosts"] if host["id"] == "s7"],
                         [("r1", "m1")])

        must(cluster.reconfig("host", "set", "s3", "s4", "s5", "s6", "--rack", "r2"))
        must(cluster.reconfig("pool", "create", "wide", "--code", "ec:4+2", "--shards", 1, "--plain"))
        self.assertIn(b"would stop pool wide; that takes more machines, racks", cluster.reconfig("status").stdout)


class NamedMachines(unittest.TestCase):
    """Six hosts at loopback addresses, which count as on three machines."""

    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(6, "ec:2+1", "named", shards=4, spare=False, sync="none",
                                                         machines=3))

    def run_admin(self, *words):
        result = must(self.cluster.reconfig(*words))
        return (result.stdout + result.stderr).decode()

    def hosts(self, *names):
        listed = json.loads(must(self.cluster.reconfig("host", "list", "--json")).stdout)["hosts"]
        return {host["id"]: [host[name] for name in names] for host in listed}

    def test_a_name_counts_like_that_of_an_address_and_undo_takes_it_back(self):
        status = json.loads(must(self.cluster.reconfig("status", "--json")).stdout)
        machines = {host["id"]: host["machine"] for host in status["hosts"]}
        self.assertEqual(list(machines.values()), ["m1", "m2", "m3"] * 2)
        for shard in *status["shards"], status["map"]["shard"]:
            self.assertEqual(shard["machine_tolerance"], 1)
            self.assertEqual(len({machines[member["id"]] for member in shard["config"]["members"]}), 3)
        self.run_admin("ok-to-stop", "--machine", "m1")
        self.assertEqual(self.cluster.reconfig("host", "set", "s1", "--machine", "M 1").returncode, 2)

        before = self.hosts("machine", "slots")
        words = "host", "set", "s3", "s6", "--machine", "m1"
        self.assertIn("does not tolerate the loss of machine", self.run_admin("plan", *words))
        self.assertEqual(self.hosts("machine", "slots"), before)
        self.run_admin(*words)
        self.assertIn("warning: the loss of machine m", self.run_admin("status"))
        self.assertEqual(self.cluster.reconfig("ok-to-stop", "--machine", "m1").returncode, 9)
        self.run_admin("undo")
        self.assertEqual(self.hosts("machine", "slots"), before)

        self.assertIn("(a whole machine: 2 h)", self.run_admin("auto-rebuild", "30m"))
        self.assertEqual(self.cluster.reconfig("auto-rebuild", "30m", "--machine-time", "20m").returncode, 2)
        self.run_admin("auto-rebuild", "30m", "--machine-time", "5h")
        self.assertIn("on, after 30 min (a whole machine: 5 h)", self.run_admin("status"))
        self.assertIn("(a whole machine: 4 h)", self.run_admin("auto-rebuild", "1h", "--machine-time", "default"))

    def test_a_removed_host_gets_its_rack_machine_weight_and_pools_back(self):
        self.run_admin("host", "set", "s4", "--rack", "r7", "--weight", 77)
        self.run_admin("pool", "create", "some", "--code", "repl:3", "--shards", 4, "--plain", "--on", "s1,s2,s3,s4")
        before = self.hosts("address", "rack", "machine", "weight")
        self.run_admin("host", "remove", "s4")
        self.run_admin("host", "set", "s5", "--machine", "m2")  # an edit of the settings while s4 is away
        self.assertIn("gets back: rack r7, machine m1, weight 77, pool some", self.run_admin("host", "add", "s4"))
        self.assertEqual(self.hosts("address", "rack", "machine", "weight"), before)
        self.assertNotIn("weight=", self.run_admin("history") + self.run_admin("history", "--json"))

        self.run_admin("undo")
        self.assertNotIn("s4", self.hosts())
        self.assertIn("gets back: pool some", self.run_admin("host", "add", "s4", "--rack", "", "--machine", "m9",
                                                             "--weight", 5))
        self.assertEqual(self.hosts("rack", "machine", "weight")["s4"], ["", "m9", 5])


def enter_network(machines=MACHINES):
    unshare = ["unshare", "--map-root-user", "--net", "--mount"]
    if not os.environ.get("AREG_TEST_OWN_NETWORK"):
        if harness.run([*unshare, "ip", "link", "set", "lo", "up"]).returncode != 0:
            print("skipped: this user cannot make a network namespace")
            sys.exit(SKIPPED)
        variables = {"AREG_TEST_OWN_NETWORK": "1", "PYTHONPATH": os.path.dirname(harness.__file__)}
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], os.environ | variables)
    must(harness.run(["ip", "link", "set", "lo", "up"]))
    for machine in machines:
        must(harness.run(["ip", "address", "add", f"{machine}/32", "dev", "lo"]))


if __name__ == "__main__":
    enter_network()
    unittest.main()
