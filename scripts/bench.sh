#!/usr/bin/env bash
# Measures areg and a bare loop over the same libraries alternately, and prints one table. Builds the release
# preset first; everything it writes is under build/bench/, and nothing is left running.
#   scripts/bench.sh [--quick] [--sizes 256,64KiB] [--depths 1,16,64] [--sync batch,none] [--repeat N] [--run SECONDS]
#                    [--cases matrix,threads,processes,large,beside,slow,python,decided,sealed,scrub,transactions]
#                    [--against REVISION]
set -euo pipefail
cd "$(dirname "$0")/.."

[[ ${1:-} =~ ^(-h|--help)$ ]] ||
    scripts/build.sh release areg areg-lab areg-reconfig aregd areg-bare areg-calls areg-links >&2
exec python3 -B tests/bench/compare.py --bin build/release/bin --dir build/bench "$@"
