"""
The Debian packages on six machines without build tools, under their own systemd: from init to a purge, and back.

It builds the packages twice, needs root and Debian's archive, and takes some minutes: scripts/test.sh --full runs it.
AREG_PACKAGES names a folder that has them already, in 1/ and 2/ by their revision.
"""

import contextlib
import itertools
import json
import os
import pathlib
import platform
import shlex
import shutil
import tempfile
import unittest

import debian
import harness
import machines
from harness import SOURCE_DIR
from manual.test_readme import boxes, five_minutes

PACKAGES = "areg-doc areg-host areg-s3 areg-tools libareg-dev libareg0 python3-areg"
INSTALL = "apt-get install -qy --no-install-recommends /packages/{}/*.deb"
FAST_CIPHER = "'^libipsec-mb[0-9]$'" if platform.machine() == "x86_64" else ""
S3_TOOLS = "curl openssl rclone"
HOSTS = ["s1", "s2", "s3", "s4", "s5"]
MAIN_PID = "$(systemctl show --property MainPID --value aregd)"
# A system call that a unit forbids would fail unnoticed; with this, it kills the service.
STRICT = ("mkdir /etc/systemd/system/{}.service.d; cd $_\n"
          "printf '[Service]\\nSystemCallErrorNumber=\\nRestart=no\\n' >strict.conf; systemctl daemon-reload")
HTTP_STATUS = r"exec 3<>/dev/tcp/127.0.0.1/{}; printf 'GET {} HTTP/1.0\r\n\r\n' >&3; head -n 1 <&3"


class Packages(unittest.TestCase):
    def setUp(self) -> None:
        harness.WORK_DIR.mkdir(parents=True, exist_ok=True)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="packages-", dir=harness.WORK_DIR))
        self.addCleanup(shutil.rmtree, folder)
        system = debian.Debian(folder / "system")
        if built := os.environ.get("AREG_PACKAGES"):
            shutil.copytree(built, system.root / "packages")
        else:
            for revision in "12":
                output = str(system.root / "packages" / revision)
                debian.must([str(SOURCE_DIR / "scripts/package.sh"), "--revision", revision, "--output", output])
                self.assertTrue(list(pathlib.Path(output).glob("debug/areg-host-dbgsym_*")), "no debug symbols")
        system.install("systemd")
        # The machines cannot reach Debian's archive.
        system.install("--download-only", "/packages/1/*.deb", FAST_CIPHER, S3_TOOLS)

        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        network = machines.start_network(stack)
        *self.hosts, self.admin = (machines.Machine(stack, debian.Debian(folder / name, system), network, f"10.0.0.{i}")
                                   for i, name in enumerate([*HOSTS, "admin"], 1))

    def tearDown(self) -> None:
        for host in self.hosts:
            print(host.run("journalctl -u aregd -u areg-s3 -u areg-gateway").stdout.decode())

    def await_health(self) -> None:
        harness.wait_until(lambda: self.admin.run("areg-reconfig status").returncode == 0, 120, "a healthy cluster")

    def install(self) -> None:
        for machine in [*self.hosts, self.admin]:
            machine.must(INSTALL.format(1))
        self.assertEqual(self.admin.run("command -v cc gcc make cmake").stdout, b"")
        self.assertEqual(self.admin.must("systemctl is-system-running"), "running")
        for unit in ("aregd.service", "aregd@s1.service", "areg-s3.service", "areg-gateway.service"):
            self.assertEqual(self.admin.run(f"systemctl is-enabled {unit}; true").stdout, b"disabled\n")
            self.assertEqual(self.admin.run(f"systemctl is-active {unit}").stdout, b"inactive\n")
            self.assertEqual(self.admin.must(f"systemd-analyze verify {unit} 2>&1"), "")
            self.admin.must(f"systemd-analyze security --threshold 25 {unit}")
        self.admin.must("cd /usr/share; ls man/man1/areg-reconfig-init.1.gz doc/areg/docs/operate/recover.md "
                        "areg/prometheus/areg.rules.yml areg/grafana/areg.json man/man8/areg-s3-serve.8.gz")
        for package, owner in itertools.product(("libareg0", "areg-host"), ("Yann Collet", "Boost Software License")):
            self.admin.must(f"grep -q '{owner}' /usr/share/doc/{package}/copyright")
        self.admin.must(f"apt-get install -qy --no-install-recommends {S3_TOOLS}")

    def run_the_five_minutes(self) -> None:
        script = "\n".join(["cd; cp -r /usr/share/doc/areg/{README.md,docs} .", five_minutes()[0]])
        output = self.admin.must(f"useradd -m -s /bin/bash user && runuser user -- -ec {shlex.quote(script)}")
        self.assertEqual(output.count("hello, world"), 2, output)

    def start_a_cluster(self) -> None:
        self.admin.must(f"areg-reconfig init -o /root/setup {' '.join(host.address for host in self.hosts)}\n"
                        "echo export AREG_SEEDS=/root/setup/admin/client.conf >>/root/.profile")
        for host in self.hosts:
            for file in (self.admin.root / "root/setup" / host.name).iterdir():
                shutil.copy(file, host.root / "etc/areg")
        s1, s2, s3, s4, s5 = self.hosts
        s1.must(STRICT.format("aregd"))
        s1.must(f"apt-get install -qy {FAST_CIPHER}")
        s2.must("chmod 600 /etc/areg/*; touch /etc/areg/admin.secret; chmod 600 $_")  # as with umask 077
        s3.must("chown -R 1234:1234 /etc/areg; chmod 700 /etc/areg")  # as after rsync -a
        s5.must("install -d -o areg /disk; sed -i s,/var/lib/areg,/disk, /etc/areg/aregd.conf")
        for host in self.hosts:
            host.must("systemctl enable --now aregd")
            self.assertEqual(host.must(f"stat -c %U /proc/{MAIN_PID}/net"), "areg")
            self.assertNotEqual(host.run("runuser -u nobody cat /etc/areg/host.secret").returncode, 0)
        self.assertEqual(s2.must("stat -c %U /etc/areg/admin.secret"), "root")
        self.assertEqual(s3.must("stat -c '%u %G %a' /etc/areg"), "1234 areg 710")
        self.assertEqual("libIPSec_MB" in s1.must(f"cat /proc/{MAIN_PID}/maps"), bool(FAST_CIPHER))
        # In a container, systemd silently leaves out what it cannot set up.
        self.assertRegex(s4.must(f"cat /proc/{MAIN_PID}/mountinfo"), " /etc ro,")
        self.await_health()
        self.assertIn(" 200 ", s4.must(HTTP_STATUS.format(9600, "/readyz")))
        self.admin.must("head -c 3000000 /dev/urandom >/root/large; areg put large @/root/large\n"
                        "python3 -c 'import areg; areg.Client().put(\"meta/small\", b\"from Python\")'")

    def copy_to_gateway(self, *names: str) -> None:
        """As new files, which only root can read."""
        for name in names:
            path = self.gateway.root / "etc/areg" / name
            path.unlink(missing_ok=True)
            shutil.copyfile(self.admin.root / "root" / name, path)
            path.chmod(0o600)

    def issue_certificate_and_user(self, name: str) -> None:
        self.admin.must("cd; openssl req -x509 -newkey rsa:2048 -nodes -keyout s3-key.pem -out s3-cert.pem "
                        f"-subj /CN=gateway -addext subjectAltName=IP:{self.gateway.address}")
        self.copy_to_gateway("s3-cert.pem", "s3-key.pem")
        user = json.loads(self.gateway.must(f"areg-s3 user add {name} --create-buckets --write files --json"))
        self.rclone = ("AWS_EC2_METADATA_DISABLED=true rclone -q --ca-cert /root/s3-cert.pem --s3-provider Other "
                       f"--s3-endpoint https://{self.gateway.address} --s3-access-key-id={user['access_key']} "
                       f"--s3-secret-access-key={user['secret_key']}")

    def start_a_gateway(self) -> None:
        """On the machine of a host."""
        self.gateway = self.hosts[1]
        self.admin.must("""cd; areg-reconfig pool create s3 --objects --code rs:5,3
            key=$(areg-reconfig keygen -q gateway -o s3-client.secret)
            areg-reconfig allow add gateway $key --role write --pool s3
            { areg-reconfig seeds --export; echo 'security = { secret = "s3-client.secret"; };'; } >s3-client.conf""")
        self.copy_to_gateway("s3-client.conf", "s3-client.secret")
        self.issue_certificate_and_user("alice")
        self.gateway.must(STRICT.format("areg-s3"))
        self.gateway.must("systemctl enable --now areg-s3")
        self.assertIn(" 200 ", self.gateway.must(HTTP_STATUS.format(7680, "/-/healthz")))
        self.assertNotEqual(self.gateway.run("runuser -u areg-s3 cat /etc/areg/host.secret").returncode, 0)
        self.assertNotEqual(self.gateway.run("runuser -u areg cat /etc/areg/s3-users.conf").returncode, 0)
        # The example in the unit's comment.
        self.gateway.must("systemctl cat areg-s3 | sed -n 's/^# *FLAGS=/FLAGS=/p' >/etc/default/areg-s3\n"
                          "systemctl restart areg-s3")
        self.admin.must(f"{self.rclone} copy /root/large :s3:files")

    def reload_the_gateway(self) -> None:
        self.issue_certificate_and_user("bob")
        self.gateway.must("systemctl reload areg-s3")
        harness.wait_until(lambda: self.admin.run(f"{self.rclone} ls :s3:files").returncode == 0, 60, "bob is admitted")

    def serve_the_api(self) -> None:
        """By the manual, beside areg-s3."""
        start, service, conversion = (
            boxes((SOURCE_DIR / "docs/operate" / page).read_text().split(f"# {heading}\n")[1], "sh")[0]
            for page, heading in (("deploy.md", "Start the gateway"), ("gateway.md", "Set up"),
                                  ("gateway.md", "Add the API to an S3 gateway")))
        first_user = start.partition("\n")[2].partition("areg-gateway serve")[0]  # The object pool exists.
        self.admin.must("cd; mkdir -p areg-setup/gateway; cp -p s3-client.* areg-setup/gateway\n" + conversion)
        self.admin.must("cd; cp -p areg-setup/gateway/* .; for f in cert key; do cp {s3,gateway}-$f.pem; done")
        self.copy_to_gateway("gateway.conf", "gateway.secret", "users.secret", "gateway-cert.pem", "gateway-key.pem")
        token = self.admin.must("cd\n" + first_user + "echo $AREG_TOKEN").split()[-1]
        self.gateway.must(STRICT.format("areg-gateway"))
        self.gateway.must(service)
        self.gateway.must("systemctl reload areg-gateway")
        self.assertNotEqual(self.gateway.run("runuser -u areg cat /etc/areg/users.secret").returncode, 0)
        self.assertEqual(self.admin.must(f"curl -sS --cacert /root/gateway-cert.pem -H 'Authorization: Bearer {token}' "
                                         f"https://{self.gateway.address}:7690/v1/kv/meta/small"), "from Python")
        # The console's report comes from a child process, in the unit's sandbox.
        report = self.admin.must(f"curl -fsS --cacert /root/gateway-cert.pem -H 'Authorization: Bearer {token}' "
                                 f"https://{self.gateway.address}:7690/v1/cluster?wait=30s")
        self.assertEqual([host["id"] for host in json.loads(report)["hosts"]], HOSTS)

    def check_values(self) -> None:
        self.admin.must("areg get large | cmp - /root/large")
        self.admin.must(f"{self.rclone} cat :s3:files/large | cmp - /root/large")
        self.assertEqual(self.admin.must("areg get meta/small"), "from Python")

    def back_up(self) -> None:
        self.assertEqual(self.admin.run("systemctl is-enabled areg-backup.timer; true").stdout, b"disabled\n")
        self.admin.must(STRICT.format("areg-backup"))
        self.admin.must("""install -d -o nobody /var/lib/prometheus/node-exporter
            cd /root/setup; install -D -m 600 -t /etc/areg/backup admin/*
            systemctl enable --now areg-backup.timer; for _ in {1..10}; do systemctl start areg-backup; done
            grep -q '^areg_backup_last_success_timestamp_seconds [1-9]' /var/lib/prometheus/node-exporter/*.prom
            areg del large; areg import /var/lib/areg-backup --key large""")

    def rotate_a_key(self) -> None:
        s1 = self.hosts[0]
        key = s1.must("cd /etc/areg; areg-reconfig keygen s1 -o new.secret")
        self.admin.must(f"areg-reconfig allow add s1 {key}")
        s1.must("cd /etc/areg; mv new.secret host.secret; systemctl reload aregd")
        harness.wait_until(lambda: key in self.admin.must("areg-reconfig seeds"), 60, "s1 uses its new key")

    def crash_a_host(self) -> None:
        s4 = self.hosts[3]
        s4.must(f"kill -KILL {MAIN_PID}")
        restarts = "systemctl is-active -q aregd && systemctl show --property NRestarts --value aregd"
        harness.wait_until(lambda: s4.run(restarts).stdout == b"1\n", 120, "systemd restarts s4")
        self.await_health()

    def upgrade_under_load(self) -> None:
        history = self.admin.root / "root/load.jsonl"
        load = harness.start(self.admin.command(
            "echo $$ >/root/load.pid; exec areg-lab bench --mix a --keys 100 --rate 200 --depth 8 --run 1h "
            "--timeout 30s --history /root/load.jsonl"))
        harness.wait_for_progress(history)
        for host in self.hosts:
            pid = host.must(f"echo {MAIN_PID}")
            self.assertIn("ok-to-stop", host.must(INSTALL.format(2)))
            self.assertEqual(host.must(f"echo {MAIN_PID}"), pid, "an upgrade restarts nothing")
        self.admin.must(INSTALL.format(2))
        for host in self.hosts:
            self.assertEqual(host.must(f"readlink /proc/{MAIN_PID}/exe"), "/usr/bin/aregd (deleted)")
            self.admin.must(f"areg-reconfig ok-to-stop {host.name}")
            host.must("systemctl restart aregd")
            self.assertEqual(host.must(f"readlink /proc/{MAIN_PID}/exe"), "/usr/bin/aregd")
            self.await_health()
            harness.wait_for_progress(history)
        self.admin.must("kill $(</root/load.pid)")
        print(harness.finish(load, 120).stdout.decode())
        self.admin.must("areg-lab check --expect-no-failures /root/load.jsonl")

    def add_and_remove_two_disks(self) -> None:
        """Their hosts keep running."""
        machine, addresses = self.hosts[3], {"s6": 7601, "s7": 7602}
        machine.must("chown root: /etc/areg; chmod 700 /etc/areg")  # as if scp -r had created it
        for name, port in addresses.items():
            self.admin.must(f"areg-reconfig init-host {name}@{machine.address}:{port} --disks /srv/{name} -o ~/setup")
            shutil.copytree(self.admin.root / "root/setup" / name, machine.root / "etc/areg" / name)
            machine.must(f"mkdir /srv/{name}")
            self.assertNotEqual(machine.run(f"systemctl start aregd@{name}").returncode, 0)
            machine.must(f"mount -t tmpfs -o mode=755 disk /srv/{name}")
        harness.wait_until(lambda: machine.run("systemctl is-active aregd@s6 aregd@s7").stdout == b"active\n" * 2, 120,
                           "systemd starts the hosts once their disks are mounted")
        self.assertIn("no disk is mounted on /srv/s6", machine.must("journalctl -u aregd@s6"))
        self.assertNotEqual(machine.run("runuser -u nobody cat /etc/areg/s6/host.secret").returncode, 0)
        self.admin.must("areg-reconfig host add " + " ".join(f"{name}@tcp://{machine.address}:{port}"
                                                             for name, port in addresses.items()))
        self.await_health()
        self.admin.must(f"areg-reconfig ok-to-stop --machine {machine.address}; areg-reconfig host remove s6 s7")
        machine.must("systemctl restart aregd@s6; systemctl reload aregd@s7")

    def purge_and_install_again(self) -> None:
        listing = "find /etc/areg /var/lib/areg /disk -type f ! -name '*.example' -printf '%u %m ' -exec md5sum {} ';'"
        for host in self.hosts:
            host.must("apt-get remove -qy areg-host areg-s3")
            self.assertEqual(host.run("systemctl is-active aregd aregd@s6 areg-{s3,gateway}").stdout, b"inactive\n" * 4)
            before = host.run(listing).stdout.decode()
            self.assertRegex(before, r"(?s)areg 600 .*host\.secret.*areg 600 .*data\.mdb")
            host.must(f"apt-get purge -qy {PACKAGES}")
            self.assertEqual(host.run(listing).stdout.decode(), before)
            self.assertEqual(host.must("find /usr /etc/systemd -iname '*areg*' ! -name '*.service.d'"), "")
        for host in self.hosts:
            host.must(INSTALL.format(2) + " && systemctl enable --now aregd")
        self.await_health()
        self.gateway.must("systemctl enable --now areg-s3")

    def damage_a_host(self) -> None:
        """It executes itself again, and stays up to say that it is fenced."""
        s1 = self.hosts[0]
        pid = s1.must(f"echo {MAIN_PID}; truncate -s 8192 /var/lib/areg/data/data.mdb")

        def is_fenced() -> bool:
            self.admin.run("areg-reconfig scrub s1 --no-wait")
            status = self.admin.run("areg-reconfig status").stdout
            return "AREGD_DAMAGE" in s1.must(f"cat /proc/{pid}/environ") and b"fenced" in status

        harness.wait_until(is_fenced, 120, "s1 is fenced")
        self.assertEqual(s1.must(f"systemctl is-active -q aregd && echo {MAIN_PID}"), pid)

    def test_a_cluster_keeps_its_data_from_its_installation_through_an_upgrade_and_a_purge(self) -> None:
        self.install()
        self.run_the_five_minutes()
        self.start_a_cluster()
        self.start_a_gateway()
        for step in (self.reload_the_gateway, self.serve_the_api, self.back_up, self.rotate_a_key, self.crash_a_host,
                     self.upgrade_under_load, self.add_and_remove_two_disks, self.purge_and_install_again,
                     self.damage_a_host):
            print(step.__name__, flush=True)
            step()
            self.check_values()


if __name__ == "__main__":
    unittest.main()
