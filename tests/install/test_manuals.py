"""The manual pages and the completions that scripts/manuals.py makes, in the real man, bash and zsh."""

import os
import pathlib
import pty
import re
import select
import subprocess
import sys
import tempfile
import unittest

SOURCE_DIR = pathlib.Path(__file__).parents[2]
BIN_DIR = pathlib.Path(os.environ.get("AREG_BIN_DIR", SOURCE_DIR / "build/dev/bin"))
PROGRAMS = "areg areg-reconfig aregd areg-gateway areg-s3 areg-lab"

# What is typed, and the line that the shell makes of it. The folder has notes.txt, nook/ and backup.areg.
COMPLETED = {
    "areg exp\t": "areg export",
    "areg lo\tapp\t--li\t": "areg log append --lines",
    "areg log read x --back\t": "areg log read x --backward",
    "areg import --timeout 5s back\t": "areg import --timeout 5s backup.areg",
    "areg get k -o not\t": "areg get k -o notes.txt",
    "areg get k --output=not\t": "areg get k --output=notes.txt",
    "areg get --seeds tcp://h:1 --js\t": "areg get --seeds tcp://h:1 --json",
    "areg put k @not\t": "areg put k @notes.txt",
    "areg get not\t": "areg get not",
    "areg get --timeout not\t": "areg get --timeout not",
    "areg get -- --js\t": "areg get -- --js",
    "areg put log --if\t": "areg put log --if-absent",
    "areg nonsense --js\t": "areg nonsense --js",
    "areg --vers\t": "areg --version",
    "areg-reconfig ok\t--js\t": "areg-reconfig ok-to-stop --json",
    "areg-reconfig apply repl\t": "areg-reconfig apply replace",
    "areg-reconfig allow ad\t--role wr\t": "areg-reconfig allow add --role write",
    "aregd --log-format j\t--data no\tx": "aregd --log-format json --data nook/x",
    "areg-s3 us\tad\tbob --cr\t--users not\t": "areg-s3 user add bob --create-buckets --users notes.txt",
    "areg-lab host s1 ki\t": "areg-lab host s1 kill",
}


class Manuals(unittest.TestCase):
    folder: pathlib.Path
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = pathlib.Path(folder.name)
        subprocess.run([sys.executable, "-B", SOURCE_DIR / "scripts/manuals.py", BIN_DIR, cls.folder / "share"],
                       check=True)
        (cls.folder / "nook").mkdir()
        for name in ("notes.txt", "backup.areg"):
            (cls.folder / name).touch()

    def test_every_command_has_a_page_with_all_words_of_its_help(self) -> None:
        pages = sorted((self.folder / "share/man").glob("*/*"))
        options = ["-man", "-Tutf8", "-ww", "-P-cbou", "-rLL=80n"]
        result = subprocess.run(["groff", *options, *pages], capture_output=True, text=True, check=True)
        self.assertEqual(result.stderr, "")
        texts = {text.split()[0]: text for text in re.split("^NAME\n", result.stdout, flags=re.MULTILINE)[1:]}
        reference = (SOURCE_DIR / "docs/reference/commands.md").read_text()
        for name in re.findall("^##+ (.+)", reference, re.MULTILINE):
            text = subprocess.check_output([f"{BIN_DIR}/{name.split()[0]}", *name.split()[1:], "--help"], text=True)
            text = re.sub(r"^(usage|commands|flags|signals|[Ee]xit codes?|examples|aregd):", "", text, flags=re.M)
            shown = "".join(texts[name.replace(" ", "-")].split())
            self.assertEqual([word for word in text.split() if word not in shown], [], name)

    def test_man_finds_a_page_by_the_words_of_a_command(self) -> None:
        result = subprocess.run(["man", "--warnings", "-M", self.folder / "share/man", "areg-reconfig", "status"],
                                env={"PATH": os.defpath, "LC_ALL": "C.UTF-8"}, capture_output=True, text=True)
        self.assertEqual(result.stderr, "")
        self.assertIn("areg-reconfig status [FLAG...] [POOL]", result.stdout)

    def check_completion(self, shell: list[str], start: str) -> None:
        terminal, inside = pty.openpty()
        self.addCleanup(os.close, terminal)
        variables = {"PATH": os.defpath, "TERM": "dumb", "PS1": "<ready>", "HOME": str(self.folder),
                     "INPUTRC": os.devnull}
        process = subprocess.Popen(["setsid", "--ctty", *shell], stdin=inside, stdout=inside, stderr=inside,
                                   cwd=self.folder, env=variables)
        os.close(inside)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def enter(line: str) -> str:
            """What the line prints between two marks, once the shell prompts again."""
            os.write(terminal, f"{line}\n".encode())
            printed = b""
            while not (found := re.search(rb"\x01(.*)\x02.*<ready>", printed, re.DOTALL)):
                self.assertTrue(select.select([terminal], [], [], 30)[0], f"after {line!r}: {printed!r}")
                printed += os.read(terminal, 4096)
            self.assertNotRegex(printed.decode(), "not found|_arguments|_areg", line)
            return found[1].decode()

        stand_ins = f"for p in {PROGRAMS}; do eval \"$p() {{ printf '\\001%s\\002\\n' \\\"$p \\$*\\\"; }}\"; done"
        enter(f"{start}; {stand_ins}; areg")
        self.assertEqual({typed: enter(typed) for typed in COMPLETED}, COMPLETED)

    def test_bash_completes_commands_flags_and_values(self) -> None:
        self.check_completion(["bash", "--norc", "-i"], "for f in share/bash-completion/completions/*; do . $f; done")

    def test_zsh_completes_commands_flags_and_values(self) -> None:
        start = "fpath=($PWD/share/zsh/vendor-completions $fpath); autoload compinit; compinit -u -D"
        self.check_completion(["zsh", "-f", "-i"], start)


if __name__ == "__main__":
    unittest.main()
