name: test
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # Only this release's linters for Python fail a test.
      image: debian:12
      # Tests make their own network and mount namespaces, and need an init that reaps orphaned processes.
      options: --privileged --init
    steps:
      - run: apt-get update -q && apt-get install -qy --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the last release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: eval "$(scripts/toolchain.sh)" && .ci/run
