"""Faults beyond the fault model, and an admin who types what status shows."""

import json
import re
import shutil
import struct
import unittest
from typing import Any

import harness
from harness import must

QUICK = ["--timeout", "600"]  # for a status that finds no quorum
LARGE = 30_000  # bytes of a value whose fragments are in the file "fragments"


def value_of(key: str, size: int = 100) -> str:
    return (f"<{key}>" * size)[:size]


class DisasterTest(unittest.TestCase):
    """Each test has one cluster, and `values` has what it should contain."""

    def start(self, host_count: int = 5, code: str = "rs:5,3", key_count: int = 20, **options: Any) -> None:
        self.cluster: Any = self.enterContext(harness.Cluster(host_count, code, name="disaster", **options))
        self.values: dict[str, str] = {}
        self.put({f"k{i}": value_of(f"k{i}") for i in range(key_count)})
        self.admin(0, "repair")  # Afterwards the values are at rest: every host has its fragments.

    def put(self, values: dict[str, str]) -> None:
        lines = "".join(f"{key}\t{value}\n" for key, value in values.items())
        must(self.cluster.areg("put", "--stdin", stdin=lines.encode(), seconds_max=120))
        self.values |= values

    def assert_values(self) -> None:
        keys = must(self.cluster.areg("ls")).stdout
        lines = must(self.cluster.areg("get", "--stdin", stdin=keys, seconds_max=120)).stdout.decode().splitlines()
        self.assertEqual(dict(line.split("\t") for line in lines), self.values)

    def admin(self, exit_code: int, *arguments: Any) -> str:
        result = self.cluster.reconfig(*arguments)
        text = str((result.stdout + result.stderr).decode())
        self.assertEqual(result.returncode, exit_code, text)
        return text

    def await_status(self, pattern: str) -> str:
        self.status = ""

        def shows() -> bool:
            self.status = self.cluster.reconfig("status", *QUICK).stdout.decode()
            return re.search(pattern, self.status) is not None

        try:
            harness.wait_until(shows, 90, f"status shows {pattern}")
        except AssertionError as error:
            raise AssertionError(f"{error}; it shows:\n{self.status}") from None
        return self.status

    def next_step(self) -> Any:
        return json.loads(self.cluster.reconfig("status", "--json", *QUICK).stdout)["next"]

    def advised(self, status: str) -> list[str]:
        """The words of the command in the line "next". A new host is started for each NEW@ADDRESS."""
        command = re.search(r"\nnext: .*?run: areg-reconfig ([^\n]*)", status, re.DOTALL)
        assert command, status

        def add_host(_: re.Match[str]) -> str:
            return str(self.cluster.add_hosts(f"s{len(self.cluster.addresses) + 1}")[0])

        return re.sub("NEW@ADDRESS", add_host, command[1]).split()

    def assert_recovered(self) -> None:
        self.assertNotIn("next:", self.await_status(r": healthy\n$"))
        self.assert_values()

    # Faults.

    def destroy(self, *hosts: str) -> None:
        self.cluster.kill(*hosts)
        for host in hosts:
            shutil.rmtree(self.cluster.dir / host)

    def empty(self, *hosts: str) -> None:
        self.destroy(*hosts)
        self.cluster.start_hosts(*hosts)

    def copy(self, *hosts: str) -> None:
        """Of hosts that are stopped."""
        for host in hosts:
            shutil.copytree(self.cluster.dir / host, self.cluster.dir / f"{host}.copy")

    def bring_back_copies(self, *hosts: str) -> None:
        for host in hosts:
            shutil.rmtree(self.cluster.dir / host, ignore_errors=True)
            (self.cluster.dir / f"{host}.copy").rename(self.cluster.dir / host)

    def accept(self, *hosts: str) -> None:
        for host in hosts:
            must(harness.run([harness.program("aregd"), "--accept-data", str(self.cluster.dir / host)]))

    def rot(self, marker: bytes, *hosts: str, file: str = "fragments") -> None:
        """Flip a bit wherever a file of these hosts has the marker."""
        for host in hosts:
            self.assertTrue(harness.rot(self.cluster.dir / host / file, marker), host)

    def corrupt_record(self, key: str, host: str) -> None:
        writer = json.loads(must(self.cluster.areg("stat", key, "--json")).stdout)["tag"].split(".")[1]
        self.cluster.stop(host)
        self.rot(struct.pack("<Q", int(writer, 16)), host, file="data.mdb")
        self.cluster.start_hosts(host)

    def lose_value(self, key: str, *holders: str) -> None:
        """Write a value, and damage it on the hosts that store parts of it unencoded."""
        must(self.cluster.areg("put", key, "-", stdin=b"<doomed>".ljust(100) * (LARGE // 100)))
        self.cluster.reconfig("repair")
        self.rot(b"<doomed>", *holders)
