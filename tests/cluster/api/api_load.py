"""A load through the drivers of api_drivers.py, with records of what each client was told, and their checks."""

import collections
import concurrent.futures
import itertools
import json
import random
import threading
import time

import harness

REGISTERS = [f"watched/register/{i}" for i in range(4)]
NOTES = [f"watched/note/{i}" for i in range(8)]
ACCOUNTS = [f"account/{i}" for i in range(4)]  # so few that a write skew would occur
LOCK, FENCED, LOG = "lock", "fenced", "log"
WORKERS_PER_DRIVER = 4
BURST_WORKERS_PER_DRIVER = 24
KEEP_CHANCE = 1 / 32  # A lock that is kept blocks the others for its whole lease.
# Faults and other clients explain only these.
ERRORS = {"not_found", "stale", "conflict", "busy", "unavailable", "unknown"}


def status_of(reply):
    """As in a history."""
    return {None: "ok", "unknown": "info"}.get(reply.get("error"), "fail")


def tag_order(tag):
    number, writer = tag.split(".")
    return int(number), int(writer, 16)


class Worker:
    """One client of the history. Each step_ method is one kind of work, and returns whether it has succeeded."""

    def __init__(self, load, driver, number, seed):
        self.load, self.driver, self.number = load, driver, number
        self.random = random.Random(seed)
        self.txn_numbers = itertools.count(1)
        self.kept_token = None  # of a lock that it has let run out

    def run(self):
        steps = {name.removeprefix("step_"): getattr(self, name) for name in dir(self) if name.startswith("step_")}
        while not self.load.is_ending:
            name, start_ns = self.random.choice(list(steps)), time.monotonic_ns()
            if steps[name]():
                self.load.progress_ns[self.driver.name, name] = start_ns

    def call(self, op, **fields):
        start_ns = time.monotonic_ns()
        reply = self.driver.call(op, **fields) | {"start_ns": start_ns, "end_ns": time.monotonic_ns()}
        assert status_of(reply) == "ok" or reply["error"] in ERRORS, (self.driver.name, op, fields, reply)
        if reply.get("error") == "unavailable":
            time.sleep(0.01)  # A refused connection returns at once, and the load would take all cores.
        return reply

    def new_value(self, digit_count=16):
        return f"{self.random.getrandbits(4 * digit_count):0{digit_count}x}"

    def record(self, reply, op, key, value, version, status, **fields):
        self.load.history.append({
            "client": self.number, "op": op, "key": key, "value_hash": value, "version": version, "status": status,
            "start_ns": reply["start_ns"], "end_ns": None if status == "info" else reply["end_ns"], **fields,
        })

    def read(self, key):
        reply = self.call("get", key=key)
        if status_of(reply) == "ok":
            self.record(reply, "read", key, reply["value"], reply["tag"], "ok")
        elif reply["error"] == "not_found":
            self.record(reply, "read", key, None, "0.0", "ok")
        return reply.get("tag")

    def write(self, key, base=None):
        value = self.new_value()
        reply = self.call("update" if base else "put", key=key, value=value, base=base)
        status = status_of(reply)
        self.record(reply, "write", key, value, reply["tag"] if status == "ok" else None, status,
                    **{"cas_base": base} if base else {})
        return status == "ok"

    def step_get(self):
        return bool(self.read(self.random.choice(REGISTERS)))

    def step_put(self):
        return self.write(self.random.choice(REGISTERS))

    def step_update(self):
        key = self.random.choice(REGISTERS)
        return (base := self.read(key)) and self.write(key, base)

    def step_note(self):
        """For the watches."""
        op = self.random.choice(["put", "delete"])
        return status_of(self.call(op, key=self.random.choice(NOTES), value=self.new_value())) == "ok"

    def transact(self, keys, write_count):
        value = self.new_value(14)
        request = {"request": f"request/{value}"} if self.random.getrandbits(1) else {}
        reply = self.call("transact", keys=keys, write_count=write_count, value=value, **request)
        return reply, value, bool(request)

    def step_transact(self):
        write_count = self.random.choice([0, 1, 2])
        return self.record_transaction(self.random.sample(ACCOUNTS, 3), write_count) and write_count > 0

    def record_transaction(self, keys, write_count):
        """An account's value counts its writes, so it is its own version: the check trusts no tag of a transaction."""
        reply, value, has_request = self.transact(keys, write_count)
        tries, status = reply["tries"], status_of(reply)
        # With a request key, the client may go on after a commit of unknown outcome.
        if has_request and status == "ok":
            deciding = [int(reply["reply"])]
        else:
            deciding = range(len(tries)) if has_request else [len(tries) - 1]
        for index, values in enumerate(tries):
            txn, new = next(self.txn_numbers), f"{value}{index:02x}"
            for key, old in zip(keys, values):
                self.record(reply, "read", key, old.partition(".")[2] or None, old or "0.0", "ok", txn=txn)
            for key, old in zip(keys[:write_count], values if len(values) == len(keys) else []):
                version = f"{int(old.partition('.')[0] or 0) + 1}.{new}"
                self.record(reply, "write", key, new, version, status if index in deciding else "fail", txn=txn)
        return status == "ok"

    def step_once(self):
        """A write with a key or a record of its own, which shows at the end how often it has taken effect."""
        key, op = f"once/{self.new_value()}", self.random.choice(["put", "create", "increment", "append", "transact"])
        if op == "transact":
            reply = self.transact([key], 1)[0]
        elif op == "append":
            reply = self.call(op, key=LOG, value=key)
        else:
            reply = self.call(op, key=key, value="1")
        self.load.single_writes[key] = (self.driver.name, op, reply)
        return status_of(reply) == "ok"

    def step_lock(self):
        """The value of the fenced register is the token that has written it."""
        newest = self.load.newest_token()
        reply = self.call("lock", key=LOCK)
        if "token" not in reply:
            return False
        token = int(reply["token"])
        assert token > newest, f"{self.driver.name} got the token {token} after {newest}"
        has_written = status_of(self.call("fenced_put", key=FENCED, token=str(token), value=str(token))) == "ok"
        if has_written:
            self.load.tokens.append(token)
        if self.kept_token is None and self.random.random() < KEEP_CHANCE:
            self.kept_token = token
        else:
            self.call("unlock", token=str(token))
        return has_written

    def step_old_token(self):
        tokens = sorted(self.load.tokens[-4:])
        if len(tokens) < 2:
            return False
        old, newest = self.random.choice(tokens[:-1]), tokens[-1]
        refusal = self.call("fenced_put", key=FENCED, token=str(old), value=str(old))
        assert status_of(refusal) != "ok", f"{self.driver.name} has written with the token {old} after {newest}"
        # A write that a paused gateway has held back is late, too.
        read = self.call("fenced_get", key=FENCED)
        assert int(read.get("value", newest)) >= newest, f"{self.driver.name} has read {read} after the token {newest}"
        if self.kept_token and self.kept_token < newest:
            late = self.call("unlock", token=str(self.kept_token))
            assert status_of(late) != "ok", f"{self.driver.name} has unlocked with {self.kept_token} after {newest}"
            self.kept_token = None
        return refusal["error"] == "stale"


STEPS = [name.removeprefix("step_") for name in dir(Worker) if name.startswith("step_")]


class Load:
    """It runs within a with statement."""

    def __init__(self, drivers, chance):
        self.drivers = drivers
        self.is_ending = False
        self.history = []
        self.single_writes = {}  # key -> the driver's name, the operation, and its reply
        self.tokens = []  # that have written the fenced register
        self.progress_ns = collections.defaultdict(int)  # by driver and step: the start of the last success
        self._random = chance
        self._workers = [Worker(self, driver, number, chance.getrandbits(64))
                         for number, driver in enumerate(drivers * WORKERS_PER_DRIVER)]
        self._threads = concurrent.futures.ThreadPoolExecutor(len(self._workers))

    def __enter__(self):
        self._runs = [self._threads.submit(worker.run) for worker in self._workers]
        return self

    def __exit__(self, *error):
        self.is_ending = True
        self._threads.shutdown()
        self._raise_errors()

    def _raise_errors(self):
        for run in self._runs:
            if run.done():
                run.result()

    def newest_token(self):
        return max(self.tokens[-len(self._workers):], default=0)

    def wait_until(self, claim, what):
        harness.wait_until(lambda: self._raise_errors() or claim(), harness.COMMAND_SECONDS_MAX, what)

    def wait_for_progress(self, steps=("get", "put", "once"), drivers=None):
        """Until each driver has succeeded with these steps, begun from now on."""
        now_ns = time.monotonic_ns()
        for name, step in itertools.product([driver.name for driver in drivers or self.drivers], steps):
            self.wait_until(lambda: self.progress_ns[name, step] > now_ns, f"{name} succeeds with the step {step}")

    def amid_writes(self, drivers, fault):
        """Calls fault() while many single writes are under way, so that it meets them at every stage."""
        workers = [Worker(self, driver, None, self._random.getrandbits(64))
                   for driver in drivers * BURST_WORKERS_PER_DRIVER]
        has_ended = threading.Event()

        def write(worker):
            while not has_ended.is_set():
                worker.step_once()

        with concurrent.futures.ThreadPoolExecutor(len(workers)) as threads:
            runs = [threads.submit(write, worker) for worker in workers]
            try:
                count = len(self.single_writes) + 2 * len(workers)
                self.wait_until(lambda: len(self.single_writes) > count, "the writes have begun")
                fault()
            finally:
                has_ended.set()
        for run in runs:
            run.result()

    def outcome_count(self, driver, status):
        """Of the single writes."""
        writes = list(self.single_writes.values())
        return sum(name == driver.name and status_of(reply) == status for name, _, reply in writes)

    def check_history(self, cluster):
        """Returns the verdict. Last reads show the writes that nobody has read yet."""
        reader = self._workers[-1]
        self.wait_until(lambda: all(map(reader.read, REGISTERS)), "the last reads succeed")
        self.wait_until(lambda: reader.record_transaction(ACCOUNTS, 0), "the last transaction succeeds")
        path = cluster.dir / "history.jsonl"
        path.write_text("".join(json.dumps(line) + "\n" for line in self.history))
        return cluster.check(path)

    def check_single_writes(self, client):
        """Reads with this direct client. Returns how many writes of unknown outcome took effect, by driver."""
        writes = self.single_writes.copy()  # Later ones may be missing in the reads.
        counts = collections.Counter(record.data.decode() for record in client.log(LOG).read())
        counts.update({key.decode(): int(value.partition(b".")[0]) for key, value, _ in client.scan("once/")})
        applied = collections.Counter()
        for key, (name, op, reply) in writes.items():
            count, status = counts[key], status_of(reply)
            allowed = {"ok": [1], "fail": [0], "info": [0, 1]}[status]
            assert count in allowed, f"{name}: the {op} of {key} has taken effect {count} times, after {reply}"
            applied[name] += count if status == "info" else 0
        return applied

    def check_events(self, driver):
        """A watch shows only values that may have been written, each key's in their order, and none twice."""
        written = {(line["key"], line["value_hash"]) for line in self.history
                   if line["op"] == "write" and line["status"] != "fail"}
        tags = {}
        for event in driver.events:
            if event["event"] != "put":
                continue
            key, tag = event["key"], tag_order(event["tag"])
            assert key not in REGISTERS or (key, event["value"]) in written, f"{driver.name}: nobody wrote {event}"
            assert tag > tags.get(key, (0, 0)), f"{driver.name}: {event} is not newer than the key's last event"
            tags[key] = tag
