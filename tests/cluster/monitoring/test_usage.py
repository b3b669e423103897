"""Who uses the space: each pool in status and the metrics, and each prefix in areg du."""

import json
import unittest
from typing import Any

import harness
from harness import must

SIZES = {"ann/a": 1000, "ann/photos/b": 30_000, "bob/c": 5, "top": 0}


class Usage(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(3, "repl:3", "usage", shards=2, sync="none", metrics=True))
        must(self.cluster.reconfig("pool", "create", "files", "--objects", "--code", "repl:3", "--shards", 1))
        for pool in "default", "files":
            for key, size in (SIZES | {"deleted": 100}).items():
                must(self.cluster.areg("put", "--pool", pool, key, stdin=bytes(size)))
            must(self.cluster.areg("del", "--pool", pool, "deleted"))
        must(self.cluster.reconfig("repair"))  # A write may have ended before it has reached its last member.

    def du(self, *words: str) -> Any:
        document = json.loads(must(self.cluster.areg("du", "--json", *words)).stdout)
        groups = {group["prefix"]: (group["keys"], group["bytes"]) for group in document["groups"]}
        return groups, document["keys"], document["bytes"]

    def test_du_status_and_the_metrics_count_the_keys_and_bytes_that_exist(self) -> None:
        total = sum(SIZES.values())
        for pool in "default", "files":
            self.assertEqual(self.du("--pool", pool), ({"ann/": (2, 31_000), "bob/": (1, 5)}, 4, total))
            self.assertEqual(self.du("--pool", pool, "ann/"), ({"ann/photos/": (1, 30_000)}, 2, 31_000))
            self.assertEqual(self.du("--pool", pool, "nobody"), ({}, 0, 0))
        self.assertRegex(must(self.cluster.areg("du")).stdout, rb"30.3 KiB +2 +ann/\n(.*\n)*.* 4 +total\n")

        def usage(name: str) -> Any:
            pools = json.loads(self.cluster.reconfig("status", "--json").stdout)["pools"]
            counted = next(pool["usage"] for pool in pools if pool["name"] == name)
            return (counted["keys"], counted["value_bytes"]) if counted else (0, 0)

        def samples() -> list[float]:
            page = harness.scrape(self.cluster.metrics_addresses()["s1"])
            return [value for metric in ("keys", "value_bytes") for name, value in page.items()
                    if name.startswith(f"areg_cluster_pool_{metric}{{") and 'pool="default"' in name]  # fmt: skip

        harness.wait_until(lambda: samples() == [4, total], 60, "the metrics show the pool's usage")
        # Each host counts at its own time, up to a second after a write.
        harness.wait_until(lambda: usage("files")[1] >= total, 60, "status shows the objects' bytes")
        harness.wait_until(lambda: usage("default") == (4, total), 60, "status shows the registers' usage")
        self.assertRegex(must(self.cluster.reconfig("status")).stdout, rb"holds: .*4 keys")


if __name__ == "__main__":
    harness.main()
