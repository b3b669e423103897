#!/usr/bin/env bash
# areg, through one S3 gateway. Settings, with the default first:
#   CODE=ec:3+2  or another code
#   SHARDS=64    of the object pool
#   UP=FLAGS     more flags of areg-lab up (default: none)
#   PREFIX=DIR   an installation or a build directory (default: build and use build/release)

peer=areg-s3
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${CODE:=ec:3+2}" "${SHARDS:=64}"
mode=$STORE-$CODE-$SHARDS
prefix=$(realpath -m "${PREFIX:-$root/build/release}")

prepare() {
    [[ ${PREFIX:-} ]] || "$root/scripts/build.sh" release aregd areg-lab areg-reconfig areg-s3 >&2
    build_generator s3
}

lab_up() {
    "$prefix/bin/areg-lab" up -q --s3 --timeout 300s --dir "$data/cluster" "$@"
}

start_servers() {
    local pid flags
    read -ra flags <<<"${UP:-}"
    [[ -d $data/cluster ]] || lab_up --code "$CODE" --shards "$SHARDS" "${flags[@]}" >"$run/variables"
    for pid in $(lab_up --json | grep -oP '"pid":\K\d+'); do
        record_server "$pid"
    done
    await_bucket
}

load() {
    # shellcheck source=/dev/null
    source "$run/variables"
    "$bin/load_s3" -x "ports=${AWS_ENDPOINT_URL##*:}" -x "access_key=$AWS_ACCESS_KEY_ID" \
        -x "secret_key=$AWS_SECRET_ACCESS_KEY" "$@"
}

main "$@"
