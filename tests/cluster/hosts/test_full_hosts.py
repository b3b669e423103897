"""Elections and transactions that need no more space work on full hosts (docs/internals/protocol.md, "Full hosts")."""

import asyncio
import contextlib
import unittest

import harness
from library import areg

VALUE = b"v" * 100_000


class FullHosts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Clients("full-hosts", secure=False))
        stack = cls.enterClassContext(contextlib.ExitStack())
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
        pool = {"code": "rs:3,2", "transactional": True}
        hosts = harness.start_genesis(stack, cls.cluster, addresses, "--sync", "none", **pool)
        cls.client = cls.enterClassContext(areg.Client(cls.cluster.seeds, timeout=60))
        for key in "abcdefghijk":
            cls.client[key] = VALUE
        with cls.client.lock("lock"):
            pass
        for host, address in addresses.items():
            hosts[host].stop()
            genesis, data = cls.cluster.dir / "genesis.conf", cls.cluster.dir / host
            stack.enter_context(harness.Aregd(genesis, host, data, address, "--sync", "none", "--quota", "1"))

    def tearDown(self):
        with self.assertRaisesRegex(areg.Error, "full"):
            self.client["new"] = b""

    def test_a_candidate_takes_over_from_a_command_that_ends_or_is_killed(self):
        run = ("lease", "run", "leader", "me", "--ttl", "3s", "--", "sh", "-c", "echo leads; exec sleep 600")
        leader = self.cluster.areg_begin(*run)
        self.assertEqual(leader.stdout.readline(), b"leads\n")
        for end in "terminate", "kill":
            candidate = self.cluster.areg_begin(*run)
            self.assertIn(b"waiting for leader", candidate.stderr.readline())
            getattr(leader, end)()
            self.assertEqual(candidate.stdout.readline(), b"leads\n")
            leader = candidate

    def test_leases_and_locks_change_hands_in_python(self):
        async def take_turns():
            async with areg.AsyncClient(self.cluster.seeds, timeout=60) as client:
                async with client.lease("lease", b"second", ttl=60) as lease, client.lock("lock") as lock:
                    return lease.token, lock.token

        with self.client.lease("lease", b"first", ttl=60) as lease, self.client.lock("lock") as lock:
            first = lease.token, lock.token
        self.assertTrue(all(a < b for a, b in zip(first, asyncio.run(take_turns()))))

    def test_a_large_lease_that_replaces_none_needs_room(self):
        with self.assertRaisesRegex(areg.Error, "full"), self.client.lease("large", VALUE):
            pass

    def test_a_transaction_deletes_keys_beside_reads_and_conditions(self):
        with self.client.transaction() as txn:
            self.assertEqual(txn["a"], VALUE)
            for key in "b", "c", "absent":
                txn.delete(key)
        harness.must(self.cluster.areg("txn", "if", "d", str(self.client.stat("d").tag), "del", "e"))
        self.assertEqual([key for key in "abcde" if key in self.client], ["a", "d"])

    def test_a_request_that_deletes_stores_its_reply(self):
        def delete(txn):
            txn.delete("f")
            txn.delete("g")
            return b"done"

        self.client.transact(delete, request="request/1")
        self.assertEqual([key for key in ("f", "g", "request/1") if key in self.client], ["request/1"])

    def test_a_transaction_may_make_values_smaller_but_not_larger(self):
        with self.client.transaction() as txn:
            txn["h"] = b"small"
            txn.delete("i")
        for key, value in ("j", VALUE + b"v"), ("new", b""):
            with self.assertRaisesRegex(areg.Error, "full"), self.client.transaction() as txn:
                txn[key] = value
                txn.delete("k")
        self.assertEqual([self.client.get(key) for key in "hijk"], [b"small", None, VALUE, VALUE])


if __name__ == "__main__":
    harness.main()
