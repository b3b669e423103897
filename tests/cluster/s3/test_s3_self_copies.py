"""A copy of an object to itself: what it rewrites, and what it does beside other writes."""

import contextlib
import functools
import json
import time

import harness
from harness import IS_SLOW, must
from proxy import Proxy
from s3_harness import (LARGE, MIB, SECONDS_MAX, SMALL, Connection, GatewayTest, S3Test, chance, checksum, etag,
                        in_parallel, new_cluster, parts_xml, tagging)

REPLACE = {"x-amz-metadata-directive": "REPLACE", "x-amz-meta-a": "1"}
TAGGING = {"tagging": ""}
PIECE = LARGE[:300_000]  # It is too large for a manifest.


class CopyTest(S3Test):
    def rewrites(self, path, *flags, headers=REPLACE):
        """Copy the object to itself. The keys of pieces have the object's id, so the same id has the same pieces."""
        before = json.loads(self.areg("stat", "--json", path, *flags))
        self.reply = self.s3.copy(path, path, headers).expect()
        after = json.loads(self.areg("stat", "--json", path, *flags))
        self.assertGreater(after["time_ms"], before["time_ms"])
        return after["id"] != before["id"]


class Data(CopyTest):
    def test_it_keeps_pieces_checksum_and_tags_and_starts_the_age_again(self):
        self.start()
        kept = {"x-amz-checksum-crc32": checksum("crc32", LARGE)}
        self.s3.put(self.path, LARGE, headers=kept | {"x-amz-tagging": "a=b", "x-amz-meta-old": "1"}).expect()
        self.assertFalse(self.rewrites(self.path))
        self.assertEqual([self.reply.text(name) for name in ("ETag", "ChecksumCRC32", "LastModified")],
                         [etag(LARGE), *kept.values(), self.s3.get(self.bucket).text("Contents/LastModified")])
        self.assertFalse(self.rewrites(self.path, headers={"x-amz-storage-class": "STANDARD"}))
        for condition in {"if-match": etag(b"")}, {"if-none-match": "*"}, {"x-amz-copy-source-if-match": etag(b"")}:
            self.s3.copy(self.path, self.path, REPLACE | {"x-amz-meta-a": "2"} | condition).expect(412)
        self.assert_headers(self.s3.head(self.path, headers={"x-amz-checksum-mode": "ENABLED"}),
                            kept | {"x-amz-meta-a": "1", "x-amz-meta-old": None, "x-amz-tagging-count": "1"})
        self.areg("collect", self.path, "--now")
        self.assert_holds(LARGE)

    def test_it_computes_a_missing_md5_or_checksum(self):
        self.start()
        self.s3.put_parts(self.path, {1: LARGE, 2: SMALL}).expect()
        self.areg("put", self.path + "2", stdin=(data := LARGE + SMALL))
        for path in self.path, self.path + "2":
            self.assertFalse(self.rewrites(path))
            self.assertFalse(self.rewrites(path, headers={"x-amz-checksum-algorithm": "SHA256"}))
            self.assert_headers(self.s3.head(path, query={"partNumber": 1}, headers={"x-amz-checksum-mode": "ENABLED"}),
                                {"etag": etag(data), "x-amz-checksum-sha256": checksum("sha256", data),
                                 "content-length": str(len(data)), "x-amz-meta-a": "1"})
            self.assert_holds(data, path)

    def test_it_rewrites_an_object_once_if_any_part_has_an_old_value_key_or_none(self):
        def restart():
            self.s3 = self.new_gateway(variables={"AREG_SECURITY_VALUES": keys}).client()

        def rotate():
            must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", keys]))

        self.start(cluster=self.enterContext(new_cluster(1, "repl:1")))
        keys, settings = self.cluster.dir / "values", self.cluster.dir / "values.conf"
        settings.write_text(f'security = {{ values = "{keys}"; }};')
        paths = plain, old, tagged, mixed = [f"{self.path}{i}" for i in range(4)]
        self.s3.put(plain, PIECE).expect()
        rotate()
        keys.write_text(keys.read_text() + 'plain = "read";\n')
        restart()
        for path in old, tagged:
            self.s3.put(path, PIECE).expect()
        upload = self.s3.upload(mixed, {2: PIECE})
        rotate()
        restart()
        self.s3.put(tagged, tagging({"a": "b"}), TAGGING).expect()  # Only its manifest gets the new key.
        self.s3.put(mixed, LARGE, upload | {"partNumber": 1}).expect()
        self.s3.post(mixed, parts_xml({1: LARGE, 2: PIECE}), upload).expect()
        for path in paths:
            self.assertEqual([self.rewrites(path, "--config", settings) for _ in range(2)], [True, False], path)
        lines = keys.read_text().splitlines()
        lines.remove(next(line for line in lines if line.startswith("key")))
        keys.write_text("\n".join(lines))
        restart()
        for path in paths:
            self.assert_holds(LARGE + PIECE if path == mixed else PIECE, path)

    def test_an_incremental_export_has_new_metadata_tags_and_acls(self):
        self.start(cluster=self.enterContext(new_cluster(1, "repl:1")))
        copied, tagged, hidden = (f"{self.path}{i}" for i in range(3))
        self.s3.put(self.bucket, query={"acl": ""}, headers={"x-amz-acl": "public-read"}).expect()
        for path in copied, tagged, hidden:
            self.s3.put(path, PIECE, headers={"x-amz-acl": "public-read"}).expect()
        self.areg("export", "-o", first := self.cluster.dir / "first")
        self.s3.copy(copied, copied, REPLACE).expect()
        self.s3.put(tagged, tagging({"a": "b"}), TAGGING).expect()
        self.s3.put(hidden, query={"acl": ""}, headers={"x-amz-acl": "private"}).expect()
        self.areg("export", "--since", first, "-o", second := self.cluster.dir / "second")
        self.cluster = self.enterContext(new_cluster(1, "repl:1"))
        for file in first, second:
            self.areg("import", file)
        restored = self.new_gateway()
        self.assert_headers(self.assert_holds(PIECE, copied, restored.client()), {"x-amz-meta-a": "1"})
        self.assert_headers(restored.client().head(tagged), {"x-amz-tagging-count": "1"})
        self.assertEqual([restored.unsigned("HEAD", f"/{path}").status for path in (tagged, hidden)], [200, 403])


class Overtaken(S3Test):
    def setUp(self):
        self.start(cluster=self.enterContext(new_cluster(1, "repl:1")))
        self.relay = self.enterContext(Proxy(int(self.cluster.addresses["s1"].rpartition(":")[2])))
        self.cluster = self.cluster.with_programs(self.cluster.bin_dir)
        self.cluster.addresses = {"s1": f"s1@{self.relay.address}"}
        self.cluster.seeds = self.cluster.where()
        self.distant = self.new_gateway("--timeout", "60s")

    @contextlib.contextmanager
    def slow_copy(self, target, user="alice"):
        """The block runs while the copy reads its source. Afterwards, `reply` is that of the copy."""
        self.s3.put_parts(self.path, {1: LARGE}).expect()
        request = self.distant.client(user).sign("PUT", target, headers=REPLACE | {"x-amz-copy-source": self.path})
        before = self.relay.passed_bytes()
        self.relay.slow(MIB // 4)
        with Connection(self.distant, request) as copy:
            copy.send(request.head())
            harness.wait_until(lambda: self.relay.passed_bytes() > before + 60_000, SECONDS_MAX, "the copy reads")
            yield
            self.relay.heal()
            self.reply = copy.reply()

    def test_it_undoes_no_put_delete_or_change_of_tags(self):
        for data in b"new", PIECE:
            with self.slow_copy(self.path):
                self.s3.put(self.path, data).expect()
            self.assert_headers(self.assert_holds(data), {"x-amz-meta-a": "1", "etag": etag(data)})
            self.assertEqual(self.reply.text("ETag"), etag(data))
        with self.slow_copy(self.path):
            self.s3.delete(self.path).expect(204)
        self.assertEqual((self.reply.text("Code"), self.s3.keys(self.bucket)), ("NoSuchKey", []))
        with self.slow_copy(self.path):
            self.s3.put(self.path, tagging({"a": "b"}), TAGGING).expect()
        self.assert_headers(self.assert_holds(LARGE), {"x-amz-meta-a": "1", "x-amz-tagging-count": "1"})

    def test_any_copy_ends_with_the_right_to_write(self):
        policy = json.dumps({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*"}})
        for target in self.path, self.path + "2":
            self.s3.put(self.bucket, policy.encode(), {"policy": ""}).expect(204)
            with self.slow_copy(target, "bob"):
                self.s3.delete(self.bucket, query={"policy": ""}).expect(204)
            self.assertEqual(self.reply.text("Code"), "AccessDenied")
            self.assert_headers(self.s3.head(target), {"x-amz-meta-a": None})


class InParts(GatewayTest):
    def begin(self):
        self.s3.put(self.path, LARGE).expect()
        upload = self.s3.upload(self.path)
        self.s3.copy(self.path, self.path, query=upload | {"partNumber": 1}).expect()
        return upload

    def test_its_complete_fails_after_a_put_or_a_delete(self):
        for method, sizes in ("PUT", ["0"]), ("DELETE", []):
            upload = self.begin()
            self.s3.ask(method, self.path)
            self.s3.post(self.path, parts_xml({1: LARGE}), upload).expect(412)
            self.assertEqual(self.s3.get(self.bucket).texts("Contents/Size"), sizes)

    def test_it_never_mixes_two_objects(self):
        upload = self.begin()
        self.s3.put(self.path, b"new").expect()
        self.s3.copy(self.path, self.path, query=upload | {"partNumber": 2}).expect()
        self.s3.post(self.path, parts_xml({1: LARGE, 2: b"new"}), upload).expect(412)

    def test_it_is_otherwise_an_upload_like_any_other(self):
        upload = self.begin()
        self.assertEqual(self.s3.get(self.path, query=upload).texts("Part/ETag"), [etag(LARGE)])
        for _ in range(2):
            self.s3.post(self.path, parts_xml({1: LARGE}), upload).expect()
        upload = self.begin()
        self.s3.put(self.path, b"more", upload | {"partNumber": 2}).expect()
        self.s3.delete(self.path).expect(204)
        self.s3.post(self.path, parts_xml({1: LARGE, 2: b"more"}), upload).expect()
        self.assert_holds(LARGE + b"more")


class Histories(GatewayTest):
    """An object's data, its metadata and its tags each count as one register for areg-lab check."""

    def record(self, *steps):
        """
        Run each step again and again, on two gateways; returns the checker's result. A step takes a client and a new
        number, and returns its reply and its operations: kind, register and value.
        """
        def repeat(index):
            for number in range(index + 1, (600 if IS_SLOW else 40) * len(steps), len(steps)):
                start_ns = time.monotonic_ns()
                reply, *operations = steps[index](clients[index % 2], number)
                status = {200: "ok", 204: "ok", 404: "ok", 500: "info", 503: "fail"}[reply.status]
                end_ns = None if status == "info" else time.monotonic_ns()
                lines.extend({"client": index, "op": kind, "key": key, "status": status, "start_ns": start_ns,
                              "end_ns": end_ns, "value_hash": value and str(value).strip('"')[:16]}
                             for kind, key, value in operations)

        lines, clients = [], [self.s3, self.new_gateway().client()]
        in_parallel(*(functools.partial(repeat, index) for index in range(len(steps))))
        self.assertGreater(sum(line["status"] == "ok" for line in lines), 0.9 * len(lines))
        (file := self.gateway.dir / "history.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
        return harness.run([harness.program("areg-lab"), "check", file])

    def put(self, client, number):
        data = b"%d " % number + chance.choice([b"", PIECE])
        return client.put(self.path, data), ("write", "data", etag(data))

    def get(self, client, _):
        reply = client.get(self.path)
        self.assertEqual(reply.headers["etag"], etag(reply.body) if reply.status == 200 else None)
        return reply, ("read", "data", reply.headers["etag"])

    def copy(self, client, _):
        reply = client.copy(self.path, self.path, REPLACE)
        return reply, ("read", "data", reply.text("ETag"))

    def test_beside_puts_it_is_linearizable_as_a_read(self):
        must(self.record(self.put, self.put, self.copy, self.copy, self.get, self.get))

    def test_beside_deletes_it_brings_nothing_back(self):
        def put_or_delete(client, number):
            if chance.random() < 0.6:
                return self.put(client, number)
            if (reply := client.delete(self.path)).status == 204:
                client.head(self.path).expect(404)
            return reply, ("delete", "data", None)

        # S3 shows no versions, so the checker leaves out the reads that find nothing.
        result = self.record(put_or_delete, self.copy, self.copy, self.get)
        self.assertIn(result.returncode, (0, 10), result.stdout)

    def test_metadata_and_tags_are_linearizable_beside_each_other(self):
        def copy(client, number):
            return client.copy(self.path, self.path, REPLACE | {"x-amz-meta-a": number}), ("write", "metadata", number)

        def head(client, _):
            return (reply := client.head(self.path)), ("read", "metadata", reply.headers["x-amz-meta-a"])

        def tag(client, number):
            return client.put(self.path, tagging({"n": number}), TAGGING), ("write", "tags", number)

        def get_tag(client, _):
            return (reply := client.get(self.path, query=TAGGING)), ("read", "tags", reply.text("TagSet/Tag/Value"))

        def write_or_read(write, read):
            return lambda client, number: chance.choice([write, read])(client, number)

        for data in b"small", PIECE:
            self.s3.put(self.path, data).expect()
            must(self.record(*[write_or_read(copy, head)] * 2, *[write_or_read(tag, get_tag)] * 2))


if __name__ == "__main__":
    harness.main()
