# shellcheck disable=SC2154 # lib/renew.sh sets $kubernetes
. lib/own-processes.sh

PATH=/usr/local/sbin:/usr/local/bin:$PATH
pki=$kubernetes/pki

can_renew() { [ -f "$pki/$2.key" ]; }
report_keyless() { finish failed "the CA key is not on this machine; run quorate up to renew:$1"; }
# While a CA is replaced its file holds two. kubeadm would write only the first one into kubeconfigs.
replaced_ca() {
  for issuer in ca etcd/ca front-proxy-ca; do
    [ ! -f "$pki/$issuer.crt" ] || [ "$(grep -c BEGIN "$pki/$issuer.crt")" = 1 ] || { echo $issuer; return; }
  done
}
ask_api() { curl --cacert "$pki/ca.crt" "$@"; }
ask_member() {
  etcdctl --endpoints=https://127.0.0.1:2379 --cacert="$pki/etcd/ca.crt" --cert="$pki/etcd/healthcheck-client.crt" \
    --key="$pki/etcd/healthcheck-client.key" "$@"
}
kubeadm_configuration() {
  printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' \
    "kubernetesVersion: $(kubeadm version -o short)" 'encryptionAlgorithm: ECDSA-P256'
}
processes_of() { own_pids "$1" | grep .; }
# `quorate certs renew` can issue every certificate again, so no copies are kept.
before_replacing() { :; }
roll_back() { :; }
