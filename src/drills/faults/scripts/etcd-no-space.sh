# name: etcd-no-space
# etcd raises NOSPACE when its file reaches the quota. Then the cluster accepts only deletions. etcdctl can only list
# and disarm alarms, so this uses the HTTP gateway of etcd.
. lib/layout.sh
[ ! -e "$ADOPTED_PATH" ] || discover_layout

# ask METHOD JSON
ask() {
  pki=/etc/kubernetes/pki/etcd
  curl -fsS --cacert "$(layout_value member.ca $pki/ca.crt)" \
    --cert "$(layout_value member.certificate $pki/healthcheck-client.crt)" \
    --key "$(layout_value member.key $pki/healthcheck-client.key)" \
    "$(layout_value member.url https://127.0.0.1:2379)/v3/maintenance/$1" -d "$2"
}

# alarm ACTIVATE|DEACTIVATE
alarm() {
  id=$(ask status '{}' | grep -o '"member_id":"[0-9]*"' | head -n 1 | grep -o '[0-9][0-9]*')
  ask alarm "{\"action\":\"$1\",\"memberID\":\"$id\",\"alarm\":\"NOSPACE\"}" >/dev/null
}

inject() { alarm ACTIVATE; }

heal() { alarm DEACTIVATE; }

. lib/fault.sh
