"""areg-reconfig top, in a shell in a real terminal (tmux) of 80 columns, and without a terminal."""

import json
import os
import pathlib
import re
import shlex
import signal
import tempfile
import unittest

import harness

SECONDS_MAX = 30
KEY_COUNT = 800
FIGURE = r" +\d[\d.]*[a-zA-Z]*"
BUSY = r" +[1-9][\d.]*[a-zA-Z]*"
IDLE_HOST = rf"up{FIGURE * 6} +- +-$"  # no request, so no latency


class Top(unittest.TestCase):
    def start_terminal(self, seeds: str) -> None:
        """A tmux server of our own, which ends with this process. A socket's path must be short."""
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="areg-top-")))
        self.tmux_command = ["tmux", "-u", "-f", os.devnull, "-S", str(self.dir / "socket")]
        server = harness.start([*self.tmux_command, "-D"], seeds)
        self.addCleanup(harness.finish, server, SECONDS_MAX)
        self.addCleanup(server.terminate)
        harness.wait_until(lambda: harness.run([*self.tmux_command, "-N", "list-keys"]).returncode == 0, SECONDS_MAX,
                           "tmux listens")
        path = shlex.quote(f"{harness.BIN_DIR}:{os.environ['PATH']}")
        self.tmux("new-session", "-d", "-x", "80", "-y", "24",
                  f"exec env -u NO_COLOR HISTFILE= PS1='> ' PATH={path} bash --norc --noediting")
        self.wait_for("^>$")
        self.modes = self.read_modes()

    def tmux(self, *words: str) -> str:
        return str(harness.must(harness.run([*self.tmux_command, "-N", *words])).stdout.decode())

    def ask(self, question: str) -> str:
        return self.tmux("display-message", "-p", question).strip()

    def read_modes(self) -> bytes:
        return bytes(harness.must(harness.run(["stty", "-g", "-F", self.ask("#{pane_tty}")])).stdout)

    def type(self, line: str) -> None:
        self.tmux("send-keys", "-l", f"{line}\n")

    def wait_for(self, *patterns: str) -> str:
        """The screen, as soon as it shows all of this."""
        screen = ""

        def is_shown() -> bool:
            nonlocal screen
            screen = self.tmux("capture-pane", "-p")
            return all(re.search(pattern, screen, re.MULTILINE) for pattern in patterns)

        try:
            harness.wait_until(is_shown, SECONDS_MAX, f"the screen shows {patterns}")
        except AssertionError as error:
            self.fail(f"{error}\n{screen}")
        return screen

    def wait_for_shell(self, pattern: str) -> None:
        """The shell has its screen, its cursor, its wrapping and its modes back."""
        self.wait_for(pattern)
        self.assertEqual(self.ask("#{alternate_on} #{cursor_flag} #{wrap_flag}"), "0 1 1")
        self.assertEqual(self.read_modes(), self.modes)

    def test_the_screen_follows_load_a_change_an_outage_and_its_own_size(self) -> None:
        cluster = self.enterContext(harness.Cluster(hosts=3, code="repl:3", name="top", sync="none"))
        self.start_terminal(cluster.seeds)
        self.type("areg-reconfig top -i 100ms")
        self.wait_for(r"\Acluster lab-\w+: healthy, 3 of 3 members up", r"^pool default \(repl:3\): .* 1 more$",
                      r"^host +state +used +free +gets/s +puts/s +in/s +out/s +get-p99 +put-p99$", f"^s3 +{IDLE_HOST}",
                      r"^q: quit\n\Z")
        self.assertRegex(self.tmux("capture-pane", "-p", "-e"), r"\x1b\[3\dmcluster")
        load = cluster.bench_begin("--mix", "a", "--keys", 100, "--value", "4KiB", "--rate", 200, "--run", "1h")
        self.wait_for(rf"^s\d +up{FIGURE * 2}{BUSY * 6}$", rf"^sum{FIGURE * 2}{BUSY * 4}$")
        cluster.bench_end(load)

        self.tmux("resize-window", "-x", "120", "-y", "30")
        self.wait_for("get-p50 +get-p99 +put-p50 +put-p99 +commit-p99$", r"\A(.*\n){29}q: quit\n\Z")
        self.tmux("resize-window", "-x", "80", "-y", "8")
        self.wait_for("get-p99 +put-p99$", "^s1 ", r"hosts 1-2 of 3\n\Z")
        self.tmux("send-keys", "Down")
        self.assertNotIn("s1", self.wait_for("^s3 ", "hosts 2-3 of 3"))
        self.tmux("resize-window", "-x", "80", "-y", "24")

        new = "a-host-with-a-very-long-name-no4"
        lab = [harness.program("areg-lab"), "host", new, "add", "--dir", str(cluster.dir)]
        member = harness.must(harness.run(lab)).stdout.decode().strip()
        change = cluster.reconfig_begin("apply", "replace", "s1", member, "--rate", "1KiB/s", "-m", "\x1b[2J\x9b2J é")
        self.wait_for(rf"^  change moving: to repl:3 \+{new} -s1; \?\[2J\?+2J é$",
                      r"^  \[[#.]{20}\] +\d+%, \d+ registers, at most 1 KiB/s per host$",
                      rf"^a-host\S+~\S+no4 +up{FIGURE * 6}")
        harness.must(cluster.reconfig("throttle", "none"))
        harness.must(harness.finish(change, SECONDS_MAX))
        self.wait_for("healthy, 3 of 3", r"more\n\nhost.*\na-host.*\ns2 .*\ns3 .*\nsum ")

        cluster.kill("s2", "s3", new)
        self.wait_for("unavailable, 0 of 3", "no quorum$", "^s2 +down( +-){8}$", "what to do: areg-reconfig status$")
        cluster.start_hosts("s2", "s3", new)
        self.wait_for("healthy, 3 of 3", f"^s2 +{IDLE_HOST}")
        self.tmux("send-keys", "q")
        self.wait_for_shell(r"100ms\n>$")

    def test_the_shell_gets_its_terminal_back_however_top_stops(self) -> None:
        cluster = self.enterContext(harness.Cluster(hosts=1, code="repl:1", name="top", sync="none"))
        self.start_terminal(cluster.seeds)
        self.type("NO_COLOR=1 areg-reconfig top -i 100ms --timeout 1h")
        self.wait_for(f"^s1 +{IDLE_HOST}")
        self.assertNotIn("\x1b", self.tmux("capture-pane", "-p", "-e"))
        self.tmux("send-keys", "C-z")
        self.wait_for_shell("Stopped")
        self.type("bg; jobs -l")
        pid = int(re.findall(r"(\d+) Running", self.wait_for(r"\d+ Running"))[0])
        self.type("fg; echo exit $?")
        self.wait_for("^q: quit")
        os.kill(pid, signal.SIGTERM)
        self.wait_for_shell("^exit 143$")

        # With a timeout of an hour, the host that hangs would outlast this test.
        self.type("areg-reconfig top -i 100ms --timeout 1h; echo hung $?")
        self.wait_for("^q: quit")
        cluster.pause()
        self.tmux("resize-window", "-x", "80", "-y", "20")
        self.wait_for(r"^q: quit.*\n\Z")
        self.tmux("send-keys", "q")
        self.wait_for_shell("^hung 0$")
        for key in ("q", "C-c"):
            self.type(f"areg-reconfig top --timeout 1h; echo unanswered {key} $?")
            harness.wait_until(lambda: self.read_modes() != self.modes, SECONDS_MAX, "top reads keys")
            self.tmux("send-keys", key)
            self.wait_for_shell(f"^unanswered {key} 0$")
        self.type("areg-reconfig top --timeout 100ms; echo exit $?")
        self.wait_for_shell(r"cannot be reached(.*\n)+exit 4$")

    def test_without_a_terminal_frames_are_plain_and_a_reader_may_see_them(self) -> None:
        cluster = self.enterContext(harness.Cluster(hosts=1, code="repl:1", name="top", sync="none", secure=True))
        key = harness.keygen(cluster.dir, "reader")
        harness.must(cluster.reconfig("allow", "add", "reader", key, "--role", "read"))
        command = [harness.program("areg-reconfig"), "top", "-i", "100ms", "--timeout", "30s"]
        text = harness.must(harness.run([*command, "-n", "2"], cluster.where(key="reader"))).stdout.decode()
        self.assertEqual(len(re.findall(f"^s1 +{IDLE_HOST}", text, re.MULTILINE)), 2, text)
        self.assertNotIn("\x1b", text)
        document = json.loads(harness.must(harness.run([*command, "--json"], cluster.seeds)).stdout)
        (host,) = document["hosts"]
        self.assertEqual((document["health"], host["gets_per_s"], host["get_p99_us"]), ("at_risk", 0, None))
        self.assertEqual(harness.run([*command, "nopool"], cluster.seeds).returncode, 3)
        harness.must(harness.run(["sh", "-c", '"$@" | head -n 1', "sh", *command], cluster.seeds))

    def test_the_progress_of_a_pool_with_many_shards_is_the_share_of_its_moved_keys(self) -> None:
        cluster = self.enterContext(harness.Cluster(hosts=5, code="repl:3", name="top", sync="none", shards=16,
                                                    spare=False))
        cluster.bench("--mix", "c", "--keys", KEY_COUNT, "--value", "8KiB", "--ops", 1)

        def ask(*words: str) -> dict:
            return json.loads(cluster.reconfig(*words, "--json").stdout)

        def moved_share() -> float:
            pending = ask("progress", "--verbose")["pending"]
            return (sum(shard["registers"] for shard in pending) / KEY_COUNT) + (16 - len(pending)) / 16

        harness.wait_until(lambda: (ask("status")["pools"][0]["usage"] or {}).get("keys", 0) > 0.9 * KEY_COUNT,
                           SECONDS_MAX, "the hosts have counted the keys")
        harness.must(cluster.reconfig("apply", "recode", "ec:2+1", "--rate", "50 KiB/s", "--no-wait"))
        harness.wait_until(lambda: len(ask("progress", "--verbose")["pending"]) == 16, SECONDS_MAX, "all shards move")
        harness.wait_until(lambda: moved_share() > 0.25, SECONDS_MAX, "a quarter has moved")
        harness.must(cluster.reconfig("pause"))
        before, shown, after = moved_share(), ask("top", "-i", "100ms")["pools"][0]["progress"], moved_share()
        self.assertTrue(before - 0.1 < shown < after + 0.1, (before, shown, after))


if __name__ == "__main__":
    unittest.main(verbosity=2)
