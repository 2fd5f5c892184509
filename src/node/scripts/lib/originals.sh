# shellcheck shell=sh
# What was on a host before spec.hostFiles and spec.hostSysctls. Below $ORIGINALS_DIR, each by its own path: `kept` has
# files and links, `absent` an empty file where there was none, and `sysctls` values. `permissions` has an empty file
# with the mode and the owner that a replaced file keeps.

# originals KIND: their paths, without the first slash.
originals() { [ ! -d "$ORIGINALS_DIR/$1" ] || find "$ORIGINALS_DIR/$1" ! -type d -printf '%P\n'; }

# A module that is built in may have no directory. modprobe then has nothing to do.
is_module_loaded() {
  [ ! -d "/sys/module/$1" ] || return 0
  actions=$(modprobe --dry-run --verbose "$1" 2>/dev/null) || return 1
  case $actions in *insmod* | *install*) return 1 ;; esac
}
