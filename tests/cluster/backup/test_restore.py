"""areg-reconfig restore: a new cluster gets the pools, the data and the keys of one that has lost all disks."""

import contextlib
import json
import shutil
import subprocess
import unittest
from typing import Any

import exports
import harness
import s3_harness
from harness import must
from library import areg

DENIED, NOT_FOUND, CONFLICT, REFUSED = 7, 3, 5, 9
POOL_FIELDS = "transactional", "objects", "code", "shards"


class Site(harness.Clients):
    """A secured cluster from the folders of init."""

    def __init__(self, host_count: int, *flags: str) -> None:
        super().__init__("restore", secure=True)
        self.setup = self.dir / "areg-setup"
        self.hosts: dict[str, subprocess.Popen[bytes]] = {}
        addresses = [f"127.0.0.1:{harness.free_port()}" for _ in range(host_count)]
        init = [harness.program("areg-reconfig"), "init", "--metrics", "none", "--shards", "2", *flags, *addresses]
        must(harness.run(init, cwd=self.dir))
        self.seeds = str(self.setup / "admin/client.conf")
        shutil.copytree(self.setup, self.dir / "saved")

    def start_hosts(self, *ids: str) -> None:
        for host in ids:
            flags = ["-c", str(self.setup / host / "aregd.conf"), "--sync", "none", "--ready-fd", "1"]
            self.hosts[host] = self._begin([harness.program("aregd"), *flags])
        for host in ids:
            harness.next_line(self.hosts[host].stdout)

    def lose_all_disks(self) -> None:
        self.end_children()
        shutil.rmtree(self.setup)
        shutil.rmtree(self.dir / "plans", ignore_errors=True)
        shutil.copytree(self.dir / "saved", self.setup)

    def application(self, name: str, *flags: str) -> Any:
        """List a new key; returns the programs that use it."""
        must(self.reconfig("allow", "add", name, harness.keygen(self.dir, name), *flags))
        settings = self.dir / f"{name}.conf"
        seeds = must(self.reconfig("seeds", "--export")).stdout.decode()
        settings.write_text(f'{seeds}security = {{ secret = "{name}.secret"; }};\n')
        programs = self.with_programs(self.bin_dir)
        programs.seeds = str(settings)
        return programs

    def pools(self) -> dict[str, Any]:
        listed = json.loads(must(self.reconfig("pool", "list", "--json")).stdout)["pools"]
        return {pool["name"]: [pool[name] for name in POOL_FIELDS] for pool in listed}


class AllDisksLost(unittest.TestCase):
    def setUp(self) -> None:
        self.site = self.enterContext(Site(3, "--transactional"))
        self.site.start_hosts("s1", "s2", "s3")
        self.file = self.site.dir / "all.areg"

    def test_one_command_brings_back_pools_data_and_keys_and_the_gateway_serves_again(self) -> None:
        site = self.site
        must(site.reconfig("pool", "create", "scrap", "--code", "repl:3", "--shards", 1))
        must(site.reconfig("pool", "create", "orders", "--code", "repl:3", "--shards", 2))
        must(site.reconfig("pool", "create", "objects", "--objects", "--code", "rs:3,1", "--shards", 2))
        must(site.reconfig("auto-rebuild", "1h"))
        shop = site.application("shop", "--role", "write", "--pool", "orders", "--no-holds")
        thief = site.application("thief", "--role", "write")
        users = s3_harness.Users(site.dir / "users.conf", {"alice": ["--create-buckets"]})
        gateway = s3_harness.Gateway(site.application("gateway", "--role", "write", "--pool", "objects"), users)
        s3 = self.enterContext(gateway).client()
        s3.put("photos").expect()
        s3.put("photos/cat", s3_harness.LARGE).expect()
        must(site.areg("put", "setting", "1"))
        must(site.reconfig("allow", "del", "thief"))
        folder = site.dir / "backups"
        must(site.areg("put", "--pool", "scrap", "key", "1"))
        must(shop.areg("log", "append", "--pool", "orders", "log", "first"))
        must(site.areg("backup", folder, "--consistent"))
        must(site.reconfig("pool", "delete", "scrap", "--yes"))
        must(shop.areg("txn", "--pool", "orders", "put", "a", "1", "put", "b", "2"))
        must(shop.areg("log", "append", "--pool", "orders", "log", "second"))
        for mistake in shop.areg("backup", folder, "--pool", "orders"), thief.areg("backup", folder):
            self.assertIn(mistake.returncode, (REFUSED, DENIED), mistake)
        must(site.areg("backup", folder, "--consistent", "--force"))
        secrets = [path.read_bytes().split(b'secret = "')[1][:64] for path in site.dir.rglob("*.secret")]
        exported = b"".join(path.read_bytes() for path in folder.iterdir())
        self.assertFalse([text for text in secrets if text in exported or bytes.fromhex(text.decode()) in exported])
        pools = site.pools()

        site.lose_all_disks()
        site.start_hosts("s1", "s2", "s3")
        self.assertEqual(site.areg("backup", folder, "--keep", 1).returncode, REFUSED)
        plan = site.reconfig("restore", folder)
        self.assertEqual(plan.returncode, REFUSED, plan)
        self.assertRegex(plan.stdout, rb"admit .* shop, role write.*orders")
        self.assertRegex(plan.stdout, rb"refuse .* thief")
        self.assertEqual(list(site.pools()), ["default"])
        for _ in range(2):
            self.assertNotIn(b"pool compact", must(site.reconfig("restore", folder, "--yes")).stderr)

        self.assertEqual(site.pools(), pools)
        self.assertEqual(must(shop.areg("get", "--pool", "orders", "b")).stdout, b"2")
        self.assertEqual(shop.areg("get", "setting").returncode, DENIED)
        self.assertRegex(must(site.reconfig("allow", "list")).stdout, rb"shop .*orders.*no holds")
        self.assertEqual(thief.areg("get", "setting").returncode, DENIED)
        self.assertEqual(must(site.areg("get", "setting")).stdout, b"1")
        self.assertIn(b"60 min", must(site.reconfig("auto-rebuild")).stdout)
        harness.wait_until(lambda: s3.get("photos/cat").body == s3_harness.LARGE, 60, "the gateway serves again")
        s3.put("photos/dog", b"new").expect()
        self.assertEqual(s3.keys("photos"), ["cat", "dog"])

    def test_a_plain_import_admits_nobody_and_only_an_admins_whole_export_has_the_set_up(self) -> None:
        site = self.site
        writer = site.application("writer", "--role", "write")
        must(writer.areg("put", "key", "value"))
        must(writer.areg("export", "-o", site.dir / "writer.areg"))
        must(site.areg("export", "k", "-o", site.dir / "prefix.areg"))
        must(site.areg("export", "-o", self.file))
        must(site.areg("export", "--since", self.file, "-o", site.dir / "next.areg"))
        site.lose_all_disks()
        site.start_hosts("s1", "s2", "s3")
        for name, exit_code in ("writer", NOT_FOUND), ("prefix", NOT_FOUND), ("next", CONFLICT):
            self.assertEqual(site.reconfig("restore", site.dir / f"{name}.areg", "--yes").returncode, exit_code)
        must(site.areg("import", self.file))
        self.assertEqual(writer.areg("get", "key").returncode, DENIED)
        must(site.reconfig("restore", self.file, "--yes"))
        self.assertEqual(must(writer.areg("get", "key")).stdout, b"value")
        with Site(1) as other:
            other.start_hosts("s1")
            self.assertRegex(must(other.reconfig("restore", self.file, "--yes")).stdout, rb"omit .* s1, role host")
            must(other.reconfig("allow", "del", "s2"))

    def test_a_later_host_starts_from_the_folder_of_one_command(self) -> None:
        site = self.site
        must(site.areg("put", "key", "value"))
        address = f"127.0.0.1:{harness.free_port()}"
        flags = ["-o", site.setup, "--metrics", "none"]
        self.assertEqual(site.reconfig("init-host", f"s2@{address}", *flags).returncode, CONFLICT)
        self.assertEqual(site.reconfig("init-host", address, *flags).returncode, 2)
        last_step = must(site.reconfig("init-host", f"s4@{address}", *flags)).stdout.decode().splitlines()[-1]
        self.assertNotEqual(site.reconfig("init-host", f"s4@{address}", *flags).returncode, 0)
        site.start_hosts("s4")
        must(site.reconfig(*last_step.split()[1:]))
        must(site.reconfig("host", "remove", "s1"))
        site.hosts["s1"].kill()
        self.assertEqual(must(site.areg("get", "key")).stdout, b"value")


class SmallerCluster(unittest.TestCase):
    def test_a_restore_on_full_hosts_says_to_make_room_and_then_continues(self) -> None:
        with contextlib.ExitStack() as stack:
            old = stack.enter_context(harness.Cluster(1, "repl:1", "restore", sync="none", secure=False))
            values = {b"%d" % number: bytes(1 << 20) for number in range(90)}
            exports.put_all(stack.enter_context(areg.Client(old.seeds, timeout=30)), values)
            must(old.areg("export", "-o", file := old.dir / "all.areg"))
            new = stack.enter_context(harness.Clients("restore-full", secure=False))
            (settings := new.dir / "quota.conf").write_text('storage = { quota = "64 MiB"; };\n')
            flags = "--sync", "none", "-c", str(settings)
            host = harness.start_genesis(stack, new, exports.free_addresses("s1"), *flags, code="repl:1")["s1"]
            stopped = new.reconfig("restore", file, "--yes")
            self.assertEqual((stopped.returncode, b"Free some space" in stopped.stderr), (1, True), stopped)
            host.set_quota(settings, "1 GiB")
            harness.wait_until(lambda: new.areg("put", "0", stdin=values[b"0"]).returncode == 0, 30, "there is room")
            must(new.reconfig("restore", file, "--yes"))
            self.assertEqual(len(must(new.areg("ls")).stdout.split()), len(values))

    def test_pools_that_need_more_hosts_get_a_smaller_code(self) -> None:
        with harness.Cluster(5, "rs:5,3", "restore", sync="none", secure=False) as old:
            must(old.reconfig("pool", "create", "wide", "--code", "ec:3+2", "--plain", "--shards", 2))
            must(old.reconfig("pool", "create", "small", "--code", "repl:3", "--shards", 1))
            must(old.areg("put", "--pool", "wide", "key", "value"))
            must(old.areg("export", "-o", file := old.dir / "all.areg"))
            for flags, code in ([], "ec:2+1"), (["--code", "repl:3"], "repl:3"):
                with harness.Cluster(3, "repl:3", "restore-small", sync="none", secure=False) as new:
                    plan = must(new.reconfig("restore", file, "--yes", *flags)).stdout.decode()
                    self.assertRegex(plan, r"wide: plain, .*it was ec:3\+2")
                    self.assertEqual(Site.pools(new)["wide"], [False, False, code, 2])
                    with areg.Client(new.seeds, pool="wide", timeout=30) as client:
                        self.assertEqual(client["key"], b"value")


if __name__ == "__main__":
    harness.main()
