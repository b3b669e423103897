#!/usr/bin/env bash
# Runs random seeds for SECONDS, and fails if any run fails. AREG_SEED sets the first seed. Each mode below gets the
# same time. Without flags, the seed chooses the kind of run; a third of the transactional runs have transactions.
# AREG_SLOW_MODES=1 adds the modes in which one seed would outlast its share of a short campaign.
# AREG_TEST_MODE=FLAGS runs only that mode.
#   campaign.sh AREG_LAB SECONDS [FLAG...]
set -euo pipefail
seed=${AREG_SEED:-$(od -An -N4 -tu4 /dev/urandom | tr -d ' ')}
modes=(
    ""
    "--map --nemesis all"
    "--transactional"
    "--transactional --map --nemesis all"
    "--transactions --nemesis all"
    "--transactions --calls"
    "--objects"
    "--objects --nemesis all"
    "--backups --ops 60"
    "--instants --ops 100"
    "--tolerance"
    "--machines"
    "--late-reads --transactional --nemesis all"
    "--transactions --disaster"
    "--transactions --disaster --map"
    "--code ec:3+2 --nemesis all"
    "--code ec:2+1 --transactions --map --nemesis all"
)
if [[ -n ${AREG_SLOW_MODES:-} ]]; then
    modes+=(
        "--backups --disaster --ops 60"
        "--backups --disaster --map --ops 60"
        "--tolerance --map --code ec:3+2"
        "--machines --nemesis full"
        "--machines --code ec:4+2 --hosts 12"
        "--late-reads --code ec:3+2 --map --nemesis all"
        "--late-reads --objects"
        "--instants --nemesis all"
        "--instants --backups --ops 60"
        "--objects --disaster"
        "--watchers --disaster --map"
        "--code ec:2+1 --nemesis all"
        "--code ec:3+2 --transactional --disaster --map"
        "--code ec:2+1 --disaster"
        "--code ec:3+2 --objects --nemesis all"
        "--code ec:3+2 --backups --ops 60"
    )
fi
[[ -z ${AREG_TEST_MODE:-} ]] || modes=("$AREG_TEST_MODE")
share=$((${AREG_TEST_SECONDS:-$2} * 1000 / ${#modes[@]}))ms
echo "AREG_SEED=$seed"
status=0
for mode in "${modes[@]}"; do
    read -ra flags <<<"$mode"
    "$1" sim -q --seed "$seed" --run "$share" "${flags[@]}" "${@:3}" || status=$?
done
exit $status
