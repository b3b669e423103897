"""
Real clients, run by a test: those for Go and TypeScript through gateways, and that for Python on the direct path.

A driver is a process with one client. It reads a command in JSON from each line, runs all commands concurrently, and
prints a line with the command's `id` for each. A failure has `error`, which is the API's name, and `message`.

    op          fields                  reply
    get         key                     value, tag
    put         key, value              tag
    update      key, value, base        tag
    create      key, value
    delete      key
    increment   key
    append      key, value
    lock        key                     token. The lock is not renewed
    unlock      token
    fenced_get  key                     value
    fenced_put  key, token, value
    transact    keys, write_count,      tries: the values that each try has read, one key at a time. A try that has read
                value, perhaps request  all keys replaces "N.anything" by "N+1.VALUEtt" in the first ones, where tt is
                                        its index in hexadecimal. reply: the index of the committed try, with a request
    watch       key                     no reply, but a line for each event of this prefix: event, key, value, tag
"""

import itertools
import json
import os
import queue
import subprocess
import sys
import threading

import harness
import typescript
from harness import SOURCE_DIR, must
from library import PYTHON_VARIABLES

FOLDER = SOURCE_DIR / "tests/cluster/api/drivers"


def go_command(directory):
    """Builds the driver there."""
    program = directory / "driver"
    command = ["env", "GOPROXY=off", "GOFLAGS=-buildvcs=false", "CGO_ENABLED=0", "go", "build", "-o", program, "."]
    must(harness.run(command, cwd=FOLDER, seconds_max=300))
    return [program]


def typescript_command():
    return ["node", typescript.program(FOLDER / "driver.ts") / "driver.js"]


def python_command():
    return ["env", *PYTHON_VARIABLES, sys.executable, "-B", FOLDER / "driver.py"]


class Driver:
    """Use it in a with statement. Any threads may call it at once."""

    def __init__(self, name, command, variables):
        self.name = name
        self.events = []
        self._ids = itertools.count(1)
        self._replies = {}
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=variables,
                                         preexec_fn=harness._end_with_parent)
        self._reader = threading.Thread(target=self._read, daemon=True)

    def __enter__(self):
        self._reader.start()
        return self

    def __exit__(self, *error):
        self._process.kill()
        self._reader.join()
        self._process.communicate()

    def _read(self):
        for line in self._process.stdout:
            if not line.endswith(b"\n"):
                break
            reply = json.loads(line)
            if "event" in reply:
                self.events.append(reply)
            else:
                self._replies.pop(reply["id"]).put(reply)

    def _send(self, command):
        os.write(self._process.stdin.fileno(), json.dumps(command).encode() + b"\n")  # Pipes keep short writes whole.

    def call(self, op, **fields):
        command = {"id": next(self._ids), "op": op} | fields
        self._replies[command["id"]] = replies = queue.SimpleQueue()
        self._send(command)
        try:
            return replies.get(timeout=harness.COMMAND_SECONDS_MAX)
        except queue.Empty:
            raise AssertionError(f"{self.name} has not answered {command}") from None

    def watch(self, prefix):
        self._send({"id": 0, "op": "watch", "key": prefix})

    def mirror(self):
        """The values that the watch has reported so far."""
        values = {}
        for event in list(self.events):
            assert event["event"] != "error", f"the watch of {self.name} has ended: {event}"
            if event["event"] == "put":
                values[event["key"]] = event["value"]
            elif event["event"] == "delete":
                values.pop(event["key"], None)
        return values
