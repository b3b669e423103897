"""What the console's tests share: a cluster with a gateway, and the truth that areg-reconfig tells about it."""

import contextlib
import functools
import itertools
import json
import pathlib
import re
import unittest

import api_harness
import console_harness
import harness
import s3_harness

SOURCE_DIR = harness.SOURCE_DIR / "gateway/console"


class Site:
    """A cluster with the pools default, objects and users, and a gateway for the API and S3."""

    def __init__(self, enter, hosts=3, code="repl:3", users_code="repl:3", **options):
        """enter: like TestCase.enterContext()."""
        self.cluster = enter(api_harness.new_cluster(hosts, code, name="console", objects=True, **options))
        self.users = api_harness.Users(self.cluster, users_code)
        self.gateway = enter(api_harness.Gateway(self.users, s3=True, port=harness.free_port()))

    @functools.cached_property
    def s3(self):
        """A raw client that may use all buckets."""
        return s3_harness.Client(self.gateway, self.add_user("keeper", admin=True))

    def add_user(self, name, **rights):
        return self.gateway.post(f"user/add/{name}", rights).json()

    def status(self):
        return json.loads(self.status_text("--json"))

    def status_text(self, *flags):
        """Without a quorum, status waits for its whole timeout. This is the timeout of top."""
        return self.cluster.reconfig("status", "--timeout", "2s", *flags).stdout.decode()


def children(gateway):
    """The ids of its child processes."""
    lists = pathlib.Path(f"/proc/{gateway.process.pid}/task").glob("*/children")
    pids = []
    for path in lists:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            pids += map(int, path.read_text().split())
    return pids


@functools.cache
def shared_site():
    """For the tests that leave the hosts and the gateway alone."""
    return Site(unittest.enterModuleContext)


@functools.cache
def shared_browser():
    return unittest.enterModuleContext(console_harness.Browser())


@unittest.skipUnless(console_harness.HAS_BROWSER, console_harness.NO_BROWSER)
class BrowserTest(unittest.TestCase):
    """`page` is a new tab, without a login. A test that harms its site assigns its own to `site`."""

    _numbers = itertools.count()

    @functools.cached_property
    def site(self):
        return shared_site()

    def setUp(self):
        self.page = shared_browser()
        self.page.start_over()
        self.addCleanup(self.page.check_log)

    def visit(self, view=""):
        self.page.open(f"{self.site.gateway.url}/{view and '#/' + view}")

    def log_in(self, view="", token=None):
        """By default as the admin."""
        self.visit(view)
        self.page.fill("Token", token or self.site.users.admin)
        self.page.click("Log in")
        self.page.find("button", "Log out")

    def new_bucket(self, objects=()):
        """objects: key -> bytes."""
        name = f"bucket-{next(self._numbers)}"
        self.site.s3.put(name).expect()
        for key, data in dict(objects).items():
            self.site.s3.put(f"{name}/{key}", data).expect()
        return name

    def new_folder(self, files):
        """On the user's desktop. files: relative path -> bytes."""
        folder = self.enterContext(harness.Workspace("desktop")).dir
        for name, data in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(data)
        return folder

    def confirm(self, action, *names):
        """The dialog must name these things."""
        dialog = self.page.find("dialog")
        for name in names:
            self.assertIn(name, dialog.text)
        self.page.click(action)
        self.page.wait(lambda: dialog not in self.page.all("dialog"), "the dialog closes")

    def await_alert(self, pattern):
        self.page.wait(lambda: any(re.search(pattern, alert.text) for alert in self.page.all("alert")),
                       f"an alert matches {pattern!r}")

    def shared_link(self):
        """Of the object whose page is open."""
        self.page.click("Share a link")
        self.confirm("Create link")
        url = self.page.find("dialog[open] code").text
        self.page.click("Done")
        return url
