"""Distant clients beside a near writer: their reads end, and they get holds unless an admin denies that."""

import unittest
from typing import Any

import harness
import proxy
from harness import must
from library import areg


class DistantTest(unittest.TestCase):
    def begin(self, code: str, seconds: float, more_seconds: float, **options: Any) -> None:
        """Only self.distant goes through the proxies. Each one delays by `more_seconds` more than the one before."""
        self.cluster = self.enterContext(harness.Cluster(5, code, name="distant", sync="none", secure=True, **options))
        self.distant = self.cluster.with_programs(self.cluster.bin_dir)
        self.distant.addresses = {}
        for index, (host, address) in enumerate(self.cluster.addresses.items()):
            relay = self.enterContext(proxy.Proxy(int(address.rpartition(":")[2])))
            relay.delay(seconds + index * more_seconds)
            self.distant.addresses[host] = f"{host}@{relay.address}"

    def count(self, figure: str) -> int:
        return sum(self.cluster.own_status(host)["service"][figure] for host in self.cluster.ids)


class Reads(DistantTest):
    def read_beside_a_writer(self, code: str, role: str) -> None:
        self.begin(code, 0.01, 0.02, delta=1)
        harness.admit(self.cluster, "far", role, "--prefix", "app/")
        writes, reads = self.cluster.dir / "writes.jsonl", self.cluster.dir / "reads.jsonl"
        keys = "--prefix", "app/", "--keys", 1, "--clients", 1, "--run", "1h", "--timeout", "60s"
        writer = self.cluster.bench_begin(*keys, "--mix", "w", "--value", "100..64KiB", "--history", writes)
        harness.wait_for_progress(writes)
        reader = self.distant.with_key("far").bench_begin(
            *keys, "--mix", "c", "--no-fill", "--first-client", 1, "--history", reads
        )
        harness.wait_until(lambda: self.count("settles") > 0, 60, "a worker reads for the distant client")
        harness.wait_for_progress(reads, seconds_max=60)
        for load in reader, writer:
            self.cluster.bench_end(load)
        self.cluster.check(reads, writes, flags=["--expect-no-failures"])

    def test_they_end_over_unequal_links_with_rs_and_a_writers_key(self) -> None:
        self.read_beside_a_writer("rs:5,3", "write")

    def test_they_end_over_unequal_links_with_ec_and_a_readers_key(self) -> None:
        self.read_beside_a_writer("ec:3+2", "read")


class Holds(DistantTest):
    LOSS_COUNT = 8  # Two such tries are enough to ask for a hold.

    def lose_tries(self, key: str, awaits_hold: bool) -> int:
        """A near writer spoils the tries of a distant transaction. Returns how many requests the hosts have put off."""
        before, tries = self.count("held"), []

        def function(txn: Any) -> None:
            tries.append(txn.get("k"))
            if self.count("held") == before if awaits_hold else len(tries) <= self.LOSS_COUNT:
                near.put("k", b"near")
            txn.put("k", b"far")

        with areg.Client(self.cluster.seeds, timeout=60) as near:
            with areg.Client(self.distant.with_key(key).seeds, timeout=60) as far:
                far.transact(function)
            self.assertEqual(near.get("k"), b"far")
        return self.count("held") - before

    def test_no_writer_waits_for_a_key_without_holds_also_after_its_rotation(self) -> None:
        self.begin("rs:5,3", 0.02, 0, transactional=True)
        harness.admit(self.cluster, "far", "write", "--no-holds")
        must(self.cluster.reconfig("rotate", "far", "-o", self.cluster.dir))
        (file,) = self.cluster.dir.glob("far-*.secret")
        self.assertEqual(self.lose_tries(file.stem, awaits_hold=False), 0)
        must(self.cluster.reconfig("allow", "add", "far", file, "--holds"))
        self.assertGreater(self.lose_tries(file.stem, awaits_hold=True), 0)


if __name__ == "__main__":
    harness.main()
