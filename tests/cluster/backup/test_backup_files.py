"""The files that exports and other commands replace: links, owners, flushes, and the former files that are kept."""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import struct
import unittest
import zlib

import harness
from backup.exports import content, frames
from library import areg

LAYER = harness.BIN_DIR.parent / "tests/cluster/libflush_layer.so"
OLD_CHAIN = pathlib.Path(__file__).parents[2] / "fuzz/corpus/export"


def setUpModule():
    stack = unittest.enterModuleContext(contextlib.ExitStack())
    Case.cluster = stack.enter_context(harness.Cluster(1, "repl:1", name="backup-files", sync="none"))


class Case(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("backup-files")).dir.resolve()
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        self.prefix = f"{zlib.crc32(self.id().encode()):08x}/"
        self.client[self.prefix + "k"] = b"value"

    def run_in_dir(self, program, *words, exit_code=0, variables=()):
        command = ["env", *variables, harness.program(program), *map(str, words)]
        result = harness.run(command, self.cluster.seeds, cwd=self.dir)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def export(self, name, *words, **options):
        return self.run_in_dir("areg", "export", self.prefix, "-o", name, *words, **options)

    def names(self):
        return sorted(re.sub("-[0-9a-f]{16}$", "", name) for name in os.listdir(self.dir))


class Replacing(Case):
    def commands(self):
        """Each writes the file that follows it, whether that exists or not."""
        keys = [harness.keygen(self.dir, f"key{i}") for i in range(2)]
        for i in range(2):
            yield i, "export", ["areg", "export", self.prefix, "-o"]
            yield i, "get", ["areg", "get", self.prefix + "k", "-o"]
            yield i, "values", ["areg-reconfig", "keygen", "--values"]
            yield i, "allow", ["areg-reconfig", "allow", "add", f"key{i}", keys[i], "--role", "admin", "--file"]
            yield i, "users", ["areg-s3", "user", "add", f"user{i}", "--users"]

    def test_commands_write_the_target_of_a_link_and_keep_its_owner_and_mode(self):
        (self.dir / "real").mkdir()
        (self.dir / "links").mkdir()
        owner = (1, 2) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
        for exists, name, command in self.commands():
            with self.subTest(name, exists=exists):
                link, target = self.dir / "links" / name, self.dir / "real" / name
                if exists:
                    os.chown(target, *owner)
                    target.chmod(0o440)
                    inode = target.stat().st_ino
                else:
                    (self.dir / "links" / f"{name}.new").symlink_to(f"../real/{name}")
                    link.symlink_to(f"{name}.new")
                self.run_in_dir(*command, f"links/{name}")
                self.assertTrue(link.is_symlink())
                status = target.stat()
                self.assertGreater(status.st_size, 0)
                if exists:
                    self.assertNotEqual(status.st_ino, inode)
                    self.assertEqual((status.st_uid, status.st_gid, status.st_mode & 0o777), (*owner, 0o440))
                elif name in ("export", "values", "users"):
                    self.assertEqual(status.st_mode & 0o777, 0o600)
        self.assertEqual(sorted(os.listdir(self.dir / "real")), ["allow", "export", "get", "users", "values"])

    def test_a_replaced_file_gets_no_reader_from_the_default_list_of_its_directory(self):
        owner, user, group, mask, other = 1, 2, 4, 16, 32
        entries = ((owner, 6, -1), (user, 4, os.geteuid() + 1), (group, 0, -1), (mask, 4, -1), (other, 0, -1))
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        for exists, name, command in self.commands():
            if not exists:
                self.run_in_dir(*command, name)
                (self.dir / name).chmod(0o640)
                continue
            try:
                os.setxattr(self.dir, "system.posix_acl_default", acl)
            except OSError:
                self.skipTest("the file system has no access control lists")
            with self.subTest(name):
                self.run_in_dir(*command, name)
                self.assertNotIn("system.posix_acl_access", os.listxattr(self.dir / name))
                self.assertEqual((self.dir / name).stat().st_mode & 0o777, 0o640)

    def test_keygen_and_init_create_the_target_of_a_link(self):
        for name, words in ("key", ["keygen", "name"]), ("setup", ["init", "10.0.0.1", "10.0.0.2", "10.0.0.3"]):
            (self.dir / name).symlink_to(f"{name}.real")
            self.run_in_dir("areg-reconfig", *words, "-o", name)
            self.assertTrue((self.dir / name).is_symlink() and (self.dir / f"{name}.real").exists())

    def test_an_export_writes_to_a_descriptor_behind_a_link_and_refuses_a_loop(self):
        (self.dir / "out").symlink_to("/dev/stdout")
        self.assertEqual(len(list(frames(self.export("out").stdout))), 3)
        (self.dir / "loop").symlink_to("loop")
        self.assertIn(b"symbolic links", self.export("loop", exit_code=1).stderr)
        self.assertEqual([path.is_symlink() for path in self.dir.iterdir()], [True, True])


class Flushes(Case):
    def calls(self, *words, fails="none", exit_code=0):
        log = self.enterContext(harness.Workspace("backup-flushes")).dir / "log"
        variables = [f"LD_PRELOAD={LAYER}", f"FLUSH_LOG={log}", f"FLUSH_FAILS={fails}"]
        self.run_in_dir("areg", *words, exit_code=exit_code, variables=variables)
        text = log.read_text().replace(f"{self.dir}/", "").replace(str(self.dir), ".")
        return re.sub(r"-[0-9a-f]{16}|(?<=file)\.\w{6}\b(?!-)", "", text).splitlines()

    def test_a_whole_file_is_flushed_before_it_gets_its_name_and_the_directory_afterwards(self):
        (self.dir / "sub").mkdir()
        (self.dir / "link").symlink_to("sub/file")
        for prefix, kept in (self.prefix, []), ("other", ["link sub/file sub/file.before"]):
            calls = self.calls("export", prefix, "-o", "link")
            flush = f"fsync sub/file.partial {(self.dir / 'link').stat().st_size}"
            self.assertEqual(calls, [flush, *kept, "rename sub/file.partial sub/file", "fsync sub directory"])
        calls = self.calls("get", self.prefix + "k", "-o", "file")
        self.assertEqual(calls, ["fsync file 5", "rename file file", "fsync . directory"])

    def test_a_failed_flush_fails_the_command_and_that_of_the_file_leaves_the_former_one(self):
        self.export("file")
        former = (self.dir / "file").read_bytes()
        self.assertEqual(len(self.calls("export", self.prefix, "-o", "file", fails=".partial", exit_code=1)), 1)
        self.assertEqual((self.dir / "file").read_bytes(), former)
        self.calls("export", self.prefix, "-o", "file", fails=self.dir.name, exit_code=1)
        self.calls("get", self.prefix + "k", "-o", "file", fails=self.dir.name, exit_code=1)

    def test_an_export_into_a_redirected_file_is_flushed(self):
        variables = [f"LD_PRELOAD={LAYER}", "FLUSH_LOG=log"]
        command = ["sh", "-c", '"$@" >file', "sh", "env", *variables, harness.program("areg"), "export", self.prefix]
        harness.must(harness.run(command, self.cluster.seeds, cwd=self.dir))
        file = self.dir / "file"
        self.assertEqual((self.dir / "log").read_text(), f"fsync {file} {file.stat().st_size}\n")


class FormerFiles(Case):
    def kept_by(self, name, since):
        """The former file, if the export has kept it."""
        document = json.loads(self.export(name, "--json", *(["--since", since] if since else [])).stdout)
        kept = self.dir / f"{name}.before-{document['id']}"
        self.assertEqual([problem["kind"] for problem in document["problems"]], ["file_kept"] * kept.exists())
        return kept if kept.exists() else None

    def make_chain(self, names):
        for since, name in zip([None, *names], names):
            self.client[self.prefix + name] = os.urandom(8)
            self.assertIsNone(self.kept_by(name, since))

    def test_an_incremental_export_keeps_each_file_of_its_chain_which_then_restores_all(self):
        chain = ["sun", "mon", "tue", "wed"]
        self.make_chain(chain)
        for index, name in enumerate(chain[:3]):
            chain[index] = self.kept_by(name, chain[-1]).name
            chain.append(name)
        (self.dir / "copy").write_bytes((self.dir / chain[-1]).read_bytes())
        self.assertIsNotNone(self.kept_by("copy", chain[-1]))
        values = content(self.client, self.prefix)
        for key in values:
            del self.client[key]
        for name in chain:
            self.client.import_from(self.dir / name)
        self.assertEqual(content(self.client, self.prefix), values)

    def test_files_of_last_week_and_of_other_branches_are_replaced(self):
        for _ in range(2):
            self.make_chain(["sun", "mon", "tue", "wed"])
        for name, since in ("wed", "tue"), ("tue", "mon"), ("wed", "mon"), ("side", "wed"), ("tue", "side"):
            self.assertIsNone(self.kept_by(name, since))

    def test_a_chain_that_does_not_name_its_full_export_keeps_all_that_may_belong_to_it(self):
        self.prefix = areg.check_export(OLD_CHAIN / "full").prefix.decode()
        for name in "full", "incremental":
            (self.dir / name).write_bytes((OLD_CHAIN / name).read_bytes())
        for name, since in ("third", "incremental"), ("third", "incremental"), ("fourth", "third"):
            self.assertIsNone(self.kept_by(name, since))
        self.assertEqual(self.kept_by("full", "fourth").read_bytes(), (OLD_CHAIN / "full").read_bytes())

    def test_a_former_export_without_its_header_is_kept_and_other_files_are_replaced(self):
        self.export("file")
        intact = (self.dir / "file").read_bytes()
        for data, is_kept in (intact, False), (b"", False), (b"notes", False), (b"rot" + intact[3:], True):
            (self.dir / "file").write_bytes(data)
            self.assertEqual(bool(self.kept_by("file", None)), is_kept)

    def test_only_the_first_export_after_a_rescue_keeps_the_former_file(self):
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", name="backup-files", sync="none"))
        for before, words in (
            (["apply", "delta", 2], ["--on-lost", "delete"]),
            (["pool", "create", "p", "--code", "repl:3", "--objects", "--shards", 1], ["--force", "--pool", "p"]),
        ):
            self.export("file")
            harness.must(self.cluster.reconfig(*before))
            self.assertIsNone(self.kept_by("file", None))
            former = (self.dir / "file").read_bytes()
            harness.must(self.cluster.reconfig("rescue", *words))
            self.assertEqual(self.kept_by("file", None).read_bytes(), former)
            self.assertIsNone(self.kept_by("file", None))

    def test_an_export_leaves_the_partial_file_of_a_running_one_alone(self):
        with open(self.dir / "file.partial", "wb", 0) as partial:
            partial.write(b"running")
            fcntl.flock(partial, fcntl.LOCK_EX)
            self.assertRaisesRegex(areg.Busy, "another export", self.client.export_to, self.dir / "file", self.prefix)
            self.assertEqual((self.names(), (self.dir / "file.partial").read_bytes()), (["file.partial"], b"running"))

    def test_an_export_that_runs_out_of_space_removes_the_files_of_interrupted_ones(self):
        (self.dir / "file.partial").write_bytes(b"interrupted")
        command = ["prlimit", "--fsize=100", harness.program("areg"), "export", self.prefix, "-o", self.dir / "file"]
        self.assertEqual((harness.run(command, self.cluster.seeds).returncode, self.names()), (1, []))

    def test_an_export_goes_on_from_the_longer_of_two_interrupted_ones_and_only_from_its_users(self):
        for i in range(3):
            self.client[self.prefix + str(i)] = b"1"
        self.export("file")
        intact = (self.dir / "file").read_bytes()
        offsets = [offset for offset, _ in frames(intact)]
        for newer, older in (1, 3), (3, 1):
            (self.dir / "file.partial").write_bytes(intact[: offsets[1 + newer]])
            (self.dir / "file.partial.old").write_bytes(intact[: offsets[1 + older]])
            self.assertEqual(self.client.export_to(self.dir / "file", self.prefix).resumed_count, 3)
            self.assertEqual(self.names(), ["file"])
        if os.geteuid() == 0:
            (self.dir / "file.partial.old").write_bytes(intact)
            os.chown(self.dir / "file.partial.old", 1, 1)
            self.assertEqual(self.client.export_to(self.dir / "file", self.prefix).resumed_count, 0)


if __name__ == "__main__":
    harness.main()
