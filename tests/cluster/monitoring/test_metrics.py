"""What aregd --metrics serves, to whom, and what a host tells systemd."""

import contextlib
import itertools
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import tempfile
import time
import unittest
import uuid
from collections.abc import Iterator
from unittest import mock

import harness
from harness import Aregd, Cluster, IS_SLOW, Workspace, http_get, must, scrape, wait_until
from recovery.test_damage import FIRST_SLOT, rot
from tracing import PTRACE_CONT, hanging_commit, traced

PATIENCE_S = 20
REQUEST = b"GET /metrics HTTP/1.1\r\nHost: areg\r\n\r\n"


def connect(address: str, request: bytes = b"") -> socket.socket:
    """A client with so small a window that a page does not fit into it."""
    host, port = address.removeprefix("tcp://").rsplit(":", 1)
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
    client.settimeout(PATIENCE_S)
    client.connect((host, int(port)))
    with contextlib.suppress(ConnectionError):  # it may have been replaced already
        client.sendall(request)
    return client


def await_probe(address: str, words: str, path: str = "/readyz") -> None:
    def says() -> bool:
        with contextlib.suppress(OSError):  # it does not listen yet
            status, line = http_get(address, path)
            return status == (200 if words == "ok" else 503) and line.startswith(words) and line.count("\n") == 1
        return False

    wait_until(says, PATIENCE_S, f"{path} says {words}")


def descriptor_count(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/fd"))


@contextlib.contextmanager
def lone_host(name: str, sync: str = "none") -> Iterator[tuple[Cluster, str, int]]:
    """A cluster of one host that serves, the address of its metrics, and its process."""
    with Cluster(1, "repl:1", name=name, sync=sync, metrics=True) as cluster:
        host = cluster.hosts()["s1"]
        await_probe(host["metrics"], "ok")
        yield cluster, host["metrics"], host["pid"]


class Page(unittest.TestCase):
    def test_it_counts_requests_in_as_many_series_for_any_number_of_keys_and_shards(self) -> None:
        with lone_host("few") as (_, address, _):
            few = scrape(address)
        with Cluster(1, "repl:1", name="many", sync="none", shards=40, metrics=True) as cluster:
            address = cluster.metrics_addresses()["s1"]
            cluster.bench("--keys", 100, "--value", 10, "--ops", 200)
            wait_until(lambda: scrape(address)["areg_store_registers"] == 100, PATIENCE_S, "all keys are counted")
            many, status = scrape(address), cluster.status()["s1"]["status"]

        def own(samples: dict[str, float]) -> set[str]:
            return {name for name in samples if not re.match("areg_(cluster_|host_info|scrub_age)", name)}

        self.assertEqual(own(many), own(few))
        self.assertEqual(status["metrics_address"], address)
        self.assertEqual(many["areg_service_read_seconds_count"], many["areg_service_gets_total"])
        for family in ("service.read", "service.write", "writer.commit"):
            group, name = family.split(".")
            series = f"areg_{group}_{name}_seconds"
            buckets = [count for sample, count in many.items() if sample.startswith(f"{series}_bucket")]
            self.assertGreater(many[f"{series}_sum"], 0)
            self.assertEqual(buckets[-1], many[f"{series}_count"])
            self.assertEqual(buckets, sorted(buckets))
            for earlier, later in zip(buckets, itertools.accumulate(status[group][f"{name}_us"]), strict=True):
                self.assertLessEqual(earlier, later)

    def test_only_three_paths_are_served_and_only_to_get_and_head(self) -> None:
        with lone_host("paths") as (_, address, _):
            self.assertEqual(http_get(address, "/healthz?verbose"), (200, "ok\n"))
            self.assertEqual(http_get(address, "/metrics", "HEAD"), (200, ""))
            self.assertEqual(http_get(address, "/metrics", "POST")[0], 405)
            self.assertEqual(http_get(address, "/"), (404, "aregd serves /metrics, /healthz and /readyz\n"))
            for junk in (b"\0\xff\r\n\r\n", b"GET /" + b"x" * 20000, b"GET /%00 HTTP/9\r\n\r\n"):
                connect(address, junk).close()
            self.assertEqual(http_get(address, "/readyz"), (200, "ok\n"))

    def test_a_port_that_is_taken_or_malformed_is_refused_before_the_data_is_touched(self) -> None:
        with Workspace("refused") as space, socket.create_server(("127.0.0.1", 0)) as taken:
            harness.write_genesis(space.dir / "g", {"s1": f"tcp://127.0.0.1:{harness.free_port()}"}, "repl:1")
            command = [harness.program("aregd"), "--genesis", "g", "--id", "s1", "--data", "s1", "--metrics"]
            for address, exit_code, words in ((f":{taken.getsockname()[1]}", 1, b"is in use by another process"),
                                              ("localhost", 2, b"must have the form PORT or HOST:PORT")):
                result = harness.run([*command, address], cwd=space.dir)
                self.assertEqual(result.returncode, exit_code)
                self.assertRegex(result.stderr, b"--metrics.*" + words)
            self.assertFalse((space.dir / "s1").exists())

    def test_the_library_does_not_need_the_http_server(self) -> None:
        (library,) = harness.BIN_DIR.parent.glob("lib*/libareg.so")
        self.assertNotIn(b"microhttpd", library.read_bytes())


class Scrapers(unittest.TestCase):
    def test_those_that_never_read_or_never_ask_lock_nobody_out_and_take_few_descriptors(self) -> None:
        with lone_host("idle") as (cluster, address, pid), contextlib.ExitStack() as stack:
            before = descriptor_count(pid)
            for request in (b"", REQUEST[:10], REQUEST, 100 * REQUEST) * 150:
                stack.enter_context(connect(address, request))
            self.assertEqual(http_get(address, "/readyz"), (200, "ok\n"))
            self.assertLess(descriptor_count(pid), before + 100)
            must(cluster.areg("put", "key", "value"))
            cluster.stop()
            self.assertIn("stopped", cluster.log("s1"))

    def test_a_flood_of_them_shares_a_few_samples(self) -> None:
        with lone_host("flood") as (_, address, _):
            begin = time.monotonic()
            pages = {scrape(address)["process_cpu_seconds_total"] for _ in range(100)}
            self.assertLessEqual(len(pages), 12 + 10 * (time.monotonic() - begin))

    def test_a_host_that_has_no_descriptor_left_is_still_scraped(self) -> None:
        with lone_host("descriptors") as (_, address, pid):
            # The connections for the first judgement might take the descriptor that is freed for a scraper.
            wait_until(lambda: "areg_cluster_health" in http_get(address, "/metrics")[1], PATIENCE_S, "a judgement")
            limits = resource.prlimit(pid, resource.RLIMIT_NOFILE, (14, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
            with connect(address):
                samples = scrape(address)
            resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
            self.assertGreater(samples["process_open_fds"], 14)


class Probes(unittest.TestCase):
    def test_a_host_is_not_ready_while_it_waits_for_members_or_its_data_is_gone(self) -> None:
        with Cluster(3, "repl:3", name="ready", sync="none", metrics=True) as cluster:
            addresses = cluster.metrics_addresses()
            for address in addresses.values():
                await_probe(address, "ok")
            cluster.stop()
            cluster.start_hosts("s1")
            await_probe(addresses["s1"], "starting: waiting for other members")
            await_probe(addresses["s1"], "ok", "/healthz")
            shutil.rmtree(cluster.dir / "s3")
            cluster.start_hosts()
            await_probe(addresses["s1"], "ok")
            await_probe(addresses["s3"], "data gone: ")
            self.assertTrue(cluster.own_status("s3")["has_lost_data"])
            must(cluster.reconfig("apply", "replace", "s3", "s3"))
            await_probe(addresses["s3"], "ok")
            self.assertFalse(cluster.own_status("s3")["has_lost_data"])
            cluster.stop("s3")  # Unlike the first configuration, the second one names its incarnation.
            shutil.rmtree(cluster.dir / "s3")
            cluster.start_hosts("s3")
            await_probe(addresses["s3"], "data gone: ")

    def test_a_host_that_waits_for_its_seeds_is_alive_but_not_ready(self) -> None:
        with Workspace("seeds") as space:
            seed, own = (f"tcp://127.0.0.1:{harness.free_port()}" for _ in range(2))
            flags = ["--join", seed, "--id", "s2", "--data", str(space.dir), "--listen", own, "--metrics", "0"]
            with harness.start([harness.program("aregd"), *flags]) as host:
                try:
                    (address,) = re.findall(r"metrics on http://(127.0.0.1:\d+)/", host.stderr.readline().decode())
                    await_probe(address, "starting: opening the data directory, or waiting for a seed")
                    await_probe(address, "ok", "/healthz")
                    self.assertEqual(scrape(address)["areg_is_ready"], 0)
                finally:
                    host.kill()

    def test_a_commit_that_hangs_shows_and_makes_the_host_unready(self) -> None:
        with lone_host("hangs", "batch") as (cluster, address, pid), \
                hanging_commit(pid, lambda: cluster.areg_begin("put", "key", "value")):
            wait_until(lambda: scrape(address)["areg_writer_batch_age_seconds"] > 0.1, PATIENCE_S, "it hangs")
            if IS_SLOW:
                await_probe(address, "stalled: a commit")
                self.assertIn(b"not serving: stalled", cluster.reconfig("status").stdout)
                await_probe(address, "stalled: a commit", "/healthz")

    def test_a_stalled_network_thread_fails_the_probes_until_it_goes_on(self) -> None:
        with lone_host("stalled") as (_, address, pid):
            with traced(pid, "aregd network") as go_on:
                # Elsewhere it might hold the lock of the heap.
                wait_until(lambda: go_on(PTRACE_CONT) >= 0, PATIENCE_S, "the thread stops in a system call")
                await_probe(address, "stalled: the network thread", "/healthz")
                await_probe(address, "stalled: the network thread")
                self.assertEqual(scrape(address)["areg_is_ready"], 0)
            await_probe(address, "ok", "/healthz")


class Systemd(unittest.TestCase):
    @contextlib.contextmanager
    def listen(self, name: str) -> Iterator[None]:
        """Hosts that start meanwhile notify this test."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as self.socket:
            self.socket.bind(name.replace("@", "\0", 1))
            self.socket.settimeout(PATIENCE_S)
            with mock.patch.dict(os.environ, NOTIFY_SOCKET=name):
                yield

    def hear(self, *patterns: str) -> None:
        """Skip messages until one has matched each pattern, in this order."""
        for pattern in patterns:
            while not re.match(pattern, self.socket.recv(4096).decode()):
                pass

    def test_it_hears_of_the_start_a_reload_and_the_stop(self) -> None:
        with tempfile.TemporaryDirectory() as folder, self.listen(f"{folder}/notify"):  # a socket's path must be short
            genesis, address = pathlib.Path(folder, "genesis.conf"), f"tcp://127.0.0.1:{harness.free_port()}"
            harness.write_genesis(genesis, {"s1": address}, "repl:1")
            with Aregd(genesis, "s1", f"{folder}/s1", address, "--sync", "none") as host:
                self.hear(r"STATUS=starting: .*\nEXTEND_TIMEOUT_USEC=\d+$", "READY=1$")
                host.process.send_signal(signal.SIGHUP)
                self.hear(r"RELOADING=1\nMONOTONIC_USEC=\d+$", "READY=1$")
                self.assertEqual(host.stop(), 0)
                self.hear("STOPPING=1\nSTATUS=stopping")

    def test_it_hears_of_a_host_that_has_met_damage_and_the_probes_say_so_too(self) -> None:
        with self.listen(f"@areg-test-{uuid.uuid4()}"), lone_host("damage") as (cluster, address, _):
            self.hear("READY=1$")
            must(cluster.reconfig("scrub"))
            rot(cluster, "s1", b"\4" + FIRST_SLOT)  # the descriptor
            self.hear("STOPPING=1", "READY=1$")
            pid = cluster.hosts()["s1"]["pid"]
            cluster.reconfig_begin("scrub")
            self.hear("STATUS=fenced: the store is damaged", "READY=1$")
            await_probe(address, "fenced: ")
            self.assertEqual(scrape(address)['areg_fence_state{state="damaged"}'], 1)
            self.assertEqual(cluster.hosts()["s1"]["pid"], pid)


class Lab(unittest.TestCase):
    def test_the_targets_follow_a_cluster_that_gets_metrics_and_hosts_later(self) -> None:
        with Cluster(1, "repl:1", name="targets", sync="none") as cluster:
            up = [harness.program("areg-lab"), "up", "--metrics", "--json", "--dir", str(cluster.dir)]
            self.assertIn(b"first run: areg-lab down --dir ", harness.run(up).stderr)
            cluster.stop()
            path = pathlib.Path(json.loads(must(harness.run(up)).stdout)["targets"])
            cluster.add_hosts("s2")
            addresses = cluster.metrics_addresses()
            labels = {"cluster": cluster.own_status("s1")["cluster"]}
            self.assertEqual(json.loads(path.read_text()), [{"targets": list(addresses.values()), "labels": labels}])
            await_probe(addresses["s2"], "ok")


if __name__ == "__main__":
    harness.main()
