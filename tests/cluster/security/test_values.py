"""Values that clients encrypt, on real hosts: no disk shows them, whichever call has written them."""

import asyncio
import contextlib
import pathlib
import re
import unittest
import warnings
from unittest import mock

import harness
from harness import SOURCE_DIR
from library import areg

CALLS = ["put", "large", "update", "fenced", "job", "record", "large record", "async put", "async update", "command"]
COUNT = 918273645546372819


def text(call, count=1):
    return f"<plaintext of {call}>".encode() * count


RECORDS = [text("record", 150)] * 30 + [text("large record", 1000)]  # several parts, and a register of its own
TRACES = {*map(text, CALLS), str(COUNT).encode(), b"areglck", b"aregque", b"areglog"}


class Values(unittest.TestCase):
    def setUp(self):
        # With replication, a host stores each value in one piece.
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", name="values", sync="none", decided=True))
        self.ring = self.cluster.dir / "app.values"
        self.add_key()

    def add_key(self):
        harness.must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.ring]))

    def client(self, values):
        return self.enterContext(areg.Client(self.cluster.seeds, values=values, timeout=30))

    def command(self, values, *arguments):
        variables = [f"AREG_SECURITY_VALUES={values}"] if values else []
        return harness.run(["env", *variables, harness.program("areg"), *arguments], self.cluster.seeds)

    def write_all(self, values):
        client = self.client(values)
        client["put"] = text("put")
        client["large"] = text("large", 50000)
        client.update("update", lambda _: text("update"))
        client.increment("counter", COUNT)
        with client.lock("lock") as lock:
            client.fenced_put("fenced", text("fenced"), token=lock.token)
        client.queue("queue").push(text("job"))
        for record in RECORDS:
            client.log("log").append(record)

        async def write():
            async with areg.AsyncClient(self.cluster.seeds, values=values, timeout=30) as other:
                await other.put("async put", text("async put"))
                await other.update("async update", lambda _: text("async update"))

        asyncio.run(write())
        harness.must(self.command(values, "put", "command", text("command")))

    def check_all(self):
        client = self.client(self.ring)
        for call in ("put", "update", "async put", "async update", "command"):
            self.assertEqual(client[call], text(call))
        self.assertEqual(client["large"], text("large", 50000))
        self.assertEqual(client.increment("counter", 0), COUNT)
        with client.lock("lock", wait=0) as lock:
            self.assertEqual(client.fenced_get("fenced", token=lock.token), text("fenced"))
        job = client.queue("queue").take()
        self.assertEqual(job.data, text("job"))
        job.release()
        self.assertEqual([record.data for record in client.log("log").read()], RECORDS)

    def traces_on_disks(self):
        self.cluster.stop()
        files = [path for host in self.cluster.ids for path in (self.cluster.dir / host).rglob("*") if path.is_file()]
        return {trace for content in map(pathlib.Path.read_bytes, files) for trace in TRACES if trace in content}

    def test_python_warns_of_an_empty_variable_unless_the_caller_has_chosen(self):
        self.enterContext(mock.patch.dict("os.environ", AREG_SECURITY_VALUES=""))
        self.assertWarnsRegex(RuntimeWarning, "encrypts no values", self.client, None)
        with warnings.catch_warnings(action="error", category=RuntimeWarning):
            self.client("")
            self.client(self.ring)

    def test_the_keys_of_a_settings_file_apply_when_the_seeds_come_from_elsewhere(self):
        settings = self.cluster.dir / "app.conf"
        other_seeds = f'seeds = ["tcp://127.0.0.1:{harness.free_port()}"];'
        for key, seeds, flags in (("flag", other_seeds, ["--seeds", self.cluster.seeds]), ("environment", "", [])):
            settings.write_text(seeds + 'security: { values = "app.values"; };')
            harness.must(self.command(None, "put", "--config", settings, *flags, key, text("command")))
            self.assertEqual(self.client(self.ring)[key], text("command"))
        self.assertEqual(self.traces_on_disks(), set())

    def test_disks_show_every_value_without_value_keys(self):
        self.write_all(None)
        self.assertEqual(self.traces_on_disks(), TRACES)

    def test_disks_show_no_value_with_value_keys(self):
        self.write_all(self.ring)
        self.check_all()
        self.assertEqual(self.traces_on_disks(), set())

    def rewrite_all(self):
        loop = re.search(r"```py\n(for .*?)```", (SOURCE_DIR / "docs" / "use/python.md").read_text(), re.DOTALL)[1]
        exec(loop, {"areg": areg, "contextlib": contextlib, "client": self.client(self.ring)})

    def test_the_documented_loop_migrates_plain_values_and_retires_a_key(self):
        self.write_all(None)
        self.assertRaisesRegex(areg.AccessDenied, "not encrypted", self.check_all)
        strict = self.ring.read_text()
        self.ring.write_text(f'{strict}plain = "read";\n')
        self.rewrite_all()
        self.ring.write_text(strict)
        self.check_all()
        self.add_key()
        self.rewrite_all()
        self.ring.write_text(re.sub(r"^key = .*\n", "", self.ring.read_text(), count=1, flags=re.MULTILINE))
        self.check_all()

    def test_the_command_takes_the_keys_from_its_settings_and_explains_refusals(self):
        settings = self.cluster.dir / "app.conf"
        files = f'values = "{self.ring.name}";' + (' secret = "admin.secret";' if self.cluster.is_secure else "")
        settings.write_text(f'seeds = [ "{self.cluster.seed("s1")}" ]; security: {{ {files} }};')
        harness.must(self.command(None, "put", "--seeds", settings, "key", "hello"))
        self.assertEqual(self.client(self.ring)["key"], b"hello")
        self.client(None)["moved"] = self.client(None)["key"]
        self.client(None)["plain"] = b"hello"
        for key, exit_code, words in (("moved", 1, b"copied from another register"), ("plain", 7, b"not encrypted")):
            refused = self.command(self.ring, "get", key)
            self.assertEqual((refused.returncode, refused.stdout), (exit_code, b""))
            self.assertIn(words, refused.stderr)
        self.ring.chmod(0o644)
        refused = self.command(self.ring, "get", "key")
        self.assertEqual(refused.returncode, 7)
        self.assertIn(b"chmod 600", refused.stderr)


if __name__ == "__main__":
    harness.main()
