"""Hosts clean up after a client that was killed in a commit, and nothing shows half of its transaction."""

import contextlib
import signal
import subprocess
import time
import unittest
import warnings
from typing import Any

import harness
from harness import IS_SLOW, admit, must, slow, wait_until
from library import areg

DYING_CLIENT = str(harness.BIN_DIR.parent / "tests/cluster/dying_client")
FREE_SECONDS_MAX = 2.5 if IS_SLOW else 10  # The default suite shares the machine.

# The transaction replaces a, deletes b, and creates c. Its writes are three locks, the commit, and three applies.
OLD, NEW = {"a": b"old", "b": b"old"}, {"a": b"new", "c": b"new"}
LOCKED, COMMITTED = 3, 4
PHASES = range(1, 7)


def outcome(phase: int) -> dict[str, bytes]:
    return NEW if phase >= COMMITTED else OLD


class Faults(unittest.TestCase):
    cluster: Any
    client: Any
    pool = "default"

    def open(self, **options: Any) -> Any:
        return self.enterContext(areg.Client(self.cluster.seeds, **({"timeout": 30, "pool": self.pool} | options)))

    def commit(self, write_count: int, *words: str, timer_ms: int = 1000) -> "subprocess.CompletedProcess[bytes]":
        arguments = [DYING_CLIENT, self.cluster.seeds, self.pool, str(write_count), str(timer_ms), *words]
        result: subprocess.CompletedProcess[bytes] = harness.run(arguments)
        return result

    def die(self, write_count: int, *words: str, timer_ms: int = 1000) -> None:
        result = self.commit(write_count, *words, timer_ms=timer_ms)
        self.assertEqual(result.returncode, -signal.SIGKILL, result.stderr)

    def prepare(self, name: str, phases: Any = PHASES) -> dict[str, Any]:
        """Write the old values under NAME/PHASE/, and return their tags."""
        keys = [f"{name}/{phase}/{key}" for phase in phases for key in OLD]
        return {key: self.client.put(key, b"old") for key in keys}

    def crash(self, name: str, phases: Any = PHASES, timer_ms: int = 1000) -> dict[bytes, bytes]:
        """Kill a client in each phase, and return what the keys must become."""
        for phase in phases:
            at = f"{name}/{phase}/"
            self.die(phase, f"{at}a=new", f"{at}b", f"{at}c=new", timer_ms=timer_ms)
        return {f"{name}/{phase}/{key}".encode(): value for phase in phases for key, value in outcome(phase).items()}

    def values(self, name: str, client: Any = None) -> dict[bytes, bytes]:
        return {key: value for key, value, _ in (client or self.client).scan(name + "/")}

    def total(self, figure: str, group: str = "expiry") -> int:
        return sum(host["status"][group][figure] for host in self.cluster.status().values())


class KilledClients(Faults):
    pool = "bank"

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(5, name="killed", sync="none", secure=True))
        for pool in cls.pool, "restored":
            must(cls.cluster.reconfig("pool", "create", pool, "--code", "rs:5,3", "--shards", 4, "--transactional"))

    def setUp(self) -> None:
        self.client = self.open()

    def test_a_limited_reader_soon_gets_all_or_nothing_and_a_rollback_keeps_the_tags(self) -> None:
        reader = admit(self.cluster, "reader", "read", "--prefix", "get/", "--pool", self.pool)
        limited = self.enterContext(areg.Client(reader.seeds, pool=self.pool, timeout=30))
        tags = self.prepare("get")
        self.crash("get")
        begin = time.monotonic()
        for phase in reversed(PHASES):
            found = {key: limited.get(f"get/{phase}/{key}") for key in "abc"}
            self.assertEqual(found, {key: outcome(phase).get(key) for key in "abc"}, phase)
        seconds = time.monotonic() - begin
        print(f"all keys were readable {seconds:.2f} s after the last kill")
        self.assertLess(seconds, FREE_SECONDS_MAX)
        for key in f"get/{LOCKED}/a", f"get/{LOCKED}/b":
            self.assertEqual(self.client.stat(key).tag, tags[key])
        wait_until(lambda: self.total("timers") == 0, 20, "all timers end")
        self.assertGreater(min(self.total("completed"), self.total("rolled_back")), 0)

    def test_a_listing_shows_the_keys_and_tags_of_the_outcome(self) -> None:
        self.prepare("ls")
        expected = self.crash("ls")
        listed = must(self.cluster.areg("ls", "ls/", "--pool", self.pool, "--timeout", 30000)).stdout.split()
        self.assertEqual(listed, sorted(expected))
        self.prepare("scan")
        expected = self.crash("scan")
        self.assertEqual(self.values("scan"), expected)

    def test_a_watcher_gets_only_committed_values(self) -> None:
        self.prepare("watch")
        early = self.enterContext(self.open().watch("watch/", prefix=True, wait=30))
        while next(early).kind != "current":
            continue
        expected = self.crash("watch")
        late = self.enterContext(self.open().watch("watch/", prefix=True, wait=30))
        present = {}
        while (event := next(late)).kind != "current":
            present[event.key] = event.value
        self.assertEqual(present, expected)
        changes = [("put", "a", b"new"), ("delete", "b", b""), ("put", "c", b"new")]
        wanted = {(kind, f"watch/{phase}/{key}".encode(), value)
                  for phase in PHASES if phase >= COMMITTED for kind, key, value in changes}  # fmt: skip
        self.assertEqual({next(early)[:3] for _ in wanted}, wanted)
        self.client["watch/end"] = b""
        self.assertEqual((next(early).key, next(late).key), (b"watch/end", b"watch/end"))

    def test_a_resumed_watch_is_current_only_after_an_earlier_commit(self) -> None:
        key = f"resume/{COMMITTED}/a"
        tag = self.prepare("resume", [COMMITTED])[key]
        self.crash("resume", [COMMITTED])
        watch = self.enterContext(self.client.watch(key, after=tag, wait=30))
        self.assertEqual(next(watch)[:3], ("put", key.encode(), b"new"))
        self.assertEqual(next(watch).kind, "current")

    def test_an_incremental_export_has_the_outcome(self) -> None:
        full, increment = self.cluster.dir / "full", self.cluster.dir / "increment"
        self.prepare("export")
        self.client.export_to(full, "export/")
        expected = self.crash("export")
        self.client.export_to(increment, "export/", since=full)
        restored = self.open(pool="restored")
        self.enterContext(warnings.catch_warnings(action="ignore"))  # about the tokens of other keys
        for file in full, increment:
            restored.import_from(file)
        self.assertEqual(self.values("export", restored), expected)

    @slow
    def test_128_keys_are_freed_in_time(self) -> None:
        for name, write_count, count in ("pending", 128, 0), ("committed", 129, 128):
            self.die(write_count, *(f"{name}/{i}=new" for i in range(128)), timer_ms=2000)
            begin = time.monotonic()
            self.assertEqual(len(self.values(name)), count)
            print(f"128 {name} keys with timers of 2 s were free after {time.monotonic() - begin:.2f} s")
            self.assertLess(time.monotonic() - begin, FREE_SECONDS_MAX + 1)


class Hosts(Faults):
    def start(self, host_count: int = 3, code: str = "repl:3", **options: Any) -> None:
        self.cluster = self.enterContext(
            harness.Cluster(host_count, code, name="intents", sync="none", transactional=True, **options)
        )
        self.client = self.open()

    def test_intents_and_their_timers_move_to_other_hosts(self) -> None:
        self.start(1, "repl:1", shards=2)
        (newcomer,) = self.cluster.add_hosts("s2")
        self.prepare("moved")
        expected = self.crash("moved", timer_ms=2000)
        must(self.cluster.reconfig("apply", "replace", "s1", newcomer, "--force"))
        self.cluster.seeds = self.cluster.where("s2")
        self.cluster.kill("s1")
        self.assertEqual(self.values("moved", self.open()), expected)

    @slow
    def test_a_watcher_stops_reading_after_a_rollback(self) -> None:
        self.start()
        self.prepare("calm", [LOCKED])
        self.client.delete("calm/deleted")
        watch = self.enterContext(self.open().watch("calm/", prefix=True, wait=3))
        while next(watch).kind != "current":
            continue
        self.die(4, "calm/3/a=new", "calm/3/b", "calm/absent=new", "calm/deleted=new")
        self.assertEqual(list(watch), [])
        before = self.total("gets", "service")
        self.assertEqual(list(watch), [])
        self.assertEqual(self.total("gets", "service"), before)

    @slow
    def test_status_names_a_key_that_stays_locked_in_an_outage(self) -> None:
        self.start()
        self.die(2, "a=new", "b=new", timer_ms=2000)
        must(self.cluster.reconfig("repair"))
        self.cluster.kill("s2", "s3")
        wait_until(lambda: b"locked (pool default)" in self.cluster.reconfig("status").stdout, 30, "status names a key")
        self.cluster.start_hosts("s2")
        self.assertEqual(list(self.client), [])
        wait_until(lambda: b"locked" not in self.cluster.reconfig("status").stdout, 20, "the warning ends")

    @slow
    def test_keys_are_freed_in_time_with_a_host_down(self) -> None:
        self.start(shards=4)
        self.prepare("down")
        self.cluster.kill("s1")
        expected = self.crash("down")
        begin = time.monotonic()
        self.assertEqual(self.values("down"), expected)
        print(f"with a host down, all keys were readable {time.monotonic() - begin:.2f} s after the last kill")
        self.assertLess(time.monotonic() - begin, FREE_SECONDS_MAX)

    @slow
    def test_a_repair_does_not_wait_for_intents_and_copies_their_timers(self) -> None:
        self.start()
        self.prepare("repair")
        self.cluster.stop("s3")
        expected = self.crash("repair", timer_ms=8000)
        self.cluster.start_hosts("s3")
        must(self.cluster.reconfig("repair"))
        must(self.cluster.reconfig("scrub", *self.cluster.status()))  # Without hosts, it goes on to read every log.
        self.assertGreater(self.cluster.own_status("s3")["expiry"]["timers"], 0)
        self.assertEqual(self.total("completed") + self.total("rolled_back"), 0)
        self.cluster.kill("s1")
        self.assertEqual(self.values("repair"), expected)

    @slow
    def test_a_rescue_keeps_intents(self) -> None:
        self.start()
        self.prepare("rescue")
        expected = self.crash("rescue", timer_ms=5000)
        must(self.cluster.reconfig("repair"))
        self.cluster.kill("s2", "s3")
        must(self.cluster.reconfig("rescue", "s2", "s3", "--code", "repl:1", "--force"))
        self.assertEqual(self.values("rescue"), expected)

    @slow
    def test_status_names_a_lost_intent_and_a_forced_delete_frees_the_other_keys(self) -> None:
        self.start(1, "repl:1")
        self.client["b"] = b"old"
        self.die(2, "a=" + "<doomed>" * 5000, "b=new", timer_ms=3000)
        self.cluster.stop()
        for path in (self.cluster.dir / "s1").glob("fragments*"):
            path.write_bytes(path.read_bytes().replace(b"<doomed>", b"<rotten>"))
        self.cluster.start_hosts()
        wait_until(lambda: b'key "a" of a transaction is lost' in self.cluster.reconfig("status").stdout, 20, "advice")
        self.assertIn(b"run: areg del KEY --force --pool default\n", self.cluster.reconfig("status").stdout)
        self.assertIn(b"; a locked one needs areg del --force", self.cluster.reconfig("status").stdout)
        self.assertEqual(self.cluster.areg("del", "a", "--force", "--prefix").returncode, 2)
        must(self.cluster.areg("del", "a", "--force"))
        self.assertEqual((self.client.get("a"), self.client.get("b")), (None, b"old"))
        wait_until(lambda: b"is lost" not in self.cluster.reconfig("status").stdout, 20, "the warning ends")

    def test_a_client_that_rests_or_closes_after_its_commit_leaves_nothing_to_the_hosts(self) -> None:
        self.start(3, "repl:3")
        with self.client.transaction() as txn:
            txn["a"] = txn["b"] = b"rests"
        self.assertEqual(self.open().get_many(["a", "b"]), [b"rests"] * 2)
        must(self.cluster.areg("txn", "put", "a", "closes", "put", "b", "closes"))
        self.assertEqual(self.open().get_many(["a", "b"]), [b"closes"] * 2)
        self.assertEqual(self.total("completed"), 0)

    def test_an_export_names_a_key_that_stays_locked_and_has_all_others(self) -> None:
        self.start(1, "repl:1")
        before, full, increment = (self.cluster.dir / name for name in ("before", "full", "increment"))
        self.client["locked"] = b"old"
        self.client.export_to(before)
        self.client["a"] = self.client["z"] = b"free"
        self.die(1, "locked=new", "other=new", timer_ms=60000)
        for file, options in (increment, ["--since", before]), (full, []):
            result = self.cluster.areg("export", "-o", file, "--timeout", 400, *options)
            self.assertEqual(result.returncode, 12, result.stderr)
            self.assertRegex(result.stderr, b"locked.*: a transaction has locked the key")
        must(self.cluster.areg("del", "locked", "--force"))
        for file in full, increment:
            del self.client["a"], self.client["z"]
            self.cluster.areg("import", file, "--force")
            self.assertEqual(self.client.get_many(["a", "locked", "z"]), [b"free", None, b"free"])

    def test_a_forced_delete_does_not_wait(self) -> None:
        self.start(1, "repl:1")
        self.die(1, "a=new", "b=new", timer_ms=8000)
        refused = self.cluster.areg("del", "a", "--timeout", 300)
        self.assertEqual(refused.returncode, 4)
        self.assertIn(b"areg: del: a transaction has locked the key", refused.stderr)
        self.assertIn(b'key "a": a transaction has', self.cluster.areg("txn", "get", "a", "--timeout", 300).stderr)
        self.assertIn(b"key a: ", self.cluster.areg("ls", "--timeout", 1000).stderr)
        must(self.cluster.areg("del", "a", "--force"))
        self.assertNotIn("a", self.client)
        self.assertEqual(self.total("rolled_back"), 0)


class FullHosts(Faults):
    def start(self, *ids: str) -> None:
        self.cluster = self.enterContext(harness.Clients("full-intents", secure=False))
        self.stack = self.enterContext(contextlib.ExitStack())
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ids}
        self.hosts = harness.start_genesis(
            self.stack, self.cluster, addresses, "--sync", "none", code=f"repl:{len(ids)}", transactional=True
        )
        self.client = self.open()

    def restart_full(self, host: str) -> None:
        self.hosts[host].stop()
        genesis, data = self.cluster.dir / "genesis.conf", self.cluster.dir / host
        address = self.cluster.addresses[host]
        self.stack.enter_context(harness.Aregd(genesis, host, data, address, "--sync", "none", "--quota", "1"))

    def test_a_lock_is_refused_without_effect(self) -> None:
        self.start("s1")
        tag = self.client.put("a", b"old")
        self.restart_full("s1")
        self.assertIn(b"full", self.commit(0, "a=new", "b=new").stderr)
        self.assertEqual((self.client.stat("a").tag, self.client.get("b")), (tag, None))

    def test_a_job_is_refused_with_its_order_and_workers_go_on(self) -> None:
        self.start("s1")
        queue = self.client.queue("mail", long=True)
        ids = [queue.push(bytes(5000)) for _ in range(2)]
        self.client["order"] = b"old"
        self.restart_full("s1")
        for size in 10, 5000:
            txn = self.client.transaction()
            txn["order"] = b"new"
            txn.push("mail", bytes(size))
            self.assertRaises(areg.Full, txn.commit)
        self.assertEqual(self.client["order"], b"old")
        for job_id in ids:
            with queue.take() as job:
                self.assertEqual(job.id, job_id)
        self.assertIsNone(queue.take())

    def test_the_clean_up_succeeds_also_on_a_host_that_has_missed_the_locks(self) -> None:
        self.start("s1", "s2", "s3")
        self.prepare("full")
        wait_until(lambda: self.cluster.reconfig("status").returncode == 0, 20, "all hosts serve")
        self.hosts["s3"].stop()
        expected = self.crash("full", timer_ms=2000)
        for host in "s2", "s3":
            self.restart_full(host)
        self.hosts["s1"].stop()
        self.assertEqual(self.values("full"), expected)


if __name__ == "__main__":
    harness.main()
