#!/usr/bin/env bash
# MinIO: one process with five drives, erasure code 3+2. It has no settings; minio must be in PATH.

peer=minio
# shellcheck source=tests/peers/lib.sh
source "$(dirname "$0")/lib.sh"
mode=$STORE-3+2
key=benchmark # for both access and secret

prepare() {
    need_conda_package minio-server minio
    build_generator s3
}

start_servers() {
    start_network
    # MINIO_CI_CD allows drives on the root disk.
    start_isolated minio MINIO_ROOT_USER=$key MINIO_ROOT_PASSWORD=$key MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off \
        MINIO_BROWSER=off MINIO_CI_CD=1 MINIO_STORAGE_CLASS_STANDARD=EC:2 \
        minio server --quiet --address 127.0.0.1:9000 "$data/d{1...5}"
    await_bucket
}

load() {
    isolated "$bin/load_s3" -x ports=9000 -x access_key=$key -x secret_key=$key "$@"
}

main "$@"
