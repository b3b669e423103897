"""Input as people save and type it, and suggested commands that are pasted into a shell."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest
from typing import Any

import harness

MARK = b"\xef\xbb\xbf"


class SharedCluster(unittest.TestCase):
    """Each test has its own keys."""

    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            harness.Cluster(1, "repl:1", "input", sync="none", transactional=True, objects=True))

    def areg(self, *arguments: object, stdin: bytes = b"", exit_code: int = 0) -> Any:
        result = self.cluster.areg(*arguments, stdin=stdin)
        self.assertEqual(result.returncode, exit_code, result.stderr.decode(errors="replace"))
        return result

    def keys(self, prefix: object, *flags: str) -> list[bytes]:
        return list(self.areg("ls", "-0", prefix, *flags).stdout.split(b"\0")[:-1])

    def ttl_s(self, key: str) -> int:
        """To the next ten minutes; 0: none."""
        return int(round(json.loads(self.areg("stat", key, "--json").stdout).get("ttl_ms", 0) / 600_000) * 600)

    def shell(self, script: str, *words: object) -> Any:
        command = ["bash", "-c", f'PATH="$0:$PATH"; {script}', harness.BIN_DIR, *map(str, words)]
        return harness.run(command, self.cluster.seeds, cwd=self.cluster.dir)

    def test_a_list_from_another_system_keeps_its_meaning_and_gets_one_warning_whose_remedy_works(self) -> None:
        for text in (b"a/1\r\na/2\r\n", b"a/1\ra/2\r", MARK + b"a/1\n" + MARK + b"a/2\n", b"a/1\tx\na/2\ty\n"):
            with self.subTest(text):
                self.areg("put", "a/1", "x", "a/2", "y")
                (warning,) = self.areg("del", "--stdin", "-q", stdin=text).stderr.decode().splitlines()
                self.assertIn("warning: line 1: the key ", warning)
                self.assertEqual(self.keys("a/"), [b"a/1", b"a/2"])
                (self.cluster.dir / "list").write_bytes(text)
                result = self.shell(f"<list {warning.rpartition(': ')[2]} | areg del --stdin")
                self.assertEqual((result.stderr, self.keys("a/")), (b"", []))
        self.assertIn(b"give -0", self.areg("del", "--stdin", stdin=b"a/1\0a/2\0").stderr)
        self.assertIn(b"a space", self.areg("del", "--stdin", stdin=b"a/1 \n").stderr)
        self.assertIn(b"argument 1 ends with a carriage return", self.areg("del", "a/1\r").stderr)
        self.assertIn(b"argument 2 ends with a carriage return", self.areg("txn", "del", "a/1\r").stderr)

    def test_values_and_records_keep_their_carriage_returns_with_a_warning(self) -> None:
        self.assertIn(b"line 1: the value ends", self.areg("put", "--stdin", stdin=b"b\tv\r\n\r\n").stderr)
        self.assertEqual(self.areg("get", "b").stdout, b"v\r")
        self.assertIn(b"tr '\\r' '\\n'", self.areg("put", "--stdin", stdin=b"b\tv\rb2\tw\r").stderr)
        said = self.areg("log", "append", "b-log", "--lines", stdin=b"one\ntwo\r\nthree\r\n").stderr
        self.assertRegex(said, rb"^[^\n]*line 2 ends with a carriage return[^\n]*\n$")
        self.assertEqual(self.areg("log", "read", "b-log", "--lines").stdout, b"one\ntwo\r\nthree\r\n")

    def test_own_output_is_valid_input_without_a_warning(self) -> None:
        self.areg("put", "--stdin", "-0", stdin=b"c/Icon\r\0v\0c/ a\tb \0x\ry\0")
        for script in ("areg ls -q c/ | areg get --stdin --json | areg put --stdin-json",
                       "areg ls -q -0 c/ | xargs -0 -n 1 areg stat --json -- | areg get --stdin-json --json",
                       "areg ls -q c/ | areg del --stdin"):
            result = self.shell(f"set -o pipefail; {script}")
            self.assertEqual((result.returncode, result.stderr), (0, b""), script)
        self.assertEqual(self.keys("c/"), [])

    def test_a_listed_name_with_a_newline_never_names_another_key(self) -> None:
        for pool in ("", "objects"):
            for key in ("m/a\nm-kept", "m-kept"):
                self.areg("put", "--pool", pool, key, "v")
            self.assertEqual(self.areg("ls", "--pool", pool, "m/").stdout, b"m/a\\x0am-kept\n")
            for key in ("m/a\nm-kept", "m-kept"):
                self.areg("del", "--pool", pool, key)
        self.areg("put", "m/path", "C:\\")
        self.assertIn(b"use -0", self.areg("ls", "--values", "m/").stderr)

    def test_utf16_is_refused_before_anything_is_written(self) -> None:
        for encoding in ("utf-16-le", "utf-16-be"):
            for words, text in (("put --stdin", "d\tv\r\n"), ("del --stdin", "d\r\n"), ("log append d --lines", "v\n"),
                                ("put --stdin-json", '{"key":"d","value":"v"}\n')):
                result = self.areg(*words.split(), stdin=f"\ufeff{text}".encode(encoding), exit_code=2)
                self.assertEqual((result.stdout, b"is in UTF-16" in result.stderr), (b"", True))

    def test_json_lines_may_have_a_mark_and_any_line_ends(self) -> None:
        for end in (b"\n", b"\r\n", b"\r"):
            text = MARK + end.join([b'{"key":"e/1","value":"v"}', b"", b'{"key":"e/2","value":"w"}', b""])
            self.assertEqual(self.areg("put", "--stdin-json", stdin=text).stderr, b"")
            self.assertEqual(self.areg("get", "e/1", "e/2").stdout, b"e/1\tv\ne/2\tw\n")
            self.areg("del", "--stdin-json", stdin=text)
            self.assertEqual(self.keys("e/"), [])
            refused = self.areg("del", "--stdin-json", stdin=b'{"key":"e"}%s[' % end, exit_code=2)
            self.assertIn(b"line 2:", refused.stderr)

    def test_a_line_has_its_own_ttl(self) -> None:
        lines = [{"key": "f/1", "ttl": "1h"}, {"key": "f/2", "ttl_ms": 7_200_000}, {"key": "f/3", "ttl": None},
                 {"key": "f/4", "ttl": "1h"}, {"key": "f/4"}]
        text = "".join(json.dumps(line | {"value": "v"}) + "\n" for line in lines).encode()
        for flags, usual_s in (([], 0), (["--ttl", "3h"], 10800)):
            self.assertEqual(self.areg("put", "--stdin-json", *flags, stdin=text).stderr, b"")
            self.assertEqual([self.ttl_s(f"f/{i}") for i in range(1, 5)], [3600, 7200, usual_s, usual_s])
        said = self.areg("put", "--stdin-json", stdin=b'{"key":"f/5","value":"v","ttl":60,"base":"main"}').stderr
        self.assertRegex(said, b'(?s)"ttl" is ignored.* like "30s".*"base" is ignored')
        self.assertEqual(self.ttl_s("f/5"), 0)

    def test_a_line_has_its_own_base(self) -> None:
        for command, more in (("put", {}), ("put", {"ttl": "1h"}), ("del", {})):
            tags = [self.areg("put", key, "old").stdout.decode().strip() for key in ("g/1", "g/2")]
            lines = [{"key": "g/1", "base": "1.1"}, {"key": "g/2", "base": tags[1]}]
            text = "".join(json.dumps(line | more | {"value": "new"}) + "\n" for line in lines).encode()
            said = self.areg(command, "--stdin-json", stdin=text, exit_code=5).stderr.decode()
            self.assertIn(f"g/1: conflict: the register has changed, its tag is {tags[0]}", said)
            values = self.areg("ls", "--values", "g/").stdout
            self.assertEqual(values, b"g/1\told\n" + (b"g/2\tnew\n" if command == "put" else b""))

    def test_an_unknown_field_gets_one_warning(self) -> None:
        said = self.areg("put", "--stdin-json", stdin=b'{"key":"h","value":"v","expires":5,"note":""}\n' * 2).stderr
        self.assertEqual(re.findall(rb'the field "(\w+)" is ignored', said), [b"expires", b"note"])
        self.assertEqual(self.areg("get", "h").stdout, b"v")

    def test_a_flag_without_its_dashes_stays_a_key_and_gets_a_warning(self) -> None:
        self.assertIn(b"with --ttl", self.areg("put", "i", "v", "ttl", "1h").stderr)
        self.assertEqual(self.areg("get", "ttl").stdout, b"1h")
        self.assertIn(b"the flag is --ttl", self.areg("put", "i", "v", "\u2014ttl", "1h").stderr)
        self.assertIn(b"with --base", self.areg("del", "i", "base", "1.1").stderr)
        self.assertEqual(self.areg("put", "ttl", "1h", "i", "ttl", "base", "camp").stderr, b"")

    def test_a_flag_that_a_command_refuses_is_not_in_its_help(self) -> None:
        for command, flag in (("areg backup", "json"), ("areg-reconfig restore", "json"),
                              ("areg-reconfig restore", "pool"), ("areg-reconfig auto-rebuild", "pool"),
                              ("areg-reconfig init-host", "pool")):
            self.assertNotIn(f"  --{flag} ", harness.must(self.shell(f"{command} --help")).stdout.decode())
            result = self.shell(f"{command} --{flag} word")
            self.assertEqual((result.returncode, f"--{flag}" in result.stderr.decode()), (2, True), result)

    def test_a_limit_is_checked_before_the_input_is_read(self) -> None:
        with open(self.cluster.dir / "huge", "wb") as file:
            file.truncate(1 << 40)
        for words in ("put j", "txn put j -", "queue push j", "log append j"):
            # The position in the file shows what was read.
            result = self.shell(f"exec <huge; areg {words}; grep pos: /proc/self/fdinfo/0")
            self.assertEqual((result.stdout.split(), b"larger than" in result.stderr), ([b"pos:", b"0"], True), words)
        for words in ("put --stdin", "del --stdin", "put --stdin-json", "del --stdin -0", "queue push j", "put ''"):
            result = self.shell(f"exec <huge; ! areg {words} && grep pos: /proc/self/fdinfo/0")
            self.assertLess(int(result.stdout.split()[1]), 256 << 10, words)
        self.assertEqual(self.keys("j"), [])

    def test_a_suggested_command_reaches_the_same_cluster_and_pool(self) -> None:
        prefix = "-k it's/"
        where = self.cluster.seeds if harness.IS_SECURE else "a b's.conf"
        (self.cluster.dir / "a b's.conf").write_text(f"seeds = {json.dumps(self.cluster.seeds.split(','))};")
        self.areg("put", "--", f"{prefix}register", "v")
        for line in ('areg del --pool objects --seeds "$2"', 'AREG_POOL=objects areg del --config "$3"'):
            for name in (f"{prefix}object", "other"):
                self.areg("put", "--pool", "objects", "--", name, "v")
            said = self.shell(f'{line} --yes --prefix -- "$1"', prefix, self.cluster.seeds, where).stderr.decode()
            harness.must(self.shell(f"unset AREG_SEEDS; {said.partition('run: ')[2]}"))
            self.assertEqual(self.keys("", "--pool", "objects"), [b"other"])
            self.areg("get", "--", f"{prefix}register")

    def test_a_suggested_command_is_accepted_as_it_stands(self) -> None:
        self.areg("queue", "push", "--", "-l $x", "job")
        self.areg("put", "--pool", "objects", "--", "-l $x", "v")
        for words, wanted in ((["queue", "drop", "--", "-l $x", 99], b"job"),
                              (["put", "--pool", "objects", "--if-absent", "--", "-l $x", "w"], b"id")):
            (command,) = re.findall('"(areg .*)"', self.cluster.areg(*words).stderr.decode())
            self.assertIn(wanted, harness.must(self.shell(command)).stdout)
        self.areg("del", "--pool", "objects", "--", "-l $x")

    def test_an_import_suggests_deletes_in_the_pool_of_the_key(self) -> None:
        harness.must(self.cluster.reconfig("pool", "create", "logs", "--code", "repl:1", "--force"))
        self.areg("log", "append", "--pool", "logs", "n", "exported")
        exported = self.areg("export", "n").stdout
        self.areg("log", "append", "--pool", "logs", "n", "later")
        self.assertIn(b'"areg log del --pool logs"', self.cluster.areg("import", "-", stdin=exported).stderr)

    def test_areg_lab_suggests_commands_for_its_own_cluster(self) -> None:
        said = self.shell('areg-lab host s9 stop --dir "$1"', self.cluster.dir).stderr.decode()
        self.assertIn(b"s1", harness.must(self.shell(said.partition("run: ")[2])).stdout)


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_on(self, content: bytes, program: str, *arguments: str) -> subprocess.CompletedProcess[bytes]:
        path = self.dir / "file"
        path.touch(0o600)
        path.write_bytes(content)
        return harness.run([harness.program(program), *arguments, path])

    def test_a_key_file_may_be_saved_in_any_way_but_utf16(self) -> None:
        key = harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "k", "-o", self.dir / "k"])).stdout
        text = "# a comment\n" + (self.dir / "k").read_text()
        for saved in (text.replace("\n", "\r"), "\ufeff" + text.replace("\n", "\r\n"), text.replace(" = ", "\u00a0= ")):
            self.assertEqual(self.run_on(saved.encode(), "areg-reconfig", "keygen", "--show").stdout, key)
        refused = self.run_on(text.encode("utf-16"), "areg-reconfig", "keygen", "--show")
        self.assertIn(b"save it as UTF-8", refused.stderr)

    def test_the_rights_of_an_s3_user_never_move_to_another_in_silence(self) -> None:
        def rights(text: str) -> tuple[dict[str, bool], bytes]:
            result = harness.must(self.run_on(text.encode(), "areg-s3", "user", "list", "--users"))
            return {row.split()[0]: "*" in row for row in result.stdout.decode().splitlines()[1:]}, result.stderr

        web, old = (f'user = "{name}"; access_key = "{name}"; secret_key = "{name * 6}";\n' for name in ("web", "old"))
        write = '  write = "*";\n'
        for end in ("\n", "\r\n", "\r"):
            for text, wanted, warning in (
                (f"# users\n{web}# {old}{write}", {"web": False}, b"line 4 follows a user that is commented out"),
                (f"# {old}{write}{web}", {"web": False}, b"line 2 follows"),
                (f"{web}{write}", {"web": True}, b"line 2 belongs to the user web"),
                (f"{web}# {old}#{write}", {"web": False}, b""),
                (web.replace("; ", ';\n# user = "former name";\n', 1) + write, {"web": True}, b""),
            ):
                found, said = rights(text.replace("\n", end))
                self.assertEqual((found, warning in said, bool(said)), (wanted, True, bool(warning)), text)

    def test_a_run_keeps_its_results_however_its_table_was_saved(self) -> None:
        (self.dir / "e.cfg").write_text('title = "t"; question = "q"; backend = "sim"; repeats = 2;\n'
                                        'workload: { readers = 1; writers = 1; run = "10ms"; };\n')
        # Without a Python in PATH, no time goes into drawing.
        command = ["env", "PATH=", harness.program("areg-lab"), "exp", "run", self.dir / "e.cfg", "-o", self.dir / "r"]
        harness.must(harness.run(command))
        path = self.dir / "r" / "points.csv"
        text = path.read_text().replace(",sim,", ",kept,")
        for saved in (text.replace("\n", "\r"), "\ufeff" + text.replace("\n", "\r\n")):
            path.write_bytes(saved.encode())
            harness.must(harness.run(command))
            self.assertEqual(path.read_text(), text)
        path.write_bytes(text.encode("utf-16"))
        self.assertIn(b"save it as UTF-8", harness.run(command).stderr)
        self.assertEqual(path.read_bytes(), text.encode("utf-16"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
