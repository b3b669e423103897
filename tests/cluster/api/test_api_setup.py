"""areg-lab up --api and areg-reconfig init --api: each leads to a gateway that serves its first admin."""

import json
import os
import re
import signal
import stat
import unittest

import harness
from harness import SOURCE_DIR, must
from manual.test_readme import boxes

API = 'api() { curl -sS --noproxy "*" -H "Authorization: Bearer $AREG_TOKEN" "${@:2}" "$AREG_URL/v1/$1"; }'
UP = 'eval "$(areg-lab up -q --api)"'
PUT = "api kv/greeting -f --data-binary hello >/dev/null"
COPY = "mkdir -p docs; echo hello >docs/a.txt; rclone -q copy docs areg:docs; rclone -q cat areg:docs/a.txt"


class Shell(unittest.TestCase):
    def command(self, script):
        variables = [f"PATH={harness.BIN_DIR}:{os.defpath}", f"HOME={self.dir}", f"AREG_LAB_DIR={self.dir}",
                     "AWS_EC2_METADATA_DISABLED=true"]
        return ["env", "-i", "-C", self.dir, *variables, "bash", "-ec", f"{API}\n{script}"]

    def shell(self, script):
        return must(harness.run(self.command(script), seconds_max=120)).stdout.decode()


class Lab(Shell):
    def start(self, name="api-lab", hosts=3, code="repl:3", **options):
        self.cluster = self.enterContext(harness.Cluster(hosts, code, name, sync="none", **options))
        self.dir = self.cluster.dir

    def describe(self, flags=""):
        return json.loads(self.shell(f"areg-lab up --json {flags}"))

    def test_after_eval_one_gateway_serves_both_ports_and_takes_new_users(self):
        self.start("it's $a lab", api=True, s3=True, secure=True, transactional=True)
        output = self.shell(f"""
            export AREG_TOKEN=of-another-cluster AREG_POOL=other
            eval "$(areg-lab up -q --api --s3)"; {PUT}; {COPY}; areg get greeting
            export $(areg-gateway user add ann --read-prefix greet); api kv/greeting; api kv/other""")
        self.assertRegex(output, '^hello\nhellohello{"error":"denied"')
        document = self.describe()
        self.assertEqual(document["api"]["pid"], document["s3"]["pid"])
        self.assertIn(f"console at {document['api']['url']} ", self.shell("areg-lab up --api 2>&1"))
        for name in "users.secret", "api-token.conf":
            self.assertEqual(stat.S_IMODE((self.dir / name).stat().st_mode), 0o600)
        self.assertNotIn(document["api"]["token"], (self.dir / "_gateway.log").read_text())

    def test_the_gateway_keeps_its_address_and_token_through_a_crash_and_through_down(self):
        self.start(api=True)
        first = self.describe()["api"]
        self.shell(f"{UP}; {PUT}")
        self.assertEqual(self.describe("--api")["api"], first)
        self.assertEqual(self.shell("areg-lab up").strip(), self.cluster.seeds)
        os.kill(first["pid"], signal.SIGKILL)
        harness.wait_until(lambda: self.describe()["api"]["pid"] != first["pid"], 30, "up starts another gateway")
        self.shell("areg-lab down")
        curl = harness.run(self.command(f"AREG_URL={first['url']} api health"))
        self.assertEqual(curl.returncode, 7, curl)
        self.assertEqual(self.describe()["api"] | {"pid": 0}, first | {"pid": 0})
        self.assertEqual(self.shell(f"{UP}; api kv/greeting"), "hello")

    def test_a_running_s3_gateway_gets_the_api_and_keeps_its_address_and_keys(self):
        self.start(s3=True, metrics=True)
        before = self.describe()["s3"]
        self.assertEqual(self.shell(f'{UP}; {PUT}; eval "$(areg-lab up -q --s3)"; {COPY}'), "hello\n")
        self.assertEqual(self.describe()["s3"] | {"pid": 0}, before | {"pid": 0})
        self.assertIn("\nareg_api_", harness.http_get(before["metrics"], "/metrics")[1])

    def test_without_its_token_file_the_admin_gets_a_new_token_and_the_old_one_ends(self):
        self.start(api=True)
        old = self.describe()["api"]["token"]
        self.assertIn('"unauthorized"', self.shell(f"rm api-token.conf; {UP}; {PUT}; AREG_TOKEN={old} api me"))

    def test_the_users_pool_fits_a_single_host_a_grid_and_spare_hosts(self):
        for hosts, code in (1, "repl:1"), (4, "grid:2x2"), (4, "repl:3"):
            with self.subTest(code):
                self.start(hosts=hosts, code=code, api=True)
                self.assertEqual(self.shell(f"{UP}; {PUT}; api kv/greeting"), "hello")

    def test_shell_sets_the_variables(self):
        self.dir = self.enterContext(harness.Workspace("api-shell")).dir
        output = self.shell("export -f api; areg-lab shell --api -n 1 -- bash -c 'api me'")
        self.assertEqual(json.loads(output)["name"], "root")

    def test_eval_fails_without_the_program_and_creates_nothing(self):
        self.dir = self.enterContext(harness.Workspace("api-absent")).dir
        (self.dir / "lib").symlink_to(harness.BIN_DIR.parent / "lib")
        script = 'mkdir bin; cp "$(which areg-lab)" bin; eval "$(PATH=/nowhere bin/areg-lab up --api --dir new)"'
        result = harness.run(self.command(script))
        self.assertEqual(result.returncode, 1)
        self.assertIn(b"areg-gateway was found neither", result.stderr)
        self.assertFalse((self.dir / "new").exists())


class Init(Shell):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("api-init")).dir
        self.variables = []
        self.ports = {f"127.0.0.1:{usual}": f"127.0.0.1:{harness.free_port()}" for usual in (7680, 7690)}

    def with_free_ports(self, text):
        return re.sub("|".join(self.ports), lambda match: self.ports[match[0]], text)

    def init(self, flags):
        """Returns the commands that it prints."""
        addresses = " ".join(f"127.0.0.1:{harness.free_port()}" for _ in range(5))
        printed = self.shell(f"areg-reconfig init --shards 2 --metrics none {flags} {addresses}")
        for path in self.dir.glob("areg-setup/admin/s3.sh"):
            path.write_text(self.with_free_ports(path.read_text()))
        return re.findall("(?m)^  (.*)", printed.split("\n\n", 1)[1])

    def run_line(self, line):
        return self.shell("\n".join([*self.variables, line]))

    def follow(self, lines):
        """As if they were typed into one shell."""
        for line in map(self.with_free_ports, lines):
            if line.endswith(" &"):
                flag = "--ready-fd 1" if line.startswith("aregd ") else ""
                script = "\n".join([*self.variables, f"exec {line.removesuffix('&')} {flag} 2>>servers.log"])
                server = harness.start(self.command(script))
                self.addCleanup(harness.finish, server, harness.COMMAND_SECONDS_MAX)
                self.addCleanup(server.terminate)
                harness.next_line(server.stdout)
            elif line.startswith(("export ", ". ")):
                self.variables = [self.run_line(f"{line}\nexport -p")]
            elif not line.startswith("areg-reconfig status"):  # The next command waits for the hosts.
                self.run_line(line)

    def manual(self, page, heading):
        """The commands of the first box in a section."""
        section = (SOURCE_DIR / "docs/operate" / page).read_text().split(f"# {heading}\n")[1]
        return re.sub(r"\\\n *", "", boxes(section, "sh")[0]).splitlines()

    def test_the_printed_commands_start_a_gateway_for_both_ports(self):
        self.follow(self.init("--api --s3"))
        self.assertEqual(self.run_line(f"{PUT}; areg get greeting; {COPY}"), "hellohello\n")
        self.assertEqual(self.run_line("api counter/meta/visits -X POST").strip(), '{"count":"1"}')

    def test_the_printed_commands_start_a_gateway_for_the_api_alone(self):
        self.follow(self.init("--api --transactional"))
        self.assertEqual(self.run_line(f"{PUT}; api kv/greeting"), "hello")

    def test_the_manual_has_the_printed_commands(self):
        printed = self.init("--code ec:3+2 --transactional --s3 --api")
        manual = [line.replace("--shards 64", "--shards 2") for line in self.manual("deploy.md", "Start the gateway")]
        self.assertEqual([line.replace(f"{self.dir}/", "") for line in printed[-len(manual):]], manual)

    def test_the_folder_of_an_s3_gateway_gets_the_api_as_the_manual_says(self):
        self.follow(line for line in self.init("--s3 --transactional") if not line.startswith("areg-s3 "))
        self.run_line("\n".join(self.manual("gateway.md", "Add the API to an S3 gateway")))
        self.follow(self.manual("deploy.md", "Start the gateway")[1:])
        self.assertEqual(self.run_line(f"{PUT}; areg get greeting; {COPY}"), "hellohello\n")

    def test_a_cluster_without_a_gateway_gets_one_as_the_manual_says(self):
        self.follow(self.init("--code ec:3+2 --transactional"))
        self.run_line("\n".join(self.manual("gateway.md", "Add a gateway")))
        self.follow(re.sub(r"--users \S+ ", "", line) for line in self.manual("deploy.md", "Start the gateway")[:-1])
        self.assertEqual(self.run_line(f"{PUT}; areg get greeting"), "hello")

    def test_the_unit_hands_over_every_file_of_the_gateway_and_no_other_key(self):
        document = json.loads(self.shell("areg-reconfig init --json --api --s3 localhost:7690"))
        self.assertEqual(document["api"]["url"], "http://127.0.0.1:7691")
        self.assertIn("pool create users --transactional", document["after_start"][-1])
        unit = (SOURCE_DIR / "configs/systemd/areg-gateway.service").read_text()
        (pattern,) = set(re.findall('-regex "/etc/areg/(.*)"', unit))
        for path in self.dir.glob("areg-setup/*/*"):
            self.assertEqual(bool(re.fullmatch(pattern, path.name)), path.parent.name == "gateway", path)
        for name in "settings", "users_key":
            self.assertIn(f" /etc/areg/{os.path.basename(document['api'][name])} ", unit)
        self.assertEqual(stat.S_IMODE(os.stat(document["api"]["users_key"]).st_mode), 0o600)


if __name__ == "__main__":
    harness.main()
