# name: forget-revisions
# Lets a node forget the revisions and pods that it has seen. Arguments: the revision stamp, then `restart` or
# `keep` for the kubelet. The kubelet restarts kube-proxy and the pod network's agent, which run in pods.
. lib/stop-program.sh
install -d -m 0700 /var/lib/quorate
printf '%s\n' "$1" > "$RESTORED_PATH"
for program in kube-proxy flanneld cilium-agent; do signal_program TERM $program; done
# A new worker has no kubelet yet.
[ "$2" = keep ] || ! systemctl is-active --quiet kubelet || systemctl restart kubelet
