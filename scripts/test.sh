#!/usr/bin/env bash
# Runs every test from a fresh checkout: installs what is missing, builds, tests. The last line is the summary of all
# runs together; any failure makes the exit code 1.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

usage() {
    cat <<'EOT'
usage: scripts/test.sh [--preset NAME]... [--quick | --secure | --full]
       scripts/test.sh [--secure] TEST...

With TEST: run the tests whose names contain TEST in the dev build, and show their output.

Without arguments: run the tests in the dev build, then the relevant ones with the address, undefined-behaviour and
thread sanitizers. The release preset is built, too, because its optimisation reveals more warnings. Later builds and
the tests that only compute run in the background, at a low priority; their results come last.

  --preset NAME  only this preset (see CMakePresets.json); may be repeated
  --quick        only the dev preset, without the tests of real clusters
  --secure       only the tests of real clusters, with keys and sealed connections (default preset: dev)
  --full         also run the long tests: the slowest ones, those of --secure, the whole model of decided
                 pools, all cases of recovery, the manual's simulator runs and clang-tidy's analyzer at full length,
                 10,000 handles, 100 rounds of the coordination tests, the night watch (eight faults of a loaded
                 cluster), 1,000 power cuts, an upgrade that is cut at each write, the packages and the wheel in a bare
                 Debian (as root), the newest S3 clients (with micromamba), and, each for AREG_TEST_SECONDS (default:
                 3600), the simulator with new seeds, real clusters with network faults, random handshakes, and the
                 alerts in a real Prometheus
EOT
}

arguments=("$@")
presets=()
names=()
ctest_options=()
is_quick=
is_full=
is_secure=
is_background=
while (($#)); do
    case $1 in
    --preset)
        [[ $# -ge 2 ]] || { usage >&2 && exit 2; }
        presets+=("$2")
        shift
        ;;
    --quick)
        is_quick=1
        presets=(dev)
        ctest_options+=(-LE '^cluster$')
        ;;
    --secure) is_secure=1 ;;
    --full) is_full=1 ;;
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
if [[ $is_secure ]]; then
    [[ -z $is_full && -z $is_quick ]] || { usage >&2 && exit 2; }
    export AREG_TEST_SECURE=1
    ((${#presets[@]})) || presets=(dev)
fi
if ((${#names[@]})); then
    scripts/setup.sh --checks && scripts/build.sh dev || exit 1
    exec ctest --preset dev --no-tests=error --verbose -R "$(IFS='|' && echo "${names[*]}")"
fi
builds=()
((${#presets[@]})) || { presets=(dev asan tsan) && builds=(release); }

declare -A targets=([tsan]=threads_tests) # build only the tests that run with this preset
# Slow tests, which need --full. Those listed for asan always run in the dev build.
declare -A slow=(
    [dev]='^cluster.(bench|experiments|plan|upgrade_(first|second))$'
    [asan]='^(cluster.(lab|report|outcomes.*|reconfiguration_chain|security_admin)|sim.regress|'
)
slow[asan]+='unit.sim.(decisions|history.(value|version)_order|roles|run|study)|unit.lab.scale.scale)$'
[[ -z $is_full ]] || slow=()
# Security changes nothing for these: they have no cluster, or decide about keys themselves.
same='^cluster.(allow_list|demo|experiments|grid|handshakes|power_cuts|roles|report.*|security.*|'
same+='learning|loads|testbed|upgrade.*|.*[.]secure)$'
secure_options=(-R '^cluster[.]' -E "$same")
[[ -z $is_secure ]] || { slow=() && ctest_options=("${secure_options[@]}"); }
# These tests have no deadlines, so they can make do with the CPU time that the others leave while they wait.
prefixes=(tidy fault fuzz model install.guest 'cluster.report$' sim.regress unit.{codec,reconfig,sim,lab.scale})
prefixes+=(unit.net.{link,wire} unit.client.{dap,engine,log,map,txn} unit.server.{dap,tasks})
computing="^($(IFS='|' && echo "${prefixes[*]}"))"

# Only the half that comes first builds a preset: a second build could relink programs while tests run them.
build() (
    flock 8
    [[ ! -e build/$1.built ]] || exit 0
    scripts/build.sh "$1" ${targets[$1]:+"${targets[$1]}"} 8>&- && touch "build/$1.built"
) 8>"build/$1.lock"

if [[ $is_background ]]; then
    # Linux may share the CPU between sessions first, and each host has its own; nice counts only within a session.
    { echo 15 >/proc/self/autogroup; } 2>/dev/null
    renice -n 15 -p $$ >/dev/null
    built=()
    for preset in "${builds[@]}"; do
        build "$preset"
    done
    for preset in "${presets[@]}"; do
        build "$preset" && built+=("$preset")
    done
    exit_code=0
    for preset in "${built[@]}"; do
        ctest --preset "$preset" --no-label-summary --no-tests=ignore -R "$computing" "${ctest_options[@]}" \
            ${slow[$preset]:+-E "${slow[$preset]}"} >"build/$preset/test-background.log" 2>&1 || exit_code=1
    done
    [[ $exit_code == 0 && ${#built[@]} == "${#presets[@]}" ]]
    exit
fi

scripts/setup.sh --checks || exit 1
[[ $is_quick ]] || scripts/setup.sh --tests || echo "test: tests that need missing packages will fail"

# A passed test is one short line; the header and the summary of each run are left out for the one at the end.
summary='^[0-9]+% tests passed, '
noise="$summary|^Total Test time|^Test project|^ +Start +[0-9]+:|^Internal ctest|^Errors while running CTest|^\$"
noise+='|^No tests were found'
test_count=0
failed_count=0
failed_presets=()

count_tests() {
    if [[ $(grep -E "$summary" "$1" | tail -n 1) =~ ,\ ([0-9]+)\ tests?\ failed\ out\ of\ ([0-9]+) ]]; then
        failed_count=$((failed_count + BASH_REMATCH[1]))
        test_count=$((test_count + BASH_REMATCH[2]))
    fi
}

background_pid=
trap '[[ -z $background_pid ]] || kill -- "-$background_pid"' EXIT
mkdir -p build
rm -f build/*.built build/*/test-background.log
for preset in "${presets[@]}"; do
    # If the background is at this build, this waits for it.
    build "$preset" || { failed_presets+=("$preset (build)") && continue; }
    if [[ -z $background_pid && -z $is_secure ]]; then
        setsid scripts/test.sh --background "${arguments[@]}" >build/background.log 2>&1 &
        background_pid=$!
    fi
    log=build/$preset/test.log
    echo "test: $preset"
    # The -E of --secure replaces this one.
    ctest --preset "$preset" --no-label-summary -E "$computing${slow[$preset]:+|${slow[$preset]}}" \
        "${ctest_options[@]}" 2>&1 | tee "$log" | grep -vE "$noise"
    [[ ${PIPESTATUS[0]} == 0 ]] || failed_presets+=("$preset")
    count_tests "$log"
done
if [[ $background_pid ]]; then
    wait "$background_pid" || failed_presets+=(background)
    background_pid=
    for preset in "${presets[@]}"; do
        log=build/$preset/test-background.log
        grep -sqvE "$noise" "$log" || continue
        echo "test: $preset, in the background"
        grep -vE "$noise" "$log"
        count_tests "$log"
    done
fi
# Warnings do not stop a user's build, so look for them in the log of a whole one. ccache repeats them.
for preset in "${builds[@]}"; do
    scripts/build.sh "$preset" clean >/dev/null && scripts/build.sh "$preset" &&
        ! grep -A 5 'warning: ' "build/$preset/build.log" || failed_presets+=("$preset (build)")
done

# One long test, with the release build; its output is in build/long/NAME.log.
run_long() {
    local name=$1 log=build/long/$1.log started=$SECONDS outcome=passed
    shift
    mkdir -p build/long
    test_count=$((test_count + 1))
    if ! PYTHONPATH=$PWD/tests/cluster "$@" >"$log" 2>&1; then
        outcome="failed, see $log"
        failed_count=$((failed_count + 1))
        failed_presets+=("$name")
    fi
    echo "test: $name, $((SECONDS - started)) s: $outcome"
}
if [[ $is_full ]] && scripts/build.sh dev && scripts/build.sh asan && scripts/build.sh release; then
    scripts/setup.sh --full || echo "test: long tests that need missing packages will fail"
    run_long secure env -u AREG_TEST_SECONDS AREG_TEST_SECURE=1 ctest --preset dev "${secure_options[@]}"
    run_long recovery env AREG_TEST_SLOW=1 ctest --preset dev \
        -R '^cluster[.](absence|advice|objects_hosts|old_copies|rebalancer|recover|rescue)$'
    run_long manual env AREG_TEST_SLOW=1 AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 -B tests/cluster/manual/test_readme.py
    run_long programs env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.](languages|programs)$'
    run_long watch env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]watch(_costs)?$'
    run_long exceptions env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]python_exceptions$'
    run_long requests env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]python_transactions$'
    run_long election env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]expiry$'
    run_long queues env AREG_TEST_SLOW=1 AREG_BIN_DIR="$PWD/build/dev/bin" AREG_WORK_DIR="$PWD/build/dev/cluster" \
        python3 -B tests/cluster/coordination/test_long_queues.py
    run_long timers env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.](timers|transaction_faults)$'
    run_long space env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.](file_systems|space)$'
    run_long research env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.](autopilot|learning|testbed)$'
    run_long lint python3 tests/tidy/tidy.py --build build/dev
    run_long store_damage env AREG_TEST_ROUNDS=50000 \
        build/dev/tests/unit/server/store/test_server_store_store_damage
    run_long model tests/model/check.sh
    run_long coordination env -u AREG_TEST_SECONDS AREG_TEST_ROUNDS=100 AREG_BIN_DIR="$PWD/build/release/bin" \
        AREG_WORK_DIR="$PWD/build/long" python3 tests/cluster/coordination/test_coordination.py
    for name in bank growth hosts_and_pools objects_shell objects_speed s3_{clients,connections,races} transactional; do
        run_long "cluster_$name" env AREG_TEST_SLOW=1 AREG_BIN_DIR="$PWD/build/release/bin" \
            AREG_WORK_DIR="$PWD/build/long" python3 tests/cluster/*/"test_$name.py"
    done
    run_long night_watch env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/faults/test_night_watch.py
    run_long many_leases env AREG_TEST_SECONDS=60 AREG_BIN_DIR="$PWD/build/release/bin" \
        AREG_WORK_DIR="$PWD/build/long" python3 tests/cluster/coordination/test_many_leases.py
    run_long many_shards env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/changes/test_many_shards.py
    run_long backup_size env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/backup/test_backup_size.py
    run_long fence env AREG_TEST_SECONDS=10 AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/recovery/test_fence.py WentBack.test_a_copy_of_a_loaded_host_is_fenced
    run_long power_cuts env AREG_TEST_ROUNDS=1000 AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/faults/test_power_cuts.py
    run_long upgrade env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]upgrade'
    run_long wheel env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]wheel$'
    run_long packages env AREG_WORK_DIR="$PWD/build/long" python3 tests/cluster/releases/test_packages.py
    run_long nemesis env AREG_TEST_SLOW=1 build/dev/tests/unit/sim/test_sim_nemesis
    run_long growth env AREG_TEST_SLOW=1 build/dev/tests/unit/sim/test_sim_growth
    run_long disasters build/release/bin/areg-lab sim -q --disaster --seeds 5000 --ops 200 --clients 3
    export AREG_TEST_SECONDS=${AREG_TEST_SECONDS:-3600}
    run_long campaign tests/sim/campaign.sh build/release/bin/areg-lab "$AREG_TEST_SECONDS"
    run_long metrics env AREG_TEST_SLOW=1 ctest --preset dev -R '^cluster[.]metrics$'
    run_long scrapers env -u AREG_TEST_SECONDS AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/monitoring/test_metrics_cost.py
    run_long flat_costs env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/hosts/test_flat_costs.py
    run_long prometheus env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/monitoring/test_prometheus.py
    run_long torture env AREG_BIN_DIR="$PWD/build/release/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/faults/test_torture.py
    run_long handshakes env AREG_BIN_DIR="$PWD/build/asan/bin" AREG_WORK_DIR="$PWD/build/long" \
        python3 tests/cluster/security/test_handshakes.py
fi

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
