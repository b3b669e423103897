"""
Clusters that grow and shrink under load. AREG_TEST_SLOW=1 runs the full sizes, and the cases that wait for a silent
rebalancer.
"""

import json
import subprocess
import sys
import unittest
from collections.abc import Iterable
from typing import Any

import harness
from harness import IS_SLOW, slow

LOAD_KEYS = ["--prefix", "load/", "--keys", 128, "--value", "32B"]
LOAD_FLAGS = ["--rate", 20, "--depth", 16, "--timeout", "60s"]
BYTE_COUNTERS = ["bytes_sent", "bytes_received", "overhead_sent", "overhead_received"]


class GrowthTest(unittest.TestCase):
    def start(self, value_count: int, value_size: str, **options: Any) -> None:
        self.cluster = self.enterContext(harness.Cluster(name="growth", sync="none", **options))
        self.keys = ["--keys", value_count, "--value", value_size, "--dist", "in-turn", "--clients", 1, "--depth", 4]
        self.keys += ["--timeout", "60s"]
        self.value_count = value_count
        self.cluster.bench("--mix", "w", *self.keys, "--ops", value_count)

    def reconfig(self, *words: Any) -> Any:
        return json.loads(harness.must(self.cluster.reconfig(*words, "--json", seconds_max=600)).stdout)

    def hosts(self) -> dict[str, Any]:
        return {host["id"]: host for host in self.reconfig("host", "list")["hosts"]}

    def figures(self, host: str) -> Any:
        return self.cluster.own_status(host)

    def expect_values(self) -> None:
        history = self.cluster.dir / "reads.jsonl"
        self.cluster.bench("--mix", "c", "--no-fill", *self.keys, "--ops", self.value_count, "--history", history)
        reads = [read for read in harness.read_history(history) if read["status"] == "ok" and read["version"] > (0, 0)]
        self.assertEqual(len({read["key"] for read in reads}), self.value_count)


class SixthHost(GrowthTest):
    def begin(self, *, decided: bool) -> None:
        self.start(2048 if IS_SLOW else 256, "256KiB", shards=64, decided=decided)
        (self.word,) = self.cluster.add_hosts("s6")
        # The hosts share a disk, whose free space changes.
        self.reconfig("host", "set", *self.cluster.ids, "--weight", 100)
        self.uncounted_bytes = sum(map(self.traffic, self.cluster.addresses))
        self.load = harness.Load(self.cluster, LOAD_KEYS, clients=2, flags=LOAD_FLAGS)
        self.add = ["host", "add", self.word, "--weight", 100]

    def traffic(self, host: str) -> int:
        """Each byte is counted once, by the host that serves the connection."""
        net = self.figures(host)["net"]
        return int(net["bytes_in"] + net["bytes_out"])

    def end(self) -> None:
        self.load.wait_for_progress()
        self.load.end()
        self.uncounted_bytes += sum(result["counters"][name] for result in self.load.results for name in BYTE_COUNTERS)
        moved_bytes = self.figures("s6")["store"]["fragment_bytes"]
        # The new host puts each fragment through a connection to itself.
        sent_bytes = sum(map(self.traffic, self.cluster.addresses)) - self.uncounted_bytes - moved_bytes
        slots = [host["slots"] for host in self.hosts().values()]
        print(f"slots {slots}; {moved_bytes} B moved, {sent_bytes / moved_bytes:.3f} times sent", file=sys.stderr)
        self.assertTrue(all(52 <= count <= 54 for count in slots), slots)
        # With few values, the messages of 53 changes weigh more, and a busy machine repeats some.
        self.assertLessEqual(sent_bytes, (1.3 if IS_SLOW else 2) * moved_bytes)
        self.expect_values()

    def add_at_once(self, *, decided: bool) -> None:
        self.begin(decided=decided)
        plan = self.reconfig("plan", *self.add)
        result = self.reconfig(*self.add)
        self.assertEqual(result["outcome"], "finalized")
        self.assertEqual([result["moved_slots"], len(result["results"])], [plan["moved_slots"]] * 2)
        self.assertEqual(plan["moved_slots"], self.hosts()["s6"]["slots"])
        self.end()

    def begin_slowly(self) -> "subprocess.Popen[bytes]":
        """Return when the first of the shards have moved."""
        command: subprocess.Popen[bytes] = self.cluster.reconfig_begin(*self.add, "--rate", "20 MiB/s")
        harness.wait_until(lambda: self.figures("s6")["store"]["fragment_bytes"] > 60 << 20, 60, "s6 gets fragments")
        self.assertIsNone(command.poll())
        return command

    def test_a_sixth_host_gets_a_sixth_of_the_slots_and_only_their_fragments_are_sent(self) -> None:
        self.add_at_once(decided=False)

    @slow
    def test_the_same_in_a_decided_pool(self) -> None:
        self.add_at_once(decided=True)

    def kill_command(self, *, decided: bool) -> None:
        self.begin(decided=decided)
        self.begin_slowly().kill()
        # Ask by signal first: each run of `progress` would add 0.3 MB to the counted traffic.
        (active,) = self.rebalancers(self.cluster.addresses)
        harness.wait_until(lambda: self.figures(active)["rebalancer"]["left"] == 0, 120, "no shard is left to move")
        harness.wait_until(lambda: self.reconfig("progress")["done"], 120, "the hosts complete the change")
        self.end()

    def rebalancers(self, hosts: Iterable[str]) -> list[str]:
        return [host for host in hosts if self.figures(host)["rebalancer"]["is_active"]]

    def kill_rebalancer(self, *, decided: bool) -> None:
        self.begin(decided=decided)
        command = self.begin_slowly()
        (active,) = self.rebalancers(self.cluster.addresses)
        self.uncounted_bytes -= self.traffic(active)
        self.cluster.kill(active)
        harness.wait_until(lambda: self.rebalancers(self.cluster.addresses.keys() - {active}), 60, "another host acts")
        self.cluster.start_hosts(active)
        harness.must(harness.finish(command, 120))
        self.end()

    @slow
    def test_hosts_complete_the_change_when_the_command_is_killed(self) -> None:
        self.kill_command(decided=False)

    @slow
    def test_hosts_complete_the_change_of_a_decided_pool_when_the_command_is_killed(self) -> None:
        self.kill_command(decided=True)

    @slow
    def test_the_change_is_completed_when_the_rebalancer_is_killed(self) -> None:
        self.kill_rebalancer(decided=False)

    @slow
    def test_the_change_of_a_decided_pool_is_completed_when_the_rebalancer_is_killed(self) -> None:
        self.kill_rebalancer(decided=True)


class Life(GrowthTest):
    def expect_balance(self, step: str, host_count: int) -> None:
        """Old members delete their fragments a moment after the finalization."""
        hosts = self.hosts()
        self.assertEqual(len(hosts), host_count)
        for rack in {host["rack"] for host in hosts.values()}:
            slots = [host["slots"] for host in hosts.values() if host["rack"] == rack]
            self.assertLessEqual(max(slots) - min(slots), 3, step)

        def is_even() -> bool:
            sizes = [self.figures(host)["store"]["fragment_bytes"] for host in hosts]
            ratio = max(sizes) * host_count / sum(sizes)
            if ratio <= 1.15:
                print(f"{step}: the fullest host has {ratio:.3f} times the mean", file=sys.stderr)
            return bool(ratio <= 1.15)

        if IS_SLOW:
            harness.wait_until(is_even, 30, f"{step}: the fullest host has at most 1.15 times the mean")

    def test_a_cluster_grows_changes_its_code_loses_a_host_and_shrinks_under_load(self) -> None:
        rack_size, kept_size, shards, code = (8, 4, 128, "rs:9,5") if IS_SLOW else (3, 2, 16, "rs:6,2")
        self.start(20000 if IS_SLOW else 200, "8KiB", shards=shards)
        ids = [f"s{i + 1}" for i in range(3 * rack_size)]
        words = self.cluster.ids + self.cluster.add_hosts(*ids[5:])
        racks = {f"r{i + 1}": ids[i::3] for i in range(3)}
        keys = ["--prefix", "load/", "--keys", 200, "--value", "8KiB"]
        load = harness.Load(self.cluster, keys, clients=2, flags=["--rate", 50, "--depth", 16, "--timeout", "60s"])
        self.reconfig("host", "set", *self.cluster.ids, "--weight", 100)

        self.reconfig("pause")
        for i, rack in enumerate(racks):
            self.reconfig("host", "add", *words[i::3], "--rack", rack, "--weight", 100, "--no-wait")
        self.reconfig("resume")
        self.expect_balance("grown", len(ids))
        self.reconfig("pool", "set", "default", "--code", code)
        self.expect_balance("recoded", len(ids))

        lost = racks["r1"].pop(0)
        self.cluster.kill(lost)
        self.assertEqual(self.reconfig("host", "remove", lost)["discard"], [lost])
        self.expect_balance("rebuilt", len(ids) - 1)
        leaving = [host for hosts in racks.values() for host in hosts[kept_size:]]
        self.assertCountEqual(self.reconfig("host", "remove", *leaving)["discard"], leaving)
        self.cluster.kill(*leaving)
        self.expect_balance("shrunk", 3 * kept_size)

        load.wait_for_progress()
        load.end()
        self.expect_values()


if __name__ == "__main__":
    harness.main()
