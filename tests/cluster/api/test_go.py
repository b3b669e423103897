"""The Go module: its linters, its own tests against real gateways, its installation, and its shop."""

import os
import pathlib
import re
import shutil
import unittest

import api_harness
import harness
from harness import SOURCE_DIR, must

MODULE_DIR = SOURCE_DIR / "client/go"
PAGE = (SOURCE_DIR / "docs/use/go.md").read_text()
SECONDS_MAX = 240  # With an empty cache, Go first compiles its standard library.
OFFLINE = {"GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false -modcacherw", "CGO_ENABLED": "0"}
ORDERS = "order 1: placed\norder 2: placed\norder 3: placed\norder 4: sold out\nleader\n"
MAILS = "mail for shop/orders/1\nmail for shop/orders/2\nmail for shop/orders/3\n"


def run(*command, cwd=MODULE_DIR, **variables):
    """Returns the output of a command that must succeed."""
    settings = [f"{name}={value}" for name, value in (OFFLINE | variables).items()]
    result = harness.run(["env", *settings, *command], cwd=cwd, seconds_max=SECONDS_MAX)
    printed = result.stdout.decode(errors="replace")
    if result.returncode != 0:
        findings = re.sub(r"(?m)^(=== |--- PASS).*\n", "", printed)
        raise AssertionError(f"{command}: exit {result.returncode}\n{findings}{result.stderr.decode(errors='replace')}")
    return printed


def go_files():
    """All of the repository, without those that a build has made or fetched."""
    for folder, children, names in os.walk(SOURCE_DIR):
        children[:] = [name for name in children if not re.fullmatch(r"\..*|build.*|node_modules", name)]
        yield from (pathlib.Path(folder, name) for name in names if name.endswith(".go"))


def boxes(language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", PAGE)


class Source(unittest.TestCase):
    def test_gofmt_and_vet_find_nothing_in_the_repository(self):
        files = list(go_files())
        self.assertIn(MODULE_DIR / "examples/shop/main.go", files)
        self.assertEqual(run("gofmt", "-s", "-d", *files), "")
        for folder in sorted({file.parent for file in files}):
            run("go", "vet", ".", cwd=folder)

    def test_the_module_needs_no_other(self):
        self.assertEqual(run("go", "list", "-m", "all"), "areg.invalid/areg.git/client/go\n")

    def test_the_shop_has_at_most_90_lines(self):
        self.assertLessEqual((MODULE_DIR / "examples/shop/main.go").read_text().count("\n"), 90)


class Programs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(api_harness.new_cluster())
        cls.users = api_harness.Users(cls.cluster)
        cls.shop_token = cls.users.add("shop", "--write-prefix", "shop/")["token"]
        cls.gateway = cls.enterClassContext(api_harness.Gateway(cls.users))
        cls.dead_url = f"http://127.0.0.1:{harness.free_port()}"

    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("go")).dir

    def test_the_tests_of_the_module_pass(self):
        must(self.cluster.reconfig("pool", "create", "other", "--transactional", "--shards", 1, "--code", "repl:3"))
        second = self.enterContext(api_harness.Gateway(self.users))
        secure = self.enterContext(api_harness.Gateway(self.users, tls=True))
        printed = run("go", "test", "-v", "-count=1", "-parallel=8", "-timeout=200s", ".",
                      AREG_TEST_URLS=f"{self.gateway.url} {second.url}", AREG_TEST_DEAD_URL=self.dead_url,
                      AREG_TEST_TLS_URL=secure.url, AREG_TEST_CERTIFICATE=secure.certificate.read_text(),
                      AREG_TEST_TOKEN=self.users.admin, AREG_TEST_SHOP_TOKEN=self.shop_token)
        self.assertIn("--- PASS", printed)
        self.assertNotIn("--- SKIP", printed)

    def check_example(self, install, **variables):
        """In a new project beside areg's sources."""
        (code,), program = boxes("go"), self.dir / "program"
        program.mkdir()
        (program / "main.go").write_text(code)
        printed = run("sh", "-ec", f"{install}go run .", cwd=program, **variables,
                      AREG_URL=self.gateway.url, AREG_TOKEN=self.users.admin)
        self.assertEqual(printed.splitlines(), ["hello", "app/greeting is bye"])
        self.assertEqual(printed.splitlines(), re.findall(r"// prints (.*)", code))

    def test_the_module_installs_from_a_folder_and_runs_the_example_without_it(self):
        shutil.copytree(MODULE_DIR, self.dir / "areg/client/go")
        self.check_example(boxes("sh")[0] + "go mod vendor\nmv ../areg ../gone\n")

    def test_the_module_installs_from_git_and_runs_the_example_as_its_page_shows(self):
        origin = self.dir / "origin"
        shutil.copytree(MODULE_DIR, origin / "client/go")
        settings = self.dir / "gitconfig"
        settings.write_text('[protocol]\nallow = never\n[protocol "file"]\nallow = always\n')  # no network
        variables = {"GIT_CONFIG_GLOBAL": settings, "GIT_CONFIG_NOSYSTEM": "1", "GOMODCACHE": self.dir / "modules",
                     "HTTPS_PROXY": self.dead_url, "HTTP_PROXY": self.dead_url}
        commit = "git init -qb main; git add .; git -c user.name=test -c user.email=test@areg.invalid commit -qm areg"
        run("sh", "-ec", commit, cwd=origin, **variables)
        self.check_example("go mod init example\n" + boxes("sh")[1], **variables, AREG_GIT=origin.as_uri())

    def test_a_static_shop_runs_in_an_empty_chroot_and_repeats_no_order(self):
        run("go", "build", "-o", self.dir / "shop", "./examples/shop")
        self.assertEqual(os.listdir(self.dir), ["shop"])
        namespace = [] if os.geteuid() == 0 else ["--map-root-user"]
        for mails in MAILS, "":
            printed = run("unshare", *namespace, f"--root={self.dir}", "/shop",
                          AREG_URL=f"{self.dead_url},{self.gateway.url}", AREG_TOKEN=self.shop_token)
            self.assertEqual(printed, f"{ORDERS}{mails}watched 3 orders\n")


if __name__ == "__main__":
    harness.main()
