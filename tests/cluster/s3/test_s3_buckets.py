"""Buckets of the S3 gateway, by raw requests: their life, listings, odd keys, and objects that areg has written."""

import itertools
import urllib.parse

import harness
from s3_harness import LARGE, SMALL, GatewayTest, chance, etag, parts_xml

NO_BUCKET = 404, "NoSuchBucket"


class Buckets(GatewayTest):
    def hand_over(self):
        """Delete the bucket, and let bob create one of the same name; returns his client."""
        self.s3.delete(self.bucket).expect(204)
        bob = self.new_gateway().client("bob")
        bob.put(self.bucket).expect()
        return bob

    def test_bucket_names_follow_the_rules_of_dns(self):
        for name in "ab", "a" * 64, "Upper", "a_b", ".buckets", "-ab", "ab-", "a..b", "127.0.0.1":
            self.s3.put(name).expect(400, "InvalidBucketName")
        for method in "GET", "PUT", "DELETE":
            self.assertIn(self.s3.ask(method, f".buckets/{self.bucket}").status, (400, 404))
        self.s3.put("a.b-c").expect()

    def test_only_an_empty_bucket_is_deleted(self):
        self.s3.put(self.path, b"old").expect()
        self.s3.delete(self.bucket).expect(409, "BucketNotEmpty")
        self.s3.put(self.path, b"new").expect()
        self.assert_holds(b"new")
        for path in self.path, self.path, self.bucket:
            self.s3.delete(path).expect(204)
        for method, path in itertools.product(("GET", "DELETE"), (self.bucket, self.path)):
            self.s3.ask(method, path).expect(*NO_BUCKET)

    def test_a_slow_put_into_a_deleted_bucket_fails_and_leaves_nothing(self):
        for data in SMALL, LARGE:
            with self.s3.hold("PUT", self.path, data) as upload:
                self.s3.delete(self.bucket).expect(204)
                upload.finish().expect(*NO_BUCKET)
            self.assertEqual(self.areg("ls", self.path), b"")
            self.s3.put(self.bucket).expect()

    def test_slow_requests_change_nothing_in_the_bucket_of_the_next_owner(self):
        puts = [self.enterContext(self.s3.hold("PUT", path, b"alice's")) for path in (self.path, self.path + "2")]
        body = b"<Delete><Object><Key>key</Key></Object></Delete>"
        delete = self.enterContext(self.s3.hold("POST", self.bucket, body, {"delete": ""}))
        bob = self.hand_over()
        bob.put(self.path, b"bob's").expect()
        for put in puts:
            put.finish().expect(*NO_BUCKET)
        delete.finish()
        self.assert_holds(b"bob's", client=bob)
        self.assertEqual(bob.keys(self.bucket), ["key"])

    def test_the_next_owner_cannot_reach_an_old_upload(self):
        upload = self.s3.upload(self.path, {1: b"alice's"})
        self.s3.upload(f"{self.bucket}/folder/key")
        bob = self.hand_over()
        bob.post(self.path, parts_xml({1: b"alice's"}), upload).expect(404, "NoSuchUpload")
        bob.get(self.path, query=upload).expect(404, "NoSuchUpload")
        page = bob.get(self.bucket, query={"uploads": "", "delimiter": "/"}).expect()
        self.assertEqual(page.texts("Upload") + page.texts("CommonPrefixes"), [])

    def test_strays_count_as_absent(self):
        for path in self.path, self.path + "2":
            self.s3.put(path, b"alice's").expect()
        self.areg("del", f".buckets/{self.bucket}")  # This leaves what a gateway leaves if it crashes in a slow PUT.
        bob = self.gateway.client("bob")
        bob.put(self.bucket).expect()
        bob.get(self.path).expect(404, "NoSuchKey")
        bob.copy(self.path, self.path + "3").expect(404, "NoSuchKey")
        self.assertEqual(bob.keys(self.bucket), [])
        bob.put(self.path + "2", headers={"if-none-match": "*"}).expect()
        bob.delete(self.bucket).expect(409, "BucketNotEmpty")
        bob.delete(self.path + "2").expect(204)
        bob.delete(self.bucket).expect(204)

    def test_questions_about_versions_tags_and_policies_have_fixed_answers(self):
        self.s3.put(self.path).expect()
        for path, name, field, texts in (
            (self.bucket, "versioning", "Status", []), (self.bucket, "versions", "Version/VersionId", ["null"]),
            (self.path, "tagging", "TagSet/Tag", []),
            (self.path, "acl", "AccessControlList/Grant/Permission", ["FULL_CONTROL"]),
        ):
            self.assertEqual(self.s3.get(path, query={name: ""}).expect().texts(field), texts)
        for name in "policy", "cors", "lifecycle":
            self.s3.get(self.bucket, query={name: ""}).expect(404)
        self.s3.delete(self.path, query={"versionId": "null"}).expect(204)
        self.assertEqual(self.s3.keys(self.bucket), [])


class Listings(GatewayTest):
    def fill(self, keys):
        for key in keys:
            self.s3.put(f"{self.bucket}/{key}", key.encode()).expect()

    def pages(self, clients, query):
        """The keys and prefixes of each page. The clients take turns."""
        for client in itertools.islice(itertools.cycle(clients), 100):
            page = client.get(self.bucket, query=query).expect()
            keys, prefixes = page.texts("*/Key"), page.texts("CommonPrefixes/Prefix")
            self.assertEqual((keys, prefixes), (sorted(keys), sorted(prefixes)))
            yield (names := sorted(keys + prefixes))
            if page.text("IsTruncated") == "false":
                return
            if "list-type" in query:
                query = query | {"continuation-token": page.text("NextContinuationToken")}
            elif "uploads" in query:
                query = query | {"key-marker": page.text("NextKeyMarker"),
                                 "upload-id-marker": page.text("NextUploadIdMarker") or ""}
            else:
                query = query | {"marker": page.text("NextMarker") or names[-1]}

    def test_pages_from_alternating_gateways_have_each_key_and_prefix_once_and_in_order(self):
        keys = {"".join(chance.choices("ab/-é", k=chance.randint(1, 5))) for _ in range(40)}
        self.fill(keys)
        self.s3.put(neighbour := f"{self.bucket}-a").expect()
        self.s3.put(f"{neighbour}/key").expect()
        clients = self.s3, self.new_gateway().client()
        for version, prefix, delimiter in itertools.product(({}, {"list-type": 2}), ("", "a", "b/"), ("", "/", "é")):
            rests = [key.removeprefix(prefix) for key in keys if key.startswith(prefix)]
            names = sorted({prefix + "".join(rest.partition(delimiter or "\0")[:2]) for rest in rests})
            size = chance.randint(1, 7)
            query = version | {"prefix": prefix, "delimiter": delimiter, "max-keys": size}
            expected = [names[i : i + size] for i in range(0, len(names) or 1, size)]
            self.assertEqual(list(self.pages(clients, query)), expected, query)

    def test_keys_and_uploads_below_a_long_prefix_are_listed_once_and_in_order(self):
        prefix = "p" * 470  # Hosts store such names in another order.
        keys = [prefix + rest for rest in "a b/1 b/2 b/3 c d e/1 e/2 f g/1 h i".split()]
        self.fill(keys)
        for key in keys:
            self.s3.upload(f"{self.bucket}/{key}")
        for query in {"max-keys": 2}, {"list-type": 2, "max-keys": 3}, {"uploads": "", "max-uploads": 2}:
            for delimiter, names in ("", keys), ("/", sorted({key.rstrip("123") for key in keys})):
                pages = self.pages([self.s3], query | {"delimiter": delimiter, "prefix": chance.choice(["", prefix])})
                self.assertEqual(sum(pages, []), names, query)

    def test_a_listing_shows_each_completed_write_of_another_gateway(self):
        other = self.new_gateway().client()
        self.fill(["a"])
        for data in b"", SMALL, LARGE:
            self.s3.put(self.path, data).expect()
            page = other.get(self.bucket, query={"list-type": 2, "start-after": "a"})
            self.assertEqual(page.texts("Contents/Size") + page.texts("Contents/ETag"), [str(len(data)), etag(data)])
        self.s3.delete(self.path).expect(204)
        self.assertEqual(other.keys(self.bucket), ["a"])

    def test_open_uploads_are_listed_in_pages_and_are_no_objects(self):
        uploads = [(key, self.s3.upload(f"{self.bucket}/{key}")["uploadId"]) for key in ("a", "a", "a", "b/c", "d")]
        self.s3.delete(f"{self.bucket}/d", query={"uploadId": uploads.pop()[1]}).expect(204)
        query, listed = {"uploads": "", "max-uploads": 2}, []
        for is_truncated in "true", "false":
            page = self.s3.get(self.bucket, query=query).expect()
            self.assertEqual(page.text("IsTruncated"), is_truncated)
            listed += zip(page.texts("Upload/Key"), page.texts("Upload/UploadId"))
            query |= {"key-marker": page.text("NextKeyMarker"), "upload-id-marker": page.text("NextUploadIdMarker")}
        self.assertCountEqual(listed, uploads)
        self.assertEqual(list(self.pages([self.s3], {"delimiter": "/"})), [[]])

    def test_odd_keys_are_ordinary_keys_and_stay_text_in_xml(self):
        self.bucket = self.bucket.ljust(63, "x")
        self.s3.put(self.bucket).expect()
        keys = sorted(["a//b", "a/b", "../x", ".", "/", "dir/", " a ", "a+b", "%2F", "?acl#", "\\", "é😀", "k" * 896,
                       "</Key><Key>x", "&amp;]]>\"'", "a\r\nforged: 1\t"])
        self.fill(keys)
        self.assertEqual(self.s3.keys(self.bucket), keys)
        for key in keys:
            self.assert_holds(key.encode(), path := f"{self.bucket}/{key}")
            self.assertEqual(self.s3.get(self.bucket, query={"prefix": key}).text("Prefix"), key)
            reply = self.s3.put_parts(path, {1: b""}).expect()
            self.assertEqual((reply.texts("Key"), reply.headers["forged"]), ([key], None))
        self.assertCountEqual(self.s3.delete_keys(self.bucket, *keys).expect().texts("Deleted/Key"), keys)
        for key in keys:
            self.s3.get(f"{self.bucket}/{key}").expect(404, "NoSuchKey")

    def test_control_characters_are_listed_as_references_or_with_url_encoding(self):
        self.fill([key := "a\x01 +%é"])
        self.assertRegex(self.s3.get(self.bucket).body.decode(), "<Key>a&#x?0*1; [+]%é</Key>")
        encoded = self.s3.get(self.bucket, query={"encoding-type": "url"}).text("Contents/Key")
        self.assertEqual(urllib.parse.unquote_plus(encoded), key)

    def test_a_key_with_a_zero_byte_or_invalid_utf8_is_refused(self):
        for key in "a\0b", "a\udcff":
            self.assertTrue(self.s3.put(f"{self.bucket}/{key}").expect(400).text("Code"))
        self.assertEqual(self.s3.keys(self.bucket), [])


class Native(GatewayTest):
    def test_areg_and_the_gateway_share_their_objects(self):
        for flags in [], ["--label", '"<label>', "--metadata", "x-amz-meta-a: 1\r\nforged: 1"]:
            self.areg("put", self.path, *flags, stdin=LARGE)
            headers = self.assert_holds(LARGE).headers
            self.assertRegex(headers["etag"], '^"[0-9a-f]{32}-1"$')
            self.assertNotIn("forged", headers)
            self.assertEqual(self.s3.get(self.bucket).texts("Contents/ETag"), [headers["etag"]])
            self.s3.delete(self.bucket).expect(409, "BucketNotEmpty")
            self.s3.put(self.path, SMALL, headers={"if-match": headers["etag"]}).expect()
            self.assertEqual(self.areg("get", self.path), SMALL)

    def test_a_name_that_is_not_utf8_leaves_the_listing_readable(self):
        for key in "a\udcff", "b":
            self.areg("put", f"{self.bucket}/{key}", "data")
        self.assertIn("b", self.s3.keys(self.bucket))

    def test_a_new_bucket_over_existing_objects_needs_a_matching_pattern(self):
        self.areg("put", "native/key", "data")
        self.assertIn(self.s3.put("native").status, (403, 409))
        self.s3.get("native/key").expect(*NO_BUCKET)
        self.users.add("heir", "--create-buckets", "--write", "native")
        heir = self.new_gateway().client("heir")
        heir.put("native").expect()
        self.assert_holds(b"data", "native/key", heir)


if __name__ == "__main__":
    harness.main()
