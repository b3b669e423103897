#!/usr/bin/env python3
"""Makes the README's picture of the console, from a real cluster under load, with a host down and a changing code."""
import argparse
import contextlib
import importlib
import os
import pathlib
import shlex
import sys
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[1]
WIDTH, HEIGHT = 1248, 900
MARGIN = 16
KEY_COUNT = 5000
REPORT_COUNT = 20  # for the curves; one comes every 2 s
COUNT_REPORTS = 'return performance.getEntries().filter(({name}) => name.includes("v1/cluster")).length'
PICTURE_END = 'return Math.ceil(document.querySelector("#picture").getBoundingClientRect().bottom)'


def helper(name: str) -> Any:
    """A module of the cluster tests. They have no types."""
    return importlib.import_module(name)


def host_with_a_small_disk(folder: pathlib.Path) -> pathlib.Path:
    """An aregd whose disk is visibly filled by little data."""
    path = folder / "aregd"
    path.write_text(f'#!/bin/sh\nexec {shlex.quote(helper("harness").program("aregd"))} "$@" --quota 256MiB\n')
    path.chmod(0o755)
    return path


def fill(cluster: Any) -> None:
    for pool, count, size in ("default", KEY_COUNT, "4KiB"), ("objects", 400, "1MiB"):
        cluster.bench("--pool", pool, "--mix", "c", "--keys", count, "--value", size, "--depth", 8, "--ops", 1)


def photograph(cluster: Any, gateway: Any, page: Any, path: pathlib.Path) -> None:
    must = helper("harness").must
    fill(cluster)
    must(cluster.reconfig("apply", "--pool", "objects", "recode", "ec:7+4", "--rate", "700 KiB/s", "--no-wait"))
    cluster.kill("s8")
    cluster.bench_begin("--mix", "b", "--keys", KEY_COUNT, "--no-fill", "--rate", 300, "--depth", 8, "--run", "10m")
    page.open(gateway.url)
    page.fill("Token", gateway.users.admin)
    page.click("Log in")
    page.wait(lambda: page.run(COUNT_REPORTS) >= REPORT_COUNT, "the page has enough reports", 10 * REPORT_COUNT)
    page.find("[data-change]")
    page.find("[data-state=down]")
    page.resize(WIDTH, page.run(PICTURE_END) + MARGIN)
    page.screenshot(path)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default=ROOT / "build/dev/bin", help="the programs (default: build/dev/bin)")
    parser.add_argument("--output", type=pathlib.Path, default=ROOT / "docs/console.png",
                        help="the picture (default: docs/console.png)")
    arguments = parser.parse_args()
    os.environ["AREG_BIN_DIR"] = os.path.abspath(arguments.bin)
    sys.path.append(str(ROOT / "tests/cluster"))
    sys.dont_write_bytecode = True
    api, console = helper("api_harness"), helper("console_harness")
    if not console.HAS_BROWSER:
        sys.exit(f"screenshot: {console.NO_BROWSER}")
    with contextlib.ExitStack() as stack:
        aregd = host_with_a_small_disk(stack.enter_context(helper("harness").Workspace("screenshot")).dir)
        cluster = stack.enter_context(api.new_cluster(12, "ec:5+4", racks=3, machines=6, shards=8, objects=True,
                                                      spare=False, sync="batch", aregd=aregd))
        gateway = stack.enter_context(api.Gateway(api.Users(cluster, "repl:5"), s3=True))
        page = stack.enter_context(console.Browser(WIDTH, HEIGHT, ["--hide-scrollbars"]))
        photograph(cluster, gateway, page, arguments.output)
    print(f"{arguments.output}: {arguments.output.stat().st_size} bytes")


if __name__ == "__main__":
    main()
