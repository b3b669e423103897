#!/usr/bin/env bash
# SeaweedFS: a master, three volume servers with a copy each, and a filer that serves S3. As by default, writes are not
# flushed. It has no settings; weed must be in PATH.

peer=seaweedfs
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
mode=$STORE-3-copies
key=benchmark # for both access and secret
master=127.0.0.1:9333

prepare() {
    need_conda_package seaweedfs weed
    build_generator s3
}

# start_weed NAME COMMAND FLAG...
start_weed() {
    mkdir -p "$data/$1"
    start_isolated "$1" weed -logtostderr "$2" -ip 127.0.0.1 "${@:3}"
}

start_servers() {
    local i
    cat >"$data/s3.json" <<EOT
{"identities": [{"name": "bench", "credentials": [{"accessKey": "$key", "secretKey": "$key"}], "actions": ["Admin"]}]}
EOT
    start_network
    start_weed master master -mdir master -peers none -defaultReplication 002 -volumeSizeLimitMB 2000 -telemetry=false
    for i in 1 2 3; do
        start_weed "v$i" volume -dir "v$i" -master $master -port "808$i" -max 30 -preStopSeconds 0
    done
    start_weed filer filer -defaultStoreDir filer -master $master -localSocket filer.sock \
        -s3 -s3.config s3.json -s3.port.iceberg 0 -s3.localSocket s3.sock
    await_bucket
    # For its first 15 s, the master delays further volumes, and concurrent puts fail.
    await grep -q "Registered Volume 3" "$run/master.log"
}

load() {
    isolated "$bin/load_s3" -x ports=8333 -x access_key=$key -x secret_key=$key "$@"
}

main "$@"
