# Tests the agents that a pull request of fence-agents touches, beside their versions on the base branch. It fails for what the
# pull request makes worse, for changed lines that never ran, and for differences that must be checked on hardware. Without --strict it
# fails only for what is worse.
#
# Copy it to .github/workflows/fencelab.yml, and change FENCELAB and FENCELAB_COMMIT.
name: fencelab

# This runs the code of the pull request. Never use pull_request_target here, which would give that code secrets.
on: pull_request

permissions:
  contents: read

env:
  FENCELAB: https://example.org/fencelab.git # the address of fencelab's source
  FENCELAB_COMMIT: "0000000000000000000000000000000000000000" # the version to use

jobs:
  agents:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the base branch, and the commit at which the pull request left it
          persist-credentials: false
      - name: Install what the agents need
        run: |
          sudo apt-get update
          sudo apt-get install -y python3-pexpect python3-pycurl python3-requests python3-suds \
            gnutls-bin inetutils-telnet ipmitool openssh-client snmp
      - name: Allow the sandboxes of the agents for clouds and storage
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/cache@v4
        id: cache
        with:
          path: ~/.local/bin/fencelab
          key: fencelab-${{ env.FENCELAB_COMMIT }}
      - name: Build fencelab
        if: steps.cache.outputs.cache-hit != 'true'
        run: |
          rustup toolchain install stable --profile minimal
          cargo install --locked --root ~/.local --git "$FENCELAB" --rev "$FENCELAB_COMMIT" fencelab
      - name: Test the agents that the pull request touches
        run: |
          base="origin/$GITHUB_BASE_REF"
          ~/.local/bin/fencelab test . --changed "$base" --against "$base" --strict --markdown summary.md
      - name: Show the summary
        if: always()
        run: if [ -e summary.md ]; then cat summary.md >>"$GITHUB_STEP_SUMMARY"; fi
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: findings
          path: fencelab-findings/
          if-no-files-found: ignore
