#!/bin/bash
# name: inspect-node
# shellcheck shell=bash
# Prints what the API does not show of a node, as lines of tab-separated fields. It only reads, and prints no key.
# It knows the paths of kubeadm, kubespray, K3s, RKE2 and k0s.
shopt -s nullglob

for file in /etc/kubernetes/kubelet.conf /var/lib/rancher/*/agent/kubelet.kubeconfig /var/lib/k0s/kubelet.conf; do
  server=$(sed -n 's/^ *server: *//p' "$file" 2>/dev/null | tr -d "\"'" | head -n 1)
  [ -n "$server" ] || continue
  printf 'kubelet\t%s\n' "$server"
  host=${server#*://}
  timeout $((5 * TIME_FACTOR)) getent ahosts "${host%%[:/]*}" | awk '$2 == "STREAM" { print "address\t" $1 }'
  break
done

for file in /etc/kubernetes/{pki,ssl}/{,etcd/}*.crt /etc/ssl/etcd/ssl/{ca,member-"$HOSTNAME"}.pem \
  /var/lib/rancher/*/server/tls/{,etcd/}*.crt /var/lib/k0s/pki/{,etcd/}*.crt; do
  [ -f "$file" ] || continue
  printf 'certificate\t%s\t%s\n' "$file" "$(sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' "$file" | base64 -w 0)"
done

# members CA CERTIFICATE KEY: few hosts have etcdctl, so this asks etcd's HTTP gateway.
members() {
  [ -f "$2" ] && list=$(curl -fsS --noproxy '*' --max-time $((5 * TIME_FACTOR)) --cacert "$1" --cert "$2" --key "$3" \
    -d '{}' https://127.0.0.1:2379/v3/cluster/member/list 2>/dev/null) && printf 'members\t%s\n' "${list//$'\n'/}"
}
members /etc/kubernetes/pki/etcd/{ca.crt,healthcheck-client.crt,healthcheck-client.key} ||
  members /etc/ssl/etcd/ssl/{ca,admin-"$HOSTNAME",admin-"$HOSTNAME"-key}.pem ||
  members /var/lib/rancher/rke2/server/tls/etcd/{server-ca.crt,client.crt,client.key} ||
  members /var/lib/rancher/k3s/server/tls/etcd/{server-ca.crt,client.crt,client.key} ||
  members /var/lib/k0s/pki/{etcd/ca.crt,apiserver-etcd-client.crt,apiserver-etcd-client.key}

for file in /var/lib/rancher/*/server/db/snapshots/etcd-snapshot-*; do
  printf 'backup\t%s\n' "$(stat -c %Y "$file")"
done
# A timer or a cron job that names etcd and a backup.
{
  systemctl list-timers --no-legend
  grep -rv '^[[:space:]]*#' /etc/crontab /etc/cron.{d,hourly,daily,weekly} /var/spool/cron
} 2>/dev/null | grep -iE 'etcd|quorate' | grep -qiE 'backup|snapshot' && printf 'backup\n'
exit 0
