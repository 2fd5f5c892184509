# name: reset-kubelet-identity
# Removes the kubelet's credentials, so that it joins again.
systemctl stop kubelet
rm -f "$KUBELET_CONF_PATH" "$BOOTSTRAP_KUBELET_CONF_PATH" "$CA_PATH" /var/lib/kubelet/pki/kubelet-*
test -d "$KUBERNETES_DIR"
