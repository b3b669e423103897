"""What the tests of upgrades share: the programs of a release, and the steps of an upgrade under load."""

import contextlib
import itertools
import json
import pathlib
import random
import shutil
import sys
from collections.abc import Iterator
from typing import Any

import harness
import power
from harness import IS_SLOW, SOURCE_DIR
from library import areg

LAZY_LAB = harness.BIN_DIR.parent / "tests/cluster/lazy_lab"
BUILD_SECONDS_MAX = 900
SKIPPED = 77
DELETE_COUNT = 3
START_CALL_COUNT = 30  # more than the writes and flushes of a first start

KEYS = ["--keys", 50, "--value", "100..4MiB"]  # large ones travel in pieces, unless one of the two ends is old

# Prints what each expression gives, or the name of its error.
OLD_SCRIPT = """
import areg, sys
client = areg.Client(timeout=float(sys.argv[1]))
for expression in sys.argv[2:]:
    try:
        print(eval(expression))
    except areg.Error as error:
        print(type(error).__name__)
"""


Values = dict[bytes, bytes]


def write_values(seeds: str, values: Values, chance: random.Random) -> None:
    """Overwrite and delete registers of all sizes, some with long keys; `values` follows."""
    sizes = [0, 1, 100, 2048, 2049, 6200, 70_000] * 3 + [1 << 20]
    with areg.Client(seeds, timeout=30) as client:
        for number, size in enumerate(chance.sample(sizes, len(sizes))):
            key = b"%d" % number + b"-" * (1000 if number % 5 == 0 else 0)
            client[key] = values[key] = chance.randbytes(size)
        for key in chance.sample(sorted(values), DELETE_COUNT):
            del client[key], values[key]


def read_values(seeds: str) -> Values:
    with areg.Client(seeds, timeout=30) as client:
        return {key: client[key] for key in client}


def await_registration(cluster: harness.Clients) -> None:
    """areg-lab up cannot see whether old hosts have registered with each other. All must stay up until then."""
    admin = cluster.with_programs(harness.BIN_DIR)
    harness.wait_until(lambda: admin.reconfig("status").returncode == 0, 20, "every host serves")


class LoneHost:
    """The only host of a cluster, so that no other hides a loss."""

    def __init__(self, workspace: pathlib.Path) -> None:
        self.data = workspace / "s1"
        self.address = f"tcp://127.0.0.1:{harness.free_port()}"
        self._genesis = workspace / "genesis.conf"
        harness.write_genesis(self._genesis, {"s1": self.address}, "repl:1")

    def command(self, bin_dir: pathlib.Path) -> list[str]:
        return [f"{bin_dir}/aregd", "--genesis", str(self._genesis), "--id", "s1", "--data", str(self.data)]

    def running(self, bin_dir: pathlib.Path) -> harness.Aregd:
        """For a with statement, which kills it."""
        return harness.Aregd(self._genesis, "s1", self.data, self.address, bin_dir=bin_dir)

    def files(self) -> dict[str, int]:
        """Before release 0.0.1 reads the format, it writes the lock files, and reserves space by zeroes at the end."""
        files = [file for file in self.data.iterdir() if file.stem != "lock"]
        return {file.name: hash(file.read_bytes().rstrip(b"\0")) for file in files}


def git(*arguments):
    return harness.run(["git", "-C", str(SOURCE_DIR), *arguments])


def build_release(release, programs=("aregd",)):
    """The release's programs, from git's store; what was built before is kept. Returns where they are."""
    folder = harness.BIN_DIR.parent / f"release-{release[:7]}"
    source = folder / "source"
    source.mkdir(parents=True, exist_ok=True)
    archive = harness.must(git("archive", release)).stdout
    harness.must(harness.run(["tar", "-x", "-C", str(source)], stdin=archive))
    # The release cannot use Debian 13's pkg-config file of msgpack-c, and needs only the headers.
    (folder / "msgpack-c.pc").write_text("Name: msgpack-c\nDescription: headers\nVersion: 0\n")
    # A compiler that is younger than the release may warn of more.
    settings = ["-G", "Ninja", "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DBUILD_TESTING=OFF", "-DCMAKE_C_FLAGS=-w"]
    settings += ["-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O1 -DNDEBUG"]  # compiles much faster than the type Release
    configure = ["env", f"PKG_CONFIG_PATH={folder}", "cmake", "-S", str(source), "-B", str(folder), *settings]
    harness.must(harness.run(configure, seconds_max=BUILD_SECONDS_MAX))
    build = ["env", "CCACHE_DEPEND=1", f"CCACHE_BASEDIR={folder}", "cmake", "--build", str(folder), "--target"]
    harness.must(harness.run([*build, *programs], seconds_max=BUILD_SECONDS_MAX))
    # Building the release's own areg-lab would take as long as all of the others together. Ours is an application like
    # any other: with the release's library it is an old client.
    lab = folder / "bin/areg-lab"
    lab.write_text(f"#!/bin/sh\nLD_LIBRARY_PATH='{folder}/lib' exec '{LAZY_LAB}' \"$@\"\n")
    lab.chmod(0o755)
    return folder / "bin"


def exported_symbols(bin_dir: pathlib.Path) -> set[bytes]:
    """Of the library that belongs to these programs."""
    command = ["nm", "--dynamic", "--defined-only", "--just-symbols", bin_dir.parent / "lib/libareg.so.0"]
    return set(harness.must(harness.run(command)).stdout.split())


class Upgrades:
    """For a TestCase, whose `release` is the commit of the old programs."""

    programs = ["areg", "areg-reconfig", "aregd"]
    knows_ec = False

    @classmethod
    def setUpClass(cls):
        cls.old = build_release(cls.release, cls.programs)

    def setUp(self):
        self.installed = harness.Workspace("installed")
        self.addCleanup(shutil.rmtree, self.installed.dir)
        shutil.copy2(harness.program("areg-lab"), self.installed.dir)

    def install(self, bin_dir):
        """Replace the hosts' program, as a package does; those that run go on with what they are."""
        copy = self.installed.dir / "aregd.new"
        shutil.copy2(bin_dir / "aregd", copy)
        copy.rename(self.installed.dir / "aregd")

    def replace_hosts(self, cluster, loads, hosts, bin_dir):
        self.install(bin_dir)
        for host in hosts:
            cluster.stop(host)
            for load in loads:
                load.wait_for_progress()
            if cluster.is_secure:
                name = f"client{len(list(cluster.dir.glob('*.secret')))}"
                key = harness.keygen(cluster.dir, name)
                harness.must(cluster.with_programs(bin_dir).reconfig("allow", "add", name, key, "--role", "read"))
            cluster.start_hosts(host)
            if cluster.is_secure:
                self.await_one_allow_list(cluster)
            for load in loads:
                load.wait_for_progress()

    def await_one_allow_list(self, cluster):
        """A host that missed a change gets it from the others. For the first host, they are of the other release."""

        def is_the_same():
            lists = [cluster.own_status(host)["security"] for host in cluster.ids]
            return all(each["is_confirmed"] and each["list"] == lists[0]["list"] for each in lists)

        harness.wait_until(is_the_same, 20, "all hosts have the same, confirmed allow-list")

    def check_clients(self, cluster):
        """What one writes, others read."""
        old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
        for writer, reader in ((old, new), (new, old)):
            harness.must(writer.areg("put", "greeting", "hello"))
            self.assertEqual(harness.must(reader.areg("get", "greeting")).stdout, b"hello")
            self.assertEqual(harness.must(reader.areg("ls", "greeting")).stdout, b"greeting\n")
            harness.must(writer.areg("del", "greeting"))
            self.assertEqual(reader.areg("get", "greeting").returncode, 3)
            harness.wait_until(lambda: reader.reconfig("status").returncode == 0, 60, "no host lags behind the load")

    def upgrade_under_load(self, secure):
        with self.old_cluster(name="upgrade", secure=secure) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            load = harness.Load(cluster, KEYS, bin_dirs=(self.old, harness.BIN_DIR))
            self.check_clients(cluster)
            self.replace_hosts(cluster, [load], ["s1", "s2", "s3"], harness.BIN_DIR)
            self.check_clients(cluster)
            # Registers move between old and new hosts, whoever asks for it.
            harness.must(old.reconfig("apply", "recode", "rs:5,2"))
            harness.must(new.reconfig("apply", "recode", "rs:5,3"))
            self.replace_hosts(cluster, [load], ["s4", "s5"], harness.BIN_DIR)
            self.check_clients(cluster)
            load.end()

    @contextlib.contextmanager
    def old_cluster(self, *arguments: Any, **options: Any) -> Iterator[harness.Cluster]:
        self.install(self.old)
        with harness.Cluster(*arguments, bin_dir=self.installed.dir, **options) as cluster:
            await_registration(cluster)
            yield cluster

    def restart(self, cluster: harness.Cluster, bin_dir: pathlib.Path, *hosts: str) -> None:
        self.install(bin_dir)
        cluster.stop(*hosts)
        cluster.start_hosts(*hosts)

    def assert_values(self, seeds: str, values: Values) -> None:
        found = read_values(seeds)
        self.assertEqual([key[:8] for key in found | values if found.get(key) != values.get(key)], [])

    def open_old_directories(self, decided: bool) -> None:
        """Some hosts were stopped, and the others killed, all before they had dropped the superseded values."""
        chance = harness.seeded_random()
        values: Values = {}
        with self.old_cluster(name="upgrade-whole", decided=decided) as cluster:
            old, new = cluster.with_programs(self.old), cluster.with_programs(harness.BIN_DIR)
            write_values(cluster.seeds, values, chance)
            harness.must(old.reconfig("apply", "delta", 4))
            write_values(cluster.seeds, values, chance)
            cluster.kill("s1", "s2", "s3")
            self.restart(cluster, harness.BIN_DIR)
            self.assert_values(cluster.seeds, values)
            harness.must(new.reconfig("scrub"))
            for host, row in new.status().items():
                self.assertEqual(row["status"]["fence"]["state"], "none", host)
                self.assertEqual(row["status"]["scrub"]["damaged"], 0, host)
            write_values(cluster.seeds, values, chance)
            cluster.kill()
            cluster.start_hosts()
            self.assert_values(cluster.seeds, values)

    def test_old_directories_open_whole(self) -> None:
        self.open_old_directories(decided=False)

    def test_an_old_program_runs_on_the_new_library_without_relinking_and_can_use_ec(self) -> None:
        self.assertEqual(exported_symbols(self.old) - exported_symbols(harness.BIN_DIR), set())
        value = harness.seeded_random().randbytes(1 << 20)
        with harness.Cluster(3, "ec:2+1", "upgrade-library", sync="none", secure=False) as cluster:

            def run(*words, library=harness.BIN_DIR, stdin=b""):
                command = ["env", f"LD_LIBRARY_PATH={library.parent}/lib", self.old / "areg", *words]
                return harness.run(command, cluster.seeds, stdin)

            self.assertEqual(len(json.loads(harness.must(run("ping", "--json")).stdout)["hosts"]), 3)
            self.assertEqual(run("put", "key", "old", library=self.old).returncode == 0, self.knows_ec)
            cluster.kill("s1")
            harness.must(run("put", "key", stdin=value))
            self.assertEqual(harness.must(run("get", "key")).stdout, value)
            self.assertEqual(harness.must(run("ls")).stdout, b"key\n")
            harness.must(run("del", "key"))
            self.assertEqual(run("get", "key").returncode, 3)

    def old_python(self, cluster: harness.Cluster, *expressions: str, timeout: float = 30,
                   library: pathlib.Path | None = None) -> list[str]:
        """library: the folder of the programs whose library it loads (default: the old one)."""
        command = ["env", f"PYTHONPATH={self.old.parent}/source/python"]
        command += [f"AREG_LIBRARY={(library or self.old).parent}/lib/libareg.so.0"]
        command += [sys.executable, "-B", "-c", OLD_SCRIPT, str(timeout), *expressions]
        return list(harness.must(harness.run(command, cluster.seeds)).stdout.decode().splitlines())


class FirstFormat(Upgrades):
    """For the releases of store format 1."""

    def is_refused(self, host: LoneHost) -> bool:
        """By the old release, which must then change nothing."""
        before = host.files()
        with power.Supply() as supply:
            supply.start(host.command(self.old), log := host.data.with_name("old.log"), {})
            if supply.await_ready():
                return False
        self.assertIn("not in the format 1", log.read_text())
        log.unlink()
        self.assertEqual(host.files(), before)
        return True

    def test_the_old_release_refuses_an_upgraded_directory_and_changes_nothing(self) -> None:
        chance = harness.seeded_random()
        values: Values = {}
        with harness.Workspace("upgrade-refused") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(self.old):
                write_values(host.address, values, chance)
            with host.running(harness.BIN_DIR):
                ping = harness.must(harness.run([harness.program("areg"), "ping", "--json"], host.address))
                (row,) = json.loads(ping.stdout)["hosts"]
                self.assertEqual(row["status"]["store"]["tombstone_count"], DELETE_COUNT)
            self.assertTrue(self.is_refused(host), "after a kill right after the first start")
            with host.running(harness.BIN_DIR):
                write_values(host.address, values, chance)
            self.assertTrue(self.is_refused(host), "with writes that are only in the log")
            with host.running(harness.BIN_DIR) as process:
                self.assert_values(host.address, values)
                self.assertEqual(process.stop(), 0)
            self.assertTrue(self.is_refused(host), "after a clean stop")

    def test_a_kill_or_power_cut_at_any_write_of_the_first_start_loses_nothing(self) -> None:
        chance = harness.seeded_random()
        moments = list(itertools.product(range(1, START_CALL_COUNT + 1), (False, True)))
        old_values: Values = {}
        with harness.Workspace("upgrade-interrupted") as workspace:
            host = LoneHost(workspace.dir)
            with host.running(self.old):
                write_values(host.address, old_values, chance)
            original = host.data.rename(workspace.dir / "original")
            for call, loses_power in moments if IS_SLOW else chance.sample(moments, 3):
                print(f"call {call}, {'power cut' if loses_power else 'kill'}", file=sys.stderr)
                disk = power.Disk(shutil.copytree(original, host.data))
                with power.Supply() as supply:
                    supply.start(host.command(harness.BIN_DIR), workspace.dir / "new.log", disk.environment(call))
                    is_ready = supply.await_ready()
                if IS_SLOW and call == START_CALL_COUNT:
                    self.assertTrue(is_ready, "the start has more calls than were tried")
                if loses_power:
                    disk.cut(chance)
                values = dict(old_values)
                if not self.is_refused(host):  # Then the upgrade has not begun, and must also find later writes.
                    with host.running(self.old):
                        self.assert_values(host.address, values)
                        write_values(host.address, values, chance)
                with host.running(harness.BIN_DIR):
                    self.assert_values(host.address, values)
                shutil.rmtree(host.data)


def main(release):
    found = git("cat-file", "-e", f"{release}^{{commit}}")
    if found.returncode != 0:
        print(f"skipped: nothing was upgraded, as git does not have the release {release[:7]} here (a shallow clone?)")
        print(found.stderr.decode())
        sys.exit(SKIPPED)
    harness.main()
