"""
All five hosts lose their power at once, under load: no acknowledged write is lost, no increment counts twice, and no
host is fenced.

AREG_TEST_ROUNDS is the number of simulated cuts under load. Kills come on top, and a tenth as many cuts of a real ext4.
"""

import asyncio
import collections
import contextlib
import json
import os
import pathlib
import re
import signal
import sys
import unittest
import zlib
from collections.abc import Callable
from typing import Any

import harness
import power
from library import areg, counter

ROUND_COUNT = int(os.environ.get("AREG_TEST_ROUNDS", 5))
HOSTS = [f"s{i + 1}" for i in range(5)]
# A quorum hides the loss of one host, so each host also has a pool to itself.
POOLS = {host: f'code = "repl:1"; on = [ "{host}" ];' for host in HOSTS}
POOLS["decided"] = f'code = "rs:5,3"; on = [ {", ".join(HOSTS)} ]; decided = true;'
POOLS["transactional"] = f'code = "rs:5,3"; on = [ {", ".join(HOSTS)} ]; transactional = true;'
POOLS["ec"] = f'code = "ec:3+2"; on = [ {", ".join(HOSTS)} ]; transactional = true;'
PREFIXES = ["", "", *(f"{pool}/" for pool in POOLS)]
WRITER_COUNT, KEYS_PER_WRITER = 48, 100  # so many that a checkpoint takes several commits
# Those around 1,900 and 5,900 bytes fill the log fastest, with repl:1 and with rs:5,3.
SIZE_WEIGHTS = {20: 10, 200: 20, 1900: 30, 5900: 30, 70_000: 4, 1 << 20: 0.2}
# A host reads their fragments in its reader threads. Clients read them all the time, while one writer replaces them.
LARGE_KEYS, LARGE_BYTES = ["large", "s1/large", "ec/large"], 800_000
DELETE_SHARE = 0.1
# The register of each incrementer, in which it has its own count. Rivals often claim; a lone one uses direct puts.
COUNTERS = 2 * ["transactional/counter0", "transactional/counter1", "ec/counter"]
COUNTERS += ["decided/lone", "transactional/lone", "ec/lone"]
# A host that has missed a write may fail to fetch it, for example while the others are being killed.
ALARM = re.compile(rb" error | warn .*(fence|damage|corrupt|lost|fragments(?! that could not be rebuilt yet))")

# What a host is doing while a file has unflushed writes.
ACTIVITIES = {"data.mdb": "a checkpoint", "wal.0": "a commit", "wal.1": "a commit", "fragments": "large fragments"}

Variables = dict[str, str]
State = str | None  # of a register: a summary of its value


def state_of(value: bytes | None) -> State:
    return None if value is None else f"{len(value)} bytes with CRC {zlib.crc32(value):08x}"


class Cluster:
    """Five hosts with data directories in `data`, and what their registers may hold."""

    def __init__(self, workspace: pathlib.Path, data: pathlib.Path) -> None:
        self.chance = harness.seeded_random()
        self.counts: collections.Counter[str] = collections.Counter()
        self._workspace, self._data = workspace, data
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in HOSTS}
        pools = [f'{{ name = "{name}"; prefix = "{name}/"; {text} }}' for name, text in POOLS.items()]
        harness.write_genesis(workspace / "genesis.conf", addresses, more_pools=pools)
        self._seeds = ",".join(addresses.values())
        self._random_bytes = self.chance.randbytes(2 * max(SIZE_WEIGHTS))
        self._keys = [
            [f"{PREFIXES[(writer + i) % len(PREFIXES)]}{writer}.{i}" for i in range(KEYS_PER_WRITER)]
            for writer in range(WRITER_COUNT)
        ]
        # The last state that was acknowledged or read, then those of later writes with an unknown outcome.
        self._allowed: dict[str, list[State]] = {key: [None] for keys in self._keys for key in keys}
        self._allowed |= {key: [None] for key in LARGE_KEYS}
        self._large_reads: dict[str, list[State]] = {}  # what each read under way may find
        self._unchecked: set[str] = set()  # to be read after the next start
        # Of each incrementer: its count after the last acknowledgement, and the largest that it may have reached.
        self._increments = {str(number): (0, 0) for number in range(len(COUNTERS))}
        self._checked_log_bytes = dict.fromkeys(HOSTS, 0)
        self._is_on = False

    def start(self, supply: power.Supply, variables: dict[str, Variables]) -> bool:
        for host in HOSTS:
            command = [harness.program("aregd"), "--genesis", f"{self._workspace}/genesis.conf", "--id", host]
            command += ["--data", str(self._data / host)]
            supply.start(command, self._workspace / f"{host}.log", variables.get(host, {}))
        return supply.await_ready()

    async def _check(self, client: Any, key: str) -> None:
        found = state_of(await client.get(key))
        allowed = self._allowed[key]
        if found not in allowed:
            raise AssertionError(f"an acknowledged write is lost: {key} holds {found}, not one of {allowed}")
        self._allowed[key] = [found, *allowed[1:]]
        self._unchecked.discard(key)
        self.counts["reads"] += 1

    async def _read_large(self, client: Any, key: str) -> None:
        allowed = self._large_reads[key] = list(self._allowed[key])
        found = state_of(await client.get(key))
        del self._large_reads[key]
        if found not in allowed:
            raise AssertionError(f"an acknowledged write is lost: a read of {key} found {found}, not one of {allowed}")
        self.counts["large reads"] += found is not None

    async def _write(self, client: Any, key: str) -> None:
        (size,) = self.chance.choices(list(SIZE_WEIGHTS), list(SIZE_WEIGHTS.values()))
        size = LARGE_BYTES if key in LARGE_KEYS else size
        start = self.chance.randrange(len(self._random_bytes) - size)
        value = None if self.chance.random() < DELETE_SHARE else self._random_bytes[start : start + size]
        self._allowed[key].append(state_of(value))
        self._large_reads.get(key, []).append(state_of(value))
        self._unchecked.add(key)
        await (client.delete(key) if value is None else client.put(key, value))
        self._allowed[key] = self._allowed[key][-1:]
        self.counts["acknowledged writes"] += 1

    async def _increment(self, client: Any, name: str) -> None:
        least, most = self._increments[name]
        written = 0

        def add_one(value: bytes | None) -> bytes:
            nonlocal written
            counts = json.loads(value or b"{}")
            if not least <= counts.get(name, 0) <= most:
                raise AssertionError(f"an increment is lost or counted twice: {name} in {counts}, not {least}..{most}")
            written = counts.get(name, 0) + 1
            self._increments[name] = least, max(written, self._increments[name][1])
            return json.dumps(counts | {name: written}).encode()

        rounds_before = counter(client, "write_rounds")
        await client.update(COUNTERS[int(name)], add_one)
        self.counts["increments by a direct put"] += counter(client, "write_rounds") - rounds_before == 1
        self._increments[name] = written, written
        self.counts["increments"] += 1

    async def _load(self, supply: power.Supply, write_count: int, cut: Callable[[], None]) -> None:
        """Check the last writes, and make new ones. Cut after `write_count`, unless a host has ended before."""
        loop = asyncio.get_running_loop()
        is_due = asyncio.Event()
        last_write = self.counts["acknowledged writes"] + write_count

        async def work(keys: list[str]) -> None:
            checked = self._unchecked.intersection(keys)
            for key in checked:
                await self._check(client, key)
            while write_count > 0 and self._is_on:
                key = self.chance.choice(keys if self.chance.random() < 0.8 else keys[:2])
                if key not in checked:  # A write must not hide a loss.
                    await self._check(client, key)
                    checked.add(key)
                await self._write(client, key)
                if self.counts["acknowledged writes"] == last_write:
                    loop.call_later(self.chance.uniform(0, 0.003), is_due.set)

        async def read_large(key: str) -> None:
            async with areg.AsyncClient(self._seeds, timeout=30) as own:
                while write_count > 0 and self._is_on:
                    await self._read_large(own, key)

        async def increment(name: str) -> None:
            async with areg.AsyncClient(self._seeds, timeout=30) as own:  # The calls of one client take turns.
                await self._increment(own, name)
                while write_count > 0 and self._is_on:
                    await self._increment(own, name)

        async with areg.AsyncClient(self._seeds, timeout=30) as client:
            first_host = os.pidfd_open(supply.processes[0].pid)
            loop.add_reader(first_host, is_due.set)
            self._is_on = True
            self._large_reads.clear()
            writers = [asyncio.create_task(work(keys)) for keys in (*self._keys, LARGE_KEYS)]
            writers += [asyncio.create_task(read_large(key)) for key in LARGE_KEYS]
            writers += [asyncio.create_task(increment(name)) for name in self._increments]
            all_writers = asyncio.gather(*writers)
            all_writers.add_done_callback(lambda _: is_due.set())
            await is_due.wait()
            cut()
            self.counts["cuts amid large reads"] += any(any(states) for states in self._large_reads.values())
            self._is_on = False
            loop.remove_reader(first_host)
            os.close(first_host)
            await asyncio.wait(writers, timeout=0.005)  # Acknowledgements that are under way count, too.
            for writer in writers:
                writer.cancel()
            await asyncio.wait(writers)
            with contextlib.suppress(asyncio.CancelledError):
                await all_writers

    def run(self, variables: dict[str, Variables], write_count: int, cut: Callable[[], None] = lambda: None) -> bool:
        """Start the hosts, load them, and kill them; `cut` follows at once. False if they ended during the start."""

        def kill_and_cut() -> None:
            supply.kill()
            cut()

        try:
            with power.Supply() as supply:
                if is_ready := self.start(supply, variables):
                    self._check_logs()
                    asyncio.run(self._load(supply, write_count, kill_and_cut))
        finally:
            self._check_logs()
        if any(process.returncode != -signal.SIGKILL for process in supply.processes):
            raise AssertionError(f"a host has ended by itself: {[each.returncode for each in supply.processes]}")
        return is_ready

    def _check_logs(self) -> None:
        for host in HOSTS:
            with open(self._workspace / f"{host}.log", "rb") as log:
                log.seek(self._checked_log_bytes[host])
                alarms = [line.decode(errors="replace") for line in log if ALARM.search(line)]
                self._checked_log_bytes[host] = log.tell()
            if alarms:
                raise AssertionError("".join(alarms))

    def report(self) -> None:
        print("; ".join(f"{name}: {count}" for name, count in sorted(self.counts.items())), file=sys.stderr)

    def check_at_rest(self) -> None:
        """Read all registers, and let the hosts check all their fragments and records."""
        self._unchecked.update(self._allowed)
        self.run({}, 0)
        assert not self._unchecked
        with power.Supply() as supply:
            assert self.start(supply, {})
            harness.must(harness.run([harness.program("areg-reconfig"), "scrub"], self._seeds, seconds_max=120))
        self._check_logs()
        self.report()


def cut_repeatedly(workspace: pathlib.Path, cut_count: int, plant: Variables) -> None:
    cluster = Cluster(workspace, workspace)
    chance, counts = cluster.chance, cluster.counts
    disks = {host: power.Disk(workspace / host) for host in HOSTS}
    had_load = True
    while counts["cuts under load"] < cut_count or not counts["large reads"]:
        # The client cuts after some writes. A host may do so before: in a checkpoint, or at any write or flush.
        awaits_checkpoint = counts["cuts under load"] % 100 == 3
        variables = {host: disk.environment() for host, disk in disks.items()}
        # A start repeats an interrupted checkpoint, so most starts after such a cut must be left alone.
        if chance.random() < (0.9 if had_load else 0.2):
            # The first call is the flush of every start.
            variables = {host: disks[host].environment(int(2 ** chance.uniform(1, 6.5)), "data.mdb") for host in HOSTS}
        if not awaits_checkpoint and chance.random() < 0.5:
            host = chance.choice(HOSTS)
            variables[host] = disks[host].environment(chance.randint(1, 100))
        write_count = 4000 if awaits_checkpoint else chance.randint(1, 200)
        had_load = cluster.run({host: variables[host] | plant for host in HOSTS}, write_count)
        if chance.random() < 0.1:  # What was not flushed stays so, and the next cut can still take it.
            counts["kills"] += 1
            continue
        written = set().union(*(disk.cut(chance) for disk in disks.values()))
        kind = "cuts under load" if had_load else "cuts in the start"
        counts[kind] += 1
        counts.update({f"{kind}, amid {ACTIVITIES[name]}" for name in written & ACTIVITIES.keys()})
        if had_load and counts[kind] % 100 == 0:
            cluster.report()
    cluster.check_at_rest()
    assert counts["increments by a direct put"] > 0


class PowerCuts(unittest.TestCase):
    def test_no_acknowledged_write_is_lost_if_unflushed_sectors_are(self) -> None:
        with harness.Workspace("power") as workspace:
            cut_repeatedly(workspace.dir, ROUND_COUNT, {})

    def test_a_missing_flush_of_the_log_is_noticed(self) -> None:
        with harness.Workspace("power-planted") as workspace:
            with self.assertRaisesRegex(AssertionError, "lost|fenced|damaged"):
                cut_repeatedly(workspace.dir, 100, {"POWER_SKIP_FLUSH": "wal."})


class Ext4Cuts(unittest.TestCase):
    def test_no_acknowledged_write_is_lost_if_ext4_is_shut_down(self) -> None:
        with harness.Workspace("power-ext4") as workspace:
            ext4 = power.Ext4(workspace.dir)
            if not ext4.create():
                self.skipTest("a loop device needs root")
            try:
                cluster = Cluster(workspace.dir, ext4.dir)
                while cluster.counts["cuts"] < max(2, ROUND_COUNT // 10):
                    cluster.run({}, int(2 ** cluster.chance.uniform(3, 11)), ext4.shut_down)
                    ext4.unmount()
                    harness.must(ext4.mount())
                    cluster.counts["cuts"] += 1
                cluster.check_at_rest()
            finally:
                ext4.unmount()


if __name__ == "__main__":
    harness.main()
