#!/usr/bin/env bash
# Runs `fencelab test` or `fencelab replay` in a job of GitHub or GitLab, leaves all reports in fencelab-report/, and ends with its exit code.
# action.yml describes the variables, each under the input of its name.
set -euo pipefail
agent=${FENCELAB_AGENT:-}
transcripts=${FENCELAB_TRANSCRIPTS:-}
command=${FENCELAB_COMMAND:-}
reports=fencelab-report

if [ -z "$agent$transcripts$command" ]; then
  echo "error: name an agent, a command or a folder of transcripts" >&2
  exit 2
elif [ -n "$command" ] && [ -n "$agent${FENCELAB_AGAINST:-}" ]; then
  echo "error: a command is tested without the inputs agent and against; to accept known findings, give a baseline" >&2
  exit 2
elif [ -z "$transcripts" ]; then
  options=(test --findings "$reports/findings" --sarif "$reports/report.sarif")
  [ -n "$command" ] || options+=(--install-modules)
elif [ -z "${FENCELAB_DEVICES:-}" ]; then
  options=(replay "$transcripts")
else
  echo "error: transcripts are replayed without devices; test the devices in a step of their own" >&2
  exit 2
fi

# Without a slash, fencelab would take the name for that of an installed agent.
if [[ $agent != */* && $agent != . && -e $agent ]]; then
  agent=./$agent
fi
[ -z "$agent" ] || options+=(--agent "$agent")

# xargs splits words as a shell does, and runs nothing that they contain.
add_words() {
  local words
  words=$(xargs --no-run-if-empty printf '%s\n' <<<"$1") || exit 2
  [ -z "$words" ] || mapfile -t -O ${#options[@]} options <<<"$words"
}
add_words "${FENCELAB_DEVICES:-}"
add_words "${FENCELAB_ARGS:-}"

if [ -n "${FENCELAB_AGAINST:-}" ]; then
  folder=$agent
  [ -d "$folder" ] || folder=$(dirname "$agent")
  # CI services fetch a single commit, but the comparison needs the base branch and the commit at which the change left it.
  if [ "$(git -C "$folder" rev-parse --is-shallow-repository)" = true ]; then
    git -C "$folder" fetch --quiet --unshallow --tags origin '+refs/heads/*:refs/remotes/origin/*' "$(git -C "$folder" rev-parse HEAD)" || {
      echo "error: cannot fetch the history for the comparison; check out all of it (fetch-depth: 0, or GIT_DEPTH: 0)" >&2
      exit 3
    }
  fi
  options+=(--against "$FENCELAB_AGAINST")
  [ -n "$transcripts" ] || options+=(--allow-untested)
  [ ! -d "$agent" ] || [ -n "$transcripts" ] || options+=(--changed "$FENCELAB_AGAINST")
fi

if [ -n "${FENCELAB_BASELINE:-}" ]; then
  # The artifact of an earlier job is unpacked into the folder that is emptied below.
  kept=$(mktemp -d)
  trap 'rm -r "$kept"' EXIT
  cp -- "$FENCELAB_BASELINE" "$kept/baseline.json" || exit 3
  options+=(--baseline "$kept/baseline.json")
fi

options+=(--json "$reports/report.json" --html "$reports/report.html")
options+=(--junit "$reports/junit.xml" --markdown "$reports/summary.md")
if [ -n "$command" ]; then
  options+=(--)
  add_words "$command"
fi

# A run that fails early must not show the summary of an earlier step.
rm -rf $reports
mkdir $reports
code=0
fencelab "${options[@]}" || code=$?

# In a job of GitHub, fencelab has printed the annotations itself.
if [ -n "${GITHUB_STEP_SUMMARY:-}" ] && [ -e $reports/summary.md ]; then
  cat $reports/summary.md >>"$GITHUB_STEP_SUMMARY"
fi
if [ -n "${GITHUB_OUTPUT:-}" ]; then
  echo "exit-code=$code" >>"$GITHUB_OUTPUT"
fi
if [ -n "${GITLAB_CI:-}" ] && [ -e $reports/report.sarif ]; then
  python3 "$(dirname "$0")/code_quality.py" <$reports/report.sarif >$reports/code-quality.json
fi
exit $code
