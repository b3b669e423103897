"""
Each message of status in docs/operate/recover.md: a fault, the symptom that status shows, the remedy, and the data.

Rows that are marked as slow need AREG_TEST_SLOW=1.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import struct
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

import harness
import proxy
from disasters import LARGE, DisasterTest, value_of
from harness import SOURCE_DIR, must, slow
from monitoring.test_slow_hosts import DELAY_MS, LAYER
from tracing import hanging_commit

PAGE = SOURCE_DIR / "docs/operate/recover.md"
CASES: list[str] = []


def row(symptom: str) -> Callable[[Callable[[Any], None]], Callable[[Any], None]]:
    """Decorates the case of a row. It must call see(), and must end with a healthy cluster that has its values."""

    def decorate(case: Callable[[Any], None]) -> Callable[[Any], None]:
        def run(self: "Rows") -> None:
            self.symptom = symptom
            self.has_seen = False
            case(self)
            self.assertTrue(self.has_seen)
            self.assert_recovered()

        CASES.append(symptom)
        return run

    return decorate


class Table(unittest.TestCase):
    def test_all_messages_of_status_on_the_page_have_a_case(self) -> None:
        table = PAGE.read_text().split("\n## Messages of `status`\n\n")[1].split("\n\n")[0].splitlines()[2:]
        self.assertCountEqual([line.split("`")[1] for line in table], CASES)


class Rows(DisasterTest):
    symptom: str
    has_seen: bool

    def see(self) -> str:
        self.has_seen = True
        return self.await_status(re.escape(self.symptom))

    def follow(self, exit_code: int = 0) -> str:
        """Run the command that status shows with the symptom."""
        return self.admin(exit_code, *self.advised(self.see()))

    def await_figure(self, host: str, name: str, value: Any) -> None:
        harness.wait_until(lambda: self.cluster.own_status(host)[name] == value, 30, f"{name} of {host} is {value}")

    def start_by_hand(self) -> None:
        """Three hosts whose flags a case can change."""
        self.stack = self.enterContext(contextlib.ExitStack())
        self.cluster = self.stack.enter_context(harness.Clients("recover"))
        addresses = {f"s{i + 1}": f"tcp://127.0.0.1:{harness.free_port()}" for i in range(3)}
        self.hosts = harness.start_genesis(self.stack, self.cluster, addresses, code="repl:3")
        self.values = {}
        self.put({f"k{i}": value_of(f"k{i}") for i in range(20)})

    def restart(self, host: str, *flags: str, genesis: str = "genesis.conf") -> None:
        folder = self.cluster.dir
        self.hosts[host].stop()
        keys = harness.key_flags(folder, host) if self.cluster.is_secure else []
        aregd = harness.Aregd(folder / genesis, host, folder / host, self.cluster.addresses[host], *flags, *keys)
        self.hosts[host] = self.stack.enter_context(aregd)

    def set_back(self, *hosts: str) -> None:
        """Let these hosts start from copies that lack a write."""
        self.cluster.stop(*hosts)
        self.copy(*hosts)
        self.cluster.start_hosts(*hosts)
        self.put({"later": "a write that the copies lack"})
        self.admin(0, "repair")
        self.cluster.stop(*hosts)
        self.bring_back_copies(*hosts)
        self.cluster.start_hosts(*hosts)

    # ---------------------------------------------------------------- within the fault model

    @slow
    @row("down")
    def test_a_host_that_is_down_is_started_or_replaced(self) -> None:
        self.start()
        self.cluster.kill("s2")
        self.assertIn("next: bring back s2\n", self.see())
        self.cluster.start_hosts("s2")
        self.assert_recovered()
        self.destroy("s3")
        self.follow()

    @slow
    @row("not serving: stalled")
    def test_a_host_whose_disk_hangs_is_replaced(self) -> None:
        self.start()
        self.values["k0"] = "anew"
        with hanging_commit(self.cluster.hosts()["s2"]["pid"], lambda: self.cluster.areg_begin("put", "k0", "anew")):
            self.see()
            self.admin(0, "apply", "replace", "s2", *self.cluster.add_hosts("s6"))

    @slow
    @row("is slow")
    def test_a_slow_disk_is_changed(self) -> None:
        with mock.patch.dict(os.environ, LAYER):
            self.start(sync="batch")
        (delay := self.cluster.dir / "s2.delay").write_text(str(DELAY_MS))

        def is_named_after_a_write() -> bool:
            self.put({"k0": "anew"})
            return self.symptom.encode() in self.cluster.reconfig("status").stdout

        harness.wait_until(is_named_after_a_write, 90, "status names s2")
        self.see()
        delay.unlink()
        self.empty("s2")
        self.admin(0, *self.advised(self.await_status("replace s2 s2")))

    @slow
    @row("another host answers")
    def test_a_host_at_the_address_of_another_gets_its_own(self) -> None:
        self.start_by_hand()
        own = self.cluster.addresses["s2"]
        self.hosts["s3"].stop()
        self.cluster.addresses["s2"] = self.cluster.addresses["s3"]
        self.restart("s2")
        self.see()
        self.cluster.addresses["s2"] = own
        self.restart("s2")
        self.restart("s3")

    @slow
    @row("denied")
    def test_a_host_with_an_unlisted_key_serves_again_with_the_right_one(self) -> None:
        self.start(3, "repl:3", secure=True)
        self.cluster.seeds = self.cluster.where()
        secret = self.cluster.dir / "s3.secret"
        self.cluster.stop("s3")
        secret.rename(self.cluster.dir / "right.secret")
        harness.keygen(self.cluster.dir, "s3")
        self.cluster.start_hosts("s3")
        self.assertNotIn("impossible", self.see())
        self.cluster.stop("s3")
        (self.cluster.dir / "right.secret").replace(secret)
        self.cluster.start_hosts("s3")

    @slow
    @row("cannot reach")
    def test_a_closed_port_is_opened(self) -> None:
        self.cluster = self.enterContext(proxy.ProxiedCluster("recover"))
        self.values = {}
        self.put({"k": "value"})
        self.cluster.proxies["s2"].bar(self.cluster.hosts["s1"].process.pid)
        self.see()
        self.cluster.proxies["s2"].heal()

    @slow
    @row("at a new address")
    def test_hosts_at_new_addresses_are_moved(self) -> None:
        self.start_by_hand()
        for host in self.hosts:
            self.cluster.addresses[host] = f"tcp://127.0.0.1:{harness.free_port()}"
            self.restart(host)
        self.cluster.seeds = self.cluster.where()
        status = self.see()
        self.assertIn("the setting moved", status)
        self.assertNotIn("@ADDRESS", status)
        words = self.advised(status)
        for host in self.hosts:
            self.restart(host, "--moved", ",".join(words[2:]))
        self.admin(0, *words)

    @slow
    def test_an_empty_host_at_a_new_address_has_not_moved(self) -> None:
        self.start_by_hand()
        self.hosts["s3"].stop()
        shutil.rmtree(self.cluster.dir / "s3")
        self.cluster.addresses["s3"] = f"tcp://127.0.0.1:{harness.free_port()}"
        self.restart("s3")
        self.cluster.seeds = self.cluster.where("s3")
        self.assertEqual(self.next_step()["step"], "start_hosts")

    @slow
    @row("not serving: starting")
    def test_a_host_that_starts_alone_serves_when_the_others_are_started(self) -> None:
        self.start(3, "repl:3")
        self.cluster.stop()
        self.cluster.start_hosts("s1")
        self.assertIn("next: bring back s2 s3\n", self.see())
        self.cluster.start_hosts("s2", "s3")

    @slow
    @row("not serving: its data is gone")
    def test_an_empty_host_is_rebuilt(self) -> None:
        self.start()
        self.empty("s2")
        self.follow()

    @row("files lost")
    def test_a_host_whose_files_were_deleted_is_replaced_while_it_runs(self) -> None:
        self.start()
        shutil.rmtree(self.cluster.dir / "s2")
        self.follow()

    @row("has corrupt records")
    def test_a_host_with_corrupt_records_is_rebuilt_together_with_a_dead_one(self) -> None:
        self.start()
        self.corrupt_record("k1", "s1")
        self.cluster.reconfig("scrub", "s1")
        self.see()
        self.destroy("s5")
        self.admin(0, *self.advised(self.await_status("apply replace s1 s1 replace s5 NEW@ADDRESS")))

    @slow
    @row("not serving: fenced")
    def test_a_fenced_host_is_emptied_and_rebuilt(self) -> None:
        self.start()
        self.set_back("s2")
        status = self.see()
        self.assertIn("next: stop s2, move its data directory aside", status)
        self.assertEqual(self.next_step()["empty_first"], ["s2"])
        self.empty("s2")
        self.admin(0, *self.advised(status))

    @slow
    @row("not serving: started from another cluster file")
    def test_a_host_with_another_cluster_file_gets_the_right_one(self) -> None:
        self.start_by_hand()
        folder = self.cluster.dir
        self.cluster.seeds = self.cluster.where("s1")
        (folder / "other.conf").write_text((folder / "genesis.conf").read_text().replace("delta = 8", "delta = 7"))
        for genesis in ("other.conf", "genesis.conf"):
            self.hosts["s3"].stop()
            shutil.rmtree(folder / "s3")
            self.restart("s3", genesis=genesis)
            if genesis == "other.conf":
                self.see()
        self.admin(0, *self.advised(self.await_status("next: run")))

    @slow
    @row("is full")
    def test_full_hosts_are_emptied(self) -> None:
        self.start_by_hand()
        for host in self.hosts:
            self.restart(host, "--quota", "24MiB")
        must(self.cluster.areg("put", "large", "-", stdin=bytes(12 << 20)))
        self.assertIn("next: make room on s1", self.see())
        must(self.cluster.areg("del", "large"))

    @slow
    @row("catching up")
    def test_a_host_without_its_fragments_fetches_them(self) -> None:
        self.start(3, "repl:3")
        self.put({"large": value_of("large", LARGE)})
        self.admin(0, "repair")
        self.cluster.stop("s1", "s3")
        (self.cluster.dir / "s1/fragments").unlink()
        self.empty("s2")  # It answers, so s1 serves. But s1 cannot catch up before s3 is back.
        self.cluster.start_hosts("s1")
        self.see()
        self.cluster.start_hosts("s3")
        self.await_status("data: no fragment is known to be damaged or missing\n")
        self.assertIn(b"<large>", (self.cluster.dir / "s1/fragments").read_bytes())
        self.admin(0, "apply", "replace", "s2", "s2")

    @slow
    @row("lacks fragments")
    def test_a_host_that_had_no_room_is_repaired(self) -> None:
        self.start_by_hand()
        self.restart("s3", "--quota", "1MiB")
        self.put({"large": value_of("large", 2 << 20)})
        self.see()  # after a minute
        self.restart("s3")
        self.admin(0, "repair")

    @row("values are lost")
    def test_lost_values_are_written_anew_or_deleted(self) -> None:
        self.start(3, "repl:3", decided=True)
        for key in ("k1", "k2"):
            self.lose_value(key, "s1", "s2", "s3")
        self.admin(12, "scrub")
        self.assertIn("next: write the lost registers anew", self.see())
        self.put({"k1": "anew"})
        must(self.cluster.areg("del", "k2"))
        del self.values["k2"]

    @slow
    @row("run: areg-reconfig resume")
    def test_an_interrupted_change_is_resumed(self) -> None:
        self.start()
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(20)})
        change = self.cluster.reconfig_begin("apply", "recode", "repl:5", "--rate", "100 kB/s")
        self.assertIn(b"decided: ", change.stdout.readline())
        change.send_signal(signal.SIGKILL)
        self.follow()

    @slow
    @row("blocked")
    def test_a_change_goes_on_when_its_hosts_are_back(self) -> None:
        self.start()
        self.put({f"large{i}": value_of(f"large{i}", LARGE) for i in range(20)})
        change = self.cluster.reconfig_begin("apply", "recode", "repl:5", "--rate", "100 kB/s")
        self.assertIn(b"decided: ", change.stdout.readline())
        change.send_signal(signal.SIGKILL)
        self.cluster.kill("s4", "s5")
        self.see()
        self.cluster.start_hosts("s4", "s5")
        self.admin(0, "resume")

    @row("stuck")
    def test_a_change_names_the_lost_values_that_it_waits_for(self) -> None:
        self.start(3, "repl:3")
        self.lose_value("k1", "s1", "s2", "s3")
        # The timeout also limits the votes on the change, which take several flushes.
        self.assertIn('lost: "k1"', self.admin(6, "apply", "delta", 2, "--timeout", "3s"))
        status = self.see()
        self.assertIn('data: 1 value is lost\n  lost: "k1"\n', status)
        self.put({"k1": "anew"})
        self.admin(0, *self.advised(status))

    # ---------------------------------------------------------------- beyond it

    @row("run: areg-reconfig rescue s4=s4 s5=s5")
    def test_two_empty_hosts_of_five_are_rescued(self) -> None:
        self.start(decided=True)
        self.empty("s4", "s5")
        self.assertNotIn("apply", self.see())
        self.assertNotIn("warning", self.follow())

    @slow
    @row("run: areg-reconfig rescue s2=s2 s3=s3 --force")
    def test_the_last_copy_is_rescued_by_force(self) -> None:
        self.start(3, "repl:3")
        self.empty("s2", "s3")
        self.follow()

    @slow
    @row("to list the lost registers")
    def test_a_rescue_gives_up_lost_registers(self) -> None:
        self.start()
        self.lose_value("k1", "s1")
        self.empty("s4", "s5")
        self.admin(12, "rescue", "s4=s4", "s5=s5")
        self.assertIn('lost: "k1"', self.follow(12))
        self.admin(0, *self.advised(self.status), "--on-lost", "delete")
        del self.values["k1"]

    @slow
    @row("the old copies on")
    def test_old_copies_supply_the_fragments_that_the_survivors_lack(self) -> None:
        self.start()
        self.set_back("s2", "s3", "s4")
        self.assertEqual(self.next_step(), {"step": "accept_data", "hosts": ["s2", "s3", "s4"]}, self.see())
        self.cluster.stop("s2", "s3", "s4")
        self.accept("s2", "s3", "s4")
        self.cluster.start_hosts("s2", "s3", "s4")
        self.admin(0, *self.advised(self.await_status("run: areg-reconfig rescue --force")))
        del self.values["later"]  # Only two of its fragments were left.

    @row("mend the records of")
    def test_corrupt_records_on_all_hosts_are_mended(self) -> None:
        self.start(3, "repl:3")
        incarnations = {host: int(self.cluster.own_status(host)["incarnation"], 16) for host in self.cluster.ids}
        self.cluster.stop()
        for host, incarnation in incarnations.items():
            self.rot(struct.pack("<Q", incarnation), host, file="data.mdb")
        self.cluster.start_hosts()
        self.assertIn("next: mend the records of s1 s2 s3: ", self.see())
        self.assertIn("To mend the damage", self.cluster.log("s1"))
        self.cluster.stop()
        self.accept("s1", "s2", "s3")
        self.cluster.start_hosts()

    @slow
    @row("the data that is kept on")
    def test_restored_hosts_keep_their_data_when_a_later_configuration_appears(self) -> None:
        self.start(3, "repl:3", shards=2)
        self.cluster.stop()
        self.copy("s1", "s2")
        self.cluster.start_hosts()
        new = self.cluster.add_hosts("s4", "s5", "s6")
        self.admin(0, "apply", *(word for i in range(3) for word in ("replace", f"s{i + 1}", new[i])))
        self.cluster.stop("s1", "s2")
        self.bring_back_copies("s1", "s2")
        self.accept("s1", "s2")
        for host in "s1", "s2":  # Each one's quorum includes s3, which shows the later configuration.
            self.cluster.start_hosts(host)
            self.await_figure(host, "kept_shards", [0, 1])
            self.cluster.stop(host)
        self.destroy("s4", "s5", "s6")
        self.cluster.start_hosts("s1", "s2")
        self.assertEqual(self.next_step()["if_gone"], {"step": "accept_data", "hosts": ["s1", "s2"]}, self.see())
        self.cluster.stop("s1", "s2")
        self.destroy("s3")
        self.accept("s1", "s2")
        self.cluster.start_hosts("s1", "s2")
        self.await_status("start a host only with its accepted copy, or empty")
        self.cluster.start_hosts("s3")
        self.admin(0, *self.advised(self.await_status("rescue s3=s3 --force")))
        for host in "s1", "s2":
            self.assertEqual(self.cluster.own_status(host)["kept_shards"], [])
            harness.wait_until(lambda: self.cluster.own_status(host)["store"]["register_count"] == 20, 30, "c0 is gone")

    @unittest.skipIf(harness.IS_SECURE, "it adds a seed without a key")
    def test_status_finds_a_later_configuration_that_only_a_newer_copy_knows(self) -> None:
        self.start(3, "repl:3")
        self.cluster.stop()
        self.copy("s1", "s2", "s3")
        self.cluster.start_hosts()
        (new,) = self.cluster.add_hosts("s4")
        self.admin(0, "apply", "replace", "s3", new)
        self.cluster.stop()
        self.bring_back_copies("s1", "s2", "s3")
        self.accept("s1", "s2", "s3", "s4")
        self.cluster.start_hosts()
        self.cluster.seeds += f",{self.cluster.addresses['s4']}"
        self.admin(0, *self.advised(self.await_status("rescue s1=s1 s2=s2 --force")))
        self.assert_recovered()

    @row("run: areg-reconfig rescue --force")
    def test_a_restored_cluster_is_renewed_and_its_versions_rise(self) -> None:
        self.start(3, "repl:3", decided=True, shards=2)
        self.cluster.stop()
        self.accept("s1", "s2", "s3")
        self.cluster.start_hosts()
        self.await_status("(?s)restored, and not yet rescued: s1 s2 s3.*: degraded\n$")
        self.follow()
        tag = json.loads(must(self.cluster.areg("stat", "k1", "--json")).stdout)["tag"]
        self.assertGreater(int(tag.split(".")[0]), 2**32)

    @slow
    @row("cannot be rescued")
    def test_without_a_survivor_a_backup_is_imported_into_a_new_cluster(self) -> None:
        self.start(3, "repl:3")
        values = self.values
        backup = self.cluster.dir / "backup"
        must(self.cluster.areg("export", "-o", backup))
        self.destroy("s2", "s3")
        self.empty("s1")
        self.assertIn("not new: also restart s1 with the old data directories", self.see())
        self.assertIn("cannot be rescued", self.admin(4, "rescue", "s1=s1", "s2", "s3", "--code", "repl:1", "--force"))
        self.start(key_count=1)
        must(self.cluster.areg("import", backup))
        self.values = values


if __name__ == "__main__":
    harness.main()
