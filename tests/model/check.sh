#!/usr/bin/env bash
# Checks the models in this folder with spin.
set -euo pipefail

usage() {
    cat <<'EOT'
usage: tests/model/check.sh [MODEL | handoff-quick | BUG]

Without an argument, or with the name of one model: visit every state, and fail if an assertion is violated or the
search is incomplete. With the name of a bug: plant it, and fail unless the search finds it.
handoff-quick visits every state of the model handoff without forced trims.

MODEL    BUG
decided  put-below-claim, cas-open-parent
direct   direct-over-newer, direct-below-bound, direct-granted-early, direct-hands-off, direct-on-any-base,
         direct-delete
handoff  no-handoffs, handoff-not-stored, handoffs-on-f, handoff-dropped-early, handoff-not-seen, confirmed-not-seen,
         trimmed-has-no-handoffs, handoff-after-promise, hand-back-incomplete, trimmed-passes-promise,
         larger-tag-confirms
host     ceiling-after-reply, start-forgets-ceiling, stop-forgets-bound, evicts-promise, claim-passes-a-commit
open     open-twice, forgets-promise
EOT
}

# `violated` is a word in the assertion that must find the bug. `bug_case` is the line of cases() to plant it in.
violated='' bug_case=1 has_forced_trims=true has_get_data=true
case $* in
'') models=(decided direct handoff host open) ;;
decided | direct | handoff | host | open) models=("$1") ;;
handoff-quick) models=(handoff) has_forced_trims=false ;;
put-below-claim | cas-open-parent) models=(decided) violated=decided ;;
direct-over-newer | direct-below-bound | direct-granted-early | direct-hands-off | direct-on-any-base)
    models=(direct) violated='\(forms_chain\|stale_is_final\)'
    ;;
direct-delete) models=(direct) violated='\(forms_chain\|stale_is_final\)' bug_case=3 ;;
no-handoffs | handoff-not-stored | handoffs-on-f | handoff-dropped-early)
    models=(handoff) violated=keeps_k_fragments has_forced_trims=false has_get_data=false
    ;;
handoff-not-seen | confirmed-not-seen) models=(handoff) violated=read_finds_tag has_forced_trims=false ;;
trimmed-has-no-handoffs) models=(handoff) violated=read_finds_tag ;;
handoff-after-promise | hand-back-incomplete | trimmed-passes-promise)
    models=(handoff) violated=claim_finds_tag bug_case=2 has_forced_trims=false
    ;;
larger-tag-confirms) models=(handoff) violated=is_known_rightly bug_case=2 has_forced_trims=false ;;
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
    direct) printf '%s\n' -DSTART={WHOLE,HANDED_OFF,EMPTY}' '-DDELETE={0,2,3} ;;
    handoff)
        printf '%s\n' -DIS_DECIDED={false,true}" -DHAS_FORCED_TRIMS=$has_forced_trims -DHAS_GET_DATA=$has_get_data"
        ;;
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
    read -ra definitions <<<"$(cases "${models[0]}" | sed -n "${bug_case}p")"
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
