#!/usr/bin/env bash
# Installs the packages that are missing for building areg. Debian 12 and 13 have them under these names. It first shows
# their size. If none is missing, it needs no root, touches no network and prints nothing. The compiler, CMake and
# Node.js of these systems are too old, so it only checks those in the PATH; scripts/toolchain.sh can install them.
#
# Each of these flags adds packages:
#   --checks    the tools that check the sources, the manual pages and the completions
#   --tests     the programs that tests use beside areg: valgrind, spin, tcpdump, mkfs, tmux, sshd, Prometheus,
#               matplotlib, which draws reports, S3 clients, nginx, Go, and a browser
#   --coverage  clang and its tools, for scripts/coverage.sh and scripts/mutants.py
#   --packages  the tools that build and check Debian packages
#   --full      those of the long tests, which make and boot a bare Debian, build the container image, and use the
#               languages of docs/use/languages.md
#   --arm64     clang, which also compiles for arm64, and qemu
#
#   --list      only print the packages of the libraries that areg needs on every processor
#   --tools     only check the compiler and CMake
set -euo pipefail
cd "$(dirname "$0")/.."

libraries=(
    libconfig-dev libisal-dev liblmdb-dev libmsgpack-dev libsodium-dev libssl-dev libxxhash-dev libzmq3-dev
    libcmocka-dev libexpat1-dev libgnutls28-dev libjansson-dev libmicrohttpd-dev
)
[[ ${1-} != --list ]] || exec printf '%s\n' "${libraries[@]}"
packages=(build-essential ccache ninja-build patchelf pkg-config python3 "${libraries[@]}")
# The faster of the two cipher libraries exists only for this architecture.
[[ $(dpkg --print-architecture 2>/dev/null) != amd64 ]] || packages+=(libipsec-mb-dev)

# require NAME OLDEST PROGRAM: ends the script unless the program's version is at least OLDEST.
require() {
    local found
    found=$("$3" --version 2>/dev/null | sed -nE '1s/^(.*[ v])?([0-9]+[.][0-9.]+).*/\2/p') || true
    printf '%s\n' "$2" "$found" | sort --check=quiet --version-sort && return
    echo "setup: areg needs $1 $2 or later, but $3 is ${found:-missing}. To get one for this shell, run:" >&2
    printf '    eval "$(%q)"\n' "$PWD/scripts/toolchain.sh" >&2
    exit 1
}

# CMake checks a compiler that CC names.
[[ ${CC-} ]] || require GCC 16 cc
require CMake 4.4 cmake
[[ ${1-} != --tools ]] || exit 0

# For the clients in Go and TypeScript. A Go that was installed without apt is fine, too.
add_language_packages() {
    command -v go >/dev/null || packages+=(golang-go)
    require Node.js 26 node
}

add_test_packages() {
    packages+=(chromium chromium-driver python3-selenium)
    packages+=(fonts-dejavu-core git python3-matplotlib python3-venv spin tcpdump valgrind)
    packages+=(btrfs-progs e2fsprogs python3-pip xfsprogs tmux iproute2 openssh-client openssh-server)
    packages+=(awscli curl openssl python3-boto3 rclone restic s3cmd)
    packages+=(nginx-light)
    command -v promtool >/dev/null || packages+=(prometheus)
    add_language_packages
}

add_full_packages() {
    packages+=(buildah debootstrap libjna-java systemd-container)
    command -v java >/dev/null || packages+=(default-jdk-headless)
    command -v rustc >/dev/null || packages+=(rustc)
    add_language_packages
}

for flag; do
    case $flag in
    --checks) packages+=(clang-format-22 clang-tidy-22 flake8 git man-db mypy zsh) && add_language_packages ;;
    --tests) add_test_packages ;;
    --coverage) packages+=(clang-22 libclang-rt-22-dev lld-22 llvm-22 python3-clang-22) ;;
    --packages) packages+=(debhelper dh-python lintian) ;;
    --full) add_full_packages ;;
    --arm64) packages+=(clang-22 lld-22 qemu-user) ;;
    *)
        echo "usage: scripts/setup.sh [--checks] [--tests] [--coverage] [--packages] [--full] [--arm64]" >&2
        echo "       scripts/setup.sh --list | --tools" >&2
        exit 2
        ;;
    esac
done
mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)

is_installed() {
    [[ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" == installed ]]
}

if ! command -v dpkg-query >/dev/null; then
    echo "setup: this is neither Debian nor Ubuntu; install the equivalents of: ${packages[*]}" >&2
    exit 1
fi

missing=()
for package in "${packages[@]}"; do
    is_installed "$package" || missing+=("$package")
done
# The Node.js example calls C through koffi.
lacks_koffi=
if [[ " $* " == *" --full "* && ! -d build/npm/node_modules/koffi ]]; then
    lacks_koffi=1
    echo "setup: installing koffi from npm into build/npm, about 5 MB"
fi
install_koffi() {
    [[ -z $lacks_koffi ]] || npm install --silent --no-audit --no-fund --prefix build/npm koffi
}
if ((${#missing[@]} == 0)); then
    install_koffi
    exit
fi

if ((EUID == 0)); then
    as_root=(env)
elif command -v sudo >/dev/null; then
    as_root=(sudo env)
else
    echo "setup: these packages are missing, and installing them needs root or sudo:" >&2
    echo "    apt-get install ${missing[*]}" >&2
    exit 1
fi

install_missing() {
    "${as_root[@]}" LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get install -q --no-install-recommends "$@" \
        "${missing[@]}"
}

log=$(mktemp)
trap 'rm -f "$log"' EXIT
fail() {
    tail -n 20 "$log" >&2
    echo "setup: could not install ${missing[*]}" >&2
    exit 1
}

echo "setup: installing ${missing[*]}"
# The package lists may be missing or too old. An unreachable source need not be one that has these packages.
"${as_root[@]}" apt-get update -q >"$log" 2>&1 || true
install_missing -y --print-uris >>"$log" 2>&1 || fail
sed -nE -e 's/.* ([0-9]+) newly installed.*/setup: with their dependencies, these are \1 new packages/p' \
    -e 's|^Need to get ([^/]*B)[/ ].*archives.*|setup: \1 to download|p' \
    -e 's/^After this operation, (.*B) of additional.*/setup: \1 on the disk/p' "$log"
install_missing -y >"$log" 2>&1 || fail
# These packages start a service, which nobody has asked for: tests start their own.
declare -A services=([nginx-light]=nginx [prometheus]=prometheus [openssh-server]=ssh)
for package in "${missing[@]}"; do
    service=${services[$package]-}
    [[ $service ]] || continue
    "${as_root[@]}" systemctl disable --now "$service.socket" >"$log" 2>&1 || true # Ubuntu starts sshd by a socket
    { "${as_root[@]}" invoke-rc.d "$service" stop && "${as_root[@]}" update-rc.d "$service" disable; } >"$log" 2>&1 ||
        echo "setup: the service $service may be running; to end it: systemctl disable --now $service" >&2
done
install_koffi
