"""
S3 gateways as real processes, and a raw client for them.

The client has its own signer and writes its own bytes, so that a test can change, cut or delay a signed request.
"""

import base64
import concurrent.futures
import dataclasses
import functools
import hashlib
import hmac
import http.client
import itertools
import json
import pathlib
import re
import select
import signal
import socket
import ssl
import subprocess
import time
import unittest
import urllib.parse
import zlib
from xml.etree import ElementTree
from xml.sax.saxutils import escape

import harness
from harness import must

MIB = 1 << 20
SECONDS_MAX = 60  # for one step of a request
REGION = "us-east-1"

# The kinds of body. All except the first are values of x-amz-content-sha256.
HASHED = "hashed"
UNSIGNED = "UNSIGNED-PAYLOAD"
CHUNKS = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
TRAILER = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
UNSIGNED_TRAILER = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
KINDS = HASHED, UNSIGNED, CHUNKS, TRAILER, UNSIGNED_TRAILER
CHUNK_BYTES = 64 << 10

USERS = {
    "alice": ["--create-buckets"],
    "bob": ["--create-buckets"],
    "reader": ["--read", "other,bucket-*"],
    "writer": ["--write", "bucket-*"],
    "anonymous": ["--read", "public-*"],
}

chance = harness.seeded_random()
SMALL = chance.randbytes(3 * CHUNK_BYTES + 1)  # It fits into a manifest.
LARGE = chance.randbytes(5 * MIB + 1)  # It has two pieces, and is enough for a part.


def _crc(polynomial, size, data):
    value = ones = (1 << 8 * size) - 1
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ polynomial * (value & 1)
    return (value ^ ones).to_bytes(size)


def digest(algorithm, data):
    """crc32c and crc64nvme are too slow for more than some kilobytes."""
    match algorithm:
        case "crc32":
            return zlib.crc32(data).to_bytes(4)
        case "crc32c":
            return _crc(0x82F63B78, 4, data)
        case "crc64nvme":
            return _crc(0x9A6C9329AC4BC9B5, 8, data)
    return hashlib.new(algorithm, data).digest()


def checksum(algorithm, data):
    return base64.b64encode(digest(algorithm, data)).decode()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def etag_of_parts(*parts):
    return etag(b"".join(digest("md5", part) for part in parts))[:-1] + f'-{len(parts)}"'


def quote(text, safe="/"):
    return urllib.parse.quote(str(text), safe, errors="surrogateescape")


def query_string(query):
    return "&".join(f"{name}={quote(value, '')}" for name, value in sorted(query.items()))


def xml(root, tag, rows):
    """A document with one element for each row, which is a dictionary of its fields."""
    fields = ("".join(f"<{name}>{escape(str(text))}</{name}>" for name, text in row.items()) for row in rows)
    return f"<{root}>{''.join(f'<{tag}>{each}</{tag}>' for each in fields)}</{root}>".replace("\r", "&#13;").encode()


def parts_xml(parts):
    """The body of CompleteMultipartUpload. parts: number -> data."""
    return xml("CompleteMultipartUpload", "Part", ({"PartNumber": n, "ETag": etag(data)} for n, data in parts.items()))


def tagging(tags):
    return b"<Tagging>%s</Tagging>" % xml("TagSet", "Tag", ({"Key": key, "Value": tags[key]} for key in tags))


def cors(*rules):
    return xml("CORSConfiguration", "CORSRule", rules)


def lifecycle(*rules):
    """A rule is a prefix or the XML of a filter, a number of days or the XML of an action, and perhaps a status."""
    def rule(number, selection, action, status="Enabled"):
        selection = selection if selection.startswith("<") else f"<Prefix>{selection}</Prefix>"
        action = action if isinstance(action, str) else f"<Expiration><Days>{action}</Days></Expiration>"
        return f"<Rule><ID>rule{number}</ID><Status>{status}</Status><Filter>{selection}</Filter>{action}</Rule>"

    text = "".join(rule(number, *each) for number, each in enumerate(rules))
    return f"<LifecycleConfiguration>{text}</LifecycleConfiguration>".encode()


def statement(action, resource, **more):
    """Of a bucket's policy."""
    own = {"Effect": "Allow", "Principal": "*", "Action": f"s3:{action}", "Resource": f"arn:aws:s3:::{resource}"}
    return own | more


def form(gateway, bucket, fields, data=b"new"):
    """The request of a form upload."""
    begin = '--boundary\r\nContent-Disposition: form-data; name="{}"{}\r\n\r\n'.format
    text = "".join(f"{begin(name, '')}{value}\r\n" for name, value in fields.items())
    frames = [(text + begin("file", '; filename="a <b>.txt"')).encode(), data, b"\r\n--boundary--\r\n"]
    headers = {"host": gateway.address, "content-type": "multipart/form-data; boundary=boundary"}
    return Request("POST", f"/{bucket}", headers, frames)


def in_parallel(*calls):
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        return [future.result() for future in [pool.submit(call) for call in calls]]


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: dict
    frames: list  # the body; with chunks, one frame for each, and then one for the trailer

    @property
    def body(self):
        return b"".join(self.frames)

    def head(self):
        length = {} if "transfer-encoding" in self.headers else {"content-length": sum(map(len, self.frames))}
        lines = (f"{name}: {value}\r\n" for name, value in (length | self.headers).items())
        return f"{self.method} {self.target} HTTP/1.1\r\n{''.join(lines)}\r\n".encode()


@dataclasses.dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def texts(self, path):
        """The texts of the elements at a path such as Contents/Key."""
        elements = ElementTree.fromstring(self.body).findall("/".join(f"{{*}}{tag}" for tag in path.split("/")))
        return [element.text or "" for element in elements]

    def text(self, path):
        return next(iter(self.texts(path)), None)

    def expect(self, status=200, code=None):
        """The same reply, if it has this status and this error code."""
        if self.status != status or code and self.text("Code") != code:
            raise AssertionError(f"{self.status} instead of {status} {code or ''}: {self.body[:400]}")
        return self


class Connection:
    """One request, step by step. Use it in a with statement."""

    def __init__(self, gateway, request):
        self.request = request
        self.socket = gateway.connect()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError:
            pass  # The gateway may reply and close before the body has ended.

    def response(self):
        """The reply, with its body unread."""
        response = http.client.HTTPResponse(self.socket, method=self.request.method)
        response.begin()
        return response

    def reply(self):
        with self.response() as response:
            return Reply(response.status, response.headers, response.read())

    def finish(self, sent_bytes=0):
        """Send the rest of the body; returns the reply."""
        self.send(self.request.body[sent_bytes:])
        return self.reply()


class Signer:
    """Signature version 4 for one request."""

    def __init__(self, user, age_s=0, region=REGION):
        self.date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - age_s))
        self.scope = f"{self.date[:8]}/{region}/s3/aws4_request"
        self.credential = f"{user['access_key']}/{self.scope}"
        self.key = f"AWS4{user['secret_key']}".encode()
        for word in self.scope.split("/"):
            self.key = hmac.digest(self.key, word.encode(), "sha256")

    def _sign(self, suffix, *lines):
        text = "\n".join([f"AWS4-HMAC-SHA256{suffix}", self.date, self.scope, *lines])
        self.previous = hmac.digest(self.key, text.encode(), "sha256").hex()
        return self.previous

    def request(self, method, path, query, headers, payload):
        names = sorted(headers)
        lines = [f"{name}:{' '.join(str(headers[name]).split())}" for name in names]
        canonical = "\n".join([method, f"/{quote(path)}", query_string(query), *lines, "", ";".join(names), payload])
        return self._sign("", sha256(canonical.encode()))

    def frames(self, kind, body, trailer):
        for chunk in [body[i : i + CHUNK_BYTES] for i in range(0, len(body), CHUNK_BYTES)] + [b""]:
            line = f"{len(chunk):x}"
            if kind != UNSIGNED_TRAILER:
                line += ";chunk-signature=" + self._sign("-PAYLOAD", self.previous, sha256(b""), sha256(chunk))
            yield f"{line}\r\n".encode() + (chunk and chunk + b"\r\n")
        if kind == TRAILER:
            signature = self._sign("-TRAILER", self.previous, sha256(f"{trailer}\n".encode()))
            trailer += f"\r\nx-amz-trailer-signature:{signature}"
        yield b"\r\n" if kind == CHUNKS else f"{trailer}\r\n\r\n".encode()


class Client:
    """One user at one gateway. A path is BUCKET or BUCKET/KEY, without encoding. Header names are in lower case."""

    def __init__(self, gateway, user):
        self.gateway = gateway
        self.user = user

    def sign(self, method, path, body=b"", query=(), headers=(), kind=HASHED, trailer=None, **scope):
        """A header of None is left out. trailer: algorithm and value (default: the CRC32). scope: as for Signer."""
        signer, query = Signer(self.user, **scope), dict(query)
        payload = sha256(body) if kind == HASHED else kind
        own = {"host": self.gateway.address, "x-amz-date": signer.date, "x-amz-content-sha256": payload}
        has_chunks = kind.startswith("STREAMING")
        if has_chunks:
            own |= {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": len(body)}
        if kind.endswith("TRAILER"):
            algorithm, value = trailer or ("crc32", checksum("crc32", body))
            own["x-amz-trailer"] = f"x-amz-checksum-{algorithm}"
            trailer = f"x-amz-checksum-{algorithm}:{value}"
        headers = {name: value for name, value in (own | dict(headers)).items() if value is not None}
        signature = signer.request(method, path, query, headers, payload)
        fields = f"Credential={signer.credential}, SignedHeaders={';'.join(sorted(headers))}, Signature={signature}"
        headers["authorization"] = f"AWS4-HMAC-SHA256 {fields}"
        frames = list(signer.frames(kind, body, trailer)) if has_chunks else [body]
        return Request(method, f"/{quote(path)}?{query_string(query)}".rstrip("?"), headers, frames)

    def _sign_version_2(self, text):
        return base64.b64encode(hmac.digest(self.user["secret_key"].encode(), text.encode(), "sha1")).decode()

    def presign(self, version, method, path, body=b"", valid_s=300, age_s=0, query=()):
        """Only version 4 takes a query."""
        headers = {"host": self.gateway.address}
        if version == 2:
            query = {"AWSAccessKeyId": self.user["access_key"], "Expires": int(time.time()) - age_s + valid_s}
            query["Signature"] = self._sign_version_2(f"{method}\n\n\n{query['Expires']}\n/{quote(path)}")
        else:
            signer = Signer(self.user, age_s)
            query = {"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": signer.credential,
                     "X-Amz-Date": signer.date, "X-Amz-Expires": valid_s, "X-Amz-SignedHeaders": "host"} | dict(query)
            query["X-Amz-Signature"] = signer.request(method, path, query, headers, UNSIGNED)
        return Request(method, f"/{quote(path)}?{query_string(query)}", headers, [body])

    def sign_form(self, version, bucket, fields, conditions=None, valid_s=300):
        """Returns all fields of the form. By default, its policy allows exactly the given ones."""
        signer = Signer(self.user)
        own = {"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-credential": signer.credential, "x-amz-date": signer.date}
        own = own if version == 4 else {}
        conditions = [{name: value} for name, value in fields.items()] if conditions is None else conditions
        document = {"expiration": time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + valid_s)),
                    "conditions": [{"bucket": bucket} | own, *conditions]}
        own["policy"] = policy = base64.b64encode(json.dumps(document).encode()).decode()
        if version == 4:
            return fields | own | {"x-amz-signature": hmac.digest(signer.key, policy.encode(), "sha256").hex()}
        return fields | own | {"AWSAccessKeyId": self.user["access_key"], "signature": self._sign_version_2(policy)}

    def form(self, version, bucket, fields, data=b"new", **options):
        return form(self.gateway, bucket, self.sign_form(version, bucket, fields, **options), data)

    def ask(self, *arguments, **options):
        return self.gateway.send(self.sign(*arguments, **options))

    get = functools.partialmethod(ask, "GET")
    head = functools.partialmethod(ask, "HEAD")
    put = functools.partialmethod(ask, "PUT")
    post = functools.partialmethod(ask, "POST")
    delete = functools.partialmethod(ask, "DELETE")

    def hold(self, *arguments, **options):
        """A Connection whose request has passed the checks of its head, and waits for its body."""
        request = self.sign(*arguments, **options)
        request.headers["expect"] = "100-continue"
        connection = Connection(self.gateway, request)
        connection.send(request.head())
        with connection.socket.makefile("rb", 0) as file:
            lines = file.readline() + file.readline()
        assert lines == b"HTTP/1.1 100 Continue\r\n\r\n", lines
        return connection

    def copy(self, source, path, headers=(), **options):
        return self.put(path, headers={"x-amz-copy-source": quote(source)} | dict(headers), **options)

    def keys(self, bucket):
        return self.get(bucket).expect().texts("Contents/Key")

    def delete_keys(self, bucket, *keys):
        body = xml("Delete", "Object", ({"Key": key} for key in keys))
        return self.post(bucket, body, {"delete": ""}, {"content-md5": checksum("md5", body)})

    def upload(self, path, parts=(), headers=()):
        """Begin an upload with these parts, number -> data; returns the query that names the upload."""
        upload = {"uploadId": self.post(path, query={"uploads": ""}, headers=headers).expect().text("UploadId")}
        for number in parts:
            self.put(path, parts[number], upload | {"partNumber": number}).expect()
        return upload

    def put_parts(self, path, parts, headers=()):
        return self.post(path, parts_xml(parts), self.upload(path, parts), headers)


def user_command(file, *words):
    return harness.run([harness.program("areg-s3"), "user", *words, "--users", file])


class Users(dict):
    """A file of users: name -> the document of "user add"."""

    def __init__(self, file, users=USERS):
        self.file = file
        for name, flags in users.items():
            self.add(name, *flags)

    def add(self, name, *flags):
        self[name] = json.loads(must(user_command(self.file, "add", name, "--json", *flags)).stdout)


def make_certificate(directory):
    """Write cert.pem and key.pem for 127.0.0.1."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=areg-test"
    command += " -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem"
    must(harness.run(command.split(), cwd=directory))


class Gateway(harness.Workspace):
    """An areg-s3 on the pool "objects". Use it in a with statement, whose end checks the exit code."""

    def __init__(self, cluster, users, *flags, tls=False, plant=None, variables=(), bin_dir=harness.BIN_DIR,
                 descriptor_count=None):
        super().__init__("s3-gateway")
        self.users = users
        self.certificate = self.trust = None
        self._variables = harness.environment(cluster.seeds) | dict(variables)
        self._command = [str(bin_dir / "areg-s3"), "serve", "--json", "--pool", "objects", "--users", users.file,
                         "--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0", *flags]
        if plant:
            self._command[0] = harness.BIN_DIR.parent / "tests/areg-s3-planted"
            self._variables["AREG_PLANT"] = plant
        if descriptor_count:
            self._command[:0] = ["prlimit", f"--nofile={descriptor_count}"]
        if tls:
            self.renew_certificate()
            self._command += ["--tls-cert", self.certificate, "--tls-key", self.dir / "key.pem"]

    def __enter__(self):
        with open(self.dir / "log", "wb") as log:
            self.process = subprocess.Popen(self._command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            env=self._variables, preexec_fn=harness._end_with_parent)
        line = select.select([self.process.stdout], [], [], SECONDS_MAX)[0] and self.process.stdout.readline()
        assert line, f"the gateway does not listen: {self.log()}"
        self.endpoint, self.metrics_address = (json.loads(line)[name] for name in ("endpoint", "metrics"))
        self.address = self.endpoint.partition("//")[2]
        self._exit_code = 0
        return self

    def __exit__(self, *error):
        self.resume()  # First: at the exit, SIGCONT would discard the SIGSTOP of LeakSanitizer, which then hangs.
        self.process.terminate()
        exit_code = harness.finish(self.process, SECONDS_MAX).returncode
        assert exit_code == self._exit_code, f"the gateway's exit code is {exit_code}: {self.log()[-6000:]}"
        super().__exit__(*error)

    def kill(self):
        self._exit_code = -signal.SIGKILL
        self.process.kill()
        self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def renew_certificate(self):
        """Replace the files. From now on, clients trust only the new certificate."""
        make_certificate(self.dir)
        self.certificate = self.dir / "cert.pem"
        self.trust = ssl.create_default_context(cafile=self.certificate)

    def reload(self):
        """Send SIGHUP; returns whether the gateway has accepted its files."""
        offset = len(self.log())
        self.process.send_signal(signal.SIGHUP)
        harness.wait_until(lambda: "reloaded" in self.log()[offset:], SECONDS_MAX, "the gateway reloads")
        return "not reloaded" not in self.log()[offset:]

    def log(self):
        return (self.dir / "log").read_bytes().decode()

    def metric(self, pattern):
        """The sum of the samples that match areg_s3_PATTERN."""
        samples = harness.scrape(self.metrics_address)
        return sum(value for name, value in samples.items() if re.match(f"areg_s3_{pattern}", name))

    def await_metric(self, pattern, value):
        harness.wait_until(lambda: self.metric(pattern) == value, SECONDS_MAX, f"{pattern} is {value}")

    def memory_bytes(self, field="RssAnon"):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(rf"{field}:\s*(\d+)", status)[1]) << 10

    def peak_bytes(self):
        return self.memory_bytes("VmHWM")

    def client(self, name="alice"):
        return Client(self, self.users[name])

    def connect(self):
        plain = socket.create_connection(self.address.split(":"), SECONDS_MAX)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return self.trust.wrap_socket(plain, server_hostname="127.0.0.1") if self.trust else plain

    def send(self, request):
        with Connection(self, request) as connection:
            connection.send(request.head())
            return connection.finish()

    def unsigned(self, method, target, body=b""):
        return self.send(Request(method, target, {"host": self.address}, [body]))


def new_cluster(hosts=3, code="rs:3,1", **options):
    return harness.Cluster(hosts, code, **{"name": "s3", "sync": "none", "objects": True, "shards": 2} | options)


@functools.cache
def shared_cluster():
    return unittest.enterModuleContext(new_cluster(3, "rs:3,2"))


@functools.cache
def shared_users():
    return Users(unittest.enterModuleContext(harness.Workspace("s3-users")).dir / "users.conf")


class S3Test(unittest.TestCase):
    """After start(), `s3` is alice at `gateway`, `bucket` is hers and empty, and `path` names the key "key" in it."""

    plant = None
    _numbers = itertools.count()

    def start(self, *flags, cluster=None, users=None, **options):
        self.cluster, self.users = cluster or shared_cluster(), users or shared_users()
        self.gateway = self.new_gateway(*flags, **options)
        self.s3 = self.gateway.client()
        self.bucket = self.new_bucket()
        self.path = f"{self.bucket}/key"

    def new_gateway(self, *flags, **options):
        return self.enterContext(Gateway(self.cluster, self.users, *flags, plant=self.plant, **options))

    def new_bucket(self, prefix="bucket", owner="alice"):
        name = f"{prefix}-{next(self._numbers)}"
        self.gateway.client(owner).put(name).expect()
        return name

    def areg(self, *arguments, stdin=b""):
        return must(self.cluster.areg(*arguments, "--pool", "objects", stdin=stdin)).stdout

    def assert_holds(self, data, path=None, client=None):
        reply = (client or self.s3).get(path or self.path).expect()
        self.assertTrue(reply.body == data, f"other data: {len(reply.body)} bytes, {reply.body[:40]}")
        return reply

    def assert_headers(self, reply, headers):
        self.assertEqual({name: reply.headers[name] for name in headers}, headers)


class GatewayTest(S3Test):
    """Each test has its own gateway on the shared cluster."""

    def setUp(self):
        self.start()
