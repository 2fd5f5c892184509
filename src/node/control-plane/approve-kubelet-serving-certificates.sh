#!/bin/sh
# name: approve-kubelet-serving-certificates
# Written by quorate. Approves the serving certificates that kubelets request: Kubernetes signs them but approves none.
# With `judge` it only reads a list of requests from standard input, and prints the names of those to approve.
export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/admin.conf}"
only_other_addresses=2

# acceptable NODE PEM: succeeds when a request names only that node and its addresses, else says why not.
# Addresses come from cluster.yaml, because a kubelet writes those of its Node object itself.
acceptable() {
  own=$(awk -v name="$1" '$1 == name { print "DNS:" $1; for (i = 2; i <= NF; i++) print "IP Address:" $i }' "$MACHINES_PATH")
  [ -n "$own" ] || { echo "no machine of that name"; return 1; }
  subject=$(printf '%s\n' "$2" | openssl req -noout -subject -nameopt RFC2253 2>/dev/null) ||
    { echo "not a valid request"; return 1; }
  [ "$subject" = "subject=CN=system:node:$1,O=system:nodes" ] || { echo "subject is $subject"; return 1; }
  names=$(printf '%s\n' "$2" | openssl req -noout -text 2>/dev/null |
    sed -n '/X509v3 Subject Alternative Name/{n;p;}' | tr ',' '\n' | sed 's/^ *//; s/ *$//' | grep .) ||
    { echo "it contains no names"; return 1; }
  others=$(printf '%s\n' "$names" | grep -v -x -F "$own")
  [ -n "$others" ] || return 0
  echo "names that are not its own: $(printf %s "$others" | paste -s -d " ")"
  addresses=$(printf '%s\n' "$names" | grep '^IP Address:') || return 1
  printf '%s\n' "$addresses" | grep -q -x -F "$own" && return 1
  return "$only_other_addresses"
}

ask() { kubectl ${API_SERVER:+"--server=$API_SERVER"} "$@" --request-timeout=$((10 * TIME_FACTOR))s; }

# judge [deny]
judge() {
  tab=$(printf '\t')
  jq -r '
    .items[]
    | select((.status.conditions // []) == [] and (.status.certificate // "") == "")
    | select(.spec.username | startswith("system:node:"))
    | select(.spec.groups | index("system:nodes"))
    | select((.spec.usages - ["digital signature", "key encipherment", "server auth"]) == [])
    | select(.spec.usages | index("server auth"))
    | [.metadata.name, (.spec.username | ltrimstr("system:node:")), .spec.request] | @tsv' |
    while IFS=$tab read -r csr node request; do
      if reason=$(acceptable "$node" "$(printf '%s' "$request" | base64 -d)"); then
        echo "$csr"
      else
        # A kubelet may take its former address from a restored Node, and would wait 15 minutes for that certificate.
        [ $? != "$only_other_addresses" ] || [ "${1:-}" != deny ] || ask certificate deny "$csr" >&2 < /dev/null
        echo "did not approve $csr of system:node:$node: $reason" >&2
      fi
    done
}

if [ "${1:-}" = judge ]; then
  judge
  exit
fi
# Most runs find nothing, and need neither kubectl's discovery nor jq.
selector=spec.signerName=kubernetes.io/kubelet-serving
requests=$(ask get --raw "/apis/certificates.k8s.io/v1/certificatesigningrequests?fieldSelector=$selector") || exit 1
case $requests in *'"items":[]}') exit 0 ;; esac
good=$(printf '%s\n' "$requests" | judge deny)
# shellcheck disable=SC2086 # a list
[ -z "$good" ] || ask certificate approve $good
