"""The hosts' disks: space comes back, and the estimates of storage costs are near the truth."""

import contextlib
import json
import pathlib
import random
import unittest
from typing import Any

import harness
from harness import IS_SLOW, slow

MIB = 1 << 20


def du(path: pathlib.Path) -> int:
    return sum(file.stat().st_blocks * 512 for file in path.iterdir())


def stores(cluster: harness.Clients) -> list[dict[str, Any]]:
    return [host["status"]["store"] for host in cluster.status().values()]


def put_all(cluster: harness.Clients, keys: list[bytes], value_bytes: int) -> None:
    value = b"v" * value_bytes
    lines = b"".join(b"%s\t%s\n" % (key, value) for key in keys)
    harness.must(cluster.areg("put", "--stdin", stdin=lines, seconds_max=120))


def await_registers(cluster: harness.Clients, count: int) -> None:
    def is_settled() -> bool:
        return all(store["register_count"] == store["entry_count"] == count for store in stores(cluster))

    harness.wait_until(is_settled, 90, f"each host has {count} registers")


class Returned(unittest.TestCase):
    def test_the_space_of_deleted_values_comes_back_within_a_minute(self) -> None:
        host_count, code, count = (5, "rs:5,3", 600) if IS_SLOW else (1, "repl:1", 60)
        with harness.Cluster(host_count, code, "space") as cluster:
            directories = [cluster.dir / host for host in cluster.ids]
            harness.must(cluster.areg("put", "kept", stdin=bytes(100_000)))
            # A tenth of the quick form's values is less than the files of an empty host.
            empty = [0 if IS_SLOW else du(directory) for directory in directories]
            cluster.bench("--mix", "w", "--prefix", "gone/", "--keys", count, "--ops", count, "--dist", "in-turn",
                          "--value", MIB, "--clients", 1, "--depth", 4, "--timeout", "30s")  # fmt: skip
            limits = [least + (du(directory) - least) // 10 for directory, least in zip(directories, empty)]
            harness.must(cluster.areg("del", "--prefix", "gone/", "--yes"))
            harness.wait_until(lambda: all(du(directory) <= limit for directory, limit in zip(directories, limits)),
                               60, "90 % of the space is back")  # fmt: skip
            harness.wait_until(lambda: all(store["file_bytes"] <= max(limits) for store in stores(cluster)),
                               10, "the hosts report that")  # fmt: skip
            cluster.kill()
            cluster.start_hosts()
            self.assertEqual(harness.must(cluster.areg("get", "kept")).stdout, bytes(100_000))

    @slow
    def test_the_index_reuses_what_retired_configurations_leave(self) -> None:
        count = 30_000
        with harness.Cluster(3, "repl:3", "space", sync="none") as cluster:
            put_all(cluster, [b"%016d" % i for i in range(count)], 100)
            sizes = []
            for change in range(8):
                harness.must(cluster.reconfig("apply", "delta", 4 + change % 2, seconds_max=120))
                await_registers(cluster, count)
                cluster.stop()
                sizes.append((cluster.dir / "s1/data.mdb").stat().st_size)
                cluster.start_hosts()
            print(f"data.mdb after each change: {sizes}; {stores(cluster)[0]}")
            self.assertLess(sizes[-1], 1.25 * sizes[2])


class Estimated(unittest.TestCase):
    def used_bytes(self, cluster: harness.Cluster) -> int:
        """After a clean stop, the index has all registers."""
        cluster.stop()
        cluster.start_hosts()
        return sum(store["used_bytes"] for store in stores(cluster))

    def check_estimates(self, is_decided: bool, cases: list[tuple[int, int, float]]) -> None:
        source: random.Random = harness.seeded_random()
        with harness.Cluster(3, "rs:3,2", "space", sync="none", decided=is_decided) as cluster:
            register_count = 0
            before = self.used_bytes(cluster)
            for value_bytes, count, error_max in cases:
                # The estimate is for keys of 16 bytes in random order. Each checkpoint sorts its keys, so there are
                # several.
                numbers = source.sample(range(count), count)
                for part in range(4):
                    keys = [b"%07d/%08d" % (value_bytes, number) for number in numbers[part::4]]
                    put_all(cluster, keys, value_bytes)
                    register_count += len(keys)
                    await_registers(cluster, register_count)
                    after = self.used_bytes(cluster)
                real, before = (after - before) / count / value_bytes, after
                advice = cluster.reconfig("advise", "--json", "--tolerate", 0, "--value", value_bytes,
                                          "--reads-per-s", 1, "--writes-per-s", 1)  # fmt: skip
                (disk,) = (row["disk"] for row in json.loads(advice.stdout)["codes"] if row["code"] == "rs:3,2")
                print(f"{value_bytes} bytes: estimated {disk}, real {real:.2f}")
                with self.subTest(value_bytes):
                    self.assertAlmostEqual(disk / real, 1, delta=error_max)

    def test_advise_is_near_the_space_that_hosts_use(self) -> None:
        self.check_estimates(False, [(8, 4000, 0.3), (256, 2000, 0.3), (4098, 200, 0.05), (100_000, 40, 0.02)])

    def test_plan_counts_the_records_of_small_values(self) -> None:
        with harness.Clients("space", secure=False) as cluster, contextlib.ExitStack() as stack:
            addresses = {host: f"tcp://127.0.0.1:{harness.free_port()}" for host in ("s1", "s2", "s3")}
            harness.start_genesis(stack, cluster, addresses, "--sync", "none", "--quota", "1150KiB", code="rs:3,2")
            put_all(cluster, [b"%0100d" % i for i in range(4000)], 8)
            await_registers(cluster, 4000)
            plan = cluster.reconfig("plan", "--json", "recode", "repl:3")
            self.assertIn(b"of free space, but needs about", plan.stdout + plan.stderr)
            self.assertGreater(json.loads(plan.stdout)["shards"][0]["disk_factor"][1], 30)

    @slow
    def test_also_for_records_that_nearly_fill_a_page_and_in_decided_pools(self) -> None:
        self.check_estimates(False, [(1500, 1000, 0.3), (2400, 1000, 0.3), (3600, 1000, 0.3), (4096, 400, 0.05)])
        self.check_estimates(True, [(8, 4000, 0.3), (256, 2000, 0.3), (4098, 200, 0.05)])


if __name__ == "__main__":
    harness.main()
