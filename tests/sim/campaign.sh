#!/usr/bin/env bash
# Runs random seeds for SECONDS, and fails if any run fails. AREG_SEED sets the first seed. In the first half the seed
# chooses the kind of run; in the second, every run has a map and all faults. Half of each have transactional pools.
#   campaign.sh AREG_LAB SECONDS
set -euo pipefail
seed=${AREG_SEED:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
quarter=$((${AREG_TEST_SECONDS:-$2} * 250))ms
echo "AREG_SEED=$seed"
status=0
for kind in "" --transactional; do
    "$1" sim -q --seed "$seed" --run "$quarter" ${kind:+"$kind"} || status=$?
    "$1" sim -q --seed "$seed" --run "$quarter" ${kind:+"$kind"} --map --nemesis all || status=$?
done
exit $status
