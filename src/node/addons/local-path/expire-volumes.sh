#!/bin/sh
# Purges the data of deleted volumes when its time is over, and earlier, oldest first, while its disk is short of space.
. lib/kept-volumes.sh

# Most runs find nothing, and this starts no process.
has_entries() {
  for entry in "$LOCAL_VOLUMES_DIR/$KEPT_DIR_NAME"/* "$KEPT_INDEX_DIR"/*/*; do
    if is_directory "$entry"; then return 0; fi
  done
  return 1
}

# File systems without a limit on inodes report none.
is_short() {
  df -k --output=size,avail,itotal,iavail "$1" | awk -v percent="$FREE_PERCENT" -v bytes="$FREE_BYTES" \
    -v inode_percent="$FREE_INODE_PERCENT" -v inodes="$FREE_INODES" '
    NR == 2 && $1 + 0 > 0 && ($2 * 100 < $1 * percent || $2 * 1024 < bytes + 0) { short = 1 }
    NR == 2 && $3 + 0 > 0 && ($4 * 100 < $3 * inode_percent || $4 + 0 < inodes + 0) { short = 1 }
    END { exit !short }'
}

expire() {
  name=${1##*/}
  case $name in purging_*) delete_trees "$1"; return ;; esac
  if [ $(($(date +%s) - ${name%%_*})) -ge "$KEEP_SECONDS" ]; then why='it has expired'
  elif is_short "${1%/*}"; then why='its disk is short of space'
  else return 0
  fi
  purge "$1" || { [ $? = 3 ]; return; }
  echo "purged $1: $why"
  # XFS and btrfs free the space later, and the next entry would go for nothing.
  if is_short "${1%/*}"; then sync -f "${1%/*}"; fi
}

has_entries || exit 0
{ entries 'purging_*'; kept_entries; } | {
  status=0
  while IFS= read -r found; do expire "$found" || status=1; done
  exit $status
}
