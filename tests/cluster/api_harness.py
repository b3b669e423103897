"""Gateways with the HTTP API as real processes, their users, and a raw client."""

import dataclasses
import http.client
import json
import select
import subprocess
import urllib.parse

import harness
import s3_harness
from harness import must

SECONDS_MAX = s3_harness.SECONDS_MAX


def new_cluster(hosts=3, code="repl:3", **options):
    """With a transactional pool. Call Users() when it runs."""
    defaults = {"name": "api", "sync": "none", "transactional": True, "shards": 2}
    return harness.Cluster(hosts, code, **defaults | options)


class Users:
    """Creates the pool of the users, their key file, and the user "root", whose token is `admin`."""

    def __init__(self, cluster, code="repl:3"):
        self.cluster = cluster
        self.key_file = cluster.dir / "test-users.secret"
        must(cluster.reconfig("pool", "create", "users", "--transactional", "--shards", 1, "--code", code))
        must(harness.run([harness.program("areg-reconfig"), "keygen", "--values", self.key_file]))
        self.admin = self.add("root", "--admin")["token"]

    def run(self, *arguments):
        """Run areg-gateway user."""
        command = [harness.program("areg-gateway"), "user", *arguments, "--users-key", self.key_file]
        return harness.run(command, self.cluster.seeds)

    def add(self, name, *flags):
        """Returns its token, access_key and secret_key."""
        return json.loads(must(self.run("add", name, "--json", *flags)).stdout)


class Gateway(s3_harness.Gateway):
    """An areg-gateway whose API is at `url`. With s3=True, it also serves the pool "objects" at `endpoint`."""

    def __init__(self, users, *flags, port=0, s3=False, tls=False, variables=()):
        harness.Workspace.__init__(self, "gateway")
        self.users = users
        self.certificate = self.trust = None
        self._variables = harness.environment(users.cluster.seeds) | dict(variables)
        self._command = [harness.program("areg-gateway"), "serve", "--json", "--users-key", users.key_file,
                         "--api", f"127.0.0.1:{port}", "--metrics", "127.0.0.1:0", *flags]
        if s3:
            self._command += ["--s3", "127.0.0.1:0", "--pool", "objects"]
        if tls:
            self.renew_certificate()
            self._command += ["--tls-cert", self.certificate, "--tls-key", self.dir / "key.pem"]

    def __enter__(self):
        return self.start()

    def start(self):
        """Also after kill(), if the gateway has a port of harness.free_port()."""
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            env=self._variables, preexec_fn=harness._end_with_parent)
        line = select.select([self.process.stdout], [], [], SECONDS_MAX)[0] and self.process.stdout.readline()
        assert line, f"the gateway does not listen: {self.log()}"
        document = json.loads(line)
        self.url, self.endpoint, self.metrics_address = document["api"], document.get("s3"), document["metrics"]
        self.address = self.endpoint and self.endpoint.partition("//")[2]
        self._exit_code = 0
        return self

    def kill(self):
        super().kill()
        self.process.stdout.close()

    def __exit__(self, *error):
        if self.process.stdout.closed:
            harness.Workspace.__exit__(self, *error)
        else:
            super().__exit__(*error)

    def connection(self):
        address = self.url.partition("//")[2]
        if self.trust:
            return http.client.HTTPSConnection(address, timeout=SECONDS_MAX, context=self.trust)
        return http.client.HTTPConnection(address, timeout=SECONDS_MAX)

    def request(self, method, route, body=None, token=None, headers=(), **parameters):
        """One request to /v1/ROUTE, by default as the admin. A dictionary as the body becomes JSON."""
        query = urllib.parse.urlencode(parameters)
        token = self.users.admin if token is None else token
        headers = ({"Authorization": f"Bearer {token}"} if token else {}) | dict(headers)
        connection = self.connection()
        try:
            connection.request(method, f"/v1/{route}{'?' * bool(query)}{query}",
                               json.dumps(body) if isinstance(body, dict) else body, headers)
            response = connection.getresponse()
            return Reply(response.status, response.headers, response.read())
        finally:
            connection.close()

    def get(self, route, **options):
        return self.request("GET", route, **options)

    def post(self, route, body=None, **options):
        return self.request("POST", route, body, **options)


@dataclasses.dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def expect(self, error=None):
        """The same reply, if it has this error, or none."""
        if self.headers["Areg-Error"] != error or (self.status == 200) != (error is None):
            raise AssertionError(f"{self.status} instead of {error or 200}: {self.body[:400]}")
        return self

    def json(self, error=None):
        return json.loads(self.expect(error).body)
