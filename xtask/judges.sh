#!/bin/sh
# judges.sh FENCELAB BIN: emulated devices before DMTF's own validators and python-hpilo, whose programs are in the folder BIN.
# They look for other devices, too, so that both run in a namespace without a network.
set -eu
if [ "${3:-}" != inside ]; then
  exec unshare --map-root-user --net "$0" "$1" "$2" inside
fi
fencelab=$1 bin=$2
# They would take the certificates of these for the only ones to be trusted.
unset REQUESTS_CA_BUNDLE CURL_CA_BUNDLE SSL_CERT_FILE SSL_CERT_DIR
ip link set lo up
folder=$(mktemp -d)
devices=
trap 'kill $devices; rm -r "$folder"' EXIT
emulate() {
  mkfifo "$folder/$2"
  "$fencelab" emulate "$1" --port "$2" >"$folder/$2" &
  devices="$devices $!"
  # Its first line says that it listens.
  read -r _ <"$folder/$2"
}

for generation in 2 3; do
  emulate "hpe/ilo$generation-ribcl" "443$generation"
  "$bin/hpilo_cli" -l lab -p fencelab -o "443$generation" 127.0.0.1 get_host_power_status | grep -w ON
done

emulate generic/redfish 4430
login='--user lab --password fencelab'
# shellcheck disable=SC2086 # Several words are meant.
"$bin/rf_protocol_validator" --rhost https://127.0.0.1:4430 $login --no-cert-check --avoid-http-redirect \
  --report-dir "$folder" | tee "$folder/protocol"
# shellcheck disable=SC2086
"$bin/rf_use_case_checkers" --rhost https://127.0.0.1:4430 $login --test-list AccountManagement \
  --report-dir "$folder" | tee "$folder/use-cases"
grep -q 'FAIL: 0' "$folder/protocol"
# Passed, warnings, failed, not tested.
grep -qE '^\| +[0-9]+ +\| +[0-9]+ +\| +0 +\|' "$folder/use-cases"

# No package registry has DMTF's schemas, so they come with the other files that are not ours.
schemas=${FENCELAB_CAPTURES:-}/redfish/csdl.tar.xz
if [ -f "$schemas" ]; then
  tar -C "$folder" -xf "$schemas"
  # shellcheck disable=SC2086
  "$bin/rf_service_validator" --rhost https://127.0.0.1:4430 $login --authtype Session --skipschema \
    --schema_directory "$folder/csdl" --logdir "$folder"
else
  echo 'The service validator was not run: FENCELAB_CAPTURES names no folder with redfish/csdl.tar.xz.'
fi
