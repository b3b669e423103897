"""The hosts' copies of the map: they reach hosts that missed the command, and a deleted pool gives its space back."""

import shutil
import unittest

import harness


class Copies(unittest.TestCase):
    def test_hosts_that_were_down_or_empty_get_the_map_and_delete_its_dropped_pool(self) -> None:
        with harness.Cluster(hosts=3, code="repl:3", name="copies", sync="none") as cluster:

            def await_copy(host: str) -> None:
                def is_latest() -> bool:
                    return bool(cluster.own_status(host)["map_serial"] >= cluster.own_status("s1")["map_serial"] > 0)

                harness.wait_until(is_latest, 30, f"{host} has the map")

            def stored_bytes(host: str) -> int:
                return int(cluster.own_status(host)["store"]["fragment_bytes"])

            # A write to this code ends only when all three hosts have it.
            create = ("pool", "create", "videos", "--plain", "--code", "rs:3,2", "--shards", 1, "--force")
            harness.must(cluster.reconfig(*create))
            harness.must(cluster.areg("put", "--pool", "videos", "intro", "-", stdin=bytes(2 << 20)))
            self.assertGreaterEqual(stored_bytes("s3"), 1 << 20)
            cluster.kill("s3")
            harness.must(cluster.reconfig("pool", "delete", "videos", "--yes", "--no-wait"))
            cluster.start_hosts("s3")
            harness.wait_until(lambda: stored_bytes("s3") < 1 << 20, 30, "s3 has deleted the pool")
            await_copy("s3")

            harness.must(cluster.reconfig("host", "add", *cluster.add_hosts("s4")))
            await_copy("s4")
            cluster.kill("s4")
            shutil.rmtree(cluster.dir / "s4")
            cluster.start_hosts("s4")
            await_copy("s4")


if __name__ == "__main__":
    harness.main()
