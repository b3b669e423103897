"""Export and import on real clusters: with areg, with the Python package, and against the page of the format."""

import asyncio
import contextlib
import ctypes
import json
import os
import pathlib
import signal
import socket
import subprocess
import time
import unittest
import warnings
import zlib
from concurrent import futures
from typing import Any

import harness
from backup.exports import content, frames, free_addresses, numbered, peak_memory_bytes, put_all, start_pools
from harness import SOURCE_DIR
from library import areg


def kinds(path: pathlib.Path) -> dict[bytes, str]:
    return {record[1]: record[0] for _, record in list(frames(path.read_bytes()))[1:-1]}


class Case(unittest.TestCase):
    """The tests share a source with two pools, and a decided target of another code. Each has its own prefixes."""

    source: Any
    target: Any

    def setUp(self) -> None:
        self.dir = self.enterContext(harness.Workspace("backup")).dir
        self.plain = f"{zlib.crc32(self.id().encode()):08x}/".encode()
        self.decided = b"d/" + self.plain
        self.old, self.new = self.client(self.source), self.client(self.target)

    def client(self, cluster: Any, values: Any = "") -> Any:
        return self.enterContext(areg.Client(cluster.seeds, values=values, timeout=30))

    def run_areg(self, cluster: Any, exit_code: int, *arguments: Any, stdin: bytes = b"") -> Any:
        words = [word.decode() if isinstance(word, bytes) else word for word in arguments]
        result = cluster.areg(*words, stdin=stdin)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def export(self, name: str, prefix: bytes, since: Any = None) -> pathlib.Path:
        self.old.export_to(self.dir / name, prefix, since=since)
        return pathlib.Path(self.dir / name)

    def value_keys(self) -> pathlib.Path:
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.dir / "values"]))
        return pathlib.Path(self.dir / "values")


def setUpModule() -> None:
    stack = unittest.enterModuleContext(contextlib.ExitStack())
    Case.source = start_pools(stack, "rs:3,2", 3, 3, "--sync", "none")
    Case.target = stack.enter_context(harness.Cluster(1, "repl:1", name="backup", sync="none", decided=True, shards=5))


class Registers(Case):
    def test_all_keys_and_values_pass_a_pipe_into_a_cluster_with_other_pools_and_codes(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore"))  # One key looks like the part of a log.
        random = harness.seeded_random()
        names = [b"\0", b"\xff\n", b"u", b"u\0part.1.2", b"u\0record.0123456789abcdef", b"v\0part.0123456789abcdef.7"]
        names += [b"w"] + [b"w\0%d" % i for i in range(300)] + [b"x" * 500 + random.randbytes(i) for i in range(20)]
        names += [b"y" * 460, b"y" * 460 + b"\0record.0123456789abcdef", b"z" * 1013]
        for prefix in self.plain, self.decided:
            values = {prefix + name: random.randbytes(random.choice([0, 1, 100, 5000])) for name in names}
            values[prefix + b"large"] = random.randbytes(3 << 20)
            put_all(self.old, values)
            exported = self.run_areg(self.source, 0, "export", prefix).stdout
            records = [record for _, record in frames(exported)]
            self.assertEqual([records[0][:4], records[-1]], [["areg-export", 1, prefix, 0], ["end", 0, 0, 0, ""]])
            self.assertEqual(sorted((record[1], record[5]) for record in records[1:-1]), sorted(values.items()))
            self.run_areg(self.target, 0, "import", "-", stdin=exported)
            self.assertEqual(content(self.new, prefix), values)
            first = self.dir / "first"
            first.write_bytes(exported)
            self.assertEqual(set(kinds(self.export("second", prefix, first)).values()), {"same"})

    def test_incremental_exports_carry_changes_and_deletions_and_are_imported_only_in_order(self) -> None:
        for prefix in self.plain, self.decided:
            a, b, c, d = (prefix + name for name in (b"a", b"b", b"c", b"d"))
            put_all(self.old, {a: b"1", b: b"1", c: b"1"})
            full = self.export("full", prefix)
            put_all(self.old, {b: b"2", d: b"2"})
            del self.old[c]
            second = self.export("second", prefix, full)
            self.assertEqual(kinds(second), {a: "same", b: "put", c: "del", d: "put"})
            del self.old[a]
            third = self.export("third", prefix, second)
            for file, exit_code in zip([second, full, third, second, second, third, second], [5, 0, 5, 0, 0, 0, 5]):
                said = self.run_areg(self.target, exit_code, "import", file).stderr
                self.assertEqual(b"out of order" in said, exit_code == 5)
            self.assertEqual(content(self.new, prefix), {b: b"2", d: b"2"})
            self.run_areg(self.target, 0, "import", full)
            self.run_areg(self.target, 0, "import", third, "--force")
            self.assertEqual(content(self.new, prefix), {b: b"1", c: b"1", d: b"2"})
            self.run_areg(self.source, 2, "export", "other/", "--since", full, "-o", self.dir / "other")
            self.run_areg(self.source, 2, "export", prefix, "--since", full, "-o", full)

    def test_an_export_since_one_of_a_wiped_cluster_has_all_differences(self) -> None:
        a, b = self.plain + b"a", self.plain + b"b"
        put_all(self.old, {a: b"1", b: b"1"})
        self.new[b] = b"2"
        self.new.export_to(self.dir / "second", self.plain, since=self.export("full", self.plain))
        self.assertEqual(kinds(self.dir / "second"), {a: "del", b: "put"})

    def test_keep_existing_writes_only_registers_without_a_value(self) -> None:
        a, b, c = (self.plain + name for name in (b"a", b"b", b"c"))
        put_all(self.old, {a: b"old", b: b"old", c: b"old"})
        put_all(self.new, {a: b"new", b: b"new"})
        del self.new[b]
        report = self.new.import_from(self.export("full", self.plain), keep_existing=True)
        self.assertEqual((report.value_count, report.kept_count), (2, 1))
        self.assertEqual(content(self.new, self.plain), {a: b"new", b: b"old", c: b"old"})

    def test_a_handle_with_one_operation_at_a_time_and_structs_of_other_releases_are_served(self) -> None:
        put_all(self.old, {self.plain + b"%d" % i: b"1" for i in range(10)})
        with areg.Client(self.source.seeds, inflight_max=1, timeout=30) as client:
            client.export_to(file := self.dir / "full", self.plain)
            self.assertEqual(client.import_from(file).value_count, 10)
        check = ctypes.CDLL(os.environ["AREG_LIBRARY"]).areg_import_check
        options, report = (ctypes.c_uint64 * 20)(160), (ctypes.c_uint64 * 3)(16, 0, 77)
        self.assertEqual(check(bytes(file), options, report), 0)
        self.assertEqual(list(report), [16, areg.check_export(file).id, 77])
        options[19] = 1
        self.assertEqual(check(bytes(file), options, None), 3)

    def test_locks_and_queues_work_after_an_import_and_their_tokens_rise(self) -> None:
        def tokens(client: Any) -> list[int]:
            with client.lock(self.decided + b"lock") as lock, client.lock(self.decided + b"deleted") as deleted:
                job = client.queue(self.decided + b"queue").take()
                job.release()
                return [lock.token, deleted.token, job.token]

        self.old.queue(self.decided + b"queue").push(b"job")
        tokens(self.old)
        del self.old[self.decided + b"deleted"]
        full = self.export("full", self.decided)
        last = [tokens(self.old) for _ in range(5)][-1]
        with harness.Cluster(1, "repl:1", name="backup", sync="none") as plain:
            for client in self.new, self.client(plain):  # The second restore must pass the first one, too.
                with warnings.catch_warnings(record=True) as caught:
                    warnings.simplefilter("always")
                    client.import_from(full)
                self.assertEqual(len(caught), client is not self.new)
                for warning in caught:
                    harness.must(plain.reconfig(*str(warning.message).split("run: areg-reconfig ")[1].split()))
                former, last = last, tokens(client)
                self.assertTrue(all(map(int.__gt__, last, former)), (last, former))

    def test_a_tombstone_of_a_decided_pool_is_enough_for_the_warning_in_a_plain_one(self) -> None:
        self.new[self.plain] = b"1"
        del self.new[self.plain]
        self.new.export_to(self.dir / "full", self.plain)
        self.assertIn(b"plain pool default", self.run_areg(self.source, 0, "import", self.dir / "full").stderr)

    def test_values_of_the_largest_size_between_small_ones_need_at_most_128_mib(self) -> None:
        if harness.BIN_DIR.parent.name in ("asan", "tsan"):
            self.skipTest("sanitizers keep freed memory")
        put_all(self.old, {self.plain + b"a%d" % i: b"small" for i in range(1000)})
        for i in range(10):
            self.old[self.plain + b"b%d" % i] = bytes(16 << 20)
        file = self.dir / "full"
        self.assertLess(peak_memory_bytes(self.source, "export", self.plain.decode(), "-o", file), 128 << 20)
        self.assertLess(peak_memory_bytes(self.source, "import", file), 128 << 20)
        self.assertLess(peak_memory_bytes(self.source, "import", file, "--keep-existing"), 128 << 20)

    def test_limited_keys_export_and_import_their_prefix(self) -> None:
        with harness.Cluster(1, "repl:1", name="backup", sync="none", decided=True, secure=True) as cluster:
            for role in "read", "write":
                key = harness.keygen(cluster.dir, role)
                harness.must(cluster.reconfig("allow", "add", role, key, "--role", role, "--prefix", "app/"))
            reader, writer, admin = cluster.with_key("read"), cluster.with_key("write"), self.client(cluster)
            put_all(admin, {b"app/a": b"1", b"other": b"1"})
            admin.export_to(self.dir / "all")
            self.run_areg(reader, 7, "export", "-o", self.dir / "app")
            self.run_areg(reader, 0, "export", "app/", "-o", self.dir / "app")
            said = self.run_areg(reader, 7, "import", self.dir / "app").stderr
            self.assertIn(b"an import needs a key that may write", said)
            self.assertNotIn(b"delete with", said)
            self.run_areg(writer, 0, "import", self.dir / "app")
            put_all(admin, {b"app/a": b"2", b"other": b"2"})
            said = self.run_areg(writer, 7, "import", self.dir / "all").stderr
            self.assertIn(b"skipped: other: ", said)
            self.assertIn(b"repeat it with a key that may write them all", said)
            self.assertEqual(content(admin, b""), {b"app/a": b"1", b"other": b"2"})


class Damage(Case):
    def test_any_cut_and_any_changed_byte_is_found_and_costs_one_record(self) -> None:
        put_all(self.old, {self.plain + b"inner": b"1"})
        values = {self.plain + b"a": self.export("inner", self.plain).read_bytes(), self.plain + b"z": b"last"}
        put_all(self.old, values)
        intact = self.export("full", self.plain).read_bytes()
        offsets = [offset for offset, _ in frames(intact)] + [len(intact)]
        file = self.dir / "damaged"
        for at in range(len(intact)):
            index = max(i for i, offset in enumerate(offsets) if offset <= at)
            changed = intact[:at] + bytes([intact[at] ^ 1 << at % 8]) + intact[at + 1 :]
            for data, count in (intact[:at], max(index - 1, 0)), (changed, 2 if 1 <= index <= 3 else 3):
                file.write_bytes(data)
                with self.assertRaises(areg.Incomplete) as caught:
                    areg.check_export(file)
                report = caught.exception.report
                self.assertEqual((report.value_count, [p.offset for p in report.problems]), (count, [offsets[index]]))

        file.write_bytes(intact[: offsets[2]] + intact[offsets[3] :])
        said = self.run_areg(self.target, 1, "import", file).stderr
        self.assertIn(b"records are missing at byte %d" % offsets[2], said)
        self.assertEqual(content(self.new, self.plain), values)
        self.run_areg(self.source, 2, "export", self.plain, "--since", file, "-o", self.dir / "second")
        self.run_areg(self.target, 1, "import", "--check", "-", stdin=intact * 2)
        self.assertIn(b"no intact record", self.run_areg(self.target, 1, "import", "-", stdin=b"other").stderr)

    def test_the_exports_of_format_1_stay_readable(self) -> None:
        for name, count in ("full", 6), ("incremental", 2):
            self.assertEqual(self.new.import_from(SOURCE_DIR / "tests/fuzz/corpus/export" / name).value_count, count)
        self.assertEqual([self.new[key] for key in ("v1/changed", "v1/empty")], [b"new", b""])
        self.assertEqual([len(record.data) for record in self.new.log("v1/log").read()], [4000] * 9 + [5000, 4])
        self.assertNotIn("v1/deleted", self.new)

    def test_an_unreadable_register_is_named_is_not_deleted_and_comes_back_from_the_kept_export(self) -> None:
        with harness.Cluster(1, "repl:1", name="backup", sync="none") as cluster:
            values = {b"lost\n": bytes(48 << 10), b"small": b"1"}
            put_all(client := self.client(cluster), values)
            full, second = self.dir / "full", self.dir / "second"
            client.export_to(full)
            self.new.import_from(full)
            with open(cluster.dir / "s1" / "fragments", "r+b") as file:
                client[b"lost\n"] = bytes(48 << 10)
                file.write(b"rot" * (40 << 10))
            said = self.run_areg(cluster, 12, "export", "--since", full, "-o", second).stderr
            self.assertIn(rb"unreadable: lost\x0a: ", said)
            self.assertEqual(kinds(second), {b"lost\n": "lost", b"small": "same"})
            self.run_areg(self.target, 0, "import", second)
            self.assertEqual(self.new[b"lost\n"], values[b"lost\n"])

            document = json.loads(self.run_areg(cluster, 12, "export", "-o", full, "--json").stdout)
            self.assertEqual((document["values"], document["problems"][0]["key"]), (1, "lost\n"))
            self.run_areg(cluster, 0, "import", "--keep-existing", self.dir / f"full.before-{document['id']}")
            self.assertEqual(content(client, b""), values)

    def test_a_pool_is_exported_while_another_one_is_lost(self) -> None:
        for alive, lost, key, other_key in ("d", "default", b"d/a", b"a"), ("default", "d", b"a", b"d/a"):
            with contextlib.ExitStack() as stack:
                cluster = stack.enter_context(harness.Clients("backup"))
                pools = ['{ name = "d"; prefix = "d/"; code = "repl:1"; on = ["d"]; }']
                addresses = free_addresses("default", "d")  # Each host has the name of its pool.
                hosts = harness.start_genesis(
                    stack, cluster, addresses, code="repl:1", on=["default"], more_pools=pools
                )
                put_all(client := self.client(cluster), {key: b"1", other_key: b"1"})
                hosts[lost].kill()
                self.run_areg(cluster, 4, "export", "-o", file := self.dir / alive, "--timeout", "100ms")
                self.run_areg(cluster, 2, "export", "-o", file, "--pool", "typo")
                self.run_areg(cluster, 0, "export", "-o", file, "--pool", alive)
                self.assertEqual(kinds(file), {key: "put"})
                self.assertEqual(client.export_to(file, pool=alive).value_count, 1)
                self.assertEqual(list(self.dir.glob(f"{alive}.before-*")), [])
                self.assertEqual(client.export_to(file, key).value_count, 1)

    def test_an_export_keeps_a_former_one_of_another_prefix_or_pool(self) -> None:
        self.old[self.decided + b"k"] = b"1"
        self.assertEqual(self.old.export_to(file := self.dir / "full", b"\0" * 1024).prefix, b"\0" * 1024)
        self.assertEqual(areg.check_export(self.export("full", self.decided)).prefix, self.decided)
        self.assertIn(b'prefix "%s"' % self.decided, self.run_areg(self.source, 0, "import", "--check", file).stdout)
        for words in ["stray"], ["stray", "--pool", "default"]:
            former = file.read_bytes()
            result = self.run_areg(self.source, 0, "export", "-o", file, "--json", *words)
            self.assertRegex(result.stderr, rb'(?s)is kept as .*no key begins with "stray".* -o FILE')
            self.assertEqual((self.dir / f"full.before-{json.loads(result.stdout)['id']}").read_bytes(), former)


class Interruptions(Case):
    def test_a_failed_export_leaves_the_former_file_and_is_continued_without_outdated_values(self) -> None:
        values = {self.decided + b"%03d" % i: bytes([i]) * 10_000 for i in range(100)}
        put_all(self.old, values)
        self.old.log(self.decided + b"000log").extend([b"x" * 5000] * 3)
        file = self.export("full", self.decided)
        intact = file.read_bytes()
        command = [harness.program("areg"), "export", self.decided.decode(), "-o", file]
        result = harness.run(["prlimit", "--fsize=300000", *command], self.source.seeds)
        self.assertEqual((result.returncode, file.read_bytes(), os.listdir(self.dir)), (1, intact, ["full"]))
        self.assertIn(b"File too large", result.stderr)
        self.assertIn(b"No space left", self.run_areg(self.source, 1, *command[1:-1], "/dev/full").stderr)

        (self.dir / "full.partial").write_bytes(intact[:555_555])  # as kill -9 leaves it
        self.old[self.decided + b"001"] = b"changed"
        del self.old[self.decided + b"002"]
        self.assertEqual(self.old.export_to(file, self.decided).resumed_count, 53 + 3 - 2)
        self.assertEqual(os.listdir(self.dir), ["full"])
        self.new.import_from(file)
        self.assertEqual(content(self.new, self.decided), content(self.old, self.decided))

    def test_an_import_continues_after_kill_9_and_blocks_the_next_export_until_then(self) -> None:
        values = {self.plain + b"%04d" % i: b"x" * 100 for i in range(2000)}
        put_all(self.old, values)
        full = self.export("full", self.plain)
        second = self.export("second", self.plain, full)
        data = full.read_bytes()
        command = [harness.program("areg"), "import", "-"]
        variables = harness.environment(self.target.seeds)
        with subprocess.Popen(command, 0, stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=variables) as process:
            assert process.stdin and process.stderr
            process.stdin.write(data[: len(data) // 2])
            while b" 0 values" in process.stderr.readline():  # a line of progress
                continue
            process.stderr.readline()  # An entry of the journal is due by now.
            process.stdin.write(data[len(data) // 2 : -1000])
            harness.wait_until(lambda: self.plain + b"1500" in self.new, 20, "the import goes on")
            process.kill()
        self.assertIn(b"incomplete", self.run_areg(self.target, 5, "import", second).stderr)
        del self.new[self.plain + b"0000"]
        self.new[self.plain + b"0001"] = b"y" * 100
        report = self.new.import_from(full)
        self.assertGreater(report.resumed_count, 0)
        self.assertEqual(report.resumed_count + report.value_count, len(values))
        self.assertEqual(content(self.new, self.plain), values)
        self.new.import_from(second)

    def test_a_full_or_absent_cluster_ends_the_command_with_a_way_forward(self) -> None:
        put_all(self.old, {self.plain + b"%d" % i: bytes(1 << 20) for i in range(12)})
        full = self.export("full", self.plain)
        with contextlib.ExitStack() as stack:
            small = start_pools(stack, "repl:1", 1, 1, "--sync", "none", "--quota", "4MiB")
            self.assertIn(b"Free some space", self.run_areg(small, 1, "import", full).stderr)
        with socket.socket() as silent:
            silent.bind(("127.0.0.1", 0))
            flags = "--seeds", f"tcp://127.0.0.1:{silent.getsockname()[1]}", "--timeout", "100ms"
            for words in ("import", full), ("export", "-o", full):
                result = harness.run([harness.program("areg"), *words, *flags])
                self.assertEqual(result.returncode, 4)
                self.assertIn(b"repeat the command", result.stderr)
            self.assertIn(b"areg-reconfig status", result.stderr)
        self.assertEqual((areg.check_export(full).value_count, os.listdir(self.dir)), (12, ["full"]))

    def test_commands_end_soon_after_their_timeout_when_the_cluster_goes_away_in_the_middle(self) -> None:
        timeout_s = 3  # An export takes 1.25 times this, and the rest of the limit is for a busy machine.
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(harness.Cluster(1, "repl:1", name="backup", sync="none"))
            put_all(client := self.client(cluster), {b"%04d" % i: bytes(1000) for i in range(1000)})
            client.export_to(self.dir / "full")
            data = (self.dir / "full").read_bytes()
            keys = b"".join(b"new%d\n" % i for i in range(600))

            def begin(words: str, first: bytes) -> Any:
                command = [harness.program("areg"), *words.split(), "-q", "--timeout", f"{timeout_s * 1000:.0f}ms"]
                pipe, variables = subprocess.PIPE, harness.environment(cluster.seeds)
                process: Any = subprocess.Popen(command, 0, None, pipe, pipe, subprocess.DEVNULL, env=variables)
                stack.enter_context(process).stdin.write(first)
                stack.callback(process.kill)
                return process

            importer, exporter = begin("import -", data[:200_000]), begin("export", b"")
            batches = [begin("get --stdin", b"0999\n"), begin("put --stdin", b"a\t1\n"), begin("del --stdin", b"b\n")]
            for process in exporter, *batches:
                process.stdout.read(1)
            cluster.pause("s1")
            stack.callback(cluster.resume, "s1")
            begin_s = time.monotonic()
            processes = [importer, exporter, *batches]
            inputs = [data[200_000:], b"", keys, keys.replace(b"\n", b"\t1\n"), keys]
            with futures.ThreadPoolExecutor(len(processes)) as threads:
                list(threads.map(lambda process, rest: process.communicate(rest, 20), processes, inputs))
            self.assertLess(time.monotonic() - begin_s, 1.95 * timeout_s)
            self.assertEqual([process.returncode for process in processes], [4] * 5)

    def test_one_signal_ends_the_wait_for_an_absent_cluster(self) -> None:
        for words in ["export"], ["import", self.export("full", self.plain)]:
            with socket.create_server(("127.0.0.1", 0)) as silent:
                silent.settimeout(20)
                seeds = f"tcp://127.0.0.1:{silent.getsockname()[1]}"
                with harness.start([harness.program("areg"), *words, "--timeout", "60s"], seeds) as process:
                    with silent.accept()[0]:
                        process.terminate()
                        self.assertEqual(process.wait(20), -signal.SIGTERM)

    def test_a_signal_a_canceled_task_or_an_exception_ends_an_export_into_a_full_pipe(self) -> None:
        self.old[self.plain] = bytes(1 << 20)
        process = self.source.areg_begin("export", self.plain.decode())
        process.stdout.read(1)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(20), -signal.SIGINT)

        read_fd, write_fd = os.pipe()
        self.addCleanup(os.close, read_fd)
        self.addCleanup(os.close, write_fd)
        with self.assertRaises(ZeroDivisionError):
            self.old.export_to(write_fd, self.plain, progress=lambda _: 1 / 0)

        async def cancel_and_copy() -> None:
            async with areg.AsyncClient(self.source.seeds) as old, areg.AsyncClient(self.target.seeds) as new:
                task: Any = asyncio.create_task(old.export_to(write_fd, self.plain, progress=lambda _: task.cancel()))
                with self.assertRaises(asyncio.CancelledError):
                    await task
                await old.export_to(self.dir / "full", self.plain)
                self.assertEqual((await new.import_from(self.dir / "full")).value_bytes, 1 << 20)

        asyncio.run(cancel_and_copy())


class Logs(Case):
    def records(self, log: Any) -> list[int]:
        return [int(record.data) for record in log.read()]

    def assert_skipped(self, client: Any, file: pathlib.Path, reason: str) -> None:
        with self.assertRaises(areg.Incomplete) as caught:
            client.import_from(file)
        self.assertIsInstance(caught.exception.__cause__, areg.Stale)
        (problem,) = caught.exception.report.problems
        self.assertIn(reason, problem.message)

    def export_busy_log(self, name: bytes, values: Any) -> None:
        """The log changes whenever the export waits for its pipe. Export and import have no value keys."""
        random = harness.seeded_random()
        source, log = self.client(self.source, values).log(name), self.client(self.target, values).log(name)
        positions: list[int] = []
        moments = [(0, 0)]

        def append() -> None:
            last = source.extend([numbered(len(positions) + i) for i in range(10)])
            positions.extend(range(last - 9, last + 1))
            moments.append((moments[-1][0], len(positions)))

        def trim() -> None:
            moments.append((random.randrange(moments[-1][0], len(positions)), len(positions)))
            source.trim(positions[moments[-1][0]])

        for i, trim_share in enumerate([0, 0.2]):
            for _ in range(30):
                append()
            since = ["--since", self.dir / str(i - 1)] if i else []
            process = self.source.areg_begin("export", self.decided.decode(), "-q", *since)
            with open(self.dir / str(i), "wb") as file:
                while file.write(process.stdout.read(100 << 10)):
                    append()
                    if random.random() < trim_share:
                        trim()
            self.assertEqual(process.wait(20), 0)
            self.new.import_from(file.name)
            numbers = self.records(log)
            self.assertEqual(numbers, list(range(numbers[0], numbers[-1] + 1)))
            self.assertIn((numbers[0], numbers[-1] + 1), moments)
        more = list(range(100_000, 100_030))
        for number in more:
            log.append(numbered(number))
        self.assertEqual(self.records(log), numbers + more)

    def test_a_log_that_is_appended_to_and_trimmed_is_exported_as_of_one_moment(self) -> None:
        self.export_busy_log(self.decided + b"log", "")

    def test_so_is_an_encrypted_log_without_its_value_keys(self) -> None:
        self.export_busy_log(self.decided + b"log", self.value_keys())

    def test_so_is_an_encrypted_log_whose_keys_are_listed_by_their_digests(self) -> None:
        self.export_busy_log(self.decided + b"log" * 300, self.value_keys())

    def test_an_import_never_sets_a_log_back(self) -> None:
        for values in "", self.value_keys():
            name = self.decided + (b"encrypted" if values else b"plain")
            log = self.client(self.source, values).log(name)
            log.append(b"0")
            young = self.export("young", name)
            log.extend([numbered(i) for i in range(1, 20)])
            log.append(b"20")
            full = self.export("full", name)
            self.assert_skipped(self.old, young, "later parts")
            self.old.import_from(full)
            log.append(b"21")
            self.assert_skipped(self.old, full, "value keys" if values else "later records")
            self.assert_skipped(self.client(self.source, values), full, "later records")
            self.old.import_from(full, keep_existing=True)
            self.assertEqual(self.records(log), list(range(22)))

            command = ["env", f"AREG_SECURITY_VALUES={values}", harness.program("areg"), "log", "del", name]
            harness.must(harness.run(command, self.source.seeds))
            self.assert_skipped(self.old, young, "later parts")
            self.old.import_from(full)
            self.assertEqual(self.records(log), list(range(21)))
            for i in range(21, 40):
                log.append(numbered(i))
            log.trim(log.tail().last)
            self.assertIn(b"skipped: " + name, self.run_areg(self.source, 5, "import", full).stderr)
            self.assertEqual(self.records(log), [39])

    def test_an_encrypted_log_with_only_its_head_is_imported_again_and_in_a_chain_but_never_set_back(self) -> None:
        values = self.value_keys()
        source, target = self.client(self.source, values), self.client(self.target, values)
        self.old[self.decided] = b"the first key"
        log = target.log(name := self.decided + b"log")
        files: list[Any] = [None]
        for i in range(3):
            source.log(name).extend([b"%d" % i] if i < 2 else [numbered(j) for j in range(2, 20)])
            files.append(file := self.export(str(i), self.decided, files[-1]))
            for _ in range(2):
                self.new.import_from(file)
            self.assertEqual(self.records(log), self.records(source.log(name)))
            if i == 1:
                self.assert_skipped(self.new, files[1], "value keys")
                self.assert_skipped(target, files[1], "later records")
                self.assertEqual(self.records(log), [0, 1])
                self.run_areg(self.target, 0, "del", name)
                self.new.import_from(files[1])
                self.assertEqual(self.records(log), [0])
                self.new.import_from(file)

    def test_a_log_that_was_begun_anew_is_neither_replaced_nor_deleted(self) -> None:
        for values in "", self.value_keys():
            for count in 0, 1, 20:  # of records in the file; 0: its log is deleted
                prefix = self.decided + b"%d-%d/" % (bool(values), count)
                self.old[prefix] = b"the first key"
                source, log = (self.client(at, values).log(prefix + b"log") for at in (self.source, self.target))
                for i in range(max(count, 1)):
                    source.append(numbered(i + 1))
                if count == 0:
                    del self.old[prefix + b"log"]
                log.append(b"100".ljust(100))
                self.assert_skipped(self.new, full := self.export("full", prefix), "areg del" if values else "log del")
                self.assertEqual(self.records(log), [100])
                self.run_areg(self.target, 0, *([] if values else ["log"]), "del", prefix + b"log")
                self.new.import_from(full)
                self.assertEqual(self.records(log), list(range(1, count + 1)))

    def test_a_log_that_the_target_has_continued_is_skipped_and_goes_on_working(self) -> None:
        name = self.decided + b"log"
        self.old.log(name).append(b"0")
        self.new.import_from(full := self.export("full", name))
        self.new.log(name).append(b"100")
        for i in range(1, 40):
            self.old.log(name).append(numbered(i))
        self.assert_skipped(self.new, self.export("second", name, full), "other records")
        for i in range(101, 140):
            self.new.log(name).append(numbered(i))
        self.assertEqual(self.records(self.new.log(name)), [0, *range(100, 140)])

    def test_a_skipped_log_leaves_no_register_in_another_log_of_its_name(self) -> None:
        name = self.decided + b"log"
        for i in range(20):
            self.old.log(name).append(numbered(i))
            self.new.log(name).append(numbered(100 + i))
        before = content(self.new, name)
        self.new.export_to(own := self.dir / "own", name)
        self.assert_skipped(self.new, full := self.export("full", name), "other records")
        self.assertEqual(content(self.new, name).keys(), before.keys())
        self.new.import_from(own)
        self.run_areg(self.target, 0, "log", "del", name)
        self.new.import_from(full)
        self.assertEqual(self.records(self.new.log(name)), list(range(20)))

    def test_values_stay_encrypted_and_an_incremental_export_carries_a_change_of_value_keys(self) -> None:
        values = self.value_keys()
        client = self.client(self.source, values)
        put_all(client, {self.decided + key: b"a secret" * 10 for key in (b"key", b"other")})
        for i in range(30):
            client.log(self.decided + b"log").append(numbered(i))
        client.export_to(full := self.dir / "full", self.decided)
        self.assertNotIn(b"a secret", full.read_bytes())
        self.client(self.target, values).import_from(full)
        for key, value in content(client, self.decided).items():
            client[key] = value
        del client[self.decided + b"key"]
        self.new.import_from(self.export("second", self.decided, full))
        self.assertEqual(content(self.new, self.decided), content(self.old, self.decided))

    def test_an_import_without_value_keys_overwrites_encrypted_values_that_are_no_logs(self) -> None:
        client = self.client(self.source, self.value_keys())
        client[key := self.decided + b"key"] = b"before" * 20
        full = self.export("full", self.decided)
        client[key] = b"after" * 20
        self.old.import_from(full)
        self.assertEqual(client[key], b"before" * 20)


if __name__ == "__main__":
    harness.main()
