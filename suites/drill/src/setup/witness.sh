#!/bin/sh
# Stands in for every resource, and writes to the journal where it runs.
state=/run/drill/state-$OCF_RESOURCE_INSTANCE

record() { echo "$DRILL_NODE $1 ${OCF_RESOURCE_INSTANCE%%:*}" >>/run/drill/journal; }

case $1 in
  meta-data)
    echo '<resource-agent name="witness"><version>1.1</version><parameters/><actions/></resource-agent>'
    ;;
  start | migrate_from)
    # The file holds the exit code of `monitor`.
    echo 0 >"$state"
    record started
    [ -z "${OCF_RESKEY_attribute:-}" ] || attrd_updater --name "$OCF_RESKEY_attribute" --update "${OCF_RESKEY_value:-1}" || exit 1
    [ -z "${OCF_RESKEY_promotable:-}" ] || crm_attribute --promotion --update 10 || crm_master -l reboot -v 10
    ;;
  stop | migrate_to)
    [ ! -e /run/drill/stop-fails ] || exit 1
    [ -e "$state" ] || exit 0
    rm "$state"
    record stopped
    ;;
  promote)
    echo 8 >"$state"
    record promoted
    ;;
  demote)
    [ ! -e /run/drill/stop-fails ] || exit 1
    echo 0 >"$state"
    record demoted
    ;;
  monitor)
    [ -e "$state" ] || exit 7
    read -r code <"$state"
    exit "$code"
    ;;
  notify | validate-all) ;;
  *) exit 3 ;;
esac
