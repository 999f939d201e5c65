# The checks that take too long for a pull request. xtask/README.md says what each proves.
name: campaigns

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:
    inputs:
      due:
        description: Those of each week or of a release, or the one whose code has changed
        type: choice
        options: [release, weekly, long, devices, daemons]

permissions:
  contents: read

jobs:
  campaign:
    strategy:
      fail-fast: false
      matrix:
        # `devices` leaves out its part `recordings`, which needs files that this repository may not contain.
        campaign: >-
          ${{ fromJSON('{
            "weekly": ["matrix", "agreement", "fuzz", "hunts", "known-bugs"],
            "release": ["survey", "upstream", "virtual-time", "clusters", "comparisons", "measurements"],
            "long": ["long"], "devices": ["devices"], "daemons": ["daemons"]
          }')[inputs.due || 'weekly'] }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: rust:1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: matrix.campaign == 'virtual-time'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: matrix.campaign == 'comparisons'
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
            xtask/known-bugs.jsonl
            docs/safety.md
            suites/check/unsafe-bugs.jsonl
            transcripts/corpus/expected.toml
            target/fuzz/runs
            !target/fuzz/runs/*/corpus
            target/history
            target/tools/cts-fencing.log
            target/tools/quorum.jsonl
            target/tools/roots/reports
