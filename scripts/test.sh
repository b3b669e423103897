#!/usr/bin/env bash
# Runs every test from a fresh checkout: installs what is missing, builds, tests. The last line is the summary of all
# runs together; any failure makes the exit code 1.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

usage() {
    cat <<'EOT'
usage: scripts/test.sh [--preset NAME]... [--quick | --secure | --full | --soak]
       scripts/test.sh [--secure] TEST...

With TEST: run the tests whose names contain TEST in the dev build, and show their output. A long test or a soak runs
only if TEST is its whole name. To list all tests, run: ctest --preset dev -C all -N

Without arguments: run the suite in the dev build, then its relevant tests with the address, undefined-behaviour and
thread sanitizers. The release preset is built, too, because its optimisation reveals more warnings. Later builds and
the tests that only compute run in the background, at a low priority; their results come last.

  --preset NAME  only this preset (see CMakePresets.json); may be repeated
  --quick        only the tests without real clusters (default preset: dev)
  --secure       only the tests of real clusters, with keys and sealed connections (default preset: dev)
  --full         the suite, then the long tests, which take hours. Some need root, Debian's archive or micromamba.
                 After a failure or an interruption, the next run on the same commit skips the tests that have passed.
                 The logs are in build/full/
  --soak         only the soaks, each for AREG_TEST_SECONDS (default: 3600): the simulator with new seeds, real
                 clusters with network faults, random handshakes, the alerts in a real Prometheus, and, for twice that
                 time, every feature at once under faults and changes
EOT
}

arguments=("$@")
presets=()
names=()
mode=suite
is_background=
while (($#)); do
    case $1 in
    --preset)
        [[ $# -ge 2 ]] || { usage >&2 && exit 2; }
        presets+=("$2")
        shift
        ;;
    --quick | --secure | --full | --soak)
        [[ $mode == suite || $mode == "${1#--}" ]] || { usage >&2 && exit 2; }
        mode=${1#--}
        ;;
    --background) is_background=1 ;; # how this script starts its other half
    --help | -h)
        usage
        exit 0
        ;;
    -*)
        usage >&2
        exit 2
        ;;
    *)
        names+=("$1")
        ;;
    esac
    shift
done
[[ $mode != secure ]] || export AREG_TEST_SECURE=1
[[ $mode != soak ]] || export AREG_TEST_SECONDS=${AREG_TEST_SECONDS:-3600}

builds=()
if ((${#presets[@]} == 0)); then
    presets=(dev)
    [[ $mode != suite && $mode != full ]] || { presets+=(asan tsan) && builds=(release); }
fi
declare -A targets=([tsan]=threads_tests) # build only the tests that run with this preset
logs=build
[[ $mode != full ]] || logs=build/full
# The labels are those of tests/tiers.cmake. CTest selects the tests that match every -L.
tiers='^(quick|suite)$'
[[ $mode != quick ]] || tiers='^quick$'

# list_tests PRESET CTEST_OPTION...
list_tests() {
    ctest --preset "$1" -N "${@:2}" | sed -nE 's/^ *Test +#[0-9]+: ([^ ]+)$/\1/p'
}

# Prints a regular expression that matches exactly the names on stdin.
any_of() {
    echo "^($(paste -s -d '|'))\$"
}

# other_builds PRESET CTEST_OPTION...: the presets whose programs these tests use.
other_builds() {
    local other
    for other in asan release; do
        [[ -z $(list_tests "$@" -L "^needs_$other\$") ]] || echo "$other"
    done
}

if ((${#names[@]})); then
    scripts/setup.sh --checks && scripts/build.sh dev || exit 1
    selection=(-C all -R "$(IFS='|' && echo "${names[*]}")")
    unnamed=$(list_tests dev "${selection[@]}" -L '^(long|soak)$' | grep -vxFf <(printf '%s\n' "${names[@]}"))
    [[ -z $unnamed ]] || selection+=(-E "$(any_of <<<"$unnamed")")
    if [[ -n $(list_tests dev "${selection[@]}" -LE '^quick$') ]]; then
        scripts/setup.sh --tests || echo "test: tests that need missing packages will fail"
    fi
    if [[ -n $(list_tests dev "${selection[@]}" -L '^(long|soak)$') ]]; then
        scripts/setup.sh --full || echo "test: long tests that need missing packages will fail"
    fi
    for preset in $(other_builds dev "${selection[@]}"); do
        scripts/build.sh "$preset" || exit 1
    done
    exec ctest --preset dev --no-tests=error --verbose "${selection[@]}"
fi

# run_tests PRESET LOG CTEST_OPTION...: skips the tests that have passed according to the log, and continues the log.
earlier='passed earlier: '
run_tests() {
    local preset=$1 log=$logs/$1/$2 options=("${@:3}")
    mkdir -p "$logs/$preset"
    touch "$log"
    sed -i -nE -e "s|^ *[0-9]+/[0-9]+ Test +#[0-9]+: ([^ ]+) [. ]*Passed +([0-9.]+) sec\$|$earlier\\1 (\\2 s)|" \
        -e "/^$earlier/p" "$log"
    [[ ! -s $log ]] || options+=(--no-tests=ignore -E "$(sed -E "s/^$earlier([^ ]+) .*/\\1/" "$log" | any_of)")
    cat "$log"
    ctest --preset "$preset" --no-label-summary "${options[@]}" 2>&1 | tee -a "$log"
}

# Only the half that comes first builds a preset: a second build could relink programs while tests run them.
build() (
    flock 8
    [[ ! -e build/$1.built ]] || exit 0
    [[ -e build/$1/build.ninja ]] || is_new=1
    scripts/build.sh "$1" ${targets[$1]:+"${targets[$1]}"} 8>&- || exit 1
    [[ -z ${is_new:-} ]] || cp "build/$1/build.log" "build/$1.whole"
    touch "build/$1.built"
) 8>"build/$1.lock"

# set_nice PID NICE: for the background half. Linux may share the CPU between sessions first, and each host has its own;
# a process's nice counts only within a session. Only root can lower it again.
set_nice() {
    echo "$2" >"/proc/$1/autogroup"
    renice "$2" -g "$1"
} &>/dev/null

if [[ $is_background ]]; then
    for preset in "${builds[@]}"; do
        build "$preset" # Tests in the foreground may wait for this.
    done
    set_nice $$ 15
    built=()
    for preset in "${presets[@]}"; do
        build "$preset" && built+=("$preset")
    done
    exit_code=0
    for preset in "${built[@]}"; do
        run_tests "$preset" test-background.log -j 2 --no-tests=ignore -L "$tiers" -L '^background$' >/dev/null ||
            exit_code=1
    done
    [[ $exit_code == 0 && ${#built[@]} == "${#presets[@]}" ]]
    exit
fi

scripts/setup.sh --checks || exit 1
[[ $mode == quick ]] || scripts/setup.sh --tests || echo "test: tests that need missing packages will fail"

# A passed test is one short line; the header and the summary of each run are left out for the one at the end.
summary='^[0-9]+% tests passed, '
noise="$summary|^Total Test time|^Test project|^ +Start +[0-9]+:|^Internal ctest|^Errors while running CTest|^\$"
noise+='|^No tests were found'
test_count=0
failed_count=0
failed_presets=()

count_tests() {
    test_count=$((test_count + $(grep -ac "^$earlier" "$1")))
    if [[ $(grep -aE "$summary" "$1" | tail -n 1) =~ ,\ ([0-9]+)\ tests?\ failed\ out\ of\ ([0-9]+) ]]; then
        failed_count=$((failed_count + BASH_REMATCH[1]))
        test_count=$((test_count + BASH_REMATCH[2]))
    fi
}

# show_tests TITLE PRESET LOG CTEST_OPTION...: runs and counts them.
show_tests() {
    echo "test: $1"
    run_tests "${@:2}" | grep --line-buffered -avE "$noise"
    [[ ${PIPESTATUS[0]} == 0 ]] || failed_presets+=("$1")
    count_tests "$logs/$2/$3"
}

run_suite() {
    local preset log
    for preset in "${presets[@]}"; do
        # If the background is at this build, this waits for it. So other programs must not starve it meanwhile.
        [[ -z $background_pid ]] || set_nice "$background_pid" 0
        build "$preset" || { failed_presets+=("$preset (build)") && continue; }
        if [[ $background_pid ]]; then
            set_nice "$background_pid" 15
        else
            setsid scripts/test.sh --background "${arguments[@]}" >build/background.log 2>&1 &
            background_pid=$!
        fi
        show_tests "$preset" "$preset" test.log -L "$tiers" -L '^foreground$'
    done
    if [[ $background_pid ]]; then
        set_nice "$background_pid" 0
        wait "$background_pid" || failed_presets+=(background)
        background_pid=
        for preset in "${presets[@]}"; do
            log=$logs/$preset/test-background.log
            grep -asqvE "$noise" "$log" || continue
            echo "test: $preset, in the background"
            grep -avE "$noise" "$log"
            count_tests "$log"
        done
    fi
    # Warnings do not stop a user's build, so look for them in the log of a whole one. ccache repeats them.
    for preset in "${builds[@]}"; do
        [[ -e build/$preset.whole ]] || {
            scripts/build.sh "$preset" clean >/dev/null && scripts/build.sh "$preset" &&
                cp "build/$preset/build.log" "build/$preset.whole"
        }
        [[ -e build/$preset.whole ]] && ! grep -A 5 'warning: ' "build/$preset.whole" ||
            failed_presets+=("$preset (build)")
    done
}

# run_labeled LABEL: two tests at a time, with nothing in the background.
run_labeled() {
    local preset other selection=(-C all -L "^$1\$")
    for preset in "${presets[@]}"; do
        build "$preset" || { failed_presets+=("$preset (build)") && continue; }
        [[ $(list_tests "$preset" "${selection[@]}") ]] || continue
        for other in $(other_builds "$preset" "${selection[@]}"); do
            build "$other" || { failed_presets+=("$other (build)") && continue 2; }
        done
        show_tests "$preset, $1" "$preset" "test-$1.log" -j 2 "${selection[@]}"
    done
}

# Prints nothing outside of a repository, or if files have changed.
clean_commit() {
    [[ $(git status --porcelain 2>&1) ]] || git rev-parse HEAD
}

# Only the logs of an unfinished --full on this commit are continued.
prepare_logs() {
    local commit
    mkdir -p "$logs"
    if [[ $mode == full ]]; then
        commit=$(clean_commit)
        if [[ $commit && $commit == "$(cat "$logs/unfinished" 2>/dev/null)" ]]; then
            echo "test: continuing the last run on this commit; to begin anew, delete $logs"
            return
        fi
        [[ $commit ]] || echo "test: the files are not those of a commit, so this run cannot be continued later"
    fi
    rm -f "$logs"/*/test*.log
    [[ $mode != full ]] || echo "$commit" >"$logs/unfinished"
}

background_pid=
trap '[[ -z $background_pid ]] || kill -- "-$background_pid"' EXIT
prepare_logs
rm -f build/*.built build/*.whole
case $mode in
quick | suite) run_suite ;;
secure) run_labeled secure ;;
soak)
    scripts/setup.sh --full || echo "test: soaks that need missing packages will fail"
    run_labeled soak
    ;;
full)
    run_suite
    scripts/setup.sh --full || echo "test: long tests that need missing packages will fail"
    run_labeled long
    ((${#failed_presets[@]})) || rm "$logs/unfinished"
    ;;
esac

if ((${#failed_presets[@]})); then
    echo "test: failed: ${failed_presets[*]}" >&2
fi
# A preset that could not be built or run counts as one failure, so that this line never says 100% by mistake.
if ((failed_count == 0 && ${#failed_presets[@]})); then
    failed_count=${#failed_presets[@]}
    test_count=$((test_count + failed_count))
fi
passed_percent=$((test_count ? (test_count - failed_count) * 100 / test_count : 0))
echo "test: ${presets[*]}, $SECONDS s"
echo "$passed_percent% tests passed, $failed_count tests failed out of $test_count"
((failed_count == 0 && test_count > 0))
