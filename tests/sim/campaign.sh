#!/usr/bin/env bash
# Runs random seeds for SECONDS, and fails if any run fails. AREG_SEED sets the first seed. In the first half the seed
# chooses the kind of run; in the second, every run has a map and all faults.
#   campaign.sh AREG_LAB SECONDS
set -euo pipefail
seed=${AREG_SEED:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
half=$((${AREG_TEST_SECONDS:-$2} * 500))ms
echo "AREG_SEED=$seed"
status=0
"$1" sim -q --seed "$seed" --run "$half" || status=$?
"$1" sim -q --seed "$seed" --run "$half" --map --nemesis all || status=$?
exit $status
