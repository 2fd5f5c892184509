# shellcheck disable=SC2154 # lib/renewal-site.sh and the script set them
# shellcheck source=src/node/scripts/lib/renewal-site.sh
. lib/renewal-site-own.sh

# Under a company's CA. kubeadm neither ends a certificate with its CA, nor keeps the chain after it.
slack=$ENDS_WITH_CA_SECONDS
end_of() { date -d "$(pem_of "$1" | openssl x509 -noout -enddate | cut -d = -f 2)" +%s; }
# ends_with_ca FILE CA: a new certificate would last no longer.
ends_with_ca() { [ $(($(end_of "$1") + slack)) -ge "$(end_of "$pki/$2.crt")" ]; }
can_renew() {
  [ -f "$pki/$2.key" ] || return 1
  ! ends_with_ca "$1" "$2" 2>/dev/null || { ending=$2; return 1; }
}
report_keyless() {
  [ -z "${ending:-}" ] || finish failed "$ending.crt expires, and its certificates with it; run quorate certs rotate-ca"
  finish failed "the CA key is not on this machine; run quorate up to renew:$1"
}
kubeadm_configuration() {
  # kubeadm counts from its own start, some seconds from now.
  seconds=$(($(end_of "$pki/$issuer.crt") - $(date +%s) - slack / 2))
  [ "$seconds" -lt "$LEAF_SECONDS" ] || seconds=$LEAF_SECONDS
  printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: ClusterConfiguration' \
    "kubernetesVersion: $(kubeadm version -o short)" 'encryptionAlgorithm: ECDSA-P256' \
    "certificateValidityPeriod: ${seconds}s"
}
before_replacing() { case $1 in *.crt) sed '1,/END CERTIFICATE/d' "$1" >> "$work$1" ;; esac; }
