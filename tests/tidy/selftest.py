"""Plants one violation after the other into a small clean tree, and sees that tidy reports each, and nothing else."""
import json
import os
import subprocess
import sys
import tempfile
import unittest.mock

HERE = os.path.dirname(os.path.abspath(__file__))

CLEAN = {
    "CMakeLists.txt": open(os.path.join(HERE, "../../CMakeLists.txt"), encoding="utf-8").read(),
    ".clang-format": open(os.path.join(HERE, "../../.clang-format"), encoding="utf-8").read(),
    ".clang-tidy": open(os.path.join(HERE, "../../.clang-tidy"), encoding="utf-8").read(),
    "include/areg.h": """/* The public header. */
#ifndef AREG_H
#define AREG_H

#define AREG_API

enum areg_call_kind { AREG_CALL_GET = 1 };

/** What it does. */
AREG_API int areg_it(void);

#endif
""",
    "core/it.h": "/* It. */\n#ifndef CORE_IT_H\n#define CORE_IT_H\n\nint it(void);\n\n#endif\n",
    "core/it.c": '#include "core/it.h"\n\n#include <stdio.h>\n\nint it(void)\n{\n    return EOF; /* not time() */\n}\n',
    "server/store/store.h": "/* Store. */\n#ifndef SERVER_STORE_STORE_H\n#define SERVER_STORE_STORE_H\n#endif\n",
    "server/store/store_lmdb.c": "/* Disk. */\n#include <unistd.h>\n\nint file(void);\n",
    "server/store/store_memory.c": "/* Memory. */\nint memory(void);\n",
    "net/wire/old.c": "/* A disguise. */\nint old = hello.level < LEVEL_OWN;\n",
    "client/dap/ask.c": "/* Asks. */\nint can = level_has(hello.level, FEATURE_IT), set = (hello.knows_maps = 1);\n",
    "server/dap/abd.c": '/* Answers. */\n#include "server/store/store.h"\n',
    "client/call/kinds.c": '/* Calls. */\n#include <areg.h>\n\nconst int rows[] = {[AREG_CALL_GET] = 1};\n',
    "net/socket/loop.h": "/* Loop. */\n#ifndef NET_SOCKET_LOOP_H\n#define NET_SOCKET_LOOP_H\n#endif\n",
    "tests/unit/core/CMakeLists.txt": "areg_unit_tests()\n",
    "tests/unit/core/test_it.c": '#include "core/it.h"\n',
    "README.md": "A tree with a [link](docs/internals/protocol.md#protocol).\n",
    "docs/internals/protocol.md": "# Protocol\n\n| `[ARES, get-tag]` | by name: get-tag, read |\n\n"
                                  "**The transfer** moves.\n| I1 | one successor |\n",
    "tests/sim/scenarios/S01-told.scenario": """# S1: I1 holds [ARES, read,
# get-tag; docs/internals/protocol.md, "The
# transfer"].
""",
    "core/old.c": "/* It has a finding of clang-tidy. */\n#define TWICE(a) a * 2\n",
}
EXEMPT = "tests/tidy/lint_exempt.txt"
CLEAN[EXEMPT] = "# Old files.\n" + "".join(f"{path}\n" for path in CLEAN if path.endswith((".c", ".h")))


def header(path, body="", comment="/* A header. */\n"):
    guard = path.replace("/", "_").replace(".", "_").upper()
    return {path: f"{comment}#ifndef {guard}\n#define {guard}\n{body}#endif\n"}


def including(path, other):
    return header(path, f'#include "{other}"\n') | header(other)


def source(path, body):
    return {path: "/* A source. */\n" + body}


def function(lines):
    return "int f(void)\n{\n" + "    ;\n" * (lines - 2) + "}\n"


# rule, what is planted, words of the report
PLANTED = [
    ("order", header("core/a.h", '#include "net/socket/loop.h"\n'), "must not include net/socket/"),
    ("order", including("client/dap/a.h", "server/store/record.h"), "must not include server/store/"),
    ("order", header("sim/a.h", '#include "net/socket/loop.h"\n'), "must not include net/socket/"),
    ("order", including("client/lib/a.h", "client/cli/b.h"), "client/cli/"),
    ("order", including("client/engine/a.h", "client/lib/b.h"), "client/lib/"),
    ("order", including("client/cli/a.h", "client/lib/b.h"), "use areg.h"),
    ("order", including("reconfig/cli/a.h", "server/store/b.h"), "admins and hosts"),
    ("order", including("server/daemon/a.h", "reconfig/plan/b.h"), "comes after it"),
    ("order", including("client/lib/a.h", "reconfig/health/b.h"), "comes after it"),
    ("order", including("reconfig/health/a.h", "server/store/b.h"), "comes after it"),
    ("order", including("gateway/s3/a.h", "client/engine/b.h"), "only through areg.h"),
    ("order", including("lab/a.h", "client/cli/commands/b.h"), "nothing may include"),
    ("order", including("core/a.h", "codec/b.h"), "comes after it"),
    ("order", including("codec/a.h", "net/wire/b.h"), "comes after it"),
    ("order", including("net/socket/a.h", "client/dap/b.h"), "comes after it"),
    ("order", including("server/store/a.h", "server/replica/b.h"), "comes after it"),
    ("order", including("reconfig/cli/a.h", "sim/b.h"), "comes after it"),
    ("order", including("sim/a.h", "lab/b.h"), "comes after it"),
    ("order", including("client/engine/a.h", "core/os/b.h"), "is pure"),
    ("order", header("core/a.h", "#include <codec/b.h>\n") | header("codec/b.h"), "comes after it"),
    ("folders", {"CMakeLists.txt": CLEAN["CMakeLists.txt"].replace("    codec\n", "").replace("lab)", "lab codec)")},
     "the top-level folders"),
    ("order", {"server/dap/abd.c": '/* A source. */\n#include "store.h"\n'}, "is no file"),
    ("folders", source("attic/a.c", "int a;\n"), "new top-level folder"),
    ("folders", source("client/attic/a.c", "int a;\n"), "does not list this folder"),
    ("headers", source("core/a.c", "#include <unistd.h>\n"), "<unistd.h>"),
    ("headers", source("core/a.c", "#include <sodium/crypto_generichash.h>\n"), "<sodium/crypto_generichash.h>"),
    ("headers", source("server/store/store_memory.c", "#include <lmdb.h>\n"), "<lmdb.h>"),
    ("headers", source("net/wire/a.c", "#include <isa-l.h>\n"), "<isa-l.h>"),
    ("headers", source("server/replica/a.c", "#include <time.h>\n"), "<time.h>"),
    ("purity", source("client/dap/a.c", "int a = time(0);\n"), "time()"),
    ("purity", source("client/engine/a.c", "int a = rand();\n"), "rand()"),
    ("purity", source("codec/a.c", 'int a = printf("x");\n'), "printf()"),
    ("purity", source("server/replica/a.c", "int a = pthread_self();\n"), "pthread_self()"),
    ("purity", source("reconfig/run/a.c", "int a = clock_now_ns();\n"), "clock_now_ns()"),
    ("purity", source("reconfig/run/a.c", 'int a = puts("x");\n'), "puts()"),
    ("calls", {"include/areg.h": CLEAN["include/areg.h"].replace("= 1 }", "= 1, AREG_CALL_PUT }")}, "has no row"),
    ("calls", source("sim/a.c", "int a = kind >= AREG_CALL_GET;\n"), "the order of the kinds"),
    ("calls", source("sim/a.c", "int a = AREG_CALL_GET + 1;\n"), "the order of the kinds"),
    ("json", source("lab/a.c", 'int a = printf("%s"\n               ",\\"ops\\":%d}", "", 1);\n'), "JSON by hand"),
    ("json", source("lab/a.c", 'int a = printf("\\"a\\": %d", 1);\n'), "JSON by hand"),
    ("json", source("lab/a.c", 'int a = printf("{ \\"a\\": %d }", 1);\n'), "JSON by hand"),
    ("json", source("lab/a.c", 'int a = printf("]}");\n'), "JSON by hand"),
    ("json", source("lab/a.c", 'int a = fputs("}]\\n", stdout);\n'), "JSON by hand"),
    ("size", source("core/a.c", "int a;\n" * 800), "801 lines"),
    ("size", source("core/a.c", function(91)), "91 lines"),
    ("text", {"README.md": "No end"}, "does not end"),
    ("text", {"README.md": "TO" + "DO: write\n"}, "do it"),
    ("text", {"scripts/a.sh": "# FIX" + "ME\n"}, "do it"),
    ("text", {"scripts/a.sh": "# X" + "XX\n"}, "do it"),
    ("text", {"scripts/a.sh": "\techo\n"}, "a tab"),
    ("text", {"scripts/a.sh": "echo \n"}, "space at the end"),
    ("text", {"scripts/a.sh": "#" * 121 + "\n"}, "121 columns"),
    ("citations", header("core/a.h", comment="/* A [ARES, section 4]. */\n"), "cannot be looked up"),
    ("citations", header("core/a.h", comment="/* A [ARES\n * 10.4]. */\n"), "cannot be looked up"),
    ("citations", source("core/a.c", 'const char *a = "trap 5";\n'), "cannot be looked up"),
    ("citations", {"README.md": "PROTOCOL \u00a74\n"}, "cannot be looked up"),
    ("citations", {"README.md": "As in figure 4.\n"}, "cannot be looked up"),
    ("citations", {"README.md": "See DESIGN.md.\n"}, "cannot be looked up"),
    ("citations", header("core/a.h", comment="/* A [ARES, read, get-all]. */\n"), "'get-all' is none"),
    ("citations", {"README.md": "See docs/proofs.md.\n"}, "there is no docs/proofs.md"),
    ("citations", {"README.md": 'See docs/internals/protocol.md, "The proof".\n'}, "has no 'The proof'"),
    ("links", {"README.md": "See [the proofs](proofs.md).\n"}, "does not exist"),
    ("links", {"README.md": "See [the proof](docs/internals/protocol.md#proof).\n"}, "has no heading #proof"),
    ("citations", {"README.md": "It is I2.\n"}, "I2 is no invariant"),
    ("citations", {"README.md": "It is D5.\n"}, "D5 is no invariant"),
    ("citations", {"README.md": "It is L4.\n"}, "L4 is no invariant"),
    ("citations", {"README.md": "It is S19.\n"}, "S19 is no invariant"),
    ("opening", header("core/a.h", comment=""), "opens with a comment"),
    ("opening", {"server/store/store_memory.c": "int memory(void);\n"}, "opens with a comment"),
    ("guards", {"core/a.h": "/* A. */\n#ifndef A_H\n#define A_H\n#endif\n"}, "CORE_A_H"),
    ("types", header("core/a.h", "typedef struct {\n    int a;\n} thing;\n"), "typedef"),
    ("releases", source("sim/a.c", "int a = host->hello.level > 0;\n"), "only to level_has()"),
    ("releases", source("sim/a.c", "int a = level >= LEVEL_OWN;\n"), "do not compare levels"),
    ("releases", source("sim/a.c", "int a = AREG_VERSION_MINOR < minor;\n"), "do not compare levels"),
    ("releases", source("sim/a.c", "int a = !reply->hello.knows_maps;\n"), "only earlier releases"),
    ("releases", source("sim/a.c", "int a = !request->knows_maps;\n"), "only net/wire/disguise.c"),
    ("releases", source("sim/a.c", "int a = vote.can_vote_empty == 0;\n"), "only earlier releases"),
    ("releases", source("sim/a.c", "int a = strverscmp(status.version, b);\n"), "names of releases"),
    ("releases", source("sim/a.c", 'int a = begins_with(b, "0.1.");\n'), "names of releases"),
    ("comparisons", header("core/a.h", "#define ORDER (a.w > b.w) - (a.w < b.w)\n"), "u64_compare"),
    ("cmake", {"tests/unit/core/a.c": "int a;\n", "tests/unit/core/CMakeLists.txt": "# a.c\n"}, "does not name it"),
    ("cmake", {"tests/unit/core/a.c": "int a;\n"}, "tests/unit/core/CMakeLists.txt"),
    ("format", source("core/a.c", "int  a;\n"), "clang-format"),
    ("docs", {"include/areg.h": CLEAN["include/areg.h"].replace("/** What it does. */\n", "")}, "no comment"),
    ("docs", {"include/areg.h": CLEAN["include/areg.h"].replace("areg_it", "ares_it")}, "must begin with areg_"),
    ("standalone", header("core/a.h", "uint8_t a(void);\n"), "-std=c23"),
    ("standalone", {"include/areg.h": CLEAN["include/areg.h"].replace("it(void)", "it(int class)")}, "-std=c++17"),
    ("exempt", {EXEMPT: CLEAN[EXEMPT] + "core/gone.c\n"}, "core/gone.c does not exist"),
    ("lint", source("core/a.c", CLEAN["core/old.c"]), "bugprone-macro-parentheses"),
    ("lint", header("core/a.h", '#include "core/it.h"\n#define TWICE(a) a * 2\n'), "bugprone-macro-parentheses"),
    ("lint", source("tests/unit/core/test_a.c", "int f(void)\n{\n    int *a = 0;\n    return *a;\n}\n"), "Null"),
    ("lint", source("core/a.c", "int a = b;\n"), "undeclared"),
]

# rule, the source of libareg.so, that of libareg_core.a, words of the report
PLANTED_BUILDS = [
    ("exports", "int areg_it(void); int areg_it(void) { return 0; } int leaked;", "", "leaked"),
    ("exports", "typedef int a;", "", "does not export areg_it"),
    ("globals", "int areg_it(void); int areg_it(void) { return 0; }", "static int hits; int f(void) { return ++hits; }",
     "hits"),
    ("globals", "int areg_it(void); int areg_it(void) { return 0; }", "int hits = 7;", "hits"),
]


def compile_planted(build, library, archive):
    os.makedirs(os.path.join(build, "lib"))
    os.makedirs(os.path.join(build, "core"))
    shared = os.path.join(build, "lib", "libareg.so")
    subprocess.run(["cc", "-fPIC", "-shared", "-x", "c", "-o", shared, "-"], input=library, text=True, check=True)
    part = os.path.join(build, "core", "it.o")
    # A table of pointers is constant, although it is relocated when it is loaded.
    archive += '\nconst char *const names[] = {"a", "b"};'
    subprocess.run(["cc", "-fPIC", "-c", "-x", "c", "-o", part, "-"], input=archive, text=True, check=True)
    subprocess.run(["ar", "rc", os.path.join(build, "core", "libareg_core.a"), part], check=True)


def write(root, files):
    for path, text in files.items():
        os.makedirs(os.path.join(root, os.path.dirname(path)), exist_ok=True)
        with open(os.path.join(root, path), "w", encoding="utf-8") as file:
            file.write(text)


def judge(tidy, planted, libraries=None, rules=None, is_shallow=False):
    with tempfile.TemporaryDirectory() as root:
        write(root, CLEAN | planted)
        build = os.path.join(root, "build")
        if libraries:
            compile_planted(build, *libraries)
        commands = [{"directory": root, "file": "core/it.c", "command": "cc -std=c23 -c core/it.c"}]
        write(build, {"compile_commands.json": json.dumps(commands)})
        return tidy.judge(tidy.Tree(root, build, is_shallow=is_shallow), rules)


def judge_changed():
    """Whether --changed reports what is wrong in files that differ from a revision, or are new, and nothing else."""
    with tempfile.TemporaryDirectory() as root:
        def commit(files):
            write(root, files)
            for words in (["init", "-q"], ["add", "."], ["commit", "-q", "-m", "Plant"]):
                command = ["git", "-c", "user.name=tidy", "-c", "user.email=tidy@localhost", *words]
                subprocess.run(command, cwd=root, check=True)

        def reported(*options):
            command = [sys.executable, os.path.join(HERE, "tidy.py"), "--root", root, "--changed", *options]
            result = subprocess.run(command, capture_output=True, text=True, check=False)
            return result.returncode, sorted(line.split(":")[0] for line in result.stdout.splitlines()[:-1])

        commit(CLEAN | {"first.md": "No end"})
        commit({"second.md": "No end"})
        is_right = reported() == (0, [])
        write(root, {"README.md": "No end", "new.md": "No end"})
        is_right = is_right and reported() == (1, ["README.md", "new.md"])
        return is_right and reported("HEAD~1") == (1, ["README.md", "new.md", "second.md"])


def judge_cached(tidy):
    """Whether a file that passed is skipped in another clone, but not after a change of a header that it reaches."""
    def lint(divisor):
        """The files with findings, and those that clang-tidy read."""
        planted = header("core/b.h", f"#define DIVISOR {divisor}\n") | header("core/a.h", '#include "core/b.h"\n')
        planted |= source("core/a.c", '#include "core/a.h"\nint f(void)\n{\n    return 6 / DIVISOR;\n}\n')
        with unittest.mock.patch("subprocess.run", wraps=subprocess.run) as run:
            found = judge(tidy, planted, rules={"lint"}, is_shallow=True)
        read = {os.path.basename(call.args[0][-1]) for call in run.call_args_list} - {"--version"}
        return {violation.path for violation in found}, read

    with tempfile.TemporaryDirectory() as cache, unittest.mock.patch.dict(os.environ, XDG_CACHE_HOME=cache):
        every = {"a.c", "a.h", "b.h"}
        expected = [(set(), every), (set(), set()), ({"core/a.c"}, every), ({"core/a.c"}, {"a.c"})]
        return [lint(1), lint(1), lint(0), lint(0)] == expected


def run(tidy):
    failed = 0
    found = judge(tidy, {}, ("int areg_it(void); int areg_it(void) { return 0; }", ""))
    if found:
        failed += 1
        print(f"the clean tree is blamed: {found}")
    cases = [(rule, planted, None, words) for rule, planted, words in PLANTED]
    cases += [(rule, {}, libraries, words) for rule, *libraries, words in PLANTED_BUILDS]
    for rule, planted, libraries, words in cases:
        # The slow rules have seen the clean tree, and see what is planted for them.
        rules = set(tidy.RULES) - tidy.SLOW_RULES | {rule}
        found = judge(tidy, planted, libraries, rules)
        expected = [f for f in found if f.rule == rule and words in f.message + f.path]
        if len(expected) != 1 or found != expected:
            failed += 1
            print(f"planted for [{rule}] {words!r}: reported {found or 'nothing'}")
    untested = set(tidy.RULES) - {case[0] for case in cases}
    if untested:
        failed += 1
        print(f"rules without a planted violation: {sorted(untested)}")
    if not judge_changed():
        failed += 1
        print("--changed does not report what changed files alone do wrong")
    if not judge_cached(tidy):
        failed += 1
        print("the cache of clang-tidy skips the wrong files")
    print(f"selftest: {len(cases)} violations planted, {failed} failures")
    return 1 if failed else 0
