"""A write in a transactional pool takes one flush, and tags still rise through crashes, imports and rescues."""

import unittest
from typing import Any

import harness
from harness import must
from library import areg

KEY_COUNT = 100
HOSTS = ("s1", "s2", "s3")
HIGH_Z, RESCUE_LEAP_Z, IMPORT_LEAP_Z = 1 << 34, 1 << 36, 1 << 40


def flush_counts(cluster: Any) -> list[int]:
    """A histogram ends with the sum of its times."""
    return [sum(row["status"]["writer"]["commit_us"][:21]) for row in cluster.status().values()]


class Ceilings(unittest.TestCase):
    def start(self) -> Any:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", "one-flush", sync="none", transactional=True))
        harness.wait_until(lambda: self.puts_take_one_flush(cluster), 60, "the hosts have greeted each other")
        return cluster

    def client(self, cluster: Any) -> Any:
        return self.enterContext(areg.Client(cluster.seeds, timeout=30))

    def puts_take_one_flush(self, cluster: Any) -> bool:
        """The client has seen none of the keys. A few flushes raise the ceiling, or store the numbers of others."""
        client = self.client(cluster)
        before = flush_counts(cluster)
        for number in range(KEY_COUNT):
            client.put(f"key{number}", b"value")
        return all(last - first < 1.5 * KEY_COUNT for first, last in zip(before, flush_counts(cluster)))

    def test_a_put_takes_one_flush_also_after_a_crash_and_only_a_crash_lifts_tags(self) -> None:
        cluster = self.start()
        cluster.stop(*HOSTS)
        cluster.start_hosts(*HOSTS)
        self.assertTrue(self.puts_take_one_flush(cluster))
        low = self.client(cluster).put("new", b"")
        self.assertLess(low.z, 10_000)
        cluster.kill("s2")
        cluster.start_hosts("s2")
        self.assertTrue(self.puts_take_one_flush(cluster))
        self.assertGreater(self.client(cluster).stat(f"key{KEY_COUNT - 1}").tag.z, 10_000)

    def raise_ceilings(self, cluster: Any) -> None:
        """A wrong base raises the ballot of one key."""
        with self.assertRaises(areg.Stale):
            self.client(cluster).put("busy", b"", base=areg.Tag(HIGH_Z, 1))

    def test_a_crash_lifts_a_quiet_key_to_the_ceiling_so_an_import_leaps_from_there(self) -> None:
        cluster = self.start()
        self.client(cluster).put("quiet", b"exported")
        self.raise_ceilings(cluster)
        self.client(cluster).export_to(cluster.dir / "export", "quiet")
        cluster.kill(*HOSTS)
        cluster.start_hosts(*HOSTS)
        self.assertGreater(self.client(cluster).put("quiet", b"later").z, HIGH_Z)
        restored = self.client(self.start())
        with self.assertWarnsRegex(RuntimeWarning, "pool compact"):
            restored.import_from(cluster.dir / "export")
        self.assertGreater(restored.stat("quiet").tag.z, HIGH_Z + IMPORT_LEAP_Z)

    def test_a_forced_rescue_leaps_from_the_ceiling(self) -> None:
        cluster = self.start()
        cluster.kill("s3")
        self.raise_ceilings(cluster)
        cluster.kill("s2")
        must(cluster.reconfig("rescue", "s2", "s3", "--code", "repl:1", "--force"))
        self.assertGreater(self.client(cluster).put("quiet", b"").z, HIGH_Z + RESCUE_LEAP_Z)


if __name__ == "__main__":
    harness.main()
