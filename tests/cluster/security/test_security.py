"""
Nobody unlisted gets in: each refusal is counted and logged once, while a listed client works without a failure. And
the network shows nothing of the data.
"""

import contextlib
import getpass
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
import unittest
from collections.abc import Callable, Iterator

import harness
from harness import admit
from proxy import TO_CLIENT, TO_HOST, ProxiedCluster, Proxy

DENIED = 7  # the exit code
COUNTERS = ("refused_unlisted", "refused_removed", "refused_open", "refused_handshakes", "forged_packets",
            "denied_requests")  # fmt: skip

# The handshake (net/socket/handshake.h).
SIGNATURE_BYTES = 10
WORD = b"aregseal"
FIRST_BYTES, SECOND_BYTES, THIRD_BYTES, VERDICT_BYTES = 32, 128, 64, 18
LEAD_BYTES = 22  # of a packet (net/crypto/sealed.h)

Result = subprocess.CompletedProcess[bytes]


def port_of(address: str) -> int:
    return int(address.rpartition(":")[2])


def connect(address: str) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port_of(address)), harness.COMMAND_SECONDS_MAX)


def begin_load(clients: harness.Clients, name: str) -> harness.Load:
    keys = ["--prefix", f"{name}/", "--keys", 4, "--value", "100..10KiB"]
    return harness.Load(clients, keys, clients=1, bin_dirs=(harness.BIN_DIR,), name=name)


def end_load(load: harness.Load) -> None:
    """It still works, and none of its operations has failed."""
    load.wait_for_progress()
    load.end()


class SecurityTest(unittest.TestCase):
    """Each test has a closed cluster of its own, because a host logs a refusal only once."""

    cluster: harness.Clients

    def use(self, cluster: harness.Clients) -> None:
        self.cluster = self.enterContext(cluster)
        self.bystander = begin_load(self.cluster, "bystander")

    def tearDown(self) -> None:
        end_load(self.bystander)

    def counts(self, host: str) -> dict[str, int]:
        """The counters of refusals that are not 0."""
        figures = self.cluster.status()[host]["status"]["security"]
        return {name: figures[name] for name in COUNTERS if figures[name]}

    def assert_denied(self, result: Result, words: str) -> None:
        self.assertEqual(result.returncode, DENIED, result)
        self.assertIn(words, result.stderr.decode())

    def assert_noted(self, host: str, counter: str, words: str, count_min: int = 1) -> None:
        """The host has counted so many refusals of this kind and none of another, and has logged one."""
        def lines() -> list[str]:
            return [line for line in (self.cluster.dir / f"{host}.log").read_text().splitlines() if words in line]

        harness.wait_until(lambda: self.counts(host).get(counter, 0) >= count_min, 5, f"{host} counts {counter}")
        harness.wait_until(lines, 5, f"{host} logs: {words}")
        self.assertEqual(list(self.counts(host)), [counter])
        self.assertEqual(len(lines()), 1, lines())


class Refusals(SecurityTest):
    cluster: harness.Cluster

    def setUp(self) -> None:
        self.use(harness.Cluster(3, "repl:3", name="refusals", secure=True, sync="none"))
        harness.must(self.cluster.areg("put", "k", "kept"))

    def tearDown(self) -> None:
        self.assertEqual(harness.must(self.cluster.areg("get", "k")).stdout, b"kept")
        super().tearDown()

    def assert_noted_by_a_majority(self, counter: str, words: str) -> None:
        """A client gives up as soon as no quorum is left, so one host may never see the request."""
        hosts = [host for host in self.cluster.ids if self.counts(host)]
        self.assertGreaterEqual(len(hosts), 2)
        for host in hosts:
            self.assert_noted(host, counter, words)

    def test_an_unlisted_client_is_refused(self) -> None:
        key = harness.keygen(self.cluster.dir, "stranger")
        stranger = self.cluster.with_key("stranger", "s1")
        for command in (["get", "k"], ["put", "k", "lost"], ["ls"]):
            self.assert_denied(stranger.areg(*command), "not on the allow-list")
        self.assert_noted("s1", "refused_unlisted", key, count_min=3)

    def test_a_client_without_a_key_is_refused(self) -> None:
        self.assert_denied(self.cluster.areg("get", "k", "--seeds", self.cluster.seed("s1")), "this client has none")
        for command in (["get", "k"], ["put", "k", "lost"]):
            result = self.cluster.areg(*command, "--seeds", self.cluster.addresses["s1"])
            self.assert_denied(result, "closed to clients without a key")
        self.assert_noted("s1", "refused_open", "it has no key", count_min=2)

    def test_a_revoked_key_loses_its_connections_and_stays_out_of_a_host_that_was_down(self) -> None:
        web = admit(self.cluster, "web", "write")
        load = begin_load(web, "web")
        self.cluster.stop("s3")
        harness.must(self.cluster.reconfig("allow", "del", "web"))
        removed_ns = time.monotonic_ns()
        self.cluster.start_hosts("s3")
        self.assert_denied(self.cluster.with_key("web", "s3").areg("put", "k", "lost"), "was removed")
        for host in self.cluster.ids:
            self.assert_noted(host, "refused_removed", "the key was removed")
        web.bench_end(load.processes[0])
        operations = harness.read_history(load.histories[0])
        self.assertNotEqual(operations[-1]["status"], "ok")
        last_ns = max(operation["start_ns"] for operation in operations if operation["status"] == "ok")
        self.assertLess(last_ns, removed_ns)

    def test_a_reader_does_not_write(self) -> None:
        reader = admit(self.cluster, "dash", "read")
        self.assertEqual(harness.must(reader.areg("get", "k")).stdout, b"kept")
        for command in (["put", "k", "lost"], ["del", "k"]):
            self.assert_denied(reader.areg(*command), "role")
        self.assert_noted_by_a_majority("denied_requests", "the role read may not write")

    def test_a_key_stays_within_its_prefix(self) -> None:
        web = admit(self.cluster, "web", "write", "--prefix", "app/")
        harness.must(web.areg("put", "app/k", "v"))
        self.assertEqual(harness.must(web.areg("ls", "app/")).stdout, b"app/k\n")
        for command in (["put", "k", "lost"], ["get", "k"], ["del", "k"], ["ls"]):
            self.assert_denied(web.areg(*command), "prefix")
        self.assert_noted_by_a_majority("denied_requests", "its prefixes do not allow")

    def test_a_writer_does_not_reconfigure(self) -> None:
        web = admit(self.cluster, "web", "write")
        before = self.cluster.shard()["config"]
        for change in (["recode", "rs:3,1"], ["delta", 3]):
            self.assert_denied(web.reconfig("apply", *change), "role")
        self.assertEqual(self.cluster.shard()["config"], before)

    def test_an_admin_that_becomes_a_writer_cannot_go_on_with_its_change(self) -> None:
        # areg-reconfig checks its role only at the start, so here the hosts must refuse.
        self.cluster.bench("--mix", "w", "--dist", "in-turn", "--keys", 500, "--ops", 500)
        recode = "recode", "rs:3,2", "--force", "--rate", "1KiB/s"  # With the same k, no bytes would be sent.
        change = admit(self.cluster, "ops", "admin").reconfig_begin("apply", *recode)
        self.assertIn(b"decided", change.stdout.readline())
        key = harness.public_key(self.cluster.dir, "ops")
        harness.must(self.cluster.reconfig("allow", "add", "ops", key, "--role", "write"))
        result = harness.finish(change, 20)
        self.assertEqual(result.returncode, 6, result)  # the change is decided, so the hosts go on with it
        self.assertIn(b"access denied", result.stderr)
        self.assert_noted_by_a_majority("denied_requests", "the role write may not change a configuration")


def flip(at: int) -> Callable[[int, bytes], bytes]:
    """For Proxy.meddle(): change one bit of the byte at this offset."""
    def change(offset: int, data: bytes) -> bytes:
        changed = bytearray(data)
        if offset <= at < offset + len(data):
            changed[at - offset] ^= 1 << at % 8
        return changed

    return change


def record(proxy: Proxy) -> bytearray:
    """It will hold what the client of the next connection sends."""
    recording = bytearray()

    def change(_: int, data: bytes) -> bytes:
        recording.extend(data)
        return data

    proxy.meddle(TO_HOST, change)
    return recording


class OnTheWay(SecurityTest):
    """There is only one host, so no operation can avoid the connection that the proxy changes."""

    VALUE = bytes(range(256)) * 40
    IN_VALUE = len(VALUE) // 2  # an offset after all that precedes the value on a connection

    def setUp(self) -> None:
        cluster = ProxiedCluster("on-the-way", hosts=1, code="repl:1", secure=True)
        self.use(cluster)
        self.proxy = cluster.proxies["s1"]
        self.web = admit(cluster, "web", "write")

    def put(self) -> None:
        harness.must(self.web.areg("put", "k", stdin=self.VALUE))

    def get(self) -> None:
        self.assertEqual(harness.must(self.web.areg("get", "k")).stdout, self.VALUE)

    def assert_reconnects(self, direction: str, offset: int, operation: Callable[[], None]) -> None:
        before = self.proxy.accepted_count
        self.proxy.meddle(direction, flip(offset))
        operation()
        self.assertGreater(self.proxy.accepted_count, before + 1, f"a bit at {offset} went unnoticed")

    def test_a_replayed_packet_ends_its_connection(self) -> None:
        self.proxy.meddle(TO_HOST, lambda _, data: 2 * data if len(data) > len(self.VALUE) else data)
        self.put()
        self.assert_noted("s1", "forged_packets", "changed, invented or replayed")

    def test_a_replayed_connection_ends_in_its_handshake(self) -> None:
        recording = record(self.proxy)
        self.put()
        for _ in range(2):
            with connect(self.proxy.address) as replay, contextlib.suppress(ConnectionResetError):
                replay.sendall(recording)
                self.assertLessEqual(len(replay.makefile("rb").read()), SIGNATURE_BYTES + SECOND_BYTES)
        self.assert_noted("s1", "refused_handshakes", "the handshake was malformed", count_min=2)

    def test_a_flipped_bit_ends_a_handshake(self) -> None:
        third = len(WORD) + FIRST_BYTES
        verdict = SIGNATURE_BYTES + SECOND_BYTES
        for offset in (1, len(WORD) + 2, third, third + THIRD_BYTES - 1):
            self.assert_reconnects(TO_HOST, offset, self.put)
        for offset in (SIGNATURE_BYTES + 3, SIGNATURE_BYTES + 40, verdict - 1, verdict, verdict + VERDICT_BYTES - 1):
            self.assert_reconnects(TO_CLIENT, offset, self.get)
        # The client notices the others first.
        self.assert_noted("s1", "refused_handshakes", "the handshake was malformed", count_min=3)

    def test_a_flipped_bit_in_a_packet_ends_its_connection_and_changes_no_value(self) -> None:
        offsets = (0, 5, LEAD_BYTES - 1, LEAD_BYTES + 4, self.IN_VALUE)
        for offset in offsets:
            self.assert_reconnects(TO_HOST, len(WORD) + FIRST_BYTES + THIRD_BYTES + offset, self.put)
            self.assert_reconnects(TO_CLIENT, SIGNATURE_BYTES + SECOND_BYTES + VERDICT_BYTES + offset, self.get)
        self.assert_noted("s1", "forged_packets", "changed, invented or replayed", count_min=len(offsets))

    def test_neither_end_is_talked_into_the_open_protocol(self) -> None:
        recording = record(self.proxy)
        self.proxy.meddle(TO_CLIENT, lambda offset, data: data if offset else data.replace(b"aregdoor", bytes(8)))
        self.assertIn(self.web.areg("put", "k", "v").returncode, (0, DENIED))  # a second connection may succeed
        self.assertEqual(recording, b"")
        self.assert_denied(self.web.areg("put", "k", "lost", "--seeds", self.proxy.address), "closed")
        self.assert_noted("s1", "refused_open", "it has no key")

    def test_a_client_with_a_key_sends_nothing_to_a_host_without_one(self) -> None:
        other = self.enterContext(harness.Cluster(1, "repl:1", name="keyless", secure=False, sync="none"))
        detour = self.enterContext(Proxy(port_of(other.addresses["s1"])))
        recording = record(detour)
        seed = f"{detour.address}/{harness.public_key(self.cluster.dir, 's1')}"
        result = self.web.areg("put", "k", "lost", "--seeds", seed, "--secret", self.cluster.dir / "web.secret")
        self.assert_denied(result, "the host has no key")
        self.assertEqual((recording, other.areg("get", "k").returncode), (b"", 3))


class Crowd(SecurityTest):
    COUNT = 10_000
    BATCH = 100  # fewer than a host's backlog
    COST_MIB_MAX = 200
    LEFT_MIB_MAX = 7  # three huge pages, of which other clients may touch one byte each; a crowd costs 8 to 20

    def setUp(self) -> None:
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        if hard < 2 * self.COUNT:
            self.skipTest(f"a host gives half of its descriptors to strangers, and ulimit -Hn is only {hard}")
        resource.setrlimit(resource.RLIMIT_NOFILE, (2 * self.COUNT, hard))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        cluster = harness.Cluster(1, "repl:1", name="crowd", secure=True, sync="none")
        self.use(cluster)
        self.process = pathlib.Path(f"/proc/{cluster.hosts()['s1']['pid']}")

    def memory_mib(self) -> float:
        return int(re.findall(r"RssAnon:\s+(\d+) kB", (self.process / "status").read_text())[0]) / 1024

    def handshake_count(self) -> int:
        return int(self.cluster.status()["s1"]["status"]["security"]["handshakes"])

    @contextlib.contextmanager
    def strangers(self, said: bytes, heard_bytes: int) -> Iterator[None]:
        """Connections that send `said`, wait for the host's answer, and then stay silent."""
        with contextlib.ExitStack() as stack:
            for _ in range(self.COUNT // self.BATCH):
                batch = [stack.enter_context(socket.socket()) for _ in range(self.BATCH)]
                for stranger in batch:
                    # A reset at the end frees the port at once.
                    stranger.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    stranger.connect(("127.0.0.1", port_of(self.cluster.addresses["s1"])))
                    stranger.sendall(said)
                for stranger in batch:
                    self.assertEqual(len(stranger.recv(heard_bytes, socket.MSG_WAITALL)), heard_bytes)
            yield

    def test_ten_thousand_strangers_cost_little_memory_and_only_while_they_stay(self) -> None:
        is_measured = not re.search(r"lib[at]san", (self.process / "maps").read_text())
        kinds = {"idle": (b"", SIGNATURE_BYTES),
                 "in mid-handshake": (WORD + os.urandom(FIRST_BYTES), SIGNATURE_BYTES + SECOND_BYTES)}  # fmt: skip
        before_mib = self.memory_mib()

        def is_free() -> bool:
            is_small = not is_measured or self.memory_mib() - before_mib < self.LEFT_MIB_MAX
            return is_small and self.handshake_count() == 0

        for kind in (2 if harness.IS_SLOW else 1) * list(kinds):
            with self.strangers(*kinds[kind]):
                cost_mib = self.memory_mib() - before_mib
                count = self.handshake_count()  # through a new connection, which gets in
                self.bystander.wait_for_progress()
            ended = time.monotonic()
            try:
                harness.wait_until(is_free, 5, "the memory is free again")
            finally:
                left = f"{self.memory_mib() - before_mib:.1f} MiB {time.monotonic() - ended:.2f} s after their end"
                print(f"\n{self.COUNT} strangers {kind}, {count} at once: {cost_mib:.1f} MiB; {left}", file=sys.stderr)
            # On a slow machine, the host ends the first handshakes before the last ones begin.
            self.assertLess(cost_mib * self.COUNT / count if is_measured else 0, self.COST_MIB_MAX)


class UnderLoad(unittest.TestCase):
    def test_an_open_cluster_is_secured_in_three_steps(self) -> None:
        with harness.Clients("three-steps", secure=False) as keyless, contextlib.ExitStack() as stack:
            addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
            hosts = harness.start_genesis(stack, keyless, addresses, "--sync", "none", code="repl:3")
            open_load = begin_load(keyless, "open")
            harness.wait_until(lambda: keyless.reconfig("status").returncode == 0, 10, "every host serves")
            self.assertIn(b"open to everybody", keyless.reconfig("status").stdout)

            harness.write_keys(keyless.dir, addresses, is_closed=False)
            for host, address in addresses.items():
                hosts[host].stop()
                flags = ["--sync", "none", *harness.key_flags(keyless.dir, host)]
                genesis = keyless.dir / "genesis.conf"
                stack.enter_context(harness.Aregd(genesis, host, keyless.dir / host, address, *flags))
                harness.wait_until(lambda: keyless.reconfig("status").returncode == 0, 10, f"{host} serves again")
                open_load.wait_for_progress()

            admin = keyless.with_key("admin")
            sealed_load = begin_load(admit(admin, "web", "write"), "sealed")
            self.assertIn(b"open to everybody", admin.reconfig("status").stdout)
            end_load(open_load)

            closing = harness.must(admin.reconfig("secure", "--close"))
            self.assertIn(b"127.0.0.1", closing.stdout + closing.stderr)
            self.assertEqual(keyless.areg("ls").returncode, DENIED)
            self.assertNotIn(b"open to everybody", harness.must(admin.reconfig("status")).stdout)
            end_load(sealed_load)

    def test_the_keys_of_clients_and_hosts_are_rotated(self) -> None:
        with harness.Cluster(3, "repl:3", name="rotation", secure=True, sync="none") as cluster:
            old_load = begin_load(admit(cluster, "web", "write"), "old")
            key = harness.keygen(cluster.dir, "next")
            harness.must(cluster.reconfig("allow", "add", "web", key, "--role", "write"))
            load = begin_load(cluster.with_key("next"), "new")
            end_load(old_load)
            harness.must(cluster.reconfig("allow", "del", harness.public_key(cluster.dir, "web")))
            self.assertEqual(cluster.with_key("web").areg("ls").returncode, DENIED)

            # In the end, the running client trusts none of the keys in its seeds.
            for host in cluster.ids:
                old, new = harness.public_key(cluster.dir, host), harness.keygen(cluster.dir, "fresh")
                harness.must(cluster.reconfig("allow", "add", host, new, "--role", "host"))
                (cluster.dir / "fresh.secret").rename(cluster.dir / f"{host}.secret")
                os.kill(cluster.hosts()[host]["pid"], signal.SIGHUP)
                harness.wait_until(lambda: cluster.own_status(host)["security"]["key"] == new, 5, "the new key is used")
                cluster.seeds = cluster.where()
                harness.must(cluster.reconfig("allow", "del", old))
                load.wait_for_progress()
            end_load(load)


class Capture(unittest.TestCase):
    @contextlib.contextmanager
    def capture(self, cluster: harness.Cluster) -> Iterator[bytearray]:
        """Afterwards it holds all traffic of the cluster's own ports."""
        if not shutil.which("tcpdump"):
            self.skipTest("tcpdump is not installed; run scripts/setup.sh --tests")
        ports = " or ".join(f"tcp port {port_of(address)}" for address in cluster.addresses.values())
        path = cluster.dir / "traffic.pcap"
        tcpdump = harness.start(["tcpdump", "-i", "lo", "-p", "-n", "--immediate-mode", "-U", "-B", "65536", "-Z",
                                 getpass.getuser(), "-w", path, f"host 127.0.0.1 and ({ports})"])  # fmt: skip
        traffic = bytearray()
        try:
            said = tcpdump.stderr.readline().decode()
            if re.search("permission|not permitted", said, re.IGNORECASE):
                self.skipTest(f"capturing needs CAP_NET_RAW: {said}")
            self.assertIn("listening on lo", said)
            yield traffic
            end = os.urandom(16)
            with connect(cluster.addresses["s1"]) as connection:
                connection.sendall(end)
            harness.wait_until(lambda: end in path.read_bytes(), 10, "the capture is complete")
        finally:
            tcpdump.terminate()
            summary = harness.finish(tcpdump, 10).stderr
        self.assertIn(b"\n0 packets dropped by kernel", summary)
        traffic += path.read_bytes()

    def search(self, secure: bool) -> list[set[str]]:
        """What the network shows of a client's operations, and of a transfer between hosts."""
        key, value = os.urandom(8).hex(), os.urandom(16)
        with harness.Cluster(3, "repl:3", name="capture", secure=secure, sync="none") as cluster:
            (newcomer,) = cluster.add_hosts("s4")
            with self.capture(cluster) as operations:
                tag = harness.must(cluster.areg("put", key, stdin=100 * value)).stdout.decode().strip()
                for command in ("get", "stat", "ls"):
                    harness.must(cluster.areg(command, key))
            with self.capture(cluster) as transfer:
                harness.must(cluster.reconfig("apply", "replace", "s3", newcomer))
            self.assertGreaterEqual(cluster.own_status("s4")["store"]["fragment_bytes"], 100 * len(value))
        writer = int(tag.partition(".")[2], 16).to_bytes(8, "big")
        patterns = {"key": key.encode(), "tag": writer, "value": value}
        return [{name for name in patterns if patterns[name] in traffic} for traffic in (operations, transfer)]

    def test_the_network_shows_keys_tags_and_values_only_of_an_open_cluster(self) -> None:
        self.assertEqual(self.search(secure=False), 2 * [{"key", "tag", "value"}])
        self.assertEqual(self.search(secure=True), 2 * [set()])


if __name__ == "__main__":
    harness.main()
