"""The commands that areg-reconfig init-host prints work as they are, in each state of the cluster."""

import json
import re
import shlex
import shutil
import signal
import unittest

import harness
from harness import must

UNAVAILABLE = 4
START = r"(?m)^.* &\n"


class InitHost(unittest.TestCase):
    def init(self, count, shards=2):
        """Returns the lines that start the hosts."""
        self.site = self.enterContext(harness.Clients("init-host", secure=True))
        self.setup = self.site.dir / "setup"
        self.hosts = {}
        self.addresses = {f"s{i}": f"127.0.0.1:{harness.free_port()}" for i in range(1, count + 1)}
        flags = ["--transactional", "--shards", shards, "--metrics", "none", "-o", self.setup, f"repl:{count}"]
        self.site.seeds = str(self.setup / "admin/client.conf")
        return re.findall(START, self.print("init", *flags, *self.addresses.values()))

    def begin(self, count, shards=2):
        self.paste("".join(self.init(count, shards)))
        self.await_members(*self.addresses)
        must(self.site.areg("put", "key", "value"))

    def shell(self, line):
        """With variables that would override the settings of a host."""
        variables = f"AREG_DATA={self.site.dir}/shared", f"AREG_SECURITY_SECRET={self.setup}/admin/admin.secret"
        return ["env", *variables, "sh", "-c", f'PATH="$0:$PATH"; exec {line}', harness.BIN_DIR]

    def print(self, *words, code=0):
        result = harness.run(self.shell(shlex.join(["areg-reconfig", *map(str, words)])), self.site.seeds)
        self.assertEqual(result.returncode, code, result)
        return result.stdout.decode()

    def init_host(self, name, address=None, metrics="none", code=0):
        shutil.rmtree(self.setup / name, ignore_errors=True)
        self.addresses[name] = address or f"127.0.0.1:{harness.free_port()}"
        words = f"{name}@{self.addresses[name]}", "-o", self.setup, "--metrics", metrics
        return self.print("init-host", *words, code=code)

    def start(self, name, line):
        self.hosts[name] = self.enterContext(harness.start(self.shell(f"{line} -q --sync none")))
        self.addCleanup(self.hosts[name].kill)

    def paste(self, text):
        for line in re.findall(r"(?m)^  ((?:env|areg).*)", text):
            if line.endswith(" &"):
                self.start(line.split("/")[-2], line[:-2])
            else:
                must(harness.run(self.shell(line), self.site.seeds))

    def begin_waiting(self, line):
        """Returns the command's process, when it has tried in vain to reach a host."""
        command = self.enterContext(harness.start(self.shell(line), self.site.seeds))
        self.addCleanup(command.kill)
        self.assertRegex(harness.next_line(command.stderr), rb"waiting for s\d to start")
        return command

    def paste_with_slow_start(self, text):
        command = self.begin_waiting(re.search(r"(?m)^  (areg-reconfig .*)", text)[1])
        self.paste("".join(re.findall(START, text)))
        must(harness.finish(command, harness.COMMAND_SECONDS_MAX))

    def key_of(self, name):
        return re.search(r'public = "(\w+)"', (self.setup / name / "host.secret").read_text())[1]

    def lose(self, *names):
        for name in names:
            self.hosts[name].kill()
            self.hosts[name].wait()

    def await_members(self, *names):
        def is_so():
            status = json.loads(self.site.reconfig("status", "--json").stdout)
            members = {host["id"] for host in status.get("hosts", [])}
            return status.get("health") == "healthy" and members == set(names)

        harness.wait_until(is_so, harness.COMMAND_SECONDS_MAX, f"healthy with {names}")

    def tearDown(self):
        self.assertEqual(must(self.site.areg("get", "key")).stdout, b"value")

    def replace_in_all_ways(self):
        self.lose("s3")
        self.paste_with_slow_start(self.init_host("s4"))
        self.await_members("s1", "s2", "s4")
        self.lose("s4")
        old_key = self.key_of("s4")
        self.paste(text := self.init_host("s4"))
        self.await_members("s1", "s2", "s4")
        self.assertIn(f"allow del {old_key}", text)
        if harness.IS_SLOW:
            self.paste("  " + text.rpartition("run: ")[2])
        self.lose("s4")
        self.paste(text := self.init_host("s5", self.addresses["s4"]))
        self.assertNotRegex(text, "host add|allow del")
        self.await_members("s1", "s2", "s5")

    def test_the_new_host_replaces_a_lost_one_also_with_its_id_or_its_address(self):
        self.begin(3)
        self.replace_in_all_ways()

    @harness.slow
    def test_the_same_with_a_map_and_during_a_pause(self):
        self.begin(3)
        self.print("auto-rebuild", "1h")
        self.replace_in_all_ways()
        self.print("pause")
        self.paste(text := self.init_host("s6"))
        self.paste("  " + text.rpartition("only after: ")[2])
        self.await_members("s1", "s2", "s5", "s6")

    def test_the_first_pool_and_an_addition_wait_for_the_last_of_their_hosts(self):
        *first, last = self.init(5)
        self.paste("".join(first))
        self.paste_with_slow_start(f"{last}  areg-reconfig pool create more --code repl:5 --shards 1")
        must(self.site.areg("put", "key", "value"))
        first, last = (re.search(START, self.init_host(name))[0] for name in ("s6", "s7"))
        self.paste(first)
        words = " ".join(f"{name}@tcp://{self.addresses[name]}" for name in ("s6", "s7"))
        self.paste_with_slow_start(f"{last}  areg-reconfig host add {words}")
        self.await_members(*self.addresses)

    @harness.slow
    def test_a_restore_waits_for_the_last_host_of_its_new_cluster(self):
        self.begin(3)
        must(self.site.areg("export", "-o", export := self.site.dir / "all.areg"))
        *first, last = self.init(5)
        self.paste("".join(first))
        self.paste_with_slow_start(f"{last}  areg-reconfig restore {export} --yes")

    def test_a_signal_ends_the_wait_for_a_host(self):
        self.begin(3)
        command = self.begin_waiting(re.search(r"areg-reconfig .*", self.init_host("s4"))[0])
        command.terminate()
        result = harness.finish(command, harness.COMMAND_SECONDS_MAX)
        self.assertEqual((result.returncode, result.stderr), (-signal.SIGTERM, b""))
        self.await_members("s1", "s2", "s3")

    @harness.slow
    def test_two_lost_hosts_get_new_folders_with_their_ids(self):
        self.begin(5)
        self.lose("s4", "s5")
        for name in ("s4", "s5"):
            self.paste(self.init_host(name, self.addresses[name]))
        self.await_members(*self.addresses)

    @harness.slow
    def test_a_pending_change_without_a_map_is_completed_first(self):
        self.begin(3)
        for number in range(8):
            must(self.site.areg("put", str(number), stdin=bytes(1 << 20)))
        line = "areg-reconfig apply recode ec:2+1 --rate 1kB/s"
        with harness.start(self.shell(line), self.site.seeds) as change:
            try:
                harness.wait_until(lambda: b'"moving"' in self.site.reconfig("status", "--json").stdout, 30, "it moves")
            finally:
                change.kill()
        self.print("throttle", "none")
        self.paste(self.init_host("s4"))
        self.await_members("s1", "s2", "s3", "s4")

    @harness.slow
    def test_two_lost_hosts_are_replaced_one_folder_after_the_other(self):
        self.begin(5)
        self.lose("s4", "s5")
        for name in ("s6", "s7"):
            self.paste(self.init_host(name))
        self.await_members("s1", "s2", "s3", "s6", "s7")

    @harness.slow
    def test_the_second_run_completes_the_command_of_the_first_and_ignores_former_members(self):
        self.begin(5)
        self.print("auto-rebuild", "1h")
        for *lost, first, second in ("s1", "s3", "s6", "s7"), ("s6", "s7", "s8", "s9"), ("s8", "s9", "s8", "s10"):
            self.lose(*lost)
            self.paste(text := self.init_host(first, self.addresses[lost[0]] if first not in lost else None))
            self.assertIn(f"replace {lost[1]} NEW@ADDRESS", text)
            self.assertNotIn("host add", text)
            self.paste(text := self.init_host(second))
            self.assertIn(f"replace {lost[0]} {first}@", text)
            self.await_members("s2", "s4", "s5", first, second)

    def test_a_folder_is_no_heir_if_it_joins_another_cluster_or_hides_its_address(self):
        self.begin(5)
        self.lose("s4", "s5")
        self.init_host("s6")
        settings = self.setup / "s6/aregd.conf"
        text = settings.read_text()
        self.assertIn(" s6@", self.init_host("s7"))
        for edited in text.replace('listen = "tcp://127.0.0.1', 'listen = "tcp://0.0.0.0'), text.replace(".1:", ".2:"):
            settings.write_text(edited)
            self.assertNotIn(" s6@", self.init_host("s7"))

    @harness.slow
    def test_only_the_second_new_host_has_the_address_of_a_lost_one(self):
        self.begin(5)
        self.lose("s1", "s3")
        self.paste(self.init_host("s6"))
        self.paste(self.init_host("s7", self.addresses["s1"]))
        self.await_members("s2", "s4", "s5", "s6", "s7")

    @harness.slow
    def test_the_plan_of_an_addition_counts_one_slot_in_the_singular(self):
        self.begin(3, shards=1)
        self.paste(re.search(START, self.init_host("s4"))[0])
        weight = 1_000_000  # Far above the others, which weigh as much as this machine's disk has free GiB.
        plan = self.print("plan", "host", "add", f"s4@tcp://{self.addresses['s4']}", "--weight", weight)
        self.assertIn(" 1 slot,", plan)

    def test_a_member_without_its_disk_is_rebuilt_first(self):
        self.begin(3)
        self.lose("s3")
        shutil.rmtree(self.setup / "s3/data")
        self.start("s3", f"env -u AREG_DATA -u AREG_SECURITY_SECRET aregd -c {self.setup}/s3/aregd.conf --ready-fd 1")
        harness.next_line(self.hosts["s3"].stdout)
        self.paste(self.init_host("s4"))
        self.await_members("s1", "s2", "s3", "s4")

    def test_hosts_of_one_machine_get_different_ports_for_their_metrics(self):
        self.begin(3)
        for name in ("s4", "s5", "s6", "s4"):
            self.init_host(name, metrics="9600")
        ports = [re.findall(r"metrics.*:(\d+)", path.read_text())[0] for path in self.setup.glob("s[456]/aregd.conf")]
        self.assertEqual(len(set(ports)), 3)

    @harness.slow
    def test_a_silent_member_is_replaced(self):
        self.begin(3)
        self.hosts["s3"].send_signal(signal.SIGSTOP)
        self.paste(self.init_host("s4"))
        self.await_members("s1", "s2", "s4")

    @harness.slow
    def test_without_a_majority_the_folders_serve_for_a_rescue(self):
        self.begin(3)
        self.lose("s2", "s3")
        starts = ""
        for name in ("s4", "s5"):
            listing, _, rest = self.init_host(name, code=UNAVAILABLE).partition("Next:")
            self.assertNotIn("security.allow", listing)
            self.paste(listing)
            self.hosts["s1"].send_signal(signal.SIGHUP)
            starts += re.search(START, rest)[0]
        rescue = rest.rpartition("host: ")[2]
        self.assertRegex(rescue, "s2=s4@.* s3=s5@")
        self.paste_with_slow_start(f"{starts}  {rescue}")
        self.await_members("s1", "s4", "s5")

    @harness.slow
    def test_the_same_if_the_survivor_has_joined_later(self):
        self.begin(3)
        self.lose("s1")
        self.paste(first := self.init_host("s4"))
        self.await_members("s2", "s3", "s4")
        key = self.key_of("s4")
        self.site.seeds = str(client := self.setup / "admin/later.conf")
        client.write_text(f'seeds = ["tcp://{self.addresses["s4"]}/{key}"]; security.secret = "admin.secret";')
        self.lose("s2", "s3")
        steps = [self.init_host(name, code=UNAVAILABLE).split("Next:") for name in ("s5", "s6")]
        self.assertIn("aregd.conf of s4 names", steps[0][0])
        self.paste(steps[0][0] + steps[1][0])
        with open(self.setup / "s4/aregd.conf", "a") as settings:
            settings.write(steps[0][0].splitlines()[-1])
        self.lose("s4")
        self.paste(re.search(START, first)[0] + steps[0][1] + steps[1][1])
        rescue = steps[1][1].rpartition("host: ")[2]
        self.paste("  " + rescue)
        self.await_members("s4", "s5", "s6")
        self.assertNotIn("not closed", self.print("secure"))


if __name__ == "__main__":
    harness.main()
