#!/usr/bin/env python3
"""Checks mechanically what can be checked of the project's style and architecture.

    tidy.py [--root DIR] [--build DIR]    check the tree; with --build also the libraries in DIR, and run clang-tidy
    tidy.py --changed [REVISION]          check only files that differ from REVISION (default: HEAD) or are new
    tidy.py --shallow --build DIR         let clang-tidy's analyzer give up earlier in functions with many paths, and
                                          skip the files that it has passed before (see lint_cache.py)
    tidy.py --selftest                    plant violations, and check that each is reported

The order of the folders is AREG_FOLDERS in CMakeLists.txt; the tables below list who may use which library.
A violation prints as FILE:LINE: what is wrong [rule]. Exit code 0, or 1 if there is any.
"""
import argparse
import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

from lint_cache import LintCache

# reconfig/ stands twice: hosts use its first folders, too.
TOP_ORDER = "core codec net client reconfig server reconfig gateway sim lab".split()
TOP_FOLDERS = {*TOP_ORDER, "configs", "docs", "include", "python", "scripts", "tests"}
# Folders that may use a clock, socket, thread or file. All others are pure: bytes and state in, bytes and state out.
DRIVER_FOLDERS = r"core/os|net/socket|net/server|gateway|lab|.*/(lib|cli|daemon|commands)"
GATEWAY_INCLUDES = r"core|net/(crypto|daemon)|client/cli|reconfig/"
PURE_HEADERS = set("""areg.h ctype.h errno.h inttypes.h limits.h math.h stdarg.h stdatomic.h stdbool.h stdckdint.h
    stddef.h stdint.h stdio.h stdlib.h string.h""".split())
# These load the cipher's library, read key files, and draw random numbers.
SECURE_IMPURE_FILES = r"net/crypto/(bindings|cipher\w*|key_file|secret_file)\.c"
# These meet the disk: LMDB and POSIX.
STORE_DISK_FILES = r"server/store/((store_lmdb\w*|fragment_file|disk_batch|wal)\.c|store_lmdb\.h)"
# The libraries of the pure folders: (file, header), both as regular expressions.
LIBRARY_HEADERS = [
    (r"net/crypto/.*", r"sodium(/\w+)?\.h"),
    (SECURE_IMPURE_FILES, r".*"),
    (r"core/base/buffer\.c", r"sanitizer/asan_interface\.h"),
    (r"server/store/memtable\.c", r"sys/mman\.h"),
    (r"sim/fiber\.c", r"sys/mman\.h|ucontext\.h|sanitizer/asan_interface\.h"),
    (r"core/base/digest\.c", r"sodium/crypto_generichash\.h"),
    (r"core/register/key\.c", r"sodium/crypto_shorthash\.h"),
    (r"codec/.*", r"isa-l(/\w+)?\.h|xxhash\.h"),
    (r"net/wire/seal\.c", r"xxhash\.h"),
    (r"net/wire/.*", r"msgpack(/\w+)?\.h"),
    (STORE_DISK_FILES, r".*"),
]
# What a pure file must not call: clocks, randomness, threads, I/O, the process.
IMPURE_CALLS = re.compile(r"""(?<![\w.>])(
    time|clock|clock_(?:get|now|thread|nano)\w*|gettimeofday|localtime\w*|gmtime\w*|sleep|usleep|nanosleep|
    rand|srand|rand_r|random|srandom|drand48|getrandom|getentropy|arc4random\w*|
    pthread_\w+|thrd_\w+|mtx_\w+|fork|exec\w+|system|signal|sigaction|
    printf|vprintf|puts|putchar|fprintf|vfprintf|fputs|fputc|perror|fopen|fdopen|fclose|fread|fwrite|fflush|fgets|scanf|
    open|openat|close|read|write|pread|pwrite|mmap|unlink|rename|fsync|fdatasync|ioctl|fcntl|
    socket|bind|listen|accept|connect|send|sendto|sendmsg|recv|recvfrom|recvmsg|poll|select|epoll_\w+|zmq_\w+|
    getenv|setenv|putenv|exit|atexit|getpid|setlocale
    )\s*\(""", re.VERBOSE)
IMPURE_FILES = [
    SECURE_IMPURE_FILES,
    STORE_DISK_FILES,
    r"server/store/memtable\.c",  # maps huge pages
    r"sim/fiber\.c",  # maps stacks
    r"sim/reports\.c",  # includes the table of metrics, whose struct has figures of the daemon
    r"core/base/check\.c",  # says which claim failed before it aborts
    r"core/text/(escape|json_writer)\.c|sim/history/(history|timeline)\.c",  # print to the stream that they are given
    r"sim/trace\.c|sim/scenario/scenario\.c",  # the same
    r"sim/scenario/script\.c",  # reads the scenario's file
]

# What the pure folders may keep in writable memory.
GLOBALS = {
    ("core", "kept"),  # freed buffers, as malloc keeps them
    # what the handler of faults in the index needs
    ("server/store", "stop_process"), ("server/store", "watched"), ("server/store", "entered"),
    ("server/store", "segv_before"), ("server/store", "bus_before"),
    ("server/store", "zeroes"),  # never written to
    # the cipher's library and its functions
    ("net/crypto", "loaded"), ("net/crypto", "ipsec"), ("net/crypto", "openssl"),
}

LINT_EXEMPT = "tests/tidy/lint_exempt.txt"
# Versions of LLVM lay out some code differently, and have other checks. Only one of them can be obeyed.
CLANG_FORMAT = "clang-format-22"
CLANG_TIDY = "clang-tidy-22"
# The analyzer spends nearly all of its time in the few functions that exhaust its limit of steps (default: 225,000).
SHALLOW_FLAGS = [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000")]

FILE_LINES_MAX = 800
FUNCTION_LINES_MAX = 90
FUNCTION_LINES_WARN = 70
COLUMNS_MAX = 120
BANNED_WORDS = ["TO" + "DO", "FIX" + "ME", "X" + "XX"]

C_NAMES = (".c", ".h")
CODE_NAMES = C_NAMES + (".py", ".sh", ".cmake", "CMakeLists.txt", ".in")
TEXT_NAMES = CODE_NAMES + (".md", ".conf", ".cfg", ".json", ".txt", ".supp", ".service", ".yml", ".scenario",
                           ".pml")

Violation = collections.namedtuple("Violation", "path line message rule")


class Tree:
    """The files of the project below a root, read once."""

    def __init__(self, root, build=None, changed=None, is_shallow=False):
        self.root = root
        self.build = build
        self.changed = changed  # paths of the files to judge; None: all
        self.is_shallow = is_shallow
        self.text = {}
        self.notices = []
        for folder, folders, names in os.walk(root):
            inner = os.path.relpath(folder, root)
            folders[:] = sorted(f for f in folders if not f.startswith(".") and not (inner == "." and f == "build"))
            for name in sorted(names):
                if name.endswith(TEXT_NAMES):
                    path = os.path.normpath(os.path.join(inner, name))
                    with open(os.path.join(folder, name), encoding="utf-8", errors="replace") as file:
                        self.text[path] = file.read()
        listed = re.search(r"set\(AREG_FOLDERS([^)]*)\)", self.text.get("CMakeLists.txt", ""))
        self.folders = listed.group(1).split() if listed else []

    def folder_of(self, path):
        """The architecture's folder that a file belongs to; None for tests, the public header and the rest."""
        return max((folder for folder in self.folders if path.startswith(folder + "/")), key=len, default=None)

    def is_pure(self, path):
        folder = self.folder_of(path)
        return folder is not None and not re.fullmatch(DRIVER_FOLDERS, folder)

    def is_judged(self, path):
        return self.changed is None or path in self.changed

    def files(self, names):
        return [path for path in self.text if path.endswith(names) and self.is_judged(path)]

    def code(self, path):
        """The file without its comments and the content of its strings, line for line; includes stay."""
        pattern = re.compile(r'/\*.*?\*/|//[^\n]*|^\s*#\s*include[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'',
                             re.DOTALL | re.MULTILINE)

        def blank(match):
            found = match.group(0)
            if "include" in found and found.lstrip().startswith("#"):
                return found
            return '""' if found[0] == '"' else "0" if found[0] == "'" else "\n" * found.count("\n")

        return pattern.sub(blank, self.text[path])


def matches_any(patterns, path):
    return any(re.fullmatch(pattern, path) for pattern in patterns)


def numbered(text):
    return enumerate(text.split("\n"), 1)


def includes_of(tree, path):
    for line, text in numbered(tree.code(path)):
        match = re.match(r'\s*#\s*include\s*(["<])([^">]+)[">]', text)
        if match:
            yield line, match.group(1) == "<" and match.group(2) not in tree.text, match.group(2)


# ---------------------------------------------------------------- architecture


def why_forbidden(tree, path, header):
    """Why a file of the architecture must not include a header of another folder; None if it may."""
    folder, other = tree.folder_of(path), tree.folder_of(header)
    if other is None:
        return f'"{header}" is in no folder of the architecture'
    if other.endswith("/commands"):
        return f"nothing may include {other}/"
    if tree.folders.index(other) > tree.folders.index(folder):
        return f"{folder}/ must not include {other}/, which comes after it in CMakeLists.txt"
    if (folder.split("/")[0], other.split("/")[0]) == ("reconfig", "server"):
        return f"{folder}/ must not include {other}/: admins and hosts share only what comes before both"
    if folder == "gateway" and not re.match(GATEWAY_INCLUDES, other):
        return f"gateway/ must not include {other}/: it reaches data only through areg.h"
    if re.match(r"(client/cli|lab)/", path) and other == "client/lib" and header != "client/lib/where.h":
        return f"{folder}/ runs on libareg.so, whose structs change between releases; use areg.h"
    if tree.is_pure(path) and not tree.is_pure(header) and not matches_any(IMPURE_FILES, path):
        return f"{folder}/ is pure, so it must not include {other}/"
    return None


def rule_order(tree):
    for path in tree.files(C_NAMES):
        folder = tree.folder_of(path)
        for line, is_system, header in includes_of(tree, path):
            is_sibling = path.startswith("tests/") and f"{os.path.dirname(path)}/{header}" in tree.text
            if is_system or is_sibling:
                continue
            if header not in tree.text:
                yield path, line, f'"{header}" is no file of this project; write the path from its top'
            elif folder and tree.folder_of(header) != folder and (why := why_forbidden(tree, path, header)):
                yield path, line, why


def rule_folders(tree):
    if [top for top, _ in itertools.groupby(folder.split("/")[0] for folder in tree.folders)] != TOP_ORDER:
        yield "CMakeLists.txt", 1, f"AREG_FOLDERS must have the top-level folders in the order {' '.join(TOP_ORDER)}"
    for path in filter(lambda path: "/" in path, tree.files(TEXT_NAMES)):
        top = path.split("/")[0]
        if top not in TOP_FOLDERS:
            yield path, 1, f"{top}/ is a new top-level folder; a feature gets a file or a subfolder"
        elif path.endswith(".c") and top != "tests" and tree.folder_of(path) is None:
            yield path, 1, "AREG_FOLDERS in CMakeLists.txt does not list this folder"


def rule_headers(tree):
    for path in filter(tree.is_pure, tree.files(C_NAMES)):
        for line, is_system, header in includes_of(tree, path):
            if not is_system or header in PURE_HEADERS:
                continue
            if not any(re.fullmatch(who, path) and re.fullmatch(what, header) for who, what in LIBRARY_HEADERS):
                yield path, line, f"<{header}> is not for this file: its folder is pure"


def rule_purity(tree):
    for path in filter(tree.is_pure, tree.files(C_NAMES)):
        if matches_any(IMPURE_FILES, path):
            continue
        for line, text in numbered(tree.code(path)):
            for match in IMPURE_CALLS.finditer(text):
                yield path, line, f"{match.group(1)}(): time, randomness, threads and I/O belong to drivers"


CALL_TABLE = "client/call/kinds.c"


def rule_calls(tree):
    """Each kind of call has a row in the table, and no code depends on the order of the kinds."""
    listed = "include/areg.h" in tree.text and re.search(r"enum areg_call_kind \{[^}]*", tree.code("include/areg.h"))
    if not listed:
        return
    kinds = re.findall(r"AREG_CALL_\w+", listed.group(0))
    rows = tree.code(CALL_TABLE) if CALL_TABLE in tree.text else ""
    for kind in kinds:
        if f"[{kind}] =" not in rows:
            yield "include/areg.h", 0, f"{kind} has no row in {CALL_TABLE}"
    any_kind = rf"\b(?:{'|'.join(kinds)})\b"
    by_order = re.compile(rf"(?:[<>]=?|[-+]|\.\.\.)\s*{any_kind}|{any_kind}\s*(?:[<>+-]|\.\.\.)")
    for path in tree.files(C_NAMES):
        code = tree.code(path) if "AREG_CALL_" in tree.text[path] else ""
        for match in by_order.finditer(code):
            yield path, line_of(code, match), f"the order of the kinds means nothing: ask their rows in {CALL_TABLE}"


# The files that may tell releases apart.
RELEASE_FILES = [
    r"core/level\.h|net/link/host_release\.c",  # the table of levels, and the test for hosts without a level
    r"net/wire/.*",  # the disguises
    r"server/store/.*|client/backup/format\.c",  # stored formats
    r"server/dap/config\.c",  # refuses the proposals of clients that know no map
    r"reconfig/cli/print/health_text\.c",  # only lists the hosts that are not yet upgraded
    r"lab/load/load_clock\.c",  # runs with the library of any release
]
COMPARES = r"(?:[<>]=?|[!=]=)"
RELEASE_CONSTANT = r"\b(?:LEVEL_OWN|AREG_VERSION_[A-Z]+)\b"
# In code without strings: (a sign of a condition on a release, what to do instead).
RELEASE_SIGNS = [
    (r"\bhello(?:\.|->)level\b(?!\s*(?:=[^=]|,\s*FEATURE_))", "pass a level only to level_has()"),
    (rf"{COMPARES}\s*{RELEASE_CONSTANT}|{RELEASE_CONSTANT}\s*{COMPARES}", "do not compare levels or versions"),
    (r"(?:\bhello(?:\.|->)(?:knows_\w+|version_m(?:in|ax))|(?:\.|->)can_vote_empty)\b(?!\s*=[^=])",
     "only earlier releases read this field"),
    (r"\brequest(?:\.|->)knows_\w+\b(?!\s*=[^=])", "only net/wire/disguise.c answers earlier releases otherwise"),
    (r"\b(?:str\w*cmp|memcmp|strstr|\w*begins_with|equals)\([^;{]*?(?:\b|_)(?:version|RELEASE|release)\b",
     "do not compare the names of releases"),
]
# The same, with the name of a release in a string.
RELEASE_NAMED = re.compile(r'\b(?:str\w*cmp|memcmp|strstr|\w*begins_with|equals)\([^;{]*?"\d+\.\d+\.\d*"')


def rule_releases(tree):
    """Code asks the table of levels what a peer can do."""
    for path in filter(tree.folder_of, tree.files(C_NAMES)):
        if matches_any(RELEASE_FILES, path):
            continue
        code, text = tree.code(path), tree.text[path]
        found = {line_of(text, match): RELEASE_SIGNS[-1][1] for match in RELEASE_NAMED.finditer(text)}
        for sign, advice in RELEASE_SIGNS:
            found |= {line_of(code, match): advice for match in re.finditer(sign, code)}
        for line, advice in found.items():
            yield path, line, f"{advice}: ask core/level.h for a feature"


# A call that prints or formats, up to the end of its statement.
PRINTING_CALL = re.compile(r"""\b(?:\w*printf|f?puts|text_append)\((?:"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\])'|[^"';])*;""")
# What gives JSON away in a string of C.
JSON_PIECES = [
    # The name of a member, without the space that a message has after a colon.
    re.compile(r'\\"[\w%.*@/]+\\":(?! |\\n)'),
    # With that space: a fixed name, which begins the string or follows a brace or a comma.
    re.compile(r'(?:(?<!\\)"|[{,]) *\\"\w+\\": '),
    # A string of nothing but two or more brackets and braces.
    re.compile(r'(?<!\\)",?(?:[\[\]{}],?){2,}(?:\\n)?"'),
]


def rule_json(tree):
    """The product prints JSON only with its writer.

    Tests are exempt. Some need malformed JSON, and tests/peers/loadgen is built without areg's sources.
    """
    for path in filter(tree.folder_of, tree.files(C_NAMES)):
        text = tree.text[path]
        for match in PRINTING_CALL.finditer(text):
            if any(piece.search(match.group(0)) for piece in JSON_PIECES):
                yield path, line_of(text, match), "JSON by hand: use core/text/json_writer.h"


def rule_globals(tree):
    """What the pure folders' libraries hold in writable memory."""
    if not tree.build or not shutil.which("objdump"):
        return
    for folder in tree.folders:
        library = os.path.join(tree.build, folder, f"libareg_{folder.replace('/', '_')}.a")
        # The simulator has one thread, and keeps large scratch values off the stack.
        if not tree.is_pure(folder + "/") or folder == "sim" or not os.path.exists(library):
            continue
        symbols = subprocess.run(["objdump", "-t", library], capture_output=True, text=True, check=True).stdout
        for symbol in re.findall(r" O (?:\.data|\.bss)(?:\.(?!rel\.ro)\S*)?\s+\S+\s+(.*)", symbols):
            # With -fexceptions, the compiler adds a pointer that only the loader writes.
            if (folder, symbol) not in GLOBALS and symbol != ".hidden DW.ref.__gcc_personality_v0":
                yield folder, 0, f"{symbol} is a mutable global"


def rule_exports(tree):
    library = tree.build and os.path.join(tree.build, "lib", "libareg.so")
    if not library or not os.path.exists(library):
        return
    listed = subprocess.run(["nm", "-D", "--defined-only", library], capture_output=True, text=True, check=True).stdout
    # "VALUE TYPE NAME@@VERSION"; a version itself is an absolute symbol.
    exported = {name.split("@")[0] for _, kind, name in map(str.split, listed.splitlines()) if kind != "A"}
    declared = {name for _, name in public_functions(tree)}
    for name in sorted(exported - declared):
        yield "include/areg.h", 0, f"libareg.so exports {name}, which is no public function"
    for name in sorted(declared - exported):
        yield "include/areg.h", 0, f"libareg.so does not export {name}"


# ---------------------------------------------------------------- files


def rule_size(tree):
    for path in tree.files(C_NAMES):
        lines = tree.text[path].split("\n")
        if len(lines) - 1 > FILE_LINES_MAX and path != "include/areg.h":  # the whole reference, in one file
            yield path, len(lines) - 1, f"the file has {len(lines) - 1} lines, more than {FILE_LINES_MAX}"
        begin = None
        for line, text in enumerate(lines, 1):
            if text == "{":
                begin = line
            elif text == "}" and begin is not None:
                length = line - begin + 1
                if length > FUNCTION_LINES_MAX:
                    yield path, begin, f"the function has {length} lines, more than {FUNCTION_LINES_MAX}"
                elif length > FUNCTION_LINES_WARN:
                    tree.notices.append(f"{path}:{begin}: the function has {length} lines")
                begin = None


def rule_text(tree):
    for path in tree.files(TEXT_NAMES):
        text = tree.text[path]
        if text and not text.endswith("\n"):
            yield path, text.count("\n") + 1, "the last line does not end"
        for line, content in numbered(text):
            for word in BANNED_WORDS:
                if re.search(rf"\b{word}\b", content):
                    yield path, line, f"{word}: do it, or leave it"
            if not path.endswith(CODE_NAMES):
                continue
            if "\t" in content:
                yield path, line, "a tab"
            if content != content.rstrip():
                yield path, line, "space at the end of the line"
            columns = len(content.rstrip(" \\"))  # clang-format aligns a macro's backslashes beyond its longest line
            if columns > COLUMNS_MAX:
                yield path, line, f"{columns} columns, more than {COLUMNS_MAX}"


PROTOCOL = "docs/internals/protocol.md"
# Between two words of a text: a space, or the end of a line and the beginning of the next one of a comment.
GAP = r"(?:[ \t]+|[ \t]*\n[ \t]*(?:\*|//|#)?[ \t]*)"
# Names in brackets or parentheses after the paper's, which may follow another citation.
PAPER_CITED = re.compile(rf"[\[(](?:[^\[\]()]*;{GAP})?ARES,{GAP}([^\[\]();:]+)")
PAGE_CITED = re.compile(rf'\b(docs/[\w/-]+\.md)(?:(?:,{GAP}|{GAP}\()"([^"]+)")?')
NAME_CITED = re.compile(r"\b[DILS][1-9]\d?\b(?! cache)")
# Citations that depend on one edition of the paper, or on notes outside the repository.
NUMBER_CITED = re.compile(rf"\u00a7|\bARES,?{GAP}(?:sections?\b|\d)|\b(?!README|CHANGELOG|SECURITY)[A-Z]{{3,}}\.md\b|"
                          rf"\b(?:Alg\.|[Aa]lgorithm|[Tt]heorem|[Ff]igure|traps?){GAP}\d")


def line_of(text, match):
    return text.count("\n", 0, match.start()) + 1


def titles_of(page):
    """The headings of a page, and the words in bold that its paragraphs begin with."""
    found = re.findall(r"^#+ (.+)$|^(?:- )?\*\*([^*]+)\*\*", page, re.MULTILINE)
    return {" ".join((heading or bold).split()).rstrip(".:") for heading, bold in found}


def rule_citations(tree):
    """Citations can be opened: docs/internals/protocol.md, "What is cited", has the forms and the paper's names."""
    protocol = tree.text.get(PROTOCOL, "")
    listed = re.search(r"^\| `\[ARES,\s.*: (.+) \|$", protocol, re.MULTILINE)
    paper = set(listed.group(1).split(", ")) if listed else set()
    names = set(re.findall(r"^\| ([DIL]\d+) \|", protocol, re.MULTILINE))
    names |= {f"S{int(number)}" for number in re.findall(r"^tests/sim/scenarios/S(\d+)-", "\n".join(tree.text), re.M)}
    titles = {path: titles_of(text) for path, text in tree.text.items() if path.startswith("docs/")}
    for path in tree.files(TEXT_NAMES):
        text = tree.text[path] if path != "tests/tidy/selftest.py" else ""  # which plants what is refused
        for match in NUMBER_CITED.finditer(text):
            yield path, line_of(text, match), f"{match.group(0)!r} cannot be looked up: {PROTOCOL} has the forms"
        for match in PAPER_CITED.finditer(text):
            for name in re.split(rf",{GAP}", match.group(1).strip()):
                if name not in paper and not NUMBER_CITED.search(match.group(0)):
                    yield path, line_of(text, match), f"{name!r} is none of the paper's names in {PROTOCOL}"
        for match in PAGE_CITED.finditer(text):
            page, title = match.group(1), re.sub(GAP, " ", match.group(2) or "")
            if page not in titles:
                yield path, line_of(text, match), f"there is no {page}"
            elif title and title not in titles[page]:
                yield path, line_of(text, match), f"{page} has no {title!r}"
        for match in NAME_CITED.finditer(text):
            if match.group(0) not in names:
                yield path, line_of(text, match), f"{match.group(0)} is no invariant and no schedule"


def anchors_of(page):
    headings = re.findall(r"^#+ (.+)$", page, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def rule_links(tree):
    """Relative links in Markdown lead to an existing file and heading."""
    for path in tree.files((".md",)):
        text = tree.text[path]
        for match in re.finditer(r"\]\(([\w./-]*)(?:#([\w-]+))?\)", text):
            file, anchor = match.groups()
            target = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
            if not os.path.exists(os.path.join(tree.root, target)):
                yield path, line_of(text, match), f"the link's target {target} does not exist"
            elif anchor and anchor not in anchors_of(tree.text.get(target, "")):
                yield path, line_of(text, match), f"{target} has no heading #{anchor}"


def rule_opening(tree):
    for path in tree.files(C_NAMES):
        if path.startswith("tests/unit/") or (path.endswith(".c") and path[:-2] + ".h" in tree.text):
            continue
        if not tree.text[path].startswith("/*"):
            yield path, 1, "a file opens with a comment: what it is for, what it must never do"


def rule_guards(tree):
    for path in tree.files((".h",)):
        name = path.removeprefix("include/")
        guard = re.sub(r"\W", "_", name).upper()
        # A test's header is seen by one folder alone.
        begin = r"\w*" if name.startswith("tests/") else ""
        end = re.sub(r"\W", "_", os.path.basename(name)).upper() if begin else guard
        if not re.search(rf"^#ifndef ({begin}{end})\n#define \1$", tree.text[path], re.MULTILINE):
            yield path, 1, f"the include guard is {guard}"


def rule_types(tree):
    for path in tree.files(C_NAMES):
        for line, text in numbered(tree.code(path)):
            if re.match(r"\s*typedef\s+(struct|union|enum)\b(?! \w+ \w+_fn\()", text):
                yield path, line, "a typedef of a struct, union or enum"


def rule_comparisons(tree):
    for path in tree.files(C_NAMES):
        for line, text in numbered(tree.code(path)):
            if not path.startswith("tests/") and re.search(r"\((.+) [<>] (.+)\) - \((\1 [<>] \2|\2 [<>] \1)\)", text):
                yield path, line, "gcc 12 for arm64 miscompiles a difference of two comparisons; use u64_compare()"


def rule_cmake(tree):
    """CMake finds sources and unit tests by itself. Every other .c is named by the nearest CMakeLists.txt above it, or
    by the test that builds it."""
    cluster_tests = "".join(text for path, text in tree.text.items() if path.startswith("tests/cluster/"))
    for path in tree.files((".c",)):
        if not path.startswith("tests/") or re.fullmatch(r"tests/unit/.*/test_\w+\.c", path):
            continue
        folder = os.path.dirname(path)
        if folder == "tests/programs" and f'"{os.path.basename(path)}"' in cluster_tests:
            continue
        while folder and f"{folder}/CMakeLists.txt" not in tree.text:
            folder = os.path.dirname(folder)
        lists = f"{folder}/CMakeLists.txt" if folder else "CMakeLists.txt"
        words = re.findall(r"[\w./-]+", re.sub(r"#.*", "", tree.text.get(lists, "")))
        name = os.path.basename(path)
        if not {os.path.basename(word) for word in words} & {name, name.removesuffix(".c")}:
            yield path, 1, f"{lists} does not name it"


def rule_format(tree):
    files = tree.files(C_NAMES)
    if not files:
        return
    if not shutil.which(CLANG_FORMAT):
        tree.notices.append(f"{CLANG_FORMAT} is not installed: layout not checked")
        return
    result = subprocess.run([CLANG_FORMAT, "--style=file", "--dry-run", *files], cwd=tree.root, capture_output=True,
                            text=True, check=False)
    paths = dict.fromkeys(re.findall(r"^(\S+?):\d+:\d+: warning:", result.stderr, re.MULTILINE))
    yield from ((path, 0, "not as clang-format lays it out: run scripts/format.sh") for path in paths)


# ---------------------------------------------------------------- headers


def public_functions(tree):
    text = tree.text.get("include/areg.h", "")
    for match in re.finditer(r"^AREG_API\b[^;]*?(\w+)\(", text, re.MULTILINE):
        yield text.count("\n", 0, match.start()) + 1, match.group(1)


def rule_docs(tree):
    lines = tree.text.get("include/areg.h", "").split("\n")
    for line, name in public_functions(tree):
        if line < 2 or not lines[line - 2].endswith("*/"):
            yield "include/areg.h", line, f"{name}() has no comment above it"
        if not name.startswith("areg_"):
            yield "include/areg.h", line, f"{name}() is public and must begin with areg_"


def compiles(tree, compiler, options, header):
    source = f'#include "{header}"\n' * 2
    command = [*compiler, *options, "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-I.", "-Iinclude", "-"]
    result = subprocess.run(command, cwd=tree.root, input=source, capture_output=True, text=True, check=False)
    errors = [line for line in result.stderr.splitlines() if "error:" in line]
    return None if result.returncode == 0 else (errors or [result.stderr.strip()])[0]


def rule_standalone(tree):
    """Each header compiles alone, and twice; the public one in the oldest C and C++ that it promises."""
    jobs = [(path, ["cc", "-x", "c"], ["-std=c23", "-D_GNU_SOURCE"]) for path in tree.files((".h",))]
    if "include/areg.h" in tree.files((".h",)):
        jobs.append(("include/areg.h", ["cc", "-x", "c"], ["-std=c11", "-pedantic"]))
        jobs.append(("include/areg.h", ["c++", "-x", "c++"], ["-std=c++17", "-pedantic"]))
    with concurrent.futures.ThreadPoolExecutor(max_workers=2) as pool:
        errors = pool.map(lambda job: compiles(tree, job[1], job[2], job[0]), jobs)
        for (path, _, options), error in zip(jobs, errors):
            if error:
                yield path, 1, f"does not compile alone with {options[0]}: {error}"


def rule_exempt(tree):
    """The list of files that clang-tidy leaves out names no file that is gone: a new one could take its place."""
    for line, path in numbered(tree.text.get(LINT_EXEMPT, "")):
        if path and not path.startswith("#") and path not in tree.text:
            yield LINT_EXEMPT, line, f"{path} does not exist: remove the line, or change it if the file has moved"


def first_commands(build):
    """A folder with one compile command for each file. clang-tidy would check a file again for each further one."""
    entries = json.loads(pathlib.Path(build, "compile_commands.json").read_text())
    first = {entry["file"]: entry for entry in reversed(entries)}
    folder = pathlib.Path(build, "lint")
    folder.mkdir(exist_ok=True)
    (folder / "compile_commands.json").write_text(json.dumps(list(first.values())))
    return folder


def rule_lint(tree):
    """clang-tidy finds nothing in the C files and headers that are new since release 0.1.0."""
    if not tree.build:
        return
    exempt = set(tree.text.get(LINT_EXEMPT, "").split("\n"))
    paths = [path for path in tree.files(C_NAMES) if path not in exempt]
    # For a file that is not compiled, clang-tidy borrows the flags of another, whose include paths may differ.
    flags = ["--extra-arg-before=-xc", f"--extra-arg=-I{tree.root}", f"--extra-arg=-I{tree.root}/include"]
    flags += SHALLOW_FLAGS if tree.is_shallow else []
    cache = LintCache(tree, CLANG_TIDY, flags) if tree.is_shallow else None
    passed = [path for path in paths if cache and cache.has_passed(path)]
    paths = [path for path in paths if path not in passed]
    database = first_commands(tree.build) if tree.is_shallow else tree.build

    def lint(path):
        command = [CLANG_TIDY, "--quiet", "-p", database, *flags, os.path.join(tree.root, path)]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    with concurrent.futures.ThreadPoolExecutor(max_workers=2) as pool:
        for path, result in zip(paths, pool.map(lint, paths)):
            findings = re.findall(r"^(.+?):(\d+):\d+: (?:error|warning): (.*)", result.stdout, re.MULTILINE)
            for file, line, message in findings:
                if file.endswith(path):
                    yield path, int(line), message
                else:
                    yield path, 0, f"{file}:{line}: {message}"
            if result.returncode != 0 and not findings:
                yield path, 0, f"clang-tidy failed: {result.stdout}{result.stderr}"
            elif not findings:
                passed.append(path)
    if cache:
        cache.save(passed)


RULES = {name.removeprefix("rule_"): rule for name, rule in globals().items() if name.startswith("rule_")}


# Those that start other programs.
SLOW_RULES = {"format", "standalone", "exports", "globals", "lint"}


def judge(tree, rules=None):
    return [Violation(*found, name) for name, rule in RULES.items() if name in (rules or RULES) for found in rule(tree)
            if tree.is_judged(found[0])]


def changed_files(root, revision):
    """What differs from a revision, and new files that are not ignored; paths from the root."""
    def git(*words):
        return subprocess.run(["git", *words, "-z"], cwd=root, capture_output=True, text=True, check=True).stdout

    listed = git("diff", "--name-only", "--relative", revision) + git("ls-files", "--others", "--exclude-standard")
    return set(listed.split("\0"))


def main():
    here = os.path.dirname(os.path.abspath(__file__))
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", default=os.path.normpath(os.path.join(here, "..", "..")))
    parser.add_argument("--build")
    parser.add_argument("--changed", nargs="?", const="HEAD", metavar="REVISION")
    parser.add_argument("--shallow", action="store_true")
    parser.add_argument("--selftest", action="store_true")
    options = parser.parse_args()
    if options.selftest:
        import selftest  # pylint: disable=import-outside-toplevel
        return selftest.run(sys.modules[__name__])

    try:
        changed = changed_files(options.root, options.changed) if options.changed else None
    except subprocess.CalledProcessError as error:
        parser.error(f"--changed: {error.stderr.strip()}")
    tree = Tree(os.path.abspath(options.root), options.build, changed, options.shallow)
    violations = judge(tree)
    for violation in violations:
        print(f"{violation.path}:{violation.line}: {violation.message} [{violation.rule}]")
    for notice in tree.notices:
        print(f"notice: {notice}")
    print(f"tidy: {len(tree.files(TEXT_NAMES))} files, {len(RULES)} rules, {len(violations)} violations")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
