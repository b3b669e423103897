"""areg-reconfig with keys: keygen, allow, secure and seeds, and how the other commands treat roles and refusals."""

import contextlib
import json
import os
import pty
import select
import shutil
import signal
import stat
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

import harness

HOSTS = ("s1", "s2", "s3")


class Newcomer(harness.Aregd):
    """A host that is not in genesis."""

    def __init__(self, test: "KeysTest", host: str, *flags: str) -> None:
        super().__init__("", host, test.dir / host, "")
        self.address = f"tcp://127.0.0.1:{harness.free_port()}"
        self._arguments = [
            harness.program("aregd"), "--join", test.keyed_seeds, "--id", host, "--sync", "none",
            "--data", str(test.dir / host), "--listen", self.address, *flags,
        ]  # fmt: skip


class KeysTest(unittest.TestCase):
    """Each test works in a directory of its own, which holds NAME.secret for each key, and allow.conf."""

    def setUp(self) -> None:
        self.stack = self.enterContext(contextlib.ExitStack())
        self.dir = self.stack.enter_context(harness.Workspace("security-admin")).dir
        self.keys: dict[str, str] = {}
        self.hosts: dict[str, harness.Aregd] = {}
        self.addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in HOSTS}
        self.open_seeds = ",".join(self.addresses.values())
        self.keyed_seeds = ""

    def arguments(self, words: tuple[str, ...], key: str | None) -> list[str]:
        where = ["--seeds", self.keyed_seeds, "--secret", f"{key}.secret"] if key else ["--seeds", self.open_seeds]
        return [harness.program("areg-reconfig"), *words, *where, "--plans", "plans"]

    def admin(self, *words: str, key: str | None = "ops", code: int = 0) -> str:
        """Run areg-reconfig with this key; returns stdout, followed by stderr unless the output is JSON."""
        result = harness.run(self.arguments(words, key), cwd=self.dir)
        output = (result.stdout + result.stderr).decode()
        self.assertEqual(result.returncode, code, f"{words}\n{output}")
        return result.stdout.decode() if "--json" in words else output

    def document(self, *words: str, key: str | None = "ops", code: int = 0) -> Any:
        return json.loads(self.admin(*words, "--json", key=key, code=code))

    def keygen(self, name: str) -> str:
        self.keys[name] = self.document("keygen", name)["key"]
        return self.keys[name]

    def edit(self, *words: str, code: int = 0) -> str:
        return self.admin("allow", *words, "--file", "allow.conf", code=code)

    def listed(self, *flags: str, key: str = "ops") -> list[tuple[str, str]]:
        return [(peer["name"], peer["role"]) for peer in self.document("allow", "list", *flags, key=key)["peers"]]

    def start(self, host: str, has_key: bool = True) -> None:
        if host in self.hosts:
            self.hosts[host].kill()
        flags = ["--secret", str(self.dir / f"{host}.secret"), "--allow", str(self.dir / "allow.conf")]
        self.hosts[host] = self.stack.enter_context(
            harness.Aregd(self.dir / "genesis.conf", host, self.dir / host, self.addresses[host], "--sync", "none",
                          *(flags if has_key else []))
        )  # fmt: skip

    def wait_until_healthy(self, key: str | None = "ops") -> None:
        arguments = self.arguments(("status",), key)
        harness.wait_until(lambda: harness.run(arguments, cwd=self.dir).returncode == 0, 20, "a healthy cluster")

    def cluster(self, is_closed: bool = True, keyed: tuple[str, ...] = HOSTS) -> None:
        for name, role in {"ops": "admin", **dict.fromkeys(HOSTS, "host")}.items():
            self.edit("add", name, self.keygen(name), "--role", role)
        if is_closed:
            self.admin("secure", "--close", "--file", "allow.conf")
        self.keyed_seeds = ",".join(f"{self.addresses[host]}/{self.keys[host]}" for host in HOSTS)
        harness.write_genesis(self.dir / "genesis.conf", self.addresses, code="repl:3")
        for host in HOSTS:
            self.start(host, host in keyed)
        self.wait_until_healthy("ops" if is_closed else None)


class Files(KeysTest):
    def test_keygen_writes_a_private_file_once_and_prints_only_the_public_key(self) -> None:
        made = harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "web"], cwd=self.dir))
        path = self.dir / "web.secret"
        text = path.read_text()
        self.assertRegex(made.stdout.decode(), r"\A[0-9a-f]{64}\n\Z")
        self.assertIn(b"allow add web " + made.stdout.strip(), made.stderr)
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o600)
        self.assertIn("exists", self.admin("keygen", "web", code=1))
        self.assertEqual(path.read_text(), text)
        self.assertEqual(self.admin("keygen", "--show", "web.secret"), made.stdout.decode())
        self.assertEqual(self.document("keygen", "web", "-o", "other")["file"], "other")
        self.assertIn("-o FILE", self.admin("keygen", "keys/web", code=2))
        path.chmod(0o644)
        self.assertIn("chmod", self.admin("keygen", "--show", "web.secret", code=7))

    def test_keygen_values_keeps_the_earlier_keys(self) -> None:
        self.admin("keygen", "--values", "ring")
        first = [word for word in (self.dir / "ring").read_text().split('"') if len(word) == 64]
        output = self.admin("keygen", "--values", "ring")
        self.assertTrue(first)
        for secret in first:
            self.assertIn(secret, (self.dir / "ring").read_text())
            self.assertNotIn(secret, output)

    def test_an_allow_file_is_edited_without_a_cluster(self) -> None:
        self.edit("list", code=2)
        self.edit("add", "ops", self.keygen("ops").upper(), "--role", "admin")
        path = self.dir / "allow.conf"
        path.rename(self.dir / "real.conf")
        path.symlink_to("real.conf")
        path.chmod(0o640)
        add = ("add", "web", self.keygen("web"), "--role", "write", "--prefix", "a/", "--prefix", "\x1b[2J")
        self.assertIn('added: web, role write, prefix "a/", "\\x1b[2J"', self.edit(*add))
        self.assertIn("unchanged: web", self.edit(*add))
        self.assertNotIn("\x1b", self.edit("list"))
        self.assertEqual(json.loads(self.edit("list", "--json"))["peers"][1]["prefixes"], ["a/", "\x1b[2J"])
        self.assertIn("updated: web, role read, all registers", self.edit("add", "web", "web.secret", "--role", "read"))
        self.assertEqual(self.edit("list", "--export"), path.read_text())
        self.assertIn("did you mean web?", self.edit("del", "wbe", code=3))
        self.edit("del", "web.secret")
        self.edit("del", "ops", code=9)
        self.assertEqual(self.listed("--file", "allow.conf"), [("ops", "admin")])
        self.assertTrue(path.is_symlink())
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o640)

    def test_a_name_is_without_holds_until_it_is_given_them(self) -> None:
        def add(key: str, *flags: str, code: int = 0) -> str:
            return self.edit("add", "web", f"{key}.secret", *flags, code=code)

        for name in "web", "next":
            self.keygen(name)
        self.assertIn('prefix "a/", no holds, key', add("web", "--role", "read", "--prefix", "a/", "--no-holds"))
        self.assertIn("role write, all registers, no holds, key", add("web", "--role", "write"))
        self.assertIn("all registers, no holds", self.edit("list"))
        self.assertIn("holds = false;", self.edit("list", "--export"))
        self.assertIn("all registers, no holds, key", add("next", "--all"))
        self.assertIn('in pool "p", key', add("next", "--pool", "p", "--holds"))
        peers = json.loads(self.edit("list", "--json"))["peers"]
        self.assertEqual({peer["key"]: (peer["holds"], peer["prefixes"]) for peer in peers},
                         {self.keys["web"]: (False, []), self.keys["next"]: (True, [])})
        self.assertIn("role admin, key", add("web", "--role", "admin"))
        self.assertIn("cannot be denied holds", add("web", "--no-holds", code=2))

    def test_simultaneous_edits_of_a_file_are_all_kept(self) -> None:
        command = [harness.program("areg-reconfig"), "allow", "--file", str(self.dir / "allow.conf"), "add"]
        for child in [harness.start([*command, f"c{i}", f"{i:064x}", "--role", "read"]) for i in range(1, 17)]:
            harness.must(harness.finish(child, harness.COMMAND_SECONDS_MAX))
        self.assertEqual(len(self.listed("--file", "allow.conf")), 16)

    def test_bad_arguments_change_nothing_and_no_secret_is_repeated(self) -> None:
        key = self.keygen("web")
        text = (self.dir / "web.secret").read_text()
        (secret,) = {word for word in text.split('"') if len(word) == 64} - {key}
        for words, expected in (
            (["add", "web", secret, "--role", "read"], "is the secret"),
            (["add", "web", text, "--role", "read"], "64 hexadecimal digits"),
            (["add", "web", secret[1:], "--role", "read"], "64 hexadecimal digits"),
            (["add", secret, "web", "--role", "read"], "NAME comes before KEY"),
            (["add", "web", key, secret, "--role", "read"], "usage"),
            (["add", "web", key], "--role"),
            (["add", "web", key, "--role", "writer"], "did you mean write?"),
            (["add", "web", key, "--role", "read", "--prefix", ""], "1 to 128 bytes"),
            (["add", "web", key, "--role", "read", "--prefix", "p" * 129], "1 to 128 bytes"),
            (["add", "web", key, "--role", "read", *["--prefix", "p"] * 9], "at most 8 times"),
            (["add", "web", key, "--role", "admin", "--prefix", "p"], "only the roles"),
            (["add", "web", key, "--role", "admin", "--no-holds"], "only the roles"),
            (["add", "web", key, "--role", "read", "--holds", "--no-holds"], "either"),
            (["add", "web", key, "--role", "read", "--no-holds", *["--prefix", "p"] * 8], "at most 7"),
            (["list", "--no-holds"], "belong to allow add"),
            (["del", "web", "--prefix", "p"], "usage"),
            (["lsit"], "did you mean list?"),
        ):
            output = self.edit(*words, code=2)
            self.assertIn(expected, output)
            self.assertNotIn(secret[1:], output)
        self.assertFalse((self.dir / "allow.conf").exists())


class Closed(KeysTest):
    def setUp(self) -> None:
        super().setUp()
        self.cluster()

    def test_a_key_gets_its_role_at_once_and_loses_it_at_once(self) -> None:
        self.keygen("web")
        self.assertIn("not on the allow-list", self.admin("status", key="web", code=7))
        added = self.document("allow", "add", "web", "web.secret", "--role", "write")
        self.assertEqual((added["outcome"], added["stored"], added["lacking"]), ("added", list(HOSTS), []))
        self.assertIn("security: closed", self.admin("status", key="web"))
        self.admin("plan", "delta", "4", key="web", code=7)
        for words in ("apply delta 4", "undo", "resume", "pause", "progress", "allow list", "secure --open"):
            self.assertIn("your key has the role write", self.admin(*words.split(), key="web", code=7))
        self.assertIn("removed: web", self.admin("allow", "del", "web"))
        self.assertIn("already removed: web", self.admin("allow", "del", "web"))
        self.assertIn("was removed", self.admin("history", key="web", code=7))
        self.assertIn("closed to clients without a key", self.admin("status", key=None, code=7))
        self.assertEqual([peer["name"] for peer in self.document("allow", "list")["removed"]], ["web"])
        self.assertEqual(self.admin("allow", "list", "--export"), (self.dir / "allow.conf").read_text())

    def test_an_admin_locks_itself_out_only_by_force(self) -> None:
        self.assertIn("no admin's key would be left", self.admin("allow", "del", "ops", code=9))
        for name in ("second", "third"):
            self.admin("allow", "add", "ops", self.keygen(name), "--role", "admin")
        self.assertIn("ops has 3 keys", self.admin("allow", "del", "ops", code=2))
        self.assertIn("you are using this key", self.admin("allow", "del", self.keys["ops"], code=9))
        self.admin("allow", "add", "ops", self.keys["ops"], "--role", "read", "--force")
        self.admin("allow", "list", code=7)
        self.admin("allow", "del", self.keys["second"], "--force", key="second")
        self.assertCountEqual(self.listed(key="third")[:2], [("ops", "admin"), ("ops", "read")])

    def test_a_hosts_old_key_is_removed_only_after_the_host_has_changed_it(self) -> None:
        self.assertIn("would have no key left", self.admin("allow", "del", "s2", code=9))
        self.admin("allow", "add", "s2", self.keys["s2"], "--role", "admin", "--force", code=9)
        self.admin("allow", "add", "s2", self.keygen("next"), "--role", "host")
        self.assertIn("s2 still uses this key", self.admin("allow", "del", self.keys["s2"], code=9))
        (self.dir / "next.secret").rename(self.dir / "s2.secret")
        self.hosts["s2"].process.send_signal(signal.SIGHUP)
        seeds = self.keyed_seeds.replace(self.keys["s2"], self.keys["next"])
        self.keyed_seeds = self.keyed_seeds.split(",")[0]
        harness.wait_until(lambda: self.admin("seeds") == seeds + "\n", 10, "the new key in the seeds")
        self.admin("allow", "del", self.keys["s2"])
        (self.dir / "client.conf").write_text(self.admin("seeds", "--export") + 'security: { secret = "ops.secret"; };')
        harness.must(harness.run([harness.program("areg-reconfig"), "status", "--config", "client.conf",
                                  "--plans", "plans"], cwd=self.dir))  # fmt: skip

    def test_a_change_needs_a_majority_and_the_others_catch_up(self) -> None:
        self.hosts["s3"].kill()
        self.assertIn("allow-list is not stored yet on: s3;",
                      self.admin("allow", "add", "web", self.keygen("web"), "--role", "read"))
        self.hosts["s2"].kill()
        self.assertIn("nothing was changed", self.admin("allow", "del", "web", "--timeout", "1500", code=4))
        self.start("s2")
        self.start("s3")
        self.wait_until_healthy("web")

    def test_a_new_member_needs_a_listed_key_and_a_removed_one_keeps_it(self) -> None:
        output = self.admin("plan", "replace", "s3", f"s4@tcp://127.0.0.1:{harness.free_port()}", code=9)
        self.assertRegex(output, "areg-reconfig allow add --seeds .* s4 KEY --role host")
        self.admin("allow", "add", "s4", self.keygen("s4"), "--role", "host")
        host = self.stack.enter_context(Newcomer(self, "s4", "--secret", str(self.dir / "s4.secret")))
        self.assertRegex(self.admin("apply", "replace", "s3", f"s4@{host.address}"), "allow del --seeds .* HOST")
        self.assertEqual(self.document("status")["security"]["listed_non_members"], ["s3"])
        self.assertIn("from the hosts' allow files", self.admin("allow", "del", "s3"))
        self.assertNotIn("warning", self.admin("status"))
        self.hosts["s3"].kill()
        shutil.rmtree(self.dir / "s3")
        self.start("s3", has_key=False)
        self.assertIn("s3 has no key", self.admin("apply", "add", "s3", code=9))


class Closing(KeysTest):
    def state(self, key: str | None, code: int = 0) -> tuple[str, bool]:
        security = self.document("status", key=key, code=code)["security"]
        return security["state"], security["open"]

    def close_at_a_terminal(self, answer: bytes, meanwhile: Callable[[], object] = lambda: None) -> int:
        """Answer the question of secure --close, which has read the list by then; returns the exit code."""
        ours, theirs = pty.openpty()
        self.stack.callback(os.close, ours)
        self.stack.callback(os.close, theirs)
        arguments = self.arguments(("secure", "--close"), "ops")
        child = subprocess.Popen(
            arguments, stdin=theirs, stdout=theirs, stderr=theirs, cwd=self.dir, env=harness.environment()
        )
        self.stack.callback(child.kill)
        printed = b""
        while b"[y/N]" not in printed:
            self.assertTrue(select.select([ours], [], [], harness.COMMAND_SECONDS_MAX)[0], printed)
            printed += os.read(ours, 4096)
        meanwhile()
        os.write(ours, answer)
        return child.wait(harness.COMMAND_SECONDS_MAX)

    def test_a_change_that_is_overruled_or_loses_its_majority_is_not_reported_as_done(self) -> None:
        self.cluster(is_closed=False)
        self.assertEqual(self.close_at_a_terminal(b"y\n", lambda: [self.admin("secure", "--open") for _ in "12"]), 5)
        self.assertEqual(self.close_at_a_terminal(b"y\n", lambda: [self.hosts[host].kill() for host in HOSTS[1:]]), 6)

    def test_a_cluster_is_closed_only_when_every_member_is_ready(self) -> None:
        self.cluster(is_closed=False, keyed=())
        self.assertIn("security: open to everybody", self.admin("status", key=None))
        self.assertEqual(self.state(None), ("no_keys", True))
        self.start("s1")
        self.start("s2")
        self.wait_until_healthy(None)
        self.assertEqual(self.state(None), ("partly_keyed", True))
        states = [host["state"] for host in self.document("secure", key=None)["hosts"]]
        self.assertEqual(states, ["open", "open", "off"])
        self.assertRegex(self.admin("status", code=11), "s3 .* denied: the host has no key")
        self.assertIn("s3 has no key", self.admin("secure", "--close", "--force", code=9))
        self.hosts["s3"].kill()
        self.assertIn("s3 is down", self.admin("secure", "--close", code=9))
        self.start("s3")
        self.wait_until_healthy()
        self.assertEqual(self.state(None), ("not_closed", True))
        self.assertIn("may be forged", self.admin("seeds", key=None))
        self.assertIn("needs an admin's key", self.admin("secure", "--close", key=None, code=7))
        self.assertEqual(self.close_at_a_terminal(b"\n"), 9)
        self.assertRegex(self.admin("secure", "--close"), r"\Awithout a key: 127.0.0.1, .*\nclosed: ")
        self.admin("status", key=None, code=7)
        self.assertEqual(self.state("ops"), ("closed", False))
        self.admin("secure", "--close")
        self.admin("secure", "--open")
        self.assertEqual(self.state(None), ("not_closed", True))
        self.assertEqual(self.close_at_a_terminal(b"y\n"), 0)
        self.admin("status", key=None, code=7)


if __name__ == "__main__":
    harness.main()
