# shellcheck disable=SC2154 # the script that includes this file sets them
# Renews certificates with kubeadm. lib/renewal-site.sh says where they are, and how.
. lib/certificates.sh
. lib/delete.sh

kubernetes=/etc/kubernetes
work=$kubernetes/.renewal

# expires_within FILE DAYS: true also for a file that cannot be read.
expires_within() { ! pem_of "$1" 2>/dev/null | openssl x509 -noout -checkend $(($2 * 86400)) >/dev/null 2>&1; }
# has_other_key FILE: a power cut came between the renames of a key and its certificate.
has_other_key() {
  public=$(openssl pkey -pubout -in "${1%.crt}.key" 2>/dev/null </dev/null) &&
    [ "$public" != "$(openssl x509 -noout -pubkey -in "$1" 2>/dev/null)" ]
}
fingerprint() { openssl x509 -noout -fingerprint -sha256 2>/dev/null; }

# kubeadm works in a directory of its own (--rootfs), because it overwrites files in place. Its results are checked
# and then renamed.
prepare_renewal() {
  delete_trees "$work"
  mkdir -p "$work$pki/etcd" "$work$kubernetes" || return 1
  for issuer in ca etcd/ca front-proxy-ca; do
    for file in $issuer.crt $issuer.key; do
      [ ! -f "$pki/$file" ] || cp "$pki/$file" "$work$pki/$file" || return 1
    done
  done
}

# renew NAME FILE CA. kubeadm gets a configuration, because it would ask the API, and take RSA without one.
renew() {
  file=$2 key=
  case $file in *.crt) key=${file%.crt}.key ;; esac
  cp -p "$file" "$work$file" || return 1
  [ -z "$key" ] || cp -p "$key" "$work$key" || return 1
  kubeadm_configuration "$file" > "$work/kubeadm.yaml" || return 1
  kubeadm certs renew "$1" --rootfs "$work" --config /kubeadm.yaml || return 1
  if cmp -s "$file" "$work$file" || expires_within "$work$file" 1; then echo "kubeadm did not renew it"; return 1; fi
  pem_of "$work$file" | openssl verify -partial_chain -CAfile "$pki/$3.crt" || return 1
  before_replacing "$file" ${key:+"$key"} || return 1
  sync -f "$work"
  [ -z "$key" ] || mv "$work$key" "$(realpath "$key")" || return 1
  mv "$work$file" "$(realpath "$file")" || return 1
  sync -f "$file"
}
