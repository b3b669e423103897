#!/usr/bin/env bash
# MinIO with five drives, erasure code 3+2; minio must be in PATH. Settings, with the default first:
#   SERVERS=5    each in its own network namespace, on one bridge; or 1, whose drives are local

peer=minio
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${SERVERS:=5}"
mode=$STORE-3+2-$SERVERS
key=benchmark # for both access and secret
# MINIO_CI_CD allows drives on the root disk.
settings=(MINIO_ROOT_USER=$key MINIO_ROOT_PASSWORD=$key MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off
    MINIO_CI_CD=1 MINIO_STORAGE_CLASS_STANDARD=EC:2)
PATH=$PATH:/usr/sbin

prepare() {
    [[ $SERVERS == [15] ]] || fail "SERVERS must be 1 or 5"
    need_conda_package minio-server minio
    build_generator s3
}

# start_beside NUMBER COMMAND...: a further server, whose namespace is linked to the bridge of the first.
start_beside() {
    start_isolated "network$1" unshare --net sleep infinity
    local pid=$!
    await grep -qx sleep "/proc/$pid/comm"
    isolated ip link add "v$1" mtu 65000 up master bridge0 type veth peer name eth0 mtu 65000 netns $pid
    "${enter_network[@]}" $pid sh -c "ip address add 10.77.0.$1/24 dev eth0 && ip link set eth0 up && ip link set lo up"
    start_isolated "minio$1" "${settings[@]}" nsenter --net --target $pid "${@:2}"
}

start_servers() {
    local number drives=("$data/d{1...5}") server=(minio server --quiet --address :9000)
    start_network
    if ((SERVERS == 5)); then
        isolated sh -c 'ip link add bridge0 mtu 65000 up type bridge && ip address add 10.77.0.1/24 dev bridge0'
        for number in {1..5}; do
            drives[number - 1]=http://10.77.0.$number:9000$data/d$number
        done
        for number in {2..5}; do
            start_beside "$number" "${server[@]}" "${drives[@]}"
        done
    fi
    start_isolated minio "${settings[@]}" "${server[@]}" "${drives[@]}"
    await_bucket
}

load() {
    isolated "$bin/load_s3" -x ports=9000 -x access_key=$key -x secret_key=$key "$@"
}

main "$@"
