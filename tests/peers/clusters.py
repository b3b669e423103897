"""A cluster that one of the scripts in this folder runs, and the load generator on it."""

import contextlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PEERS_TMP = Path(os.environ.get("PEERS_TMP") or ROOT / "build" / "peers").resolve()

Point = dict[str, Any]  # the figures of one measurement


def fail(message: str) -> NoReturn:
    print(f"bench: {message}", file=sys.stderr)
    sys.exit(2)


def run(*command: object, variables: dict[str, str] | None = None) -> str:
    words = list(map(str, command))
    result = subprocess.run(words, env=os.environ | (variables or {}), stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        fail(f"failed with exit code {result.returncode}: {' '.join(words)}\n{result.stdout}")
    return result.stdout


def preloadable(name: str) -> str:
    """Build a library of tests/cluster for LD_PRELOAD."""
    source, library = ROOT / f"tests/cluster/{name}.c", PEERS_TMP / f"{name}.so"
    if not library.exists() or library.stat().st_mtime < source.stat().st_mtime:
        run("cc", "-O2", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, source)
    return str(library)


@dataclass
class Cluster:
    """One cluster of a store's script."""

    peer: str
    name: str
    prefix: Path | None = None  # of areg's programs
    settings: dict[str, str] = field(default_factory=dict)  # environment variables: see the script's --help

    @property
    def data(self) -> Path:
        return PEERS_TMP / "run" / f"{self.peer}-{self.name}" / "data"

    def script(self, *arguments: object) -> str:
        variables = {"PEERS_TMP": str(PEERS_TMP), "CLUSTER": self.name, "TAG": self.name, "STORE": "disk"}
        return run(HERE / f"{self.peer}.sh", *arguments, variables=variables | self.variables())

    def variables(self) -> dict[str, str]:
        build = {"PREFIX": str(self.prefix), "LD_LIBRARY_PATH": f"{self.prefix}/lib"}
        return self.settings | (build if self.prefix else {})

    def command(self, program: str, *arguments: object) -> list[str]:
        variables = [f"{name}={value}" for name, value in self.variables().items()]
        return ["env", *variables, f"{self.prefix}/bin/{program}", *map(str, arguments)]

    def ask(self, program: str, *arguments: object) -> Any:
        """Run areg or areg-reconfig on this cluster; returns its JSON document."""
        plans = ["--plans", self.data / "plans"] if program == "areg-reconfig" else []
        return json.loads(run(*self.command(program, *arguments, *plans, "--json", "--seeds", self.seeds())))

    def lab(self, *arguments: object) -> list[str]:
        return self.command("areg-lab", *arguments, "--dir", self.data / "cluster")

    def seeds(self) -> str:
        return self.data.with_name("seeds").read_text().strip()

    def pids(self) -> list[int]:
        return list(map(int, self.script("pids").split()))

    def set_hosts(self, hosts: str, action: str) -> None:
        """Kill or start some of areg's hosts. From then on, the servers are those that run."""
        run(*self.lab("host", hosts, action))
        pids = [host["pid"] for host in json.loads(run(*self.lab("host", "--json")))["hosts"] if host["state"] == "up"]
        starts = (Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[19] for pid in pids)
        self.data.with_name("servers").write_text("".join(f"{pid} {start}\n" for pid, start in zip(pids, starts)))

    def measure(self, op: str, size: int, key_count: int, *flags: object) -> Point:
        line = self.script("measure", "-o", op, "-s", size, "-k", key_count, *flags)
        with open(PEERS_TMP / "compare.jsonl", "a") as results:
            results.write(line)
        point: Point = json.loads(line)
        return point | {"disk_bytes": point["disk_wr_b_op"] / len(self.pids())}

    def is_catching_up(self) -> bool:
        """After a start, areg's hosts compare all their keys, and too slowly to be seen by their CPU time."""
        if self.peer not in ("areg", "areg-slow"):
            return False
        ping = self.command("areg", "ping", "--json", "--seeds", self.seeds())  # It fails if a host is down.
        return b'"is_catching_up":true' in subprocess.run(ping, stdout=subprocess.PIPE).stdout

    def settle(self) -> None:
        """Wait until the servers have ended the work that follows a start or a load."""
        stats = [Path(f"/proc/{pid}/stat") for pid in self.pids()]

        def ticks() -> int:
            return sum(sum(map(int, stat.read_text().rpartition(") ")[2].split()[11:13])) for stat in stats)

        os.sync()
        for _ in range(240):
            before = ticks()
            time.sleep(0.5)
            if ticks() - before < 0.05 * os.sysconf("SC_CLK_TCK") and not self.is_catching_up():
                return

    @contextlib.contextmanager
    def running(self, keeps_data: bool = False) -> Iterator["Cluster"]:
        try:
            self.script("start")
            self.settle()
            yield self
        finally:
            if keeps_data:
                self.script("stop")
            else:
                self.script("down")

    def fresh(self) -> "contextlib.AbstractContextManager[Cluster]":
        self.script("down")
        return self.running()

    def filled(self, key_count: int, fill: Callable[["Cluster", int], None]) -> "Cluster":
        """Fill it, unless it was kept from an earlier run."""
        marker = self.data / "filled"
        if not marker.exists():
            print(f"filling {self.data}", file=sys.stderr)
            self.script("down")
            fill(self, key_count)
            marker.touch()
        return self


@contextlib.contextmanager
def all_fresh(clusters: dict[str, Cluster]) -> Iterator[dict[str, Cluster]]:
    with contextlib.ExitStack() as stack:
        yield {name: stack.enter_context(cluster.fresh()) for name, cluster in clusters.items()}


def seconds_of(*command: object) -> float:
    start = time.monotonic()
    run(*command)
    return time.monotonic() - start
