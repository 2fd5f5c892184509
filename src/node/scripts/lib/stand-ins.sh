. lib/delete.sh

# end_stand_ins: stops the stand-ins for lost etcd members (ADR 0013), and removes the packet redirects.
end_stand_ins() {
  for unit in $(systemctl list-units --plain --no-legend --all 'quorate-stand-in-*' | awk '{ print $1 }'); do
    systemctl stop "$unit"
    if systemctl is-active --quiet "$unit"; then echo "$unit is still running" >&2; return 1; fi
  done
  nft delete table inet quorate_stand_in 2>/dev/null
  delete_trees "$STAND_IN_DATA_DIR" "$STAND_IN_DIR"
}
