"""
The container image: alone, with compose.yaml, and with the manifests for Kubernetes. See containers.py for what stands
in for an engine. The programs of Compose and Kubernetes come from conda-forge.
"""

import base64
import contextlib
import functools
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import time
import unittest
from typing import Any

import containers
import harness
import machines
from containers import OUTSIDE, PATIENCE_S, Container
from harness import SOURCE_DIR, must
from manual.test_readme import boxes

MANUAL = (SOURCE_DIR / "docs/operate/containers.md").read_text()
USER = 7600
# What an application does with the variables of its container.
APPLICATION = """curl -fsS -H "Authorization: Bearer $AREG_TOKEN" -X POST "$AREG_URL/v1/counter/shop/orders"
curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \\
    --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -X PUT "$AWS_ENDPOINT_URL/invoices"
"""


@functools.cache
def image() -> containers.Image:
    return containers.Image(unittest.enterModuleContext(contextlib.ExitStack()))


def tools() -> pathlib.Path:
    packages = "docker-compose", "etcd", "kubernetes-client", "kubernetes-server"
    return pathlib.Path(harness.conda_programs("containers", *packages))


class ImageTest(unittest.TestCase):
    def setUp(self) -> None:
        self.image = image()
        self.dir: pathlib.Path = self.enterContext(harness.Workspace("containers")).dir
        self.stack = self.enterContext(contextlib.ExitStack())
        self.network = containers.Network(self.stack, self.dir)
        self.running: dict[str, Container] = {}
        self.addCleanup(self.close_all)
        self.folder = self.dir / "folder"
        (self.folder / "inner").mkdir(parents=True)
        self.chance = harness.seeded_random()

    def close_all(self) -> None:
        for container in self.running.values():
            container.close()
            print(f"--- {container.name}\n{container.log()[-3000:]}")

    def start(self, name: str, *arguments: Any, **options: Any) -> Container:
        self.running[name] = Container(self.image, self.network, name, *arguments, **options)
        return self.running[name]

    def stop(self, *names: str) -> None:
        for name in names:
            self.assertEqual(self.running[name].stop(), 0, self.running[name].log())

    def rclone(self, variables: str, gateway: str, words: str) -> None:
        """variables: the text of s3.sh."""
        endpoint = f"export RCLONE_CONFIG_AREG_ENDPOINT=http://{self.network.addresses[gateway]}:7680"
        must(self.network.run(f"{variables}\n{endpoint}\nunset AWS_CA_BUNDLE; rclone --config '' --retries 1 {words}"))
        self.assertNotRegex(self.running[gateway].log(), ": 5.. in ", "rclone has hidden an error by its retries")

    def copy_more(self, variables: str, gateway: str) -> None:
        """Add files to the folder, copy it, and compare."""
        for size in 0, 100, 300_000, 9 << 20:
            (self.folder / self.chance.choice(["", "inner"]) / self.chance.randbytes(4).hex()).write_bytes(
                self.chance.randbytes(size))
        self.rclone(variables, gateway, f"copy {self.folder} areg:folder")
        self.compare(variables, gateway)

    def compare(self, variables: str, gateway: str) -> None:
        self.rclone(variables, gateway, f"check --download {self.folder} areg:folder")

    def run_application(self, variables: dict[str, str]) -> None:
        application = self.start("shop", ["sh", "-ec", APPLICATION], variables)
        self.assertEqual((application.wait(), application.log().strip()), (0, '{"count":"1"}'))


class Dev(ImageTest):
    def start_dev(self) -> str:
        """As the manual does. Returns the variables that it prints."""
        line = boxes(MANUAL.split("\n## One container for development\n")[1], "sh")[0].split("\ncurl")[0]
        variables = dict(re.findall(r"-e (\w+)=(\S+)", line))
        (target,) = re.findall(r"-v areg:(\S+)", line)
        self.assertEqual({f"{port}/tcp" for port in re.findall(r"-p \S+:(\d+)", line)}
                         - self.image.config["ExposedPorts"].keys(), set())
        volume = self.dir / "volume"
        volume.mkdir(exist_ok=True)
        os.chown(volume, USER, USER)  # An engine copies the owner of the image's folder.
        container = self.start("dev", line.split()[-1:], variables, [f"{volume}:{target}"])
        begun = time.monotonic()
        harness.wait_until(lambda: "AWS_SECRET_ACCESS_KEY" in container.log() or container.process.poll() is not None,
                           PATIENCE_S, "it prints its addresses")
        exports = "\n".join(re.findall("export .*", container.log()))
        exports = exports.replace("127.0.0.1", self.network.addresses["dev"])
        exports = f"AREG_DEV_TOKEN={variables['AREG_DEV_TOKEN']}\n{exports}\n"
        self.assertIn("<Name>photos</Name>", self.curl(exports, "/v1/me", "/"), container.log())
        seconds = time.monotonic() - begun
        print(f"both ports have served {seconds:.2f} s after the start")
        self.assertLess(seconds, 5)
        return exports

    def curl(self, exports: str, route: str, path: str, flags: str = "") -> str:
        """One request to each port."""
        script = f"""{exports}
            curl -fsS --noproxy '*' {flags} -H "Authorization: Bearer $AREG_TOKEN" $AREG_URL{route}
            curl -fsS --noproxy '*' {flags} --aws-sigv4 aws:amz:$AWS_REGION:s3 $AWS_ENDPOINT_URL{path} \\
                -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"""
        return must(self.network.run(script)).stdout.decode()

    def test_it_serves_within_five_seconds_and_finds_its_data_after_a_stop_and_a_kill(self) -> None:
        self.assertEqual(self.start("owner", ["stat", "-c", "%u", "/var/lib/areg"]).wait(), 0)
        self.assertEqual(self.running["owner"].log(), f"{USER}\n")
        exports = self.start_dev()
        for number in signal.SIGTERM, signal.SIGKILL:
            self.curl(exports, "/v1/kv/key", "/photos/key", f"-X PUT --data-binary {number.name}")
            self.assertEqual(self.running["dev"].stop(number) == 0, number == signal.SIGTERM)
            exports = self.start_dev()
            self.assertEqual(self.curl(exports, "/v1/kv/key", "/photos/key"), 2 * number.name)
        self.assertTrue(self.running["dev"].is_healthy())
        (words,) = re.findall("docker exec areg (.*?) +#", MANUAL)
        self.assertIn(b"healthy", must(self.running["dev"].execute(*words.split())).stdout)
        self.assertNotRegex(self.running["dev"].log(), " warn | error ")
        self.stop("dev")

    def test_the_bare_image_names_it(self) -> None:
        self.assertEqual(self.start("bare").wait(), 2)
        self.assertIn("IMAGE dev", self.running["bare"].log())


class Alone(ImageTest):
    def test_it_has_all_programs_and_no_compiler(self) -> None:
        script = "for name in areg areg-{gateway,lab,reconfig,s3} aregd; do $name --version || exit; done; ! type cc"
        shell = self.start("shell", ["bash", "-c", script])
        self.assertEqual(shell.wait(), 0, shell.log())
        self.assertEqual(list(self.image.config["Volumes"]), ["/var/lib/areg"])

    def test_variables_alone_set_up_a_host_with_keys_and_a_gateway(self) -> None:
        setup = self.dir / "setup"
        must(harness.run([harness.program("areg-reconfig"), "init", "--s3", "--code", "repl:1", "-o", setup, "s1@s1"]))

        def text(path: str) -> str:
            return (setup / path).read_text()

        host = self.start("s1", variables={
            "AREG_ID": "s1", "AREG_GENESIS_TEXT": text("s1/genesis.conf"),
            "AREG_SECURITY_SECRET_TEXT": text("s1/host.secret"), "AREG_SECURITY_ALLOW_TEXT": text("s1/allow.conf")})
        host.await_health()
        status = pathlib.Path(f"/proc/{host.pid()}/status").read_text()
        self.assertEqual(set(re.findall(r"\d+", " ".join(re.findall("^[UG]id:.*", status, re.M)))), {str(USER)})
        self.assertNotIn(b"_TEXT=", pathlib.Path(f"/proc/{host.pid()}/environ").read_bytes())

        def client(key: str) -> dict[str, str]:
            (seed,) = re.findall(r'"(tcp://.*?)"', text("admin/client.conf"))
            return {"AREG_SEEDS": seed, "AREG_SECURITY_SECRET_TEXT": text(key)}

        admin = self.start("admin", "areg-reconfig pool create s3 --objects --code repl:1 --force".split(),
                           client("admin/admin.secret"))
        self.assertEqual(admin.wait(), 0, admin.log())
        gateway = self.start("gateway", ["areg-s3", "serve"], client("gateway/s3-client.secret") | {
            "AREG_POOL": "s3", "AREG_S3_USERS_TEXT": text("gateway/s3-users.conf"), "AREG_S3_PLAIN_HTTP": "true"})
        gateway.await_health()
        self.copy_more(text("admin/s3.sh"), "gateway")
        self.stop("s1")
        harness.wait_until(lambda: not gateway.is_healthy(), PATIENCE_S, "the gateway is unhealthy without its host")
        self.assertIn(b"cannot read the pool", gateway.execute("areg-health").stdout)
        self.stop("gateway")

    def test_variables_alone_set_up_a_gateway_with_the_api(self) -> None:
        script = """cd /tmp; eval "$(areg-lab up -q -n 1 --api)"
            export AREG_GATEWAY_USERS_KEY_TEXT=$(<$AREG_GATEWAY_USERS_KEY) AREG_GATEWAY_PLAIN_HTTP=true
            exec env -u AREG_GATEWAY_USERS_KEY areg-entrypoint areg-gateway serve"""
        self.start("gateway", ["bash", "-ec", script]).await_health()
        must(self.network.run(f"curl -fs --noproxy '*' http://{self.network.addresses['gateway']}:7690/v1/health"))

    def test_a_file_and_its_text_together_are_refused(self) -> None:
        host = self.start("s1", variables={"AREG_GENESIS": "/a", "AREG_GENESIS_TEXT": "b"})
        self.assertEqual(host.wait(), 2)
        self.assertIn("remove one of them", host.log())


class Compose(ImageTest):
    def setUp(self) -> None:
        super().setUp()
        result = must(harness.run([tools() / "docker-compose", "config", "--format", "json"], cwd=SOURCE_DIR))
        self.assertEqual(result.stderr, b"")
        self.services = json.loads(result.stdout.replace(b"$$", b"$"))["services"]

    def volume(self, name: str) -> pathlib.Path:
        """It belongs to root when it is new."""
        (self.dir / "volumes" / name).mkdir(parents=True, exist_ok=True)
        return self.dir / "volumes" / name

    def start_service(self, name: str, *command: str) -> Container:
        service = self.services[name]
        self.assertEqual(service["image"], containers.IMAGE)
        mounts = [f"{self.volume(volume['source'])}:{volume['target']}" for volume in service["volumes"]]
        return self.start(name, command or service["command"], service.get("environment", {}), mounts,
                          service.get("user", ""), service.get("network_mode") != "none")

    def up(self, *absent: str) -> None:
        started = set(absent)

        def start(name: str) -> None:
            if name in started:
                return
            started.add(name)
            for other, need in self.services[name].get("depends_on", {}).items():
                start(other)
                if need["condition"] != "service_started":
                    self.assertEqual(need["condition"], "service_completed_successfully")
                    self.assertEqual(self.running[other].wait(), 0, self.running[other].log())
            self.start_service(name)

        for name in self.services:
            start(name)
        for name in self.services:
            if name not in absent and not self.services[name].get("healthcheck", {}).get("disable"):
                self.running[name].await_health()

    def admin(self, *command: str) -> tuple[int, str]:
        """Like docker compose run --rm admin."""
        container = self.start_service("admin", *command)
        return container.wait(), container.log()

    def await_status(self) -> None:
        harness.wait_until(lambda: self.admin("areg-reconfig", "status")[0] == 0, PATIENCE_S, "the cluster is healthy")

    def test_a_folder_survives_a_killed_host_a_restart_of_all_and_a_lost_volume(self) -> None:
        self.up()
        (words,) = re.findall(r'eval "\$\(docker compose run --rm -T admin (.*)\)"', MANUAL)
        variables = self.admin(*words.split())[1]
        port = self.services["gateway"]["ports"][0]
        self.assertIn(f"{port['host_ip']}:{port['published']}", variables)
        self.assertEqual(self.admin("areg-reconfig", "pool", "list")[1].count("ec:2+1"), 2)
        self.assertEqual(self.admin("areg", "put", "greeting", "hello")[0], 0)
        for name, keys in ("s1", ["host"]), ("gateway", ["gateway", "users"]):
            self.assertCountEqual([path.stem for path in self.volume(name).rglob("*.secret")], keys)
        self.copy_more(variables, "gateway")

        self.running["s2"].stop(signal.SIGKILL)
        self.copy_more(variables, "gateway")
        self.start_service("s2")  # The others must find it at its new address.
        self.await_status()
        self.running["s3"].stop(signal.SIGKILL)
        self.copy_more(variables, "gateway")

        self.stop("gateway", "s1", "s2")
        self.up("s1")  # The gateway starts although a host does not.
        self.compare(variables, "gateway")
        self.assertEqual(self.admin("areg", "get", "greeting"), (0, "hello"))
        self.start_service("s1")
        self.await_status()

        self.stop("gateway", "s1", "s2", "s3")
        shutil.rmtree(self.volume("s3"))
        self.up("s3")
        self.start_service("s3")
        rebuild = "areg-reconfig apply replace s3 s3"
        harness.wait_until(lambda: rebuild in self.admin("areg-reconfig", "status")[1], PATIENCE_S, rebuild)
        self.assertEqual(self.admin(*rebuild.split())[0], 0)
        self.await_status()
        self.stop("s1")
        self.compare(variables, "gateway")

    def add_application(self) -> None:
        section = MANUAL.split("\n### An application beside it\n")[1]
        words, file = boxes(section, "sh")[0].removeprefix("docker compose exec -T gateway ").split(">")
        (self.dir / file.strip()).write_bytes(must(self.running["gateway"].execute(*words.split())).stdout)
        (self.dir / "compose.override.yaml").write_text(boxes(section, "yaml")[0])
        shutil.copy(SOURCE_DIR / "compose.yaml", self.dir)
        result = must(harness.run([tools() / "docker-compose", "config", "--format", "json"], cwd=self.dir))
        self.run_application(json.loads(result.stdout)["services"]["shop"]["environment"])

    def test_an_application_uses_both_ports_as_the_manual_shows(self) -> None:
        self.up()
        self.assertEqual([port["target"] for port in self.services["gateway"]["ports"]], [7680, 7690])
        self.add_application()

    def test_volumes_that_were_made_for_s3_alone_get_the_api(self) -> None:
        script = self.services["keys"]["command"][-1].replace(" --api", "")
        script = re.sub(r"(?s)# Volumes of release.*(?=for name)", "", script)
        self.assertEqual(self.start_service("keys", "bash", "-euc", script).wait(), 0)
        self.assertFalse((self.volume("gateway") / "settings/gateway.conf").exists())
        self.up()
        self.add_application()
        self.copy_more(self.admin("cat", "setup/admin/s3.sh")[1], "gateway")

    def test_no_new_keys_are_made_for_volumes_that_belong_to_a_cluster(self) -> None:
        self.assertEqual(self.start_service("keys").wait(), 0)
        key = (self.volume("s1") / "settings/host.secret").read_text()
        shutil.rmtree(self.volume("admin"))
        self.assertEqual(self.start_service("keys").wait(), 1)
        self.assertIn("--no-deps", self.running["keys"].log())
        self.assertEqual((self.volume("s1") / "settings/host.secret").read_text(), key)


class Kubernetes(ImageTest):
    """A real API server takes the manual's commands. The test then starts the pods that it has stored."""

    def setUp(self) -> None:
        super().setUp()
        (self.dir / "tokens").write_text("secret,admin,admin,system:masters\n")
        must(harness.run(["openssl", "genrsa", "-out", self.dir / "accounts.pem", "2048"]))
        servers = [
            f"etcd --data-dir {self.dir}/etcd",
            f"kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {OUTSIDE} "
            f"--token-auth-file {self.dir}/tokens --service-account-key-file {self.dir}/accounts.pem "
            f"--service-account-signing-key-file {self.dir}/accounts.pem --service-account-issuer https://test "
            f"--service-cluster-ip-range 10.1.0.0/24 --cert-dir {self.dir}/tls",
        ]
        for server in servers:
            log = self.dir / f"{server.split()[0]}.log"
            machines.start(self.stack, [*self.network.enter, "sh", "-c", f"exec {tools()}/{server} >{log} 2>&1"])
        (self.dir / "configs").symlink_to(SOURCE_DIR / "configs")
        harness.wait_until(lambda: self.shell("kubectl get --raw /readyz").returncode == 0, PATIENCE_S, "it is ready")

    def shell(self, script: str) -> Any:
        flags = "--server https://127.0.0.1:6443 --insecure-skip-tls-verify --token secret --warnings-as-errors"
        return self.network.run(f'cd {self.dir}; export HOME=$PWD KUBECONFIG=/dev/null PATH={harness.BIN_DIR}:$PATH\n'
                                f'kubectl() {{ {tools()}/kubectl {flags} "$@"; }}\n{script}')

    def get(self, name: str, namespace: str = "areg") -> Any:
        return json.loads(must(self.shell(f"kubectl -n {namespace} get {name} -o json")).stdout)

    def make_volume(self, pod: str, name: str, spec: Any) -> pathlib.Path:
        """As the kubelet would, with the pod's fsGroup."""
        folder = self.dir / "pods" / pod / name
        if folder.exists():
            return folder
        folder.mkdir(parents=True)
        secret = next((volume.get("secret") for volume in spec["volumes"] if volume["name"] == name), None)
        for file, content in self.get(f"secret/{secret['secretName']}")["data"].items() if secret else ():
            (folder / file).write_bytes(base64.b64decode(content))
            (folder / file).chmod(secret["defaultMode"])
        for path in folder, *folder.iterdir():
            os.chown(path, 0, spec["securityContext"]["fsGroup"])
        folder.chmod(0o2755 if secret else 0o2775)
        return folder

    def start_pod(self, name: str, owner: Any) -> None:
        pod, spec = name.partition(".")[0], owner["spec"]["template"]["spec"]
        (box,) = spec["containers"]
        variables = {each["name"]: each.get("value", pod) for each in box["env"]}
        words = [re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], word) for word in box["args"]]
        mounts = [f"{self.make_volume(pod, mount['name'], spec)}:{mount['mountPath']}" for mount in box["volumeMounts"]]
        self.start(name, words, variables, mounts, "{runAsUser}:{runAsGroup}".format(**spec["securityContext"]))

    def await_probes(self, name: str, owner: Any) -> None:
        (box,) = owner["spec"]["template"]["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in box["ports"]}
        for probe in [box[key]["httpGet"] for key in box if key.endswith("Probe")]:
            script = (f"exec 3<>/dev/tcp/{self.network.addresses[name]}/{ports[probe['port']]}\n"
                      f"printf 'GET {probe['path']} HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3")
            harness.wait_until(lambda: b" 200 " in self.network.run(script).stdout, PATIENCE_S, f"{name}: {probe}")

    def add_application(self) -> None:
        section = MANUAL.split("\n### An application's pods\n")[1]
        add, create = boxes(section, "sh")[0].splitlines()
        words, file = add.partition(" -- ")[2].split(">")
        (self.dir / file).write_bytes(must(self.running["gateway"].execute(*words.split())).stdout)
        must(self.shell(f"{create}\necho {shlex.quote(boxes(section, 'yaml')[0])} | kubectl apply -f -"))
        (box,) = self.get("deploy/shop", "default")["spec"]["template"]["spec"]["containers"]
        secret = self.get(f"secret/{box['envFrom'][0]['secretRef']['name']}", "default")["data"]
        variables = {name: base64.b64decode(value).decode() for name, value in secret.items()}
        for each in box["env"]:  # The gateway's address stands in for that of a service.
            service, port = re.findall(r"//(.*)\.areg\.svc:(\d+)", each["value"])[0]
            (route,) = self.get(f"service/{service}")["spec"]["ports"]
            self.assertEqual(route["port"], int(port))
            variables[each["name"]] = f"http://gateway:{route['targetPort']}"
        self.run_application(variables)

    def test_the_manifests_are_accepted_and_their_pods_serve(self) -> None:
        setup, later = boxes(MANUAL.split("\n## Kubernetes\n")[1], "sh")[:2]
        must(self.shell(setup))
        # This warns, and so fails, if a pod would break the strictest standard for its security.
        must(self.shell("kubectl label namespace areg pod-security.kubernetes.io/warn=restricted\n"
                        "kubectl delete -k configs/kubernetes --wait=false; kubectl apply -k configs/kubernetes"))
        hosts, gateways, admins = map(self.get, ("statefulset/areg", "deploy/areg-s3", "deploy/areg-admin"))
        for selector, owner in ((self.get("pdb/areg")["spec"]["selector"]["matchLabels"], hosts),
                                (self.get("pdb/areg-s3")["spec"]["selector"]["matchLabels"], gateways),
                                (self.get("service/areg")["spec"]["selector"], hosts),
                                (self.get("service/areg-api")["spec"]["selector"], gateways),
                                (self.get("service/areg-s3")["spec"]["selector"], gateways)):
            self.assertEqual(selector, owner["spec"]["template"]["metadata"]["labels"])

        names = [f"areg-{i}.{hosts['spec']['serviceName']}.areg.svc" for i in range(hosts["spec"]["replicas"])]
        for name in names:
            self.start_pod(name, hosts)
        for name in names:
            self.await_probes(name, hosts)
        self.start_pod("admin", admins)
        for words in re.findall("exec deploy/areg-admin -- (.*)", later):
            must(self.running["admin"].execute(*words.split()))
        self.start_pod("gateway", gateways)
        self.await_probes("gateway", gateways)
        self.add_application()
        variables = (self.dir / "areg-setup/admin/s3.sh").read_text()
        for name in names:  # No name server keeps former addresses here, so this needs no pause.
            self.stop(name)
            self.copy_more(variables, "gateway")
            self.start_pod(name, hosts)
            self.await_probes(name, hosts)
        (box,) = gateways["spec"]["template"]["spec"]["containers"]
        must(self.running["gateway"].execute(*box["lifecycle"]["preStop"]["exec"]["command"]))
        self.stop("gateway")


if __name__ == "__main__":
    harness.main()
