#!/usr/bin/env bash
# areg, through libareg. Settings, with the default first:
#   CODE=rs:5,3      or another rs:N,K or repl:N; or, with HOSTS, ec:K+M
#   HOSTS=N          how many hosts the shards are spread over (default: as many as the code takes)
#   UP="--secure"    more flags of areg-lab up (default: none)
#   SYNC=batch|none  whether commits are flushed
#   VIA=one|many     one handle for all operations; or, as with the other stores, a thread with blocking calls for each
#   PREFIX=DIR       an installation or a build directory (default: build and use build/release)
#   X="-x copy=1"    options from loadgen/areg.c (default: none)

peer=areg
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${CODE:=rs:5,3}" "${SYNC:=batch}" "${VIA:=one}"
host_count=${CODE#*:}
host_count=${HOSTS:-${host_count%,*}}
mode=n$host_count-$STORE-$CODE-$SYNC-$VIA
prefix=$(realpath -m "${PREFIX:-$root/build/release}")
areg_library=$prefix/lib/libareg.so

prepare() {
    [[ ${PREFIX:-} ]] || "$root/scripts/build.sh" release aregd areg-lab libareg >&2
    build_generator
}

start_servers() {
    local pid flags
    read -ra flags <<<"${UP:-}"
    [[ ! -d $data/cluster ]] || flags=() # A cluster that was kept has its settings.
    "$prefix/bin/areg-lab" up -q -n "$host_count" --code "$CODE" --sync "$SYNC" --timeout 300s "${flags[@]}" \
        --dir "$data/cluster" >"$run/seeds"
    for pid in $("$prefix/bin/areg-lab" host --dir "$data/cluster" | awk '$2 == "up" { print $3 }'); do
        record_server "$pid"
    done
}

load() {
    local options
    read -ra options <<<"${X:-}"
    [[ $VIA != one ]] || options+=(-a 4096)
    "$bin/load_areg" -x "seeds=$(<"$run/seeds")" "${options[@]}" "$@"
}

main "$@"
