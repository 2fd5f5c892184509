# name: restart-kubelet
# Restarts the kubelet, whose package may have changed its unit.
systemctl daemon-reload && systemctl restart kubelet.service
