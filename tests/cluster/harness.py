"""
Clusters of real processes for the tests below this folder.

Every test uses clusters of its own, on ports that were free, below the build tree, and bounds every wait. Nothing is
left running, whatever becomes of the test: a guard process ends the cluster when the test's own process is gone, and
programs that a test runs end with it.

Environment, set by CTest:
    PYTHONPATH           this folder
    AREG_BIN_DIR         where the programs are
    AREG_WORK_DIR        where directories of clusters are made
    AREG_TEST_SLOW       1: larger sizes, and the cases that are marked as slow
    AREG_TEST_SECONDS    how long tests put load on a cluster, instead of their own short times
    AREG_TEST_REGISTERS  how many registers test_reconfiguration_size.py moves, instead of its own few

With AREG_TEST_SECURE=1, clusters are closed: hosts have keys, and programs use an admin's key. `seeds` is then the path
of a settings file. The key files are named as by areg-lab up --secure.

AREG_SEED, if it is set, is what random choices of tests are made from; they print it.
"""

import contextlib
import copy
import ctypes
import http.client
import json
import os
import pathlib
import random
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

SOURCE_DIR = pathlib.Path(__file__).resolve().parents[2]
BIN_DIR = pathlib.Path(os.environ.get("AREG_BIN_DIR", SOURCE_DIR / "build/dev/bin"))
WORK_DIR = pathlib.Path(os.environ.get("AREG_WORK_DIR", tempfile.gettempdir()))
IS_SECURE = os.environ.get("AREG_TEST_SECURE") == "1"
IS_SLOW = os.environ.get("AREG_TEST_SLOW") == "1"

# It has led the test to this module. The programs that the test starts must not import from here.
os.environ.pop("PYTHONPATH", None)

COMMAND_SECONDS_MAX = 30  # for one command, unless its test says otherwise

slow = unittest.skipUnless(IS_SLOW, "needs AREG_TEST_SLOW=1")


def load_seconds(default):
    """How long to put load on a cluster: the test's own time, or AREG_TEST_SECONDS."""
    return float(os.environ.get("AREG_TEST_SECONDS", default))


def open_only(reason):
    """Decorates a test that cannot run with AREG_TEST_SECURE=1."""
    return unittest.skipIf(IS_SECURE, f"not with security on: {reason}")


def seeded_random():
    """Random choices that can be made again: AREG_SEED, which is printed."""
    seed = int(os.environ.get("AREG_SEED", random.getrandbits(32)))
    print(f"AREG_SEED={seed}", file=sys.stderr)
    return random.Random(seed)


def program(name):
    return str(BIN_DIR / name)


_LIBC = ctypes.CDLL(None)


def _end_with_parent(signal_number=signal.SIGTERM):
    pr_set_pdeathsig = 1
    _LIBC.prctl(pr_set_pdeathsig, signal_number)


def environment(seeds=None):
    """This process's, without what would lead programs to another cluster."""
    variables = {name: value for name, value in os.environ.items() if not name.startswith("AREG_")}
    if seeds:
        variables["AREG_SEEDS"] = seeds
    return variables


def run(arguments, seeds=None, stdin=b"", seconds_max=COMMAND_SECONDS_MAX, cwd=None):
    """Run a program to its end; the result has returncode, stdout and stderr (bytes). Too slow is an error."""
    return subprocess.run(
        arguments,
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment(seeds),
        timeout=seconds_max,
        cwd=cwd,
        preexec_fn=_end_with_parent,
    )


def start(arguments, seeds=None):
    """Start a program that ends with this process; its output is read with communicate()."""
    return subprocess.Popen(
        arguments,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment(seeds),
        preexec_fn=_end_with_parent,
    )


def must(result):
    """The same result, if the program has succeeded."""
    if result.returncode != 0:
        raise AssertionError(
            f"{' '.join(map(str, result.args))}: exit {result.returncode}\n"
            f"{result.stdout.decode(errors='replace')[-2000:]}{result.stderr.decode(errors='replace')[-4000:]}"
        )
    return result


def finish(process, seconds_max):
    """The result of a program that was started; too slow is an error."""
    try:
        stdout, stderr = process.communicate(timeout=seconds_max)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()
        raise
    return subprocess.CompletedProcess(process.args, process.returncode, stdout, stderr)


def next_line(pipe):
    """Read without a buffer, so that finish() gets the rest."""
    line = b""
    while not line.endswith(b"\n"):
        assert select.select([pipe], [], [], COMMAND_SECONDS_MAX)[0], f"no whole line: {line}"
        byte = os.read(pipe.fileno(), 1)
        assert byte, f"the output has ended: {line}"
        line += byte
    return line


def wait_until(claim, seconds_max, what):
    """Poll until claim() is true."""
    deadline = time.monotonic() + seconds_max
    while not claim():
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds_max} s: {what}")
        time.sleep(0.02)


def wait_for_progress(history, kinds=("read", "write"), seconds_max=20, client_count=1):
    """Wait until so many clients have each succeeded with an operation that began from now on."""
    now_ns = time.monotonic_ns()
    wait_until(history.exists, seconds_max, f"{history} is written")
    with open(history, "rb") as file:
        file.seek(0, os.SEEK_END)
        line = b""
        is_whole = False  # the end may be amid a line
        clients = set()

        def has_progressed():
            nonlocal line, is_whole
            while text := file.readline():
                line += text
                if not line.endswith(b"\n"):
                    continue
                operation = json.loads(line) if is_whole else {"status": "unknown"}
                line, is_whole = b"", True
                is_new = operation["status"] == "ok" and operation["start_ns"] > now_ns
                if is_new and operation["op"] in kinds:
                    clients.add(operation["client"])
                if len(clients) == client_count:
                    return True
            return False

        wait_until(has_progressed, seconds_max, f"an operation that succeeds, of {client_count} clients")


def http_get(address: str, path: str, method: str = "GET") -> tuple[int, str]:
    """The status and the body of a request to HOST:PORT."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=COMMAND_SECONDS_MAX)) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def scrape(address: str) -> dict[str, float]:
    """The samples of /metrics at HOST:PORT, by their names with their labels."""
    status, page = http_get(address, "/metrics")
    assert status == 200, page
    samples = (line.rsplit(" ", 1) for line in page.splitlines() if not line.startswith("#"))
    return {name: float(value) for name, value in samples}


_reservations = []  # descriptors
RESERVATION_COUNT_MAX = 256


def free_port():
    """
    A port of 127.0.0.1 that nobody listens on, outside of the range from which connections get theirs. A socket stays
    bound to it, so other tests and areg-lab skip it, also while its server is down. That server needs SO_REUSEADDR.
    """
    low = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    for _ in range(1000):
        port = random.randrange(10000, max(low, 11000))
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            _reservations.append(probe.detach())
        if len(_reservations) > RESERVATION_COUNT_MAX:
            os.close(_reservations.pop(0))
        return port
    raise AssertionError("no free port on 127.0.0.1")


def conda_programs(name, *packages):
    """Install from conda-forge into build/conda/NAME, unless that is done; returns the folder of the programs."""
    prefix = BIN_DIR.parents[1] / "conda" / name
    if not (prefix / "bin").exists():
        command = ["micromamba", "create", "-qy", "-p", prefix, "--override-channels", "-c", "conda-forge"]
        must(run([*command, *packages], seconds_max=900))
    return prefix / "bin"


def keygen(directory, name):
    """Make NAME.secret; returns the public key."""
    command = [program("areg-reconfig"), "keygen", name, "-o", f"{directory}/{name}.secret"]
    return must(run(command)).stdout.decode().strip()


def public_key(directory, name):
    """The public key in NAME.secret."""
    return re.search(r'public = "(\w+)"', (directory / f"{name}.secret").read_text())[1]


def write_keys(directory, hosts, is_closed=True):
    """Key files for these hosts and for "admin", and an allow.conf that lists them."""
    roles = dict.fromkeys(hosts, "host") | {"admin": "admin"}
    peers = [f'{{ name = "{name}"; key = "{keygen(directory, name)}"; role = "{roles[name]}"; }}' for name in roles]
    (directory / "allow.conf").write_text(f"closed = {str(is_closed).lower()};\npeers = ( {', '.join(peers)} );\n")


def key_flags(directory, host):
    """The flags of aregd for the files of write_keys()."""
    return ["--secret", f"{directory}/{host}.secret", "--allow", f"{directory}/allow.conf"]


class Workspace:
    """A directory below the build tree, kept only when the test in it has failed."""

    def __init__(self, name):
        WORK_DIR.mkdir(parents=True, exist_ok=True)
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix=f"{name}-", dir=WORK_DIR))

    def __enter__(self):
        return self

    def __exit__(self, error_type, error, traceback):
        if error_type is None:
            shutil.rmtree(self.dir, ignore_errors=True)
        else:
            print(f"what is left of it: {self.dir}", file=sys.stderr)


class Clients(Workspace):
    """Programs on a cluster; its creator sets `addresses` (id -> address) and `seeds`."""

    def __init__(self, name, bin_dir=BIN_DIR, secure=IS_SECURE):
        super().__init__(name)
        self.bin_dir = bin_dir
        self.is_secure = secure
        self.addresses = {}
        self.seeds = None
        self._children = []

    def __exit__(self, error_type, error, traceback):
        self.end_children()
        super().__exit__(error_type, error, traceback)

    def end_children(self):
        while self._children:
            child = self._children.pop()
            if child.poll() is None:
                child.kill()
            child.communicate()

    def with_programs(self, bin_dir):
        """The same cluster, for programs from elsewhere."""
        other = copy.copy(self)
        other.bin_dir = bin_dir
        return other

    def with_key(self, key, *hosts):
        """The same cluster, for programs that have the key file KEY.secret, and know these hosts (none: all)."""
        other = copy.copy(self)
        other.is_secure = True
        other.seeds = other.where(*hosts, key=key)
        return other

    def seed(self, host):
        """The address of a host, with its key if the cluster is secure."""
        return self.addresses[host] + (f"/{public_key(self.dir, host)}" if self.is_secure else "")

    def where(self, *hosts, key="admin"):
        """The `seeds` for a client that knows only these hosts (none: all), and has the key file KEY.secret."""
        seeds = [self.seed(host) for host in hosts or self.addresses]
        if not self.is_secure:
            return ",".join(seeds)
        with tempfile.NamedTemporaryFile("w", dir=self.dir, prefix=f"{key}-", suffix=".conf", delete=False) as file:
            file.write(f'seeds = {json.dumps(seeds)};\nsecurity = {{ secret = "{self.dir}/{key}.secret"; }};\n')
        return file.name

    def program(self, name):
        return str(self.bin_dir / name)

    def areg(self, *arguments, stdin=b"", seconds_max=COMMAND_SECONDS_MAX):
        """Run areg on this cluster."""
        return run([self.program("areg"), *map(str, arguments)], self.seeds, stdin, seconds_max)

    def areg_begin(self, *arguments):
        """Run it in the background; see finish()."""
        return self._begin([self.program("areg"), *map(str, arguments)])

    def _begin(self, arguments):
        child = start(arguments, self.seeds)
        self._children.append(child)
        return child

    def status(self):
        """What every host says of itself: id -> the host's row of `areg ping --json`."""
        document = json.loads(must(self.areg("ping", "--json")).stdout)
        return {host["id"]: host for host in document["hosts"]}

    def _reconfig(self, arguments):
        return [self.program("areg-reconfig"), *map(str, arguments), "--plans", str(self.dir / "plans")]

    def reconfig(self, *arguments, seconds_max=2 * COMMAND_SECONDS_MAX):
        """Run areg-reconfig on this cluster."""
        return run(self._reconfig(arguments), self.seeds, seconds_max=seconds_max)

    def reconfig_begin(self, *arguments):
        """Run it in the background; see finish()."""
        return self._begin(self._reconfig(arguments))

    def reconfig_elsewhere(self, hosts, *arguments, seconds_max=2 * COMMAND_SECONDS_MAX):
        """Run areg-reconfig as on a machine that has never seen this cluster, and is told only these hosts."""
        with tempfile.TemporaryDirectory(dir=self.dir) as machine:
            flags = ["--plans", f"{machine}/plans", "--seeds", self.where(*hosts)]
            command = [self.program("areg-reconfig"), *map(str, arguments), *flags]
            return run(command, seconds_max=seconds_max, cwd=machine)

    def shard(self):
        """The one shard of the cluster, as areg-reconfig status --json describes it."""
        result = self.reconfig("status", "--json")
        assert result.stdout, result.stderr
        (shard,) = json.loads(result.stdout)["shards"]
        return shard

    def members(self):
        """The ids of its members, in order."""
        return [member["id"] for member in self.shard()["config"]["members"]]

    def _bench(self, arguments):
        return [self.program("areg-lab"), "bench", "--json", "--seeds", self.seeds, *map(str, arguments)]

    def bench(self, *arguments, seconds_max=120):
        """Run areg-lab bench to its end; returns its document."""
        return json.loads(must(run(self._bench(arguments), seconds_max=seconds_max)).stdout)

    def bench_begin(self, *arguments):
        """Run areg-lab bench in the background; see bench_end()."""
        return self._begin(self._bench(arguments))

    def bench_end(self, child, seconds_max=120):
        """Let it begin no more operations; returns its document. SIGTERM is how one asks it to end early."""
        child.send_signal(signal.SIGTERM)
        return json.loads(must(finish(child, seconds_max)).stdout)

    def check(self, *histories, flags=()):
        """Run areg-lab check; returns its verdict's document, and fails unless it is linearizable."""
        return json.loads(must(run([self.program("areg-lab"), "check", "--json", *flags, *map(str, histories)])).stdout)


class Cluster(Clients):
    """A cluster that areg-lab runs. Use it in a with statement."""

    def __init__(self, hosts=5, code="rs:5,3", name="cluster", bin_dir=BIN_DIR, secure=IS_SECURE, **options):
        """options: delta, shards, sync, decided, metrics, racks, as areg-lab up takes them; spare=False spreads."""
        super().__init__(name, bin_dir, secure)
        self.ids = [f"s{i + 1}" for i in range(hosts)]
        self._up = [self.program("areg-lab"), "up", "--json", "-n", str(hosts), "--code", code, "--dir", str(self.dir)]
        for option, value in ({"spare": True} | options | {"secure": secure}).items():
            if value is not False:
                self._up += [f"--{option}"] if value is True else [f"--{option}", str(value)]
        self._guard = None

    def __enter__(self):
        # When this process ends, however it does, the guard reads the end of its input.
        down = '"$0" down -q --dir "$1"'
        lab = self.program("areg-lab")
        self._guard = subprocess.Popen(
            ["/bin/sh", "-c", f"cat >/dev/null; {down} || {{ sleep 1; {down}; }}", lab, str(self.dir)],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        try:
            document = json.loads(must(run(self._up, seconds_max=COMMAND_SECONDS_MAX + 10 * len(self.ids))).stdout)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        self.seeds = document["settings" if self.is_secure else "seeds"]
        self.addresses = {host["id"]: host["address"] for host in document["hosts"]}
        return self

    def __exit__(self, error_type, error, traceback):
        self.end_children()
        self._guard.stdin.close()
        self._guard.wait(timeout=COMMAND_SECONDS_MAX)
        super().__exit__(error_type, error, traceback)

    # Accidents. Each waits until it has happened; hosts are given by their ids, none means all.

    def _act(self, action, ids):
        must(run([self.program("areg-lab"), "host", ",".join(ids) or "all", action, "--dir", str(self.dir)]))

    def kill(self, *ids):
        """SIGKILL."""
        self._act("kill", ids)

    def stop(self, *ids):
        """SIGTERM."""
        self._act("stop", ids)

    def start_hosts(self, *ids):
        """Start them again with their data; returns when they are ready."""
        self._act("start", ids)

    def pause(self, *ids):
        """SIGSTOP."""
        self._act("pause", ids)

    def resume(self, *ids):
        """SIGCONT."""
        self._act("resume", ids)

    def add_hosts(self, *ids):
        """Start hosts that genesis does not name; returns the words that areg-reconfig takes them by."""
        added = must(run([self.program("areg-lab"), "host", ",".join(ids), "add", "--dir", str(self.dir)]))
        words = added.stdout.decode().split()
        self.addresses |= dict(word.split("@") for word in words)
        return words

    def hosts(self):
        """What areg-lab says of the processes: id -> state, pid, address."""
        listed = json.loads(must(run([self.program("areg-lab"), "host", "--json", "--dir", str(self.dir)])).stdout)
        return {host["id"]: host for host in listed["hosts"]}

    def metrics_addresses(self) -> dict[str, str]:
        """For a cluster with metrics=True: id -> HOST:PORT, which stays the same when the host restarts."""
        return {host: row["metrics"] for host, row in self.hosts().items()}

    def log(self, host):
        """What a host has said."""
        return (self.dir / f"{host}.log").read_text(errors="replace")

    def own_status(self, host):
        """A host's status as it logs it when it is told to: whether it is a member of anything or not."""
        status = None
        said_bytes = len(self.log(host))
        os.kill(self.hosts()[host]["pid"], signal.SIGUSR1)

        def is_said():
            nonlocal status
            for line in self.log(host)[said_bytes:].splitlines(keepends=True):
                if " status {" in line and line.endswith("\n"):
                    status = json.loads(line.split(" status ", 1)[1])
            return status is not None

        wait_until(is_said, 10, f"the status of {host}")
        return status


class Load:
    """Several processes that read and write, and record what they see, until end()."""

    def __init__(self, cluster, keys, clients=3, flags=(), bin_dirs=(BIN_DIR, BIN_DIR), mix="a", name="load",
                 start_seconds_max=20):
        """keys: flags of bench that say which there are; flags: others; bin_dirs: where each process's program is."""
        self._cluster = cluster
        self._client_count = clients
        self._has_conflicts = mix in ("f", "t")
        self.results = []
        self.histories = [cluster.dir / f"{name}-{i}.jsonl" for i in range(len(bin_dirs))]
        for history in self.histories:
            history.unlink(missing_ok=True)  # of a load before, in which nobody would see progress
        self.processes = [
            cluster.with_programs(bin_dir).bench_begin(
                "--mix", mix, *keys, "--clients", clients, "--first-client", i * clients, "--run", "1h", *flags,
                "--history", history,
            )
            for i, (bin_dir, history) in enumerate(zip(bin_dirs, self.histories))
        ]  # fmt: skip
        for history in self.histories:
            wait_for_progress(history, ["read"], start_seconds_max)  # there is none before all keys are written

    def wait_for_progress(self, seconds_max=20):
        """Until every process has read and written something that it had not begun yet."""
        for history in self.histories[len(self.results):]:
            for kind in ("read", "write"):
                wait_for_progress(history, [kind], seconds_max)

    def wait_for_every_client(self, seconds_max):
        """Until each client of every process has succeeded with something that it had not begun yet."""
        deadline = time.monotonic() + seconds_max
        for history in self.histories:
            wait_for_progress(history, seconds_max=deadline - time.monotonic(), client_count=self._client_count)

    def signal(self, number):
        """To all of the processes."""
        for bench in self.processes:
            bench.send_signal(number)

    def end_first(self):
        """End the first process that still runs."""
        self.results.append(self._cluster.bench_end(self.processes[len(self.results)]))

    def end(self):
        """The verdict; that an operation has failed, or is of unknown outcome, is an error, too."""
        while len(self.results) < len(self.processes):
            self.end_first()
        for result in self.results:
            for kind in "read", "write", "update", "txn", "multi":
                assert result[kind]["failed"] + result[kind]["unknown"] == 0, (self.histories, kind, result[kind])
        # A history shows a conflict as a failure.
        verdict = self._cluster.check(*self.histories, flags=[] if self._has_conflicts else ["--expect-no-failures"])
        assert verdict["linearizable"]
        return verdict


def read_history(path):
    """The operations of a history, as dictionaries; versions as tuples that compare like tags."""
    operations = []
    for line in pathlib.Path(path).read_text().splitlines():
        operation = json.loads(line)
        if operation["version"] is not None:
            z, writer = operation["version"].split(".")
            operation["version"] = (int(z), int(writer, 16))
        operations.append(operation)
    return operations


def write_genesis(
    path, addresses, code="rs:5,3", delta=8, shards=1, decided=False, more_pools=(), on=None, transactional=False
):
    """
    A genesis.conf with a default pool on all of these hosts: id -> the address that clients are told.
    more_pools: the text of each further pool. on: the hosts of the default pool, if not all.
    """
    flag = " transactional = true;" if transactional else " decided = true;" if decided else ""
    others = "".join(f", {pool}" for pool in more_pools)
    hosts = ",\n".join(f'    {{ id = "{host}"; addr = "{address}"; }}' for host, address in addresses.items())
    members = ", ".join(f'"{host}"' for host in on or addresses)
    pathlib.Path(path).write_text(
        f'cluster = "test-{random.getrandbits(32):08x}";\nhosts = (\n{hosts}\n);\n'
        f'pools = ( {{ name = "default"; prefix = ""; code = "{code}"; delta = {delta}; shards = {shards};\n'
        f"            on = [ {members} ];{flag} }}{others} );\n"
    )


class Aregd:
    """
    One aregd as a child of the test, for those who need what areg-lab does not offer: an address in genesis that is
    not the one listened on, so that a proxy can stand between. Use it in a with statement.
    """

    def __init__(self, genesis, host_id, data_dir, listen, *flags, bin_dir=BIN_DIR):
        self.log_path = pathlib.Path(f"{data_dir}.log")
        self._arguments = [
            str(bin_dir / "aregd"), "--genesis", str(genesis), "--id", host_id, "--data", str(data_dir),
            "--listen", listen, *flags,
        ]  # fmt: skip
        self.process = None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        """Returns when it is ready."""
        self.await_ready(self.begin())

    def begin(self) -> int:
        """Start it without waiting; returns the argument of await_ready()."""
        read_fd, write_fd = os.pipe()
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self._arguments, "--ready-fd", str(write_fd)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env=environment(),
                pass_fds=[write_fd],
                preexec_fn=lambda: _end_with_parent(signal.SIGKILL),  # it may be stopped
            )
        os.close(write_fd)
        return read_fd

    def await_ready(self, read_fd: int) -> None:
        with open(read_fd, "rb") as ready:
            line = ready.readline()
        if line != b"ready\n":
            self.kill()
            raise AssertionError(f"not ready: {self.log_path.read_text(errors='replace')[-2000:]}")

    def set_quota(self, settings: pathlib.Path, quota: str) -> None:
        """Replace its settings file, and tell it to read the file. It does not wait."""
        settings.write_text(f'storage = {{ quota = "{quota}"; }};\n')
        self.process.send_signal(signal.SIGHUP)

    def stop(self):
        """SIGTERM; returns its exit code."""
        self.process.terminate()
        return self.process.wait(COMMAND_SECONDS_MAX)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class Newcomer(Aregd):
    """A host that is not in genesis."""

    def __init__(self, cluster, host_id, *flags):
        super().__init__("", host_id, cluster.dir / f"new-{host_id}", "")
        self.address = f"tcp://127.0.0.1:{free_port()}"
        self.word = f"{host_id}@{self.address}"
        if cluster.is_secure:
            name = f"new-{host_id}-{self.address.rpartition(':')[2]}"
            must(cluster.reconfig("allow", "add", host_id, keygen(cluster.dir, name), "--role", "host"))
            flags = (*flags, "--secret", f"{cluster.dir}/{name}.secret")
        seeds = ",".join(map(cluster.seed, cluster.ids))
        self._arguments = [
            program("aregd"), "--join", seeds, "--id", host_id, "--sync", "none",
            "--data", str(cluster.dir / f"new-{host_id}"), "--listen", self.address, *flags,
        ]  # fmt: skip


def admit(cluster: Clients, name: str, role: str, *flags: str) -> Clients:
    """List a new key at all hosts; returns the programs that use it."""
    must(cluster.reconfig("allow", "add", name, keygen(cluster.dir, name), "--role", role, *flags))
    wait_until(lambda: len({host["status"]["security"]["list"] for host in cluster.status().values()}) == 1, 30,
               "all hosts have the same allow-list")  # fmt: skip
    return cluster.with_key(name)


def rot(path: pathlib.Path, marker: bytes) -> int:
    """Flip a bit wherever the file has the marker; returns the number of places."""
    with open(path, "r+b") as file:
        places = [match.end() - 1 for match in re.finditer(re.escape(marker), file.read())]
        for place in places:
            file.seek(place)
            file.write(bytes([marker[-1] ^ 0x10]))
    return len(places)


def main():
    """Run the tests of the calling file."""
    unittest.main(verbosity=2)


def start_genesis(stack, cluster, addresses, *flags, listen=None, **options):
    """
    A new cluster: an Aregd for each host, by its id, until the stack ends. They listen at their addresses, or at those
    in `listen`. Sets the addresses and seeds of `cluster`, a Clients. options: as write_genesis() takes them.
    """
    genesis = cluster.dir / "genesis.conf"
    write_genesis(genesis, addresses, **options)
    if cluster.is_secure:
        write_keys(cluster.dir, addresses)
    cluster.addresses = addresses
    cluster.seeds = cluster.where()
    hosts = {}
    for host, address in (listen or addresses).items():
        data = cluster.dir / host
        data.mkdir()
        keys = key_flags(cluster.dir, host) if cluster.is_secure else []
        hosts[host] = Aregd(genesis, host, data, address, *flags, *keys)
        stack.callback(hosts[host].kill)
        if not listen:
            hosts[host].start()
    if listen:  # Behind a proxy, a missing host looks silent. One by one, each host would wait for the next in vain.
        for aregd, read_fd in [(aregd, aregd.begin()) for aregd in hosts.values()]:
            aregd.await_ready(read_fd)
    return hosts


def connection_counts(pid, addresses):
    """How many TCP connections a process has to each of these addresses of 127.0.0.1."""
    sockets = set()
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            sockets.add(os.readlink(link))
    rows = [line.split() for line in pathlib.Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    ports = {row[9]: int(row[2].rpartition(":")[2], 16) for row in rows if f"socket:[{row[9]}]" in sockets}
    return [list(ports.values()).count(int(address.rpartition(":")[2])) for address in addresses]
