"""An import that exits with 0 has brought back what was asked for, and otherwise names a command that does."""

import pathlib
import unittest
from typing import Any

import exports
import harness
import s3_harness
import test_open_restore
import test_parts
from harness import must
from library import areg

ERROR, NOT_FOUND, CONFLICT, INCOMPLETE = 1, 3, 5, 12


def export(cluster: Any, name: str, *flags: object) -> pathlib.Path:
    must(cluster.areg("export", "-o", cluster.dir / name, *flags))
    return cluster.dir / name


class Case(unittest.TestCase):
    def assert_fails(self, result: Any, exit_code: int, words: bytes) -> None:
        self.assertEqual((result.returncode, words in result.stderr), (exit_code, True), result)


class Values(Case):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(harness.Cluster(1, "repl:1", "results", sync="none", transactional=True))
        cls.client = cls.enterClassContext(areg.Client(cls.cluster.seeds, timeout=30))

    def test_a_value_that_only_an_earlier_file_has_is_not_called_imported(self) -> None:
        cluster = self.cluster
        self.client["key"] = b"good"
        for record in test_parts.RECORDS:
            self.client.log("log").append(record)
        chain = [full := export(cluster, "full"), later := export(cluster, "later", "--since", full)]
        must(cluster.areg("import", *chain, "--key", "key"))
        self.client["key"] = b"bad"
        for flags in ["--key", "key"], ["--prefix", "k", "--force"], ["--key", "log", "--to", "copy", "--force"]:
            self.assert_fails(cluster.areg("import", later, *flags), ERROR, b"name the full export")
        del self.client["key"]
        self.assert_fails(cluster.areg("import", later, "--keep-existing", "--force"), ERROR, b"name the full export")
        with self.assertRaises(areg.Error):
            self.client.import_from(later, keys=["key"])
        must(cluster.areg("import", *chain, "--keep-existing"))
        self.assertEqual(self.client["key"], b"good")
        must(cluster.areg("import", later, "--key", "key", "--force"))

    def test_a_trimmed_log_is_not_called_imported_from_a_file_without_its_records(self) -> None:
        log = self.client.log("trimmed")
        positions = [log.append(record) for record in test_parts.RECORDS]
        later = export(self.cluster, "unchanged", "--since", export(self.cluster, "untrimmed"))
        must(self.cluster.areg("import", later, "--key=trimmed", "--force"))
        log.trim(positions[-1])
        self.assert_fails(self.cluster.areg("import", later, "--key=trimmed", "--force"), ERROR, b"not written")

    def test_a_deletion_is_not_called_a_restored_key(self) -> None:
        cluster = self.cluster
        must(cluster.reconfig("pool", "create", "other", "--code=repl:1", "--shards=1", "--force"))
        must(cluster.areg("put", "--pool", "other", "twin", "1"))
        for key in "twin", "single":
            self.client[key] = b"1"
            del self.client[key]
        file = export(cluster, "deletions")
        self.client["twin"] = b"new"
        self.assert_fails(cluster.areg("import", file, "--key", "twin", "--pool", "default"), NOT_FOUND, b"deletion")
        self.assert_fails(cluster.areg("import", file, "--key", "twin"), NOT_FOUND, b"--pool")
        self.assertEqual(self.client["twin"], b"new")
        piped = cluster.areg("import", "-", "--key", "single", stdin=file.read_bytes())
        self.assert_fails(piped, NOT_FOUND, b"now deleted here")


class Gaps(Case):
    def test_keys_that_a_partial_export_lacks_are_reported_and_the_advice_fills_them(self) -> None:
        old = self.enterContext(harness.Cluster(2, "repl:1", "gaps", shards=2, sync="none", spare=False))
        values = {b"key %d" % number: b"1" for number in range(20)}
        exports.put_all(self.enterContext(areg.Client(old.seeds, timeout=30)), values)
        chain = [full := export(old, "full"), export(old, "later", "--since", full)]
        old.kill("s2")
        partial, last = old.dir / "partial", old.dir / "last"
        for flags in ["-o", partial], ["-o", last, "--since", full]:
            self.assertEqual(old.areg("export", "--partial", "--timeout", "3s", *flags).returncode, INCOMPLETE)
        lost = next(row["key"] for row in test_parts.listing(last) if row["state"] == "lost")

        new = self.enterContext(harness.Cluster(1, "repl:1", "gaps-filled", sync="none"))
        self.assert_fails(new.areg("import", last, "--key", lost, "--force"), ERROR, b"not written")
        self.assert_fails(new.areg("import", partial, "--prefix", "key"), INCOMPLETE, b"lacks data")
        self.assert_fails(new.reconfig("restore", partial, "--yes"), INCOMPLETE, b"--keep-existing")
        self.assertIsNone(test_open_restore.open_command(new))
        must(new.areg("import", "--keep-existing", *chain))
        self.assertEqual(len(must(new.areg("ls")).stdout.splitlines()), len(values))
        self.assert_fails(new.areg("import", full, last, "--key", lost), INCOMPLETE, b"earlier file")
        self.assertNotIn(b"--keep-existing", new.reconfig("restore", full, last, "--yes").stderr)

    def test_half_a_log_in_a_partial_file_fails_neither_the_next_backup_nor_the_restore(self) -> None:
        old = self.enterContext(harness.Cluster(2, "repl:1", "holes", shards=2, sync="none", spare=False,
                                                transactional=True))
        must(old.areg("put", "key", "1"))
        must(old.areg("backup", folder := old.dir / "nights"))
        with areg.Client(old.seeds, timeout=30) as client:
            for number in range(64):
                client.log(f"log {number % 8}").append(bytes(100_000))
        old.kill("s2")
        self.assert_fails(old.areg("backup", folder, "--timeout=3s"), INCOMPLETE, b"no quorum")
        old.start_hosts("s2")
        must(old.areg("backup", folder))
        new = self.enterContext(harness.Cluster(1, "repl:1", "holes-filled", sync="none", transactional=True))
        must(new.reconfig("restore", folder, "--yes"))
        with areg.Client(new.seeds, timeout=30) as client:
            self.assertEqual([len(list(client.log(f"log {number}").read())) for number in range(8)], [8] * 8)


class Buckets(Case):
    def lose_bucket(self, cluster: Any, programs: Any) -> Any:
        """The bucket is only in an incremental file."""
        s3 = self.enterContext(s3_harness.Gateway(programs, s3_harness.shared_users())).client()
        full = export(cluster, "full")
        s3.put("photos").expect()
        s3.put("photos/cat", b"picture").expect()
        self.chain = [full, export(cluster, "later", "--since", full)]
        self.chain.append(export(cluster, "last", "--since", self.chain[1]))
        self.prefix = export(cluster, "prefix", "photos/")
        s3.delete_keys("photos", "cat")
        s3.delete("photos").expect(204)
        return s3

    def test_an_object_needs_its_bucket_and_the_advice_brings_both(self) -> None:
        for is_encrypted in False, True:
            cluster = self.enterContext(s3_harness.new_cluster(1, "repl:1"))
            programs = test_parts.with_value_keys(cluster) if is_encrypted else cluster
            s3 = self.lose_bucket(cluster, programs)
            for flags in ["--key", "photos/cat"], ["--prefix", "ph"], ["--prefix", "photos/", "--keep-existing"]:
                self.assert_fails(cluster.areg("import", *self.chain, *flags), CONFLICT, b"--key .buckets/photos")
            self.assert_fails(programs.areg("import", self.prefix), CONFLICT, b"is missing")
            must(cluster.areg("import", *self.chain, "--key", ".buckets/photos", "--key", "photos/cat"))
            self.assertEqual(s3.get("photos/cat").body, b"picture")
            s3.put("photos/cat", b"spoiled").expect()
            forced = cluster.areg("import", self.chain[2], "--bucket=photos", "--force")
            self.assert_fails(forced, ERROR, b"not written")

    def test_a_new_bucket_of_the_same_name_hides_nothing_in_silence(self) -> None:
        cluster = self.enterContext(s3_harness.new_cluster(1, "repl:1"))
        s3 = self.lose_bucket(cluster, cluster)
        s3.put("photos").expect()
        s3.put("photos/dog", b"new").expect()
        for flags in ["--key", "photos/cat"], ["--keep-existing"], ["--prefix", ".buckets/"], ["--bucket", "photos"]:
            self.assert_fails(cluster.areg("import", *self.chain, *flags), CONFLICT, b"--to NEW")
        self.assertEqual(s3.keys("photos"), ["dog"])
        self.assertIn(b"replaces another one", must(cluster.areg("import", *self.chain)).stderr)


if __name__ == "__main__":
    harness.main()
