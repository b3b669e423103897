"""
A real Prometheus, with the sample configuration and the rules, scrapes loaded clusters. The tests take about
15 minutes, and AREG_TEST_SECONDS (default: 3600) without faults.
"""

import contextlib
import time
import unittest
from collections.abc import Callable
from typing import Any

import harness
import prometheus
import s3_harness
from faults import test_night_watch as night

ALERT_SECONDS_MAX = 60
ALERTS = {
    "disk_full": "AregMemberFull s1",
    "quota_reached": "AregMemberFull s2",
    "flipped_bits": "AregHostDamage s3",
    "host_dead": "AregMemberDown s4",
    "disk_replaced": "AregMemberDataGone s5",
    "wrong_cluster_file": "AregMemberOtherClusterFile s4",
    "firewall": "AregMembersCutOff",
    "old_directory": "AregMemberFenced s3",
}
# These cures empty the host, which is rightly reported if its rebuild is slow.
DURING_CURE = {"wrong_cluster_file": {"AregMemberDataGone s4"}, "old_directory": {"AregMemberDataGone s3"}}


def await_alerts(server: prometheus.Prometheus, fault_at: float, *alerts: str) -> None:
    left_seconds = fault_at + ALERT_SECONDS_MAX - time.monotonic()
    harness.wait_until(lambda: set(alerts) <= server.firing(), left_seconds, f"{alerts}, a minute after the fault")
    seconds = time.monotonic() - fault_at
    assert seconds <= ALERT_SECONDS_MAX, f"{alerts} were seen only after {seconds:.0f} s"
    print(f"{', '.join(alerts)}: after {seconds:.0f} s", flush=True)
    for text in server.texts():
        assert "error expanding" not in text and "  " not in text, text  # Two spaces: a label is empty.


def await_quiet(server: prometheus.Prometheus) -> None:
    harness.wait_until(server.is_quiet, ALERT_SECONDS_MAX, "the cluster is healthy, and all alerts have ended")


class NightWatchWithAlerts(night.NightWatch):
    """Each fault lasts until it has raised its alert. It must raise no other, and the alert must end with the cure."""

    def begin(self, stack: contextlib.ExitStack) -> None:
        self.targets = {host: f"127.0.0.1:{harness.free_port()}" for host in night.HOSTS}
        super().begin(stack)
        self.server = stack.enter_context(prometheus.scrape(self.dir, self.targets.values()))

    def start(self, host: str, genesis: str = "genesis.conf", *more_flags: str) -> None:
        self.fault_at = time.monotonic()  # Some faults begin only when their host starts.
        super().start(host, genesis, "--metrics", self.targets[host], *more_flags)

    def meet(self, fault: Callable[[], None]) -> None:
        self.began_at = self.fault_at = time.monotonic()
        self.alert = ALERTS[fault.__name__]
        super().meet(fault)
        await_quiet(self.server)
        self.assertEqual(self.server.since(self.began_at) - DURING_CURE.get(fault.__name__, set()), {self.alert})

    def mend(self, host: str, row: night.Row, remedy: Callable[[], Any]) -> None:
        if self.alert == ALERTS["flipped_bits"]:
            scrub_at = time.monotonic()
            super().mend(host, row, remedy)
            await_alerts(self.server, scrub_at, self.alert)
            self.admin("scrub", host)
        else:
            await_alerts(self.server, self.fault_at, self.alert)
            self.assertEqual(self.server.since(self.began_at), {self.alert})
            super().mend(host, row, remedy)


class LoadedCluster(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(name="prometheus", metrics=True))
        self.load = self.cluster.bench_begin("--mix", "a", "--keys", 200, "--value", "4KiB", "--rate", 20,
                                             "--run", "1000h", "--timeout", "10m")  # fmt: skip
        self.began_at = time.monotonic()
        targets = self.cluster.metrics_addresses().values()
        self.server = self.enterContext(prometheus.scrape(self.cluster.dir, targets))

    def watch(self, seconds: float) -> None:
        """Let so much time pass, in which no alert may fire."""
        end_at = time.monotonic() + seconds
        while time.monotonic() < end_at:
            time.sleep(1)
            self.assertEqual(self.server.firing(), set())
        self.assertEqual(self.server.since(self.began_at), set())
        self.assertIsNone(self.load.poll())

    def test_a_time_without_faults_raises_no_alert(self) -> None:
        seconds = harness.load_seconds(3600)
        self.watch(seconds)
        print(f"{seconds:.0f} s without an alert; pending: {self.server.since(self.began_at, 'pending') or 'none'}")

    def test_every_query_of_the_dashboard_returns_data(self) -> None:
        harness.must(self.cluster.reconfig("pool", "create", "objects", "--objects", "--code", "repl:3", "--shards", 1))
        users = s3_harness.Users(self.cluster.dir / "users.conf")
        gateway = self.enterContext(s3_harness.Gateway(self.cluster, users))
        targets = self.cluster.metrics_addresses().values()
        server = self.enterContext(prometheus.scrape(gateway.dir, targets, [gateway.metrics_address]))

        def has_rates() -> bool:
            gateway.client().get("").expect()
            return all(server.query(query) for query in prometheus.dashboard_queries() if "_seconds_bucket" in query)

        harness.wait_until(has_rates, 120, "there are several samples")
        self.watch(20)
        for query in prometheus.dashboard_queries():
            values = [series["value"][1] for series in server.query(query)]
            self.assertTrue(values and "NaN" not in values, f"{query}: {values}")

    def test_a_rolling_restart_and_changes_raise_no_alert(self) -> None:
        for host in self.cluster.ids:
            self.cluster.stop(host)
            self.watch(10)
            self.cluster.start_hosts(host)
            harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 30, "healthy")
        harness.must(self.cluster.reconfig("apply", "recode", "repl:5", "--rate", "10 kB/s", seconds_max=300))
        harness.must(self.cluster.reconfig("apply", "replace", "s3", *self.cluster.add_hosts("s6")))
        self.watch(ALERT_SECONDS_MAX)

    def test_a_lost_quorum_and_a_dead_cluster_page(self) -> None:
        self.cluster.kill("s4", "s5")
        lost_quorum = ("AregClusterUnavailable", "AregMemberDown s4", "AregMemberDown s5")
        await_alerts(self.server, time.monotonic(), *lost_quorum)
        self.cluster.kill("s1", "s2", "s3")
        await_alerts(self.server, time.monotonic(), "AregClusterUnknown")
        self.cluster.start_hosts()
        await_quiet(self.server)
        self.assertEqual(self.server.since(self.began_at), {*lost_quorum, "AregClusterUnknown"})


if __name__ == "__main__":
    harness.main()
