"""What the gateway serves for the console, without a browser: its files, presigned URLs, and CORS for its origin."""

import itertools
import re
import unittest
import urllib.parse

import api_harness
import consoles
import harness
from api_harness import SECONDS_MAX, Gateway
from s3_harness import Request

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
ALLOWED = "access-control-allow-origin"
ORIGIN, STRANGER = "http://console.test:7690", "http://stranger.test"
ODD_KEYS = ["a/../b", "../b", "a/./b", "a/..", ".", "..", "//", "/a", "a//b/", "%", "%2F", "%zz", "a+b c", "?a=b&c#d",
            "é/日本/🙂", "\\..\\a", "<'\">", "a\tb\nc", "~*!()[];:@$,=", "k" * 896, "é" * 448]


def fetch(gateway, path, method="GET", headers=()):
    """A request without a token."""
    connection = gateway.connection()
    try:
        connection.request(method, path, headers=dict(headers))
        response = connection.getresponse()
        return api_harness.Reply(response.status, response.headers, response.read())
    finally:
        connection.close()


def policy(reply):
    """Its content security policy: directive -> sources."""
    directives = (text.split() for text in reply.headers["Content-Security-Policy"].split(";"))
    return {name: sources for name, *sources in directives}


def cors_headers(reply):
    return [name for name in reply.headers if name.lower().startswith("access-control-")]


class RouteTest(unittest.TestCase):
    _numbers = itertools.count()

    def setUp(self):
        self.site = consoles.shared_site()
        self.gateway = self.site.gateway

    def new_gateway(self, *flags, **options):
        return self.enterContext(Gateway(self.site.users, *flags, **options))

    def new_bucket(self):
        name = f"bucket-{next(self._numbers)}"
        self.site.s3.put(name).expect()
        return name

    def presign(self, method, token=None, gateway=None, headers=(), **fields):
        reply = (gateway or self.gateway).post("presign", {"method": method} | fields, token=token, headers=headers)
        return reply.json()["url"]

    def send(self, method, url, body=b"", headers=(), gateway=None):
        """Always to the gateway, whichever host the URL names."""
        host, _, target = url.partition("//")[2].partition("/")
        return (gateway or self.gateway).send(Request(method, f"/{target}", {"host": host} | dict(headers), [body]))

    def ask(self, method, body=b"", **options):
        return self.send(method, self.presign(method, **options), body)


class Files(RouteTest):
    def paths(self):
        files = [path for path in consoles.SOURCE_DIR.iterdir() if path.suffix in TYPES]
        return {"/" if path.name == "index.html" else f"/console/{path.name}": path
                for path in files if path.name != "eslint.config.js"}

    def test_each_file_is_served_as_it_is_and_all_have_less_than_200_kb(self):
        self.assertIn("/", self.paths())
        size = 0
        for path, file in self.paths().items():
            reply = fetch(self.gateway, path).expect()
            size += len(reply.headers.as_bytes()) + len(reply.body)
            self.assertEqual(reply.body, file.read_bytes(), path)
            self.assertEqual(reply.headers.get_content_type(), TYPES[file.suffix], path)
            self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff", path)
            self.assertIsNone(reply.headers["Set-Cookie"], path)
        self.assertLess(size, 200_000)

    def test_the_policy_allows_only_the_own_files_the_api_and_s3(self):
        expected = dict.fromkeys(["default-src", "base-uri", "form-action", "frame-ancestors", "trusted-types"],
                                 ["'none'"])
        expected |= dict.fromkeys(["script-src", "style-src", "img-src"], ["'self'"])
        expected |= {"connect-src": ["'self'", self.gateway.endpoint], "require-trusted-types-for": ["'script'"]}
        for path in [path for path in self.paths() if not path.endswith((".js", ".css"))]:
            self.assertEqual(policy(fetch(self.gateway, path)), expected, path)

    def test_head_gives_the_length_and_a_query_is_ignored(self):
        page = fetch(self.gateway, "/").body
        reply = fetch(self.gateway, "/", "HEAD").expect()
        self.assertEqual((reply.body, int(reply.headers["Content-Length"])), (b"", len(page)))
        self.assertEqual(fetch(self.gateway, "/?from=mail").expect().body, page)

    def test_no_other_file_is_served_and_none_can_be_written(self):
        for name in "", "nothing.js", "eslint.config.js", "tsconfig.json", "../CMakeLists.txt", "%2e%2e/main.c", "%00":
            self.assertIn(fetch(self.gateway, f"/console/{name}").status, (400, 401, 404), name)
        fetch(self.gateway, "/console").expect("not_found")
        for method in "POST", "PUT", "DELETE":
            self.assertIn(fetch(self.gateway, "/", method).status, (400, 401, 404, 405), method)

    def test_the_port_of_s3_does_not_serve_the_console(self):
        self.gateway.unsigned("GET", "/").expect(403)

    def test_a_value_is_never_served_as_a_page(self):
        self.gateway.post("kv/page.html", b"<script>alert(1)</script>", headers={"Content-Type": "text/html"}).expect()
        headers = self.gateway.get("kv/page.html").expect().headers
        self.assertEqual((headers["Content-Type"], headers["X-Content-Type-Options"]),
                         ("application/octet-stream", "nosniff"))


class Presign(RouteTest):
    def test_urls_make_fill_list_and_delete_a_bucket(self):
        self.ask("PUT", bucket="whole").expect()
        self.ask("PUT", b"data", bucket="whole", key="a/b", parameters={"x-amz-meta-color": "a b&c"}).expect()
        self.assertIn("whole", self.ask("GET").expect().texts("Buckets/Bucket/Name"))
        listed = self.ask("GET", bucket="whole", parameters={"list-type": "2", "delimiter": "/", "prefix": ""})
        self.assertEqual(listed.expect().texts("CommonPrefixes/Prefix"), ["a/"])
        self.assertEqual(self.ask("HEAD", bucket="whole", key="a/b").expect().headers["x-amz-meta-color"], "a b&c")
        self.ask("DELETE", bucket="whole", key="a/b").expect(204)
        self.ask("DELETE", bucket="whole").expect(204)

    def test_an_odd_key_names_its_own_object_in_a_url_that_browsers_keep(self):
        bucket = self.new_bucket()
        for key in ODD_KEYS:
            with self.subTest(key=key[:20]):
                url = self.presign("PUT", bucket=bucket, key=key)
                self.assertRegex(url, r"^[A-Za-z0-9%/:?&=._~-]+$")
                segments = urllib.parse.urlsplit(url).path.lower().replace("%2e", ".").split("/")
                self.assertFalse({".", ".."} & set(segments), url)
                self.send("PUT", url, key.encode()).expect()
                self.assertEqual(self.site.s3.get(f"{bucket}/{key}").expect().body, key.encode())
        listed = self.site.s3.get(bucket, query={"encoding-type": "url"}).texts("Contents/Key")
        self.assertCountEqual(map(urllib.parse.unquote_plus, listed), ODD_KEYS)

    def test_parameters_are_signed_in_the_order_of_their_escaped_names(self):
        parameters = {"z": "", "a-b": "1", "a": "é +&=", "A": "%", "é": "1", "a b": "2", "a.": "3"}
        self.ask("GET", bucket=self.new_bucket(), parameters=parameters).expect()

    def test_a_url_has_only_the_rights_of_its_user_and_no_secret(self):
        mine, other = self.new_bucket(), self.new_bucket()
        for bucket in mine, other:
            self.site.s3.put(f"{bucket}/key", b"old").expect()
        user = self.site.add_user("reader", read=mine)
        url = self.presign("GET", user["token"], bucket=mine, key="key")
        self.assertEqual(self.send("GET", url).expect().body, b"old")
        for secret in user["token"], user["secret_key"]:
            self.assertNotIn(secret, urllib.parse.unquote(url))
        for method, bucket, key in ("PUT", mine, "key"), ("DELETE", mine, "key"), ("GET", other, "key"):
            self.ask(method, token=user["token"], bucket=bucket, key=key).expect(403, "AccessDenied")
        self.ask("PUT", token=user["token"], bucket="further").expect(403, "AccessDenied")
        for token in "", "wrong":
            self.gateway.post("presign", {"method": "GET"}, token=token).expect("unauthorized")

    def test_a_url_is_good_only_for_its_method_key_and_parameters(self):
        bucket = self.new_bucket()
        url = self.presign("GET", bucket=bucket, key="key", parameters={"response-content-type": "a/b"})
        self.send("GET", url).expect(404)
        for method, changed in (("PUT", url), ("GET", url.replace("/key?", "/other?")), ("GET", url + "&acl="),
                                ("GET", url.replace("a%2Fb", "text%2Fhtml"))):
            self.send(method, changed).expect(403, "SignatureDoesNotMatch")

    def test_a_url_expires(self):
        for fields, seconds in ({}, 900), ({"expires": "1h"}, 3600), ({"expires": "168h"}, 604800):
            url = self.presign("GET", **fields)
            self.assertRegex(url, f"X-Amz-Expires={seconds}(&|$)")
            self.send("GET", url).expect()
        url = self.presign("GET", expires="1s")
        harness.wait_until(lambda: self.send("GET", url).status == 403, SECONDS_MAX, "the URL expires")

    def test_a_url_ends_with_the_key_of_its_token_and_with_no_other(self):
        old = self.site.add_user("rotating")
        new = self.gateway.post("user/rotate/rotating").json()
        old_url, new_url = (self.presign("GET", key["token"]) for key in (old, new))
        self.send("GET", old_url).expect()
        self.gateway.post("user/revoke/rotating", access_key=old["access_key"]).expect()
        harness.wait_until(lambda: self.send("GET", old_url).status == 403, SECONDS_MAX, "the old URL ends")
        self.send("GET", new_url).expect()
        self.gateway.post("presign", {"method": "GET"}, token=old["token"]).expect("unauthorized")

    def test_a_bad_body_is_refused(self):
        fields = [{"method": "get"}, {"method": "GET\n/other"}, {"method": None}, {"method": 1}, {"unknown": 1},
                  {"key": "without a bucket"}, {"bucket": 1}, {"bucket": "a/b"}, {"bucket": "a?b"}, {"bucket": ".."},
                  {"bucket": "abc", "key": 1}, {"bucket": "abc", "key": "a\0b"},
                  {"parameters": []}, {"parameters": {"a": 1}}, {"parameters": {"a": "v" * 100_000}},
                  {"parameters": {f"p{number}": "" for number in range(5000)}},
                  {"parameters": {"X-Amz-Expires": "9999999"}}, {"parameters": {"X-Amz-Signature": "0"}},
                  {"expires": "0s"}, {"expires": "-1s"}, {"expires": "soon"}, {"expires": 60}]
        for body in b"", b"{", b"[]", b"{}", b"\xff", *({"method": "GET"} | each for each in fields):
            with self.subTest(body=str(body)[:80]):
                self.assertTrue(self.gateway.post("presign", body).json("invalid")["message"])
        for each in {"expires": "169h"}, {"bucket": "abc", "key": "k" * 20_000}:
            self.gateway.post("presign", {"method": "GET"} | each).expect("too_big")
        self.assertEqual(self.gateway.get("presign").status, 405)


class Addresses(RouteTest):
    def test_without_s3_the_error_names_the_flag_and_the_page_may_reach_only_the_api(self):
        alone = self.new_gateway()
        self.assertIn("--s3", alone.post("presign", {"method": "GET"}).json("invalid")["message"])
        self.assertEqual(policy(fetch(alone, "/"))["connect-src"], ["'self'"])

    def test_s3_url_leads_to_another_gateway(self):
        for url in self.gateway.endpoint, "https://s3.test", "https://s3.test/":
            front = self.new_gateway("--s3-url", url)
            self.assertEqual(policy(fetch(front, "/"))["connect-src"], ["'self'", url.rstrip("/")])
            signed = self.presign("GET", gateway=front)
            self.assertTrue(signed.startswith(url.rstrip("/") + "/?"), signed)
            self.send("GET", signed).expect()

    def test_s3_url_is_signed_as_browsers_send_it(self):
        for url, origin in ("https://S3.test:443", "https://s3.test"), ("http://s3.test:80", "http://s3.test"):
            signed = self.presign("GET", gateway=self.new_gateway("--s3-url", url))
            self.send("GET", f"{origin}/?{signed.partition('?')[2]}").expect()

    def test_a_bad_s3_url_is_refused_at_the_start(self):
        for url in "s3.test", "ftp://s3.test", "http://", "http://s3.test/path", "http://s3.test; script-src *":
            command = [harness.program("areg-gateway"), "serve", "--users-key", self.site.users.key_file,
                       "--api", "127.0.0.1:0", "--s3-url", url]
            result = harness.run(command, self.site.cluster.seeds)
            self.assertEqual(result.returncode, 2, url)
            self.assertIn(b"--s3-url", result.stderr)

    def test_s3_has_the_host_name_by_which_the_client_has_reached_the_api(self):
        port = self.gateway.address.rpartition(":")[2]
        for host, name in ("gw.test:7690", "gw.test"), ("gw.test", "gw.test"), ("[::1]:7690", "[::1]"):
            url = self.presign("GET", headers={"Host": host})
            self.assertTrue(url.startswith(f"http://{name}:{port}/?"), url)
            self.send("GET", url).expect()

    def test_an_odd_host_gets_into_neither_the_policy_nor_a_url(self):
        plain = policy(fetch(self.gateway, "/"))
        for host in "", "a; script-src *", "a b", "*", "a/b?", "a@b", "'unsafe-inline'", "a,b", "[::1", "a" * 3000:
            with self.subTest(host=host[:20]):
                page = fetch(self.gateway, "/", headers={"Host": host})
                if page.status == 200:
                    self.assertEqual(policy(page) | {"connect-src": plain["connect-src"]}, plain)
                    self.assertLessEqual(set(policy(page)["connect-src"]), set(plain["connect-src"]))
                reply = self.gateway.post("presign", {"method": "GET"}, headers={"Host": host})
                if reply.status != 400:
                    self.assertTrue(reply.json()["url"].startswith(self.gateway.endpoint), reply.body)

    def test_with_tls_the_page_and_its_urls_use_https(self):
        secure = self.new_gateway(s3=True, tls=True)
        self.assertEqual(policy(fetch(secure, "/").expect())["connect-src"], ["'self'", f"https://{secure.address}"])
        url = self.presign("GET", gateway=secure)
        self.assertTrue(url.startswith(f"https://{secure.address}/?"), url)
        self.send("GET", url, gateway=secure).expect()


class Origins(RouteTest):
    def setUp(self):
        super().setUp()
        self.bucket = self.new_bucket()
        self.site.s3.put(f"{self.bucket}/key", b"data").expect()

    def url(self, method, key="key", **options):
        return self.presign(method, bucket=self.bucket, key=key, parameters={"x-areg-origin": ORIGIN}, **options)

    def preflight(self, url, origin, method="PUT"):
        return self.send("OPTIONS", url, headers={"origin": origin, "access-control-request-method": method,
                                                  "access-control-request-headers": "content-type"})

    def test_the_signed_origin_passes_the_preflight_and_reads_replies_and_errors(self):
        reply = self.preflight(self.url("PUT"), ORIGIN).expect()
        self.assertEqual(reply.headers[ALLOWED], ORIGIN)
        self.assertIn("PUT", reply.headers["access-control-allow-methods"])
        self.assertIn("content-type", reply.headers["access-control-allow-headers"])
        nobody = self.site.add_user("nobody")["token"]
        for method, url, status in (("PUT", self.url("PUT"), 200), ("GET", self.url("GET", "missing"), 404),
                                    ("GET", self.url("GET", token=nobody), 403)):
            headers = self.send(method, url, headers={"origin": ORIGIN}).expect(status).headers
            self.assertEqual(headers[ALLOWED], ORIGIN)
            self.assertRegex(headers["access-control-expose-headers"], re.compile(r"\*|etag", re.IGNORECASE))

    def test_another_origin_gets_no_cors_even_with_the_url(self):
        for origin in STRANGER, ORIGIN + "0", ORIGIN[:-1], "null":
            self.assertEqual(cors_headers(self.preflight(self.url("PUT"), origin).expect(403)), [])
            self.assertEqual(cors_headers(self.send("GET", self.url("GET"), headers={"origin": origin})), [])

    def test_a_changed_origin_breaks_the_signature(self):
        url = self.url("GET").replace(urllib.parse.quote(ORIGIN, ""), urllib.parse.quote(STRANGER, ""))
        self.send("GET", url, headers={"origin": STRANGER}).expect(403, "SignatureDoesNotMatch")

    def test_the_parameter_without_a_signature_opens_no_public_bucket_to_pages(self):
        self.site.s3.put(self.bucket, query={"acl": ""}, headers={"x-amz-acl": "public-read-write"}).expect()
        self.site.s3.put(f"{self.bucket}/key", b"data", headers={"x-amz-acl": "public-read"}).expect()
        url = f"{self.gateway.endpoint}/{self.bucket}/key?x-areg-origin={urllib.parse.quote(STRANGER, '')}"
        self.assertEqual(cors_headers(self.send("GET", url, headers={"origin": STRANGER}).expect()), [])
        self.assertEqual(cors_headers(self.preflight(url, STRANGER).expect(403)), [])
        # A part of a signature must not pass the preflight as signed, and then write as a stranger.
        for part in "X-Amz-Signature=0", "X-Amz-Algorithm=AWS4-HMAC-SHA256", "X-Amz-Credential=a", "Signature=0":
            with self.subTest(part=part):
                reply = self.send("GET", f"{url}&{part}", headers={"origin": STRANGER})
                self.assertFalse(reply.status == 200 and cors_headers(reply))
                for method in "PUT", "DELETE":
                    if self.preflight(f"{url}&{part}", STRANGER, method).status == 200:
                        self.send(method, f"{url}&{part}", headers={"origin": STRANGER})
                self.assertEqual(self.site.s3.get(f"{self.bucket}/key").expect().body, b"data")

    def test_the_api_and_the_files_never_send_cors_headers(self):
        for origin in STRANGER, self.gateway.url:
            headers = {"Origin": origin, "Access-Control-Request-Method": "POST"}
            replies = [fetch(self.gateway, path, method, headers) for method in ("GET", "OPTIONS")
                       for path in ("/", "/v1/health", "/v1/me", "/v1/presign", f"/v1/me?x-areg-origin={origin}")]
            replies += [self.gateway.get("me", headers=headers).expect(),
                        self.gateway.post("presign", {"method": "GET"}, headers=headers).expect()]
            self.assertEqual([name for reply in replies for name in cors_headers(reply)], [])


if __name__ == "__main__":
    harness.main()
