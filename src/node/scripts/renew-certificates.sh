#!/bin/sh
# Written by quorate. Renews this machine's certificates that expire soon, without quorate and without the API:
# systemctl start quorate-renew-certificates
set -u
. lib/certificates.sh
. lib/delete.sh
. lib/lock.sh

umask 077
PATH=/usr/local/sbin:/usr/local/bin:$PATH
days=${RENEW_BELOW_DAYS:-$DEFAULT_RENEW_BELOW_DAYS}
# With fewer days left, an unhealthy cluster is no reason to wait.
urgent_days=7
kubernetes=/etc/kubernetes
pki=$kubernetes/pki
began=$(date -u +%Y-%m-%dT%H:%M:%SZ)
renewed=

# finish OUTCOME [REASON]: records the outcome for `quorate certs check`, and exits.
finish() {
  mkdir -p "$(dirname "$RENEWAL_STATE_PATH")"
  jq -n --arg at "$began" --arg outcome "$1" --arg error "${2:-}" --arg renewed "$renewed" \
    '{lastAttempt: $at, outcome: $outcome, renewed: ($renewed | split(" ") | map(select(. != "")))}
     + if $error == "" then {} else {error: $error} end' > "$RENEWAL_STATE_PATH.new" &&
    chmod 0644 "$RENEWAL_STATE_PATH.new" && mv "$RENEWAL_STATE_PATH.new" "$RENEWAL_STATE_PATH"
  echo "$1: renewed${renewed:- nothing}${2:+; $2}"
  [ "$1" = ok ]
  exit
}
# expires_within FILE DAYS: true also for a file that cannot be read.
expires_within() { ! pem_of "$1" 2>/dev/null | openssl x509 -noout -checkend $(($2 * 86400)) >/dev/null 2>&1; }
fingerprint() { openssl x509 -noout -fingerprint -sha256 2>/dev/null; }

# Each line of CERTIFICATES has a name as kubeadm knows it, a path and the authority.
due='' urgent='' keyless=''
while read -r name file authority; do
  [ -f "$file" ] && expires_within "$file" "$days" || continue
  if [ ! -f "$pki/$authority.key" ]; then keyless="$keyless $name"; continue; fi
  due="$due $name"
  ! expires_within "$file" $urgent_days || urgent=yes
done <<EOT
$CERTIFICATES
EOT
missing_keys="the CA key is not on this machine; run quorate apply to renew:$keyless"
if [ -z "$due" ]; then
  [ -z "$keyless" ] || finish failed "$missing_keys"
  echo "no certificate expires within $days days"
  exit 0
fi

# While an authority is replaced its file holds two. kubeadm would write only the first one into kubeconfigs.
for authority in ca etcd/ca front-proxy-ca; do
  [ -f "$pki/$authority.crt" ] || continue
  [ "$(grep -c BEGIN "$pki/$authority.crt")" = 1 ] || finish postponed "$authority is being replaced"
done

id="renewal-$(cat /proc/sys/kernel/random/uuid)"
holder=$(printf '{"id":"%s","who":"root@%s","verb":"renewal (its timer)","process":{"pid":%d}}' \
  "$id" "$(cat /proc/sys/kernel/hostname)" $$)
lock take "$id" "$holder" >/dev/null || finish postponed "another command is changing the cluster"
work=$kubernetes/.renewal
trap 'delete_trees "$work"; lock drop "$id"' EXIT
trap 'exit 1' HUP INT TERM

# problem: why the cluster would not survive a certificate that goes wrong.
problem() {
  for server in ${API_SERVERS:-}; do
    curl -fsS -o /dev/null --max-time $((5 * TIME_FACTOR)) --cacert $pki/ca.crt "https://$server/readyz" 2>/dev/null ||
      { echo "$server is not ready"; return; }
  done
  [ -n "${HAS_MEMBER:-}" ] || return
  etcdctl --endpoints=https://127.0.0.1:2379 --cacert=$pki/etcd/ca.crt --cert=$pki/etcd/healthcheck-client.crt \
    --key=$pki/etcd/healthcheck-client.key endpoint health --cluster --command-timeout=$((10 * TIME_FACTOR))s >/dev/null 2>&1 ||
    echo "an etcd member is not responding"
}
reason=$(problem)
if [ -n "$reason" ]; then
  [ -n "$urgent" ] || finish postponed "$reason"
  echo "$reason; renewing anyway, because a certificate expires within $urgent_days days" >&2
fi

# kubeadm works in a directory of its own (--rootfs), because it overwrites files in place. Its results are checked
# and then renamed. It reads the key's algorithm from a file, because it would ask the API, and take RSA without one.
delete_trees "$work"
mkdir -p "$work$pki/etcd" || finish failed "cannot write below $kubernetes"
for authority in ca etcd/ca front-proxy-ca; do
  for file in $authority.crt $authority.key; do [ ! -f "$pki/$file" ] || ln "$pki/$file" "$work$pki/$file"; done
done
cat > "$work/kubeadm.yaml" <<EOT
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
encryptionAlgorithm: ECDSA-P256
EOT

# renew NAME FILE AUTHORITY
renew() {
  file=$2 key=
  case $file in *.crt) key=${file%.crt}.key ;; esac
  cp -p "$file" "$work$file" || return 1
  [ -z "$key" ] || cp -p "$key" "$work$key" || return 1
  kubeadm certs renew "$1" --rootfs "$work" --config /kubeadm.yaml || return 1
  if expires_within "$work$file" 300; then echo "kubeadm did not renew it"; return 1; fi
  pem_of "$work$file" | openssl verify -CAfile "$pki/$3.crt" || return 1
  sync -f "$work"
  [ -z "$key" ] || mv "$work$key" "$key" || return 1
  mv "$work$file" "$file"
}
while read -r name file authority; do
  case " $due " in *" $name "*) ;; *) continue ;; esac
  output=$(renew "$name" "$file" "$authority" 2>&1 </dev/null) ||
    finish failed "$name: $(echo "$output" | tail -n 1)"
  renewed="$renewed $name"
done <<EOT
$CERTIFICATES
EOT

# API servers and etcd read their files again, the API server once a minute if it misses the change. Other programs have
# to restart: the kubelet does that, and those of other machines take over.
wait_for() {
  tries=0
  until "$@"; do
    tries=$((tries + 1))
    [ $tries -lt $((90 * TIME_FACTOR)) ] || return 1
    lock beat "$id" >/dev/null
    sleep 1
  done
}
# presents PORT FILE
presents() {
  served=$(timeout $((4 * TIME_FACTOR)) openssl s_client -connect "$1" </dev/null 2>/dev/null | fingerprint)
  [ "$served" = "$(fingerprint < "$2")" ]
}
has_restarted() { now=$(pgrep -f "^$1 ") && [ "$now" != "$2" ]; }
while read -r program file; do
  case " $renewed " in *" ${file##*/} "*) ;; *) continue ;; esac
  before=$(pgrep -f "^$program ") || continue
  pkill -TERM -f "^$program "
  wait_for has_restarted "$program" "$before" || finish failed "$program did not restart with its new certificate"
done <<EOT
$READ_AT_START
EOT
for port in ${PORTS:-}; do
  wait_for presents "${port%%=*}" "${port#*=}" || finish failed "${port%%=*} does not present ${port#*=}"
done
[ -z "$keyless" ] || finish failed "$missing_keys"
finish ok
