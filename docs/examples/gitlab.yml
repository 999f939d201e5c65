# Searches for faults of your fence agent on several runners at once, and merges the reports.
#
# Copy it to .gitlab-ci.yml, and change FENCELAB and the line with `hunt`. To search for faults of a script, write
# `hunt dell/idrac9` there, and put `-- ./restart.sh` after the last option.
variables:
  FENCELAB: https://example.org/fencelab.git # the address of fencelab's source

stages: [build, hunt, report]

# All jobs use one image, so that the program finds the C library that it was built with.
default:
  image: rust:1-bookworm

fencelab:
  stage: build
  script:
    - cargo install --locked --root . --git "$FENCELAB" fencelab
  artifacts:
    paths: [bin/fencelab]

hunt:
  stage: hunt
  parallel: 2
  script:
    - apt-get update && apt-get install -y fence-agents ipmitool snmp # the agent's library and tools
    # Findings (exit code 1) are judged by the merged report. Anything else, such as an agent that does not start, fails here.
    - >-
      bin/fencelab hunt ./fence_mine --device apc/rpdu-cli --device my/pdu --budget 5m
      --shard auto --json "part-$CI_NODE_INDEX.json" || [ $? -eq 1 ]
  artifacts:
    when: always
    paths: [part-*.json, fencelab-findings/]

report:
  stage: report
  when: always
  script:
    - bin/fencelab merge part-*.json --json hunt.json --html hunt.html --junit hunt.xml
  artifacts:
    when: always
    paths: [hunt.json, hunt.html]
    reports:
      junit: hunt.xml
