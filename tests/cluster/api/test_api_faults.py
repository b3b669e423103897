"""
The clients for Go and TypeScript keep their promises while gateways and hosts fail, beside direct clients. Each case
goes through all faults once, or for AREG_TEST_SECONDS. api_load.py has the load and its checks.
"""

import contextlib
import re
import socket
import sys
import time
import unittest

import api_drivers
import api_harness
import harness
import s3_harness
from api_drivers import Driver
from api_load import STEPS, Load
from harness import SOURCE_DIR, must
from library import areg

CODES = ("ec:2+1", "repl:3")
SECONDS_MAX = harness.COMMAND_SECONDS_MAX
WATCHED = "watched/"
NGINX_CONF = """
daemon off;
master_process off;
pid nginx.pid;
error_log nginx.log;
events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    {}
}}
"""


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def nginx(directory, gateways, more_settings):
    """With the settings of the manual, and the certificate cert.pem. Yields its URL."""
    port = harness.free_port()
    s3_harness.make_certificate(directory)
    (settings,) = re.findall(r"```nginx\n(.*?)```", (SOURCE_DIR / "docs/operate/gateway.md").read_text(), re.DOTALL)
    first, second = (gateway.url.partition("//")[2] for gateway in gateways)
    for shown, here in (("127.0.0.1:7690", first), ("10.0.0.2:7690", second), ("/etc/areg", str(directory)),
                        ("listen 443", f"listen 127.0.0.1:{port}")):
        assert shown in settings, f"the manual has no {shown}"
        settings = settings.replace(shown, here)
    assert re.findall(r"server ([^\s;{]+)", settings) == [first, second], f"nginx would use other servers: {settings}"
    (directory / "nginx.conf").write_text(NGINX_CONF.format(more_settings + settings))
    process = harness.start(["/usr/sbin/nginx", "-p", directory, "-e", "nginx.log", "-c", "nginx.conf"])
    try:
        harness.wait_until(lambda: is_listening(port), SECONDS_MAX, "nginx listens")
        yield f"https://127.0.0.1:{port}"
    finally:
        process.terminate()
        harness.finish(process, SECONDS_MAX)


class System:
    """Hosts, two gateways and the drivers, until the stack ends. Each fault lasts until its effect was seen."""

    def __init__(self, stack, commands, has_nginx, nginx_settings=""):
        self.random = harness.seeded_random()
        self.has_nginx = has_nginx
        self.code = CODES[0]
        # Flushes widen the time between a write's effect and its reply.
        self.cluster = stack.enter_context(api_harness.new_cluster(code=self.code, sync="batch"))
        self.direct = stack.enter_context(areg.Client(self.cluster.seeds, timeout=SECONDS_MAX))
        users = api_harness.Users(self.cluster)
        variables = harness.environment() | {"AREG_TOKEN": users.add("app", "--write-prefix", "")["token"]}
        self.gateways = [stack.enter_context(api_harness.Gateway(users, port=harness.free_port())) for _ in range(2)]
        urls = [gateway.url for gateway in self.gateways]
        if has_nginx:
            urls = [stack.enter_context(nginx(self.cluster.dir, self.gateways, nginx_settings))]
            variables |= dict.fromkeys(["SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"], str(self.cluster.dir / "cert.pem"))
        self.remotes = []
        for name, command in commands.items():
            self.remotes.append(stack.enter_context(Driver(name, command, variables | {"AREG_URL": ",".join(urls)})))
            self.remotes[-1].watch(WATCHED)
            urls.reverse()  # The next language begins with the other gateway.
        python = Driver("Python", api_drivers.python_command(), harness.environment(self.cluster.seeds))
        self.load = Load([*self.remotes, stack.enter_context(python)], self.random)

    def wait_for_outcome(self, status):
        """Until a further write of each language has this outcome."""
        before = {driver: self.load.outcome_count(driver, status) for driver in self.remotes}
        self.load.wait_until(lambda: all(self.load.outcome_count(driver, status) > before[driver] for driver in before),
                             f"writes end with the status {status}")

    def wait_for_watches(self, key, value):
        self.load.wait_until(lambda: all(driver.mirror().get(key) == value for driver in self.remotes),
                             f"the watches show {value} for {key}")

    def put_watched_key(self):
        key = f"{WATCHED}mark/{self.random.getrandbits(32)}"
        self.direct[key] = b"here"
        self.wait_for_watches(key, "here")
        return key

    def kill_each_gateway(self):
        for gateway in self.gateways:
            self.load.amid_writes(self.remotes, gateway.kill)
            self.load.wait_for_progress()
            gateway.start()

    def has_lost_replies(self):
        """Whether a write of unknown outcome has taken effect, in each language. Else the run has shown little."""
        applied = self.load.check_single_writes(self.direct)
        return all(applied[driver.name] for driver in self.remotes)

    def pause_each_gateway(self):
        """It then wakes up with requests whose clients have given up, and whose tokens are old."""
        for gateway in self.gateways:
            self.load.amid_writes(self.remotes, gateway.pause)
            self.load.wait_for_progress(["lock"])
            self.load.wait_for_progress()
            if harness.IS_SLOW and not self.has_nginx:
                self.put_watched_key()  # A watch leaves a silent gateway after 15 s. nginx may choose it again.
            gateway.resume()

    def delete_while_no_gateway_runs(self):
        key = self.put_watched_key()
        for gateway in self.gateways:
            gateway.kill()
        del self.direct[key]
        self.wait_for_outcome("info" if self.has_nginx else "fail")  # A 502 may come after a write.
        for gateway in self.gateways:
            gateway.start()
        self.wait_for_watches(key, None)

    def kill_a_host(self):
        host = self.random.choice(self.cluster.ids)
        self.load.amid_writes(self.remotes, lambda: self.cluster.kill(host))
        self.load.wait_for_progress()
        self.cluster.start_hosts(host)

    def pause_a_quorum(self):
        """The gateways refuse requests once they cannot read the users."""
        hosts = self.random.sample(self.cluster.ids, 2)
        self.load.amid_writes(self.remotes, lambda: self.cluster.pause(*hosts))
        self.wait_for_outcome("fail")
        self.cluster.resume(hosts[0])
        self.load.wait_for_progress()
        self.cluster.resume(hosts[1])

    def change_the_code(self):
        self.code = CODES[self.code == CODES[0]]
        change = self.cluster.reconfig_begin("apply", "recode", self.code, "--pool", "default")
        self.kill_each_gateway()
        must(harness.finish(change, 4 * SECONDS_MAX))

    def run_faults(self):
        faults = [self.kill_each_gateway, self.pause_each_gateway, self.delete_while_no_gateway_runs, self.kill_a_host,
                  self.pause_a_quorum, self.change_the_code]
        end = time.monotonic() + harness.load_seconds(0)
        with self.load:
            self.load.wait_for_progress(STEPS)
            while True:
                for fault in self.random.sample(faults, len(faults)):
                    start = time.monotonic()
                    fault()
                    self.load.wait_for_progress(STEPS)
                    print(f"{fault.__name__}: {time.monotonic() - start:.1f} s", file=sys.stderr)
                if time.monotonic() > end:
                    break
            harness.wait_until(lambda: self.has_lost_replies() or self.kill_each_gateway(), 10 * SECONDS_MAX,
                               "writes of unknown outcome take effect")

    def watched_values(self):
        return {key.decode(): value.decode() for key, value, _ in self.direct.scan(WATCHED)}


class Faults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        built = cls.enterClassContext(harness.Workspace("api-drivers")).dir
        cls.commands = {"Go": api_drivers.go_command(built), "TypeScript": api_drivers.typescript_command()}

    def check(self, has_nginx):
        with contextlib.ExitStack() as stack:  # After a failure, it keeps the history and the logs.
            system = System(stack, self.commands, has_nginx)
            system.run_faults()
            load = system.load
            for driver in system.remotes:
                load.wait_until(lambda: driver.mirror() == system.watched_values(),
                                f"the watch of {driver.name} shows the final state")
                load.check_events(driver)
            applied = load.check_single_writes(system.direct)
            self.assertTrue(load.check_history(system.cluster)["linearizable"])
        for driver in load.drivers:
            counts = {status: load.outcome_count(driver, status) for status in ("ok", "fail", "info")}
            print(f"{driver.name}: single writes {counts}; {applied[driver.name]} unknown ones took effect",
                  file=sys.stderr)
        print(f"{len(load.history)} lines of history, {len(load.tokens)} tokens", file=sys.stderr)

    def test_outcomes_are_honest_through_two_gateways(self):
        self.check(has_nginx=False)

    def test_outcomes_are_honest_behind_nginx(self):
        self.check(has_nginx=True)

    def test_the_check_finds_an_nginx_that_repeats_writes(self):
        with contextlib.ExitStack() as stack:
            system = System(stack, self.commands, True, "proxy_next_upstream error non_idempotent;")
            with system.load, self.assertRaisesRegex(AssertionError, "has taken effect [12] times"):
                end = time.monotonic() + 10 * SECONDS_MAX
                while time.monotonic() < end:
                    system.kill_each_gateway()
                    system.load.check_single_writes(system.direct)


if __name__ == "__main__":
    harness.main()
