"""Concurrent requests on two S3 gateways. AREG_TEST_SLOW=1 runs many more rounds."""

import collections
import contextlib
import itertools
import sys

import harness
from harness import IS_SLOW
from s3_harness import LARGE, Connection, GatewayTest, chance, etag, in_parallel, parts_xml


class Races(GatewayTest):
    def setUp(self):
        super().setUp()
        self.clients = [self.s3, self.new_gateway().client()]

    def race(self, *requests, lead_max=0):
        """
        Send all except the last byte of each request, and then these bytes in random order; returns the statuses.
        Each request gets a lead of up to `lead_max` reads, so that one with more steps can win, too.
        """
        with contextlib.ExitStack() as stack:
            last_bytes = {}
            for client, arguments in zip(itertools.cycle(self.clients), requests):
                connection = stack.enter_context(Connection(client.gateway, request := client.sign(*arguments)))
                data = request.head() + request.body
                connection.send(data[:-1])
                last_bytes[connection] = data[-1:]
            for connection in chance.sample(list(last_bytes), len(last_bytes)):
                connection.send(last_bytes[connection])
                for _ in range(chance.randint(0, lead_max)):
                    self.s3.head(self.bucket)
            return [connection.reply().status for connection in last_bytes]

    def assert_one_wins(self, path, condition, text):
        """All 32 writers pass the checks of their heads before the first body is sent. Returns the winner's data."""
        bodies = [f"{text} {i}".encode() for i in range(32)]
        with contextlib.ExitStack() as stack:
            writers = [stack.enter_context(client.hold("PUT", path, body, headers=condition))
                       for client, body in zip(itertools.cycle(self.clients), bodies)]
            for writer in chance.sample(writers, len(writers)):
                writer.send(writer.request.body)
            statuses = [writer.reply().status for writer in writers]
        self.assertLessEqual(statuses.count(200), 1, "several winners")
        self.assertEqual(collections.Counter(statuses), {200: 1, 412: 31})
        return self.assert_holds(bodies[statuses.index(200)], path, chance.choice(self.clients)).body

    def test_exactly_one_of_32_creators_wins(self):
        for i in range(1000 if IS_SLOW or self.plant else 10):
            self.assert_one_wins(f"{self.path}{i}", {"if-none-match": "*"}, i)

    def test_exactly_one_of_32_writers_over_one_etag_wins(self):
        self.s3.put(self.path, data := b"first").expect()
        for i in range(200 if IS_SLOW else 5):
            data = self.assert_one_wins(self.path, {"if-match": etag(data)}, i)

    def test_all_of_32_writers_without_a_condition_succeed(self):
        for i in range(50 if IS_SLOW else 2):
            bodies = [f"{i} {writer}".encode() for writer in range(32)]
            self.assertEqual(self.race(*(("PUT", self.path, body) for body in bodies)), [200] * 32)
            self.assertIn(self.s3.get(self.path).body, bodies)

    def test_complete_abort_and_a_repeated_part_damage_nothing(self):
        outcomes = collections.Counter()
        self.s3.put(self.path, data := b"first").expect()
        for i in range(500 if IS_SLOW else 15):
            parts = ({} if i % 10 else {1: LARGE}) | {2: chance.randbytes(300_000)}
            upload = self.s3.upload(self.path, parts)
            complete, abort, part = self.race(
                ("POST", self.path, parts_xml(parts), upload), ("DELETE", self.path, b"", upload),
                ("PUT", self.path, chance.choice([parts[2], b"other"]), upload | {"partNumber": 2}), lead_max=4)
            outcomes[complete, abort, part] += 1
            self.assertIn((complete, abort), [(200, 404), (404, 204)])
            self.assertIn(part, (200, 404))
            data = b"".join(parts.values()) if complete == 200 else data
            self.areg("collect", self.path, "--now")
            self.assert_holds(data)
        print(f"complete, abort, part: {dict(outcomes)}", file=sys.stderr)

    def test_a_put_and_the_deletion_of_its_bucket_never_both_succeed(self):
        outcomes = collections.Counter()
        for _ in range(1000 if IS_SLOW else 20):
            bucket = self.new_bucket()
            put, delete = self.race(("PUT", f"{bucket}/key", b"data"), ("DELETE", bucket), lead_max=2)
            outcomes[put, delete] += 1
            self.assertIn((put, delete), [(200, 409), (404, 204)])
            if put == 200:
                self.assert_holds(b"data", f"{bucket}/key")
            else:
                self.assertEqual(self.areg("ls", f"{bucket}/"), b"")
        print(f"put, delete: {dict(outcomes)}", file=sys.stderr)

    def test_reloads_and_scrapes_disturb_no_request(self):
        def work():
            for _ in range(10):
                self.s3.put(self.path, b"data").expect()
                self.assert_holds(b"data")

        def administer():
            for _ in range(5):
                self.assertTrue(self.gateway.reload())
                self.assertEqual(self.gateway.metric("cluster_up"), 1)

        in_parallel(administer, work, work, work)


if __name__ == "__main__":
    harness.main()
