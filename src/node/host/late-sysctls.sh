#!/bin/sh
# Written by quorate. Applies spec.hostSysctls again once the machine has booted: services such as apport overwrite
# some keys, and others exist only once their module or interface does.
set -uf
timeout $((120 * TIME_FACTOR)) systemctl is-system-running --wait > /dev/null

applied=' '
while [ -f "$SYSCTLS_PATH" ]; do
  missing=
  # Each round reads the file, because `quorate up` may have changed it.
  while read -r key _ value; do
    [ "$key" != '#' ] || continue
    case $applied in *" $key "*) continue ;; esac
    file=$PROC_SYS/$(printf %s "$key" | tr ./ /.)
    [ -e "$file" ] || { missing=yes; continue; }
    applied="$applied$key "
    [ "$(tr '\t' ' ' < "$file")" != "$value" ] || continue
    printf '%s\n' "$value" > "$file" && echo "set $key = $value"
  done < "$SYSCTLS_PATH"
  [ -n "$missing" ] || break
  sleep 5
done
