"""What a feature costs, beside the same load without it."""

import contextlib
import json
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import PEERS_TMP, Cluster, Point, all_fresh, fail, run, seconds_of
from comparison import Comparison, column, key_count_for, only, size_text

# ---------------------------------------------------------------- sealed connections

CIPHERS = ("ipsec-mb", "openssl")


def is_available(cluster: Cluster) -> bool:
    command = cluster.command("areg-lab", "shell", "-q", "-n", 1, "--secure", "--", "true")
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0:
        print(f"bench: {cluster.name} is left out: {result.stderr.strip()}", file=sys.stderr)
    return result.returncode == 0


def open_to_all(cluster: Cluster) -> None:
    """The hosts keep their keys, but clients come without one."""
    cluster.ask("areg-reconfig", "secure", "--open")
    hosts = json.loads(run(*cluster.lab("host", "--json")))["hosts"]
    cluster.data.with_name("seeds").write_text(",".join(host["address"] for host in hosts))


def first_get(cluster: Cluster) -> Point:
    return {"ms": 1e3 * seconds_of(*cluster.command("areg", "get", "first", "--seeds", cluster.seeds()))}


def case_sealed(bench: Comparison) -> None:
    """sealed connections with each cipher library, and open ones to hosts with keys: beside hosts without keys"""
    sealed = {cipher: bench.areg(cipher, UP="--secure", AREG_CIPHER=cipher) for cipher in CIPHERS}
    keyed = {"keyed": bench.areg("keyed", UP="--secure")}
    keyed |= {cipher: cluster for cipher, cluster in sealed.items() if is_available(cluster)}
    with all_fresh(keyed | {"open": bench.areg("open")}) as clusters:
        open_to_all(clusters["keyed"])
        for size, outstanding in ((256, 64), (1 << 20, 1), (1 << 20, 16)):
            for cluster in clusters.values():
                cluster.measure("fill", size, key_count_for(size), "-c", 8)
            for op in ("put", "get"):
                results = bench.load(clusters, op, size, key_count_for(size), "-c", outstanding)
                for side in keyed:
                    case = f"{op} {size_text(size)}, {outstanding} outstanding, {side}"
                    bench.add_sides(case, "CPU ms", "cpu_ms_op", only(results, side, "open"))
        for cluster in clusters.values():
            cluster.ask("areg", "put", "first", "value")
        results = bench.in_turns(clusters, first_get, times=10)
        for side in keyed:
            bench.add_sides(f"a new process with one get, {side}", "ms", "ms", only(results, side, "open"))


# ---------------------------------------------------------------- scrub

# Sizes of the values for the scrub to read, and how many it reads in a second. At 192 KiB it reads the most bytes.
SCRUBBED = ((256, 2000), (16 << 10, 1000), (192 << 10, 320), (1 << 20, 60))
SCRUB_SPARE_SECONDS = 3


def threads_cpu_ns(cluster: Cluster, name: str) -> int:
    """Of the hosts' threads whose names begin with `name`."""
    threads = [thread for pid in cluster.pids() for thread in Path(f"/proc/{pid}/task").iterdir()]
    named = [thread for thread in threads if (thread / "comm").read_text().startswith(name)]
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in named)


def case_scrub(bench: Comparison) -> None:
    """puts of 256 B while all hosts scrub: beside puts while none does"""

    def put(is_scrubbing: bool) -> Point:
        if is_scrubbing:
            cluster.ask("areg-reconfig", "scrub", "--no-wait")
        scrub_ns, all_ns = threads_cpu_ns(cluster, "aregd scrub"), threads_cpu_ns(cluster, "")
        point = cluster.measure("put", 256, 1024, "-c", 64, "-t", bench.options.seconds)
        share = (threads_cpu_ns(cluster, "aregd scrub") - scrub_ns) / (threads_cpu_ns(cluster, "") - all_ns)
        if is_scrubbing:
            hosts = cluster.ask("areg-reconfig", "status")["hosts"]
            if not all(host["status"]["scrub"]["is_running"] for host in hosts):
                fail("a scrub ended before the load did")
            cluster.ask("areg-reconfig", "scrub")
        return point | {"percent": 100 * share * point["srv_ms_op"] / point["cpu_ms_op"]}

    for size, per_second in SCRUBBED:
        with bench.areg("scrub").fresh() as cluster:
            count = int(per_second * (bench.options.seconds + SCRUB_SPARE_SECONDS))
            cluster.measure("fill", size, count, "-c", 16, "-K", "a/")  # The scrub begins with these.
            put(is_scrubbing=False)
            results = bench.in_turns({"scrub": True, "no scrub": False}, put)
        case = f"put 256 B, 64 outstanding, during a scrub of {size_text(size)}"
        bench.add_sides(case, "CPU ms", "cpu_ms_op", results)
        bench.add(case, "% of the CPU in scrub threads", column(results["scrub"], "percent"))


# ---------------------------------------------------------------- scrapers

STALLED_SCRAPER_COUNT = 100  # for each host


@contextlib.contextmanager
def scraped(addresses: list[str]) -> Iterator[None]:
    """Each address has scrapers that never read, and is scraped once a second."""
    is_over = threading.Event()

    def scrape() -> None:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        while not is_over.is_set():
            for address in addresses:
                with direct.open(f"http://{address}/metrics", timeout=30) as page:
                    page.read()
            is_over.wait(1)

    with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
        for address in addresses * STALLED_SCRAPER_COUNT:
            host, port = address.rsplit(":", 1)
            client = stack.enter_context(socket.socket())
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)  # A page does not fit.
            client.settimeout(30)
            client.connect((host, int(port)))
            with contextlib.suppress(ConnectionError):  # The host may have replaced it already.
                client.sendall(b"GET /metrics HTTP/1.1\r\nHost: areg\r\n\r\n")
        scraper = pool.submit(scrape)
        try:
            yield
        finally:
            is_over.set()
        scraper.result()


def case_scrapers(bench: Comparison) -> None:
    """the clients' p99 with 100 stalled scrapers on each host: beside none"""

    def measure(addresses: list[str]) -> Point:
        with scraped(addresses):
            return cluster.measure(op, 4096, 1000, "-c", 4, "-a", 0, "-t", bench.options.seconds)

    with bench.areg("scrapers", UP="--metrics").fresh() as cluster:
        cluster.measure("fill", 4096, 1000, "-c", 8)
        addresses = [host["metrics"] for host in json.loads(run(*cluster.lab("host", "--json")))["hosts"]]
        for op in ("get", "put"):
            results = bench.in_turns({"scraped": addresses, "alone": []}, measure, times=7)
            bench.add_sides(f"{op} 4 KiB, 4 threads, with scrapers", "p99 ms", "p99_ms", results, at_most=1.1)


# ---------------------------------------------------------------- more hosts


def case_hosts(bench: Comparison) -> None:
    """CPU for an operation with 24 hosts: beside 5 hosts"""

    def put_and_get(cluster: Cluster) -> Point:
        points = [cluster.measure(op, 4096, 200, "-c", 1, "-t", bench.options.seconds / 2) for op in ("put", "get")]
        return {"cpu_ms_op": sum(column(points, "cpu_ms_op")) / 2}

    sides = {f"{count} hosts": bench.areg(f"hosts-{count}", HOSTS=str(count), UP="--shards 64") for count in (24, 5)}
    with all_fresh(sides):
        for cluster in sides.values():
            cluster.measure("fill", 4096, 200, "-c", 8)
            cluster.settle()
        results = bench.in_turns(sides, put_and_get, times=7)  # The ratio of a single round varies by about 0.1.
    bench.add_sides("put and get 4 KiB, one at a time, 24 hosts", "CPU ms", "cpu_ms_op", results, at_most=1.3)


def loopback_bytes() -> int:
    """With the headers of TCP and IP."""
    return int(Path("/sys/class/net/lo/statistics/tx_bytes").read_text())


def idle_traffic(bench: Comparison, host_count: int) -> list[float]:
    """In kB/s for each host. The first rounds may contain the surveys that follow a start."""
    seconds, rates = 4 * bench.options.seconds, []
    with bench.areg("idle", HOSTS=str(host_count), UP=f"--shards {4 * host_count}", SYNC="none").fresh():
        for _ in range(bench.options.repeat):
            before = loopback_bytes()
            time.sleep(seconds)
            rates.append((loopback_bytes() - before) / seconds / host_count / 1e3)
    return rates


def case_idle(bench: Comparison) -> None:
    """the traffic of an idle host among 64: beside one among 32; nothing else may use the loopback interface"""
    count = 5 if bench.options.quick else 32
    few, many = idle_traffic(bench, count), idle_traffic(bench, 2 * count)
    bench.add(f"an idle host among {count}", "kB/s", few, at_most=62.5)
    # In a small cluster, each host talks to all others.
    goal = {} if bench.options.quick else {"at_most": 1.2}
    bench.add(f"an idle host among {2 * count}", "kB/s", many, (f"among {count}", few), **goal)


# ---------------------------------------------------------------- export and import


def case_backup(bench: Comparison) -> None:
    """export and import of --keys values of 1 KiB and a thousandth as many of 1 MiB, once: beside gets and puts"""
    counts = {1 << 10: bench.options.keys, 1 << 20: max(1, bench.options.keys // 1000)}

    def pass_seconds(cluster: Cluster, op: str) -> float:
        return sum(float(cluster.measure(op, size, count, "-c", 64)["secs"]) for size, count in counts.items())

    def add(cluster: Cluster, title: str, usual: tuple[str, list[float]], *words: object) -> None:
        seconds = seconds_of(*cluster.command("areg", *words, "-q", "--timeout", "60s", "--seeds", cluster.seeds()))
        bench.add(f"{title}, {bench.options.keys:,} keys", "seconds", [seconds], usual, at_most=1.43)

    target = bench.areg("import", CODE="repl:3", UP="--shards 4")
    with tempfile.TemporaryDirectory(dir=PEERS_TMP) as folder:
        with bench.areg("export").fresh() as source:
            pass_seconds(source, "fill")
            gets = ("gets", [pass_seconds(source, "scan")])
            add(source, "export", gets, "export", "-o", f"{folder}/full")
            add(source, "export --since", gets, "export", "--since", f"{folder}/full", "-o", f"{folder}/second")
        with target.fresh():
            puts = ("puts", [pass_seconds(target, "fill")])
        with target.fresh():
            add(target, "import", puts, "import", f"{folder}/full")


def case_instant(bench: Comparison) -> None:
    """export --consistent of --keys values, beside 1,000 writes a second: beside a usual export"""
    keys = "--keys", bench.options.keys, "--value", 100, "--mix", "w"

    def export(flags: list[str]) -> Point:
        load = cluster.lab("bench", "--json", *keys, "--no-fill", "--rate", 1000, "--depth", 256, "--run", "1h")
        with subprocess.Popen(load, stdout=subprocess.PIPE) as writers:
            try:
                start = time.monotonic()
                report = cluster.ask("areg", "export", "-q", "-o", f"{folder}/full", *flags)
                seconds = time.monotonic() - start
            finally:
                writers.terminate()
            writes = json.loads(writers.communicate()[0])["write"]
        if report["values"] != bench.options.keys:
            fail(f"the export has {report['values']} values")
        return {"seconds": seconds, "pause_ms": report["pause_ms"], "ms": writes["max_ns"] / 1e6,
                "failed": writes["failed"] + writes["unknown"]}  # fmt: skip

    with tempfile.TemporaryDirectory(dir=PEERS_TMP) as folder:
        with bench.areg("instant", UP="--transactional --shards 16").fresh() as cluster:
            fill = "--no-fill", "--dist", "in-turn", "--ops", bench.options.keys, "--timeout", "60s"
            run(*cluster.lab("bench", *keys, *fill, "--clients", 1, "--depth", 512))
            cluster.settle()
            flags: dict[str, list[str]] = {"consistent": ["--consistent"], "usual": []}
            sides = bench.in_turns(flags, export)
    bench.add_sides(f"export --consistent, {bench.options.keys:,} keys", "seconds", "seconds", sides, at_most=1.5)
    bench.add_sides("the slowest write meanwhile", "ms", "ms", sides)
    bench.add("its pause", "ms", [max(column(sides["consistent"], "pause_ms"))], at_most=1000)
    bench.add("writes that failed meanwhile", "count", [sum(column(sides["consistent"], "failed"))], at_most=0)
