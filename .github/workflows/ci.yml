name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The tests with real peers make namespaces, and expect Debian's packages.
    container:
      image: rust:1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy rustfmt
          .ci/run
          # The published book also has the reports for upstream.
          [ "$GITHUB_EVENT_NAME" != push ] || cargo xtask book
        env:
          FENCELAB_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - if: github.event_name == 'push'
        uses: actions/upload-pages-artifact@v4
        with:
          path: target/book

  # Publishes the manual that the tests have built. In the repository's settings, choose "GitHub Actions" as the source of its pages.
  book:
    if: github.event_name == 'push'
    needs: tests
    runs-on: ubuntu-latest
    concurrency:
      group: book
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v4
        id: pages

  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: rust:1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy
          cargo xtask ci packages

  action:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./
        id: sample
        continue-on-error: true
        with: { agent: docs/examples/fence_mine, devices: apc/rpdu-cli }
      - name: The action has found the bug of the sample agent
        env:
          CODE: ${{ steps.sample.outputs.exit-code }}
        run: test "$CODE" = 1
