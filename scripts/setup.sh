#!/usr/bin/env bash
# Installs the packages that are missing for building areg. Debian 12 and 13 and Ubuntu 24.04 all have them under these
# names. If none is missing, it needs no root, touches no network and prints nothing.
#
#   --checks    also install the tools that check the sources, the manual pages and the completions
#   --tests     install the extra packages for tests of applications and reports: the languages of
#               docs/use/languages.md, valgrind, spin, tcpdump, mkfs, tmux, sshd, Prometheus, matplotlib, which draws
#               reports, S3 clients, and a browser, about 1 GB together
#   --packages  install the tools that build and check Debian packages
#   --full      install the extra packages for the long tests, which make and boot a bare Debian, and build the
#               container image
#   --arm64     install the cross compiler for arm64, and qemu
#   --list      only print the packages of the libraries that areg needs on every processor
set -euo pipefail

libraries=(
    libconfig-dev libisal-dev liblmdb-dev libmsgpack-dev libsodium-dev libssl-dev libxxhash-dev libzmq3-dev
    libcmocka-dev libexpat1-dev libgnutls28-dev libjansson-dev libmicrohttpd-dev
)
[[ ${1-} != --list ]] || exec printf '%s\n' "${libraries[@]}"
packages=(build-essential ccache cmake ninja-build patchelf pkg-config python3 "${libraries[@]}")
# The faster of the two cipher libraries exists only for this architecture.
[[ $(dpkg --print-architecture 2>/dev/null) != amd64 ]] || packages+=(libipsec-mb-dev)
[[ ${1-} != --checks ]] || packages+=(clang-format clang-tidy flake8 git man-db mypy zsh)
[[ ${1-} != --packages ]] || packages=(debhelper dh-python lintian)
[[ ${1-} != --full ]] || packages=(buildah debootstrap systemd-container)
# The package without a version in its name would remove gcc-multilib.
[[ ${1-} != --arm64 ]] || packages=("gcc-$(gcc -dumpversion)-aarch64-linux-gnu" qemu-user)
if [[ ${1-} == --tests ]]; then
    packages=(chromium fonts-dejavu-core libjna-java python3-matplotlib python3-venv spin tcpdump valgrind)
    packages+=(btrfs-progs e2fsprogs python3-pip xfsprogs tmux iproute2 openssh-client openssh-server)
    packages+=(awscli openssl python3-boto3 rclone restic s3cmd)
    # A toolchain that was installed without apt is fine, too.
    command -v java >/dev/null || packages+=(default-jdk-headless)
    command -v go >/dev/null || packages+=(golang-go)
    command -v rustc >/dev/null || packages+=(rustc)
    command -v npm >/dev/null || packages+=(nodejs npm)
    command -v promtool >/dev/null || packages+=(prometheus)
fi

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
install_koffi() {
    local folder=build/npm
    [[ ${1-} != --tests || -d $folder/node_modules/koffi ]] ||
        npm install --silent --no-audit --no-fund --prefix "$folder" koffi
}
if ((${#missing[@]} == 0)); then
    install_koffi "$@"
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
    "${as_root[@]}" DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}"
}

echo "setup: installing ${missing[*]}"
log=$(mktemp)
trap 'rm -f "$log"' EXIT
# The package lists may be missing or too old: update them if the first try fails.
if ! install_missing >"$log" 2>&1; then
    if ! { "${as_root[@]}" apt-get update -q && install_missing; } >"$log" 2>&1; then
        tail -n 20 "$log" >&2
        echo "setup: could not install ${missing[*]}" >&2
        exit 1
    fi
fi
# These packages start a service, which nobody has asked for: tests start their own.
declare -A services=([prometheus]=prometheus [openssh-server]=ssh)
for package in "${missing[@]}"; do
    service=${services[$package]-}
    [[ $service ]] || continue
    "${as_root[@]}" systemctl disable --now "$service.socket" >"$log" 2>&1 || true # Ubuntu starts sshd by a socket
    { "${as_root[@]}" invoke-rc.d "$service" stop && "${as_root[@]}" update-rc.d "$service" disable; } >"$log" 2>&1 ||
        echo "setup: the service $service may be running; to end it: systemctl disable --now $service" >&2
done
install_koffi "$@"
