#!/usr/bin/env bash
# Five hosts of areg with rs:5,3, each behind a slow link. Settings, with the default first:
#   BANDWIDTH=12500000              bytes a second of each link, in each direction
#   PORTS=7301,7302,7303,7304,7305  of the hosts
#   SYNC=batch|none                 whether commits are flushed
#   PREFIX=DIR                      an installation or a build directory (default: build and use build/release)
#   LINKS=PROGRAM                   areg-links (default: the one in PREFIX)

peer=areg-slow
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${BANDWIDTH:=12500000}" "${PORTS:=7301,7302,7303,7304,7305}" "${SYNC:=batch}"
mode=n5-$STORE-$BANDWIDTH-$SYNC
prefix=$(realpath -m "${PREFIX:-$root/build/release}")
areg_library=$prefix/lib/libareg.so

prepare() {
    [[ ${PREFIX:-} ]] || "$root/scripts/build.sh" release aregd areg areg-links >&2
    build_generator areg
}

# write_genesis ADDRESS...
write_genesis() {
    local i hosts=
    for i in {1..5}; do
        hosts+=", { id = \"s$i\"; addr = \"${!i}\"; }"
    done
    cat >"$data/genesis.conf" <<EOT
cluster = "slow";
hosts = ( ${hosts#, } );
pools = ( { name = "default"; prefix = ""; code = "rs:5,3"; on = [ "s1", "s2", "s3", "s4", "s5" ]; } );
EOT
}

start_servers() {
    local i ports addresses
    IFS=, read -ra ports <<<"$PORTS"
    need_ports "${ports[@]}"
    rm -f "$run/links.log"
    start_server links "${LINKS:-$prefix/bin/areg-links}" --to "$PORTS" --bandwidth "$BANDWIDTH"
    await grep -qx '[0-9][0-9,]*' "$run/links.log"
    sed -E 's|[0-9]+|tcp://127.0.0.1:&|g' "$run/links.log" >"$run/seeds"
    IFS=, read -ra addresses <"$run/seeds"
    write_genesis "${addresses[@]}"
    for i in {1..5}; do
        start_server "s$i" "$prefix/bin/aregd" --genesis "$data/genesis.conf" --id "s$i" --data "$data/s$i" \
            --listen "tcp://127.0.0.1:${ports[i - 1]}" --sync "$SYNC"
    done
    await "$prefix/bin/areg" ping --seeds "$(<"$run/seeds")"
}

load() {
    "$bin/load_areg" -x "seeds=$(<"$run/seeds")" -a 4096 "$@"
}

main "$@"
