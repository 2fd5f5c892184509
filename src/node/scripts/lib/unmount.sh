. lib/delete.sh

# unmount_in PATH...: tries to unmount what is at or below the paths. delete_trees checks the result.
unmount_in() {
  # A mount that is hidden under another mount can be unmounted only in a later round.
  for _ in 1 2 3; do
    mounts_in "$@" | while IFS= read -r mount; do
      # Resolving the path would hang on a volume whose server is gone.
      umount --lazy --no-canonicalize "$(printf %b "$mount")" 2>/dev/null || true
    done
  done
}
