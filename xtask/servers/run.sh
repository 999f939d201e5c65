#!/bin/bash
# Records real agents and clients against real servers, and verifies the devices of the corpus with the recordings.
#
#   run.sh FENCELAB FOLDER [podman|vcsim|nova|ironic]...
#
# It needs root and Debian 12. Nothing is installed: the packages are unpacked into FOLDER, and each server sees them over
# /usr in namespaces of its own, which have only loopback. The recordings and logs of a server stay in FOLDER/SERVER.
set -euo pipefail

here=$(dirname "$(realpath "$0")")
corpus=$(realpath "$here/../../transcripts/corpus")
fencelab=$(realpath "$1")
folder=$(realpath -m "$2")
shift 2

PACKAGES=(
  podman crun busybox-static openssl socat
  golang-1.19-go golang-github-vmware-govmomi-dev
  keystone python3-placement python3-nova nova-common
  ironic-common python3-ironic python3-ironicclient
)
PASSWORD=not-a-secret-4711

unpack() {
  [ ! -e "$folder/unpacked" ] || return 0
  mkdir -p "$folder/packages/partial"
  apt-get install --yes --quiet --download-only --no-install-recommends \
    -o Debug::NoLocking=1 -o Dir::Cache::archives="$folder/packages" "${PACKAGES[@]}"
  for package in "$folder"/packages/*.deb; do dpkg --extract "$package" "$folder/root"; done
  rm -r "$folder/packages"
  touch "$folder/unpacked"
}

# serve PORT COMMAND...: starts a server, and waits until it listens. It ends with the namespace.
serve() {
  local port=$1
  shift
  "$@" >"$port.log" 2>&1 &
  until (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do
    kill -0 $! 2>/dev/null || { tail -n 20 "$port.log"; return 1; }
    sleep 1
  done
}

# record NAME LINK DEVICE COMMAND...: fails if the command does, which the recorder's own exit code does not show.
record() {
  "$fencelab" record --link "$2" --device "$3" --credentials login.txt -o "$1.jsonl" -- \
    sh -c '"$@" && touch "$0"' "$1.done" "${@:4}"
  [ -e "$1.done" ]
}

# record_actions NAME LINK DEVICE AGENT...: reads a plug, lists all, and switches it off and on.
record_actions() {
  for action in status list off on; do record "$1-$action" "${@:2}" --action=$action; done
}

# verify DEVICE RECORDING...: fails unless nothing differs, and one of the recordings shows all of switching.
verify() {
  "$fencelab" verify "$corpus/$1" "${@:2}" | tee "${1#*/}.txt" && grep -q '^fits:' "${1#*/}.txt"
}

judge_podman() {
  mkdir -p image/bin
  cp "$(PATH=$folder/root/bin:$PATH command -v busybox)" image/bin/sleep
  # Podman keeps its state in these folders, whatever its options say.
  for private in /run /var/lib /dev/shm; do mount -t tmpfs none $private; done
  # The containers use no cgroups, but crun refuses to run if it sees both versions of them.
  mount -t tmpfs none /sys/fs/cgroup
  local podman=(podman --storage-driver=vfs --cgroup-manager=cgroupfs --events-backend=none --runtime=crun)
  for name in node1 node2 node3; do
    "${podman[@]}" run --detach --name=$name --cgroups=disabled --network=none --ulimit=host --rootfs "$PWD/image" /bin/sleep 3600
  done
  serve 2375 "${podman[@]}" system service --time=0 tcp://127.0.0.1:2375
  # The agent always uses TLS, which this version of Podman does not have.
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout key.pem -out cert.pem
  serve 2376 socat OPENSSL-LISTEN:2376,bind=127.0.0.1,fork,cert=cert.pem,key=key.pem,verify=0 TCP:127.0.0.1:2375
  record_actions docker https 127.0.0.1:2376 fence_docker --ip='{host}' --ipport='{port}' --ssl-insecure --plug=node2
  verify docker/engine docker-*.jsonl
}

judge_vcsim() {
  GO111MODULE=off CGO_ENABLED=0 GOPATH=/usr/share/gocode GOCACHE=$folder/go-cache \
    /usr/lib/go-1.19/bin/go build -o vcsim "$here/vcsim.go"
  # The device's WSDL has only the members that fencing needs, and the simulator sends all.
  sed -n '/^<?xml/,/^<\/definitions>/p' "$corpus/vmware/vsphere/device.toml" |
    sed -E '/complexType name="(ServiceContent|UserSession)"/s|</xsd:sequence>|<xsd:any maxOccurs="unbounded"/>&|' >service.wsdl
  serve 8989 ./vcsim service.wsdl
  record_actions soap https 127.0.0.1:8989 fence_vmware_soap --ip='{host}' --ipport='{port}' --ssl-insecure \
    --username=lab --password-script=./password --plug=DC0_H0_VM1
  verify vmware/vsphere soap-*.jsonl
}

judge_nova() {
  local base=http://127.0.0.1:8774 owner=(--keystone-user=root --keystone-group=root)
  cat >keystone.conf <<END
[DEFAULT]
public_endpoint = $base/identity
log_file = $PWD/keystone.log
[database]
connection = sqlite:///$PWD/keystone.db
[fernet_tokens]
key_repository = $PWD/keys
[fernet_receipts]
key_repository = $PWD/keys
[identity]
password_hash_rounds = 4
END
  cat >placement.conf <<END
[api]
auth_strategy = noauth2
[placement_database]
connection = sqlite:///$PWD/placement.db
sync_on_startup = true
END
  cat >nova.conf <<END
[DEFAULT]
host = compute-1
my_ip = 127.0.0.1
compute_driver = fake.FakeDriver
transport_url = fake:/
state_path = $PWD
[api_database]
connection = sqlite:///$PWD/api.db
[database]
connection = sqlite:///$PWD/cell1.db
[oslo_concurrency]
lock_path = $PWD
[wsgi]
api_paste_config = /usr/share/nova-common/api-paste.ini
[keystone_authtoken]
auth_type = password
auth_url = $base/identity/v3
www_authenticate_uri = $base/identity/v3
username = lab
password = $PASSWORD
project_name = admin
user_domain_name = Default
project_domain_name = Default
[placement]
auth_type = admin_token
token = admin
endpoint = http://127.0.0.1:8778
endpoint_override = http://127.0.0.1:8778
[glance]
# It is never called, but notifications name it.
api_servers = http://127.0.0.1:9292
[neutron]
auth_type = none
endpoint_override = http://127.0.0.1:9696
END
  keystone-manage --config-file=keystone.conf db_sync
  keystone-manage --config-file=keystone.conf fernet_setup "${owner[@]}"
  local service name path
  for service in nova,compute/v2.1 keystone,identity/v3; do
    IFS=, read -r name path <<<"$service"
    OS_BOOTSTRAP_USERNAME=lab OS_BOOTSTRAP_PASSWORD=$PASSWORD keystone-manage --config-file=keystone.conf bootstrap \
      --bootstrap-region-id=RegionOne --bootstrap-service-name="$name" --bootstrap-{public,internal,admin}-url="$base/$path"
    # The command makes only services of the type `identity`, and changes one that exists.
    sql keystone.db "update service set type = '${path%/*}' where extra like '%$name%'"
  done
  sql keystone.db "select id from project where name = 'admin'" >project
  OS_KEYSTONE_CONFIG_DIR=$PWD serve 5000 python3 "$here/services.py" keystone
  OS_PLACEMENT_CONFIG_DIR=$PWD serve 8778 python3 "$here/services.py" placement
  serve 8774 python3 "$here/services.py" nova

  record_confined servers openstack/nova fence_openstack 5f3c9a1e-7b2d-4c60-8e14-d09a6b7e1002
  # Nova accepts an order before it tries it.
  if ! grep -q SHUTOFF servers.jsonl || grep ' ERROR ' 8774.log; then
    echo "Nova has not carried out the orders." >&2
    return 1
  fi
  # fence_compute 4.12.1 calls a function that Python 3.11 has dropped.
  mkdir python
  echo 'import inspect; inspect.getargspec = inspect.getfullargspec' >python/sitecustomize.py
  PYTHONPATH=$PWD/python record_confined services openstack/nova-services fence_compute compute-1
  local status=0
  verify openstack/nova servers.jsonl || status=$?
  verify openstack/nova-services services.jsonl || status=$?
  return $status
}

# record_confined NAME DEVICE AGENT PLUG: the agents of OpenStack run only in a sandbox, which has nothing but an emulated
# device (docs/reference/sandbox.md). So their requests are recorded there, and then sent to Nova. The last list shows the
# effect of `on`, which fence_compute does not read.
record_confined() {
  "$fencelab" emulate "$corpus/$2" --record "$1-emulated.jsonl" -- sh -ec \
    "for action in list off on list; do (cat options; echo action=\$action; echo plug=$4) | $3; done"
  record "$1" http 127.0.0.1:8774 python3 "$here/resend.py" "$1-emulated.jsonl" '{host}:{port}' ./password
}

sql() {
  python3 -c 'import sqlite3, sys
with sqlite3.connect(sys.argv[1]) as database:
    for row in database.execute(sys.argv[2]): print(*row)' "$@"
}

judge_ironic() {
  cat >ironic.conf <<END
[DEFAULT]
host = localhost
my_ip = 127.0.0.1
auth_strategy = noauth
rpc_transport = none
state_path = $PWD
enabled_hardware_types = fake-hardware
$(printf 'enabled_%s_interfaces = fake\n' boot deploy management power)
enabled_network_interfaces = noop
[api]
host_ip = 127.0.0.1
[conductor]
automated_clean = false
[database]
connection = sqlite:///$PWD/ironic.db
[dhcp]
dhcp_provider = none
[oslo_concurrency]
lock_path = $PWD
END
  ironic-dbsync --config-file=ironic.conf create_schema
  serve 6385 ironic --config-file=ironic.conf
  export OS_AUTH_TYPE=none OS_ENDPOINT=http://127.0.0.1:6385 OS_USERNAME=lab OS_PASSWORD=$PASSWORD
  openstack baremetal node create --driver=fake-hardware --name=node1 -c uuid
  openstack baremetal node power on node1
  # `fencelab record` refuses fence_ironic (docs/reference/sandbox.md), whose commands this client does not have anyway.
  record client command openstack sh -ec 'show="openstack baremetal node show node1 -c power_state --format value"
    $show; openstack baremetal node power off node1; $show; openstack baremetal node power on node1; $show'
  verify openstack/ironic-cli client.jsonl
}

if [ "${1-}" = --inside ]; then
  ip link set lo up
  mount -t overlay overlay -o "lowerdir=$folder/root/usr:/usr" /usr
  rm -rf "${folder:?}/$2"
  mkdir "$folder/$2"
  cd "$folder/$2"
  umask 077
  printf 'user=lab\npassword=%s\n' $PASSWORD >login.txt
  printf '#!/bin/sh\necho %s\n' $PASSWORD >password
  chmod +x password
  export HOME=$PWD PYTHONPYCACHEPREFIX=$folder/python-cache
  "judge_$2"
  exit
fi

[ $# -gt 0 ] || set -- podman vcsim nova ironic
for server; do
  declare -F "judge_$server" >/dev/null || { echo "There is no server '$server'. Name podman, vcsim, nova or ironic." >&2; exit 2; }
done
unpack
failed=()
for server; do
  echo "=== $server"
  timeout 20m unshare --net --pid --mount-proc --kill-child env -i LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin \
    "$here/run.sh" "$fencelab" "$folder" --inside "$server" || failed+=("$server")
done
[ ${#failed[@]} -eq 0 ] || { echo "Failed: ${failed[*]}. The recordings and logs are in $folder." >&2; exit 1; }
