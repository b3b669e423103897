"""
Ten changes in a row of a pool with 1,024 shards, with and without a map. It needs an idle machine, so only
scripts/test.sh --full runs it. AREG_TEST_ROUNDS is the number of changes.
"""

import os
import pathlib
import sys
import time
import unittest

import harness

SHARD_COUNT = 1024
KEY_COUNT = 4096
CHANGE_COUNT = int(os.environ.get("AREG_TEST_ROUNDS", 10))
CHANGE_SECONDS_MAX = 20


def cpu_seconds(pids: list[int]) -> float:
    fields = [pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in pids]
    return sum(int(some[11]) + int(some[12]) for some in fields) / os.sysconf("SC_CLK_TCK")


class ManyShards(unittest.TestCase):
    def change_in_a_row(self, *command: str) -> None:
        with harness.Cluster(name="shards", shards=SHARD_COUNT) as cluster:
            flags = ("--dist", "in-turn", "--keys", KEY_COUNT, "--ops", KEY_COUNT, "--value", "4KiB", "--depth", 16,
                     "--timeout", 60000)  # fmt: skip
            writes, reads = cluster.dir / "writes.jsonl", cluster.dir / "reads.jsonl"
            cluster.bench("--mix", "w", *flags, "--history", writes)
            pids = [host["pid"] for host in cluster.hosts().values()]
            durations = []
            for number in range(CHANGE_COUNT):
                code = "rs:5,3" if number % 2 else "rs:5,2"
                began, began_cpu = time.monotonic(), cpu_seconds(pids)
                harness.must(cluster.reconfig(*command, code, seconds_max=600))
                durations.append(time.monotonic() - began)
                print(f"{' '.join(command)} {code}: {durations[-1]:.1f} s, and {cpu_seconds(pids) - began_cpu:.1f} s "
                      "of the hosts' CPU", file=sys.stderr)  # fmt: skip

            def has_freed(host: str) -> bool:
                return bool(cluster.own_status(host)["replica"]["memberships"] <= SHARD_COUNT + 1)

            harness.wait_until(lambda: all(map(has_freed, cluster.ids)), 60, "retired memberships are freed")
            result = cluster.bench("--mix", "c", "--no-fill", *flags, "--first-client", 100, "--history", reads)
            self.assertEqual(result["read"]["ok"], KEY_COUNT)
            self.assertTrue(cluster.check(writes, reads)["linearizable"])
            self.assertEqual([host["pid"] for host in cluster.hosts().values()], pids)
            self.assertLessEqual(max(durations), CHANGE_SECONDS_MAX)

    def test_changes_without_a_map_are_quick_and_need_no_restart(self) -> None:
        self.change_in_a_row("apply", "recode")

    def test_changes_of_the_map_are_quick_and_need_no_restart(self) -> None:
        self.change_in_a_row("pool", "set", "default", "--code")


if __name__ == "__main__":
    harness.main()
