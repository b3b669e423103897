"""What hosts and admins do for objects: garbage, holds after a recovery, damage, full hosts, roles and changes."""

import concurrent.futures
import contextlib
import json
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import harness
from disasters import QUICK, DisasterTest
from harness import must, slow, wait_until

PIECE = 4 << 20
SMALL = 300 << 10  # too large for a manifest
DENIED = 7


class ObjectTest(DisasterTest):
    """The pool "media" has objects, and `objects` has what it should contain."""

    def start_objects(self, host_count: int = 3, code: str = "repl:3", shard_count: int = 2, **options: Any) -> None:
        self.cluster = self.enterContext(harness.Cluster(host_count, code, name="objects", sync="none", **options))
        self.create("media", code, shard_count)

    def setUp(self) -> None:
        self.chance = harness.seeded_random()
        self.objects: dict[str, bytes] = {}

    def create(self, pool: str, code: str = "repl:3", shard_count: int = 2) -> None:
        self.admin(0, "pool", "create", pool, "--objects", "--code", code, "--shards", shard_count)

    def areg(self, *arguments: Any, pool: str = "media", stdin: bytes = b"", client: Any = None) -> Any:
        return (client or self.cluster).areg(*arguments, "--pool", pool, stdin=stdin)

    def write(self, name: str, size: int = SMALL) -> None:
        self.objects[name] = self.chance.randbytes(size)
        must(self.areg("put", name, stdin=self.objects[name]))

    def delete(self, *names: str) -> None:
        for name in names:
            must(self.areg("del", name))
            del self.objects[name]

    def assert_objects(self) -> None:
        self.assertEqual(must(self.areg("ls")).stdout.decode().split(), sorted(self.objects))
        for name, data in self.objects.items():
            self.assertTrue(must(self.areg("get", name)).stdout == data, name)

    def collect(self, *arguments: Any, **options: Any) -> int:
        return int(json.loads(must(self.areg("collect", "--json", *arguments, **options)).stdout)["freed_bytes"])

    def upload(self, name: str, **options: Any) -> str:
        """Begin an upload with one part."""
        upload = str(must(self.areg("upload", "begin", name, **options)).stdout.decode().strip())
        must(self.areg("upload", "part", name, upload, 1, "-", stdin=bytes(SMALL), **options))
        return upload

    def abort(self, name: str, **options: Any) -> None:
        """Leave garbage that is due at once."""
        must(self.areg("upload", "abort", name, self.upload(name, **options), **options))

    def await_pool(self, pool: str = "media", **expected: Any) -> None:
        """Until status shows these figures of its garbage."""
        def shows() -> bool:
            pools = json.loads(self.cluster.reconfig("status", "--json", *QUICK).stdout)["pools"]
            garbage = next(row["garbage"] for row in pools if row["name"] == pool)
            return garbage is not None and expected.items() <= garbage.items()

        wait_until(shows, 20, f"pool {pool} has {expected}")

    def await_stored(self, size: int, k: int = 1, delay_s: int = 0) -> None:
        """Until each host that is up stores its part of so many bytes, and the small registers."""
        sizes: list[int] = []

        def has_size() -> bool:
            rows = json.loads(self.cluster.areg("ping", "--json", *QUICK).stdout)["hosts"]
            sizes[:] = [row["status"]["store"]["fragment_bytes"] * k for row in rows if row.get("status")]
            return all(size <= stored < size + SMALL // 2 for stored in sizes)

        try:  # A host that a short command has not reached finds out in its next survey, after up to 30 s.
            wait_until(has_size, delay_s + 60, f"the hosts store {size} bytes")
        except AssertionError as error:
            raise AssertionError(f"they store {sizes}") from error

    def live_bytes(self) -> int:
        return sum(map(len, self.objects.values()))

    def leave_late_piece(self, name: str, stored_bytes: int, pool: str = "media") -> None:
        """A writer puts a piece after its upload was aborted and collected, and dies. So no name lists the piece."""
        command = [harness.program("areg"), "put", name, "--pool", pool]
        with subprocess.Popen(command, stdin=subprocess.PIPE, env=harness.environment(self.cluster.seeds)) as writer:
            assert writer.stdin
            try:
                writer.stdin.write(bytes(PIECE + SMALL))
                writer.stdin.flush()
                self.await_stored(stored_bytes + PIECE)
                self.assertEqual(self.collect(name, "--abort-uploads", pool=pool), PIECE)
                self.await_stored(stored_bytes)
                writer.stdin.write(bytes(PIECE))
                writer.stdin.flush()
                self.await_stored(stored_bytes + PIECE)
            finally:
                writer.kill()


class Garbage(ObjectTest):
    def test_status_and_metrics_show_the_kind_and_the_garbage_of_a_pool(self) -> None:
        self.start_objects(metrics=True)
        for _ in range(3):
            self.write("a")
        self.upload("b")
        self.await_pool(bytes=2 * SMALL, uploads=1, held=False)
        self.assertRegex(self.admin(0, "status"), r"pool media: healthy, repl:3, objects, .*\n(  holds: .*\n)?"
                                                  r"  garbage: 600 KiB; open uploads: 1\n")
        self.assertRegex(self.admin(0, "pool", "list"), r"media +repl:3 +objects ")
        pools = json.loads(self.admin(0, "pool", "list", "--json"))["pools"]
        self.assertEqual({pool["name"]: pool["objects"] for pool in pools}, {"default": False, "media": True})
        self.cluster.stop("s1")  # A host judges the cluster when it starts.
        self.cluster.start_hosts("s1")
        address = self.cluster.metrics_addresses()["s1"]

        def shows_garbage() -> bool:
            return [value for name, value in harness.scrape(address).items() if "garbage_bytes" in name] == [2 * SMALL]

        wait_until(shows_garbage, 30, "the metrics show the garbage")
        self.assertAlmostEqual(self.collect("--now", "--abort-uploads"), 3 * SMALL, delta=100)
        self.await_stored(SMALL)
        self.await_pool(bytes=0, uploads=0)

    def test_a_scrub_collects_late_pieces_also_without_the_first_member(self) -> None:
        self.start_objects(shard_count=8)  # Most names are in other shards than their pieces.
        self.create("late", shard_count=1)
        for name in "abcdefgh":
            self.write(name)
        self.leave_late_piece("a", 8 * SMALL, "late")
        self.admin(0, "scrub")
        self.await_stored(8 * SMALL)
        self.assert_objects()
        self.admin(0, "pool", "delete", "media", "--yes")
        self.leave_late_piece("b", 0, "late")
        shard = json.loads(self.admin(0, "status", "late", "--json"))["shards"][0]
        first, *others = (member["id"] for member in shard["config"]["members"])
        self.cluster.kill(first)
        self.cluster.reconfig("scrub", *others)
        self.await_stored(0)

    @slow
    def test_timers_survive_a_change_a_rebuild_and_a_restart_without_one_member(self) -> None:
        self.start_objects()
        for name in "abcdef":
            self.write(name)
        self.delete(*self.objects)
        self.admin(0, "pool", "set", "media", "--code", "rs:3,1")
        self.empty("s3")
        self.admin(0, "apply", "replace", "s3", "s3")
        self.await_pool(bytes=6 * SMALL)
        self.assertEqual([self.cluster.own_status(host)["expiry"]["timers"] for host in self.cluster.ids], [6] * 3)
        uploads = {name: self.upload(name) for name in "abcdef"}
        for name, upload in uploads.items():
            must(self.areg("upload", "abort", name, upload))
        self.cluster.kill()
        self.cluster.start_hosts("s2", "s3")
        self.await_stored(6 * SMALL, delay_s=60)  # A collector that was killed at work leaves its claim.


class Holds(ObjectTest):
    def assert_held(self, orphan_bytes: int) -> None:
        """Hosts collect in the pool "other", whose garbage is due later, and nothing in "media"."""
        self.await_pool(held=True)
        self.await_pool("other", held=False)
        self.assertRegex(self.admin(0, "status"), "warning: collection is on hold .* areg collect --pool media\n")
        self.admin(0, "scrub")
        self.abort("aborted")
        self.abort("aborted", pool="other")
        self.await_stored(self.live_bytes() + orphan_bytes + SMALL)
        self.assertEqual(self.collect(), orphan_bytes + SMALL)
        self.await_pool(held=False)
        self.abort("aborted")
        self.await_stored(self.live_bytes())
        self.assert_objects()

    @slow
    def test_after_a_restore_hosts_collect_nothing_until_an_admin_does(self) -> None:
        self.start_objects()
        self.create("other")
        self.write("a")
        self.leave_late_piece("b", SMALL)
        self.cluster.stop()
        self.accept(*self.cluster.ids)
        self.cluster.start_hosts()
        self.await_pool(held=True)
        self.collect(pool="other")
        self.await_pool("other", held=False)
        self.cluster.stop()
        self.cluster.start_hosts()
        self.await_pool(held=True)
        self.await_pool("other", held=False)
        self.assertIn("areg collect", self.admin(0, "rescue", "--force"))
        self.await_pool("other", held=True)
        self.collect(pool="other")
        self.assert_held(PIECE)

    def test_on_lost_puts_a_hold_on_its_pool_that_only_an_admin_lifts(self) -> None:
        self.start_objects(secure=True)
        self.create("other")
        self.write("a")
        self.admin(0, "rescue", "--on-lost", "older", "--pool", "media")
        self.admin(0, "allow", "add", "writer", harness.keygen(self.cluster.dir, "writer"), "--role", "write")
        for name in (), ("a",):
            refused = self.areg("collect", *name, client=self.cluster.with_key("writer"))
            self.assertEqual(refused.returncode, DENIED)
            self.assertIn(b"on hold", refused.stderr)
        self.collect("a")
        self.assert_held(0)

    @slow
    def test_a_plain_rescue_keeps_objects_and_collection_and_a_forced_one_holds_it(self) -> None:
        self.start_objects(5, "rs:5,2")
        self.write("a", PIECE + SMALL)
        self.cluster.reconfig("repair")
        self.empty("s4", "s5")
        self.assertNotIn("areg collect", self.admin(0, "rescue", "s4=s4", "s5=s5"))
        self.abort("b")
        self.await_stored(self.live_bytes(), k=2)
        self.await_pool(held=False)
        self.cluster.reconfig("repair")
        self.empty("s1", "s2", "s3")
        self.admin(0, "rescue", "s1=s1", "s2=s2", "s3=s3", "--force")
        self.await_pool(held=True)
        self.assert_objects()

    @slow
    def test_a_rescue_that_creates_the_map_anew_puts_a_hold(self) -> None:
        self.start_objects(7, "repl:3", shard_count=16)
        own = json.loads(self.admin(0, "status", "--json"))["map"]["shard"]
        lost = [member["id"] for member in own["config"]["members"]]
        self.empty(*lost)
        survivors = [host for host in self.cluster.ids if host not in lost]
        must(self.cluster.reconfig_elsewhere(survivors, "rescue", *(f"{host}={host}" for host in lost), "--force",
                                             "--on-lost", "delete"))
        self.await_pool(held=True)


class Damage(ObjectTest):
    @slow
    def test_a_scrub_mends_a_damaged_piece_and_status_names_the_object_of_a_lost_one(self) -> None:
        self.start_objects()
        self.objects = {"mended": b"<mended>".ljust(SMALL), "dir/lost\t": b"<lost>".ljust(PIECE) * 2}
        for name, data in self.objects.items():
            must(self.areg("put", name, stdin=data))
        self.admin(0, "repair")
        self.rot(b"<mended>", "s1", "s2")
        self.rot(b"<lost>", "s1", "s2", "s3")
        self.cluster.reconfig("scrub")
        status = self.await_status(r'2 values are lost\n  lost: object "dir/lost\\x09" in pool media\n(?!  lost)')
        self.assertIn("areg collect NAME --now", status)
        registers = json.loads(self.cluster.reconfig("status", "--json").stdout)["data"]["registers"]
        self.assertEqual({row["object"] for row in registers}, {"dir/lost\t"})
        self.assertIn('lost: a piece of object "dir/lost\\x09"', self.admin(6, "pool", "compact", "media"))
        self.delete("dir/lost\t")
        self.collect("dir/lost\t", "--now")
        self.admin(0, "resume")
        self.await_status(r": healthy\n$")
        self.cluster.kill("s3")
        self.assert_objects()


class Limits(ObjectTest):
    @slow
    def test_a_full_cluster_keeps_the_old_object_and_can_be_emptied(self) -> None:
        stack = self.enterContext(contextlib.ExitStack())
        self.cluster = stack.enter_context(harness.Clients("objects"))
        addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
        harness.start_genesis(stack, self.cluster, addresses, "--sync", "none", "--quota", "24MiB", code="repl:3")
        self.create("media")
        self.write("a", 3 * PIECE)
        said = self.areg("put", "a", stdin=bytes(6 * PIECE)).stderr
        self.assertRegex(said, b"(full|space).*areg collect --now --pool media")
        self.await_stored(3 * PIECE)
        for size in (PIECE // 2, SMALL, 20_000, 1000):
            while not (result := self.areg("put", name := f"f{len(self.objects)}", stdin=bytes(size))).returncode:
                self.objects[name] = bytes(size)
            self.assertRegex(result.stderr, b"full|space")
        self.assert_objects()
        self.delete(*self.objects)
        self.assertGreater(self.collect("--now"), 3 * PIECE)
        self.await_stored(0)
        self.write("b", 4 * PIECE)
        self.assert_objects()

    def test_a_limited_key_reaches_only_its_own_objects_and_hosts_collect_without_value_keys(self) -> None:
        self.start_objects(secure=True)
        values = self.cluster.dir / "app.values"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        clients = {}
        for role in ("read", "write"):
            key = harness.keygen(self.cluster.dir, role)
            self.admin(0, "allow", "add", role, key, "--role", role, "--prefix", "app/", "--pool", "media")
            clients[role] = self.cluster.with_key(role)
            with open(clients[role].seeds, "r+") as file:
                text = file.read().replace("security = {", f'security = {{ values = "{values}";')
                file.seek(0)
                file.write(text)
        reader, writer = clients["read"], clients["write"]
        self.write("foreign")
        upload = self.upload("foreign")
        data = self.chance.randbytes(SMALL)
        for _ in range(2):
            must(self.areg("put", "app/a", stdin=data, client=writer))
        self.abort("app/a", client=writer)
        self.await_stored(4 * SMALL)
        self.assertTrue(must(self.areg("get", "app/a", client=reader)).stdout == data)
        self.assertEqual(must(self.areg("ls", "app/", "--delimiter", "/", client=reader)).stdout, b"app/a\n")
        own = self.upload("app/b", client=writer)
        self.assertIn(own, must(self.areg("upload", "ls", "app/", client=reader)).stdout.decode())
        foreign = [["get", "foreign"], ["put", "foreign", "x"], ["del", "foreign"], ["ls"], ["ls", "app"],
                   ["upload", "ls"], ["upload", "parts", "foreign", upload], ["upload", "abort", "foreign", upload],
                   ["upload", "part", "foreign", upload, "2", "x"], ["collect", "foreign"], ["collect"]]
        writes = [["put", "app/a", "x"], ["del", "app/a"], ["upload", "begin", "app/a"], ["collect", "app/a", "--now"],
                  ["upload", "abort", "app/b", own]]
        for client, commands in ((writer, foreign), (reader, foreign + writes)):
            for command in commands:
                self.assertEqual(self.areg(*command, client=client).returncode, DENIED, command)
        self.assertGreaterEqual(self.collect("app/a", "--now", client=writer), SMALL)
        must(self.areg("upload", "complete", "app/b", own, client=writer))
        self.await_stored(4 * SMALL)


class Changes(ObjectTest):
    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Each of two threads replaces an object, reads it, and collects."""
        is_over = threading.Event()

        def work(name: str) -> None:
            while not is_over.is_set():
                self.write(name, PIECE + SMALL)
                self.assertTrue(must(self.areg("get", name)).stdout == self.objects[name])
                self.collect("--now")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            futures = [pool.submit(work, name) for name in "ab"]
            try:
                yield
            finally:
                is_over.set()
            for future in futures:
                future.result()

    @slow
    def test_objects_are_written_read_and_collected_while_the_code_and_a_host_change(self) -> None:
        self.start_objects(5, "rs:5,3")
        self.write("rests", 3 * PIECE)
        with self.load():
            self.admin(0, "pool", "set", "media", "--code", "repl:3")
            self.admin(0, "pool", "set", "media", "--code", "rs:5,2")
            self.destroy("s2")
            self.admin(0, "apply", "replace", "s2", *self.cluster.add_hosts("s6"))
        self.admin(0, "repair")
        self.collect("--now")
        self.await_stored(self.live_bytes(), k=2)
        self.assert_objects()


if __name__ == "__main__":
    harness.main()
