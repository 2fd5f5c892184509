# name: hold-new-pods
# Adds a CNI configuration that sorts first and makes new pods wait. The current chained plugins stay, because
# they clean up after pods that end.
set -eu
umask 077
[ ! -e "$HOLD_CONFLIST_PATH" ] || exit 0
for present in "$CILIUM_CONFLIST_PATH" "$CONFLIST_PATH"; do [ ! -e "$present" ] || break; done
sed -E "s/\"type\": *\"(ptp|await-flannel|cilium-cni)\"/\"type\": \"${HOLD_PLUGIN_PATH##*/}\"/" \
  "$present" > "$HOLD_CONFLIST_PATH.new"
mv -f "$HOLD_CONFLIST_PATH.new" "$HOLD_CONFLIST_PATH"
