"""areg backup, as the timer runs it: many nights with failures between, and the alert that watches it."""

import fcntl
import json
import os
import pathlib
import re
import shlex
import unittest

import exports
import harness
import prometheus
from harness import must
from library import areg

NIGHT_COUNT, KEEP_COUNT, CHAIN_LENGTH = 30, 2, 4
UNIT = (harness.SOURCE_DIR / "configs/systemd/areg-backup.service").read_text()
KUBERNETES = harness.SOURCE_DIR / "configs/kubernetes"
LOCKS = pathlib.Path("/proc/locks")
HOUR = 3600


class Nightly(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(harness.Cluster(1, "repl:1", "nightly", sync="none", transactional=True))
        self.client = self.enterContext(areg.Client(self.cluster.seeds, timeout=30))
        self.folder, self.metrics = self.cluster.dir / "backups", self.cluster.dir / "areg-backup.prom"
        self.choices = harness.seeded_random()

    def command(self, *flags: str) -> list[str]:
        """The unit's, for this cluster."""
        line = re.findall(r"^ExecStart=/usr/bin/env areg (.*)", UNIT, re.MULTILINE)[0]
        line = re.sub(r"--config \S+", "", line).replace("$FLAGS", re.findall(r"^Env.* FLAGS=(\S+)", UNIT, re.M)[0])
        words = shlex.split(line.replace("${FOLDER}", str(self.folder)).replace("${METRICS}", str(self.metrics)))
        return [harness.program("areg"), *words, f"--keep={KEEP_COUNT}", f"--chain={CHAIN_LENGTH}", *flags]

    def back_up(self, fault: str) -> bool:
        """Whether it has succeeded."""
        if fault == "outage":
            self.cluster.kill()
            result = harness.run(self.command("--timeout=100"), self.cluster.seeds)
            self.cluster.start_hosts()
        elif fault == "full disk":
            limit = ["sh", "-c", 'trap "" XFSZ; ulimit -f 1; exec "$@"', "sh"]
            result = harness.run([*limit, *self.command()], self.cluster.seeds)
        elif fault == "kill":
            self.cluster.pause()
            job = harness.start(self.command(), self.cluster.seeds)
            harness.wait_until(lambda: f" {job.pid} " in LOCKS.read_text(), 30, "the job has begun")
            job.kill()
            result = harness.finish(job, 30)
            self.cluster.resume()
        elif fault == "rival":
            folder = os.open(self.folder, os.O_RDONLY)
            fcntl.flock(folder, fcntl.LOCK_EX)
            result = harness.run(self.command(), self.cluster.seeds)
            os.close(folder)
        else:
            result = must(harness.run(self.command(), self.cluster.seeds))
        self.assertEqual(result.returncode == 0, fault in ("none", "rot"), result)
        return bool(result.returncode == 0)

    def last_success(self) -> int:
        return int(self.metrics.read_text().split()[-1])

    def test_the_newest_chain_restores_after_each_of_thirty_nights(self) -> None:
        faults = ["outage", "full disk", "kill", "rival", "rot"] * 2
        faults += ["none"] * (NIGHT_COUNT - 1 - len(faults))
        self.choices.shuffle(faults)
        values: dict[bytes, bytes] = {}
        rotten = []
        for night, fault in enumerate(["none", *faults]):
            values |= {b"%d" % self.choices.randrange(30): self.choices.randbytes(2000) for _ in range(5)}
            exports.put_all(self.client, {b"live/" + key: value for key, value in values.items()})
            del self.client[b"live/" + values.popitem()[0]]
            if fault == "rot":
                rotten.append(max(self.folder.glob("0*.areg")))
                with open(rotten[-1], "r+b") as file:
                    file.truncate(file.seek(0, os.SEEK_END) - 1)
            before = self.metrics.stat().st_ino if night else 0
            if self.back_up(fault):
                saved = dict(values)
            self.assertEqual(self.metrics.stat().st_ino != before, fault in ("none", "rot"))
            prefix = b"copy%d/" % night
            must(self.cluster.areg("import", self.folder, "--prefix", "live/", "--to", prefix.decode()))
            copy = exports.content(self.client, prefix)
            self.assertTrue({key[len(prefix):]: value for key, value in copy.items()} == saved, night)
            must(self.cluster.areg("del", "--prefix", prefix.decode(), "--yes"))
            chain_count = len(set(self.folder.glob("*-full.areg")) - set(rotten))
            self.assertLessEqual(chain_count, KEEP_COUNT)
        self.assertEqual(chain_count, KEEP_COUNT)

    def test_the_pods_of_kubernetes_write_only_to_their_volumes(self) -> None:
        admin, job = ((KUBERNETES / name).read_text().split("---")[0] for name in ("admin.yaml", "backup.yaml"))
        self.assertIn(f"mountPath: {re.findall('TMPDIR, value: (.*)}', admin)[0]}}}", admin)
        _, command, folder, *flags = re.findall(r"args: \[(.*)\]", job)[0].split(", ")
        self.assertIn(f"mountPath: {folder}}}", job)
        words = ["env", "TMPDIR=/nonexistent", harness.program("areg"), command, str(self.folder), *flags]
        self.assertIn(b", consistent", must(harness.run(words, self.cluster.seeds)).stderr)

    def assert_alert(self, values: str, hour: int, is_firing: bool, name: str = "", alert: str = "TooOld") -> None:
        name = name or self.metrics.read_text().split()[-2]
        check = {"expr": f'count(ALERTS{{alertname="AregBackup{alert}", alertstate="firing"}})',
                 "eval_time": f"{hour}h", "exp_samples": [{"labels": "{}", "value": 1}] * is_firing}  # fmt: skip
        test = {"interval": "1h", "input_series": [{"series": name, "values": values}], "promql_expr_test": [check]}
        path = self.cluster.dir / "test.json"
        document = {"rule_files": [str(prometheus.RULES)], "evaluation_interval": "1h", "tests": [test]}
        path.write_text(json.dumps(document))
        must(harness.run(["promtool", "test", "rules", str(path)]))

    def test_the_alert_fires_after_a_missed_night_and_when_the_machine_is_gone(self) -> None:
        self.back_up("outage")
        self.assertEqual(self.last_success(), 0)
        self.back_up("none")
        self.assertAlmostEqual(self.last_success(), self.metrics.stat().st_mtime, delta=60)
        must(harness.run(["promtool", "check", "metrics"], stdin=self.metrics.read_bytes()))
        self.assert_alert(f"0x25 {24 * HOUR}x25", 50, is_firing=False)
        self.assert_alert("0x50", 31, is_firing=True)
        self.assert_alert("0x2 stale", 100, is_firing=True)
        # The clock was ahead: by a year, by 20 hours, and in only the first of two nights.
        self.assert_alert(f"{365 * 24 * HOUR}x50", 2, is_firing=True)
        self.assert_alert(f"{20 * HOUR}x50", 31, is_firing=True)
        self.assert_alert(f"{365 * 24 * HOUR}x23 {24 * HOUR}x50", 50, is_firing=False)
        self.assert_alert(f"{365 * 24 * HOUR}x23 {24 * HOUR}x50", 55, is_firing=True)
        self.assert_alert("1x2", 1, True, 'areg_backup_missing{pool="far",what="shards"}', "Partial")
        for name, hour in ("created", 31), ("status_last_successful_time", 29), ("status_last_successful_time", 31):
            self.assert_alert("0x50", hour, hour > 30, f'kube_cronjob_{name}{{cronjob="areg-backup"}}', "JobTooOld")


if __name__ == "__main__":
    harness.main()
