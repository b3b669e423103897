"""Each feature of the HTTP API works once (docs/use/api.md)."""

import functools
import unittest

import api_harness
import harness
from api_requests import await_waiting, begin
from harness import must


class Api(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(api_harness.new_cluster())
        cls.users = api_harness.Users(cls.cluster)
        cls.api = cls.enterClassContext(api_harness.Gateway(cls.users))

    def begin(self, *arguments, **options):
        return self.enterContext(begin(self.api, *arguments, **options))

    def test_a_value_is_written_read_and_deleted(self):
        tag = self.api.post("kv/greeting", b"hello").json()["tag"]
        reply = self.api.get("kv", key="greeting").expect()
        self.assertEqual((reply.body, reply.headers["ETag"]), (b"hello", f'"{tag}"'))
        self.assertEqual(self.api.get("stat/greeting").json(), {"tag": tag, "bytes": 5})
        self.assertEqual(must(self.cluster.areg("get", "greeting")).stdout, b"hello")
        deleted = self.api.post("delete/greeting").json()["tag"]
        self.assertEqual(self.api.get("kv/greeting").json("not_found")["tag"], deleted)

    def test_a_failed_condition_names_the_present_tag(self):
        absent = {"If-None-Match": "*"}
        first = self.api.post("kv/once", b"1", headers=absent).json()["tag"]
        self.assertEqual(self.api.post("kv/once", b"x", headers=absent).json("stale")["tag"], first)
        second = self.api.post("kv/once", b"2", headers={"If-Match": f'"{first}"'}).json()["tag"]
        for route, body in ("kv/once", b"x"), ("delete/once", None):
            self.assertEqual(self.api.post(route, body, headers={"If-Match": first}).json("stale")["tag"], second)
        self.assertEqual(self.api.get("kv/once").body, b"2")
        self.api.post("delete/once", headers={"If-Match": second}).expect()

    def test_a_key_shows_its_ttl_and_expires(self):
        self.api.post("kv/long", b"x", ttl="1h").expect()
        self.assertIn(int(self.api.get("kv/long").headers["Areg-TTL-Ms"]), range(3_500_000, 3_600_001))
        self.assertIn(self.api.get("stat/long").json()["ttl_ms"], range(3_500_000, 3_600_001))
        self.api.post("kv/short", b"x", ttl="100ms").expect()
        harness.wait_until(lambda: self.api.get("kv/short").status == 404, 30, "the key expires")

    def test_keys_are_listed_in_pages(self):
        for key, value in ("list/a", b"text"), ("list/b", b"\xff\0"), ("list/c", b""), ("lisu", b"outside"):
            self.api.post(f"kv/{key}", value).expect()
        page = self.api.get("keys", prefix="list/", limit=2, values="true").json()
        self.assertEqual((page["entries"][0]["value"], page["entries"][1]["value_base64"]), ("text", "/wA="))
        self.assertTrue(page["more"])
        page = self.api.get("keys", prefix="list/", after="list/b").json()
        self.assertEqual(page, {"entries": [{"key": "list/c"} | self.api.get("stat/list/c").json()], "more": False})

    def test_a_counter_has_64_bits(self):
        self.assertEqual(self.api.post("counter/visits").json(), {"count": "1"})
        self.assertEqual(self.api.post("counter/visits", delta=-2**62).json(), {"count": str(1 - 2**62)})

    def test_a_lock_passes_to_a_waiter_whose_token_fences_out_the_former_holder(self):
        first = self.api.post("lock/acquire/lock", lease="1h").json()["token"]
        self.api.post(f"fenced/put/report?token={first}", b"first").expect()
        self.api.post("lock/acquire/lock", wait="50ms").expect("busy")
        waiter = self.begin("POST", "lock/acquire/lock", wait="1m")
        await_waiting(self.api, 1)
        self.api.post(f"lock/renew/lock?token={first}").expect()
        self.api.post(f"lock/release/lock?token={first}").expect()
        second = waiter.reply().json()["token"]
        self.assertGreater(int(second), int(first))
        self.assertEqual(self.api.post(f"fenced/get/report?token={second}").expect().body, b"first")
        self.api.post(f"fenced/put/report?token={first}", b"late").expect("stale")
        self.api.post(f"lock/renew/lock?token={first}").expect("stale")
        self.assertEqual(self.api.get("fenced/get/report").expect().body, b"first")

    def test_a_lease_shows_its_holder_and_passes_to_a_waiter(self):
        first = self.api.post("lease/acquire/leader", b"ann", lease="1h").json()
        self.api.post("lease/acquire/leader", b"bob").expect("busy")
        waiter = self.begin("POST", "lease/acquire/leader", b"bob", wait="1m", lease="1h")
        await_waiting(self.api, 1)
        self.api.post("lease/renew/leader", tag=first["tag"], lease="1h").expect()
        self.assertEqual(self.api.get("kv/leader").body, b"ann")
        self.api.post("lease/release/leader", tag=first["tag"]).expect()
        self.assertGreater(int(waiter.reply().json()["token"]), int(first["token"]))
        self.api.post("lease/renew/leader", tag=first["tag"]).expect("stale")
        self.assertEqual(self.api.get("kv/leader").body, b"bob")

    def test_a_job_goes_to_a_waiting_worker_and_is_finished_once(self):
        self.api.post("queue/take/mail", wait="50ms").expect("not_found")
        worker = self.begin("POST", "queue/take/mail", wait="1m")
        await_waiting(self.api, 1)
        job_id = self.api.post("queue/push/mail", b"remind ann").json()["id"]
        job = worker.reply().json()
        self.assertEqual((job["id"], job["attempt"], job["value"]), (job_id, 1, "remind ann"))
        self.assertEqual(self.api.get("queue/count/mail").json(), {"waiting": 0, "taken": 1, "partitions": 0})
        self.api.post(f"queue/renew/mail?token={job['token']}").expect()
        self.api.post(f"queue/release/mail?token={job['token']}").expect()
        again = self.api.post("queue/take/mail").json()
        self.assertEqual(again["attempt"], 2)
        self.api.post(f"queue/finish/mail?token={job['token']}").expect("stale")
        self.api.post(f"queue/finish/mail?token={again['token']}").expect()
        self.assertEqual(self.api.get("queue/jobs/mail").json(), {"jobs": [], "more": False})

    def test_delayed_and_dead_jobs_are_listed_retried_and_dropped(self):
        def states():
            return {job["id"]: job["state"] for job in self.api.get("queue/jobs/chores").json()["jobs"]}

        delayed = self.api.post("queue/push/chores", b"later", delay="1h").json()["id"]
        self.api.post("queue/push/chores", b"poison").expect()
        dead = self.api.post("queue/take/chores").json()
        self.api.post(f"queue/release/chores?token={dead['token']}").expect()
        self.api.post("queue/take/chores", max_attempts=1).expect("not_found")
        self.assertEqual(states(), {delayed: "delayed", dead["id"]: "dead"})
        self.assertTrue(self.api.get("queue/jobs/chores", limit=1).json()["more"])
        self.api.post("queue/retry/chores", id=delayed).expect()
        self.api.post("queue/drop/chores", id=dead["id"]).expect()
        self.assertEqual(states(), {delayed: "waiting"})

    def test_long_queues_and_partitions_keep_the_order_and_are_deleted_whole(self):
        for options in {"long": "true"}, {"partitions": 4, "order_key": "ann"}:
            for job in b"1", b"2", b"3":
                self.api.post("queue/push/parcels", job, **options).expect()
            self.assertEqual([self.api.post("queue/take/parcels").json()["value"] for _ in range(2)], ["1", "2"])
            self.assertEqual(self.api.get("queue/count/parcels").json(),
                             {"waiting": 1, "taken": 2, "partitions": options.get("partitions", 0)})
            self.api.post("queue/delete/parcels").expect()
            self.assertEqual(self.api.get("keys", prefix="parcels").json()["entries"], [])

    def test_a_transaction_commits_its_writes_and_jobs_once(self):
        tag = self.api.post("kv/stock", b"42").json()["tag"]
        self.api.post("kv/cart", b"apple").expect()
        read = {"keys": [{"key": "stock"}, {"key": "order"}], "request": "req/1"}
        entries = [{"key": "stock", "tag": tag, "value": "42"}, {"key": "order", "tag": None}]
        self.assertEqual(self.api.post("txn/read", read).json(), {"repeated": False, "entries": entries})
        commit = {
            "reads": [{"key": "stock", "tag": tag}],
            "conditions": [{"key": "order", "tag": None}],
            "writes": [{"key": "stock", "value": "41"}, {"key": "order", "value": "apple", "ttl": "1h"},
                       {"key": "cart", "delete": True}],
            "jobs": [{"queue": "bills", "value": "order"}],
            "request": "req/1", "reply": "paid", "keep": "1h",
        }
        tags = self.api.post("txn/commit", commit).json()["tags"]
        for route, body in ("txn/commit", commit), ("txn/read", read):
            self.assertEqual(self.api.post(route, body).json(), {"repeated": True, "reply": "paid"})
        stock, order = self.api.get("stat/stock").json(), self.api.get("stat/order").json()
        self.assertEqual(tags, [stock["tag"], order["tag"], self.api.get("stat/cart").json("not_found")["tag"]])
        self.assertIn("ttl_ms", order)
        self.assertEqual(self.api.get("queue/count/bills").json()["waiting"], 1)

    def test_a_conflict_differs_from_a_failed_condition_and_neither_has_an_effect(self):
        old = [{"key": "price", "tag": self.api.post("kv/price", b"1").json()["tag"]}]
        self.api.post("kv/price", b"2").expect()
        writes = [{"key": "offer", "value": "1"}]
        self.api.post("txn/read", {"keys": [{"key": "offer"}], "reads": old}).expect("conflict")
        self.api.post("txn/commit", {"reads": old, "writes": writes}).expect("conflict")
        refusal = self.api.post("txn/commit", {"conditions": old, "writes": writes}).json("stale")
        self.assertEqual(refusal["key"], "price")
        self.api.get("kv/offer").expect("not_found")

    def test_a_transaction_may_name_a_key_more_than_once(self):
        a, b = ({"key": key, "tag": self.api.post("kv", key, key=key).json()["tag"]} for key in ("twice/a", "twice/b"))
        entries = self.api.post("txn/read", {"reads": [b] * 128, "keys": [{"key": a["key"]}, {"key": b["key"]}] * 64})
        self.assertEqual(entries.json()["entries"], [each | {"value": each["key"]} for each in (a, b)] * 64)
        commit = {"reads": [a, a], "writes": [{"key": a["key"], "value": value} for value in ("first", "last")]}
        self.api.post("txn/commit", commit | {"conditions": [a, a | {"tag": None}]}).expect("stale")
        tags = self.api.post("txn/commit", commit | {"conditions": [b, a]}).json()["tags"]
        self.assertEqual(tags, [self.api.get("stat/twice/a").json()["tag"]] * 2)
        self.assertEqual(self.api.get("kv/twice/a").body, b"last")

    def test_the_tag_of_a_key_without_a_value_is_a_condition(self):
        self.api.post("kv/absent/deleted", b"x").expect()
        self.api.post("delete/absent/deleted").expect()
        for key in "absent/new", "absent/deleted":
            commit = {"conditions": [{"key": key, "tag": self.api.get("kv", key=key).json("not_found")["tag"]}],
                      "writes": [{"key": key, "value": "x"}]}
            self.api.post("txn/commit", commit).expect()
            self.api.post("delete", key=key).expect()
            self.api.post("txn/commit", commit).expect("stale")

    def test_a_log_is_appended_to_read_and_trimmed(self):
        def values(route, **options):
            return "".join(record["value"] for record in self.api.get(route, **options).json()["records"])

        first = self.api.post("log/append/orders", b"a", tags="1,2").json()["position"]
        batch = {"records": [{"value": "b", "tags": [3]}, {"value_base64": "Yw==", "tags": ["1"]}]}
        last = self.api.post("log/batch/orders", batch, after=first).json()["position"]
        self.api.post("log/append/orders", b"x", after=first, tag=1).expect("stale")
        page = self.api.get("log/read/orders", limit=1).json()
        self.assertEqual(page["records"], [{"position": first, "tags": ["1", "2"], "value": "a"}])
        self.assertTrue(page["more"])
        self.assertEqual(values("log/read/orders", **{"from": page["next"], "id": page["id"]}), "bc")
        self.assertEqual((values("log/read/orders", tag=1), values("log/back/orders")), ("ac", "cba"))
        self.api.get("log/read/orders", id=int(page["id"]) ^ 1).expect("stale")
        self.api.post("log/trim/orders", before=last).expect()
        self.assertEqual(values("log/read/orders"), "c")
        tail = self.api.get("log/tail/orders").json()
        self.assertEqual((tail["id"], tail["last"]), (page["id"], last))

    def test_a_log_is_awaited_and_followed_and_a_stream_goes_on_behind_its_last_event(self):
        reader = self.begin("GET", "log/read/news", wait="1m")
        await_waiting(self.api, 1)
        self.api.post("log/append/news", b"first").expect()
        page = reader.reply().json()
        stream = self.begin("GET", "log/follow/news")
        self.assertEqual(stream.event(), ("record", page["records"][0] | {"id": page["id"]}))
        resumed = self.begin("GET", "log/follow/news", headers={"Last-Event-ID": stream.last_id})
        self.api.post("log/append/news", b"second").expect()
        self.assertEqual([each.event()[1]["value"] for each in (stream, resumed)], ["second", "second"])

    def test_a_watch_sends_the_present_values_and_then_the_changes(self):
        def put(value):
            return "put", {"key": "config/mode", "value": value} | self.api.post("kv/config/mode", value).json()

        present = put("fast")
        watches = self.begin("GET", "watch/config/mode"), self.begin("GET", "watch", prefix="config/")
        self.assertEqual([watch.until_current() for watch in watches], [[present]] * 2)
        changed = put("safe")
        self.assertEqual([watch.event() for watch in watches], [changed] * 2)
        deleted = "delete", {"key": "config/mode"} | self.api.post("delete/config/mode").json()
        self.assertEqual([watch.event() for watch in watches], [deleted] * 2)

    def test_a_pool_by_name_has_its_own_keys(self):
        must(self.cluster.reconfig("pool", "create", "catalog", "--plain", "--shards", 1, "--code", "repl:3"))
        self.api.post("kv/apple", b"red", pool="catalog").expect()
        self.assertEqual(self.api.get("kv/apple", pool="catalog").body, b"red")
        self.api.get("kv/apple").expect("not_found")
        self.api.post("counter/apples", pool="catalog").expect("invalid")
        self.api.get("kv/apple", pool="missing").expect("invalid")

    def test_a_user_has_only_its_rights_and_only_until_it_is_deleted(self):
        self.api.get("health", token="").expect()
        self.api.get("kv/shop/a", token="").expect("unauthorized")
        token = self.api.post("user/add/shop", {"rights": [{"access": "write", "prefix": "shop/"}]}).json()["token"]
        put = functools.partial(self.api.post, "kv", b"x", token=token)
        put(key="shop/a").expect()
        put(key="shopping").expect("denied")
        self.api.get("users", token=token).expect("denied")
        self.assertEqual(self.api.get("me", token=token).json()["name"], "shop")
        must(self.users.run("del", "shop"))
        harness.wait_until(lambda: put(key="shop/a").status == 401, 30, "the token is refused")


if __name__ == "__main__":
    harness.main()
