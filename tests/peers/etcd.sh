#!/usr/bin/env bash
# etcd 3.4. It always flushes its commits; use STORE=shm to take the disk out. Settings, with the default first:
#   N=3             members
#   VIA=leader|all  clients connect to the leader, which is fastest, or to all members
#   SER=0|1         reads are linearizable, or only serializable
#   DELAY=1ms       of each message, also between the members (default: none)
#   LINKS=PROGRAM   areg-links, for DELAY (default: the one in build/release)

peer=etcd
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${N:=3}" "${VIA:=leader}" "${SER:=0}"
mode=n$N-$STORE-$VIA
[[ $SER == 0 ]] || mode+=-serializable
[[ -z ${DELAY:-} ]] || mode+=-$DELAY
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
    local i port members= own_ports=()
    for port in "${ports[@]}"; do
        own_ports+=("$port" $((port + 1)))
    done
    need_ports "${own_ports[@]}"
    link_ports=("${own_ports[@]}")
    if [[ ${DELAY:-} ]]; then
        start_links "${LINKS:-$root/build/release/bin/areg-links}" "$(IFS=, && echo "${own_ports[*]}")" --delay "$DELAY"
    fi
    for i in "${!ports[@]}"; do
        members+=,m${ports[i]}=$url:${link_ports[2 * i + 1]}
    done
    for i in "${!ports[@]}"; do
        port=${ports[i]}
        start_server "m$port" etcd --name "m$port" --data-dir "$data/m$port" \
            --listen-client-urls "$url:$port" --advertise-client-urls "$url:$port" \
            --listen-peer-urls "$url:$((port + 1))" --initial-advertise-peer-urls "$url:${link_ports[2 * i + 1]}" \
            --initial-cluster "${members#,}" --initial-cluster-state new --initial-cluster-token "t$$" \
            --max-request-bytes $((8 << 20)) --quota-backend-bytes $((8 << 30)) \
            --election-timeout 5000 --heartbeat-interval 200 --logger zap --log-level error --log-outputs stderr
    done
    await control endpoint health
}

load() {
    local i leader= targets=
    if [[ $VIA == leader ]]; then
        leader=$(control endpoint status | awk -F ', *' '$5 == "true" { sub(/.*:/, "", $1); print $1 }')
    fi
    [[ -z ${DELAY:-} ]] || read_link_ports
    for i in "${!ports[@]}"; do
        [[ $VIA == leader && ${ports[i]} != "$leader" ]] || targets+=,${link_ports[2 * i]:-${ports[i]}}
    done
    "$bin/load_etcd" -x "ports=${targets#,}" -x "serializable=$SER" "$@"
}

main "$@"
