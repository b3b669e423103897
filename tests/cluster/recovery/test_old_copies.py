"""A host that meets a later configuration may run on the only copy of its data (docs/operate/recover.md)."""

import harness
from disasters import DisasterTest
from harness import slow


class WithoutAccept(DisasterTest):
    def leave_behind(self) -> None:
        """s1 starts from a directory that no witness can tell from a copy, and all data has moved to other hosts."""
        self.start(3, "repl:3", shards=2)
        self.cluster.stop("s1")
        new = self.cluster.add_hosts("s4", "s5", "s6")
        self.admin(0, "apply", *(word for i in range(3) for word in ("replace", f"s{i + 1}", new[i])))
        self.cluster.start_hosts("s1")
        harness.wait_until(lambda: self.cluster.own_status("s1")["kept_shards"] == [0, 1], 60, "s1 keeps its data")

    def register_count(self) -> int:
        return int(self.cluster.own_status("s1")["store"]["register_count"])

    def test_the_copy_keeps_its_data_and_status_leads_back_to_it(self) -> None:
        self.leave_behind()
        self.destroy("s4", "s5", "s6")
        harness.wait_until(lambda: "aregd --accept-data DIR" in self.cluster.log("s1"), 30, "the log has the advice")
        self.assertEqual(self.register_count(), 20)
        self.assertEqual(self.next_step()["if_gone"], {"step": "accept_data", "hosts": ["s1"]})
        self.cluster.stop("s1")
        self.destroy("s2", "s3")
        self.accept("s1")
        self.cluster.start_hosts("s1", "s2", "s3")
        self.admin(0, *self.advised(self.await_status("rescue s2=s2 s3=s3 --force")))
        self.assert_recovered()

    @slow
    def test_a_host_that_was_down_frees_its_space(self) -> None:
        self.leave_behind()
        harness.wait_until(lambda: self.register_count() == 0, 180, "s1 is empty")
        self.assertEqual(self.cluster.own_status("s1")["kept_shards"], [])
        self.assert_recovered()


if __name__ == "__main__":
    harness.main()
