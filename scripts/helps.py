"""The help texts of the programs, taken apart: the one source of commands.md, the manual pages and the completions."""
import dataclasses
import pathlib
import re
import subprocess
from collections.abc import Iterator

PROGRAMS = ("areg", "areg-reconfig", "aregd", "areg-gateway", "areg-s3", "areg-lab")


def output(folder: pathlib.Path, program: str, *words: str) -> str:
    return subprocess.check_output([folder / program, *words], env={"LC_ALL": "C"}).decode()


def terms(lines: str) -> list[tuple[str, str]]:
    """The rows of an indented list with two columns. A meaning may go on in lines that are indented further."""
    rows = re.findall(r"^ {2,6}(\S.*?) {2,}(\S.*(?:\n {7,}\S.*)*)", lines, re.MULTILINE)
    return [(term, " ".join(meaning.split())) for term, meaning in rows]


@dataclasses.dataclass
class Flag:
    names: list[str]  # -o, --output
    value: str  # FILE; empty for a switch
    meaning: str


@dataclasses.dataclass
class Command:
    """A program, or one of its commands."""

    words: tuple[str, ...]  # areg, log, append
    summary: str
    text: str
    commands: list["Command"]

    @property
    def paragraphs(self) -> list[str]:
        return self.text.strip("\n").split("\n\n")

    def part(self, label: str) -> str:
        """The rest of the paragraph that begins with this label and a colon."""
        return next((text.partition(":")[2] for text in self.paragraphs if text.startswith(f"{label}:")), "")

    @property
    def flags(self) -> list[Flag]:
        flags = []
        for term, meaning in terms(self.part("flags")):
            found = re.fullmatch(r"(?:(-\w), )?(--[\w-]+) ?(.*)", term)
            if not found:
                raise ValueError(f"{' '.join(self.words)} --help: this is not a flag: {term}")
            flags.append(Flag([name for name in found.group(1, 2) if name], found[3], meaning))
        return flags

    def walk(self) -> Iterator["Command"]:
        yield self
        for command in self.commands:
            yield from command.walk()


def read(folder: pathlib.Path, *words: str, summary: str = "") -> Command:
    """A program or command, with the commands that its help lists."""
    command = Command(words, summary, output(folder, *words, "--help"), [])
    if not summary:
        first = next(text for text in command.paragraphs if not text.startswith("usage:"))
        first = first.removeprefix(f"{words[0]}: ").removesuffix(".")
        command.summary = first[0].lower() + first[1:]
    command.commands = [read(folder, *words, name, summary=text) for name, text in terms(command.part("commands"))]
    return command
