#!/usr/bin/env bash
# Builds areg for arm64 on a Debian for x86-64, and tests it under qemu.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
    cat <<'EOT'
usage: scripts/arm64.sh [TEST...]

Build areg for arm64 in build/arm64. Then run the unit tests under qemu, and a cluster with programs of both processors.
With TEST: only the tests whose names contain it. On an arm64 machine, use scripts/test.sh instead.

It installs clang and qemu. The libraries for arm64 are only unpacked, from the archive $DEBIAN_MIRROR
(default: http://deb.debian.org/debian).
EOT
}

for word; do
    case $word in
    --help | -h) usage && exit 0 ;;
    -*) usage >&2 && exit 2 ;;
    esac
done
if [[ $(uname -m) != x86_64 ]] || ! grep -qx ID=debian /etc/os-release; then
    echo "arm64: this needs Debian on x86-64" >&2
    exit 77
fi

# This apt has its own folders, so the machine's packages and lists stay as they are.
unpack_libraries() {
    local work=$PWD/build/arm64/apt package link libraries
    rm -rf "$work"
    mkdir -p "$work"/{lists/partial,cache/archives/partial,none,sysroot}
    touch "$work/status"
    echo "deb ${DEBIAN_MIRROR:-http://deb.debian.org/debian} $(. /etc/os-release && echo "$VERSION_CODENAME") main" \
        >"$work/sources.list"
    local apt=(apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o "Dir::State::status=$work/status"
        -o "Dir::State::lists=$work/lists" -o "Dir::Cache=$work/cache" -o "Dir::Etc::sourcelist=$work/sources.list"
        -o "Dir::Etc::sourceparts=$work/none" -o Debug::NoLocking=1 -o APT::Sandbox::User=root)
    mapfile -t libraries < <(scripts/setup.sh --list)
    "${apt[@]}" --error-on=any update
    "${apt[@]}" --no-install-recommends --download-only install libc6-dev \
        "libgcc-$(/usr/bin/gcc -dumpversion)-dev" "${libraries[@]}"
    for package in "$work"/cache/archives/*.deb; do
        dpkg-deb --extract "$package" "$work/sysroot"
    done
    # Absolute links would lead to the libraries of this machine.
    find "$work/sysroot" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$work/sysroot$(readlink "$link")" "$link"
    done
    [[ -e $work/sysroot/lib ]] || ln -s usr/lib "$work/sysroot/lib"
    mv "$work/sysroot" build/arm64/sysroot
    rm -rf "$work"
}

scripts/setup.sh
scripts/setup.sh --arm64
[[ -d build/arm64/sysroot ]] || unpack_libraries
scripts/build.sh arm64
scripts/build.sh dev
mapfile -t names < <(ctest --preset arm64 -N | sed -nE 's/^ *Test +#[0-9]+: //p' | grep -E "$(IFS='|' && echo "$*")")
exec ctest --preset arm64 --no-label-summary -R "^($(IFS='|' && echo "${names[*]}"))\$"
