#!/usr/bin/env bash
# Changes the code, hosts and size of a local cluster while clients read and write, spreads its data over a new host,
# makes hosts fail, and checks the clients' history. Installs missing packages and builds first. It fails only for a
# wrong result, however slow the machine is. All files are in build/demo/, and no process is left running.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/.."

process_count=3
clients_per_process=4
key_count=1000
value_kib=16
shard_count=64
window_ms=3000
timeout=(--timeout 2m) # A busy machine makes operations slow, but must not make them fail.

demo=build/demo
bin=

usage() {
    cat <<'EOT'
usage: scripts/demo.sh [--quick] [--bin DIR]

  --quick    the same steps, too short for meaningful latencies
  --bin DIR  use the programs in DIR, a path from the root of the checkout (default: build the release)
EOT
}

while (($#)); do
    case $1 in
    --quick) window_ms=300 shard_count=16 ;;
    --bin)
        [[ $# -ge 2 ]] || { usage >&2 && exit 2; }
        bin=$2
        shift
        ;;
    --help | -h) usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
    esac
    shift
done

# ---------------------------------------------------------------- output

bold='' dim='' red='' green='' plain=''
if [[ -t 1 && -z ${NO_COLOR:-} ]]; then
    bold=$'\e[1m' dim=$'\e[2m' red=$'\e[31m' green=$'\e[32m' plain=$'\e[0m'
fi

clock_ms() {
    local now=${EPOCHREALTIME/./}
    echo $((now / 1000))
}

# Print a number of tenths as a decimal: 25 is 2.5.
tenths() {
    printf '%d.%d' $(($1 / 10)) $(($1 % 10))
}

# event TEXT: begins the line of an event, and its window of time; note TEXT or measure ends the line.
event() {
    event_name=$1
    event_ms=$(clock_ms)
    printf '%6s s  %s%-33s%s' "$(tenths $(((event_ms - started_ms) / 100)))" "$bold" "$1" "$plain"
}

note() {
    printf '  %s%s%s\n' "$dim" "$1" "$plain"
}

# A line below that of an event.
remark() {
    printf '%10s%s%s%s\n' '' "$dim" "$1" "$plain"
}

heading() {
    printf '%s%8s  %-33s  %7s %6s %7s  %8s %6s %7s  %7s  %6s  %s%s\n' "$dim" \
        '' '' reads/s p50 p99 writes/s p50 p99 longest failed 'p99 change' "$plain"
}

# A sleep that a signal ends at once.
nap_ms() {
    sleep "$(printf '%d.%03d' $(($1 / 1000)) $(($1 % 1000)))" &
    napping=$!
    wait "$napping"
    napping=
}

max() {
    echo $(($1 > $2 ? $1 : $2))
}

# ---------------------------------------------------------------- measurements

p99_read=0 p99_write=0 # of the last window, in microseconds

# The larger of the p99 ratios $1/$3 (reads) and $2/$4 (writes), in tenths.
rise() {
    max $(($1 * 10 / ($3 > 0 ? $3 : 1))) $(($2 * 10 / ($4 > 0 ? $4 : 1)))
}

# The rows of reads and of writes of the last $1 milliseconds.
summarize() {
    "$bin/areg-lab" summary --csv --last "$1ms" "$demo"/load-*.jsonl | grep -E '^[^,]*,(read|write),' | cut -d, -f1-10
}

# Let the load go on until the event's window is over, and print the window's throughput, and latencies in milliseconds.
measure() {
    local left_ms=$((event_ms + window_ms - $(clock_ms)))
    ((left_ms <= 0)) || nap_ms "$left_ms"
    local elapsed_ms=$(($(clock_ms) - event_ms))
    local ops failed unknown p50 p99 longest
    local failed_count=0 longest_us=0 cells=() p99s=()
    while IFS=, read -r _ _ ops _ _ failed unknown p50 p99 longest; do
        cells+=("$((ops * 1000 / elapsed_ms))" "$(tenths $((p50 / 100)))" "$(tenths $((p99 / 100)))")
        p99s+=("$p99")
        failed_count=$((failed_count + failed + unknown))
        longest_us=$(max "$longest" "$longest_us")
    done < <(summarize "$elapsed_ms")
    local colour=$green ratio=
    ((failed_count == 0)) || colour=$red
    ((p99_read == 0)) || ratio=x$(tenths "$(rise "${p99s[@]}" "$p99_read" "$p99_write")")
    printf '  %7s %6s %7s  %8s %6s %7s  %7s  %s%6s%s  %s\n' \
        "${cells[@]}" "$(tenths $((longest_us / 100)))" "$colour" "$failed_count" "$plain" "$ratio"
    p99_read=${p99s[0]} p99_write=${p99s[1]}
}

# ---------------------------------------------------------------- beginning and end

loads=()
napping=

leave() {
    local exit_code=$?
    trap - EXIT INT TERM HUP
    for pid in "${loads[@]}" $napping; do
        { kill -KILL "$pid" && wait "$pid"; } 2>/dev/null || true
    done
    if [[ -e $demo/cluster/state.jsonl ]]; then
        "$bin/areg-lab" down -q --dir "$demo/cluster" || true
    fi
    if ((exit_code != 0)); then
        printf '\n%sdemo: failed (%d)%s; its files are in %s\n' "$red" "$exit_code" "$plain" "$demo" >&2
    fi
    exit "$exit_code"
}

if [[ -z $bin ]]; then
    scripts/setup.sh
    scripts/build.sh release areg aregd areg-lab areg-reconfig
    bin=build/release/bin
fi

unset "${!AREG_@}" # They belong to another cluster.
trap leave EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP
# An earlier demo that was killed may have left its cluster behind.
if [[ -e $demo/cluster/state.jsonl ]]; then
    "$bin/areg-lab" down -q --dir "$demo/cluster"
fi
rm -rf "$demo"
mkdir -p "$demo"

export AREG_LAB_DIR=$demo/cluster
areg() { "$bin/areg" "$@" "${timeout[@]}"; }
lab() { "$bin/areg-lab" "$@" "${timeout[@]}"; }
host() { lab host "$@"; }
reconfig() { "$bin/areg-reconfig" "$@" --plans "$demo/plans" "${timeout[@]}"; }
# The cluster is "degraded" or "at risk" while slow hosts are still catching up.
status() { reconfig status "$@" || (($? == 10 || $? == 11)); }

# Make a change, and save the output of areg-reconfig.
change() {
    local begun_ms
    begun_ms=$(clock_ms)
    if ! reconfig "$@" >"$demo/apply" 2>&1; then
        printf '\n'
        cat "$demo/apply" >&2
        exit 1
    fi
    applied=$(sed -n 's/^finalized: [^:]*: //p' "$demo/apply" | tail -n 1)
    applied+=", after $(tenths $((($(clock_ms) - begun_ms) / 100))) s"
    applied+=$(sed -n 's/^can be decommissioned: /; can be decommissioned: /p' "$demo/apply")
    cat "$demo/apply" >>"$demo/reconfig.log"
}

remark_shards() {
    local counts
    counts=$(status | awk '$2 ~ /^tcp:/ { printf "%s:%s ", $1, $8 }')
    remark "shards on each host: $counts"
}

# ---------------------------------------------------------------- the story

started_ms=$(clock_ms)
echo
cat <<EOT
${bold}areg${plain} is a store of named values (registers). This demo changes a local cluster while clients use it.

  repl:5   5 hosts each store a whole copy of every value; any 2 hosts may fail
  ec:3+2   an erasure code: 5 hosts each store a fragment, a third of the value's size; any 2 hosts may fail
  s1, c1   s1, s2, ... are hosts; c1, c2, ... are the configurations (hosts and code) after each change
  shard    one of $shard_count parts of the data; with more hosts than the code takes, each host holds only some shards

The table shows the clients' throughput, latency in ms (p50: median, p99: 99th percentile) and failed operations.
The last column compares p99 with the previous measurement. Finally, all operations are checked to be linearizable:
each one appears to take effect at a single instant, so no read returns an outdated value.
EOT
echo
heading

event "5 hosts start: repl:5"
AREG_SEEDS=$(lab up -q -n 5 --code repl:5 --transactional --shards "$shard_count")
export AREG_SEEDS
note "on 127.0.0.1, data synced to disk; a transactional pool: with locks, TTLs and leases"

event "write 8 MiB and read them back"
head -c 8M /dev/urandom >"$demo/large"
tag=$(areg put large "@$demo/large")
areg get large -o "$demo/large.back"
cmp "$demo/large" "$demo/large.back"
note "tag $tag"

event "start the load"
for ((i = 0; i < process_count; i++)); do
    "$bin/areg-lab" bench --mix a --clients "$clients_per_process" --keys "$key_count" --value "${value_kib}KiB" \
        --run 1h "${timeout[@]}" --first-client $((i * clients_per_process)) \
        --history "$demo/load-$i.jsonl" --json >"$demo/load-$i.json" &
    loads+=($!)
done
# No process reads anything before it has written all registers once.
has_read() {
    "$bin/areg-lab" summary --csv "$1" 2>/dev/null | grep '^[^,]*,read,[1-9]' >/dev/null
}
for ((i = 0; i < process_count; i++)); do
    until has_read "$demo/load-$i.jsonl"; do
        (($(clock_ms) - started_ms < 600000)) || { echo "the load did not start within 10 minutes" >&2 && exit 1; }
        kill -0 "${loads[i]}" 2>/dev/null || { echo "the load has ended early" >&2 && exit 1; }
        sleep 0.1
    done
done
note "$process_count processes x $clients_per_process clients read and write $key_count registers of $value_kib KiB"

event "steady load"
measure

event "recode: repl:5 -> ec:3+2"
change apply recode ec:3+2 -m "a third of the disks"
measure
remark "$applied"

event "steady load"
measure

event "kill s3 and s5 (kill -9)"
host s3,s5 kill
measure

event "steady load"
measure

event "replace them by new hosts: s6 s7"
change apply replace s3 "$(host s6 add)" replace s5 "$(host s7 add)" -m "s3 and s5 are gone"
measure
remark "$applied"

event "steady load"
measure

event "add s8 s9 s10 s11: ec:6+3"
mapfile -t comes < <(host s8,s9,s10,s11 add)
change apply recode ec:6+3 add "${comes[0]}" add "${comes[1]}" add "${comes[2]}" add "${comes[3]}" \
    -m "to survive any three"
measure
remark "$applied"

event "steady load"
measure

event "add s12 s13: the data spreads"
mapfile -t comes < <(host s12,s13 add)
change host add "${comes[@]}" -m "more space"
measure
remark "$applied"
remark_shards

event "steady load"
measure

event "freeze s4 (SIGSTOP)"
host s4 pause
measure

event "read the 8 MiB without s4"
areg get large -o "$demo/large.back"
cmp "$demo/large" "$demo/large.back"
note "the same bytes"

event "let s4 continue"
host s4 resume
measure

event "stop the load"
for pid in "${loads[@]}"; do
    kill -TERM "$pid"
done
for pid in "${loads[@]}"; do
    wait "$pid"
done
loads=()
note "$(cat "$demo"/load-*.jsonl | wc -l) operations recorded"

event "measure the storage"
nap_ms 1000
stored=$(status --json | python3 -c 'import json, sys
print(sum(host["status"]["store"]["fragment_bytes"] for host in json.load(sys.stdin)["hosts"]))')
live=$((key_count * value_kib * 1024 + (8 << 20)))
ratio=$(awk -v stored="$stored" -v live="$live" 'BEGIN { printf "%.2f", stored / live }')
note "the hosts store $ratio bytes for each byte of the values"

event "stop the hosts"
lab down -q
note "all hosts are down"

echo
echo "${bold}verdict${plain} on the operations of all clients:"
"$bin/areg-lab" check --expect-no-failures "$demo"/load-*.jsonl | tee "$demo/verdict" |
    sed "s/^/    /; s/^    linearizable/    ${green}linearizable${plain}/"
