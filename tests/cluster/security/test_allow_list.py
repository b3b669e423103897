#!/usr/bin/env python3
"""How hosts keep the allow-list: across restarts, changes of members and changes of their own keys."""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import unittest

import harness
from harness import SOURCE_DIR

IDS = ["s1", "s2", "s3"]
EXIT_USAGE = 2
EXIT_DENIED = 7


class Host(harness.Aregd):
    def __init__(self, directory: pathlib.Path, host_id: str, address: str) -> None:
        super().__init__(directory / "genesis.conf", host_id, directory / host_id, address)
        self.address = address
        self._plain = self._arguments

    def use(self, *flags: object, join: str = "") -> "Host":
        """Choose the flags of the next start."""
        origin = ["--join", join] if join else self._plain[1:3]
        self._arguments = [self._plain[0], *origin, *self._plain[3:], *map(str, flags)]
        return self

    def fail_to_start(self) -> tuple[int, str]:
        result = harness.run(self._arguments)
        return result.returncode, result.stderr.decode()

    def log(self) -> str:
        return self.log_path.read_text(errors="replace")

    def tell(self, number: int, words: str) -> str:
        """Send a signal; returns the rest of the next line of the log that has these words."""
        before = len(self.log())
        pattern = re.compile(re.escape(words) + "(.*)\n")
        self.process.send_signal(number)
        harness.wait_until(lambda: pattern.search(self.log(), before), 10, f"the log has {words!r}")
        return pattern.findall(self.log(), before)[0]

    def security(self) -> dict:
        return json.loads(self.tell(signal.SIGUSR1, ": status "))["security"]

    def await_confirmation(self) -> None:
        harness.wait_until(lambda: self.security()["is_confirmed"], 20, f"a confirmed list:\n{self.log()}")


class AllowListTest(unittest.TestCase):
    def setUp(self) -> None:
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.ops = self.stack.enter_context(harness.Clients("allow-list"))
        self.dir = self.ops.dir
        self.keys = {name: self.keygen(name) for name in [*IDS, "ops", "web"]}
        self.hosts = {host: self.new_host(host) for host in IDS}
        harness.write_genesis(self.dir / "genesis.conf", {host: self.hosts[host].address for host in IDS}, "repl:3")
        self.write_allow_file(is_closed=True)
        self.ops.seeds = self.settings_of("ops", *IDS)

    def keygen(self, name: str) -> str:
        command = [harness.program("areg-reconfig"), "keygen", name]
        return harness.must(harness.run(command, cwd=self.dir)).stdout.decode().strip()

    def write_allow_file(self, is_closed: bool) -> None:
        roles = {"ops": "admin", "web": "write"}
        peers = [f'{{ name = "{n}"; key = "{k}"; role = "{roles.get(n, "host")}"; }}' for n, k in self.keys.items()]
        (self.dir / "allow.conf").write_text(f"closed = {str(is_closed).lower()}; peers = ({', '.join(peers)});")

    def seed(self, host: str) -> str:
        return f"{self.hosts[host].address}/{self.keys[host]}"

    def settings_of(self, client: str, *hosts: str) -> str:
        path = self.dir / f"{client}.conf"
        seeds = json.dumps([self.seed(host) for host in hosts])
        path.write_text(f'seeds = {seeds}; security: {{ secret = "{client}.secret"; }};')
        return str(path)

    def new_host(self, host: str) -> Host:
        made = Host(self.dir, host, f"tcp://127.0.0.1:{harness.free_port()}")
        self.stack.callback(made.kill)
        return made

    def start(self, *hosts: str) -> None:
        for host in hosts:
            self.hosts[host].use("--secret", self.dir / f"{host}.secret", "--allow", self.dir / "allow.conf").start()

    def await_all_members(self) -> None:
        """A new host serves only after it has registered with both others, so none may stop before that."""
        harness.wait_until(lambda: self.ops.reconfig("status").returncode == 0, 20, "all members serve")

    def start_cluster(self) -> None:
        self.start(*IDS)
        self.await_all_members()

    def admin(self, *arguments: str) -> None:
        harness.must(self.ops.reconfig(*arguments))

    def web(self, *arguments: str, hosts: list[str] = IDS) -> int:
        return harness.run([harness.program("areg"), *arguments], self.settings_of("web", *hosts)).returncode

    def test_a_host_that_missed_a_removal_serves_only_after_it_has_caught_up(self) -> None:
        self.start_cluster()
        self.assertEqual(self.web("put", "k", "v"), 0)
        s3 = self.hosts["s3"]
        s3.kill()
        self.admin("allow", "del", "web")
        self.hosts["s1"].kill()
        self.hosts["s2"].kill()
        self.start("s3")
        self.assertFalse(s3.security()["is_confirmed"])
        self.assertNotEqual(self.web("ping", "--timeout", "300", hosts=["s3"]), 0)
        self.start("s1")
        s3.await_confirmation()
        for _ in range(2):
            self.assertEqual(self.web("get", "k", hosts=["s3"]), EXIT_DENIED)
        self.assertGreaterEqual(s3.security()["refused_removed"], 2)
        self.assertEqual(s3.security()["list"], self.hosts["s1"].security()["list"])
        self.assertIn(f"from s1: web (write, key {self.keys['web'][:8]}) removed", s3.log())
        self.assertEqual(s3.log().count(f"(web, key {self.keys['web']}): the key was removed"), 1)

    def test_a_removed_host_cannot_list_keys_through_a_host_with_a_new_disk(self) -> None:
        self.start_cluster()
        s1, s2, s3 = self.hosts.values()
        self.admin("allow", "del", "s2", "--force")
        s2.kill()
        shutil.rmtree(self.dir / "s2")
        late = f'{{ name = "late"; key = "{self.keygen("late")}"; role = "admin"; }},'
        (self.dir / "late.conf").write_text((self.dir / "allow.conf").read_text().replace("(", f"({late}"))
        s2.use("--secret", self.dir / "s2.secret", "--allow", self.dir / "late.conf").start()
        for _ in range(8):  # s3 may hear either host first
            s3.kill()
            shutil.rmtree(self.dir / "s3")
            self.start("s3")
            s3.await_confirmation()
            self.assertNotIn("late (admin", s3.log() + s1.log())

    def test_a_key_can_be_removed_by_force_while_one_shard_has_no_majority(self) -> None:
        lone = '{ name = "lone"; prefix = "lone/"; code = "repl:1"; on = [ "s3" ]; }'
        addresses = {host: self.hosts[host].address for host in IDS}
        harness.write_genesis(self.dir / "genesis.conf", addresses, "repl:3", more_pools=[lone])
        self.start(*IDS)
        harness.wait_until(lambda: self.ops.reconfig("status", "--pool", "default").returncode == 0, 20, "all serve")
        self.hosts["s3"].kill()
        self.assertEqual(self.ops.reconfig("allow", "del", "web", "--timeout", 500).returncode, 4)
        self.assertEqual(self.web("put", "k", "v"), 0)
        before = self.hosts["s1"].security()["list"]
        self.assertEqual(self.ops.reconfig("allow", "del", "web", "--force").returncode, 6)
        # The command may use up its time on s3, and end before the others have stored the change.
        harness.wait_until(lambda: all(self.hosts[host].security()["list"] != before for host in ("s1", "s2")), 20,
                           "s1 and s2 have the new list")
        self.assertEqual(self.web("get", "k"), EXIT_DENIED)

    def test_a_closed_host_starts_only_with_a_private_key_file(self) -> None:
        s1 = self.hosts["s1"]
        self.start("s1")
        page = (SOURCE_DIR / "docs/reference/status.md").read_text()
        self.assertEqual(re.findall(r"^\| `security\.(\w+)` \|", page, re.MULTILINE), list(s1.security()))
        self.assertEqual(s1.stop(), 0)
        code, log = s1.use().fail_to_start()
        self.assertEqual(code, EXIT_USAGE)
        self.assertIn("the cluster is closed", log)

        secret = self.dir / "s1.secret"
        check = [harness.program("aregd"), "--check", "--genesis", self.dir / "genesis.conf", "--id", "s1"]
        check += ["--data", self.dir / "s1", "--secret", secret]
        self.assertIn(self.keys["s1"], harness.must(harness.run(check)).stdout.decode())
        self.assertEqual(harness.run([*check, "--allow", self.dir / "genesis.conf"]).returncode, EXIT_USAGE)
        secret.chmod(0o644)
        self.assertEqual(harness.run(check).returncode, EXIT_USAGE)
        code, log = s1.use("--secret", secret).fail_to_start()
        self.assertEqual(code, EXIT_USAGE)
        self.assertIn("chmod", log)

    def test_a_host_does_not_start_with_the_key_of_a_client(self) -> None:
        """AREG_SECURITY_SECRET in an admin's shell overrides the host's settings, too."""
        s1 = self.hosts["s1"].use("--secret", self.dir / "ops.secret", "--allow", self.dir / "allow.conf")
        code, log = s1.fail_to_start()
        self.assertEqual(code, EXIT_USAGE)
        self.assertIn("ops.secret (from --secret) is the key of ops, which has the role admin", log)

    def test_a_line_of_the_allow_file_that_is_changed_in_vain_is_logged(self) -> None:
        s1 = self.hosts["s1"]
        self.start("s1")
        self.assertNotIn("has no effect", s1.log())
        path = self.dir / "allow.conf"
        path.write_text(path.read_text().replace('"write"', '"admin"'))
        self.assertIn("allow add", s1.tell(signal.SIGHUP, "the line of web in the allow file has no effect"))
        s1.stop()
        self.start("s1")
        harness.wait_until(lambda: s1.log().count("has no effect") == 2, 10, "the warning at the start")

    def test_a_reload_takes_both_files_or_neither(self) -> None:
        s1 = self.hosts["s1"]
        self.start("s1")
        before = s1.security()
        new_key = self.keygen("new")
        (self.dir / "new.secret").replace(self.dir / "s1.secret")
        (self.dir / "allow.conf").write_text("peers = 1;")
        self.assertIn("allow.conf:1", s1.tell(signal.SIGHUP, "settings are unchanged"))
        self.assertEqual(s1.security()["key"], before["key"])
        self.keys["late"] = self.keygen("late")
        self.write_allow_file(is_closed=False)
        self.assertIn(new_key, s1.tell(signal.SIGHUP, "the key of this host is not in the allow-list"))
        after = s1.security()
        self.assertEqual((after["key"], after["state"]), (new_key, "closed"))
        self.assertNotEqual(after["list"], before["list"])

    def test_hosts_get_keys_one_by_one_under_load(self) -> None:
        self.write_allow_file(is_closed=False)
        for host in self.hosts.values():
            host.start()
        self.ops.seeds = ",".join(host.address for host in self.hosts.values())
        self.await_all_members()
        load = harness.Load(self.ops, ["--keys", "8"], clients=2, bin_dirs=[harness.BIN_DIR])
        for host in IDS:
            self.assertEqual(self.hosts[host].stop(), 0)
            self.start(host)
            self.hosts[host].await_confirmation()
            load.wait_for_progress()
        load.end()
        self.assertEqual(self.web("put", "k", "v"), 0)

    def test_all_hosts_rotate_their_keys_under_load(self) -> None:
        self.start_cluster()
        load = harness.Load(self.ops, ["--keys", "8"], clients=2, bin_dirs=[harness.BIN_DIR])
        for host in IDS:
            old_key = self.keys[host]
            (self.dir / f"{host}.secret").unlink()
            self.keys[host] = self.keygen(host)
            self.admin("allow", "add", host, self.keys[host], "--role", "host")
            self.hosts[host].tell(signal.SIGHUP, "new connections use the key")
            self.admin("allow", "del", old_key)
            self.settings_of("ops", *IDS)
            load.wait_for_progress()
        load.end()
        for host in self.hosts.values():
            self.assertNotIn(" error ", host.log())

    def test_a_joining_host_or_an_emptied_one_needs_only_a_keyed_seed(self) -> None:
        self.start_cluster()
        self.assertEqual(self.web("put", "k", "v"), 0)
        for host in ["s4", "s5"]:
            self.keys[host] = self.keygen(host)
            self.admin("allow", "add", host, self.keys[host], "--role", "host")
            self.hosts[host] = self.new_host(host)
            self.hosts[host].use("--secret", self.dir / f"{host}.secret", join=self.seed("s1")).start()
            self.hosts[host].await_confirmation()
            self.assertEqual(self.hosts[host].security()["state"], "closed")
        s1, s2, s3, s4, s5 = self.hosts.values()
        self.admin("apply", "replace", "s1", f"s4@{s4.address}", "replace", "s2", f"s5@{s5.address}")
        self.admin("allow", "del", "s1")
        harness.wait_until(lambda: "key of this host was removed" in s1.log(), 10, "s1 logs its removal")

        # The emptied host begins in genesis, whose other members are gone.
        for gone in (s1, s2, s3):
            gone.kill()
        shutil.rmtree(self.dir / "s3")
        s3.use("--secret", self.dir / "s3.secret", join=self.seed("s4")).start()
        s3.await_confirmation()
        self.settings_of("ops", "s4")
        self.admin("apply", "replace", "s3", "s3")
        s4.kill()
        self.assertEqual(self.web("get", "k", hosts=["s3"]), 0)


if __name__ == "__main__":
    harness.main()
