"""The pages of buckets, keys and users in Chromium; links, the keyboard, a phone's width, and themes."""

import consoles
import harness
from console_harness import ENTER, ESCAPE, TAB
from harness import must

HOUR_MS = 3_600_000


class Buckets(consoles.BrowserTest):
    def test_dropped_files_and_folders_land_in_the_open_folder_and_replace_only_when_told(self):
        bucket = self.new_bucket({"in/old.txt": b"old"})
        desktop = self.new_folder({"old.txt": b"new", "tree/a/b.txt": b"b", "tree/%2F #?.txt": b"odd"})
        self.log_in(f"buckets/{bucket}?prefix=in/")
        self.page.drop(self.page.find("row", "old.txt"), desktop / "old.txt", desktop / "tree")
        self.page.await_text("Uploaded 2 of 3 files")
        self.await_alert("exists already")
        self.assertEqual(self.site.s3.keys(bucket), ["in/old.txt", "in/tree/%2F #?.txt", "in/tree/a/b.txt"])
        self.assertEqual(self.site.s3.get(f"{bucket}/in/old.txt").body, b"old")
        self.page.click("Replace it")
        self.page.await_text("Uploaded 3 of 3 files")
        self.assertEqual(self.site.s3.get(f"{bucket}/in/old.txt").body, b"new")
        self.page.find("link", "tree/")

    def test_a_key_with_dots_as_a_folder_is_downloaded_and_deleted_in_place_of_no_other(self):
        bucket = self.new_bucket({"a/../b.txt": b"odd", "b.txt": b"plain"})
        self.log_in(f"buckets/{bucket}?prefix=a/../")
        self.page.click("Download", row="b.txt")
        self.assertEqual(self.page.await_download("b.txt").read_bytes(), b"odd")
        self.page.click("Delete", row="b.txt")
        self.confirm("Delete object", "a/../b.txt")
        self.assertEqual(self.site.s3.keys(bucket), ["b.txt"])

    def test_deleting_a_folder_spares_its_neighbours_and_a_full_bucket_needs_its_name(self):
        bucket = self.new_bucket(dict.fromkeys(["a/1", "a/b/<2> &", "a/\x01", "a", "ab/1"], b"x"))
        self.log_in(f"buckets/{bucket}")
        self.page.click("Delete", row="a/")
        self.confirm("Delete folder", "a/", "3 objects")
        self.assertEqual(self.site.s3.keys(bucket), ["a", "ab/1"])
        self.page.click("Delete bucket")
        self.page.fill("Type the bucket's name to confirm", "another" + ENTER)
        self.await_alert(bucket)
        self.assertEqual(self.site.s3.keys(bucket), ["a", "ab/1"])
        self.page.fill("Type the bucket's name to confirm", bucket)
        self.confirm("Delete bucket", "2 objects")
        self.site.s3.head(bucket).expect(404)

    def test_a_bucket_becomes_public_and_private_again(self):
        bucket = self.new_bucket({"a": b"a"})
        self.log_in(f"buckets/{bucket}")
        for action, status in ("Make public", 200), ("Make private", 403):
            self.page.click(action)
            self.confirm(action, bucket)
            self.site.gateway.unsigned("GET", f"/{bucket}/a").expect(status)
            self.site.gateway.unsigned("GET", f"/{bucket}").expect(403)


class Keys(consoles.BrowserTest):
    def open_value(self, key, value, **parameters):
        self.site.gateway.post("kv", value, key=key, **parameters).expect()
        self.visit(f"keys?key={key}")
        self.page.find("heading", key)
        return self.page.find("field", "Value")

    def test_an_edit_keeps_all_other_bytes_and_the_ttl(self):
        self.log_in("keys")
        values = [bytes(range(256)), b"a\r\nb\r", b"\n\ttext \\x41 \\u{41}\n", b"\xef\xbb\xbf\\x41\xed\xa0\x80", b""]
        for number, value in enumerate(values):
            key = f"edit/{number}"
            self.open_value(key, value, ttl="1h").send_keys("é")
            self.page.click("Save")
            self.page.await_text(f"Saved {key}")
            reply = self.site.gateway.get("kv", key=key).expect()
            self.assertEqual(reply.body, value + "é".encode())
            self.assertTrue(HOUR_MS / 2 < int(reply.headers["Areg-TTL-Ms"] or 0) <= HOUR_MS, reply.headers)

    def test_an_edit_never_overwrites_a_value_that_the_user_has_not_seen(self):
        self.log_in("keys")
        self.open_value("raced", b"first").send_keys(" edited")
        self.site.gateway.post("kv/raced", b"second").expect()
        self.page.click("Save")
        self.await_alert("has changed")
        self.assertEqual(self.site.gateway.get("kv/raced").body, b"second")
        self.page.click("Discard my edit and reload")
        self.page.wait(lambda: self.page.find("field", "Value").get_property("value") == "second", "the new value")
        self.page.click("Delete")
        self.confirm("Delete key", "raced")
        self.site.gateway.get("kv/raced").expect("not_found")

    def test_a_key_of_a_plain_pool_is_created_edited_and_deleted_without_conditions(self):
        must(self.site.cluster.reconfig("pool", "create", "plain", "--plain", "--shards", 1, "--code", "repl:3"))
        self.log_in("keys?pool=plain")
        self.page.click("Create key")
        self.page.fill("Key", "note")
        self.page.fill("Value", "first")
        self.confirm("Create")
        self.page.find("heading", "note")
        self.page.find("field", "Value").send_keys(" edited")
        self.page.click("Save")
        self.page.await_text("12 B")
        self.assertEqual(self.site.gateway.get("kv/note", pool="plain").body, b"first edited")
        self.page.click("Delete")
        self.confirm("Delete key", "note", "plain")
        self.site.gateway.get("kv/note", pool="plain").expect("not_found")

    def test_a_queue_shows_its_jobs_and_a_dead_one_can_be_retried(self):
        api = self.site.gateway
        api.post("queue/push/mail", b"poison").expect()
        job = api.post("queue/take/mail").json()
        api.post(f"queue/release/mail?token={job['token']}").expect()
        api.post("queue/take/mail", max_attempts=1).expect("not_found")
        api.post("queue/push/mail", b"remind ann").expect()
        self.log_in("keys?prefix=mail")
        self.page.click("mail")
        self.assertIn("waiting", self.page.find("row", "remind ann").text)
        self.assertIn("dead", self.page.find("row", "poison").text)
        self.page.click("Retry", row="poison")
        self.page.await_text("2 waiting")
        self.assertEqual(api.get("queue/count/mail").json()["waiting"], 2)

    def test_the_pages_of_a_listing_have_each_key_once(self):
        keys = [f"many/{number:03}" for number in range(130)]
        for some in keys[:50], keys[50:100], keys[100:]:
            self.site.gateway.post("txn/commit", {"writes": [{"key": key, "value": ""} for key in some]}).expect()
        self.log_in("keys")
        self.page.fill("Filter by prefix", "many/")
        self.await_keys(keys[:100])
        self.page.click("Next page")
        self.await_keys(keys[100:])
        self.assertEqual(self.page.all("link", "Next page"), [])

    def await_keys(self, keys):
        script = "return [...document.querySelectorAll('tbody a')].map((link) => link.textContent)"
        self.page.wait(lambda: self.page.run(script) == keys, f"the keys from {keys[0]} to {keys[-1]} are listed")


class Users(consoles.BrowserTest):
    def test_an_edit_of_rights_keeps_the_others_and_never_undoes_a_change_that_the_admin_has_not_seen(self):
        token = self.site.add_user("edited", rights=[{"access": "write", "prefix_base64": "/wA="}])["token"]
        before = self.site.gateway.get("me", token=token).json()
        self.log_in("users")
        self.page.click("Edit rights", row="edited")
        self.page.fill("Read", "photos")
        self.confirm("Save", "edited")
        self.page.await_text("read buckets photos")
        self.assertIn(before | {"read": "photos"}, self.site.gateway.get("users").json()["users"])

        self.page.click("Edit rights", row="edited")
        self.page.fill("Read", "photos,logs")
        self.site.gateway.post("user/set/edited", {}).expect()
        self.page.click("Save")
        self.await_alert("changed")
        self.assertIn(before | {"rights": []}, self.site.gateway.get("users").json()["users"])


class Comfort(consoles.BrowserTest):
    def test_the_address_of_a_view_opens_it_in_another_tab_after_the_login(self):
        bucket = self.new_bucket({"é &?#%/a+b.txt": b"data"})
        self.log_in("buckets")
        for name in bucket, "é &?#%/", "a+b.txt":
            self.page.click(name)
        self.page.find("heading", "a+b.txt")
        view = self.page.driver.current_url.partition("#/")[2]
        self.page.driver.back()
        self.page.find("row", "a+b.txt")
        self.page.new_tab()
        self.log_in(view)
        self.page.await_text("é &?#%/a+b.txt")

    def tab_to(self, name):
        target = self.page.find("a, button", name)
        for _ in range(30):
            self.page.press(TAB)
            if self.page.driver.switch_to.active_element == target:
                self.assertNotEqual(target.value_of_css_property("outline-style"), "none", "the focus is invisible")
                return
        self.fail(f"the tab key does not reach {name!r}")

    def test_the_keyboard_is_enough_to_log_in_and_create_a_bucket(self):
        self.visit()
        self.page.find("field", "Token")
        self.page.press(self.site.users.admin, ENTER)
        self.page.find("[data-host]")
        self.tab_to("Buckets")
        self.page.press(ENTER)
        self.tab_to("Create bucket")
        self.page.press(ENTER)
        self.page.find("dialog")
        self.page.press(ESCAPE)
        self.page.await_none("dialog")
        self.page.press(ENTER)  # The focus is back on the button.
        self.page.find("dialog")
        self.page.press("typed", ENTER)
        self.page.find("heading", "typed")
        self.site.s3.head("typed").expect()

    def test_no_page_or_dialog_scrolls_sideways_on_a_phone(self):
        long = "w" * 200
        bucket = self.new_bucket({f"{long}/{long}": b"data"})
        self.site.gateway.post(f"kv/wide/{long}", long.encode()).expect()
        self.site.gateway.post("queue/push/wide/queue", long.encode()).expect()
        self.site.add_user(long[:32], rights=[{"access": "read", "prefix": long}])
        self.page.resize(360, 740)
        self.visit()
        self.assert_fits("Token")
        self.log_in()
        for view, text in (("cluster?host=s1", "Host s1"), ("buckets", bucket), ("keys?prefix=wide/", "wide/queue"),
                           (f"buckets/{bucket}?prefix={long}/", "4 B"), (f"keys?key=wide/{long}", "Save"),
                           ("keys?key=wide/queue", "Refresh"), (f"buckets/{bucket}?object={long}/{long}", "ETag")):
            self.visit(view)
            self.assert_fits(text)
        self.page.click("Share a link")
        self.confirm("Create link")
        self.assert_fits("Your link")
        self.visit("users")
        self.assert_fits("root")
        self.page.click("Edit rights", row=long[:32])
        self.assert_fits("Prefix")

    def assert_fits(self, text):
        self.page.await_text(text)
        script = """return [document.documentElement, ...document.querySelectorAll("dialog[open]")].map(
                        (element) => element.scrollWidth - element.clientWidth)"""
        self.assertEqual(max(self.page.run(script)), 0, f"the view with {text!r} is too wide")

    def test_the_colors_follow_the_system(self):
        self.visit()
        heading = self.page.find("heading", "Log in")
        for theme, is_text_light in ("light", False), ("dark", True):
            self.page.set_theme(theme)
            red = int(heading.value_of_css_property("color").partition("(")[2].split(",")[0])
            self.assertEqual(red > 128, is_text_light, theme)


if __name__ == "__main__":
    harness.main()
