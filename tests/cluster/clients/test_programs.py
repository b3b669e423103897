"""
Applications that use only the public library (tests/programs/). Each is built against an installed library, and
runs on its own cluster; one also runs under valgrind and with the thread sanitizer, and more do with AREG_TEST_SLOW=1.
"""

import os
import pathlib
import re
import shutil
import socket
import threading
import unittest

import harness
from harness import IS_SLOW, SOURCE_DIR

PROGRAMS_DIR = SOURCE_DIR / "tests" / "programs"
PREFIX = harness.WORK_DIR / f"programs-prefix-{os.getpid()}"  # The long and the secure run may overlap.
LIBRARY_DIR = PREFIX / "lib"

# The handshake of a ZeroMQ ROUTER socket.
READY = b"\5READY\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0\0"
GREETING = b"\xff\0\0\0\0\0\0\0\1\x7f\3\1NULL".ljust(64, b"\0") + bytes([4, len(READY)]) + READY


def setUpModule():
    unittest.addModuleCleanup(shutil.rmtree, PREFIX, ignore_errors=True)
    harness.must(harness.run(["cmake", "--install", harness.BIN_DIR.parent, "--prefix", PREFIX]))


class Programs(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster())
        # A new cluster serves only after a moment, which is longer than the deadlines of some programs.
        self.assertEqual(self.cluster.areg("get", "missing").returncode, 3)
        self.cluster.seeds = ",".join(map(self.cluster.seed, self.cluster.ids))  # the programs take them apart

    def build(self, source, *flags):
        """Compile one source file against the installed library; returns the program's path."""
        source = pathlib.Path(source)
        program = self.cluster.dir / source.stem
        compiler = ["c++", "-std=c++17"] if source.suffix == ".cc" else ["cc", "-std=gnu11"]
        strict = ["-Wall", "-Wextra", "-Werror", "-O1", "-g"]
        harness.must(
            harness.run(
                [*compiler, *strict, f"-I{PREFIX}/include", f"-I{PROGRAMS_DIR}", "-o", program, source, *flags,
                 f"-L{LIBRARY_DIR}", f"-Wl,-rpath,{LIBRARY_DIR}", "-lareg", "-lpthread"]
            )
        )  # fmt: skip
        return program

    def use(self, command, seconds_max=120):
        """Run a program, which must succeed; returns the finished process."""
        failed = self.cluster.dir / "failed"
        if self.cluster.is_secure:
            command = ["env", f"AREG_SECURITY_SECRET={self.cluster.dir}/admin.secret", *command]
        result = harness.run(command, self.cluster.seeds, seconds_max=seconds_max, cwd=self.cluster.dir)
        said = result.stderr.decode(errors="replace")
        self.assertFalse(failed.exists(), f"{failed.read_text()}{said}" if failed.exists() else "")
        return harness.must(result)

    def test_a_program_at_its_limits_gets_errors(self):
        self.use([self.build(PROGRAMS_DIR / "limits.c")])

    def test_one_failed_allocation_is_not_blamed_on_the_hosts(self):
        self.use([self.build(PROGRAMS_DIR / "allocations.c")])

    @harness.open_only("its hosts are mocks that speak only ZeroMQ's greeting")
    def test_a_program_with_256_hosts_has_descriptors_left(self):
        hosts = [self.enterContext(socket.create_server(("127.0.0.1", 0))) for _ in range(256)]

        def greet(host):
            connection, _ = host.accept()
            with connection:
                connection.sendall(GREETING)
                while connection.recv(1 << 16):
                    pass

        threads = [threading.Thread(target=greet, args=(host,), daemon=True) for host in hosts]
        for thread in threads:
            thread.start()
        self.cluster.seeds = ",".join(f"tcp://127.0.0.1:{host.getsockname()[1]}" for host in hosts)
        self.use([self.build(PROGRAMS_DIR / "hosts.c")])
        for thread in threads:
            thread.join(10)  # it ends when the program has connected and disconnected

    def test_waiting_threads_can_be_interrupted_and_ended(self):
        self.use([self.build(PROGRAMS_DIR / "signals.c")])

    def test_a_forked_child_begins_anew(self):
        self.use([self.build(PROGRAMS_DIR / "children.c")])

    def test_a_look_up_survives_fork_dlclose_and_thread_local_variables(self):
        for size in (248 << 10, 32 << 20):
            with self.subTest(size):
                flags = [f"-DTHREAD_LOCAL_BYTES={size}", "-rdynamic", "-Wl,--as-needed"]
                self.use([self.build(PROGRAMS_DIR / "names.c", *flags), LIBRARY_DIR / "libareg.so"])

    def test_the_library_changes_no_setting_of_the_program(self):
        values = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        program = self.build(PROGRAMS_DIR / "guest.c", "-Wl,--as-needed", "-lsodium")
        settings = self.cluster.dir / "app.conf"
        settings.write_text(f'seeds = [ "{self.cluster.seed("s1")}" ];\n')
        environment = ["env", "AREG_CIPHER=openssl", "OPENSSL_CONF=/dev/null"]
        self.use([*environment, program, LIBRARY_DIR / "libareg.so", settings, values])

    def test_callbacks_may_close_block_throw_and_be_done_without(self):
        self.use([self.build(PROGRAMS_DIR / "callbacks.cc")])

    def test_thousands_of_handles_leave_nothing_behind(self):
        handle_count = "10000" if IS_SLOW else "2000"
        self.use([self.build(PROGRAMS_DIR / "handles.c"), handle_count], seconds_max=300)

    def test_the_thread_sanitizer_finds_nothing(self):
        more = [["handles.c", "300"], ["signals.c"], ["children.c"], ["callbacks.cc"]] if IS_SLOW else []
        for source, *arguments in (["plain.c"], *more):
            with self.subTest(source):
                result = self.use([self.build(PROGRAMS_DIR / source, "-fsanitize=thread"), *arguments])
                self.assertEqual(result.stderr.decode(), "")

    def test_valgrind_finds_nothing(self):
        valgrind = ["valgrind", "--quiet", "--leak-check=full", "--error-exitcode=9"]
        more = [["handles.c", "30"], ["callbacks.cc"]] if IS_SLOW else []
        for source, *arguments in (["plain.c"], *more):
            with self.subTest(source):
                result = self.use([*valgrind, self.build(PROGRAMS_DIR / source), *arguments])
                self.assertEqual(result.stderr.decode(), "")

    def test_functions_of_the_program_replace_none_of_ours(self):
        """The program exports every function name of libareg's dependencies, as a call of abort()."""
        names = set()
        listed = harness.must(harness.run(["ldd", LIBRARY_DIR / "libareg.so"])).stdout.decode()
        libraries = re.findall(r"(lib(?!c\.so|m\.so|areg)\S+) => (/\S+)", listed)
        self.assertGreaterEqual(len(libraries), 3, listed)
        for _, path in libraries:
            symbols = harness.must(harness.run(["nm", "-D", "--defined-only", path])).stdout.decode()
            names.update(re.findall(r" [TW] ([a-z]\w*)(?:@\S+)?$", symbols, re.MULTILINE))
        self.assertIn("gf_mul", names)
        traps = self.cluster.dir / "traps.c"
        functions = [f"void {name}(void);\nvoid {name}(void)\n{{\n    abort();\n}}\n" for name in sorted(names)]
        traps.write_text("".join(["#include <stdlib.h>\n", *functions]))
        program = self.build(PROGRAMS_DIR / "plain.c", traps, "-rdynamic", "-fno-builtin")
        self.use([program])
        self.cluster.stop("s1")
        self.use([program])


if __name__ == "__main__":
    unittest.main(verbosity=2)
