# name: restart-kubelet
# A new machine has no kubelet, and that of a control plane may have to stay stopped.
! systemctl is-active --quiet kubelet || systemctl restart kubelet
