#!/usr/bin/env bash
# Installs the compiler, CMake and Node.js that areg needs, for systems whose own are too old.
set -euo pipefail

usage() {
    cat <<'EOT'
usage: eval "$(scripts/toolchain.sh [DIR])"

Install GCC 16, CMake 4.4 and Node.js 26 from conda-forge into DIR (default: ~/.cache/areg/toolchain), unless they are
there. Then print the command that puts them first in this shell's PATH. This takes 1.3 GB, and needs micromamba, but
no root. The compiler uses the system's libraries, so its programs run without DIR.
EOT
}

# eval sees only the output.
trap '(($? == 0)) || echo false' EXIT

case ${1-} in
--help | -h) usage && exit 0 ;;
-*) usage >&2 && exit 2 ;;
esac
(($# <= 1)) || { usage >&2 && exit 2; }
folder=$(realpath -m -- "${1:-${XDG_CACHE_HOME:-$HOME/.cache}/areg/toolchain}")
packages=(gcc=16 gxx=16 cmake=4.4 nodejs=26)
conda=$folder/conda
marker=$folder/areg-toolchain # It is empty until the installation is complete.

fail() {
    echo "toolchain: $1" >&2
    exit 1
}

install_packages() {
    local log=$folder/install.log
    echo "toolchain: installing ${packages[*]} into $folder" >&2
    if ! micromamba create --yes --prefix "$conda" --override-channels --channel conda-forge "${packages[@]}" \
        >"$log" 2>&1; then
        tail -n 10 "$log" >&2
        fail "micromamba has failed; all of its output is in $log. Remove the cause, and run this again"
    fi
    # With this file, every program would be built with conda's libraries, and look for them at run time.
    rm "$conda"/lib/gcc/*/*/specs
}

# write_compiler NAME [FLAG]: only programs with sanitizers then need libraries of this compiler.
write_compiler() {
    cat >"$folder/bin/$1" <<EOT
#!/usr/bin/env bash
folder=$(printf %q "$folder")
[[ " \$*" != *" -fsanitize="* ]] || set -- "\$@" "-Wl,-rpath,\$folder/lib"
exec "\$folder/conda/bin/$1" --sysroot=/ ${2-} "\$@"
EOT
    chmod +x "$folder/bin/$1"
}

install_all() {
    command -v micromamba >/dev/null || fail "micromamba is missing. To install it, see https://mamba.readthedocs.io"
    [[ -e $marker || -z $(ls -A "$folder" 2>/dev/null) ]] || fail "$folder has other files. Name a new folder"
    mkdir -p "$folder"
    : >"$marker"
    rm -rf "${folder:?}"/{bin,conda,lib}
    install_packages
    # conda's own bin/ and lib/ would also hide the system's OpenSSL, and more.
    mkdir "$folder"/{bin,lib}
    write_compiler cc
    write_compiler gcc
    write_compiler c++ -static-libstdc++
    write_compiler g++ -static-libstdc++
    ln -s "$conda"/bin/{cmake,ctest,node,npm,npx} "$folder/bin"
    ln -s "$conda"/lib/lib{asan,tsan,ubsan,gcc_s,stdc++}.so.? "$folder/lib"
    echo "${packages[*]}" >"$marker"
}

[[ $(cat "$marker" 2>/dev/null) == "${packages[*]}" && -x $conda/bin/cc ]] || install_all
printf 'export PATH=%q:"$PATH"\n' "$folder/bin"
