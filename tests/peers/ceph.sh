#!/usr/bin/env bash
# Ceph 16 with one monitor, one manager, BlueStore in plain files, and no authentication. Settings, with the default
# first:
#   N=5 OSDGB=8          OSDs, and the size of each in GiB
#   POOL=ec|rep3         erasure coded, or three copies
#   K=3 M=2 PLUGIN=isa   the erasure code
#   STORE=disk|shm|mem   mem: Ceph's memstore

peer=ceph
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
: "${N:=5}" "${OSDGB:=8}" "${POOL:=ec}" "${K:=3}" "${M:=2}" "${PLUGIN:=isa}" "${SETTLE:=8}"
mode=n$N-$STORE-$POOL
[[ $POOL != ec ]] || mode+=$K+$M
conf=$run/ceph.conf
monitor='[v2:127.0.0.1:33000,v1:127.0.0.1:33001]'

control() {
    timeout 30 ceph -c "$conf" "$@"
}

prepare() {
    need_packages ceph-osd ceph-mon ceph-mgr ceph-common librados-dev
    build_generator
}

# write_conf CLUSTER_ID
write_conf() {
    cat >"$conf" <<EOT
[global]
fsid = $1
mon host = $monitor
public addr = 127.0.0.1
cluster addr = 127.0.0.1
public network = 127.0.0.0/8
cluster network = 127.0.0.0/8
auth cluster required = none
auth service required = none
auth client required = none
auth supported = none
run dir = $run
admin socket = $run/\$cluster-\$name.asok
log file = $run/\$name.log
pid file =
crush chooseleaf type = 0
osd crush chooseleaf type = 0
osd pool default size = 3
osd pool default min size = 2
osd pool default pg num = 32
osd pool default pg autoscale mode = off
mon data = $data/mon
mgr data = $data/mgr
osd data = $data/osd\$id
osd journal = $data/osd\$id/journal
mon allow pool delete = true
mon osd full ratio = 0.98
mon osd nearfull ratio = 0.97
mon max pg per osd = 500
mon warn on pool no redundancy = false
mgr initial modules =
mon data avail crit = 1
mon data avail warn = 2
osd max object size = 134217728
bluestore block size = $((OSDGB * 1073741824))
bluestore block create = true
bluestore block db size = 0
bluestore block wal size = 0
bluestore fsck on mount = false
osd memory target = 1073741824
memstore device bytes = 4294967296
osd objectstore = $([ "$STORE" = mem ] && echo memstore || echo bluestore)
osd scrub auto repair = false
EOT
}

osds_are_up() {
    [[ $(control osd stat -f json) == *"\"num_up_osds\":$N,"* ]]
}

pool_is_clean() {
    [[ $(control pg stat) =~ ^([0-9]+)\ pgs:\ ([0-9]+)\ active\+clean ]] &&
        ((BASH_REMATCH[1] >= 32 && BASH_REMATCH[1] == BASH_REMATCH[2]))
}

create_pool() {
    if [[ $POOL == ec ]]; then
        logged control osd erasure-code-profile set code "k=$K" "m=$M" "plugin=$PLUGIN" technique=reed_sol_van \
            crush-failure-domain=osd
        logged control osd pool create "$POOL" 32 32 erasure code
    else
        logged control osd pool create "$POOL" 32 32 replicated
    fi
    logged control osd pool application enable "$POOL" rados
    await pool_is_clean
}

start_servers() {
    local uuid i
    need_ports 33000 33001
    mkdir "$data/mon" "$data/mgr"
    uuid=$(</proc/sys/kernel/random/uuid)
    write_conf "$uuid"
    logged monmaptool --create --clobber --fsid "$uuid" --addv a "$monitor" "$run/monmap"
    logged ceph-mon -c "$conf" --mkfs -i a --monmap "$run/monmap"
    start_server mon ceph-mon -c "$conf" -f -i a
    await control status
    start_server mgr ceph-mgr -c "$conf" -f -i a
    for ((i = 0; i < N; i++)); do
        mkdir "$data/osd$i"
        uuid=$(</proc/sys/kernel/random/uuid)
        logged control osd new "$uuid" "$i"
        logged ceph-osd -c "$conf" -i "$i" --mkfs --osd-uuid "$uuid"
        start_server "osd$i" ceph-osd -c "$conf" -f -i "$i"
    done
    await osds_are_up
    create_pool
}

load() {
    "$bin/load_ceph" -x "conf=$conf" -x "pool=$POOL" "$@"
}

main "$@"
