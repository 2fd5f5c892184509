# name: pod-sandboxes
# Prints the uids of pods whose sandbox runs on this machine, one a line.
running=$(ctr -n k8s.io tasks ls | awk '$3 == "RUNNING" { print $1 }') || exit 1
ctr -n k8s.io containers ls -q 'labels."io.cri-containerd.kind"==sandbox' | grep -x -F "$running" |
  while IFS= read -r id; do
    ctr -n k8s.io containers info "$id" | jq -r '.Labels["io.kubernetes.pod.uid"] // empty'
  done
exit 0
