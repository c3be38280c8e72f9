# Runs each part of ./dev nightly in a job of its own. Each run draws new seeds, and prints how to repeat it.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6  # It reads .python-version.
      - id: list
        run: echo "parts=$(INSTALL=no ./dev nightly --list)" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      # The artifacts are built on Debian 13. The earlier releases, which other parts run, need Debian 12.
      image: ${{ matrix.part == 'package' && 'debian:13' || 'debian:12' }}
      options: --init --privileged  # Several parts create namespaces.
    env:
      CCACHE_DIR: /var/cache/ccache
      PART: ${{ matrix.part }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # Some parts build earlier releases.
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: actions/cache/restore@v6  # CI saves it.
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ startsWith(matrix.part, 'asan') && 'asan' || 'check' }}-${{ github.sha }}
          restore-keys: ccache-${{ startsWith(matrix.part, 'asan') && 'asan' || 'check' }}-
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: UPGRADE=yes ./dev nightly "$PART"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: nightly-${{ matrix.part }}
          path: |
            build/nightly/${{ matrix.part }}/*.log
            build/nightly/${{ matrix.part }}/run/console.log
            build/nightly/${{ matrix.part }}/run/*/log
            build/nightly/${{ matrix.part }}/*.txtpb
            build/nightly/${{ matrix.part }}/*crash-*
            build/nightly/${{ matrix.part }}/*report*
            build/nightly/${{ matrix.part }}/screenshots
