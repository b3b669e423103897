"""
Watchers that burden a host: one that is stopped, and many that are idle. The benchmark `watch` has their CPU time.

AREG_TEST_SLOW=1 makes it 1,000,000 writes and 10,000 watches.
"""

import asyncio
import json
import pathlib
import re
import signal
import sys
import unittest

import harness
from coordination.test_watch import SECONDS
from harness import IS_SLOW, next_line
from library import areg

WRITE_COUNT = 1_000_000 if IS_SLOW else 40_000  # more than the ring has room for
WATCH_COUNT = 10_000 if IS_SLOW else 500
KEY_COUNT = 100


def memory_mib(pid: int) -> float:
    found = re.search(r"RssAnon:\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text())
    assert found
    return int(found[1]) / 1024


class Costs(unittest.TestCase):
    def test_a_stopped_watcher_costs_a_host_less_than_8_mib_and_catches_up(self) -> None:
        with harness.Cluster(1, "repl:1", name="stopped_watcher", sync="none", metrics=True) as cluster:
            pid, metrics = cluster.hosts()["s1"]["pid"], cluster.metrics_addresses()["s1"]
            load = ("--mix", "w", "--keys", KEY_COUNT, "--value", 16, "--clients", 1, "--depth", 50)
            cluster.bench(*load, "--ops", WRITE_COUNT, seconds_max=600)  # The host's own memory grows at first.
            before_mib = memory_mib(pid)

            watcher = cluster.areg_begin("watch", "", "--prefix", "--json")
            seen = {}
            while (event := json.loads(next_line(watcher.stdout)))["event"] != "current":
                seen[event["key"]] = event["tag"]
            self.assertEqual(len(seen), KEY_COUNT)
            watcher.send_signal(signal.SIGSTOP)
            cluster.bench(*load, "--ops", WRITE_COUNT, seconds_max=600)
            cost_mib = memory_mib(pid) - before_mib
            watcher.send_signal(signal.SIGCONT)
            print(f"{cost_mib:.1f} MiB after {WRITE_COUNT} writes", end=" ", file=sys.stderr)
            self.assertLess(cost_mib, 8)

            with areg.Client(cluster.seeds, timeout=SECONDS) as client:
                stored = {key: str(client.read(key).tag) for key in seen}
            while seen != stored:
                if (event := json.loads(next_line(watcher.stdout)))["event"] == "put":
                    seen[event["key"]] = event["tag"]
            harness.wait_until(lambda: harness.scrape(metrics)["areg_watch_overruns_total"] > 0, SECONDS, "an overrun")

    def test_of_many_idle_watches_on_64_shards_only_the_one_with_a_change_wakes(self) -> None:
        async def use(cluster: harness.Cluster) -> None:
            addresses = cluster.metrics_addresses().values()

            def least_request_count() -> float:
                return min(harness.scrape(address)["areg_watch_requests_total"] for address in addresses)

            async with areg.AsyncClient(cluster.seeds, timeout=SECONDS) as client:
                watches = [client.watch(f"svc/{i}/", prefix=True) for i in range(WATCH_COUNT)]
                changes = []
                for watch in watches:
                    self.assertEqual((await watch.__anext__()).kind, "current")
                    changes.append(asyncio.ensure_future(watch.__anext__()))
                while least_request_count() < 3 * WATCH_COUNT:  # Each watch asks again after 5 s.
                    await asyncio.sleep(0.5)
                await client.put("svc/7/web", b"up")
                self.assertEqual((await changes.pop(7)).key, b"svc/7/web")
                self.assertEqual([change for change in changes if not change.cancel()], [])

        with harness.Cluster(3, "repl:3", name="idle_watches", shards=64, sync="none", metrics=True) as cluster:
            asyncio.run(asyncio.wait_for(use(cluster), 10 * SECONDS if IS_SLOW else SECONDS))


if __name__ == "__main__":
    harness.main()
