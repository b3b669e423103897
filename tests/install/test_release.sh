#!/usr/bin/env bash
# The release builds without warnings. Its optimisation reveals more of them, but they do not stop a user's build.
set -euo pipefail
cd "$(dirname "$0")/../.."

scripts/build.sh release clean # ccache repeats the warnings.
scripts/build.sh release
! grep -A 5 'warning: ' build/release/build.log
