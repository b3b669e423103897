"""The S3 gateway uses as many hubs as its load needs."""

import contextlib
import socket

import harness
from harness import must
from s3_harness import LARGE, SECONDS_MAX, SMALL, UNSIGNED, Connection, S3Test, in_parallel, new_cluster

HUGE = LARGE * 4  # more than the sockets and the pieces of one request hold


class Hubs(S3Test):
    def hold_uploads(self, count, data):
        return [self.enterContext(self.s3.hold("PUT", f"{self.path}{i}", data, kind=UNSIGNED)) for i in range(count)]

    def finish_uploads(self, uploads, data, sent_bytes=0):
        for reply in in_parallel(*(lambda upload=upload: upload.finish(sent_bytes) for upload in uploads)):
            reply.expect()
        in_parallel(*(lambda i=i: self.assert_holds(data, f"{self.path}{i}") for i in range(len(uploads))))

    def await_connections(self, count):
        def counts():
            return set(harness.connection_counts(self.gateway.process.pid, self.cluster.addresses.values()))

        harness.wait_until(lambda: counts() == {count}, SECONDS_MAX, f"{count} connections to each host")

    def test_a_few_small_requests_share_one_hub(self):
        self.start("--hubs", "4")
        self.finish_uploads(self.hold_uploads(8, SMALL), SMALL)
        self.assertEqual(self.gateway.metric("hubs"), 1)

    def test_each_large_upload_gets_a_hub_up_to_the_limit_and_unused_hubs_close(self):
        self.start("--hubs", "3")
        with contextlib.ExitStack() as stack:
            uploads = []
            for i, hub_count in enumerate((1, 2, 3, 3)):
                uploads.append(stack.enter_context(self.s3.hold("PUT", f"{self.path}{i}", LARGE, kind=UNSIGNED)))
                self.assertEqual(self.gateway.metric("hubs"), hub_count)
            self.await_connections(3)
            self.finish_uploads(uploads, LARGE)
        if harness.IS_SLOW:
            self.gateway.await_metric("hubs", 1)
            self.await_connections(1)
            self.finish_uploads(self.hold_uploads(3, LARGE), LARGE)

    def test_downloads_that_begin_at_the_same_moment_get_a_hub_each(self):
        self.start("--hubs", "8")
        self.s3.put(self.path, HUGE, kind=UNSIGNED).expect()
        request = self.s3.sign("GET", self.path)
        self.gateway.pause()
        downloads = [self.enterContext(Connection(self.gateway, request)) for _ in range(4)]
        for download in downloads:
            download.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
            download.send(request.head())
        self.gateway.resume()
        responses = [self.enterContext(download.response()) for download in downloads]
        self.assertGreaterEqual(self.gateway.metric("hubs"), 4)
        self.assertEqual(in_parallel(*(lambda each=each: each.read() == HUGE for each in responses)), [True] * 4)

    @harness.slow
    def test_all_hubs_follow_a_replacement_of_all_hosts(self):
        self.start("--hubs", "4", cluster=self.enterContext(new_cluster(3, "rs:3,2")))
        old = self.cluster.ids
        for turn in "ab":
            uploads = self.hold_uploads(4, LARGE * 2)
            for upload in uploads:
                upload.send(LARGE)
            self.assertEqual(self.gateway.metric("hubs"), 4)
            new = [f"{turn}{i}" for i in range(3)]
            for host, word in zip(old, self.cluster.add_hosts(*new)):
                must(self.cluster.reconfig_elsewhere(old, "apply", "replace", host, word))
            self.cluster.stop(*old)
            self.finish_uploads(uploads, LARGE * 2, len(LARGE))
            old = new

    def test_with_few_descriptors_it_warns_and_uses_fewer_hubs(self):
        self.start("--hubs", "8", descriptor_count=1100)
        harness.wait_until(lambda: "using 2 of 8 hubs" in self.gateway.log(), SECONDS_MAX, "the gateway warns")
        uploads = self.hold_uploads(3, LARGE)
        self.assertEqual(self.gateway.metric("hubs"), 2)
        self.finish_uploads(uploads, LARGE)


if __name__ == "__main__":
    harness.main()
