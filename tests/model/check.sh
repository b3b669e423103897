#!/usr/bin/env bash
# Checks the models in this folder with spin.
set -euo pipefail

usage() {
    cat <<'EOT'
usage: tests/model/check.sh [MODEL | BUG]

Without an argument, or with the name of one model: visit every state, and fail if an assertion is violated or the
search is incomplete. With the name of a bug: plant it, and fail unless the search finds it.

MODEL    BUG
decided  put-below-claim, cas-open-parent
host     ceiling-after-reply, start-forgets-ceiling, stop-forgets-bound, evicts-promise, claim-passes-a-commit
open     open-twice, forgets-promise
EOT
}

# `violated` is a word in the assertion that must find the bug.
violated=
case $* in
'') models=(decided host open) ;;
decided | host | open) models=("$1") ;;
put-below-claim | cas-open-parent) models=(decided) violated=decided ;;
ceiling-after-reply | start-forgets-ceiling | stop-forgets-bound | evicts-promise | claim-passes-a-commit)
    models=(host) violated=ruled_out
    ;;
open-twice) models=(open) violated=ballot ;;
forgets-promise) models=(open) violated=decided ;;
--help | -h) usage && exit 0 ;;
*) usage >&2 && exit 2 ;;
esac
command -v spin >/dev/null || { echo "model: spin is missing; run: scripts/setup.sh --tests" >&2 && exit 77; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")"/*.pml "$work"
cd "$work"

# cases MODEL: one line of definitions for each search.
cases() {
    case $1 in
    decided) printf '%s\n' -DBASE={INITIAL,NONE}' '-DIS_2_BLIND={false,true} ;;
    host) echo ;;
    open) printf '%s\n' -DRIVAL={1,4}' '-DIS_RIVAL_BLIND={false,true} ;;
    esac
}

# search MODEL [DEFINITION...]
search() {
    echo "model: $*"
    spin "${@:2}" -a "$1.pml"
    # -E: operations may stop anywhere. -b: the depth limit is an error.
    cc "$optimization" -w -DSAFETY -DNOREDUCE -DMEMLIM=3800 -o pan pan.c
    ./pan -E -b -n -m10000 "-w$hash_bits" | tee report
}

if [[ -n $violated ]]; then
    optimization=-O0 hash_bits=18
    read -ra definitions <<<"$(cases "${models[0]}")"
    search "${models[0]}" "${definitions[@]}" "-DPLANT_$(tr a-z- A-Z_ <<<"$1")"
    grep -q "assertion violated.*$violated" report || { echo "model: $1 was not found" >&2 && exit 1; }
    echo "model: $1 was found"
    exit
fi
optimization=-O2 hash_bits=24
for model in "${models[@]}"; do
    mapfile -t lines < <(cases "$model")
    for line in "${lines[@]}"; do
        read -ra definitions <<<"$line"
        search "$model" "${definitions[@]}"
        if ! grep -q 'errors: 0$' report || grep -q 'Search not completed' report; then
            [[ ! -f $model.pml.trail ]] || ./pan -r
            echo "model: an assertion is violated, or the search is incomplete" >&2
            exit 1
        fi
    done
done
echo "model: all states were visited, and all assertions hold"
