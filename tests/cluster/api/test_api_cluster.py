"""The HTTP API while its cluster is full, down or changed, and with a gateway whose own key is limited."""

import contextlib
import copy
import functools
import itertools
import json
import unittest

import api_harness
import harness
from api_harness import SECONDS_MAX, Gateway
from api_requests import SAMPLES, await_waiting, begin
from harness import must


def create_pool(cluster, name, code="repl:3", *flags):
    must(cluster.reconfig("pool", "create", name, "--shards", 1, "--code", code, *flags))


class ApiTest(unittest.TestCase):
    def start(self, cluster):
        self.cluster = self.enterContext(cluster)
        self.users = api_harness.Users(self.cluster)
        self.api = self.enterContext(Gateway(self.users))

    def begin(self, *arguments, **options):
        return self.enterContext(begin(self.api, *arguments, **options))

    def await_success(self, *arguments, **options):
        ask = functools.partial(self.api.request, *arguments, **options)
        harness.wait_until(lambda: ask().status == 200, SECONDS_MAX, f"{arguments} succeeds")


class Hosts(ApiTest):
    def test_a_full_host_refuses_new_data_and_still_reads_deletes_and_revokes(self):
        cluster, stack = self.enterContext(harness.Clients("api-full")), self.enterContext(contextlib.ExitStack())
        addresses = {f"s{number}": f"tcp://127.0.0.1:{harness.free_port()}" for number in (1, 2, 3)}
        harness.start_genesis(stack, cluster, addresses, "--quota", "4MiB", "--sync", "none", code="repl:3",
                              transactional=True)
        self.api = self.enterContext(Gateway(api_harness.Users(cluster)))
        user = self.api.post("user/add/leaver").json()
        numbers = itertools.count()
        for size in 200_000, 5000, 100:
            while (reply := self.api.post(f"kv/old/{next(numbers)}", bytes(size))).status == 200:
                pass
            self.assertEqual(reply.expect("full").status, 507)
        for route in "kv", "queue/push", "log/append":
            self.api.post(route, bytes(60_000), key="new").expect("full")
        self.api.post("txn/commit", {"writes": [{"key": key, "value": "v" * 60_000} for key in ("new", "new2")]}
                      ).expect("full")
        self.assertEqual(self.api.get("keys", prefix="new").json()["entries"], [])
        self.api.post("lease/acquire/leader", b"ann").expect()
        self.api.post("user/delete/leaver").expect()
        self.api.get("me", token=user["token"]).expect("unauthorized")
        self.assertEqual(self.api.get("kv/old/0").expect().body, bytes(200_000))
        self.api.post("delete/old/0").expect()
        self.await_success("POST", "kv/new", bytes(60_000))

    def test_an_outage_of_one_pool_gives_honest_errors_and_its_watches_go_on(self):
        self.start(api_harness.new_cluster())
        create_pool(self.cluster, "lone", "repl:1", "--on", "s3", "--force")
        post = functools.partial(self.api.post, pool="lone")
        post("kv/before", b"x").expect()
        watch = self.begin("GET", "watch/after", pool="lone")
        follower = self.begin("GET", "log/follow/news", pool="lone")
        worker = self.begin("POST", "queue/take/jobs", pool="lone", wait="10m")
        watch.until_current()
        await_waiting(self.api, 3)

        self.cluster.kill("s3")
        self.assertEqual(self.api.get("kv/before", pool="lone", timeout="200ms").expect("unavailable").status, 503)
        routes = "kv", "counter", "queue/push", "log/append", "lock/acquire"
        outcomes = {route: post(route, key=f"refused/{route}", timeout="200ms") for route in routes}
        for reply in outcomes.values():
            self.assertIn((reply.status, reply.headers["Areg-Error"]), [(503, "unavailable"), (500, "unknown")])
        self.api.post("kv/elsewhere", b"x").expect()
        self.assertEqual(watch.event()[0], "unavailable")
        worker.reply().expect("unavailable")
        self.assertEqual(follower.last_error(), "unavailable")

        self.cluster.start_hosts("s3")
        self.assertEqual(watch.until_current(), [])
        post("kv/after", b"again", timeout="30s").expect()
        self.assertEqual(watch.event()[1]["value"], "again")
        for route, reply in outcomes.items():
            if reply.status == 503:
                self.api.get(f"kv/refused/{route}", pool="lone").expect("not_found")

    def test_every_route_works_while_a_host_is_paused(self):
        self.start(api_harness.new_cluster())
        self.cluster.pause("s1")
        for sample in SAMPLES:
            with self.subTest(route=str(sample)):
                sample.ask(self.api, key=str(sample), **sample.prepare(self.api, key=str(sample))).expect()
        self.api.post("txn/commit", {"writes": [{"key": key, "value": "x"} for key in "abc"]}).expect()
        self.api.get("me", token=self.api.post("user/add/new").json()["token"]).expect()

    def test_the_probe_fails_without_a_quorum_also_at_a_gateway_that_starts_then(self):
        self.start(api_harness.new_cluster())
        self.cluster.kill("s2", "s3")
        gateways = self.api, self.enterContext(Gateway(self.users))
        for self.api in gateways:
            harness.wait_until(lambda: self.api.get("health", token="").status == 503, SECONDS_MAX, "the probe fails")
            self.api.post("kv/refused", b"x", timeout="200ms").expect("unavailable")
        self.cluster.start_hosts("s2")
        for self.api in gateways:
            self.await_success("GET", "health", token="")
            self.api.get("kv/refused", timeout="30s").expect("not_found")


class PausedPool(ApiTest):
    """Writes hang in a pool whose only host is paused, while the users stay available."""

    def setUp(self):
        self.start(api_harness.new_cluster())
        create_pool(self.cluster, "lone", "repl:1", "--on", "s3", "--force")
        self.api.post("kv/before", b"x", pool="lone").expect()
        self.cluster.pause("s3")

    def begin_writes(self, timeout):
        """Returns the exchanges by their keys, once the gateway has their whole bodies."""
        commit = json.dumps({"writes": [{"key": f"hung/{key}", "value": "x"} for key in ("txn/commit", "b", "c")]})
        bodies = {route: b"x" for route in ("kv", "queue/push", "log/append", "lease/acquire")}
        before = self.api.metric("received_bytes")
        writes = {f"hung/{route}": self.begin("POST", f"{route}/hung/{route}", body, pool="lone", timeout=timeout)
                  for route, body in bodies.items()}
        writes["hung/txn/commit"] = self.begin("POST", "txn/commit", commit.encode(), pool="lone", timeout=timeout)
        self.api.await_metric("received_bytes", before + len(bodies) + len(commit))
        return writes

    def written(self, gateway):
        page = gateway.get("keys", pool="lone", prefix="hung/", values="true", timeout="30s").json()
        return {entry["key"] for entry in page["entries"]}

    def test_writes_that_time_out_are_unknown_or_have_no_effect(self):
        errors = {key: write.reply().headers["Areg-Error"] for key, write in self.begin_writes("300ms").items()}
        self.assertLessEqual(set(errors.values()), {"unavailable", "unknown"})
        self.cluster.resume("s3")
        self.await_success("POST", "kv/after", pool="lone")
        self.assertEqual({key for key in self.written(self.api) if errors.get(key) == "unavailable"}, set())

    def test_a_revoked_key_ends_a_put_that_waits_for_a_quorum_as_unknown(self):
        token = self.api.post("user/add/leaver", {"admin": True}).json()["token"]
        before = self.api.metric("received_bytes")
        put = self.begin("POST", "kv/before", b"y", token=token, pool="lone", timeout="10m")
        self.api.await_metric("received_bytes", before + 1)
        self.api.post("user/delete/leaver").expect()
        put.socket.settimeout(10)
        put.reply().expect("unknown")

    def test_sigterm_lets_running_writes_finish(self):
        writes = self.begin_writes("1m")
        with begin(self.api, "GET", "watch/elsewhere") as watch:
            watch.until_current()
            self.api.process.terminate()
            self.assertEqual(watch.last_error(), "unavailable")
        self.cluster.resume("s3")
        for write in writes.values():
            write.reply().expect()
        self.assertEqual(self.api.process.wait(SECONDS_MAX), 0)
        self.assertLessEqual(writes.keys(), self.written(self.enterContext(Gateway(self.users))))

    def test_clients_that_hang_up_leave_no_connection_and_no_half_of_a_transaction(self):
        for write in self.begin_writes("1m").values():
            write.close()
        self.cluster.resume("s3")
        self.api.await_metric("connections", 0)
        self.assertIn(len(self.written(self.api) & {"hung/txn/commit", "hung/b", "hung/c"}), (0, 3))
        self.api.post("kv/hung/b", pool="lone").expect()


class Changes(ApiTest):
    def setUp(self):
        self.start(api_harness.new_cluster())

    def test_requests_locks_and_streams_go_on_while_codes_change_and_all_hosts_are_replaced(self):
        lock = self.api.post("lock/acquire/lock", lease="1h").json()["token"]
        watch, follower = self.begin("GET", "watch/last"), self.begin("GET", "log/follow/counts")
        waiter = self.begin("POST", "lock/acquire/lock", wait="10m")
        watch.until_current()
        await_waiting(self.api, 3)
        count = 0
        changes = [("pool", "set", pool, "--code", "ec:2+1") for pool in ("default", "users")]
        changes += [("apply", "replace", old, new)
                    for old, new in zip(["s1", "s2", "s3"], self.cluster.add_hosts("s4", "s5", "s6"))]
        for words in changes:
            change = self.cluster.reconfig_begin(*words)
            while change.poll() is None:
                count += 1
                self.assertEqual(self.api.post("counter/count", timeout="30s").json()["count"], str(count))
                self.api.post("log/append/counts", str(count), timeout="30s").expect()
                self.assertEqual(follower.event()[1]["value"], str(count))
            must(harness.finish(change, SECONDS_MAX))
        self.cluster.kill("s1", "s2", "s3")
        self.api.post("kv/last", b"x").expect()
        self.assertEqual(watch.event()[1]["value"], "x")
        self.api.post(f"lock/release/lock?token={lock}").expect()
        self.assertGreater(int(waiter.reply().json()["token"]), int(lock))
        self.api.get("me", token=self.api.post("user/add/late").json()["token"]).expect()

    def test_a_deleted_pool_ends_its_streams_and_a_new_pool_of_its_name_is_served(self):
        self.api.get("kv/a", pool="brief").expect("invalid")
        create_pool(self.cluster, "brief")
        self.api.post("kv/a", b"old", pool="brief").expect()
        streams = [self.begin("GET", f"{route}/key", pool="brief") for route in ("watch", "log/follow")]
        worker = self.begin("POST", "queue/take/jobs", pool="brief", wait="10m")
        await_waiting(self.api, 3)
        must(self.cluster.reconfig("pool", "delete", "brief", "--yes"))
        self.api.get("kv/a", pool="brief").expect("invalid")
        self.assertEqual([stream.last_error() for stream in streams], ["invalid"] * 2)
        worker.reply().expect("invalid")
        create_pool(self.cluster, "brief")
        self.await_success("POST", "kv/b", b"new", pool="brief")
        self.assertEqual([entry["key"] for entry in self.api.get("keys", pool="brief").json()["entries"]], ["b"])

    def test_names_of_missing_pools_do_not_push_out_a_real_one(self):
        create_pool(self.cluster, "real")
        watch = self.begin("GET", "watch/a", pool="real")
        watch.until_current()
        for number in range(200):
            self.api.get("kv/a", pool=f"missing{number}").expect("invalid")
        create_pool(self.cluster, "later")
        for pool in "real", "later":
            self.api.post("kv/a", b"x", pool=pool).expect()
        self.assertEqual(watch.event()[1]["value"], "x")

    def test_bad_requests_to_a_pool_leave_its_streams_and_other_requests_alone(self):
        create_pool(self.cluster, "shared")
        self.api.post("kv/text", b"text", pool="shared").expect()
        watches = []
        for _ in range(70):  # more than a hub has room for pools
            watches.append(self.begin("GET", "watch/a", pool="shared"))
            watches[-1].until_current()
            self.api.post("counter/text", pool="shared").expect("invalid")
        self.api.post("kv/a", b"x", pool="shared").expect()
        self.assertEqual({watch.event()[1]["value"] for watch in watches}, {"x"})

    def test_a_running_gateway_finds_the_users_again_after_their_pool_is_restored(self):
        export = self.cluster.dir / "users.areg"
        must(self.cluster.areg("export", "--pool", "users", "-o", export))
        late = self.users.add("late")
        must(self.cluster.reconfig("pool", "delete", "users", "--yes"))
        harness.wait_until(lambda: self.api.get("me").status == 503, SECONDS_MAX, "the users are unknown")
        create_pool(self.cluster, "users")
        must(self.cluster.areg("import", export))
        self.await_success("GET", "me")
        self.api.get("me", token=late["token"]).expect("unauthorized")
        self.api.get("me", token=self.api.post("user/add/later").json()["token"]).expect()


class OwnKey(ApiTest):
    def setUp(self):
        self.start(api_harness.new_cluster(secure=True))

    def start_with_key(self, role, *flags):
        limited = copy.copy(self.users)
        limited.cluster = harness.admit(self.cluster, "gateway", role, *flags)
        return self.enterContext(Gateway(limited))

    def test_an_admin_only_reads_through_a_gateway_with_a_readers_key(self):
        reader = self.start_with_key("read")
        for sample in SAMPLES:
            with self.subTest(route=str(sample)):
                reply = sample.ask(reader, key=str(sample), **sample.prepare(self.api, key=str(sample)))
                reply.expect(None if sample.access == "read" else "denied")
        reader.post("txn/commit", {"writes": [{"key": "a", "value": "x"}]}).expect("denied")
        reader.post("user/add/new").expect("denied")

    def test_an_admin_gets_only_the_pools_of_the_gateways_key_until_that_is_removed(self):
        create_pool(self.cluster, "shop")
        limited = self.start_with_key("write", "--pool", "shop", "--pool", "users")
        limited.get("health", token="").expect()
        limited.post("kv/a", b"x", pool="shop").expect()
        limited.post("kv/a", b"x").expect("denied")
        limited.get("keys").expect("denied")
        with begin(limited, "GET", "watch/a", pool="shop") as watch:
            watch.until_current()
            must(self.cluster.reconfig("allow", "del", "gateway"))
            self.assertIn(watch.last_error(), ("denied", "unavailable"))
        self.assertIn(limited.get("kv/a", pool="shop").status, (403, 503))


if __name__ == "__main__":
    harness.main()
