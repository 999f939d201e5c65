# Tests the agents that a pull request of fence-agents touches, beside their versions on the base branch. It fails for what the
# pull request makes worse, and for a new agent that is unsafe or cannot fence. What could not be tested, changed lines
# that never ran, and differences that must be checked on hardware are warnings.
#
# Copy it to .github/workflows/fencelab-pull-request.yml, and change OWNER to the owner of fencelab's repository.
# Name a commit in place of @main, or fencelab is built again whenever it changes.
name: fencelab-pull-request

# This runs the code of the pull request. Never use pull_request_target here, which would give that code secrets.
on:
  pull_request:
  # A pull request can use the caches of the default branch, but not those of other pull requests. These two build
  # fencelab there, and keep GitHub from removing it after a week without use.
  push:
    branches: [main]
  schedule:
    - cron: "0 3 * * 1,4"

permissions:
  contents: read

jobs:
  cache:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: OWNER/fencelab@main # Without an agent, it only installs.

  agents:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the base branch, and the commit at which the pull request left it
          persist-credentials: false
      - uses: OWNER/fencelab@main
        with:
          agent: .
          against: origin/${{ github.base_ref }}
