# name: restart-pods
# Ends the sandboxes of pods. The kubelet then stops their containers gracefully, and starts them with a new
# environment. Arguments: the pods' UIDs.
set -eu
for uid; do
  ids=$(ctr -n k8s.io containers ls -q "labels.\"io.cri-containerd.kind\"==sandbox,labels.\"io.kubernetes.pod.uid\"==$uid")
  # The sandboxes of earlier boots have no task.
  for id in $ids; do ctr -n k8s.io tasks kill -s KILL "$id" 2>/dev/null || true; done
done
