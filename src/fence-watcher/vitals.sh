# name: vitals
# Prints the boot ID, the seconds since the boot, the number of CPUs, and /proc/loadavg.
read -r boot_id < /proc/sys/kernel/random/boot_id
IFS=. read -r now _ < /proc/uptime
# A container sees the uptime of its host, so the boot counts from the start of init.
started=$(cut -d ' ' -f 22 /proc/1/stat)
echo "$boot_id $((now - started / 100)) $(getconf _NPROCESSORS_ONLN) $(cat /proc/loadavg)"
