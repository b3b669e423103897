#!/usr/bin/env bash
# Installs a built tree into a prefix, moves that prefix away, and uses it from outside: by pkg-config and by
# find_package, from C and from C++; then starts every installed program.
#   test_install.sh BUILD_DIR VERSION
set -euo pipefail

build=$1
version=$2
consumer=$(cd "$(dirname "$0")" && pwd)/consumer
work=$build/tests/install/work
rm -rf "$work"
mkdir -p "$work"

fail() {
    echo "install: $*" >&2
    exit 1
}

# expect_version COMMAND...: the command says this version, and nothing else.
expect_version() {
    local said
    said=$("$@") || fail "$* failed"
    [[ $said == "$version" ]] || fail "$* says \"$said\", not \"$version\""
}

cmake --install "$build" --prefix "$work/first" >"$work/install.log"
# An installed prefix can be moved: nothing in it may name where it was, or where it was built.
mv "$work/first" "$work/prefix"
prefix=$work/prefix
lib=$(cd "$(dirname "$(find "$prefix" -name libareg.so)")" && pwd)

for file in "$prefix/include/areg.h" "$lib/libareg.so.$version" "$lib/pkgconfig/libareg.pc" \
    "$lib"/cmake/areg/areg{Config,ConfigVersion,Targets}.cmake; do
    [[ -f $file ]] || fail "$file is missing"
done
[[ $(find "$prefix/include" -type f | wc -l) == 1 ]] || fail "more than areg.h is in include/"
soname=$(objdump -p "$lib/libareg.so" | awk '$1 == "SONAME" { print $2 }')
[[ $soname == "libareg.so.${version%%.*}" ]] || fail "the SONAME is $soname"
objdump -T "$lib/libareg.so" | grep -E ' AREG_0 +areg_open$' >/dev/null ||
    fail "programs that were linked with release 0.1.0 need the symbol version AREG_0"
[[ -e $lib/$soname ]] || fail "$soname does not lead to the library"
if grep -rIl -e "$work/first" -e "$build" "$prefix"; then
    fail "these files name the place where they were built or installed first"
fi

# By pkg-config.
export PKG_CONFIG_PATH=$lib/pkgconfig
[[ $(pkg-config --modversion libareg) == "$version" ]] || fail "pkg-config reports another version"
read -ra flags <<<"$(pkg-config --cflags --libs libareg)"
strict=(-Wall -Wextra -Werror -pedantic)
cc -std=c11 "${strict[@]}" -o "$work/by_pkg_config_c" "$consumer/main.c" "${flags[@]}"
c++ -std=c++17 "${strict[@]}" -o "$work/by_pkg_config_cc" "$consumer/main.cc" "${flags[@]}"
expect_version env LD_LIBRARY_PATH="$lib" "$work/by_pkg_config_c"
expect_version env LD_LIBRARY_PATH="$lib" "$work/by_pkg_config_cc"

# By find_package.
cmake -S "$consumer" -B "$work/consumer" -G Ninja -DCMAKE_PREFIX_PATH="$prefix" >"$work/consumer.log"
cmake --build "$work/consumer" >>"$work/consumer.log" || fail "$(cat "$work/consumer.log")"
expect_version "$work/consumer/consumer_c"
expect_version "$work/consumer/consumer_cc"

# Programs find their library without help.
for program in "$prefix"/bin/*; do
    env -u LD_LIBRARY_PATH "$program" --version | grep -qF "$version" || fail "$program does not say its version"
done

# A program's own copy of a public function would misread the structs of a library of another release.
for program in "$prefix"/bin/{areg,areg-lab,areg-s3,areg-gateway}; do
    if nm --defined-only "$program" | grep ' T areg_'; then
        fail "$program has its own copy of these functions of libareg.so"
    fi
done

# The programs and the library are hardened. A build without optimisation cannot have _FORTIFY_SOURCE.
marks=(GNU_RELRO BIND_NOW 'Type: +DYN' __stack_chk_fail)
flags=(-fstack-protector-strong -fstack-clash-protection)
grep -q '^CMAKE_BUILD_TYPE:.*=Debug$' "$build/CMakeCache.txt" || marks+=('__v?snprintf_chk')
for file in "$prefix"/bin/* "$lib/libareg.so"; do
    readelf --wide --file-header --segments --dynamic --dyn-syms "$file" >"$work/elf.txt"
    for mark in "${marks[@]}"; do
        grep -qE "$mark" "$work/elf.txt" || fail "$file is not hardened: readelf does not show $mark"
    done
done
for flag in "${flags[@]}"; do
    ! grep '"command"' "$build/compile_commands.json" | grep -v -e "$flag" || fail "these commands lack $flag"
done

# The Python package has the same version, also when it is built from its sdist.
(cd "$consumer/../../../python" && python3 -B -c "import backend; backend.build_sdist('$work')")
tar -x -C "$work" -f "$work/areg-$version.tar.gz"
(cd "$work/areg-$version" && AREG_WHEEL_LIBRARY=none python3 -B -c "import backend; backend.build_wheel('$work')")
[[ -f $work/areg-$version-py3-none-any.whl ]] || fail "the wheel has another version"

# areg-lab finds its Python package in the prefix.
mkdir "$work/run"
printf 'point,op,p50_us\n0,read,100\n' >"$work/run/points.csv"
"$prefix/bin/areg-lab" compare "$work/run" "$work/run" --metric p50_us 2>"$work/compare.log" |
    grep -q "nothing is worse" || fail "areg-lab compare: $(cat "$work/compare.log")"

[[ -x $prefix/bin/areg-s3 ]] || fail "areg-s3 is missing"
for unit in "$prefix"/lib/systemd/system/{aregd,aregd@,areg-s3,areg-gateway}.service; do
    [[ -f $unit ]] || fail "$unit is missing"
    if command -v systemd-analyze >/dev/null; then
        systemd-analyze verify --recursive-errors=no "$unit" || fail "systemd does not take $unit"
        systemd-analyze security --offline=true --threshold=25 "$unit" >"$work/security.txt" ||
            fail "$unit is not hardened: $(cat "$work/security.txt")"
    fi
done
for unit in "$prefix"/lib/systemd/system/areg-backup.{service,timer}; do
    [[ -f $unit ]] || fail "$unit is missing"
    if command -v systemd-analyze >/dev/null; then
        systemd-analyze verify --recursive-errors=no "$unit" || fail "systemd does not take $unit"
    fi
done

# A unit forbids writable code, unless the loader must write to the code of ISA-L.
echo '__asm__(".text; .balign 8; .quad puts");' >"$work/relocated.c"
echo 'int unused;' >"$work/plain.c"
for case in plain:5 relocated:0; do
    name=${case%:*}
    cc -shared -Wl,-z,notext -o "$work/$name.so" "$work/$name.c"
    cmake -DREADELF=readelf -DLIBRARY="$work/$name.so" -DOUTPUT="$work/$name" \
        -P "$consumer/../../../scripts/cmake/WriteUnits.cmake"
    count=$(cat "$work/$name"/*.service | grep -c '^MemoryDenyWriteExecute=yes' || true)
    [[ $count == "${case#*:}" ]] || fail "$count units forbid writable code beside a $name library"
done
