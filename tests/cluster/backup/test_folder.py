"""areg backup: what may enter its folder, and what a bad night leaves there."""

import contextlib
import errno
import json
import os
import pathlib
import re
import shutil
import unittest
from typing import Any

import exports
import harness
import proxy
import test_open_restore
from harness import must
from library import areg

NOT_FOUND, REFUSED, PARTIAL = 3, 9, 12
ORDERS = {b"orders/%02d" % number: b"paid" for number in range(40)}


class Case(unittest.TestCase):
    def start(self, *hosts: str, **options: Any) -> None:
        self.stack = self.enterContext(contextlib.ExitStack())
        self.cluster = self.stack.enter_context(harness.Clients("folder"))
        self.hosts = harness.start_genesis(self.stack, self.cluster, exports.free_addresses(*hosts), "--sync", "none",
                                           code="repl:1", on=["s1"], transactional=True, **options)
        self.folder, self.metrics = self.cluster.dir / "nights", self.cluster.dir / "backup.prom"
        self.put(ORDERS)

    def put(self, values: dict[bytes, bytes], cluster: Any = None) -> None:
        with areg.Client((cluster or self.cluster).seeds, timeout=30) as client:
            exports.put_all(client, values)

    def other_cluster(self) -> Any:
        return self.enterContext(harness.Cluster(1, "repl:1", "folder-other", sync="none", transactional=True))

    def files(self) -> list[pathlib.Path]:
        return sorted(self.folder.glob("*.areg"))

    def kinds(self) -> list[str]:
        return [file.stem.rpartition("-")[2] for file in self.files()]

    def night(self, *flags: Any, code: int = 0, cluster: Any = None, wrapper: Any = ()) -> str:
        command = [*wrapper, harness.program("areg"), "backup", self.folder, "--metrics", self.metrics, *flags]
        result = harness.run(list(map(str, command)), (cluster or self.cluster).seeds, seconds_max=180)
        self.assertEqual(result.returncode, code, result)
        return str(result.stderr.decode())

    def assert_refused(self, reason: str, *flags: str, cluster: Any = None) -> None:
        before = self.files(), self.metrics.read_text()
        for chain in 1, 99:
            self.assertIn(reason, self.night("--keep=1", "--chain", chain, *flags, code=REFUSED, cluster=cluster))
        self.assertEqual((self.files(), self.metrics.read_text()), before)

    def missing(self) -> list[str]:
        return re.findall(r"^areg_backup_missing(.*)", self.metrics.read_text(), re.MULTILINE)

    def in_own_mounts(self, script: str) -> list[str]:
        if harness.run(["unshare", "-rm", "true"]).returncode:
            self.skipTest("it needs a mount namespace")
        return ["unshare", "-rm", "sh", "-ec", f'{script}; exec "$@"', "sh"]


def damage(file: pathlib.Path, offset: int) -> None:
    content = bytearray(file.read_bytes())
    content[offset] ^= 1
    file.write_bytes(content)


class Guard(Case):
    def setUp(self) -> None:
        self.start("s1", more_pools=['{ name = "small"; prefix = "small/"; code = "repl:1"; on = ["s1"]; }'])
        self.night()

    def lose_the_disk(self) -> None:
        self.hosts["s1"].kill()
        shutil.rmtree(self.cluster.dir / "s1")
        self.hosts["s1"].start()

    def test_another_cluster_needs_the_admin_whichever_files_are_damaged(self) -> None:
        self.put(ORDERS, other := self.other_cluster())
        self.night("--chain=1")
        self.assert_refused("another cluster", cluster=other)
        for file, offset in zip(reversed(self.files()), (40, -100)):
            damage(file, offset)
            self.assert_refused("another cluster", cluster=other)
        self.night()
        self.night("--force", cluster=other)
        self.night(cluster=other)
        self.assertEqual(self.kinds(), ["full"] * 4 + ["incremental"])
        self.assert_refused("another cluster")

    def test_the_refusal_of_another_cluster_advises_no_full_export(self) -> None:
        must(self.cluster.reconfig("pool", "create", "named", "--code=repl:1", "--shards=1", "--force"))
        self.night()
        self.assertNotIn("full export", self.night(code=REFUSED, cluster=self.other_cluster()))

    def test_an_export_keeps_the_file_of_another_cluster(self) -> None:
        former = self.files()[0].read_bytes()
        must(self.other_cluster().areg("export", "-o", self.files()[0]))
        self.assertEqual([file.read_bytes() for file in self.folder.glob("*.before-*")], [former])

    def test_a_new_cluster_from_the_same_file_continues_the_folder_only_after_a_whole_restore(self) -> None:
        self.put(ORDERS)
        self.night()
        self.lose_the_disk()
        self.put(ORDERS)
        self.assert_refused("another cluster")
        self.assertEqual(self.cluster.areg("import", "-", stdin=self.files()[0].read_bytes()[:-100]).returncode, 1)
        self.assert_refused("unfinished restore", "--force")
        must(self.cluster.areg("export", "-o", half := self.cluster.dir / "half"))
        report = json.loads(must(self.cluster.areg("import", "--check", "--json", half)).stdout)
        self.assertTrue(report["half_restored"])
        must(self.cluster.reconfig("restore", self.folder, "--yes"))
        self.night()
        self.night()
        self.assertEqual(self.kinds(), ["full", "incremental"] * 2)

    def test_a_slow_decline_is_refused_although_no_file_shows_its_beginning(self) -> None:
        for tens in 0, 1:
            must(self.cluster.areg("del", "--prefix", f"orders/{tens}", "--yes"))
            self.night("--keep=1", "--chain=1")
        must(self.cluster.areg("del", "orders/20"))
        self.assert_refused("default has shrunk from 40 to 19 keys")
        self.night("--force")
        self.night()

    def test_the_loss_of_a_small_pool_is_refused_and_the_export_is_kept_aside(self) -> None:
        must(self.cluster.reconfig("pool", "create", "named", "--code=repl:1", "--shards=1", "--force"))
        self.put({b"small/key": b"1"})
        self.night()
        must(self.cluster.areg("del", "small/key"))
        self.assert_refused("small has shrunk from 1 to 0 keys")
        must(self.cluster.areg("import", "--check", *self.files(), self.folder / "refused.export"))
        self.night("--may-shrink=small")
        self.assertFalse((self.folder / "refused.export").exists())
        must(self.cluster.reconfig("pool", "delete", "named", "--yes"))
        self.assert_refused("named has vanished", "--may-shrink=small")

    def test_bytes_count_also_if_they_are_unchanged_and_keys_with_a_short_ttl_do_not(self) -> None:
        self.put({b"large": bytes(100_000)})
        must(self.cluster.areg("put", "session", "--ttl=1h", stdin=bytes(500_000)))
        self.night()
        must(self.cluster.areg("del", "session"))
        self.night()
        self.night("--consistent")
        (self.folder / ".index").unlink()
        self.put({b"large": b""})
        self.assert_refused("to 160 B")

    def test_the_records_of_a_log_count_also_if_they_are_unchanged(self) -> None:
        log = self.enterContext(areg.Client(self.cluster.seeds, timeout=30)).log("events")
        for size in [3000] * 100 + [100_000]:
            log.append(bytes(size))
        for flags in [], ["--consistent"], []:
            self.night(*flags)
        (self.folder / ".index").unlink()
        must(self.cluster.areg("log", "del", "events"))
        self.assert_refused("to 160 B (if it often does, add --may-shrink default)")

    def test_finished_jobs_are_no_loss(self) -> None:
        client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        for queue in client.queue("short"), client.queue("long", long=True):
            for _ in range(60):
                queue.push(bytes(3000))
            self.night()
            self.night()
            while job := queue.take():
                job.finish()
            self.night()

    def test_keys_that_are_gone_long_before_their_ttl_are_a_loss(self) -> None:
        for number in range(41):
            must(self.cluster.areg("put", f"carts/{number}", "1", "--ttl=720h"))
        self.night()
        must(self.cluster.areg("del", "--prefix", "carts/", "--yes"))
        self.assert_refused("from 81 to 40 keys")

    def test_a_damaged_chain_does_not_push_out_an_intact_one(self) -> None:
        self.night("--chain=1")
        intact, newest = self.files()
        damage(newest, -100)
        self.night("--keep=2")
        self.assertTrue(intact.exists())
        self.night("--keep=2", "--chain=1")
        self.assertEqual([file.name[:6] for file in self.files()], ["000003", "000004"])

    def test_a_folder_that_is_gone_or_empty_is_no_first_night(self) -> None:
        self.folder.rename(self.cluster.dir / "away")
        self.assert_refused("Mount its disk")
        self.folder.mkdir()
        self.assert_refused("Mount its disk")
        self.night("--force")
        self.folder = self.cluster.dir / "elsewhere"
        self.night()

    def test_old_backups_below_the_mount_point_do_not_pass_for_the_disk(self) -> None:
        self.night("--force", wrapper=self.in_own_mounts(f"mount -t tmpfs none {self.folder}"))
        self.assert_refused("Mount its disk")

    def test_a_disk_of_fstab_must_be_mounted_also_for_the_first_backup(self) -> None:
        if not os.path.exists("/etc/fstab"):
            self.skipTest("it needs /etc/fstab")
        (disk := self.cluster.dir / "disk").mkdir()
        (link := self.cluster.dir / "link").symlink_to(disk)
        (fstab := self.cluster.dir / "fstab").write_text(f"none / ext4 rw\nnone {disk}/ tmpfs nofail\n")
        script = f"mount --bind {fstab} /etc/fstab"
        for self.folder in disk, disk / "new", link / "new":
            self.metrics.unlink()
            self.assertIn("/etc/fstab", self.night(code=REFUSED, wrapper=self.in_own_mounts(script)))
            self.assertEqual((list(disk.iterdir()), self.metrics.read_text().split()[-1]), ([], "0"))
        self.night(code=REFUSED, wrapper=self.in_own_mounts(f"{script}; mount --bind {disk} {disk}"))
        self.night(wrapper=self.in_own_mounts(f"{script}; mount -t tmpfs none {disk}"))
        self.folder = self.cluster.dir / "disk2"
        self.night(wrapper=self.in_own_mounts(script))

    def test_a_folder_needs_no_flush_and_no_listing(self) -> None:
        layer = harness.BIN_DIR.parent / "tests/cluster/libflush_layer.so"
        self.night(wrapper=["env", f"LD_PRELOAD={layer}", "FLUSH_FAILS=/nights", f"FLUSH_ERROR={errno.EINVAL}",
                            "ASAN_OPTIONS=verify_asan_link_order=0"])
        powerless = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] * (os.geteuid() == 0)
        self.folder.chmod(0o300)
        for _ in range(2):
            self.night("--keep=1", "--chain=2", wrapper=powerless)
        self.folder.chmod(0o700)
        self.assertEqual([file.name[:6] for file in self.files()], ["000003", "000004"])


class DeletedPool(Case):
    def test_its_import_writes_nothing_and_names_the_last_file_that_has_it(self) -> None:
        self.start("s1")
        cluster = self.cluster
        creation = "pool", "create", "cache", "--code=repl:1", "--shards=1", "--transactional", "--force"
        must(cluster.reconfig(*creation))
        for key in "ab":
            must(cluster.areg("put", "--pool=cache", key, "1"))
            self.night()
        good = self.files()
        must(cluster.reconfig("pool", "delete", "cache", "--yes"))
        for flag in "--force", "--chain=9", "--chain=1":
            self.night("--consistent", flag)
            result = cluster.areg("import", "--pool=cache", self.folder)
            self.assertEqual(result.returncode, NOT_FOUND, result)
            self.assertIn(f"has the pool: {good[-1]}", result.stderr.decode())
        must(cluster.reconfig(*creation))
        files = self.files()
        must(cluster.areg("import", "--pool=cache", "--keep-existing", *files[:3]))
        self.assertEqual(cluster.areg("ls", "--pool=cache").stdout, b"a\nb\n")
        self.assertEqual(must(cluster.areg("import", "--pool=cache", *good)).stderr.count(b"pool compact"), 1)
        for words in [files[2]], files[:3], files[:4], [self.folder]:
            self.assertEqual(cluster.areg("import", "--pool=cache", *words).returncode, NOT_FOUND, words)
            self.assertEqual(cluster.areg("ls", "--pool=cache").stdout, b"a\nb\n")


class HalfImportedPool(Case):
    def setUp(self) -> None:
        self.start("s1")
        self.create_pool("--transactional")
        must(self.cluster.areg("put", "--pool=carts", "--stdin", stdin=b"".join(b"%d\tfull\n" % i for i in range(99))))
        must(self.cluster.areg("put", "--pool=carts", "timed", "full", "--ttl=720h"))
        self.night()
        must(self.cluster.reconfig("pool", "delete", "carts", "--yes"))

    def create_pool(self, kind: str) -> None:
        must(self.cluster.reconfig("pool", "create", "carts", "--code=repl:1", "--shards=1", kind, "--force"))

    def open_import(self) -> Any:
        return test_open_restore.status_of(self.cluster, "restore")["restore"].get("pool")

    def assert_left_out(self) -> None:
        self.assertEqual(self.open_import(), "carts")
        self.put({b"orders/00": b"sent"})
        for chain in 1, 9:
            self.assertIn("half imported", self.night("--consistent", "--keep=1", "--chain", chain, code=PARTIAL))
        self.assertEqual(self.missing(), ['{pool="carts",what="shards"} 1'])
        other = self.other_cluster()
        self.assertEqual(other.reconfig("restore", self.folder, "--yes").returncode, PARTIAL)
        self.assertEqual(other.areg("get", "orders/00").stdout, b"sent")
        self.assertEqual(other.areg("get", "--pool=carts", "98").stdout, b"full")

    def assert_repetition_completes(self) -> None:
        result = self.cluster.areg("import", "--pool=carts", self.folder)
        self.assertEqual((result.returncode, result.stderr.count(b"could not read it")), (PARTIAL, 20), result)
        self.assertEqual((len(self.cluster.areg("ls", "--pool=carts").stdout.split()), self.open_import()), (100, None))
        self.night()

    def test_an_interrupted_import_of_one_pool_keeps_only_that_pool_out_of_the_backups(self) -> None:
        self.create_pool("--transactional")
        content = self.files()[0].read_bytes()
        self.assertEqual(self.cluster.areg("import", "-", "--pool=carts", stdin=content[:-1000]).returncode, 1)
        self.assert_left_out()
        self.assertIn(b"pool carts has an unfinished import", self.cluster.areg("export").stderr)
        self.assert_repetition_completes()

    def test_so_does_an_import_whose_keys_the_pool_has_refused(self) -> None:
        self.create_pool("--plain")
        self.assertIn(b"repeat the import", self.cluster.areg("import", self.folder).stderr)
        self.assert_left_out()
        must(self.cluster.reconfig("pool", "set", "carts", "--transactional", "--force"))
        self.assert_repetition_completes()

    def test_a_chain_that_deletes_the_pool_and_ends_with_its_empty_successor_does_not_empty_it(self) -> None:
        self.night("--force")
        self.create_pool("--transactional")
        self.night()
        must(self.cluster.areg("import", "--pool=carts", self.files()[0]))
        result = self.cluster.areg("import", "--pool=carts", self.folder)
        self.assertEqual(result.returncode, NOT_FOUND, result)
        self.assertIn(f"has the pool: {self.files()[0]}", result.stderr.decode())
        self.night()
        must(self.cluster.areg("import", "--pool=carts", self.folder))
        self.assertEqual(len(self.cluster.areg("ls", "--pool=carts").stdout.split()), 100)

    def test_an_import_into_a_pool_of_the_wrong_kind_leaves_nothing_open(self) -> None:
        self.create_pool("--objects")
        must(self.cluster.areg("export", "--pool=default", "-o", file := self.cluster.dir / "registers"))
        self.assertEqual((self.cluster.areg("import", "--pool=carts", file).returncode, self.open_import()), (2, None))

    def test_the_import_of_a_chain_that_deletes_the_pool_leaves_nothing_open(self) -> None:
        self.night("--force")
        self.night()
        self.create_pool("--transactional")
        must(self.cluster.areg("import", self.folder))
        self.assertIsNone(self.open_import())


class CompleteImport(unittest.TestCase):
    def test_it_does_not_seem_open_whichever_shard_is_missing(self) -> None:
        cluster = self.enterContext(harness.Cluster(2, "repl:1", "imported", sync="none", shards=2, spare=False))
        must(cluster.areg("put", "--stdin", stdin=b"".join(b"%d\tvalue\n" % i for i in range(40))))
        # The two entries of an import are in different shards for half of all exports.
        for number in range(4 if harness.IS_SLOW else 1):
            must(cluster.areg("export", "-o", file := cluster.dir / str(number)))
            must(cluster.areg("import", file))
            for host in "s1", "s2":
                cluster.kill(host)
                result = cluster.areg("export", "--partial", "--timeout=2s")
                self.assertEqual((result.returncode, b"unfinished" in result.stderr), (PARTIAL, False), result.stderr)
                cluster.start_hosts(host)


class BadNights(Case):
    def setUp(self) -> None:
        self.start("s1", "s2", more_pools=['{ name = "far"; prefix = "far/"; code = "repl:1"; on = ["s2"]; '
                                           "transactional = true; }"])
        self.put({b"far/key": b"old"})
        self.night()

    def test_a_pool_without_a_quorum_keeps_its_older_values_and_the_others_are_saved(self) -> None:
        records = [exports.numbered(number) for number in range(30)]
        with areg.Client(self.cluster.seeds, timeout=30) as client:
            for record in records:
                client.log("far/log").append(record)
        self.night("--keep=1", "--chain=1")
        success = self.metrics.read_text().split()[-1]
        self.hosts["s2"].kill()
        self.put({b"orders/00": b"sent"})
        self.assertIn("pool far", self.night("--consistent", "--keep=1", "--chain=1", "--timeout=3s", code=PARTIAL))
        self.assertEqual(self.kinds(), ["full", "incremental"])
        self.assertEqual(self.missing(), ['{pool="far",what="shards"} 1'])
        self.assertEqual(self.metrics.read_text().split()[-1], success)
        other = self.other_cluster()
        self.assertEqual(other.reconfig("restore", self.folder, "--yes").returncode, PARTIAL)
        self.assertEqual([other.areg("get", key).stdout for key in ("far/key", "orders/00")], [b"old", b"sent"])
        with areg.Client(other.seeds, timeout=30) as client:
            self.assertEqual([record.data for record in client.log("far/log").read()], records)
        self.hosts["s2"].start()
        self.night()
        restored = must(self.other_cluster().reconfig("restore", self.folder, "--yes"))
        self.assertNotRegex(restored.stderr, b"unreadable|lacks")
        self.assertEqual(restored.stdout.count(b", partial"), 1)
        checked = must(self.cluster.areg("import", "--check", self.folder))
        self.assertRegex(checked.stdout, rb", partial.*\n  pool far: the export could not read 2 keys")
        self.assertNotIn(b"unreadable", checked.stderr)
        self.assertEqual(must(self.other_cluster().areg("import", self.folder)).stderr.count(b"pool compact"), 1)
        self.night("--keep=1", "--chain=1")
        self.assertEqual((self.kinds(), self.missing()), (["full"], []))

    def test_a_deleted_pool_comes_back_as_advised_although_the_file_lacks_another_one(self) -> None:
        must(self.cluster.reconfig("pool", "create", "near", "--code=repl:1", "--shards=1", "--on=s1", "--force"))
        must(self.cluster.areg("put", "--pool=near", "key", "1"))
        self.hosts["s2"].kill()
        self.assertNotIn("next.areg", self.night("--timeout=3s", code=PARTIAL))
        other = self.other_cluster()
        said = other.areg("import", self.folder, "--pool=near").stderr.decode()
        advice = re.search(r"areg-reconfig (pool create.*)", said)
        must(other.reconfig(*advice[1].split(), "--force"))
        must(other.areg("import", self.folder, "--pool=near"))
        self.assertEqual(other.areg("ls", "--pool=near").stdout, b"key\n")
        result = other.areg("import", self.folder, "--prefix=orders/")
        self.assertEqual(result.returncode, PARTIAL)
        self.assertRegex(result.stderr, rb"in these pools:.* far")

    def test_a_partial_full_export_does_not_stand_for_the_folder(self) -> None:
        self.night()
        damage(broken := self.files()[1], -100)
        self.hosts["s2"].kill()
        self.night("--keep=1", "--timeout=3s", code=PARTIAL)
        self.assertEqual(self.kinds(), ["full", "incremental", "partial"])
        broken.unlink()
        listed = must(self.cluster.areg("import", "--list", self.folder))
        self.assertIn(b"far/key", listed.stdout)
        self.assertIn(b"-partial.areg begins a newer chain", listed.stderr)

    def test_it_does_once_a_complete_export_has_followed_it(self) -> None:
        first = self.files()[0].rename(self.cluster.dir / "first")
        self.hosts["s2"].kill()
        self.night("--timeout=3s", code=PARTIAL)
        partial = self.files()[0].rename(self.folder / "000002-20270101T000000Z-partial.areg")
        first.rename(self.folder / "000001-20270101T000000Z-full.areg")
        self.hosts["s2"].start()
        self.put({b"far/key": b"new"})
        later = self.folder / "000003-20270101T000000Z-incremental.areg"
        must(self.cluster.areg("export", "--since", partial, "-o", later))
        must((other := self.other_cluster()).areg("import", self.folder))
        self.assertEqual(other.areg("get", "far/key").stdout, b"new")

    def test_a_disk_that_has_room_for_only_one_copy_gets_the_export(self) -> None:
        self.put({b"large": bytes(900_000)})
        for size, code in ("1500k", PARTIAL), ("2500k", 0):
            wrapper = self.in_own_mounts(f"mount -t tmpfs -o size={size} none {self.folder}")
            said = self.night("--consistent", "--force", code=code, wrapper=wrapper)
            self.assertIn("-partial.areg" if code else "-full.areg", said)

    def test_a_full_temporary_file_costs_only_the_instant(self) -> None:
        self.put({b"large": bytes(900_000)})
        wrapper = self.in_own_mounts(f"mount -t tmpfs -o size=64k none {self.folder}; export TMPDIR={self.folder}")
        command = [*wrapper, harness.program("areg"), "export", "--consistent", "--partial"]
        result = harness.run(command, self.cluster.seeds)
        self.assertEqual((result.returncode, b"No space left" in result.stderr), (PARTIAL, True), result.stderr)
        (file := self.cluster.dir / "torn").write_bytes(result.stdout)
        report = json.loads(must(self.cluster.areg("import", "--check", "--json", file)).stdout)
        self.assertEqual([report[name] for name in ("values", "consistent", "missing_instants")], [42, False, 1])
        self.assertEqual(self.cluster.reconfig("restore", file, "--yes").returncode, PARTIAL)
        file.rename(self.files()[0])
        self.assertEqual(self.cluster.areg("import", self.folder).returncode, PARTIAL)


class BusyPool(Case):
    """The pool has 512 KiB, and no file may have more than 700 KiB."""

    LIMIT = ["prlimit", f"--fsize={700 << 10}"]

    def setUp(self) -> None:
        self.start("s1")
        self.relay = self.enterContext(proxy.Proxy(int(self.cluster.addresses["s1"].rpartition(":")[2])))
        self.distant = self.cluster.with_programs(self.cluster.bin_dir)
        self.distant.addresses = {"s1": f"s1@{self.relay.address}"}
        self.distant.seeds = self.distant.where()
        self.cluster.bench_begin("--mix=w", "--keys=16", "--value=32KiB", "--clients=1", "--rate=100", "--run=300s")
        harness.wait_until(lambda: len(self.cluster.areg("ls").stdout.split()) >= len(ORDERS) + 16, 60, "the load runs")

    def test_an_instant_is_found_although_the_changed_values_take_longer_than_a_pause(self) -> None:
        self.relay.slow(500_000)
        self.assertIn(", consistent", self.night("--consistent", cluster=self.distant, wrapper=self.LIMIT))

    @harness.slow
    def test_a_pool_without_an_instant_is_saved_and_named(self) -> None:
        self.night()
        self.relay.delay(0.13)
        said = self.night("--consistent", "--keep=1", code=PARTIAL, cluster=self.distant, wrapper=self.LIMIT)
        self.assertIn("pool default: found no instant", said)
        self.assertEqual(self.kinds(), ["full", "incremental"])
        self.assertEqual(self.missing(), ['{pool="default",what="instant"} 1'])


if __name__ == "__main__":
    harness.main()
