"""The image's command "dev", through its entry point but without a container. test_image.py runs it in one."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import unittest

import harness
import s3_harness
from harness import must
from manual.test_readme import DOCS_DIR, README, boxes

SCRIPTS = harness.SOURCE_DIR / "scripts/package/container"
KEYS = {"AREG_DEV_TOKEN": "a-token-for-development", "AREG_DEV_ACCESS_KEY": "minioadmin",
        "AREG_DEV_SECRET_KEY": "a/long/secret+key=1"}


class Dev(s3_harness.Gateway):
    """One run, as the clients see it that use the printed variables."""

    def __init__(self, process, given):
        self.process, self.trust = process, None
        self.printed = b"".join(harness.next_line(process.stdout) for _ in range(5)).decode()
        self.variables = {name: given[value[1:]] if value.startswith("$") else value
                          for name, value in re.findall(r"(\w+)=(\S+)", self.printed)}
        assert f"The console is at {self.variables['AREG_URL']};" in self.printed, self.printed
        self.address = self.variables["AWS_ENDPOINT_URL"].removeprefix("http://")
        self.s3 = s3_harness.Client(self, {"access_key": self.variables["AWS_ACCESS_KEY_ID"],
                                           "secret_key": self.variables["AWS_SECRET_ACCESS_KEY"]})

    def api(self, route, body=None, token=None):
        address = self.variables["AREG_URL"].removeprefix("http://")
        with contextlib.closing(http.client.HTTPConnection(address, timeout=s3_harness.SECONDS_MAX)) as connection:
            headers = {"Authorization": f"Bearer {token or self.variables['AREG_TOKEN']}"}
            connection.request("GET" if body is None else "POST", f"/v1/{route}", body, headers)
            response = connection.getresponse()
            return response.status, response.read()


class DevCommand(unittest.TestCase):
    def setUp(self):
        self.volume = self.enterContext(harness.Workspace("dev")).dir
        self.dir = self.volume / "it's a dir"
        self.ports = {name: harness.free_port() for name in ("API", "S3", "METRICS")}
        self.addCleanup(harness.run, [harness.program("areg-lab"), "down", "--dir", self.dir])

    def command(self, *words, **variables):
        own = {f"AREG_GATEWAY_{name}": f"127.0.0.1:{port}" for name, port in self.ports.items()}
        own |= {"PATH": f"{SCRIPTS}:{harness.BIN_DIR}:{os.defpath}", "AREG_LAB_DIR": self.dir,
                "AREG_DATA": self.volume / "data"}
        return ["env", *(f"{name}={value}" for name, value in (own | variables).items()), *words]

    def begin(self, **variables):
        process = harness.start(self.command("setsid", "areg-entrypoint", "dev", **variables))
        self.addCleanup(lambda: print(harness.finish(process, 60).stderr.decode()) if process.poll() is None else None)
        self.addCleanup(process.send_signal, signal.SIGCONT)
        self.addCleanup(process.terminate)
        return process

    def start(self, **variables):
        return Dev(self.begin(**variables), variables)

    def refusal(self, **variables):
        result = harness.run(self.command("areg-entrypoint", "dev", **variables), seconds_max=60)
        self.assertEqual((result.returncode, result.stdout), (2, b""), result)
        return result.stderr.decode()

    def processes(self):
        """Those with the test's directory in their variables."""
        found = []
        for path in pathlib.Path("/proc").glob("[0-9]*/environ"):
            with contextlib.suppress(OSError):
                if f"AREG_LAB_DIR={self.dir}\0".encode() in path.read_bytes():
                    found.append(int(path.parent.name))
        return found

    def stop(self, process, number=signal.SIGTERM):
        process.send_signal(number)
        log = must(harness.finish(process, 60)).stderr.decode()
        self.assertEqual(self.processes(), [])
        return log

    def kill(self, process):
        """Like the end of a container."""
        def are_all_killed():
            pids = self.processes()
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not pids

        os.killpg(process.pid, signal.SIGKILL)
        harness.wait_until(are_all_killed, 30, "all processes have ended")
        harness.finish(process, 30)

    def test_the_first_commands_of_the_readme_write_and_read_a_key(self):
        docker, _, script = boxes(README, "sh")[0].partition("\nexport ")
        self.assertLessEqual(set(docker.split()), set((DOCS_DIR / "operate/containers.md").read_text().split()))
        self.begin(**dict(re.findall(r"-e (\w+)=(\S+)", docker)))
        script = f"export {script}".replace(":7690", f":{self.ports['API']}")
        self.assertTrue(must(harness.run(["sh", "-ec", script], seconds_max=120)).stdout.endswith(b"hello"))

    def test_the_given_keys_and_buckets_work_as_soon_as_the_port_answers(self):
        variables = KEYS | {"AREG_DEV_USER": "ann", "AREG_DEV_BUCKETS": "photos, logs.2,photos"}
        process = self.begin(**variables)

        def answers():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.ports["S3"])) == 0

        harness.wait_until(answers, 60, "the port answers")
        records = must(harness.run(self.command("areg-dev", "exec", "areg", "ls", "--pool", "objects"))).stdout
        self.assertRegex(records, b"(?s)logs.2.*photos")
        dev = Dev(process, variables)
        self.assertEqual(dev.variables["AWS_ACCESS_KEY_ID"], "minioadmin")
        dev.s3.put("logs.2/a", b"object").expect()
        me = json.loads(dev.api("me")[1])
        self.assertEqual((me["name"], me["admin"]), ("ann", True))
        self.assertEqual(dev.api("counter/visits", b"")[0], 200)
        must(harness.run(self.command("areg-health")))
        log = dev.printed + self.stop(process)
        self.assertNotRegex(log, " warn | error |unknown")
        for name in "AREG_DEV_TOKEN", "AREG_DEV_SECRET_KEY":
            self.assertNotIn(KEYS[name], log)

    def test_data_users_and_random_keys_outlast_a_stop_and_a_kill(self):
        first = dev = self.start(AREG_DEV_BUCKETS="photos", AREG_TOKEN="of-another-cluster")
        self.assertNotEqual(first.variables["AREG_TOKEN"], "of-another-cluster")
        token = json.loads(dev.api("user/add/bob", b'{"admin":true}')[1])["token"]
        for end in self.stop, self.kill:
            value = end.__name__.encode()
            self.assertEqual(dev.api("kv/key", value)[0], 200)
            dev.s3.put("photos/a", value).expect()
            end(dev.process)
            dev = self.start(AREG_DEV_BUCKETS="photos")
            self.assertEqual(dev.printed, first.printed)
            self.assertEqual(dev.api("kv/key", token=token), (200, value))
            self.assertEqual(dev.s3.get("photos/a").expect().body, value)
        self.stop(dev.process, signal.SIGINT)

    def test_changed_variables_replace_the_user_and_keep_its_buckets(self):
        first = self.start(AREG_DEV_BUCKETS="photos")
        self.stop(first.process)
        dev = self.start(AREG_DEV_USER="ann", AREG_DEV_TOKEN=KEYS["AREG_DEV_TOKEN"], AREG_DEV_BUCKETS="photos,more")
        self.assertEqual(dev.api("me", token=first.variables["AREG_TOKEN"])[0], 401)
        self.assertEqual([user["name"] for user in json.loads(dev.api("users")[1])["users"]], ["ann"])
        for bucket in "photos", "more":
            first.s3.put(f"{bucket}/a", b"by the same keys").expect()

    def test_a_first_start_that_is_killed_or_stopped_at_any_step_does_no_harm(self):
        for end, file in ((self.kill, "genesis.conf"), (self.stop, "s1"), (self.kill, "_spread.log"),
                          (self.kill, "users.secret"), (self.kill, "_user.log")):
            with self.subTest(file):
                subprocess.run(["find", self.volume, "-mindepth", "1", "-delete"], check=True)
                process = self.begin()
                harness.wait_until((self.dir / file).exists, 60, f"{file} exists")
                end(process)
                dev = self.start(AREG_DEV_BUCKETS="photos")
                self.assertEqual(dev.api("kv/key", b"value")[0], 200)
                self.stop(dev.process)

    def test_a_second_run_on_one_volume_is_refused_and_leaves_the_first_alone(self):
        dev = self.start()
        self.assertIn("another container", self.refusal())
        self.assertEqual(dev.api("kv/key", b"value")[0], 200)

    def test_a_bad_variable_is_named_and_leaves_nothing_running(self):
        for name, value, words in (("BUCKETS", "good,../Bad", '"../Bad"'), ("BUCKETS", "a..b", "InvalidBucketName"),
                                   ("TOKEN", "short", "_TOKEN"), ("SECRET_KEY", "minioadmin", "at least 16"),
                                   ("USER", "a b", "AREG_DEV_USER")):
            with self.subTest(value):
                self.assertIn(words, self.refusal(**{f"AREG_DEV_{name}": value}))
                self.assertEqual(self.processes(), [])
        self.assertEqual(self.start().api("me")[0], 200)

    def test_it_ends_with_an_error_when_its_gateway_dies(self):
        process = self.start().process
        (gateway,) = (pid for pid in self.processes() if b"serve" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
        os.kill(gateway, signal.SIGKILL)
        self.assertEqual(harness.finish(process, 60).returncode, 128 + signal.SIGKILL)
        self.assertEqual(self.processes(), [])

    def test_the_bare_image_names_the_command(self):
        for words in (), ("aregd",):
            result = harness.run(self.command("areg-entrypoint", *words))
            self.assertEqual(result.returncode, 2)
            self.assertRegex(result.stderr, b"docker run .* IMAGE dev")
        self.assertIn(b"AREG_DEV_TOKEN", must(harness.run(self.command("areg-entrypoint", "dev", "--help"))).stdout)


if __name__ == "__main__":
    harness.main()
