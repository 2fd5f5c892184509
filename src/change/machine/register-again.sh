# name: register-again
# Restarts the kubelet, which registers its node only at start. Arguments: files to remove first.
rm -f "$@" && systemctl restart kubelet
