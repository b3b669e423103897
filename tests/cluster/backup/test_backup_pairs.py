"""Export and import where features meet, and the single fields of their files and reports."""

import contextlib
import json
import os
import pathlib
import struct
import subprocess
import time
import unittest
import warnings
import zlib

import harness
from backup.exports import content, frames, numbered, put_all
from library import areg

DECIDED, INCREMENTAL = 1, 4
MIB = 1 << 20


def pack(value):
    """The msgpack of a record."""
    if isinstance(value, list):
        return bytes([0x90 | len(value)]) + b"".join(map(pack, value))
    if isinstance(value, str):
        return bytes([0xA0 | len(value)]) + value.encode()
    if isinstance(value, bytes):
        return struct.pack(">BI", 0xC6, len(value)) + value
    return b"\xc0" if value is None else struct.pack(">BQ", 0xCF, value)


def write_export(path, records):
    data = b""
    for record in map(pack, records):
        head = struct.pack(">BBQBQ", 0x96, 0xCF, 7, 0xCF, len(data))
        head += struct.pack(">BIBI", 0xCE, len(record), 0xCE, zlib.crc32(record))
        data += head + struct.pack(">BI", 0xCE, zlib.crc32(head)) + record
    path.write_bytes(data)
    return path


def records_of(path):
    return [record for _, record in frames(path.read_bytes())]


def setUpModule():
    stack = unittest.enterModuleContext(contextlib.ExitStack())
    options = {"name": "backup-pairs", "sync": "none", "shards": 2}
    features = {"transactional": True, "objects": True, "secure": True}
    Case.cluster = stack.enter_context(harness.Cluster(1, "repl:1", **features, **options))
    Case.plain = stack.enter_context(harness.Cluster(1, "repl:1", **options))


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("backup-pairs")).dir
        self.enterContext(warnings.catch_warnings(action="ignore"))
        self.prefix = f"{zlib.crc32(self.id().encode()):08x}/".encode()
        self.a, self.b, self.c = (self.prefix + name for name in (b"a", b"b", b"c"))
        self.client = self.connect(self.cluster, pool="default")

    def connect(self, cluster, **options):
        return self.enterContext(areg.Client(cluster.seeds, timeout=30, **{"values": ""} | options))

    def export(self, name, since=None, client=None):
        self.report = (client or self.connect(self.cluster)).export_to(self.dir / name, self.prefix, since=since)
        return pathlib.Path(self.dir / name)

    def registers(self, path):
        return [record for record in records_of(path) if record[0] not in ("areg-export", "pool", "end")]

    def interrupt(self, path):
        """Leave what a kill just before the end would."""
        path.with_suffix(".partial").write_bytes(path.read_bytes()[:-10])
        path.unlink()

    def run_areg(self, cluster, exit_code, *words):
        result = cluster.areg(*(word.decode() if isinstance(word, bytes) else word for word in words))
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def limited(self, name, *flags):
        key = harness.keygen(self.cluster.dir, name)
        harness.must(self.cluster.reconfig("allow", "add", name, key, "--prefix", self.prefix.decode(), *flags))
        return self.cluster.with_key(name)


class ContinuedExports(Case):
    def test_a_ttl_is_read_anew_and_a_copied_value_gets_none(self):
        tag = self.client.put(self.a, b"1", ttl=100)
        self.client[self.b] = b"2"
        self.interrupt(self.export("full"))
        self.client.renew(self.a, tag, ttl=5000)
        renewed, lasting = self.registers(self.export("full"))
        self.assertEqual(self.report.resumed_count, 1)
        self.assertTrue(4_000_000 < renewed[7] <= 5_000_000)
        self.assertEqual(lasting, ["put", self.b, list(self.client.stat(self.b).tag), DECIDED, None, b"2"])

    def test_a_copied_value_does_not_get_the_ttl_of_an_earlier_key_in_its_place_of_the_window(self):
        self.client.put(self.a, b"1", ttl=1000)
        put_all(self.client, {self.b + b"%03d" % i: b"2" for i in range(300)})
        self.interrupt(self.export("full"))
        self.assertEqual([record[1] for record in self.registers(self.export("full")) if record[7:]], [self.a])
        self.assertEqual(self.report.resumed_count, 300)

    def test_an_incremental_one_keeps_its_changes_and_deletions(self):
        put_all(self.client, {self.a: b"1", self.b: b"1", self.c: b"1"})
        full = self.export("full")
        self.client[self.a] = b"2"
        del self.client[self.b]
        before = self.registers(second := self.export("second", full))
        self.interrupt(second)
        self.assertEqual(self.registers(self.export("second", full)), before)
        self.assertEqual(self.report.resumed_count, 1)
        flags, base = DECIDED | INCREMENTAL, zlib.crc32(b"1")
        expected = [[kind, flags, base] for kind in ("put", "del", "same")]
        self.assertEqual([[record[0], *record[3:5]] for record in before], expected)

    def test_a_limited_key_continues_with_encrypted_values_logs_and_objects_that_have_changed(self):
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.dir / "values"]))
        client = self.connect(self.cluster, pool="default", values=self.dir / "values")
        objects = self.connect(self.cluster, pool="objects", values=self.dir / "values")
        limit = "--pool", "default", "--pool", "objects"
        reader, writer = (self.connect(self.limited(role, "--role", role, *limit)) for role in ("read", "write"))
        data = {self.a: os.urandom(5 * MIB), self.b: os.urandom(MIB)}

        def put_object(name):
            with objects.open(name, "wb") as file:
                file.write(data[name])

        client[self.a] = b"a secret"
        for i in range(20):
            client.log(self.b).append(numbered(i))
        for name in data:
            put_object(name)
        self.interrupt(self.export("full", client=reader))
        client.log(self.b).append(numbered(20))
        data[self.b] = os.urandom(MIB)
        put_object(self.b)
        full = self.export("full", client=reader)
        self.assertEqual(self.report.resumed_count, 1 + 1 + 7 + 1)  # the value, a part, the large records, an object
        self.assertNotIn(b"a secret", full.read_bytes())

        for key in content(self.client, self.prefix):
            del self.client[key]
        for name in data:
            objects.delete_object(name)
        writer.import_from(full)
        self.assertEqual(client[self.a], b"a secret")
        self.assertEqual([int(record.data) for record in client.log(self.b)], list(range(21)))
        for name in data:
            with objects.open(name) as file:
                self.assertEqual(file.read(), data[name])


class Records(Case):
    def test_a_tombstone_of_a_plain_pool_is_exported_once_and_that_of_a_decided_one_always(self):
        for cluster, expected in (self.plain, [[], ["del"], []]), (self.cluster, [["del"], ["del"], ["same"]]):
            client = self.connect(cluster)
            client[self.a] = b"1"
            first = self.export("first", client=client)
            del client[self.a]
            files = [self.export("full", client=client), second := self.export("second", first, client)]
            files.append(self.export("third", second, client))
            self.assertEqual([[record[0] for record in self.registers(file)] for file in files], expected)

    def test_a_key_that_was_unreadable_or_had_a_ttl_is_exported_again_although_its_tag_is_the_same(self):
        tags = [list(self.client.put(key, b"1")) for key in (self.a, self.b, self.c)]
        earlier = [["lost", self.a, tags[0], 1, 77, None], ["put", self.b, tags[1], 1, None, b"1", None, 1000],
                   ["same", self.c, tags[2], 1, 78, None]]  # fmt: skip
        file = write_export(self.dir / "earlier", [["areg-export", 1, self.prefix, 0, 0], *earlier, ["end"]])
        found = [(record[0], record[4]) for record in self.registers(self.export("second", file))]
        self.assertEqual(found, [("put", 77), ("put", zlib.crc32(b"1")), ("same", 78)])

    def test_an_earlier_export_with_keys_out_of_order_or_outside_its_prefix_is_refused(self):
        for keys in [self.b, self.a], [self.a, self.a], [b"\xff"]:
            records = [["put", key, [1, 1], 0, None, b""] for key in keys]
            file = write_export(self.dir / "earlier", [["areg-export", 1, self.prefix, 0, 0], *records, ["end"]])
            self.assertRaisesRegex(areg.Error, "out of order", self.export, "second", file)

    def test_a_chain_goes_on_neither_in_a_pool_of_another_kind_nor_in_one_pool_of_the_cluster_file(self):
        records = [["areg-export", 1, self.prefix, 0, 0], ["pool", "objects", "repl:1", 2, 0], ["end"]]
        file = write_export(self.dir / "file", records)
        self.assertRaisesRegex(areg.Error, "another kind", self.export, "next", file)
        full = self.export("full", client=self.client)
        self.assertRaisesRegex(areg.Error, "cannot be incremental", self.export, "next", full, self.client)

    def test_a_later_format_is_refused_and_unknown_flags_and_fields_are_ignored(self):
        later = write_export(self.dir / "later", [["areg-export", 2, "other fields"], ["end"]])
        self.assertIn(b"has format 2", self.run_areg(self.plain, 8, "import", later).stderr)
        header = ["areg-export", 1, self.prefix, 0, 0, None, 0, 0, 0, 1 << 20, b"", ["c", 1, [1], 0, "more"], "more"]
        value = ["put", self.a, [5000, 1], 1 << 20, None, b"1", None, None, "more"]
        file = write_export(self.dir / "file", [header, value, ["end", 0, 0, 1 << 20, "more"]])
        (client := self.connect(self.plain)).import_from(file)
        self.assertGreater(client.stat(self.a).tag.z, 5000)

    def test_a_record_with_an_empty_key_or_an_impossible_tag_is_damage(self):
        for key, z in (b"", 1), (self.a, 1 << 60):
            records = [["areg-export", 1, b"", 0, 0], ["put", key, [z, 1], 0, None, b""], ["end"]]
            self.run_areg(self.plain, 1, "import", "--check", write_export(self.dir / "file", records))

    def test_tags_of_a_decided_pool_leap_by_the_floor_the_gap_and_the_age_of_the_export(self):
        hour_us, begin_ms = 3600 * 10**6, int(time.time() * 1000) - 3600_000
        records = [["put", self.a, [1, 1], DECIDED, None, b""], ["put", self.b, [1 << 46, 1], DECIDED, None, b""]]
        header = ["areg-export", 1, self.prefix, 0, begin_ms, None, 1 << 45]
        (client := self.connect(self.plain)).import_from(write_export(self.dir / "file", [header, *records, ["end"]]))
        for key, z in (self.a, 1 << 45), (self.b, 1 << 46):
            self.assertTrue(hour_us < client.stat(key).tag.z - z - (1 << 40) < 2 * hour_us)

    def test_the_journal_of_imports_is_not_exported(self):
        self.client[self.a] = b"1"
        self.connect(self.cluster).import_from(self.export("full"))
        self.assertEqual([record[1] for record in self.registers(self.export("again"))], [self.a])


class Imports(Case):
    def test_keep_existing_never_deletes_and_gives_a_missing_key_its_ttl(self):
        objects = self.connect(self.cluster, pool="objects")
        self.client[self.a] = b"1"
        objects.open(self.a, "wb").close()
        full = self.export("full")
        del self.client[self.a]
        objects.delete_object(self.a)
        self.client.put(self.b, b"2", ttl=1000)
        second = self.export("second", full)
        self.client[self.a] = b"new"
        objects.open(self.a, "wb").close()
        del self.client[self.b]
        self.run_areg(self.cluster, 0, "import", second, "--keep-existing", "--force")
        self.assertEqual((self.client[self.a], objects.stat_object(self.a).size), (b"new", 0))
        self.assertTrue(900 < self.client.ttl(self.b) <= 1000)

    def test_a_damaged_file_does_not_count_as_imported_and_an_increment_without_its_header_needs_force(self):
        client = self.connect(self.plain)
        put_all(client, {self.a: b"1", self.b: b"1"})
        full = self.export("full", client=client)
        second = self.export("second", full, client)
        (self.dir / "cut").write_bytes(full.read_bytes()[:-1])
        self.run_areg(self.plain, 1, "import", self.dir / "cut")
        self.assertIn(b"is incomplete", self.run_areg(self.plain, 5, "import", second).stderr)
        self.run_areg(self.plain, 0, "import", full)
        (self.dir / "headless").write_bytes(b"rot" + second.read_bytes()[3:])
        self.assertIn(b"header is damaged", self.run_areg(self.plain, 5, "import", self.dir / "headless").stderr)
        self.run_areg(self.plain, 1, "import", self.dir / "headless", "--force")

    def test_an_entry_of_a_failed_import_that_shows_up_after_its_repetition_does_not_block_the_chain(self):
        client = self.connect(self.plain)
        # Tags can be much higher in the shard of a progress entry. A first entry is written again by the repetition.
        for offset, write_count in (1, 100), (0, 3):
            self.prefix = self.b + b"%d" % offset
            client.put(self.prefix + b"a", b"1")
            full = self.export("full", client=client)
            late_entry = self.prefix + b"\0areg-import.%016x.%016x.o" % (self.report.id, offset)
            second = self.export("second", full, client)
            client.import_from(full)
            for _ in range(write_count):
                client.delete(late_entry)
            client.import_from(second)

    def test_a_completion_that_shows_up_late_does_not_hide_an_interrupted_import_of_another_export(self):
        client = self.connect(self.plain)
        client.put(self.a, b"1")
        full = self.export("full", client=client)
        entry = self.prefix + b"\0areg-import.%016x." % self.report.id
        second = self.export("second", full, client)
        (self.dir / "cut").write_bytes(self.export("other", client=client).read_bytes()[:-1])
        client.delete(entry + b"0000000000000000.o")
        self.run_areg(self.plain, 1, "import", self.dir / "cut")
        for _ in range(66):  # Up to the tag of a completion that follows the first entry.
            client.delete(entry + b"ffffffffffffffff.o")
        self.assertIn(b"is incomplete", self.run_areg(self.plain, 5, "import", second).stderr)

    def test_an_import_continues_only_in_the_same_mode_and_skips_only_what_is_still_there(self):
        client = self.connect(self.plain)
        keep = {"keep_existing": True}
        cases = [(b"o", {}, None, 1), (b"o", {"force": True}, None, 0), (b"o", keep, None, 0), (b"k", keep, None, 1),
                 (b"o", {}, lambda: client.put(self.a, b"later"), 0), (b"k", keep, lambda: client.delete(self.a), 0)]
        for index, (mode, options, change, resumed_count) in enumerate(cases):
            self.prefix = self.b + b"%d" % index
            self.a = self.prefix + b"a"
            put_all(client, {self.a: b"1", self.prefix + b"b": b"1"})
            full = self.export("full", client=client)
            offsets = [offset for offset, record in frames(full.read_bytes()) if record[0] == "put"]
            # The entry of an import that was killed after its first key.
            client.delete(self.prefix + b"\0areg-import.%016x.%016x.%s" % (self.report.id, offsets[1], mode))
            if change:
                change()
            self.assertEqual(client.import_from(full, **options).resumed_count, resumed_count, index)
            self.assertEqual(client[self.a], b"1")

    def test_a_head_with_a_later_trim_or_other_records_stays_and_a_plain_value_gives_way_to_a_log(self):
        log = self.client.log(self.a)
        log.extend([b"0", b"1"])
        head = self.client[self.a]
        log.extend([b"2", b"3"])
        self.client.export_to(full := self.dir / "full", self.prefix)
        log.trim(2)
        said = self.run_areg(self.cluster, 5, "import", full).stderr
        self.assertRegex(said, rb"(?s)later records or trims.*1 skipped")
        self.client[self.a] = head
        log.append(b"other")
        self.assertIn(b"other records", self.run_areg(self.cluster, 5, "import", full).stderr)
        self.assertEqual([record.data for record in log], [b"0", b"1", b"other"])
        self.client[self.a] = b"no log"
        self.client.import_from(full)
        self.assertEqual(len(list(log)), 4)

    def test_a_log_that_changes_during_its_import_keeps_its_records(self):
        log = self.client.log(self.a)
        log.append(b"first")
        log.append(bytes(5000))
        data = self.export("full", client=self.client).read_bytes()
        del self.client[record := self.client.list_keys(self.a + b"\0")[0].key]
        del self.client[self.a]
        cut = [offset for offset, _ in frames(data)][-2]
        command, variables = [harness.program("areg"), "import", "-"], harness.environment(self.cluster.seeds)
        with subprocess.Popen(command, 0, stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=variables) as process:
            process.stdin.write(data[:cut])
            harness.wait_until(lambda: record in self.client, 30, "the import has read the head")
            log.append(b"meanwhile")
            self.assertIn(b"has changed during the import", process.communicate(data[cut:], 30)[1])
        self.assertEqual((process.returncode, [record.data for record in log]), (5, [b"meanwhile"]))

    def import_around_compaction(self, data, cut, awaited_key, *flags):
        """The import gets the rest of its file only after it has written a key, and a compaction has ended."""
        command = [harness.program("areg"), "import", *flags, "-"]
        variables = harness.environment(self.cluster.seeds)
        with subprocess.Popen(command, 0, stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=variables) as process:
            process.stdin.write(data[:cut])
            harness.wait_until(lambda: awaited_key in self.client, 30, "the import has written the key")
            for _ in range(2):
                harness.must(self.cluster.reconfig("pool", "compact", "default"))
            said = process.communicate(data[cut:], 30)[1]
        self.assertEqual(process.returncode, 0, said)

    def test_a_compaction_during_the_import_of_a_log_is_no_change_of_the_log(self):
        log = self.client.log(self.a)
        log.append(bytes(5000))
        data = self.export("full", client=self.client).read_bytes()
        del self.client[record := self.client.list_keys(self.a + b"\0")[0].key]
        del self.client[self.a]
        self.import_around_compaction(data, [offset for offset, _ in frames(data)][-2], record)
        self.assertEqual([record.data for record in log], [bytes(5000)])

    def test_keep_existing_brings_back_a_missing_key_during_a_compaction(self):
        self.client.log(self.a).append(b"first")
        self.client[self.b] = b"value"
        data = self.export("full", client=self.client).read_bytes()
        del self.client[self.a]
        del self.client[self.b]
        self.import_around_compaction(data, [offset for offset, _ in frames(data)][-1], self.a, "--keep-existing")
        self.assertEqual(self.client[self.b], b"value")

    def test_an_incremental_export_frees_what_was_trimmed_or_deleted(self):
        copy, last = self.connect(self.plain), None
        log = self.client.log(self.a)
        positions = [log.append(numbered(i)) for i in range(30)]
        for i, words in enumerate([["tail"], ["trim", "--before", positions[20]], ["del"]]):
            self.run_areg(self.cluster, 0, "log", *words, self.a)
            last = self.export(str(i), last)
            self.assertEqual(self.report.deleted_count, i == 2)
            harness.must(self.plain.areg("import", last, "--pool", "default"))
            self.assertEqual(content(copy, self.prefix), content(self.client, self.prefix))

    def test_an_object_is_exported_without_its_open_uploads_and_needs_its_own_pieces(self):
        objects = self.connect(self.cluster, pool="objects")
        with objects.open(self.a, "wb") as file:
            file.write(bytes(5 * MIB))
        bare = records_of(self.export("bare", client=objects))
        objects.create_upload(self.a)
        header, pool, name, first, second, end = records_of(self.export("full", client=objects))
        self.assertEqual((name, first[4], second[4]), (bare[2], 1, 2))
        other = [*second[:2], [1, 1], *second[3:]]
        for pieces in [first, other], [second, first], [first]:
            write_export(self.dir / "bad", [header, pool, name, *pieces, end])
            said = self.run_areg(self.cluster, 1, "import", self.dir / "bad").stderr
            self.assertIn(b"lacks some of its pieces", said)

    def test_a_log_whose_head_is_damaged_or_whose_parts_are_in_a_missing_file_is_skipped(self):
        for i in range(20):
            self.client.log(self.a).append(numbered(i))
        self.client.export_to(full := self.dir / "full", self.prefix)
        (self.dir / "cut").write_bytes(full.read_bytes()[: [offset for offset, _ in frames(full.read_bytes())][-2]])
        self.assertIn(b"the head of this log", self.run_areg(self.plain, 1, "import", self.dir / "cut").stderr)
        self.assertNotIn(self.a, self.connect(self.plain))
        second = self.export("second", self.export("full"))
        self.connect(self.cluster).import_from(self.dir / "full")
        self.run_areg(self.cluster, 0, "log", "del", self.a)
        self.assertIn(b"that an earlier export has", self.run_areg(self.cluster, 5, "import", second).stderr)

    def test_an_import_of_later_records_keeps_the_clusters_later_trim(self):
        log = self.client.log(self.a)
        positions = [log.append(b"%d" % i) for i in range(3)]
        head = self.client[self.a]
        log.append(b"3")
        self.client.export_to(self.dir / "full", self.prefix)
        self.client[self.a] = head
        log.trim(positions[2])
        self.client.import_from(self.dir / "full")
        self.assertEqual([record.data for record in log], [b"2", b"3"])

    def test_encrypted_values_and_objects_never_enter_another_pool(self):
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.dir / "values"]))
        self.connect(self.cluster, values=self.dir / "values")[self.a] = b"a secret"
        with self.connect(self.cluster, pool="objects", values=self.dir / "values").open(self.a, "wb") as file:
            file.write(b"a secret")
        for pool, kind in ("default", "--transactional"), ("objects", "--objects"):
            harness.must(self.plain.reconfig("pool", "create", f"{pool}2", "--code", "repl:1", kind, "--force"))
            self.run_areg(self.cluster, 0, "export", self.prefix, "--pool", pool, "-o", self.dir / pool)
            said = self.run_areg(self.plain, 2, "import", self.dir / pool, "--pool", f"{pool}2").stderr
            self.assertIn(b"bound to their pool", said)


class Commands(Case):
    def test_reports_have_each_count_in_its_place(self):
        client = self.connect(self.plain)
        put_all(client, {self.prefix + b"%d" % i: b"1234" for i in range(6)})
        full = self.export("full", client=client)
        since, begin_ms = f"{self.report.id:016x}", time.time() * 1000
        client[self.prefix + b"0"] = b"12345"
        for i in b"1", b"2":
            del client[self.prefix + i]
        second = self.dir / "second"
        result = self.run_areg(self.plain, 0, "export", self.prefix, "--since", full, "-o", second, "--json")
        document = json.loads(result.stdout)
        self.assertTrue(begin_ms - 1 <= document["begin_ms"] <= time.time() * 1000)
        counts = {"values": 1, "value_bytes": 5, "deleted": 2, "unchanged": 3, "file_bytes": second.stat().st_size}
        zeros = dict.fromkeys(["kept", "resumed", "plain", "unreadable", "damaged", "skipped"], 0)
        zeros |= {"consistent": False, "has_setup": False, "missing_shards": 0, "pause_ms": 0}
        zeros |= {"missing_instants": 0, "half_restored": False}
        ids = {"id": f"{areg.check_export(second).id:016x}", "since": since, "begin_ms": document["begin_ms"]}
        status = self.plain.status()["s1"]["status"]
        ids |= {"cluster": status["cluster"], "cluster_id": status["genesis"][:16]}
        self.assertEqual(document, {"v": 1, "problems": [], "error": None} | ids | counts | zeros)
        checked = self.run_areg(self.plain, 0, "import", "--check", second, "--json")
        self.assertEqual(json.loads(checked.stdout), document)
        when = time.strftime("%F %T UTC", time.gmtime(document["begin_ms"] // 1000))
        summary = f"1 value (5 B), 2 deleted, 3 unchanged; export {ids['id']} of {when}, since {since}".encode()
        self.assertIn(b"exported " + summary, result.stderr)
        self.assertIn(b"intact: " + summary, self.run_areg(self.plain, 0, "import", "--check", second).stdout)

        document = json.loads(self.run_areg(self.plain, 0, "import", full, "--keep-existing", "--json").stdout)
        self.assertEqual((document["values"], document["kept"], document["since"]), (2, 4, None))
        self.run_areg(self.plain, 0, "import", second, "--keep-existing")
        del self.connect(self.plain)[next(row[1] for _, row in frames(second.read_bytes()) if row[0] == "same")]
        said = self.run_areg(self.plain, 1, "import", second, "--keep-existing").stderr
        self.assertIn(b"only in an earlier export", said)
        self.assertEqual(self.run_areg(self.plain, 0, "import", full, "-q").stderr, b"")

    def test_a_failure_is_one_document_with_its_problems(self):
        self.connect(self.plain)[self.a] = b"1"
        intact = self.export("full", client=self.connect(self.plain)).read_bytes()
        offsets = [offset for offset, record in frames(intact) if record[0] in ("put", "end")]
        (self.dir / "bad").write_bytes(intact[: offsets[1] - 1] + b"!" + intact[offsets[1] :] + b"more")
        document = json.loads(self.run_areg(self.plain, 1, "import", "--check", self.dir / "bad", "--json").stdout)
        self.assertEqual((document["error"], document["damaged"], document["values"]), ("AREG_ECORRUPT", 2, 0))
        problems = [(problem["kind"], problem["offset"]) for problem in document["problems"]]
        self.assertEqual(problems, [("damaged", offsets[0]), ("damaged", len(intact))])
        said = self.run_areg(self.plain, 1, "import", "--check", self.dir / "bad").stdout
        self.assertIn(b"damaged; intact are: 0", said)

    def test_an_export_keeps_off_a_terminal_and_reads_the_earlier_one_from_stdin(self):
        self.run_areg(self.plain, 2, "export", "--json")
        command, variables = [harness.program("areg"), "export"], harness.environment(self.plain.seeds)
        with contextlib.ExitStack() as stack:
            for fd in (terminal := os.openpty()):
                stack.callback(os.close, fd)
            result = subprocess.run(command, stdout=terminal[1], stderr=subprocess.PIPE, env=variables, timeout=30)
        self.assertEqual(result.returncode, 2)
        self.connect(self.plain)[self.a] = b"1"
        earlier = self.run_areg(self.plain, 0, "export", self.prefix).stdout
        words = "export", self.prefix.decode(), "--since", "-", "-o", self.dir / "file"
        harness.must(self.plain.areg(*words, stdin=earlier))
        self.assertEqual([record[0] for record in self.registers(self.dir / "file")], ["same"])

    def test_an_export_into_a_closed_pipe_says_that_it_is_incomplete(self):
        self.connect(self.plain)[self.a] = bytes(MIB)
        with harness.start([harness.program("areg"), "export", self.prefix.decode()], self.plain.seeds) as process:
            process.stdout.close()
            self.assertIn(b"the output is incomplete", process.stderr.read())
        self.assertEqual(process.returncode, 1)


if __name__ == "__main__":
    harness.main()
