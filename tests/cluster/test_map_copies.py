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

            harness.must(cluster.reconfig("pool", "create", "videos", "--plain", "--code", "repl:3", "--shards", 2))
            before = cluster.own_status("s3")["store"]["fragment_bytes"]
            harness.must(cluster.areg("put", "--pool", "videos", "intro", "-", stdin=bytes(1 << 20)))
            harness.wait_until(lambda: cluster.own_status("s3")["store"]["fragment_bytes"] >= before + (1 << 20), 30,
                               "s3 has the value")  # fmt: skip
            cluster.kill("s3")
            harness.must(cluster.reconfig("pool", "delete", "videos", "--yes", "--no-wait"))
            cluster.start_hosts("s3")
            await_copy("s3")
            harness.wait_until(lambda: cluster.own_status("s3")["store"]["fragment_bytes"] < 1 << 20, 30, "space")

            cluster.kill("s2")
            shutil.rmtree(cluster.dir / "s2")
            cluster.start_hosts("s2")
            await_copy("s2")


if __name__ == "__main__":
    harness.main()
