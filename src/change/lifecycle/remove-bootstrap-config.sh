# name: remove-bootstrap-config
# Removes the bootstrap kubeconfig ($2). Fails if the kubelet lacks its own ($1).
test -e "$1" && rm -f "$2"
