"""Requests whose replies come later, and a valid request for each route of the HTTP API."""

import dataclasses
import functools
import http.client
import json
import re
import select
import socket
import urllib.parse

import harness
from api_harness import SECONDS_MAX, Reply

MIB = 1 << 20


def connect(gateway):
    plain = socket.create_connection(gateway.url.partition("//")[2].split(":"), SECONDS_MAX)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return gateway.trust.wrap_socket(plain, server_hostname="127.0.0.1") if gateway.trust else plain


def head(gateway, method, route, token=None, headers=(), **parameters):
    """The head of a request, with the arguments of Gateway.request()."""
    query = urllib.parse.urlencode(parameters)
    token = gateway.users.admin if token is None else token
    headers = {"Host": "areg"} | ({"Authorization": f"Bearer {token}"} if token else {}) | dict(headers)
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"{method} /v1/{route}{'?' * bool(query)}{query} HTTP/1.1\r\n{lines}\r\n".encode()


class Exchange:
    """Sends these bytes on a connection of its own. Use it in a with statement."""

    def __init__(self, gateway, data):
        self.socket = connect(gateway)
        self.send(data)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if "response" in vars(self):
            self.response.close()
        self.socket.close()

    def send(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError:
            pass  # The gateway may reply and close before the request has ended.

    def has_reply(self):
        """Only without TLS."""
        poll = select.poll()
        poll.register(self.socket, select.POLLIN)
        return bool(poll.poll(0))

    @functools.cached_property
    def response(self):
        """The reply, with its body unread."""
        response = http.client.HTTPResponse(self.socket)
        response.begin()
        return response

    def reply(self):
        """The whole reply; of a stream, only the head."""
        is_stream = self.response.headers.get_content_type() == "text/event-stream"
        return Reply(self.response.status, self.response.headers, b"" if is_stream else self.response.read())

    def event(self):
        """The name and the data of the next event, or None at the end of the stream. Sets `last_id`."""
        self.reply().expect()
        fields = {}
        while line := self.response.readline():
            name, _, value = line.decode().rstrip("\n").partition(": ")
            fields[name] = value
            if line == b"\n" and "event" in fields:
                self.last_id = fields.get("id")
                return fields["event"], json.loads(fields["data"])
        return None

    def until_current(self):
        """The events of a watch before it has caught up."""
        events = []
        while (event := self.event()) != ("current", {}):
            assert event, f"the stream has ended after {events}"
            events.append(event)
        return events

    def last_error(self):
        """The error with which the stream ends."""
        name, data = list(iter(self.event, None))[-1]
        assert name == "error", (name, data)
        return data["error"]


def begin(gateway, method, route, body=b"", headers=(), **options):
    """Like Gateway.request(), but returns an Exchange."""
    body = json.dumps(body).encode() if isinstance(body, dict) else body
    return Exchange(gateway, head(gateway, method, route, headers={"Content-Length": len(body)} | dict(headers),
                                  **options) + body)


def metric(gateway, pattern):
    """The sum of the samples that match areg_api_PATTERN."""
    samples = harness.scrape(gateway.metrics_address)
    return sum(value for name, value in samples.items() if re.match(f"areg_api_{pattern}", name))


def await_waiting(gateway, count):
    """Until the gateway has so many streams and requests with `wait`."""
    harness.wait_until(lambda: metric(gateway, "waiters") == count, SECONDS_MAX, f"{count} clients wait")


@dataclasses.dataclass
class Sample:
    """A request that succeeds on a new key, after the POSTs of `before`. Their last reply has the parameter `needs`."""

    method: str
    route: str
    body: bytes = b""
    before: tuple = ()
    needs: str = ""
    parameters: dict = dataclasses.field(default_factory=dict)

    def __str__(self):
        return f"{self.method} {self.route}"

    @property
    def access(self):
        return "read" if self.method == "GET" else "write"

    def prepare(self, gateway, **place):
        """As the admin; returns the parameters for ask()."""
        replies = [BY_NAME[f"POST {route}"].ask(gateway, **place).json() for route in self.before]
        return {self.needs: replies[-1][self.needs]} if self.needs else {}

    def ask(self, gateway, user=None, key=None, in_path=False, **parameters):
        """user: a token. Without prepare(), the request is well-formed, but may fail."""
        made_up = {self.needs: "1.1" if self.needs == "tag" else 1} if self.needs else {}
        parameters = made_up | self.parameters | parameters
        if in_path:
            route = f"{self.route}/{urllib.parse.quote(key)}?{urllib.parse.urlencode(parameters)}"
        else:
            route = f"{self.route}?{urllib.parse.urlencode(parameters | {'key': key})}"
        with begin(gateway, self.method, route.rstrip("?"), self.body, token=user) as exchange:
            return exchange.reply()


TAKEN = ("queue/push", "queue/take")

# All routes that have one key.
SAMPLES = [
    Sample("GET", "kv", before=("kv",)),
    Sample("POST", "kv", b"value", parameters={"ttl": "1h"}),
    Sample("PUT", "kv", b"value"),
    Sample("DELETE", "kv", before=("kv",)),
    Sample("POST", "delete", before=("kv",)),
    Sample("GET", "stat", before=("kv",)),
    Sample("POST", "counter"),
    Sample("POST", "lock/acquire", parameters={"lease": "1h"}),
    Sample("POST", "lock/renew", before=("lock/acquire",), needs="token"),
    Sample("POST", "lock/release", before=("lock/acquire",), needs="token"),
    Sample("GET", "fenced/get", before=("fenced/put",)),
    Sample("POST", "fenced/get", before=("fenced/put",), parameters={"token": 2}),
    Sample("POST", "fenced/put", b"value", parameters={"token": 1}),
    Sample("POST", "lease/acquire", b"holder", parameters={"lease": "1h"}),
    Sample("POST", "lease/renew", before=("lease/acquire",), needs="tag", parameters={"lease": "1h"}),
    Sample("POST", "lease/release", before=("lease/acquire",), needs="tag"),
    Sample("POST", "queue/push", b"job"),
    Sample("POST", "queue/take", before=("queue/push",), parameters={"lease": "1h"}),
    Sample("POST", "queue/renew", before=TAKEN, needs="token"),
    Sample("POST", "queue/finish", before=TAKEN, needs="token"),
    Sample("POST", "queue/release", before=TAKEN, needs="token"),
    Sample("POST", "queue/retry", before=("queue/push",), needs="id"),
    Sample("POST", "queue/drop", before=("queue/push",), needs="id"),
    Sample("POST", "queue/delete", before=("queue/push",)),
    Sample("GET", "queue/count", before=("queue/push",)),
    Sample("GET", "queue/jobs", before=("queue/push",)),
    Sample("POST", "log/append", b"record", parameters={"tags": "1,2"}),
    Sample("POST", "log/batch", b'{"records": [{"value": "a", "tags": [1]}]}'),
    Sample("GET", "log/read", before=("log/append",)),
    Sample("GET", "log/back", before=("log/append",)),
    Sample("GET", "log/tail", before=("log/append",)),
    Sample("POST", "log/trim", before=("log/append",), parameters={"before": 2}),
    Sample("GET", "log/follow", before=("log/append",)),
    Sample("GET", "watch"),
]
BY_NAME = {str(sample): sample for sample in SAMPLES}


def real_routes():
    """The pairs of method and path in the gateway's table, without the console's files."""
    source = (harness.SOURCE_DIR / "gateway/api/routes.c").read_text()
    rows = re.findall(r'^\s*\{"\w+", ([^,"]+), "/v1/([^"]+)"', source, re.MULTILINE)
    return {(method, path) for methods, path in rows for method in re.findall("GET|POST|PUT|DELETE", methods)}
