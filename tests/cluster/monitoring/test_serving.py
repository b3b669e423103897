"""For each way in which a disk or a host fails: status, the probes, the metrics and ok-to-stop agree."""

import concurrent.futures
import contextlib
import json
import shutil
import unittest
from collections.abc import Callable
from typing import NamedTuple

import harness
from harness import Cluster, must, wait_until
from monitoring.test_judgement import judgement, problems
from tracing import hanging_commit

AT_RISK, REFUSED = 11, 9


def hang(cluster: Cluster, stack: contextlib.ExitStack) -> None:
    stack.enter_context(hanging_commit(cluster.hosts()["s1"]["pid"], lambda: cluster.bench_begin("--ops", 40)))


def damage(cluster: Cluster, _: contextlib.ExitStack) -> None:
    cluster.stop("s1")
    (cluster.dir / "s1" / "data.mdb").write_bytes(b"")
    cluster.start_hosts("s1")


def go_back(cluster: Cluster, _: contextlib.ExitStack) -> None:
    """s1 is not restarted for the copy: busy members may learn nothing of a run that lasts less than a second."""
    wait_until(lambda: cluster.reconfig("status").returncode == 0, 30, "s1 serves")
    cluster.pause("s1")
    shutil.copytree(cluster.dir / "s1", cluster.dir / "old")
    cluster.resume("s1")
    must(cluster.areg("put", "key", "newer"))
    cluster.stop("s1")
    shutil.rmtree(cluster.dir / "s1")
    (cluster.dir / "old").rename(cluster.dir / "s1")
    cluster.start_hosts("s1")


def empty(cluster: Cluster, _: contextlib.ExitStack) -> None:
    cluster.stop("s1")
    shutil.rmtree(cluster.dir / "s1")
    cluster.start_hosts("s1")


def delete(cluster: Cluster, _: contextlib.ExitStack) -> None:
    shutil.rmtree(cluster.dir / "s1")


class Row(NamedTuple):
    fault: Callable[[Cluster, contextlib.ExitStack], None]
    problem: str
    serves: bool = False
    needs_restart: bool = False


ROWS = (
    Row(hang, "stalled", needs_restart=True),
    Row(damage, "fenced"),
    Row(go_back, "fenced"),
    Row(empty, "data_gone"),
    Row(delete, "files_lost", serves=True),
)


class Serving(unittest.TestCase):
    def check(self, row: Row) -> None:
        name = f"serving-{row.fault.__name__}"
        with Cluster(3, "ec:2+1", name, sync="batch", metrics=True) as cluster, contextlib.ExitStack() as stack:
            own, other = (cluster.metrics_addresses()[host] for host in ("s1", "s2"))
            must(cluster.areg("put", "key", "value"))
            row.fault(cluster, stack)
            wait_until(lambda: problems(judgement(other)) == {("s1", row.problem)}, 60, f"s1 is {row.problem}")
            self.assertEqual(judgement(other)['member_up{member="s1"}'], row.serves)
            self.assertEqual(harness.scrape(own)["areg_is_ready"], row.serves)
            self.assertEqual(harness.http_get(own, "/readyz")[0], 200 if row.serves else 503)
            self.assertEqual(harness.http_get(own, "/healthz")[0], 503 if row.needs_restart else 200)
            status = cluster.reconfig("status", "--json")
            self.assertEqual(status.returncode, AT_RISK)
            self.assertEqual(json.loads(status.stdout)["hosts"][0]["state"] == "up", row.serves)
            self.assertEqual(cluster.reconfig("ok-to-stop", "s1").returncode, REFUSED if row.serves else 0)
            self.assertEqual(cluster.reconfig("ok-to-stop", "s2").returncode, REFUSED)

    def test_all_agree_on_whether_a_host_serves(self) -> None:
        """The clusters mostly wait, so they run side by side."""
        with concurrent.futures.ThreadPoolExecutor(len(ROWS)) as pool:
            for row, future in [(row, pool.submit(self.check, row)) for row in ROWS]:
                with self.subTest(row.fault.__name__):
                    future.result()


if __name__ == "__main__":
    harness.main()
