#!/bin/sh
# Written by quorate. Metrics that the node exporter does not have: certificates, backups, the virtual IP, reboots, the
# Node. It runs every half minute, so it starts few programs while nothing has changed.
export LC_ALL=C
. lib/certificates.sh
. lib/metrics.sh
. lib/reboot.sh

required=1
[ -n "$(reboot_reason)" ] || required=0
published=
[ ! -f "$MACHINE_METRICS_DIR/reboot.prom" ] || { read -r _ && read -r _ published; } < "$MACHINE_METRICS_DIR/reboot.prom"
if [ "$published" != $required ]; then
  printf '# TYPE quorate_reboot_required gauge\nquorate_reboot_required %s\n' $required > "$new"
  publish reboot
fi

# Set on machines that may hold the virtual IP.
if [ -n "${VIRTUAL_IP:-}" ]; then
  case $(ip -4 -o address show to "$VIRTUAL_IP/32") in '') write_held 0 ;; *) write_held 1 ;; esac
  [ -f "$MACHINE_METRICS_DIR/taken.prom" ] || write_taken 0
fi

if [ -f "$NODE_BALANCER_CONFIG_PATH" ]; then
  up=$(echo 'show stat' |
    timeout $((5 * TIME_FACTOR)) socat -t $((4 * TIME_FACTOR)) stdio "UNIX-CONNECT:$NODE_BALANCER_SOCKET" 2>/dev/null |
    awk -F , '$1 == "kube-apiserver" && $2 !~ /_|END$/ && $18 ~ /^UP/ { up++ } END { print up + 0 }')
  printf '# TYPE quorate_node_balancer_servers_up gauge\nquorate_node_balancer_servers_up %s\n' "$up" > "$new"
  publish node-balancer
elif [ -f "$MACHINE_METRICS_DIR/node-balancer.prom" ]; then
  rm -f "$MACHINE_METRICS_DIR/node-balancer.prom"
fi

# Set on nodes. No component exports the conditions of a Node, so each asks with its kubelet's credentials.
if [ -n "${NODE_NAME:-}" ]; then
  conditions=$(timeout $((10 * TIME_FACTOR)) kubectl --kubeconfig /etc/kubernetes/kubelet.conf \
    get --raw "/api/v1/nodes/$NODE_NAME" 2>/dev/null |
    jq -r '.status.conditions[]? | select(.type | test("^(Ready|(Disk|Memory|PID)Pressure)$"))
      | "quorate_node_condition{condition=\"\(.type)\"} \(if .status == "True" then 1 else 0 end)"' 2>/dev/null)
  # A kubelet that cannot read its Node cannot renew its lease either.
  [ -n "$conditions" ] || conditions='quorate_node_condition{condition="Ready"} 0'
  printf '# TYPE quorate_node_condition gauge\n%s\n' "$conditions" > "$new"
  publish node
fi

set --
for file in /etc/kubernetes/pki/*.crt /etc/kubernetes/pki/etcd/*.crt /etc/kubernetes/*.conf \
  /var/lib/kubelet/pki/kubelet-client-current.pem /var/lib/kubelet/pki/kubelet-server-current.pem \
  "$BACKUP_STATE_DIR/state.json" "$BACKUP_STATE_DIR/rehearsal.json" "$RENEWAL_STATE_PATH"; do
  [ ! -f "$file" ] || set -- "$@" "$file"
done
[ "$#" -gt 0 ] || exit 0
# A replaced file has another inode or time of change.
seen=$(stat -L --printf '%n %i %z;' -- "$@")
before=
[ ! -f "$MACHINE_METRICS_DIR/.seen" ] || IFS= read -r before < "$MACHINE_METRICS_DIR/.seen"
[ "$seen" != "$before" ] || exit 0

# As kubeadm names it: apiserver, etcd/peer, admin.conf.
name_of() {
  case $1 in
    /etc/kubernetes/pki/*) name=${1#/etc/kubernetes/pki/} && name=${name%.crt} ;;
    *) name=${1##*/} && name=${name%-current.pem} ;;
  esac
}
{
  echo '# TYPE quorate_certificate_not_after_seconds gauge'
  for file in "$@"; do
    case $file in *.json) continue ;; esac
    end=$(pem_of "$file" 2>/dev/null | openssl x509 -noout -enddate 2>/dev/null) || continue
    name_of "$file"
    end=$(date -d "${end#notAfter=}" +%s)
    printf 'quorate_certificate_not_after_seconds{name="%s",path="%s"} %s\n' "$name" "$file" "$end"
  done
} > "$new"
publish certificates

# metrics_of FILE PROGRAM: what a jq program makes of a state file, a metric a line.
metrics_of() {
  [ ! -f "$1" ] || jq -r '
    def time: sub("\\.[0-9]+"; "") | fromdateiso8601;
    def success: select(.outcome) | if .outcome == "failed" or (.outcome == "running" and .isRetry) then 0 else 1 end;
    '"$2" "$1" 2>/dev/null
}
{
  metrics_of "$BACKUP_STATE_DIR/state.json" '
    (.lastSuccess | values | "quorate_backup_last_success_timestamp_seconds \(time)"),
    "quorate_backup_last_attempt_success \(success)"'
  metrics_of "$BACKUP_STATE_DIR/rehearsal.json" '
    (select(.outcome == "ok") | .at | "quorate_rehearsal_last_success_timestamp_seconds \(time)"),
    "quorate_rehearsal_last_attempt_success \(success)"'
  metrics_of "$RENEWAL_STATE_PATH" '"quorate_renewal_last_attempt_success \(success)"'
} > "$MACHINE_METRICS_DIR/.lines"
# A rehearsal that fails does not undo the success before it.
last=quorate_rehearsal_last_success_timestamp_seconds
states=$KEPT_METRICS_DIR/states.prom
grep -q "^$last " "$MACHINE_METRICS_DIR/.lines" || [ ! -f "$states" ] ||
  grep "^$last " "$states" >> "$MACHINE_METRICS_DIR/.lines"
while read -r metric value; do
  printf '# TYPE %s gauge\n%s %s\n' "$metric" "$metric" "$value"
done < "$MACHINE_METRICS_DIR/.lines" > "$new"
publish states
mkdir -p "$KEPT_METRICS_DIR"
cp "$MACHINE_METRICS_DIR/states.prom" "$states"
printf '%s\n' "$seen" > "$MACHINE_METRICS_DIR/.seen"
