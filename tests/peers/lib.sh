# shellcheck shell=bash
# The common part of the scripts. Each sets `peer`, sources this file, sets `mode`, defines these functions, and calls
# main:
#   prepare        check for packages, and build the load generator
#   start_servers  start the cluster, with its data if there is any, and wait until it serves
#   load           run the load generator with the store's options and the given ones
set -euo pipefail
export LC_ALL=C

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(realpath "$here/../..")
PEERS_TMP=$(realpath -m "${PEERS_TMP:-$root/build/peers}")
: "${STORE:=disk}" "${SIZES:=256 4096 65536 1048576 4194304}" "${CONCS:=1 16 64}" "${OPS:=put get}"

cluster=${peer:?}${CLUSTER:+-$CLUSTER}
bin=$PEERS_TMP/bin/$cluster
run=$PEERS_TMP/run/$cluster
data=$run/data # with STORE=shm, a link to a directory in memory
results=$PEERS_TMP/results/$peer.jsonl

fail() {
    echo "$peer: $*" >&2
    exit 1
}

need_packages() {
    local package
    for package; do
        [[ $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) == installed ]] ||
            fail "$package is missing; run: apt-get install --no-install-recommends $*"
    done
}

# need_conda_package PACKAGE PROGRAM
need_conda_package() {
    command -v "$2" >/dev/null ||
        fail "$2 is missing; run \"micromamba create -p DIR -c conda-forge $1\", and add DIR/bin to PATH"
}

# logged COMMAND...: shows the command's output only if it fails.
logged() {
    "$@" >"$run/command.log" 2>&1 || fail "$1 failed: $(tail -n 30 "$run/command.log")"
}

# build_generator [BACKEND]
build_generator() {
    logged cmake -S "$here/loadgen" -B "$bin" -G Ninja -DAREG_LIBRARY="${areg_library:-}"
    logged cmake --build "$bin" --target "load_${1:-$peer}"
}

# ---------------------------------------------------------------- servers

is_listening() {
    grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}

# The load must never reach a server that this script did not start.
need_ports() {
    local port
    for port; do
        ! is_listening "$port" || fail "port $port is in use by another process"
    done
}

# Empty if the process has exited. Together with the id, it identifies a process even if ids are reused.
start_time() {
    sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | awk '$1 != "Z" { print $20 }' || true
}

record_server() {
    echo "$1 $(start_time "$1")" >>"$run/servers"
}

# start_server NAME COMMAND...
start_server() {
    setsid "${@:2}" >"$run/$1.log" 2>&1 </dev/null &
    record_server $!
}

running_servers() {
    local pid started
    [[ -f $run/servers ]] || return 0
    while read -r pid started; do
        [[ -z $started || $(start_time "$pid") != "$started" ]] || echo "$pid"
    done <"$run/servers"
}

# await COMMAND...: repeats the command until it succeeds.
await() {
    local end=$((SECONDS + 90))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || fail "timed out waiting for: $*; see the logs in $run"
        sleep 0.2
    done
}

# start_links PROGRAM PORTS FLAG...: areg-links in front of these ports. Sets the array link_ports to its own ones.
start_links() {
    rm -f "$run/links.log"
    start_server links "$1" --to "$2" "${@:3}"
    await grep -qx '[0-9][0-9,]*' "$run/links.log"
    read_link_ports
}

read_link_ports() {
    # shellcheck disable=SC2034
    IFS=, read -ra link_ports <"$run/links.log"
}

await_bucket() {
    await load -x create=1 -o fill -s 4096 -c 1 -k 1 -b 1 -K up
}

# A network namespace with only loopback, for stores that would contact their makers. The first server holds it.
start_network() {
    need_packages iproute2
    logged unshare --map-root-user --net true
    start_server network unshare --map-root-user --net \
        sh -c 'PATH=$PATH:/usr/sbin ip link set lo up && exec sleep infinity'
    await grep -qx sleep "/proc/$!/comm"
}

enter_network=(nsenter --user --net --preserve-credentials --target)

network_pid() {
    awk '{ print $1; exit }' "$run/servers"
}

# isolated COMMAND...: runs in that namespace.
isolated() {
    "${enter_network[@]}" "$(network_pid)" "$@"
}

# start_isolated NAME [VARIABLE=VALUE...] COMMAND...: a server in that namespace, without the caller's environment.
start_isolated() {
    start_server "$1" "${enter_network[@]}" "$(network_pid)" env -i -C "$data" PATH="$PATH" HOME="$data" "${@:2}"
}

all_have_exited() {
    [[ -z $(running_servers) ]]
}

# stop SIGNAL
stop() {
    local pid
    disown -a
    for pid in $(running_servers); do
        kill "-$1" "$pid" 2>/dev/null || true
    done
    await all_have_exited
    rm -f "$run/servers"
}

# The data is deleted, so the servers need no clean shutdown.
down() {
    stop KILL
    rm -rf "$(realpath -m "$data")" "$data"
}

start() {
    prepare
    if [[ $STORE == shm && ! -e $data ]]; then
        ln -s "$(mktemp -d /dev/shm/areg-peers.XXXXXX)" "$data"
    fi
    mkdir -p "$data"
    start_servers
}

up() {
    down
    trap down EXIT
    start
}

# ---------------------------------------------------------------- measurements

label() {
    printf '"peer":"%s","mode":"%s","at":"%s",' "$peer" "${mode:?}${TAG:+-$TAG}" "$(date -u +%FT%TZ)"
}

# measure OPTION...: one run of the load generator.
measure() {
    [[ -s $run/servers && $(running_servers | wc -l) == $(wc -l <"$run/servers") ]] ||
        fail "not all servers are running; run \"$0 up\", or see the logs in $run"
    (($(awk '/^MemAvailable/ { print $2 }' /proc/meminfo) >= 2 << 20)) ||
        fail "less than 2 GiB of memory is free; reduce SIZES, CONCS or MAXMB"
    load -P "$(running_servers | paste -s -d ,)" -d "$data" -b "${MAXMB:-600}" -t "${SECS:-1.5}" -L "$(label)" "$@"
}

bench() {
    local size key_count concurrency op
    for size in $SIZES; do
        [[ $size =~ ^[1-9][0-9]*$ ]] || fail "SIZES must be numbers of bytes, not \"$size\""
        key_count=$(((128 << 20) / size))
        key_count=$((key_count < 64 ? 64 : key_count > 1024 ? 1024 : key_count))
        measure -o fill -s "$size" -c 8 -k "$key_count" >/dev/null
        for concurrency in $CONCS; do
            for op in $OPS; do
                measure -o "$op" -s "$size" -c "$concurrency" -k "$key_count" -q "${QUIET:-4}" | tee -a "$results"
            done
        done
    done
}

allocated_bytes() {
    sync -f "$data"
    du -s --block-size=1 "$data/" | cut -f 1
}

disk() {
    local size=${DSIZE:-65536} key_count before
    key_count=$(((${DMB:-64} << 20) / size))
    before=$(allocated_bytes)
    measure -o fill -s "$size" -c 8 -k "$key_count" -K d >/dev/null
    sleep "${SETTLE:-2}"
    printf '{%s"op":"diskuse","size":%d,"user_bytes":%d,"before":%d,"after":%d}\n' \
        "$(label)" "$size" $((key_count * size)) "$before" "$(allocated_bytes)" | tee -a "$results"
}

main() {
    mkdir -p "$run" "$PEERS_TMP/results"
    case ${1:-} in
    all) up; bench ;;
    alldisk) up; disk ;;
    up) up; trap - EXIT ;;
    start) stop KILL; start ;;
    stop) stop "${2:-TERM}" ;;
    bench | disk | down | measure) "$@" ;;
    pids) running_servers ;;
    *)
        echo "usage: $0 all|alldisk|up|bench|disk|measure|pids|stop|start|down"
        sed -n '2,/^$/s/^# \?//p' "$0"
        [[ ${1:-} == --help ]] || exit 2
        ;;
    esac
}
