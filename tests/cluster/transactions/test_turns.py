"""
A slow call gets its turn beside a writer that never stops (docs/internals/protocol.md, "Holds").
"""

import subprocess
import sys
import unittest
from typing import Any

import harness
from harness import admit, wait_until
from library import PYTHON_VARIABLES, areg

RIVAL = """
import areg, sys
client = areg.Client(sys.argv[1], timeout=60)
while True:
    client.increment("shop/counter")
"""
STEP = 10**9

cluster = harness.Cluster(3, "repl:3", name="turns", sync="none", shards=4, transactional=True, secure=True)


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


class Turns(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(areg.Client(cluster.seeds, timeout=60))
        self.other = self.enterContext(areg.Client(cluster.seeds, timeout=60))
        variables = harness.environment() | dict(variable.split("=", 1) for variable in PYTHON_VARIABLES)
        rival = self.enterContext(subprocess.Popen([sys.executable, "-Bc", RIVAL, cluster.seeds], env=variables))
        self.addCleanup(rival.kill)
        self.await_rival()

    def await_rival(self) -> None:
        before = self.other.get("shop/counter")
        wait_until(lambda: self.other.get("shop/counter") != before, 60, "the rival writes")

    def work(self) -> None:
        """It takes as long as dozens of the rival's increments, on any machine."""
        for _ in range(200):
            self.other.get("idle")

    def test_a_slow_update_succeeds_and_the_rival_goes_on(self) -> None:
        def add(value: bytes) -> bytes:
            self.work()
            return b"%d" % (int(value) + STEP)

        for _ in range(2):
            self.client.update("shop/counter", add)
            self.await_rival()
        self.assertEqual(int(self.client.get("shop/counter")) // STEP, 2)

    def test_a_slow_transaction_of_a_limited_reader_succeeds_and_the_rival_goes_on(self) -> None:
        def read(txn: Any) -> None:
            txn.get("shop/counter")
            self.work()
            txn.get("shop/idle")

        limited = admit(cluster, "auditor", "read", "--prefix", "shop/")
        reader = self.enterContext(areg.Client(limited.seeds, timeout=60))
        for _ in range(2):
            reader.transact(read)
            self.await_rival()


if __name__ == "__main__":
    harness.main()
