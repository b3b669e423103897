"""What relies on tombstones still works after a change has dropped them."""

import contextlib
import shutil
import warnings
from typing import Any

import harness
from backup.exports import content, put_all
from harness import must
from library import areg
from transactions.test_transactional import Case

OUT_OF_ORDER = SKIPPED = 5
JSON_INTEGER_MAX = 2**53


def tokens_of(client: Any, keys: list[str]) -> list[int]:
    tokens = []
    for key in keys:
        with client.lock(key) as lock:
            tokens.append(int(lock.token))
    return tokens


class Floors(Case):
    def compact(self, cluster: Any, count_before: int, count_after: int) -> None:
        self.await_tombstones(cluster, count_before)

        def is_compacted() -> bool:  # A tombstone that is not confirmed yet goes with the next change.
            must(cluster.reconfig("pool", "compact", "default"))
            return all(row["status"]["store"]["tombstone_count"] == count_after for row in cluster.status().values())

        harness.wait_until(is_compacted, 30, f"{count_after} tombstones")

    def test_the_token_of_a_dropped_lock_rises(self) -> None:
        cluster = self.start("tokens", transactional=True)
        client = self.client(cluster)
        with client.lock("lock") as lock:
            first = lock.token
        del client["lock"]
        self.compact(cluster, 1, 0)
        with client.lock("lock") as lock:
            self.assertGreater(lock.token, first)

    def test_many_tombstones_far_above_the_floor_are_dropped(self) -> None:
        cluster = self.start("far", transactional=True)
        client = self.client(cluster)
        for key in map(str, range(16)):
            with contextlib.suppress(areg.Stale):
                client.put(key, b"", base=areg.Tag(2**40, 1))
            self.assertGreater(client.put(key, b"").z, 2**40)
            del client[key]
        self.compact(cluster, 16, 0)

    def test_a_chain_of_exports_and_its_imports_outlast_compactions(self) -> None:
        self.enterContext(warnings.catch_warnings(action="ignore"))
        source, target = self.start("source", transactional=True), self.start("target", transactional=True)
        old, new = self.client(source), self.client(target)
        full, second, third = (source.dir / name for name in ("full", "second", "third"))
        put_all(old, {b"k/a": b"1", b"k/b": b"1"})
        old.log("log").append(b"x" * 5000)
        old.export_to(full)
        del old["k/a"]
        self.compact(source, 1, 0)
        old.log("log").append(b"y" * 5000)
        old.export_to(second, since=full)
        old.export_to(third, since=second)

        new.import_from(full)
        must(target.reconfig("pool", "compact", "default"))
        self.assertEqual(target.areg("import", third).returncode, OUT_OF_ORDER)
        new.import_from(second)
        self.assertEqual(content(new, b"k/"), {b"k/b": b"1"})
        self.assertEqual([record.data[:1] for record in new.log("log").read()], [b"x", b"y"])

        # Imported tags are far above the floor, which has to leap, too.
        def shows_floor() -> bool:
            must(target.reconfig("pool", "compact", "default"))
            with self.assertRaises(areg.Stale) as refusal:
                new.put("k/a", b"2", base=areg.Tag(1, 1))
            return bool(refusal.exception.tag.writer == 0)

        harness.wait_until(shows_floor, 5, "a floor above the imported tombstone")
        new.import_from(third)

    def restore(self, cluster: Any, path: Any) -> None:
        """Import, and follow the advice."""
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            self.client(cluster).import_from(path)
        for warning in caught:
            must(cluster.reconfig(*str(warning.message).split("run: areg-reconfig ")[1].split()))

    def assert_rise(self, earlier: list[int], later: list[int]) -> None:
        self.assertTrue(all(a < b < JSON_INTEGER_MAX for a, b in zip(earlier, later)), (earlier, later))

    def test_tokens_rise_from_cluster_to_cluster_even_without_a_record_of_their_keys(self) -> None:
        clusters = [self.start("heirs", transactional=True, shards=shards) for shards in (1, 3, 2)]
        keys: list[str] = []
        last: list[int] = []
        for number, cluster in enumerate(clusters):
            client = self.client(cluster)
            if number > 0:
                self.restore(cluster, clusters[number - 1].dir / "export")
                self.assert_rise(last, tokens_of(client, keys))
                self.assertEqual(len(list(client)), len(keys))
            if cluster is clusters[-1]:
                break
            dropped = [f"dropped/{number}/{i}" for i in range(12)]
            keys += [f"kept/{number}", *dropped]
            last = tokens_of(client, keys)
            for key in dropped:
                del client[key]

            def has_no_trace() -> bool:
                must(cluster.reconfig("pool", "compact", "default"))
                client.export_to(cluster.dir / "export")
                return bool(areg.check_export(cluster.dir / "export").deleted_count == 0)

            harness.wait_until(has_no_trace, 30, "the tombstones are dropped")
            keys.append(f"later/{number}")
            last = tokens_of(client, keys)

    def test_tokens_rise_in_a_pool_by_name_whatever_happened_after_the_export(self) -> None:
        cluster = self.start("named")
        create = ["pool", "create", "locks", "--code", "repl:3", "--shards", 2]
        must(cluster.reconfig(*create))
        keys = [f"lock{i}" for i in range(8)]
        with areg.Client(cluster.seeds, pool="locks", timeout=30) as client:
            tokens_of(client, keys[:4])
            must(cluster.reconfig("pool", "compact", "locks"))
            must(cluster.areg("export", "-o", cluster.dir / "export"))
            first = tokens_of(client, keys[4:])
            # A wrong base makes the tags of its own key leap, but no floor follows them.
            for key in "typo1", "typo2", "typo3":
                with contextlib.suppress(areg.Stale):
                    client.put(key, b"", base=areg.Tag(2**47, 1))
                client[key] = b""
                del client[key]
            must(cluster.reconfig("pool", "compact", "locks"))
            rise = max(tokens_of(client, 2 * keys)) - min(first)
            self.assertLess(rise, 10**6, "a change takes a second, and imports count microseconds")
            must(cluster.reconfig("rescue", "--force"))
            tokens_of(client, keys)
            last = tokens_of(client, keys)
        must(cluster.reconfig("pool", "delete", "locks", "--yes"))
        must(cluster.reconfig(*create))
        self.restore(cluster, cluster.dir / "export")
        with areg.Client(cluster.seeds, pool="locks", timeout=30) as client:
            self.assert_rise(last, tokens_of(client, keys))

    def test_tokens_rise_after_a_restore_that_takes_back_a_change(self) -> None:
        cluster = self.enterContext(harness.Cluster(1, "repl:1", "restored", sync="none", transactional=True))
        must(cluster.reconfig("pool", "compact", "default", "--force"))
        tokens_of(self.client(cluster), ["kept"])
        cluster.stop("s1")
        shutil.copytree(cluster.dir / "s1", cluster.dir / "copy")
        cluster.start_hosts("s1")
        must(cluster.reconfig("pool", "compact", "default", "--force"))
        last = tokens_of(self.client(cluster), ["kept", "kept", "later"])[1:]
        cluster.stop("s1")
        shutil.rmtree(cluster.dir / "s1")
        (cluster.dir / "copy").rename(cluster.dir / "s1")
        must(harness.run([harness.program("aregd"), "--accept-data", cluster.dir / "s1"]))
        cluster.start_hosts("s1")
        must(cluster.reconfig("rescue", "--force"))
        self.assert_rise(last, tokens_of(self.client(cluster), ["kept", "later"]))

    def test_a_long_queue_returns_to_an_old_export_by_the_commands_that_the_import_names(self) -> None:
        cluster = self.start("old-queue", transactional=True)
        queue = self.client(cluster).queue("jobs", long=True)
        jobs = [b"%900d" % number for number in range(80)]
        for job in jobs[:30]:
            queue.push(job)
        must(cluster.areg("export", "-o", cluster.dir / "export"))
        last_id = [queue.push(job) for job in jobs[30:]][-1]
        refusal = cluster.areg("import", cluster.dir / "export")
        self.assert_fails(refusal, SKIPPED, '"areg queue del", and as an admin run "areg-reconfig pool compact" twice')
        self.assertEqual([job.data for job in queue.jobs()], jobs)
        must(cluster.areg("queue", "del", "jobs"))
        for _ in range(2):
            must(cluster.reconfig("pool", "compact", "default"))
        must(cluster.areg("import", cluster.dir / "export"))
        self.assertGreater([queue.push(job) for job in jobs[30:]][0], last_id)
        self.assertEqual([job.data for job in queue.jobs()], jobs)


if __name__ == "__main__":
    harness.main()
