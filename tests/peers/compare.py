"""Measure areg beside an earlier build, other stores and itself, and print the ratios beside their goals.

The sides take turns. A figure is the median of the rounds, and a ratio is the median of the rounds' ratios. CPU time is
for one operation, of the client and all servers. Clusters and results are in $PEERS_TMP (default: build/peers).
The exit code is 1 if a goal is missed, and 2 after an error.
"""

import argparse
import re
import shutil
import signal
import sys
from pathlib import Path

from cases import api, builds, changes, codes, combining, cores, features, headline, large_values, many_keys, objects
from cases import partitions, python, slow_hosts, stores, transactions
from clusters import HERE, PEERS_TMP, ROOT, run
from comparison import Comparison
from revision import prefix_of

MODULES = (builds, large_values, codes, slow_hosts, cores, features, python, transactions, combining, partitions,
           changes, objects, stores, headline, api, many_keys)  # fmt: skip
CASES = {
    name.removeprefix("case_"): case
    for module in MODULES
    for name, case in vars(module).items()
    if name.startswith("case_")
}
TARGETS = ("aregd", "areg", "areg-lab", "areg-reconfig", "areg-s3", "areg-gateway", "areg-links", "store_fill")


def words(text: str) -> list[str]:
    return text.split(",")


def counts(text: str) -> list[int]:
    return list(map(int, words(text)))


def sizes(text: str) -> list[int]:
    def size(word: str) -> int:
        if not (match := re.fullmatch(r"(\d+) ?(B?|KiB|MiB)", word)):
            raise argparse.ArgumentTypeError("a size has the form 256, 64KiB or 1MiB")
        return int(match[1]) << {"KiB": 10, "MiB": 20}.get(match[2], 0)

    return list(map(size, words(text)))


def make_parser() -> argparse.ArgumentParser:
    cases = "cases:\n" + "\n".join(f"  {name:14}{case.__doc__}" for name, case in CASES.items())
    parser = argparse.ArgumentParser(
        prog="scripts/bench.sh", description=__doc__, epilog=cases, formatter_class=argparse.RawTextHelpFormatter
    )
    add = parser.add_argument
    add("--cases", type=words, metavar="A,B", help="or all, for each one that can run here (default: matrix)")
    add("--against", metavar="REVISION|DIR", help="also measure this revision, or this build or installation")
    add("--quick", action="store_true", help="fewer and smaller loads, and other defaults: one round of 0.4 s")
    add("--repeat", type=int, metavar="N", help="rounds; the noisiest cases take a multiple (default: 3)")
    add("--run", type=float, dest="seconds", metavar="S", help="seconds of a measurement, or its unit (default: 3)")
    add("--sync", type=words, metavar="A,B", help="batch or none; only matrix uses a second one (default: batch,none)")
    add("--sizes", type=sizes, metavar="A,B", help="of the case matrix (default: 256,4KiB,64KiB,1MiB,4MiB)")
    add("--depths", type=counts, metavar="A,B", help="its outstanding operations (default: 1,16,64)")
    members = list(transactions.CODES_BY_HOSTS)
    add("--members", nargs="+", type=int, choices=members, default=members,
        help="hosts of areg and members of etcd, where these are equal (default: both)")  # fmt: skip
    add("--prefix", type=Path, metavar="DIR", help="the build directory to measure (default: build build/release)")
    add("--long", type=float, default=600, metavar="S", help="seconds of the case bytes (default: 600)")
    add("--keys", type=int, default=10**6, metavar="N", help="of cases with many keys (default: 1000000)")
    add("--registers", type=int, default=10**7, metavar="N", help="of the case host (default: 10000000)")
    loads, peers = list(stores.S3_LOADS), list(stores.S3_PEERS)
    add("--s3-sizes", nargs="+", choices=loads, default=loads, help="of the case s3 (default: all)")
    add("--s3-peers", nargs="*", choices=peers, default=peers, help="without a name: none (default: all)")
    add("--prepare", action="store_true", help="only fill the large clusters; this needs no idle machine")
    return parser


def lacking_cases(options: argparse.Namespace) -> dict[str, str]:
    """The cases that cannot run, with what each one needs."""
    lacking: dict[str, str] = {}
    if not shutil.which("etcd"):
        with_etcd = ("small", "mib", "keys", "headline", "api", "distance", "million", "five")
        lacking |= dict.fromkeys(with_etcd, "the packages etcd-server and etcd-client")
    if missing := [stores.S3_PEERS[peer] for peer in options.s3_peers if not shutil.which(stores.S3_PEERS[peer])]:
        lacking["s3"] = f"{' and '.join(missing)} in PATH; see {HERE / 'README.md'}"
    return lacking


def parse_options() -> argparse.Namespace:
    parser = make_parser()
    if parser.parse_args().quick:
        parser.set_defaults(repeat=1, seconds=0.4, sync="batch", sizes="256,64KiB,1MiB", depths="1,64")
    else:
        parser.set_defaults(repeat=3, seconds=3, sync="batch,none", sizes="256,4KiB,64KiB,1MiB,4MiB", depths="1,16,64")
    options = parser.parse_args()
    lacking = lacking_cases(options)
    if options.cases == ["all"] or (options.prepare and not options.cases):
        options.cases = [case for case in CASES if case not in lacking]
    options.cases = options.cases or ["matrix"]
    for case in options.cases:
        if case not in CASES:
            parser.error(f"unknown case {case}; the cases are: {' '.join(CASES)}")
        if case in lacking:
            parser.error(f"the case {case} needs {lacking[case]}")
    numbers = options.repeat, options.seconds, options.long, options.keys, options.registers
    if min(*numbers, *options.sizes, *options.depths) <= 0:
        parser.error("numbers must be above 0")
    if not set(options.sync) <= {"batch", "none"}:
        parser.error("--sync is batch, none or both")
    if options.prefix and not (options.prefix / "bin/aregd").exists():
        parser.error(f"{options.prefix} lacks bin/aregd")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    PEERS_TMP.mkdir(parents=True, exist_ok=True)
    options.against = options.against and prefix_of(options.against)
    if not options.prefix:
        run(ROOT / "scripts/build.sh", "release", *TARGETS)
    options.prefix = (options.prefix or ROOT / "build/release").resolve()
    bench = Comparison(options)
    many_keys.prepare(bench, options.cases)
    for count in options.members if "million" in options.cases else []:
        headline.filled_stores(bench, count)
    try:
        for case in [] if options.prepare else options.cases:
            CASES[case](bench)
    finally:
        bench.print_table()
    sys.exit(any(row[-1] == "missed" for row in bench.rows))


if __name__ == "__main__":
    main()
