"""
A bank: processes move money between accounts while clients and hosts are killed and the pool changes. Each read of all
accounts has the same sum, and areg-lab check accepts the history. Also the transactions of areg-lab bench.
"""

import collections
import hashlib
import itertools
import json
import pathlib
import random
import subprocess
import sys
import time
import unittest
from typing import Any

import harness
from harness import IS_SLOW, must
from library import areg

TRANSFERS, CLIENT_KILLS, HOST_KILLS, CHANGES, AUDITS = (10000, 50, 10, 5, 100) if IS_SLOW else (300, 4, 1, 1, 3)
TELLER_COUNT, AUDITOR_COUNT = 8, 2
SECONDS_MAX = 600 if IS_SLOW else 120
ACCOUNTS = [f"account/{number}" for number in range(20)]
OPENING_BALANCE = 100
VIOLATION = 1

Line = dict[str, Any]


class Journal:
    """
    The history of one process. Writes are recorded as unknown before their commit, and again with its outcome. So the
    history is complete whenever the process is killed.
    """

    def __init__(self, directory: pathlib.Path, client: int) -> None:
        self.path, self.client = directory / f"client-{client}.journal", client
        self.txn = 0
        self.writes: list[Line] = []

    def append(self, lines: list[Line]) -> None:
        with open(self.path, "a") as file:
            file.write(json.dumps(lines) + "\n")

    def line(self, op: str, key: str, data: bytes, start_ns: int) -> Line:
        value_hash = hashlib.sha256(data).hexdigest()[:16]
        return dict(client=self.client, txn=self.txn, op=op, key=key, value_hash=value_hash, start_ns=start_ns)

    def begin_try(self) -> None:
        self.end_try("fail")
        self.txn += 1

    def end_try(self, status: str) -> None:
        if self.writes and status != "info":
            self.append([line | {"status": status, "end_ns": time.monotonic_ns()} for line in self.writes])
        self.writes = []

    def read(self, txn: Any, key: str) -> int:
        start_ns = time.monotonic_ns()
        value = txn.read(key)
        outcome = {"version": str(value.tag), "status": "ok", "end_ns": time.monotonic_ns()}
        self.append([self.line("read", key, value.data, start_ns) | outcome])
        return balance_of(value.data)

    def read_all(self, txn: Any) -> None:
        start_ns = time.monotonic_ns()
        values = txn.get_many(ACCOUNTS)
        outcome = {"status": "ok", "end_ns": time.monotonic_ns(), "sum": sum(map(balance_of, values))}
        self.append([self.line("read", key, data, start_ns) | outcome for key, data in zip(ACCOUNTS, values)])

    def write(self, txn: Any, balances: dict[str, int]) -> None:
        for key, balance in balances.items():
            txn[key] = data = b"%d by client %d in try %d" % (balance, self.client, self.txn)
            self.writes.append(self.line("write", key, data, time.monotonic_ns()))
        self.append([line | {"status": "info", "end_ns": None} for line in self.writes])

    def transact(self, client: Any, function: Any) -> None:
        def run(txn: Any) -> None:
            self.begin_try()
            function(txn)

        try:
            client.transact(run)
            self.end_try("ok")
        except areg.MaybeApplied:
            self.end_try("info")
        except (areg.Stale, areg.Unavailable, areg.Busy):
            self.end_try("fail")


def balance_of(data: bytes) -> int:
    return int(data.split()[0])


def work(role: str, seeds: str, directory: str, number: str, seed: str) -> None:
    """A teller or an auditor, until it is killed."""
    journal, choices = Journal(pathlib.Path(directory), int(number)), random.Random(int(seed))

    def transfer(txn: Any) -> None:
        held = {key: journal.read(txn, key) for key in (payer, payee)}
        amount = choices.randint(0, held[payer])
        journal.write(txn, {payer: held[payer] - amount, payee: held[payee] + amount})

    with areg.Client(seeds, timeout=10) as client:
        while True:
            payer, payee = choices.sample(ACCOUNTS, 2)
            journal.transact(client, transfer if role == "teller" else journal.read_all)


class Books:
    """The journals of all processes, as far as they have been read."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory = directory
        self.offsets: dict[pathlib.Path, int] = collections.defaultdict(int)
        self.lines: dict[tuple[int, int, str, str], Line] = {}
        self.transfer_count = 0
        self.sums: list[int] = []

    def update(self) -> "Books":
        for path in self.directory.glob("*.journal"):
            with open(path, "rb") as file:
                file.seek(self.offsets[path])
                for text in itertools.takewhile(lambda text: text.endswith(b"\n"), file):
                    self.offsets[path] += len(text)
                    self.add(json.loads(text))
        return self

    def add(self, lines: list[Line]) -> None:
        self.lines.update({(line["client"], line["txn"], line["op"], line["key"]): line for line in lines})
        self.transfer_count += len(lines) == 2 and lines[0]["status"] == "ok"
        if "sum" in lines[0]:
            self.sums.append(lines[0]["sum"])

    def history(self) -> list[Line]:
        """get_many() gives no tags, so its lines get the tag under which read() has returned the same value."""
        tags = {(line["key"], line["value_hash"]): line["version"] for line in self.lines.values() if "version" in line}
        return [
            line | {"version": tags.get((line["key"], line["value_hash"]))} if "sum" in line else line
            for line in self.lines.values()
        ]


def check(cluster: Any, history: list[Line], *flags: str) -> Any:
    path = cluster.dir / "history.jsonl"
    path.write_text("".join(json.dumps(line) + "\n" for line in history))
    return harness.run([cluster.program("areg-lab"), "check", *flags, str(path)])


def falsify(history: list[Line]) -> list[Line]:
    """Add a slow transaction that sees half of a transfer. Each of its reads is correct by itself."""
    write = next(line for line in history if line["op"] == "write" and line["status"] == "ok" and line["client"] > 0)
    reads = [line for line in history if line["op"] == "read"]
    own = [line for line in reads if (line["client"], line["txn"]) == (write["client"], write["txn"])]
    old = next(line for line in own if line["key"] != write["key"])
    new = next(line for line in reads if (line["key"], line["value_hash"]) == (write["key"], write["value_hash"]))
    return [*history, *(line | {"client": 1 << 20, "txn": 1} for line in (old, new))]


class Bank(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(5, "rs:5,3", "bank", shards=16, transactional=True))
        self.choices = harness.seeded_random()
        self.numbers = itertools.count(1)
        self.books = Books(self.cluster.dir)

    def hire(self, role: str) -> "subprocess.Popen[bytes]":
        words = [role, self.cluster.seeds, self.cluster.dir, next(self.numbers), self.choices.getrandbits(32)]
        variables = [f"AREG_BIN_DIR={harness.BIN_DIR}", f"AREG_WORK_DIR={harness.WORK_DIR}"]
        variables.append(f"PYTHONPATH={pathlib.Path(harness.__file__).parent}")
        command = ["env", *variables, sys.executable, "-B", __file__, *map(str, words)]
        worker: subprocess.Popen[bytes] = harness.start(command)
        self.addCleanup(worker.communicate)
        self.addCleanup(worker.kill)
        return worker

    def fire(self, worker: "subprocess.Popen[bytes]") -> None:
        worker.kill()
        self.assertEqual(worker.communicate()[1].decode(), "")

    def await_transfers(self, count: int) -> None:
        harness.wait_until(lambda: self.books.update().transfer_count >= count, SECONDS_MAX, f"{count} transfers")

    def run_faults(self, tellers: "list[subprocess.Popen[bytes]]") -> None:
        """The faults are spread over the transfers. A killed host is down until the next fault."""
        faults = ["client"] * CLIENT_KILLS + ["host"] * HOST_KILLS + ["change"] * CHANGES
        self.choices.shuffle(faults)
        codes = itertools.cycle(["repl:5", "rs:5,3"])
        self.await_transfers(TRANSFERS // (len(faults) + 1))
        for position, fault in enumerate(faults, 1):
            host = self.choices.choice(self.cluster.ids)
            if fault == "client":
                self.fire(tellers.pop(self.choices.randrange(len(tellers))))
                tellers.append(self.hire("teller"))
            elif fault == "host":
                self.cluster.kill(host)
            else:
                must(self.cluster.reconfig("apply", "recode", next(codes)))
            self.await_transfers(TRANSFERS * (position + 1) // (len(faults) + 1))
            if fault == "host":
                self.cluster.start_hosts(host)

    def test_money_is_neither_made_nor_lost_and_the_history_is_strictly_serializable(self) -> None:
        client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        journal = Journal(self.cluster.dir, 0)
        journal.transact(client, lambda txn: journal.write(txn, dict.fromkeys(ACCOUNTS, OPENING_BALANCE)))
        workers = [self.hire("teller") for _ in range(TELLER_COUNT)]
        auditors = [self.hire("auditor") for _ in range(AUDITOR_COUNT)]
        self.run_faults(workers)
        harness.wait_until(lambda: len(self.books.update().sums) >= AUDITS, SECONDS_MAX, "reads of all accounts")
        for worker in auditors + workers:
            self.fire(worker)
        closing: list[int] = []
        journal.transact(client, lambda txn: closing.append(sum(journal.read(txn, key) for key in ACCOUNTS)))
        history = self.books.update().history()
        self.assertEqual({*self.books.sums, closing[-1]}, {OPENING_BALANCE * len(ACCOUNTS)})

        self.assertTrue(must(check(self.cluster, history)).stdout.endswith(b"\nstrictly serializable\n"))
        writes = collections.Counter(line["status"] for line in history if line["op"] == "write")
        print(f"{self.books.transfer_count} transfers, {len(self.books.sums)} reads of all accounts; writes: {writes}")
        rejected = check(self.cluster, falsify(history))
        self.assertEqual(rejected.returncode, VIOLATION, rejected)
        self.assertRegex(rejected.stdout, rb"not strictly serializable: .* cycle\n(.*\n)*  . before A: .*jsonl:\d+")
        verdict = json.loads(check(self.cluster, falsify(history), "--json").stdout)
        self.assertEqual((verdict["linearizable"], verdict["by_values"]["linearizable"]), (False, True))
        self.assertEqual(len(verdict["transactions"]["at"]), 2 * verdict["transactions"]["cycle_length"])


class Bench(unittest.TestCase):
    def test_the_mix_of_transactions_counts_conflicts_and_records_each_try(self) -> None:
        with harness.Cluster(3, "repl:3", "bench-txn", shards=4, sync="none", transactional=True) as cluster:
            path = cluster.dir / "load.jsonl"
            load = ["--mix", "t", "--keys", 8, "--value", "16..1KiB", "--clients", 2, "--depth", 2, "--timeout", 30000]
            result = cluster.bench(*load, "--no-fill", "--ops", 200, "--history", path)
            self.assertEqual(result["txn"]["ok"] + result["multi"]["ok"], 200)
            self.assertGreater(result["txn"]["conflicts"], 0)
            self.assertGreater(result["multi"]["p50_ns"], 0)
            verdict = cluster.check(path)
            self.assertTrue(verdict["transactions"]["strictly_serializable"])
            self.assertTrue(verdict["by_versions"]["linearizable"])
            writes = [line["status"] for line in harness.read_history(path) if line["op"] == "write"]
            self.assertEqual(writes.count("ok"), 2 * result["txn"]["ok"])
            values = [cluster.areg("get", f"k{number}.areg-bench").stdout for number in range(8)]
            self.assertEqual(sum(int.from_bytes(value[8:16], sys.byteorder, signed=True) for value in values), 0)
            by_values = harness.run([cluster.program("areg-lab"), "check", "--values", str(path)])
            self.assertEqual(by_values.returncode, 10, by_values)
            self.assertEqual(cluster.bench(*load, "--rate", 200, "--ops", 20)["txn"]["failed"], 0)

    def test_the_mix_of_transactions_refuses_what_it_cannot_run(self) -> None:
        with harness.Cluster(1, "repl:1", "bench-plain", sync="none") as cluster:
            bench = [cluster.program("areg-lab"), "bench", "--seeds", cluster.seeds, "--mix", "t", "--ops", "5"]
            for flags, text in (([], b"--transactional"), (["--keys=1"], b"2 keys"), (["--value=8"], b"16 B"),
                                (["--value=2MiB"], b"1MiB")):  # fmt: skip
                result = harness.run([*bench, "--no-fill", *flags])
                self.assertNotEqual(result.returncode, 0)
                self.assertIn(text, result.stderr)


if __name__ == "__main__":
    if sys.argv[1:2] in (["teller"], ["auditor"]):
        work(*sys.argv[1:])
    harness.main()
