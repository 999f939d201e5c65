#!/usr/bin/env bash
# Prepares a machine of a CI service: installs ClusterLabs' library, the tools that agents call and $FENCELAB_PACKAGES, and allows
# the sandboxes in which agents for clouds and storage run (docs/reference/sandbox.md).
set -euo pipefail

as_root() {
  if [ "$(id -u)" = 0 ]; then "$@"; else sudo --non-interactive "$@"; fi
}

library=/usr/share/fence/fencing.py
read -ra further <<<"$(tr '\n' ' ' <<<"${FENCELAB_PACKAGES:-}")"
packages=(gnutls-bin inetutils-telnet ipmitool openssh-client python3-pip python3-requests python3-suds snmp "${further[@]}")
if command -v apt-get >/dev/null; then
  missing=()
  for package in "${packages[@]}"; do
    [ "$(dpkg-query --show --showformat '${db:Status-Status}' -- "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  if [ ${#missing[@]} -gt 0 ] || [ ! -e $library ]; then
    as_root apt-get --quiet update
    # Newer distributions have the library in a package of its own, and some no longer have the package with all agents.
    if [ ! -e $library ]; then
      missing+=("$(apt-cache --names-only search '^fence-agents(-common)?$' | cut -d' ' -f1 | sort | tail -n 1)")
    fi
    as_root env DEBIAN_FRONTEND=noninteractive apt-get --quiet install --yes --no-install-recommends -- "${missing[@]}"
  fi
elif [ ${#further[@]} -gt 0 ]; then
  echo "error: this system has no apt-get; install ${further[*]} in a step of your own, and name no packages here" >&2
  exit 5
else
  echo "This system has no apt-get, so nothing was installed. The agent's library and tools must be there already."
fi

# The setting holds for the whole machine, so it is changed only on one that is thrown away after the job.
restriction=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
if [ "${RUNNER_ENVIRONMENT:-}" = github-hosted ] && [ -e $restriction ]; then
  echo 0 | as_root tee $restriction >/dev/null || true
fi
if ! unshare --user --map-root-user --net --mount true 2>/dev/null; then
  echo "This runner allows no user namespaces. Agents for clouds and storage need them (docs/reference/sandbox.md); all others do not."
fi
