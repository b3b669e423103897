"""An application that uses every feature, through the library, the HTTP API and S3, and knows what must be stored."""

import concurrent.futures
import contextlib
import json
import threading
import unittest
from collections.abc import Callable, Iterator

import api_harness
import harness
import s3_harness
from harness import must
from library import areg

PATIENCE_S = 120
ACCOUNTS = [f"app/account/{number}" for number in range(5)]


class ApiUser:
    """A user of the gateway with a limited right. It has a new token in each round."""

    def __init__(self, test: unittest.TestCase, gateway: api_harness.Gateway) -> None:
        self.equal, self.gateway = test.assertEqual, gateway
        self.step_count = 0
        self.log_in()
        self.post("kv/web/stock", b"0")

    def log_in(self) -> None:
        self.token = self.gateway.users.add("web", "--write-prefix", "web/")["token"]
        harness.wait_until(lambda: self.gateway.get("me", token=self.token).status == 200, PATIENCE_S, "a new user")

    def renew(self) -> None:
        must(self.gateway.users.run("del", "web"))
        harness.wait_until(lambda: self.gateway.get("me", token=self.token).status == 401, PATIENCE_S, "a revocation")
        self.log_in()

    def post(self, route: str, body: object = None, **parameters: object) -> api_harness.Reply:
        return self.gateway.post(route, body, token=self.token, **parameters).expect()

    @contextlib.contextmanager
    def watch(self, key: str) -> Iterator[Iterator[dict[str, str]]]:
        """Yields the data of the events."""
        with contextlib.closing(self.gateway.connection()) as connection:
            connection.request("GET", f"/v1/watch/{key}", headers={"Authorization": f"Bearer {self.token}"})
            with connection.getresponse() as stream:
                self.equal(stream.status, 200)
                yield (json.loads(line.removeprefix(b"data:")) for line in stream if line.startswith(b"data:"))

    def step(self) -> None:
        (stock,) = self.post("txn/read", {"keys": [{"key": "web/stock"}]}).json()["entries"]
        self.equal(stock["value"], str(self.step_count))
        self.step_count += 1
        word, lease = str(self.step_count), f"{10 * PATIENCE_S}s"
        with self.watch("web/stock") as events:
            self.post("txn/commit", {"reads": [{"key": "web/stock", "tag": stock["tag"]}],
                                     "writes": [{"key": "web/stock", "value": word}],
                                     "jobs": [{"queue": "web/jobs", "value": word}]})
            next(event for event in events if event.get("value") == word)
        job = self.post("queue/take/web/jobs", lease=lease, wait="30s").json()
        self.equal(job["value"], word)
        self.post(f"queue/finish/web/jobs?token={job['token']}")
        self.equal(self.post("counter/web/count").json()["count"], word)
        self.gateway.get("cluster").expect()  # as an open console does

    def check(self, client: areg.Client) -> None:
        self.equal((int(client["web/stock"]), client.increment("web/count", 0)), (self.step_count, self.step_count))


class Application:
    """Lives through all rounds. Its client of the library has a limited key and encrypted values."""

    def __init__(self, test: unittest.TestCase, stack: contextlib.ExitStack, cluster: harness.Cluster,
                 code: str) -> None:
        self.equal = test.assertEqual
        self.chance = harness.seeded_random()
        limited = harness.admit(cluster, "app", "write", "--prefix", "app/")
        self.values = str(cluster.dir / "app.values")
        must(cluster.reconfig("keygen", "--values", self.values))
        self.client = stack.enter_context(areg.Client(limited.seeds, timeout=PATIENCE_S, values=self.values))
        for account in ACCOUNTS:
            self.client[account] = b"100"
        self.events = stack.enter_context(self.client.watch("app/watched"))
        self.log = self.client.log("app/log")
        self.queue = self.client.queue("app/jobs", lease=10 * PATIENCE_S, long=True)
        self.step_count = 0
        self.logged: list[bytes] = []

        users = api_harness.Users(cluster, code)
        alice = users.add("alice", "--create-buckets")
        self.gateway = stack.enter_context(api_harness.Gateway(users, "--timeout", f"{PATIENCE_S}s", s3=True))
        self.api = ApiUser(test, self.gateway)
        self.s3 = s3_harness.Client(self.gateway, alice)
        self.s3.put("bucket").expect()
        self.s3.put("bucket", s3_harness.lifecycle(("old/", 1)), {"lifecycle": ""}).expect()
        self.files = {f"bucket/{number}": self.chance.randbytes(300_000) for number in range(20)}
        for path, data in self.files.items():
            self.s3.put(path, data).expect()

    def step(self) -> None:
        self.step_count += 1
        word = b"%d" % self.step_count
        payer, payee = self.chance.sample(ACCOUNTS, 2)

        def pay(txn: areg.Transaction) -> None:
            txn[payer], txn[payee] = b"%d" % (int(txn[payer]) - 1), b"%d" % (int(txn[payee]) + 1)
            txn.push("app/jobs", word, long=True)

        self.client.transact(pay)
        with self.queue.take() as job:
            self.equal(job.data, word)
        with self.client.lock("app/lock", lease=10 * PATIENCE_S) as lock:
            self.client.fenced_put("app/fenced", word, token=lock.token)
        self.equal(self.client.increment("app/count"), self.step_count)
        self.client.put(f"app/expiring/{self.step_count}", word, ttl=1)
        self.log.append(word)
        self.logged.append(word)
        self.client["app/watched"] = word
        next(event for event in self.events if event.value == word)

        path, other = self.chance.sample(sorted(self.files), 2)
        data = self.files[path] = self.chance.randbytes(300_000)
        (self.s3.put(path, data) if self.step_count % 2 else self.s3.put_parts(path, {1: data})).expect()
        assert self.s3.get(other).expect().body == self.files[other], other
        self.api.step()

    def check(self, client: areg.Client) -> None:
        self.equal(sum(map(int, client.get_many(ACCOUNTS))), 100 * len(ACCOUNTS))
        self.equal(client.increment("app/count", 0), self.step_count)
        self.equal([record.data for record in client.log("app/log").read()][-len(self.logged):], self.logged)

    def check_and_trim(self) -> None:
        self.check(self.client)
        self.equal([path for path, data in self.files.items() if self.s3.get(path).expect().body != data], [])
        harness.wait_until(lambda: not list(self.client.list_keys("app/expiring/")), PATIENCE_S, "all keys expire")
        self.log.trim(self.log.append(b"trimmed"))
        self.logged = [b"trimmed"]
        self.api.renew()

    @contextlib.contextmanager
    def running(self) -> Iterator[Callable[[], None]]:
        """Yields a function that waits for a whole further step."""
        is_over = threading.Event()

        def run() -> None:
            while not is_over.is_set():
                self.step()

        with concurrent.futures.ThreadPoolExecutor(1) as threads:
            future = threads.submit(run)

            def wait_for_progress() -> None:
                count = self.step_count + 2
                harness.wait_until(lambda: self.step_count >= count or future.done(), PATIENCE_S, "a step")
                if future.done():
                    future.result()

            try:
                yield wait_for_progress
            finally:
                is_over.set()
            future.result()
