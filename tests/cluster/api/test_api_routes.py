"""The HTTP API does what its OpenAPI file describes, also with curl, with TLS, and when either end stops."""

import base64
import functools
import http.client
import itertools
import json
import re
import socket
import unittest
import urllib.parse

import api_harness
import harness
from api_harness import Gateway
from api_requests import MIB, SAMPLES, Exchange, await_waiting, begin, head, metric, real_routes
from harness import must

SPEC = json.loads((harness.SOURCE_DIR / "docs/reference/openapi.json").read_text())
TYPES = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool}

chance = harness.seeded_random()


def resolve(node):
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return SPEC["components"][kind][name]


def operations():
    """The method, the route, and all parameters of each operation in the file."""
    for path, item in SPEC["paths"].items():
        for method in item.keys() - {"parameters"}:
            parameters = item.get("parameters", []) + item[method].get("parameters", [])
            yield method.upper(), path.removeprefix("/v1/"), [resolve(each) for each in parameters]


def has_key(parameters):
    return any(each["name"] == "key" for each in parameters)


def check(value, schema):
    """Stricter than OpenAPI: each field must be described, unless its object allows others."""
    schema = resolve(schema)
    if not schema:
        return
    if value is None and schema.get("nullable"):
        return
    if "oneOf" in schema:
        return check(value, next(each for each in schema["oneOf"] if TYPES[resolve(each)["type"]] is type(value)))
    assert type(value) is TYPES[schema["type"]], f"{value!r} is not a {schema}"
    assert value in schema.get("enum", [value]), f"{value!r} is not a {schema}"
    assert "pattern" not in schema or re.search(schema["pattern"], value), f"{value!r} is not a {schema}"
    if schema["type"] == "array":
        for element in value:
            check(element, schema["items"])
    if schema["type"] == "object":
        assert set(schema.get("required", [])) <= value.keys(), (value, schema)
        for name in value:
            described = schema.get("properties", {}).get(name, schema.get("additionalProperties", False))
            assert described is not False, (name, schema)
            check(value[name], described)


def bytes_of(document, name):
    """A field in either spelling. Text must not come in base64."""
    if name in document:
        return document[name].encode()
    data = base64.b64decode(document[f"{name}_base64"], validate=True)
    assert re.search(rb"[\0-\x1f\x7f]", data) or data.decode(errors="ignore").encode() != data, document
    return data


@functools.cache
def shared_users():
    return api_harness.Users(unittest.enterModuleContext(api_harness.new_cluster()))


class WithGateway(unittest.TestCase):
    def setUp(self):
        self.api = self.enterContext(Gateway(shared_users()))

    def begin(self, *arguments, **options):
        return self.enterContext(begin(self.api, *arguments, **options))


class OpenApi(WithGateway):
    def assert_described(self, method, route, reply, error=None):
        responses = SPEC["paths"][f"/v1/{route}"][method.lower()]["responses"]
        response = resolve(responses["default" if error else "200"])
        reply.expect(error)
        self.assertIn("no-store", reply.headers["Cache-Control"])
        self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff")
        for name, header in response.get("headers", {}).items():
            self.assertTrue(name in reply.headers or not header.get("required"), name)
        ((content_type, content),) = response["content"].items()
        self.assertEqual(reply.headers.get_content_type(), content_type)
        if content_type == "application/json":
            check(json.loads(reply.body), content["schema"])

    def test_the_file_and_the_gateway_have_the_same_routes(self):
        described = {(method, re.sub(r"/\{\w+\}", "", route)) for method, route, _ in operations()}
        self.assertEqual(described, real_routes())

    def test_every_reference_has_its_component_and_every_component_is_used(self):
        used = set(re.findall(r'"#/components/(\w+)/(\w+)"', json.dumps(SPEC))) | {("securitySchemes", "token")}
        self.assertEqual(used, {(kind, name) for kind, names in SPEC["components"].items() for name in names})

    def test_each_route_takes_exactly_the_described_parameters(self):
        for method, route, parameters in operations():
            with self.subTest(method=method, route=route):
                reply = self.api.request(method, route.format(name="a"), surplus=1)
                allowed = set(re.findall(r"\w+", reply.json("invalid")["message"].rpartition(":")[2])) - {"none"}
                self.assertEqual(allowed, {each["name"] for each in parameters if each["in"] != "header"})

    def test_each_required_parameter_is_missed(self):
        for method, route, parameters in operations():
            required = [each["name"] for each in parameters if each["in"] == "query" and each.get("required")]
            for name in required:
                with self.subTest(method=method, route=route, name=name):
                    others = "&".join(f"{other}={1.1 if other == 'tag' else 1}" for other in required if other != name)
                    reply = self.api.request(method, f"{route.format(name='a')}?{others}".rstrip("?"))
                    self.assertIn(f"{name} is missing", reply.json("invalid")["message"])

    def test_other_methods_are_refused(self):
        for path, item in SPEC["paths"].items():
            for method in {"get", "post", "put", "delete", "patch"} - item.keys():
                with self.subTest(method=method, path=path):
                    reply = self.api.request(method.upper(), path.removeprefix("/v1/").format(name="a"))
                    self.assertEqual(reply.expect("invalid").status, 405)

    def test_routes_with_a_key_reply_as_described(self):
        self.assertEqual({(sample.method, sample.route) for sample in SAMPLES},
                         {(method, route) for method, route, parameters in operations() if has_key(parameters)})
        for sample, in_path in itertools.product(SAMPLES, [False, True]):
            with self.subTest(route=str(sample), in_path=in_path):
                key = f"described/{sample} {in_path}"
                options = sample.prepare(self.api, key=key) | {"key": key, "in_path": in_path}
                self.assert_described(sample.method, sample.route, sample.ask(self.api, "", **options), "unauthorized")
                self.assert_described(sample.method, sample.route, sample.ask(self.api, **options))

    def test_jobs_and_leases_have_at_most_the_described_size(self):
        for route in "lease/acquire", "queue/push":
            body = resolve(SPEC["paths"][f"/v1/{route}"]["post"]["requestBody"])
            size = body["content"]["application/octet-stream"]["schema"]["maxLength"]
            self.assertIn("64 KiB", self.api.post(f"{route}/size/{route}", bytes(size + 1)).json("too_big")["message"])
            self.api.post(f"{route}/size/{route}", bytes(size)).expect()

    def test_jobs_in_every_state_are_listed_as_described(self):
        for delay in "0s", "0s", "1h":
            self.api.post("queue/push/states", b"\xff", delay=delay).expect()
        self.api.post(f"queue/release/states?token={self.api.post('queue/take/states').json()['token']}").expect()
        self.api.post("queue/take/states", max_attempts=1, lease="1h").expect()
        self.api.post("queue/push/states", b"text").expect()
        reply = self.api.get("queue/jobs/states")
        self.assert_described("GET", "queue/jobs", reply)
        self.assertCountEqual([job["state"] for job in reply.json()["jobs"]],
                              SPEC["components"]["schemas"]["Job"]["properties"]["state"]["enum"])

    def test_all_other_routes_take_the_described_bodies_and_reply_as_described(self):
        def ask(method, route, body=None, error=None, **parameters):
            if body:
                operation = SPEC["paths"][f"/v1/{route}"][method.lower()]
                check(body, resolve(operation["requestBody"])["content"]["application/json"]["schema"])
            reply = self.api.request(method, route.format(name="ann"), body, **parameters)
            self.assert_described(method, route, reply, error)
            asked.add((method, route))
            return reply.json(error)

        asked = set()
        self.api = self.enterContext(Gateway(shared_users(), "--s3-url", "http://127.0.0.1:1"))
        absent = [{"key": "other/a", "tag": None}, {"key_base64": "/w==", "tag": None}]
        read = {"keys": [{"key": "other/a"}, {"key_base64": "b3RoZXIv/w=="}, {"key": "other/none"}]}
        commit = {
            "reads": absent, "conditions": absent, "request": "other/request", "reply_base64": "/w==", "keep": "1h",
            "writes": [{"key": "other/a", "value": "a", "ttl": "1h"}, {"key": "other/b", "delete": True},
                       {"key_base64": "b3RoZXIv/w==", "value_base64": "/w=="}],
            "jobs": [{"queue": "other/q", "value": "a", "delay": "1s", "long": True},
                     {"queue_base64": "/v8=", "value_base64": "/w==", "partitions": 2, "order_key": "a"}],
        }
        for route, body in ("commit", commit), ("commit", commit), ("read", read):
            ask("POST", f"txn/{route}", body)
        ask("POST", "txn/read", read | {"request": "other/request"})
        ask("POST", "txn/read", read | {"reads": absent}, "conflict")
        ask("POST", "txn/commit", {"conditions": absent}, "stale")
        ask("GET", "kv", error="not_found", key="other/none")
        ask("GET", "keys", prefix="other/", values="true")
        ask("GET", "watch", error="invalid", prefix="other/", key="other/a")
        rights = {"admin": False, "create_buckets": True, "read": "a", "append": "b", "write": "c-*",
                  "rights": [{"access": "read", "prefix": "a"},
                             {"access": "write", "pool": "p", "prefix_base64": "/w=="}]}
        first = ask("POST", "user/add/{name}", rights)
        ask("POST", "user/set/{name}", rights)
        ask("POST", "user/rotate/{name}")
        for route in "users", "me", "health", "cluster":
            ask("GET", route)
        ask("POST", "presign", {"method": "GET", "bucket": "abc", "key": "k", "parameters": {"a": ""}, "expires": "1h"})
        ask("POST", "user/revoke/{name}", access_key=first["access_key"])
        ask("POST", "user/delete/{name}")
        self.assertLessEqual({(method, route) for method, route, parameters in operations() if not has_key(parameters)},
                             asked)


class Http(WithGateway):
    def curl(self, route, *flags, stdin=b""):
        command = ["curl", "-q", "-sS", "--fail-with-body", "--noproxy", "*", "--path-as-is", *flags,
                   "-H", f"Authorization: Bearer {self.api.users.admin}", f"{self.api.url}/v1/{route}"]
        return must(harness.run(command, stdin=stdin)).stdout

    def test_keys_of_any_bytes_make_the_round_trip_with_curl(self):
        keys = [b"a//b", b"../x", b"a/./b/../c", b"/", b"a/", b"..", b"%2F", b"a\0b", b"\0", b"a b+c", b"?x=1&y#z",
                b'"\\\r\n', "größe/😀".encode(), b"\xed\xa0\x80", b"\xc0\xaf", bytes(range(256)), b"\xff" * 1024,
                chance.randbytes(1024)]
        cluster = self.api.users.cluster
        must(cluster.reconfig("pool", "create", "bytes", "--shards", 1, "--code", "repl:3"))
        for key in keys:
            with self.subTest(key=key[:40]):
                forms = (f"kv/{urllib.parse.quote(key)}?pool=bytes", f"kv/{urllib.parse.quote(key, '')}?pool=bytes",
                         f"kv?pool=bytes&key={urllib.parse.quote_plus(key)}")
                for number, (to, back) in enumerate(zip(forms, forms[1:] + forms[:1])):
                    self.curl(to, "--data-binary", "@-", stdin=key + bytes([number]))
                    self.assertEqual(self.curl(back), key + bytes([number]))
        entries = json.loads(self.curl("keys?pool=bytes&values=true"))["entries"]
        self.assertEqual([(bytes_of(each, "key"), bytes_of(each, "value")) for each in entries],
                         [(key, key + b"\2") for key in sorted(keys)])
        self.assertEqual(must(cluster.areg("get", "--pool", "bytes", "a b+c")).stdout, b"a b+c\2")
        self.assertEqual(self.curl("kv/a%20b+c?pool=bytes"), b"a b+c\2")

    def test_bytes_come_back_from_transactions_jobs_records_and_watches(self):
        data = bytes(range(256)) + b"\n\nevent: put\n"
        text = base64.b64encode(data).decode()
        watch = self.begin("GET", "watch", key=data)
        watch.until_current()
        self.api.post("txn/commit", {"writes": [{"key_base64": text, "value_base64": text}],
                                     "jobs": [{"queue": "bytes/queue", "value_base64": text}]}).expect()
        self.api.post("log/append/bytes/log", data).expect()
        for document in (watch.event()[1], self.api.post("queue/take/bytes/queue").json(),
                         self.api.post("txn/read", {"keys": [{"key_base64": text}]}).json()["entries"][0],
                         self.api.get("log/read/bytes/log").json()["records"][0],
                         self.begin("GET", "log/follow/bytes/log").event()[1]):
            self.assertEqual(bytes_of(document, "value"), data)

    def test_put_and_delete_work_like_their_posts(self):
        tag = json.loads(self.curl("kv/method?ttl=1h", "-X", "PUT", "--data-binary", "a"))["tag"]
        self.assertEqual(self.api.get("stat/method").json().keys(), {"tag", "bytes", "ttl_ms"})
        self.api.request("PUT", "kv/method", b"b", headers={"If-None-Match": "*"}).expect("stale")
        self.api.request("DELETE", "kv/method", headers={"If-Match": '"7.1"'}).expect("stale")
        self.curl("kv/method", "-X", "DELETE", "-H", f'If-Match: "{tag}"')
        self.api.get("kv/method").expect("not_found")

    def test_bodies_may_come_in_chunks(self):
        for data in b"", b"small", chance.randbytes(3 * MIB + 1):
            self.curl("kv/chunks", "-T", "-", stdin=data)
            self.assertTrue(self.curl("kv/chunks") == data)
        pieces = iter([b'{"keys": [{"ke', b'y": "chunks/none"}', b"]}"])
        self.assertEqual(self.api.post("txn/read", pieces).json()["entries"], [{"key": "chunks/none", "tag": None}])

    def test_a_client_that_expects_100_continue_gets_it_only_if_its_head_is_good(self):
        def first_line(length, **options):
            headers = {"Expect": "100-continue", "Content-Length": length}
            exchange = self.enterContext(Exchange(self.api, head(self.api, "POST", "kv/expect", headers=headers,
                                                                 **options)))
            with exchange.socket.makefile("rb", 0) as file:
                return exchange, file.readline() + file.readline()

        exchange, lines = first_line(5)
        self.assertEqual(lines, b"HTTP/1.1 100 Continue\r\n\r\n")
        exchange.send(b"hello")
        exchange.reply().expect()
        self.assertIn(b" 401 ", first_line(5, token="wrong")[1])
        self.assertIn(b" 413 ", first_line(16 * MIB + 1)[1])
        self.assertEqual(self.api.get("kv/expect").body, b"hello")

    def test_a_body_that_is_cut_short_has_no_effect(self):
        for headers, body in ({"Content-Length": 5}, b"hell"), ({"Transfer-Encoding": "chunked"}, b"5\r\nhello\r\n"):
            with Exchange(self.api, head(self.api, "POST", "kv/cut", headers=headers) + body):
                self.api.await_metric("connections", 1)
            self.api.await_metric("connections", 0)
            self.api.get("kv/cut").expect("not_found")

    def test_a_hang_up_that_arrives_with_the_last_bytes_ends_the_request_without_the_idle_timeout(self):
        request = head(self.api, "POST", "kv/cut", headers={"Content-Length": 5})
        with Gateway(self.api.users, "--idle-timeout", "1h") as api:
            api.pause()
            exchanges = [self.enterContext(Exchange(api, part)) for part in (request + b"hell", request[:-4])]
            for exchange in exchanges:
                exchange.socket.shutdown(socket.SHUT_WR)
            api.resume()
            self.assertEqual([exchange.socket.recv(1) for exchange in exchanges], [b"", b""])

    def test_one_connection_serves_pipelined_requests_in_order_also_after_errors(self):
        count = head(self.api, "POST", "counter/pipeline", headers={"Content-Length": 0})
        with Exchange(self.api, count + head(self.api, "GET", "kv/none") + count) as exchange:
            with exchange.socket.makefile("rb") as file:
                replies = []
                for _ in range(3):
                    file.readline()
                    replies.append(json.loads(file.read(int(http.client.parse_headers(file)["Content-Length"]))))
        self.assertEqual([reply.get("count") or reply["error"] for reply in replies], ["1", "not_found", "2"])

    def test_values_and_records_of_16_mib_come_back_and_larger_ones_are_refused(self):
        data = chance.randbytes(16 * MIB)
        self.curl("kv/large/value", "--data-binary", "@-", stdin=data)
        self.api.post("kv/large/value", data + b"x").expect("too_big")
        self.assertTrue(self.curl("kv/large/value") == data)
        self.api.post("log/append/large-log", data).expect()
        for document in (self.api.get("keys", prefix="large/", values="true").json()["entries"][0],
                         self.api.post("txn/read", {"keys": [{"key": "large/value"}]}).json()["entries"][0],
                         self.api.get("log/read/large-log").json()["records"][0],
                         self.begin("GET", "watch/large/value").event()[1]):
            self.assertTrue(bytes_of(document, "value") == data)

    def test_pages_of_large_values_are_short_and_miss_nothing(self):
        keys, listed, page = [f"pages/{i}" for i in range(8)], [], {"more": True}
        for key in keys:
            self.api.post("kv", b"v" * 400_000, key=key).expect()
        while page["more"]:
            after = {"after": listed[-1]} if listed else {}
            page = self.api.get("keys", prefix="pages/", values="true", **after).json()
            self.assertLessEqual(len(page["entries"]), 3)
            listed += [entry["key"] for entry in page["entries"]]
        self.assertEqual(listed, keys)

    def test_tls_serves_values_and_streams_also_beyond_a_new_certificate(self):
        self.api = self.enterContext(Gateway(shared_users(), tls=True))
        data = chance.randbytes(MIB)
        watch = self.begin("GET", "watch/tls")
        watch.until_current()
        self.api.renew_certificate()
        self.assertTrue(self.api.reload())
        self.curl("kv/tls", "--cacert", self.api.certificate, "--data-binary", "@-", stdin=data)
        self.assertTrue(self.api.url.startswith("https://"))
        self.assertTrue(self.api.get("kv/tls").body == data == bytes_of(watch.event()[1], "value"))

    def test_metrics_count_requests_by_their_status_and_describe_themselves(self):
        for _ in range(3):
            self.api.post("counter/metrics").expect()
        self.api.get("kv/none").expect("not_found")
        self.api.get("kv/none", token="wrong").expect("unauthorized")
        for status, count in (200, 3), (404, 1), (401, 1):
            harness.wait_until(lambda: metric(self.api, f'requests_total.*status="{status}"') == count, 30, status)
        self.assertEqual(metric(self.api, "request_seconds_count"), 5)
        page = harness.http_get(self.api.metrics_address, "/metrics")[1]
        for name in re.findall(r"^(areg_api_\w+?)(?:_bucket|_sum|_count)?[ {]", page, re.MULTILINE):
            self.assertIn(f"# HELP {name} ", page)
            self.assertIn(f"# TYPE {name} ", page)

    def test_encrypted_values_are_hidden_from_clients_without_the_key(self):
        values = self.api.dir / "app.values"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        sealing = self.enterContext(Gateway(shared_users(), variables={"AREG_SECURITY_VALUES": str(values)}))
        sealing.post("kv/sealed/a", b"plain text").expect()
        must(shared_users().cluster.reconfig("pool", "create", "coded", "--transactional", "--code", "ec:2+1",
                                             "--shards", 1))
        for size in range(100, 120):  # A listing must ask for the size of a write that is not settled yet.
            sealing.post(f"kv/{size}", bytes(size), pool="coded").expect()
            self.assertEqual(sealing.get("keys", prefix=size, pool="coded").json()["entries"][0]["bytes"], size)
        self.assertEqual(sealing.get("kv/sealed/a").body, b"plain text")
        self.assertNotIn(b"plain text", self.api.get("kv/sealed/a").expect().body)
        sealing.post("kv/sealed/large", bytes(16 * MIB)).expect("too_big")
        self.api.post("kv/sealed/b", b"not sealed").expect()
        sealing.get("kv/sealed/b").expect("denied")
        readable, unreadable = sealing.get("keys", prefix="sealed/", values="true").json()["entries"]
        self.assertEqual((readable["value"], unreadable["error"]), ("plain text", "denied"))
        check(unreadable, SPEC["components"]["schemas"]["Entry"])
        with begin(sealing, "GET", "watch/sealed/b") as watch:
            name, data = watch.event()
            self.assertEqual((name, data["key"]), ("unavailable", "sealed/b"))


class Endings(WithGateway):
    def test_waiters_that_disconnect_take_no_job_lock_or_lease(self):
        routes = "queue/take/left-jobs", "lock/acquire/left-lock", "lease/acquire/left-lease"
        lock, lease = (self.api.post(route, lease="1h").json() for route in routes[1:])
        waiters = [self.begin("POST", route, wait="10m", lease="1h") for route in routes * 5]
        await_waiting(self.api, len(waiters))
        for waiter in waiters:
            waiter.close()
        await_waiting(self.api, 0)
        self.api.post("queue/push/left-jobs", b"job").expect()
        self.api.post(f"lock/release/left-lock?token={lock['token']}").expect()
        self.api.post("lease/release/left-lease", tag=lease["tag"]).expect()
        job, *_ = [self.api.post(route).json() for route in routes]
        self.assertEqual((job["value"], job["attempt"]), ("job", 1))

    def test_a_job_that_meets_a_disconnecting_worker_goes_to_the_next_one(self):
        for number in range(20):
            with begin(self.api, "POST", "queue/take/raced", wait="10m", lease="300ms"):
                self.api.post("queue/push/raced", b"%d" % number).expect()
        finished = set()
        while len(finished) < 20:
            job = self.api.post("queue/take/raced", wait="30s", lease="1h").json()
            self.api.post(f"queue/finish/raced?token={job['token']}").expect()
            finished.add(job["value"])

    def test_an_idle_stream_has_comments(self):
        streams = [self.begin("GET", f"{route}/idle") for route in ("watch", "log/follow")]
        streams[0].until_current()
        for stream in streams:
            stream.socket.settimeout(15)
            self.assertRegex(stream.response.readline(), b"^:")

    def test_sigterm_ends_streams_and_waits_with_an_error_that_permits_a_retry(self):
        self.api.post("lock/acquire/term-lock", lease="1h").expect()
        streams = [self.begin("GET", f"{route}/term") for route in ("watch", "log/follow")]
        waits = [self.begin(*request, wait="10m") for request in
                 [("POST", "queue/take/term-jobs"), ("POST", "lock/acquire/term-lock"), ("GET", "log/read/term")]]
        await_waiting(self.api, 5)
        self.api.process.terminate()
        self.assertEqual([stream.last_error() for stream in streams], ["unavailable"] * 2)
        for wait in waits:
            wait.reply().expect("unavailable")
        self.assertEqual(self.api.process.wait(10), 0)


if __name__ == "__main__":
    harness.main()
