"""Tags, and the lifecycle rules that expire objects and abort uploads."""

import sys
import time

import harness
from harness import IS_SLOW, must
from s3_harness import (LARGE, SECONDS_MAX, SMALL, GatewayTest, S3Test, checksum, in_parallel, lifecycle, new_cluster,
                        parts_xml, tagging)

LIFECYCLE, TAGGING = {"lifecycle": ""}, {"tagging": ""}
PAST = "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"
LONG_TIMEOUT = ("--timeout", f"{5 * SECONDS_MAX}s")  # Otherwise, a long hold_pass() would make the pass fail.


class Tags(GatewayTest):
    def tags(self, path):
        reply = self.s3.get(path, query=TAGGING).expect()
        return dict(zip(reply.texts("TagSet/Tag/Key"), reply.texts("TagSet/Tag/Value")))

    def test_a_change_of_tags_changes_nothing_else(self):
        def view():
            reply = self.assert_holds(LARGE)
            head = self.s3.head(self.path, headers={"x-amz-checksum-mode": "ENABLED"})
            return reply.headers["etag"], self.s3.get(self.bucket).body, [head.headers[name] for name in headers]

        headers = {"x-amz-meta-a": "1", "x-amz-checksum-crc32": checksum("crc32", LARGE)}
        self.s3.put(self.path, LARGE, headers=headers | {"x-amz-tagging": "a=1&b%20%C3%A9=&c"}).expect()
        self.assertEqual(self.tags(self.path), {"a": "1", "b é": "", "c": ""})
        before, most = view(), {f"<{i}>".ljust(128, "k"): "&" * 256 for i in range(10)}
        self.s3.put(self.path, tagging(most), TAGGING).expect()
        self.areg("collect", self.path, "--now")
        self.assertEqual((self.tags(self.path), view()), (most, before))
        self.s3.delete(self.path, query=TAGGING).expect(204)
        self.assertEqual((self.tags(self.path), view()), ({}, before))

    def test_copies_and_uploads_in_parts_take_tags_and_a_put_drops_them(self):
        upload = self.s3.upload(self.path, {1: SMALL}, {"x-amz-tagging": "a=1"})
        self.s3.post(self.path, parts_xml({1: SMALL}), upload).expect()
        self.s3.copy(self.path, self.path + "2", {"x-amz-metadata-directive": "REPLACE"}).expect()
        replacement = {"x-amz-tagging-directive": "REPLACE", "x-amz-tagging": "b=2"}
        self.s3.copy(self.path, self.path + "3", replacement).expect()
        self.s3.put(self.path).expect()
        self.assertEqual([self.tags(self.path + end) for end in ("", "2", "3")], [{}, {"a": "1"}, {"b": "2"}])

    def test_bad_tags_change_nothing(self):
        self.s3.put(self.path, tagging({}), TAGGING).expect(404, "NoSuchKey")
        self.s3.put(self.path, headers={"x-amz-tagging": "a=1"}).expect()
        for tags in {str(i): "" for i in range(11)}, {"k" * 129: ""}, {"k": "v" * 257}, {"": "v"}, {"k": "a\nb: c"}:
            self.s3.put(self.path, tagging(tags), TAGGING).expect(400, "InvalidTag")
        self.s3.put(self.path, headers={"x-amz-tagging": "b=1&b=2"}).expect(400)
        self.assertEqual(self.tags(self.path), {"a": "1"})

    def test_a_change_of_tags_never_brings_back_a_replaced_object(self):
        def write():
            for number in range(40):
                self.s3.put(self.path, data := b"%d" % number).expect()
                self.assert_holds(data)

        def tag():
            for number in range(40):
                self.s3.put(self.path, tagging({"n": number}), TAGGING).expect()

        self.s3.put(self.path).expect()
        in_parallel(write, tag)

    def test_a_bucket_has_tags(self):
        self.s3.get(self.bucket, query=TAGGING).expect(404, "NoSuchTagSet")
        self.s3.put(self.bucket, tagging(tags := {str(i): "v" for i in range(50)}), TAGGING).expect(204)
        self.assertEqual(self.tags(self.bucket), tags)


class Lifecycle(S3Test):
    """Each test has its own cluster, because a gateway applies the rules of all buckets."""

    def begin(self, *flags):
        self.start(*flags, cluster=self.enterContext(new_cluster(3, "rs:3,2")))

    def set_rules(self, *rules):
        return self.s3.put(self.bucket, lifecycle(*rules), LIFECYCLE)

    def keys(self, start=""):
        page = self.s3.get(self.bucket, query={"marker": start}).expect()
        keys = page.texts("Contents/Key")
        return keys + self.keys(keys[-1]) if page.text("IsTruncated") == "true" else keys

    def await_keys(self, keys):
        harness.wait_until(lambda: set(self.keys()) <= set(keys), 5 * SECONDS_MAX, "the others expire")
        self.assertEqual(self.keys(), sorted(keys), "an object is lost")

    def fill(self, keys, data=b"old"):
        in_parallel(*(lambda i=i: [self.s3.put(f"{self.bucket}/{key}", data).expect() for key in keys[i::8]]
                      for i in range(8)))

    def test_rules_take_exactly_what_has_their_prefix_age_tags_and_size(self):
        self.begin("--lifecycle-day", "1s")
        tag = "<Tag><Key>a</Key><Value>1</Value></Tag>"
        abort = "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>"
        self.set_rules(("old/", 2), ("young/", 1000), (f"<And><Prefix>tag/</Prefix>{tag}</And>", 1),
                       ("<ObjectSizeGreaterThan>3</ObjectSizeGreaterThan>", PAST), ("off/", 1, "Disabled"),
                       ("parts/", abort + "</AbortIncompleteMultipartUpload>")).expect()
        for key, tags in ("tag/1", "a=1&b=2"), ("tag/2", "a=2"), ("1", "a=1"):
            self.s3.put(f"{self.bucket}/{key}", headers={"x-amz-tagging": tags}).expect()
        self.fill(["large"], LARGE)
        for key in "old/upload", "parts/upload":
            self.s3.upload(f"{self.bucket}/{key}", {1: SMALL})
        kept = ["old", "young/a", "off/a", "parts/a"]
        self.fill(kept)
        written = time.time()
        self.fill(["old/a"])
        self.await_keys(kept + ["tag/2", "1"])
        self.assertGreater(time.time() - written, 2)
        self.gateway.await_metric("aborted_uploads_total", 1)
        self.assertEqual(self.s3.get(self.bucket, query={"uploads": ""}).texts("Upload/Key"), ["old/upload"])
        self.assertEqual(self.gateway.metric("expired_objects_total"), 3)

    def test_a_reply_says_when_its_object_expires(self):
        self.begin()
        self.set_rules(("", 30), ("k", 2)).expect()
        for reply in (self.s3.put(self.path), self.s3.head(self.path), self.s3.copy(self.path, self.path + "2"),
                      self.s3.put_parts(self.path, {1: SMALL})):
            self.assertRegex(reply.headers["x-amz-expiration"], r'^expiry-date=".* 00:00:00 GMT", rule-id="rule1"$')

    def test_a_rule_that_could_be_misread_is_refused(self):
        self.begin()
        self.set_rules(("", "<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>")).expect(501)
        for rule in (("", 0), ("", -1), ("", 1, "enabled"), ("<Suffix>.log</Suffix>", 1), ("<And>logs/</And>", 1),
                     ("<Prefix>a</Prefix><Prefix>b</Prefix>", 1), ("", PAST.replace("T00", "T01")), ("", PAST * 2)):
            self.set_rules(("never/", 1), rule).expect(400)
        self.set_rules(*[("a", 1)] * 101).expect(400)
        self.s3.get(self.bucket, query=LIFECYCLE).expect(404, "NoSuchLifecycleConfiguration")

    def hold_pass(self, *rules):
        """Returns a gateway that is stopped after its first deletes, and knows the next keys from its listing."""
        other = self.new_gateway().client()
        other.put(self.bucket, lifecycle(("never/", 1)), LIFECYCLE).expect()  # That is its pass for today.
        self.fill(keys := [f"{number:03}" for number in range(600)])
        self.set_rules(*rules).expect()
        while self.s3.head(f"{self.bucket}/{keys[0]}").status == 200:
            pass
        self.gateway.pause()
        self.s3 = other
        self.assertIn(keys[-1], self.keys())
        return self.gateway

    def test_an_object_that_is_written_after_the_listing_stays(self):
        self.begin(*LONG_TIMEOUT)
        gateway = self.hold_pass(("<ObjectSizeLessThan>4</ObjectSizeLessThan>", PAST))
        self.fill(kept := self.keys()[::10], b"large")
        gateway.resume()
        harness.wait_until(lambda: "lifecycle rules of" in gateway.log(), SECONDS_MAX, "the pass ends")
        self.assertEqual(self.keys(), kept, "an object is lost")

    def test_an_object_that_is_copied_to_itself_after_the_listing_stays(self):
        self.begin(*LONG_TIMEOUT)
        self.fill(kept := [f"{number}x" for number in range(299, 600, 50)], LARGE[:300_000])
        gateway = self.hold_pass(("", PAST))
        kept = [key for key in kept if self.s3.copy(f"{self.bucket}/{key}", f"{self.bucket}/{key}",
                                                    {"x-amz-metadata-directive": "REPLACE"}).status == 200]
        gateway.resume()
        harness.wait_until(lambda: "lifecycle rules of" in gateway.log(), SECONDS_MAX, "the pass ends")
        self.assertTrue(kept)
        self.assertEqual(self.keys(), kept, "an object is lost")

    def test_a_pass_ends_when_its_rules_are_deleted(self):
        self.begin(*LONG_TIMEOUT)
        gateway = self.hold_pass(("", PAST))
        self.s3.delete(self.bucket, query=LIFECYCLE).expect(204)
        count = len(self.keys())
        gateway.resume()
        harness.wait_until(lambda: "lifecycle rules of" in gateway.log(), SECONDS_MAX, "the pass ends")
        self.assertGreaterEqual(len(self.keys()), count - 50, "an object is lost")  # One batch was under way.

    def test_two_gateways_expire_exactly_the_objects_that_are_not_overwritten(self):
        self.begin("--lifecycle-day", "1s")
        other = self.new_gateway("--lifecycle-day", "1s")
        self.fill(keys := [f"{number:05}" for number in range(10_000 if IS_SLOW else 500)])
        self.set_rules(("<ObjectSizeLessThan>4</ObjectSizeLessThan>", PAST)).expect()
        started = time.monotonic()
        self.fill(keys[::-10], b"large")
        self.await_keys(keys[::-10])
        counts = [gateway.metric("expired_objects_total") for gateway in (self.gateway, other)]
        print(f"{counts} in {time.monotonic() - started:.1f} s", end=" ", file=sys.stderr)

    def test_a_pass_that_meets_an_outage_is_repeated(self):
        self.begin("--lifecycle-day", "1s", "--timeout", "300ms")
        self.fill(["key"])
        self.set_rules(("", 2)).expect()
        self.cluster.stop("s1", "s2")
        harness.wait_until(lambda: self.gateway.metric("lifecycle_failures_total"), SECONDS_MAX, "a pass fails")
        self.cluster.start_hosts("s1", "s2")
        self.gateway.await_metric("cluster_up", 1)
        self.s3 = self.new_gateway().client()
        self.await_keys([])

    def test_a_pass_completes_beside_a_change_of_the_code(self):
        self.begin("--lifecycle-day", "1s")
        self.fill([f"old/{number}" for number in range(300)])
        self.fill(["key"], LARGE)
        change = self.cluster.reconfig_begin("pool", "set", "objects", "--code", "ec:2+1")
        self.set_rules(("old/", PAST)).expect()
        must(harness.finish(change, 5 * SECONDS_MAX))
        self.await_keys(["key"])
        self.assert_holds(LARGE)

    def test_another_gateway_completes_the_pass_of_one_that_was_stopped(self):
        self.begin()
        gateway = self.hold_pass(("", PAST))
        gateway.process.terminate()
        gateway.resume()
        self.assertEqual(gateway.process.wait(SECONDS_MAX), 0)
        self.new_gateway("--lifecycle-day", "1s")
        self.await_keys([])

    def test_a_gateway_whose_key_can_only_read_warns_and_deletes_nothing(self):
        self.start(cluster=self.enterContext(new_cluster(1, "repl:1", secure=True)))
        self.fill(["key"])
        self.set_rules(("", 1)).expect()
        key = harness.keygen(self.cluster.dir, "reader")
        must(self.cluster.reconfig("allow", "add", "reader", key, "--pool", "objects", "--role", "read"))
        self.cluster = self.cluster.with_key("reader")
        reader = self.new_gateway("--lifecycle-day", "1s")
        harness.wait_until(lambda: "rules will be tried again" in reader.log(), SECONDS_MAX, "a pass fails")
        self.assertEqual(self.keys(), ["key"])


if __name__ == "__main__":
    harness.main()
