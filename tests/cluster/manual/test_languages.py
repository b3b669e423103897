"""What docs/use/languages.md and docs/use/python.md show works as it stands, with only a cluster and libareg."""

import json
import re
import subprocess
import sys
import unittest

import harness
from harness import IS_SLOW, SOURCE_DIR

LIBRARY_DIR = harness.BIN_DIR.parent / "lib"
NODE_MODULES = SOURCE_DIR / "build" / "npm" / "node_modules"  # scripts/setup.sh --full


def sections(page):
    """Heading -> its boxes, as pairs of language and text."""
    text = (SOURCE_DIR / "docs" / page).read_text()
    parts = re.split(r"^## (.*)\n", text, flags=re.MULTILINE)[1:]
    boxes = [re.findall(r"```(\w+)\n(.*?)```", body, re.DOTALL) for body in parts[1::2]]
    return dict(zip(parts[::2], boxes))


class Languages(unittest.TestCase):
    is_secure = harness.IS_SECURE
    cluster_options = {}

    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(secure=self.is_secure, **self.cluster_options))
        self.environment = harness.environment(self.cluster.seeds) | {
            "CPATH": f"{SOURCE_DIR}/include",
            "LIBRARY_PATH": str(LIBRARY_DIR),
            "LD_LIBRARY_PATH": str(LIBRARY_DIR),
            "NODE_PATH": str(NODE_MODULES),
            "AREG_WHEEL_LIBRARY": "none",  # test_wheel.py has the package with its own library
            "PIP_NO_INDEX": "1",
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
        }

    def run_here(self, *command, seconds_max=120):
        """Run a command in the cluster's directory; returns what it has printed."""
        done = subprocess.run(
            command, cwd=self.cluster.dir, env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            timeout=seconds_max, check=False,
        )  # fmt: skip
        self.assertEqual(done.returncode, 0, done.stdout.decode(errors="replace")[-3000:])
        return done.stdout.decode()

    def run_example(self, heading, file, key="greeting", value="hello"):
        """With other literals for the key and the value; returns the exit code and the output."""
        (_, commands), (_, program) = sections("use/languages.md")[heading]
        self.assertLessEqual(len(program.splitlines()), 40)
        for old, new in (("greeting", key), ("hello", value)):
            literal = json.dumps(new, ensure_ascii=heading == "Java")[1:-1]
            program = program.replace(old, literal.replace("\\u0000", "\\0") if heading == "Rust" else literal)
        (self.cluster.dir / file).write_text(program, encoding="utf-8")
        commands = "".join(line for line in commands.splitlines(keepends=True) if not line.startswith("npm install"))
        done = subprocess.run(["sh", "-ec", commands], cwd=self.cluster.dir, env=self.environment,
                              capture_output=True, timeout=120, check=False)
        return done.returncode, (done.stderr if done.returncode else done.stdout).decode(errors="replace")

    def check(self, heading, file):
        key, value = "-gr\u00fc\u00df e\n\0!", "h\u00e9llo\0w\u00f6rld \U0001f600\n"
        self.assertEqual(self.run_example(heading, file, key, value), (0, value + "\n"))
        stored = self.cluster.areg("get", "--stdin-json", "--json", stdin=json.dumps({"key": key}).encode())
        self.assertEqual(json.loads(harness.must(stored).stdout)["value"], value)
        written = [f"key {i}".encode() for i in range(100)]
        listed = harness.must(self.cluster.areg("ls", "key ")).stdout.splitlines()
        self.assertEqual(sorted(listed), sorted(written))
        if IS_SLOW:
            self.assertEqual(self.run_example(heading, file, value=""), (0, "\n"))
            exit_code, said = self.run_example(heading, file, key="")
            self.assertTrue(exit_code != 0 and "bad argument" in said, said)

    def test_cpp(self):
        self.check("C++", "example.cc")

    @harness.slow
    def test_node(self):
        self.check("Node.js", "example.js")

    @harness.slow
    def test_java(self):
        self.check("Java", "Example.java")

    @harness.slow
    def test_go(self):
        self.check("Go", "example.go")

    @harness.slow
    def test_rust(self):
        self.check("Rust", "example.rs")


@harness.slow
class SealedNode(Languages):
    """Node.js exports an OpenSSL of its own, with the same names as the one that the library loads."""

    is_secure = True
    test_cpp = test_node = test_java = test_go = test_rust = None

    def check_with(self, cipher):
        values = self.cluster.dir / "app.values"
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", values]))
        # Node's own cipher must work before and after the library's.
        (self.cluster.dir / "own.js").write_text(
            "const seal = () => require('crypto').createCipheriv('aes-256-gcm', Buffer.alloc(32), 'nonce').final()\n"
            "seal(); process.on('exit', seal)\n"
        )
        self.environment |= {
            "AREG_SEEDS": self.cluster.seed("s1"),
            "AREG_SECURITY_SECRET": "admin.secret",
            "AREG_SECURITY_VALUES": values.name,
            "AREG_CIPHER": cipher,
            "NODE_OPTIONS": "--require ./own.js",
        }
        self.assertEqual(self.run_example("Node.js", "example.js"), (0, "hello\n"))
        self.assertTrue(harness.must(self.cluster.areg("get", "greeting")).stdout.startswith(b"aregenc"))

    def test_openssl(self):
        self.check_with("openssl")

    def test_ipsec_mb(self):
        if self.cluster.status()["s1"]["status"]["security"]["cipher"] != "ipsec-mb":
            self.skipTest("this machine has no libipsec-mb")
        self.check_with("ipsec-mb")


class Python(Languages):
    """In a new virtual environment, into which pip installs without a network."""

    cluster_options = {"transactional": True, "objects": True}

    def setUp(self):
        super().setUp()
        self.environment["AREG_OBJECT_POOL"] = "objects"
        self.run_here(sys.executable, "-m", "venv", "--without-pip", "venv")
        self.python = str(self.cluster.dir / "venv" / "bin" / "python")
        self.run_here(sys.executable, "-m", "pip", "--python", self.python, "install", "-q", str(SOURCE_DIR / "python"))

    test_cpp = test_node = test_java = test_go = test_rust = None

    def run_boxes(self, text):
        boxes = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
        (self.cluster.dir / "page.py").write_text("".join(boxes))
        return self.run_here(self.python, "page.py")

    def test_the_page(self):
        first, rest = (SOURCE_DIR / "docs" / "use/python.md").read_text().split("\n## Coordination and logs\n")
        self.assertIn("b'hello' True [b'greeting']", self.run_boxes(first))
        self.assertEqual(harness.must(self.cluster.areg("get", "greeting")).stdout, b"hello!")
        self.assertEqual(self.run_boxes(rest).splitlines(), re.findall(r"# prints (.*)", rest))

    def test_every_operation(self):
        plain = self.enterContext(harness.Cluster(secure=self.is_secure))
        self.environment["AREG_SEEDS"] = plain.seeds
        self.run_here(self.python, str(SOURCE_DIR / "tests" / "programs" / "operations.py"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
