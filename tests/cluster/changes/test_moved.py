"""Hosts that start at new addresses with their data: the setting moved, and areg-reconfig host move."""

import contextlib
import json
import signal
import subprocess
import unittest
from collections.abc import Iterator
from typing import Any

import harness

Result = subprocess.CompletedProcess[bytes]
# Values of up to 1 KiB would travel with their keys, in any change.
VALUES = {f"{pool}k{i}": bytes([i]) * (1500 if i % 2 else 20000) for pool in ("", "meta/") for i in range(6)}
META = '{ name = "meta"; prefix = "meta/"; code = "repl:3"; on = [ "s1", "s2", "s3" ]; decided = true; }'


def new_address() -> str:
    return f"tcp://127.0.0.1:{harness.free_port()}"


class Hosts:
    """Five hosts with a plain and a decided pool, and some values. `cluster` keeps its first seeds."""

    def __init__(self, stack: contextlib.ExitStack, cluster: harness.Clients) -> None:
        self.stack = stack
        self.cluster = cluster
        addresses = {f"s{i + 1}": new_address() for i in range(5)}
        self.running = harness.start_genesis(stack, cluster, addresses, shards=3, more_pools=[META])
        for key, value in VALUES.items():
            harness.must(cluster.areg("put", key, "-", stdin=value))
        harness.must(cluster.reconfig("repair"))  # A write waits only for a quorum.

    def words(self, *ids: str) -> list[str]:
        return [f"{host}@{self.cluster.addresses[host]}" for host in ids or self.running]

    def begin(self, host: str, *flags: str, data: str = "") -> int:
        folder = self.cluster.dir
        keys = harness.key_flags(folder, host) if self.cluster.is_secure else []
        address = self.cluster.addresses[host]
        aregd = harness.Aregd(folder / "genesis.conf", host, folder / (data or host), address, *flags, *keys)
        self.running[host] = aregd
        self.stack.callback(aregd.kill)
        return aregd.begin()

    def restart(self, addresses: dict[str, str], has_setting: bool) -> None:
        """Stop these hosts, and start them at these addresses."""
        for host in addresses:
            self.running[host].process.terminate()
        for host in addresses:
            self.running[host].process.wait()
        self.cluster.addresses = self.cluster.addresses | addresses
        flags = ["--moved", ",".join(self.words())] if has_setting else []
        for host, ready in {host: self.begin(host, *flags) for host in addresses}.items():
            self.running[host].await_ready(ready)

    def move_all(self, has_setting: bool = True) -> None:
        self.restart({host: new_address() for host in self.running}, has_setting)


@contextlib.contextmanager
def five_hosts() -> Iterator[Hosts]:
    with harness.Clients("moved") as cluster, contextlib.ExitStack() as stack:
        yield Hosts(stack, cluster)


def document(result: Result) -> Any:
    return json.loads(harness.must(result).stdout)


class Moved(unittest.TestCase):
    def check_stored(self, hosts: Hosts) -> None:
        """A client with new seeds and no setting finds the values, and the configurations have the new addresses."""
        hosts.cluster.seeds = hosts.cluster.where()
        for shard in document(hosts.cluster.reconfig("status", "--json"))["shards"]:
            for member in shard["config"]["members"]:
                self.assertEqual(member["address"], hosts.cluster.addresses[member["id"]])
        for key, value in VALUES.items():
            self.assertEqual(harness.must(hosts.cluster.areg("get", key)).stdout, value)

    def check_refused(self, result: Result, code: int, text: str) -> None:
        self.assertEqual(result.returncode, code, result)
        self.assertIn(text.encode(), result.stderr)

    def test_all_five_hosts_move_and_send_no_fragment(self) -> None:
        with five_hosts() as hosts:
            cluster = hosts.cluster
            hosts.move_all()
            variable = f"AREG_MOVED={','.join(hosts.words())}"
            listed = document(harness.run(["env", variable, cluster.program("areg"), "ping", "--json"], cluster.seeds))
            self.assertEqual({host["id"]: host["address"] for host in listed["hosts"]}, cluster.addresses)
            settings = cluster.dir / "moved.conf"
            settings.write_text(f"moved = {json.dumps(hosts.words())};\n")
            self.assertEqual(harness.must(cluster.areg("get", "k0", "--config", settings)).stdout, VALUES["k0"])

            results = document(cluster.reconfig("host", "move", *hosts.words(), "--json"))["results"]
            self.assertEqual([(each["outcome"], each["bytes"]) for each in results], [("finalized", 0)] * 4)
            self.assertEqual(sum(each["registers"] for each in results), len(VALUES))
            hosts.restart(cluster.addresses, has_setting=False)
            self.check_stored(hosts)
            self.assertEqual(document(cluster.reconfig("host", "move", *hosts.words(), "--json"))["results"], [])

    def test_one_host_moves_without_the_setting_if_it_has_its_id_and_its_data(self) -> None:
        with five_hosts() as hosts:
            cluster = hosts.cluster
            hosts.running["s2"].stop()
            cluster.addresses["s2"] = address = new_address()
            ready = hosts.begin("s2", data="empty")
            hosts.running["s2"].await_ready(ready)
            self.check_refused(cluster.reconfig("host", "move", f"s2@{address}"), 9, "its data is gone")
            hosts.restart({"s2": address}, has_setting=False)
            self.check_refused(cluster.reconfig("host", "move", f"s4@{address}"), 4, "is s2, not s4")
            self.check_refused(cluster.reconfig("host", "move", address), 2, "ID@tcp://HOST:PORT")
            for words in (["replace", "s2", f"s2@{address}"], ["host", "move", f"s2@{address}"]):
                plan = harness.must(cluster.reconfig("plan", *words)).stdout.decode()
                self.assertIn(f"moves      s2 to {address}", plan)
                self.assertNotIn("sent anew", plan)
            harness.must(cluster.reconfig("apply", plan.split()[-1]))
            self.check_stored(hosts)

    def test_a_move_completes_a_pending_change_and_can_leave_out_a_dead_host(self) -> None:
        with five_hosts() as hosts:
            cluster = hosts.cluster
            # Enough values that the change outlasts its first moves, which ignore the rate.
            lines = "".join(f"ballast{i}\t{'x' * 2000}\n" for i in range(300))
            harness.must(cluster.areg("put", "--stdin", stdin=lines.encode()))
            change = cluster.reconfig_begin("apply", "--pool", "default", "recode", "rs:5,2", "--rate", "1 kB/s")
            for _ in range(3):
                self.assertIn(b"decided", change.stdout.readline())
            change.send_signal(signal.SIGINT)
            self.assertEqual(harness.finish(change, 30).returncode, 6)
            harness.must(cluster.reconfig("throttle", "none"))
            hosts.running.pop("s5").kill()
            del cluster.addresses["s5"]
            hosts.move_all()
            # The command has to outwait the hosts, which wait 2 s for s5 before they serve.
            self.check_refused(cluster.reconfig("host", "move", *hosts.words()), 4, "s5 does not")
            harness.must(cluster.reconfig("host", "move", *hosts.words(), "remove", "s5"))
            self.check_stored(hosts)

    def test_hosts_swap_addresses_only_if_they_prove_their_ids(self) -> None:
        with five_hosts() as hosts:
            cluster = hosts.cluster
            swapped = cluster.addresses | {"s1": cluster.addresses["s2"], "s2": cluster.addresses["s1"]}
            hosts.restart(swapped, has_setting=True)
            result = cluster.reconfig("host", "move", *hosts.words("s1", "s2"))
            if cluster.is_secure:
                harness.must(result)
                self.check_stored(hosts)
            else:
                self.check_refused(result, 9, "would mistake s1")


if __name__ == "__main__":
    harness.main()
