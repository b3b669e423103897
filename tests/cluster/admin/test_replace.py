"""
Machines with disks, from init to their replacement, and the rotation of keys.

It runs in namespaces of its own, where an address is a machine. In place of the printed scp and ssh, it runs each host
in its folder.
"""

import json
import re
import shutil
import signal
import unittest
from pathlib import Path

import harness
from admin.test_machines import enter_network
from harness import must

MACHINES = [f"10.0.0.{i}" for i in range(1, 6)]
CONFLICT, INCOMPLETE, REFUSED, UNAVAILABLE = 5, 6, 9, 12
SECONDS_MAX = 120


class Site(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(harness.Clients("replace", secure=True))
        self.setup = self.site.dir / "setup"
        self.site.seeds = str(self.setup / "admin/client.conf")
        self.disks = [self.site.dir / name for name in ("a", "b")]
        self.hosts = {}
        for disk in self.disks:
            disk.mkdir()

    def run_command(self, *words, code=0):
        result = self.site.reconfig(*words)
        self.assertEqual(result.returncode, code, result)
        return (result.stdout + result.stderr).decode()

    def run_json(self, *words, code=0):
        result = self.site.reconfig(*words, "--json")
        self.assertEqual(result.returncode, code, result)
        return json.loads(result.stdout)

    def begin_waiting(self, *words):
        """Returns the command's process, when it waits for the admin."""
        command = self.enterContext(self.site.reconfig_begin(*words))
        self.addCleanup(command.kill)
        while b"waiting for" not in (line := harness.next_line(command.stderr)):
            self.assertIn(b"not stored yet", line)
        return command

    def start(self, *folders):
        """Each host has empty disks of its own."""
        script = 'for disk in "$@"; do mount -t tmpfs disk "$disk"; done; exec "$0" -q --sync none -c "$C"'
        for folder in folders:
            host = harness.start(["env", f"C={folder}/aregd.conf", "unshare", "--mount", "sh", "-ec", script,
                                  harness.program("aregd"), *map(str, self.disks)])
            self.hosts[folder] = self.enterContext(host)
            self.addCleanup(host.kill)

    def lose(self, *folders):
        for folder in folders:
            self.hosts[folder].kill()
            self.hosts[folder].wait()

    def folders(self, *numbers):
        return [self.setup / f"s{number}" for number in numbers]

    def listed_hosts(self):
        return {host["id"]: host for host in json.loads(self.site.reconfig("host", "list", "--json").stdout)["hosts"]}

    def keys(self, name):
        peers = json.loads(must(self.site.reconfig("allow", "list", "--json")).stdout)["peers"]
        return [peer["key"] for peer in peers if peer["name"] == name]

    def key_in(self, path):
        return re.search(r'public = "(\w+)"', path.read_text())[1]

    def await_health(self, is_so=lambda status: True):
        def is_healthy():
            status = json.loads(self.site.reconfig("status", "--json").stdout)
            return status.get("health") == "healthy" and is_so(status)

        harness.wait_until(is_healthy, SECONDS_MAX, "the cluster is healthy")

    def init(self, *flags, machine_count=3, disk_count=2):
        self.disk_list = ",".join(map(str, self.disks[:disk_count]))
        machines = [f"r{i}={machine}" for i, machine in enumerate(MACHINES[:machine_count])]
        printed = self.run_command("init", "--transactional", "--shards", 4, "--disks", self.disk_list,
                                   "-o", self.setup, "--metrics", "none", *flags, *machines)
        self.assertNotIn("pool set", printed)

    def await_spreading(self, host_count):
        harness.wait_until(lambda: b"pools on all hosts" in self.site.reconfig("history").stdout, SECONDS_MAX,
                           "the hosts spread the pool")
        self.run_command("resume")
        self.await_health(lambda status: len(status["hosts"]) == host_count)
        must(self.site.areg("put", "--stdin", stdin=b"".join(b"key%d\tvalue\n" % i for i in range(32))))

    def begin(self, *flags, disk_count=2):
        self.init(*flags, disk_count=disk_count)
        self.start(*self.folders(*range(1, 3 * disk_count + 1)))
        self.await_spreading(3 * disk_count)

    def assert_values(self):
        self.assertEqual(len(must(self.site.areg("ls", "-q")).stdout.split()), 32)
        self.assertEqual(must(self.site.areg("get", "key7")).stdout, b"value")


class Disks(Site):
    def test_the_hosts_found_the_map_and_a_further_machine_is_added_in_one_command(self):
        self.begin("--auto-rebuild", "1h")
        self.assertIn("on, after 60 min", self.run_command("auto-rebuild"))
        self.assertTrue(all(host["slots"] > 0 for host in self.listed_hosts().values()))

        refused = self.run_command("init-host", "--disks", self.disks[1], MACHINES[0], "-o", self.setup, code=2)
        self.assertIn("s2 runs on the disk", refused)
        printed = self.run_command("init-host", "--disks", self.disk_list, MACHINES[3], "-o", self.setup)
        self.assertIn("systemctl enable --now aregd@s8\n", printed)
        for setting in (f'mount = "{self.disks[1]}"', '"256 MiB"', f"{MACHINES[3]}:7601", "127.0.0.1:9601"):
            self.assertIn(setting, (self.setup / "s8/aregd.conf").read_text())
        again = self.run_command("init-host", "--disks", self.disk_list, MACHINES[3], "-o", self.setup, code=CONFLICT)
        self.assertIn(f"{self.setup}/s7 is the folder", again)
        for disk in ("/srv/\N{LATIN SMALL LETTER A WITH DIAERESIS}", '/srv/"', "/srv/\\", "/srv/a;b"):
            self.assertIn("printable ASCII", self.run_command("init-host", "--disks", disk, MACHINES[3], code=2))
        self.start(*self.folders(7, 8))
        self.run_command(*re.search(r"areg-reconfig (host add s7@\S+ s8@\S+)", printed)[1].split())
        self.await_health(lambda status: len(status["hosts"]) == 8)
        self.assert_values()
        printed = self.run_command("init-host", "--disks", "/srv/c", MACHINES[0], "-o", self.setup, "--json")
        further = json.loads(printed)
        self.assertEqual((further["id"], further["address"]), ("s9", f"tcp://{MACHINES[0]}:7602"))

    def test_status_names_the_host_that_the_first_map_waits_for(self):
        self.init("--auto-rebuild", "1h")
        self.start(*self.folders(1, 2))
        advice = b"next: start s3 s5; the hosts of a new cluster wait for each other"
        harness.wait_until(lambda: advice in self.site.reconfig("status").stdout, SECONDS_MAX, "s1 waits for them")
        status = self.run_command("status", code=UNAVAILABLE)
        self.assertNotIn("go on without", status)
        self.assertNotIn("backups", status.partition("if the cluster is not new")[0])
        self.start(*self.folders(3, 4, 5))
        self.await_health(lambda status: status["first_map_waits_for"] == ["s6"])
        self.assertRegex(self.run_command("status"), "waits for the start of s6 .* no automatic rebuild")
        self.assertNotIn("allow del", self.run_command("status"), "the first map will take these hosts")

    @harness.slow
    def test_the_advice_of_status_turns_the_rebuild_on_also_without_the_first_host(self):
        self.init("--auto-rebuild", "1h")
        self.start(*self.folders(1, 2, 3, 4, 5))
        self.await_health()
        self.lose(*self.folders(1))
        printed = self.site.reconfig("status").stdout.decode()
        self.assertRegex(printed, "waits for the start of s1 .*, s6 .* no automatic rebuild")
        for line in re.findall("(?m)^    areg-reconfig (.*)", printed):
            self.run_command(*line.split())
        printed = self.site.reconfig("status").stdout.decode()
        self.assertIn("automatic rebuild: on, after 60 min", printed)
        self.assertNotIn("first map", printed)

    @harness.slow
    def test_a_further_disk_does_not_get_the_port_of_a_host_that_may_return(self):
        self.begin("--auto-rebuild", "10s")
        self.lose(*self.folders(4))
        self.await_health(lambda status: len(status["hosts"]) == 5)
        words = "init-host", "-o", self.setup, "--disks"
        self.assertIn("s4 is the folder", self.run_command(*words, self.disks[1], MACHINES[1], code=CONFLICT))
        self.assertIn("return of s4", self.run_command(*words, "/srv/c,/srv/d", f"{MACHINES[1]}:7601", code=CONFLICT))
        self.assertEqual(self.run_json(*words, "/srv/c", MACHINES[1])["address"], f"tcp://{MACHINES[1]}:7602")
        self.assertIn("may return", self.run_command("replace", "s3", f"{MACHINES[1]}:7601", code=REFUSED))

    def test_a_host_exits_when_its_disk_is_gone_and_its_slots_have_moved(self):
        self.begin()
        host = self.hosts[self.setup / "s2"]
        must(harness.run(["nsenter", "--mount", "-t", str(host.pid), "umount", "--lazy", str(self.disks[1])]))
        harness.wait_until(lambda: b"files lost" in self.site.reconfig("status").stdout, SECONDS_MAX, "s2 notices it")
        self.assertIsNone(host.poll())
        self.run_command("host", "remove", "s2")
        self.assertIn(b"serves no data, so it exits", harness.finish(host, SECONDS_MAX).stderr)
        self.assertEqual(host.returncode, 1)
        self.assert_values()

    @harness.slow
    def test_the_hosts_spread_the_pool_also_if_a_command_has_founded_the_map(self):
        self.init("--auto-rebuild", "1h")
        self.start(*self.folders(1, 2, 3, 4, 5))
        self.await_health()
        self.run_command("pool", "create", "more", "--code", "repl:3", "--shards", 1)
        self.start(*self.folders(6))
        self.await_spreading(6)
        self.assertIn("on, after 60 min", self.run_command("auto-rebuild"))

    @harness.slow
    def test_a_backup_is_restored_while_the_hosts_found_the_map(self):
        self.begin()
        must(self.site.areg("export", "-o", export := self.site.dir / "all.areg"))
        self.lose(*self.hosts)
        shutil.rmtree(self.setup)
        self.init("--auto-rebuild", "1h")
        self.start(*self.folders(1, 2, 3, 4, 5, 6))
        self.run_command("restore", export, "--yes")
        self.await_health(lambda status: len(status["hosts"]) == 6)
        self.assert_values()

    @harness.slow
    def test_the_advice_for_a_rescue_names_the_allow_file_of_each_disk(self):
        self.begin()
        self.lose(*self.folders(3, 4, 5, 6))
        printed = self.run_command("init-host", "--disks", self.disks[0], MACHINES[3], "-o", self.setup, code=4)
        self.assertEqual(re.findall("--file (.*)", printed), ["/etc/areg/s1/allow.conf", "/etc/areg/s2/allow.conf"])


class Replace(Site):
    def assert_replaced(self, before, folders, machine):
        self.await_health()
        after = self.listed_hosts()
        for name, host in before.items():
            self.assertEqual([after[name][field] for field in ("rack", "weight", "slots")],
                             [host[field] for field in ("rack", "weight", "slots")])
        for folder in folders:
            key = self.key_in(folder / "host.secret")
            self.assertEqual(self.keys(folder.name), [key])
            self.assertIn(f"//{machine}:", after[folder.name]["address"])
            self.assertIn(f"{after[folder.name]['address']}/{key}", (self.setup / "admin/client.conf").read_text())
        self.assert_values()

    @harness.slow
    def test_a_lost_machine_is_replaced_by_a_command_that_may_be_interrupted(self):
        self.begin()
        self.run_command("host", "set", "s3", "--weight", 7)
        before = self.listed_hosts()
        words = "replace", MACHINES[1], "-o", self.setup
        self.assertIn(f"ok-to-stop --machine {MACHINES[1]}", self.run_command(*words, code=REFUSED))
        self.lose(*self.folders(3, 4))
        self.assertIn(f"run: areg-reconfig replace {MACHINES[1]} ADDRESS", self.site.reconfig("status").stdout.decode())
        self.assertIn("give --disks", self.run_command(*words[:2], "-o", self.site.dir, code=2))
        self.assertIn("enable --now aregd@s4\n", self.run_command(*words, "--no-wait", code=INCOMPLETE))
        self.assertIn("unfinished", self.run_command(*words, MACHINES[3], code=CONFLICT))
        command = self.begin_waiting(*words)
        command.terminate()
        self.assertEqual(harness.finish(command, SECONDS_MAX).returncode, INCOMPLETE)
        command = self.begin_waiting(*words)
        folders = [self.setup / f"replace-{MACHINES[1]}" / name for name in ("s3", "s4")]
        self.start(*folders)
        must(harness.finish(command, SECONDS_MAX))
        self.assert_replaced(before, folders, MACHINES[1])
        self.assertIn("replaced already", self.run_command(*words))

    def test_a_running_machine_is_replaced_by_one_with_another_address(self):
        self.begin()
        before = self.listed_hosts()
        words = "replace", MACHINES[2], MACHINES[3], "-o", self.site.dir
        self.assertIn("not its rack", self.run_command("replace", "s5", f"{MACHINES[0]}:7604", code=REFUSED))
        self.assertEqual(len(self.keys("s5")), 1)
        waiting = self.run_json(*words, "--no-wait", code=INCOMPLETE)
        folders = [self.site.dir / f"replace-{MACHINES[2]}" / name for name in ("s5", "s6")]
        self.assertEqual(waiting["outcome"], "waiting")
        self.assertEqual([host["directory"] for host in waiting["hosts"]], [str(path.resolve()) for path in folders])
        self.run_command(*words, "--metrics", 9700, code=CONFLICT)
        self.assertIn("is unfinished", self.run_command("rotate", "s5", "-o", self.site.dir, code=CONFLICT))
        self.start(*folders)
        self.run_command("pause")
        self.assertIn("repeat this command", str(self.run_json(*words, code=INCOMPLETE)))
        self.assertNotIn("to wait again", self.run_command(*words, code=INCOMPLETE))
        self.assertEqual(len(self.keys("s5")), 2)
        self.run_command("resume")
        self.assertEqual(self.run_json(*words), waiting | {"outcome": "complete"})
        self.lose(*self.folders(5, 6))
        self.assert_replaced(before, folders, MACHINES[3])

    def test_status_counts_on_the_old_hosts_while_they_are_replaced(self):
        self.begin()
        must(self.site.areg("put", "--stdin", stdin=b"".join(b"big%d\t%s\n" % (i, b"x" * 50000) for i in range(32))))
        words = "replace", MACHINES[2], MACHINES[3], "-o", self.site.dir, "--rate", "1kB/s"
        self.run_command(*words, "--no-wait", code=INCOMPLETE)
        self.start(*(self.site.dir / f"replace-{MACHINES[2]}" / name for name in ("s5", "s6")))
        self.addCleanup(self.enterContext(self.site.reconfig_begin(*words)).kill)

        def tolerance_in_change():
            status = json.loads(self.site.reconfig("status", "--json").stdout)
            is_moving = any(shard["pending"] for shard in status["shards"])
            return is_moving and status["pools"][0]["machine_tolerance"]

        harness.wait_until(tolerance_in_change, SECONDS_MAX, "the change tolerates the loss of a machine")
        self.assertNotIn("no member is on", self.site.reconfig("ok-to-stop", "--machine", MACHINES[2]).stderr.decode())
        self.lose(*self.folders(1))
        shown = self.site.reconfig("status")
        self.assertNotIn(b"unavailable", shown.stdout)
        self.assertNotIn(b"rescue", shown.stdout)

    @harness.slow
    def test_a_replacement_keeps_the_tolerance_and_names_the_keys_and_seeds_that_are_left(self):
        self.disk_list = ",".join(map(str, self.disks))
        self.run_command("init", "--shards", 4, "--disks", self.disk_list, "-o", self.setup, "--metrics", "none",
                         *MACHINES[:3])
        self.start(*self.folders(1, 2, 3, 4, 5, 6))
        self.await_spreading(6)
        refused = self.run_command("replace", "s5", f"{MACHINES[0]}:7604", "-o", self.setup, code=REFUSED)
        self.assertRegex(refused, f"loss of machine {MACHINES[0]}.*host remove s5")
        self.run_command("host", "set", "s5", "s6", "--machine", "node3")
        self.run_command("ok-to-stop", "--machine", "Node3")
        self.run_command("host", "remove", "s6")
        command = self.begin_waiting("replace", "Node3", MACHINES[3], "-o", self.setup)
        self.start(self.setup / "replace-Node3/s5")
        self.assertRegex(must(harness.finish(command, SECONDS_MAX)).stderr, rb"(?s)allow del s6 --all.*their seeds")

    @harness.slow
    def test_a_machine_is_replaced_after_the_automatic_rebuild_has_removed_one_of_its_hosts(self):
        self.begin("--auto-rebuild", "10s")
        self.run_command("host", "set", "s3", "--weight", 7)
        self.lose(*self.folders(3))
        self.await_health(lambda status: len(status["hosts"]) == 5)
        command = self.begin_waiting("replace", MACHINES[1], MACHINES[3], "-o", self.setup)
        folders = [self.setup / f"replace-{MACHINES[1]}" / name for name in ("s3", "s4")]
        self.start(*folders)
        must(harness.finish(command, SECONDS_MAX))
        self.assert_replaced({}, folders, MACHINES[3])
        self.assertEqual([self.listed_hosts()["s3"][field] for field in ("rack", "weight")], ["r1", 7])

    @harness.slow
    def test_the_host_of_one_disk_is_replaced_on_its_ports(self):
        self.begin()
        before = self.listed_hosts()
        self.lose(*self.folders(3))
        words = "replace", "s3", "-o", self.setup
        command = self.begin_waiting(*words)
        folder = self.setup / "replace-s3/s3"
        self.assertEqual(*(re.findall("(?m)^(?:data|storage|limits) .*", (path / "aregd.conf").read_text())
                           for path in (folder, self.setup / "s3")))
        self.start(folder)
        must(harness.finish(command, SECONDS_MAX))
        self.assert_replaced(before, [folder], MACHINES[1])
        self.lose(folder)
        self.assertIn("an earlier replacement", self.run_command(*words, code=CONFLICT))

    @harness.slow
    def test_a_new_machine_may_get_the_disks_of_the_old_one_with_their_data(self):
        self.run_command("init", "--shards", 2, "--metrics", "none", "--auto-rebuild", "1h", "-o", self.setup,
                         *(f"127.0.0.1:{harness.free_port()}" for _ in range(3)))
        self.start(*self.folders(1, 2, 3))
        self.await_spreading(3)
        before = self.listed_hosts()
        for name, address in ("s2", []), ("s3", [f"127.0.0.1:{harness.free_port()}"]):
            self.lose(self.setup / name)
            command = self.begin_waiting("replace", name, *address, "-o", self.setup)
            folder = self.setup / f"replace-{name}" / name
            (self.setup / name / "data").rename(folder / "data")
            self.start(folder)
            must(harness.finish(command, SECONDS_MAX))
            self.assert_replaced(before, [folder], "127.0.0.1")

    @harness.slow
    def test_a_host_of_an_open_cluster_without_a_map_is_replaced(self):
        cluster = self.enterContext(harness.Cluster(hosts=3, code="repl:3", secure=False))
        must(cluster.areg("put", "key", "value"))
        cluster.kill("s2")
        self.site = cluster
        self.run_command("replace", "s7", "-o", cluster.dir, code=3)
        command = self.begin_waiting("replace", "s2", f"127.0.0.1:{harness.free_port()}", "--metrics", "none", "-o",
                                     cluster.dir)
        self.start(cluster.dir / "replace-s2/s2")
        must(harness.finish(command, SECONDS_MAX))
        self.await_health()
        cluster.kill("s1")
        self.assertEqual(must(cluster.areg("get", "key")).stdout, b"value")


class Rotate(Site):
    def install(self, name):
        """The newest file of the host."""
        file = max(self.site.dir.glob(f"{name}-*.secret"), key=lambda path: path.stat().st_mtime_ns)
        shutil.copyfile(file, self.setup / name / "host.secret")
        self.hosts[self.setup / name].send_signal(signal.SIGHUP)
        return self.key_in(file)

    def test_all_keys_are_rotated_and_nobody_is_locked_out(self):
        self.begin(disk_count=1)
        first_seeds = must(self.site.reconfig("seeds")).stdout.decode().strip()
        output = "-o", self.site.dir
        for _ in range(2):
            printed = self.run_command("rotate", "s1", *output, "--no-wait", code=INCOMPLETE)
            self.assertRegex(printed, r"root@10.0.0.1:/etc/areg/s1/host.secret\n.* systemctl reload aregd@s1\n")
            self.assertEqual(len(self.keys("s1")), 2)
        waiting = self.run_json("rotate", "s1", *output, "--no-wait", code=INCOMPLETE)
        self.assertEqual((waiting["outcome"], waiting["key"]), ("waiting", self.key_in(Path(waiting["file"]))))
        self.assertIn("gave up waiting", self.run_command("rotate", "s1", *output, "--timeout", "2s", code=INCOMPLETE))
        for name in ("s1", "s2", "s3"):
            if name == "s3":
                old = "--seeds", first_seeds, "--config", self.site.seeds
                self.assertIn("locked out", self.run_command("rotate", name, *output, *old, code=REFUSED))
            command = self.begin_waiting("rotate", name, *output)
            key = self.install(name)
            must(harness.finish(command, SECONDS_MAX))
            self.assertEqual(self.keys(name), [key])
            self.assert_values()

        self.run_command("rotate", "admin", *output)
        self.run_command("rotate", "admin", *output)
        self.assertIn("using the old key", self.run_command("rotate", "admin", "--finish", code=REFUSED))
        (file,) = self.site.dir.glob("admin-*.secret")
        shutil.copyfile(file, self.setup / "admin/admin.secret")
        for _ in range(2):
            self.run_command("rotate", "admin", "--finish")
            self.assertEqual(self.keys("admin"), [self.key_in(file)])

        self.run_command("allow", "add", "web", "1" * 64, "--role", "read", "--prefix", "app/")
        key = self.run_json("rotate", "web", *output)["key"]
        self.assertIn(f"allow del {key}", self.run_command("rotate", "web", "-o", self.setup, code=REFUSED))
        self.assertEqual(self.run_json("rotate", "web", "--finish")["outcome"], "complete")
        self.assertRegex(self.run_command("allow", "list"), r"web +read +(?!1{64})\w{64} +.*app/")
        self.run_command("rotate", "nobody", code=3)
        self.run_command("allow", "add", "s2", "2" * 64, "--role", "host")
        self.lose(*self.folders(3))
        for name in ("s1", "s2"):
            self.assertIn("s3 does not answer", self.run_command("rotate", name, *output, code=4))

    def test_the_key_of_a_host_that_shares_its_machine_does_not_go_to_the_folder_of_the_service(self):
        self.run_command("init", "--shards", 1, "--metrics", "none", "-o", self.setup,
                         *(f"{MACHINES[0]}:{port}" for port in (7600, 7601, 7602)))
        self.start(*self.folders(1, 2, 3))
        self.await_health()
        printed = self.run_command("rotate", "s2", "-o", self.site.dir, "--no-wait", code=INCOMPLETE)
        self.assertIn("security.secret", printed)
        self.assertNotIn("/etc/areg", printed)


if __name__ == "__main__":
    enter_network(MACHINES)
    harness.main()
