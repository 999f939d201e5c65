# Builds the packages and the portable program for a tag, tries the program on several distributions, and publishes a release.
name: release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch: # Everything but the last job.

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: The tag is the version of the packages
        if: github.ref_type == 'tag'
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" packaging/manifest.toml
      - name: Build
        run: |
          git config --global --add safe.directory "$PWD"
          cargo xtask package
          packaging/portable.sh
          mkdir release
          cp target/package/*.deb target/package/*.rpm target/package/*.whl target/portable/* release
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.runner }}
          path: release/

  try:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        image: ["almalinux:8", "almalinux:10", "debian:12", "fedora:latest", "opensuse/leap:15.6", "ubuntu:22.04"]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 10
    env:
      IMAGE: ${{ matrix.image }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: release-${{ matrix.runner }}
      - name: Run the demo
        run: |
          tar -xzf fencelab-*-linux.tar.gz
          docker run --rm --network none --volume "$PWD/bin:/opt/bin:ro" "$IMAGE" /opt/bin/fencelab demo
      - name: Check the virtual clock, as an ordinary user
        run: |
          docker run --rm --network none --user 65534:65534 --env HOME=/tmp --workdir /tmp \
            --volume "$PWD:/source:ro" "$IMAGE" /source/packaging/check-clock.sh /source/bin/fencelab

  publish:
    needs: try
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          path: release
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes release/*
