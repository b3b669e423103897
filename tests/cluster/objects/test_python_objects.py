"""Objects as files of the Python package, on a real cluster."""

import asyncio
import contextlib
import ctypes
import gc
import io
import json
import os
import shutil
import signal
import sys
import tarfile
import threading
import time
import tracemalloc
import unittest
import warnings
import zipfile
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import harness
from harness import SOURCE_DIR
from library import areg

PIECE = 4 << 20
ROUND_COUNTERS = 2, 3  # AREG_COUNT_READ_ROUNDS and AREG_COUNT_WRITE_ROUNDS
LARGE = harness.seeded_random().randbytes(PIECE + 70_001)

cluster = harness.Cluster(3, "rs:3,2", name="python_objects", sync="none", shards=2, objects=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def connect(make=areg.Client, **options):
    return make(cluster.seeds, **{"pool": "objects", "timeout": 30} | options)


@contextlib.contextmanager
def outage():
    cluster.pause()
    try:
        yield
    finally:
        cluster.resume()


class WithClient(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(connect())
        self.name = self.id()

    def write(self, data, name=None, **options):
        with self.client.open(name or self.name, "wb", **options) as file:
            file.write(data)
        return file.info

    def assert_holds(self, data):
        with self.client.open(self.name) as file:
            self.assertTrue(file.read() == data, f"the object has other bytes, {file.info.size} of {len(data)}")


class Files(WithClient):
    def test_tarfile_writes_and_reads_an_archive(self):
        members = {"large": LARGE, "small": b"small"}
        for suffix in (":", "|", "|gz"):
            with self.client.open(self.name, "wb") as file, tarfile.open(fileobj=file, mode=f"w{suffix}") as archive:
                for name, data in members.items():
                    member = tarfile.TarInfo(name)
                    member.size = len(data)
                    archive.addfile(member, io.BytesIO(data))
            with self.client.open(self.name) as file, tarfile.open(fileobj=file, mode="r|*") as archive:
                self.assertTrue({each.name: archive.extractfile(each).read() for each in archive} == members)
            with self.client.open(self.name) as file, tarfile.open(fileobj=file) as archive:
                self.assertTrue(all(archive.extractfile(name).read() == members[name] for name in reversed(members)))

    def test_zipfile_writes_and_reads_an_archive(self):
        with self.client.open(self.name, "wb") as file, zipfile.ZipFile(file, "w") as archive:
            with archive.open("large", "w") as member:
                shutil.copyfileobj(io.BytesIO(LARGE), member)
            archive.writestr("small", b"small" * 100, zipfile.ZIP_DEFLATED)
        with self.client.open(self.name) as file, zipfile.ZipFile(file) as archive:
            self.assertEqual((archive.read("small"), archive.testzip()), (b"small" * 100, None))
            self.assertTrue(archive.read("large") == LARGE)
        self.write(b"short")
        self.assertRaises(zipfile.BadZipFile, zipfile.ZipFile, self.client.open(self.name))

    def test_a_reader_behaves_like_a_local_file(self):
        random = harness.seeded_random()
        for data in (b"", b"a\nb", LARGE):
            self.write(memoryview(data))
            with self.client.open(self.name) as file:
                model = io.BytesIO(data)
                self.assertTrue(list(file) == list(model))
                for _ in range(40):
                    offset = max(random.choice((0, PIECE // 2, PIECE, len(data))) + random.randint(-300, 300), 0)
                    size = random.choice((0, 1, 500, 70_000))
                    results = []
                    for each in (file, model):
                        room = bytearray(size)
                        results.append([each.seek(offset), each.read(size), each.readline(), each.readinto(room), room,
                                        each.tell(), each.seek(0, os.SEEK_END)])
                    self.assertTrue(results[0] == results[1], (len(data), offset, size))
                self.assertRaises(OSError, file.seek, -1)
            self.assertRaises(ValueError, file.read)

    def test_one_byte_at_the_end_of_a_piece_needs_no_other_piece(self):
        self.write(LARGE)
        with self.client.open(self.name) as file:
            file.seek(PIECE - 1)
            self.assertEqual(file.read(1), LARGE[PIECE - 1 : PIECE])
            self.client.stat_object(self.name)  # A second piece would arrive meanwhile.
            self.client.delete_object(self.name)
            self.client.collect(self.name, now=True)
            self.assertRaisesRegex(areg.Stale, "open it again", file.read, 1)

    def test_an_object_of_one_piece_takes_five_rounds(self):
        def rounds():
            return sum(areg._library.lib.areg_counter(self.client._handle.at, counter) for counter in ROUND_COUNTERS)

        def rounds_of_write(number):
            before = rounds()
            self.write(LARGE[: 300 << 10], f"{self.name}{number}")
            return rounds() - before

        # A read, the begin, two for the piece, and the commit. A late host can add some.
        self.assertEqual(min(map(rounds_of_write, range(20))), 5)

    def test_large_reads_and_writes_make_no_copy_in_python(self):
        room = bytearray(len(LARGE))
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        self.write(memoryview(LARGE))
        with self.client.open(self.name) as file:
            self.assertEqual(file.readinto(room), len(LARGE))
        self.assertLess(tracemalloc.get_traced_memory()[1], 512 << 10)
        self.assertTrue(room == LARGE)

    def test_text_modes_encode_and_translate(self):
        with self.client.open(self.name, "x", encoding="latin-1", newline="\r\n") as file:
            print("grüß\ndich", file=file)
        self.assert_holds(b"gr\xfc\xdf\r\ndich\r\n")
        with self.client.open(self.name, "r", encoding="latin-1") as text:
            self.assertEqual((list(text), text.info), (["grüß\n", "dich\n"], file.info))
        self.assertRaises(UnicodeDecodeError, self.client.open(self.name, "r").read)

    def test_info_shows_what_the_writer_gave(self):
        info = self.write(b"data", metadata=b"a\0b", label="draft", size=4)
        self.assertEqual(info._replace(id="", time=0), (self.name.encode(), "", 4, 0, b"draft", b"a\0b", (), False))
        self.assertAlmostEqual(info.time, time.time(), delta=600)
        self.assertEqual(self.client.stat_object(self.name), info)
        self.assertEqual(list(self.client.list_objects(self.name)), [info._replace(metadata=b"")])
        later = self.client.open(self.name, "wb", metadata=b"kept", label=b"early").commit(label=b"late")
        self.assertEqual(self.client.stat_object(self.name), later)
        self.assertEqual((later.metadata, later.label, later.size), (b"kept", b"late", 0))

    def test_a_failed_condition_or_size_leaves_the_object(self):
        old = self.write(b"old")
        present = self.write(b"present", base=old.id)
        self.assertRaises(areg.Stale, self.write, b"new", base=old.id)
        self.assertRaises(areg.Stale, self.client.open, self.name, base=old.id)
        self.assertRaises(areg.Stale, self.client.delete_object, self.name, base=old.id)
        with self.client.open(self.name, "xb") as file:  # Its end must not try again, without the condition.
            self.assertRaises(areg.Stale, file.commit)
        self.assertRaisesRegex(areg.InvalidArgument, "3 of 4 bytes", self.write, b"new", size=4)
        self.assertRaisesRegex(areg.InvalidArgument, "longer", self.write, b"new", size=2)
        self.assert_holds(b"present")
        self.client.delete_object(self.name, base=present.id)
        for call in (self.client.open, self.client.stat_object, self.client.delete_object):
            self.assertRaises(areg.NotFound, call, self.name)

    def test_an_info_as_the_base_also_requires_its_time_metadata_and_label(self):
        for notes in {}, {"metadata": b"a\0b", "label": bytes(48)}:
            info = self.write(b"old", **notes)
            for other in {"time": info.time + 0.001}, {"metadata": b"a"}, {"label": b"a"}:
                self.assertRaises(areg.Stale, self.write, b"new", base=info._replace(**other))
                self.assertRaises(areg.Stale, self.client.delete_object, self.name, base=info._replace(**other))
            self.assertRaises(areg.InvalidArgument, self.write, b"new", base=info._replace(label=bytes(49)))
            self.client.delete_object(self.name, base=self.write(b"new", base=info))

    def test_bad_arguments_are_refused(self):
        for mode, options in (("ab", {}), ("r+b", {}), ("rb", {"label": "x"}), ("wb", {"encoding": "ascii"}),
                              ("wb", {"base": "12"}), ("xb", {"base": "0" * 32}), ("wb", {"size": -1})):
            self.assertRaises(areg.InvalidArgument, self.client.open, self.name, mode, **options)
        self.assertRaises(areg.InvalidArgument, self.client.open, "a\0b", "wb")
        self.assertRaises(areg.InvalidArgument, self.client.collect, "")
        self.assertRaises(areg.TooBig, self.client.open, self.name, "wb", label=b"x" * 49)
        self.assertRaisesRegex(TypeError, "metadata", self.client.open, self.name, "wb", metadata={"a": "b"})
        self.assertRaises(LookupError, self.client.open, self.name, "w", encoding="none")
        self.assertRaises(areg.NotFound, self.client.stat_object, self.name)

    def test_each_kind_of_pool_refuses_the_calls_of_the_other(self):
        client = self.client
        for call in (client.get, client.stat, client.delete, client.list_keys, client.increment,
                     lambda key: client.put(key, b""), lambda key: list(client.scan(key)),
                     lambda key: next(client.watch(key)), lambda key: client.lock(key).acquire(),
                     lambda key: client.log(key).tail(), lambda key: client.get_many([key])):
            with self.subTest(call):
                self.assertRaisesRegex(areg.InvalidArgument, r"client\.open\(\)", call, "key")
        with connect(pool="") as other:
            for call in (other.open, other.stat_object, other.delete_object, other.collect, other.create_upload,
                         lambda name: other.open(name, "wb"), lambda name: list(other.list_objects(name))):
                self.assertRaisesRegex(areg.InvalidArgument, "need an object pool", call, "name")

    def test_encrypted_objects_need_the_value_keys(self):
        ring = cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))
        keyless, self.client = self.client, self.enterContext(connect(values=ring))
        for data in (b"small", LARGE):
            info = self.write(data, metadata=b"secret", label=b"label")
            self.assert_holds(data)
            self.assertEqual(self.client.stat_object(self.name), info)
            self.assertRaisesRegex(areg.AccessDenied, "value keys", keyless.open, self.name)

    def test_a_reader_keeps_its_state_until_that_is_collected(self):
        self.write(LARGE)
        with self.client.open(self.name) as early, self.client.open(self.name) as late:
            self.write(b"new")
            self.assertEqual(self.client.collect(self.name), 0)
            self.assertTrue(early.read() == LARGE)
            self.assertGreaterEqual(self.client.collect(self.name, now=True), len(LARGE))
            self.assertRaisesRegex(areg.Stale, "open it again", late.read)
        self.assert_holds(b"new")

    def test_the_mirrors_of_the_structs_have_their_sizes(self):
        names = {"CRequest": "call_request", "CCall": "call", "CPart": "part", "CObjectInfo": "object_info",
                 "CObjectOptions": "object_options", "CObjectQuery": "object_query", "CPushOptions": "push_options"}
        claims = [f'_Static_assert(sizeof(struct areg_{name}) == {ctypes.sizeof(getattr(areg._library, mirror))}, "");'
                  for mirror, name in names.items()]
        command = ["cc", "-fsyntax-only", "-include", SOURCE_DIR / "include/areg.h", "-xc", "-"]
        harness.must(harness.run(command, stdin="\n".join(claims).encode()))


class Commits(WithClient):
    """Each way to write: the mode, a wrapper, and data."""

    WAYS = (
        ("wb", lambda file: file, b"new"),
        ("w", lambda file: file, "new"),
        ("wb", io.BufferedWriter, b"new"),
        ("wb", lambda file: io.TextIOWrapper(file, "ascii"), "new"),
        ("wb", lambda file: io.TextIOWrapper(io.BufferedWriter(file), "ascii"), "new"),
    )

    def setUp(self):
        super().setUp()
        self.write(b"old")
        self.warnings = self.enterContext(warnings.catch_warnings(record=True))
        warnings.simplefilter("always")

    def test_a_block_and_close_commit_also_inside_a_handler(self):
        for mode, wrap, data in self.WAYS:
            try:
                raise OSError
            except OSError:
                with wrap(self.client.open(self.name, mode)) as file:
                    file.write(data)
                    file.flush()
                    self.assert_holds(b"old")
            self.assert_holds(b"new")
            file = wrap(self.client.open(self.name, mode))
            file.write(b"old" if isinstance(data, bytes) else "old")
            file.close()
            file.close()
            self.assert_holds(b"old")
            self.assertRaises(ValueError, file.write, data)
        self.assertEqual(self.warnings, [])

    def test_an_exception_commits_nothing(self):
        for mode, wrap, data in self.WAYS:
            for block in (lambda file: file, contextlib.closing):
                with self.assertRaises(KeyboardInterrupt), block(wrap(self.client.open(self.name, mode))) as file:
                    file.write(data)
                    raise KeyboardInterrupt
                self.assertTrue(file.closed)
                self.assert_holds(b"old")
        self.assertIn("aborted the upload", str(self.warnings[0].message))

    def test_a_dropped_file_warns_and_commits_nothing(self):
        unraisable = self.enterContext(mock.patch("sys.unraisablehook"))
        for mode, wrap, data in self.WAYS:
            for is_in_cycle in (False, True):
                file = wrap(self.client.open(self.name, mode))
                file.write(data)
                file.cycle = file if is_in_cycle else None
                del file
                gc.collect()
                self.assert_holds(b"old")
                (warning,) = self.warnings
                self.assertEqual(warning.category, RuntimeWarning)
                self.assertIn("was dropped without a commit", str(warning.message))
                self.warnings.clear()
        self.assertEqual(self.client._first._lasting, set())
        unraisable.assert_not_called()

    def test_a_file_that_was_aborted_or_has_failed_is_dropped_without_a_warning(self):
        self.client.open(self.name, "wb").abort()
        self.assertRaises(areg.InvalidArgument, self.client.open(self.name, "wb", size=5).write, LARGE)
        self.client.open(self.name).read(1)
        gc.collect()
        self.assertEqual(self.warnings, [])

    def test_a_block_outlasts_a_dropped_wrapper(self):
        with self.client.open(self.name, "wb") as file:
            io.TextIOWrapper(file, "ascii").write("new")
            self.assert_holds(b"old")
        self.assert_holds(b"new")
        with self.client.open(self.name, "wb") as file:
            for text in "one", "two":
                io.TextIOWrapper(io.BufferedWriter(file), "ascii").write(text)
        self.assert_holds(b"onetwo")

    def test_a_block_cannot_commit_after_an_exception_that_it_has_caught(self):
        with self.assertRaisesRegex(areg.Canceled, "nothing was changed"), self.client.open(self.name, "wb") as file:
            with contextlib.suppress(KeyError), io.TextIOWrapper(file, "ascii") as text:
                text.write("half")
                raise KeyError
        with self.assertRaises(areg.Canceled), self.client.open(self.name, "wb", size=5) as file:
            self.assertRaises(areg.InvalidArgument, file.write, LARGE)
        self.assert_holds(b"old")

    def test_hosts_collect_the_pieces_of_aborted_and_dropped_files(self):
        def stored_bytes():
            self.client.stat_object(self.name)
            return own.own_status("s1")["store"]["fragment_bytes"]

        # In the shared cluster, the garbage of other tests would vanish meanwhile.
        own = self.enterContext(harness.Cluster(3, "rs:3,2", name="python_garbage", sync="none", objects=True))
        self.client = self.enterContext(areg.Client(own.seeds, pool="objects", timeout=30))
        self.write(b"old")
        for end in (areg.ObjectWriter.abort, lambda file: None):
            file = self.client.open(self.name, "wb")
            file.write(LARGE)
            harness.wait_until(lambda: stored_bytes() > PIECE / 4, 30, "the piece is stored")
            end(file)
            del file
            harness.wait_until(lambda: stored_bytes() < PIECE / 4, 30, "the piece is collected")
        self.assert_holds(b"old")

    def test_ctrl_c_ends_a_write_and_a_read_in_an_outage(self):
        self.write(LARGE)
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        reader, writer = self.client.open(self.name), self.client.open(self.name, "wb")
        with outage():
            with self.assertRaises(KeyboardInterrupt), writer, io.TextIOWrapper(writer, "ascii") as text:
                signal.setitimer(signal.ITIMER_REAL, 0.1)
                while True:
                    text.write("x" * 5000)
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            self.assertRaises(KeyboardInterrupt, reader.read)
        self.assertTrue(reader.read() == LARGE)
        self.assert_holds(LARGE)

    def test_closing_the_client_ends_its_files(self):
        with connect() as client:
            reader, writer = client.open(self.name), client.open(self.name, "wb")
            writer.write(LARGE)
        self.assertRaisesRegex(areg.InvalidArgument, "client is closed", reader.read)
        self.assertRaisesRegex(areg.InvalidArgument, "client is closed", writer.close)
        reader.close()
        self.assert_holds(b"old")

    def test_a_forked_child_can_neither_commit_nor_abort_a_file_of_its_parent(self):
        with self.client.open(self.name, "wb") as file, self.client.open(self.name) as reader:
            file.write(LARGE)
            if not (child := os.fork()):
                try:
                    self.assertRaises(areg.InvalidArgument, reader.read)
                    self.assertRaises(areg.InvalidArgument, file.commit)
                    self.client.close()
                    os._exit(0)
                finally:
                    os._exit(1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            self.assert_holds(b"old")
        self.assert_holds(LARGE)

    def test_threads_with_their_own_clients_never_mix_their_objects(self):
        def work(number):
            with connect() as client:
                with client.open(self.name, "wb") as file:
                    file.write(bytes([number]) * PIECE)
                    barrier.wait(30)
                    file.write(bytes([number]))
                data = client.open(self.name).read()
                return data == data[:1] * (PIECE + 1)

        barrier = threading.Barrier(3)
        with ThreadPoolExecutor(3) as pool:
            self.assertEqual(list(pool.map(work, range(3))), [True] * 3)


class ListingsAndUploads(WithClient):
    def test_listings_follow_their_options_across_batches(self):
        names = [f"list/many/{i:03}" for i in range(300)]

        async def fill():
            async with connect(areg.AsyncClient) as client:
                await asyncio.gather(*(client.open(name, "wb").commit() for name in ["list/a", *names, "list/z"]))
                return [entry.name.decode() async for entry in client.list_objects("list/many/")]

        def listed(**options):
            entries = self.client.list_objects("list/", **options)
            return [entry.name.decode() + "*" * entry.is_prefix for entry in entries]

        self.assertEqual(asyncio.run(fill()), names)
        self.assertEqual(listed(), ["list/a", *names, "list/z"])
        self.assertEqual(listed(delimiter="/"), ["list/a", "list/many/*", "list/z"])
        self.assertEqual(listed(delimiter="/", after="list/many/"), ["list/z"])
        self.assertEqual(listed(start=names[7], limit=2), names[7:9])
        self.assertEqual(listed(after=names[7], limit=290), names[8:298])
        self.assertRaises(areg.InvalidArgument, listed, start="a", after="b")

    def test_processes_upload_the_parts_of_one_object(self):
        upload = self.client.create_upload(self.name, metadata=b"metadata")
        program = f"""if True:
            import json, sys
            sys.path.insert(0, {str(SOURCE_DIR / "python")!r})
            import areg
            upload = areg.Client(pool="objects", timeout=30).upload(*sys.argv[1:3])
            with upload.open_part(int(sys.argv[3]), label="tag") as file:
                file.write(sys.stdin.buffer.read())
            print(json.dumps(file.info.parts[0][:2]))"""

        def send(number, data):
            command = ["env", f"AREG_LIBRARY={os.environ['AREG_LIBRARY']}", sys.executable, "-Bc", program]
            done = harness.run([*command, self.name, upload.id, str(number)], cluster.seeds, stdin=data)
            return json.loads(harness.must(done).stdout)

        parts = sorted([send(7, LARGE), send(1, b"head")])
        with upload.open_part(1) as file:
            file.write(b"a second attempt")
        with self.assertRaises(KeyError), upload.open_part(2) as file:
            raise KeyError
        self.assertEqual([entry.id for entry in self.client.list_objects(self.name, uploads=True)], [upload.id])
        self.assertEqual([(part.number, part.size, part.label) for part in upload.stat().parts],
                         [(1, 4, b"tag"), (1, 16, b""), (7, len(LARGE), b"tag")])
        self.assertRaisesRegex(areg.InvalidArgument, "lacks part 2", upload.complete, [1, 2])
        self.assertRaisesRegex(areg.InvalidArgument, "empty", upload.complete, [])
        old = self.write(b"old")
        self.assertRaises(areg.Stale, upload.complete, if_absent=True)
        info = upload.complete(parts, base=old.id, label="done")
        self.assertEqual((info.id, info.metadata, info.label), (upload.id, b"metadata", b"done"))
        self.assert_holds(b"head" + LARGE)

    def test_a_repeated_complete_succeeds_only_with_what_the_object_has(self):
        upload = self.client.create_upload(self.name, metadata="notes")
        for number, data in (1, b"first"), (1, b"again"), (2, b"tail"):
            with upload.open_part(number) as file:
                file.write(data)
        first, again, tail = upload.stat().parts
        info = upload.complete([first], label="l")
        for parts in [first], [1]:
            self.assertEqual(upload.complete(parts)._replace(parts=()), info._replace(parts=()))
        for parts in [again], [first, tail], [1, 2], [2]:
            self.assertRaisesRegex(areg.NotFound, "with other parts; the object has 5 bytes", upload.complete, parts)
        self.assertRaisesRegex(areg.NotFound, "with other metadata", upload.complete, [1], metadata="new")
        self.assert_holds(b"first")

    def test_an_aborted_upload_is_gone(self):
        upload = self.client.create_upload(self.name)
        file = upload.open_part(1)
        upload.abort()
        for call in (file.close, upload.stat, upload.complete, upload.abort, lambda: upload.open_part(1)):
            self.assertRaises(areg.NotFound, call)
        self.assertEqual(list(self.client.list_objects(self.name, uploads=True)), [])


class Async(WithClient, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.aio = await self.enterAsyncContext(connect(areg.AsyncClient))

    async def test_a_file_is_written_and_read(self):
        async with self.aio.open(self.name, "xb", label="label") as file:
            self.assertEqual(await file.write(LARGE[:9]) + await file.write(bytearray(LARGE[9:])), len(LARGE))
        self.assertEqual(await self.aio.stat_object(self.name), file.info)
        async with self.aio.open(self.name) as reader:
            self.assertTrue([line async for line in reader] == list(io.BytesIO(LARGE)))
            self.assertEqual(await reader.seek(PIECE - 2), PIECE - 2)
            self.assertEqual((await reader.read(4), reader.tell()), (LARGE[PIECE - 2 : PIECE + 2], PIECE + 2))
            await reader.seek(-3, os.SEEK_END)
            self.assertEqual((await reader.readinto(room := bytearray(5)), room), (3, LARGE[-3:] + bytes(2)))
            await reader.seek(0)
            self.assertTrue(await reader.read() == LARGE)
        with self.assertRaisesRegex(ValueError, "closed"):
            await reader.read()
        with self.assertRaises(areg.NotFound):
            await self.aio.open("absent")
        self.assertRaisesRegex(areg.InvalidArgument, "only the modes", self.aio.open, self.name, "r")

    async def test_tasks_upload_the_parts_of_one_object(self):
        async def send(number):
            async with upload.open_part(number) as file:
                await file.write(b"%d," % number)

        upload = await self.aio.create_upload(self.name)
        await asyncio.gather(*map(send, (3, 1, 2)))
        await upload.complete()
        self.assert_holds(b"1,2,3,")

    async def test_a_cancelled_task_or_a_dropped_file_commits_nothing(self):
        async def write(block):
            async with block(await self.aio.open(self.name, "wb")) as file:
                await file.write(LARGE)
                asyncio.current_task().cancel()
                await asyncio.Event().wait()

        self.write(b"old")
        with self.assertRaises(asyncio.CancelledError):
            await asyncio.create_task(write(lambda file: file))
        with self.assertWarns(RuntimeWarning), self.assertRaises(asyncio.CancelledError):
            await asyncio.create_task(write(closing))
        with self.assertWarnsRegex(RuntimeWarning, "dropped without a commit"):
            await self.aio.open(self.name, "wb").write(b"new")
        self.assertEqual((await self.aio.stat_object(self.name)).size, 3)
        self.assert_holds(b"old")

    async def test_a_cancelled_read_can_be_repeated_and_a_second_task_is_refused(self):
        self.write(LARGE)
        async with self.aio.open(self.name) as file:
            await file.read(1)
            with outage():
                reading = asyncio.create_task(file.read())
                await asyncio.sleep(0)
                with self.assertRaisesRegex(RuntimeError, "another task"):
                    await file.read()
                reading.cancel()
                await asyncio.wait([reading])
            self.assertTrue(await file.read() == LARGE[1:])

    async def test_closing_a_file_or_the_client_wakes_a_waiting_task(self):
        self.write(LARGE)
        for closes_client in (False, True):
            file = await self.aio.open(self.name)
            with outage():
                reading = asyncio.create_task(file.read())
                await asyncio.sleep(0)
                await (self.aio if closes_client else file).close()
                with self.assertRaises((areg.Canceled, areg.InvalidArgument)):
                    await asyncio.wait_for(reading, 20)


@contextlib.asynccontextmanager
async def closing(file):
    try:
        yield file
    finally:
        await file.close()


if __name__ == "__main__":
    harness.main()
