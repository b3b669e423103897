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

case ${1-} in
--help | -h) usage && exit 0 ;;
-*) usage >&2 && exit 2 ;;
esac
(($# <= 1)) || { usage >&2 && exit 2; }
folder=$(realpath -m -- "${1:-${XDG_CACHE_HOME:-$HOME/.cache}/areg/toolchain}")
packages=(gcc=16 gxx=16 cmake=4.4 nodejs=26)
conda=$folder/conda

install_packages() {
    if ! command -v micromamba >/dev/null; then
        echo "toolchain: micromamba is missing. Install it as https://mamba.readthedocs.io describes" >&2
        exit 1
    fi
    echo "toolchain: installing ${packages[*]} into $folder" >&2
    micromamba create --quiet --yes --prefix "$conda" --override-channels --channel conda-forge "${packages[@]}" >&2
    # With this file, every program would be built with conda's libraries, and look for them at run time.
    rm "$conda"/lib/gcc/*/*/specs
}

# Only programs with sanitizers need libraries of this compiler.
write_compiler() {
    cat >"$folder/bin/$1" <<EOT
#!/usr/bin/env bash
conda=$(printf %q "$conda")
[[ " \$*" != *" -fsanitize="* ]] || set -- "\$@" "-Wl,-rpath,\$conda/lib"
exec "\$conda/bin/$1" --sysroot=/ "\$@"
EOT
    chmod +x "$folder/bin/$1"
}

if [[ $(cat "$folder/installed" 2>/dev/null) != "${packages[*]}" ]]; then
    install_packages
    # conda's own bin/ would also hide the system's openssl, and more.
    mkdir -p "$folder/bin"
    for name in cc gcc c++ g++; do
        write_compiler "$name"
    done
    ln -sf "$conda"/bin/{cmake,ctest,node,npm,npx} "$folder/bin"
    echo "${packages[*]}" >"$folder/installed"
fi
printf 'export PATH=%q:"$PATH"\n' "$folder/bin"
