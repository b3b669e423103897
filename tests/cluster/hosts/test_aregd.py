#!/usr/bin/env python3
"""The program aregd as its users meet it: flags, exit codes, signals, and what it says."""
import contextlib
import json
import os
import pathlib
import re
import resource
import signal
import socket
import subprocess
import tempfile
import unittest

import harness
from harness import free_port

AREG = os.path.join(os.environ["AREG_BIN_DIR"], "areg")
AREGD = os.path.join(os.environ["AREG_BIN_DIR"], "aregd")
PATIENCE_S = 30


@contextlib.contextmanager
def full_pipe():
    """The end of a pipe to write to, which takes no more."""
    read_end, write_end = os.pipe()
    os.set_blocking(write_end, False)
    for byte_count in (4096, 1):
        with contextlib.suppress(BlockingIOError):
            while os.write(write_end, bytes(byte_count)):
                pass
    os.set_blocking(write_end, True)
    try:
        yield write_end
    finally:
        os.close(read_end)
        os.close(write_end)


class AregdTest(unittest.TestCase):
    def setUp(self):
        self.directory = tempfile.TemporaryDirectory(prefix="areg-test-")
        self.processes = []
        self.address = f"tcp://127.0.0.1:{free_port()}"
        self.write("genesis.conf", f'cluster = "c"; hosts = ( {{ id = "s1"; addr = "{self.address}"; }} );'
                                   'pools = ( { name = "p"; code = "rs:1,1"; } );')
        self.write("aregd.conf", 'id = "s1"; data = "data"; genesis = "genesis.conf";')
        self.key_flags, self.client_flags = [], ["--seeds", self.address]
        if harness.IS_SECURE:
            directory = pathlib.Path(self.directory.name)
            harness.write_keys(directory, ["s1"])
            self.key_flags = harness.key_flags(directory, "s1")
            seed = f"{self.address}/{harness.public_key(directory, 's1')}"
            self.client_flags = ["--seeds", seed, "--secret", self.path("admin.secret")]

    def tearDown(self):
        for process in self.processes:
            if process.poll() is None:
                process.kill()
            process.wait()
            if process.stderr:
                process.stderr.close()
        self.directory.cleanup()

    def path(self, name):
        return os.path.join(self.directory.name, name)

    def write(self, name, text):
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)

    def run_aregd(self, *flags, **environment):
        return subprocess.run([AREGD, *flags], capture_output=True, text=True, timeout=PATIENCE_S,
                              env=os.environ | environment, check=False)

    def start(self, *flags, stderr=subprocess.PIPE, preexec_fn=None):
        """Start a host; returns when it says that it is ready."""
        ready, write_end = os.pipe()
        process = subprocess.Popen([AREGD, "-c", self.path("aregd.conf"), "--ready-fd", str(write_end), *flags,
                                    *self.key_flags],
                                   stderr=stderr, text=True, pass_fds=[write_end], preexec_fn=preexec_fn)
        self.processes.append(process)
        os.close(write_end)
        with os.fdopen(ready) as pipe:
            self.assertEqual(pipe.read(), "ready\n")
        return process

    def areg(self, *arguments, **options):
        """Run areg on the host; its result."""
        return subprocess.run([AREG, *arguments, *self.client_flags], capture_output=True, timeout=PATIENCE_S,
                              check=False, **options)

    def finish(self, process, number=signal.SIGTERM):
        """End a host; its exit code and its log."""
        process.send_signal(number)
        _, log = process.communicate(timeout=PATIENCE_S)
        return process.returncode, log

    def await_line(self, process, words):
        """Read the log up to the line with these words."""
        for line in process.stderr:
            if words in line:
                return line
        self.fail(f"the log ended without {words!r}")

    def status(self, process):
        """What a host writes to its log when it is told to."""
        process.send_signal(signal.SIGUSR1)
        return json.loads(self.await_line(process, "status {").split("status ", 1)[1])

    @harness.open_only("test_allow_list.py compares the figures of a host with a key")
    def test_the_page_of_figures_lists_all_in_their_order(self):
        figures = []
        for name, value in self.status(self.start()).items():
            is_group = isinstance(value, dict) and name not in ("settings", "transfers", "heard_ms")
            figures += [f"{name}.{inner}" for inner in value] if is_group else [name]
        with open(harness.SOURCE_DIR / "docs/reference/status.md", encoding="utf-8") as page:
            documented = re.findall(r"^\| `([\w.]+)` \|", page.read(), re.MULTILINE)
        # The other figures of security need a key; test_allow_list.py compares those.
        optional = r"security\.(?!state)|metrics_|mount$|founder$"
        self.assertEqual([name for name in documented if not re.match(optional, name)], figures)

    def test_every_path_that_other_programs_read_has_a_row(self):
        described = self.run_aregd("--describe").stdout
        rows = re.findall(r"^metric\t(\S+)", described, re.MULTILINE)
        rows += [f"settings.{name}" for name in re.findall(r"^setting\t(\S+)", described, re.MULTILINE)]
        with open(harness.SOURCE_DIR / "core/cluster/figures.h", encoding="utf-8") as header:
            paths = re.findall(r'^#define FIGURE_\w+ "(.*)"', header.read(), re.MULTILINE)
        self.assertEqual(len(rows), len(set(rows)))
        self.assertTrue(paths)
        self.assertLessEqual(set(paths), set(rows))

    def test_help_shows_examples_and_version_the_version(self):
        result = self.run_aregd("--help")
        self.assertEqual(result.returncode, 0)
        self.assertIn("examples:", result.stdout)
        self.assertRegex(self.run_aregd("--version").stdout, r"^aregd \d+\.\d+\.\d+\n$")

    def test_help_shows_the_defaults_of_the_table(self):
        self.assertRegex(self.run_aregd("--help").stdout, r"--reserve SIZE .* \(default: 256 MiB\)\n")

    def test_output_that_cannot_be_written_is_an_error(self):
        for flags in (["--help"], ["--version"], ["--describe"], ["--check", "-c", self.path("aregd.conf")]):
            with open("/dev/full", "wb") as full:
                result = subprocess.run([AREGD, *flags], stdout=full, stderr=subprocess.PIPE, check=False)
            self.assertEqual(result.returncode, 1, flags)
            self.assertIn(b"aregd: ", result.stderr)

    def test_mistakes_exit_with_2_and_say_what_was_meant(self):
        for flags, words in [
            (["--genesi", "x"], "did you mean --genesis?"),
            (["serve"], 'not "serve"'),
            (["\x1b[2J"], r'not "\x1b[2J"'),
            ([], "no id: give --id"),
            (["-c", "/nonexistent"], "/nonexistent: No such file"),
            (["-c", self.path("aregd.conf"), "--genesis", "/nonexistent"], "/nonexistent: No such file"),
            (["-c", self.path("aregd.conf"), "--sync", "sometimes"], "--sync: storage.sync must be batch or none"),
            (["-c", self.path("aregd.conf"), "--join", "tcp://h:1"], "with --genesis or with --join"),
            (["-c", self.path("aregd.conf"), "--id", "s2"], 'there is no host "s2"'),
        ]:
            result = self.run_aregd(*flags)
            self.assertEqual(result.returncode, 2, result.stderr)
            self.assertIn(words, result.stderr)

    def test_check_explains_every_setting_with_its_origin(self):
        result = self.run_aregd("--check", "-c", self.path("aregd.conf"), "--log-level", "debug",
                                AREG_STORAGE_QUOTA="3 GiB")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertRegex(result.stdout, r"id +s1 +\S*aregd.conf:1")
        self.assertRegex(result.stdout, r"storage.quota +3 GiB +AREG_STORAGE_QUOTA")
        self.assertRegex(result.stdout, r"log.level +debug +--log-level")
        self.assertRegex(result.stdout, r"storage.sync +batch +default")
        self.assertIn('cluster "c", 1 hosts', result.stdout)
        self.assertIn("write: shards = 64;", result.stdout)
        self.write("aregd.conf", '\nid = "s1";\nstorage: { quta = "1 GiB"; };\n')
        result = self.run_aregd("--check", "-c", self.path("aregd.conf"))
        self.assertEqual(result.returncode, 2)
        self.assertIn('aregd.conf:3: unknown setting "quta" (did you mean "quota"?)', result.stderr)

    def test_term_and_int_end_it_with_0(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            code, log = self.finish(self.start(), number)
            self.assertEqual(code, 0, log)
            self.assertIn("stopped", log)

    def test_a_host_that_waits_for_a_cluster_to_join_ends_when_told(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            process = subprocess.Popen([AREGD, "--join", self.address, "--listen", f"tcp://127.0.0.1:{free_port()}",
                                        "--id", "s9", "--data", self.path("data")], stderr=subprocess.PIPE, text=True)
            self.processes.append(process)
            self.await_line(process, "getting the description of the cluster")
            self.assertEqual(self.finish(process, number)[0], -number)

    def test_it_starts_after_kill_9_as_the_same_host(self):
        process = self.start()
        first = self.await_line(process, "incarnation ").split("incarnation ")[1].split()[0]
        self.finish(process, signal.SIGKILL)
        code, log = self.finish(self.start())
        self.assertEqual(code, 0, log)
        self.assertIn(f"incarnation {first}", log)

    def test_a_second_one_on_the_same_directory_or_address_exits_with_1(self):
        self.start()
        result = self.run_aregd("-c", self.path("aregd.conf"), *self.key_flags)
        self.assertEqual(result.returncode, 1)
        self.assertIn("in use by another process", result.stderr)
        result = self.run_aregd("-c", self.path("aregd.conf"), "--data", self.path("other"), *self.key_flags)
        self.assertEqual(result.returncode, 1)
        self.assertIn("in use by another process", result.stderr)

    def test_hup_reloads_what_can_be_and_tells_what_can_not(self):
        process = self.start()
        self.write("aregd.conf", 'id = "s1"; data = "data"; genesis = "genesis.conf"; storage: { quota = "7 MiB"; };'
                                 'log: { level = "debug"; };')
        process.send_signal(signal.SIGHUP)
        self.assertIn("log.level has changed", self.await_line(process, "next start"))
        self.assertIn("quota 7 MiB", self.await_line(process, "settings reloaded"))
        status = self.status(process)
        self.assertEqual(status["store"]["quota_bytes"], 7 << 20)
        self.assertEqual(status["settings"]["storage.quota"], 7 << 20)
        self.write("aregd.conf", "broken = ;")
        process.send_signal(signal.SIGHUP)
        self.assertIn("aregd.conf:1: syntax error", self.await_line(process, "settings are unchanged"))
        self.assertEqual(self.finish(process)[0], 0)

    def test_the_log_can_be_json_with_the_status_in_it(self):
        process = self.start("--log-format", "json", "--sync", "none")
        process.send_signal(signal.SIGUSR1)
        status = json.loads(self.await_line(process, '"message":"status"'))["object"]
        self.assertEqual((status["v"], status["host"], status["sync"]), (1, "s1", "none"))
        _, log = self.finish(process)
        for line in log.splitlines():
            self.assertEqual(json.loads(line)["host"], "s1")

    def test_a_log_that_nobody_reads_stops_neither_the_host_nor_its_end(self):
        with full_pipe() as log:
            process = self.start(stderr=log)
            for value in ("1", "2", "3"):
                process.send_signal(signal.SIGUSR1)
                self.assertEqual(self.areg("put", "k", value).returncode, 0)
                self.assertEqual(self.areg("get", "k").stdout.strip(), value.encode())
            process.terminate()
            self.assertEqual(process.wait(PATIENCE_S), 0)

    def test_a_host_whose_readiness_nobody_reads_serves_and_ends(self):
        with full_pipe() as ready:
            process = subprocess.Popen([AREGD, "-c", self.path("aregd.conf"), "--ready-fd", str(ready),
                                        *self.key_flags], stderr=subprocess.PIPE, text=True, pass_fds=[ready])
            self.processes.append(process)
            self.assertEqual(self.areg("put", "k", "v", "--timeout", str(PATIENCE_S * 500)).returncode, 0)
            code, log = self.finish(process)
            self.assertEqual(code, 0, log)
            self.assertIn("nobody reads it", log)

    def test_at_the_limit_on_file_sizes_puts_are_refused_and_reads_go_on(self):
        limit = (20 << 20, 20 << 20)
        process = self.start(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, limit))
        value = bytes(3 << 20)
        results = [self.areg("put", f"k{i}", "-", input=value) for i in range(7)]
        self.assertEqual(results[0].returncode, 0, results[0].stderr)
        self.assertIn(b"full; nothing was written", results[-1].stderr)
        self.assertIn("no room for a fragment of 3145728 bytes", self.await_line(process, "ulimit -f"))
        self.assertGreater(self.status(process)["replica"]["full"], 0)
        self.assertEqual(self.areg("get", "k0").stdout, value)
        for i in range(4):
            self.assertEqual(self.areg("del", f"k{i}").returncode, 0)
        code, log = self.finish(process)
        self.assertEqual(code, 0, log)

    @harness.open_only("connections without a handshake get only half of the descriptors")
    def test_without_free_descriptors_a_host_says_so_and_accepts_connections_again_when_some_have_ended(self):
        limit = (64, 64)
        process = self.start(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, limit))
        host, port = self.address.removeprefix("tcp://").split(":")
        with contextlib.ExitStack() as connections:
            for _ in range(limit[0]):
                connections.enter_context(socket.create_connection((host, int(port)), PATIENCE_S))
            self.assertIn("Too many open files", self.await_line(process, "no new connection can be accepted"))
        self.await_line(process, "new connections can be accepted again")
        self.assertEqual(self.areg("put", "k", "v").returncode, 0)
        code, log = self.finish(process)
        self.assertEqual(code, 0, log)

    def test_with_too_few_descriptors_a_host_does_not_start_and_says_what_to_raise(self):
        for count in (8, 16, 24, 31):
            result = subprocess.run([AREGD, "-c", self.path("aregd.conf"), *self.key_flags], capture_output=True,
                                    text=True, timeout=PATIENCE_S, check=False,
                                    preexec_fn=lambda limit=(count, count): resource.setrlimit(resource.RLIMIT_NOFILE,
                                                                                               limit))
            self.assertEqual(result.returncode, 1, result.stderr)
            self.assertIn(f"the limit on open files is {count}", result.stderr)


if __name__ == "__main__":
    unittest.main()
