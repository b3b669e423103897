#!/usr/bin/env bash
# Measures which lines and branches of the product each test runs.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1

usage() {
    cat <<'EOT'
usage: scripts/coverage.sh [TEST...]

Run the tests of scripts/test.sh and of its --all, then the simulator with new seeds for AREG_TEST_SECONDS (default:
600), and show the coverage of each folder. This takes about 40 minutes on two cores.

With TEST: run only the tests whose names contain TEST, and keep the results of the others. "simulator" is the run with
new seeds.

scripts/branches.py and scripts/mutants.py then use the results, which are in build/cov/profiles.
EOT
}

for argument; do
    case $argument in
    --help | -h) usage && exit 0 ;;
    -*) usage >&2 && exit 2 ;;
    esac
done

rm -rf build/cov/counters build/cov/mutant.c
if (($#)); then
    selection=(-R "$(IFS='|' && echo "$*")")
    # The first build finds new tests.
    scripts/setup.sh --coverage && scripts/build.sh cov areg_core || exit 1
    mapfile -t targets < <(scripts/profiles.py targets "${selection[1]/simulator/sim.campaign}")
    ((${#targets[@]})) && [[ ${targets[0]} ]] || { echo "coverage: no test has such a name" >&2 && exit 2; }
    scripts/build.sh cov "${targets[@]}" || exit 1
else
    rm -rf build/cov/profiles
    # These run no code of this build.
    selection=(-E '^(tidy|install|model)[.]')
    scripts/setup.sh --coverage --tests && scripts/build.sh cov || exit 1
fi

status=0
if [[ $* != simulator ]]; then
    env --default-signal -u AREG_TEST_SECONDS ctest --preset cov -j "$((3 * ${AREG_JOBS:-$(nproc)}))" \
        --no-label-summary "${selection[@]}" | scripts/profiles.py || status=1
fi
if [[ $# == 0 || " $* " == *" simulator "* ]]; then
    AREG_SLOW_MODES=1 LLVM_PROFILE_FILE=$PWD/build/cov/counters/simulator/%m%c.profraw \
        tests/sim/campaign.sh build/cov/bin/areg-lab 600 || status=1
    scripts/profiles.py keep simulator
fi
(($#)) || scripts/branches.py --summary || status=1
exit $status
