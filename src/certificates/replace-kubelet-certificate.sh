# name: replace-kubelet-certificate
# Gives a kubelet a new client certificate, as its own rotation would. Arguments: the link to its current certificate,
# and its kubeconfig. Standard input: certificate and key as PEM.
set -eu
umask 077
file=${1%current.pem}$(date -u +%Y-%m-%d-%H-%M-%S).pem
mkdir -p -- "${1%/*}"
cat > "$file"
sync -d -- "$file"
ln -sfn -- "$file" "$1"
# kubeadm before 1.17 embedded the first certificate, which rotation does not replace.
grep -q '^ *client-certificate-data:' "$2" || exit 0
install -d -m 0700 "${RENEWAL_STATE_PATH%/*}"
cp -p --backup=numbered -- "$2" "${RENEWAL_STATE_PATH%/*}/"
sed -i --follow-symlinks -E "s,^( *client-(certificate|key))-data:.*,\\1: $1," "$2"
