# What other distributions leave on a disk: a name and patterns. Installed binaries alone do not count.
left_by_others='
k3s /var/lib/rancher/k3s /etc/rancher/k3s
RKE2 /var/lib/rancher/rke2 /etc/rancher/rke2
k0s /var/lib/k0s /etc/k0s
MicroK8s /var/snap/microk8s/current /var/snap/k8s/current
Kubernetes /etc/kubernetes/manifests/*.yaml /etc/kubernetes/kubelet.conf /etc/kubernetes/pki/ca.crt
Kubernetes /etc/kubernetes/ssl /var/lib/kubelet/pki/kubelet-client-current.pem
etcd /var/lib/etcd/member /var/lib/etcd/*/member /var/lib/etcd/*.etcd
'

# foreign: prints `foreign NAME PLACE`, separated by tabs, for each other cluster on a host without quorate's marks.
foreign() {
  if [ -e "$CLUSTER_PATH" ] || [ -e "$BINARIES_STAMP" ]; then return; fi
  found=
  while read -r name patterns; do
    [ "$name" != "$found" ] || continue
    # shellcheck disable=SC2086 # the patterns expand here
    for place in $patterns; do
      [ -e "$place" ] || continue
      printf 'foreign\t%s\t%s\n' "$name" "$place"
      found=$name
      break
    done
  done <<EOT
$left_by_others
EOT
  # Containers and local machines have PID namespaces of their own, and do not count.
  for comm in /proc/[0-9]*/comm; do
    read -r program < "$comm" || continue
    [ "$program" = etcd ] && [ "${comm%comm}ns/pid" -ef /proc/1/ns/pid ] || continue
    place=${comm%/comm}
    printf 'foreign\tetcd\tprocess %s\n' "${place#/proc/}"
    break
  done 2>/dev/null
}
