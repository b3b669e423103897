"""What status, ok-to-stop, the logs and clients' errors say of hosts that are full, damaged, foreign or cut off."""

import contextlib
import json
import shutil
import unittest
from typing import Any

import harness
import proxy

LARGEST = bytes(16 << 20)


class Health(unittest.TestCase):
    def start(self, host_count: int, code: str, **options: Any) -> None:
        """Hosts that each have a settings file, to set a quota in."""
        self.stack = self.enterContext(contextlib.ExitStack())
        self.cluster = self.stack.enter_context(harness.Clients("health"))
        self.cluster.addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(host_count)}
        harness.write_genesis(self.cluster.dir / "genesis.conf", self.cluster.addresses, code=code, **options)
        if self.cluster.is_secure:
            harness.write_keys(self.cluster.dir, self.cluster.addresses)
        self.cluster.seeds = self.cluster.where("s1")
        self.hosts: dict[str, harness.Aregd] = {}
        for host in self.cluster.addresses:
            self.start_host(host)
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 20, "every host serves")

    def start_host(self, host: str, genesis: str = "genesis.conf") -> None:
        directory = self.cluster.dir
        (directory / f"{host}.conf").write_text("")
        flags = ["--sync", "none", "-c", str(directory / f"{host}.conf")]
        flags += harness.key_flags(directory, host) if self.cluster.is_secure else []
        aregd = harness.Aregd(directory / genesis, host, directory / host, self.cluster.addresses[host], *flags)
        self.hosts[host] = self.stack.enter_context(aregd)

    def start_empty(self, host: str, genesis: str = "genesis.conf") -> None:
        self.hosts[host].kill()
        shutil.rmtree(self.cluster.dir / host)
        self.start_host(host, genesis)

    def set_quota(self, host: str, quota: str) -> None:
        count = len(self.logged(host, "settings reloaded"))
        self.hosts[host].set_quota(self.cluster.dir / f"{host}.conf", quota)
        harness.wait_until(lambda: len(self.logged(host, "settings reloaded")) > count, 10, "the quota is set")

    def logged(self, host: str, words: str) -> list[str]:
        return [line for line in self.hosts[host].log_path.read_text().splitlines() if words in line]

    def only_line(self, host: str, words: str) -> str:
        harness.wait_until(lambda: self.logged(host, words), 20, f"{host} logs: {words}")
        (line,) = self.logged(host, words)
        return line

    def admin(self, exit_code: int, *arguments: Any) -> str:
        result = self.cluster.reconfig(*arguments)
        text = str((result.stdout + result.stderr).decode())
        self.assertEqual(result.returncode, exit_code, text)
        return text

    def test_hosts_at_their_quota_count_against_writes_only(self) -> None:
        self.start(5, "rs:5,3")
        self.set_quota("s1", "1 MiB")
        status = self.admin(11, "status")
        self.assertIn("tolerates the loss of 1 more for reads, and of 0 for writes; full: s1", status)
        self.assertRegex(status, r"warning: s1 is full: .* raise its storage\.quota")
        self.assertIn("full: s1", self.admin(9, "ok-to-stop", "s3"))
        self.admin(0, "ok-to-stop", "s1")
        harness.must(self.cluster.areg("put", "large", "-", stdin=LARGEST))

        for host in ("s2", "s3"):
            self.set_quota(host, "1 MiB")
        self.assertRegex(self.admin(12, "status"), r"\ncluster \S+: full\n$")
        for words in (["status"], ["top", "-n", 1, "-i", "100ms"], ["ok-to-stop", "s1"]):
            self.assertNotIn(b"unavailable", self.cluster.reconfig(*words).stdout)
        document = json.loads(self.admin(12, "status", "--json"))
        self.assertEqual(document["health"], "unavailable")
        (shard,) = document["shards"]
        self.assertEqual([shard[name] for name in ("can_read", "can_write", "tolerance_now")], [True, False, 1])
        self.assertEqual([host["id"] for host in document["hosts"] if host["full"]], ["s1", "s2", "s3"])
        self.assertLess(document["hosts"][0]["free_bytes"], 1 << 20)
        for _ in range(3):
            refused = self.cluster.areg("put", "other", "-", stdin=LARGEST)
            self.assertRegex(refused.stderr.decode(), r"nothing was written.*s[12] \S+: is full; s[23] \S+: is full")
        self.assertIn("the quota is reached", self.only_line("s1", "no room"))

        for host in ("s1", "s2", "s3"):
            self.set_quota(host, "1 GiB")
        harness.wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 30, "s1 has caught up")
        harness.must(self.cluster.areg("put", "other", "v"))
        self.only_line("s1", "there is room again")

    def test_a_read_that_meets_a_lost_value_makes_status_say_so_and_the_value_holds_up_a_change(self) -> None:
        self.start(3, "repl:3")
        harness.must(self.cluster.areg("put", "a\nb", "-", stdin=bytes(20000)))
        self.admin(0, "scrub")  # so that every host has the value, and no scrub is running
        for host in self.hosts:
            with open(self.cluster.dir / host / "fragments", "r+b") as file:
                file.write(b"rot" * 4096)
        self.admin(0, "status")
        for _ in range(2):
            self.assertRegex(self.cluster.areg("get", "a\nb").stderr.decode(), r"s1 \S+: its fragment is damaged")
        self.assertIn(r'register "a\x0ab"', self.only_line("s1", "is damaged"))
        harness.wait_until(lambda: self.cluster.shard()["has_lost_values"], 20, "the value is known to be lost")
        self.assertIn(r'lost: "a\x0ab"', self.admin(12, "status"))

        self.cluster.reconfig_begin("apply", "delta", 2)
        harness.wait_until(lambda: self.cluster.shard()["change"] == "stuck", 20, "the change is stuck")
        self.assertIn("stuck: some registers are lost", self.admin(12, "status"))
        self.admin(0, "ok-to-stop", "s1")
        self.admin(0, "pause")
        self.assertEqual(self.cluster.shard()["change"], "paused")

    def start_with_another_cluster_file_on_s3(self) -> None:
        self.start(3, "repl:3")
        genesis = (self.cluster.dir / "genesis.conf").read_text()
        (self.cluster.dir / "other.conf").write_text(genesis.replace("delta = 8", "delta = 7"))
        self.start_empty("s3", "other.conf")

    def check_new_clients(self) -> None:
        """Any seed may answer first. With a history, bench has two handles, which share their connections."""
        for _ in range(20):
            harness.must(self.cluster.reconfig_elsewhere(["s3", "s1"], "history"))
            history = self.cluster.dir / "history.jsonl"
            self.cluster.bench("--ops", 4, "--mix", "w", "--clients", 4, "--history", history)
            self.assertEqual({operation["status"] for operation in harness.read_history(history)}, {"ok"})

    def test_a_seed_with_another_cluster_file_misleads_neither_clients_nor_new_hosts(self) -> None:
        self.start_with_another_cluster_file_on_s3()
        self.cluster.seeds = self.cluster.where("s3", "s1")
        self.check_new_clients()
        self.hosts["s3"].kill()
        self.hosts["s3"].start()
        harness.wait_until(lambda: len(self.logged("s3", "another cluster")) == 4, 20, "s3 hears both others again")
        self.check_new_clients()

        wrong = self.cluster.addresses["s3"]
        flags = ["--data", str(self.cluster.dir / "s4"), "--listen", f"tcp://127.0.0.1:{harness.free_port()}"]
        if not self.cluster.is_secure:
            refused = harness.run([self.cluster.program("aregd"), "--join", wrong, "--id", "s4", *flags])
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(f"{wrong} has another cluster file than most hosts", refused.stderr.decode())

    def test_a_host_with_another_cluster_file_is_named_with_both_digests(self) -> None:
        self.start_with_another_cluster_file_on_s3()
        document = json.loads(self.admin(11, "status", "--json"))
        self.assertEqual([host["other_cluster"] for host in document["hosts"]], [False, False, True])
        status = self.admin(11, "status")
        for text in (status, self.only_line("s1", "another cluster")):
            self.assertIn(document["genesis"], text)
            self.assertIn(document["hosts"][2]["status"]["genesis"], text)
        self.assertIn("stop s3, move its data directory aside", status)
        self.assertNotIn("replace", status)
        self.assertIn("s3 was started from another cluster file", self.admin(9, "plan", "delta", 2))

        misled = self.cluster.reconfig_elsewhere(["s3"], "status").stdout.decode()
        self.assertIn("the seed that answered may be the host with the wrong file", misled)
        self.assertNotIn("move its data directory", misled)

        self.hosts["s2"].kill()
        refused = self.cluster.areg("get", "k")
        self.assertRegex(refused.stderr.decode(), r"s3 \S+: has another cluster file")

    def test_a_host_that_refuses_another_incarnation_logs_it_once_for_all_shards(self) -> None:
        self.start(3, "repl:3", shards=4)
        self.start_empty("s3")
        harness.wait_until(lambda: self.logged("s3", "has lost its data"), 20, "s3 is refused")
        harness.wait_until(lambda: self.logged("s1", "was refused") or self.logged("s2", "was refused"), 20, "logged")
        witness = "s1" if self.logged("s1", "was refused") else "s2"
        self.assertIn("areg-reconfig apply replace s3 s3", self.only_line(witness, "s3 was refused"))

    def test_a_cut_between_two_hosts_counts_as_the_loss_of_one(self) -> None:
        with proxy.ProxiedCluster("cut") as self.cluster:
            self.cluster.proxies["s2"].bar(self.cluster.hosts["s1"].process.pid)
            result = None

            def is_noticed() -> bool:
                nonlocal result
                result = self.cluster.reconfig("status")
                return bool(result.returncode != 0)

            harness.wait_until(is_noticed, 30, "status shows the cut")
            assert result
            self.assertEqual(result.returncode, 11, result)
            self.assertRegex(result.stdout.decode(), r"\nwarning: s1 cannot reach s2 at \S+; ")
            self.assertIn("reach each other", self.admin(9, "ok-to-stop", "s3"))
            self.cluster.proxies["s2"].heal()
            self.admin(0, "status")


if __name__ == "__main__":
    harness.main()
