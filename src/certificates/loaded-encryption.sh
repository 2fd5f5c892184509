# name: loaded-encryption
# Prints the metric with the hash of the encryption configuration in use. Arguments: the server's URL, a timeout.
kubectl --kubeconfig=/etc/kubernetes/super-admin.conf --server="$1" --request-timeout="$2" get --raw /metrics |
  grep ^apiserver_encryption_config_controller_last_config_info
