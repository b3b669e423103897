"""areg-lab exp on several machines: each is a network namespace with a real sshd, and a clock of its own."""

import contextlib
import csv
import ctypes
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

import harness
import machines
from harness import slow

SSHD = "/usr/sbin/sshd"
HOSTILE = "-a b'\"$(touch pwned);\n`touch pwned`\\"
HEAD = 'title = "t"; checks = [ "linearizable", "no-failures" ];\n'
CLUSTER = 'cluster : { code = "rs:3,1"; sync = false; };\n'
# With a time instead of a count, operations that a busy machine delays past the end would count as failed.
LOAD = 'workload : { readers = 2; writers = 1; keys = 4; value = "1KiB"; rate = 100; ops = %d; };\n'


def rows(run_dir, name):
    with open(run_dir / name, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def ops_in_timeline(run_dir, window_s):
    """The window in which a load ends is shorter than the others."""
    seconds = {(row["point"], row["repeat"]): float(row["seconds"]) for row in rows(run_dir, "points.csv")}
    total = 0
    for row in rows(run_dir, "timeline.csv"):
        left_s = seconds[row["point"], row["repeat"]] - float(row["time_s"])
        total += float(row["ops_per_s"]) * (left_s if 1e-6 < left_s < window_s else window_s)
    return total


def clocks(path):
    return {op["clock_id"] for op in map(json.loads, path.read_text().splitlines())}


class Testbed:
    """Machine i has the address 10.9.0.i, and its clock is 3 i hours ahead. areg-lab runs beside their bridge."""

    def __init__(self, stack, count):
        self.dir = stack.enter_context(harness.Workspace("testbed")).dir
        self.stack, self.network = stack, machines.start_network(stack)
        self.inside = ["nsenter", f"--net={self.network}"]
        (self.dir / "ssh").symlink_to(shutil.which("ssh"))
        self.shell("ip link set lo up && ip address add 10.9.0.254/24 dev br0")
        harness.must(harness.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.dir / "key"]))
        self.base = self.dir / HOSTILE
        self.base.mkdir()
        (self.base / "bin").symlink_to(harness.BIN_DIR.resolve())
        (self.dir / "sshd.conf").write_text(
            f"HostKey {self.dir}/key\nAuthorizedKeysFile {self.dir}/key.pub\nStrictModes no\nPidFile none\n"
            "KexAlgorithms curve25519-sha256\nLogLevel INFO\n")
        (self.dir / "ssh.conf").write_text(
            f"IdentityFile {self.dir}/key\nUserKnownHostsFile {self.dir}/known\nLogLevel ERROR\n")
        (self.dir / "known").write_text("10.9.0.* " + (self.dir / "key.pub").read_text())
        self.networks = [self.boot(stack, number) for number in range(1, count + 1)]

    def shell(self, script):
        harness.must(harness.run([*self.inside, "sh", "-c", script]))

    def enter(self):
        """Move the test beside the bridge, so that its own hosts can listen at 10.9.0.254."""
        def move(file):
            assert ctypes.CDLL(None).setns(file.fileno(), 0) == 0
        self.stack.callback(move, self.stack.enter_context(open("/proc/thread-self/ns/net", "rb")))
        with open(self.network, "rb") as file:
            move(file)

    def boot(self, stack, number):
        script = f'mount -t tmpfs none /run && mkdir /run/sshd && ip link set lo up && exec {SSHD} -D -e -f "$0"'
        sshd = machines.start(stack, ["unshare", "--net", "--mount", "--time", f"--monotonic={number * 10800}",
                                      "sh", "-c", script, str(self.dir / "sshd.conf")])
        assert b"listening" in sshd.stderr.readline()
        self.shell(f"ip link add m{number} type veth peer name eth0 netns {sshd.pid} && "
                   f"ip link set m{number} master br0 up && nsenter --net -t {sshd.pid} "
                   f"sh -c 'ip address add 10.9.0.{number}/24 dev eth0 && ip link set eth0 up'")
        return os.readlink(f"/proc/{sshd.pid}/ns/net")

    def command(self, experiment, hosts, clients, *flags, timeout="60s", more="", programs=None, draws=False):
        """Without `draws`, areg-lab finds no Python, which saves the time for figures."""
        def listed(numbers):
            return ", ".join(f'{{ ssh = "10.9.0.{n}"; address = "10.9.0.{n}"; }}' if isinstance(n, int) else n
                             for n in numbers)
        (self.dir / "testbed.cfg").write_text(
            f'testbed : {{ ssh_config = "ssh.conf"; timeout = "{timeout}"; {more}\n'
            f'programs = {json.dumps(str(programs or self.base / "bin"))};\n'
            f'dir = {json.dumps(str(self.base / "data"))};\n'
            f"hosts = ( {listed(hosts)} ); clients = ( {listed(clients)} ); }};\n")
        if "\n" in experiment:
            (self.dir / "exp.cfg").write_text(experiment)
            experiment = self.dir / "exp.cfg"
        return [*self.inside, "env", f"PATH={os.environ['PATH'] if draws else self.dir}", harness.program("areg-lab"),
                "exp", "run", experiment, "--testbed", self.dir / "testbed.cfg", "-o", self.dir / "run", *flags]

    def run(self, *arguments, **options):
        """Run an experiment whose checks must pass; returns its points."""
        shutil.rmtree(self.dir / "run", ignore_errors=True)
        harness.must(harness.run(self.command(*arguments, **options), seconds_max=300))
        assert self.leftovers() == []
        return rows(self.dir / "run", "points.csv")

    def leftovers(self):
        found = list(self.base.glob("data/*"))
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if os.readlink(process / "ns/net") in self.networks and "areg" in (process / "comm").read_text():
                    found.append(process)
        return found

    def await_load(self):
        harness.wait_until(lambda: any(b'"read"' in path.read_bytes() for path in self.base.glob("data/*/history-*")),
                           60, "the load runs")


def version_number(op):
    return int(op["version"].split(".")[0])


class OnMachines(unittest.TestCase):
    def make(self, count):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        bed = Testbed(stack, count)
        return bed, bed.dir / "run"

    def test_hosts_clients_and_events_run_on_their_machines_and_leave_nothing(self):
        bed, run_dir = self.make(3)
        events = ('events = ( { at = "100ms"; do = "kill"; host = "s2"; }, { at = "200ms"; do = "start"; host = "s2"; '
                  '}, { at = "300ms"; do = "reconfigure"; words = "replace s3 s4"; } );\n')
        # A load does not wait for the events, so it must last long enough to meet the new configuration.
        experiment = HEAD + CLUSTER + LOAD % 800 + events
        harness.must(harness.run(bed.command(experiment, [1, 2], [2, 3], "--set",
                                             "cluster.secure=true", "--set", "cluster.delay=2ms"), seconds_max=120))
        self.assertEqual(bed.leftovers(), [])
        points = rows(run_dir, "points.csv")
        self.assertAlmostEqual(sum(int(row["ok"]) for row in points), 800, delta=3)
        self.assertEqual(round(ops_in_timeline(run_dir, 0.1)), sum(int(row["ops"]) for row in points))
        for row in points:
            self.assertEqual(row["configuration_max"], "1")
            self.assertGreater(float(row["min_us"]), 4000)
            self.assertGreater(float(row["hosts_cpu_us_per_op"]), 0)
            self.assertGreater(float(row["stored_values_mean"]), 1)
        self.assertEqual(len(rows(run_dir, "events.csv")), 3)
        history = [json.loads(line) for line in (run_dir / "history-0-0.jsonl").read_text().splitlines()]
        self.assertEqual({op["client"] for op in history if "client" in op}, {0, 1, 2})
        told = json.loads((run_dir / "manifest.json").read_text())["testbed"]
        self.assertEqual([machine["ssh"] for machine in told["clients"]], ["10.9.0.2", "10.9.0.3"])
        other = harness.run(bed.command(experiment, [1], [2], "--set",
                                        "cluster.secure=true", "--set", "cluster.delay=2ms"))
        self.assertIn(b"was begun with another testbed", other.stderr)

    def test_ctrl_c_leaves_nothing(self):
        bed, _ = self.make(1)
        run = harness.start(bed.command(HEAD + CLUSTER + LOAD % 60000, [1], [1]))
        bed.await_load()
        run.send_signal(signal.SIGINT)
        self.assertEqual((harness.finish(run, 60).returncode, bed.leftovers()), (1, []))

    @slow
    def test_ctrl_c_a_kill_and_lost_machines_leave_nothing_and_the_run_continues(self):
        bed, run_dir = self.make(4)
        experiment = HEAD + CLUSTER + LOAD % 300
        for ending, lost in ((signal.SIGINT, None), (signal.SIGKILL, None), (None, 2), (None, 4)):
            run = harness.start(bed.command(experiment, [1, 2, 3], [1, 4], timeout="60s" if ending else "3s"))
            bed.await_load()
            if ending:
                run.send_signal(ending)
            else:
                bed.shell(f"ip link set m{lost} nomaster")
            result = harness.finish(run, 60)
            self.assertNotEqual(result.returncode, 0)
            if ending == signal.SIGINT:
                self.assertEqual(bed.leftovers(), [])
            harness.wait_until(lambda: not bed.leftovers(), 30, "the machines clean up")
            if lost:
                self.assertIn(f"machine 10.9.0.{lost} is lost", result.stderr.decode())
                bed.shell(f"ip link set m{lost} master br0")
        harness.must(harness.run(bed.command(experiment, [1, 2, 3], [1, 4]), seconds_max=120))
        self.assertEqual(len(rows(run_dir, "points.csv")), 2)

    def test_a_machine_that_cannot_be_used_is_named_with_the_reason(self):
        bed, _ = self.make(1)  # Nothing gets measured, so each new testbed may use the same directory.
        (bed.dir / "areg-lab").write_text("#!/bin/sh\necho welcome; echo areg-lab agent 0.0.1; cat >/dev/null\n")
        (bed.dir / "areg-lab").chmod(0o755)
        dash = f'{{ ssh = "-oProxyCommand=touch {bed.dir}/pwned"; address = "10.9.0.1"; }}'
        for host, programs, said in ((1, bed.dir / "none", "none/areg-lab"), (1, bed.dir, "has areg-lab 0.0.1, but"),
                                     (dash, None, "cannot start areg-lab on machine -oProxy"),
                                     ('{ ssh = "10.9.0.1"; address = "10.9.0.7"; }', None, "no address of this")):
            result = harness.run(bed.command(HEAD + CLUSTER + LOAD % 100, [host], [], programs=programs))
            self.assertIn(said, result.stderr.decode())
            self.assertEqual(b'"programs"' in result.stderr, programs == bed.dir / "none")
            self.assertEqual((result.returncode, bed.leftovers()), (1, []))
        self.assertFalse((bed.dir / "pwned").exists())

    def test_mistakes_in_a_testbed_are_refused_with_their_line(self):
        bed, _ = self.make(0)
        (bed.dir / "readers").mkdir()  # The directory of a run does not hide the experiment.
        for setting, said in (('address = "10.9.0.1:7600";', b'testbed.cfg:4: "address" must be'),
                              ('address = "10.9.0.1"; ssh_config = "none";', b"testbed.cfg:4: cannot read")):
            result = harness.run(bed.command("readers", [f'{{ ssh = "10.9.0.1"; {setting} }}'], []), cwd=bed.dir)
            self.assertIn(said, result.stderr)
            self.assertEqual(result.returncode, 2)

    def test_a_running_cluster_keeps_its_keys_and_its_settings(self):
        bed, run_dir = self.make(0)
        with harness.Cluster(hosts=3, code="repl:3") as cluster:
            harness.must(cluster.areg("put", "k0", "mine"))
            more = f'running : {{ seeds = "{cluster.seeds}"; }};'
            refused = harness.run(bed.command(HEAD + CLUSTER + LOAD % 30, [], [], more=more)[2:])
            self.assertIn(b"add --set cluster.code=repl:3", refused.stderr)
            harness.must(harness.run(bed.command(HEAD + LOAD % 30, [], [], more=more)[2:], seconds_max=120))
            self.assertEqual({(row["code"], row["stored_values_max"]) for row in rows(run_dir, "points.csv")},
                             {("repl:3", "")})
            self.assertEqual(cluster.areg("ls").stdout.split(), [b"k0"])
            self.assertEqual(cluster.areg("get", "k0").stdout, b"mine")

    def test_a_running_cluster_keeps_no_part_of_a_log(self):
        bed, run_dir = self.make(0)
        with harness.Cluster(hosts=1, code="repl:1", sync="none", transactional=True) as cluster:
            load = 'workload : { logs = 1; writers = 1; value = "3KiB"; ops = 40; };\n'
            more = f'running : {{ seeds = "{cluster.seeds}"; }};'
            harness.must(harness.run(bed.command(HEAD + load, [], [], more=more)[2:], seconds_max=120))
            self.assertEqual([row["ok"] for row in rows(run_dir, "points.csv")], ["40"])
            self.assertEqual(cluster.areg("ls").stdout, b"")

    @slow
    def test_remote_clients_stream_objects_to_new_hosts_and_to_a_running_cluster(self):
        bed, _ = self.make(2)
        bed.enter()
        load = 'workload : { readers = 1; writers = 1; keys = 2; value = "5MiB"; ops = 8; };\n'
        points = bed.run(HEAD + CLUSTER + load, [1, 2], [1, 2], "--set", "cluster.pool=objects",
                         "--set", "cluster.secure=true")
        self.assertAlmostEqual(float(points[0]["stored_values_rest"]), 3, delta=0.1)
        cluster = bed.stack.enter_context(harness.Clients("running", secure=False))
        addresses = {f"s{i}": f"tcp://10.9.0.254:{harness.free_port()}" for i in (1, 2, 3)}
        harness.start_genesis(bed.stack, cluster, addresses, code="repl:3")
        harness.must(cluster.reconfig("pool", "create", "media", "--objects", "--code", "rs:3,1", "--shards", "2"))
        harness.must(cluster.areg("put", "--pool", "media", "k0", "mine"))
        points = bed.run(HEAD + load, [], [1, 2], more=f'running : {{ seeds = "{cluster.seeds}"; pool = "media"; }};')
        self.assertEqual({row["pool"] for row in points}, {"objects"})
        self.assertEqual(cluster.areg("ls", "--pool", "media").stdout.split(), [b"k0"])
        harness.wait_until(lambda: cluster.status()["s1"]["status"]["store"]["fragment_bytes"] < 1 << 20, 20,
                           "the trial's pieces are gone")

    @slow
    def test_remote_clients_use_a_pool_of_a_secure_running_cluster_with_a_limited_key(self):
        bed, run_dir = self.make(2)
        bed.enter()
        cluster = bed.stack.enter_context(harness.Clients("running", secure=True))
        addresses = {f"s{i}": f"tcp://10.9.0.254:{harness.free_port()}" for i in (1, 2, 3)}
        harness.start_genesis(bed.stack, cluster, addresses, code="repl:3")
        harness.must(cluster.reconfig("pool", "create", "bench", "--code", "rs:3,1", "--shards", "2"))
        harness.must(cluster.reconfig("allow", "add", "lab", harness.keygen(cluster.dir, "lab"), "--role", "write",
                                      "--pool", "bench", "--prefix", "lab/"))
        harness.must(cluster.areg("put", "--pool", "bench", "lab/k0", "mine"))
        more = f'running : {{ seeds = "{cluster.where(key="lab")}"; pool = "%s"; prefix = "%s"; }};'
        points = bed.run(HEAD + LOAD % 100, [], [1, 2], "--set", "workload.updates=true",
                         more=more % ("bench", "lab/"))
        self.assertEqual({(row["code"], row["pool"], row["shards"], row["secure"]) for row in points},
                         {("rs:3,1", "transactional", "2", "1")})
        self.assertEqual(len(clocks(run_dir / "history-0-0.jsonl")), 2)
        shutil.rmtree(run_dir)
        for pool, prefix, said in (("none", "lab/", b'no pool "none"'), ("bench", "other/", b"cannot write every key")):
            refused = harness.run(bed.command(HEAD + LOAD % 100, [], [1], more=more % (pool, prefix)))
            self.assertIn(said, refused.stderr)
        shutil.rmtree(run_dir)
        run = harness.start(bed.command(HEAD + LOAD % 60000, [], [1, 2], more=more % ("bench", "lab/")))
        bed.await_load()
        run.send_signal(signal.SIGINT)
        self.assertIn(b"interrupted", harness.finish(run, 60).stderr)
        self.assertEqual(cluster.areg("ls", "--pool", "bench").stdout.split(), [b"lab/k0"])
        self.assertEqual((cluster.areg("ls").stdout, bed.leftovers()), (b"", []))

    @slow
    def test_groups_keep_their_own_figures_and_histories(self):
        bed, run_dir = self.make(3)
        groups = ('workload : { keys = 4; run = "20s"; };\n'
                  'groups : { big : { writers = 3; value = "30KiB"; ops = 50; };\n'
                  '           small : { readers = 1; value = "100B"; ops = 7; };\n'
                  '           turns : { writers = 2; value = "100B"; ops = 21; dist = "in-turn"; }; };\n')
        points = {row["op"]: row for row in bed.run(HEAD + CLUSTER + groups, [1], [2, 3])}
        self.assertEqual({op: row["ok"] for op, row in points.items()},
                         {"big.write": "50", "small.read": "7", "turns.write": "21"})
        self.assertAlmostEqual(float(points["big.write"]["sent_values_per_op"]), 3, delta=0.1)
        self.assertEqual([len(clocks(run_dir / f"history-0-0-{name}.jsonl")) for name in ("big", "small", "turns")],
                         [2, 1, 1])

    @slow
    def test_a_pause_stalls_the_load_and_a_bandwidth_limits_it(self):
        bed, _ = self.make(3)
        events = ('events = ( { at = "200ms"; do = "pause"; host = "s1"; }, { at = "200ms"; do = "pause"; host = "s2"; '
                  '}, { at = "1200ms"; do = "resume"; host = "s2"; } );\n')
        for row in bed.run(HEAD + CLUSTER + LOAD % 300 + events, [1, 2], [3]):
            self.assertGreater(float(row["max_us"]), 500000)
        load = 'workload : { writers = 4; value = "100kB"; keys = 4; ops = 20; };\n'
        (row,) = bed.run(HEAD + CLUSTER + load, [1, 2], [2, 3], "--set", "cluster.bandwidth=1MB/s")
        self.assertLess(float(row["ops_per_s"]), 11)

    @slow
    def test_an_experiment_of_the_simulator_runs_with_real_processes(self):
        bed, run_dir = self.make(2)
        experiment = HEAD + 'backend = "sim";\n' + CLUSTER + LOAD % 30
        self.assertEqual({row["backend"] for row in bed.run(experiment, [1], [2])}, {"local"})
        command = [harness.program("areg-lab"), "exp", "run", bed.dir / "exp.cfg", "-o"]
        self.assertIn(b"was begun with another testbed", harness.run([*command, run_dir]).stderr)
        harness.must(harness.run([*command, bed.dir / "real", "--real"], seconds_max=120))
        self.assertEqual({row["backend"] for row in rows(bed.dir / "real", "points.csv")}, {"local"})

    @slow
    def test_anomalies_of_functions_do_not_depend_on_the_machines_clocks(self):
        bed, _ = self.make(3)
        points = bed.run("causal-cache", [1], [2, 3], "--set", "workload.reads=90")
        self.assertEqual([row["cache"] for row in points if float(row["causal_anomalies"]) > 0], ["age"])
        # Short values list few writers, so the order of two values is known only from their times.
        load = ('title = "t"; checks = [ "no-failures", "partial-reads" ];\n'
                'cluster : { code = "repl:3"; pool = "transactional"; sync = false; };\n'
                'workload : { functions = "transactions"; writers = 2; keys = 32; dist = "zipf:0.99"; value = "128B";\n'
                '             ops = 600; };\n')
        self.assertEqual([row["partial_reads"] for row in bed.run(load, [1], [2, 3])], ["0"])

    @slow
    def test_an_experiment_of_the_paper_on_eight_machines_is_linearizable_and_a_falsified_history_is_not(self):
        bed, run_dir = self.make(8)
        harness.must(harness.run(bed.command("readers", range(1, 6), range(6, 9), "--set", "cluster.delay=5ms",
                                             "--repeats", "1", draws=True), seconds_max=600))
        self.assertEqual({row["passed"] for row in rows(run_dir, "checks.csv")}, {"1"})
        path = sorted(run_dir.glob("history-*"))[-1]
        lines = [json.loads(line) for line in path.read_text().splitlines()]
        starts = [op["start_ns"] for op in lines if "start_ns" in op]
        self.assertGreater(max(starts) - min(starts), 5 * 3600e9)
        harness.must(harness.run([harness.program("areg-lab"), "check", path]))
        # The most often replaced value has been outdated for much longer than the error of the clocks.
        last = max((op for op in reversed(lines) if op.get("op") == "read"), key=version_number)
        first = min((op for op in lines if op.get("op") == "write" and op["key"] == last["key"]), key=version_number)
        self.assertGreater(version_number(last), version_number(first) + 1)
        last.update({name: first[name] for name in ("value_hash", "version")})
        path.write_text("".join(json.dumps(op) + "\n" for op in lines))
        result = harness.run([harness.program("areg-lab"), "check", path])
        self.assertIn(b"not linearizable", (result.stdout + result.stderr).lower())


if __name__ == "__main__":
    if not os.path.exists(SSHD) or os.geteuid() != 0 or subprocess.call(["unshare", "--net", "--time", "true"]) != 0:
        print("skipped: it needs sshd, and root with namespaces")
        sys.exit(77)
    harness.main()
