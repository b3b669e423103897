"""
Keys that expire, leases and elections, in the shell and in Python (docs/use/expiry.md).

With AREG_TEST_SLOW=1, the election has 100 rounds, and keys must expire on time.
"""

import asyncio
import json
import math
import os
import pathlib
import pty
import re
import signal
import sys
import time
import unittest
from unittest import mock

import harness
import proxy
from harness import IS_SLOW, SOURCE_DIR, admit
from library import PYTHON_VARIABLES, areg, build

DATE_LAYER = harness.BIN_DIR.parent / "tests/cluster/libdate_layer.so"
SLACK_SECONDS = 0 if IS_SLOW else 5  # The default suite shares the machine.

cluster = harness.Cluster(3, "repl:3", name="expiry", sync="none", transactional=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def lines_of(path):
    return path.read_text().split("\n")[:-1] if path.exists() else []


class Keys(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))

    def test_a_key_lives_for_its_ttl_across_a_change_and_a_jump_of_the_date(self):
        jump = self.enterContext(harness.Workspace("date")).dir / "jump"
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=str(DATE_LAYER), DATE_JUMP=str(jump)))
        moving = self.enterContext(harness.Cluster(4, "repl:3", name="expiry-move", sync="none", transactional=True))
        client = self.enterContext(areg.Client(moving.seeds, timeout=30))
        lease = self.enterContext(client.lease("stays", b"", ttl=2))
        begin = time.monotonic()
        harness.must(moving.areg("put", "goes", "soon", "--ttl", "2s"))
        end = time.monotonic()
        jump.touch()
        self.assertGreater(int(harness.run(["date", "+%s"]).stdout), time.time() + 360 * 86400)
        change = moving.reconfig_begin("apply", "replace", "s1", "s4")

        def is_gone():
            asked = time.monotonic()
            is_there = "goes" in client
            self.assertLess(asked - end if is_there else 0, 3.5 + SLACK_SECONDS)
            return not is_there

        harness.wait_until(is_gone, 30, "the key expires")
        self.assertGreaterEqual(time.monotonic() - begin, 2)
        harness.must(harness.finish(change, 30))
        self.assertEqual(client.list_keys(), [(b"stays", lease.tag)])

    def test_the_shell_writes_and_shows_a_ttl(self):
        harness.must(cluster.areg("put", "shell/a", "1", "shell/b", "", "--ttl", "90s"))
        harness.must(cluster.areg("put", "shell/c", "3", "--if-absent", "--ttl", "90s"))
        for key in ("shell/a", "shell/b", "shell/c"):
            self.assertTrue(30_000 < json.loads(cluster.areg("stat", key, "--json").stdout)["ttl_ms"] <= 90_000)
        self.assertIn(b"\nttl ", cluster.areg("stat", "shell/a").stdout)
        self.assertEqual(cluster.areg("put", "shell/c", "4", "--if-absent", "--ttl", "1s").returncode, 5)
        for ttl in ("0", "3600", "1y"):
            self.assertEqual(cluster.areg("put", "shell/c", "4", "--ttl", ttl).returncode, 2)
        harness.must(cluster.areg("put", "shell/c", "4", "--ttl", "50.5d"))
        self.assertIn(b" s (50 d)\n", cluster.areg("stat", "shell/c").stdout)
        harness.must(cluster.areg("put", "shell/a", "for ever"))
        self.assertNotIn(b"ttl", cluster.areg("stat", "shell/a").stdout)

    def test_a_renewal_keeps_value_and_tag_also_with_encryption(self):
        values = cluster.dir / "values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        for client in (self.client, self.enterContext(areg.Client(cluster.seeds, values=values, timeout=30))):
            tag = client.create("renewed", b"secret", ttl=60)
            for _ in range(2):
                client.renew("renewed", tag, ttl=600)
            self.assertEqual(client.read("renewed"), (b"secret", tag))
            self.assertTrue(500 < client.ttl("renewed") <= 600)
            lasting = client.put("renewed", b"other", base=tag)
            self.assertIsNone(client.ttl("renewed"))
            self.assertRaises(areg.Stale, client.renew, "renewed", tag, ttl=60)
            self.assertRaisesRegex(areg.InvalidArgument, "no TTL", client.renew, "renewed", lasting, ttl=60)
            client.delete("renewed")
            self.assertRaises(areg.Stale, client.renew, "renewed", tag, ttl=60)

    def test_an_update_and_an_increment_set_a_ttl_or_remove_it(self):
        self.assertEqual(self.client.increment("rate", ttl=600), 1)
        self.assertEqual(self.client.increment("rate", 0), 1)
        self.assertTrue(500 < self.client.ttl("rate") <= 600)
        self.client.increment("rate")
        self.assertIsNone(self.client.ttl("rate"))
        self.client.update("rate", lambda old: old + b"0", ttl=100 * 86400)
        self.assertGreater(self.client.ttl("rate"), 99 * 86400)
        self.assertIsNone(self.client.update("rate", lambda _: areg.DELETE, ttl=60))
        self.client.increment("rate", ttl=0.1)
        harness.wait_until(lambda: "rate" not in self.client, 30, "the counter expires")

    def test_the_functions_of_the_c_library_keep_their_promises(self):
        harness.must(harness.run([build(cluster.dir, "expiry.c", "cc", "-std=gnu11")], cluster.seeds))

    def test_a_ttl_out_of_range_is_refused(self):
        for ttl in (0, -1, math.nan, math.inf, 1e10):
            self.assertRaises(areg.InvalidArgument, self.client.put, "bad", b"", ttl=ttl)
        self.assertRaisesRegex(TypeError, "number of seconds", self.client.put, "bad", b"", ttl="30")
        self.assertRaisesRegex(TypeError, "number of seconds", self.client.lease("bad", b"", ttl="30").acquire)
        self.assertRaises(areg.InvalidArgument, self.client.lease("bad", b"", ttl=math.inf).acquire)
        self.client.put("long", b"", ttl=400 * 86400)
        self.assertGreater(self.client.ttl("long"), 399 * 86400)
        self.assertRaisesRegex(ValueError, r"\.tag", self.client.renew, "long", self.client.stat("long"), ttl=1)

    def test_an_import_keeps_the_time_left_or_names_the_way_forward(self):
        full, later = cluster.dir / "full.areg", cluster.dir / "later.areg"
        self.client["saved/lasting"] = b"1"
        tag = self.client.put("saved/lease", b"2", ttl=100)
        self.client.export_to(full, "saved/")
        self.client.renew("saved/lease", tag, ttl=1000)
        self.client.export_to(later, "saved/", since=full)
        with harness.Cluster(3, "repl:3", name="expiry-import", sync="none", decided=True) as target:
            client = self.enterContext(areg.Client(target.seeds, timeout=30))
            result = target.areg("import", full)
            self.assertNotEqual(result.returncode, 0)
            self.assertEqual(list(client), [b"saved/lasting"])
            advice = re.search(r"saved/lease.*run: areg-reconfig ([^;]*); then repeat", result.stderr.decode())
            assert advice, result.stderr
            harness.must(target.reconfig(*advice[1].split()))
            client.import_from(full)
            self.assertTrue(50 < client.ttl("saved/lease") <= 100)
            client.import_from(later)
            self.assertTrue(900 < client.ttl("saved/lease") <= 1000)
            self.assertIsNone(client.ttl("saved/lasting"))
            self.assertGreater(client.stat("saved/lease").tag.z, tag.z)


class Leases(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=30))

    def test_a_lease_outlives_its_ttl_and_the_next_holder_has_a_larger_token(self):
        with self.client.lease("held", b"first", ttl=2) as lease:
            token = lease.token
            self.assertRaises(areg.Busy, self.client.lease("held", b"first", wait=2.5).acquire)
            self.assertEqual(self.client.read("held"), (b"first", lease.tag))
        self.assertNotIn("held", self.client)
        with self.client.lease("held", b"", wait=0) as lease:
            self.assertGreater(lease.token, token)

    def test_a_holder_whose_key_is_overwritten_notices_and_leaves_the_key_alone(self):
        async def hold():
            async with areg.AsyncClient(cluster.seeds) as client, client.lease("taken", b"mine", ttl=1) as lease:
                await client.put("taken", b"mine", ttl=60)
                await asyncio.wait_for(lease.lost.wait(), 30)

        self.assertRaises(areg.LeaseError, asyncio.run, hold())
        self.assertIn("taken", self.client)

    def test_a_command_gets_the_lease_and_gives_its_exit_code(self):
        script = f'sleep 600 & echo $! $AREG_LEASE_TAG; {harness.program("areg")} stat run --json; exit 42'
        result = cluster.areg("lease", "run", "run", "me", "--", "sh", "-c", script)
        self.assertEqual(result.returncode, 42, result.stderr)
        child, tag, status = result.stdout.decode().split()
        self.assertEqual(json.loads(status)["tag"], tag)
        self.assertFalse(is_running(child))
        self.assertNotIn("run", self.client)
        self.assertEqual(cluster.areg("lease", "run", "run", "me", "--", "/no/such/program").returncode, 127)
        self.assertEqual(cluster.areg("lease", "run", "run", "me").returncode, 2)
        self.client["run"] = b"for ever"
        result = cluster.areg("lease", "run", "run", "me", "--wait", "0", "--", "echo", "ran")
        self.assertEqual((result.returncode, result.stdout), (5, b""))
        self.assertIn(b"without a TTL", result.stderr)

    def test_a_signal_reaches_the_command_and_the_key_is_freed(self):
        script = "trap 'exit 7' TERM; echo ready; sleep 600 & wait"
        holder = cluster.areg_begin("lease", "run", "signal", "me", "--ttl", "60s", "--", "sh", "-c", script)
        self.assertEqual(holder.stdout.readline(), b"ready\n")
        holder.terminate()
        self.assertEqual(harness.finish(holder, 30).returncode, 7)
        self.assertNotIn("signal", self.client)

    def test_killing_the_whole_job_or_all_its_areg_processes_ends_the_commands_children(self):
        script = "setsid sleep 600 & echo $PPID $!; wait"
        command = ["setsid", harness.program("areg"), "lease", "run", "job", "me", "--", "sh", "-c", script]
        holder = self.enterContext(harness.start(command, cluster.seeds))
        self.addCleanup(holder.kill)
        guard, child = map(int, holder.stdout.readline().split())
        self.addCleanup(lambda: is_running(child) and os.kill(child, signal.SIGKILL))
        for name in ("comm", "cmdline"):  # what killall and pkill look at
            self.assertNotIn(b"areg", pathlib.Path(f"/proc/{guard}/{name}").read_bytes())
        harness.wait_until(lambda: os.getpgid(guard) != holder.pid != os.getpgid(child), 30, "both leave the job")
        os.killpg(holder.pid, signal.SIGKILL)
        harness.wait_until(lambda: not is_running(child), 30, "the child is killed")

    def test_a_command_reads_the_terminal_and_ctrl_c_ends_the_shells_loop(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        run = f"{harness.program('areg')} lease run typed me --ttl 60s -- cat"
        loop = f"exec <{os.ttyname(terminal)}; for i in 1 2; do {run}; echo next; done"
        shell = harness.start(["env", "--default-signal=INT", "setsid", "bash", "-c", loop], cluster.seeds)
        self.addCleanup(shell.kill)
        os.write(keyboard, b"a line\n")
        self.assertEqual(shell.stdout.readline(), b"a line\n")
        os.write(keyboard, b"\x03")
        result = harness.finish(shell, 30)
        self.assertEqual((result.returncode, result.stdout), (-signal.SIGINT, b""))
        self.assertNotIn("typed", self.client)

    def test_a_holder_that_is_no_longer_admitted_stops_its_command_and_names_that_cause(self):
        closed = self.enterContext(harness.Cluster(1, "repl:1", "closed", sync="none", transactional=True, secure=True))
        web = admit(closed, "web", "write", "--prefix", "web/")
        holder = web.areg_begin("lease", "run", "web/1", "me", "--ttl", "2s", "--", "sh", "-c", "echo; sleep 600")
        self.assertEqual(holder.stdout.readline(), b"\n")
        harness.must(closed.reconfig("allow", "del", "web"))
        result = harness.finish(holder, 30)
        self.assertEqual(result.returncode, 5)
        self.assertRegex(result.stderr, rb"^[^\n]*lease is lost[^\n]*denied")

    def test_a_candidate_reports_a_long_wait_and_a_signal_ends_it(self):
        with self.client.lease("busy", b"first"):
            candidate = cluster.areg_begin("lease", "run", "busy", "second", "--", "echo", "ran")
            self.assertIn(b"waiting for busy", candidate.stderr.readline())
            candidate.terminate()
            result = harness.finish(candidate, 30)
        self.assertEqual((result.returncode, result.stdout), (-signal.SIGTERM, b""))

    def test_a_client_that_waits_for_a_long_lease_notices_a_jump_of_its_date_within_5_s(self):
        self.client.lock("lasting", lease=3600).acquire()
        script = """if True:
            import areg, os, pathlib
            with areg.Client() as client:
                waiting = client.lock("lasting")._acquire(wait=20)
                client._use(waiting.proceed)
                client.lock("lapsing", lease=0.5).acquire()
                client.lock("lapsing").acquire()  # The first waiter has stopped polling by now.
                pathlib.Path(os.environ["DATE_JUMP"]).touch()
                client._run(waiting)"""
        variables = [f"LD_PRELOAD={DATE_LAYER}", f"DATE_JUMP={cluster.dir}/jump", *PYTHON_VARIABLES]
        harness.must(harness.run(["env", *variables, sys.executable, "-Bc", script], cluster.seeds))
        self.assertLess(time.time() - (cluster.dir / "jump").stat().st_mtime, 5 + 3 + SLACK_SECONDS)


class Election(unittest.TestCase):
    TTL = 1.5
    # It ignores SIGTERM, and has a child. Both hold a lock of the kernel, which shows any overlap.
    COMMAND = """trap '' TERM; exec 9>>"$1/mutex"; flock -n 9 && how=alone || how=overlap
                 sleep 600 & echo $2 $how $AREG_LEASE_TOKEN $PPID $! >>"$1/log"; wait"""

    def begin_candidate(self, number):
        command = ["sh", "-c", self.COMMAND, "sh", self.hosts.dir, number]
        return self.hosts.areg_begin("lease", "run", "leader", number, "--ttl", f"{self.TTL}s", "--", *command)

    def await_leader(self, count):
        log = self.hosts.dir / "log"
        harness.wait_until(lambda: len(lines_of(log)) >= count, 30, "a new leader")
        number, how, *numbers = lines_of(log)[count - 1].split()
        return (int(number), how, *map(int, numbers))

    def test_one_command_runs_at_a_time_while_leaders_are_killed_paused_and_cut_off(self):
        self.hosts = self.enterContext(proxy.ProxiedCluster("election", 3, code="repl:3", transactional=True))
        candidates = [self.begin_candidate(number) for number in range(5)]
        faults = ["kill", "pause", "cut off", "pause the machine"] * (25 if IS_SLOW else 1)
        number, _, token, guard, child = self.await_leader(1)
        for count, fault in enumerate(faults, 2):
            leader, begin = candidates[number], time.monotonic()
            paused = {"pause": [leader.pid], "pause the machine": [guard, leader.pid]}.get(fault, [])
            try:
                for pid in paused:
                    os.kill(pid, signal.SIGSTOP)
                if fault == "kill":
                    leader.kill()
                for each in self.hosts.proxies.values() if fault == "cut off" else ():
                    each.bar(leader.pid)
                successor = self.await_leader(count)
            finally:
                for pid in paused:
                    os.kill(pid, signal.SIGCONT)
            self.assertLess(time.monotonic() - begin, self.TTL + 2 + SLACK_SECONDS, fault)
            self.assertEqual(successor[1], "overlap" if fault == "pause the machine" else "alone", fault)
            self.assertGreater(successor[2], token)
            self.assertEqual(harness.finish(leader, 30).returncode, -signal.SIGKILL if fault == "kill" else 5, fault)
            self.assertFalse(is_running(child))
            for each in self.hosts.proxies.values():
                each.heal()
            candidates[number] = self.begin_candidate(number)
            number, _, token, guard, child = successor

    def test_a_create_with_an_unknown_outcome_makes_no_holder_and_delays_the_next_by_one_ttl(self):
        hosts = self.enterContext(proxy.ProxiedCluster("unknown", 3, code="repl:3", transactional=True))
        client, value = self.enterContext(areg.Client(hosts.seeds, timeout=30)), bytes(200_000)
        client.get("leader")
        hosts.swallow(["s2", "s3"], len(value) // 2)
        ttl = 3  # It runs on s1 from now on, and must last until the stat.
        self.assertRaises(areg.MaybeApplied, client.lease("leader", value, ttl=ttl, wait=0, timeout=0.7).acquire)
        hosts.hosts["s3"].kill()  # Every read now finds the write on s1, and completes it.
        hosts.swallow(["s2"], None)
        hosts.proxies["s2"].cut()
        abandoned = client.stat("leader").tag
        with client.lease("leader", value, wait=ttl + 2 + SLACK_SECONDS) as lease:
            self.assertGreater(lease.token, abandoned.z)

    def test_the_manuals_servers_find_each_other_and_replace_their_leader(self):
        (example,) = re.findall(r"(?ms)^```python\n(.*?)^```", (SOURCE_DIR / "docs/use/expiry.md").read_text())
        self.assertLessEqual(len(example.splitlines()), 40)

        def begin(name):
            command = ["env", *PYTHON_VARIABLES, sys.executable, "-Bc", example, name, f"{name}:80"]
            server = self.enterContext(harness.start(command, cluster.seeds))
            self.addCleanup(server.kill)
            os.set_blocking(server.stdout.fileno(), False)
            return server

        def await_view(server, leader, *names):
            view = str([("web/leader", leader), *((f"web/servers/{name}", f"{name}:80") for name in names)]).encode()
            output = bytearray()
            harness.wait_until(lambda: output.extend(server.stdout.read() or b"") or view in output, 30, view)

        first = begin("a")
        await_view(first, "a", "a")
        other = "b \u00e9\udcff"  # ends with a byte that is not UTF-8
        second = begin(other)
        await_view(second, "a", "a", other)
        first.kill()
        await_view(second, other, other)


if __name__ == "__main__":
    harness.main()
