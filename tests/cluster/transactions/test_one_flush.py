"""A write in a transactional pool takes one flush, and tags still rise through crashes, imports and rescues."""

import contextlib
import unittest
from typing import Any

import harness
from harness import must
from library import areg

KEY_COUNT = 100
HOSTS = ("s1", "s2", "s3")


def flush_counts(cluster: Any) -> list[int]:
    """A histogram ends with the sum of its times."""
    return [sum(row["status"]["writer"]["commit_us"][:21]) for row in cluster.status().values()]


class Ceilings(unittest.TestCase):
    def start(self) -> Any:
        return self.enterContext(harness.Cluster(3, "repl:3", "one-flush", sync="none", transactional=True))

    def client(self, cluster: Any) -> Any:
        return self.enterContext(areg.Client(cluster.seeds, timeout=30))

    def assert_one_flush_for_each_put(self, cluster: Any) -> None:
        """The client has seen none of the keys. A few flushes raise the ceiling, or store the numbers of others."""
        client = self.client(cluster)
        before = flush_counts(cluster)
        for number in range(KEY_COUNT):
            client.put(f"key{number}", b"value")
        for first, last in zip(before, flush_counts(cluster)):
            self.assertLess(last - first, 1.5 * KEY_COUNT)

    def test_a_put_takes_one_flush_also_after_a_crash_and_only_a_crash_lifts_tags(self) -> None:
        cluster = self.start()
        self.assert_one_flush_for_each_put(cluster)
        cluster.stop(*HOSTS)
        cluster.start_hosts(*HOSTS)
        self.assert_one_flush_for_each_put(cluster)
        low = self.client(cluster).put("new", b"")
        self.assertLess(low.z, 1000)
        cluster.kill("s2")
        cluster.start_hosts("s2")
        self.assert_one_flush_for_each_put(cluster)
        self.assertGreater(self.client(cluster).stat(f"key{KEY_COUNT - 1}").tag.z, 10_000)

    def raise_ceilings(self, cluster: Any) -> None:
        """Wrong bases raise the ballots of one key, in the end by more than an import or a rescue leaps."""
        client = self.client(cluster)
        for step in range(1, 80):
            with contextlib.suppress(areg.Stale):
                client.put("busy", b"", base=areg.Tag(step << 34, 1))

    def crash_and_write(self, cluster: Any, key: str) -> Any:
        cluster.kill(*HOSTS)
        cluster.start_hosts(*HOSTS)
        tag = self.client(cluster).put(key, b"later")
        self.assertGreater(tag.z, 1 << 40)
        return tag

    def test_an_import_rises_above_a_tag_that_a_crash_has_lifted_since_the_export(self) -> None:
        cluster = self.start()
        self.client(cluster).put("quiet", b"exported")
        self.raise_ceilings(cluster)
        self.client(cluster).export_to(cluster.dir / "export", "quiet")
        lifted = self.crash_and_write(cluster, "quiet")
        restored = self.client(self.start())
        with self.assertWarnsRegex(RuntimeWarning, "pool compact"):
            restored.import_from(cluster.dir / "export")
        self.assertGreater(restored.stat("quiet").tag, lifted)

    def test_a_forced_rescue_rises_above_a_lifted_tag_that_it_loses(self) -> None:
        cluster = self.start()
        self.client(cluster).put("other", b"")
        self.raise_ceilings(cluster)
        self.crash_and_write(cluster, "other")
        cluster.kill("s1")
        lost = self.client(cluster).put("quiet", b"lost")
        cluster.kill("s2", "s3")
        cluster.start_hosts("s1")
        must(cluster.reconfig("rescue", "s2", "s3", "--code", "repl:1", "--force"))
        self.assertGreater(self.client(cluster).put("quiet", b"again"), lost)


if __name__ == "__main__":
    harness.main()
