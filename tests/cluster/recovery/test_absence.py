#!/usr/bin/env python3
"""
Silence is not absence: hosts that have left, are fenced or have lost their data cannot say that a pool or a value does
not exist. Also the first start of a host, and clones of a handle after the cluster has moved.
"""

import asyncio
import contextlib
import json
import shlex
import signal
import time
import unittest

import harness
import s3_harness
from harness import IS_SLOW, must, wait_until
from library import areg

NOT_FOUND, UNAVAILABLE = 3, 4
FIRST, LATER = ("s1", "s2", "s3"), ("s4", "s5", "s6")
PATIENT = "--timeout", "30s"
HASTY = "--timeout", "500ms"


def move(cluster):
    """Replace all three hosts."""
    added = cluster.add_hosts(*LATER)
    must(cluster.reconfig("apply", *(word for old, new in zip(FIRST, added) for word in ("replace", old, new))))
    cluster.addresses |= {host: row["address"] for host, row in cluster.hosts().items()}


def through(cluster, *hosts):
    """The same cluster, for programs that have only these seeds."""
    other = cluster.with_programs(cluster.bin_dir)
    other.seeds = cluster.where(*hosts)
    return other


def addresses_of(*hosts):
    return {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in hosts}


class FormerSeeds(unittest.TestCase):
    """The first hosts have left before the map was founded, and still run. Clients have only these as seeds."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "repl:3", name="former", sync="none"))
        move(cls.cluster)
        present = through(cls.cluster, *LATER)
        must(present.reconfig("pool", "create", "shop", "--code", "repl:3", "--shards", 1))
        must(present.reconfig("host", "add", *cls.cluster.add_hosts("s7")))
        must(present.areg("put", "--pool", "shop", "order", "paid", *PATIENT))
        cls.first = through(cls.cluster, *FIRST)
        cls.path = cls.cluster.dir / "backup.areg"

    def test_commands_find_the_map_and_its_pools(self):
        self.assertEqual(must(self.first.areg("get", "--pool", "shop", "order", *PATIENT)).stdout, b"paid")
        must(self.first.areg("export", "-o", self.path, *PATIENT))
        self.assertIn(b"paid", self.path.read_bytes())
        must(self.first.areg("import", self.path, "--keep-existing", *PATIENT))
        self.assertIn(b"pool shop", must(self.first.reconfig("status", "--pool", "shop", *PATIENT)).stdout)
        self.assertIn(b"shop", must(self.first.reconfig("history", *PATIENT)).stdout)
        self.assertIn(b"later changes", must(self.first.reconfig("throttle", "none", *PATIENT)).stdout)
        self.assertEqual(self.first.reconfig("status", "--pool", "shoe", *PATIENT).returncode, NOT_FOUND)

    def test_ping_finds_the_hosts_of_the_map(self):
        wait_until(lambda: sorted(self.first.status()) == [*LATER, "s7"], 30, "ping shows the present hosts")


class FencedSeed(unittest.TestCase):
    def test_beside_a_fenced_host_no_command_says_that_there_is_no_pool(self):
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="fenced", sync="none"))
        must(cluster.reconfig("pool", "create", "shop", "--code", "repl:3", "--shards", 1))
        cluster.stop("s1")
        (cluster.dir / "s1" / "wal.0").unlink()
        cluster.start_hosts("s1")
        cluster.pause("s2", "s3")
        timeout = "--timeout", "1500ms"
        children = [
            cluster.areg_begin("get", "--pool", "shop", "order", *timeout),
            cluster.areg_begin("export", "--pool", "shop", "-o", cluster.dir / "none.areg", *timeout),
            cluster.reconfig_begin("status", "--pool", "shop", *timeout),
            cluster.reconfig_begin("pool", "delete", "shop", "--yes", *timeout),
            cluster.reconfig_begin("pause", *timeout),
        ]
        for result in [harness.finish(child, harness.COMMAND_SECONDS_MAX) for child in children]:
            self.assertEqual(result.returncode, UNAVAILABLE, result)


class Clones(unittest.TestCase):
    """Python runs ping, export and the renewal of leases on clones of the client's handle."""

    def test_clones_follow_a_cluster_that_has_moved(self):
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="clones", sync="none", decided=True, shards=4))
        idle = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        idle.put("key", b"1")

        async def move_and_call():
            async with areg.AsyncClient(cluster.seeds, timeout=30) as client:
                await client.put("key", b"2")
                move(cluster)
                await client.put("key", b"moved")
                cluster.stop(*FIRST)
                await client.export_to(cluster.dir / "async.areg")
                return await client.ping()

        for hosts in asyncio.run(move_and_call()), idle.ping():
            self.assertEqual(sorted(host.id for host in hosts if host.is_up), list(LATER))
        idle.export_to(cluster.dir / "idle.areg")
        for name in "async.areg", "idle.areg":
            self.assertIn(b"moved", (cluster.dir / name).read_bytes())

    def test_a_lease_is_kept_while_the_cluster_moves(self):
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="lease", sync="none", transactional=True))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=30))
        with client.lease("held", b"mine", ttl=15) as held:
            move(cluster)
            cluster.stop(*FIRST)
            with client.lease("later", b"mine", ttl=15) as later:
                old_end = time.monotonic() + 15
                wait_until(lambda: time.monotonic() + min(held.lease_left, later.lease_left) > old_end, 30, "renewals")
                self.assertFalse(held.lost.is_set() or later.lost.is_set())


class MovedGateway(s3_harness.S3Test):
    def test_a_gateway_follows_a_cluster_that_has_moved(self):
        self.start(cluster=self.enterContext(s3_harness.new_cluster(3, "repl:3", name="gateway")))
        self.s3.put(self.path, s3_harness.SMALL).expect()
        move(self.cluster)
        self.cluster.stop(*FIRST)
        self.assert_holds(s3_harness.SMALL)
        self.s3.put(self.path, s3_harness.LARGE).expect()
        self.assert_holds(s3_harness.LARGE)
        self.assertEqual(self.s3.get(self.bucket).expect().texts("Contents/Key"), ["key"])
        self.new_bucket()


class EmptiedPool(unittest.TestCase):
    """All members of the pool meta start with empty directories."""

    def start(self, default, code, meta):
        self.cluster = self.enterContext(harness.Clients("emptied"))
        self.meta = meta
        members = ", ".join(f'"{host}"' for host in meta)
        self.hosts = harness.start_genesis(
            self.enterContext(contextlib.ExitStack()),
            self.cluster,
            addresses_of(*sorted({*default, *meta})),
            "--sync",
            "none",
            code=code,
            on=default,
            more_pools=[f'{{ name = "meta"; prefix = "meta/"; code = "repl:{len(meta)}"; on = [ {members} ]; }}'],
        )
        must(self.cluster.areg("put", "meta/owner", "ann", *PATIENT))

    def found_map(self):
        must(self.cluster.reconfig("pool", "create", "shop", "--code", "repl:3", "--shards", 1))

    def restart_meta(self, change=lambda directory: None):
        for host in self.meta:
            self.hosts[host].kill()
            change(self.cluster.dir / host)
        for host, read_fd in [(host, self.hosts[host].begin()) for host in self.meta]:
            self.hosts[host].await_ready(read_fd)

    def empty_meta(self):
        self.restart_meta(lambda directory: directory.rename(directory.with_suffix(".old")))

    def assert_unavailable(self):
        result = self.cluster.areg("get", "meta/owner", *HASTY)
        self.assertEqual(result.returncode, UNAVAILABLE, result)

    def await_refusal(self):
        for host in self.meta:
            wait_until(lambda: "has lost its data" in self.hosts[host].log_path.read_text(), 30, f"{host} is refused")

    def signal_others(self, number):
        for host in self.hosts.keys() - set(self.meta):
            self.hosts[host].process.send_signal(number)

    def test_it_waits_for_the_hosts_of_a_wider_pool_and_serves_again_with_its_old_directories(self):
        self.start([*FIRST, "s4", "s5"], "repl:5", FIRST)
        self.signal_others(signal.SIGSTOP)
        self.empty_meta()
        self.assert_unavailable()
        self.signal_others(signal.SIGCONT)
        self.await_refusal()
        self.assert_unavailable()
        advice = self.cluster.reconfig("status", "--timeout", "2s").stdout.decode().partition("\nnext: ")[2]
        self.assertRegex(advice, "^restart s1 s2 s3 with the old data directories.*\n  if that is impossible: ")

        def bring_back(directory):
            directory.rename(directory.with_suffix(".empty"))
            directory.with_suffix(".old").rename(directory)

        self.restart_meta(bring_back)
        self.assertEqual(must(self.cluster.areg("get", "meta/owner", *PATIENT)).stdout, b"ann")

    def test_a_sole_member_stays_refused_after_its_rebuild_in_another_pool(self):
        self.start(FIRST, "repl:3", ["s1"])
        self.empty_meta()
        self.await_refusal()
        must(self.cluster.reconfig("apply", "--pool", "default", "replace", "s1", "s1", "--timeout", "5s"))
        self.restart_meta()
        self.assert_unavailable()

    def test_the_map_of_other_hosts_refuses_it_also_late_until_an_admin_accepts_its_data(self):
        self.start(LATER, "repl:3", FIRST)
        self.found_map()
        self.signal_others(signal.SIGSTOP)
        self.empty_meta()
        must(through(self.cluster, *FIRST).areg("put", "meta/owner", "bob", *PATIENT))
        self.signal_others(signal.SIGCONT)
        self.await_refusal()
        self.assert_unavailable()
        self.restart_meta()
        self.assert_unavailable()
        self.restart_meta(lambda path: must(harness.run([harness.program("aregd"), "--accept-data", path])))
        self.assertEqual(must(self.cluster.areg("get", "meta/owner", *PATIENT)).stdout, b"bob")

    @unittest.skipUnless(IS_SLOW, "each command waits for the pool in vain")
    def test_it_never_serves_beside_hosts_with_the_map_and_the_advice_of_status_leads_on(self):
        self.start(LATER, "repl:3", FIRST)
        self.found_map()
        self.empty_meta()
        self.assert_unavailable()
        for _ in range(3):
            status = self.cluster.reconfig("status")
            if status.returncode == 0:
                break
            advice = status.stdout.decode().partition("next: ")[2].rpartition("areg-reconfig ")[2]
            self.cluster.reconfig(*shlex.split(advice.splitlines()[0]))
        self.assertEqual(self.cluster.areg("get", "meta/owner", *PATIENT).returncode, NOT_FOUND, status)


class FirstStart(unittest.TestCase):
    def test_hosts_start_one_at_a_time_and_status_says_when_one_may_stop(self):
        cluster = self.enterContext(harness.Clients("first"))
        cluster.addresses = addresses_of(*FIRST)
        harness.write_genesis(cluster.dir / "genesis.conf", cluster.addresses, "repl:3", shards=64)
        if cluster.is_secure:
            harness.write_keys(cluster.dir, FIRST)
        cluster.seeds = cluster.where()

        def start(host):
            keys = harness.key_flags(cluster.dir, host) if cluster.is_secure else []
            arguments = cluster.dir / "genesis.conf", host, cluster.dir / host, cluster.addresses[host]
            return self.enterContext(harness.Aregd(*arguments, "--sync", "none", *keys))

        start("s1")
        second = start("s2")
        wait_until(lambda: "(waiting for other members)" in second.log_path.read_text(), 30, "s2 logs that it waits")
        status = cluster.reconfig("status", "--timeout", "2s")
        self.assertNotEqual(status.returncode, 0)
        self.assertIn(b"not serving: starting", status.stdout)
        self.assertNotEqual(cluster.reconfig("ok-to-stop", "s1", *HASTY).returncode, 0)
        start("s3").kill()
        must(cluster.areg("put", "key", "value", *PATIENT))


class JoiningHost(harness.Aregd):
    def __init__(self, cluster, host, seeds):
        secret = f"{cluster.dir}/{host}.secret"
        super().__init__("", host, cluster.dir / host, cluster.addresses[host], "--secret", secret)
        self._arguments[1:3] = ["--join", seeds]

    def security(self):
        before = self.log_path.read_text().count(": status ")
        self.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: self.log_path.read_text().count(": status ") > before, 30, "it logs its status")
        return json.loads(self.log_path.read_text().rpartition(": status ")[2].splitlines()[0])["security"]


class Joining(unittest.TestCase):
    def test_a_host_that_joins_a_closed_cluster_never_serves_strangers_and_never_says_so(self):
        cluster = self.enterContext(harness.Cluster(1, "repl:1", name="joining", sync="none", secure=True))
        cluster.addresses |= addresses_of("s2")
        must(cluster.reconfig("allow", "add", "s2", harness.keygen(cluster.dir, "s2"), "--role", "host"))
        harness.keygen(cluster.dir, "stranger")
        host = JoiningHost(cluster, "s2", cluster.seed("s1"))
        self.addCleanup(host.kill)

        def assert_closed():
            for seeds in cluster.where("s2", key="stranger"), cluster.addresses["s2"]:
                result = harness.run([harness.program("areg"), "ping", "--json", "--timeout", "300ms"], seeds)
                self.assertNotEqual(result.returncode, 0, result)
                self.assertNotIn(b'"s2"', result.stdout)

        cluster.pause("s1")
        read_fd = host.begin()
        assert_closed()  # It waits for a seed.
        cluster.resume("s1")
        host.await_ready(read_fd)
        cluster.pause("s1")  # It has the cluster file, and perhaps no list yet.
        assert_closed()
        self.assertEqual(host.security()["state"], "closed")
        cluster.resume("s1")
        wait_until(lambda: host.security()["is_confirmed"], 30, "its list is confirmed")
        assert_closed()
        self.assertNotIn("open to everybody", host.log_path.read_text())


if __name__ == "__main__":
    harness.main()
