"""Access to the S3 gateway: users, permissions, signatures, TLS, and what the log shows."""

import json
import re
import ssl

import harness
from s3_harness import (LARGE, Client, Connection, GatewayTest, S3Test, Users, parts_xml, quote, shared_cluster,
                        user_command)

DENIED = 403, "AccessDenied"
MISMATCH = 403, "SignatureDoesNotMatch"


class Files(S3Test):
    def setUp(self):
        self.file = self.enterContext(harness.Workspace("s3-users")).dir / "users.conf"
        self.users = Users(self.file, {"alice": ["--create-buckets"], "bob": ["--read", "*"]})

    def test_users_are_added_once_listed_without_secrets_and_deleted_once(self):
        before = self.file.read_bytes()
        self.assertEqual(user_command(self.file, "add", "bob").returncode, 5)
        self.assertEqual(self.file.read_bytes(), before)
        self.assertEqual([user_command(self.file, "del", "bob").returncode for _ in range(2)], [0, 3])
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        for flags in [], ["--json"]:
            listing = harness.must(user_command(self.file, "list", *flags)).stdout.decode()
            self.assertEqual(re.findall("alice|bob", listing), ["alice"])
            self.assertNotIn(self.users["alice"]["secret_key"], listing)

    def test_a_users_file_that_others_can_read_is_refused(self):
        self.file.chmod(0o644)
        flags = "--pool", "objects", "--listen", "127.0.0.1:0", "--users", self.file
        result = harness.run([harness.program("areg-s3"), "serve", *flags], shared_cluster().seeds)
        self.assertGreater(result.returncode, 0)
        self.assertIn(b"chmod", result.stderr)

    def test_variables_stand_for_flags_and_a_flag_overrides_its_variable(self):
        self.start(variables={"AREG_S3_LOG_FORMAT": "json", "AREG_S3_USERS": "/nowhere", "AREG_S3_DOMAIN": ""})
        self.assertIn("serving", self.gateway.log())
        self.assertTrue(all(map(json.loads, self.gateway.log().splitlines())))
        for variable, said in (("AREG_S3_PLAIN_HTTP=1", b"AREG_S3_PLAIN_HTTP must be true or false"),
                               ("AREG_S3_MEMORY=much", b"AREG_S3_MEMORY: --memory takes a size"),
                               ("AREG_S3_TLS_KEY=key.pem", b"give both")):
            result = harness.run(["env", variable, harness.program("areg-s3"), "serve"])
            self.assertEqual(result.returncode, 2)
            self.assertIn(said, result.stderr)

    def test_a_reload_changes_the_users_and_a_bad_file_keeps_them(self):
        self.start(users=self.users)
        self.gateway.client("bob").get(self.bucket).expect()
        self.users.add("carol", "--read", "*")
        harness.must(user_command(self.file, "del", "bob"))
        self.assertTrue(self.gateway.reload())
        self.file.write_text(self.file.read_text()[:-20])
        self.assertFalse(self.gateway.reload())
        self.gateway.client("carol").get(self.bucket).expect()
        self.gateway.client("bob").get(self.bucket).expect(403, "InvalidAccessKeyId")

    def test_a_reload_changes_the_certificate_during_an_upload_and_a_bad_one_keeps_it(self):
        self.start(tls=True)
        self.assertRegex(self.gateway.endpoint, "^https://")
        key = self.gateway.dir / "key.pem"
        old_key = key.read_bytes()
        with self.s3.hold("PUT", self.path, LARGE) as upload:
            self.gateway.renew_certificate()
            self.assertRaises(ssl.SSLCertVerificationError, self.s3.get, self.path)
            self.assertTrue(self.gateway.reload())
            upload.finish().expect()
        for bad in old_key, b"no key":
            key.write_bytes(bad)
            self.assertFalse(self.gateway.reload())
            self.assert_holds(LARGE)


class Permissions(GatewayTest):
    def test_every_operation_needs_the_right_to_read_or_to_write(self):
        self.s3.put(self.path, b"old").expect()
        upload = self.s3.upload(self.path, {1: b"part"})
        bob, reader, writer = map(self.gateway.client, ("bob", "reader", "writer"))
        reads = [(method, path) for method in ("GET", "HEAD") for path in (self.bucket, self.path)]
        reads += [("GET", self.bucket, b"", {name: ""}) for name in ("versions", "location", "acl")]
        reads += [("GET", self.path, b"", {name: ""}) for name in ("tagging", "acl")]
        for request in reads:
            self.assertEqual([user.ask(*request).status for user in (bob, reader, writer)], [403, 200, 200], request)
        writes = [
            lambda user: user.get(self.bucket, query={"uploads": ""}),
            lambda user: user.get(self.path, query=upload),
            lambda user: user.copy(self.path, self.path + "2"),
            lambda user: user.put(self.path, b"new"),
            lambda user: user.post(self.path, query={"uploads": ""}),
            lambda user: user.put(self.path, b"new", upload | {"partNumber": 2}),
            lambda user: user.post(self.path, parts_xml({1: b"part"}), upload),
            lambda user: user.delete(self.path, query=self.s3.upload(self.path)),
            lambda user: user.delete(self.path),
            lambda user: user.delete_keys(self.bucket, "key", "key2"),
        ]
        for user in bob, reader:
            self.assertEqual([write(user).status for write in writes], [403] * len(writes))
        self.assert_holds(b"old")
        self.assertEqual([write(writer).status for write in writes], [200] * 7 + [204, 204, 200])

    def test_only_permitted_users_create_buckets_and_only_the_owner_deletes_one(self):
        self.gateway.client("writer").put("bucket-new").expect(*DENIED)
        self.gateway.client("bob").put(self.bucket).expect(409, "BucketAlreadyExists")
        for name in "bob", "reader", "writer":
            self.gateway.client(name).delete(self.bucket).expect(*DENIED)
        self.s3.delete(self.bucket).expect(204)

    def test_a_user_lists_its_own_buckets_and_those_that_match_a_whole_pattern(self):
        buckets = self.bucket, self.new_bucket("other"), self.new_bucket("my-bucket", "bob")
        for name, expected in ("alice", buckets[:2]), ("reader", buckets[:1]), ("bob", buckets[2:]):
            listed = self.gateway.client(name).get("").expect().texts("Buckets/Bucket/Name")
            self.assertEqual(set(listed) & set(buckets), set(expected))

    def test_a_copy_needs_the_right_to_read_its_source(self):
        self.s3.put(self.path, b"private").expect()
        bob, own = self.gateway.client("bob"), self.new_bucket(owner="bob")
        for query in {}, bob.upload(f"{own}/copy") | {"partNumber": 1}:
            bob.copy(self.path, f"{own}/copy", query=query).expect(*DENIED)
            bob.copy(f"{own}/../{self.path}", f"{own}/copy", query=query).expect(404, "NoSuchKey")
            self.assertIn(bob.copy(f".buckets/{self.bucket}", f"{own}/copy", query=query).status, (400, 404))

    def test_a_request_without_a_signature_has_the_rights_of_anonymous(self):
        public = self.new_bucket("public")
        self.s3.put(f"{public}/key", b"open").expect()
        self.assertEqual(self.gateway.unsigned("GET", f"/{public}/key").expect().body, b"open")
        for method, path in ("PUT", f"{public}/key"), ("GET", self.path), ("PUT", "public-new"):
            self.gateway.unsigned(method, f"/{path}").expect(*DENIED)
        self.gateway.unsigned("GET", "/-/healthz").expect()


class Signatures(GatewayTest):
    def test_a_wrong_secret_or_access_key_is_refused(self):
        for field, error in ("secret_key", MISMATCH), ("access_key", (403, "InvalidAccessKeyId")):
            client = Client(self.gateway, self.s3.user | {field: "X" * 20})
            client.get(self.bucket).expect(*error)
            for version in 2, 4:
                self.gateway.send(client.presign(version, "GET", self.path)).expect(*error)

    def test_a_signature_covers_the_method_the_path_the_query_and_the_headers(self):
        for change in (
            lambda request: setattr(request, "method", "DELETE"),
            lambda request: setattr(request, "target", request.target + "2"),
            lambda request: setattr(request, "target", request.target + "?tagging"),
            lambda request: request.headers.update(host="other.test"),
            lambda request: request.headers.update(range="bytes=1-"),
        ):
            change(request := self.s3.sign("GET", self.path, headers={"range": "bytes=0-"}))
            self.gateway.send(request).expect(*MISMATCH)

    def test_a_signature_without_the_host_is_refused(self):
        request = self.s3.sign("GET", self.bucket, headers={"host": None})
        request.headers["host"] = self.gateway.address
        self.assertIn(self.gateway.send(request).status, (400, 403))

    def test_an_added_header_does_not_turn_a_put_into_a_copy(self):
        self.s3.put(source := f"{self.bucket}/private", b"private").expect()
        for request in *(self.s3.presign(v, "PUT", self.path) for v in (4, 2)), self.s3.sign("PUT", self.path):
            request.headers["X-Amz-Copy-Source"] = source
            self.gateway.send(request).expect(403)
        self.s3.get(self.path).expect(404)

    def test_any_region_and_15_minutes_of_clock_skew_are_accepted(self):
        for sign in 1, -1:
            self.s3.get(self.bucket, age_s=sign * 14 * 60, region="moon-1").expect()
            self.s3.get(self.bucket, age_s=sign * 16 * 60).expect(403, "RequestTimeTooSkewed")

    def test_other_spellings_of_a_uri_have_the_same_signature(self):
        request = self.s3.sign("PUT", f"{self.bucket}/a b+~é", headers={"x-amz-meta-a": "two  spaces"})
        request.target = f"/{self.bucket}/%61%20b+%7e%c3%a9"
        self.gateway.send(request).expect()
        request = self.s3.sign("GET", self.bucket, query={"prefix": "a b+", "marker": ""})
        request.target = f"/{self.bucket}?prefix=a+b%2b&marker"
        self.assertEqual(self.gateway.send(request).expect().texts("Contents/Key"), ["a b+~é"])

    def test_a_presigned_url_serves_one_method_and_key_until_it_expires(self):
        send, presign, day_s = self.gateway.send, self.s3.presign, 86400
        for version in 2, 4:
            path = f"{self.bucket}/é +{version}"
            send(presign(version, "PUT", path, b"data")).expect()
            self.assertEqual(send(presign(version, "GET", path, valid_s=7 * day_s, age_s=day_s)).expect().body, b"data")
            target = presign(version, "GET", path).target
            self.gateway.unsigned("DELETE", target).expect(*MISMATCH)
            self.gateway.unsigned("GET", target.replace("?", "x?")).expect(*MISMATCH)
            self.gateway.unsigned("GET", target + "&response-content-type=text/html").expect(*MISMATCH)
            send(presign(version, "GET", path, valid_s=60, age_s=70)).expect(*DENIED)
            for times in {"valid_s": 8 * day_s}, {"age_s": -8 * day_s}:
                self.assertIn(send(presign(version, "GET", path, **times)).status, (400, 403))

    def test_with_a_domain_the_host_name_may_have_the_bucket(self):
        s3 = self.new_gateway("--domain", "s3.test").client()
        s3.put("key", b"data", headers={"host": f"{self.bucket}.s3.test:80"}).expect()
        self.assertEqual(s3.get("", headers={"host": f"{self.bucket}.s3.test"}).texts("Contents/Key"), ["key"])
        for host in "s3.test", "others3.test":
            self.assertEqual(s3.get(self.path, headers={"host": host}).body, b"data")


class Logs(S3Test):
    def log_of(self, *replies):
        ids = {reply.headers["x-amz-request-id"] for reply in replies}
        self.assertEqual(len(ids), len(replies))
        harness.wait_until(lambda: all(each in self.gateway.log() for each in ids), 10, "the log has the request ids")
        return self.gateway.log()

    def test_the_log_has_each_request_id_and_no_secret_or_signature(self):
        self.start("-v")
        requests = []
        for client in self.s3, Client(self.gateway, self.s3.user | {"secret_key": "wrong"}):
            requests += [client.sign("PUT", self.path), *(client.presign(v, "PUT", self.path) for v in (2, 4))]
        with Connection(self.gateway, requests[2]) as cut:
            cut.send(cut.request.head()[:-2])
        log = self.log_of(*map(self.gateway.send, requests))
        self.assertNotIn(self.s3.user["secret_key"], log)
        for request in requests:
            signature = re.search(r"Signature=([\w%]+)", request.head().decode())[1]
            self.assertNotIn(max(re.split("%..", signature), key=len), log)

    def test_a_key_cannot_forge_a_line_or_control_a_terminal(self):
        for form in "text", "json":
            self.start("-v", "--log-format", form)
            path = f'{self.bucket}/a\r\nforged "\\\x1b[2J\x9b'
            log = self.log_of(self.s3.put(path).expect(), self.gateway.unsigned("GET", f"/{quote(path)}%ff\x1b"))
            self.assertIn("forged", log)
            self.assertNotRegex(log, "\nforged|[\r\x1b\x9b]")
            if form == "json":
                self.assertTrue(all(map(json.loads, log.splitlines())))

    def test_metrics_count_requests_by_operation_and_status(self):
        self.start()
        for _ in range(2):
            self.s3.get(self.path).expect(404)
        self.gateway.await_metric('requests_total{operation="GetObject",status="404"}', 2)
        self.gateway.await_metric("requests_total", 3)


if __name__ == "__main__":
    harness.main()
