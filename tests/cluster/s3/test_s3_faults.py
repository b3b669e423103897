"""The S3 gateway with a cluster that is full, slow, down, replaced, restored or secured, and at its own end."""

import contextlib
import functools
import http.client
import itertools
import json
import threading

import harness
from harness import must
from proxy import ProxiedCluster, Proxy
from s3_harness import (LARGE, MIB, SMALL, Connection, GatewayTest, Reply, S3Test, checksum, etag, in_parallel,
                        lifecycle, new_cluster, parts_xml, statement, tagging)

PAST = "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"


def create_pool(cluster):
    must(cluster.reconfig("pool", "create", "objects", "--objects", "--code", "repl:1", "--shards", 1, "--force"))
    return cluster


def make_public(client, bucket):
    client.put(bucket, json.dumps({"Statement": statement("GetObject", f"{bucket}/*")}).encode(), {"policy": ""})
    client.get(bucket, query={"policy": ""}).expect()


class Clusters(S3Test):
    def test_a_full_cluster_answers_507_keeps_the_old_object_and_can_be_emptied(self):
        cluster, stack = self.enterContext(harness.Clients("s3-full")), self.enterContext(contextlib.ExitStack())
        addresses = {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}
        harness.start_genesis(stack, cluster, addresses, "--quota", "12MiB", "--sync", "none", code="repl:1")
        self.start(cluster=create_pool(cluster))
        empty, upload = self.new_bucket(), self.s3.upload(self.path, {1: SMALL})
        self.s3.put(self.path, LARGE).expect()
        for bucket in self.bucket, empty:
            make_public(self.s3, bucket)
        self.s3.put(self.path, LARGE * 2).expect(507)
        self.gateway.send(self.s3.form(4, self.bucket, {"key": "key"}, LARGE * 2)).expect(507)
        self.areg("collect", "--now")
        keys = []
        for size in MIB, 100_000, 5000:
            while (reply := self.s3.put(f"{self.bucket}/{len(keys)}", LARGE[:size])).status == 200:
                keys.append(str(len(keys)))
            reply.expect(507)
        for length in range(1, 420, 7):  # For some names, the room ends between the claim and the write.
            self.s3.copy(self.path, self.path + "x" * length).expect(507)
        self.assert_holds(LARGE)
        self.s3.delete(self.bucket, query={"policy": ""}).expect(204)
        self.gateway.unsigned("GET", f"/{self.path}").expect(403)
        for path, query in (empty, {}), (self.path, upload), (self.path, {}):
            self.s3.delete(path, query=query).expect(204)
        self.assertCountEqual(self.s3.delete_keys(self.bucket, *keys).texts("Deleted/Key"), keys)
        self.areg("collect", "--now")
        harness.wait_until(lambda: cluster.status()["s1"]["status"]["store"]["fragment_bytes"] < MIB, 20, "free space")
        self.s3.put(self.path, LARGE).expect()

    def test_lifecycle_rules_empty_a_full_cluster(self):
        cluster, stack = self.enterContext(harness.Clients("s3-full")), self.enterContext(contextlib.ExitStack())
        addresses = {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}
        harness.start_genesis(stack, cluster, addresses, "--quota", "4MiB", "--sync", "none", code="repl:1")
        self.start(cluster=create_pool(cluster))
        self.s3.put(self.bucket, lifecycle(("", PAST)), {"lifecycle": ""}).expect()
        for size in 200_000, 5000:
            while self.s3.put(f"{self.bucket}/{next(self._numbers)}", LARGE[:size]).status == 200:
                pass
        self.new_gateway("--lifecycle-day", "1s")
        harness.wait_until(lambda: not self.s3.keys(self.bucket), 60, "all objects expire")

    def test_an_outage_is_503_and_never_404_and_the_gateway_recovers(self):
        self.start(cluster=self.enterContext(new_cluster()))
        self.s3.put(self.path, SMALL).expect()
        self.cluster.stop("s1")
        self.assert_holds(SMALL)
        self.cluster.stop("s2")
        requests = [("GET", ""), ("GET", self.bucket), *((method, self.path) for method in ("GET", "PUT", "DELETE"))]
        for reply in in_parallel(*(functools.partial(self.s3.ask, *request) for request in requests)):
            reply.expect(503, "SlowDown")
        self.gateway.await_metric("cluster_up", 0)
        self.cluster.start_hosts("s1", "s2")
        self.gateway.await_metric("cluster_up", 1)
        self.assert_holds(SMALL)
        self.s3.put(self.path, b"new").expect()

    def test_a_cluster_that_came_back_empty_is_503_until_its_volumes_are_back(self):
        cluster = self.enterContext(new_cluster())

        def swap_directories(away, back=None):
            cluster.stop()
            for host in cluster.ids:
                (cluster.dir / host).rename(cluster.dir / f"{host}.{away}")
                if back:
                    (cluster.dir / f"{host}.{back}").rename(cluster.dir / host)
            cluster.start_hosts()

        def is_refused():
            replies = in_parallel(*[functools.partial(self.s3.get, self.path)] * 4)  # These need new handles, too.
            return all(b"came back as a new cluster" in reply.expect(503).body for reply in replies)

        self.start("--timeout", "1s", cluster=cluster)
        self.s3.put(self.path, SMALL).expect()
        swap_directories("volume")
        harness.wait_until(is_refused, 30, "the gateway names the cause")
        must(cluster.reconfig("pool", "create", "objects", "--objects", "--code", "rs:3,1", "--shards", 2))
        harness.wait_until(lambda: is_refused() and "has no bucket" in self.gateway.log(), 30,
                           "the gateway has found the empty pool")
        self.assertTrue(is_refused())
        swap_directories("empty", back="volume")
        harness.wait_until(lambda: self.s3.get(self.path).body == SMALL, 30, "the gateway serves again")

    def test_a_slow_copy_sends_200_early_and_then_its_result_or_its_error(self):
        cluster = create_pool(self.enterContext(ProxiedCluster("s3-slow", 1, code="repl:1")))
        self.start("--timeout", "60s", cluster=cluster)
        self.s3.put(source := f"{self.bucket}/source", data := LARGE * 4).expect()
        cluster.proxies["s1"].slow(2 * MIB)  # Even on a connection of its own, a copy takes 10 s.
        request = self.s3.sign("PUT", self.path, headers={"x-amz-copy-source": source, "if-none-match": "*"})
        copies = [self.enterContext(Connection(self.gateway, request)) for _ in range(2)]
        for copy in copies:
            copy.send(request.head())
        responses = [copy.response() for copy in copies]
        cluster.proxies["s1"].heal()
        self.assertEqual([(each.status, each.chunked) for each in responses], [(200, True)] * 2)
        replies = [Reply(each.status, each.headers, each.read()) for each in responses]
        self.assertEqual({each.text("ETag") or each.text("Code") for each in replies},
                         {etag(data), "PreconditionFailed"})
        self.assert_holds(data)

    def test_an_idle_gateway_outlives_all_of_its_seeds(self):
        cluster = self.enterContext(new_cluster(shards=4))
        self.start(cluster=cluster)
        paths = [f"{self.path}{i}" for i in range(16)]
        for path in paths:
            self.s3.put(path, SMALL).expect()
        unused = self.new_gateway().client()
        must(cluster.reconfig("host", "add", *cluster.add_hosts("s4", "s5", "s6")))
        must(cluster.reconfig("host", "remove", *cluster.ids))
        cluster.kill(*cluster.ids)
        for client in self.s3, unused:  # Concurrent requests also need new handles.
            in_parallel(*(functools.partial(self.assert_holds, SMALL, path, client) for path in paths))
            client.put(self.path, LARGE).expect()

    def test_an_import_restores_owners_settings_etags_metadata_tags_and_parts(self):
        def view(client):
            replies = [client.get(self.bucket), client.get(self.path, headers={"x-amz-checksum-mode": "ENABLED"}),
                       client.get(self.path + "2", query={"partNumber": 2}),
                       client.get(self.path, query={"tagging": ""}), client.gateway.unsigned("GET", f"/{self.path}")]
            names = "etag", "last-modified", *headers
            return [(each.status, etag(each.body), *map(each.headers.get, names)) for each in replies]

        self.start(cluster=self.enterContext(new_cluster(1, "repl:1")))
        headers = {"x-amz-meta-a": "1", "x-amz-checksum-crc32": checksum("crc32", SMALL)}
        self.s3.put(self.path, SMALL, headers=headers).expect()
        self.s3.put_parts(self.path + "2", {1: LARGE, 2: SMALL}).expect()
        self.s3.put(self.path, tagging({"a": "b"}), {"tagging": ""}).expect()
        make_public(self.s3, self.bucket)
        self.areg("export", "-o", file := self.cluster.dir / "export")
        self.cluster = self.enterContext(new_cluster(1, "repl:1", shards=3))
        self.areg("import", file)
        restored = self.new_gateway()
        self.assertEqual(view(restored.client()), view(self.s3))
        restored.client("bob").put(self.path).expect(403)

    def test_a_gateway_can_do_only_what_its_key_allows(self):
        admin = self.enterContext(new_cluster(1, "repl:1", secure=True))

        def with_key(name, *limits):
            must(admin.reconfig("allow", "add", name, harness.keygen(admin.dir, name), "--pool", "objects", *limits))
            return admin.with_key(name)

        self.start(cluster=with_key("writer", "--role", "write"))
        self.s3.put_parts(self.path, {1: SMALL}).expect()
        other = self.new_bucket()
        self.cluster = with_key("reader", "--role", "read", "--prefix", ".buckets/", "--prefix", f"{self.bucket}/")
        limited = self.new_gateway().client()
        for request in ("PUT", self.path), ("DELETE", self.path), ("GET", other), ("GET", f"{other}/key"):
            limited.ask(*request).expect(403, "AccessDenied")
        self.assert_holds(SMALL, client=limited)

    def test_with_value_keys_no_disk_shows_data_or_metadata(self):
        cluster = self.enterContext(new_cluster(1, "repl:1"))
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", cluster.dir / "values"]))
        for text, variables in ("<readable>", {}), ("<encrypted>", {"AREG_SECURITY_VALUES": cluster.dir / "values"}):
            self.start(cluster=cluster, variables=variables)
            data, headers = text.encode() * 50_000, {"x-amz-meta-a": text}
            self.s3.put(self.path + "2", text.encode(), headers=headers).expect()
            self.s3.post(self.path, parts_xml({1: data}), self.s3.upload(self.path, {1: data}, headers)).expect()
            self.s3.copy(self.path, self.path + "3").expect()
            for path in self.bucket, self.path:
                self.s3.put(path, tagging({"a": text}).replace(b"&lt;", b"<![CDATA[<").replace(b"&gt;", b">]]>"),
                            {"tagging": ""}).expect(204 if path == self.bucket else 200)
            reply = self.s3.put(self.path + "4", headers={"x-amz-server-side-encryption": "AES256"})
            self.assertEqual((reply.status, reply.headers["x-amz-server-side-encryption"]),
                             (200, "AES256") if variables else (501, None))
            self.assert_headers(self.assert_holds(data, self.path + "3"), headers)
            self.assertEqual(self.s3.get(self.bucket).texts("Contents/ETag")[1], etag(text.encode()))
        self.new_gateway().client().get(self.path).expect(403, "AccessDenied")
        cluster.stop()
        disk = b"".join(path.read_bytes() for path in (cluster.dir / "s1").iterdir() if path.is_file())
        self.assertEqual((b"<readable>" in disk, b"<encrypted>" in disk), (True, False))


class Interruptions(GatewayTest):
    def test_sigterm_lets_an_upload_finish(self):
        with self.s3.hold("PUT", self.path, LARGE) as upload:
            upload.send(LARGE[:MIB])
            self.gateway.process.terminate()
            harness.wait_until(lambda: "stopping" in self.gateway.log(), 10, "the gateway has the signal")
            upload.finish(MIB).expect()
        self.assertEqual(self.gateway.process.wait(30), 0)
        self.assertTrue(self.areg("get", self.path) == LARGE)

    def test_a_killed_gateway_keeps_the_old_object_and_another_one_continues_its_upload(self):
        self.s3.put(self.path, b"old").expect()
        upload, data = self.s3.upload(self.path, {1: LARGE}), LARGE * 3
        for query in {}, upload | {"partNumber": 2}:
            self.enterContext(self.s3.hold("PUT", self.path, data, query)).send(data[:-1])
        self.gateway.kill()
        self.s3 = self.new_gateway().client()
        self.assert_holds(b"old")
        self.assertEqual(self.s3.get(self.path, query=upload).texts("Part/PartNumber"), ["1"])
        self.s3.put(self.path, SMALL, upload | {"partNumber": 2}).expect()
        self.s3.post(self.path, parts_xml({1: LARGE, 2: SMALL}), upload).expect()
        self.areg("collect", self.path, "--now", "--abort-uploads")
        self.assert_holds(LARGE + SMALL)

    def test_a_download_has_one_state_and_ends_short_if_its_pieces_are_collected(self):
        self.s3.put(self.path, data := LARGE * 12).expect()
        downloads = [self.enterContext(Connection(self.gateway, self.s3.sign("GET", self.path))) for _ in range(2)]
        for download in downloads:
            download.send(download.request.head())
        early, late = [download.response() for download in downloads]
        self.s3.put(self.path, b"new").expect()
        self.assertTrue(early.read() == data)
        self.areg("collect", self.path, "--now")
        with self.assertRaises(http.client.IncompleteRead) as cut:
            late.read()
        self.assertTrue(data.startswith(cut.exception.partial))


class Distance(S3Test):
    def test_a_distant_gateway_gets_its_turn_beside_one_that_never_stops_tagging(self):
        self.start("--timeout", "30s", cluster=self.enterContext(new_cluster(3, "ec:2+1")))
        self.s3.put(self.path).expect()
        relays = {host: self.enterContext(Proxy(int(address.rpartition(":")[2])))
                  for host, address in self.cluster.addresses.items()}
        self.cluster = self.cluster.with_programs(self.cluster.bin_dir)
        self.cluster.addresses = {host: f"{host}@{relay.address}" for host, relay in relays.items()}
        self.cluster.seeds = self.cluster.where()
        distant, is_done = self.new_gateway("--timeout", "30s").client(), threading.Event()
        for relay in relays.values():
            relay.delay(0.02)

        def tag():
            for number in itertools.takewhile(lambda _: not is_done.is_set(), itertools.count()):
                self.s3.put(self.path, tagging({"near": number}), {"tagging": ""}).expect()

        def write():
            try:
                distant.put(self.path, tagging({"far": 1}), {"tagging": ""}).expect()
                distant.put(self.path, SMALL).expect()
            finally:
                is_done.set()

        in_parallel(tag, write)
        self.assert_holds(SMALL)


if __name__ == "__main__":
    harness.main()
