#!/usr/bin/env bash
# Builds the release preset, runs benchmarks, and prints one table. See --help, and tests/peers/README.md.
exec python3 -B "$(dirname "$0")/../tests/peers/compare.py" "$@"
