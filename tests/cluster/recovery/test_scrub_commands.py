"""areg-reconfig scrub and repair, and what status says of damaged, missing and lost fragments."""

import contextlib
import json
import pathlib
import signal
import unittest
from typing import Any

import harness

VALUE = bytes(range(256)) * 96  # its fragments are too large to be stored in their records


def has_signalfd(pid: int) -> bool:
    with contextlib.suppress(OSError):  # a descriptor was closed meanwhile
        return any("signalfd" in str(fd.readlink()) for fd in pathlib.Path(f"/proc/{pid}/fd").iterdir())
    return False


class Scrubs(unittest.TestCase):
    def start(self, host_count: int, code: str, *keys: str, secure: bool = harness.IS_SECURE) -> None:
        self.cluster = self.enterContext(harness.Cluster(host_count, code, name="scrubs", secure=secure, sync="none"))
        for key in keys:
            harness.must(self.cluster.areg("put", key, "-", stdin=VALUE))
        self.admin(0, "scrub")  # Afterwards every host has every value, and no scrub is running.

    def admin(self, exit_code: int, *arguments: Any) -> str:
        result = self.cluster.reconfig(*arguments)
        text = str((result.stdout + result.stderr).decode())
        self.assertEqual(result.returncode, exit_code, text)
        return text

    def rot(self, *hosts: str) -> None:
        for host in hosts:
            with open(self.cluster.dir / host / "fragments", "r+b") as file:
                file.write(b"rot" * (16 << 10))

    def test_a_scrub_rebuilds_what_it_can_and_names_lost_values_until_they_are_replaced(self) -> None:
        self.start(5, "rs:5,3", "a\nb", "c")
        self.rot("s1")
        self.assertRegex(self.admin(0, "scrub", "s1"), r"\ns1 +2 +16 KiB +2 +2 +nothing\n\ndata: no fragment")
        self.rot("s2")
        hosts = json.loads(self.admin(0, "scrub", "--json"))["hosts"]
        self.assertEqual([(host["damaged"], host["rebuilt"]) for host in hosts], [(0, 0), (2, 2)] + [(0, 0)] * 3)
        self.assertIn("scrub: the oldest ended ", self.admin(0, "status"))

        self.rot("s1", "s2", "s3")
        self.assertRegex(self.admin(12, "scrub"), r"\ns3 +2 +16 KiB +2 +0 +2 lost\n")
        status = self.admin(12, "status").splitlines()
        self.assertLess({"data: 2 values are lost", r'  lost: "a\x0ab"', '  lost: "c"'}, set(status))
        self.admin(0, "ok-to-stop", "s4")
        harness.must(self.cluster.areg("put", "a\nb", "anew"))
        harness.must(self.cluster.areg("del", "c"))
        self.admin(0, "repair")
        self.admin(0, "status")

    def test_a_lost_value_that_is_replaced_during_a_change_is_no_longer_named(self) -> None:
        self.start(3, "repl:3", "a", "b", "c")
        for host in "s1", "s2", "s3":
            with open(self.cluster.dir / host / "fragments", "r+b") as file:
                file.write(b"rot" * len(VALUE))
        self.assertIn("data: 3 values are lost", self.admin(12, "scrub"))
        change = self.cluster.reconfig_begin("apply", "replace", "s1", *self.cluster.add_hosts("s4"))
        harness.wait_until(lambda: "pending" in self.admin(12, "status"), 20, "the change is pending")
        harness.must(self.cluster.areg("put", "a", "anew"))
        harness.must(self.cluster.areg("del", "b"))
        self.assertIn('data: 1 value is lost\n  lost: "c"\n', self.admin(12, "repair", "s1", "s2", "s3"))
        change.kill()

    def test_a_host_that_returns_has_caught_up_when_status_is_healthy(self) -> None:
        self.start(3, "repl:3")
        self.cluster.kill("s3")
        self.cluster.bench("--mix", "w", "--keys", 50, "--ops", 50, "--dist", "in-turn", "--clients", 1)
        self.assertIn("s3 was not checked: down", self.admin(4, "repair", "s3"))
        self.assertIn("did you mean s1?", self.admin(3, "scrub", "S1"))
        self.cluster.start_hosts("s3")
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 20, "the cluster is healthy")
        self.assertEqual(self.cluster.status()["s3"]["status"]["store"]["register_count"], 50)

    def test_only_admins_start_a_scrub_and_see_the_keys_of_lost_values(self) -> None:
        self.start(1, "repl:1", "hidden", secure=True)
        self.admin(0, "allow", "add", "web", harness.keygen(self.cluster.dir, "web"), "--role", "write")
        self.rot("s1")
        self.assertIn('lost: "hidden"', self.admin(12, "scrub"))
        self.cluster = self.cluster.with_key("web")
        self.assertIn("needs the role admin", self.admin(7, "repair"))
        self.assertIn("1 value is lost\n  hosts name the lost registers only to admins", self.admin(12, "status"))
        self.assertNotIn("hidden", self.admin(12, "status", "--json"))

    def test_a_scrub_outlasts_ctrl_c_and_a_restart_and_times_out_only_without_progress(self) -> None:
        stack = self.enterContext(contextlib.ExitStack())
        self.cluster = stack.enter_context(harness.Clients("scrubs"))
        settings = self.cluster.dir / "aregd.conf"
        settings.write_text('scrub = { every = "never"; rate = "1 kB/s"; };')
        addresses = {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}
        (host,) = harness.start_genesis(stack, self.cluster, addresses, "-c", str(settings), code="repl:1").values()
        for key in "abc":
            harness.must(self.cluster.areg("put", key, "-", stdin=bytes(1 << 20)))
        self.assertIn("scrub: none has finished yet; only on request on s1\n", self.admin(11, "status"))
        self.assertEqual(self.admin(0, "scrub", "--no-wait"), "running on: s1\n")
        self.assertIn("s1 has made no progress for 2 s", self.admin(4, "scrub", "--timeout", "2s"))
        self.admin(0, "repair")

        def begin_scrub() -> Any:
            """It takes signals from just before it asks the host."""
            child = self.cluster.reconfig_begin("scrub")
            harness.wait_until(lambda: has_signalfd(child.pid), 20, "the command waits")
            return child

        child = begin_scrub()
        child.send_signal(signal.SIGINT)
        self.assertIn(b"interrupted; the hosts continue", harness.finish(child, 20).stderr)
        self.assertIn("; running on s1", self.admin(11, "status"))

        child = begin_scrub()
        host.kill()
        settings.write_text('scrub = { every = "never"; };')
        host.start()
        self.assertRegex(harness.must(harness.finish(child, 20)).stdout.decode(), r"\ns1 +3 +3 MiB +0 +0 +nothing\n")


if __name__ == "__main__":
    harness.main()
