# Searches for faults of your fence agent at every change, on several machines, and compares with the last report of main: a
# change fails only for what is new. For GitHub, and for other systems that understand its workflows.
#
# Copy it to .github/workflows/fencelab.yml, and change FENCELAB and the line with `hunt`.
name: fencelab

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read
  actions: read # to download the last report of main

env:
  FENCELAB: https://example.org/fencelab.git # the address of fencelab's source

jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - name: Build fencelab once
        run: |
          rustup toolchain install stable --profile minimal
          cargo install --locked --root . --git "$FENCELAB" fencelab
      - uses: actions/upload-artifact@v4
        with:
          name: fencelab
          path: bin/fencelab

  hunt:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: fencelab
      - name: Install the tools that the agent calls
        run: sudo apt-get update && sudo apt-get install -y ipmitool snmp
      # Findings (exit code 1) are judged below, when all parts are there. Anything else, such as an agent that does not start,
      # fails here.
      - name: Hunt
        run: |
          chmod +x fencelab
          ./fencelab hunt ./fence_mine --device apc/rpdu-cli --device my/pdu --budget 5m \
            --shard ${{ matrix.part }}/${{ strategy.job-total }} --json part-${{ matrix.part }}.json || [ $? -eq 1 ]
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: part-${{ matrix.part }}
          path: |
            part-*.json
            fencelab-findings/

  report:
    needs: hunt
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: parts
      - name: Merge the parts
        id: merge
        run: |
          chmod +x parts/fencelab/fencelab
          code=0
          parts/fencelab/fencelab merge parts/part-*/part-*.json --json hunt.json --html hunt.html --junit hunt.xml || code=$?
          echo "code=$code" >>"$GITHUB_OUTPUT"
          [ "$code" -le 1 ]
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: report
          path: hunt.*

      - name: Find the last report of main
        id: main
        if: github.ref != 'refs/heads/main'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          run=$(gh run list --repo "$GITHUB_REPOSITORY" --workflow fencelab --branch main --status completed --limit 1 \
            --json databaseId --jq '.[0].databaseId')
          echo "run=$run" >>"$GITHUB_OUTPUT"
      - uses: actions/download-artifact@v4
        if: steps.main.outputs.run != ''
        with:
          name: report
          path: main
          run-id: ${{ steps.main.outputs.run }}
          github-token: ${{ github.token }}
      - name: Fail for what is new, or for any finding if there is nothing to compare with
        run: |
          if [ -e main/hunt.json ]; then
            parts/fencelab/fencelab compare main/hunt.json hunt.json
          else
            exit ${{ steps.merge.outputs.code }}
          fi
