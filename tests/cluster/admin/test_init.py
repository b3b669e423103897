"""areg-reconfig init: what it writes starts a closed cluster, and what it prints can be pasted."""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import stat
import subprocess
import unittest
from typing import Any

import harness

FIVE = [f"10.0.0.{i}" for i in range(1, 6)]  # init contacts no machine


class Init(unittest.TestCase):
    def setUp(self) -> None:
        self.dir: pathlib.Path = self.enterContext(harness.Workspace("init")).dir
        self.setup = self.dir / "areg-setup"

    def init(self, *words: str, exit_code: int = 0, shell: str = "") -> "subprocess.CompletedProcess[bytes]":
        """Run it in the test's directory, after the commands of `shell`."""
        command = ["sh", "-c", f'{shell}\nexec "$@"', "sh", harness.program("areg-reconfig"), "init", *words]
        result: subprocess.CompletedProcess[bytes] = harness.run(command, cwd=self.dir)
        self.assertEqual(result.returncode, exit_code, result.stderr)
        return result

    def describe(self, *words: str) -> Any:
        shutil.rmtree(self.setup, ignore_errors=True)
        return json.loads(self.init("--json", *words).stdout)

    def files(self) -> dict[str, bytes]:
        return {str(path.relative_to(self.dir)): path.read_bytes() for path in self.dir.rglob("*") if path.is_file()}

    def start_host(self, folder: pathlib.Path) -> None:
        host = harness.start([harness.program("aregd"), "-c", str(folder / "aregd.conf"), "--ready-fd", "1"])
        self.addCleanup(harness.finish, host, harness.COMMAND_SECONDS_MAX)
        self.addCleanup(host.terminate)
        if not host.stdout.readline():
            self.fail(host.stderr.read())

    def test_the_folders_start_a_cluster_that_is_closed_as_soon_as_it_serves(self) -> None:
        addresses = [f"127.0.0.1:{harness.free_port()}" for _ in range(3)]
        prefix = 'l"o\\cks\n/é'
        flags = ["-q", "--metrics", "none", "--shards", "2", "--meta-prefix", prefix]
        printed = self.init(*flags, *addresses).stdout.decode()
        self.assertEqual(printed, f"{self.setup.resolve()}/admin/client.conf\n")
        moved = self.setup.rename(self.dir / "elsewhere")

        def areg(*words: str, seeds: str = str(moved / "admin/client.conf")) -> int:
            return int(harness.run([harness.program("areg"), *words], seeds).returncode)

        self.start_host(moved / "s1")
        self.start_host(moved / "s2")
        self.assertEqual(areg("get", "key", seeds=f"tcp://{addresses[0]}"), 7)
        self.start_host(moved / "s3")
        self.assertEqual(areg("put", "key", "value"), 0)
        self.assertEqual(areg("put", "key", "value", "--if-absent"), 2)
        self.assertEqual([areg("put", f"{prefix}key", "value", "--if-absent") for _ in range(2)], [0, 5])

    def test_each_key_is_in_one_folder_that_only_its_owner_can_open(self) -> None:
        for flags, gateway_path_count in (([], 0), (["--s3"], 1 + 4)):
            shutil.rmtree(self.setup, ignore_errors=True)
            self.init(*flags, *FIVE, shell="umask 0")
            paths = [self.setup, *self.setup.rglob("*")]
            for path in paths:
                is_secret = path.suffix == ".secret" or path.name in ("s3-users.conf", "s3.sh")
                mode = 0o700 if path.is_dir() else 0o600 if is_secret else 0o644
                self.assertEqual(stat.S_IMODE(path.stat().st_mode), mode, path)
            self.assertEqual(len(paths), 1 + 5 * 5 + 3 + gateway_path_count)
            for key in self.setup.glob("*/*.secret"):
                secret = key.read_bytes().split(b'secret = "')[1][:64]
                self.assertEqual(sum(secret in content for content in self.files().values()), 1)

    def test_one_transactional_pool_holds_all_keys_or_a_line_says_what_is_refused(self) -> None:
        pools = self.describe("--transactional", *FIVE)["pools"]
        self.assertEqual([(pool["name"], pool["prefix"], pool["transactional"], pool["shards"]) for pool in pools],
                         [("default", "", True, 64)])
        for i, (flags, count) in enumerate((([], 1), (["--transactional"], 0), (["-q"], 0), (["--json"], 0))):
            result = self.init("-o", str(i), *flags, *FIVE)
            self.assertEqual((result.stdout + result.stderr).count(b"refuses compare-and-set"), count, flags)

    def test_the_gateway_gets_a_key_for_its_pool_alone_and_the_files_that_its_unit_names(self) -> None:
        described = self.describe("--s3", *FIVE)
        allowed = (self.setup / "s1/allow.conf").read_text()
        self.assertRegex(allowed, r'"gateway"; key = "\w+"; role = "write"; pool = "s3"; }')
        unit = (harness.SOURCE_DIR / "configs/systemd/areg-s3.service").read_text()
        self.assertIn(f"AREG_POOL={described['s3']['pool']}\n", unit)
        handed_over = re.findall('-regex "/etc/areg/(.*)"', unit)[0]
        for name in os.listdir(self.setup / "gateway"):
            self.assertRegex(name, f"^{handed_over}$")
        for name in ("settings", "users", "variables"):
            self.assertTrue(os.path.isfile(described["s3"][name]), name)
        self.assertNotIn("s3", self.describe(*FIVE))

    def test_the_object_pool_and_the_port_of_the_gateway_fit_the_cluster(self) -> None:
        for words, flags in (
            (["--shards", "2", "repl:3", *FIVE], "repl:3 --shards 2"), (["grid:2x2", *FIVE], "rs:4,2 --shards 64"),
            (["--shards", "2", "ldr:7,7", *(f"db{i}" for i in range(14))], "rs:14,8 --shards 2"),
            (["db1"], "repl:1 --shards 64 --force"),
        ):  # fmt: skip
            self.assertEqual(self.describe("--s3", *words)["after_start"][-1],
                             f"areg-reconfig pool create s3 --objects --code {flags}")
        described = self.describe("--s3", "--metrics", "7681", "localhost:7680")
        self.assertEqual(described["s3"]["endpoint"], "http://127.0.0.1:7682")

    def test_addresses_are_taken_as_people_type_them(self) -> None:
        words = ["10.0.0.1,db2", "db3:77", "x@tcp://db4", "fd00::5", "[fd00::6]", "y@[fd00::7]:77 tcp://repl:5"]
        self.assertEqual(
            [f"{host['id']}@{host['address'].removeprefix('tcp://')}" for host in self.describe(*words)["hosts"]],
            ["s1@10.0.0.1:7600", "s2@db2:7600", "s3@db3:77", "x@db4:7600", "s5@[fd00::5]:7600", "s6@[fd00::6]:7600",
             "y@[fd00::7]:77", "s8@repl:5"])  # fmt: skip

    def test_the_code_fits_the_number_of_hosts(self) -> None:
        for count, code, tolerance in ((1, "repl:1", 0), (3, "repl:3", 1), (5, "rs:5,3", 1), (7, "rs:7,3", 2)):
            pools = self.describe(*(f"db{i}" for i in range(count)))["pools"]
            self.assertEqual([(pool["code"], pool["tolerance"]) for pool in pools], [(code, tolerance)] * 2)
        self.assertEqual([pool["code"] for pool in self.describe("repl:5", *FIVE)["pools"]], ["repl:5"] * 2)
        pools = self.describe("--code", "grid:2x2", *FIVE[:4])["pools"]
        kinds = [(pool["code"], pool["decided"], pool["transactional"]) for pool in pools]
        self.assertEqual(kinds, [("grid:2x2", False, False), ("rs:4,2", True, True)])

    def test_more_hosts_than_the_code_takes_get_their_racks_and_enough_shards(self) -> None:
        described = self.describe(*(f"r{i % 5}=db{i}" for i in range(40)))
        self.assertEqual([(pool["code"], pool["shards"]) for pool in described["pools"]][0], ("rs:9,5", 128))
        self.assertEqual(described["after_start"][0], "areg-reconfig pool set default --on all")
        self.assertIn('"tcp://db39:7600"; rack = "r4";', (self.setup / "s40/genesis.conf").read_text())
        harness.must(harness.run([harness.program("aregd"), "--check", "-c", str(self.setup / "s40/aregd.conf")]))

    def test_hosts_on_one_machine_get_their_own_data_and_metrics(self) -> None:
        hosts = self.describe("--data", "/srv", "db1:1", "db2", "DB1:2")["hosts"]
        self.assertEqual([host["metrics"] for host in hosts], ["127.0.0.1:9600", "127.0.0.1:9600", "127.0.0.1:9601"])
        for host, data in (("s1", "/srv/s1"), ("s2", "/srv"), ("s3", "/srv/s3")):
            self.assertIn(f'data = "{data}";', (self.setup / host / "aregd.conf").read_text())
        self.assertIn(b"does not tolerate its loss", self.init("-o", "other", "db1:1", "db2", "db1:2").stderr)

    def test_each_disk_of_each_machine_gets_a_host_with_a_unit_of_its_own(self) -> None:
        printed = self.init("--code", "ec:4+2", "--disks", "/srv/a,/srv/b c/", "db1", "r=x@db2:7700", "fd00::3")
        self.assertEqual(printed.stderr, b"")
        for line in ("/x-2 root@db2:/etc/areg/", "ssh -n root@db2 systemctl enable --now aregd@x-2"):
            self.assertIn(f"{line}\n", printed.stdout.decode())
        self.assertEqual(sorted(os.listdir(self.setup)), ["admin", "s1", "s2", "s5", "s6", "x-1", "x-2"])
        self.assertIn('"x-2"; addr = "tcp://db2:7701"; rack = "r";', (self.setup / "s6/genesis.conf").read_text())
        for setting in ('data = "/srv/b c/areg";', 'mount = "/srv/b c";', 'memory = "256 MiB";', '"127.0.0.1:9601"'):
            self.assertIn(setting, (self.setup / "s6/aregd.conf").read_text())

    def test_with_disks_the_default_code_tolerates_the_loss_of_a_machine(self) -> None:
        self.assertEqual(self.init("--disks", "/a,/b,/c,/d", "db1", "db2", "db3").stderr, b"")

    def test_a_mistake_is_explained_and_writes_nothing(self) -> None:
        for words, message in (
            (["db1", "db1"], "different ports"), (["root@db1", "root@db2"], "both have the id root"),
            (["admin@db1"], "another id"), (["../x@db1"], "not a valid host id"), (["0.0.0.0"], "nobody can connect"),
            (["10.0.1"], "four numbers"), (["db1:70000"], "1 to 65535"), (["http://db1"], "HOST:PORT"),
            (["db$(id)\x1b"], "\\x1b\" is not a valid address"), (["x" * 150], "too long"), (["x" * 999], "too long"),
            (["rs:5,3", "db1"], "takes 5 hosts, not 1"), (["rs:5,9", *FIVE], "like rs:5,3"), ([","], "the address"),
            (["repl:1", "--code", "repl:1", "db1"], "one code"), ([f"db{i}" for i in range(257)], "at most 256"),
            (["r/1=db1"], "not a valid rack"), (["--disks", "/a,b", "db1"], "mount point"),
            (["--disks", "/a,", "db1"], "mount point"), (["--disks", "/", "db1"], "mount point"),
            (["--disks", "/a,/a/", "db1"], "given twice"), (["--disks", "/a", "--data", "/b", "db1"], "either"),
            (["--disks", "/a,/b", "db1:65535"], "1 to 65535"), (["--disks", "/a,/b", "db1:1", "db1:2"], "given twice"),
            (["--auto-rebuild", "9s", "db1"], "10s to 720h"),
            (["--name", 'a"b', "db1"], "--name"), (["--data", "here", "db1"], "absolute"),
            (["--metrics", "65535", "db1:1", "db1:2"], "lower"), (["--metrics", 'a"', "db1"], "--metrics"),
            (["--metrics", "7601", "db1", "db1:7602"], "where a host listens"),
            (["--metrics", "db1:9600", "db1", "db2"], "0.0.0.0:9600"), (["--data", "//etc/x", "db1"], "cannot write"),
            (["--meta-prefix", "", "db1"], "give --transactional"), (["--pool", "x", "db1"], "pool create"),
            (["--transactional", "--meta-prefix", "m/", "db1"], "--transactional or --meta-prefix"),
            (["--transactional", "grid:2x2", *FIVE], "repl, rs or ec code"), (["--s3", "gateway@db1"], "another id"),
        ):  # fmt: skip
            self.assertIn(message, self.init(*words, exit_code=2).stderr.decode())
        self.assertEqual(os.listdir(self.dir), [])

    def test_keys_are_never_overwritten(self) -> None:
        self.setup.mkdir()
        self.assertIn(b"current directory", self.init("-o", ".", "db1", shell="cd areg-setup", exit_code=1).stderr)
        command = [harness.program("areg-reconfig"), "init", "-o", f"{self.setup}/", *FIVE]
        rivals = [harness.start(command) for _ in range(3)]
        codes = [harness.finish(rival, harness.COMMAND_SECONDS_MAX).returncode for rival in rivals]
        self.assertEqual(sorted(codes), [0, 1, 1])
        self.assertEqual(os.listdir(self.dir), ["areg-setup"])
        before = self.files()
        for output in ("areg-setup", "areg-setup/s1/host.secret"):
            self.assertIn(b"left as it is", self.init("-o", output, *FIVE, exit_code=1).stderr)
        self.assertEqual(self.files(), before)

    def test_a_failed_write_or_a_signal_leaves_nothing(self) -> None:
        # The keys fit, the cluster file does not. The limit would also cut the file with the counters of coverage.
        result = self.init(*FIVE, shell="trap '' XFSZ; ulimit -f 1; export LLVM_PROFILE_FILE=/dev/null", exit_code=1)
        self.assertIn(b"File too large; nothing was written", result.stderr)

        def interrupt() -> None:
            """The signal stays pending until init looks for one."""
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            signal.raise_signal(signal.SIGTERM)

        result = subprocess.run([harness.program("areg-reconfig"), "init", *FIVE], cwd=self.dir, capture_output=True,
                                preexec_fn=interrupt, timeout=harness.COMMAND_SECONDS_MAX)
        self.assertIn(b"interrupted; nothing was written", result.stderr)
        self.assertEqual(os.listdir(self.dir), [])

    def test_the_printed_commands_name_the_files_whatever_the_directory_is_called(self) -> None:
        recorders = "".join(f"{name}() {{ printf '%s\\0' {name} \"$@\"; }}\n" for name in ("scp", "ssh", "aregd"))
        recorders += 'areg-reconfig() { wait; printf "%s\\0" "$AREG_SEEDS"; }\n'
        recorders += 'areg-s3() { printf "%s\\0" "$@"; }\n'
        for name in ("-a b'$(touch x)*é", "\x1b[2J\n'\u009b\\1"):
            flags = [f"--output={name}", "--s3", "--data", "/srv/a $b"]
            printed = self.init(*flags, "fd00::1", "db:1", "db:2", "localhost").stdout.decode()
            self.assertTrue(printed.replace("\n", "").isprintable(), printed)
            lines = [line for line in printed.split("\n\n", 1)[1].splitlines() if line.startswith("  ")]
            lines.append('wait; printf %s "$AWS_ENDPOINT_URL"')
            output = harness.must(harness.run(["bash", "-c", recorders + "\n".join(lines)], cwd=self.dir)).stdout
            files = "DIR/s1/allow.conf DIR/s1/aregd.conf DIR/s1/genesis.conf DIR/s1/host.secret"
            self.assertEqual(
                output.decode().replace(str(self.dir.resolve() / name), "DIR").split("\0"),
                shlex.split(f"""scp {files} root@[fd00::1]:/etc/areg/ scp -r DIR/s2 db: scp -r DIR/s3 db:
                                ssh -n root@fd00::1 install -d -o areg -g areg -m 700 "'/srv/a $b'"
                                ssh -n root@fd00::1 systemctl enable --now aregd
                                ssh -f db aregd -c s2/aregd.conf ssh -f db aregd -c s3/aregd.conf
                                aregd -c DIR/s4/aregd.conf DIR/admin/client.conf DIR/admin/client.conf
                                serve --listen 127.0.0.1:7680 --config DIR/gateway/s3-client.conf
                                --users DIR/gateway/s3-users.conf http://127.0.0.1:7680"""))


if __name__ == "__main__":
    unittest.main(verbosity=2)
