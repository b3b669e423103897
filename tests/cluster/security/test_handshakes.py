"""Random handshakes against a running host, for AREG_TEST_SECONDS. See tests/fuzz/handshakes.c."""

import pathlib
import re
import sys
import unittest

import harness

# The address sanitizer holds back 256 MiB of freed memory, and needs more to describe it.
GROWTH_MIB_MAX = {False: 32, True: 600}


def resident_mib(pid):
    return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024


class Handshakes(unittest.TestCase):
    def test_a_host_outlasts_random_handshakes_in_bounded_memory_and_admits_none(self):
        seconds = int(harness.load_seconds(3))
        with harness.Cluster(hosts=1, code="repl:1", name="handshakes", secure=True) as cluster:
            harness.must(cluster.areg("put", "key", "value"))
            pid = cluster.hosts()["s1"]["pid"]
            is_sanitized = "libasan" in pathlib.Path(f"/proc/{pid}/maps").read_text()
            before_mib = resident_mib(pid)
            fuzzer = [harness.BIN_DIR.parent / "tests/fuzz/handshakes", cluster.addresses["s1"].split(":")[-1]]
            for slice_seconds in [60] * (seconds // 60) + [seconds % 60]:
                said = harness.must(harness.run([*fuzzer, str(slice_seconds)], seconds_max=slice_seconds + 60))
                print(*said.stdout.decode().splitlines(), f"{resident_mib(pid):.0f} MiB", sep="; ", file=sys.stderr)
                self.assertLess(resident_mib(pid) - before_mib, GROWTH_MIB_MAX[is_sanitized])
                self.assertEqual(harness.must(cluster.areg("get", "key")).stdout, b"value")
            security = cluster.own_status("s1")["security"]
            print(security, file=sys.stderr)
            for figure in ("refused_unlisted", "refused_open", "refused_handshakes"):
                self.assertGreater(security[figure], 0, figure)
            self.assertEqual(security["open_callers"], [])
            cluster.stop("s1")
            self.assertNotIn("Sanitizer", cluster.log("s1"))
            self.assertLess(len(cluster.log("s1").splitlines()), 50 + 2 * seconds)


if __name__ == "__main__":
    harness.main()
