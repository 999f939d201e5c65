#!/bin/bash
# apt-install.sh PACKAGE...: installs Debian's packages so that none of their services starts, now or at the next boot.
# The tests start the servers that they need by themselves, on loopback or in namespaces. It needs root.
set -euo pipefail
export LC_ALL=C
policy=/usr/sbin/policy-rc.d
saved=$policy.before-fencelab
mark='# Written by fencelab for one installation.'

# Prints the links that start services at boot.
boot_links() {
  find /etc/systemd/system /etc/rc[2-5S].d -type l \( -path '*.wants/*' -o -path '/etc/rc?.d/S*' \) 2>/dev/null | sort || true
}

restore_policy() {
  if grep -qsF "$mark" $policy; then rm $policy; fi
  if [ -e $saved ] || [ -L $saved ]; then mv $saved $policy; fi
}

# Only services of the packages that this call has added are disabled: another installation may have run meanwhile.
disable_new_services() {
  local link services
  services=$(xargs -r dpkg-query --listfiles <<<"$added" 2>/dev/null | grep -E '^/(etc/init\.d|(usr/)?lib/systemd/system)/' || true)
  comm -13 <(echo "$before") <(boot_links) | while read -r link; do
    grep -qxF "$(basename "$(readlink "$link")")" <(xargs -rn 1 basename <<<"$services") || continue
    echo "Disabling $link"
    case $link in
    /etc/rc?.d/*) mv "$link" "${link/.d\/S/.d/K}" ;;
    *) rm "$link" ;;
    esac
  done
}

# An earlier run may have been killed.
restore_policy
before=$(boot_links)
# An upgrade has the old version in brackets behind the name.
added=$(apt-get --simulate install --no-install-recommends "$@" | awk '$1 == "Inst" && $3 !~ /^\[/ { print $2 }')
trap 'restore_policy; disable_new_services' EXIT
if [ -e $policy ] || [ -L $policy ]; then mv $policy $saved; fi
# A package asks this program before it starts a service. Other installations, which lack the variable, get the usual answer.
install /dev/stdin $policy <<POLICY
#!/bin/sh
$mark
[ -z "\$FENCELAB_NO_SERVICES" ] || exit 101
[ ! -x $saved ] || exec $saved "\$@"
POLICY
# Another installation, such as the automatic updates of a fresh machine, may hold the lock.
FENCELAB_NO_SERVICES=1 NEEDRESTART_SUSPEND=1 DEBIAN_FRONTEND=noninteractive \
  apt-get -q -o DPkg::Lock::Timeout=600 install -y --no-install-recommends "$@"
