"""A cluster with programs for arm64, under qemu, and for x86-64. scripts/arm64.sh runs this test."""

import os
import shlex
import shutil
import unittest

import harness
from harness import must
from map_upgrades import Application

PROGRAMS = "areg", "areg-lab", "areg-reconfig", "areg-s3", "aregd"
EM_AARCH64 = 183


class Mixed(unittest.TestCase):
    def setUp(self) -> None:
        built = harness.SOURCE_DIR / "build/arm64/bin"
        self.arm = self.enterContext(harness.Workspace("arm64")).dir
        for name in PROGRAMS:
            self.assertEqual((built / name).read_bytes()[18], EM_AARCH64)
            command = f"{os.environ['AREG_EMULATOR']} {shlex.quote(str(built / name))}"
            (self.arm / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
            (self.arm / name).chmod(0o755)
        # areg-lab starts the aregd beside it.
        self.installed = self.enterContext(harness.Workspace("installed")).dir
        shutil.copy2(harness.program("areg-lab"), self.installed)
        self.install(harness.BIN_DIR)

    def install(self, bin_dir: os.PathLike[str]) -> None:
        (self.installed / "aregd").unlink(missing_ok=True)
        shutil.copy2(f"{bin_dir}/aregd", self.installed)

    def move(self, cluster: harness.Cluster, bin_dir: os.PathLike[str], *hosts: str) -> None:
        """Programs of another processor take over the directories of killed hosts."""
        self.install(bin_dir)
        for host in hosts:
            cluster.kill(host)
            cluster.start_hosts(host)
            program = os.readlink(f"/proc/{cluster.hosts()[host]['pid']}/exe")
            self.assertEqual("qemu" in program, bin_dir == self.arm, program)
            harness.wait_until(lambda: cluster.with_programs(harness.BIN_DIR).reconfig("status").returncode == 0, 120,
                               "all hosts have caught up")

    def test_both_processors_share_connections_fragments_directories_and_exports(self) -> None:
        both = self.arm, harness.BIN_DIR
        cluster = self.enterContext(harness.Cluster(name="mixed", bin_dir=self.installed, secure=True, shards=2))
        arm, native = (cluster.with_programs(bin_dir) for bin_dir in both)
        application = Application(self, cluster)
        application.create_pools(harness.BIN_DIR, "rs:5,3")
        application.write(harness.BIN_DIR)
        self.move(cluster, self.arm, "s1", "s2", "s4")
        flags = "--timeout", "60s"
        load = harness.Load(cluster, ["--keys", 10, "--value", "100..1MiB"], clients=1, flags=flags, bin_dirs=both)
        for pool in "default", "orders", "objects":
            must(arm.reconfig("pool", "set", pool, "--code", "ec:3+2", seconds_max=300))

        # Without two of the data fragments, each reader must decode what the other processor has encoded.
        cluster.kill("s1", "s3")
        for writer, reader in both, reversed(both):
            application.write(writer)
            application.check(reader)
        load.wait_for_progress(60)
        cluster.start_hosts("s1", "s3")
        self.move(cluster, harness.BIN_DIR, "s1", "s2")
        load.end()

        must(native.reconfig("scrub", seconds_max=300))
        self.assertEqual({row["status"]["scrub"]["damaged"] for row in native.status().values()}, {0})
        application.check(harness.BIN_DIR)
        for writer, reader in (arm, native), (native, arm):
            file = cluster.dir / f"{writer.bin_dir.name}.areg"
            must(writer.areg("export", "-o", file, seconds_max=300))
            must(reader.areg("import", "--check", file, seconds_max=300))


if __name__ == "__main__":
    harness.main()
