#!/bin/sh
# Stands in for every resource, and writes to the journal where it runs.
set -f
state=/run/drill/state-$OCF_RESOURCE_INSTANCE
service=${OCF_RESOURCE_INSTANCE%%:*}

record() { echo "$DRILL_NODE $1 $service" >>/run/drill/journal; }

# Sets the node attributes in a list of NAME=VALUE.
publish() {
  for pair in $1; do attrd_updater --name "${pair%%=*}" --update "${pair#*=}" || exit 1; done
}

case $1 in
  meta-data)
    echo '<resource-agent name="dummy"><version>1.1</version><parameters/><actions/></resource-agent>'
    ;;
  start | migrate_from)
    # The file holds the exit code of `monitor`.
    echo 0 >"$state"
    record started
    publish "${OCF_RESKEY_when_started:-}"
    # At the first boot, the drill sets the scores of all nodes, so that each run promotes the same one.
    [ -z "${DRILL_REBOOTED:-}" ] || publish "${OCF_RESKEY_score:-}"
    ;;
  stop | migrate_to)
    [ ! -e "/run/drill/stop-fails-$service" ] || exit 1
    [ -e "$state" ] || exit 0
    rm "$state"
    record stopped
    publish "${OCF_RESKEY_when_stopped:-}"
    ;;
  promote)
    echo 8 >"$state"
    record promoted
    publish "${OCF_RESKEY_when_promoted:-}"
    ;;
  demote)
    [ ! -e "/run/drill/stop-fails-$service" ] || exit 1
    echo 0 >"$state"
    record demoted
    publish "${OCF_RESKEY_when_started:-}"
    ;;
  monitor)
    [ -e "$state" ] || exit 7
    read -r code <"$state"
    exit "$code"
    ;;
  notify | validate-all) ;;
  *) exit 3 ;;
esac
