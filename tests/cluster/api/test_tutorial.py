"""docs/use/tutorial.md shows the code of the three shops, and its commands work, as do those of api.md."""

import os
import re
import shutil
import unittest

import api_harness
import harness
import typescript
from harness import SOURCE_DIR, must
from library import PYTHON_VARIABLES, examples

PAGE = (SOURCE_DIR / "docs/use/tutorial.md").read_text()
SHOPS = {
    "go": SOURCE_DIR / "client/go/examples/shop/main.go",
    "ts": SOURCE_DIR / "client/typescript/examples/shop.ts",
    "python": SOURCE_DIR / "python/examples/shop.py",
}


def boxes(language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", PAGE)


def unindented(code):
    return "\n" + "".join(line.strip() + "\n" for line in code.splitlines())


def run_commands(commands, folder):
    """Returns their output. Their areg-lab up finds a cluster of the harness, which also ends the gateway."""
    with api_harness.new_cluster(5, "ec:3+2", objects=True) as cluster:
        variables = [f"PATH={harness.BIN_DIR}:{os.environ['PATH']}", f"AREG_LAB_DIR={cluster.dir}", *PYTHON_VARIABLES,
                     "GOPROXY=off", "GOFLAGS=-buildvcs=false", "npm_config_offline=true", "no_proxy=127.0.0.1"]
        result = harness.run(["env", *variables, "bash", "-ec", commands], cwd=folder, seconds_max=300)
        return must(result).stdout.decode()


class Tutorial(unittest.TestCase):
    def test_each_box_of_code_is_a_part_of_its_shop(self):
        self.assertEqual(set(re.findall(r"(?m)^```(\w+)", PAGE)), {*SHOPS, "sh", "text"})
        for language, path in SHOPS.items():
            for box in boxes(language):
                with self.subTest(box):
                    self.assertTrue(unindented(box) in unindented(path.read_text()), f"it is not in {path}")

    def check_shop(self, language, folder=SOURCE_DIR):
        """The second run is in Python, so the direct path finds the replies that the API has stored."""
        (_, local, runs), (output,) = boxes("sh"), boxes("text")
        _, _, start = local.splitlines(keepends=True)  # The test has its own build, and sets the path.
        commands = dict(zip(SHOPS, re.split(r"(?<=\n)(?=\S)", runs), strict=True))
        first = commands[language].replace("npm ci -s && ", "")  # The tools are installed.
        printed = run_commands(start + first + commands["python"], folder)
        self.assertEqual(printed, output + re.sub(r"mail for .*\n", "", output))

    def test_the_shop_in_python_prints_what_is_shown(self):
        self.check_shop("python")

    def test_the_shop_in_go_prints_what_is_shown(self):
        self.check_shop("go")

    def test_the_shop_in_typescript_prints_what_is_shown(self):
        with harness.Workspace("tutorial") as copy:
            typescript.copy_sources(copy.dir / "client/typescript")
            shutil.copytree(SOURCE_DIR / "python/examples", copy.dir / "python/examples")
            self.check_shop("ts", copy.dir)

    def test_the_variables_are_those_of_the_development_container(self):
        address, token = re.fullmatch(r"export AREG_URL=http://(\S+) AREG_TOKEN=(\S+)\n", boxes("sh")[0]).groups()
        page = (SOURCE_DIR / "docs/operate/containers.md").read_text()
        self.assertIn(f"-p {address}:7690 ", page)
        self.assertIn(f"-e AREG_DEV_TOKEN={token} ", page)

    def test_curl_prints_what_the_page_on_the_api_shows(self):
        lines = examples("use/api.md", "console").splitlines(keepends=True)
        with harness.Workspace("tutorial") as folder:
            printed = run_commands("".join(line[2:] for line in lines if line.startswith("$ ")), folder.dir)
        shown = "".join(line for line in lines if not line.startswith("$ "))
        self.assertEqual(*(re.sub(r"\s|\d+\.[0-9a-f]+", "", text) for text in (printed, shown)))


if __name__ == "__main__":
    harness.main()
