"""A host and a gateway stay within their memory while a crowd reads and writes large values on a slow disk."""

import collections
import contextlib
import json
import pathlib
import resource
import sys
import threading
import unittest

import harness
import slow_disks
from harness import IS_SLOW, must
from hosts.test_memory import Peaks
from s3_harness import LARGE, MIB, UNSIGNED, Connection, Gateway, in_parallel, shared_users

CLIENT_COUNT = 1000 if IS_SLOW else 100  # of the gateway
PROCESS_COUNT = 100  # A thousand processes that wait for one host take all the CPU of a small machine.
HOST_MIB = 128 if IS_SLOW else 80
GATEWAY_MIB = 1024 if IS_SLOW else 256  # Each MiB allows one connection.
SLOW_DISK = {"DISK_READ_MS": "50", "DISK_BYTES_PER_S": "100000000"}
PATIENCE_S = 600
CONNECTION_KIB = 64  # beside limits.memory, as the manual says


def setUpModule():
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)


class Crowds(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(contextlib.ExitStack())
        flags = "--memory", f"{HOST_MIB}MiB"
        self.cluster, hosts = slow_disks.start_hosts(stack, "crowds", 1, *flags, variables=SLOW_DISK, code="repl:1")
        self.peaks = Peaks({"s1": hosts["s1"].process})
        self.addCleanup(self.peaks.end)

    def assert_host_stayed_within_its_memory(self, more_mib=0):
        print(f"the host's peak: {self.peaks.mib['s1']:.0f} of {HOST_MIB + more_mib} MiB", file=sys.stderr)
        self.assertLess(self.peaks.mib["s1"], HOST_MIB + more_mib)

    def test_a_host_serves_every_client_within_its_memory(self):
        script = pathlib.Path(__file__).with_name("busy_clients.py")
        variables = f"PYTHONPATH={script.parents[1]}", f"AREG_BIN_DIR={harness.BIN_DIR}"
        command = ["env", *variables, sys.executable, script, self.cluster.seeds, str(PROCESS_COUNT)]
        result = must(harness.run(command, seconds_max=2 * PATIENCE_S))
        self.assertEqual(int(result.stdout), PROCESS_COUNT, result.stderr.decode()[-4000:])
        self.assert_host_stayed_within_its_memory()

    @unittest.skipUnless(IS_SLOW, "takes a minute")
    def test_a_host_stays_within_its_memory_with_a_thousand_connections(self):
        values = "--value", "1MiB", "--keys", 32, "--timeout", f"{PATIENCE_S}s"
        self.cluster.bench(*values, "--mix", "w", "--dist", "in-turn", "--clients", 1, "--ops", 32)
        crowd = "--mix", "a", "--no-fill", "--hubs", 64, "--clients", 64, "--ops", 128  # Each hub is a connection.
        for child in [self.cluster.bench_begin(*values, *crowd) for _ in range(16)]:
            result = json.loads(must(harness.finish(child, 2 * PATIENCE_S)).stdout)
            self.assertEqual(result["read"]["ok"] + result["write"]["ok"], 128)
        self.assert_host_stayed_within_its_memory(more_mib=16 * 64 * CONNECTION_KIB // 1024)

    def test_a_gateway_with_eight_hubs_stays_within_its_memory(self):
        def work(number):
            data = values[number % 10 < 2]
            if number % 2:
                request = s3.sign("PUT", f"bucket/new{number}", data, kind=UNSIGNED)
            else:
                request = s3.sign("GET", f"bucket/{len(data)}")
            with Connection(gateway, request) as connection:
                connection.socket.settimeout(PATIENCE_S)
                all_are_connected.wait(PATIENCE_S)
                connection.send(request.head())
                reply = connection.finish()
            if reply.status == 503:  # A request waits for memory for at most 30 s.
                return reply.text("Code")
            self.assertTrue(reply.expect().body == (b"" if number % 2 else data), "other data")
            return request.method

        must(self.cluster.reconfig("pool", "create", "objects", "--objects", "--code", "repl:1", "--force"))
        flags = "--hubs", "8", "--memory", f"{GATEWAY_MIB}MiB", "--timeout", f"{PATIENCE_S}s", "--idle-timeout", "10m"
        gateway = self.enterContext(Gateway(self.cluster, shared_users(), *flags))
        s3, values, all_are_connected = gateway.client(), (LARGE[:MIB], LARGE), threading.Barrier(CLIENT_COUNT)
        s3.put("bucket").expect()
        for data in values:
            s3.put(f"bucket/{len(data)}", data).expect()
        outcomes = collections.Counter(in_parallel(*(lambda i=i: work(i) for i in range(CLIENT_COUNT))))
        print(f"{dict(outcomes)}; the gateway's peak: {gateway.peak_bytes() // MIB} of {GATEWAY_MIB} MiB, "
              f"on {gateway.metric('hubs'):.0f} hubs", file=sys.stderr)
        self.assertEqual(outcomes.keys() - {"SlowDown"}, {"GET", "PUT"})
        self.assertLess(gateway.peak_bytes(), GATEWAY_MIB * MIB)
        self.assert_host_stayed_within_its_memory()


if __name__ == "__main__":
    harness.main()
