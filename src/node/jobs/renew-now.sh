# name: renew-now
# `quorate certs renew` on a kubeadm cluster. Arguments: names of certificates, or `--undo` for the last renewal. The
# environment has PKI_DIRECTORY. Renews all of them or none.
. lib/renew.sh
. lib/renewal-site-kubeadm.sh

umask 077
if [ "$1" = --undo ]; then restore_saved; exit; fi
trap 'delete_trees "$work"' EXIT
trap 'exit 1' HUP INT TERM
prepare_renewal || exit 1
written=
while read -r name file issuer; do
  case " $* " in *" $name "*) ;; *) continue ;; esac
  output=$(renew "$name" "$file" "$issuer" 2>&1 </dev/null) || {
    roll_back
    echo "$name: $(echo "$output" | grep -v '^To see the stack' | tail -n 1)" >&2
    exit 1
  }
  written="$written $file"
done <<EOT
$CERTIFICATES
EOT
# shellcheck disable=SC2086 # a list
stop_readers $written
