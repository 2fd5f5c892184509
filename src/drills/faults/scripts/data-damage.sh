# name: data-damage
# Damages or deletes the data of an etcd member.
. lib/component.sh
. lib/delete.sh
. lib/member.sh

why_not() { [ -e "$ETCD_MANIFEST" ] || echo "etcd does not run as a static pod"; }

# Destroys the two meta pages at the start of the file, whose checksums bbolt tests when it opens it. Damage elsewhere
# may go unnoticed, and in the log it can look like a torn last entry, which etcd silently drops.
damage_db() { dd if=/dev/urandom of="$ETCD_DATA_DIR/member/snap/db" bs=8192 count=1 conv=notrunc 2>/dev/null; }

# Puts a file in place of the data directory, so that a member with `existing` cannot start empty and vote again.
# quorate's own manifests already prevent that (ADR 0021); manifests written by kubeadm or by hand may not.
delete_all() {
  delete_trees "$ETCD_DATA_DIR/member"
  if grep -q initial-cluster-state=existing "$FAULT_DIR/etcd.yaml"; then : >"$ETCD_DATA_DIR/member"; fi
}

# The member is killed first: while it runs, it may never notice changes to its files.
inject() {
  mv "$ETCD_MANIFEST" "$FAULT_DIR/etcd.yaml"
  signal KILL || true
  stop_member
  if [ "$DAMAGE" = all ]; then delete_all; else damage_db; fi
  start_member
}

heal() { start_member; }

. lib/fault.sh
