# shellcheck shell=sh
# Kernel settings that a cluster changes, on a machine and on the host of local machines. FILE has the former values as
# KEY=VALUE, and the bridges that existed then as bridge=NAME. Earlier releases wrote FILE.json.
bridges() { for link in "$SYS_NET"/*/bridge; do [ ! -e "$link" ] || basename "${link%/bridge}"; done; }
saved_settings() {
  [ ! -f "$1.json" ] || sed -n 's/^ *"\([^"]*\)": "\([^"]*\)".*/\1=\2/p' "$1.json"
  [ ! -f "$1" ] || cat "$1"
}
# current_settings KEY[=VALUE]...: KEY=VALUE for each key that this kernel has.
current_settings() {
  # shellcheck disable=SC2046 # a list
  (cd "$PROC_SYS" && grep -s '' /dev/null $(echo "$@" | sed 's/=[^ ]*//g; y#.#/#')) | sed 's/:/=/; y#/#.#'
}
# write_setting KEY=VALUE
write_setting() { echo "${1#*=}" > "$PROC_SYS/$(echo "${1%=*}" | tr . /)"; }

# save_settings FILE KEY...: the first value of each key counts.
save_settings() {
  file=$1
  shift
  mkdir -p "${file%/*}"
  saved=$(saved_settings "$file")
  [ -n "$saved" ] || saved=$(bridges | sed 's/^/bridge=/')
  { echo "$saved"; current_settings "$@"; } | awk -F = '$1 == "bridge" || ($1 && !seen[$1]++)' > "$file.new"
  sync -d "$file.new"
  mv -f "$file.new" "$file"
  rm -f "$file.json"
}

# raise_settings KEY=MINIMUM...: a higher value stays.
raise_settings() {
  for now in $(current_settings "$@"); do
    for least; do
      [ "${now%=*}" != "${least%=*}" ] || [ "${now#*=}" -ge "${least#*=}" ] || write_setting "$least"
    done
  done
}

# restore_settings FILE
restore_settings() {
  saved=$(saved_settings "$1")
  # Docker or libvirt was started since, and its guests need forwarding.
  for bridge in $(bridges); do
    echo "$saved" | grep -qxF "bridge=$bridge" || saved=$(echo "$saved" | sed '/^net.ipv4.ip_forward=/d')
  done
  # shellcheck disable=SC2086 # a list
  for now in $(current_settings $saved); do
    for former in $saved; do
      [ "${now%=*}" != "${former%=*}" ] || [ "$now" = "$former" ] || write_setting "$former" || return
    done
  done
  rm -f "$1" "$1.json"
}
