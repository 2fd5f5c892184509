# Prints whether the machine lacks a VRRP socket (IP protocol 112), and the states that record-vrrp-state.sh has kept.
vrrp_facts() {
  [ -f "$KEEPALIVED_CONFIG_PATH" ] || return 0
  grep -qs ':0070 ' /proc/net/raw || [ $? -ne 1 ] || printf 'fact\tvrrp-socket\tmissing\n'
  for file in "$VRRP_STATE_DIR"/*; do
    if [ -f "$file" ] && read -r state _ < "$file"; then printf 'vrrp\t%s\t%s\n' "${file##*/}" "$state"; fi
  done
}
