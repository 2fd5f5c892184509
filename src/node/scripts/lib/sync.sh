# shellcheck shell=sh
# Makes renames in directories durable. Without -d, uutils syncs every file system, and a dead NFS mount blocks it.
# With -d, ext4 of older kernels may skip a rename.
sync_directories() {
  case $(sync --version) in *GNU*) sync -- "$@" ;; *) sync -d -- "$@" ;; esac
}
