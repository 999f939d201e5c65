#!/bin/bash
# Runs cts-fencing against our daemon. Usage: cts.sh PROGRAMS SOURCE [OPTION...]
set -euo pipefail
# It kills processes by their names, so it must see no others.
if [ $$ != 1 ]; then
  exec timeout --foreground --signal KILL 3h unshare --mount --net --uts --ipc --pid --fork --kill-child --mount-proc "$0" "$@"
fi
ip link set lo up
hostname cts
for folder in /run /dev/shm /var/lib /var/log /etc/corosync /usr/lib/pacemaker; do
  mount -t tmpfs tmpfs "$folder"
done
mkdir -p /var/lib/{corosync,pacemaker/cores} /run/sbin
cd /run
configured() {
  sed 's#@PYTHON@#/usr/bin/python3#; s#@CRM_SCHEMA_DIRECTORY@#/usr/share/pacemaker#; s#@CRM_DAEMON_DIR@#/usr/lib/pacemaker#
    s#@PCMK__COROSYNC_CONF@#/etc/corosync/corosync.conf#' "$1" | install /dev/stdin "$2"
}
configured "$2/cts/cts-fencing.in" cts-fencing
for agent in fence_dummy{,_auto_unfence,_no_reboot,_no_on}; do
  configured "$2/cts/support/fence_dummy.in" "sbin/$agent"
done
mount -t overlay overlay -o lowerdir=/run/sbin:/usr/sbin /usr/sbin
ln -s /bin/true /usr/lib/pacemaker/cts-support
cp "$1/fencelab-fenced" /usr/lib/pacemaker/pacemaker-fenced
printf '#define %s 1\n' SUPPORT_COROSYNC HAVE_{ALPHASORT,STRERROR,STRCHRNUL,STRNDUP,STRNLEN,SETENV,DAEMON} >config.h
read -ra flags < <(pkg-config --cflags --libs libqb glib-2.0 libxml-2.0)
gcc -w -I. -I"$2/include" -I/usr/include/pacemaker -o /usr/lib/pacemaker/cts-fence-helper "$2/daemons/fenced/cts-fence-helper.c" \
  -lstonithd -lcrmcommon "${flags[@]}"
PATH=$PATH:/usr/sbin ./cts-fencing "${@:3}"
