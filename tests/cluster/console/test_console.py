"""The console in Chromium: a first day with it, and the cluster's page while hosts and the gateway fail."""

import filecmp
import time
import urllib.error
import urllib.request
import zipfile

import consoles
import harness
import s3_harness
from console_harness import SECONDS_MAX
from harness import must
from s3_harness import MIB

AGREEMENT_SECONDS = 5
FOLDER = {"album/a.txt": b"a", "album/empty": b"", "album/2024/é b+c.jpg": s3_harness.SMALL}

SHOWN = """
const each = (selector, entry) => Object.fromEntries([...document.querySelectorAll(selector)].map(
    ({dataset}) => entry(dataset)));
return {
    health: document.querySelector("#health")?.dataset.health,
    hosts: each("[data-host]", (disk) => [disk.host, disk.state]),
    pools: each("[data-pool]", (pool) => [pool.pool, [pool.code, pool.health, pool.tolerance]]),
    changes: Object.keys(each("[data-change]", (change) => [change.change, true])),
};
"""

RECORD_PROGRESS = """
window.shares = [];
new MutationObserver(() => shares.push(document.querySelector("progress")?.position)).observe(
    document.body, {subtree: true, childList: true, attributes: true});
"""


def expected_view(status):
    """What SHOWN must return for this document of status --json."""
    def tolerance(pool):
        return str(min(pool["read_tolerance"], pool["write_tolerance"]))

    return {
        "health": status["health"],
        "hosts": {host["id"]: host["state"] for host in status["hosts"]},
        "pools": {pool["name"]: [pool["code"], pool["health"], tolerance(pool)] for pool in status["pools"]},
        "changes": sorted({shard["pool"] for shard in status["shards"] if shard["pending"]}),
    }


def http_status(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=SECONDS_MAX) as reply:
            return reply.status
    except urllib.error.HTTPError as error:
        with error:
            return error.code


class ClusterTest(consoles.BrowserTest):
    def shown(self):
        return self.page.run(SHOWN)

    def await_health(self, health):
        self.page.wait(lambda: self.shown()["health"] == health, f"the health is {health}")

    def assert_agrees(self, health):
        """The time counts from the call of status, which sees the same hosts."""
        deadline = time.monotonic() + AGREEMENT_SECONDS
        status = self.site.status()
        self.assertEqual(status["health"], health)
        view = expected_view(status)
        self.page.wait(lambda: self.shown() == view, f"the page shows {view}", deadline - time.monotonic())
        self.page.find("heading", f"The cluster is {health.replace('_', ' ')}")
        return status


class FirstDay(ClusterTest):
    def test_an_admin_and_a_new_user_do_everything_once_and_the_page_follows_failures_and_a_new_code(self):
        self.site = consoles.Site(self.enterContext, 7, "rs:7,3", users_code="repl:7")
        self.log_in()
        self.assert_agrees("healthy")
        token = self.add_user()
        admins_tab = self.page.driver.current_window_handle

        self.page.new_tab()
        users_tab = self.page.driver.current_window_handle
        self.log_in(token=token)
        self.create_key()
        self.create_bucket()
        self.move_a_large_file()
        self.move_a_folder()
        self.page.click("album/")
        self.page.click("a.txt")
        link = self.shared_link()
        self.assertEqual(http_status(link), 200)

        self.page.driver.switch_to.window(admins_tab)
        self.page.click("Revoke", row="ann")
        self.confirm("Revoke access key", "ann")
        self.page.wait(lambda: http_status(link) == 403, "the link ends")
        self.page.driver.switch_to.window(users_tab)
        self.await_alert("revoked")
        self.assertNotIn(token, self.page.run("return JSON.stringify([sessionStorage, localStorage])"))

        self.page.driver.switch_to.window(admins_tab)
        self.page.click("Cluster")
        self.await_health("healthy")
        self.kill_two_hosts()
        self.change_the_code()

    def add_user(self):
        self.page.click("Users")
        self.page.click("Add user")
        self.page.fill("Name", "ann")
        self.page.find("field", "Create buckets").click()
        self.page.click("Add a right for keys")
        self.page.find("field", "Access").send_keys("write")
        self.page.fill("Prefix", "ann/")
        self.confirm("Add")
        token = self.page.find("dialog[open] code").text
        self.page.click("Done")
        self.page.find("row", "ann")
        self.page.wait(lambda: token not in self.page.driver.page_source, "the token is shown only once")
        return token

    def create_key(self):
        self.page.click("Keys")
        self.page.click("Create key")
        self.page.fill("Key", "ann/greeting")
        self.page.fill("Value", "héllo")
        self.confirm("Create")
        self.assertEqual(must(self.site.cluster.areg("get", "ann/greeting")).stdout.decode(), "héllo")

    def create_bucket(self):
        self.page.click("Buckets")
        self.page.click("Create bucket")
        self.page.fill("Name", "photos")
        self.confirm("Create")
        self.page.find("button", "Upload files")

    def move_a_large_file(self):
        path = self.new_folder({}) / "large.bin"
        with open(path, "wb") as file:
            for number in range(200):
                file.write(bytes([number]) + s3_harness.LARGE[1:MIB])
        self.page.run(RECORD_PROGRESS)
        self.page.choose("Upload files", path)
        self.page.await_text("Uploaded 1 of 1 file", 4 * SECONDS_MAX)
        self.assertTrue(any(share and 0 < share < 1 for share in self.page.run("return shares")), "no progress")
        self.page.click("Download", row="large.bin")
        self.assertTrue(filecmp.cmp(path, self.page.await_download("large.bin"), shallow=False))

    def move_a_folder(self):
        self.page.choose("Upload folder", self.new_folder(FOLDER) / "album")
        self.page.await_text("Uploaded 3 of 3 files")
        self.page.click("Close")
        self.assertCountEqual(self.site.s3.keys("photos"), [*FOLDER, "large.bin"])
        self.page.click("Download", row="album/")
        self.confirm("Download zip")
        with zipfile.ZipFile(self.page.await_download("album.zip")) as archive:
            self.assertEqual({name: archive.read(name) for name in archive.namelist()}, FOLDER)

    def kill_two_hosts(self):
        self.site.cluster.kill("s6", "s7")
        status = self.assert_agrees("at_risk")
        self.page.await_text("Bring back s6 s7")
        self.page.click("If that is impossible")
        self.page.find("code", status["next"]["if_gone"]["command"])

    def change_the_code(self):
        cluster = self.site.cluster
        cluster.start_hosts("s6", "s7")  # Without them, each step of a change waits for a timeout.
        harness.wait_until(lambda: self.site.status()["health"] == "healthy", SECONDS_MAX, "the hosts are back")
        cluster.bench("--mix", "c", "--keys", 256, "--value", "16KiB", "--ops", 1)
        must(cluster.reconfig("apply", "--pool", "default", "recode", "rs:7,5", "--rate", "10 KiB/s", "--no-wait"))
        harness.wait_until(lambda: expected_view(self.site.status())["changes"], SECONDS_MAX, "the change begins")
        self.assert_agrees("healthy")
        self.assertRegex(self.page.find("[data-change]").text, r"(?s)rs:7,3.*rs:7,5")
        must(cluster.reconfig("resume", "--rate", "none"))
        self.assertEqual(expected_view(self.assert_agrees("healthy"))["pools"]["default"], ["rs:7,5", "healthy", "1"])


class Outages(ClusterTest):
    def setUp(self):
        super().setUp()
        self.site = consoles.Site(self.enterContext)
        self.log_in()
        self.await_health("healthy")

    def test_without_a_quorum_an_admin_sees_the_hosts_also_after_a_reload_and_a_new_login(self):
        self.site.cluster.kill("s2", "s3")
        view = expected_view(self.assert_agrees("unavailable"))
        self.assertEqual(view["hosts"], {"s1": "up", "s2": "down", "s3": "down"})
        self.page.reload()
        self.page.wait(lambda: self.shown() == view, "the hosts are shown after a reload")
        self.page.click("Log out")
        self.log_in()
        self.page.wait(lambda: self.shown() == view, "the hosts are shown after a login")

    def assert_nothing_looks_healthy(self):
        self.page.wait(lambda: self.shown()["health"] == "unknown", "the health is unknown", 2 * AGREEMENT_SECONDS)
        self.assertNotIn("up", self.shown()["hosts"].values())
        self.assertNotRegex(self.page.driver.title + self.page.text(), "healthy|tolerates")
        self.assertIn("gateway", self.page.find("#health").text)

    def test_a_frozen_or_killed_gateway_never_looks_healthy_and_the_page_recovers_by_itself(self):
        self.site.gateway.pause()
        self.assert_nothing_looks_healthy()
        self.site.gateway.resume()
        self.await_health("healthy")

        self.site.gateway.kill()
        self.assert_nothing_looks_healthy()
        self.page.click("Keys")
        self.await_alert("gateway did not answer")
        self.page.click("Cluster")
        self.page.await_text("did not answer")
        self.assert_nothing_looks_healthy()
        self.site.gateway.start()
        self.await_health("healthy")


if __name__ == "__main__":
    harness.main()
