"""The files of configs/ for Prometheus and Grafana, and a real Prometheus that runs with them."""

import contextlib
import json
import pathlib
import re
import shutil
import string
import time
import urllib.parse
from collections.abc import Iterable, Iterator
from typing import Any

import harness
from harness import SOURCE_DIR

SAMPLE = SOURCE_DIR / "configs/prometheus/prometheus.yml"
RULES = SOURCE_DIR / "configs/prometheus/areg.rules.yml"
DASHBOARD = SOURCE_DIR / "configs/grafana/areg.json"
CLUSTER = "first"  # the label in SAMPLE


def dashboard_queries() -> list[str]:
    """The queries of all panels and variables, with values in place of the variables."""
    dashboard = json.loads(DASHBOARD.read_text())
    queries: list[str] = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    for variable in dashboard["templating"]["list"]:
        if match := re.fullmatch(r"label_values\((.*), \w+\)", variable["query"]):
            queries.append(match[1])
    values = {"cluster": CLUSTER, "instance": ".+", "__rate_interval": "1m"}
    return [string.Template(query).substitute(values) for query in queries]


class Prometheus:
    def __init__(self, address: str) -> None:
        self.address = address

    def get(self, path: str, **parameters: str) -> Any:
        status, body = harness.http_get(self.address, f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
        assert status == 200, f"{parameters}: {body}"
        return json.loads(body)["data"]

    def query(self, query: str) -> list[dict[str, Any]]:
        return list(self.get("query", query=query)["result"])

    def _alerts(self, query: str) -> set[str]:
        labels = [series["metric"] for series in self.query(query)]
        return {f"{alert['alertname']} {alert.get('member', alert.get('host', ''))}".strip() for alert in labels}

    def firing(self) -> set[str]:
        """Each alert's name, with its member or host if it has one: "AregMemberDown s4"."""
        return self._alerts('ALERTS{alertstate="firing"}')

    def since(self, moment: float, state: str = "firing") -> set[str]:
        """The alerts that were in this state at any time after a moment of time.monotonic()."""
        milliseconds = int((time.monotonic() - moment) * 1000) + 1
        return self._alerts(f'last_over_time(ALERTS{{alertstate="{state}"}}[{milliseconds}ms])')

    def texts(self) -> list[str]:
        """The annotations of the present alerts."""
        return [text for alert in self.get("alerts")["alerts"] for text in alert["annotations"].values()]

    def is_quiet(self) -> bool:
        """Whether the cluster is healthy, and no alert is firing."""
        return bool(self.query("cluster:areg_cluster_health:min == 0 unless on () ALERTS{alertstate='firing'}"))

    def failed_rules(self) -> list[dict[str, Any]]:
        return self.query("max_over_time(prometheus_rule_evaluation_failures_total[1d]) > 0")


@contextlib.contextmanager
def scrape(directory: pathlib.Path, targets: Iterable[str], gateways: Iterable[str] = ()) -> Iterator[Prometheus]:
    """A Prometheus with the sample configuration and these targets, once it has seen a healthy cluster."""
    server = Prometheus(f"127.0.0.1:{harness.free_port()}")
    settings, count = re.subn(r'\["10\.0\.0\.1:9600".*\]', json.dumps(list(targets)), SAMPLE.read_text())
    assert count == 1
    settings = settings.replace("targets: []  # the --metrics of each S3", f"targets: {json.dumps(list(gateways))}  #")
    settings += f'  - {{job_name: self, scrape_interval: 5s, static_configs: [{{targets: ["{server.address}"]}}]}}\n'
    (directory / SAMPLE.name).write_text(settings)
    shutil.copy(RULES, directory)
    process = harness.start([
        "sh", "-c", 'exec prometheus "$@" >"$0" 2>&1', str(directory / "prometheus.log"),
        f"--config.file={directory / SAMPLE.name}", f"--storage.tsdb.path={directory}/prometheus",
        f"--web.listen-address={server.address}",
    ])  # fmt: skip

    def is_ready() -> bool:
        with contextlib.suppress(OSError):
            return harness.http_get(server.address, "/-/ready")[0] == 200 and server.is_quiet()
        return False

    try:
        harness.wait_until(is_ready, 60, "Prometheus sees a healthy cluster")
        yield server
        assert not server.failed_rules(), f"a rule has failed: see {directory}/prometheus.log"
    finally:
        process.kill()
        process.communicate()
