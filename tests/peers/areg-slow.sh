#!/usr/bin/env bash
# Hosts of areg, each behind a slow or a long link. Settings, with the default first:
#   CODE=rs:5,3 HOSTS=5          the code, and as many hosts as it takes
#   SHARDS=1
#   POOL=plain|transactional
#   SECURE=0|1                   whether hosts and clients have keys
#   BANDWIDTH=12500000|none      bytes a second of each link, in each direction
#   DELAY=1ms                    of each message, also between the hosts (default: none)
#   PORTS=7301,7302,...          of the hosts
#   SYNC=batch|none              whether commits are flushed
#   PREFIX=DIR                   an installation or a build directory (default: build and use build/release)
#   LINKS=PROGRAM                areg-links (default: the one in PREFIX)

peer=areg-slow
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${CODE:=rs:5,3}" "${HOSTS:=5}" "${SHARDS:=1}" "${POOL:=plain}" "${SECURE:=0}" "${BANDWIDTH:=12500000}"
: "${PORTS:=$(seq -s , 7301 $((7300 + HOSTS)))}" "${SYNC:=batch}"
mode=n$HOSTS-$STORE-$BANDWIDTH-$SYNC${DELAY:+-$CODE-$DELAY}
prefix=$(realpath -m "${PREFIX:-$root/build/release}")
areg_library=$prefix/lib/libareg.so

prepare() {
    [[ ${PREFIX:-} ]] || "$root/scripts/build.sh" release aregd areg areg-reconfig areg-links >&2
    build_generator areg
}

write_genesis() {
    local i hosts= members= kind=
    for i in $(seq "$HOSTS"); do
        hosts+=", { id = \"s$i\"; addr = \"tcp://127.0.0.1:${link_ports[i - 1]}\"; }"
        members+=", \"s$i\""
    done
    [[ $POOL == plain ]] || kind="$POOL = true;"
    cat >"$data/genesis.conf" <<EOT
cluster = "slow";
hosts = ( ${hosts#, } );
pools = ( { name = "default"; prefix = ""; code = "$CODE"; shards = $SHARDS; $kind on = [ ${members#, } ]; } );
EOT
}

# make_key NAME: prints the public key.
make_key() {
    "$prefix/bin/areg-reconfig" keygen "$1" -o "$data/$1.secret" 2>>"$run/keys.log"
}

# The seeds are then a settings file with the admin's key.
write_keys() {
    local i key seeds= peers
    rm -f "$data"/*.secret
    peers="{ name = \"admin\"; key = \"$(make_key admin)\"; role = \"admin\"; }"
    for i in $(seq "$HOSTS"); do
        key=$(make_key "s$i")
        peers+=", { name = \"s$i\"; key = \"$key\"; role = \"host\"; }"
        seeds+=", \"tcp://127.0.0.1:${link_ports[i - 1]}/$key\""
    done
    echo "closed = true; peers = ( $peers );" >"$data/allow.conf"
    echo "seeds = [ ${seeds#, } ]; security = { secret = \"$data/admin.secret\"; };" >"$data/client.conf"
    echo "$data/client.conf" >"$run/seeds"
}

start_servers() {
    local i ports flags=()
    IFS=, read -ra ports <<<"$PORTS"
    need_ports "${ports[@]}"
    [[ $BANDWIDTH == none ]] || flags+=(--bandwidth "$BANDWIDTH")
    start_links "${LINKS:-$prefix/bin/areg-links}" "$PORTS" "${flags[@]}" ${DELAY:+--delay "$DELAY"}
    sed -E 's|[0-9]+|tcp://127.0.0.1:&|g' "$run/links.log" >"$run/seeds"
    write_genesis
    [[ $SECURE == 0 ]] || write_keys
    for i in $(seq "$HOSTS"); do
        flags=(--id "s$i" --listen "tcp://127.0.0.1:${ports[i - 1]}" --sync "$SYNC")
        [[ $SECURE == 0 ]] || flags+=(--secret "$data/s$i.secret" --allow "$data/allow.conf")
        start_server "s$i" "$prefix/bin/aregd" --genesis "$data/genesis.conf" --data "$data/s$i" "${flags[@]}"
    done
    await "$prefix/bin/areg" ping --seeds "$(<"$run/seeds")"
}

load() {
    "$bin/load_areg" -x "seeds=$(<"$run/seeds")" -a 4096 "$@"
}

main "$@"
