"""
Hosts whose data directory went back in time, or whose index is damaged (docs/operate/recover.md).
"""

import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import signal
import time
import unittest
from collections.abc import Callable, Iterator
from typing import Any

import harness
from harness import Cluster, must, wait_until


def trio(name: str) -> Cluster:
    return Cluster(hosts=3, code="repl:3", name=name)


def figures(cluster: Cluster, host: str) -> dict[str, Any]:
    status: dict[str, Any] = cluster.own_status(host)
    return status


def state(cluster: Cluster, host: str) -> str:
    return str(figures(cluster, host)["fence"]["state"])


def await_state(cluster: Cluster, host: str, wanted: str) -> None:
    wait_until(lambda: state(cluster, host) == wanted, 10, f"{host} is in the state {wanted}")


def verdict(cluster: Cluster, host: str) -> str:
    """The first state after "waiting". A host is ready in that state if the others have not answered within 200 ms."""
    wait_until(lambda: state(cluster, host) != "waiting", 10, f"{host} is judged")
    return state(cluster, host)


def put(cluster: Cluster, value: str) -> None:
    must(cluster.areg("put", "k", value))


def get(cluster: Cluster) -> str:
    return str(must(cluster.areg("get", "k")).stdout.decode().strip())


def copy(cluster: Cluster, host: str) -> None:
    shutil.copytree(cluster.dir / host, cluster.dir / f"{host}.copy")


def bring_back(cluster: Cluster, host: str) -> None:
    shutil.rmtree(cluster.dir / host)
    shutil.copytree(cluster.dir / f"{host}.copy", cluster.dir / host)


def accept(directory: pathlib.Path) -> Any:
    return harness.run([harness.program("aregd"), "--accept-data", str(directory)])


def digest(path: pathlib.Path) -> str:
    """Without the zeroes at its end, by which the store reserves space."""
    return hashlib.sha256(path.read_bytes().rstrip(b"\0")).hexdigest()


def rebuild(cluster: Cluster, host: str) -> None:
    """The steps that the log names."""
    cluster.stop(host)
    (cluster.dir / host).rename(cluster.dir / f"{host}.away")
    cluster.start_hosts(host)
    must(cluster.reconfig("apply", "replace", host, host))


@contextlib.contextmanager
def outdated_copy(name: str) -> Iterator[Cluster]:
    """s2 is down, and has a copy with the value "old". Only s1 and s2 have stored "new"; s3 is down."""
    with trio(name) as cluster:
        put(cluster, "old")
        cluster.stop("s3")  # before the copy is made, or it might know a commit that the copy lacks
        cluster.pause("s2")
        copy(cluster, "s2")
        cluster.resume("s2")
        put(cluster, "new")
        cluster.stop("s2")
        bring_back(cluster, "s2")
        yield cluster


class WentBack(unittest.TestCase):
    def test_an_old_copy_is_fenced_stays_so_and_is_rebuilt(self) -> None:
        with outdated_copy("fenced") as cluster:
            cluster.start_hosts("s2", "s3")
            self.assertEqual(verdict(cluster, "s2"), "went_back")
            wait_until(lambda: "is fenced" in cluster.log("s2"), 10, "s2 logs that it is fenced")
            (line,) = [line for line in cluster.log("s2").splitlines() if "is fenced" in line]
            for words in ("went back in time", "areg-reconfig apply replace s2 s2", "aregd --accept-data"):
                self.assertIn(words, line)

            cluster.stop("s1")
            result = cluster.areg("get", "k", "--timeout", 1500)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(f"s2 {cluster.addresses['s2']}: is fenced", result.stderr.decode())

            cluster.stop("s2", "s3")
            cluster.start_hosts("s2")  # with nobody to tell it
            self.assertEqual(state(cluster, "s2"), "went_back")

            cluster.start_hosts("s1", "s3")
            result = cluster.reconfig("apply", "replace", "s2", "s2")
            self.assertNotEqual(result.returncode, 0)
            self.assertRegex((result.stdout + result.stderr).decode(), "s2 is fenced.*directory.*replace s2 s2")
            rebuild(cluster, "s2")
            cluster.stop("s1")
            self.assertEqual(get(cluster), "new")

    def test_a_copy_of_a_loaded_host_is_fenced(self) -> None:
        with Cluster(name="loaded") as cluster:
            history = cluster.dir / "history"
            bench = cluster.bench_begin("--run", "1h", "--clients", 4, "--keys", 20, "--history", history)
            harness.wait_for_progress(history, kinds=("write",))
            cluster.pause("s2")
            copy(cluster, "s2")
            cluster.resume("s2")
            # The copy may have the batch that was under way. The other hosts can make progress without s2.
            batch_count = figures(cluster, "s2")["writer"]["batches"]
            wait_until(lambda: figures(cluster, "s2")["writer"]["batches"] > batch_count + 2, 20, "s2 commits")
            end = time.monotonic() + harness.load_seconds(1.2)
            while time.monotonic() < end:
                harness.wait_for_progress(history, kinds=("write",))
            cluster.kill("s2")
            bring_back(cluster, "s2")
            cluster.start_hosts("s2")
            self.assertEqual(verdict(cluster, "s2"), "went_back")
            harness.wait_for_progress(history, kinds=("write",))
            cluster.bench_end(bench)
            self.assertTrue(cluster.check(history)["linearizable"])

    def test_a_witness_that_comes_late_fences_a_host_that_has_gone_on(self) -> None:
        with outdated_copy("late") as cluster:
            cluster.stop("s1")
            before = digest(cluster.dir / "s2/data.mdb")
            cluster.start_hosts("s2")
            self.assertEqual(state(cluster, "s2"), "waiting")
            self.assertEqual(digest(cluster.dir / "s2/data.mdb"), before)
            cluster.start_hosts("s3")
            await_state(cluster, "s2", "none")
            for number in range(5):  # more commits than it has lost
                must(cluster.areg("put", "other", number))
            cluster.start_hosts("s1")
            await_state(cluster, "s2", "went_back")

    def test_a_cluster_that_was_restored_on_purpose_is_accepted(self) -> None:
        with trio("restored") as cluster:
            for host in cluster.ids:  # copies of different times
                put(cluster, host)
                must(cluster.reconfig("repair"))  # A put needs only two hosts, and may have missed this one.
                cluster.stop(host)
                copy(cluster, host)
                cluster.start_hosts(host)
            put(cluster, "lost")
            self.assertIn(b"stop the host first", accept(cluster.dir / "s1").stderr)
            cluster.stop()
            for host in cluster.ids:
                bring_back(cluster, host)
            cluster.start_hosts()
            await_state(cluster, "s1", "went_back")
            cluster.stop()
            for host in cluster.ids:
                must(accept(cluster.dir / host))
            cluster.start_hosts()
            self.assertIn(get(cluster), ("s2", "s3"))
            put(cluster, "again")
            cluster.stop()
            cluster.start_hosts()
            for host in cluster.ids:
                await_state(cluster, host, "none")

    def test_only_a_data_directory_is_accepted(self) -> None:
        with harness.Workspace("accept") as space:
            result = accept(space.dir)
            self.assertEqual(result.returncode, 2)
            self.assertIn(b"is not the data directory of a host", result.stderr)
            self.assertEqual(list(space.dir.iterdir()), [])


def overwrite(index: pathlib.Path, offset: int, junk: bytes) -> None:
    with open(index, "r+b") as file:
        file.seek(offset)
        file.write(junk)


DAMAGES: dict[str, Callable[[pathlib.Path], None]] = {
    "heads": lambda index: overwrite(index, 0, bytes(8192)),
    "zeroed": lambda index: overwrite(index, 8192, bytes(index.stat().st_size - 8192)),
    "junk": lambda index: overwrite(index, 8192, b"\xa5" * (index.stat().st_size - 8192)),
    "cut": lambda index: os.truncate(index, 8192),
    "empty": lambda index: os.truncate(index, 0),
}


class Damaged(unittest.TestCase):
    def assert_damaged(self, cluster: Cluster, host: str) -> None:
        """As a client sees it."""
        wait_until(lambda: "fenced" in cluster.log(host), 10, f"{host} says that it is fenced")

        def shows_damage() -> bool:
            rows = json.loads(cluster.reconfig("status", "--json").stdout)["hosts"]
            (row,) = [row for row in rows if row["id"] == host]
            return bool((row.get("status") or {}).get("fence", {}).get("state") == "damaged")

        wait_until(shows_damage, 10, f"status shows the damage of {host}")

    def test_a_damaged_index_leaves_a_fenced_host_and_its_files(self) -> None:
        with trio("damaged") as cluster:
            put(cluster, "value")
            cluster.stop("s2")
            copy(cluster, "s2")
            index = cluster.dir / "s2/data.mdb"
            for name, damage in DAMAGES.items():
                with self.subTest(name):
                    bring_back(cluster, "s2")
                    damage(index)
                    before = digest(index)
                    cluster.start_hosts("s2")
                    self.assertEqual(state(cluster, "s2"), "damaged")
                    if name == "heads":
                        shown = cluster.reconfig("status").stdout.decode()
                        self.assertIn("s2 is fenced", shown)
                        self.assertNotIn("release", shown)
                    cluster.stop("s2")
                    self.assertEqual(digest(index), before)
            self.assertEqual(cluster.log("s2").count("is fenced"), len(DAMAGES))
            self.assertIn(b"must be rebuilt", accept(cluster.dir / "s2").stderr)

    def test_a_lost_cut_or_damaged_log_fences_the_host(self) -> None:
        with Cluster(hosts=1, code="repl:1", name="log") as cluster:
            put(cluster, "only in the log")
            cluster.kill()
            copy(cluster, "s1")
            damages = DAMAGES | {"lost": pathlib.Path.unlink}
            cases = [(name, [file]) for name in ("lost", "empty") for file in ("wal.0", "wal.1")]
            for name, files in cases + [(name, ["wal.0", "wal.1"]) for name in ("lost", "cut", "heads")]:
                with self.subTest(name, files=files):
                    bring_back(cluster, "s1")
                    for file in files:
                        damages[name](cluster.dir / "s1" / file)
                    cluster.start_hosts()
                    found = state(cluster, "s1")
                    cluster.kill()
                    self.assertEqual(found, "damaged")
            bring_back(cluster, "s1")
            cluster.start_hosts()
            self.assertEqual(get(cluster), "only in the log")

    def test_hosts_that_are_all_damaged_are_no_new_cluster(self) -> None:
        with trio("all") as cluster:
            cluster.stop()
            for host in cluster.ids:
                DAMAGES["heads"](cluster.dir / host / "data.mdb")
            cluster.start_hosts()
            result = cluster.areg("put", "k", "value", "--timeout", 1500)
            self.assertEqual(result.stderr.count(b"is fenced (its store is damaged)"), 3)

    def test_a_joined_host_that_meets_damage_while_it_runs_stays_up(self) -> None:
        with trio("running") as cluster:
            must(cluster.reconfig("apply", "replace", "s3", *cluster.add_hosts("s4")))
            put(cluster, "value")
            pid = cluster.hosts()["s4"]["pid"]
            DAMAGES["cut"](cluster.dir / "s4/data.mdb")

            def is_met() -> bool:
                """A put needs only two hosts, and may end before it has connected to s4."""
                put(cluster, "more")
                return "fenced" in cluster.log("s4")

            wait_until(is_met, 10, "s4 meets the damage")
            self.assert_damaged(cluster, "s4")
            self.assertEqual(cluster.hosts()["s4"]["pid"], pid)
            os.kill(pid, signal.SIGHUP)
            self.assertEqual(state(cluster, "s4"), "damaged")
            cluster.stop("s1")
            self.assertIn(b"is fenced (its store is damaged)", cluster.areg("get", "k", "--timeout", 1500).stderr)


if __name__ == "__main__":
    harness.main()
