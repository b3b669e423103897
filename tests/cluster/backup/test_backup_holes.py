"""Logs, queues and objects that lack a register: export and scrub name them, and an import fills the holes."""

import contextlib
import json
import re
import shlex
import unittest
import warnings
import zlib

import harness
from backup.exports import frames, numbered
from library import areg

MIB = 1 << 20
COUNT = 45  # of records: two sealed parts, and large records in them and in the head


def setUpModule():
    stack = unittest.enterModuleContext(contextlib.ExitStack())
    options = {"name": "backup-holes", "sync": "none", "transactional": True}
    Logs.source, Logs.target = (stack.enter_context(harness.Cluster(1, "repl:1", **options)) for _ in range(2))


def records(log):
    return [int(record.data) for record in log.read()]


def fill(log, begin=0, end=COUNT):
    for i in range(begin, end):
        log.append(numbered(i))


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("backup-holes")).dir
        self.enterContext(warnings.catch_warnings(action="ignore"))

    def client(self, cluster, **options):
        return self.enterContext(areg.Client(cluster.seeds, timeout=30, **{"values": ""} | options))

    def value_keys(self):
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.dir / "values"]))
        return self.dir / "values"

    def said(self, result, exit_code):
        text = (result.stdout + result.stderr).decode(errors="replace")
        self.assertEqual(result.returncode, exit_code, text)
        return text

    def problem_of(self, call, *arguments, **options):
        """The last problem of a call that has gone through the whole file, and failed."""
        with self.assertRaises(areg.Incomplete) as caught:
            call(*arguments, **options)
        self.assertIsInstance(caught.exception.__cause__, areg.Corrupt)
        return [problem for problem in caught.exception.report.problems if problem.key][-1]


class Logs(Case):
    def setUp(self):
        super().setUp()
        self.name = f"{zlib.crc32(self.id().encode()):08x}/log".encode()
        self.old, self.new = self.client(self.source), self.client(self.target)
        self.log = self.old.log(self.name)

    def export(self, name, since=None, client=None):
        self.report = (client or self.old).export_to(self.dir / name, self.name, since=since)
        return self.dir / name

    def part(self, number):
        return next(key.key for key in self.old.list_keys(self.name + b"\0part") if key.key.endswith(b".%d" % number))

    def record(self, number, client=None):
        keys = [key.key for key in self.old.list_keys(self.name + b"\0record")]
        return next(key for key in keys if (client or self.old)[key] == numbered(number))

    def compact(self):
        for _ in range(2):
            harness.must(self.source.reconfig("pool", "compact", "default"))

    def test_each_kind_of_hole_fails_every_export_until_an_import_has_filled_it(self):
        fill(self.log)
        full = self.export("full")
        kinds = [[self.record(0)], [self.record(42)], [self.part(0)], [self.part(1), self.record(18), self.record(3)]]
        for i, keys in enumerate(kinds):
            last = self.export("last", full)
            for key in keys:
                del self.old[key]
            self.assertRaises(areg.Corrupt, records, self.log)
            for name, since in ("broken", None), ("second", last), ("third", self.dir / "second"):
                problem = self.problem_of(self.export, name, since)
                self.assertEqual((problem.kind, problem.key), ("unreadable", self.name))
            self.assertIn("the log lacks", self.problem_of(self.old.import_from, self.dir / "broken").message)
            self.problem_of(self.old.import_from, last, keep_existing=True, force=True)
            report = self.old.import_from(full, keep_existing=i % 2, force=True)
            self.assertEqual((report.value_count, records(self.log)), (len(keys), list(range(COUNT))))
            self.export("fourth", self.dir / "third")

    def test_one_import_of_a_chain_fills_the_holes_and_fails_only_for_those_that_remain(self):
        fill(self.log)
        chain = [full := self.export("full"), self.export("last", full)]
        for key in self.part(1), self.record(18), self.record(3):
            del self.old[key]
        self.said(self.source.areg("import", "--keep-existing", *chain), 0)
        self.assertEqual(records(self.log), list(range(COUNT)))
        fill(self.log, COUNT, 61)
        del self.old[self.record(60)]
        self.assertIn("the log lacks", self.said(self.source.areg("import", "--keep-existing", *chain), 1))

    def test_holes_without_tombstones_are_found_and_filled_in_a_log_that_has_gone_on(self):
        fill(self.log)
        full = self.export("full")
        fill(self.log, COUNT, 60)
        self.log.trim([record.position for record in self.log.read()][20])
        for key in self.record(21), self.part(1):
            del self.old[key]
        self.old.log(bare := self.name[:-1]).append(numbered(0))  # Only the value of its head will show this log.
        del self.old[self.old.list_keys(bare + b"\0")[0].key]
        self.compact()
        findings = json.loads(self.source.reconfig("scrub", "--json").stdout)["findings"]
        self.assertLessEqual({bare, self.name}, {it["name"].encode() for it in findings if it["is_broken"]})
        before = {key.key for key in self.old.list_keys(self.name)}
        self.problem_of(self.export, "second", full)
        self.old.import_from(full, keep_existing=True)
        self.assertEqual(records(self.log), list(range(20, 60)))
        self.assertEqual(len({key.key for key in self.old.list_keys(self.name)} - before), 2)  # nothing trimmed

    def test_a_log_that_is_skipped_because_it_is_further_has_its_holes_filled(self):
        fill(self.log)
        full = self.export("full")
        self.log.append(numbered(COUNT))
        del self.old[self.record(3)]
        self.assertIn("the cluster has later", self.said(self.source.areg("import", full), 5))
        self.assertEqual(records(self.log), list(range(COUNT + 1)))

    def test_a_hole_is_never_filled_from_a_log_that_has_forked(self):
        self.log.append(b"0")
        self.new.import_from(self.export("first"))
        fill(self.log)
        fill(self.new.log(self.name), 100, 100 + COUNT)
        del self.new[self.part(1)]
        self.problem_of(self.new.import_from, self.export("full"), keep_existing=True)
        self.assertNotIn(self.part(1), self.new)

    def test_the_former_file_is_kept_and_a_chain_with_a_broken_export_restores_the_whole_log(self):
        fill(self.log)
        full = self.export("full")
        intact = full.read_bytes()
        for key in self.record(3), self.part(1):
            del self.old[key]
        self.log.append(numbered(COUNT))
        self.problem_of(self.export, "second", full)
        said = self.said(self.source.areg("export", self.name.decode(), "-o", full), 12)
        self.assertIn(f"unreadable: {self.name.decode()}: the log lacks 2 of its registers, from position 4 on", said)
        (kept,) = self.dir.glob("full.before-*")
        self.assertEqual(kept.read_bytes(), intact)
        for file in kept, self.dir / "second":
            self.new.import_from(file)
        self.assertEqual(records(self.new.log(self.name)), list(range(COUNT + 1)))

        harness.must(self.source.areg(*shlex.split(re.search(r"with: areg (log trim.*)", said)[1])))
        self.assertEqual(records(self.log)[-1], COUNT)
        self.export("third", self.dir / "second")

    def test_an_unchanged_log_with_a_trim_is_whole_and_its_values_are_left_out(self):
        fill(self.log)
        last = self.export("full")
        for i, position in enumerate([record.position for record in self.log.read()][1::11]):
            self.log.trim(position)
            last = self.export(str(i), last)
            self.assertEqual((self.report.problems, self.report.value_count), ([], 1))
        self.assertEqual([record[3] & 64 for _, record in frames(last.read_bytes()) if self.name in record[1:2]], [64])

    def test_an_encrypted_log_is_checked_with_its_keys_and_without_them_as_far_as_possible(self):
        keyed = self.client(self.source, values=self.value_keys())
        fill(log := keyed.log(self.name))
        full = self.export("full")
        self.export("file")
        del self.old[self.record(3, keyed)]
        self.assertIn("the log lacks 1", self.problem_of(self.export, "other", client=keyed).message)
        for name, since in ("file", None), ("file", None), ("second", full), ("third", self.dir / "second"):
            self.assertIn("has lost 1", self.problem_of(self.export, name, since).message)
        log.append(numbered(COUNT))
        blind = self.export("blind", full)
        self.assertEqual([(problem.kind, problem.key) for problem in self.report.problems], [("doubt", self.name)])
        self.problem_of(self.export, "later", blind, keyed)

        copy = self.client(self.target, values=self.dir / "values")
        for file in full, blind:  # The second one has the hole as a deletion.
            copy.import_from(file)
        self.assertEqual(records(copy.log(self.name)), list(range(COUNT + 1)))
        self.assertIn("value keys", self.problem_of(self.old.import_from, full, keep_existing=True).message)
        keyed.import_from(full, keep_existing=True)
        self.assertEqual(records(log), list(range(COUNT + 1)))

    def test_a_log_without_its_head_gets_a_warning_and_keeps_the_file_that_has_the_head(self):
        fill(self.log)
        intact = self.export("full").read_bytes()
        del self.old[self.name]
        for step in lambda: None, self.compact:
            step()
            (self.dir / "full").write_bytes(intact)
            for kinds in ["doubt", "file_kept"], ["doubt"]:
                self.export("full")
                self.assertEqual([problem.kind for problem in self.report.problems], kinds)
        self.old.import_from(next(self.dir.glob("full.before-*")), keep_existing=True)
        self.assertEqual(records(self.log), list(range(COUNT)))

    def test_an_old_head_is_named_and_a_later_export_mends_it(self):
        fill(self.log, 0, 3)
        head = self.old[self.name]
        fill(self.log, 3)
        full = self.export("full")
        self.old[self.name] = head
        self.assertIn("older head", self.problem_of(self.export, "broken").message)
        self.assertIn("older head", self.problem_of(self.old.import_from, full, keep_existing=True).message)
        self.old.import_from(full)
        self.assertEqual(records(self.log), list(range(COUNT)))

    def test_log_del_removes_the_parts_of_a_log_without_its_head_and_no_other_key(self):
        fill(self.log)
        del self.old[self.name]
        self.old[other := self.name + b"\0other"] = b"1"
        self.said(self.source.areg("log", "del", self.name.decode()), 0)
        self.assertEqual([key.key for key in self.old.list_keys(self.name)], [other])

    def test_a_log_with_a_long_name_is_checked_too(self):
        self.name += b"'" * 900
        fill(self.old.log(self.name))
        full = self.export("full")
        del self.old[self.record(3)]
        self.assertIn("areg log trim LOG --before 5", self.problem_of(self.export, "second", full).message)
        self.old.import_from(full, keep_existing=True)
        self.assertEqual(records(self.old.log(self.name)), list(range(COUNT)))

    def test_a_part_with_other_content_is_a_hole(self):
        fill(self.log)
        self.old[self.part(1)] = self.old[self.part(0)]
        self.assertIn("from position 65537 on", self.problem_of(self.export, "broken").message)


class Trims(Case):
    def test_an_import_keeps_a_later_trim_in_the_pool_of_its_log_and_trims_no_other_log(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.enterContext(harness.Cluster(1, "repl:1", **options)) for _ in range(2))
        for cluster in source, target:
            harness.must(cluster.reconfig("pool", "create", "named", "--code", "repl:1", "--transactional", "--force"))
        full, second = self.dir / "full", self.dir / "second"
        for name, values in ("plain", ""), ("encrypted", self.value_keys()):
            with self.subTest(name):
                exporter, importer = self.client(source, values=values), self.client(target, values=values)
                old, new = (self.client(each, pool="named", values=values).log(name) for each in (source, target))
                fill(namesake := importer.log(name))
                fill(old)
                exporter.export_to(full, name)
                fill(old, COUNT, COUNT + 1)
                exporter.export_to(second, name, since=full)
                importer.import_from(full)
                new.trim(new.tail().last)
                for _ in range(2):  # The tombstones are dropped.
                    harness.must(target.reconfig("pool", "compact", "named"))
                importer.import_from(second)
                self.assertEqual(records(namesake), list(range(COUNT)))
                self.assertEqual(records(new), [COUNT - 1, COUNT])

    def test_an_import_leaves_a_long_queue_alone_whose_jobs_were_taken_in_the_cluster(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.client(self.enterContext(harness.Cluster(1, "repl:1", **options))) for _ in range(2))
        full, second = self.dir / "full", self.dir / "second"
        old, new = (each.queue("jobs", long=True) for each in (source, target))
        count = 200
        for number in range(count):
            old.push(numbered(number))
        source.export_to(full)
        old.push(numbered(count))
        source.export_to(second, since=full)
        target.import_from(full)
        for _ in range(count - 50):
            new.take().finish()
        with self.assertRaises(areg.Incomplete):
            target.import_from(second)
        self.assertEqual([int(job.data) for job in iter(new.take, None)], list(range(count - 50, count)))

    def test_a_queue_that_lacks_large_jobs_of_an_earlier_export_gets_its_head_and_goes_on_growing(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.enterContext(harness.Cluster(1, "repl:1", **options)) for _ in range(2))
        exporter, importer = self.client(source), self.client(target)
        full, second = self.dir / "full", self.dir / "second"
        old, new = (each.queue("jobs", long=True) for each in (exporter, importer))
        for number in range(8):
            old.push((b"%d" % number).ljust(50_000))
        exporter.export_to(full)
        for number in range(8, 30):
            old.push(numbered(number))
        exporter.export_to(second, since=full)
        importer.import_from(full)
        for _ in range(6):
            new.take().finish()
        for _ in range(2):  # The tombstones are dropped.
            harness.must(target.reconfig("pool", "compact", "default"))
        self.assertIn("--keep-existing --force", self.said(target.areg("import", second), 1))
        for number in range(30, 60):
            new.push(numbered(number))
        importer.import_from(full, keep_existing=True, force=True)
        self.assertEqual([int(job.data) for job in iter(new.take, None)], list(range(60)))

    def test_without_value_keys_the_last_part_of_a_log_never_counts_as_a_trimmed_one(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.enterContext(harness.Cluster(1, "repl:1", **options)) for _ in range(2))
        values = self.value_keys()
        log = self.client(source, values=values).log("log")
        full, short, long, cut = (self.dir / name for name in ("full", "short", "long", "cut"))
        fill(log)
        self.said(source.areg("export", "-o", full), 0)
        fill(log, COUNT, COUNT + 1)
        self.said(source.areg("export", "--since", full, "-o", short), 0)
        fill(log, COUNT + 1, 2 * COUNT)
        self.said(source.areg("export", "--since", full, "-o", long), 0)
        head_offset = next(offset for offset, record in frames(long.read_bytes()) if record[:2] == ["put", b"log"])
        cut.write_bytes(long.read_bytes()[:head_offset])
        self.said(target.areg("import", full), 0)
        self.said(target.areg("import", cut), 1)  # The cluster has later parts now, but still the head of `full`.
        self.assertIn("has later parts", self.said(target.areg("import", short, "--force"), 5))
        self.said(target.areg("import", long, "--force"), 0)
        self.assertEqual(records(self.client(target, values=values).log("log")), list(range(2 * COUNT)))

    def test_an_import_can_be_repeated_if_the_file_has_a_part_that_its_queue_has_trimmed(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.client(self.enterContext(harness.Cluster(1, "repl:1", **options))) for _ in range(2))
        queue = source.queue("jobs", long=True)
        for number in range(200):
            queue.push(numbered(number))
        inner = {entry.key: source.get(entry.key) for entry in source.list_keys("jobs\0")}
        for _ in range(150):
            queue.take().finish()
        trimmed = inner.keys() - {entry.key for entry in source.list_keys("jobs\0")}
        self.assertTrue(trimmed)
        for key in trimmed:  # As after a worker that has died before its deletes.
            source.put(key, inner[key])
        source.export_to(self.dir / "full")
        target.import_from(self.dir / "full")
        for key in trimmed:
            target.delete(key)
        target.import_from(self.dir / "full")
        self.assertEqual([int(job.data) for job in iter(target.queue("jobs").take, None)], list(range(150, 200)))

    def test_a_chain_restores_a_log_whose_deleted_parts_a_compaction_has_dropped(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True}
        source, target = (self.enterContext(harness.Cluster(1, "repl:1", **options)) for _ in range(2))
        keys = {"plain": "", "encrypted": self.value_keys()}
        logs = [self.client(source, values=values).log(name) for name, values in keys.items()]
        fill(self.client(source).log("deleted"))
        full, second = self.dir / "full", self.dir / "second"
        for log in logs:
            fill(log)
        self.said(source.areg("export", "-o", full), 0)
        for log in logs:
            log.trim(log.tail().last)
            fill(log, COUNT, 2 * COUNT)
        harness.must(source.areg("log", "del", "deleted"))
        for _ in range(2):
            harness.must(source.reconfig("pool", "compact", "default"))
        self.said(source.areg("export", "--since", full, "-o", second), 0)
        for file in full, second:
            self.said(target.areg("import", file), 0)
        for name, values in keys.items():
            self.assertEqual(records(self.client(target, values=values).log(name)), list(range(COUNT - 1, 2 * COUNT)))
        self.assertEqual([key for key in self.client(target).list_keys("deleted") if b"record" not in key.key], [])


class Rescue(Case):
    def lose(self, cluster, *marks):
        """Damage the only fragments that have these bytes."""
        with open(cluster.dir / "s1" / "fragments", "r+b") as file:
            data = file.read()
            for mark in marks:
                file.seek(data.index(mark))
                file.write(b"rot")

    def test_scrub_and_export_name_what_a_rescue_has_broken_and_an_import_mends_it(self):
        options = {"name": "backup-holes", "sync": "none", "transactional": True, "objects": True}
        cluster = self.enterContext(harness.Cluster(1, "repl:1", **options))
        harness.must(cluster.reconfig("pool", "create", "named", "--code", "repl:1", "--transactional", "--force"))
        client, objects = self.client(cluster, pool="named"), self.client(cluster, pool="objects")
        values = {name: (name + "!").encode() * 4000 for name in ("log", "queue", "broken", "later", "small")}
        client.log("log").extend([b"first", values["log"], b"last"])
        client.log("whole").append(bytes(5000))
        for job in bytes(5000), values["queue"], b"last":
            client.queue("queue", long=True).push(job)

        def put(name, data):
            with objects.open(name, "wb") as file:
                file.write(data)

        put("broken", data := bytes(4 * MIB) + values["broken"])
        put("later", bytes(MIB))
        put("whole", bytes(MIB))
        put("small", values["small"])
        full, second = self.dir / "full", self.dir / "second"
        self.said(cluster.areg("export", "-o", full), 0)
        put("later", bytes(MIB) + values["later"])
        self.assertNotIn("broken", self.said(cluster.reconfig("scrub"), 0))

        self.lose(cluster, *(value[:100] for value in values.values()))
        self.said(cluster.reconfig("scrub", "s1"), 12)
        self.said(cluster.reconfig("rescue", "--on-lost", "delete", "--force"), 0)
        self.said(cluster.reconfig("scrub", "s1"), 0)
        said = self.said(cluster.reconfig("scrub"), 12)
        names = [("log", "named"), ("queue", "named"), ("broken", "objects"), ("later", "objects")]
        self.assertEqual(re.findall(r"^broken: (\w+): in pool (\w+)", said, re.M), names)
        self.assertIn("areg log trim --pool named log --before 3\n", said)
        self.assertIn("areg queue drop --pool named queue 0\n", said)
        document = json.loads(cluster.reconfig("scrub", "--json", "--pool", "objects").stdout)
        self.assertEqual([it["name"] for it in document["findings"] if it["is_broken"]], ["broken", "later"])
        said = self.said(cluster.areg("export", "--since", full, "-o", second), 12)
        self.assertEqual(re.findall(r"unreadable: (\w+):", said), ["log", "queue", "broken", "later"])

        said = self.said(cluster.areg("import", "--keep-existing", "--force", second), 1)
        self.assertEqual(re.findall(r"skipped: (\w+):", said), ["log", "queue", "broken", "later"])
        said = self.said(cluster.areg("import", "--keep-existing", "--force", full), 1)
        self.assertEqual(re.findall(r"skipped: (\w+):.*another object", said), ["later"])
        objects.delete_object("later")
        self.said(cluster.areg("import", "--keep-existing", full), 0)
        self.said(cluster.reconfig("scrub"), 0)
        self.assertEqual([record.data for record in client.log("log")], [b"first", values["log"], b"last"])
        self.assertEqual([job.data for job in client.queue("queue").jobs()], [bytes(5000), values["queue"], b"last"])
        with objects.open("broken") as file:
            self.assertEqual(file.read(), data)

    def test_keep_existing_replaces_an_object_whose_name_or_piece_is_lost(self):
        cluster = self.enterContext(harness.Cluster(1, "repl:1", name="backup-holes", sync="none", objects=True))
        objects = self.client(cluster, pool="objects")
        values = {"name": b"name!" * 9000, "piece": b"piece!" * MIB}
        for name, data in values.items():
            with objects.open(name, "wb") as file:
                file.write(data)
        objects.export_to(self.dir / "full")
        self.lose(cluster, *(value[:100] for value in values.values()))
        self.assertEqual(objects.import_from(self.dir / "full", keep_existing=True).value_count, 2)
        for name, data in values.items():
            with objects.open(name) as file:
                self.assertEqual(file.read(), data)


if __name__ == "__main__":
    harness.main()
