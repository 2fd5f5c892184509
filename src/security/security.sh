# name: security
# Prints what the controls of `quorate security check` look at, in records separated by tabs: owners and modes of files,
# words of running programs, their configuration, and the firewall. Arguments: paths; a slash at the end means
# everything below.
export LC_ALL=C
printf 'hostname\t%s\n' "$(cat /proc/sys/kernel/hostname)"
for path; do
  case $path in */) depth=9 ;; *) depth=0 ;; esac
  [ ! -e "$path" ] || find -L "$path" -maxdepth $depth -printf 'file\t%y\t%m\t%u:%g\t%p\n' 2>/dev/null
done
for path in /etc/kubernetes/pki/ca.crt /etc/kubernetes/pki/etcd/ca.crt; do
  [ ! -f "$path" ] || printf 'authority\t%s\t%s\n' "$path" "$(sha256sum < "$path")"
done
for program in etcd kube-apiserver kube-controller-manager kube-scheduler; do
  path=/etc/kubernetes/manifests/$program.yaml
  [ ! -f "$path" ] || printf 'manifest\t%s\t%s\n' "$program" "$(base64 -w0 < "$path")"
done
# Without a record, nft failed. An empty one means that the table is gone.
if tables=$(nft list tables 2>/dev/null); then
  if ! printf '%s\n' "$tables" | grep -qx 'table inet quorate'; then
    printf 'firewall\t\n'
  elif table=$(nft list table inet quorate 2>/dev/null); then
    printf 'firewall\t%s\n' "$(printf '%s\n' "$table" | base64 -w0)"
  fi
fi

# words PROCESS: its command line, a word in each line.
words() { tr '\0\n' '\n ' < "$1/cmdline"; }
# etcd_variables PROCESS: as flags. An etcd service can have all its settings in the environment.
etcd_variables() {
  tr '\0\n' '\n ' < "$1/environ" | awk '/^ETCD_/ { at = index($0, "="); name = tolower(substr($0, 6, at - 6))
    print "--" name substr($0, at) }'
}
# value PROCESS FLAG
value() { words "$1" | sed -n "s/^--$2=//p" | tail -n 1; }

network=$(readlink /proc/1/ns/net)
for process in /proc/[0-9]*; do
  read -r name < "$process/comm" || continue
  # The kernel keeps 15 characters.
  case $name in etcd | kube-apiserver | kube-controller | kube-scheduler | kubelet | kube-proxy) ;; *) continue ;; esac
  # Pods of users can run the same programs, in networks of their own. Some kernels hide those of other users.
  own=$(readlink "$process/ns/net") && [ "$own" != "$network" ] && continue
  pid=${process##*/}
  { words "$process"; [ "$name" != etcd ] || words "$process" | grep -q '^-' || etcd_variables "$process"; } |
    while IFS= read -r word; do printf 'word\t%s\t%s\n' "$pid" "$word"; done
  # In this order: the start is never too early, whatever time these commands take.
  age=$(ps -o etimes= -p "$pid") || continue
  started=$(($(date +%s) - age))
  for flag in config audit-policy-file authentication-config admission-control-config-file; do
    path=$(value "$process" "$flag")
    # As the program sees it: kube-proxy has its file in a volume.
    [ -n "$path" ] && [ -f "$process/root$path" ] || continue
    [ "$started" -ge "$(stat -L -c %Y "$process/root$path")" ] && state=fresh || state=stale
    printf 'config\t%s\t%s\t%s\t%s\n' "$pid" "$flag" "$state" "$(base64 -w0 < "$process/root$path")"
  done
  # Only the kinds of providers in their order: the file has keys.
  path=$(value "$process" encryption-provider-config)
  [ -z "$path" ] || grep -oE '\b(aescbc|aesgcm|secretbox|kms|identity)"?:' "$process/root$path" | tr -d '":' |
    while read -r provider; do printf 'provider\t%s\n' "$provider"; done
done 2>/dev/null
exit 0
