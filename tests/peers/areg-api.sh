#!/usr/bin/env bash
# areg, through the HTTP API of one gateway. Settings, with the default first:
#   CODE=ec:3+2      or another ec:K+M
#   HOSTS=5          how many hosts the shards are spread over
#   UP=FLAGS         more flags of areg-lab up (default: --secure --shards 64 --transactional)
#   SYNC=batch|none  whether commits are flushed
#   PREFIX=DIR       an installation or a build directory (default: build and use build/release)

peer=areg-api
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${CODE:=ec:3+2}" "${HOSTS:=5}" "${UP:=--secure --shards 64 --transactional}" "${SYNC:=batch}"
mode=n$HOSTS-$STORE-$CODE-$SYNC
prefix=$(realpath -m "${PREFIX:-$root/build/release}")

prepare() {
    [[ ${PREFIX:-} ]] || "$root/scripts/build.sh" release aregd areg-lab areg-reconfig areg-gateway >&2
    build_generator api
}

lab_up() {
    "$prefix/bin/areg-lab" up -q --api --timeout 300s --dir "$data/cluster" "$@"
}

start_servers() {
    local pid flags
    read -ra flags <<<"$UP"
    [[ -d $data/cluster ]] || lab_up -n "$HOSTS" --code "$CODE" --sync "$SYNC" "${flags[@]}" >"$run/variables"
    for pid in $(lab_up --json | grep -oP '"pid":\K\d+' | sort -u); do
        record_server "$pid"
    done
    (($(running_servers | wc -l) == HOSTS + 1)) || fail "areg-lab up does not list $HOSTS hosts and a gateway"
}

load() {
    # shellcheck source=/dev/null
    source "$run/variables"
    "$bin/load_api" -x "ports=${AREG_URL##*:}" -x "token=$AREG_TOKEN" "$@"
}

main "$@"
