#!/usr/bin/env bash
# Installs what is missing, builds, and tests. The last line sums up all runs; any failure makes the exit code 1.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

usage() {
    cat <<'EOT'
usage: scripts/test.sh [--preset NAME]... [--quick | --all | --secure | --full | --soak]
       scripts/test.sh [--secure] TEST...

Without arguments: build once, and run the quick unit tests, the simulator, and each feature on real processes. This
takes a few minutes, and needs only the packages of the build.

With TEST: run the tests whose names contain TEST in the dev build, and show their output. A test of --all or --full
brings the packages of that flag. A long test or a soak runs only if TEST is its whole name. To list all tests, run:
ctest --preset dev -C all -N

  --quick        leave out the tests with real clusters
  --all          the rest of the suite: more tests of each feature, sanitizers, linters, and outside programs such as
                 S3 clients and a browser. It first shows the packages that it installs, and their size
  --secure       the tests with real clusters, with keys and sealed connections
  --full         the whole suite, then the long tests, which take hours. Some need root, Debian's archive or micromamba.
                 After a failure or an interruption, the next run on the same commit skips the tests that have passed.
                 The logs are in build/full/
  --soak         the soaks, each for AREG_TEST_SECONDS (default: 3600): the simulator with new seeds, real clusters
                 with network faults, random handshakes, the alerts in a real Prometheus, and, for twice that time,
                 every feature at once under faults and changes
  --preset NAME  use this build of CMakePresets.json; may be repeated (default: dev; --all and --full add asan and tsan)

AREG_JOBS is the number of cores to use (default: all).
EOT
}

presets=()
names=()
mode=default
while (($#)); do
    case $1 in
    --preset)
        [[ $# -ge 2 ]] || { usage >&2 && exit 2; }
        presets+=("$2")
        shift
        ;;
    --quick | --all | --secure | --full | --soak)
        [[ $mode == default || $mode == "${1#--}" ]] || { usage >&2 && exit 2; }
        mode=${1#--}
        ;;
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

if ((${#presets[@]} == 0)); then
    presets=(dev)
    [[ $mode != all && $mode != full ]] || presets+=(asan tsan)
fi
declare -A targets=([tsan]=threads_tests) # build only the tests that run with this preset
[[ $mode != full && $mode != secure ]] ||
    targets[tsan]+=" areg areg-gateway areg-lab areg-reconfig areg-s3 aregd disk_layer"
logs=build
[[ $mode != full ]] || logs=build/full
# Most tests with clusters wait more than they compute; see tests/tiers.cmake. More than this would crowd one disk.
core_count=${AREG_JOBS:-$(nproc)}
slot_count=$((core_count < 4 ? 3 * core_count : 12))

# list_tests PRESET CTEST_OPTION...
list_tests() {
    ctest --preset "$1" -N "${@:2}" | sed -nE 's/^ *Test +#[0-9]+: ([^ ]+)$/\1/p'
}

# Prints a regular expression that matches exactly the names on stdin.
any_of() {
    echo "^($(paste -s -d '|'))\$"
}

# build_others PRESET CTEST_OPTION...: builds the presets whose programs these tests use.
build_others() {
    local other
    for other in asan release; do
        [[ -z $(list_tests "$@" -L "^needs_$other\$") ]] || scripts/build.sh "$other" || return 1
    done
}

# Tests send signals that a script's background job, or nohup, would ignore.
run_ctest() {
    env --default-signal ctest -j "$slot_count" --no-label-summary "$@"
}

if ((${#names[@]})); then
    scripts/setup.sh && scripts/build.sh dev || exit 1
    selection=(-C all -R "$(IFS='|' && echo "${names[*]}")")
    unnamed=$(list_tests dev "${selection[@]}" -L '^(long|soak)$' | grep -vxFf <(printf '%s\n' "${names[@]}"))
    [[ -z $unnamed ]] || selection+=(-E "$(any_of <<<"$unnamed")")
    groups=()
    others=$(list_tests dev "${selection[@]}" -LE '^(quick|smoke)$')
    ! grep -qE '^(tidy|install)[.]' <<<"$others" || groups+=(--checks)
    ! grep -qE '^(cluster|model)[.]' <<<"$others" || groups+=(--tests)
    [[ $(list_tests dev "${selection[@]}" -L '^(long|soak)$') != *cluster.* ]] || groups+=(--full)
    scripts/setup.sh "${groups[@]}" || echo "test: tests that need missing packages will fail"
    build_others dev "${selection[@]}" || exit 1
    run_ctest --preset dev --verbose "${selection[@]}"
    exit
fi

# CTest's line for a finished test, with its name, its result and its seconds; and ours for one of an earlier run.
finished='^ *[0-9]+/[0-9]+ Test +#[0-9]+: ([^ ]+) [.* ]*(.*[^ ]) +([0-9.]+) sec$'
earlier='passed earlier: '
# The header and the summary of each run are left out for the one at the end.
summary='^[0-9]+% tests passed(, ([0-9]+) tests? failed)? out of ([0-9]+)'
noise="$summary|^Total Test time|^Test project|^ +Start +[0-9]+:|^Internal ctest|^Errors while running CTest|^\$"
noise+='|^No tests were found'
test_count=0
failed_count=0
failed_runs=()

# run_logged LOG CTEST_OPTION...: skips the tests that have passed according to the log, and continues the log.
run_logged() {
    local log=$1 options=("${@:2}")
    mkdir -p "${log%/*}"
    touch "$log"
    sed -i -nE -e "/ Passed /s|$finished|$earlier\\1 (\\3 s)|" -e "/^$earlier/p" "$log"
    [[ ! -s $log ]] || options+=(--no-tests=ignore -E "$(sed -E "s/^$earlier([^ ]+) .*/\\1/" "$log" | any_of)")
    cat "$log"
    run_ctest "${options[@]}" 2>&1 | tee -a "$log"
}

count_tests() {
    test_count=$((test_count + $(grep -ac "^$earlier" "$1")))
    if [[ $(grep -aE "$summary" "$1" | tail -n 1) =~ $summary ]]; then
        failed_count=$((failed_count + BASH_REMATCH[2]))
        test_count=$((test_count + BASH_REMATCH[3]))
    fi
}

# run_labeled PRESET LABEL...: builds, and runs the tests that have any of these labels of tests/tiers.cmake.
run_labeled() {
    local preset=$1 log=$logs/$1/test-$2.log title="$1 (${*:2})"
    local selection=(-C all -L "$(printf '%s\n' "${@:2}" | any_of)")
    if ! scripts/build.sh "$preset" ${targets[$preset]-} || ! build_others "$preset" "${selection[@]}"; then
        failed_runs+=("the build for $title")
        return
    fi
    [[ $(list_tests "$preset" "${selection[@]}") ]] || return
    echo "test: $title, after $SECONDS s"
    run_logged "$log" --preset "$preset" "${selection[@]}" | grep --line-buffered -avE "$noise"
    [[ ${PIPESTATUS[0]} == 0 ]] || failed_runs+=("$title")
    count_tests "$log"
}

show_slowest() {
    local preset
    echo "test: the ten slowest tests"
    for preset in "${presets[@]}"; do
        cat "$logs/$preset"/test-*.log 2>/dev/null | sed -nE "s|$finished|\\3 \\1 $preset|p"
    done | LC_ALL=C sort -rn | LC_ALL=C awk 'NR <= 10 { printf "%8.1f s  %s (%s)\n", $1, $2, $3 }'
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

# setup_and_build FLAG...: installing leaves the cores idle, so build meanwhile. run_labeled reports a failed build.
setup_and_build() {
    local preset
    scripts/setup.sh || return 1
    # Unlike a background job, both sides of a pipe end at Ctrl-C.
    scripts/setup.sh "$@" >&3 | for preset in "${presets[@]}"; do
        scripts/build.sh "$preset" ${targets[$preset]-} 2>/dev/null || true
    done
} 3>&1

case $mode in
default | quick) scripts/setup.sh ;;
all | secure) setup_and_build --checks --tests ;;
full | soak) setup_and_build --checks --tests --coverage --full ;;
esac || exit 1

prepare_logs
for preset in "${presets[@]}"; do
    case $mode,$preset in
    default,*) run_labeled "$preset" quick smoke ;;
    all,dev) run_labeled dev suite ;;
    all,* | full,*) run_labeled "$preset" quick smoke suite ;;
    *) run_labeled "$preset" "$mode" ;;
    esac
done
if [[ $mode == full ]]; then
    for preset in "${presets[@]}"; do
        run_labeled "$preset" long
    done
    ((${#failed_runs[@]})) || rm "$logs/unfinished"
fi

((test_count == 0)) || show_slowest
((${#failed_runs[@]} == 0)) || printf 'test: failed: %s\n' "${failed_runs[@]}" >&2
# A preset that could not be built or run counts as one failure, so that this line never says 100% by mistake.
if ((failed_count == 0 && ${#failed_runs[@]})); then
    failed_count=${#failed_runs[@]}
    test_count=$((test_count + failed_count))
fi
passed_percent=$((test_count ? (test_count - failed_count) * 100 / test_count : 0))
echo "test: ${presets[*]}, $SECONDS s"
echo "$passed_percent% tests passed, $failed_count tests failed out of $test_count"
((failed_count == 0 && test_count > 0))
