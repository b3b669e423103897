"""A restore that is unfinished, and one into a cluster whose files still have keys that were removed."""

import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest
from typing import Any

import harness
import test_restore
from harness import must

USAGE, CONFLICT, DENIED, REFUSED, DEGRADED = 2, 5, 7, 9, 10


def status_of(cluster: Any, field: str = "health") -> Any:
    """On a busy machine, status may give up before it knows that field."""
    status: dict[str, Any] = {}

    def is_known() -> bool:
        status.update(json.loads(cluster.reconfig("status", "--json").stdout or "{}"))
        return bool(status.get(field))

    harness.wait_until(is_known, 60, f"status shows {field}")
    return status


def two_nights(cluster: Any) -> pathlib.Path:
    for key in "first", "second":
        must(cluster.areg("put", key, "1"))
        must(cluster.areg("backup", cluster.dir / "nights"))
    return cluster.dir / "nights"


def stop_after_first_file(cluster: Any, command: str, folder: pathlib.Path) -> None:
    """The command blocks at its first message, after it has checked the files. Meanwhile the second one vanishes."""
    second = sorted(folder.glob("*.areg"))[1]
    read_fd, write_fd = os.pipe()
    os.write(write_fd, bytes(fcntl.fcntl(write_fd, fcntl.F_GETPIPE_SZ)))
    words = ["areg", "import", folder] if command == "import" else ["areg-reconfig", "restore", "--yes", folder]
    child = subprocess.Popen([cluster.program(words[0]), *words[1:]], stdout=subprocess.DEVNULL, stderr=write_fd,
                             env=harness.environment(cluster.seeds) | {"HOME": str(cluster.dir)})  # fmt: skip
    os.close(write_fd)

    def has_begun() -> bool:
        status = status_of(cluster)
        return bool(status["map"] or (status["restore"] or {}).get("open"))

    with child, open(read_fd, "rb") as messages:
        harness.wait_until(has_begun, 60, "the command has begun")
        hidden = second.rename(folder.parent / "hidden")
        said = messages.read().lstrip(b"\0")
    hidden.rename(second)
    assert child.returncode != 0 and cluster.areg("ls").stdout == b"first\n", said


def open_command(cluster: Any) -> str | None:
    return status_of(cluster, "restore")["restore"].get("command")


class Unfinished(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.nights = two_nights(cls.enterClassContext(harness.Cluster(1, "repl:1", "open-restore", sync="none")))

    def half_restored(self, command: str) -> Any:
        cluster = self.enterContext(harness.Cluster(1, "repl:1", "half-restored", sync="none"))
        self.folder = shutil.copytree(self.nights, cluster.dir / "nights")
        self.assertIsNone(open_command(cluster))
        stop_after_first_file(cluster, command, self.folder)
        return cluster

    def assert_open(self, cluster: Any, command: str) -> None:
        self.assertEqual(open_command(cluster), command)
        warning = re.compile(rb"(?s)half restored.*--abandon.*, half restored\n$")
        harness.wait_until(lambda: warning.search(cluster.reconfig("status").stdout), 60, "status warns")
        result = cluster.areg("backup", cluster.dir / "other", "--force")
        self.assertEqual((result.returncode, b"--abandon" in result.stderr), (REFUSED, True), result)

    def assert_closed(self, cluster: Any) -> None:
        self.assertIsNone(open_command(cluster))
        must(cluster.areg("backup", cluster.dir / "other"))

    def test_a_restore_stays_open_through_a_restart_until_it_is_repeated(self) -> None:
        cluster = self.half_restored("restore")
        cluster.stop("s1")
        cluster.start_hosts("s1")
        self.assert_open(cluster, "restore")
        must(cluster.reconfig("restore", self.folder, "--yes"))
        self.assert_closed(cluster)
        self.assertRegex(must(cluster.reconfig("history")).stdout, rb"sets restore.open .*\n.*clears restore.open")
        edits = json.loads(must(cluster.reconfig("history", "--json")).stdout)["settings"]
        self.assertIn({"name": "restore.open", "value": ""}, edits[-1]["changes"])

    def test_an_import_stays_open_between_its_files_until_it_is_repeated(self) -> None:
        cluster = self.half_restored("import")
        self.assert_open(cluster, "import")
        for flag in "--keep-existing", "--key=first":
            must(cluster.areg("import", min(self.folder.glob("*.areg")), flag))
            self.assert_open(cluster, "import")
        must(cluster.areg("import", self.folder))
        self.assert_closed(cluster)

    def test_the_plan_announces_the_map_and_the_cluster_is_degraded_until_the_end(self) -> None:
        cluster = self.enterContext(harness.Cluster(3, "repl:3", "half-degraded", sync="none", spare=False))
        folder = two_nights(cluster)
        must(cluster.areg("del", "second"))
        self.assertIn(b"map: will be founded", cluster.reconfig("restore", folder).stdout)
        stop_after_first_file(cluster, "restore", folder)
        harness.wait_until(lambda: cluster.reconfig("status").returncode == DEGRADED, 60, "status is degraded")
        self.assertNotEqual(status_of(cluster)["health"], "healthy")
        self.assertNotIn(b"founded", must(cluster.reconfig("restore", folder, "--yes")).stdout)
        harness.wait_until(lambda: cluster.reconfig("status").returncode == 0, 60, "status is healthy")

    def test_either_can_be_abandoned(self) -> None:
        for command in "restore", "import":
            cluster = self.half_restored(command)
            must(cluster.areg("import", self.folder, "--keep-existing"))
            for words in [], ["--abandon", self.folder]:
                self.assertEqual(cluster.reconfig("restore", *words).returncode, USAGE)
            for words in b"abandoned", b"nothing was changed":
                self.assertIn(words, must(cluster.reconfig("restore", "--abandon")).stdout)
            self.assert_closed(cluster)

    def test_a_repetition_does_not_take_a_file_that_has_entered_the_folder_since(self) -> None:
        cluster = self.half_restored("restore")
        files = sorted(self.folder.glob("*.areg"))
        must(cluster.areg("export", "-o", self.folder / "000003-20270101T000000Z-full.areg"))
        self.assertEqual(cluster.reconfig("restore", self.folder, "--yes").returncode, CONFLICT)
        must(cluster.reconfig("restore", *files, "--yes"))
        self.assertEqual(must(cluster.areg("get", "second")).stdout, b"1")

    @harness.slow
    def test_a_restore_stays_open_if_the_map_loses_all_members(self) -> None:
        cluster = self.enterContext(harness.Cluster(7, "repl:1", "half-rescued", sync="none", shards=7, spare=False))
        stop_after_first_file(cluster, "restore", shutil.copytree(self.nights, cluster.dir / "nights"))
        shard = status_of(cluster)["map"]["shard"]
        cluster.kill(*(lost := [member["id"] for member in shard["config"]["members"]]))
        self.assertEqual(open_command(cluster), "restore")
        must(cluster.reconfig("rescue", *lost, "--force", "--on-lost", "delete"))
        self.assert_open(cluster, "restore")
        must(cluster.reconfig("restore", "--abandon"))  # History leaves out the rescue's own edit of the settings.
        edits = json.loads(must(cluster.reconfig("history", "--json")).stdout)["settings"]
        self.assertGreater(edits[-1]["serial"], 1 << 20)


class OlderFolders(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(test_restore.Site(1))
        self.site.start_hosts("s1")

    def lose_all_disks(self) -> pathlib.Path:
        folder = two_nights(self.site)
        self.site.lose_all_disks()
        self.site.start_hosts("s1")
        return folder

    def test_a_removed_admin_can_restore_and_is_refused_afterwards(self) -> None:
        site = self.site
        successor = site.application("successor", "--role", "admin")
        must(successor.reconfig("allow", "del", "admin"))
        folder = two_nights(successor)
        site.lose_all_disks()
        site.start_hosts("s1")
        self.assertRegex(must(site.reconfig("restore", folder, "--yes")).stdout, rb"refuse .* admin.*your key")
        self.assertEqual(site.areg("get", "first").returncode, DENIED)
        self.assertIsNone(open_command(successor))

    def test_removed_keys_and_strangers_are_out_before_the_data_comes(self) -> None:
        site = self.site
        thief = site.application("thief", "--role", "write")
        must(site.reconfig("allow", "del", "thief"))
        folder = self.lose_all_disks()
        must(site.reconfig("allow", "add", "thief", harness.public_key(site.dir, "thief"), "--role", "write"))
        must(site.reconfig("secure", "--open"))
        stop_after_first_file(site, "restore", folder)
        self.assertEqual(thief.areg("get", "first").returncode, DENIED)
        self.assertRegex(site.reconfig("status").stdout, rb"security: closed")
        reader = site.application("reader", "--role", "read")
        self.assertEqual(reader.areg("backup", site.dir / "other").returncode, REFUSED)
        self.assertEqual(reader.reconfig("restore", "--abandon").returncode, DENIED)

    def test_the_plan_names_the_keys_that_would_see_half_of_the_data(self) -> None:
        site = self.site
        for name in "early", "late":
            site.application(name, "--role", "write")
        folder = self.lose_all_disks()
        must(site.reconfig("allow", "add", "early", harness.public_key(site.dir, "early"), "--role", "write"))
        warned = [line for line in site.reconfig("restore", folder).stdout.splitlines() if b"stop its" in line]
        self.assertEqual([b"early" in line for line in warned], [True])

    def test_an_export_has_the_removals_although_no_host_of_the_cluster_file_is_left(self) -> None:
        old = self.enterContext(harness.Cluster(1, "repl:1", "replaced", sync="none", secure=True))
        must(old.reconfig("allow", "add", "thief", harness.keygen(old.dir, "thief"), "--role", "write"))
        must(old.reconfig("apply", "replace", "s1", *old.add_hosts("s2"), "--force"))
        must(old.reconfig("allow", "del", "thief"))
        old.kill("s1")
        self.assertRegex(self.site.reconfig("restore", two_nights(old)).stdout, rb"refuse .* thief")

    def test_a_removal_counts_also_if_only_a_partial_chain_has_it(self) -> None:
        site = self.site
        site.application("thief", "--role", "write")
        folder = two_nights(site)
        must(site.reconfig("allow", "del", "thief"))
        must(site.areg("export", "-o", folder / "000003-20270101T000000Z-partial.areg"))
        site.lose_all_disks()
        site.start_hosts("s1")
        plan = site.reconfig("restore", folder)
        self.assertIn(b"left out", plan.stderr)
        self.assertRegex(plan.stdout, rb"refuse .* thief")

    def give_host(self, name: str, old_key: str) -> None:
        site = self.site
        shutil.copy(site.dir / f"{name}.secret", site.setup / "s1/host.secret")
        site.hosts["s1"].send_signal(signal.SIGHUP)
        settings = pathlib.Path(site.seeds)
        settings.write_text(settings.read_text().replace(old_key, harness.public_key(site.dir, name)))
        harness.wait_until(lambda: site.areg("ls").returncode == 0, 30, "the host has its new key")

    def test_a_host_with_a_removed_key_gets_no_data_until_the_advised_steps_are_taken(self) -> None:
        site = self.site
        old_key = harness.public_key(site.setup / "s1", "host")
        must(site.reconfig("allow", "add", "s1", harness.keygen(site.dir, "s1")))
        self.give_host("s1", old_key)
        must(site.reconfig("allow", "del", old_key))
        folder = self.lose_all_disks()
        refused = site.reconfig("restore", folder, "--yes")
        self.assertEqual((refused.returncode, site.areg("ls").stdout), (REFUSED, b""), refused)
        advice = re.search(r"Run: (.*)", refused.stderr.decode())[1]
        must(harness.run(["sh", "-c", f'PATH="{site.bin_dir}:$PATH"; {advice}'], site.seeds, cwd=site.dir))
        self.give_host("s1.new", old_key)
        must(site.reconfig("restore", folder, "--yes"))
        self.assertEqual(site.areg("get", "first", "--secret", site.dir / "saved/s1/host.secret").returncode, DENIED)


if __name__ == "__main__":
    harness.main()
