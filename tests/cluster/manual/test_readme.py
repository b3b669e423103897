"""What README.md and the pages of docs/ show works as it stands: commands, what they print, and an example in C."""

import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import tempfile
import unittest

import harness
from harness import IS_SLOW, SOURCE_DIR

README = (SOURCE_DIR / "README.md").read_text()
DOCS_DIR = SOURCE_DIR / "docs"
SHOW_LOGIN = "echo AREG_URL=$AREG_URL AREG_TOKEN=$AREG_TOKEN"


def boxes(page, language):
    """The code blocks of a language in the text of a page."""
    return re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)


def five_minutes():
    """The commands on a local cluster, and the command for real machines."""
    local, real = boxes((DOCS_DIR / "start.md").read_text().split("\n## Five minutes\n")[1], "sh")
    return local, real.strip()


def console(page):
    """The commands of a page's boxes, each with the lines that it is said to print."""
    commands = []
    for box in boxes(page, "console"):
        for line in box.splitlines():
            if line.startswith("$ "):
                commands.append((line[2:], []))
            elif line.startswith("> ") and not commands[-1][1]:
                commands[-1] = (f"{commands[-1][0]}\n{line[2:]}", [])
            else:
                commands[-1][1].append(line)
    return commands


def without_chance(lines):
    """The lines without the parts that vary between runs: sizes, times, ports and random names."""
    kept = []
    for line in lines:
        if re.match(r"areg-reconfig: \w+: [a-z ]+: \d.* registers, ", line):
            continue  # progress lines appear only in slow runs
        if line.startswith("  holds: "):
            continue  # hosts count a moment after the writes
        if re.match(r"note: hosts store .* extra for members that missed writes", line):
            continue  # on a busy machine, a member is late for some writes
        for pattern, name in (
            (r"127\.0\.0\.1:\d+", "ADDRESS"), (r"\bp-[0-9a-f]{10}\b", "PLAN"),
            (r"\b(lab|areg)-[0-9a-f]{8}\b", "CLUSTER"), (r"\b\d+\.[0-9a-f]{7,16}\b", "TAG"),
            (r"\d+(\.\d+)? ([kKMGT]i?)?B\b", "SIZE"), (r"\d{4}-\d\d-\d\dT[\d:]+(\.\d+)?Z", "TIME"),
            (r"; by \S+@[^\s:]+", "; by SOMEBODY"), (r"\d+ of (its )?\d+ slices, \d+ registers", "SLICES"),
            (r"shard \d+ knows", "shard N knows"), (r"^scrub: .*", "SCRUB"), (r" {2,}", " "),
        ):  # fmt: skip
            line = re.sub(pattern, name, line)
        kept.append(line.rstrip())
    return kept


def is_as_shown(printed, shown):
    """Whether lines are as shown, where "..." stands for any number of them."""
    if not shown:
        return not printed
    if shown[0] == "...":
        return any(is_as_shown(printed[i:], shown[1:]) for i in range(len(printed) + 1))
    return bool(printed) and printed[0] == shown[0] and is_as_shown(printed[1:], shown[1:])


class Readme(unittest.TestCase):
    def setUp(self):
        harness.WORK_DIR.mkdir(parents=True, exist_ok=True)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="readme-", dir=harness.WORK_DIR))
        shutil.copy(SOURCE_DIR / "README.md", self.directory)
        (self.directory / "tests").symlink_to(SOURCE_DIR / "tests")
        self.addCleanup(shutil.rmtree, self.directory)
        self.addCleanup(self.end_hosts)

    def end_hosts(self):
        """Also if the shell that started them was killed for being slow."""
        harness.run([harness.program("areg-lab"), "down", "-q", "--dir", str(self.directory / "areg-cluster")])

    def run_script(self, lines, seconds_max=400):
        """In a shell, in the test's directory, with the programs in the path; whatever it started is ended."""
        script = "\n".join(["set -e", f"cd '{self.directory}'", f"export PATH='{harness.BIN_DIR}':\"$PATH\"",
                            "trap 'areg-lab down -q >/dev/null 2>&1 || :' EXIT", *lines])
        environment = os.environ | {"XDG_CACHE_HOME": str(self.directory / "cache"),
                                    "AWS_EC2_METADATA_DISABLED": "true",
                                    "MPLCONFIGDIR": str(harness.WORK_DIR / "matplotlib")}  # which takes long to fill
        return subprocess.run(["bash", "-c", script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=seconds_max, env=environment, text=True)

    def run_page(self, name):
        """All boxes of a page, one after the other, in one shell."""
        self.run_commands(name, console((DOCS_DIR / name).read_text()))

    def run_commands(self, name, commands, first_lines=()):
        """Some commands of a page, in one shell."""
        lines = ["set +e", *first_lines]
        for i, (command, _) in enumerate(commands):
            lines += [f"printf '\\n@@ {i}\\n'", command]  # a value may end without a newline
        outputs = re.split(r"\n@@ \d+\n", self.run_script(lines).stdout)[1:]
        self.assertEqual(len(outputs), len(commands))
        for (command, shown), output in zip(commands, outputs):
            printed = output.splitlines()
            if not is_as_shown(without_chance(printed), without_chance(shown)):
                self.fail("\n".join([f"docs/{name} shows of: {command}", *shown, "but it prints:", *printed]))

    def start_by_unit(self, place):
        """A host with the files in `place`, by the command of the systemd unit; its /var is there, too."""
        settings = (place / "aregd.conf").read_text().replace("/var/lib/areg", str(place))
        (place / "aregd.conf").write_text(re.sub("(?m)^metrics.*", "", settings))  # its port is fixed
        unit = (SOURCE_DIR / "configs/systemd/aregd.service").read_text().replace("/etc/areg", str(place))
        start = shlex.split(re.search("^ExecStart=(.*)", unit, re.MULTILINE)[1])
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind("")
        systemd.settimeout(harness.COMMAND_SECONDS_MAX)
        host = harness.start(["env", f"PATH={harness.BIN_DIR}:{os.environ['PATH']}",
                              f"NOTIFY_SOCKET=@{systemd.getsockname()[1:].decode()}", *start])
        self.addCleanup(harness.finish, host, harness.COMMAND_SECONDS_MAX)
        self.addCleanup(host.terminate)
        while b"READY=1" not in systemd.recv(4096).splitlines():
            pass

    def test_the_first_cluster_is_as_its_page_shows(self):
        """A machine is a loopback address and a folder: scp copies to that folder, and ssh starts its host."""
        addresses = [f"127.0.0.{i}:{harness.free_port()}" for i in range(1, 7)]
        page = (DOCS_DIR / "operate/deploy.md").read_text().replace("10.0.0.{1..5}", " ".join(addresses[:5]))
        page = page.replace("10.0.0.6:7600", addresses[5]).replace("10.0.0.", "127.0.0.")
        first_lines = ['scp() { to=${*: -1}; mkdir "${to%%:*}" && cp "${@:1:$#-1}" "${to%%:*}"; }']
        commands, started = [], set()
        for command, shown in console(page):
            if "systemctl enable --now aregd" not in command:
                commands.append((command, shown))
                continue
            self.run_commands("operate/deploy.md", commands, first_lines)
            first_lines += [line for line, _ in commands if line.startswith("export ")]
            commands = []
            for place in sorted(set(self.directory.glob("root@*")) - started):
                self.start_by_unit(place)
                started.add(place)
        self.run_commands("operate/deploy.md", commands, first_lines)
        self.assertEqual(len(started), 6)

    def test_the_readme_starts_a_cluster_with_the_flags_of_the_five_minutes(self):
        build, up, *rest = boxes(README, "sh")[1].splitlines()  # test_dev_command.py runs the first box.
        self.assertIn("scripts/build.sh release", build)
        self.assertEqual(up, five_minutes()[0].splitlines()[0])
        self.assertTrue(self.must_run([up, *rest]).endswith("hello"))

    def test_the_five_minutes_work_as_they_are_shown(self):
        up = "areg-lab up --secure" if harness.IS_SECURE else "areg-lab up"
        self.run_five_minutes(five_minutes()[0].replace("areg-lab up", up))

    def run_five_minutes(self, script):
        shutil.copytree(DOCS_DIR, self.directory / "docs")
        printed = self.must_run([script])
        self.assertEqual(printed.count("hello, world"), 2, printed)
        for text in "elected", "anna", "docs/use/tutorial.md", ": healthy":
            self.assertIn(text, printed)
        self.assertEqual((self.directory / "notes.md").read_text(), README)

    def must_run(self, lines):
        result = self.run_script(lines)
        self.assertEqual(result.returncode, 0, result.stdout)
        return result.stdout

    def start_server(self, command, variables=()):
        """A host or a gateway; each prints a line when it is ready."""
        ready = "--ready-fd 1" if command.startswith("aregd ") else ""
        script = f"cd '{self.directory}'; PATH='{harness.BIN_DIR}' exec {command} {ready} 2>>servers.log"
        server = harness.start(["bash", "-c", "\n".join([*variables, script])])
        self.addCleanup(harness.finish, server, harness.COMMAND_SECONDS_MAX)
        self.addCleanup(server.terminate)
        if not server.stdout.readline():
            self.fail((self.directory / "servers.log").read_text())
        return server

    def follow_init(self, command):
        """Run it, and what it prints. Returns the commands that set variables, and the servers."""
        printed = self.must_run([command]).split("\n\n", 1)[1]
        login = self.directory / "areg-setup/admin/s3.sh"
        for usual in re.findall(r"--(?:api|s3) (127\S+)", printed):
            free = f"127.0.0.1:{harness.free_port()}"
            login.write_text(login.read_text().replace(usual, free))
            printed = printed.replace(usual, free)
        variables, servers = [], []
        for line in re.findall("(?m)^  (.*)", printed):
            if line.endswith(" &"):
                servers.append(self.start_server(line.removesuffix(" &"), variables))
            elif "$(" in line:  # It creates a user, so it must run only once.
                variables.append(f"export {self.must_run([*variables, line, SHOW_LOGIN]).splitlines()[-1]}")
            elif line.startswith(("export ", ". ")):
                variables.append(line)
            elif line.startswith("areg-reconfig status"):  # A host that is ready may still wait for a slow member.
                harness.wait_until(lambda: self.run_script([*variables, line]).returncode == 0, 60, "a healthy cluster")
            else:
                self.must_run([*variables, line])
        return variables, servers

    def test_the_five_minutes_work_on_a_cluster_from_init_with_the_same_flags(self):
        """The test kills and adds hosts in place of areg-lab. Few shards keep the changes short."""
        script, init = five_minutes()
        up = re.search(r'eval "\$\(areg-lab up (.*)\)"', script)
        self.assertEqual(init, f"areg-reconfig init {up[1]} 10.0.0.{{1..5}}")
        addresses = [f"127.0.0.1:{harness.free_port()}" for _ in range(5)]
        variables, servers = self.follow_init(
            init.replace("10.0.0.{1..5}", " ".join(["--shards 4 --metrics none", *addresses])))

        added = []
        for host in "s6", "s7":
            address = f"tcp://127.0.0.1:{harness.free_port()}"
            (self.directory / f"{host}.conf").write_text(
                f'id = "{host}"; listen = "{address}"; data = "{host}"; security = {{ secret = "{host}.secret"; }};\n')
            self.must_run([*variables, f"areg-reconfig allow add {host} $(areg-reconfig keygen -q {host}) --role host",
                           f"areg-reconfig seeds --export | sed s/^seeds/join/ >>{host}.conf"])
            self.start_server(f"aregd -c {host}.conf")
            added.append(f"{host}@{address}")
        for in_lab, here in ((up[0], "\n".join(variables)), ("$(areg-lab host s6,s7 add)", " ".join(added)),
                             ("areg-lab host s3,s5 kill", f"kill -KILL {servers[2].pid} {servers[4].pid}"),
                             ("areg-lab down", "")):
            self.assertIn(in_lab, script)
            script = script.replace(in_lab, here)
        self.assertNotIn("areg-lab ", script)
        self.run_five_minutes(script)

    def test_the_example_in_c_writes_and_reads(self):
        page = (DOCS_DIR / "use/c.md").read_text()
        (self.directory / "app.c").write_text(boxes(page, "c")[0])
        (self.directory / "build").mkdir()
        (self.directory / "build" / "release").symlink_to(harness.BIN_DIR.parent)
        result = self.run_script(["unset LD_LIBRARY_PATH", boxes(page, "sh")[0]])
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertTrue(result.stdout.rstrip().endswith("hello"), result.stdout)

        (self.directory / "CMakeLists.txt").write_text(boxes(page, "cmake")[0])
        result = self.run_script(['cmake -B build/app -G Ninja -DCMAKE_PREFIX_PATH="$PWD/build/prefix"',
                                  "cmake --build build/app"])
        self.assertEqual(result.returncode, 0, result.stdout)

    def test_a_project_can_have_areg_as_a_guest(self):
        """Only configured, which needs the target: tests/install builds such a project."""
        page = (DOCS_DIR / "use/c.md").read_text()
        project, *guests = boxes(page, "cmake")
        self.assertEqual(len(guests), 2)
        (self.directory / "app.c").write_text(boxes(page, "c")[0])
        (self.directory / "areg").symlink_to(SOURCE_DIR)
        for i, guest in enumerate(guests):
            (self.directory / "CMakeLists.txt").write_text(re.sub("find_package.*", guest, project))
            result = self.run_script([f'cmake -B build{i} -G Ninja -DFETCHCONTENT_SOURCE_DIR_AREG="$PWD/areg"'])
            self.assertEqual(result.returncode, 0, result.stdout)

    def test_the_two_indexes_list_every_page_once(self):
        pages = {str(page.relative_to(DOCS_DIR)) for page in DOCS_DIR.rglob("*.md")}
        internals = {page for page in pages if page.startswith("internals/") and page != "internals/README.md"}
        for folder, expected in ("", pages - internals - {"README.md"}), ("internals", internals | {"README.md"}):
            links = re.findall(r"\]\((.*?)\)", (DOCS_DIR / folder / "README.md").read_text())
            self.assertCountEqual([os.path.normpath(os.path.join(folder, link)) for link in links], expected)

    def test_the_page_on_scripts_works(self):
        self.run_page("use/scripts.md")

    def test_the_page_on_objects_works(self):
        self.run_page("use/objects.md")

    def test_the_page_on_the_gateway_works(self):
        commands = console((DOCS_DIR / "operate/s3.md").read_text())
        self.run_commands("operate/s3.md", commands, ['aws() { HOME=$PWD /usr/bin/aws "$@"; }'])

    def test_the_page_on_buckets_works(self):
        commands = console((DOCS_DIR / "use/buckets.md").read_text())
        self.run_commands("use/buckets.md", commands, ['aws() { HOME=$PWD /usr/bin/aws "$@"; }'])

    def test_changes_are_as_their_page_shows(self):
        self.run_page("operate/change.md")

    def test_monitoring_is_as_its_page_shows(self):
        self.run_page("operate/monitor.md")

    def test_recovery_is_as_its_page_shows(self):
        self.run_page("operate/recover.md")

    def test_experiments_are_as_their_page_shows(self):
        self.run_page("research/experiments.md")

    def test_the_commands_of_the_simulators_page_work(self):
        """With short runs, unless AREG_TEST_SLOW is set: tests/sim and tests/unit/sim have the long ones."""
        text = "\n".join(boxes((DOCS_DIR / "research/simulator.md").read_text(), "sh"))
        if not IS_SLOW:
            text = re.sub(r"--ops \d{4,}", "--ops 1000", re.sub(r"--seeds \d+", "--seeds 2", text))
            text = re.sub(r"--plants [^#\n]*", "--plants --seeds 1 --ops 50 ", text)
        lines = text.splitlines()
        (planted,) = [line for line in lines if "--plant " in line]
        (search,) = [line for line in lines if "--plants " in line]
        result = self.run_script([line for line in lines if line not in (planted, search)])
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertIn("no difference", result.stdout)
        self.assertIn("BROKEN", self.run_script([planted]).stdout)

        result = self.run_script([search], seconds_max=3600 if IS_SLOW else 400)
        for name in "remove-unswept", "evicts-promise", "no-handoffs":  # A search for these would take hours.
            self.assertRegex(result.stdout, rf"\n{name} +- +test ")
        missed_count = result.stdout.count(" not found ")
        self.assertEqual(result.returncode, 1 if missed_count and not IS_SLOW else 0, result.stdout)
        self.assertLess(missed_count, len(re.findall(r"^\S+ +\d+ ", result.stdout, re.MULTILINE)), result.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
