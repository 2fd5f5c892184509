# name: prepare-restored-host
# Applies what a reboot would apply of the restored files. Arguments: `ADDRESS NAME` for /etc/hosts, or the path of a
# file that was added to /etc/modules-load.d or /etc/sysctl.d.
for item; do
  case $item in
    /etc/modules-load.d/*.conf) sed 's/[#;].*//' "$item" | xargs -r -n 1 modprobe ;;
    /etc/sysctl.d/*.conf) sysctl -q -p "$item" ;;
    /*) ;;
    *) getent hosts "${item#* }" >/dev/null || printf '\n%s\n' "$item" >> /etc/hosts || exit 1 ;;
  esac
done
systemctl daemon-reload
