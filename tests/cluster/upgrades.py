"""What the tests of upgrades share: the programs of a release, the steps of an upgrade, and common cases."""

import contextlib
import functools
import json
import pathlib
import random
import shutil
import sys
from collections.abc import Iterator
from typing import Any

import harness
from harness import SOURCE_DIR
from library import areg

RELEASES = {
    "0.0.1": "27963f12b80060fe157a5fe283d042b2953eb19c",
    "0.1.0": "c87ab9eaba0add084500e2960b6b82216d96a94a",
    "0.2.0": "057a0c5c92a8bfe7fd2d95a8569a9b4c8a084a78",
    "0.3.0": "5422f640eddf2dc0ec54a8df31b5507b4d043f3b",
}

LAZY_LAB = harness.BIN_DIR.parent / "tests/cluster/lazy_lab"
BUILD_SECONDS_MAX = 900
SKIPPED = 77
DELETE_COUNT = 3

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


class CommandClient(contextlib.AbstractContextManager["CommandClient"]):
    """Like areg.Client, with the command areg of a release."""

    def __init__(self, seeds: str, bin_dir: pathlib.Path) -> None:
        self._seeds, self._program = seeds, bin_dir / "areg"

    def __exit__(self, *error: Any) -> None:
        pass

    def _run(self, *words: str | bytes, stdin: bytes = b"") -> bytes:
        return harness.must(harness.run([self._program, *words, "--timeout", "30000"], self._seeds, stdin)).stdout

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._run("ls").splitlines())

    def __getitem__(self, key: bytes) -> bytes:
        return self._run("get", key)

    def __setitem__(self, key: bytes, value: bytes) -> None:
        self._run("put", key, "-", stdin=value)

    def __delitem__(self, key: bytes) -> None:
        self._run("del", key)


def client_of(seeds: str, bin_dir: pathlib.Path) -> Any:
    return areg.Client(seeds, timeout=30) if bin_dir == harness.BIN_DIR else CommandClient(seeds, bin_dir)


def write_values(seeds: str, values: Values, chance: random.Random, bin_dir: pathlib.Path = harness.BIN_DIR) -> None:
    """Overwrite and delete registers of all sizes, some with long keys; `values` follows."""
    sizes = [0, 1, 100, 2048, 2049, 6200, 70_000] * 3 + [1 << 20]
    with client_of(seeds, bin_dir) as client:
        for number, size in enumerate(chance.sample(sizes, len(sizes))):
            key = b"%d" % number + b"-" * (1000 if number % 5 == 0 else 0)
            client[key] = values[key] = chance.randbytes(size)
        for key in chance.sample(sorted(values), DELETE_COUNT):
            del client[key], values[key]


def await_health(programs: harness.Clients) -> None:
    """Hosts need some time to register with each other, and to catch up with a load."""
    harness.wait_until(lambda: programs.reconfig("status").returncode == 0, 60, "the cluster is healthy")


class LoneHost:
    """The only host of a cluster, so that no other hides a loss."""

    def __init__(self, workspace: pathlib.Path) -> None:
        self.data = workspace / "s1"
        self.address = f"tcp://127.0.0.1:{harness.free_port()}"
        self._genesis = workspace / "genesis.conf"
        harness.write_genesis(self._genesis, {"s1": self.address}, "repl:1")

    def command(self, bin_dir: pathlib.Path) -> list[str]:
        return [f"{bin_dir}/aregd", "--genesis", str(self._genesis), "--id", "s1", "--data", str(self.data)]

    def running(self, bin_dir: pathlib.Path, *flags: str) -> harness.Aregd:
        """For a with statement, which kills it."""
        return harness.Aregd(self._genesis, "s1", self.data, self.address, *flags, bin_dir=bin_dir)

    def files(self) -> dict[str, int]:
        """Before release 0.0.1 reads the format, it writes the lock files, and reserves space by zeroes at the end."""
        files = [file for file in self.data.iterdir() if file.stem != "lock"]
        return {file.name: hash(file.read_bytes().rstrip(b"\0")) for file in files}


def git(*arguments):
    return harness.run(["git", "-C", str(SOURCE_DIR), *arguments])


@functools.cache
def build_release(release):
    """The release's programs, from git's store; what was built before is kept. Returns where they are."""
    commit = RELEASES[release]
    folder = harness.BIN_DIR.parent / f"release-{commit[:7]}"
    source = folder / "source"
    source.mkdir(parents=True, exist_ok=True)
    archive = harness.must(git("archive", commit)).stdout
    harness.must(harness.run(["tar", "-x", "-C", str(source)], stdin=archive))
    # The release cannot use Debian 13's pkg-config file of msgpack-c, and needs only the headers.
    (folder / "msgpack-c.pc").write_text("Name: msgpack-c\nDescription: headers\nVersion: 0\n")
    settings = ["-G", "Ninja", "-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DBUILD_TESTING=OFF"]
    # A compiler that is younger than the release may warn of more, and clears less of a union.
    settings += ["-DCMAKE_C_COMPILER=gcc", "-DCMAKE_C_FLAGS=-w -fzero-init-padding-bits=all"]
    settings += ["-DCMAKE_EXE_LINKER_FLAGS=-Wl,--enable-new-dtags"]  # so that LD_LIBRARY_PATH chooses the library
    settings += ["-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O1 -DNDEBUG"]  # compiles much faster than the type Release
    configure = ["env", f"PKG_CONFIG_PATH={folder}", "cmake", "-S", str(source), "-B", str(folder), *settings]
    harness.must(harness.run(configure, seconds_max=BUILD_SECONDS_MAX))
    build = ["env", "CCACHE_DEPEND=1", f"CCACHE_BASEDIR={folder}", "cmake", "--build", str(folder), "--target"]
    programs = ["areg", "areg-reconfig", "aregd", *(["areg-s3"] if release >= "0.2.0" else [])]
    harness.must(harness.run([*build, *programs], seconds_max=BUILD_SECONDS_MAX))
    # Building the release's own areg-lab would take as long as all of the others together. Ours is an application like
    # any other: with the release's library it is an old client.
    lab = folder / "bin/areg-lab"
    lab.write_text(f"#!/bin/sh\nLD_LIBRARY_PATH='{folder}/lib' exec '{LAZY_LAB}' \"$@\"\n")
    lab.chmod(0o755)
    return folder / "bin"


def exported_symbols(bin_dir: pathlib.Path) -> set[bytes]:
    """Of the library of these programs, as NAME@@VERSION. GNU ld also adds the bare version, but lld does not."""
    command = ["nm", "--dynamic", "--defined-only", "--just-symbols", bin_dir.parent / "lib/libareg.so.0"]
    return set(harness.must(harness.run(command)).stdout.split()) - {b"AREG_0"}


class Upgrades:
    """For a TestCase, whose `release` is that of the old programs."""

    knows_ec = False
    has_supported_hosts = False  # whether the new clients talk to them

    @classmethod
    def setUpClass(cls):
        cls.old = build_release(cls.release)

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
            await_health(reader)

    @contextlib.contextmanager
    def old_cluster(self, *arguments: Any, **options: Any) -> Iterator[harness.Cluster]:
        self.install(self.old)
        with harness.Cluster(*arguments, bin_dir=self.installed.dir, **options) as cluster:
            await_health(cluster.with_programs(self.old))
            yield cluster

    def restart(self, cluster: harness.Cluster, bin_dir: pathlib.Path, *hosts: str) -> None:
        self.install(bin_dir)
        cluster.stop(*hosts)
        cluster.start_hosts(*hosts)

    def assert_values(self, seeds: str, values: Values, bin_dir: pathlib.Path = harness.BIN_DIR) -> None:
        with client_of(seeds, bin_dir) as client:
            found = {key: client[key] for key in client}
        self.assertEqual([key[:8] for key in found | values if found.get(key) != values.get(key)], [])

    def assert_undamaged(self, cluster: harness.Cluster) -> None:
        new = cluster.with_programs(harness.BIN_DIR)
        harness.must(new.reconfig("scrub"))
        for host, row in new.status().items():
            self.assertEqual(row["status"]["fence"]["state"], "none", host)
            self.assertEqual(row["status"]["scrub"]["damaged"], 0, host)

    def open_old_directories(self, decided: bool) -> None:
        """Some hosts were stopped, and the others killed, all before they had dropped the superseded values."""
        chance = harness.seeded_random()
        values: Values = {}
        with self.old_cluster(name="upgrade-whole", decided=decided) as cluster:
            old = cluster.with_programs(self.old)
            writer = harness.BIN_DIR if self.has_supported_hosts else self.old  # The library is faster.
            write_values(cluster.seeds, values, chance, writer)
            harness.must(old.reconfig("apply", "delta", 4))
            write_values(cluster.seeds, values, chance, writer)
            cluster.kill("s1", "s2", "s3")
            self.restart(cluster, harness.BIN_DIR)
            self.assert_values(cluster.seeds, values)
            self.assert_undamaged(cluster)
            write_values(cluster.seeds, values, chance)
            cluster.kill()
            cluster.start_hosts()
            self.assert_values(cluster.seeds, values)

    def test_old_directories_open_whole(self) -> None:
        self.open_old_directories(decided=False)

    @harness.slow
    def test_the_example_settings_of_the_old_release_start_a_host(self) -> None:
        with harness.Workspace("upgrade-settings") as workspace:
            host = LoneHost(workspace.dir)
            settings = self.old.parent / "source/configs/aregd.conf"
            with host.running(harness.BIN_DIR, "-c", str(settings)):
                harness.must(harness.run([self.old / "areg", "put", "k", "value"], host.address))

    def test_an_old_program_runs_on_the_new_library_without_relinking_and_can_use_ec(self) -> None:
        self.assertEqual(exported_symbols(self.old) - exported_symbols(harness.BIN_DIR), set())
        loaded = harness.run(["env", f"LD_LIBRARY_PATH={harness.BIN_DIR.parent}/lib", "ldd", self.old / "areg"]).stdout
        self.assertIn(f"=> {harness.BIN_DIR.parent}/lib/libareg.so.0 ", loaded.decode())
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


def main(*releases):
    for release in releases:
        found = git("cat-file", "-e", f"{RELEASES[release]}^{{commit}}")
        if found.returncode != 0:
            print(f"skipped: nothing was upgraded, as git does not have the release {release} here (a shallow clone?)")
            print(found.stderr.decode())
            sys.exit(SKIPPED)
    harness.main()
