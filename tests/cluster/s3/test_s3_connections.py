"""Slow connections keep the S3 gateway within its memory, and other clients are still served."""

import contextlib
import resource
import select
import selectors
import socket
import sys
import time
import types
import zlib

import harness
from harness import IS_SLOW
from s3_harness import LARGE, MIB, SMALL, UNSIGNED, Connection, S3Test, in_parallel

QUIET_MS = 1000 if IS_SLOW else 200  # If the gateway accepts no byte for this time, it has taken all that it will.
TICK_S = 0.1
HUGE = LARGE * 8  # more than the pieces that one request holds


def setUpModule():
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)


class LeastMemory(S3Test):
    """There are more slow clients than the gateway has connections."""

    memory_mib = 256
    count = 1000 if IS_SLOW else 300

    def setUp(self):
        self.start("--memory", f"{self.memory_mib}MiB")
        self.stack = self.enterContext(contextlib.ExitStack())

    def stall(self, messages):
        """Send each message, a head and a body, on its own connection as far as the gateway takes it. Read nothing."""
        unsent, poll = {}, select.poll()
        for head, body in messages:
            peer = self.stack.enter_context(self.gateway.connect())
            peer.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
            peer.sendall(head)
            unsent[peer.fileno()] = peer, memoryview(body)
            poll.register(peer, select.POLLOUT)
        print(f"{self.gateway.metric('connections'):.0f} connections", end=", ", file=sys.stderr)
        while events := poll.poll(QUIET_MS):
            for descriptor, _ in events:
                peer, rest = unsent[descriptor]
                try:
                    rest = rest[peer.send(rest) :]
                except ConnectionError:  # A newer connection has replaced it.
                    rest = b""
                unsent[descriptor] = peer, rest
                if not rest:
                    poll.unregister(descriptor)

    def heads(self, count):
        return [(b"GET / HTTP/1.1\r\nx-slow: ", b"a" * 7000)] * count

    def uploads(self, count, data):
        for i in range(count):
            yield self.s3.sign("PUT", f"{self.path}{i}", data, kind=UNSIGNED).head(), memoryview(data)[:-1]

    def readers(self, count):
        self.s3.put(self.path, HUGE, kind=UNSIGNED).expect()
        return [(self.s3.sign("GET", self.path).head(), b"")] * count

    def assert_serves_beside(self, messages):
        bob, bucket, slowest_s = self.gateway.client("bob"), self.new_bucket(owner="bob"), 0
        self.stall(messages)
        for _ in range(10):
            started = time.monotonic()
            bob.put(f"{bucket}/key", SMALL).expect()
            self.assert_holds(SMALL, f"{bucket}/key", bob)
            self.assertEqual(bob.keys(bucket), ["key"])
            bob.delete_keys(bucket, "key").expect()
            slowest_s = max(slowest_s, time.monotonic() - started)
        self.assertLess(slowest_s, 15)  # less than any timeout that would end the slow connections
        self.stack.close()
        self.gateway.await_metric("connections|areg_s3_waiting_requests", 0)
        self.s3.put(self.path, LARGE).expect()
        print(f"peak {self.gateway.peak_bytes() // MIB} MiB, slowest round {slowest_s:.3f} s", file=sys.stderr)
        self.assertLess(self.gateway.peak_bytes(), self.memory_mib * MIB)

    def test_slow_heads_starve_no_small_request(self):
        self.assert_serves_beside(self.heads(self.count))

    def test_slow_small_uploads_starve_no_small_request(self):
        self.assert_serves_beside(self.uploads(self.count, LARGE[: 256 << 10]))

    def test_slow_large_uploads_starve_no_small_request(self):
        self.assert_serves_beside(self.uploads(self.count, HUGE))

    def test_slow_readers_starve_no_small_request(self):
        self.assert_serves_beside(self.readers(self.count))

    def test_large_requests_wait_for_memory_and_all_succeed(self):
        def work(path):
            self.s3.put(path, data, kind=UNSIGNED).expect()
            self.s3.copy(path, path + "-copy").expect()
            self.assert_holds(data, path + "-copy")

        # A longer queue would get 503 on a busy machine: a request waits for at most 30 s.
        count, data = (self.memory_mib // 64, HUGE) if IS_SLOW else (8, LARGE)
        in_parallel(*(lambda i=i: work(f"{self.path}{i}") for i in range(count)))
        print(f"peak {self.gateway.peak_bytes() // MIB} MiB", file=sys.stderr)
        self.assertLess(self.gateway.peak_bytes(), self.memory_mib * MIB)


if IS_SLOW:
    class DefaultMemory(LeastMemory):
        memory_mib = 1024


class Downloads(S3Test):
    count, memory_mib, data = (500, 1024, LARGE + LARGE[::-1]) if IS_SLOW else (60, 256, LARGE)
    bytes_per_s = 125_000 if IS_SLOW else MIB

    def download_all(self):
        """Returns the longest wait for a first byte, and the longest sum of later waits, both in seconds."""
        request, selector = self.s3.sign("GET", self.path), selectors.DefaultSelector()
        downloads = [types.SimpleNamespace(head=b"", bytes=0, crc=0, waits=[0, 0]) for _ in range(self.count)]
        for download in downloads:
            connection = self.enterContext(Connection(self.gateway, request))
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
            connection.send(request.head())
            selector.register(connection.socket, selectors.EVENT_READ, download)
        while running := list(selector.get_map().values()):
            tick, ready = time.monotonic(), {key.fd for key, _ in selector.select(0)}
            for key in running:
                if key.fd not in ready:
                    key.data.waits[bool(key.data.head)] += TICK_S
                    self.assertLess(sum(key.data.waits), 60, "a download has stalled")
                elif self.take(key.data, key.fileobj.recv(int(self.bytes_per_s * TICK_S))):
                    selector.unregister(key.fileobj)
            select.select([], [], [], max(0, tick + TICK_S - time.monotonic()))  # the clients' pace
        return [max(waits) for waits in zip(*(download.waits for download in downloads))]

    def take(self, download, received):
        """Returns whether the download is complete."""
        self.assertTrue(received, "a download is cut")
        if b"\r\n\r\n" not in download.head:
            download.head += received
            self.assertTrue(download.head.startswith(b"HTTP/1.1 200"), download.head)
            received = download.head.partition(b"\r\n\r\n")[2]
        download.bytes, download.crc = download.bytes + len(received), zlib.crc32(received, download.crc)
        if download.bytes == len(self.data):
            self.assertEqual(download.crc, zlib.crc32(self.data))
        return download.bytes == len(self.data)

    def test_slow_downloads_all_finish_within_the_memory_and_large_puts_succeed_beside_them(self):
        def put_while_they_run():
            seconds = []
            harness.wait_until(lambda: self.gateway.metric("spools"), 60, "a download uses a spool")
            while len(seconds) < 3 or IS_SLOW and self.gateway.metric("spools") > self.count // 2:
                started = time.monotonic()
                self.s3.put(self.path + "2", HUGE[: 16 * MIB], kind=UNSIGNED).expect()
                seconds.append(time.monotonic() - started)
                self.areg("collect", self.path + "2", "--now")
            return seconds

        self.start("--memory", f"{self.memory_mib}MiB")
        self.s3.put(self.path, self.data).expect()
        (first_s, later_s), put_seconds = in_parallel(self.download_all, put_while_they_run)
        print(f"downloads waited up to {first_s:.1f} s for their first byte, and {later_s:.1f} s later, "
              f"slowest of {len(put_seconds)} puts {max(put_seconds):.2f} s, "
              f"peak {self.gateway.peak_bytes() // MIB} MiB", file=sys.stderr)
        self.assertLess(self.gateway.peak_bytes(), self.memory_mib * MIB)
        self.gateway.await_metric("spools", 0)


class Spools(S3Test):
    def transfer_many(self):
        def work(path):
            self.s3.put_parts(path, {1: data[: 5 * MIB + 7], 2: data[5 * MIB + 7 :]}).expect()
            self.assert_holds(data, path)
            self.assertTrue(self.s3.get(path, headers={"range": f"bytes={MIB + 1}-"}).body == data[MIB + 1 :])

        data = LARGE + LARGE[::-1]
        in_parallel(*(lambda i=i: work(f"{self.path}{i}") for i in range(6)))

    def test_transfers_that_take_turns_keep_every_byte(self):
        self.start("--memory", "256MiB")
        self.transfer_many()

    def test_an_idle_gateway_returns_the_memory_of_a_load(self):
        self.start()
        kept_bytes, peak_bytes = self.gateway.memory_bytes() + 8 * MIB, self.gateway.peak_bytes()
        self.transfer_many()
        self.assertGreater(self.gateway.peak_bytes(), peak_bytes + 8 * MIB)
        harness.wait_until(lambda: self.gateway.memory_bytes() < kept_bytes, 60, "the gateway is small again")

    def test_without_a_temporary_folder_transfers_wait_and_the_log_says_why(self):
        self.start("--memory", "256MiB", variables={"TMPDIR": "/absent"})
        self.transfer_many()
        harness.wait_until(lambda: "set TMPDIR" in self.gateway.log(), 30, "the gateway warns")

    def test_strangers_do_not_push_out_a_user(self):
        self.start("--memory", "256MiB")
        with self.s3.hold("PUT", self.path, LARGE) as upload:
            for _ in range(300):
                self.enterContext(self.gateway.connect())
            self.gateway.await_metric("connections", 256)
            self.s3.head(self.bucket).expect()
            upload.finish().expect()


class Stalls(S3Test):
    def test_a_small_range_of_a_large_object_does_not_wait_for_a_large_upload(self):
        self.start("--memory", "256MiB")
        self.s3.put(self.path, LARGE).expect()
        with self.s3.hold("PUT", self.path, HUGE, kind=UNSIGNED) as upload:
            upload.send(HUGE[:-1])
            reply = self.s3.get(self.path, headers={"range": f"bytes=-{256 << 10}"}).expect(206)
            self.assertTrue(reply.body == LARGE[-(256 << 10) :])
            upload.finish(len(HUGE) - 1).expect()  # The range has not displaced it.

    def test_a_connection_without_progress_ends_and_writes_nothing(self):
        self.start("--idle-timeout", "1s")
        with Connection(self.gateway, None) as silent, self.s3.hold("PUT", self.path, LARGE) as upload:
            upload.send(LARGE[:-1])
            self.assertEqual([each.socket.recv(1) for each in (silent, upload)], [b"", b""])
        self.gateway.await_metric("connections", 0)
        self.s3.get(self.path).expect(404)


if __name__ == "__main__":
    harness.main()
