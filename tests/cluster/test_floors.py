"""What relies on tombstones still works after a change has dropped them."""

from typing import Any

import harness
from harness import must
from test_backup import areg, content, put_all
from test_transactional import Case

OUT_OF_ORDER = 5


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

    def test_a_chain_of_exports_and_its_imports_outlast_compactions(self) -> None:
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


if __name__ == "__main__":
    harness.main()
