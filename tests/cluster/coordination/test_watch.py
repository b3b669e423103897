"""
Watches on real clusters: from the shell and from Python, and as the way in which locks, queues and logs wait.

AREG_TEST_SLOW=1 also waits for the report of an outage.
"""

import asyncio
import base64
import json
import signal
import sys
import time
import unittest
from typing import Any

import harness
from harness import IS_SLOW, SOURCE_DIR, admit, next_line, slow
from library import LIBRARY_DIR, areg, examples

SECONDS = 60  # for anything that must happen


def until_current(watch: Any) -> list[Any]:
    events = []
    while (event := next(watch)).kind != "current":
        events.append(event)
    return events


class SharedCluster(unittest.TestCase):
    """The tests of a class share one cluster; each has its own key."""

    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(3, "repl:3", name="watch", sync="none", decided=True))

    def setUp(self) -> None:
        self.key = self._testMethodName
        self.client = self.open()

    def open(self, **options: Any) -> Any:
        return self.enterContext(areg.Client(self.cluster.seeds, timeout=SECONDS, **options))


class Shell(SharedCluster):
    def test_keys_and_values_stay_text_and_ctrl_c_ends_the_watch(self) -> None:
        key = self.key + "\x1b[2J\x9b"
        tag = self.client.put(key, b"a\tb\n\xff")
        text, lines = (self.cluster.areg_begin("watch", self.key, "--prefix", *flags) for flags in ([], ["--json"]))
        escaped = f"{self.key}\\x1b[2J\\xc2\\x9b"
        self.assertEqual(next_line(text.stdout).decode(), f"put\t{tag}\t{escaped}\ta\\x09b\\x0a\\xff\n")
        self.assertTrue((line := next_line(lines.stdout)).isascii(), line)
        put = {"v": 1, "event": "put", "key": key, "tag": str(tag)}
        self.assertEqual(json.loads(line), put | {"value_base64": base64.b64encode(b"a\tb\n\xff").decode()})
        self.assertEqual(json.loads(next_line(lines.stdout)), {"v": 1, "event": "current"})
        tag = self.client.delete(key)
        self.assertEqual(next_line(text.stdout).decode(), f"delete\t{tag}\t{escaped}\n")
        self.assertEqual(json.loads(next_line(lines.stdout)), put | {"event": "delete", "tag": str(tag)})
        for watcher in (text, lines):
            watcher.send_signal(signal.SIGINT)
            self.assertEqual(harness.must(harness.finish(watcher, SECONDS)).stdout, b"")

    def test_after_skips_the_known_value_and_an_early_end_is_no_success(self) -> None:
        tag = self.client.put(self.key, b"old")
        patient, stopped = (self.cluster.areg_begin("watch", self.key, "--after", tag, "-n", 1) for _ in range(2))
        for watcher in (patient, stopped):
            self.assertIn(b"up to date", next_line(watcher.stderr))
        stopped.terminate()
        self.assertEqual(harness.finish(stopped, SECONDS).returncode, 1)
        self.client[self.key + " longer"] = b"other"
        self.client[self.key] = b"new"
        self.assertRegex(harness.must(harness.finish(patient, SECONDS)).stdout, rb"^put\t.*\tnew\n$")

    def test_a_closed_or_full_output_ends_the_watch(self) -> None:
        self.client[self.key] = b"a"
        program, seeds = harness.program("areg"), self.cluster.seeds
        closed, full = (
            harness.run(["sh", "-c", f'"$0" watch -q "$1" {end}', program, self.key], seeds)
            for end in ("| head -n 1", "> /dev/full")
        )
        self.assertEqual((closed.stdout.count(b"\n"), closed.stderr), (1, b""))
        self.assertEqual((full.returncode, full.stderr.count(b"stdout")), (1, 1))

    def test_typos_are_explained(self) -> None:
        for words, message in (
            (["k", "--after", "last"], b"takes a tag"),
            (["k", "--after", "1.1", "--prefix"], b"only one"),
            (["k", "-n", 0], b"count"),
            ([""], b"1..1024 bytes"),
            (["k" * 1025, "--prefix"], b"1024 bytes"),
        ):
            result = self.cluster.areg("watch", *words)
            self.assertEqual(result.returncode, 2, words)
            self.assertIn(message, result.stderr)

    def test_the_examples_of_the_manual_work(self) -> None:
        script = 'PATH="$0:$PATH"\n' + examples("use/watch.md", "sh") + "wait"
        lines = harness.must(harness.run(["sh", "-ec", script, harness.BIN_DIR], self.cluster.seeds)).stdout
        self.assertRegex(lines, rb'(?s)\tconfig/mode\tfast\n.*"value":"safe"')

        source, program = self.cluster.dir / "example.c", self.cluster.dir / "example"
        main = "int main(int n, char **words) { struct areg_client *c; return n != 2 || areg_open(&c, words[1], 0) || "
        source.write_text(examples("use/watch.md", "c") + main + "print_settings(c); }")
        flags = ["-Wall", "-Wextra", "-Werror", f"-I{SOURCE_DIR}/include", f"-L{LIBRARY_DIR}"]
        harness.must(harness.run(["cc", *flags, "-o", program, source, f"-Wl,-rpath,{LIBRARY_DIR}", "-lareg"]))
        self.client[b"config/\0\xff"] = b""
        printed = harness.must(harness.run([program, self.cluster.seeds])).stdout.splitlines()
        self.assertCountEqual(printed, [b"config/\0\xff has 0 bytes", b"config/mode has 4 bytes"])
        del self.client[b"config/\0\xff"]

        names: dict[str, Any] = {}
        exec(examples("use/watch.md", "py"), names)
        copies = names["mirror"](self.client, "config/")
        self.assertEqual(next(copies), {b"config/mode": b"safe"})
        del self.client["config/mode"]
        self.assertEqual(next(copies), {})
        copies.close()


class Python(SharedCluster):
    def test_a_loop_that_has_waited_in_vain_can_be_continued(self) -> None:
        with self.client.watch(self.key, wait=0.05) as watch:
            harness.wait_until(lambda: [event.kind for event in watch] == ["current"], SECONDS, "the first event")
            tag = self.client.put(self.key, b"")
            put = areg.Event("put", self.key.encode(), b"", tag, None)
            harness.wait_until(lambda: list(watch) == [put], SECONDS, "the put")
        self.client[self.key] = b"too late"
        self.assertEqual(list(watch), [])

    def test_a_paused_watch_catches_up_with_more_keys_than_it_takes_hints_for(self) -> None:
        with self.client.watch(self.key, prefix=True, wait=SECONDS) as watch:
            until_current(watch)
            tags = {key: self.client.put(key, b"") for key in (f"{self.key}/{i}".encode() for i in range(4500))}
            self.assertEqual({event.key: event.tag for _, event in zip(tags, watch)}, tags)

    def test_a_watch_of_a_closed_client_raises(self) -> None:
        until_current(watch := self.client.watch(self.key))
        self.client.close()
        self.assertRaises((areg.Canceled, areg.InvalidArgument), next, watch)

    def test_tasks_share_a_watch_that_outlasts_their_cancellation(self) -> None:
        async def use() -> None:
            async with areg.AsyncClient(self.cluster.seeds) as client, client.watch(self.key, prefix=True) as watch:
                self.assertEqual((await watch.__anext__()).kind, "current")
                canceled, *tasks, last = (asyncio.ensure_future(watch.__anext__()) for _ in range(4))
                await client.get(self.key)
                canceled.cancel()
                last.cancel()
                await asyncio.gather(client.put(self.key + "1", b"1"), client.put(self.key + "2", b"2"))
                self.assertEqual({event.value for event in await asyncio.gather(*tasks)}, {b"1", b"2"})
                last = asyncio.ensure_future(watch.__anext__())
                await client.get(self.key)
            with self.assertRaises(StopAsyncIteration):
                await last

        asyncio.run(asyncio.wait_for(use(), SECONDS))

    def test_a_value_that_cannot_be_decrypted_affects_only_its_key(self) -> None:
        ring = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        keyed, key = self.open(values=ring), self.key.encode()
        keyed[key + b"/sealed"], self.client[key + b"/plain"] = b"secret", b"forged"
        with keyed.watch(key, prefix=True, wait=SECONDS) as watch:
            plain, sealed = sorted(until_current(watch), key=lambda event: event.key)
            self.assertEqual((sealed.kind, sealed.value), ("put", b"secret"))
            self.assertEqual((plain.kind, plain.value, type(plain.error)), ("unavailable", b"", areg.AccessDenied))
            keyed[plain.key] = b"sealed now"
            self.assertEqual(next(watch)[:3], ("put", plain.key, b"sealed now"))

    def test_each_put_gives_one_event_with_its_tag(self) -> None:
        with self.open().watch(self.key, wait=SECONDS) as watch:
            until_current(watch)
            for _ in range(100):
                tag = self.client.put(self.key, b"value")
                self.assertEqual(next(watch).tag, tag)


class Waiting(SharedCluster):
    def test_an_idle_follower_sends_at_most_two_requests_a_second(self) -> None:
        # Two followers differ only in their idle time. The counts include all hosts.
        def follow() -> Any:
            follower = self.cluster.areg_begin("log", "follow", self.key, "--verbose")
            next_line(follower.stdout)
            return follower

        def idle(follower: Any, seconds: float) -> int:
            self.assertRaises(areg.Busy, self.client.wait_change, "never written", None, wait=seconds)
            follower.terminate()
            return int(harness.finish(follower, SECONDS).stderr.split(b" messages")[0].split()[-1])

        self.client.log(self.key).append(b"first")
        short, long, seconds = follow(), follow(), 20 if IS_SLOW else 4
        short_count, long_count = idle(short, 1), idle(long, seconds)
        print(f"{short_count} requests in 1 s, {long_count} in {seconds + 1} s", end=" ", file=sys.stderr)
        self.assertLessEqual(long_count - short_count, 2 * seconds)

    def test_waiters_read_nothing_until_a_change_or_the_end_of_a_lease_or_delay(self) -> None:
        def gets() -> int:
            return sum(host["status"]["service"]["reads"] for host in self.cluster.status().values())

        async def use() -> None:
            async with areg.AsyncClient(self.cluster.seeds, timeout=SECONDS) as client:
                await (held := client.lock("held", lease=10 * SECONDS)).acquire()
                waits = asyncio.gather(
                    client.lock("held").acquire(wait=SECONDS),
                    client.queue("empty").take(wait=SECONDS),
                    client.log("log").follow().__anext__(),
                    client.wait_change("key", None),
                )
                await client.lock("lapsing", lease=0.5).acquire()
                await client.lock("lapsing").acquire(wait=SECONDS)
                await client.queue("delayed").push(b"", delay=1.5)
                before, begin = gets(), time.monotonic()
                self.assertTrue(await client.queue("delayed").take(wait=SECONDS))
                self.assertLess(time.monotonic() - begin, 4, "only the end of a held request has woken the taker")
                self.assertLess(gets() - before, 100, "polling needs about 400")
                await held.release()
                await client.queue("empty").push(b"job")
                await client.log("log").append(b"record")
                await client.put("key", b"value")
                self.assertEqual([each.data for each in (await waits)[1:]], [b"job", b"record", b"value"])

        asyncio.run(asyncio.wait_for(use(), SECONDS / 2))


class Faults(unittest.TestCase):
    def test_a_watcher_of_1000_keys_ends_equal_to_the_cluster_after_kills_and_a_replacement_of_all_hosts(self) -> None:
        chance, keys = harness.seeded_random(), [f"k/{i}".encode() for i in range(1000)]
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="watch-faults", sync="none", shards=4))
        client = self.enterContext(areg.Client(cluster.seeds, timeout=SECONDS))

        def write(count: int) -> None:
            for pending in [
                client.begin_delete(key) if count < 1000 and chance.random() < 0.2 else client.begin_put(key, b"%d" % i)
                for i, key in enumerate(chance.sample(keys, count))
            ]:
                pending.result()

        write(1000)
        output = cluster.dir / "events"
        watcher = cluster._begin(["sh", "-c", 'exec "$0" watch k/ --prefix >"$1"', cluster.program("areg"), output])
        next_line(watcher.stderr)
        for host in ("s1", "s2"):
            cluster.kill(host)
            write(200)
            cluster.start_hosts(host)
        new = cluster.add_hosts("s4", "s5", "s6")
        change = cluster.reconfig_begin("apply", *(word for i in range(3) for word in ("replace", f"s{i + 1}", new[i])))
        write(200)
        harness.must(harness.finish(change, SECONDS))
        write(200)
        cluster.kill("s1", "s2", "s3", "s4")
        write(200)
        reads = {key.key: client.begin_read(key.key) for key in client.list_keys()}
        expected = {key: (read.result().tag, read.result().data) for key, read in reads.items()}

        def seen() -> dict[bytes, Any]:
            tags: dict[bytes, Any] = {}
            values = {}
            for _, text, key, *value in (line.split(b"\t") for line in output.read_bytes().split(b"\n")[:-1]):
                tag = areg.Tag.parse(text.decode())
                self.assertGreater(tag, tags.get(key, (0, 0)), "the events of a key are in order, without repeats")
                tags[key] = tag
                values[key] = (tag, *value)
            return {key: value for key, value in values.items() if len(value) == 2}

        harness.wait_until(lambda: seen() == expected, SECONDS, "the watcher has the last value of each key")

    @slow
    def test_an_outage_and_its_end_are_reported(self) -> None:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="watch-outage", sync="none"))
        watcher = cluster.areg_begin("watch", "key")
        self.assertIn(b"up to date;", next_line(watcher.stderr))
        cluster.kill("s1", "s2")
        self.assertIn(b"retrying", next_line(watcher.stderr))
        cluster.start_hosts()
        self.assertIn(b"up to date again", next_line(watcher.stderr))

    def test_a_limited_key_watches_only_within_its_prefixes(self) -> None:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="watch-roles", sync="none", secure=True))
        reader = admit(cluster, "web", "read", "--prefix", "app/")
        for key in ("app/open", "hidden"):
            harness.must(cluster.areg("put", key, "value"))
        self.assertRegex(harness.must(reader.areg("watch", "app/", "--prefix", "-n", 1)).stdout, rb"\tapp/open\tvalue")
        for words in (["hidden"], ["h", "--prefix"]):
            result = reader.areg("watch", *words, "-n", 1)
            self.assertEqual((result.returncode, result.stdout), (7, b""), result.stderr)

    def test_a_watch_and_a_waiter_end_when_their_pool_is_deleted(self) -> None:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", name="watch-pool", sync="none"))
        harness.must(cluster.reconfig("pool", "create", "own", "--code", "repl:3", "--shards", 2, "--decided"))
        harness.must(cluster.areg("log", "append", "log", "first", "--pool", "own"))
        watcher = cluster.areg_begin("watch", "", "--prefix", "--pool", "own")
        follower = cluster.areg_begin("log", "follow", "log", "--pool", "own")
        for each in (watcher, follower):
            next_line(each.stdout)
        harness.must(cluster.reconfig("pool", "delete", "own", "--yes"))
        for each in (watcher, follower):
            result = harness.finish(each, SECONDS)
            self.assertEqual(result.returncode, 2)
            self.assertIn(b"deleted", result.stderr)


if __name__ == "__main__":
    harness.main()
