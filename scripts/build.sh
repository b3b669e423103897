#!/usr/bin/env bash
# Configures and builds one preset (default: dev) into build/PRESET, and prints its progress and what went wrong.
#   scripts/build.sh [PRESET [TARGET...]]
set -euo pipefail
cd "$(dirname "$0")/.."

preset=${1:-dev}
shift || true
scripts/setup.sh --tools
jobs=${AREG_JOBS:-$(nproc)}
log=build/$preset/build.log
mkdir -p "build/$preset"
# Two builds of one preset would overwrite each other's files.
exec 9>"build/$preset/build.lock"
flock 9
# Take the list of headers from the compiler, instead of running the preprocessor twice.
export CCACHE_DEPEND=1
# Let all clones share the cache.
export CCACHE_BASEDIR=$PWD

build() {
    cmake --preset "$preset" && NINJA_STATUS='[%f/%t] ' cmake --build "build/$preset" -j "$jobs" ${1:+--target "$@"}
}

# Reads ninja's output, and prints a line every 15 seconds.
show_progress() {
    local line shown=$SECONDS
    while read -r line; do
        if ((SECONDS - shown >= 15)) && [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]]; then
            echo "build: $preset, step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
            shown=$SECONDS
        fi
    done
}

started=$SECONDS
if ! build "$@" 2>&1 | tee "$log" | show_progress; then
    grep -vE '^\[[0-9]+/[0-9]+\] |^-- ' "$log" | head -n 200 >&2
    echo "build: the $preset preset failed; all of it is in $log" >&2
    exit 1
fi
echo "build: $preset, $((SECONDS - started)) s"
