# shellcheck disable=SC2154,SC2034 # shares its variables with lib/renew.sh and the script
. lib/layout.sh

PATH=$PATH:/usr/local/bin:/opt/bin
discover_layout
pki=${PKI_DIRECTORY:-$(layout_value ca "$kubernetes/pki/ca.crt" | sed 's,/[^/]*$,,')}
saved=${RENEWAL_STATE_PATH%/*}/before
CERTIFICATES=$(printf '%s\n' "$KUBEADM_CERTIFICATES" | awk -v pki="$pki" '$2 !~ /^\// { $2 = pki "/" $2 } 1')
# kube-vip reads an admin kubeconfig when it starts.
READ_AT_START="$READ_AT_START
kube-vip $kubernetes/admin.conf
kube-vip $kubernetes/super-admin.conf"

# can_renew FILE CA: a certificate from another CA is its owner's business.
can_renew() {
  [ -f "$pki/$2.key" ] && pem_of "$1" | openssl verify -partial_chain -no_check_time -CAfile "$pki/$2.crt" >/dev/null 2>&1
}
report_keyless() { echo "warning: the key of their CA is not on this machine, so renew these yourself:$1" >&2; }
replaced_ca() { :; }
# Anonymous requests may be off. Every user may read /readyz.
ask_api() {
  curl --cacert "$pki/ca.crt" --cert "$pki/apiserver-kubelet-client.crt" --key "$pki/apiserver-kubelet-client.key" "$@"
}
ask_member() { run_etcdctl "$@"; }

# key_algorithm FILE: in kubeadm's words.
key_algorithm() {
  pem_of "$1" | openssl x509 -noout -text | awk '
    /Public Key Algorithm:/ { kind = /ecPublicKey/ ? "ECDSA-P" : /rsa/ ? "RSA-" : $NF "-" }
    /Public-Key: / { gsub(/[^0-9]/, ""); print kind $0; exit }'
}
# The lifetime that the owner has configured, while the API answers.
validity_period() {
  [ -f "$work/validity" ] || timeout $((10 * TIME_FACTOR)) kubectl --kubeconfig "$kubernetes/admin.conf" -n kube-system \
    get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' 2>/dev/null |
    grep '^certificateValidityPeriod:' > "$work/validity"
  cat "$work/validity"
}
kubeadm_configuration() {
  version=$(kubeadm version -o short) && algorithm=$(key_algorithm "$1") || return 1
  printf '%s\n' 'kind: ClusterConfiguration' "kubernetesVersion: $version" "certificatesDir: $pki"
  case $version/$algorithm in
    v1.2?.*/RSA-2048 | v1.30.*/RSA-2048) echo 'apiVersion: kubeadm.k8s.io/v1beta3' ;;
    v1.2?.*/ECDSA-P256 | v1.30.*/ECDSA-P256) printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta3' 'featureGates: { PublicKeysECDSA: true }' ;;
    v1.2?.* | v1.30.*) echo "kubeadm $version cannot make a key of type $algorithm" >&2; return 1 ;;
    *) printf '%s\n' 'apiVersion: kubeadm.k8s.io/v1beta4' "encryptionAlgorithm: $algorithm"; validity_period ;;
  esac
}

# Only the static pod: workloads may run programs of the same names.
processes_of() {
  if [ "$1" = kube-vip ]; then
    layout_records pod | grep -q '^kube-vip	' && pgrep -x kube-vip
  else
    (discover_layout; layout_pid "$1" | grep .)
  fi
}

# before_replacing FILE [KEY]: keeps copies, and the CA bundle of a kubeconfig, which kubeadm cuts to one CA.
before_replacing() {
  [ -f "$work/has-saved" ] || { delete_trees "$saved" && install -d -m 0700 "$saved" && : > "$work/has-saved"; } || return 1
  for original; do mkdir -p "$saved${original%/*}" && cp -pL -- "$original" "$saved$original" || return 1; done
  sync -f "$saved" || return 1
  [ "$(grep -c '^ *certificate-authority-data:' "$1")" = 1 ] || return 0
  bundle=$(sed -n 's/^ *certificate-authority-data: *//p' "$1")
  sed -i "s,^\\( *certificate-authority-data:\\).*,\\1 $bundle," "$work$1"
}
# stop_readers FILE...: the kubelet starts them again.
stop_readers() {
  printf '%s\n' "$READ_AT_START" | while read -r program file; do
    case " $* " in *" $file "*) processes_of "$program" | xargs -r kill -TERM ;; esac
  done
}
restore_saved() {
  files=$(cd "$saved" && find . -type f | cut -c 2- | sort -r) || return 1
  for file in $files; do
    target=$(realpath "$file") && cp -p "$saved$file" "$target.quorate" || return 1
    sync -d "$target.quorate" && mv "$target.quorate" "$target" && sync -f "$target" || return 1
  done
  # shellcheck disable=SC2086 # a list
  stop_readers $files
}
roll_back() { [ ! -f "$work/has-saved" ] || { restore_saved && renewed=; }; }
