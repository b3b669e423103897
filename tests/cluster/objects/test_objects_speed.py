"""
Prints the speed of listings and streams, and asserts only on the work done. It runs with AREG_TEST_SLOW=1.

AREG_TEST_NAMES is the larger number of names (default: 1000000). AREG_TEST_MIB is the object's size (default: 1024).
"""

import os
import statistics
import time
import unittest

import harness
from harness import slow

NAME_COUNT = int(os.environ.get("AREG_TEST_NAMES", "1000000"))
OBJECT_MIB = int(os.environ.get("AREG_TEST_MIB", "1024"))
DIRECTORY_COUNT = 100
# A listing costs one name for each directory and shard. So the smaller pool, too, needs names in nearly all of these.
SHARD_COUNT = max(1, min(64, NAME_COUNT // 10 // DIRECTORY_COUNT // 4))
SECONDS_MAX = 3000


def measure_listing(cluster: harness.Cluster) -> tuple[float, float]:
    """The median time of the command, and the least that hosts have sent meanwhile: they also talk to each other."""
    def sent_bytes() -> int:
        return sum(cluster.own_status(host)["net"]["bytes_out"] for host in cluster.ids)

    # A host that has missed some writes lists the names of the others, which would count, too.
    harness.must(cluster.reconfig("repair", seconds_max=SECONDS_MAX))
    seconds, sent = [], []
    for _ in range(9):
        before, begin = sent_bytes(), time.monotonic()
        listed = harness.must(cluster.areg("ls", "-l", "--delimiter", "/", "--pool", "objects")).stdout
        seconds.append(time.monotonic() - begin)
        sent.append(sent_bytes() - before)
        assert [line.split()[-1] for line in listed.splitlines()] == sorted(b"d%d/" % i for i in range(DIRECTORY_COUNT))
    return statistics.median(seconds), min(sent)


@slow
class Speed(unittest.TestCase):
    def test_a_listing_of_directories_costs_the_same_with_ten_times_the_names(self) -> None:
        with harness.Cluster(name="listing", objects=True, shards=SHARD_COUNT, sync="none") as cluster:
            figures = []
            for count in (NAME_COUNT // 10, NAME_COUNT):
                cluster.bench("--pool", "objects", "--mix", "c", "--keys", count, "--dirs", DIRECTORY_COUNT,
                              "--value", 8, "--clients", 2, "--depth", 128, "--ops", 1, "--timeout", "60s",
                              seconds_max=SECONDS_MAX)
                figures.append(measure_listing(cluster))
                print(f"\n{count} names in {SHARD_COUNT} shards: {figures[-1][0] * 1e3:.0f} ms; "
                      f"hosts sent {figures[-1][1]} bytes", flush=True)
            (few_seconds, few_bytes), (many_seconds, many_bytes) = figures
            print(f"{many_seconds / few_seconds:.2f} times as long")
            self.assertLess(many_bytes, 1.5 * few_bytes)  # a host sends each name that it examines

    def test_an_object_moves_no_more_bytes_than_registers_of_4_mib(self) -> None:
        count = OBJECT_MIB // 4
        loads = {"object": ["--pool", "objects", "--value", f"{OBJECT_MIB}MiB", "--keys", 1, "--ops", 1]}
        for depth in (1, 2, 8):
            loads[f"{depth} at a time"] = ["--value", "4MiB", "--keys", count, "--ops", count, "--depth", depth]
        rates = {}
        for name, load in loads.items():
            with harness.Cluster(name="stream", objects=True, shards=8) as cluster:
                for mix, kind, cost, least in (("w", "write", "sent", 5 / 3), ("c", "read", "received", 1)):
                    report = cluster.bench(*load, "--mix", mix, "--no-fill", "--dist", "in-turn", "--clients", 1,
                                           "--timeout", "60s", seconds_max=SECONDS_MAX)
                    self.assertEqual(report[kind]["ok"] - report[kind]["not_found"], report[kind]["ops"])
                    if name == "object":
                        self.assertAlmostEqual(report[f"values_{cost}_per_{kind}"], least, delta=0.2)
                    rates[kind, name] = report[kind]["bytes_per_second"] / 2**20
        for kind in ("write", "read"):
            print(f"\n{kind}, MiB/s:", ", ".join(f"{name} {rates[kind, name]:.0f}" for name in loads))


if __name__ == "__main__":
    harness.main()
