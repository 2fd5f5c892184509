# name: secret-files
# Prints the files that may hold secrets, so that they can be found in logs. The output never goes into a bundle.
# Arguments: where the machine's disk is, then further files and directories.
. lib/sections.sh
root=$1
shift
for path; do
  set -- "$@" "$root$path"
  shift
done
# Mounted Secrets are known even while the API is down.
for path in "$@" "$root"/etc/kubernetes "$root"/etc/quorate "$root"/etc/containerd "$root"/etc/crio \
  "$root"/etc/keepalived "$root"/etc/haproxy/haproxy.cfg "$root"/etc/environment "$root"/etc/default/kubelet \
  "$root"/etc/apt/auth.conf* "$root"/etc/apt/apt.conf.d "$root"/etc/systemd/system/*.service.d \
  "$root"/root/.kube/config "$root"/root/.docker/config.json "$root"/root/.aws/credentials \
  "$root"/var/lib/kubelet/config.json "$root"/var/lib/kubelet/pki \
  "$root"/var/lib/kubelet/pods/*/volumes/kubernetes.io~secret/*/* \
  "$root"/var/lib/kubelet/pods/*/volumes/kubernetes.io~projected/*/*; do
  [ ! -e "$path" ] || find -L "$path" -maxdepth 4 -type f -size -257k ! -name '*.crt' ! -name namespace ||
    [ ! -e "$path" ] || echo failed
done | sort -u | while IFS= read -r file; do
  [ "$file" != failed ] || exit 1
  [ ! -e "$file" ] || section "${file#"$root"}" < "$file" || exit 1
done || exit 1
section end < /dev/null
