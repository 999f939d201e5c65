# Searches for faults of your fence agent at every change, on several machines, and compares with the last report of main: a
# change fails only for what is new. For GitHub, and for other systems that understand its workflows.
#
# Copy it to .github/workflows/fencelab.yml, and change OWNER and the line with `hunt`.
name: fencelab

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read
  actions: read # to download the last report of main

jobs:
  # This builds fencelab unless the cache has it, so that the parts do not each build it.
  install:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: OWNER/fencelab@main

  hunt:
    needs: install
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2]
    steps:
      - uses: actions/checkout@v5
      - uses: OWNER/fencelab@main # Without an agent, it only installs.
      # Findings (exit code 1) are judged below, when all parts are there. Anything else, such as an agent that does not start,
      # fails here. With --cases, every run plays the same cases, so that two reports can be compared.
      - name: Hunt
        run: |
          fencelab hunt ./fence_mine --device apc/rpdu-cli --device my/pdu --cases 20000 \
            --shard ${{ matrix.part }}/${{ strategy.job-total }} --json part-${{ matrix.part }}.json || [ $? -eq 1 ]
      - uses: actions/upload-artifact@v6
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
      - uses: OWNER/fencelab@main
      - uses: actions/download-artifact@v7
        with:
          path: parts
      - name: Merge the parts
        id: merge
        run: |
          code=0
          fencelab merge parts/part-*/part-*.json --json hunt.json --html hunt.html --junit hunt.xml || code=$?
          echo "code=$code" >>"$GITHUB_OUTPUT"
          [ "$code" -le 1 ]
      - uses: actions/upload-artifact@v6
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
      - uses: actions/download-artifact@v7
        if: steps.main.outputs.run != ''
        continue-on-error: true # That run may have no report. Then any finding fails.
        with:
          name: report
          path: main
          run-id: ${{ steps.main.outputs.run }}
          github-token: ${{ github.token }}
      - name: Fail for what is new, or for any finding if there is nothing to compare with
        env:
          CODE: ${{ steps.merge.outputs.code }}
        run: |
          if [ -e main/hunt.json ]; then
            fencelab compare main/hunt.json hunt.json
          else
            exit "$CODE"
          fi
