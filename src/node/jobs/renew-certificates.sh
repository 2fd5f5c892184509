#!/bin/sh
# Written by quorate. Renews this machine's certificates that expire soon, without quorate and without the API:
# systemctl start quorate-renew-certificates
. lib/kubelet-connections.sh
. lib/lock.sh
. lib/renew.sh
. lib/renewal-site.sh
. lib/sync.sh

umask 077
days=${RENEW_BELOW_DAYS:-$DEFAULT_RENEW_BELOW_DAYS}
began=$(date -u +%Y-%m-%dT%H:%M:%SZ)
renewed=
# The certificates of a run that was cut short. They may be new, while a program still has the old ones in memory.
unfinished=$RENEWAL_STATE_PATH.unfinished

# finish OUTCOME [REASON]: records the outcome for `quorate certs check`, and exits.
finish() {
  mkdir -p "$(dirname "$RENEWAL_STATE_PATH")"
  [ "$1" = postponed ] || rm -f "$unfinished"
  jq -n --arg at "$began" --arg outcome "$1" --arg error "${2:-}" --arg renewed "$renewed" \
    '{lastAttempt: $at, outcome: $outcome, renewed: ($renewed | split(" ") | map(select(. != "")))}
     + if $error == "" then {} else {error: $error} end' > "$RENEWAL_STATE_PATH.new" &&
    chmod 0644 "$RENEWAL_STATE_PATH.new" && sync -d "$RENEWAL_STATE_PATH.new" &&
    mv "$RENEWAL_STATE_PATH.new" "$RENEWAL_STATE_PATH" && sync_directories "${RENEWAL_STATE_PATH%/*}"
  echo "$1: renewed${renewed:- nothing}${2:+; $2}"
  [ "$1" = ok ]
  exit
}

# Each line of CERTIFICATES has a name as kubeadm knows it, a path and the CA.
due='' urgent='' keyless='' wrong_key=''
while read -r name file issuer; do
  [ -f "$file" ] || continue
  expires_within "$file" "$days" || grep -qsxF "$name" "$unfinished" || continue
  if ! can_renew "$file" "$issuer"; then keyless="$keyless $name"; continue; fi
  due="$due $name"
  ! expires_within "$file" "$URGENT_BELOW_DAYS" || urgent="a certificate expires within $URGENT_BELOW_DAYS days"
  ! has_other_key "$file" || urgent="$file does not match its key" wrong_key=yes
done <<EOT
$CERTIFICATES
EOT
# Only a question, from `job retry`.
if [ "${1:-}" = has-wrong-key ]; then [ -n "$wrong_key" ]; exit; fi
if [ -z "$due" ]; then
  [ -z "$keyless" ] || report_keyless "$keyless"
  [ -n "$keyless" ] || echo "no certificate expires within $days days"
  exit 0
fi

replaced=$(replaced_ca)
[ -z "$replaced" ] || finish postponed "$replaced is being replaced"

id="renewal-$(cat /proc/sys/kernel/random/uuid)"
holder=$(printf '{"id":"%s","who":"root@%s","verb":"renewal (its timer)","process":{"pid":%d}}' \
  "$id" "$(cat /proc/sys/kernel/hostname)" $$)
lock take "$id" "$holder" >/dev/null || finish postponed "another command is changing the cluster"
trap 'delete_trees "$work"; lock drop "$id"' EXIT
trap 'exit 1' HUP INT TERM

# problem: why the cluster would not survive a certificate that goes wrong.
problem() {
  for server in ${API_SERVERS:-}; do
    ask_api -fsS -o /dev/null --max-time $((5 * TIME_FACTOR)) "https://$server/readyz" 2>/dev/null ||
      { echo "$server is not ready"; return; }
  done
  [ -n "${HAS_MEMBER:-}" ] || return
  ask_member endpoint health --cluster --command-timeout=$((10 * TIME_FACTOR))s >/dev/null 2>&1 ||
    echo "an etcd member is not responding"
}
reason=$(problem)
if [ -n "$reason" ]; then
  [ -n "$urgent" ] || finish postponed "$reason"
  echo "$reason; renewing anyway, because $urgent" >&2
fi

# give_up REASON: certificates that were about to expire are not worth rolling back to.
give_up() {
  [ -n "$urgent" ] || roll_back
  finish failed "$1"
}
prepare_renewal || finish failed "cannot write below $kubernetes"
# shellcheck disable=SC2086 # a list
mkdir -p "${unfinished%/*}" && printf '%s\n' $due > "$unfinished"
while read -r name file issuer; do
  case " $due " in *" $name "*) ;; *) continue ;; esac
  output=$(renew "$name" "$file" "$issuer" 2>&1 </dev/null) ||
    give_up "$name: $(echo "$output" | tail -n 1)"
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
has_restarted() { now=$(processes_of "$1") && [ "$now" != "$2" ]; }
while read -r program file; do
  case " $renewed " in *" ${file##*/} "*) ;; *) continue ;; esac
  before=$(processes_of "$program") || continue
  # shellcheck disable=SC2086 # a list
  kill -TERM $before
  wait_for has_restarted "$program" "$before" || give_up "$program did not restart with its new certificate"
done <<EOT
$READ_AT_START
EOT
for port in ${PORTS:-}; do
  wait_for presents "${port%%=*}" "${port#*=}" || give_up "${port%%=*} does not present ${port#*=}"
done
case " $renewed " in *" apiserver-kubelet-client "*)
  # shellcheck disable=SC2154 # lib/renewal-site.sh sets $pki
  reconnect_to_kubelets "$pki/apiserver-kubelet-client.crt" "${OWN_API_SERVER:-}" "${NODE:-}" ;;
esac
[ -z "$keyless" ] || report_keyless "$keyless"
finish ok
