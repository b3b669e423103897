"""
GET /v1/cluster: its reports agree with areg-reconfig status, also in outages, and one child process makes them.

The cases that wait for the gateway's long timeouts run with AREG_TEST_SLOW=1.
"""

import copy
import functools
import os
import pathlib
import signal
import unittest

import consoles
import harness
import s3_harness
from api_harness import SECONDS_MAX, Gateway
from consoles import children
from harness import must

HOST_FIELDS = "id", "address", "state"
POOL_FIELDS = "name", "code", "shards", "hosts", "health", "read_tolerance", "write_tolerance", "machine_tolerance"


def essence(document):
    """The fields of a report, or of status --json, that stay the same while nothing happens."""
    return {name: document[name] for name in ("cluster", "health", "next", "auto_rebuild")} | {
        "hosts": [[host[name] for name in HOST_FIELDS] + [host["rack"] or ""] for host in document["hosts"]],
        "pools": [[pool[name] for name in POOL_FIELDS] for pool in document["pools"]],
    }


def states(report):
    return {host["id"]: host["state"] for host in report["hosts"]}


def await_report(gateway, claim, what):
    """The first new report for which the claim is true."""
    def is_there():
        replies.append(gateway.get("cluster", wait="10s"))
        return replies[-1].status == 200 and claim(replies[-1].json())

    replies = []
    harness.wait_until(is_there, SECONDS_MAX, what)
    return replies[-1].json()


def await_end(pid):
    def has_ended():
        try:
            return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
        except (FileNotFoundError, ProcessLookupError):
            return True

    harness.wait_until(has_ended, SECONDS_MAX, f"the process {pid} ends")


class Reports(unittest.TestCase):
    def start(self, *arguments, **options):
        self.site = consoles.Site(self.enterContext, *arguments, **options)
        self.cluster, self.gateway = self.site.cluster, self.site.gateway

    def assert_agrees(self, health, gateway=None):
        report = await_report(gateway or self.gateway, lambda report: report["health"] == health, health)
        status, text = s3_harness.in_parallel(self.site.status, self.site.status_text)
        self.assertEqual(essence(report), essence(status))
        words = report["text"]
        self.assertIn(f"cluster {report['cluster']}: {words['health']}", text)
        self.assertCountEqual(words["pools"], [pool["name"] for pool in report["pools"]])
        for part in *words["pools"].values(), words["map"], words["security"]:
            for line in part.splitlines():
                if not line.startswith("  holds: "):  # Hosts count in the background.
                    self.assertIn(line, text.splitlines())
        self.assertIn(words["next"], text)
        self.assertEqual(bool(words["next"]), "\nnext: " in text)
        for host in report["hosts"]:
            self.assertRegex(text, rf"(?m)^{host['id']} .* {host['text']}$")
        return report

    def test_a_report_agrees_with_status_from_health_to_no_quorum_and_back(self):
        self.start(racks=3)
        report = self.assert_agrees("healthy")
        self.assertEqual([host["pools"] for host in report["hosts"]], [{"default": 2, "objects": 2, "users": 1}] * 3)

        self.cluster.kill("s2")
        self.assertIn("s2", self.assert_agrees("at_risk")["text"]["next"])

        self.cluster.kill("s3")
        self.assertEqual(states(self.assert_agrees("unavailable")), {"s1": "up", "s2": "down", "s3": "down"})

        self.cluster.kill("s1")
        await_report(self.gateway, lambda report: "up" not in states(report).values(), "all hosts are down")

        self.cluster.start_hosts()
        self.assert_agrees("healthy")

    @harness.slow
    def test_without_a_quorum_only_admins_get_reports(self):
        self.start()
        user = self.site.add_user("plain")
        self.gateway.get("me", token=user["token"]).expect()
        self.cluster.kill("s2", "s3")
        harness.wait_until(lambda: self.gateway.get("me").status == 503, SECONDS_MAX, "the users are unreadable")
        self.assertEqual(self.gateway.get("cluster", wait="30s").json()["health"], "unavailable")
        for token in user["token"], "wrong", "":
            self.assertIn(self.gateway.get("cluster", token=token).status, (401, 403, 503))

    @harness.slow
    def test_if_no_host_answers_the_first_reader_gets_an_error_until_they_are_back(self):
        self.start()
        self.gateway.get("me").expect()
        self.cluster.kill()
        for parameters in {}, {"wait": "10s"}:
            self.assertTrue(self.gateway.get("cluster", **parameters).json("unavailable")["message"])
        self.cluster.start_hosts()
        self.assert_agrees("healthy")

    @harness.slow
    def test_a_frozen_host_is_down(self):
        self.start()
        self.gateway.get("cluster").expect()
        self.cluster.pause("s1")
        report = await_report(self.gateway, lambda report: report["health"] == "at_risk", "s1 is missed")
        self.assertEqual(states(report), {"s1": "down", "s2": "up", "s3": "up"})
        self.cluster.resume("s1")

    def test_the_first_report_comes_although_the_gateways_only_seed_is_dead(self):
        for secure in False, True:  # With keys, the seeds are in a settings file.
            with self.subTest(secure=secure):
                self.start(secure=secure)
                users = copy.copy(self.site.users)
                users.cluster = copy.copy(self.cluster)
                users.cluster.seeds = self.cluster.where("s1")
                gateway = self.enterContext(Gateway(users))
                gateway.get("me").expect()
                self.cluster.kill("s1")
                self.assertEqual(states(gateway.get("cluster", wait="30s").json()),
                                 {"s1": "down", "s2": "up", "s3": "up"})

    def test_a_gateway_with_a_writers_key_reports_a_secure_cluster_and_its_change(self):
        self.start(secure=True)
        limited = copy.copy(self.site.users)
        limited.cluster = harness.admit(self.cluster, "gateway", "write")
        gateway = self.enterContext(Gateway(limited))
        self.cluster.bench("--mix", "c", "--keys", 16, "--value", "256KiB", "--ops", 1)
        self.assert_agrees("healthy", gateway)
        must(self.cluster.reconfig("apply", "--pool", "default", "recode", "rs:3,2", "--force", "--rate", "10 KiB/s",
                                   "--no-wait"))
        (change,) = await_report(gateway, lambda report: report["changes"], "a change is reported")["changes"]
        self.assertEqual([change[name] for name in ("pool", "from", "to")], ["default", "repl:3", "rs:3,2"])


class Child(unittest.TestCase):
    def setUp(self):
        self.site = consoles.shared_site()
        self.gateway = self.enterContext(Gateway(self.site.users))

    def child(self):
        self.gateway.get("cluster").expect()
        (pid,) = children(self.gateway)
        return pid

    def test_refused_requests_start_none(self):
        user = self.site.add_user("writer", rights=[{"access": "write", "prefix": ""}], create_buckets=True)
        for token, error in (user["token"], "denied"), ("wrong", "unauthorized"), ("", "unauthorized"):
            self.gateway.get("cluster", token=token).expect(error)
        for parameters in {"wait": "soon"}, {"unknown": "1"}:
            self.gateway.get("cluster", **parameters).expect("invalid")
        self.assertEqual(children(self.gateway), [])

    def test_all_readers_share_one(self):
        for reply in s3_harness.in_parallel(*[functools.partial(self.gateway.get, "cluster")] * 20):
            first = reply.json()
        (pid,) = children(self.gateway)
        self.assertRegex(pathlib.Path(f"/proc/{pid}/cmdline").read_text(), "areg-reconfig\0top\0.*--status")
        for reply in s3_harness.in_parallel(*[functools.partial(self.gateway.get, "cluster", wait="30s")] * 20):
            self.assertGreater(reply.json()["time"], first["time"])
            self.assertIsNotNone(reply.json()["hosts"][0]["gets_per_s"])
        self.assertEqual(children(self.gateway), [pid])

    @harness.slow
    def test_it_ends_after_the_last_reader_and_the_next_reader_gets_no_old_report(self):
        old = self.gateway.get("cluster").json()
        harness.wait_until(lambda: not children(self.gateway), 20, "the child ends, and is no zombie")
        self.assertGreater(self.gateway.get("cluster").json()["time"], old["time"])
        self.assertEqual(len(children(self.gateway)), 1)

    def assert_replaced_after(self, signal_number):
        pid = self.child()
        os.kill(pid, signal_number)
        await_report(self.gateway, lambda _: pid not in children(self.gateway), "another child reports")
        await_end(pid)

    def test_a_killed_one_is_replaced(self):
        self.assert_replaced_after(signal.SIGKILL)

    @harness.slow
    def test_a_frozen_one_is_replaced(self):
        self.assert_replaced_after(signal.SIGSTOP)

    def test_it_ends_with_the_gateway_even_after_sigkill(self):
        with Gateway(self.site.users) as other:
            other.get("cluster").expect()
            (pid,) = children(other)
        await_end(pid)
        pid = self.child()
        self.gateway.kill()
        await_end(pid)


if __name__ == "__main__":
    harness.main()
