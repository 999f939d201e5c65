#!/bin/bash
# Makes and enters the systems of the campaign `platforms`. run.sh reads this file, and sets `roots`.
: "${roots:?}"

# The ordinary user of each system.
user_id=1500
tools=(ca-certificates inetutils-telnet iproute2 ipmitool openssh-client python3-pexpect python3-pycurl
  python3-requests snmp)

# enter ROOT [FOLDER PLACE]... -- COMMAND...: runs a command as root, with each folder mounted at its place.
enter() {
  unshare --mount --pid --fork --kill-child bash -euc "$(declare -f change_root); change_root \"\$@\"" bash "$@"
}

# After chroot, the kernel would refuse the user namespaces of sandboxes and reproducers.
change_root() {
  mount --bind "$1" "$1"
  cd "$1" || return
  shift
  while [ "$1" != -- ]; do
    mkdir -p ".$2"
    mount --bind "$1" ".$2"
    shift 2
  done
  shift

  mount --rbind /dev dev
  mount -t proc proc proc
  mkdir -p .old
  pivot_root . .old
  hash -r
  umount --lazy /.old
  exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"
}

# make_root SUITE [PACKAGE]...: makes a minimal Debian with the tools of the agents, unless it is there.
make_root() {
  local suite=$1 root=$roots/$1 packages=("${tools[@]}" "${@:2}")
  if [ ! -e "$root/.packages" ]; then
    rm -rf --one-file-system "$root"
    debootstrap --variant=minbase "$suite" "$root" >"$root.log"
    echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    apt-config dump | sed -n '/^Acquire::\(http\|Check\)/p' >"$root/etc/apt/apt.conf.d/99host"
    echo '127.0.0.1 localhost' >"$root/etc/hosts"
    echo "tester:x:$user_id:$user_id::/home/tester:/bin/bash" >>"$root/etc/passwd"
    echo "tester:x:$user_id:" >>"$root/etc/group"
    touch "$root/.packages"
  fi

  [ "$(cat "$root/.packages")" != "${packages[*]}" ] || return 0
  enter "$root" -- apt-get update >>"$root.log"
  enter "$root" -- apt-get install --yes --no-install-recommends "${packages[@]}" >>"$root.log"
  echo "${packages[*]}" >"$root/.packages"
}

# Unpacks the agents of Debian 12. All systems get these, so that only the system differs.
unpack_agents() {
  [ ! -d "$roots/bookworm/agents" ] || return 0
  enter "$roots/bookworm" -- sh -ec \
    'cd /tmp; apt-get -qq download fence-agents; dpkg -x fence-agents_*.deb agents; mv agents /'
}

# Installs Python 3.6 with the modules of the agents. No release of Debian has that version.
make_old_python() {
  [ ! -e "$roots/python-3.6/.ready" ] || return 0
  if ! command -v micromamba >/dev/null; then
    echo "Python 3.6 comes from conda-forge; install micromamba, or name other systems" >&2
    return 1
  fi
  rm -rf "$roots/python-3.6"
  micromamba create --quiet --yes --prefix "$roots/python-3.6" --channel conda-forge \
    python=3.6 pexpect pycurl requests
  touch "$roots/python-3.6/.ready"
}
