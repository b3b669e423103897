"""The variables AREG_*: mistyped, empty, with a secret in the wrong place, and as the image and Compose set them."""

import base64
import json
import re
import unittest

import harness
from harness import SOURCE_DIR, must

SCRIPTS = SOURCE_DIR / "scripts/package/container"
HOST = "aregd", "--id", "s1", "--data", "data", "--genesis", "setup/s1/genesis.conf"


class Variables(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(harness.Workspace("variables")).dir
        self.address = f"tcp://127.0.0.1:{harness.free_port()}"
        must(self.call("areg-reconfig", "init", "--s3", "--shards", "1", "-o", "setup", self.address))

    def command(self, *words, **variables):
        variables["PATH"] = f"{harness.BIN_DIR}:{harness.environment()['PATH']}"
        return ["env", "-C", self.dir, *(f"{name}={value}" for name, value in variables.items()), *words]

    def call(self, *words, **variables):
        return harness.run(self.command(*words, **variables))

    def test_every_program_warns_of_an_unknown_variable_without_its_value(self):
        commands = (["aregd"], [*HOST, "--check"], ["areg", "ls"], ["areg", "log", "tail", "a"], ["areg-s3", "serve"],
                    ["areg-reconfig", "host", "list"], ["areg-s3", "user", "list", "--users=x"], ["areg-lab", "host"],
                    ["aregd", "--accept-data", "data"])
        for words in commands:
            said = self.call(*words, AREG_SECURITY_SECRETS="hush", AREG_SEED="hush", **{"AREG_ID: hush": ""}).stderr
            self.assertEqual(said.count(b'AREG_SECURITY_SECRETS is ignored (did you mean "AREG_SECURITY_SECRET"?)'), 1)
            self.assertIn(b'"AREG_SEEDS"?', said)
            self.assertNotIn(b"hush", said)
        self.assertIn(b"areg-entrypoint", self.call("areg", "ls", AREG_SEEDS_TEXT="text").stderr)

    def test_the_name_of_a_flag_leads_to_its_variable_and_no_name_to_an_unrelated_one(self):
        meant = {"QUOTA": "STORAGE_QUOTA", "SECRET": "SECURITY_SECRET", "METRICS": "METRICS_LISTEN", "CONFIG": "SEEDS",
                 "USERS": "S3_USERS", "HOST": "", "": ""}
        said = self.call("areg", "ls", **{f"AREG_{name}": "x" for name in meant}).stderr.decode()
        self.assertEqual(dict(re.findall(r'AREG_(\w*) is ignored(?:.*"AREG_(\w+))?', said)), meant)

    def test_an_empty_variable_for_value_keys_gets_a_warning(self):
        self.assertIn(b"encrypts no values", self.call("areg", "ls", AREG_SECURITY_VALUES="").stderr)

    def test_no_variable_of_a_program_or_of_kubernetes_is_unknown(self):
        names = re.findall(r"\tAREG_(\w+)", must(self.call("aregd", "--describe")).stdout.decode())
        flags = re.findall(r"(?m)^ +--([a-z-]+)", must(self.call("areg-s3", "serve", "--help")).stdout.decode())
        names += ["S3_" + flag.upper().replace("-", "_") for flag in flags[: flags.index("seeds")]]
        for path in [*SOURCE_DIR.glob("configs/*/*"), *SOURCE_DIR.glob("docs/operate/*"), SOURCE_DIR / "compose.yaml"]:
            names += re.findall(r"(?:\$|name: |export |Environment=|^ +)AREG_(\w+)", path.read_text(), re.MULTILINE)
        names += ["SERVICE_HOST", "S3_SERVICE_PORT", "S3_SERVICE_PORT_HTTP", "S3_PORT", "PORT_7600_TCP_ADDR", "PORT"]
        variables = {f"AREG_{name}": self.address for name in names}
        self.assertNotIn(b"unknown", must(self.call("areg-reconfig", "keygen", "web", **variables)).stderr)

    def test_a_host_logs_the_warning_and_the_health_check_finds_its_address(self):
        variables = {"AREG_METRICS_LISTEN": f"127.0.0.2:{harness.free_port()}", "AREG_QUOTA": "1 GiB"}
        host = harness.start(self.command(*HOST, "--log-format", "json", **variables))
        self.addCleanup(host.kill)
        harness.wait_until(lambda: self.call("bash", SCRIPTS / "areg-health", **variables).returncode == 0, 30, "ready")
        host.terminate()
        lines = [json.loads(line) for line in harness.finish(host, 30).stderr.splitlines()]
        self.assertEqual([line["level"] for line in lines if "AREG_QUOTA" in str(line)], ["warn"])

    def test_an_empty_variable_for_a_key_or_the_allow_list_starts_no_host(self):
        key = {"AREG_SECURITY_SECRET": "setup/s1/host.secret"}
        for before in (), ("bash", SCRIPTS / "areg-entrypoint"):
            for name in "SECRET", "SECRET_TEXT", "ALLOW", "ALLOW_TEXT":
                for others in ({}, key) if "ALLOW" in name else ({},):
                    result = self.call(*before, *HOST, "--check", **others, **{f"AREG_SECURITY_{name}": ""})
                    self.assertEqual(result.returncode, 2, result)
                    self.assertRegex(result.stderr.decode().splitlines()[-1], f"AREG_SECURITY_{name}.* empty(?!, not)")
        self.assertEqual(self.call(*HOST, "--check", **key, AREG_SECURITY_ALLOW_TEXT="closed = true;").returncode, 2)
        must(self.call("aregd", "--check", "-c", "setup/s1/aregd.conf", AREG_SECURITY_SECRET_TEXT=""))

    def test_no_message_shows_a_secret_that_stands_in_place_of_its_file(self):
        key, users = ((self.dir / "setup" / name).read_text() for name in ("s1/host.secret", "gateway/s3-users.conf"))
        secret, s3_secret = (re.search(r'secret\w* = "(\w+)"', text)[1] for text in (key, users))
        encoded = base64.b64encode(key.encode()).decode()
        pem = f"-----BEGIN PRIVATE KEY-----\n{secret}\n-----END PRIVATE KEY-----"
        with_slashes = f"{s3_secret[:8]}/Kq7ZpX2mLw/T4vBnR0cYh+D3sJ6uAe/G5iOxN1k="
        client = "areg", "ls", "--json", "--seeds"
        gateway = "areg-s3", "serve", "--seeds", self.address
        for text in key, " ".join(key.splitlines()[1:]), secret, encoded, users, s3_secret, pem, with_slashes:
            results = [
                self.call(*HOST, AREG_SECURITY_SECRET=text),
                self.call(*HOST, "--check", f"--secret={text}"),
                self.call(*HOST, "--check", "--secret", "setup/s1/host.secret", AREG_SECURITY_ALLOW=text),
                self.call(*HOST[:-2], AREG_GENESIS=text),
                self.call(*client, self.address, AREG_SECURITY_SECRET=text),
                self.call(*client, f"{self.address}/{'1' * 64}", f"--secret={text}"),
                self.call(*client, self.address, AREG_SECURITY_VALUES=text),
                self.call("areg-reconfig", "status", AREG_SEEDS=text),
                self.call(*gateway, AREG_S3_USERS=text),
                self.call("areg-s3", "user", "add", "ann", AREG_S3_USERS=text),
                self.call(*gateway, "--users", "setup/gateway/s3-users.conf", "--tls-cert", "setup/s1/allow.conf",
                          AREG_S3_TLS_KEY=text),
            ]
            for result in results:
                self.assertNotEqual(result.returncode, 0, result)
                self.assertIn(b"(hidden: ", result.stderr)
                for part in secret[:8], s3_secret[:8], encoded[:8]:
                    self.assertNotIn(part.encode(), result.stdout + result.stderr)
        settings = f'security: {{ secret = "{secret}"; }}; seeds = [ "{self.address}" ];'
        for words in ("areg", "ls"), ("areg-reconfig", "status"), ("areg-lab", "bench"), HOST[:-2]:
            result = self.call(*words, AREG_SEEDS=settings, AREG_JOIN=settings)
            self.assertEqual((result.returncode, secret[:8].encode() in result.stderr), (2, False), result)
        for missing in f"volumes/{'0' * 64}/host.secret", "Users/Ann/Documents/Projects/cluster2/keys/HostKey":
            self.assertIn(missing.encode(), self.call(*HOST, AREG_SECURITY_SECRET=missing).stderr)

    def test_the_commands_for_users_edit_the_file_that_the_gateway_reads(self):
        path = self.dir / "setup/gateway/s3-users.conf"
        self.assertIn(b"admin", must(self.call("areg-s3", "user", "list", AREG_S3_USERS=path)).stdout)
        must(self.call("areg-s3", "user", "add", "ann", AREG_S3_USERS=path))
        must(self.call("areg-s3", "user", "del", "admin", AREG_S3_USERS=path))
        self.assertEqual(re.findall(r'(?m)^user = "(\w+)"', path.read_text()), ["ann"])
        for line, code in ("user del ann", 2), ("--json user del ann", 2), ("user -q add bob", 2), ("user list", 0):
            words = "bash", SCRIPTS / "areg-entrypoint", harness.program("areg-s3"), *line.split()
            self.assertEqual(self.call(*words, AREG_S3_USERS_TEXT=path.read_text()).returncode, code, line)

    def test_the_lab_starts_in_the_container_of_a_host_or_a_gateway(self):
        taken = self.address.removeprefix("tcp://")
        variables = {f"AREG_{name}": taken for name in ("METRICS_LISTEN", "S3_LISTEN", "S3_METRICS")}
        variables |= {f"AREG_{name}": "x" for name in ("DATA", "GENESIS", "SEEDS", "S3_USERS", "S3_TLS_KEY", "POOL")}
        variables |= {"AREG_JOIN": self.address, "AREG_SECURITY_SECRET_TEXT": "key", "AREG_S3_PLAIN_HTTP": "true"}
        flags = "-n", "3", "--code", "repl:3", "--shards", "2", "--sync", "none", "--s3"
        script = "areg put key value && areg-lab host s4 add"
        must(self.call("areg-lab", "shell", *flags, "--", "sh", "-c", script, **variables))


if __name__ == "__main__":
    harness.main()
