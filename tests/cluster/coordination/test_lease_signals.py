"""The command of `areg lease run` gets each signal once, and uses the terminal as it would alone."""

import fcntl
import os
import pathlib
import pty
import shlex
import signal
import struct
import subprocess
import sys
import termios
import unittest

import harness

# It prints each signal's number. With the argument "leaves", it has a process group of its own.
REPORTER = """
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
if sys.argv[1:] == ["leaves"]:
    os.setpgid(0, 0)
print(os.getpid(), flush=True)
while True:
    print(int(signal.sigwait(signal.valid_signals())), flush=True)
"""
# Signals are passed on in order, so this one follows any second copy of an earlier one.
MARK = signal.SIGRTMAX
# Each of these discards another that waits.
JOB_SIGNALS = [signal.SIGTSTP, signal.SIGCONT, signal.SIGTTIN, signal.SIGTTOU]
OTHER_SIGNALS = sorted(signal.valid_signals() - {signal.SIGKILL, signal.SIGSTOP, MARK, *JOB_SIGNALS})

cluster = harness.Cluster(1, "repl:1", name="signals", sync="none", transactional=True)


def setUpModule():
    unittest.enterModuleContext(cluster)


def stat_of(pid):
    """Its state, its parent, and so on."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()


def children_of(pid):
    return map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())


class Signals(unittest.TestCase):
    def lease_run(self, *command):
        return [harness.program("areg"), "lease", "run", self.id(), "me", "--ttl", "10m", "--", *command]

    def start(self, arguments, **options):
        signal.alarm(120)  # the limit for all reads of its output
        self.addCleanup(signal.alarm, 0)
        self.process = self.enterContext(
            subprocess.Popen(arguments, stdout=subprocess.PIPE, env=harness.environment(cluster.seeds), **options)
        )
        self.addCleanup(self.process.kill)

    def find_processes(self):
        self.command = int(self.process.stdout.readline())
        self.guard = int(stat_of(self.command)[1])
        self.holder = int(stat_of(self.guard)[1])
        self.addCleanup(lambda: os.path.exists(f"/proc/{self.guard}") and os.kill(self.holder, signal.SIGKILL))

    def start_reporter(self, *arguments, prefix=()):
        command = self.lease_run(sys.executable, "-S", "-c", REPORTER, *arguments)
        self.start([*prefix, *command], stdin=subprocess.DEVNULL, process_group=0)
        self.find_processes()

    def start_in_terminal(self, script):
        self.keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, self.keyboard)
        self.addCleanup(os.close, terminal)
        shell = ["env", "--default-signal", "setsid", "--ctty", "bash", "-m", "-c", script]
        self.start(shell, stdin=terminal, stderr=terminal)
        self.find_processes()

    def expect(self, *numbers):
        got = [int(self.process.stdout.readline()) for _ in numbers]
        os.kill(self.holder, MARK)
        got += map(int, iter(self.process.stdout.readline, b"%d\n" % MARK))
        self.assertEqual(sorted(got), sorted(numbers))

    def send_all(self, send):
        for numbers in OTHER_SIGNALS, *([number] for number in JOB_SIGNALS):
            for number in numbers:
                send(self.holder, number)
            self.expect(*numbers)

    def test_each_signal_for_areg_or_for_its_group_arrives_once(self):
        self.start_reporter(prefix=["env", "--ignore-signal=HUP,INT"])
        for send in os.kill, os.killpg, os.kill:
            self.send_all(send)

    def test_a_burst_of_real_time_signals_arrives_whole(self):
        self.start_reporter()
        for _ in range(600):
            os.kill(self.holder, signal.SIGRTMIN)
        self.expect(*[signal.SIGRTMIN] * 600)

    def test_a_command_with_a_group_of_its_own_gets_the_signals_of_the_job(self):
        self.start_reporter("leaves")
        self.send_all(os.killpg)

    def test_a_signal_for_each_process_of_a_service_arrives_once(self):
        self.start_reporter("leaves")
        for pid in *children_of(self.guard), self.guard, self.holder:
            os.kill(pid, signal.SIGTERM)
        self.expect(signal.SIGTERM)

    def test_typed_signals_and_a_new_size_of_the_window_arrive_once(self):
        self.start_in_terminal(shlex.join(self.lease_run(sys.executable, "-S", "-c", REPORTER)) + "; exit")
        for typed, number in (b"\x03", signal.SIGINT), (b"\x1c", signal.SIGQUIT), (b"\x1a", signal.SIGTSTP):
            os.write(self.keyboard, typed)
            self.expect(number)
        fcntl.ioctl(self.keyboard, termios.TIOCSWINSZ, struct.pack("4H", 30, 100, 0, 0))
        self.expect(signal.SIGWINCH)

    def test_a_pipeline_reads_the_terminal_before_ctrl_z_and_after_fg(self):
        run = shlex.join(self.lease_run("sh", "-c", "echo $$; exec cat"))
        self.start_in_terminal(f"{run} | cat; echo stopped $?; fg >&2; echo stopped $?; fg >&2; echo ended $?")
        for _ in range(2):
            os.write(self.keyboard, b"a line\n")
            self.assertEqual(self.process.stdout.readline(), b"a line\n")
            os.write(self.keyboard, b"\x1a")
            self.assertEqual(self.process.stdout.readline(), b"stopped %d\n" % (128 + signal.SIGTSTP))
        os.write(self.keyboard, b"\x04")
        self.assertEqual(self.process.stdout.readline(), b"ended 0\n")

    def test_areg_stops_and_continues_with_its_command(self):
        self.start(self.lease_run("sh", "-c", "echo $$; exec sleep 600"), stdin=subprocess.DEVNULL, process_group=0)
        self.find_processes()
        for continued in self.holder, self.command:
            os.kill(self.holder, signal.SIGTSTP)
            self.assertEqual(os.WSTOPSIG(os.waitpid(self.holder, os.WUNTRACED)[1]), signal.SIGTSTP)
            self.assertEqual(stat_of(self.command)[0], "T")
            os.kill(continued, signal.SIGCONT)
            harness.wait_until(lambda: stat_of(self.holder)[0] != "T" != stat_of(self.command)[0], 60, "both continue")
        os.kill(self.holder, signal.SIGALRM)
        self.assertEqual(self.process.wait(60), -signal.SIGALRM)
        self.assertEqual(cluster.areg("stat", self.id()).returncode, 3)

    def test_areg_stops_again_if_the_job_has_continued_and_stopped_before_the_guard_looks(self):
        self.start(self.lease_run("sh", "-c", "echo $$; exec sleep 600"), stdin=subprocess.DEVNULL, process_group=0)
        self.find_processes()
        os.killpg(self.holder, signal.SIGTSTP)
        os.waitpid(self.holder, os.WUNTRACED)
        os.kill(self.guard, signal.SIGSTOP)
        harness.wait_until(lambda: stat_of(self.guard)[0] == "T", 60, "the guard stops")
        os.killpg(self.holder, signal.SIGCONT)
        os.killpg(self.holder, signal.SIGTSTP)
        harness.wait_until(lambda: stat_of(self.command)[0] == "T", 60, "the command stops again")
        os.kill(self.guard, signal.SIGCONT)
        harness.wait_until(lambda: stat_of(self.holder)[0] == "T", 60, "areg stops again")


if __name__ == "__main__":
    harness.main()
