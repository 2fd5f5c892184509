# shellcheck disable=SC2034 # the script that includes this file reads them
PATH=/usr/local/sbin:/usr/local/bin:$PATH
pki=/etc/kubernetes/pki/etcd
own=https://127.0.0.1:2379
min_percent=$DEFRAG_MIN_PERCENT

# ask URL ARGUMENTS...: etcdctl with one member.
ask() {
  url=$1
  shift
  etcdctl --endpoints="$url" --cacert=$pki/ca.crt --cert=$pki/healthcheck-client.crt --key=$pki/healthcheck-client.key \
    --dial-timeout=$((2 * TIME_FACTOR))s --command-timeout=$((5 * TIME_FACTOR))s "$@"
}
