"""Members that stay through a change store their large fragments once for both configurations."""

import contextlib
import json
import signal
import unittest
from typing import Any

import harness
from harness import Newcomer

STAYING = ("s1", "s2", "s4", "s5")
VALUE_COUNT = 16
REFUSED = 9


class Sharing(unittest.TestCase):
    def start(self, *, decided: bool, value_bytes: int = 1 << 20, value_count: int = VALUE_COUNT) -> None:
        """Five members, and a spare host s6. They share one settings file."""
        self.cluster = self.enterContext(harness.Clients("sharing", secure=False))
        stack = self.enterContext(contextlib.ExitStack())
        self.settings = self.cluster.dir / "aregd.conf"
        self.settings.write_text("")
        flags = ("-c", str(self.settings), "--sync", "none")
        addresses = {f"s{i}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(1, 6)}
        self.hosts = harness.start_genesis(stack, self.cluster, addresses, *flags, decided=decided)
        self.cluster.ids = list(addresses)
        spare = Newcomer(self.cluster, "s6", *flags[:2])
        self.hosts["s6"] = stack.enter_context(spare)
        self.spare = spare.word
        random = harness.seeded_random()
        self.values = {f"key{i}": random.randbytes(value_bytes) for i in range(value_count)}
        for key, value in self.values.items():
            harness.must(self.cluster.areg("put", key, "-", stdin=value))
        harness.must(self.cluster.reconfig("repair"))  # A host that a write has not reached may notice only after 30 s.
        harness.wait_until(
            lambda: all(store["register_count"] == value_count for store in self.stores().values()),
            30,
            "the hosts have all values",
        )

    def stores(self) -> dict[str, Any]:
        hosts = json.loads(self.cluster.areg("ping", "--json").stdout)["hosts"]
        return {host["id"]: host["status"]["store"] for host in hosts if host["id"] in STAYING}

    def space(self) -> dict[tuple[str, str], int]:
        """Bytes by host and measure. The size of the files also shows a peak that has passed."""
        space = {}
        for host, store in self.stores().items():
            space[host, "used"], space[host, "files"] = store["used_bytes"], store["file_bytes"]
            space[host, "du"] = sum(512 * file.stat().st_blocks for file in (self.cluster.dir / host).iterdir())
        return space

    def expect_space(self, before: dict[tuple[str, str], int]) -> None:
        for measure, now in self.space().items():
            self.assertLessEqual(now, 1.2 * before[measure], measure)

    def expect_values(self) -> None:
        for key, value in self.values.items():
            self.assertTrue(harness.must(self.cluster.areg("get", key)).stdout == value, key)

    def await_retirement(self) -> None:
        harness.wait_until(
            lambda: all(
                (store["register_count"], store["shared_bytes"]) == (len(self.values), 0)
                for store in self.stores().values()
            ),
            30,
            "the old configuration is deleted",
        )

    def set_quota(self, quota_bytes: int) -> None:
        self.settings.write_text(f'storage.quota = "{quota_bytes} B";')
        for host in self.hosts.values():
            host.process.send_signal(signal.SIGHUP)
        harness.wait_until(
            lambda: all(store["quota_bytes"] == quota_bytes for store in self.stores().values()), 10, "the quota is set"
        )

    def replace_under_reads(self, *, decided: bool) -> None:
        self.start(decided=decided)
        before = self.space()
        apply = self.cluster.reconfig_begin("apply", "replace", "s3", self.spare, "--rate", "1 kB/s")
        # Whatever the rate, a worker moves its first registers at once.
        harness.wait_until(
            lambda: self.stores()["s1"]["shared_bytes"] > 0 or apply.poll() is not None, 30, "the transfer has begun"
        )
        # In a plain pool, these reads send their values to the new configuration ahead of the workers.
        self.expect_values()
        self.expect_space(before)
        self.cluster.reconfig("throttle", "none")
        harness.must(harness.finish(apply, 60))
        self.expect_space(before)
        self.await_retirement()
        self.expect_space(before)
        self.hosts["s6"].kill()
        self.expect_values()

    def test_hosts_that_stay_in_a_plain_pool_need_at_most_a_fifth_more_space(self) -> None:
        self.replace_under_reads(decided=False)

    def test_hosts_that_stay_in_a_decided_pool_need_at_most_a_fifth_more_space(self) -> None:
        self.replace_under_reads(decided=True)

    def test_a_cluster_at_nine_tenths_of_its_quota_can_be_widened_but_not_recoded(self) -> None:
        self.start(decided=True)
        self.set_quota(max(store["used_bytes"] for store in self.stores().values()) * 10 // 9)
        refused = self.cluster.reconfig("plan", "recode", "rs:5,2")
        self.assertEqual(refused.returncode, REFUSED)
        self.assertRegex(refused.stdout, rb"s1 has .* of free space, but needs")
        harness.must(self.cluster.reconfig("apply", "add", self.spare, "recode", "rs:6,3"))
        self.await_retirement()
        self.hosts["s6"].kill()
        self.expect_values()

    def test_the_plan_counts_a_copy_of_small_fragments(self) -> None:
        self.start(decided=False, value_bytes=6000, value_count=20)
        store = self.stores()["s1"]
        self.set_quota(store["used_bytes"] + store["fragment_bytes"] // 2)
        refused = self.cluster.reconfig("plan", "delta", "3")
        self.assertEqual(refused.returncode, REFUSED)
        self.assertRegex(refused.stdout, rb"s1 has .* of free space, but needs")


if __name__ == "__main__":
    harness.main()
