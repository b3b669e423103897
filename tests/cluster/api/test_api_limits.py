"""Bad input, large values and many waiting clients keep the gateway within its memory."""

import contextlib
import functools
import json
import os
import pathlib
import resource
import select
import sys
import time
import unittest

import api_harness
import harness
from api_harness import Gateway
from api_requests import MIB, SAMPLES, Exchange, await_waiting, begin, head, metric
from s3_harness import in_parallel

LEAST_MIB = 256  # of --memory
DEFAULT_MIB = 1024
AT_ONCE_S = 4  # less than any timeout of the gateway

chance = harness.seeded_random()


def setUpModule():
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)


@functools.cache
def shared_users():
    return api_harness.Users(unittest.enterModuleContext(api_harness.new_cluster()))


class WithinMemory(unittest.TestCase):
    def start(self, memory_mib, *flags, **options):
        flags += () if memory_mib == DEFAULT_MIB else ("--memory", f"{memory_mib}MiB")
        self.api = self.enterContext(Gateway(shared_users(), *flags, **options))
        self.addCleanup(self.assert_within, memory_mib)

    def assert_within(self, memory_mib):
        self.api.get("keys", limit=1).expect()
        print(f"peak {self.api.peak_bytes() // MIB} MiB", end=" ", file=sys.stderr)
        self.assertLess(self.api.peak_bytes(), memory_mib * MIB)

    def cpu_s(self):
        fields = pathlib.Path(f"/proc/{self.api.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def begin(self, *arguments, **options):
        return self.enterContext(begin(self.api, *arguments, **options))


class BadInput(WithinMemory):
    def setUp(self):
        self.start(LEAST_MIB)

    def tearDown(self):
        written = [entry["key"] for entry in self.api.get("keys", prefix="bad").json()["entries"]]
        for key in written:
            self.api.post("delete", key=key).expect()
        self.assertEqual(written, [])

    def assert_refused(self, exchange, error, word=""):
        with exchange:
            exchange.socket.settimeout(AT_ONCE_S)
            document = exchange.reply().json(error)
        self.assertEqual(document["error"], error)
        self.assertRegex(document["message"], r"\w+ \w+")
        self.assertIn(word.lower(), document["message"].lower())

    def test_a_bad_parameter_is_named(self):
        times = ["", "5", "-1s", "1%20parsec", "nans", "1e999s", "9" * 30 + "s", "1s%00"]
        numbers = ["", "x", "-1", "1.5", "0x10", "1%00", "%201", 2**64]
        cases = {
            ("POST", "kv/bad", "ttl"): [*times, "0s", "40000d"],
            ("POST", "kv/bad", "timeout"): [*times, "11m"],
            ("POST", "kv/bad", "pool"): ["p" * 33, "a%00", "%ff"],
            ("POST", "lock/acquire/bad", "wait"): [*times, "11m"],
            ("POST", "lock/acquire/bad", "lease"): [*times, "0s", "50d"],
            ("POST", "lock/release/bad", "token"): numbers,
            ("POST", "lease/release/bad", "tag"): ["", "1", "1.", "1.xyz", "1.1.1", "1.1%00"],
            ("POST", "counter/bad", "delta"): ["", "x", "1.5", 2**63, -2**63 - 1],
            ("POST", "queue/push/bad", "delay"): [*times, "50d"],
            ("POST", "queue/push/bad", "long"): ["maybe"],
            ("POST", "queue/push/bad", "partitions"): [*numbers, 3, 128, 2**32 + 2],
            ("POST", "queue/take/bad", "max_attempts"): [*numbers, 2**32],
            ("POST", "queue/drop/bad", "id"): numbers,
            ("POST", "log/append/bad", "tags"): ["x", "1,,2", "1,", 2**64, "1,2,3,4,5,6,7,8,9"],
            ("POST", "log/trim/bad", "before"): numbers,
            ("GET", "log/read/bad", "from"): numbers,
            ("GET", "keys", "limit"): [*numbers, 0, 1001],
            ("GET", "keys", "values"): ["maybe"],
            ("GET", "keys", "surplus"): [1],
        }
        for (method, route, name), values in cases.items():
            for value in values:
                with self.subTest(route=route, name=name, value=value):
                    with begin(self.api, method, f"{route}?{name}={value}") as exchange:
                        error = "too_big" if exchange.response.status == 413 else "invalid"
                        self.assert_refused(exchange, error, name)

    def test_bad_keys_paths_and_conditions_are_refused(self):
        for sample in SAMPLES:
            with self.subTest(route=str(sample)):
                sample.ask(self.api, key="").expect("invalid")
                sample.ask(self.api, key="bad".ljust(1025)).expect("too_big")
        for route in "", "nothing", "kvbad", "lock", "lock/steal/bad", "kv/bad%", "kv/bad%4", "kv?key=bad%zz", "kv/":
            with self.subTest(route=route):
                self.assert_refused(begin(self.api, "POST", route), "invalid")
        for headers in ({"If-Match": "x"}, {"If-Match": '"1.1", "2.2"'}, {"If-Match": ""}, {"If-None-Match": '"1.1"'},
                        {"If-Match": "1.1", "If-None-Match": "*"}):
            with self.subTest(headers=headers):
                self.assert_refused(begin(self.api, "POST", "kv/bad", headers=headers), "invalid", "Match")
        self.assert_refused(begin(self.api, "POST", "counter/bad", headers={"If-Match": "1.1"}), "invalid", "Match")
        self.assert_refused(begin(self.api, "GET", "log/follow/bad", headers={"Last-Event-ID": "x"}), "invalid")

    def test_malformed_json_is_refused(self):
        write = b'{"writes": [{"key": "bad", "value": %s}]}'
        whole = write % b'"x"'
        bodies = [whole[:length] for length in range(len(whole))]
        bodies += [whole + b"x", whole + b"\0", whole * 2, b"[]", b"null", b'{"writes": [],}', b"{'writes': []}",
                   b'{"writes": [], "writes": []}', b'{"writes":' + b"[" * 5000, chance.randbytes(1000)]
        bodies += [write % value for value in (b'"\xff"', b'"\\ud800"', b'"\\x"', b'"\n"', b"NaN", b"01")]
        for body in bodies:
            with self.subTest(body=body[:60]):
                self.assert_refused(begin(self.api, "POST", "txn/commit", body), "invalid")

    def test_a_bad_field_is_named(self):
        def write(**fields):
            return "txn/commit", {"writes": [{"key": "bad/first", "value": "x"}, {"key": "bad"} | fields]}

        cases = [
            (write(value="x", colour="red"), "colour"), (write(), "value"), (write(value=1), "value"),
            (write(value=None), "value"), (write(value="x", delete=True), "delete"), (write(delete="yes"), "delete"),
            (write(value="x", value_base64="eA=="), "value"), (write(value_base64="*"), "value_base64"),
            (write(value="x", ttl=30), "ttl"), (write(value="x", key=""), "key"), (write(delete=True, ttl="1s"), "ttl"),
            (("txn/commit", {"write": []}), "write"), (("txn/commit", {"writes": {}}), "writes"),
            (("txn/commit", {"writes": ["bad"]}), "write"), (("txn/commit", {"reads": [{"key": "bad"}]}), "tag"),
            (("txn/commit", {"conditions": [{"key": "bad", "tag": "x"}]}), "tag"),
            (("txn/commit", {"jobs": [{"value": "x"}]}), "queue"), (("txn/commit", {"reply": "x"}), "request"),
            (("txn/read", {"keys": [{"key": "bad", "tag": None}]}), "tag"), (("txn/read", {"writes": []}), "writes"),
            (("log/batch/bad", {"records": []}), "record"),
            (("log/batch/bad", {"records": [{"value": "x", "tags": [-1]}]}), "tags"),
            (("log/batch/bad", {"records": [{"value": "x", "tags": [str(2**64)]}]}), "tags"),
            (("user/add/bad", {"admin": "yes"}), "admin"), (("user/add/bad", {"keys": []}), "keys"),
            (("user/add/bad", {"rights": [{"access": "all", "prefix": ""}]}), "access"),
            (("user/add/bad", {"rights": [{"access": "write", "prefx": "a"}]}), "prefx"),
            (("user/add/bad%0A", {}), "name"), ((f"user/add/{'b' * 500}", {}), "name"),
            (("user/add/anonymous", {"admin": True}), "anonymous"), (("user/set/nobody", b""), "body"),
        ]
        for (route, body), word in cases:
            with self.subTest(route=route[:40], body=body):
                self.assert_refused(begin(self.api, "POST", route, body), "invalid", word)
        self.assertEqual([user["name"] for user in self.api.get("users").json()["users"]], ["root"])

    def test_requests_beyond_a_limit_are_refused(self):
        cases = [
            ("queue/push/bad", bytes(64 * 1024 + 1)),
            ("txn/commit", {"writes": [{"key": f"bad{i}", "value": ""} for i in range(129)]}),
            ("txn/commit", {"writes": [{"key": f"bad{i}", "value": "v" * MIB} for i in range(5)]}),
            ("txn/commit", {"jobs": [{"queue": "bad", "value": ""}] * 129}),
            ("txn/commit", {"jobs": [{"queue": "bad", "value": "v" * 70_000}],
                            "writes": [{"key": "bad1", "value": ""}]}),
            ("txn/commit", b'{"writes": [' + b"0," * (3 * MIB) + b"0]}"),
            ("txn/read", {"keys": [{"key": f"bad{i}"} for i in range(129)]}),
            ("log/batch/bad", {"records": [{"value": ""}] * 257}),
            ("user/add/bad", {"rights": [{"access": "read", "prefix": f"{i}"} for i in range(33)]}),
        ]
        for number, (route, body) in enumerate(cases):
            with self.subTest(number=number, route=route):
                self.assert_refused(begin(self.api, "POST", route, body), "too_big")

    def test_a_huge_body_is_refused_before_it_is_sent(self):
        for route, length in ("kv/bad", 16 * MIB + 1), ("kv/bad", 2**62), ("txn/commit", 8 * MIB + 1):
            self.assert_refused(begin(self.api, "POST", route, headers={"Content-Length": length}), "too_big")
        stranger = begin(self.api, "POST", "kv/bad", headers={"Content-Length": MIB}, token="")
        self.assert_refused(stranger, "unauthorized")

    def test_too_many_chunks_and_a_long_head_are_refused(self):
        chunked = head(self.api, "POST", "kv/bad", headers={"Transfer-Encoding": "chunked"})
        chunks = (b"100000\r\n" + bytes(MIB) + b"\r\n") * 17 + b"0\r\n\r\n"
        self.assert_refused(Exchange(self.api, chunked + chunks), "too_big")
        self.assert_refused(begin(self.api, "POST", "kv/bad", headers={"x": "a" * 14 * 1024}), "too_big", "head")

    def assert_malformed(self, exchange, word, bare_status):
        """From version 1.0 on, libmicrohttpd gives that status by itself. tearDown() looks for an effect."""
        with exchange:
            exchange.socket.settimeout(AT_ONCE_S)
            if "Areg-Error" in exchange.response.headers:
                self.assert_refused(exchange, "invalid", word)
            else:
                self.assertEqual(exchange.reply().status, bare_status)

    def test_an_unclear_length_is_refused(self):
        post = functools.partial(begin, self.api, "POST", "kv/bad", b"x")
        self.assert_refused(post({"Transfer-Encoding": "chunked"}), "invalid", "Content-Length")
        self.assert_malformed(post({"content-length": 2}), "Content-Length", 400)
        self.assert_malformed(post({"Transfer-Encoding": "gzip"}), "Content-Length", 501)

    def test_a_raw_space_in_a_bad_parameter_is_refused(self):
        self.assert_malformed(begin(self.api, "POST", "kv/bad?ttl=1 parsec"), "ttl", 301)  # to the URI with %20

    def test_the_http_library_refuses_malformed_and_endless_requests(self):
        def post(name, value):
            return head(self.api, "POST", "kv/bad", headers={name: value})

        chunked = post("Transfer-Encoding", "chunked")
        for data, status in [(post("Content-Length", -1), b"400"), (post("Content-Length", "1x"), b"400"),
                             (chunked + b"zz\r\n", b"400"), (chunked + b"1\r\nxyz\r\n0\r\n\r\n", b"400"),
                             (b"POST /v1/kv/bad" + b"a" * 20_000, b"414"), (post("x", "a" * 20_000)[:-4], b"431"),
                             (b"nonsense\r\n\r\n", b""), (b"\x16\x03\x01\x02\x00\x01\r\n\r\n", b"")]:
            with self.subTest(data=data[-30:]), Exchange(self.api, data) as exchange:
                exchange.socket.settimeout(AT_ONCE_S)
                self.assertEqual(exchange.socket.recv(12).removeprefix(b"HTTP/1.1 "), status)

    def test_a_value_of_the_wrong_kind_is_refused_and_stays(self):
        self.api.post("kv/text", b"text").expect()
        for sample in SAMPLES:
            if sample.route.startswith(("counter", "lock", "queue", "log")) and sample.route != "log/follow":
                with self.subTest(route=str(sample)):
                    sample.ask(self.api, key="text").expect("invalid")
        self.assertEqual(self.api.get("kv/text").body, b"text")


class LargeValues(WithinMemory):
    data = chance.randbytes(16 * MIB)
    count = 64 if harness.IS_SLOW else 20  # Their values together exceed the memory.

    def setUp(self):
        self.start(LEAST_MIB)

    def assert_serves_small_requests(self):
        self.api.post("kv/small", b"small").expect()
        self.assertEqual(self.api.get("kv/small").expect().body, b"small")

    def test_many_large_puts_and_gets_wait_for_memory_and_all_succeed(self):
        def put(number):
            self.api.post(f"kv/large/{number % 4}", self.data, timeout="1m").expect()

        def get(number):
            self.assertTrue(self.api.get(f"kv/large/{number % 4}", timeout="1m").expect().body == self.data)

        for work in put, get:
            in_parallel(*(functools.partial(work, number) for number in range(self.count)))

    def test_stalled_readers_hold_limited_memory_and_starve_no_small_request(self):
        self.api.post("kv/stalled", self.data).expect()
        requests = [("GET", "kv/stalled"), ("GET", "watch/stalled"), ("GET", "keys?prefix=stalled&values=true"),
                    ("POST", "txn/read", {"keys": [{"key": "stalled"}]})]
        readers = [self.begin(*requests[number % len(requests)]) for number in range(self.count)]
        self.assert_serves_small_requests()
        for reader in readers:
            self.assertIn(reader.response.status, (200, 503))
        self.assert_serves_small_requests()
        for reader in readers:
            reader.close()
        self.api.await_metric("connections|areg_s3_reserved_bytes", 0)
        self.assertTrue(self.api.get("kv/stalled").expect().body == self.data)

    def test_stalled_writers_starve_no_small_request(self):
        headers = {"Content-Length": len(self.data)}
        writers = [self.begin("POST", "kv/unsent", bytes(1000), headers) for _ in range(10 * self.count)]
        self.assert_serves_small_requests()
        for writer in writers:
            writer.close()
        self.api.await_metric("connections|areg_s3_reserved_bytes", 0)
        self.api.get("kv/unsent").expect("not_found")

    def test_transactions_read_at_most_16_mib(self):
        keys = [{"key": f"many/{number}"} for number in range(self.count)]
        for key in keys:
            self.api.post("kv", self.data, **key).expect()
        self.api.post("txn/read", {"keys": keys}, timeout="1m").expect("too_big")
        readers = [self.begin("POST", "txn/read", {"keys": chance.sample(keys, 4)}, timeout="1m") for _ in range(40)]
        for reader in readers:
            reader.reply().expect("too_big")

    def test_a_transaction_that_has_met_more_than_16_mib_waits_for_no_memory(self):
        for key in "past/a", "past/b":
            self.api.post("kv", self.data, key=key).expect()
        writer = self.begin("POST", "kv/unsent", headers={"Content-Length": len(self.data), "Expect": "100-continue"})
        self.assertIn(b" 100 ", writer.socket.recv(100))  # The writer holds all memory for large requests, for 20 s.
        reply = self.api.post("txn/read", {"keys": [{"key": "past/a"}, {"key": "past/b"}]}, timeout="15s")
        self.assertIn("16 MiB", reply.json("too_big")["message"])

    def test_a_transaction_reads_values_of_each_size_and_commits_once(self):
        for size in 32 * 1024 + 1, MIB // 2, MIB // 2 + 1, 8 * MIB:  # The gateway tries 64 KiB, 1 MiB and 16 MiB.
            with self.subTest(size=size):
                values = {f"steps/{size}/{letter}": letter * size for letter in "ab"}
                reads = [{"key": key, "tag": self.api.post("kv", value, key=key).json()["tag"]}
                         for key, value in values.items()]
                entries = self.api.post("txn/read", {"keys": [{"key": key} for key in values]}).json()["entries"]
                self.assertTrue(entries == [read | {"value": values[read["key"]]} for read in reads])
                self.api.post("txn/commit", {"reads": reads, "jobs": [{"queue": f"steps{size}", "value": ""}]}).expect()
                self.assertEqual(self.api.get(f"queue/count/steps{size}").json()["waiting"], 1)

    def test_a_value_that_a_transaction_asks_for_again_counts_again(self):
        self.api.post("kv/again", bytes(MIB)).expect()
        self.api.post("txn/read", {"keys": [{"key": "again"}] * 17}).expect("too_big")

    def test_a_watch_of_a_prefix_sends_more_than_fits_into_the_memory(self):
        keys = [f"catalog/{number:02}" for number in range(self.count * 8)]
        for key in keys:
            self.api.post("kv", b"v" * 2 * MIB, key=key).expect()
        watch = self.begin("GET", "watch", prefix="catalog/")
        self.assertCountEqual([watch.event()[1]["key"] for _ in keys], keys)

    def test_a_watch_whose_client_stalls_ends_with_the_last_value(self):
        watch = self.begin("GET", "watch/busy")
        watch.until_current()
        for _ in range(40):
            tag = self.api.post("kv/busy", b"v" * MIB).json()["tag"]
        while watch.event()[1]["tag"] != tag:
            pass


class Crowds(WithinMemory):
    GROUP = 50  # clients of one shared prefix or queue

    def count_of(self, folder):
        return len(os.listdir(f"/proc/{self.api.process.pid}/{folder}"))

    def hold(self, count, name, idle_s=0, **options):
        """A quarter each: watches of a key, watches of a shared prefix, takes of a queue, takes of a shared queue."""
        self.start(DEFAULT_MIB, **options)
        numbers = range(count // 4)
        keys = [f"{name}/key/{i}" for i in numbers] + [f"{name}/group/{i // self.GROUP}/key" for i in numbers]
        queues = [f"{name}/queue/{i}" for i in numbers] + [f"{name}/shared/{i // self.GROUP}" for i in numbers]
        watches = [self.begin("GET", "watch", key=key) for key in keys[:len(numbers)]]
        watches += [self.begin("GET", "watch", prefix=key.removesuffix("key")) for key in keys[len(numbers):]]
        takes = [self.begin("POST", "queue/take", key=queue, wait="10m", lease="1h") for queue in queues]
        for watch in watches:
            self.assertEqual(watch.until_current(), [])
        await_waiting(self.api, count)
        self.assertLess(self.count_of("task"), 20 + 2 * os.cpu_count())
        self.assertLess(self.count_of("fd"), count + 50 + 20 * os.cpu_count())
        if idle_s:
            before_s = self.cpu_s()
            time.sleep(idle_s)  # This only measures.
            print(f"idle: {(self.cpu_s() - before_s) / idle_s:.1%} of a core, {self.api.memory_bytes() // MIB} MiB;",
                  end=" ", file=sys.stderr)

        writer = self.enterContext(contextlib.closing(self.api.connection()))  # It saves thousands of handshakes.

        def post(route, body):
            writer.request("POST", f"/v1/{route}?timeout=1m", body, {"Authorization": f"Bearer {self.api.users.admin}"})
            response = writer.getresponse()
            api_harness.Reply(response.status, response.headers, response.read()).expect()

        for key in dict.fromkeys(keys):
            post(f"kv/{key}", key)
        for key, watch in zip(keys, watches):
            event, data = watch.event()
            self.assertEqual((event, data["key"], data["value"]), ("put", key, key))
        for number, queue in enumerate(queues):
            post(f"queue/push/{queue}", json.dumps([queue, number]))
        jobs = [json.loads(take.reply().json()["value"]) for take in takes]
        self.assertEqual([queue for queue, _ in jobs], queues)
        self.assertEqual(sorted(number for _, number in jobs), list(range(len(queues))))

    def test_1000_waiting_clients_get_their_events_and_jobs(self):
        self.hold(1000, "some")

    @harness.slow
    def test_10000_waiting_clients_get_their_events_and_jobs(self):
        self.hold(10_000, "many", idle_s=20)

    @harness.slow
    def test_10000_waiting_clients_with_tls_get_their_events_and_jobs(self):
        self.hold(10_000, "tls", idle_s=20, tls=True)

    def test_waiting_clients_leave_an_eighth_of_the_connections_to_others(self):
        self.start(LEAST_MIB)
        count = LEAST_MIB * 12 * 7 // 8
        watches = [self.begin("GET", "watch/crowded") for _ in range(count)]
        await_waiting(self.api, count)
        self.begin("GET", "watch/crowded").reply().expect("unavailable")
        self.api.post("queue/take/crowded-jobs", wait="1m").expect("unavailable")
        for _ in range(count // 4):  # Idle connections replace each other, and no stream.
            self.enterContext(Exchange(self.api, b""))
        self.api.post("kv/crowded", b"x").expect()
        for watch in watches:
            self.assertEqual((watch.until_current() or [watch.event()])[0][1]["value"], "x")

    def test_a_large_value_reaches_2000_watches_and_ends_none(self):
        self.start(DEFAULT_MIB)
        watches = [self.begin("GET", "watch/popular") for _ in range(2000)]
        for watch in watches:
            watch.until_current()
        for value in "v" * 100 * 1024, "small":
            self.api.post("kv/popular", value).expect()
            for watch in watches:
                event, data = watch.event()
                self.assertTrue(event == "put" and data["value"] == value, data.get("message"))

    def test_watches_of_a_prefix_end_while_their_keys_do_not_fit(self):
        def watch_all():
            watch = self.begin("GET", "watch", prefix="wide/")
            if watch.response.status != 200:
                return watch, watch.reply().headers["Areg-Error"]
            while (event := watch.event())[0] == "put":
                pass
            return watch, event[1].get("error")

        self.start(LEAST_MIB)
        keys = [f"wide/{number}".ljust(1000) for number in range(1000)]
        for first in range(0, len(keys), 50):
            self.api.post("txn/commit", {"writes": [{"key": key, "value": ""} for key in keys[first:][:50]]}).expect()
        watches, errors = zip(*(watch_all() for _ in range(20)))
        self.assertEqual((errors[0], errors[-1], set(errors)), (None, "unavailable", {None, "unavailable"}))
        self.api.post("kv", b"new", key=keys[0]).expect()
        self.assertEqual(watches[0].event()[1]["value"], "new")
        for watch in watches:
            watch.close()
        self.api.await_metric("connections|areg_s3_reserved_bytes", 0)
        self.assertIsNone(watch_all()[1])


class Lines(WithinMemory):
    """Of the requests that wait for one key, only the first have a call."""

    TURNS = 32
    ROUTES = "queue/take", "lock/acquire", "lease/acquire"

    def setUp(self):
        self.start(DEFAULT_MIB, "--hubs", "1")  # Each hub has its own lines.

    def line_up(self, route, key, count):
        before = metric(self.api, "waiters")
        waiters = [self.begin("POST", route, key=key, wait="10m", lease="1h") for _ in range(count)]
        await_waiting(self.api, before + count)
        return waiters

    def occupy(self, route, key):
        """Makes the route wait. Returns what pass_on() needs."""
        return None if route == "queue/take" else self.api.post(route, key=key, lease="1h").json()

    def pass_on(self, route, key, held, waiters):
        """Lets exactly one of the waiters succeed, removes it, and returns its reply."""
        if route == "queue/take":
            self.api.post("queue/push", key=key).expect()
        else:
            name = "token" if route == "lock/acquire" else "tag"
            self.api.post(f"{route.replace('acquire', 'release')}/{key}?{name}={held[name]}").expect()
        self.assertTrue(select.select([waiter.socket for waiter in waiters], [], [], api_harness.SECONDS_MAX)[0])
        (winner,) = (waiter for waiter in waiters if waiter.has_reply())
        waiters.remove(winner)
        return winner.reply().json()

    def test_2000_takes_of_one_queue_get_one_job_each_for_little_work(self):
        takes = self.line_up("queue/take", "long-line", 2000)
        before_s = self.cpu_s()
        for number in range(50):
            self.api.post("queue/push/long-line", str(number), timeout="1m").expect()
        await_waiting(self.api, len(takes) - 50)
        self.assertLess((self.cpu_s() - before_s) / 50, 0.01)  # With a call for each take, it is several times that.
        for first in range(50, len(takes), 50):
            jobs = [{"queue": "long-line", "value": str(number)} for number in range(first, first + 50)]
            self.api.post("txn/commit", {"jobs": jobs}, timeout="1m").expect()
        self.assertEqual(sorted(int(take.reply().json()["value"]) for take in takes), list(range(len(takes))))

    def test_a_lock_or_lease_passes_through_its_whole_line(self):
        for route in self.ROUTES[1:]:
            key = f"whole/{route}"
            held = self.occupy(route, key)
            waiters = self.line_up(route, key, 2 * self.TURNS + 1)
            while waiters:
                former, held = held, self.pass_on(route, key, held, waiters)
                self.assertGreater(int(held["token"]), int(former["token"]))

    def test_a_wait_ends_in_time_far_back_in_the_line(self):
        for route, error in zip(self.ROUTES, ["not_found", "busy", "busy"]):
            key = f"late/{route}"
            self.occupy(route, key)
            self.line_up(route, key, 2 * self.TURNS)
            began_s = time.monotonic()
            self.api.post(route, key=key, wait="300ms").expect(error)
            self.assertTrue(0.3 <= time.monotonic() - began_s < AT_ONCE_S, route)

    def test_clients_that_hang_up_leave_their_turns_to_the_rest_of_the_line(self):
        for route in self.ROUTES:
            key = f"left/{route}"
            held = self.occupy(route, key)
            first, second, third, stayers = (self.line_up(route, key, count) for count in [self.TURNS] * 3 + [3])
            for leavers in third, first + second:  # without a turn; with one, or just getting one
                before = metric(self.api, "waiters")
                for waiter in leavers:
                    waiter.close()
                await_waiting(self.api, before - len(leavers))
            while stayers:
                held = self.pass_on(route, key, held, stayers)


if __name__ == "__main__":
    harness.main()
