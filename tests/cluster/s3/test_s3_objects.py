"""Objects through the S3 gateway, by raw requests: bodies, reads, conditions, copies, parts and refusals."""

import itertools

import harness
from s3_harness import (CHUNKS, HASHED, KINDS, LARGE, MIB, SMALL, TRAILER, UNSIGNED, UNSIGNED_TRAILER, Connection,
                        GatewayTest, S3Test, checksum, digest, etag, etag_of_parts, parts_xml, xml)

FAILED = 412, "PreconditionFailed"
WITH_CHECKSUM = {"x-amz-checksum-mode": "ENABLED"}
PAST, FUTURE = "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
METADATA = {"content-type": "text/x-a", "content-encoding": "gzip", "content-language": "de", "expires": FUTURE,
            "content-disposition": 'attachment; filename="a b"', "cache-control": "no-cache", "x-amz-meta-a": "<b>: c",
            "x-amz-meta-empty": ""}


class OldObjectTest(GatewayTest):
    def setUp(self):
        super().setUp()
        self.s3.put(self.path, b"old").expect()

    def assert_refused(self, request, *error):
        self.gateway.send(request).expect(*error)
        self.assert_holds(b"old")


class Bodies(OldObjectTest):
    def test_every_kind_of_body_stores_exactly_its_data(self):
        for kind, data in itertools.product(KINDS, (SMALL, b"", LARGE)):
            with self.subTest(kind=kind, size=len(data)):
                reply = self.s3.put(self.path, data, kind=kind).expect()
                self.assert_headers(self.assert_holds(data), {"etag": etag(data), "content-encoding": None})
                self.assert_headers(reply, {"etag": etag(data)})

    def test_chunks_may_be_cut_anywhere_by_the_chunked_encoding_of_http(self):
        headers = {"transfer-encoding": "chunked", "content-encoding": "aws-chunked,gzip"}
        for kind in CHUNKS, TRAILER, UNSIGNED_TRAILER:
            request = self.s3.sign("PUT", self.path, kind.encode(), headers=headers, kind=kind)
            request.frames = [b"1\r\n%c\r\n" % byte for byte in request.body] + [b"0\r\n\r\n"]
            self.gateway.send(request).expect()
            self.assert_headers(self.assert_holds(kind.encode()), {"content-encoding": "gzip"})

    def test_a_signed_length_holds_however_the_body_is_framed(self):
        def send(data, kind, query, lengths):
            request = self.s3.sign("PUT", self.path, data, query, lengths, kind)
            request.headers["transfer-encoding"] = "chunked"
            request.frames = [b"%x\r\n%s\r\n0\r\n\r\n" % (len(request.body), request.body)]
            return self.gateway.send(request)

        part, decoded = self.s3.upload(self.path) | {"partNumber": 1}, "x-amz-decoded-content-length"
        for kind, query in itertools.product(KINDS, ({}, part)):
            for lengths in {"content-length": 10, decoded: None}, {"content-length": 10}, {decoded: 10}:
                send(b"0123456789", kind, query, lengths).expect()
                for size in 9, 11, 300_000:
                    send(LARGE[:size], kind, query, lengths).expect(400, "IncompleteBody")
            for lengths in {"content-length": 0}, {"content-length": 1, decoded: 3}:
                send(b"new", kind, query, lengths).expect(400, "IncompleteBody")
        self.assert_holds(b"0123456789")

    def test_a_cut_connection_replaces_nothing(self):
        for kind, data in itertools.product(KINDS, (SMALL, LARGE)):
            with self.s3.hold("PUT", self.path, data, kind=kind) as upload:
                upload.send(upload.request.body[:-1])
        self.gateway.await_metric("connections", 0)
        self.assert_holds(b"old")

    def test_a_changed_byte_replaces_nothing(self):
        errors = {HASHED: (400, "XAmzContentSHA256Mismatch"), CHUNKS: (403, "SignatureDoesNotMatch")}
        errors |= {TRAILER: errors[CHUNKS], UNSIGNED: (400, "BadDigest"), UNSIGNED_TRAILER: (400, "BadDigest")}
        for kind, data in itertools.product(KINDS, (SMALL, LARGE)):
            headers = {"content-md5": checksum("md5", data)} if kind == UNSIGNED else {}
            request = self.s3.sign("PUT", self.path, data, headers=headers, kind=kind)
            request.frames = [bytearray(request.body)]
            request.frames[0][-1000] ^= 1
            self.assert_refused(request, *errors[kind])

    def test_swapped_chunks_replace_nothing(self):
        request = self.s3.sign("PUT", self.path, SMALL, kind=CHUNKS)
        request.frames[1], request.frames[2] = request.frames[2], request.frames[1]
        self.assert_refused(request, 403, "SignatureDoesNotMatch")

    def test_chunks_with_a_wrong_length_or_a_wrong_end_replace_nothing(self):
        for kind in CHUNKS, TRAILER, UNSIGNED_TRAILER:
            for length in 2, 4:
                headers = {"x-amz-decoded-content-length": length}
                self.assert_refused(self.s3.sign("PUT", self.path, b"new", headers=headers, kind=kind), 400)
            request = self.s3.sign("PUT", self.path, b"new", kind=kind)
            for request.frames in request.frames[:1], request.frames + [b"more"], [b"f" * 17 + b"\r\n"]:
                self.assert_refused(request, 400)

    def test_a_wrong_absent_or_forged_trailer_replaces_nothing(self):
        wrong, right = checksum("crc32", b"other"), checksum("crc32", b"new")
        for kind in UNSIGNED_TRAILER, TRAILER:
            request = self.s3.sign("PUT", self.path, b"new", kind=kind, trailer=("crc32", wrong))
            self.assert_refused(request, 400, "BadDigest")
            if kind == TRAILER:
                request.frames[-1] = request.frames[-1].replace(wrong.encode(), right.encode())
                self.assert_refused(request, 403, "SignatureDoesNotMatch")
            request.frames[-1] = b"\r\n"
            self.assert_refused(request, 400)

    def test_each_checksum_is_checked_and_returned_only_with_the_whole_object(self):
        data = SMALL[:1001]
        for algorithm in "crc32", "crc32c", "crc64nvme", "sha1", "sha256":
            name, value = f"x-amz-checksum-{algorithm}", checksum(algorithm, data)
            for options in {"headers": {name: value}}, {"kind": TRAILER, "trailer": (algorithm, value)}:
                self.assert_headers(self.s3.put(self.path, data, **options).expect(), {name: value})
                self.s3.put(self.path, b"other", **options).expect(400, "BadDigest")
                self.assert_headers(self.s3.get(self.path, headers=WITH_CHECKSUM), {name: value})
            self.assert_headers(self.s3.get(self.path, headers=WITH_CHECKSUM | {"range": "bytes=1-"}), {name: None})

    def test_one_connection_serves_many_requests_also_after_errors(self):
        steps = [(200, "PUT", self.path, SMALL), (200, "HEAD", self.path), (404, "HEAD", self.path + "2"),
                 (304, "GET", self.path, b"", {}, {"if-none-match": "*"}), (200, "GET", self.path),
                 (204, "DELETE", self.path), (404, "GET", self.path), (200, "GET", self.bucket)]
        with Connection(self.gateway, None) as connection:
            for status, *arguments in steps:
                connection.request = self.s3.sign(*arguments)
                connection.send(connection.request.head())
                connection.finish().expect(status)


class Reads(GatewayTest):
    def test_metadata_returns_as_it_was_written_unless_the_query_overrides_it(self):
        self.s3.put(self.path, b"data", headers=METADATA).expect()
        for method in "GET", "HEAD":
            self.assert_headers(self.s3.ask(method, self.path), METADATA | {"content-length": "4"})
        others = {name: "other" for name in METADATA if "meta" not in name}
        self.assert_headers(self.s3.get(self.path, query={f"response-{name}": "other" for name in others}), others)
        reply = self.s3.get(self.path, query={"response-content-type": "a\r\nforged: 1"})
        self.assert_headers(reply, {"forged": None})
        self.assertLess(reply.status, 500)

    def test_a_range_returns_exactly_its_bytes(self):
        for data, middle in (SMALL, 1000), (LARGE, 4 * MIB):
            self.s3.put(self.path, data).expect()
            size = len(data)
            ranges = {"0-0": (0, 1), f"{middle - 1}-{middle}": (middle - 1, middle + 1), f"{middle}-": (middle, size),
                      "-7": (size - 7, size), f"-{2 * size}": (0, size), f"{size - 1}-{1 << 62}": (size - 1, size)}
            for text, (first, end) in ranges.items():
                reply = self.s3.get(self.path, headers={"range": f"bytes={text}"}).expect(206)
                self.assert_headers(reply, {"content-range": f"bytes {first}-{end - 1}/{size}"})
                self.assertTrue(reply.body == data[first:end], text)
            for text in f"{size}-", "-0":
                self.s3.get(self.path, headers={"range": f"bytes={text}"}).expect(416, "InvalidRange")

    def test_a_range_in_another_unit_is_ignored_and_a_huge_one_ends_with_the_object(self):
        self.s3.put(self.path, b"data").expect()
        self.assertEqual(self.s3.get(self.path, headers={"range": "items=0-1"}).expect(200).body, b"data")
        self.assertEqual(self.s3.get(self.path, headers={"range": "bytes=1-" + "9" * 80}).expect(206).body, b"ata")

    def test_blanks_around_the_value_of_a_header_are_no_part_of_it(self):
        self.s3.put(self.path, b"data", headers={"x-amz-meta-note": " a b \t", "if-none-match": "* "}).expect()
        reply = self.s3.get(self.path, headers={"range": "bytes=0-1 "}).expect(206)
        self.assertEqual((reply.body, reply.headers["x-amz-meta-note"]), (b"da", "a b"))

    def test_a_target_may_name_the_host_of_the_request(self):
        def get(path, host=self.gateway.address):
            request = self.s3.sign("GET", path)
            request.target = f"http://{host}{request.target.rstrip('/')}"
            return self.gateway.send(request)

        self.s3.put(self.path, b"data").expect()
        self.assertEqual(get(self.path).expect().body, b"data")
        self.assertIn(self.bucket, get("").expect().texts("Buckets/Bucket/Name"))
        get(self.path, "other.test").expect(400)

    def test_an_empty_put_that_expects_a_continue_ends_its_connection(self):
        """Without "100 Continue", botocore would take this status for that of its next put on the connection."""
        for body, connection in (b"", "close"), (b"data", None):
            reply = self.s3.put(self.path, body, headers={"expect": "100-continue"}).expect()
            self.assertEqual(reply.headers["connection"], connection)

    @harness.open_only("these settings load no FIPS provider, so libcrypto has no cipher")
    def test_objects_are_written_while_libcrypto_is_in_fips_mode(self):
        settings = self.gateway.dir / "openssl.cnf"
        settings.write_text("openssl_conf = init\n[init]\nalg_section = algorithms\nproviders = providers\n"
                            "[algorithms]\ndefault_properties = fips=yes\n"
                            "[providers]\nbase = base\n[base]\nactivate = 1\n")
        s3 = self.new_gateway(variables={"OPENSSL_CONF": str(settings)}).client()
        self.assertEqual(s3.put(self.path, b"data", kind=UNSIGNED).expect().headers["etag"], etag(b"data"))

    def test_conditions_of_reads_and_of_the_source_of_a_copy_follow_http(self):
        self.s3.put(self.path, b"data").expect()
        same, other, modified = etag(b"data"), etag(b"other"), self.s3.head(self.path).headers["last-modified"]
        for status, headers in (
            (200, {"if-match": f"{other}, {same}"}), (412, {"if-match": other}),
            (200, {"if-none-match": other}), (304, {"if-none-match": same}),
            (200, {"if-modified-since": PAST}), (304, {"if-modified-since": modified}),
            (200, {"if-unmodified-since": modified}), (412, {"if-unmodified-since": PAST}),
            (200, {"if-match": same, "if-unmodified-since": PAST}),
            (304, {"if-none-match": same, "if-modified-since": PAST}),
        ):
            with self.subTest(headers):
                for method in "GET", "HEAD":
                    self.s3.ask(method, self.path, headers=headers).expect(status)
                headers = {f"x-amz-copy-source-{name}": value for name, value in headers.items()}
                self.s3.copy(self.path, self.path + "2", headers).expect(200 if status == 200 else 412)

    def test_a_resumed_download_of_a_changed_object_gets_the_whole_object(self):
        self.s3.put(self.path, b"new").expect()
        for known, expected in (b"new", b"ew"), (b"old", b"new"):
            reply = self.s3.get(self.path, headers={"range": "bytes=1-", "if-range": etag(known)})
            self.assertEqual(reply.body, expected)


class Writes(GatewayTest):
    def test_put_copy_and_complete_write_only_if_their_condition_holds(self):
        self.s3.put(source := f"{self.bucket}/source", b"new").expect()
        for write in (
            lambda headers: self.s3.put(self.path, b"new", headers=headers),
            lambda headers: self.s3.copy(source, self.path, headers),
            lambda headers: self.s3.put_parts(self.path, {1: b"new"}, headers),
        ):
            write({"if-match": etag(b"old")}).expect(404, "NoSuchKey")
            write({"if-none-match": "*"}).expect()
            self.s3.put(self.path, b"old").expect()
            write({"if-none-match": "*"}).expect(*FAILED)
            write({"if-match": etag(b"other")}).expect(*FAILED)
            self.assert_holds(b"old")
            write({"if-match": etag(b"old")}).expect()
            self.s3.delete(self.path, headers={"if-match": etag(b"old")}).expect(*FAILED)
            self.s3.delete(self.path, headers={"if-match": self.assert_holds(b"new").headers["etag"]}).expect(204)

    def test_a_condition_applies_to_the_object_at_the_time_of_the_commit(self):
        if_old = {"if-match": etag(b"old")}
        cases = (if_old, b"other", 412), (if_old, b"old", 200), ({}, b"other", 200)
        for data, (headers, between, status) in itertools.product((SMALL, LARGE), cases):
            self.s3.put(self.path, b"old").expect()
            with self.s3.hold("PUT", self.path, data, headers=headers) as upload:
                self.s3.put(self.path, between).expect()
                upload.finish().expect(status)
            self.assert_holds(data if status == 200 else between)

    def test_a_copy_keeps_or_replaces_the_metadata_and_outlives_its_source(self):
        source = f"{self.new_bucket()}/a +?%é"
        for data in b"", LARGE:
            self.s3.put(source, data, headers=METADATA).expect()
            self.assertEqual(self.s3.copy(f"/{source}", self.path).expect().text("ETag"), etag(data))
            self.s3.delete(source).expect(204)
            self.areg("collect", source, "--now")
            self.s3.copy(source, self.path).expect(404, "NoSuchKey")
            self.assert_headers(self.assert_holds(data), METADATA)
            self.s3.copy(self.path, self.path).expect(400, "InvalidRequest")
            self.s3.copy(self.path, self.path, {"x-amz-metadata-directive": "REPLACE", "x-amz-meta-b": "1"}).expect()
            self.assert_headers(self.assert_holds(data), {"x-amz-meta-a": None, "x-amz-meta-b": "1"})


class Parts(OldObjectTest):
    def test_parts_from_any_gateway_become_one_object_at_complete(self):
        parts, other = {1: LARGE, 2: SMALL}, self.new_gateway().client()
        upload = self.s3.upload(self.path, {3: b"unused", 1: LARGE}, METADATA)
        other.put(self.path, SMALL, upload | {"partNumber": 2}, kind=CHUNKS).expect()
        self.assert_holds(b"old")
        for client in other, self.s3:
            reply = client.post(self.path, parts_xml(parts), upload).expect()
            self.assertEqual(reply.text("ETag"), etag_of_parts(LARGE, SMALL))
        self.assert_headers(self.assert_holds(LARGE + SMALL), METADATA | {"etag": reply.text("ETag")})
        reply = self.s3.get(self.path, query={"partNumber": 2}).expect(206)
        self.assertEqual((reply.headers["x-amz-mp-parts-count"], reply.body), ("2", SMALL))
        reply = self.s3.get(self.path, b"", {"attributes": ""}, {"x-amz-object-attributes": "ObjectSize,ObjectParts"})
        self.assertEqual(reply.texts("ObjectSize") + reply.texts("ObjectParts/PartsCount"),
                         [str(len(LARGE + SMALL)), "2"])
        self.s3.put(self.path, b"old").expect()
        self.assert_refused(self.s3.sign("POST", self.path, parts_xml(parts), upload), 404, "NoSuchUpload")

    def test_complete_may_repeat_the_headers_of_its_upload(self):
        headers = {"x-amz-meta-a": "1", "x-amz-storage-class": "STANDARD"}
        upload = self.s3.upload(self.path, {1: b"new"}, headers)
        self.s3.post(self.path, parts_xml({1: b"new"}), upload, headers).expect()
        self.assert_headers(self.assert_holds(b"new"), {"x-amz-meta-a": "1"})

    def test_a_refused_complete_leaves_the_upload_open(self):
        upload = self.s3.upload(self.path, {1: LARGE[:-2], 2: LARGE, 10000: b"last"})
        self.s3.put(self.path, b"bad", upload | {"partNumber": 3}, {"content-md5": checksum("md5", b"")}).expect(400)
        for code, parts in (("EntityTooSmall", {1: LARGE[:-2], 10000: b"last"}), ("InvalidPart", {2: b"other"}),
                            ("InvalidPart", {3: b"bad"}), ("InvalidPartOrder", {2: LARGE, 1: LARGE[:-2]}),
                            ("MalformedXML", {})):
            self.assert_refused(self.s3.sign("POST", self.path, parts_xml(parts), upload), 400, code)
        body = parts_xml({2: LARGE, 10000: b"last"})
        self.s3.post(self.path + "2", body, upload).expect(404, "NoSuchUpload")
        self.s3.post(self.path, body, upload, {"if-none-match": "*"}).expect(*FAILED)
        self.s3.post(self.path, body, upload).expect()
        self.assert_holds(LARGE + b"last")

    def test_a_repeated_part_is_listed_once_and_complete_chooses_by_the_etag(self):
        for chosen in b"first", b"second":
            upload = self.s3.upload(self.path, {1: b"first", 2: b"two"})
            self.s3.put(self.path, b"second", upload | {"partNumber": 1}).expect()
            for marker, data, is_truncated in (0, b"second", "true"), (1, b"two", "false"):
                page = self.s3.get(self.path, query=upload | {"max-parts": 1, "part-number-marker": marker})
                self.assertEqual((page.texts("Part/ETag"), page.text("IsTruncated")), ([etag(data)], is_truncated))
            self.s3.post(self.path, parts_xml({1: chosen}), upload).expect()
            self.assert_holds(chosen)

    def test_an_aborted_upload_accepts_nothing(self):
        upload = self.s3.upload(self.path, {1: b"new"})
        self.s3.delete(self.path, query=upload).expect(204)
        for query in upload, {"uploadId": "none"}, {"uploadId": "0" * 32}:
            self.s3.get(self.path, query=query).expect(404, "NoSuchUpload")
            self.s3.put(self.path, b"new", query | {"partNumber": 1}).expect(404, "NoSuchUpload")
            self.assert_refused(self.s3.sign("POST", self.path, parts_xml({1: b"new"}), query), 404, "NoSuchUpload")

    def test_an_abort_after_complete_deletes_nothing(self):
        upload = self.s3.upload(self.path, {1: SMALL})
        self.s3.post(self.path, parts_xml({1: SMALL}), upload).expect()
        abort = self.s3.delete(self.path, query=upload)
        self.areg("collect", self.path, "--now")
        self.assert_holds(SMALL)
        abort.expect(404, "NoSuchUpload")

    def test_parts_are_copied_from_whole_objects_and_from_ranges(self):
        self.s3.put(source := f"{self.bucket}/source", LARGE).expect()
        upload = self.s3.upload(self.path)
        for number, span, status in (1, None, 200), (2, "bytes=5-9", 200), (3, "bytes=9-5", 400):
            headers = {"x-amz-copy-source-range": span}
            self.s3.copy(source, self.path, headers, query=upload | {"partNumber": number}).expect(status)
        self.s3.post(self.path, parts_xml({1: LARGE, 2: LARGE[5:10]}), upload).expect()
        self.assert_holds(LARGE + LARGE[5:10])

    def test_checksums_of_parts_are_combined_as_the_upload_has_asked(self):
        composite = checksum("sha256", digest("sha256", LARGE) + digest("sha256", SMALL)) + "-2"
        cases = ("sha256", "COMPOSITE", composite), ("crc32", "FULL_OBJECT", checksum("crc32", LARGE + SMALL))
        for algorithm, kind, expected in cases:
            name, field, rows = f"x-amz-checksum-{algorithm}", f"Checksum{algorithm.upper()}", []
            headers = {"x-amz-checksum-algorithm": algorithm.upper(), "x-amz-checksum-type": kind}
            upload = self.s3.upload(self.path, headers=headers)
            for number, data in (1, LARGE), (2, SMALL):
                rows.append({"PartNumber": number, "ETag": etag(data), field: checksum(algorithm, data)})
                self.s3.put(self.path, data, upload | {"partNumber": number}, {name: rows[-1][field]}).expect()
            body = xml("CompleteMultipartUpload", "Part", rows)
            self.s3.post(self.path, body, upload, {name: checksum(algorithm, b"other")}).expect(400, "BadDigest")
            self.assertEqual(self.s3.post(self.path, body, upload).expect().text(field), expected)
            reply = self.s3.head(self.path, headers=WITH_CHECKSUM)
            self.assert_headers(reply, {name: expected, "x-amz-checksum-type": kind})


class Refusals(OldObjectTest):
    def test_a_subresource_that_is_not_offered_is_501_and_changes_nothing(self):
        empty = self.new_bucket()
        for method in "DELETE", "PUT", "POST":
            for name in "retention", "legal-hold", "restore", "select", "renameObject", "unheard-of":
                self.assert_refused(self.s3.sign(method, self.path, query={name: ""}), 501, "NotImplemented")
            for name in "versioning", "object-lock", "logging", "unheard-of":
                self.s3.ask(method, empty, query={name: ""}).expect(501, "NotImplemented")
        self.s3.put(self.path, query={"acl": ""}, headers={"x-amz-acl": "public-read"}).expect(501)
        for name in "encryption", "website", "replication", "publicAccessBlock":
            self.s3.put(empty, query={name: ""}).expect(501, "NotImplemented")
        self.s3.head(empty).expect()

    def test_a_header_that_asks_for_what_is_not_offered_is_501(self):
        for name, value in {
            "server-side-encryption": "AES256", "server-side-encryption-customer-algorithm": "AES256",
            "object-lock-mode": "COMPLIANCE", "object-lock-legal-hold": "ON", "storage-class": "GLACIER",
            "acl": "public-read", "grant-read": "id=bob", "website-redirect-location": "/a", "write-offset-bytes": 3,
            "security-token": "token",
        }.items():
            with self.subTest(name):
                headers = {f"x-amz-{name}": value}
                self.assert_refused(self.s3.sign("PUT", self.path, b"new", headers=headers), 501, "NotImplemented")
                self.s3.post(self.path, query={"uploads": ""}, headers=headers).expect(501)
                self.s3.copy(self.path, self.path + "2", headers).expect(501)
        self.s3.put("locked", headers={"x-amz-bucket-object-lock-enabled": "true"}).expect(501)

    def test_a_purge_of_a_prefix_fails(self):
        purge, bucket = {"x-minio-force-delete": "true"}, self.new_bucket()
        for key in "dir/", "dir/a", "file":
            self.s3.put(f"{bucket}/{key}").expect()
        for key, status in ("", 409), ("dir", 501), ("dir/", 501), ("fi", 501), ("file", 204):
            self.s3.delete(f"{bucket}/{key}", headers=purge).expect(status)
        self.assertEqual(self.s3.keys(bucket), ["dir/", "dir/a"])

    def test_a_purge_of_a_key_concerns_only_that_key_and_its_folder(self):
        purge, bucket = {"x-minio-force-delete": "true"}, self.new_bucket()
        for key in (kept := ["a.bak", "a2", "b", "b.bak", "b/", "c", "c/d"]) + ["a"]:
            self.s3.put(f"{bucket}/{key}").expect()
        for key, status in ("a", 204), ("b", 501), ("c", 501):
            self.s3.delete(f"{bucket}/{key}", headers=purge).expect(status)
        self.assertEqual(self.s3.keys(bucket), kept)

    def test_headers_that_ask_for_the_default_are_accepted(self):
        self.s3.put(self.path, headers={"x-amz-acl": "private", "x-amz-storage-class": "STANDARD"}).expect()
        self.s3.copy(self.path, self.path + "2", {"x-amz-object-annotation-directive": "EXCLUDE"}).expect()

    def test_what_does_not_change_the_meaning_of_a_request_is_ignored(self):
        headers = {"x-amz-expected-bucket-owner": "1", "x-amz-request-payer": "requester", "x-amz-security-token": "",
                   "x-amz-user-agent": "a", "x-amz-storage-class": "REDUCED_REDUNDANCY", "x-minio-source-etag": "a"}
        self.s3.put(self.path, b"new", {"x-id": "PutObject", "v": 3}, headers).expect()
        self.assertEqual(self.s3.get(self.path, query={"v": 3, "download": ""}, headers=headers).expect().body, b"new")
        listing = self.s3.get(self.bucket, query={"list-type": 2, "metadata": "true"}).expect()
        self.assertEqual(listing.texts("Contents/Key"), ["key"])

    def test_a_setting_that_does_not_exist_is_404_and_can_be_deleted(self):
        for name in "policy", "cors", "lifecycle", "tagging", "encryption", "website", "replication":
            self.s3.get(self.bucket, query={name: ""}).expect(404)
            self.s3.delete(self.bucket, query={name: ""}).expect(204)
        self.assert_holds(b"old")

    def test_a_presigned_put_may_name_the_checksum_of_an_empty_body(self):
        def put(value):
            query = {"x-amz-checksum-crc32": value, "x-amz-sdk-checksum-algorithm": "CRC32", "x-id": "PutObject"}
            return self.gateway.send(self.s3.presign(4, "PUT", self.path, b"new", query=query))

        put(checksum("crc32", b"other")).expect(400, "BadDigest")
        put(checksum("crc32", b"")).expect()  # The SDK for JavaScript signs this before it knows the body.
        self.assert_holds(b"new")

    def test_a_request_for_a_part_or_a_version_never_changes_the_object_itself(self):
        for method, query in (("PUT", {"partNumber": 1}), ("PUT", self.s3.upload(self.path)), ("PUT", {"uploads": ""}),
                              ("DELETE", {"uploadId": ""}), ("DELETE", {"versionId": "7"})):
            self.assertIn(self.s3.ask(method, self.path, query=query).status, (400, 404, 501), query)
            self.assert_holds(b"old")

    def test_a_request_that_cannot_succeed_is_refused_before_its_body(self):
        upload, too_large = self.s3.upload(self.path), (5 << 30) + 1

        def head(path=self.path, query=(), headers=(), size=MIB, method="PUT", user="alice", kind=UNSIGNED):
            headers = {"content-length": size} | dict(headers)
            return self.gateway.client(user).sign(method, path, b"", query, headers, kind)

        for request, *error in (
            (head(size=too_large), 400, "EntityTooLarge"),
            (head(size=too_large, query=upload | {"partNumber": 1}), 400, "EntityTooLarge"),
            (head(headers={"x-amz-decoded-content-length": too_large}, kind=CHUNKS), 400, "EntityTooLarge"),
            (head(f"{self.bucket}/{'k' * 897}"), 400, "KeyTooLongError"),
            (head(headers={"x-amz-meta-a": "m" * 2048}), 400, "MetadataTooLarge"),
            (head(headers={"x-padding": "p" * (25 << 10)}), 400),
            (head(headers={"content-md5": "short"}), 400, "InvalidDigest"),
            (head(query=upload | {"partNumber": 0}), 400, "InvalidArgument"),
            (head(query=upload | {"partNumber": 10001}), 400, "InvalidArgument"),
            (head(query=upload, method="POST", size=2 * MIB + 1), 400),
            (head(kind="unheard-of"), 400),
            (head("no-bucket/key"), 404, "NoSuchBucket"),
            (head(user="reader"), 403, "AccessDenied"),
        ):
            with self.subTest(error), Connection(self.gateway, request) as connection:
                request.headers["expect"] = "100-continue"
                connection.send(request.head())
                connection.reply().expect(*error)

    def test_an_ambiguous_or_unreadable_condition_replaces_nothing(self):
        request = self.s3.sign("PUT", self.path, b"new")
        request.headers |= {"if-none-match": etag(b"other"), "If-None-Match": "*"}
        self.assert_refused(request, 400)
        self.s3.put(source := f"{self.bucket}/source", b"new").expect()
        headers = {"x-amz-copy-source": source, "x-amz-copy-source-if-unmodified-since": "yesterday"}
        self.assert_refused(self.s3.sign("PUT", self.path, headers=headers), 400)

    def test_bad_xml_deletes_nothing(self):
        good = xml("Delete", "Object", [{"Key": "key"}])
        doctype = b'<!DOCTYPE Delete [<!ENTITY k "key">]>' + good.replace(b"key", b"&k;")
        for body in good[:-1], doctype, b"<a>" * 10000, xml("Delete", "Object", [{"Key": "key"}] * 1001):
            request = self.s3.sign("POST", self.bucket, body, {"delete": ""}, {"content-md5": checksum("md5", body)})
            self.assert_refused(request, 400, "MalformedXML")
        request = self.s3.sign("POST", self.bucket, good, {"delete": ""}, {"content-md5": checksum("md5", b"")})
        self.assert_refused(request, 400, "BadDigest")


class Locations(S3Test):
    def locations(self, key, headers):
        path, parts = f"{self.bucket}/{key}", {1: b"data"}
        form = self.s3.form(4, self.bucket, {"key": key, "success_action_status": "201"})
        form.headers |= headers
        reply = self.gateway.send(form).expect(201)
        completed = self.s3.put_parts(path, parts, headers).expect()
        return {reply.headers["location"], reply.text("Location"), completed.text("Location")}

    def test_a_location_is_the_url_that_the_client_would_use(self):
        for tls in True, False:
            self.start("--domain", "s3.test", tls=tls)
            for key, path in ("a b/é&+?#<%", "a%20b/%C3%A9%26%2B%3F%23%3C%25"), ("a/../b", "a%2F..%2Fb"):
                self.assertEqual(self.locations(key, {}), {f"{self.gateway.endpoint}/{self.bucket}/{path}"})
        for headers, origin in (({"host": "[::1]:80"}, "http://[::1]:80"), ({"host": "<a>/"}, "http://%3Ca%3E%2F"),
                                ({"host": "s3.test", "x-forwarded-proto": "https"}, "https://s3.test"),
                                ({"host": "s3.test", "forwarded": "for=a;proto=https"}, "https://s3.test")):
            self.assertEqual(self.locations("key", headers), {f"{origin}/{self.path}"})
        upload = self.s3.upload(self.path, {1: b""})
        reply = self.s3.post("key", parts_xml({1: b""}), upload, {"host": f"{self.bucket}.s3.test"})
        self.assertEqual(reply.text("Location"), f"http://{self.bucket}.s3.test/key")


if __name__ == "__main__":
    harness.main()
