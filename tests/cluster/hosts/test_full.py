"""A full cluster can be emptied: at its quota, and on a disk without a free block."""

import contextlib
import ctypes
import os
import signal
import unittest
from collections.abc import Callable
from typing import Any

import harness
from library import areg

HOSTS = ("s1", "s2", "s3", "s4")
PLAIN_CODES = {"repl": ("repl:3", 3), "rs": ("rs:4,2", 4), "ldr": ("ldr:1,3", 4), "grid": ("grid:2x2", 4)}
DECIDED = ("", "repl-decided/")
PREFIXES = (*(f"{name}/" for name in PLAIN_CODES), *DECIDED)
QUOTA_BYTES = 3 << 20
VALUE_BYTES = 30_000
JOB_COUNT = 20
CLONE_NEWNS = 0x20000
# Before the library starts a thread.
HAS_OWN_MOUNTS = (
    ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0 and harness.run(["mount", "--make-rprivate", "/"]).returncode == 0
)


def pool(name: str, code: str, count: int, more: str = "") -> str:
    members = ", ".join(f'"{host}"' for host in HOSTS[:count])
    return f'{{ name = "{name}"; prefix = "{name}/"; code = "{code}"; on = [ {members} ]; {more} }}'


class Full(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Clients("full", secure=False))
        self.stack = self.enterContext(contextlib.ExitStack())
        self.hosts: list[harness.Aregd] = []

    def host(self, host: str, *flags: str) -> harness.Aregd:
        data, genesis = self.cluster.dir / host, self.cluster.dir / "genesis.conf"
        data.mkdir(exist_ok=True)
        return harness.Aregd(genesis, host, data, self.cluster.addresses[host], "--sync", "none", *flags)

    def start(self, *flags: str, **options: object) -> Any:
        pools = [pool(name, *shape) for name, shape in PLAIN_CODES.items()]
        pools.append(pool("repl-decided", "repl:3", 3, "decided = true;"))
        self.cluster.addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in HOSTS}
        self.cluster.seeds = self.cluster.where()
        genesis = self.cluster.dir / "genesis.conf"
        harness.write_genesis(genesis, self.cluster.addresses, "rs:4,2", decided=True, more_pools=pools)
        self.hosts = [self.stack.enter_context(self.host(host, *flags)) for host in HOSTS]
        return self.stack.enter_context(areg.Client(self.cluster.seeds, timeout=20, **options))

    def mount_disks(self) -> None:
        if not HAS_OWN_MOUNTS:
            self.skipTest("mounting a small disk needs root")
        for host in HOSTS:
            disk = self.cluster.dir / host
            disk.mkdir()
            harness.must(harness.run(["mount", "-t", "tmpfs", "-o", "size=16m", "none", str(disk)]))
            self.stack.callback(harness.run, ["umount", str(disk)])

    def fill_with_logs(self, client: Any) -> None:
        for size in (200_000, 20_000):
            for prefix in DECIDED:
                with self.assertRaises(areg.Full):
                    for _ in range(5000):
                        client.log(f"{prefix}log").append(bytes(size))

    def empty(self, client: Any, fill: Callable[[], None]) -> None:
        for prefix in PREFIXES:
            client[f"{prefix}value"] = bytes(VALUE_BYTES)
        locks = [client.lock(f"{prefix}lock", lease=60) for prefix in DECIDED]
        queues = [client.queue(f"{prefix}queue") for prefix in DECIDED]
        for prefix, queue in zip(DECIDED, queues):
            client.log(f"{prefix}log").extend([bytes(3000), bytes(100_000)] * 3)
            for _ in range(JOB_COUNT):
                queue.push(bytes(5000))

        with locks[0], locks[1]:
            fill()
            for prefix in PREFIXES:
                with self.subTest(prefix):
                    self.assertRaises(areg.Full, client.put, f"{prefix}new", bytes(1 << 20))
                    self.assertRaises(areg.Full, client.put, f"{prefix}value", bytes(1 << 20))
                    for size in (*[VALUE_BYTES] * 30, VALUE_BYTES - 1000):
                        value = os.urandom(size)
                        client[f"{prefix}value"] = value
                    self.assertEqual(client[f"{prefix}value"], value)
            for lock in locks:
                lock.renew()
        for prefix, queue in zip(DECIDED, queues):
            queue.take().release()
            for _ in range(JOB_COUNT):
                with queue.take() as job:
                    job.renew()
            self.assertIsNone(queue.take())
            log = client.log(f"{prefix}log")
            log.trim(log.tail().last + 1)
        for prefix in PREFIXES:
            del client[f"{prefix}value"]

    def stores(self) -> list[dict[str, Any]]:
        return [host["status"]["store"] for host in self.cluster.status().values()]

    def await_room(self, client: Any) -> None:
        def has_room() -> bool:
            with contextlib.suppress(areg.Full):
                return bool(client.put("new", bytes(1 << 20)))
            return False

        harness.wait_until(has_room, 20, "there is room again")

    def test_at_the_quota_with_encrypted_values(self) -> None:
        ring = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        client = self.start("--quota", str(QUOTA_BYTES), values=str(ring))
        self.empty(client, lambda: self.fill_with_logs(client))
        self.await_room(client)

    def test_a_long_queue_that_has_filled_the_hosts_is_drained(self) -> None:
        client = self.start("--quota", str(QUOTA_BYTES))
        queue, ids = client.queue("queue", long=True), []
        with self.assertRaisesRegex(areg.Full, "(?i)full"):
            for i in range(5000):
                ids.append(queue.push(bytes(60_000 if i % 2 else 500)))
        while job := queue.take():
            self.assertEqual(job.id, ids.pop(0))
            job.finish()
        self.assertEqual(ids, [])
        self.await_room(client)

    def test_a_change_that_lacks_room_ends_after_a_trim(self) -> None:
        settings = self.cluster.dir / "aregd.conf"
        settings.write_text("")
        client = self.start("-c", str(settings))
        log, queue = client.log("log"), client.queue("queue")
        queue.push(bytes(50_000))

        def fill() -> bool:  # A host that starts late misses the first writes.
            log.extend([bytes(200_000)] * 30)
            return all(store["used_bytes"] > 2 << 20 for store in self.stores())

        harness.wait_until(fill, 20, "all hosts have values")
        with client.lock("lock", lease=60) as lock:
            settings.write_text("storage.quota = 1 MiB;")
            for host in self.hosts:
                assert host.process
                host.process.send_signal(signal.SIGHUP)
            harness.wait_until(lambda: all(store["is_full"] for store in self.stores()), 20, "the hosts are full")
            used_bytes = self.stores()[0]["used_bytes"]
            change = self.cluster.reconfig("apply", "--pool=default", "recode", "repl:4", "--force", "--timeout", "2s")
            self.assertEqual(change.returncode, 6, change.stderr)
            lock.renew()
        queue.take().finish()
        self.assertLess(self.stores()[0]["used_bytes"], used_bytes + 200_000)
        log.trim(log.tail().last + 1)
        harness.must(self.cluster.reconfig("resume"))
        harness.wait_until(lambda: not any(store["is_full"] for store in self.stores()), 20, "there is room again")

    def test_a_plain_change_that_lacks_room_ends_after_a_smaller_value(self) -> None:
        client = self.start("--quota", str(QUOTA_BYTES))
        client["repl/value"] = bytes(2_500_000)
        change = self.cluster.reconfig("apply", "--pool=repl", "recode", "rs:3,2", "--force", "--timeout", "2s")
        self.assertEqual(change.returncode, 6, change.stderr)
        client["repl/value"] = bytes(1_000_000)
        harness.must(self.cluster.reconfig("resume"))
        self.assertEqual(client["repl/value"], bytes(1_000_000))

    def test_a_trim_needs_no_room_on_a_host_that_missed_the_log_while_another_is_down(self) -> None:
        client = self.start("--quota", str(QUOTA_BYTES))
        self.assertNotIn(b"is full", self.cluster.reconfig("status").stdout)  # despite the small quota
        self.hosts[0].stop()
        self.stack.enter_context(self.host("s1", "--quota", "1"))
        log = client.log("repl-decided/log")
        log.extend([bytes(3000)] * 5)
        client["repl/value"] = bytes(VALUE_BYTES)
        self.hosts[1].stop()
        log.trim(log.tail().last)
        client["repl/value"] = b"smaller"
        self.assertEqual(client["repl/value"], b"smaller")

    def test_small_values_free_their_pages(self) -> None:
        client = self.start("--quota", str(QUOTA_BYTES))
        lines = b"".join(b"repl/%d\t%1000d\n" % (i, i) for i in range(4000))
        self.assertIn(b"full", self.cluster.areg("put", "--stdin", stdin=lines).stderr)
        harness.must(self.cluster.areg("del", "--prefix", "repl/", "--yes"))
        self.await_room(client)

    def test_on_disks_that_the_hosts_have_filled(self) -> None:
        self.mount_disks()
        client = self.start("--reserve", "4MiB")
        self.empty(client, lambda: self.fill_with_logs(client))
        self.await_room(client)

    def test_on_disks_that_another_program_has_filled(self) -> None:
        self.mount_disks()
        client = self.start("--reserve", "4MiB")

        def fill() -> None:
            for host in HOSTS:
                with open(self.cluster.dir / host / "filler", "wb", buffering=0) as file, self.assertRaises(OSError):
                    while True:
                        file.write(bytes(1 << 20))
            self.fill_with_logs(client)

        self.empty(client, fill)


if __name__ == "__main__":
    harness.main()
