#!/bin/sh
# snmppower.sh HOST:PORT: stands in for powerman's helper snmppower, which Debian does not build. The objects and
# their values come from powerman's scripts.
set -u
while printf 'snmppower> ' && read -r verb name type value; do
  oid=.1.3.6.1.4.1.${name#enterprises.}
  case $verb in
    start_v1) options="-v1 -c $name" ;;
    start_v2c) options="-v2c -c $name" ;;
    get | set)
      # shellcheck disable=SC2086 # The options are several words, and a get has no type and no value.
      printf '%s: %s\n' "$name" "$("snmp$verb" $options -t 60 -Oqv "$1" "$oid" $type $value | tr -d '"')"
      ;;
  esac
done
