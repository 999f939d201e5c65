# The checks that take too long for a pull request. docs/internals/campaigns.md says what each proves.
name: campaigns

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  campaign:
    strategy:
      fail-fast: false
      matrix:
        # `recordings` is missing, because it needs files that this repository may not contain.
        campaign:
          [agents, agreement, benches, check, checkouts, cited-lines, clocks, clouds, cts, docs, drill, fencing, fuzz, history, hunts,
           known-bugs, logs, long, matrix, platforms, quorum, safety, servers, signatures, slips, storage, tickets, user-mode, variants]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: rust:1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: matrix.campaign == 'platforms'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: matrix.campaign == 'history'
        run: |
          git clone --quiet https://github.com/ClusterLabs/fence-agents "$RUNNER_TEMP/fence-agents"
          echo "FENCELAB_UPSTREAM=$RUNNER_TEMP/fence-agents" >>"$GITHUB_ENV"
      - run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy
          cargo xtask campaign ${{ matrix.campaign }}
      # These results are only in files, and would vanish with the runner.
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.campaign }}
          if-no-files-found: ignore
          path: |
            target/fuzz/runs
            !target/fuzz/runs/*/corpus
            target/history
            target/tools/cts-fencing.log
            target/tools/quorum.jsonl
            target/tools/roots/reports
