# A tag such as v0.4.0 runs CI, builds and tests the artifacts, and attaches them to a draft release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: debian:13  # The artifacts embed its libraries.
      options: --init --privileged  # buildah and the tests of the artifacts create namespaces.
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # The upgrade test builds the first release.
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is the version in CMakeLists.txt
        run: grep -F "project(perdure VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: UPGRADE=yes ./dev nightly package
      - uses: actions/upload-artifact@v7
        with:
          name: artifacts
          path: build/package/
          if-no-files-found: error

  draft:
    needs: [ci, package]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: artifacts
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
