"""The objects of the C library, on real hosts."""

import unittest

import harness
from library import build


class Objects(unittest.TestCase):
    def test_streams_parts_listings_and_garbage_keep_their_promises(self):
        with harness.Cluster(5, "rs:5,3", name="objects", sync="none") as cluster:
            harness.must(cluster.reconfig("pool", "create", "media", "--objects", "--code", "rs:5,3", "--shards", 4))
            harness.must(harness.run([build(cluster.dir, "objects.c", "cc"), cluster.seeds]))

            def stored_bytes():
                return max(cluster.own_status(host)["store"]["fragment_bytes"] for host in cluster.ids)

            # The objects b and c have a little more than 25 MiB; the aborted upload g had at least 8 MiB.
            harness.wait_until(lambda: stored_bytes() < (26 << 20) / 3, 30, "hosts collect the aborted upload")
            harness.wait_until(lambda: not any(cluster.own_status(host)["expiry"]["timers"] for host in cluster.ids),
                               30, "no name lists garbage")


if __name__ == "__main__":
    harness.main()
