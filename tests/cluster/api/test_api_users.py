"""Users in the cluster have exactly their rights, and only while they have a key (docs/operate/gateway.md)."""

import dataclasses
import functools
import http.client
import itertools
import json
import time
import unittest

import api_harness
import harness
import s3_harness
from api_harness import SECONDS_MAX, Gateway
from api_requests import MIB, SAMPLES, await_waiting, begin, real_routes
from harness import must

ADMIN_ROUTES = [("GET", "users"), ("POST", "user/add"), ("POST", "user/set"), ("POST", "user/rotate"),
                ("POST", "user/revoke"), ("POST", "user/delete")]

numbers = itertools.count()


@functools.cache
def shared_users():
    cluster = unittest.enterModuleContext(api_harness.new_cluster(objects=True))
    for pool in "catalog", "catalog2":
        must(cluster.reconfig("pool", "create", pool, "--transactional", "--shards", 1, "--code", "repl:3"))
    return api_harness.Users(cluster)


def await_status(gateway, user, status):
    harness.wait_until(lambda: gateway.get("me", token=user["token"]).status == status, SECONDS_MAX,
                       f"{user['name']} gets {status}")


def pass_a_second():
    """The time after which every gateway must know of a change."""
    time.sleep(1)


def listed(users):
    return {user["name"]: user for user in json.loads(must(users.run("list", "--json")).stdout)["users"]}


@dataclasses.dataclass
class Kind:
    """A kind of user. Its rights are triples of access, pool and prefix."""

    name: str
    rights: tuple = ()
    more: dict = dataclasses.field(default_factory=dict)
    token: str = ""
    is_known: bool = True

    def body(self):
        rights = [{"access": access, "prefix": prefix} | ({"pool": pool} if pool else {})
                  for access, pool, prefix in self.rights]
        return {"rights": rights} | self.more

    def error(self, access, pool, key):
        """What the manual promises; None if the request is allowed."""
        if not self.is_known:
            return "unauthorized"
        is_allowed = self.more.get("admin") or any(
            access in ("read", own_access) and pool == own_pool and key.startswith(prefix)
            for own_access, own_pool, prefix in self.rights)
        return None if is_allowed else "denied"


class Rights(unittest.TestCase):
    # Pools and beginnings of keys. Most of them only just miss a right.
    PLACES = [(None, "shop/"), (None, "shop/../x/"), (None, "shop"), (None, "Shop/"), (None, "x/../shop/"),
              ("default", "shop/"), ("catalog", "shop/"), ("catalog", "shop\1/"), ("catalog2", "shop/")]

    @classmethod
    def setUpClass(cls):
        cls.api = cls.enterClassContext(Gateway(shared_users()))
        cls.kinds = [
            Kind("nothing"),
            Kind("buckets", more={"create_buckets": True, "write": "*"}),
            Kind("reader", [("read", None, "shop/")]),
            Kind("writer", [("write", None, "shop/")]),
            Kind("all-keys", [("write", None, "")]),
            Kind("pool-reader", [("read", "catalog", "")]),
            Kind("pool-writer", [("write", "catalog", "shop/")]),
            Kind("mixed", [("read", None, ""), ("write", "catalog2", ""), ("write", None, "shop/../")]),
            Kind("admin", more={"admin": True}),
        ]
        for kind in cls.kinds:
            kind.token = cls.api.post(f"user/add/{kind.name}", kind.body()).json()["token"]
        deleted = cls.api.post("user/add/deleted", {"admin": True}).json()
        cls.api.post("user/delete/deleted").expect()
        await_status(cls.api, deleted, 401)
        cls.kinds += [Kind("stranger", is_known=False), Kind("deleted", token=deleted["token"], is_known=False)]
        cls.by_name = {kind.name: kind for kind in cls.kinds}

    def entries(self, prefix, **pool):
        return self.api.get("keys", prefix=prefix, **pool).json()["entries"]

    def test_these_tests_know_every_route(self):
        others = {("GET", "keys"), ("POST", "txn/read"), ("POST", "txn/commit"), ("GET", "me"), ("GET", "health"),
                  ("GET", "cluster"), ("POST", "presign")}  # The console's tests have the last two.
        self.assertEqual({(each.method, each.route) for each in SAMPLES} | others | set(ADMIN_ROUTES), real_routes())

    def test_each_route_with_a_key_serves_exactly_the_users_with_the_right(self):
        for sample, (pool, prefix) in itertools.product(SAMPLES, self.PLACES):
            with self.subTest(route=str(sample), pool=pool, prefix=prefix):
                named = {"pool": pool} if pool else {}
                errors = [(kind, kind.error(sample.access, pool, f"{prefix}0")) for kind in self.kinds]
                for kind in (kind for kind, error in errors if not error):
                    number = next(numbers)
                    place = {"key": f"{prefix}{number}.", "in_path": number % 2} | named
                    sample.ask(self.api, kind.token, **place, **sample.prepare(self.api, **place)).expect()
                key = f"{prefix}{next(numbers)}."
                parameters = sample.prepare(self.api, key=key, **named)
                before = self.entries(key, **named)
                for kind, error in errors:
                    if error:
                        sample.ask(self.api, kind.token, key, next(numbers) % 2, **named, **parameters).expect(error)
                self.assertEqual(self.entries(key, **named), before)

    def test_a_key_that_is_only_the_beginning_of_the_prefix_is_refused(self):
        for sample, key in itertools.product(SAMPLES, ["s", "shop", "shop\0", "shop%2F", "/shop/", "shop.", "shop0"]):
            with self.subTest(route=str(sample), key=key):
                sample.ask(self.api, self.by_name["writer"].token, key, next(numbers) % 2).expect("denied")

    def test_listings_and_watches_must_begin_with_an_allowed_prefix(self):
        places = self.PLACES + [(None, ""), ("catalog", ""), ("catalog", "shop")]
        for route, kind, (pool, prefix) in itertools.product(["keys", "watch"], self.kinds, places):
            with self.subTest(route=route, user=kind.name, pool=pool, prefix=prefix):
                named = {"pool": pool} if pool else {}
                with begin(self.api, "GET", route, token=kind.token, prefix=prefix, **named) as exchange:
                    exchange.reply().expect(kind.error("read", pool, prefix))
        self.api.get("keys", token=self.by_name["reader"].token).expect("denied")

    def test_a_listing_stays_in_its_prefix_wherever_it_begins(self):
        for key in "shoo", "shop/own", "shoq":
            self.api.post("kv", b"x", key=key).expect()
        for after in "a", "shop", "shop/own", "shop0":
            page = self.api.get("keys", token=self.by_name["reader"].token, prefix="shop/", after=after).json()
            self.assertEqual([entry for entry in page["entries"] if not entry["key"].startswith("shop/")], [])

    def test_each_key_of_a_transaction_needs_its_right(self):
        parts = [
            ("read", "read", lambda key: {"keys": [{"key": key}]}),
            ("read", "read", lambda key: {"keys": [], "reads": [{"key": key, "tag": None}]}),
            ("read", "write", lambda key: {"keys": [], "request": key}),
            ("commit", "read", lambda key: {"reads": [{"key": key, "tag": None}]}),
            ("commit", "read", lambda key: {"conditions": [{"key": key, "tag": None}]}),
            ("commit", "write", lambda key: {"writes": [{"key": key, "value": "x"}]}),
            ("commit", "write", lambda key: {"writes": [{"key": key, "delete": True}]}),
            ("commit", "write", lambda key: {"jobs": [{"queue": key, "value": "x"}]}),
            ("commit", "write", lambda key: {"request": key, "reply": "x"}),
        ]
        for (route, access, body), kind, (pool, prefix) in itertools.product(parts, self.kinds, self.PLACES):
            key, named = f"{prefix}{next(numbers)}.", {"pool": pool} if pool else {}
            with self.subTest(route=route, body=body(key), user=kind.name, pool=pool):
                error = kind.error(access, pool, key)
                self.api.post(f"txn/{route}", body(key), token=kind.token, **named).expect(error)
                if error and access == "write":
                    self.assertEqual(self.entries(key, **named), [])

    def test_a_user_without_a_right_in_the_pool_is_denied_a_transaction_before_its_body(self):
        for route, (name, pool) in itertools.product(["txn/read", "txn/commit"], [
                ("nothing", {}), ("pool-writer", {}), ("all-keys", {"pool": "catalog"})]):
            with self.subTest(route=route, user=name):
                options = {"token": self.by_name[name].token} | pool
                self.api.post(route, {}, **options).expect("denied")
                with begin(self.api, "POST", route, headers={"Content-Length": MIB}, **options) as exchange:
                    exchange.reply().expect("denied")

    def test_one_forbidden_key_refuses_the_whole_transaction(self):
        own, token = {"key": "shop/whole", "value": "x"}, self.by_name["writer"].token
        for more in ({"writes": [own, {"key": "shop", "value": "x"}]}, {"writes": [{"key": "x", "delete": True}, own]},
                     {"writes": [own, {"key_base64": "c2hvcAAv", "value": "x"}]}, {"request": "shop"},
                     {"jobs": [{"queue": "shop", "value": "x"}]}, {"conditions": [{"key": "shop", "tag": None}]}):
            with self.subTest(more=more):
                self.api.post("txn/commit", {"writes": [own]} | more, token=token).expect("denied")
                self.api.get("kv/shop/whole").expect("not_found")

    def test_the_reply_of_another_users_request_stays_hidden(self):
        self.api.post("txn/commit", {"request": "shop/request", "reply": "secret"}).expect()
        for name, route in itertools.product(["reader", "pool-writer"], ["read", "commit"]):
            reply = self.api.post(f"txn/{route}", {"request": "shop/request"}, token=self.by_name[name].token)
            self.assertNotIn(b"secret", reply.expect("denied").body)

    def test_a_second_key_or_pool_in_a_request_is_refused(self):
        for route in ("kv/shop/a?key=b", "kv?key=shop/a&key=b", "kv?key=b&key=shop/a",
                      "watch/shop/a?prefix=", "keys?prefix=shop/&prefix=", "kv/shop/a?pool=catalog&pool=users"):
            with self.subTest(route=route):
                self.api.get(route, token=self.by_name["writer"].token).expect("invalid")

    def test_no_user_reaches_the_pool_of_the_users_or_an_object_pool(self):
        rights = [{"access": "write", "pool": pool} for pool in ("objects", "users")]
        greedy = self.api.post("user/add/greedy", {"rights": rights}).json()["token"]
        refusals = [(kind.token, pool, "denied") for kind in self.kinds[3:8] for pool in ("users", "objects")]
        for token in None, greedy:
            refusals += [(token, "users", "denied"), (token, "objects", "invalid")]
        refusals += [(None, pool, "invalid") for pool in ("users\0", "users\0x", "users ", "Users", "users/")]
        before = listed(shared_users())
        for token, pool, error in refusals:
            with self.subTest(token=token, pool=pool):
                for sample in SAMPLES:
                    sample.ask(self.api, token, "users", pool=pool).expect(error)
                ask = functools.partial(self.api.request, token=token, pool=pool)
                ask("GET", "keys").expect(error)
                ask("GET", "watch", prefix="").expect(error)
                ask("POST", "txn/read", {"keys": [{"key": "users"}]}).expect(error)
                ask("POST", "txn/commit", {"writes": [{"key": "users", "delete": True}]}).expect(error)
        self.assertEqual(listed(shared_users()), before)

    def test_only_admins_manage_users(self):
        before = self.api.get("users").json()
        access_key = self.api.get("me").json()["keys"][0]["access_key"]
        for kind, (method, route) in itertools.product(self.kinds, ADMIN_ROUTES):
            if kind.name == "admin":
                continue
            for name in [""] if route == "users" else ["/root", "/new", f"/{kind.name}"]:
                with self.subTest(user=kind.name, route=route + name):
                    body = {"admin": True} if route in ("user/add", "user/set") else None
                    parameters = {"access_key": access_key} if route == "user/revoke" else {}
                    reply = self.api.request(method, route + name, body, kind.token, **parameters)
                    reply.expect("denied" if kind.is_known else "unauthorized")
        self.assertEqual(self.api.get("users", token=self.by_name["admin"].token).json(), before)

    def test_everyone_sees_the_health_and_each_user_sees_itself(self):
        for kind in self.kinds:
            self.api.get("health", token=kind.token).expect()
            me = self.api.get("me", token=kind.token).json(None if kind.is_known else "unauthorized")
            self.assertEqual(me.get("name"), kind.name if kind.is_known else None)

    def test_only_the_exact_token_is_accepted(self):
        user = self.api.post("user/add/exact", {}).json()
        token = user["token"]
        changed = [token[:i] + "ab"[token[i] == "a"] + token[i + 1:] for i in range(len(token))]
        for wrong in *changed, token[:-1], token + "a", token.swapcase(), user["access_key"], user["secret_key"]:
            self.api.get("me", token=wrong).expect("unauthorized")
        for header in token, f"Basic {token}", "Bearer":
            self.api.get("me", token="", headers={"Authorization": header}).expect("unauthorized")
        self.api.get("me", token=token).expect()


class Management(unittest.TestCase):
    def setUp(self):
        self.users = shared_users()
        self.api = self.enterContext(Gateway(self.users))

    def test_the_commands_add_change_rotate_revoke_and_delete(self):
        first = self.users.add("shop", "--write-prefix", "shop/", "--read-pool", "catalog:a", "--create-buckets")
        await_status(self.api, first, 200)
        me = self.api.get("me", token=first["token"]).json()
        self.assertEqual(me, listed(self.users)["shop"])
        self.assertCountEqual(me["rights"], [{"access": "write", "pool": "", "prefix": "shop/"},
                                             {"access": "read", "pool": "catalog", "prefix": "a"}])
        self.assertTrue(me["create_buckets"])
        second = json.loads(must(self.users.run("rotate", "shop", "--json")).stdout)
        for words, exit_code in {"add shop": 5, "rotate shop": 5, "revoke shop NOKEY": 3, "del nobody": 3,
                                 "set nobody --admin": 3, "rotate nobody": 3, "add anonymous": 2}.items():
            result = self.users.run(*words.split())
            self.assertEqual(result.returncode, exit_code, words)
            self.assertIn(words.split()[1].encode(), result.stderr)
        await_status(self.api, second, 200)
        self.api.post("kv/shop/a", token=first["token"]).expect()
        self.assertEqual(self.users.run("set", "shop").returncode, 2)
        self.assertIn(b"no pattern", must(self.users.run("set", "shop", "--read-prefix", "shop/*")).stderr)
        must(self.users.run("set", "shop", "--read-prefix", ""))
        must(self.users.run("revoke", "shop", first["access_key"]))
        await_status(self.api, first, 401)
        self.api.post("kv/shop/a", token=second["token"]).expect("denied")
        self.api.get("keys", token=second["token"]).expect()
        self.assertIn(second["access_key"], must(self.users.run("list")).stdout.decode())
        must(self.users.run("del", "shop"))
        await_status(self.api, second, 401)
        self.assertNotIn("shop", listed(self.users))

    def test_the_routes_add_change_rotate_revoke_and_delete(self):
        first = self.api.post("user/add/web", {"rights": [{"access": "write", "prefix": "web/"}]}).json()
        second = self.api.post("user/rotate/web").json()
        for route in "add/web", "rotate/web":
            self.api.post(f"user/{route}").expect("stale")
        for route in "revoke/web?access_key=NOKEY", "set/nobody", "rotate/nobody", "delete/nobody":
            self.api.post(f"user/{route}", {} if route.startswith("set") else None).expect("not_found")
        for key in first, second:
            self.api.post("kv/web/a", token=key["token"]).expect()
        self.api.post("user/set/web", {"rights": [{"access": "read", "prefix": "web/"}]}).expect()
        self.api.post("user/revoke/web", access_key=first["access_key"]).expect()
        await_status(self.api, first, 401)
        self.api.get("kv/web/a", token=second["token"]).expect()
        self.api.post("kv/web/a", token=second["token"]).expect("denied")
        users = {user["name"]: user for user in self.api.get("users").json()["users"]}
        self.assertEqual(users, listed(self.users))
        self.assertEqual([key["access_key"] for key in users["web"]["keys"]], [second["access_key"]])
        self.api.post("user/delete/web").expect()
        self.api.post("user/add/web", {"admin": True}).expect()
        self.api.get("me", token=second["token"]).expect("unauthorized")

    def test_admins_at_two_gateways_lose_none_of_their_changes(self):
        gateways = self.api, self.enterContext(Gateway(self.users))
        added = s3_harness.in_parallel(*(functools.partial(gateways[i % 2].post, f"user/add/crowd{i // 2}", {})
                                         for i in range(16)))
        winners = [reply.json() for reply in added if reply.status == 200]
        self.assertCountEqual([user["name"] for user in winners], [f"crowd{i}" for i in range(8)])
        for gateway, user in itertools.product(gateways, winners):
            await_status(gateway, user, 200)

    def test_secrets_are_in_no_listing_log_or_register(self):
        api = self.enterContext(Gateway(self.users, "-v"))
        user = api.post("user/add/discreet", {}).json()
        export = api.dir / "users.areg"
        must(self.users.cluster.areg("export", "--pool", "users", "-o", export))
        places = [api.get("me", token=user["token"]).body, api.get("users").body, export.read_bytes(),
                  must(self.users.run("list", "--json")).stdout, api.log().encode()]
        for place, secret in itertools.product(places, ["token", "secret_key"]):
            self.assertNotIn(user[secret].encode(), place)


class Revocation(unittest.TestCase):
    def setUp(self):
        self.users = shared_users()
        self.gateways = [self.enterContext(Gateway(self.users, s3=True)) for _ in range(2)]

    def test_a_second_after_a_change_all_gateways_follow_it_also_in_streams_waits_and_downloads(self):
        old = self.users.add("leaver", "--write-prefix", "leaver/", "--create-buckets")
        pass_a_second()
        data = bytes(40 * MIB)  # more than the sockets hold
        owner = s3_harness.Client(self.gateways[0], old)
        owner.put("leaver").expect()
        owner.put("leaver/large", data, kind=s3_harness.UNSIGNED).expect()
        new = self.gateways[0].post("user/rotate/leaver").json()
        self.gateways[0].post("lock/acquire/leaver/lock", lease="1h").expect()
        await_status(self.gateways[1], new, 200)
        streams, waits, kept, downloads, uploads = [], [], [], [], []
        for gateway in self.gateways:
            def open_as(user, *request, **options):
                return self.enterContext(begin(gateway, *request, token=user["token"], **options))

            streams += [open_as(old, "GET", f"{route}/leaver/{route}") for route in ("watch", "log/follow")]
            waits += [open_as(old, "POST", route, wait="10m")
                      for route in ("queue/take/leaver/jobs", "lock/acquire/leaver/lock")]
            kept.append(open_as(new, "GET", "watch/leaver/kept"))
            await_waiting(gateway, 5)
            s3 = s3_harness.Client(gateway, old)
            download = self.enterContext(s3_harness.Connection(gateway, s3.sign("GET", "leaver/large")))
            download.send(download.request.head())
            downloads.append(self.enterContext(download.response()))
            uploads.append(self.enterContext(s3.hold("PUT", "leaver/late", b"late")))

        must(self.users.run("revoke", "leaver", old["access_key"]))
        pass_a_second()
        for gateway in self.gateways:
            gateway.get("kv/leaver/key", token=old["token"]).expect("unauthorized")
            s3_harness.Client(gateway, old).get("leaver").expect(403)
        for route in "kv/leaver/watch", "log/append/leaver/log/follow", "queue/push/leaver/jobs":
            self.gateways[0].post(route, b"too late").expect()
        tag = self.gateways[0].post("kv/leaver/kept", b"x").json()["tag"]
        for stream in streams:
            events = [(name, data.get("error")) for name, data in iter(stream.event, None) if name != "current"]
            self.assertEqual(events, [("error", "unauthorized")])
        for wait in waits:
            wait.reply().expect("unauthorized")
        for download in downloads:
            self.assertRaises((http.client.IncompleteRead, ConnectionError), download.read)
        for upload in uploads:
            try:
                upload.finish().expect(403)
            except ConnectionError:
                pass
        self.assertEqual(s3_harness.Client(self.gateways[1], new).keys("leaver"), ["large"])
        self.assertEqual(self.gateways[1].post("queue/take/leaver/jobs", token=new["token"]).json()["attempt"], 1)
        for watch in kept:
            watch.until_current()
            self.assertEqual(watch.event()[1]["tag"], tag)

    def test_an_upload_ends_and_frees_its_memory_when_its_key_is_revoked(self):
        first, second = self.gateways
        user = first.post("user/add/uploader", {"admin": True}).json()
        uploads = [self.enterContext(begin(second, "POST", route, b"{", {"Content-Length": MIB}, token=user["token"]))
                   for route in ("kv/uploaded", "txn/commit")]
        second.await_metric("received_bytes", len(uploads))
        first.post("user/revoke/uploader", access_key=user["access_key"]).expect()
        for upload in uploads:
            upload.socket.settimeout(4)  # less than any timeout of the gateway
            self.assertRaises(ConnectionError, upload.reply)
        second.await_metric("reserved_bytes", 0)
        second.get("kv/uploaded").expect("not_found")

    def test_a_stream_ends_when_its_user_loses_the_right(self):
        first, second = self.gateways
        user = first.post("user/add/demoted", {"rights": [{"access": "read", "prefix": "demoted/"}]}).json()
        await_status(second, user, 200)
        with begin(second, "GET", "watch/demoted/a", token=user["token"]) as watch:
            watch.until_current()
            first.post("user/set/demoted", {"rights": [{"access": "read", "prefix": "demoted/b"}]}).expect()
            self.assertEqual(watch.last_error(), "denied")

    def test_a_gateway_that_was_paused_refuses_a_key_that_was_revoked_meanwhile(self):
        first, second = self.gateways
        user = first.post("user/add/sleeper", {"admin": True}).json()
        await_status(second, user, 200)
        second.pause()
        first.post("user/delete/sleeper").expect()
        pass_a_second()
        with begin(second, "GET", "kv/a", token=user["token"]) as exchange:
            second.resume()
            self.assertIn(exchange.reply().status, (401, 503))


class Buckets(unittest.TestCase):
    def test_users_of_the_cluster_and_of_a_file_share_s3_and_the_file_keeps_its_names(self):
        users = shared_users()
        file = s3_harness.Users(users.cluster.dir / "users.conf", {"alice": ["--create-buckets"], "twin": []})
        own = {name: users.add(name, *flags) for name, flags in {
            "maker": ["--create-buckets"], "viewer": ["--read", "ali*"], "appender": ["--append", "alices"],
            "editor": ["--write", "alices"], "boss": ["--admin"], "twin": ["--admin"],
            "keys-only": ["--write-prefix", "", "--write-pool", "objects"]}.items()}
        gateway = self.enterContext(Gateway(users, "--users", file.file, s3=True))
        s3 = {name: s3_harness.Client(gateway, user) for name, user in own.items()}
        alice = s3_harness.Client(gateway, file["alice"])
        for client, bucket in (alice, "alices"), (s3["maker"], "makers"):
            client.put(bucket).expect()
            client.put(f"{bucket}/key", b"x").expect()
        alice.get("makers/key").expect(403)
        expected = {"maker": "", "keys-only": "", "twin": "", "viewer": "get", "appender": "get create",
                    "editor": "get create replace", "boss": "get create replace configure"}
        rule = s3_harness.cors({"AllowedOrigin": "*", "AllowedMethod": "GET"})
        for name, client in s3.items():
            replies = {"get": client.get("alices/key"), "create": client.put(f"alices/{name}"),
                       "replace": client.put("alices/key"), "configure": client.put("alices", rule, {"cors": ""})}
            self.assertEqual({action: reply.status for action, reply in replies.items()},
                             {action: 200 if action in expected[name] else 403 for action in replies}, name)
        self.assertLessEqual({"alices", "makers"}, set(s3["boss"].get("").expect().texts("Buckets/Bucket/Name")))
        s3["boss"].delete("makers/key").expect(204)
        s3["boss"].delete("makers").expect(204)

        self.assertIn("file of users", gateway.get("me", token=own["twin"]["token"]).json("unauthorized")["message"])
        gateway.get("me", token=file["alice"]["secret_key"]).expect("unauthorized")
        for route in "add/alice", "set/alice", "rotate/alice", "delete/alice":
            self.assertIn(gateway.post(f"user/{route}").status, range(400, 500), route)
        alice.get("alices/key").expect()

    def test_s3_does_not_serve_the_pool_of_the_users(self):
        users = shared_users()
        result = harness.run([harness.program("areg-gateway"), "serve", "--users-key", users.key_file,
                              "--s3", "127.0.0.1:0", "--pool", "users"], users.cluster.seeds)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(b"object pool", result.stderr)


class OwnCluster(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(api_harness.new_cluster())
        self.users = api_harness.Users(self.cluster)

    def registers(self, cluster):
        keys = must(cluster.areg("ls", "--pool", "users")).stdout.decode().split()
        return {key: must(cluster.areg("get", "--pool", "users", key)).stdout for key in keys}

    def test_a_direct_client_cannot_forge_a_user(self):
        api = self.enterContext(Gateway(self.users))
        genuine = self.registers(self.cluster)
        for key in genuine:
            must(self.cluster.areg("del", "--pool", "users", key))
        other_key = self.cluster.dir / "other.secret"
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", other_key]))
        command = [harness.program("areg-gateway"), "user", "add", "forged", "--admin", "--json"]
        forged = json.loads(must(harness.run([*command, "--users-key", other_key], self.cluster.seeds)).stdout)
        sealed = self.registers(self.cluster)
        decrypt = ["env", f"AREG_SECURITY_VALUES={other_key}", harness.program("areg"), "get", "--pool", "users"]
        plain = {key: must(harness.run([*decrypt, key], self.cluster.seeds)).stdout for key in sealed}
        for registers in sealed, plain:
            for key, value in registers.items():
                must(self.cluster.areg("put", "--pool", "users", key, "-", stdin=value))
            pass_a_second()
            self.assertIn(api.get("me", token=forged["token"]).status, (401, 503))
        for key, value in genuine.items():
            must(self.cluster.areg("put", "--pool", "users", key, "-", stdin=value))
        await_status(api, {"name": "root", "token": self.users.admin}, 200)
        api.get("me", token=forged["token"]).expect("unauthorized")

    def test_a_default_pool_in_the_settings_does_not_open_the_pool_of_the_users(self):
        with Gateway(self.users, variables={"AREG_POOL": "users"}) as api:
            api.get("kv/users").expect("not_found")
            api.post("delete/users").expect()
        self.assertIn("root", listed(self.users))

    def test_a_gateway_does_not_start_if_requests_without_a_pool_reach_its_users(self):
        self.assertIn(b"a pool of their own", self.users.run("add", "misplaced", "--users-pool", "default").stderr)
        sealing = ["env", f"AREG_SECURITY_VALUES={self.users.key_file}", harness.program("areg")]
        table = must(harness.run([*sealing, "get", "--pool", "users", "users"], self.cluster.seeds)).stdout
        must(harness.run([*sealing, "put", "users", "-"], self.cluster.seeds, table))
        result = harness.run([harness.program("areg-gateway"), "serve", "--users-key", self.users.key_file,
                              "--users-pool", "default", "--api", "127.0.0.1:0"], self.cluster.seeds, seconds_max=20)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(b"a pool of their own", result.stderr)

    def test_the_users_survive_an_export_and_an_import(self):
        user = self.users.add("shop", "--write-prefix", "shop/")
        export = self.cluster.dir / "all.areg"
        must(self.cluster.areg("export", "-o", export))
        before = listed(self.users)
        self.users.cluster = self.enterContext(api_harness.new_cluster())
        must(self.users.cluster.reconfig("restore", export, "--yes"))
        self.assertEqual(listed(self.users), before)
        api = self.enterContext(Gateway(self.users))
        api.post("kv/shop/a", token=user["token"]).expect()
        api.post("kv/a", token=user["token"]).expect("denied")

    def test_requests_get_503_while_the_users_cannot_be_read(self):
        # The data is on all three hosts, and stays available.
        must(self.cluster.reconfig("pool", "delete", "users", "--yes"))
        must(self.cluster.reconfig("pool", "create", "users", "--transactional", "--shards", 1, "--code", "repl:1",
                                   "--on", "s3", "--force"))
        user = self.users.add("root", "--admin")
        self.users.admin = user["token"]
        api = self.enterContext(Gateway(self.users))
        watch = self.enterContext(begin(api, "GET", "watch/a"))
        watch.until_current()
        self.cluster.pause("s3")
        pass_a_second()
        self.assertEqual(api.post("kv/a", b"refused", timeout="300ms").expect("unavailable").status, 503)
        self.assertEqual(watch.last_error(), "unavailable")
        self.assertIn(b"not found", self.cluster.areg("get", "a").stderr)
        self.cluster.resume("s3")
        await_status(api, user, 200)


if __name__ == "__main__":
    harness.main()
