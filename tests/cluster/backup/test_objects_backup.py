"""Export and import of objects, on real clusters."""

import contextlib
import pathlib
import subprocess
import unittest
import zlib

import harness
from backup.exports import frames, peak_memory_bytes
from library import areg

MIB = 1 << 20
LARGE = harness.seeded_random().randbytes(9 * MIB + 1)


def put(client, name, data, **options):
    with client.open(name, "wb", **options) as file:
        file.write(data)


def content(client, prefix):
    found = {}
    for entry in client.list_objects(prefix):
        with client.open(entry.name) as file:
            found[entry.name] = (zlib.crc32(file.read()), file.info._replace(id=None))
    return found


def kinds(path):
    return [(record[1][1:].partition(b"/")[2], record[0]) for _, record in list(frames(path.read_bytes()))[2:-1]]


def setUpModule():
    stack = unittest.enterModuleContext(contextlib.ExitStack())
    options = {"name": "objects-backup", "sync": "none", "objects": True}
    Objects.source = stack.enter_context(harness.Cluster(3, "rs:3,2", shards=3, secure=True, **options))
    Objects.target = stack.enter_context(harness.Cluster(1, "repl:1", shards=2, **options))


class Objects(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("objects-backup")).dir
        self.prefix = f"{zlib.crc32(self.id().encode()):08x}/"
        self.old, self.new = self.client(self.source), self.client(self.target)

    def client(self, cluster, values=""):
        return self.enterContext(areg.Client(cluster.seeds, pool="objects", values=values, timeout=30))

    def run_areg(self, cluster, exit_code, *words):
        result = cluster.areg(*words)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result.stderr

    def export(self, name, since=None):
        self.report = self.old.export_to(self.dir / name, self.prefix, since=since)
        return pathlib.Path(self.dir / name)

    def assert_copied(self):
        self.assertEqual(content(self.new, self.prefix), content(self.old, self.prefix))

    def fill(self, client):
        for name, data in ("empty", b""), ("small", b"1"), ("large", LARGE), ("x" * 900, LARGE[: MIB]):
            put(client, self.prefix + name, data, metadata=name[:99], label="label")
        upload = client.create_upload(self.prefix + "parts", metadata="of parts")
        for number, data in (1, LARGE[: 5 * MIB]), (4, b""), (7, b"old"), (7, b"new"):
            with upload.open_part(number) as file:
                file.write(data)
        upload.complete()

    def test_a_readers_export_of_all_pools_restores_encrypted_objects_without_their_keys(self):
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.dir / "values"]))
        self.old, self.new = (self.client(cluster, self.dir / "values") for cluster in (self.source, self.target))
        self.fill(self.old)
        self.old.create_upload(self.prefix + "open")
        harness.must(self.source.areg("put", self.prefix + "register", "value"))
        key = harness.keygen(self.source.dir, "reader")
        limit = "--role", "read", "--prefix", self.prefix, "--pool", "objects", "--pool", "default"
        harness.must(self.source.reconfig("allow", "add", "reader", key, *limit))
        self.run_areg(self.source.with_key("reader"), 0, "export", self.prefix, "-o", self.dir / "all")
        self.assertNotIn(LARGE[:64], (self.dir / "all").read_bytes())
        self.run_areg(self.target, 0, "import", self.dir / "all")
        self.assertEqual(len(content(self.new, self.prefix)), 5)
        self.assert_copied()
        self.assertEqual(self.target.areg("get", self.prefix + "register").stdout, b"value")

    def test_an_incremental_export_has_only_changed_objects_and_deletions(self):
        self.fill(self.old)
        full = self.export("full")
        self.old.create_upload(self.prefix + "large")  # This changes the register, but not the object.
        self.old.delete_object(self.prefix + "parts")
        put(self.old, self.prefix + "small", LARGE[: 5 * MIB])
        second = self.export("second", full)
        changes = [(b"parts", "del"), (b"small", "put"), (b"small", "piece"), (b"small", "piece")]
        self.assertEqual([each for each in kinds(second) if each[1] != "same"], changes)
        self.assertEqual({kind for _, kind in kinds(self.export("third", second))}, {"same"})
        self.assertIn(b"out of order", self.run_areg(self.target, 5, "import", second))
        for file in full, second:
            self.new.import_from(file)
        self.assert_copied()

    def test_keep_existing_writes_only_missing_objects(self):
        self.fill(self.old)
        full = self.export("full")
        for name in "large", "small":
            put(self.new, self.prefix + name, b"kept")
        report = self.new.import_from(full, keep_existing=True)
        self.assertEqual((report.kept_count, report.value_count), (2, 3))
        self.assertEqual(self.new.stat_object(self.prefix + "large").size, 4)

    def test_a_cut_or_damaged_file_never_shows_a_part_of_an_object(self):
        put(self.old, self.prefix + "a", LARGE)
        put(self.old, self.prefix + "b", b"after")
        intact = self.export("full").read_bytes()
        put(self.new, self.prefix + "a", b"old")
        for offset in [offset for offset, record in frames(intact) if record[0] in ("put", "piece")][:-1]:
            for data in intact[: offset + 40], intact[: offset + 40] + b"rot" + intact[offset + 43 :]:
                (self.dir / "bad").write_bytes(data)
                self.run_areg(self.target, 1, "import", self.dir / "bad")
                self.assertEqual(self.new.stat_object(self.prefix + "a").size, 3)
        self.assertEqual(self.new.stat_object(self.prefix + "b").size, 5)

    def test_an_interrupted_export_is_continued_within_an_object(self):
        self.fill(self.old)
        intact = self.export("full").read_bytes()
        (self.dir / "full.partial").write_bytes(intact[: 5 * MIB] + intact[-100:])
        full = self.export("full")
        self.assertEqual(self.report.resumed_count, 2)
        self.new.import_from(full)
        self.assert_copied()

    def test_an_object_that_is_collected_during_its_export_is_exported_in_its_next_state(self):
        for name, change in (("deleted", self.old.delete_object), ("replaced", lambda it: put(self.old, it, LARGE))):
            name = self.prefix + name
            put(self.old, name, bytes(40 * MIB))
            command = [harness.program("areg"), "export", "--pool", "objects", "-q", name]
            with subprocess.Popen(command, stdout=subprocess.PIPE, env=harness.environment(self.source.seeds)) as run:
                data = run.stdout.read(MIB)
                change(name)
                self.old.collect(name, now=True)
                (self.dir / "file").write_bytes(data + run.stdout.read())
            self.assertEqual(run.returncode, 0)
            self.assertEqual(len([kind for _, kind in kinds(self.dir / "file") if kind != "piece"]), 2)
            self.new.import_from(self.dir / "file")
            self.assert_copied()

    def test_objects_and_registers_never_enter_a_pool_of_the_other_kind(self):
        put(self.old, self.prefix + "a", b"1")
        harness.must(self.source.areg("put", self.prefix + "a", "1"))
        for source, target in ("objects", "default"), ("default", "objects"):
            self.run_areg(self.source, 0, "export", self.prefix, "--pool", source, "-o", self.dir / source)
            self.assertIn(b"kind", self.run_areg(self.target, 2, "import", "--pool", target, self.dir / source))
        with harness.Cluster(1, "repl:1", name="objects-backup", sync="none") as empty:
            self.assertIn(b"--objects", self.run_areg(empty, 2, "import", self.dir / "objects"))

    def test_memory_does_not_grow_with_the_objects(self):
        put(self.old, self.prefix + "a", bytes(160 * MIB))
        export = "export", self.prefix, "--pool", "objects", "-o", self.dir / "file"
        self.assertLess(peak_memory_bytes(self.source, *export), 128 * MIB)
        self.assertLess(peak_memory_bytes(self.target, "import", self.dir / "file"), 128 * MIB)

    def test_an_object_with_a_lost_piece_is_named_and_the_others_are_exported(self):
        with harness.Cluster(1, "repl:1", name="objects-backup", sync="none", objects=True) as cluster:
            put(client := self.client(cluster), "lost", LARGE)
            put(client, "small", b"1")
            with open(cluster.dir / "s1" / "fragments", "r+b") as file:
                file.seek(6 * MIB)
                file.write(b"rot" * 9000)
            self.assertIn(b"unreadable: lost: ", self.run_areg(cluster, 12, "export", "-o", self.dir / "file"))
        put(self.new, "lost", b"old")
        self.run_areg(self.target, 0, "import", self.dir / "file")
        self.assertEqual([self.new.stat_object(name).size for name in ("lost", "small")], [3, 1])


if __name__ == "__main__":
    harness.main()
