"""A headless Chromium for the console. It finds things as a user does: by their role and their visible name."""

import contextlib
import importlib.util
import os
import pathlib
import shutil
import subprocess
import sys
import time

import harness

# Debian installs selenium only for its own python3. It is pure Python, so any other can use it.
if not importlib.util.find_spec("selenium"):
    sys.path.append("/usr/lib/python3/dist-packages")
try:
    from selenium import webdriver
    from selenium.common.exceptions import StaleElementReferenceException
    from selenium.webdriver.chromium.remote_connection import ChromiumRemoteConnection
    from selenium.webdriver.remote.file_detector import UselessFileDetector
except ImportError:
    webdriver = None

CHROMIUM = shutil.which("chromium")
CHROMEDRIVER = "/usr/bin/chromedriver"
HAS_BROWSER = bool(webdriver and CHROMIUM and os.path.exists(CHROMEDRIVER))
NO_BROWSER = "chromium, chromium-driver or python3-selenium is missing; run scripts/setup.sh --tests"
SECONDS_MAX = 30  # for one step
TAB, ENTER, ESCAPE = "\ue004", "\ue007", "\ue00c"  # WebDriver's codes of these keys

FLAGS = ["--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--no-proxy-server", "--lang=en-US",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-background-networking",
         "--disable-component-update", "--disable-dev-shm-usage",
         "--remote-debugging-pipe"]  # With a pipe, Chromium ends when its driver does.

ROLES = {
    "alert": "[role=alert]",
    "button": "button, summary, [role=button]",
    "dialog": "dialog[open]",
    "field": "input, select, textarea",
    "heading": "h1, h2, h3",
    "link": "a[href]",
    "row": "tr, li",
}

# An open modal dialog hides the rest of the page. A row is named by any of its cells.
FIND = """
const [selector, name, within] = arguments;
const words = (element) => element.textContent.trim();
const ownWords = (label) => [...label.childNodes].filter((node) => node.nodeType === 3).map(words).join("");
function names(element) {
    if (element.matches("tr, li")) return [element, ...element.querySelectorAll("*")].map(words);
    const labels = [...element.labels ?? []];
    return [element.ariaLabel, words(element), ...labels.map(words), ...labels.map(ownWords),
            ...labels.flatMap((label) => [...label.children].map(words))];
}
const root = within ?? [...document.querySelectorAll("dialog:modal")].pop() ?? document;
return [...document.querySelectorAll(selector)].filter((element) =>
    root.contains(element) && element.checkVisibility() && (name === null || names(element).includes(name)));
"""


class Browser(harness.Workspace):
    """Use it in a with statement, whose end fails if a page has had an uncaught error or has broken its policy."""

    def __init__(self, width=1280, height=800, flags=()):
        super().__init__("browser")
        self.downloads = self.dir / "downloads"
        self._size = width, height
        self._flags = [*FLAGS, f"--user-data-dir={self.dir}/profile", *flags]
        self._stack = contextlib.ExitStack()

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            address = self._start_driver(stack)
            options = webdriver.ChromeOptions()
            options.binary_location = CHROMIUM
            options.arguments.extend(self._flags)
            options.add_experimental_option("prefs", {
                "download.default_directory": str(self.downloads),
                "profile.default_content_setting_values.automatic_downloads": 1,
            })
            options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
            connection = ChromiumRemoteConnection(f"http://{address}", "goog", "chrome", ignore_proxy=True)
            self.driver = webdriver.Remote(connection, options=options, file_detector=UselessFileDetector())
            stack.callback(self.driver.quit)
            self.driver.set_page_load_timeout(SECONDS_MAX)
            self.downloads.mkdir()
            self.resize(*self._size)
            self._stack = stack.pop_all()
        return self

    def _start_driver(self, stack):
        """Selenium gets only an address, so it never looks for a driver on the network."""
        port = harness.free_port()
        process = subprocess.Popen([CHROMEDRIVER, f"--port={port}"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.DEVNULL, preexec_fn=harness._end_with_parent)
        stack.enter_context(process)
        stack.callback(process.terminate)
        while b"started successfully" not in harness.next_line(process.stdout):
            pass
        return f"127.0.0.1:{port}"

    def __exit__(self, *error):
        with self._stack:
            if error[0] is None:
                self.check_log()
        super().__exit__(*error)

    def devtools(self, command, **parameters):
        return self.driver.execute("executeCdpCommand", {"cmd": command, "params": parameters})["value"]

    def run(self, script, *arguments):
        """The result of the body of a function in the page. A promise is awaited."""
        return self.driver.execute_script(script, *arguments)

    def take_problems(self):
        """The errors in the log since the last call. A failed request is none: the page must show those."""
        entries = self.driver.execute("getLog", {"type": "browser"})["value"]
        return [entry["message"] for entry in entries if entry["level"] == "SEVERE" and entry["source"] != "network"]

    def check_log(self):
        problems = self.take_problems()
        assert not problems, f"the browser's log has errors: {problems}"

    # The window

    def new_tab(self):
        self.driver.switch_to.new_window("tab")
        self.resize(*self._size)

    def start_over(self):
        """Replace all tabs by an empty one, and forget the downloads."""
        old_tabs = self.driver.window_handles
        self.new_tab()
        for tab in old_tabs:
            self.devtools("Target.closeTarget", targetId=tab)
        for path in self.downloads.iterdir():
            path.unlink()

    def open(self, url):
        self.driver.get(url)

    def reload(self):
        self.driver.refresh()

    def resize(self, width, height, scale=1):
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale,
                      mobile=False)

    def set_theme(self, theme):
        """light or dark"""
        self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def screenshot(self, path, whole_page=False):
        if whole_page:
            width, height, scale = self.run("return [innerWidth, innerHeight, devicePixelRatio]")
            self.resize(width, self.run("return document.documentElement.scrollHeight"), scale)
        pathlib.Path(path).write_bytes(self.driver.get_screenshot_as_png())
        if whole_page:
            self.resize(width, height, scale)

    # Looking

    def text(self):
        """All visible text."""
        return self.run("return document.body?.innerText ?? ''")

    def all(self, role, name=None, within=None):
        """The visible elements with this name, now. role: one of ROLES, or a CSS selector."""
        return self.run(FIND, ROLES.get(role, role), name, within)

    def wait(self, claim, what, seconds_max=SECONDS_MAX):
        """Poll until claim() is true, and return its result."""
        deadline = time.monotonic() + seconds_max
        while True:
            with contextlib.suppress(StaleElementReferenceException):  # The page has just drawn it again.
                if result := claim():
                    return result
            if time.monotonic() > deadline:
                raise AssertionError(f"not within {seconds_max} s: {what}\nlog: {self.take_problems()}\n"
                                     f"the page shows:\n{self.text()[:3000]}")
            time.sleep(0.02)

    def find(self, role, name=None, within=None):
        """Wait for the first such element."""
        return self.wait(lambda: self.all(role, name, within), f"there is a {role} {name!r}")[0]

    def await_text(self, text, seconds_max=SECONDS_MAX):
        self.wait(lambda: text in self.text(), f"the page shows {text!r}", seconds_max)

    def await_none(self, role, name=None):
        self.wait(lambda: not self.all(role, name), f"there is no {role} {name!r}")

    def await_download(self, name):
        """The path of the complete file. Chromium gives it its name at the end."""
        path = self.downloads / name
        self.wait(lambda: path.exists() and not any(self.downloads.glob("*.crdownload")), f"{name} is downloaded")
        return path

    # Acting

    def click(self, name, row=None):
        """A button or a link, perhaps the one in the row with this name."""
        def has_clicked():
            places = self.all("row", row) if row else [None]
            found = places and self.all(f"{ROLES['button']}, {ROLES['link']}", name, places[-1])
            if found and found[0].is_enabled():
                found[0].click()
                return True
            return False

        self.wait(has_clicked, f"{name!r} can be clicked" + (f" in the row {row!r}" if row else ""))

    def fill(self, label, text):
        field = self.find("field", label)
        field.clear()
        field.send_keys(text)

    def choose(self, name, path):
        """Answer the file chooser of a button. The hidden input follows the button."""
        self.run("return arguments[0].nextElementSibling", self.find("button", name)).send_keys(str(path))

    def press(self, *keys):
        """Type into whatever has the focus."""
        webdriver.ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    def drop(self, target, *paths):
        """Drag files or folders from the desktop onto an element."""
        x, y = self.run("""const box = arguments[0].getBoundingClientRect();
                           return [box.x + box.width / 2, box.y + Math.min(box.height / 2, 20)];""", target)
        data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
        for step in "dragEnter", "dragOver", "drop":
            self.devtools("Input.dispatchDragEvent", type=step, x=x, y=y, data=data)
