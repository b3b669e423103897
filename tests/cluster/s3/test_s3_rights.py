"""What a bucket's ACL and policy allow, and what a user can do that may only append."""

import json
import os
import time

import harness
from s3_harness import (LARGE, SMALL, UNSIGNED, GatewayTest, S3Test, Users, checksum, form, in_parallel, lifecycle,
                        parts_xml, statement, tagging, user_command, xml)

ACL, POLICY = {"acl": ""}, {"policy": ""}
PUBLIC, PRIVATE = {"x-amz-acl": "public-read"}, {"x-amz-acl": "private"}
DENIED = 403, "AccessDenied"
MINIO_GO = "MinIO (linux; amd64) minio-go/v7.0.90"
MC = {"user-agent": f"{MINIO_GO} mc/1"}


class RightsTest(GatewayTest):
    def setUp(self):
        super().setUp()
        self.public, self.secret = f"{self.bucket}/public/a", f"{self.bucket}/secret"
        for path in self.public, self.secret:
            self.s3.put(path, b"old").expect()

    def set_policy(self, *statements):
        return self.s3.put(self.bucket, json.dumps({"Statement": statements}).encode(), POLICY)

    def stranger_can(self):
        requests = {"get": ("GET", self.public), "get all": ("GET", self.secret), "list": ("GET", self.bucket),
                    "put": ("PUT", f"{self.public}2"), "delete": ("DELETE", f"{self.public}2"),
                    "see policy": ("GET", f"{self.bucket}?policy"), "manage": ("DELETE", f"{self.bucket}?cors")}
        return {name for name, (method, path) in requests.items()
                if self.gateway.unsigned(method, f"/{path}").status != 403}


class Acls(RightsTest):
    def test_a_canned_acl_opens_and_closes_the_bucket_at_every_gateway_at_once(self):
        self.gateway = self.new_gateway()
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.s3.put(self.public, headers=PUBLIC).expect()
        reads = {"get", "list"}
        for acl, rights in ("public-read", reads), ("public-read-write", reads | {"put", "delete"}), ("private", set()):
            self.s3.put(self.bucket, query=ACL, headers={"x-amz-acl": acl}).expect()
            self.assertEqual(self.stranger_can(), rights)

    def test_the_acl_of_a_bucket_opens_only_objects_that_were_written_as_public(self):
        self.s3.put(self.bucket, query=ACL, headers={"x-amz-acl": "public-read-write"}).expect()
        self.s3.put(self.public, headers=PUBLIC).expect()
        bob, copy = self.gateway.client("bob"), self.new_bucket(owner="bob") + "/copy"
        part = bob.upload(copy) | {"partNumber": 1}
        for write in (
            lambda acl: self.s3.copy(self.public, self.path, acl),
            lambda acl: self.s3.post(self.path, parts_xml({1: b""}), self.s3.upload(self.path, {1: b""}, acl)),
            lambda acl: self.gateway.send(self.s3.form(4, self.bucket, {"key": "key"} | acl)),
            lambda acl: self.s3.put(self.path, LARGE[:300_000], headers=acl),
            lambda acl: self.s3.copy(self.path, self.path, acl | {"x-amz-metadata-directive": "REPLACE"}),
            lambda acl: self.s3.put(self.path, query=ACL, headers=acl or PRIVATE),
        ):
            for acl in PUBLIC, PRIVATE, PUBLIC, {}:
                self.assertLess(write(acl).status, 300)
                self.s3.put(self.path, tagging({"a": next(self._numbers)}), {"tagging": ""}).expect()
                for reply in (self.gateway.unsigned("GET", f"/{self.path}"), bob.head(self.path),
                              bob.get(self.path, query={"attributes": ""}), bob.copy(self.path, copy),
                              bob.copy(self.path, copy, query=part)):
                    reply.expect(200 if acl == PUBLIC else 403)
                self.assertEqual(b"AllUsers" in self.s3.get(self.path, query=ACL).body, acl == PUBLIC)
        bob.put(self.path, query=ACL, headers=PUBLIC).expect(*DENIED)
        bob.copy(self.path, self.path, PUBLIC | {"x-amz-metadata-directive": "REPLACE"}).expect(*DENIED)
        bob.get(self.path + "2").expect(404)

    def test_an_object_in_a_closed_bucket_shows_the_acl_that_would_open_it_again(self):
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.s3.put(self.path, headers=PUBLIC).expect()
        for path, is_shown in (self.bucket, True), (self.path, False):
            self.s3.put(path, query=ACL, headers=PRIVATE).expect()
            self.assertEqual(b"AllUsers" in self.s3.get(self.path, query=ACL).expect().body, is_shown)

    def test_policies_and_the_user_anonymous_also_open_private_objects(self):
        self.set_policy(statement("GetObject", self.path)).expect(204)
        for path in self.path, self.new_bucket("public") + "/key":
            self.s3.put(path, headers=PRIVATE).expect()
            self.gateway.unsigned("GET", f"/{path}").expect()

    def test_the_right_to_put_is_no_right_to_publish(self):
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        for action, status in ("PutObject", 403), ("PutObject*", 200):
            self.set_policy(statement(action, self.path)).expect(204)
            self.gateway.client("bob").put(self.path, headers=PUBLIC).expect(status)

    def test_an_acl_of_release_0_3_0_opens_all_objects_until_it_is_put_again(self):
        self.bucket += "-old"
        self.areg("put", f".buckets/{self.bucket}", "--label", os.fsdecode(b"\xb3\1" + b"\1" * 13 + b"alice"),
                  "--metadata", "+01", stdin=b"\0\x0b\0\0\0public-read")
        self.public, self.secret = f"{self.bucket}/a", f"{self.bucket}/b"
        for path in self.public, self.secret:
            self.s3.put(path, headers=PRIVATE).expect()
        self.s3.put(self.bucket, headers=PUBLIC).expect()
        self.s3.put(self.bucket, tagging({"a": "b"}), {"tagging": ""}).expect(204)
        self.s3.put(self.public, query=ACL, headers=PUBLIC).expect()
        self.s3.put(self.secret, query=ACL, headers=PRIVATE).expect(501)
        self.assertEqual(self.stranger_can(), {"get", "get all", "list"})
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.assertEqual(self.stranger_can(), {"get", "list"})

    def test_bucket_owner_enforced_turns_acls_off(self):
        enforced, controls = {"x-amz-object-ownership": "BucketOwnerEnforced"}, {"ownershipControls": ""}
        self.s3.put(self.bucket, headers=enforced).expect(409)
        self.s3.put(other := f"{self.bucket}-other", headers={"x-amz-object-ownership": "Enforced"}).expect(400)
        self.s3.put(other, headers=enforced | PUBLIC).expect(400, "InvalidBucketAclWithObjectOwnership")
        self.s3.put(other, headers=enforced).expect()
        self.s3.put(self.bucket, document := self.s3.get(other, query=controls).expect().body, controls).expect()
        for bucket in self.bucket, other:
            self.s3.put(f"{bucket}/key", headers=PRIVATE).expect()
            for path, query in (bucket, ACL), (f"{bucket}/key", ACL), (f"{bucket}/key", {}):
                self.s3.put(path, query=query, headers=PUBLIC).expect(400, "AccessControlListNotSupported")
        link = self.s3.presign(2, "DELETE", self.bucket)
        link.target += "&ownershipControls"
        self.gateway.send(link).expect(403)
        self.s3.delete(self.bucket, query=controls).expect(204)
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.s3.put(self.bucket, document, controls).expect(400, "InvalidBucketAclWithObjectOwnership")
        self.s3.delete(self.bucket, query=controls).expect(204)
        self.s3.get(self.bucket, query=controls).expect(404)
        self.assertEqual(self.stranger_can(), {"list"})

    def test_the_requests_of_mc_anonymous_set_none_fail_if_the_bucket_stays_public(self):
        def put_as_mc(bucket, user, *actions, paths=("", "/*")):
            kept = {"Action": ["s3:PutObject", "s3:ListMultipartUploadParts", *actions], "Effect": "Allow",
                    "Principal": {"AWS": [user]}, "Resource": [f"arn:aws:s3:::{bucket}{path}" for path in paths],
                    "Sid": ""}
            policy = json.dumps({"Statement": [kept]}, separators=",:").encode()
            self.s3.put(bucket, policy, POLICY).expect(204)
            return self.s3.put(bucket, policy, POLICY, MC)

        put_as_mc(self.bucket, "*").expect(409)
        for paths in ["/*"], ["*"]:
            put_as_mc(self.bucket, "*", "s3:GetBucketLocation", paths=paths).expect(409)
        put_as_mc(self.bucket, bob := "arn:aws:iam:::user/bob").expect(204)
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        for bucket, cause in (self.bucket, "its ACL"), (self.new_bucket("public"), "anonymous"):
            self.assertIn(cause, put_as_mc(bucket, bob).expect(409).text("Message"))
            put_as_mc(bucket, "*", "s3:GetBucketLocation").expect(204)  # This is "set upload".
            for _ in range(2):
                self.assertIn(cause, self.s3.delete(bucket, query=POLICY, headers=MC).expect(409).text("Message"))
                self.gateway.unsigned("PUT", f"/{bucket}/key").expect(*DENIED)

    def test_mc_can_close_one_prefix_but_fails_to_close_a_bucket_that_keeps_one(self):
        def grant(action, *paths, **more):
            return {"Action": [f"s3:{action}"], **more, "Effect": "Allow", "Principal": {"AWS": ["*"]},
                    "Resource": [f"arn:aws:s3:::{self.bucket}{path}" for path in paths], "Sid": ""}

        locate, list_all, get = grant("GetBucketLocation", ""), grant("ListBucket", ""), grant("GetObject", "/a*")
        list_some = grant("ListBucket", "", Condition={"StringEquals": {"s3:prefix": ["a"]}})
        for kept, removed, status in (([locate, list_some, get], [], 204),  # This is a repeated "set download".
                                      ([locate, list_some, get], [grant("GetObject", "/*")], 409),
                                      ([list_some], [grant("GetObject", "/*")], 409),
                                      ([locate, list_all, get], [], 409),
                                      ([get], [grant("GetObject", "/b*")], 204)):
            with self.subTest(kept=kept, removed=removed):
                self.set_policy(*kept, *removed).expect(204)
                policy = json.dumps({"Statement": kept}, separators=",:").encode()
                self.s3.put(self.bucket, policy, POLICY, MC).expect(status)
                self.assertEqual(self.s3.get(self.bucket, query=POLICY).body, policy)
        policy = json.dumps({"Statement": [locate, list_some, get]}, separators=",:").encode()
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.s3.put(self.bucket, policy, POLICY, MC).expect(204)
        self.assertIn("its ACL", self.s3.put(self.bucket, policy, POLICY, MC).expect(409).text("Message"))

    def test_other_clients_can_delete_the_policy_of_a_bucket_that_stays_public(self):
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        for bucket in self.bucket, self.new_bucket("public"):
            for agent in None, "APN/1.0 HashiCorp/1.0 Terraform/1.9.0", MINIO_GO, f"{MINIO_GO} mcp-server/1":
                self.s3.delete(bucket, query=POLICY, headers={"user-agent": agent}).expect(204)

    def test_the_document_of_an_acl_can_be_put_to_another_bucket(self):
        self.s3.put(other := f"{self.bucket}-other", headers={"x-amz-acl": "public-read"}).expect()
        self.s3.put(self.bucket, document := self.s3.get(other, query=ACL).expect().body, ACL).expect()
        self.assertEqual(self.stranger_can(), {"list"})
        self.s3.put(self.bucket, document.replace(b"AllUsers", b"AuthenticatedUsers"), ACL).expect(501)

    def test_public_read_is_accepted_only_for_a_key_that_is_public_anyway(self):
        public = {"x-amz-acl": "public-read"}
        self.s3.put(self.public, b"new", headers=public).expect(501)
        self.set_policy(statement("GetObject", f"{self.bucket}/public/*")).expect(204)
        self.s3.put(self.public, b"new", headers=public).expect()
        self.s3.put(self.public, query=ACL, headers=public).expect()
        self.s3.put(self.public, query=ACL, headers={"x-amz-acl": "private"}).expect(501)  # It would stay public.
        self.s3.put(self.secret, b"new", headers=public).expect(501)
        self.assert_holds(b"old", self.secret)

    def test_a_new_bucket_has_no_setting_of_a_deleted_one(self):
        self.set_policy(statement("*", f"{self.bucket}/*")).expect(204)
        self.s3.delete_keys(self.bucket, "public/a", "secret").expect()
        self.s3.delete(self.bucket).expect(204)
        self.gateway.client("bob").put(self.bucket).expect()
        self.assertEqual(self.stranger_can(), set())


class Policies(RightsTest):
    def test_a_policy_allows_exactly_its_actions_on_its_prefix(self):
        prefix = f"{self.bucket}/public/*"
        for statements, rights in (
            ([statement("GetObject", prefix)], {"get"}),
            ([statement("PutObject", prefix)], {"put"}),
            ([statement("ListBucket", prefix)], set()),
            ([statement("GetObject", prefix), statement("ListBucket", self.bucket)], {"get", "list"}),
            ([statement("*", f"{self.bucket}*")], {"get", "get all", "list", "put", "delete"}),
        ):
            self.set_policy(*statements).expect(204)
            self.assertEqual(self.stranger_can(), rights, statements)
        self.s3.delete(self.bucket, query=POLICY).expect(204)
        self.assertEqual(self.stranger_can(), set())
        self.s3.get(self.bucket, query=POLICY).expect(404, "NoSuchBucketPolicy")

    def test_a_policy_that_only_gets_shows_no_key(self):
        self.set_policy(statement("GetObject", f"{self.bucket}/public/*")).expect(204)
        for query in "", "?list-type=2", "?versions", "?uploads", "?prefix=public/", "/secret?tagging", "/absent":
            self.gateway.unsigned("GET", f"/{self.bucket}{query}").expect(*DENIED)
        self.gateway.unsigned("GET", f"/{self.public}2").expect(404, "NoSuchKey")

    def test_a_condition_limits_listings_to_a_prefix(self):
        condition = {"StringEquals": {"s3:prefix": ["public/"]}}
        self.set_policy(statement("ListBucket", self.bucket, Condition=condition)).expect(204)
        self.assertEqual(self.gateway.unsigned("GET", f"/{self.bucket}?prefix=public/").texts("Contents/Key"),
                         ["public/a"])
        for query in "", "?prefix=", "?prefix=s", "?prefix=public":
            self.gateway.unsigned("GET", f"/{self.bucket}{query}").expect(*DENIED)

    def test_a_policy_for_one_user_covers_copies_and_deletes_key_by_key(self):
        bob, principal = self.gateway.client("bob"), {"AWS": "arn:aws:iam:::user/bob"}
        self.set_policy(statement("*", f"{self.bucket}/public/*", Principal=principal)).expect(204)
        self.assertEqual(self.stranger_can(), set())
        bob.copy(self.secret, f"{self.public}2").expect(*DENIED)
        bob.copy(self.public, self.secret).expect(*DENIED)
        reply = bob.delete_keys(self.bucket, "secret", "public/a").expect()
        self.assertEqual((reply.texts("Error/Key"), self.s3.keys(self.bucket)), (["secret"], ["secret"]))

    def test_a_policy_that_would_not_be_enforced_is_refused_and_the_old_one_stays(self):
        self.set_policy(good := statement("GetObject", f"{self.bucket}/public/*")).expect(204)
        wide = statement("GetObject", f"{self.bucket}/*")
        for change in ({"Effect": "Deny"}, {"NotResource": "*"}, {"NotPrincipal": "*"}, {"Principal": None},
                       {"Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}}, {"Action": "s3:PutBucketPolicy"},
                       {"Condition": {"StringLike": {"aws:Referer": "a"}}}, {"Resource": "arn:aws:s3:::other/*"},
                       {"Resource": f"arn:aws:s3:::{self.bucket}/${{aws:username}}/*"}, {"Principal": {"AWS": "1"}},
                       {"Principal": {"AWS": "arn:aws:iam:::user/"}}, {"Resource": f"arn:aws:s3:::{self.bucket}"}):
            self.set_policy(wide, wide | change).expect(400, "MalformedPolicy")
        for document in b"", b"{", b"[" * 10_000, b'{"Statement": [], "Statement": []}':
            self.s3.put(self.bucket, document, POLICY).expect(400, "MalformedPolicy")
        self.set_policy(*[wide] * 200).expect(400, "MaxMessageLengthExceeded")
        self.assertEqual(json.loads(self.s3.get(self.bucket, query=POLICY).body), {"Statement": [good]})

    def test_a_copy_reveals_no_tag_that_its_user_may_not_read(self):
        bob, copy = self.gateway.client("bob"), self.new_bucket(owner="bob") + "/copy"
        self.s3.put(self.public, headers={"x-amz-tagging": "a=b"}).expect()
        for action, keys in ("GetObject", []), ("GetObject*", ["a"]):
            self.set_policy(statement(action, self.public)).expect(204)
            bob.copy(self.public, copy).expect()
            self.assertEqual(bob.get(copy, query={"tagging": ""}).texts("TagSet/Tag/Key"), keys)

    def test_a_right_that_is_taken_back_ends_for_requests_that_have_begun(self):
        self.set_policy(statement("*", f"{self.bucket}/*")).expect(204)
        bob, deletion = self.gateway.client("bob"), xml("Delete", "Object", [{"Key": "secret"}])
        requests = [bob.hold("PUT", self.secret, LARGE), bob.hold("PUT", self.path, b"new"),
                    bob.hold("POST", self.bucket, deletion, {"delete": ""}, {"content-md5": checksum("md5", deletion)})]
        begun = time.monotonic()
        self.s3.delete(self.bucket, query=POLICY).expect(204)
        harness.wait_until(lambda: time.monotonic() > begun + 0.1, 1, "they count as slow")
        for request in requests:
            self.enterContext(request).finish().expect(*DENIED)
        self.assertEqual(self.s3.keys(self.bucket), ["public/a", "secret"])
        self.assert_holds(b"old", self.secret)

    def test_only_the_owner_changes_a_setting(self):
        self.set_policy(statement("*", f"{self.bucket}*")).expect(204)
        for user in "writer", "bob":
            for name in "policy", "cors", "lifecycle", "tagging", "acl":
                self.gateway.client(user).put(self.bucket, b"{}", {name: ""}).expect(*DENIED)
            self.gateway.client(user).delete(self.bucket, query=POLICY).expect(*DENIED)

    def test_settings_that_are_put_at_the_same_time_all_stay(self):
        documents = {"policy": json.dumps({"Statement": statement("GetObject", self.public)}).encode(),
                     "lifecycle": lifecycle(("never/", 1)), "tagging": tagging({"a": "b"})}
        clients = {name: self.new_gateway().client() for name in documents}
        for _ in range(5):
            in_parallel(*(lambda name=name: clients[name].put(self.bucket, documents[name], {name: ""})
                          for name in documents))
            self.assertEqual({name: self.s3.get(self.bucket, query={name: ""}).body for name in documents}, documents)
            in_parallel(*(lambda name=name: clients[name].delete(self.bucket, query={name: ""}) for name in documents))

    def test_no_upload_and_no_link_chooses_a_header_of_a_public_object(self):
        self.set_policy(statement("*", f"{self.bucket}/*")).expect(204)
        chosen = {"set-cookie": "a=b", "location": "/a", "access-control-allow-origin": "*", "refresh": "0"}
        self.s3.put(self.public, headers=chosen).expect()
        self.gateway.send(form(self.gateway, self.bucket, {"key": "form"} | chosen)).expect(204)
        for name in "content-type", "x-amz-meta-a", "x-amz-meta-a: b\r\nset-cookie":
            fields = {"key": "form", name: "a\r\nset-cookie: a=b"}
            self.gateway.send(form(self.gateway, self.bucket, fields)).expect(400)
        lines = "".join(f"{name}: {value}\n" for name, value in chosen.items())
        self.areg("put", f"{self.bucket}/shell", "--metadata", lines)
        for path in self.public, f"{self.bucket}/form", f"{self.bucket}/shell":
            reply = self.gateway.unsigned("GET", f"/{path}?response-set-cookie=a").expect()
            self.assert_headers(reply, dict.fromkeys(chosen))
        self.gateway.unsigned("GET", f"/{self.public}?response-content-type=text/html").expect(400)


class Appenders(S3Test):
    def setUp(self):
        rights = {"alice": ["--create-buckets"], "backup": ["--append", "bucket-*"]}
        self.start(users=Users(self.enterContext(harness.Workspace("s3-append")).dir / "users.conf", rights))
        self.backup = self.gateway.client("backup")

    def test_it_creates_lists_and_reads(self):
        self.backup.put(self.path, LARGE).expect()
        self.backup.copy(self.path, self.path + "2").expect()
        upload = self.backup.upload(self.path + "3", {1: SMALL})
        for _ in range(2):  # A client repeats a complete whose reply is lost.
            self.backup.post(self.path + "3", parts_xml({1: SMALL}), upload).expect()
        self.backup.delete(self.path, query=self.backup.upload(self.path)).expect(204)
        self.assertEqual(self.backup.keys(self.bucket), ["key", "key2", "key3"])
        self.assert_holds(LARGE, self.path + "2", self.backup)

    def test_it_can_repeat_a_write_of_the_same_bytes_which_changes_nothing(self):
        backup, headers = self.backup, {"x-amz-meta-a": "1", "x-amz-tagging": "a=b"}
        for key, write in {
            "key": lambda path: backup.put(path, b"data", headers=headers),
            "large": lambda path: backup.put(path, LARGE),
            "copy": lambda path: backup.copy(self.path, path),
            "parts": lambda path: backup.put_parts(path, {1: SMALL}),
            "form": lambda _: self.gateway.send(backup.form(4, self.bucket, {"key": "form"})),
        }.items():
            first, before = write(path := f"{self.bucket}/{key}"), self.areg("stat", "--json", path)
            again = write(path).expect(first.status)
            self.assertEqual((again.body, again.headers["etag"]), (first.body, first.headers["etag"]))
            self.assertEqual(self.areg("stat", "--json", path), before)
        self.assertEqual(self.s3.get(self.bucket, query={"uploads": ""}).texts("Upload"), [])
        for other in {"x-amz-meta-a": "2"}, {"x-amz-tagging": "a=c"}:
            backup.put(self.path, b"data", headers=headers | other).expect(*DENIED)
        backup.put(self.path, b"data", headers=headers | {"if-none-match": "*"}).expect(412)

    def test_it_can_repeat_a_put_as_public_only_if_the_object_is_public(self):
        self.s3.put(self.bucket, query=ACL, headers=PUBLIC).expect()
        self.backup.put(self.path, b"data").expect()  # Release 0.3.0 stores the same for a put as public.
        self.backup.put(self.path, b"data", headers=PUBLIC).expect(*DENIED)
        self.s3.put(self.bucket, json.dumps({"Statement": statement("GetObject", self.path)}).encode(), POLICY)
        self.backup.put(self.path, b"data", headers=PUBLIC).expect()

    def test_its_slow_put_fails_once_the_user_is_removed(self):
        with self.backup.hold("PUT", self.path, b"data") as slow:
            begun = time.monotonic()
            harness.must(user_command(self.users.file, "del", "backup"))
            self.assertTrue(self.gateway.reload())
            harness.wait_until(lambda: time.monotonic() > begun + 0.1, 1, "it counts as slow")
            slow.finish().expect(403, "InvalidAccessKeyId")
        self.assertEqual(self.s3.keys(self.bucket), [])

    def test_it_tries_every_operation_and_destroys_nothing(self):
        def state():
            listing = self.s3.get(self.bucket).body, self.s3.get(self.path, query=upload).body
            settings = [self.s3.get(self.bucket, query={name: ""}).status for name in documents]
            return listing, settings, self.s3.get(self.path, query={"tagging": ""}).body, self.s3.get(self.path).body

        documents = {"policy": json.dumps({"Statement": statement("*", f"{self.bucket}/*")}).encode(),
                     "lifecycle": lifecycle(("", 1)), "tagging": tagging({"a": "b"}), "cors": b"", "acl": b""}
        backup, source = self.backup, f"{self.bucket}/source"
        etag = backup.put(self.path, b"old", headers={"x-amz-tagging": "keep=yes"}).expect().headers["etag"]
        backup.put(source, b"new").expect()
        upload = self.s3.upload(self.path, {1: SMALL})
        before = state()
        replies = [backup.put(self.path, data, kind=UNSIGNED) for data in (b"", b"new", LARGE)]
        replies += [
            backup.put(self.path, b"new", headers={"if-match": etag}),
            self.gateway.send(backup.presign(4, "PUT", self.path, b"new")),
            self.gateway.send(backup.form(4, self.bucket, {"key": "key"})),
            backup.copy(source, self.path),
            backup.copy(self.path, self.path, {"x-amz-metadata-directive": "REPLACE"}),
            backup.put_parts(self.path, {1: b"new"}),
            backup.delete(self.path),
            backup.delete_keys(self.bucket, "key"),
            backup.put(self.path, tagging({}), {"tagging": ""}),
            backup.delete(self.path, query={"tagging": ""}),
            backup.put(self.path, query=ACL, headers={"x-amz-acl": "private"}),
            backup.get(self.bucket, query={"uploads": ""}),
            backup.delete(self.bucket),
            *(backup.put(self.bucket, document, {name: ""}) for name, document in documents.items()),
            backup.put(self.bucket, query=ACL, headers={"x-amz-acl": "public-read-write"}),
        ]
        for reply in replies:
            reply.expect(*DENIED)
        for reply in (backup.put(self.path, b"new", upload | {"partNumber": 1}), backup.delete(self.path, query=upload),
                      backup.copy(source, self.path, query=upload | {"partNumber": 1}),
                      backup.post(self.path, parts_xml({1: SMALL}), upload)):
            reply.expect(404, "NoSuchUpload")
        backup.put(self.bucket, headers={"x-amz-acl": "public-read-write"}).expect(409)
        self.assertEqual(state(), before)

    def test_its_slow_put_does_not_replace_a_key_that_was_created_meanwhile(self):
        with self.backup.hold("PUT", self.path, LARGE) as slow:
            self.s3.put(self.path, b"first").expect()
            slow.finish().expect(*DENIED)
        self.assert_holds(b"first")


if __name__ == "__main__":
    harness.main()
