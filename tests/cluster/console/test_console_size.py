"""
Prints how fast the console opens a large bucket and pool, and asserts only on the work done. Needs AREG_TEST_SLOW=1.

AREG_TEST_NAMES is the number of objects, and of keys (default: 1000000).
"""

import os
import statistics
import threading
import time

import consoles
import harness
from api_harness import SECONDS_MAX

NAME_COUNT = int(os.environ.get("AREG_TEST_NAMES", "1000000"))
FILL_SECONDS_MAX = 3000
PERIOD_SECONDS = 60  # of each comparison with top; a shorter one holds unequal numbers of the hosts' own rounds
WORK = {"requests": "areg_net_packets_in_total", "bytes": "areg_net_out_bytes_total"}

# The time since the navigation began, once the page has a row.
FIRST_ROW_MS = """
return new Promise(function check(resolve) {
    if (document.querySelector("tbody tr")) resolve(performance.now());
    else setTimeout(check, 1, resolve);
});
"""
LOADED_BYTES = """
return performance.getEntries().filter(({name}) => !name.includes("/v1/")).reduce(
    (sum, {transferSize = 0}) => sum + transferSize, 0);
"""


def work_of_hosts(addresses):
    samples = [harness.scrape(address) for address in addresses]
    return {name: sum(each[series] for each in samples) for name, series in WORK.items()}


@harness.slow
class Size(consoles.BrowserTest):
    def fill(self, pool, prefix):
        self.site.cluster.bench("--pool", pool, "--prefix", prefix, "--mix", "c", "--keys", NAME_COUNT, "--value", 8,
                                "--clients", 2, "--depth", 128, "--ops", 1, "--timeout", "60s",
                                seconds_max=FILL_SECONDS_MAX)

    def open_anew(self, view):
        """As by a link from elsewhere. Returns the milliseconds until the first row."""
        self.page.open("about:blank")
        self.visit(view)
        return self.page.run(FIRST_ROW_MS)

    def test_a_bucket_and_a_pool_with_a_million_names_open_with_one_page_of_them(self):
        self.site = consoles.Site(self.enterContext, shards=8)
        bucket = self.new_bucket()
        self.fill("objects", f"{bucket}/all/")
        self.fill("default", "all/")
        self.log_in("buckets")
        for view, row_count in ((f"buckets/{bucket}", 1), (f"buckets/{bucket}?prefix=all/", 100), ("keys", 100),
                                (f"buckets/{bucket}?prefix=all/k9", 100), ("keys?prefix=all/k9", 100)):
            times = [self.open_anew(view) for _ in range(5)]
            self.assertEqual(len(self.page.all("tbody tr")), row_count)
            print(f"\n{view} among {NAME_COUNT} names: the first time {times[0]:.0f} ms, "
                  f"median {statistics.median(times):.0f} ms", flush=True)

    def test_a_first_visit_loads_less_than_200_kb(self):
        self.page.devtools("Network.clearBrowserCache")
        self.log_in()
        self.page.find("[data-host]")
        loaded = self.page.run(LOADED_BYTES)
        print(f"\na first visit loads {loaded} bytes, with headers", flush=True)
        self.assertTrue(10_000 < loaded < 200_000, loaded)

    def measure(self, name):
        """The work of all hosts in one period, for each second."""
        addresses = self.site.cluster.metrics_addresses().values()
        before, begin = work_of_hosts(addresses), time.monotonic()
        time.sleep(PERIOD_SECONDS)  # This is the period of a measurement, and waits for no state.
        after, seconds = work_of_hosts(addresses), time.monotonic() - begin
        rates = {kind: (after[kind] - before[kind]) / seconds for kind in WORK}
        print(f"\n{name}: {rates['requests']:.1f} requests/s, {rates['bytes']:.0f} bytes/s", flush=True)
        return rates

    def test_an_open_page_costs_the_hosts_no_more_than_top_and_a_hidden_one_ends_its_reports(self):
        self.site = consoles.Site(self.enterContext, 5, "rs:5,3", shards=8, metrics=True)
        self.measure("nobody looks")
        top = self.site.cluster.reconfig_begin("top", "--json", "--count", 1000)
        harness.next_line(top.stdout)
        reader = threading.Thread(target=top.stdout.read)  # A full pipe would stop it.
        reader.start()
        with_top = self.measure("areg-reconfig top")
        top.terminate()
        reader.join()

        self.log_in("cluster")
        self.page.find("heading", "The cluster is healthy")
        with_page = self.measure("the page of the cluster")
        self.page.find("heading", "The cluster is healthy")
        for kind in WORK:
            self.assertLessEqual(with_page[kind], with_top[kind], kind)

        self.page.new_tab()
        harness.wait_until(lambda: not consoles.children(self.site.gateway), SECONDS_MAX, "the reports end")


if __name__ == "__main__":
    harness.main()
