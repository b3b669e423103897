"""What browsers need from the S3 gateway: CORS and form uploads, by raw requests and in Chromium."""

import http.server
import json
import pathlib
import queue
import shutil
import struct
import subprocess
import threading
import unittest
import zlib

import harness
from s3_harness import (LARGE, MIB, SMALL, Connection, GatewayTest, Request, checksum, cors, etag, form, statement,
                        tagging)

CHROMIUM = shutil.which("chromium")
CORS = {"cors": ""}
ORIGIN = "https://app.example"
ALLOWED = "access-control-allow-origin"


class Cors(GatewayTest):
    def preflight(self, origin, method, headers=""):
        fields = {"host": self.gateway.address, "origin": origin, "access-control-request-method": method,
                  "access-control-request-headers": headers}
        return self.gateway.send(Request("OPTIONS", f"/{self.path}?uploadId=1&X-Amz-Signature=0", fields, []))

    def test_a_preflight_passes_only_if_one_rule_has_its_origin_method_and_headers(self):
        self.preflight(ORIGIN, "PUT").expect(403)
        rules = cors({"AllowedOrigin": "https://*.example", "AllowedMethod": "PUT", "AllowedHeader": "x-amz-*",
                      "MaxAgeSeconds": 60}, {"AllowedOrigin": "*", "AllowedMethod": "GET"})
        self.s3.put(self.bucket, rules, CORS).expect()
        self.assert_headers(self.preflight(ORIGIN, "PUT", "X-Amz-Date, x-amz-acl").expect(),
                            {ALLOWED: ORIGIN, "access-control-max-age": "60"})
        self.assert_headers(self.preflight("http://other", "GET").expect(),
                            {ALLOWED: "*", "access-control-allow-credentials": None})
        for asked in ((ORIGIN + ".evil", "PUT"), ("http://app.example", "PUT"), (ORIGIN, "DELETE"),
                      (ORIGIN, "PUT", "x-amz-date, range"), (ORIGIN, "GET", "x-amz-date")):
            self.assert_headers(self.preflight(*asked).expect(403), {ALLOWED: None})
        self.s3.delete(self.bucket, query=CORS).expect(204)
        self.preflight(ORIGIN, "GET").expect(403)

    def test_a_page_can_read_errors_too_and_a_rule_gives_no_permission(self):
        self.s3.put(self.bucket, cors({"AllowedOrigin": ORIGIN, "AllowedMethod": "GET"}), CORS).expect()
        for request, status in ((self.s3.presign(4, "GET", self.path), 404),
                                (self.s3.presign(4, "GET", self.path, age_s=600), 403),
                                (Request("GET", f"/{self.path}", {"host": self.gateway.address}, []), 403)):
            request.headers["origin"] = ORIGIN
            self.assert_headers(self.gateway.send(request).expect(status), {ALLOWED: ORIGIN})
        self.assertIn("Origin", self.s3.get(self.bucket).headers["vary"])

    def test_bad_rules_are_refused(self):
        good = {"AllowedOrigin": "*", "AllowedMethod": "GET"}
        for rules in ([], [{"AllowedOrigin": "*"}], [good | {"AllowedMethod": "PATCH"}], [good] * 101,
                      [good | {"AllowedOrigin": "*.*"}], [good | {"ExposeHeader": "a\r\nset-cookie: b"}]):
            self.s3.put(self.bucket, cors(*rules), CORS).expect(400)
        self.s3.get(self.bucket, query=CORS).expect(404, "NoSuchCORSConfiguration")


class Forms(GatewayTest):
    def setUp(self):
        super().setUp()
        self.s3.put(self.path, b"old").expect()

    def post(self, fields=(), data=b"new", version=4, **options):
        return self.gateway.send(self.s3.form(version, self.bucket, {"key": "key"} | dict(fields), data, **options))

    def test_a_form_of_either_version_stores_its_file_with_its_fields(self):
        headers = {"content-type": "text/x-a", "x-amz-meta-a": "b"}
        for version, data in (4, LARGE), (2, SMALL), (4, b""), (2, b"\r\n--boundar\r\n\r"):
            reply = self.post(headers | {"tagging": tagging({"c": "d"}).decode()}, data, version).expect(204)
            self.assert_headers(reply, {"etag": etag(data), "location": f"{self.gateway.endpoint}/{self.path}"})
            self.assert_headers(self.assert_holds(data), headers | {"x-amz-tagging-count": "1"})

    def test_the_reply_is_the_one_that_the_form_asks_for(self):
        reply = self.post({"key": "in/${filename}", "success_action_status": "201"},
                          conditions=[["starts-with", "$key", "in/"], {"success_action_status": "201"}])
        self.assertEqual(reply.expect(201).text("Key"), "in/a <b>.txt")
        location = self.post({"success_action_redirect": ORIGIN + "/?a"}).expect(303).headers["location"]
        self.assertEqual(location, f"{ORIGIN}/?a&bucket={self.bucket}&key=key&etag=%22{etag(b'new')[1:-1]}%22")
        self.post({"success_action_redirect": ORIGIN + "\r\nset-cookie: a=b"}).expect(204)

    def test_a_form_that_breaks_its_policy_replaces_nothing(self):
        key, image = {"key": "key"}, ["starts-with", "$content-type", "image/"]
        for version in 2, 4:
            for fields, conditions in (({}, [{"key": "other"}]), ({}, [["starts-with", "$key", "in/"]]), ({}, []),
                                       ({"x-amz-meta-a": "b"}, [key]), ({}, [key, {"bucket": "other"}]),
                                       ({"content-type": "image/png, text/html"}, [key, image]), ({}, [key, image])):
                self.post(fields, version=version, conditions=conditions).expect(403, "AccessDenied")
            self.post(version=version, valid_s=-5).expect(403, "AccessDenied")
        for data, code in (b"n", "EntityTooSmall"), (LARGE, "EntityTooLarge"), (LARGE[: MIB + 1], "EntityTooLarge"):
            self.post(data=data, conditions=[key, ["content-length-range", 2, MIB]]).expect(400, code)
        self.post(conditions=[key, ["matches", "$key", "key"]]).expect(400, "InvalidPolicyDocument")
        self.assert_holds(b"old")

    def test_a_form_has_only_the_rights_of_its_signer(self):
        forger = self.gateway.client()
        forger.user = forger.user | {"secret_key": "other"}
        for version in 2, 4:
            self.gateway.send(forger.form(version, self.bucket, {"key": "key"})).expect(403, "SignatureDoesNotMatch")
            self.gateway.send(self.gateway.client("reader").form(version, self.bucket, {"key": "key"})).expect(403)
        self.gateway.send(form(self.gateway, self.bucket, {"key": "key"})).expect(403, "AccessDenied")
        self.assert_holds(b"old")

    def test_a_form_that_is_cut_damaged_or_too_long_replaces_nothing(self):
        for data in SMALL, LARGE:
            request = self.s3.form(4, self.bucket, {"key": "key"}, data)
            with Connection(self.gateway, request) as connection:
                connection.send(request.head() + request.body[:-100])
            request.frames = [request.body[:-100]]
            self.gateway.send(request).expect(400, "MalformedPOSTRequest")
            self.post({"x-amz-checksum-sha256": checksum("sha256", b"other")}, data).expect(400, "BadDigest")
        for fields in {f"x-ignore-{i}": "" for i in range(64)}, {"x-ignore-a": "a" * (24 << 10)}:
            self.post(fields).expect(400, "MaxPostPreDataLengthExceededError")
        self.post({"x-amz-object-lock-mode": "COMPLIANCE"}).expect(501)
        self.gateway.await_metric("connections", 0)
        self.assert_holds(b"old")


def png(width):
    chunks = b"IHDR" + struct.pack(">2I5B", width, 1, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(bytes(width + 1)), b"IEND"
    framed = ((len(chunk) - 4).to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4) for chunk in chunks)
    return b"\x89PNG\r\n\x1a\n" + b"".join(framed)


class Application(http.server.BaseHTTPRequestHandler):
    """Serves the page and its plan, and takes the page's result."""

    def do_GET(self):
        is_plan = self.path == "/plan"
        self.send_response(200)
        self.send_header("Content-Type", "application/json" if is_plan else "text/html")
        self.end_headers()
        page = pathlib.Path(__file__).with_name("upload.html")
        self.wfile.write(json.dumps(self.server.plan).encode() if is_plan else page.read_bytes())

    def do_POST(self):
        self.server.results.put(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@unittest.skipUnless(CHROMIUM, "there is no chromium; run scripts/setup.sh --tests")
class Chromium(GatewayTest):
    def browse(self, server):
        profile = self.enterContext(harness.Workspace("s3-chromium")).dir
        command = [CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--no-proxy-server",
                   "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-background-networking",
                   "--remote-debugging-port=0", f"--user-data-dir={profile}", f"http://127.0.0.1:{server.server_port}"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              preexec_fn=harness._end_with_parent) as browser:
            try:
                return server.results.get(timeout=120)
            finally:
                browser.terminate()
                browser.communicate(timeout=60)  # All of its processes hold the pipe.

    def url(self, *arguments, **options):
        return self.gateway.endpoint + self.s3.presign(4, *arguments, **options).target

    def test_a_page_of_another_origin_uploads_in_three_ways_and_shows_a_public_image(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        origin = f"http://127.0.0.1:{server.server_port}"
        rule = {"AllowedOrigin": origin, "AllowedHeader": "*", "ExposeHeader": "ETag"}
        self.s3.put(self.bucket, cors(*(rule | {"AllowedMethod": each} for each in ("PUT", "POST"))), CORS).expect()
        policy = {"Statement": statement("GetObject", f"{self.bucket}/public/*")}
        self.s3.put(self.bucket, json.dumps(policy).encode(), {"policy": ""}).expect(204)
        for key in "public/image", "image":
            self.s3.put(f"{self.bucket}/{key}", png(7), headers={"content-type": "image/png"}).expect()
        upload, closed = self.s3.upload(f"{self.bucket}/parts"), self.new_bucket()
        server.results, server.plan = queue.Queue(), {
            "put": self.url("PUT", f"{self.bucket}/put"),
            "putWithoutRules": self.url("PUT", f"{closed}/put"),
            "parts": [self.url("PUT", f"{self.bucket}/parts", query=upload | {"partNumber": n}) for n in (1, 2)],
            "complete": self.url("POST", f"{self.bucket}/parts", query=upload),
            "bucket": f"{self.gateway.endpoint}/{self.bucket}",
            "fields": self.s3.sign_form(4, self.bucket, {"key": "in/${filename}"}, [["starts-with", "$key", "in/"]]),
        }
        self.assertEqual(self.browse(server), {"put": 200, "putWithoutRules": "TypeError", "parts": 200, "form": 204,
                                               "publicWidth": 7, "privateWidth": "EncodingError"})
        self.assert_headers(self.assert_holds(b"put", f"{self.bucket}/put"), {"content-type": "text/x-a"})
        self.assert_holds(b"p" * 5 * MIB + b"end", f"{self.bucket}/parts")
        self.assert_holds(b"f" * MIB, f"{self.bucket}/in/é 1.txt")
        self.assertEqual(self.s3.keys(closed), [])


if __name__ == "__main__":
    harness.main()
