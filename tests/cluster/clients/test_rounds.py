"""
Direct puts, reads that hosts keep during an intent, and the short path during a change, on real hosts
(docs/internals/protocol.md, "Direct puts", "Intents" and "A closed configuration").

A handle remembers a base only briefly, and a busy machine adds rounds. So these tests judge the best of many tries.
"""

import asyncio
import contextlib
import json
import pathlib
import signal
import statistics
import sys
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import harness
import upgrades
from harness import must, wait_until
from library import areg, counter

SECONDS = 60
TRY_COUNT = 40
DYING_CLIENT = harness.BIN_DIR.parent / "tests/cluster/dying_client"
RELEASE = "0.3.0"
OLD_CLIENT = """
import areg
client = areg.Client(timeout=60)
for _ in range(40):
    print(client.increment("shared"))
"""


def rounds_of(client: Any, action: Callable[[], object]) -> int:
    before = counter(client, "read_rounds") + counter(client, "write_rounds")
    action()
    return counter(client, "read_rounds") + counter(client, "write_rounds") - before


def add_one(value: bytes | None) -> bytes:
    return b"%d" % (int(value or 0) + 1)


class Hosts(unittest.TestCase):
    def start(self, code: str = "ec:3+2", secure: bool = harness.IS_SECURE) -> None:
        """Five hosts that share one settings file."""
        self.cluster = self.enterContext(harness.Clients("rounds", secure=secure))
        self.settings = self.cluster.dir / "aregd.conf"
        self.settings.write_text("")
        stack = self.enterContext(contextlib.ExitStack())
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(5)}
        flags = "-c", str(self.settings), "--sync", "none"
        self.hosts = harness.start_genesis(stack, self.cluster, addresses, *flags, code=code, transactional=True)
        wait_until(lambda: self.cluster.reconfig("status").returncode == 0, SECONDS, "the cluster is healthy")

    def open(self, seeds: str | None = None, **options: Any) -> Any:
        return self.enterContext(areg.Client(seeds or self.cluster.seeds, timeout=SECONDS, **options))


class Updates(Hosts):
    def fewest_rounds(self, client: Any, prefix: str, size: int = 100) -> int:
        """Of a read and a conditional write, on values that `self.other` has written."""

        def update(key: str) -> None:
            client.put(key, bytes(size), base=client.read(key).tag)

        keys = [f"{prefix}/{number}" for number in range(TRY_COUNT)]
        for key in keys:
            self.other[key] = b"old"
        rounds = [rounds_of(client, lambda: update(key)) for key in keys]
        self.assertEqual({self.other[key] for key in keys}, {bytes(size)})
        return min(rounds)

    def test_an_update_takes_two_rounds_unless_its_value_is_large(self) -> None:
        self.start()
        self.other, client = self.open(), self.open()
        self.assertEqual(self.fewest_rounds(client, "small"), 2)
        self.assertEqual(self.fewest_rounds(client, "largest", 16 << 10), 2)
        self.assertEqual(self.fewest_rounds(client, "large", (16 << 10) + 1), 3)

    def test_an_update_takes_three_rounds_if_one_member_has_the_whole_value(self) -> None:
        self.start("repl:5")
        self.other = self.open()
        self.assertEqual(self.fewest_rounds(self.open(), "copies"), 3)

    def test_sealed_connections_a_limited_key_and_encrypted_values_add_no_round(self) -> None:
        self.start("rs:5,3", secure=True)
        limited = harness.admit(self.cluster, "app", "write", "--prefix", "app/").seeds
        values = self.cluster.dir / "values"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        cases = ("admin", None, {}), ("limited", limited, {}), ("encrypted", limited, {"values": values})
        for name, seeds, options in cases:
            with self.subTest(name):
                self.other = self.open(**options)
                self.assertEqual(self.fewest_rounds(self.open(seeds, **options), f"app/{name}"), 2)
        self.assertNotIn(bytes(100), self.open()["app/encrypted/0"])

    def test_a_key_that_may_only_read_writes_nothing_on_a_base_that_it_has_read(self) -> None:
        self.start(secure=True)
        reader, admin = self.open(harness.admit(self.cluster, "viewer", "read").seeds), self.open()
        tag = admin.put("key", b"old")
        for _ in range(TRY_COUNT):
            with self.assertRaises(areg.AccessDenied):
                reader.put("key", b"new", base=reader.read("key").tag)
        self.assertEqual(tuple(admin.read("key")), (b"old", tag))

    def test_a_write_on_a_remembered_base_that_a_rival_has_replaced_is_a_conflict(self) -> None:
        self.start()
        client, rival = self.open(), self.open()
        for key in map(str, range(TRY_COUNT)):
            base = client.put(key, b"old")
            tag = rival.put(key, b"rival", base=base)
            with self.assertRaises(areg.Stale):
                client.put(key, b"late", base=base)
            self.assertEqual(tuple(client.read(key)), (b"rival", tag))


class Contention(Hosts):
    @contextlib.contextmanager
    def updating(self) -> Iterator[Callable[[], None]]:
        """Three clients contend for one key, and one is alone. Yields a function that waits for progress of each."""
        keys = ["shared"] * 3 + ["lone"]
        sums: list[list[int]] = [[] for _ in keys]
        self.foreign_sums: list[int] = []  # that other programs have got from the shared key
        rounds: list[int] = []
        is_over = threading.Event()

        def work(client: Any, key: str, own: list[int]) -> None:
            while not is_over.is_set():
                rounds.append(rounds_of(client, lambda: own.append(int(client.update(key, add_one)))))

        def await_progress() -> None:
            goals = [len(own) + TRY_COUNT for own in sums]
            wait_until(
                lambda: any(each.done() for each in workers) or all(len(own) >= goal for own, goal in zip(sums, goals)),
                SECONDS,
                "every client has made updates",
            )

        with ThreadPoolExecutor(len(keys)) as threads:
            workers = [threads.submit(work, self.open(), key, own) for key, own in zip(keys, sums)]
            try:
                await_progress()
                yield await_progress
                await_progress()
            finally:
                is_over.set()
        for worker in workers:
            worker.result()
        self.assertEqual(min(rounds), 2, "some updates have used a direct put")
        for key in set(keys):
            seen = [total for name, own in zip(keys, sums) if name == key for total in own]
            seen += self.foreign_sums if key == "shared" else []
            self.assertEqual(sorted(seen), list(range(1, int(self.open()[key]) + 1)), key)


class ExactUpdates(Contention):
    def test_updates_stay_exact_while_a_host_dies_and_returns(self) -> None:
        self.start()
        with self.updating() as await_progress:
            self.hosts["s2"].kill()
            await_progress()
            self.hosts["s2"].start()

    def test_updates_stay_exact_while_a_host_is_full(self) -> None:
        self.start()
        client = self.open()
        client["ballast"] = bytes(1 << 20)

        def set_quota(quota: str, quota_bytes: int) -> None:
            self.hosts["s2"].set_quota(self.settings, quota)
            wait_until(lambda: store()["quota_bytes"] == quota_bytes, SECONDS, "the quota is set")

        def store() -> Any:
            return self.cluster.status()["s2"]["status"]["store"]

        with self.updating() as await_progress:
            set_quota("1 B", 1)
            self.assertGreater(store()["used_bytes"], 1)
            await_progress()
            set_quota("1 GiB", 1 << 30)

    def test_updates_stay_exact_while_the_code_changes(self) -> None:
        self.start()
        with self.updating() as await_progress:
            for code in "repl:5", "rs:5,3":
                must(self.cluster.reconfig("apply", "recode", code))
                await_progress()


class Intents(Hosts):
    def lock(self, timer_ms: int) -> None:
        """A client dies with its locks. Hosts abort its transaction after the timer."""
        self.start()
        self.open()["a"] = b"old"
        command = [DYING_CLIENT, self.cluster.seeds, "default", "2", str(timer_ms), "a=new", "b=new"]
        self.assertEqual(harness.run(command).returncode, -signal.SIGKILL)

    def test_hosts_keep_a_get_that_meets_an_intent_so_it_sends_few_requests(self) -> None:
        """A get looks once, and then once in 20 ms. Polling needs about seven looks; a busy machine allows fewer."""
        self.lock(60_000)
        client = self.open()
        client.get("other")

        def request_count() -> int:
            before = counter(client, "messages_sent")
            with self.assertRaises(areg.Unavailable):
                client.get("a", timeout=0.06)
            return counter(client, "messages_sent") - before

        self.assertLessEqual(statistics.median(request_count() for _ in range(9)), 4 * len(self.hosts))

    def test_kept_gets_return_the_old_value_after_the_abort(self) -> None:
        self.lock(300)
        readers = [self.open() for _ in range(4)]
        with ThreadPoolExecutor(len(readers)) as threads:
            self.assertEqual(set(threads.map(lambda reader: reader.get("a"), readers)), {b"old"})

    def test_a_host_stops_cleanly_while_it_keeps_reads(self) -> None:
        self.lock(60_000)

        async def stop_beside_gets() -> None:
            async with contextlib.AsyncExitStack() as stack:
                clients = [areg.AsyncClient(self.cluster.seeds, timeout=SECONDS) for _ in range(8)]
                gets = [asyncio.ensure_future((await stack.enter_async_context(each)).get("a")) for each in clients]
                while min(counter(each, "messages_sent") for each in clients) < 5 * len(self.hosts):
                    self.assertFalse((await asyncio.wait(gets, timeout=0.02))[0])
                self.assertEqual(await asyncio.to_thread(self.hosts["s2"].stop), 0)
                self.assertTrue(all([get.cancel() for get in gets]))

        asyncio.run(stop_beside_gets())
        self.assertNotIn(" error ", self.hosts["s2"].log_path.read_text())


class PendingChange(Hosts):
    def test_a_put_takes_two_rounds_and_a_get_one(self) -> None:
        self.start()
        client = self.open()
        for number in range(200):
            client[f"ballast/{number}"] = bytes(20_000)
        keys = [f"key/{number}" for number in range(2 * TRY_COUNT)]
        for key in keys:
            client[key] = b"old"
        apply = self.cluster.reconfig_begin("apply", "recode", "rs:5,3", "--rate", "1 kB/s")
        wait_until(self.is_pending, SECONDS, "the transfer has begun")
        puts = [rounds_of(client, lambda: client.put(key, b"new")) for key in keys[:TRY_COUNT]]
        gets = [rounds_of(client, lambda: self.assertEqual(client[key], b"old")) for key in keys[TRY_COUNT:]]
        self.assertTrue(self.is_pending())
        self.assertEqual((statistics.median_low(puts), statistics.median_low(gets)), (2, 1), (puts, gets))
        must(self.cluster.reconfig("throttle", "none"))
        must(harness.finish(apply, SECONDS))
        self.assertEqual([client[key] for key in keys], [b"new"] * TRY_COUNT + [b"old"] * TRY_COUNT)

    def is_pending(self) -> bool:
        pending = json.loads(self.cluster.reconfig("progress", "--json").stdout)["pending"]
        return any(change["workers"] for change in pending)


class OldRelease(Contention):
    """Hosts of 0.3.0 offer no direct puts, and its clients always claim."""

    def setUp(self) -> None:
        if upgrades.git("cat-file", "-e", upgrades.RELEASES[RELEASE]).returncode != 0:
            self.skipTest(f"git does not have the release {RELEASE} here")
        self.old = upgrades.build_release(RELEASE)

    def restart(self, host: str, bin_dir: pathlib.Path) -> None:
        self.assertEqual(self.hosts[host].stop(), 0)
        place = self.cluster.dir / "genesis.conf", host, self.cluster.dir / host, self.cluster.addresses[host]
        self.hosts[host] = self.enterContext(harness.Aregd(*place, "--sync", "none", bin_dir=bin_dir))

    def test_updates_stay_exact_while_hosts_return_to_the_old_release_and_are_upgraded(self) -> None:
        self.start(secure=False)
        with self.updating() as await_progress:
            for bin_dir in self.old, harness.BIN_DIR:
                for host in "s1", "s2", "s3":
                    self.restart(host, bin_dir)
                    await_progress()

    def test_increments_of_old_and_new_clients_on_one_key_stay_exact(self) -> None:
        self.start(secure=False)
        source, library = self.old.parent / "source/python", self.old.parent / "lib/libareg.so.0"
        command = ["env", f"PYTHONPATH={source}", f"AREG_LIBRARY={library}", sys.executable, "-Bc", OLD_CLIENT]

        def increment_with_old_clients() -> list[int]:
            children = [harness.start(command, self.cluster.seeds) for _ in range(2)]
            return [int(total) for child in children for total in must(harness.finish(child, SECONDS)).stdout.split()]

        with self.updating() as await_progress:
            self.foreign_sums += increment_with_old_clients()
            self.restart("s1", self.old)
            await_progress()
            self.foreign_sums += increment_with_old_clients()


if __name__ == "__main__":
    harness.main()
