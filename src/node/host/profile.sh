# Written by quorate. It lets kubectl and etcdctl work without flags on a control plane.
case ":$PATH:" in
  *:/usr/local/bin:*) ;;
  *) PATH="/usr/local/sbin:/usr/local/bin:$PATH" ;;
esac
export KUBECONFIG="${KUBECONFIG:-/etc/kubernetes/admin.conf}"

# etcdctl with this machine's member and certificates, unless the command line or the environment names others.
# It refuses a flag beside the ETCDCTL_ variable of the same meaning, so nothing is exported.
etcdctl() (
  # etcd 3.6 warns about it.
  unset ETCDCTL_API
  for argument in "$@"; do
    case $argument in
      --endpoints|--endpoints=*) ETCDCTL_ENDPOINTS=- ;;
      --cacert|--cacert=*) ETCDCTL_CACERT=- ;;
      --cert|--cert=*) ETCDCTL_CERT=- ;;
      --key|--key=*) ETCDCTL_KEY=- ;;
    esac
  done
  pki=/etc/kubernetes/pki/etcd
  [ -n "${ETCDCTL_ENDPOINTS:-}" ] || set -- --endpoints=https://127.0.0.1:2379 "$@"
  [ -n "${ETCDCTL_CACERT:-}" ] || set -- --cacert=$pki/ca.crt "$@"
  [ -n "${ETCDCTL_CERT:-}" ] || set -- --cert=$pki/healthcheck-client.crt "$@"
  [ -n "${ETCDCTL_KEY:-}" ] || set -- --key=$pki/healthcheck-client.key "$@"
  for variable in ENDPOINTS CACERT CERT KEY; do
    eval "[ \"\${ETCDCTL_$variable:-}\" != - ]" || unset "ETCDCTL_$variable"
  done
  command etcdctl "$@"
)
