name: fencelab
description: Test a fence agent or a power script against emulated devices, and judge it by what the plugs really did.
branding:
  icon: power
  color: green

inputs:
  agent:
    description: The path of the agent, or of a source tree of fence-agents. Without it, a command or transcripts, the action only installs fencelab.
    default: ""
  command:
    description: A script or playbook to test in place of an agent, with its arguments, and with quotes as in a shell.
    default: ""
  devices:
    description: Devices of the corpus or folders, separated by blanks. By default, all devices that list the agent. For a command, one device or one recording.
    default: ""
  transcripts:
    description: A folder of transcripts. The job then runs `fencelab replay` on it, in place of `fencelab test`.
    default: ""
  baseline:
    description: The report.json of an earlier job. With transcripts, the job then also fails if fencing got slower.
    default: ""
  against:
    description: A git revision. The job then fails only for what is worse than in that revision.
    default: ""
  args:
    description: Further options of `fencelab test` or `fencelab replay`, with quotes as in a shell.
    default: ""
  packages:
    description: Debian packages that the agent needs, beside ClusterLabs' library and the usual tools.
    default: ""
  artifact:
    description: The name of the artifact with the reports. Each further use in one job needs its own. An empty name uploads nothing.
    default: fencelab-${{ github.job }}-${{ strategy.job-index }}

outputs:
  exit-code:
    description: The exit code of fencelab.
    value: ${{ steps.test.outputs.exit-code }}

# Inputs reach the scripts as variables, so that a shell never takes them for code.
runs:
  using: composite
  steps:
    - id: source
      shell: bash
      run: |
        echo "hash=$("$GITHUB_ACTION_PATH/packaging/ci/install.sh" --source-hash)" >>"$GITHUB_OUTPUT"
    - uses: actions/cache/restore@v5
      id: cache
      with:
        path: ${{ runner.temp }}/fencelab
        key: fencelab-${{ runner.arch }}-${{ steps.source.outputs.hash }}
    - name: Install fencelab
      shell: bash
      env:
        REPOSITORY: ${{ github.action_repository }}
        FENCELAB_VERSION: ${{ github.action_ref }}
      run: |
        export FENCELAB_SOURCE=${REPOSITORY:+$GITHUB_SERVER_URL/$REPOSITORY}
        "$GITHUB_ACTION_PATH/packaging/ci/install.sh" "$RUNNER_TEMP/fencelab"
        echo "$RUNNER_TEMP/fencelab/bin" >>"$GITHUB_PATH"
    # The usual action for caches saves only after a job that has passed, and a job with findings has not.
    - uses: actions/cache/save@v5
      if: steps.cache.outputs.cache-hit != 'true'
      with:
        path: ${{ runner.temp }}/fencelab
        key: ${{ steps.cache.outputs.cache-primary-key }}
    - name: Install what agents need
      shell: bash
      env:
        FENCELAB_PACKAGES: ${{ inputs.packages }}
      run: |
        "$GITHUB_ACTION_PATH/packaging/ci/prepare.sh"
    # Which modules the touched agents need is known only after the test, so this takes the newest cache.
    - uses: actions/cache/restore@v5
      id: old-modules
      if: inputs.agent != ''
      with:
        path: ${{ runner.temp }}/fencelab-cache/fencelab/modules
        key: fencelab-modules-${{ runner.arch }}-
        restore-keys: fencelab-modules-${{ runner.arch }}-
    - name: Test the agent or the command
      id: test
      if: inputs.agent != '' || inputs.command != '' || inputs.transcripts != ''
      shell: bash
      env:
        FENCELAB_AGENT: ${{ inputs.agent }}
        FENCELAB_COMMAND: ${{ inputs.command }}
        FENCELAB_DEVICES: ${{ inputs.devices }}
        FENCELAB_TRANSCRIPTS: ${{ inputs.transcripts }}
        FENCELAB_BASELINE: ${{ inputs.baseline }}
        FENCELAB_AGAINST: ${{ inputs.against }}
        FENCELAB_ARGS: ${{ inputs.args }}
        XDG_CACHE_HOME: ${{ runner.temp }}/fencelab-cache
      run: |
        "$GITHUB_ACTION_PATH/packaging/ci/test.sh"
    - id: modules
      if: ${{ !cancelled() && inputs.agent != '' }}
      shell: bash
      run: |
        cd "$RUNNER_TEMP/fencelab-cache/fencelab/modules" 2>/dev/null || exit 0
        echo "key=fencelab-modules-$RUNNER_ARCH-$(echo ./* | sha256sum | cut -c1-32)" >>"$GITHUB_OUTPUT"
    - uses: actions/cache/save@v5
      if: ${{ !cancelled() && steps.modules.outputs.key != '' && steps.modules.outputs.key != steps.old-modules.outputs.cache-matched-key }}
      with:
        path: ${{ runner.temp }}/fencelab-cache/fencelab/modules
        key: ${{ steps.modules.outputs.key }}
    - uses: actions/upload-artifact@v6
      if: ${{ !cancelled() && (inputs.agent != '' || inputs.command != '' || inputs.transcripts != '') && inputs.artifact != '' }}
      with:
        name: ${{ inputs.artifact }}
        path: fencelab-report/
        if-no-files-found: ignore
