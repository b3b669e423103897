"""areg-reconfig auto-rebuild: the hosts remove one that stays down, unless that would do harm."""

import concurrent.futures
import contextlib
import json
import time
import unittest
from collections.abc import Callable
from typing import Any

import harness
import proxy
from harness import must

AFTER_SECONDS = 10  # the shortest time
ROUND_SECONDS = 5
REMOVED = "areg_cluster_auto_rebuild_timestamp_seconds"


def status(cluster: Any) -> Any:
    return json.loads(cluster.reconfig("status", "--json").stdout)


def alert_times(cluster: Any, *ids: str) -> list[float]:
    """The metric of the alert for a removal, from those of these hosts that judge the cluster."""
    pages = [harness.scrape(cluster.metrics_addresses()[host]) for host in ids]
    return [value for page in pages for name, value in page.items() if name.startswith(REMOVED)]


def run_side_by_side(test: unittest.TestCase, *stories: Callable[[], None]) -> None:
    """For stories whose clusters mostly wait."""
    with concurrent.futures.ThreadPoolExecutor(len(stories)) as pool:
        for story, future in [(story, pool.submit(story)) for story in stories]:
            with test.subTest(story.__name__):
                future.result()


class AutoRebuild(unittest.TestCase):
    def assert_nothing_moves(self, cluster: Any, obstacle: str) -> int:
        """For the set time, and two rounds of the hosts more. Returns the map's serial."""
        serial = status(cluster)["map"]["serial"]
        harness.wait_until(lambda: obstacle in status(cluster)["auto_rebuild"]["obstacle"], 30, obstacle)
        must(cluster.reconfig("top", "--json", "--interval", "1s", "--count", AFTER_SECONDS + 2 * ROUND_SECONDS))
        self.assertEqual(status(cluster)["map"]["serial"], serial)
        self.assertIn(obstacle, cluster.reconfig("status").stdout.decode())
        return int(serial)

    def replace_a_dead_host(self) -> None:
        with harness.Cluster(8, "rs:5,3", "rebuild", shards=8, spare=False, sync="none", metrics=True) as cluster:
            self.assertEqual(cluster.reconfig("auto-rebuild", "1s").returncode, 2)
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
            load = harness.Load(cluster, ["--keys", 50], clients=1, flags=["--rate", 20], bin_dirs=[harness.BIN_DIR])
            killed_at = time.monotonic()
            cluster.kill("s2")
            harness.wait_until(lambda: "automatic rebuild:" in "".join(map(cluster.log, cluster.ids)), 60, "a removal")
            self.assertGreaterEqual(time.monotonic() - killed_at, AFTER_SECONDS)
            harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 60, "the cluster is healthy")
            word = f"s2@{cluster.addresses['s2']}"
            self.assertIn(word, must(cluster.reconfig("status")).stdout.decode())
            self.assertRegex(must(cluster.reconfig("history")).stdout.decode(), "auto-rebuild.*s2")
            harness.wait_until(lambda: any(alert_times(cluster, "s1", "s3", "s4")), 30, "the metric of the alert")
            cluster.start_hosts("s2")
            harness.wait_until(lambda: b"its old directory, and waits" in cluster.reconfig("status").stdout, 30, "s2")
            must(cluster.reconfig("host", "add", word))
            self.assertEqual([host["slots"] > 0 for host in status(cluster)["hosts"]], [True] * 8)
            load.wait_for_progress()
            load.end()

    def sit_out_an_outage(self) -> None:
        """The three hosts that are cut off go on running, and see the five others as down."""
        pool = dict(code="repl:7", shards=2, on=[f"s{number}" for number in range(1, 8)])
        with proxy.ProxiedCluster("rebuild-outage", hosts=8, **pool) as cluster:
            must(cluster.reconfig("pool", "set", "default", "--on", "all"))
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
            cut_off = "s6", "s7", "s8"
            for host, relay in cluster.proxies.items():
                if host in cut_off:
                    relay.stall()
                else:
                    relay.bar(*(cluster.hosts[other].process.pid for other in cut_off))
            must(cluster.areg("put", "key", "value"))
            serial = self.assert_nothing_moves(cluster, "outage")
            for relay in cluster.proxies.values():
                relay.heal()
            harness.wait_until(cluster.is_complete, 60, "all hosts are back")
            self.assertEqual(status(cluster)["map"]["serial"], serial)

    def lack_the_room(self) -> None:
        with harness.Clients("rebuild-room") as cluster, contextlib.ExitStack() as stack:
            addresses = {f"s{i}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(1, 5)}
            (cluster.dir / "quota.conf").write_text('storage = { quota = "64 MiB"; };\n')
            flags = ["--sync", "none", "-c", str(cluster.dir / "quota.conf")]
            pool = dict(code="repl:3", shards=8, on=["s1", "s2", "s3"])
            hosts = harness.start_genesis(stack, cluster, addresses, *flags, **pool)
            must(cluster.reconfig("pool", "set", "default", "--on", "all"))
            must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
            for number in range(60):
                must(cluster.areg("put", f"key{number}", stdin=bytes(1 << 20)))
            hosts["s4"].kill()
            self.assert_nothing_moves(cluster, "room")

    def test_a_dead_host_is_replaced_but_nothing_moves_in_an_outage_or_without_room(self) -> None:
        run_side_by_side(self, self.replace_a_dead_host, self.sit_out_an_outage, self.lack_the_room)


if __name__ == "__main__":
    harness.main()
