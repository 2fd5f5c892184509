# name: hardware-id
# Prints the boot ID and the system UUID, from where the kubelet reads them.
cat /proc/sys/kernel/random/boot_id
cat /sys/class/dmi/id/product_uuid 2>/dev/null || cat /etc/machine-id 2>/dev/null || true
