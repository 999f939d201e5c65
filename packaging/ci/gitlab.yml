# A job for GitLab that tests a fence agent or a power script. docs/regressions/ci.md shows how to include it.
spec:
  inputs:
    source:
      description: The address of fencelab's repository.
    version:
      description: A tag or a branch of it. The tag of a release gets the built program.
    agent:
      description: The path of the agent, or of a source tree of fence-agents. With transcripts, the default is the recorded agent.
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
    image:
      description: An image with bash, curl and git. It needs a Rust toolchain unless the version is a release.
      default: rust:1-bookworm
    stage:
      default: test
    name:
      description: The name of the job. Each further use in a pipeline needs its own.
      default: fencelab
---
"$[[ inputs.name ]]":
  stage: $[[ inputs.stage ]]
  image: $[[ inputs.image ]]
  variables:
    FENCELAB_SOURCE: $[[ inputs.source ]]
    FENCELAB_VERSION: $[[ inputs.version ]]
    FENCELAB_AGENT: $[[ inputs.agent ]]
    FENCELAB_COMMAND: $[[ inputs.command ]]
    FENCELAB_DEVICES: $[[ inputs.devices ]]
    FENCELAB_TRANSCRIPTS: $[[ inputs.transcripts ]]
    FENCELAB_BASELINE: $[[ inputs.baseline ]]
    FENCELAB_AGAINST: $[[ inputs.against ]]
    FENCELAB_ARGS: $[[ inputs.args ]]
    FENCELAB_PACKAGES: $[[ inputs.packages ]]
  cache:
    key: fencelab
    paths: [.fencelab-programs/]
    when: always
  script:
    - source=$(mktemp -d)
    - git -c advice.detachedHead=false clone --quiet --depth 1 --branch "$FENCELAB_VERSION" "$FENCELAB_SOURCE" "$source"
    # A branch moves, so the cache keeps the program under its commit, and no other.
    - commit=$(git -C "$source" rev-parse HEAD)
    - mkdir -p .fencelab-programs && find .fencelab-programs -mindepth 1 -maxdepth 1 ! -name "$commit" -exec rm -r {} +
    - $source/packaging/ci/install.sh ".fencelab-programs/$commit"
    - $source/packaging/ci/prepare.sh
    # GitLab caches only folders of the project, where they must not look like a part of the change.
    - echo '*' >.fencelab-programs/.gitignore
    - export XDG_CACHE_HOME="$PWD/.fencelab-programs/$commit/cache" PIP_NO_CACHE_DIR=1
    - PATH="$PWD/.fencelab-programs/$commit/bin:$PATH" $source/packaging/ci/test.sh
  artifacts:
    when: always
    expose_as: fencelab report
    paths: [fencelab-report/]
    reports:
      junit: fencelab-report/junit.xml
      codequality: fencelab-report/code-quality.json
