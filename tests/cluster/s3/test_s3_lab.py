"""areg-lab up --s3: a local cluster with a gateway, which real S3 clients find through their variables."""

import json
import os
import pathlib
import shutil
import signal
import socket
import unittest

import harness

COPY = "mkdir docs; echo hello >docs/a.txt; rclone -q copy docs areg:docs"
UP = 'eval "$(areg-lab up -q --s3)"'


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Lab(unittest.TestCase):
    def start(self, name="s3-lab", **options):
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", name, **options))

    def run_script(self, script):
        variables = [f"PATH={harness.BIN_DIR}:{os.defpath}", f"HOME={self.cluster.dir}",
                     "AWS_EC2_METADATA_DISABLED=true", f"AREG_LAB_DIR={self.cluster.dir}"]  # fmt: skip
        return harness.run(["env", *variables, "sh", "-ec", script], cwd=self.cluster.dir, seconds_max=120)

    def shell(self, script):
        return harness.must(self.run_script(script)).stdout.decode()

    def gateway(self, flags=""):
        return json.loads(self.shell(f"areg-lab up --json {flags}"))["s3"]

    def test_after_eval_rclone_aws_and_areg_see_the_same_object(self):
        self.start("it's $a lab", s3=True, secure=True, transactional=True)
        output = self.shell(f"""
            export AWS_SESSION_TOKEN=other AWS_CA_BUNDLE=/other AREG_POOL=other
            {UP}; {COPY}
            aws --endpoint-url "${{AWS_ENDPOINT_URL:?}}" s3 cp s3://docs/a.txt -
            areg get --pool "${{AREG_OBJECT_POOL:?}}" docs/a.txt
            areg put login anna --ttl 1h >/dev/null
            eval "$(areg-lab up --s3 --objects)"; areg get docs/a.txt""")
        self.assertEqual(output, 3 * "hello\n")

    def test_the_gateway_keeps_its_address_and_keys_through_a_crash_and_through_down(self):
        self.start(s3=True)
        first = self.gateway()
        self.shell(f"{UP}; {COPY}")
        self.assertEqual(self.gateway("--s3"), first)
        self.assertEqual(self.shell("areg-lab up").strip(), self.cluster.seeds)
        os.kill(first["pid"], signal.SIGKILL)
        harness.wait_until(lambda: not is_running(first["pid"]), 10, "the gateway has ended")
        second = self.gateway()
        self.assertTrue(is_running(second["pid"]))
        self.shell("areg-lab down")
        self.assertFalse(is_running(second["pid"]))
        self.assertEqual(self.gateway() | {"pid": 0}, first | {"pid": 0})
        self.assertEqual(self.shell(f"{UP}; rclone -q cat areg:docs/a.txt"), "hello\n")

    def test_a_port_that_was_taken_meanwhile_is_replaced(self):
        self.start(s3=True)
        port = int(self.gateway()["endpoint"].rpartition(":")[2])
        self.shell("areg-lab down")
        with socket.create_server(("127.0.0.1", port)):
            self.shell(f"{UP}; {COPY}")

    def test_a_running_cluster_with_objects_gets_a_gateway_which_prometheus_finds(self):
        self.start(objects=True, metrics=True)
        address = self.gateway("--s3")["metrics"]
        self.shell(f"{UP}; {COPY}")
        page = harness.http_get(address, "/metrics")[1]
        self.assertRegex(page, r'\nareg_s3_requests_total{.*status="200"')
        self.assertIn("\nareg_s3_cluster_up 1\n", page)
        hosts, gateway = json.loads((self.cluster.dir / "targets.json").read_text())
        self.assertEqual(gateway, {"targets": [address], "labels": hosts["labels"] | {"job": "areg-s3"}})

    def test_shell_sets_the_variables_and_ends_its_gateway(self):
        self.start()
        output = self.shell(f"areg-lab shell --s3 -n 1 -- sh -ec '{COPY}; areg-lab up --json'")
        self.assertFalse(is_running(json.loads(output)["s3"]["pid"]))

    def test_eval_fails_if_there_can_be_no_gateway(self):
        self.start()
        shutil.copy(harness.program("areg-lab"), self.cluster.dir)
        for command, message in (
            ("areg-lab up --s3", "created without --s3"),
            ("PATH=/nowhere ./areg-lab up --s3 --dir new", "areg-s3 was found neither"),
        ):
            result = self.run_script(f'eval "$({command})"')
            self.assertEqual(result.returncode, 1)
            self.assertIn(message, result.stderr.decode())
        self.assertFalse((self.cluster.dir / "new").exists())

    def test_a_gateway_that_cannot_start_leaves_no_host_running(self):
        self.start(s3=True)
        self.shell("""areg-lab down; echo 'colour = "red";' >>s3-users.conf""")
        self.assertRegex(self.run_script(UP).stderr.decode(), "gateway ended before it was ready: .*s3-users.conf")
        self.assertIn("down already", self.shell("areg-lab down 2>&1"))


if __name__ == "__main__":
    harness.main()
