#!/usr/bin/env bash
# Checks decided.pml with spin.
set -euo pipefail

usage() {
    cat <<'EOT'
usage: tests/model/check.sh [put-below-claim | cas-open-parent]

Without an argument: visit every state of the model, and fail if an assertion is violated or the search is incomplete.
With the name of a bug: plant it, and fail unless the search finds it.
EOT
}

case $* in
'') plant=NONE optimization=-O2 ;;
put-below-claim) plant=PUT_BELOW_CLAIM optimization=-O0 ;;
cas-open-parent) plant=CAS_OPEN_PARENT optimization=-O0 ;;
--help | -h) usage && exit 0 ;;
*) usage >&2 && exit 2 ;;
esac
command -v spin >/dev/null || { echo "model: spin is missing; run: scripts/setup.sh --tests" >&2 && exit 77; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")/decided.pml" "$work"
cd "$work"

# search BASE IS_2_BLIND
search() {
    echo "model: BASE=$1 IS_2_BLIND=$2"
    spin "-DPLANT_$plant" "-DBASE=$1" "-DIS_2_BLIND=$2" -a decided.pml
    # -E: operations may stop anywhere. -b: the depth limit is an error.
    cc "$optimization" -w -DSAFETY -DNOREDUCE -DMEMLIM=3800 -o pan pan.c
    ./pan -E -b -n -m10000 | tee report
}

if [[ $plant != NONE ]]; then
    search INITIAL false
    grep -q 'assertion violated.*decided' report || { echo "model: $1 was not found" >&2 && exit 1; }
    echo "model: $1 was found"
    exit
fi
for base in INITIAL NONE; do
    for is_blind in false true; do
        search $base $is_blind
        if ! grep -q 'errors: 0$' report || grep -q 'Search not completed' report; then
            [[ ! -f decided.pml.trail ]] || ./pan -r
            echo "model: an assertion is violated, or the search is incomplete" >&2
            exit 1
        fi
    done
done
echo "model: all states were visited, and all assertions hold"
