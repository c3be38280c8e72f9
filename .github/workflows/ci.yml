name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:  # release.yml

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: check, command: .ci/run, minutes: 90}
          - {name: asan, command: ./dev check-asan, minutes: 180}  # Without a cache, it can take two hours.
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.minutes }}
    container:
      image: debian:12
      options: --init --privileged  # Some tests create namespaces and mount small file systems.
    env:
      CCACHE_DIR: /var/cache/ccache
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v6
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ matrix.name }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.name }}-
      - uses: mamba-org/setup-micromamba@v3  # for the compiler and the other tools
        with:
          init-shell: none
      - run: ${{ matrix.command }}
