# name: read-boot
# Prints the boot ID, then why the machine needs a reboot.
. lib/reboot.sh
printf '%s\n' "$(cat /proc/sys/kernel/random/boot_id)" "$(reboot_reason)"
