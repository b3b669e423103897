#!/usr/bin/env bash
# Redis 7 with one primary. Log rewriting is off, so that no fork disturbs a measurement. Settings, with the default
# first:
#   N=3                        servers
#   FSYNC=always|everysec|off  when the log is flushed; off: no log

peer=redis
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${N:=3}" "${FSYNC:=always}"
mode=n$N-$STORE-fsync_$FSYNC
primary=7101

prepare() {
    need_packages redis-server redis-tools
    build_generator
}

replicas_are_online() {
    is_listening "$primary" &&
        (($(redis-cli -h 127.0.0.1 -p "$primary" info replication | grep -c state=online) == N - 1))
}

start_servers() {
    local port options
    for ((port = primary; port < primary + N; port++)); do
        need_ports "$port"
        options=()
        [[ $FSYNC == off ]] || options+=(--appendonly yes --appendfsync "$FSYNC")
        ((port == primary)) || options+=(--replicaof 127.0.0.1 "$primary")
        mkdir "$data/m$port"
        start_server "m$port" redis-server --bind 127.0.0.1 --port "$port" --dir "$data/m$port" --save "" \
            --auto-aof-rewrite-percentage 0 --repl-diskless-sync yes --repl-diskless-sync-delay 0 \
            --client-output-buffer-limit "replica 0 0 0" --repl-backlog-size 64mb --loglevel warning "${options[@]}"
    done
    await replicas_are_online
}

load() {
    "$bin/load_redis" -x "ports=$primary" -x "wait=$((N / 2))" "$@"
}

main "$@"
