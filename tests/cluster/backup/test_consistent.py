"""areg export --consistent: a transactional pool as of one instant, while it is in use."""

import collections
import itertools
import json
import pathlib
import random
import subprocess
import sys
import unittest
from typing import Any

import exports
import harness
import proxy
from harness import IS_SLOW, must
from library import areg

EXPORT_COUNT, CHAIN_LENGTH = (200, 5) if IS_SLOW else (6, 3)
TELLER_COUNT = 4


def accounts_of(bank: str) -> list[bytes]:
    return [f"{bank}/account/{number}".encode() for number in range(20)]


def tell(seeds: str, bank: str, number: str, seed: str) -> None:
    """A teller, until it is killed. The key of each request says what the request does."""
    choices = random.Random(int(seed))

    def transfer(txn: Any) -> None:
        balances = txn.get_many([payer, payee])
        txn[payer], txn[payee] = b"%d" % (int(balances[0]) - amount), b"%d" % (int(balances[1]) + amount)

    with areg.Client(seeds) as client:
        for serial in itertools.count():
            (payer, payee), amount = choices.sample(accounts_of(bank), 2), choices.randint(1, 1000)
            request = f"{bank}/request/{number}-{serial}".encode() + b" %s %s %d" % (payer, payee, amount)
            while True:
                try:
                    client.transact(transfer, request=request)
                    break
                except (areg.MaybeApplied, areg.Stale, areg.Unavailable, areg.Busy) as error:
                    print(type(error).__name__, flush=True)


class Bank(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(5, "rs:5,3", "instant", shards=4, transactional=True))
        self.other = self.enterContext(harness.Cluster(1, "repl:1", "instant-copy", sync="none"))
        self.choices = harness.seeded_random()
        self.numbers = itertools.count()
        self.codes = itertools.cycle(["repl:5", "rs:5,3"])
        self.failures: collections.Counter[bytes] = collections.Counter()
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        self.tellers: list[subprocess.Popen[bytes]] = []

    def open_bank(self, name: str) -> None:
        """Each chain has its own, because every export repeats all request keys."""
        while self.tellers:
            self.fire(self.tellers.pop())
        self.bank, self.accounts = name, accounts_of(name)
        exports.put_all(self.client, dict.fromkeys(self.accounts, b"0"))
        must(self.other.reconfig("pool", "create", name, "--code=repl:1", "--shards=1", "--force"))
        self.tellers = [self.hire() for _ in range(TELLER_COUNT)]

    def hire(self) -> "subprocess.Popen[bytes]":
        variables = [f"AREG_BIN_DIR={harness.BIN_DIR}", f"PYTHONPATH={pathlib.Path(harness.__file__).parent}"]
        words = ["teller", self.cluster.seeds, self.bank, next(self.numbers), self.choices.getrandbits(32)]
        teller: subprocess.Popen[bytes]
        teller = harness.start(["env", *variables, sys.executable, "-B", __file__, *map(str, words)])
        self.addCleanup(teller.communicate)
        self.addCleanup(teller.kill)
        return teller

    def fire(self, teller: "subprocess.Popen[bytes]") -> None:
        teller.kill()
        stdout, stderr = teller.communicate()
        self.assertEqual(stderr.decode(), "")
        self.failures.update(stdout.split())

    def await_transfer(self) -> None:
        before = self.client.get_many(self.accounts)
        harness.wait_until(lambda: self.client.get_many(self.accounts) != before, 60, "a transfer")

    def export_amid(self, fault: str, *flags: object) -> Any:
        export = self.cluster.areg_begin("export", f"{self.bank}/", "--consistent", "--json", "--timeout=30s", *flags)
        host = self.choices.choice(self.cluster.ids)
        if fault == "teller":
            self.fire(self.tellers.pop(0))
            self.tellers.append(self.hire())
        elif fault == "host":
            self.cluster.kill(host)
        elif fault == "change":
            must(self.cluster.reconfig("apply", "recode", next(self.codes)))
        elif fault == "exporter":
            rival = self.cluster.areg_begin("export", f"{self.bank}/", "--consistent", "-o", "/dev/null")
            self.await_transfer()
            rival.kill()
        report = json.loads(must(harness.finish(export, 120)).stdout.splitlines()[-1])
        if fault == "host":
            self.cluster.start_hosts(host)
        return report

    def audit(self) -> int:
        """The balances must be what the stored requests make of them. Returns the number of these."""
        with areg.Client(self.other.seeds, pool=self.bank, timeout=30) as copy:
            requests = [key.key.split()[1:] for key in copy.list_keys(f"{self.bank}/request/")]
            balances = dict(zip(self.accounts, map(int, copy.get_many(self.accounts))))
        self.assertEqual(sum(balances.values()), 0)
        for payer, payee, amount in requests:
            balances[payer] += int(amount)
            balances[payee] -= int(amount)
        self.assertEqual(set(balances.values()), {0})
        return len(requests)

    def test_each_export_has_the_right_sum_and_exactly_the_writes_of_its_requests(self) -> None:
        faults = itertools.cycle(["teller", "host", "change", "exporter", "none", "host", "teller"])
        counts, pauses = [], []
        for number in range(EXPORT_COUNT):
            chain, position = divmod(number, CHAIN_LENGTH)
            file = self.cluster.dir / f"{position}.areg"
            since = ["--since", self.cluster.dir / f"{position - 1}.areg"] if position else []
            if position == 0:
                self.open_bank(f"bank{chain}")
                counts.append(0)
            self.await_transfer()
            pauses.append(self.export_amid(next(faults), *since, "-o", file)["pause_ms"])
            must(self.other.areg("import", file, "--pool", self.bank, "--timeout", "30s", seconds_max=120))
            count = self.audit()
            self.assertGreater(count, counts[-1])
            counts[-1] = count
        for teller in self.tellers:
            self.fire(teller)
        print(f"{sum(counts)} transfers; longest pause: {max(pauses)} ms; failed calls: {dict(self.failures)}")

    def test_an_exporter_with_a_round_trip_of_40_ms_finds_an_instant_beside_near_tellers(self) -> None:
        self.open_bank("bank")
        relays = {host: self.enterContext(proxy.Proxy(int(address.rpartition(":")[2])))
                  for host, address in self.cluster.addresses.items()}  # fmt: skip
        for relay in relays.values():
            relay.delay(0.02)
        distant = self.cluster.with_programs(self.cluster.bin_dir)
        distant.addresses = {host: f"{host}@{relay.address}" for host, relay in relays.items()}
        distant.seeds = distant.where()
        self.await_transfer()
        must(distant.areg("export", "bank/", "--consistent", "-o", file := self.cluster.dir / "distant.areg"))
        self.assertTrue(all(relay.accepted_count for relay in relays.values()))
        must(self.other.areg("import", file, "--pool", self.bank))
        self.assertGreater(self.audit(), 0)


class Kinds(unittest.TestCase):
    def setUp(self) -> None:
        options = dict(shards=2, sync="none", transactional=True)
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", "instant", secure=True, **options))
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        self.files = [self.cluster.dir / name for name in ("full.areg", "next.areg")]

    def test_a_chain_restores_logs_timers_deletions_and_large_values_and_other_pools_go_as_usual(self) -> None:
        must(self.cluster.reconfig("pool", "create", "plain", "--plain", "--code", "repl:3", "--shards", 1))
        must(self.cluster.areg("put", "--pool", "plain", "key", "plain"))
        values = {b"v/large": harness.seeded_random().randbytes(900_000), b"v/empty": b"", b"v/gone": b"1"}
        exports.put_all(self.client, values)
        self.client.put("timer", b"1", ttl=3600)
        records = [exports.numbered(number) for number in range(30)]
        for record in records[:20]:
            self.client.log("log").append(record)
        self.client.export_to(self.files[0], consistent=True)
        for record in records[20:]:
            self.client.log("log").append(record)
        del self.client[b"v/gone"], values[b"v/gone"]
        must(self.cluster.reconfig("pool", "compact", "default"))
        result = must(self.cluster.areg("export", "--consistent", "--since", self.files[0], "-o", self.files[1]))
        self.assertIn(b", consistent", result.stderr)
        self.assertLess(self.files[1].stat().st_size, 200_000)
        with harness.Cluster(1, "repl:1", "instant-copy", sync="none", transactional=True) as other:
            must(other.reconfig("restore", *self.files, "--yes"))
            self.assertEqual(must(other.areg("get", "--pool", "plain", "key")).stdout, b"plain")
            with areg.Client(other.seeds, timeout=30) as copy:
                self.assertEqual(exports.content(copy, b"v/"), values)
                self.assertEqual([record.data for record in copy.log("log").read()], records)
                self.assertTrue(3000 < copy.ttl("timer") <= 3600)

    def test_a_readers_key_exports_a_quiet_pool_through_a_pipe_and_pauses_nobody(self) -> None:
        self.client["key"] = b"value"
        reader = harness.admit(self.cluster, "reader", "read")
        listed = self.cluster.areg("import", "--list", "-", stdin=must(reader.areg("export", "--consistent")).stdout)
        self.assertEqual(must(listed).stdout.split()[-1], b"key")
        report = json.loads(must(reader.areg("export", "--consistent", "--json", "-o", self.files[0])).stdout)
        self.assertEqual((report["consistent"], report["pause_ms"]), (True, 0))

    def test_a_shard_without_a_quorum_fails_the_export_and_leaves_no_file(self) -> None:
        self.client["key"] = b"value"
        self.cluster.kill("s1", "s2")
        result = self.cluster.areg("export", "--consistent", "--timeout", 300, "-o", self.files[0])
        self.assertEqual(result.returncode, 4, result)
        self.assertFalse(self.files[0].exists())


if __name__ == "__main__":
    if sys.argv[1:2] == ["teller"]:
        tell(*sys.argv[2:])
    harness.main()
