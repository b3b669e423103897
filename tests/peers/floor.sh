#!/usr/bin/env bash
# The cost of moving the bytes of an [N,K] quorum register: see loadgen/floor.h. Settings, with the default first:
#   N=5 K=3                the code; K=1 is replication
#   LOG=fsync|nosync|none  the servers' log
#   ROUNDS=2|1             rounds of a write
#   RROUNDS=1|2            rounds of a read

peer=floor
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${N:=5}" "${K:=3}" "${LOG:=fsync}" "${ROUNDS:=2}" "${RROUNDS:=1}"
mode=n${N}k$K-$STORE-$LOG-w${ROUNDS}r$RROUNDS
ports=$(seq -s , 7201 $((7200 + N)))

prepare() {
    need_packages libisal-dev
    build_generator
}

start_servers() {
    local port log
    for port in ${ports//,/ }; do
        need_ports "$port"
        log=()
        [[ $LOG == none ]] || log+=("$data/log$port")
        [[ $LOG != fsync ]] || log+=(fsync)
        start_server "m$port" "$bin/floor_server" "$port" "${log[@]}"
        await is_listening "$port"
    done
}

load() {
    "$bin/load_floor" -x "ports=$ports" -x "k=$K" -x "rounds=$ROUNDS" -x "rrounds=$RROUNDS" "$@"
}

main "$@"
