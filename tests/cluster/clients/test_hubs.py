"""areg with --hubs: large objects and values travel on several connections to each host, with the same results."""

import concurrent.futures
import contextlib
import signal
import subprocess
import unittest

import harness
import slow_disks
from harness import must, wait_until
from proxy import ProxiedCluster
from slow_disks import PATIENCE_S

MIB = 1 << 20
PIECE_BYTES = 4 * MIB
EXIT_ERROR, EXIT_USAGE, EXIT_DENIED = 1, 2, 7
HUBS = "--hubs", 4
OBJECT = "--pool", "objects", "object"

chance = harness.seeded_random()
DATA = chance.randbytes(5 * PIECE_BYTES + 1)
VALUES = {f"key{i:02}": DATA[i * 1000 :][: MIB if i % 2 else 100] for i in range(16)}


def feed(process, data):
    process.stdin.write(data)
    process.stdin.flush()


def read_output(process, size):
    """Without a buffer, so that communicate() gets the rest."""
    data = bytearray()
    while len(data) < size and (part := process.stdout.raw.read(size - len(data))):
        data += part
    return data


class HubsTest(unittest.TestCase):
    is_secure = harness.IS_SECURE
    is_encrypted = False

    def setUp(self):
        with slow_disks.disk_layer():
            self.cluster = self.enterContext(
                harness.Cluster(3, "ec:2+1", name="hubs", secure=self.is_secure, sync="none", objects=True)
            )
        self.hosts = list(self.cluster.ids)
        self.disks = [slow_disks.Disk(self.cluster.dir / host) for host in self.hosts]
        self.variables = harness.environment(self.cluster.seeds)
        if self.is_encrypted:
            self.variables["AREG_SECURITY_VALUES"] = ring = str(self.cluster.dir / "app.values")
            must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", ring]))

    def begin(self, *words):
        # A background job of a shell inherits an ignored SIGINT.
        command = ["env", "--default-signal=INT", harness.program("areg"), *map(str, words)]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = subprocess.Popen([*command, "--timeout", f"{PATIENCE_S}s"], env=self.variables, **pipes,
                                   cwd=self.cluster.dir, preexec_fn=harness._end_with_parent)
        self.addCleanup(self.end, process)
        return process

    @staticmethod
    def end(process):
        with contextlib.suppress(BrokenPipeError), process:
            process.kill()

    def finish(self, process, stdin=None, exit_code=0):
        stdout, stderr = process.communicate(stdin, PATIENCE_S)
        self.assertEqual(process.returncode, exit_code, stderr.decode()[-6000:])
        return stderr if exit_code else stdout

    def areg(self, *words, stdin=None):
        return self.finish(self.begin(*words), stdin)

    def await_connections(self, process, count):
        def has_them():
            self.assertIsNone(process.poll(), "the command has ended")
            return min(harness.connection_counts(process.pid, addresses)) >= count

        addresses = [self.cluster.addresses[host] for host in self.hosts]
        wait_until(has_them, PATIENCE_S, f"{count} connections to each host")

    @contextlib.contextmanager
    def blocked_reads(self):
        with contextlib.ExitStack() as stack:
            for disk in self.disks:
                stack.enter_context(disk.blocked("large"))
            yield

    def begin_writing(self, data, *words):
        """Returns a command that has got this data, has used a further hub, and waits for more input."""
        process = self.begin(*words, *HUBS)
        feed(process, data)
        self.await_connections(process, 2)
        return process

    def begin_put(self):
        """The same for a put of DATA, with two further hubs."""
        process = self.begin_writing(DATA[: 2 * PIECE_BYTES], "put", *OBJECT)
        self.cluster.pause(*self.hosts)  # A further hub starts only while the others are busy.
        with concurrent.futures.ThreadPoolExecutor() as threads:
            feeding = threads.submit(feed, process, DATA[2 * PIECE_BYTES :])
            try:
                self.await_connections(process, 3)
            finally:
                self.cluster.resume(*self.hosts)
            feeding.result()
        return process

    def read_on_hubs(self, count, *words):
        """The output of a command that has had so many connections to each host."""
        with self.blocked_reads():
            process = self.begin(*words, *HUBS)
            self.await_connections(process, count)
        return self.finish(process)

    def assert_same(self, found, expected):
        self.assertTrue(found == expected, f"other data: {len(found)} bytes instead of {len(expected)}")

    def copy_object(self):
        self.finish(self.begin_put())
        self.assert_same(self.areg("get", *OBJECT), DATA)
        self.assert_same(self.read_on_hubs(3, "get", *OBJECT), DATA)

    def put_values(self):
        for key, value in VALUES.items():
            (self.cluster.dir / key).write_bytes(value)
        self.areg("put", *(word for key in VALUES for word in (key, f"@{key}")))

    def assert_restores(self, restore):
        self.areg("del", *VALUES)
        restore()
        for key, value in VALUES.items():
            self.assert_same(self.areg("get", key), value)

    def copy_values(self):
        self.put_values()
        export = self.read_on_hubs(5, "export", "--pool", "default")
        self.assert_restores(lambda: self.finish(self.begin_writing(export[:-1], "import", "-"), export[-1:]))
        (self.cluster.dir / "backups").mkdir()
        self.read_on_hubs(5, "backup", "backups")
        self.assert_restores(lambda: self.areg("import", "backups", *HUBS))


class Objects(HubsTest):
    def test_an_object_travels_on_several_connections_and_keeps_its_bytes(self):
        self.copy_object()


class Commands(HubsTest):
    def test_exports_imports_and_backups_use_several_connections_and_keep_all_values(self):
        self.copy_values()

    def test_a_count_outside_1_to_64_is_refused(self):
        for words in ("put", "key", "value"), ("get", "key"), ("export",), ("import", "-"), ("backup", "backups"):
            for count in 0, 65:
                self.assertIn(b"--hubs", self.finish(self.begin(*words, "--hubs", count), exit_code=EXIT_USAGE))
        self.areg("put", *OBJECT, "--hubs", 64, stdin=DATA)
        self.assert_same(self.areg("get", *OBJECT, "--hubs", 64), DATA)

    def test_ctrl_c_ends_a_put_and_leaves_the_old_object(self):
        self.areg("put", *OBJECT, "old")
        put = self.begin_put()
        put.send_signal(signal.SIGINT)
        put.wait(PATIENCE_S)
        self.assertIn(b"nothing was changed", self.finish(put, exit_code=-signal.SIGINT))
        self.assertEqual(self.areg("get", *OBJECT), b"old")

    @harness.slow
    def test_ctrl_c_ends_commands_whose_hubs_wait_for_hosts_as_it_does_with_one_hub(self):
        def interrupt(words, hub_count):
            folder = self.cluster.dir / f"{words[0]}-{hub_count}"
            folder.mkdir()
            with self.blocked_reads():
                target = [folder] if words[0] == "backup" else ["-o", folder / "file"]
                process = self.begin(*words, *target, "--hubs", hub_count)
                wait_until(lambda: any(disk.depths()[-1] for disk in self.disks), PATIENCE_S, "a read waits")
                self.await_connections(process, min(hub_count, 3))
                process.send_signal(signal.SIGINT)
                process.communicate(timeout=PATIENCE_S / 2)
            for disk in self.disks:
                disk.await_depth(0)
            return process.returncode, sorted(path.suffix for path in folder.iterdir())

        self.areg("put", *OBJECT, stdin=DATA[: 3 * PIECE_BYTES])
        for words in ("get", *OBJECT), ("export",), ("backup",):
            with self.subTest(words[0]):
                outcome = interrupt(words, 4)
                self.assertEqual((outcome[0], outcome), (-signal.SIGINT, interrupt(words, 1)))

    @harness.slow
    def test_ctrl_c_ends_an_import_and_a_second_one_completes_it(self):
        self.put_values()
        export = self.areg("export")

        def restore():
            process = self.begin_writing(export[:-1], "import", "-")
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(PATIENCE_S), -signal.SIGINT)
            self.areg("import", "-", *HUBS, stdin=export)

        self.assert_restores(restore)


class Sealed(HubsTest):
    is_secure = is_encrypted = True

    def test_hubs_have_the_keys_of_their_handle(self):
        self.copy_object()
        if harness.IS_SLOW:
            self.copy_values()
        stored = b"".join(disk.fragments.read_bytes() for disk in self.disks)
        self.assertNotIn(True, [DATA[offset : offset + 32] in stored for offset in range(0, 5 * PIECE_BYTES, 5 * MIB)])

    def test_hubs_have_only_the_rights_of_their_handle_and_lose_them_with_it(self):
        def use_key(name, role):
            self.variables |= harness.environment(harness.admit(self.cluster, name, role).seeds)

        self.areg("put", *OBJECT, stdin=DATA)
        use_key("writer", "write")
        put = self.begin_put()
        must(self.cluster.reconfig("allow", "del", "writer"))
        use_key("reader", "read")
        self.finish(put, DATA, EXIT_DENIED)
        self.finish(self.begin("put", *OBJECT, *HUBS), DATA + DATA, EXIT_DENIED)
        self.assert_same(self.read_on_hubs(3, "get", *OBJECT), DATA)


class Limits(HubsTest):
    """The hosts have little room, and are behind proxies."""

    def setUp(self):
        self.cluster = self.enterContext(ProxiedCluster("hubs", 3, ["--quota", "48MiB"], code="ec:2+1"))
        must(self.cluster.reconfig("pool", "create", "objects", "--objects", "--code", "ec:2+1", "--shards", 1))
        self.hosts = list(self.cluster.hosts)
        self.variables = harness.environment(self.cluster.seeds)

    def test_a_put_that_fills_the_hosts_says_so_and_leaves_the_old_object(self):
        self.areg("put", *OBJECT, "old")
        put = self.begin_writing(DATA, "put", *OBJECT)
        self.assertIn(b"full", self.finish(put, DATA * 6, EXIT_ERROR))
        self.assertEqual(self.areg("get", *OBJECT, *HUBS), b"old")

    def test_the_hubs_of_a_distant_client_move_an_object(self):
        for proxy in self.cluster.proxies.values():
            proxy.delay(0.02)
        self.finish(self.begin_writing(DATA, "put", *OBJECT))
        self.assert_same(self.areg("get", *OBJECT, *HUBS), DATA)


class Faults(HubsTest):
    def test_a_host_that_dies_during_a_put_stops_neither_the_put_nor_later_commands(self):
        put = self.begin_put()
        self.cluster.kill(self.hosts.pop(0))
        self.finish(put, DATA[:PIECE_BYTES])
        self.assert_same(self.read_on_hubs(3, "get", *OBJECT), DATA + DATA[:PIECE_BYTES])
        if harness.IS_SLOW:
            self.copy_values()

    def replace_all_hosts(self, meanwhile=lambda: None):
        old, self.hosts = self.hosts, [f"{host}x" for host in self.hosts]
        for host, word in zip(old, self.cluster.add_hosts(*self.hosts)):
            must(self.cluster.reconfig("apply", "replace", host, word))
        meanwhile()
        self.cluster.stop(*old)
        self.cluster.seeds = self.variables["AREG_SEEDS"] = self.cluster.where(*self.hosts)

    @harness.slow
    def test_a_put_and_a_get_follow_a_cluster_that_only_their_further_hubs_see_moving(self):
        def move_data():
            feed(put, DATA)
            parts.append(read_output(get, len(DATA)))

        self.areg("put", "--pool", "objects", "first", stdin=DATA * 4)
        put, get, parts = self.begin("put", *OBJECT, *HUBS), self.begin("get", "--pool", "objects", "first", *HUBS), []
        move_data()
        for _ in range(2):
            self.replace_all_hosts(move_data)
        self.finish(put)
        self.assert_same(b"".join(parts) + self.finish(get), DATA * 4)
        self.assert_same(self.areg("get", *OBJECT), DATA * 3)

    def test_commands_that_wait_for_a_pipe_go_on_after_all_hosts_were_replaced(self):
        self.areg("put", "--pool", "objects", "first", stdin=DATA + DATA)
        self.put_values()
        export = self.areg("export", "--pool", "default")
        readers = [self.begin(*words, *HUBS) for words in (("get", "--pool", "objects", "first"), ("export",))]
        for reader in readers:  # Each stops when its pipe is full.
            self.await_connections(reader, 3)
        put = self.begin_put()
        importer = self.begin_writing(export[: -2 * MIB], "import", "-")
        self.replace_all_hosts()
        self.finish(put, DATA)
        self.finish(importer, export[-2 * MIB :])
        self.assert_same(self.finish(readers[0]), DATA + DATA)
        self.assert_same(self.areg("get", *OBJECT), DATA + DATA)
        everything = self.finish(readers[1])
        self.assert_restores(lambda: self.areg("import", "-", "--pool", "default", "--force", stdin=everything))


if __name__ == "__main__":
    harness.main()
