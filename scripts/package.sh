#!/usr/bin/env bash
# Builds the Debian packages and the wheel from the files in this tree.
set -euo pipefail

usage() {
    cat <<'EOT'
usage: scripts/package.sh [--revision N] [--output DIR]

Build the Debian packages for this machine's release and processor, check them with lintian, and build the wheel.
Missing tools are installed first. DEBFULLNAME and DEBEMAIL name the packager.

  --revision N  the number after the version in the packages' names; raise it to upgrade to a rebuild (default: 1)
  --output DIR  where to put them, replacing areg's earlier packages; debug symbols go to DIR/debug
                (default: build/packages)
EOT
}

source=$(cd "$(dirname "$0")/.." && pwd)
revision=1
output=$source/build/packages
while (($#)); do
    case $1 in
    --help | -h) usage && exit 0 ;;
    --revision) [[ ${2-} =~ ^[0-9][A-Za-z0-9.+~]*$ ]] && revision=$2 ;;
    --output) [[ ${2-} ]] && output=$(realpath -m -- "$2") ;;
    *) false ;;
    esac || { usage >&2 && exit 2; }
    shift 2
done
cd "$source"
scripts/setup.sh
scripts/setup.sh --packages

version=$(sed -nE 's/^#define AREG_VERSION_(MAJOR|MINOR|PATCH) //p' include/areg.h | paste -sd .)
# A fixed time makes two builds of one tree equal.
: "${SOURCE_DATE_EPOCH:=$({ [[ -e .git ]] && git log -1 --format=%ct 2>/dev/null; } || stat -c %Y CHANGELOG.md)}"
export SOURCE_DATE_EPOCH

# Debian's tools want debian/ at the top of the source, and write beside it. So they get a copy.
umask 022
work=$source/build/debian
tree=$work/areg
log=$work/build.log
rm -rf "$work"
mkdir -p "$tree"
tar -c --exclude __pycache__ CMakeLists.txt CHANGELOG.md README.md LICENSE \
    client codec configs core docs gateway include lab net python reconfig scripts server sim tests | tar -x -C "$tree"
cp -r scripts/package/debian "$tree"
packager=$(sed -n 's/^Maintainer: //p' scripts/package/debian/control)
[[ -z ${DEBEMAIL-} ]] || packager="${DEBFULLNAME:-$DEBEMAIL} <$DEBEMAIL>"
cat >"$tree/debian/changelog" <<EOT
areg ($version-$revision) unstable; urgency=medium

  * Release $version. The changes are in changelog.gz.

 -- $packager  $(date -uR -d "@$SOURCE_DATE_EPOCH")
EOT

fail() {
    tail -n 40 "$log" >&2
    echo "package: $1 failed; the whole output is in $log" >&2
    exit 1
}

echo "package: building areg $version-$revision, which takes some minutes"
# debhelper changes HOME, where ccache would look for its cache. Debian's tools need Debian's Python.
mkdir "$work/bin"
ln -s /usr/bin/python3 "$work/bin"
CCACHE_DIR=$(ccache --get-config cache_dir) PATH=$work/bin:$PATH:/usr/sbin \
    env -C "$tree" dpkg-buildpackage --build=binary --no-sign --jobs="${AREG_JOBS:-auto}" >"$log" 2>&1 ||
    fail dpkg-buildpackage
lintian --fail-on error "$work"/*.changes 2>>"$log" | tee -a "$log" || fail lintian
AREG_WHEEL_LIBRARY=$(echo "$tree"/debian/libareg0/usr/lib/*/libareg.so."$version") \
    python3 -B python/backend.py "$work" >>"$log" 2>&1 || fail "the wheel"

mkdir -p "$output/debug"
rm -f "$output"/{,debug/}{areg-,libareg,python3-areg}*_*.deb "$output"/areg-*.whl
find "$work" -maxdepth 1 -name '*-dbgsym_*' -exec mv -t "$output/debug" {} +
mv "$work"/*.{deb,whl} "$output"
ls "$output"/*.{deb,whl}
echo "package: $SECONDS s"
