"""Hosts with --metrics export the judgement that areg-reconfig status prints."""

import json
import re
import shutil
import unittest
from datetime import datetime

import harness
from harness import Cluster, must, wait_until

HEALTH = ["healthy", "degraded", "at_risk", "unavailable"]


def judgement(address):
    """The host's series areg_cluster_*, without that prefix and the label of the cluster."""
    series = harness.scrape(address)
    return {re.sub(r'\{cluster="[^"]*"\}|cluster="[^"]*",', "", name.removeprefix("areg_cluster_")): value
            for name, value in series.items() if name.startswith("areg_cluster_")}


def problems(series):
    return {match.groups() for name in series
            if (match := re.fullmatch(r'member_problem\{member="(.*)",problem="(.*)"\}', name))}


class Judgement(unittest.TestCase):
    def await_judgement(self, cluster, host, health, expected_problems, figures):
        """Also compares it with that of status."""
        address = cluster.metrics_addresses()[host]
        series = {}

        def is_reached():
            nonlocal series
            series = judgement(address)
            expected = {"health": HEALTH.index(health), **figures}
            return expected.items() <= series.items() and problems(series) == expected_problems

        wait_until(is_reached, 40, f"{host} exports {health} and {expected_problems}")
        status = json.loads(cluster.reconfig("status", "--json").stdout)
        self.assertEqual(status["health"], health)
        self.assertEqual(series["members_up"], sum(host["state"] == "up" for host in status["hosts"]))
        self.assertEqual(series["lost_values"], status["data"]["lost"])
        for name in "read_tolerance", "write_tolerance":
            self.assertEqual(series[f'pool_{name}{{pool="default"}}'], min(shard[name] for shard in status["shards"]))
        return series

    def test_hosts_with_keys_export_failures_in_series_that_do_not_grow_with_shards(self):
        with Cluster(5, "repl:5", name="judged", secure=True, sync="none", shards=40, metrics=True) as cluster:
            must(cluster.reconfig("apply", "delta", 4))
            cluster.kill("s4", "s5")
            shutil.rmtree(cluster.dir / "s4")
            cluster.start_hosts("s4")
            series = self.await_judgement(cluster, "s1", "at_risk", {("s4", "data_gone"), ("s5", "down")},
                                          {"members": 5, 'member_up{member="s4"}': 0})
            self.assertLess(len(series), 40)  # fewer than shards

    def test_five_hosts_judge_and_the_next_takes_the_place_of_one_that_fails(self) -> None:
        with Cluster(7, "repl:5", name="judges", sync="none", metrics=True) as cluster:
            cluster.kill("s2")
            self.await_judgement(cluster, "s6", "degraded", {("s2", "down")}, {"members_up": 4})
            address = cluster.metrics_addresses()["s7"]
            wait_until(lambda: not judgement(address), 40, "s7 leaves the judgement to the five hosts before it")

    def test_a_lost_value_and_the_change_that_it_holds_up_are_exported(self):
        value = bytes(range(256)) * 96
        with Cluster(2, "rs:2,1", name="judged-lost", sync="none", metrics=True) as cluster:
            must(cluster.areg("put", "key", "-", stdin=value))
            must(cluster.reconfig("repair"))  # Now both hosts have it.
            for host in cluster.ids:
                with open(cluster.dir / host / "fragments", "r+b") as file:
                    file.write(bytes(file.seek(0, 2) + file.seek(0)))
            cluster.reconfig_begin("apply", "recode", "repl:1", "remove", "s2", "--force")
            stuck = {"lost_values": 1, 'pool_changes{pool="default",state="stuck"}': 1}
            self.await_judgement(cluster, "s2", "unavailable", set(), stuck)

    def test_a_host_stops_without_waiting_for_a_judgement_of_silent_hosts(self):
        with Cluster(3, "repl:3", name="judged-stop", sync="none", metrics=True) as cluster:
            cluster.stop("s1")
            cluster.pause("s2", "s3")
            cluster.start_hosts("s1")  # Its first judgement begins now, and takes 6 s.
            cluster.stop("s1")
            *_, begun, ended = re.findall(r"^(\S+)Z .*s1: (?:terminated|stopped)", cluster.log("s1"), re.MULTILINE)
            self.assertLess((datetime.fromisoformat(ended) - datetime.fromisoformat(begun)).total_seconds(), 4)


if __name__ == "__main__":
    harness.main()
