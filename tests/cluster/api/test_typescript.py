"""The TypeScript package: its linters, its own tests against real gateways, and the shop from the packed package."""

import functools
import json
import pathlib
import re
import shutil
import tarfile
import unittest

import api_harness
import harness
import typescript
from harness import must

SHOP = typescript.SOURCE_DIR / "examples/shop.ts"
ORDERS = ["order 1: placed", "order 2: placed", "order 3: placed", "order 4: sold out"]
MAILS = [f"mail for shop/orders/{number}" for number in (1, 2, 3)]


@functools.cache
def compiled():
    return typescript.program(SHOP, *sorted(typescript.SOURCE_DIR.glob("test/*.ts")))


class Package(unittest.TestCase):
    def test_tsc_and_eslint_find_nothing_also_in_the_programs_of_other_tests(self):
        with harness.Workspace("typescript") as copy:
            typescript.copy_sources(copy.dir)
            shutil.copytree(pathlib.Path(__file__).parent, copy.dir / "others")
            # JavaScript is checked, too, but needs no annotations.
            options = {"allowJs": True, "checkJs": True, "noImplicitAny": False}
            settings = {"extends": "./tsconfig.json", "compilerOptions": options, "include": ["src", "others"]}
            (copy.dir / "others.json").write_text(json.dumps(settings))
            typescript.run_tool("tsc", copy.dir)
            typescript.run_tool("tsc", copy.dir, "-p", "others.json")
            typescript.run_tool("eslint", copy.dir, "--max-warnings", "0")

    def test_it_has_the_version_of_the_release_and_needs_no_other_package(self):
        with tarfile.open(typescript.tarball()) as archive:
            manifest = json.load(archive.extractfile("package/package.json"))
        header = (harness.SOURCE_DIR / "include/areg.h").read_text()
        self.assertEqual(manifest["version"], ".".join(re.findall(r"#define AREG_VERSION_[A-Z]{5} (\d+)", header)))
        self.assertEqual([path.name for path in typescript.project().glob("node_modules/[!.]*")], ["areg"])

    def test_its_types_need_no_setting_that_loads_those_of_node(self):
        options = {"module": "NodeNext", "target": "ESNext", "strict": True, "noEmit": True, "types": []}
        with harness.Workspace("typescript") as user:
            shutil.copytree(typescript.project() / "node_modules", user.dir / "node_modules")
            (user.dir / "node_modules/@types").symlink_to(typescript.tools() / "node_modules/@types")
            (user.dir / "main.mts").write_text('import { Client } from "areg";\nawait new Client().get("key");\n')
            (user.dir / "tsconfig.json").write_text(json.dumps({"compilerOptions": options, "files": ["main.mts"]}))
            typescript.run_tool("tsc", user.dir)

    def test_the_lock_file_names_no_registry(self):
        self.assertNotIn('"resolved"', (typescript.SOURCE_DIR / "package-lock.json").read_text())


class Gateways(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(api_harness.new_cluster())
        must(cluster.reconfig("pool", "create", "other", "--transactional", "--shards", 1, "--code", "repl:3"))
        users = api_harness.Users(cluster)
        cls.shop_token = users.add("shop", "--write-prefix", "shop/")["token"]
        gateways = [cls.enterClassContext(api_harness.Gateway(users)) for _ in range(2)]
        secure = cls.enterClassContext(api_harness.Gateway(users, tls=True))
        cls.variables = {
            "AREG_URL": ",".join(gateway.url for gateway in gateways),
            "AREG_TOKEN": users.admin,
            "AREG_TEST_SHOP_TOKEN": cls.shop_token,
            "AREG_TEST_REFUSING_URL": f"http://127.0.0.1:{harness.free_port()}",
            "AREG_TEST_TLS_URL": secure.url,
            "AREG_TEST_CERTIFICATE": secure.certificate,
            "AREG_TEST_SLOW": "1" if harness.IS_SLOW else "",
        }

    def run_node(self, script, **variables):
        """Returns its lines. It must end by itself, and without a warning."""
        settings = [f"{name}={value}" for name, value in (self.variables | variables).items()]
        result = harness.run(["env", *settings, "node", script], seconds_max=120)
        output = result.stdout.decode()
        self.assertEqual((result.returncode, result.stderr.decode()), (0, ""), output)
        return output.splitlines()

    def run_tests(self, name):
        self.assertRegex("\n".join(self.run_node(compiled() / f"{name}.js")), r"pass [1-9]")

    def test_values(self):
        self.run_tests("values")

    def test_outcomes(self):
        self.run_tests("outcomes")

    def test_leases(self):
        self.run_tests("leases")

    def test_transactions(self):
        self.run_tests("transactions")

    def test_streams(self):
        self.run_tests("streams")

    def test_the_shop_is_short_and_repeats_no_order_in_a_second_run(self):
        self.assertLessEqual(len(SHOP.read_text().splitlines()), 90)
        for mails in MAILS, []:
            lines = self.run_node(compiled() / "shop.js", AREG_TOKEN=self.shop_token)
            self.assertEqual(lines, [*ORDERS, "leader", *mails, "watched 3 orders"])

    def test_the_example_of_the_manual_prints_what_its_comments_say(self):
        page = (harness.SOURCE_DIR / "docs/use/typescript.md").read_text()
        code = "".join(re.findall(r"```ts\n(.*?)```", page, re.DOTALL))
        with harness.Workspace("typescript") as folder:
            (folder.dir / "manual.ts").write_text(code)
            script = typescript.program(folder.dir / "manual.ts") / "manual.ts"
        self.assertEqual(self.run_node(script), re.findall(r"// prints (.*)", code))


if __name__ == "__main__":
    harness.main()
