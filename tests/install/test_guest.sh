#!/usr/bin/env bash
# Builds areg inside another project, on a system whose pkg-config knows only what the library needs.
#   test_guest.sh BUILD_DIR VERSION
set -euo pipefail

version=$2
here=$(cd "$(dirname "$0")" && pwd)
source=$(cd "$here/../.." && pwd)
work=$1/tests/install/guest
rm -rf "$work"
mkdir -p "$work/pkgconfig" "$work/repository"

fail() {
    echo "guest: $*" >&2
    exit 1
}

for package in libconfig libcrypto libisal libsodium libxxhash; do
    cp "$(pkg-config --variable pcfiledir $package)/$package.pc" "$work/pkgconfig"
done
export PKG_CONFIG_LIBDIR=$work/pkgconfig PKG_CONFIG_PATH=

# By add_subdirectory, in a project that has tests, optimises and chooses its own level of _FORTIFY_SOURCE.
cmake -S "$here/parent" -B "$work/subdirectory" -G Ninja -DAREG_FOLDER="$source" -DBUILD_TESTING=ON \
    -DCMAKE_BUILD_TYPE=Release -DCMAKE_C_FLAGS=-D_FORTIFY_SOURCE=3 >"$work/log"
ninja -C "$work/subdirectory" -t commands app >"$work/commands"
! grep -e -D_FORTIFY_SOURCE=2 "$work/commands" || fail "areg overrides the project's _FORTIFY_SOURCE"
! grep consumer/main.c "$work/commands" | grep -E -e '-Wall|-D_GNU_SOURCE|-fstack-clash|-z,now' ||
    fail "areg's flags reach the project's own program"

# By FetchContent, from a repository with the present files. It has no build type, which compiles fastest.
tar -c -C "$source" CMakeLists.txt client codec core include net scripts | tar -x -C "$work/repository"
git -C "$work/repository" init -q -b main
git -C "$work/repository" add .
git -C "$work/repository" -c user.name=test -c user.email=test@localhost commit -q -m "Add areg"
CMAKE_C_COMPILER_LAUNCHER=$(command -v ccache || true) \
    cmake -S "$here/parent" -B "$work/fetched" -G Ninja -DAREG_URL="file://$work/repository" >>"$work/log"
cmake --build "$work/fetched" >>"$work/log" || fail "$(cat "$work/log")"
[[ $("$work/fetched/app") == "$version" ]] || fail "the program does not print the version $version"
