"""A host that is several times slower than its peers is named by status and the metrics, and nothing else happens."""

import concurrent.futures
import contextlib
import json
import os
import unittest
from typing import Any
from unittest import mock

import harness
from changes.test_auto_rebuild import AFTER_SECONDS
from harness import Clients, must, wait_until
from monitoring.test_judgement import judgement
from proxy import Proxy

LAYER = {"LD_PRELOAD": str(harness.BIN_DIR.parent / "tests/cluster/libdisk_layer.so")}
DELAY_MS = 200  # far above all that a busy machine adds
PATIENCE_S = 60


def hosts_of(cluster: Clients) -> Any:
    return json.loads(cluster.reconfig("status", "--json").stdout)["hosts"]


def named(cluster: Clients) -> dict[str, str]:
    return {host["id"]: host["slow"]["cause"] for host in hosts_of(cluster) if host["slow"]}


class SlowHosts(unittest.TestCase):
    def slow_down_disks(self, cluster: harness.Cluster) -> None:
        def exported() -> set[str]:
            return {name for name in judgement(address) if name.startswith("member_slow")}

        def have_measured() -> bool:
            times_us = [host["status"]["writer"]["recent_commit_us"] or 0 for host in hosts_of(cluster)]
            return min(times_us) >= DELAY_MS * 1000

        address = cluster.metrics_addresses()["s2"]
        must(cluster.reconfig("auto-rebuild", f"{AFTER_SECONDS}s"))
        serial = json.loads(cluster.reconfig("status", "--json").stdout)["map"]["serial"]
        for host in cluster.ids:
            (cluster.dir / f"{host}.delay").write_text(str(DELAY_MS))
        cluster.bench_begin("--mix", "w", "--keys", 20, "--clients", 4, "--rate", 20, "--run", "10m")
        wait_until(have_measured, PATIENCE_S, "all hosts report slow commits")
        self.assertEqual(named(cluster), {})

        for host in cluster.ids[1:]:
            (cluster.dir / f"{host}.delay").unlink()
        wait_until(lambda: named(cluster) == {"s1": "disk"}, PATIENCE_S, "status names s1")
        shown = must(cluster.reconfig("status")).stdout.decode()
        self.assertRegex(shown, r"(?m)^s1 .* up, slow$")
        self.assertRegex(shown, r"warning: s1 is slow: its commits take .*\n.*check its disk")
        must(cluster.reconfig("ok-to-stop", "s2"))
        for probe in "/healthz", "/readyz":
            self.assertEqual(harness.http_get(cluster.metrics_addresses()["s1"], probe)[0], 200)
        wait_until(lambda: exported() == {'member_slow{member="s1",cause="disk"}'}, PATIENCE_S, "the metric names s1")

        (cluster.dir / "s1.delay").unlink()
        wait_until(lambda: not named(cluster), PATIENCE_S, "s1 has recovered")
        self.assertEqual(json.loads(cluster.reconfig("status", "--json").stdout)["map"]["serial"], serial)

    def slow_down_a_link(self) -> None:
        """s1 reaches the others through proxies."""
        with Clients("slow-link") as cluster, contextlib.ExitStack() as stack:
            ports = {host: harness.free_port() for host in ("s1", "s2", "s3")}
            addresses = {host: f"tcp://127.0.0.1:{port}" for host, port in ports.items()}
            hosts = harness.start_genesis(stack, cluster, addresses, "--sync", "none", code="repl:3")
            proxies = {host: stack.enter_context(Proxy(ports[host])) for host in ("s2", "s3")}
            for proxy in proxies.values():
                proxy.delay(DELAY_MS / 2000)
            settings = cluster.dir / "s1.conf"
            settings.write_text(f"moved = {json.dumps([f'{host}@{p.address}' for host, p in proxies.items()])};")
            hosts["s1"].stop()
            flags = ["--sync", "none", "-c", str(settings)]
            flags += harness.key_flags(cluster.dir, "s1") if cluster.is_secure else []
            stack.enter_context(harness.Aregd(cluster.dir / "genesis.conf", "s1", cluster.dir / "s1", addresses["s1"],
                                              *flags))  # fmt: skip
            wait_until(lambda: named(cluster) == {"s1": "network"}, PATIENCE_S, "status names s1")
            self.assertIn(b"check its network link", must(cluster.reconfig("status")).stdout)

    def test_a_slow_disk_or_link_is_named_only_beside_fast_ones_and_is_never_rebuilt(self) -> None:
        """The clusters mostly wait, so they run side by side."""
        with mock.patch.dict(os.environ, LAYER):
            cluster = self.enterContext(harness.Cluster(4, "ec:2+1", "slow-disk", shards=4, spare=False, sync="batch",
                                                        metrics=True))  # fmt: skip
        with concurrent.futures.ThreadPoolExecutor() as pool:
            link = pool.submit(self.slow_down_a_link)
            self.slow_down_disks(cluster)
            link.result()


if __name__ == "__main__":
    harness.main()
