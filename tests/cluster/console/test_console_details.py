"""The console in Chromium: the places where a newcomer could be misled, or could lose something."""

import urllib.request

import consoles
import harness
from console_harness import SECONDS_MAX


class Objects(consoles.BrowserTest):
    def test_an_upload_does_not_store_the_browsers_cache_control(self):
        bucket = self.new_bucket()
        self.log_in(f"buckets/{bucket}")
        self.page.choose("Upload files", self.new_folder({"a.txt": b"a"}) / "a.txt")
        self.page.await_text("Uploaded 1 of 1 file")
        self.assertIsNone(self.site.s3.head(f"{bucket}/a.txt").expect().headers["Cache-Control"])

    def test_an_object_of_a_public_bucket_shows_a_url_without_a_signature(self):
        bucket = self.new_bucket({"a b.txt": b"public"})
        self.log_in(f"buckets/{bucket}?object=a%20b.txt")
        self.page.await_text("ETag")
        self.assertNotIn("Public URL", self.page.text())
        self.page.click(bucket)
        self.page.click("Make public")
        self.confirm("Make public")
        self.page.click("a b.txt")
        url = self.page.find(".copyable code").text
        self.assertNotIn("?", url)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=SECONDS_MAX) as reply:
            self.assertEqual(reply.read(), b"public")


class Keys(consoles.BrowserTest):
    def test_ciphertext_cannot_be_edited(self):
        self.site.gateway.post("kv/sealed", b"aregenc\1" + bytes(50)).expect()
        self.log_in("keys?key=sealed")
        self.page.await_text("lacks the value keys")
        self.assertEqual(self.page.all("field"), [])

    def test_a_link_asks_before_it_leaves_an_edited_value(self):
        self.site.gateway.post("kv/draft", b"old").expect()
        self.log_in("keys?key=draft")
        self.page.fill("Value", "new")
        self.page.click("Users")
        self.confirm("Cancel", "Discard your edit?")
        self.assertEqual(self.page.find("field", "Value").get_property("value"), "new")
        self.page.click("Users")
        self.page.click("Discard edit")
        self.page.click("Buckets")
        self.page.find("heading", "Buckets")

    def test_a_delayed_job_can_be_retried(self):
        self.site.gateway.post("queue/push/later?delay=1h", b"remind ann").expect()
        self.log_in("keys?key=later")
        self.page.click("Retry", row="remind ann")
        self.page.await_text("1 waiting, 0 taken or delayed, 0 dead")


class Login(consoles.BrowserTest):
    def test_a_pasted_line_logs_in_and_the_next_user_starts_at_its_own_home(self):
        user = self.site.add_user("next", create_buckets=True)
        self.log_in("users", f"export AREG_TOKEN='{self.site.users.admin}'")
        self.page.click("Log out")
        self.page.fill("Token", f"AREG_TOKEN={user['token']}")
        self.page.click("Log in")
        self.page.find("heading", "Buckets")


class Outage(consoles.BrowserTest):
    def test_a_rescue_is_folded_and_comes_after_its_warnings_and_the_name_comes_with_the_quorum(self):
        self.site = consoles.Site(self.enterContext, racks=3)
        self.log_in()
        self.page.find("heading", "The cluster is healthy")
        self.page.click("Log out")
        self.site.cluster.kill("s2", "s3")
        harness.wait_until(lambda: self.site.gateway.get("me").status == 503, SECONDS_MAX, "the users are unreadable")
        self.log_in()
        self.page.await_text("Bring back s2 s3")
        self.assertRegex(self.page.find("#health").text, r"rack \S+ \(s2\), rack \S+ \(s3\)")
        self.assertEqual(self.page.all("button", "Copy the command"), [])
        self.page.click("If that is impossible")
        self.assertRegex(self.page.find(".next").text,
                         r"(?s)can lose data.*areg export.*\nareg-reconfig rescue [^\n]*--force\nCopy$")
        self.site.cluster.start_hosts("s2", "s3")
        self.page.wait(lambda: "root" in self.page.find("#account").text, "the user's name is shown")


if __name__ == "__main__":
    harness.main()
