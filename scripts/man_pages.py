"""Manual pages in roff, one for each program and each command."""
import re

import helps

# Paragraphs of a help that become a section, by their label.
SECTIONS = {"commands": "COMMANDS", "flags": "OPTIONS", "signals": "SIGNALS", "exit code": "EXIT STATUS",
            "exit codes": "EXIT STATUS", "examples": "EXAMPLES"}
ESCAPES = str.maketrans({"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", "~": r"\(ti", "^": r"\(ha",
                         '"': r"\(dq"})


def section(words: tuple[str, ...]) -> int:
    return 8 if words[0] in ("aregd", "areg-gateway", "areg-s3") else 1


def file_name(command: helps.Command) -> str:
    return f"man{section(command.words)}/{'-'.join(command.words)}.{section(command.words)}"


def escape(line: str) -> str:
    """Text that looks and can be pasted as in the help. A dot at the start of a line would begin a request."""
    return re.sub(r"^\.", r"\\&.", line.translate(ESCAPES))


def syntax(line: str) -> str:
    """Placeholders in italics, and words to type in bold."""
    def styled(piece: str) -> str:
        font = "I" if piece.isupper() else "B"
        return f"\\f{font}{escape(piece)}\\fR"
    pieces = re.split(r"([\w-]+)", line)
    return "".join(styled(piece) if i % 2 else escape(piece) for i, piece in enumerate(pieces))


def link(words: tuple[str, ...]) -> str:
    return f"\\fB{escape('-'.join(words))}\\fR({section(words)})"


def prose(paragraph: str) -> list[str]:
    """Running text, with the lists in it."""
    lines = []
    for i, piece in enumerate(re.split(r"((?:^ {2,6}\S.*? {2,}\S.*\n?(?: {7,}\S.*\n?)*)+)", paragraph, flags=re.M)):
        if i % 2:
            lines += [line for term, text in helps.terms(piece) for line in (".TP", syntax(term), escape(text))]
        elif piece.strip():
            lines += [".PP", escape(" ".join(piece.split()))]
    return lines


def page(command: helps.Command, version: str, date: str) -> str:
    sections: dict[str, list[str]] = {
        "NAME": [f"{escape('-'.join(command.words))} \\- {escape(command.summary)}"],
        "SYNOPSIS": [], "DESCRIPTION": [], **{name: [] for name in SECTIONS.values()}}
    for paragraph in command.paragraphs:
        label, _, rest = paragraph.partition(":")
        if label == "usage":
            for form in re.split(rf"\n +(?={command.words[0]} )", rest):
                sections["SYNOPSIS"] += [syntax(" ".join(form.split())), ".br"]
        elif label == "examples":
            lines = [escape(line.removeprefix("  ")) for line in rest.strip("\n").splitlines()]
            sections["EXAMPLES"] += [".EX", *lines, ".EE"]
        elif label == "commands":
            for child in command.commands:
                sections["COMMANDS"] += [".TP", link(child.words), escape(child.summary)]
        elif label.lower() in SECTIONS:
            sections[SECTIONS[label.lower()]] += prose(rest)
        elif label != command.words[0]:  # which repeats the name
            sections["DESCRIPTION"] += prose(paragraph)
    others = [command.words[:-1]] if command.words[1:] else [(name,) for name in helps.PROGRAMS]
    sections["SEE ALSO"] = [", ".join(link(words) for words in others if words != command.words), ".PP",
                            escape("The manual, in the package areg-doc: /usr/share/doc/areg/docs/README.md")]
    title = escape("-".join(command.words).upper())
    # Neither hyphens nor stretched lines: much of the text is flags, keys and addresses.
    lines = [f'.TH {title} {section(command.words)} {date} "areg {version}" areg', ".nh", ".ad l"]
    for name, body in sections.items():
        if body:
            lines += [f".SH {name}", *(body[1:] if body[0] == ".PP" else body)]
    return "\n".join([*lines, ""])
