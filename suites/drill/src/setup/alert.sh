#!/bin/sh
# Writes to the journal what Pacemaker believes about other nodes.
case ${CRM_alert_kind:-}:${CRM_alert_rc:-}:${CRM_alert_desc:-} in
  node:*:member) change='member-joined' ;;
  node:*:lost) change='member-lost' ;;
  fencing:0:*) change='fencing-succeeded' ;;
  fencing:*) change='fencing-failed' ;;
  *) exit 0 ;;
esac
echo "$DRILL_NODE $change ${CRM_alert_node:-}" >>/run/drill/journal
