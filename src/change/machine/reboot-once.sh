# name: reboot-once
# Reboots only if its argument is the current boot ID, so a repeated request cannot reboot twice.
[ "$(cat /proc/sys/kernel/random/boot_id)" != "$1" ] || exec systemctl reboot
