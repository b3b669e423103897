#!/usr/bin/env bash
# etcd 3.4. It always flushes its commits; use STORE=shm to take the disk out. Settings, with the default first:
#   N=3             members
#   VIA=leader|all  clients connect to the leader, which is fastest, or to all members
#   SER=0|1         reads are linearizable, or only serializable

peer=etcd
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${N:=3}" "${VIA:=leader}" "${SER:=0}"
mode=n$N-$STORE-$VIA
[[ $SER == 0 ]] || mode+=-serializable
mapfile -t ports < <(seq 23800 10 $((23790 + 10 * N))) # for clients; members use the next port
url=http://127.0.0.1

control() {
    ETCDCTL_API=3 etcdctl --endpoints "$(printf '127.0.0.1:%s\n' "${ports[@]}" | paste -s -d ,)" "$@"
}

prepare() {
    need_packages etcd-server etcd-client
    build_generator
}

start_servers() {
    local port members=
    for port in "${ports[@]}"; do
        need_ports "$port" $((port + 1))
        members+=,m$port=$url:$((port + 1))
    done
    for port in "${ports[@]}"; do
        start_server "m$port" etcd --name "m$port" --data-dir "$data/m$port" \
            --listen-client-urls "$url:$port" --advertise-client-urls "$url:$port" \
            --listen-peer-urls "$url:$((port + 1))" --initial-advertise-peer-urls "$url:$((port + 1))" \
            --initial-cluster "${members#,}" --initial-cluster-state new --initial-cluster-token "t$$" \
            --max-request-bytes $((8 << 20)) --quota-backend-bytes $((8 << 30)) \
            --election-timeout 5000 --heartbeat-interval 200 --logger zap --log-level error --log-outputs stderr
    done
    await control endpoint health
}

load() {
    local targets=${ports[*]}
    if [[ $VIA == leader ]]; then
        targets=$(control endpoint status | awk -F ', *' '$5 == "true" { sub(/.*:/, "", $1); print $1 }')
    fi
    "$bin/load_etcd" -x "ports=${targets// /,}" -x "serializable=$SER" "$@"
}

main "$@"
