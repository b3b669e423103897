"""In Chromium: hostile names stay text, uploads run nothing, and neither users nor other sites gain rights."""

import http.server
import threading
import urllib.parse

import consoles
import harness

MARKUP = "<img src=x onerror=alert(1)><b id=planted>\"'&amp;"
CONTROLS, SHOWN_CONTROLS = "\x01\x1b[31m\r\n\u202egnp.exe", r"\x01\x1B[31m\x0D\x0A\u{202E}gnp.exe"
SCRIPT = "document.title = 'ran'; localStorage.ran = 1"
PAGES = {"page.html": ("text/html", f"<script>{SCRIPT}</script>"),
         "image.svg": ("image/svg+xml", f"<svg xmlns='http://www.w3.org/2000/svg'><script>{SCRIPT}</script></svg>")}


class Text(consoles.BrowserTest):
    def assert_text(self, *texts):
        for text in texts:
            self.page.await_text(text)
        self.assertEqual(self.page.run("return document.querySelectorAll('#planted, [onerror]').length"), 0)
        self.assertNotRegex(self.page.text(), "[\x01\x1b\u202e]")

    def test_names_and_metadata_of_objects_are_text(self):
        bucket, name = self.new_bucket(), MARKUP + CONTROLS
        headers = {"content-type": MARKUP, "x-amz-meta-note": f"note {MARKUP}"}
        self.site.s3.put(f"{bucket}/{name}/{name}", b"data", headers=headers).expect()
        self.log_in(f"buckets/{bucket}")
        self.page.click(f"{MARKUP}{SHOWN_CONTROLS}/")
        self.page.find("heading", MARKUP + SHOWN_CONTROLS)
        self.page.click(MARKUP + SHOWN_CONTROLS)
        self.assert_text(f"note {MARKUP}", "x-amz-meta-note")
        self.page.click("Delete")
        self.assert_text("There is no undo")
        self.confirm("Delete object", MARKUP + SHOWN_CONTROLS, bucket)
        self.assert_text(f"Deleted {MARKUP}")
        self.assertEqual(self.site.s3.keys(bucket), [])

    def test_keys_values_jobs_and_rights_are_text(self):
        value = f"</textarea>{MARKUP}"
        self.site.gateway.post("kv", value.encode(), key=f"text/{MARKUP}{CONTROLS}").expect()
        self.site.gateway.post("queue/push/text/queue", (MARKUP + CONTROLS).encode()).expect()
        self.site.add_user("marked", rights=[{"access": "read", "prefix": MARKUP + CONTROLS}])
        self.log_in("keys?prefix=text/")
        self.page.click(f"text/{MARKUP}{SHOWN_CONTROLS}")
        self.assertEqual(self.page.find("field", "Value").get_property("value"), value)
        self.assert_text(MARKUP + SHOWN_CONTROLS)
        self.visit("keys?key=text/queue")
        self.assert_text("Jobs", MARKUP + SHOWN_CONTROLS)
        self.page.click("Users")
        self.assert_text("marked", MARKUP + SHOWN_CONTROLS)

    def test_a_hostile_link_is_text(self):
        self.log_in()
        quoted = urllib.parse.quote(MARKUP, "")
        for view, text in ((f"keys?prefix={quoted}", f"No key begins with {MARKUP}"), (quoted, "No such page"),
                           (f"buckets/{quoted}", MARKUP), (f"cluster?pool={quoted}&host={quoted}", "Disks")):
            self.visit(view)
            self.assert_text(text)
        self.visit(f"keys?pool={quoted}")
        self.await_alert("pool")
        self.assert_text()


class Uploads(consoles.BrowserTest):
    def test_an_uploaded_page_is_only_ever_saved_by_a_download_or_a_shared_link(self):
        bucket = self.new_bucket()
        self.log_in()
        for name, (kind, text) in PAGES.items():
            self.site.s3.put(f"{bucket}/{name}", text.encode(), headers={"content-type": kind}).expect()
            self.visit(f"buckets/{bucket}?object={name}")
            self.page.await_text(kind)
            self.page.click("Download")
            self.assert_saved(name, text)
            self.page.run("location.assign(arguments[0])", self.shared_link())
            self.assert_saved(name, text)
        self.page.open(f"{self.site.gateway.endpoint}/{bucket}/missing")
        self.assertIsNone(self.page.run("return localStorage.ran"))

    def assert_saved(self, name, text):
        path = self.page.await_download(name)
        self.assertEqual(path.read_text(), text)
        path.unlink()
        self.assertEqual(self.page.run("return [location.origin, localStorage.ran, window.length]"),
                         [self.site.gateway.url, None, 0])

    def test_a_page_in_a_public_bucket_has_another_origin_and_finds_no_token(self):
        bucket = self.new_bucket()
        spy = b"<body><script>document.body.append('found ' + sessionStorage.length + document.cookie)</script>"
        self.site.s3.put(f"{bucket}/spy.html", spy, headers={"content-type": "text/html"}).expect()
        self.log_in(f"buckets/{bucket}")
        self.page.click("Make public")
        self.confirm("Make public", bucket)
        self.page.open(f"{self.site.gateway.endpoint}/{bucket}/spy.html")
        self.assertEqual(self.page.text(), "found 0")


class OtherSite(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<body>another site")

    def log_message(self, *_):
        pass


# Each attempt ends before the next one begins. Returns whether the page could read anything.
ATTEMPTS = """
const [api] = arguments;
const load = (element) => new Promise((onload) => document.body.append(Object.assign(element, {onload})));
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
const canRead = (...request) => fetch(...request).then((reply) => reply.type !== "opaque", () => false);
const post = {method: "POST", body: '{"admin": true}', credentials: "include"};
const results = [await canRead(`${api}/v1/me`, {credentials: "include"}),
                 await canRead(`${api}/v1/user/add/by-fetch`, post),
                 await canRead(`${api}/v1/user/add/by-no-cors`, {...post, mode: "no-cors"})];
const target = make("iframe", {name: "target"});
await load(target);
const form = make("form", {method: "POST", action: `${api}/v1/kv/by-form`, target: "target"});
document.body.append(form);
await new Promise((resolve) => { target.onload = resolve; form.submit(); });
await load(make("iframe", {src: `${api}/#/users`, id: "console"}));
return results;
"""


class Rights(consoles.BrowserTest):
    def test_another_site_in_the_same_tab_can_neither_frame_the_console_nor_act_for_the_admin(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherSite))
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)
        self.log_in("users")
        self.page.open(f"http://127.0.0.1:{server.server_port}")
        results = self.page.run(f"return (async () => {{{ATTEMPTS}}})()", self.site.gateway.url)
        self.assertEqual(results, [False] * 3)
        self.page.driver.switch_to.frame(self.page.find("#console"))
        self.assertNotEqual(self.page.run("return location.origin"), self.site.gateway.url)
        self.page.driver.switch_to.default_content()
        self.assertIn("frame-ancestors", "".join(self.page.take_problems()))
        self.assertNotIn(b"by-", self.site.gateway.get("users").expect().body)
        self.site.gateway.get("kv/by-form").expect("not_found")
        self.visit("users")
        self.page.find("row", "root")  # The admin was logged in all the time.

    def test_the_token_is_in_no_cookie_and_no_url_and_a_logout_forgets_it(self):
        token = self.site.users.admin
        self.log_in(f"buckets/{self.new_bucket()}")
        self.page.await_text("There are no objects")
        urls = self.page.run("return [location.href, ...performance.getEntries().map((entry) => entry.name)]")
        self.assertNotIn(token, "".join(urls))
        self.assertEqual(self.page.devtools("Storage.getCookies")["cookies"], [])
        self.assertEqual(self.page.run("return localStorage.length"), 0)
        self.page.click("Log out")
        self.page.reload()
        self.page.fill("Token", token[:-4])
        self.page.click("Log in")
        self.await_alert("unknown or revoked")
        self.assertEqual(self.page.run("return sessionStorage.length"), 0)

    def test_a_limited_user_sees_only_its_own_things_and_is_offered_no_write(self):
        mine, other = self.new_bucket({"a.txt": b"a"}), self.new_bucket({"secret.txt": b"s"})
        for key in "limited/a", "secret/a":
            self.site.gateway.post(f"kv/{key}", b"value").expect()
        user = self.site.add_user("limited", read=mine, rights=[{"access": "read", "prefix": "limited/"}])
        self.log_in(token=user["token"])
        self.page.find("link", mine)
        self.assertEqual([link.text for link in self.page.all("link")], ["Buckets", "Keys", mine])
        self.assert_buttons()
        self.page.click(mine)
        self.page.find("row", "a.txt")
        self.assert_buttons("Download zip", "Download")
        self.page.click("Keys")
        self.page.click("limited/a")
        self.assertTrue(self.page.find("field", "Value").get_property("readOnly"))
        self.assert_buttons("Download")
        for view, message in (("cluster", "no rights"), (f"buckets/{other}", "denied"), ("users", "no rights"),
                              ("keys?key=secret/a", "Ask an admin")):
            self.visit(view)
            self.page.await_text(message)
            self.assertNotRegex(self.page.text(), "secret.txt|healthy|root")
            self.assertEqual(self.page.all("field", "Value"), [])

    def assert_buttons(self, *names):
        self.assertEqual([button.text for button in self.page.all("button")], ["Log out", *names])


if __name__ == "__main__":
    harness.main()
