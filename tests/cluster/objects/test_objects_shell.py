"""Objects in the program areg, on real hosts. AREG_TEST_MIB sets the size of the slow tests' stream."""

import concurrent.futures
import contextlib
import fcntl
import json
import os
import pty
import select
import signal
import stat
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable
from typing import Any

import harness
from harness import IS_SLOW, slow

MIB = 1 << 20
PIECE_BYTES = 4 * MIB
ERROR, USAGE, NOT_FOUND, CONFLICT, DENIED = 1, 2, 3, 5, 7
DATA = os.urandom(2 * PIECE_BYTES + 12345)

Process = subprocess.Popen[bytes]


class Shell(unittest.TestCase):
    cluster: Any
    variables: dict[str, str] = {}

    def begin(self, *words: object, wrapper: tuple[str, ...] = (), **files: Any) -> Process:
        files = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE} | files
        variables = harness.environment(self.cluster.seeds) | {"AREG_POOL": "objects"} | self.variables
        variables.pop("NO_COLOR", None)
        # A background job of a shell inherits an ignored SIGINT.
        command = ["env", "--default-signal=INT,HUP", *wrapper, harness.program("areg"), *map(str, words)]
        process = subprocess.Popen(command, env=variables, cwd=self.cluster.dir, **files)
        self.addCleanup(self.end, process)
        return process

    @staticmethod
    def end(process: Process) -> None:
        with contextlib.suppress(BrokenPipeError), process:
            process.kill()

    def finish(self, process: Process, code: int = 0, stdin: bytes | None = None) -> bytes:
        """Returns stdout, or after a failure stderr."""
        stdout, stderr = process.communicate(stdin, harness.COMMAND_SECONDS_MAX)
        self.assertEqual(process.returncode, code, (process.args, stderr))
        return stderr if code else stdout

    def areg(self, *words: object, code: int = 0, stdin: bytes = b"") -> bytes:
        return self.finish(self.begin(*words), code, stdin)

    def document(self, *words: object) -> Any:
        return json.loads(self.areg(*words, "--json"))

    @staticmethod
    def feed(process: Process, data: bytes) -> None:
        assert process.stdin
        process.stdin.write(data)
        process.stdin.flush()

    def total(self, group: str, name: str) -> int:
        """By a ping, because areg-reconfig status reads registers itself."""
        return sum(host["status"][group][name] for host in self.cluster.status().values())

    def assert_holds(self, name: str, data: bytes) -> None:
        self.assertTrue(self.areg("get", name) == data, f"{name} has other data")


class Commands(Shell):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(5, name="shell", sync="none", objects=True, shards=2))
        (cls.cluster.dir / "data").write_bytes(DATA)
        harness.must(cls.cluster.areg("put", "--pool", "objects", "data", f"@{cls.cluster.dir}/data"))

    def test_put_takes_a_word_a_file_or_a_stream_of_any_length(self) -> None:
        self.assert_holds("data", DATA)
        for size in (0, 1, 256 << 10, (256 << 10) + 1, PIECE_BYTES, len(DATA)):
            self.areg("put", "stream", stdin=DATA[:size])
            self.assert_holds("stream", DATA[:size])
        with open(self.cluster.dir / "data", "rb", buffering=0) as file:
            file.seek(PIECE_BYTES + 1)
            self.finish(self.begin("put", "rest", "-", stdin=file))
        self.assert_holds("rest", DATA[PIECE_BYTES + 1:])
        self.areg("put", "word", "hello", "--size", 5)
        self.assert_holds("word", b"hello")

    def test_conditions_compare_the_id(self) -> None:
        first = self.areg("put", "c", "1", "--if-absent").decode().strip()
        self.assertIn(b"exists", self.areg("put", "c", "@data", "--if-absent", code=CONFLICT))
        second = self.areg("put", "c", "2", "--base", first).decode().strip()
        for words in (("put", "c", "3"), ("get", "c"), ("del", "c")):
            self.areg(*words, "--base", first, code=CONFLICT)
        self.assertEqual(self.areg("get", "c", "--base", second), b"2")
        self.assertEqual(self.document("del", "c", "--base", second)["deleted"], 1)
        self.assertEqual(self.document("del", "c")["deleted"], 0)
        self.areg("del", "c", "--base", second, code=CONFLICT)
        self.areg("get", "c", code=NOT_FOUND)
        self.areg("stat", "c", code=NOT_FOUND)

    def test_ranges_are_those_of_http(self) -> None:
        edge = PIECE_BYTES
        for text, wanted in (("0-0", DATA[:1]), (f"{edge - 1}-{edge}", DATA[edge - 1:edge + 1]), ("-7", DATA[-7:]),
                             ("8MiB-", DATA[8 * MIB:]), ("5-1TiB", DATA[5:]), ("-1GiB", DATA)):
            self.assertTrue(self.areg("get", "data", "--range", text) == wanted, text)
        for text in ("", "-", "5", "5-4", "-0", "1-2,4-5", "a-b", "1" * 99 + "-"):
            self.assertIn(b"FIRST-LAST", self.areg("get", "data", "--range", text, code=USAGE))
        self.assertIn(b"begins after", self.areg("get", "data", "--range", f"{len(DATA)}-", code=USAGE))

    def test_a_range_of_one_byte_fetches_one_piece(self) -> None:
        for offset in (0, PIECE_BYTES - 1):
            gets, sent_bytes = self.total("service", "gets"), self.total("net", "bytes_out")
            self.assertEqual(self.areg("get", "data", "--range", f"{offset}-{offset}"), DATA[offset:offset + 1])
            # Five hosts are asked for the name and for the piece; up to two more fragments may replace slow ones.
            self.assertLess(self.total("service", "gets") - gets, 15)
            self.assertTrue(PIECE_BYTES <= self.total("net", "bytes_out") - sent_bytes < 1.75 * PIECE_BYTES)

    def test_listings_and_stat_show_names_as_text(self) -> None:
        odd = "l/\x1b[2J\x9b\n\""
        for name in ("l/a", "l/d/1", "l/d/2", "l/z", odd):
            self.areg("put", name, "four", "--label", "\x1b[1m", "--metadata", "type=\x07")
        self.assertEqual(self.areg("ls", "l/", "-0"), f"{odd}\0l/a\0l/d/1\0l/d/2\0l/z\0".encode())
        self.assertEqual(self.areg("ls", "l/", "--delimiter", "/", "--start", "l/a", "-n", 2), b"l/a\nl/d/\n")
        lines = [line.split() for line in self.areg("ls", "-l", "--delimiter", "/", "l/").splitlines()]
        self.assertEqual([line[::2] for line in lines], [[b"4", rb'l/\x1b[2J\xc2\x9b\x0a"'], [b"4", b"l/a"],
                                                         [b"-", b"l/d/"], [b"4", b"l/z"]])
        self.assertRegex(lines[0][1], rb"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        listed = self.document("ls", "l/", "--delimiter", "/")["objects"]
        self.assertEqual((listed[0]["name"], listed[0]["label"], listed[0]["bytes"]), (odd, "\x1b[1m", 4))
        self.assertEqual(listed[2], {"name": "l/d/", "is_prefix": True})
        self.assertEqual(self.document("stat", odd), listed[0] | {"v": 1, "metadata": "type=\x07"})
        self.assertRegex(self.areg("stat", odd).decode(),
                         rf"^id +{listed[0]['id']}\nbytes +4\ntime .*\nlabel +\\x1b\[1m\nmetadata +type=\\x07\n$")
        screen, terminal = self.terminal()
        self.finish(self.begin("ls", "l/", stdout=terminal))
        self.assertNotIn(b"\x1b", self.await_text(screen, b"l/z"))

    def test_an_upload_in_parts_is_visible_only_when_it_is_complete(self) -> None:
        upload = ("film", self.areg("upload", "begin", "film", "--metadata", "m").decode().strip())
        other = ("film", self.document("upload", "begin", "film")["id"])
        self.assertEqual({row["id"] for row in self.document("upload", "ls", "fi")["uploads"]}, {upload[1], other[1]})
        self.areg("upload", "part", *upload, 7, "@data")
        self.areg("upload", "part", *upload, 2, "first try")
        self.areg("upload", "part", *upload, 2, stdin=b"head")
        self.areg("upload", "part", *upload, 3, "--size", 9, stdin=b"short", code=ERROR)
        self.areg("upload", "part", *upload, 0, "x", code=USAGE)
        parts = self.document("upload", "parts", *upload)["parts"]
        self.assertEqual([(part["number"], part["bytes"]) for part in parts], [(2, 4), (7, len(DATA))])
        self.areg("get", "film", code=NOT_FOUND)
        self.areg("upload", "complete", *upload, "--base", other[1], code=CONFLICT)
        self.assertIn(b"of 99 bytes", self.areg("upload", "complete", *upload, "--size", 99, code=USAGE))
        self.areg("upload", "complete", *upload, "--if-absent", "--label", "l", "--size", 4 + len(DATA))
        self.areg("upload", "complete", *upload, "--label", "l", "--size", 4 + len(DATA))
        for flags, cause in (("--size", 99), b"another size"), (("--label", "other"), b"another label"):
            refusal = self.areg("upload", "complete", *upload, *flags, code=NOT_FOUND)
            self.assertIn(b"already completed, with " + cause, refusal)
        self.assert_holds("film", b"head" + DATA)
        info = self.document("stat", "film")
        self.assertEqual((info["id"], info["metadata"], info["label"]), (upload[1], "m", "l"))
        self.areg("upload", "abort", *other)
        self.areg("upload", "part", *other, 1, "x", code=NOT_FOUND)
        self.assertEqual(self.areg("upload", "ls"), b"")

    def test_flags_and_commands_of_the_other_kind_of_pool_are_refused(self) -> None:
        for line, advice in (
            ("put a b --ttl 1s", "--ttl is only for registers"), ("ls --values", "--values is only for registers"),
            ("del a --force", "leave it out"), ("put a b --base 1.9f3a7c52e1000000", "object's id"),
            ("get a b", "for each"), ("del --prefix a", "xargs -0 -r -n 1 areg del"),
            ("del --prefix a --yes", "xargs"), ("put a 1 b 2", "for each"), ("get data --json", "--output"),
            ("watch a", "areg put"), ("txn get a", "areg put"), ("lease run a b -- true", "areg put"),
            ("log append a b", "areg put"), ("queue push a b", "areg put"), ("upload abort a b", "upload's id"),
            *((f"{line} --pool default", "pool create") for line in (
                "get a --range 0-1", "put a b --size 1", "put a b --label l", f"del a --base {'0' * 32}", "ls -l",
                "ls --delimiter /", "collect", "upload begin a")),
        ):
            with self.subTest(line):
                self.assertIn(advice, self.areg(*line.split(), code=USAGE).decode())
        self.assertIn(b"leave it out", self.areg("collect", "", "--abort-uploads", code=USAGE))

    def test_a_stream_that_fails_leaves_the_old_object_and_no_open_upload(self) -> None:
        self.areg("put", "old", "old")

        def assert_untouched() -> None:
            self.assert_holds("old", b"old")
            self.areg("collect", "old")
            self.assertEqual(self.document("collect", "old", "--abort-uploads")["freed_bytes"], 0)

        for size, text in ((len(DATA) + 1, b"has ended after"), (len(DATA) - 1, b"longer than")):
            self.assertIn(text, self.areg("put", "old", "--size", size, stdin=DATA, code=ERROR))
            assert_untouched()
        self.assertIn(b"Is a directory", self.areg("put", "old", "@.", code=ERROR))
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            before = self.total("replica", "put_bytes")
            writer = self.begin("put", "old")
            self.feed(writer, DATA)
            harness.wait_until(lambda: self.total("replica", "put_bytes") - before > 2 * PIECE_BYTES, 20,
                               "pieces travel while the input blocks")
            writer.send_signal(number)
            writer.wait(harness.COMMAND_SECONDS_MAX)
            self.assertIn(b"nothing was changed", self.finish(writer, -number))
            assert_untouched()

    def test_a_reader_of_a_collected_object_fails(self) -> None:
        self.areg("put", "gone", stdin=DATA * 3)
        reader = self.begin("get", "gone")
        assert reader.stdout
        os.read(reader.stdout.fileno(), 1)
        self.areg("del", "gone")
        self.areg("collect", "gone", "--now")
        self.assertIn(b"replaced or deleted", self.finish(reader, CONFLICT))

    def test_output_replaces_a_file_at_once_and_writes_to_other_things(self) -> None:
        folder = self.cluster.dir / "output"
        folder.mkdir()
        file = folder / ("f" * 255)
        file.write_bytes(b"old")
        file.chmod(0o640)
        (folder / "link").symlink_to(file.name)
        limited = self.begin("get", "data", "-o", file, wrapper=("prlimit", f"--fsize={PIECE_BYTES}"))
        self.assertIn(b"File too large", self.finish(limited, ERROR))
        self.areg("get", "absent", "-o", file, code=NOT_FOUND)
        self.assertEqual((file.read_bytes(), len(os.listdir(folder))), (b"old", 2))
        self.assertEqual(self.document("get", "data", "-o", folder / "link")["bytes"], len(DATA))
        self.assertTrue(file.read_bytes() == DATA and (folder / "link").is_symlink())
        self.assertEqual(stat.S_IMODE(file.stat().st_mode), 0o640)
        self.assertTrue(self.areg("get", "data", "-o", "/dev/stdout") == DATA)
        os.mkfifo(folder / "fifo")
        reader = self.begin("get", "data", "-o", folder / "fifo")
        self.assertTrue(harness.run(["cat", folder / "fifo"]).stdout == DATA)
        self.finish(reader)

    def test_a_signal_leaves_no_part_of_the_output(self) -> None:
        folder = self.cluster.dir / "signal"
        folder.mkdir()
        (folder / "file").write_bytes(b"old")
        self.areg("put", "--pool", "default", "data", "a register")
        for pool, number in (("objects", signal.SIGINT), ("default", signal.SIGTERM)):
            reader = self.begin("get", "--pool", pool, "data", "-o", folder / "file",
                                wrapper=("sh", "-c", 'read go; exec "$@"', "sh"))
            # The kernel sends the signal at the first write to a file in the folder.
            watch = os.open(folder, os.O_RDONLY)
            self.addCleanup(os.close, watch)
            fcntl.fcntl(watch, fcntl.F_NOTIFY, fcntl.DN_MODIFY)
            fcntl.fcntl(watch, fcntl.F_SETSIG, number)
            fcntl.fcntl(watch, fcntl.F_SETOWN, reader.pid)
            self.finish(reader, -number, b"\n")
            self.assertEqual((os.listdir(folder), (folder / "file").read_bytes()), (["file"], b"old"))

    def terminal(self) -> tuple[int, int]:
        ends = pty.openpty()
        for end in ends:
            self.addCleanup(os.close, end)
        return ends

    def await_text(self, screen: int, text: bytes, meanwhile: Callable[[], object] = lambda: None) -> bytes:
        shown = bytearray()

        def is_shown() -> bool:
            meanwhile()
            if select.select([screen], [], [], 0)[0]:
                shown.extend(os.read(screen, 4096))
            return text in shown

        harness.wait_until(is_shown, 20, f"the terminal shows {text!r}")
        return bytes(shown)

    def test_only_a_terminal_gets_a_progress_bar(self) -> None:
        screen, terminal = self.terminal()
        silent = [self.begin("put", "bar", "--size", "2MiB"), self.begin("put", "bar", "-q", stderr=terminal)]
        writer = self.begin("put", "bar", "--size", "2MiB", stderr=terminal)
        for process in (*silent, writer):
            self.feed(process, DATA[:MIB])
        self.assertNotIn(b"\r1 MiB", self.await_text(screen, b"\r[##########..........] 50 %, 1 MiB of 2 MiB, "))
        for process in (*silent, writer):
            self.assertFalse(process.communicate(DATA[:MIB], harness.COMMAND_SECONDS_MAX)[1])
            self.assertEqual(process.returncode, 0)
        self.await_text(screen, b"\r\x1b[K")
        reader = self.begin("get", "data", stderr=terminal)
        assert reader.stdout
        pipe = reader.stdout.fileno()
        self.await_text(screen, b" of 8.01 MiB, ", lambda: os.read(pipe, 128 << 10))
        self.finish(reader)


class Keys(Shell):
    def test_a_limited_key_with_encrypted_values_reaches_only_its_own_names(self) -> None:
        with harness.Cluster(3, "rs:3,1", name="shell-keys", sync="none", objects=True, secure=True) as admin:
            harness.must(admin.reconfig("allow", "add", "web", harness.keygen(admin.dir, "web"), "--role", "write",
                                        "--prefix", "app/", "--pool", "objects"))
            harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", admin.dir / "values"]))
            self.cluster = admin.with_key("web")
            self.variables = {"AREG_SECURITY_VALUES": str(admin.dir / "values")}
            for _ in range(2):
                self.areg("put", "app/a", "--label", "l", "--metadata", "m", stdin=DATA)
            self.assertGreaterEqual(self.document("collect", "app/a", "--now")["freed_bytes"], len(DATA))
            self.assert_holds("app/a", DATA)
            self.assertEqual([(row["label"], row["bytes"]) for row in self.document("ls", "app/")["objects"]],
                             [("l", len(DATA))])
            for line in ("put b", "get b", "del b", "ls", "collect", "upload begin b"):
                self.areg(*line.split(), stdin=DATA, code=DENIED)
            self.variables = {}
            self.assertIn(b"encrypted", self.areg("get", "app/a", code=DENIED))
            self.areg("del", "app/a")
            self.assertEqual(self.areg("ls", "app/"), b"")


class Faults(Shell):
    def test_a_full_cluster_ends_a_stream_and_keeps_the_old_object(self) -> None:
        with contextlib.ExitStack() as stack:
            self.cluster = stack.enter_context(harness.Clients("shell-full"))
            addresses = {f"s{i}": f"tcp://127.0.0.1:{harness.free_port()}" for i in (1, 2, 3)}
            harness.start_genesis(stack, self.cluster, addresses, "--quota", "24MiB", "--sync", "none", code="rs:3,1")
            harness.must(self.cluster.reconfig("pool", "create", "objects", "--objects", "--code", "rs:3,1"))
            self.areg("put", "a", stdin=DATA)
            with open("/dev/zero", "rb") as endless:
                self.assertRegex(self.finish(self.begin("put", "a", stdin=endless), ERROR), b"full|space")
            self.assert_holds("a", DATA)
            self.areg("del", "a")
            self.areg("collect", "--now")
            harness.wait_until(lambda: self.total("store", "fragment_bytes") < MIB, 20, "all pieces are gone")

    def test_killed_writers_leave_no_mixture_and_after_a_collect_no_garbage(self) -> None:
        chance = harness.seeded_random()
        size = 2 * PIECE_BYTES + 1000
        names = ("a", "b")
        is_over = threading.Event()

        def write(fill: int, name: str, fed_bytes: int, pause_s: float) -> int:
            writer = self.begin("put", name)
            self.feed(writer, bytes([fill]) * fed_bytes)
            if fed_bytes == size and writer.stdin:
                writer.stdin.close()
            with contextlib.suppress(subprocess.TimeoutExpired):
                writer.wait(pause_s)
            writer.kill()
            return writer.wait()

        def read() -> None:
            while not is_over.is_set():
                for name in names:
                    data = self.areg("get", name)
                    self.assertTrue(data == data[:1] * size, "a mixture")

        with harness.Cluster(5, name="shell-kills", sync="none", objects=True, shards=2) as self.cluster:
            begin = time.monotonic()
            for name in names:
                self.areg("put", name, stdin=bytes(size))
            put_s = time.monotonic() - begin
            # Half of the writers get all their data, and die around their commit.
            plans = [(i + 1, chance.choice(names), size if i % 2 else chance.randrange(size), chance.uniform(0, put_s))
                     for i in range(200 if IS_SLOW else 20)]
            with concurrent.futures.ThreadPoolExecutor(4) as threads:
                reader = threads.submit(read)
                try:
                    codes = list(threads.map(write, *zip(*plans)))
                finally:
                    is_over.set()
                reader.result()
            self.assertLessEqual(set(codes), {0, -signal.SIGKILL})
            print(f"{codes.count(0)} of {len(codes)} writers finished before their death", file=sys.stderr)
            self.assertGreater(self.document("collect", "--now", "--abort-uploads")["freed_bytes"], 0)
            # Each piece has five fragments of a third of its size. The smallest one has 1,000 bytes.
            visible_bytes = len(names) * size * 5 / 3
            harness.wait_until(lambda: self.total("store", "fragment_bytes") < visible_bytes + MIB // 16, 20,
                               "only visible objects have pieces")
            for name in names:
                data = self.areg("get", name)
                self.assertTrue(data == data[:1] * size)
                self.areg("del", name)
            self.assertEqual(self.document("collect", "--now", "--abort-uploads")["freed_bytes"], len(names) * size)


@slow
class Large(Shell):
    mib_count = int(os.environ.get("AREG_TEST_MIB", 5 << 10))

    def block(self, index: int) -> bytes:
        return index.to_bytes(8, "big") + DATA[index % MIB:index % MIB + MIB - 8]

    def transfer(self, command: str, halfway: Callable[[], object]) -> None:
        process = self.begin(command, "large")
        assert process.stdin and process.stdout
        begin = time.monotonic()
        for index in range(self.mib_count):
            if index == self.mib_count // 2:
                halfway()
            if index == self.mib_count - 2:  # The rest does not fit into the pipe, so the process still runs.
                with open(f"/proc/{process.pid}/status") as status:
                    peak_kib = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
            if command == "put":
                self.feed(process, self.block(index))
            else:
                self.assertTrue(process.stdout.read(MIB) == self.block(index), f"MiB {index} differs")
        self.assertRegex(self.finish(process), rb"^\w{32}\n$" if command == "put" else b"^$")
        print(f"{command}: {self.mib_count / (time.monotonic() - begin):.0f} MiB/s, {peak_kib >> 10} MiB of memory",
              file=sys.stderr)
        self.assertLessEqual(peak_kib, 128 << 10)

    def test_a_long_stream_needs_little_memory(self) -> None:
        with harness.Cluster(5, name="shell-large", objects=True) as self.cluster:
            self.transfer("put", lambda: None)
            self.transfer("get", lambda: None)

    def test_a_long_stream_outlasts_a_dead_host_and_a_change_of_the_code(self) -> None:
        with harness.Cluster(5, name="shell-change", objects=True) as self.cluster:
            changes = []

            def disturb() -> None:
                self.cluster.kill("s2")
                changes.append(self.cluster.reconfig_begin(*"apply --pool objects remove s2 recode rs:4,2".split()))

            self.transfer("put", disturb)
            harness.must(harness.finish(changes[0], 3600))
            self.transfer("get", lambda: self.cluster.kill("s5"))


if __name__ == "__main__":
    harness.main()
