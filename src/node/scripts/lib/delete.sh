# The only way in which scripts delete directories. `rm --one-file-system` alone enters a bind mount of the same disk.

# mounts_in PATH...: the mounts at or below the paths, newest first, for `printf %b`. A link itself has none.
mounts_in() (
  for path; do
    shift
    [ -e "$path" ] && [ ! -L "$path" ] || continue
    path=$(realpath -- "$path") || exit 1
    set -- "$@" "$path"
  done
  [ $# -gt 0 ] || exit 0
  awk 'BEGIN { for (i = 1; i < ARGC; i++) paths[i] = ARGV[i] "/"; ARGC = 1 }
    { count = split($5, parts, "\\"); mount = escaped = parts[1]
      for (i = 2; i <= count; i++) {
        code = substr(parts[i], 1, 1) * 64 + substr(parts[i], 2, 1) * 8 + substr(parts[i], 3, 1)
        mount = mount sprintf("%c", code) substr(parts[i], 4)
        escaped = escaped "\\0" parts[i]
      }
      for (i in paths) if (index(mount "/", paths[i]) == 1) { found = escaped "\n" found; break } }
    END { printf "%s", found; exit NR == 0 }' "$@" < /proc/self/mountinfo
)

# can_delete PATH...: fails, and says why, unless all paths are absolute and nothing is mounted in them.
can_delete() (
  for path; do
    # An empty variable makes such paths, and rm follows a link that ends with a slash.
    case $path/ in *//* | */./* | */../*) ;; /*/*/*) continue ;; esac
    printf 'refusing to delete "%s"\n' "$path" >&2
    exit 1
  done
  mounts=$(mounts_in "$@") || { echo 'cannot read the list of mounts' >&2; exit 1; }
  [ -n "$mounts" ] || exit 0
  printf '%s\n' "$mounts" | while IFS= read -r mount; do printf '%b is still mounted\n' "$mount"; done >&2
  exit 1
)

# delete_trees PATH...: deletes all of them or none. Of a link it deletes only the link.
delete_trees() { can_delete "$@" && rm -rf --one-file-system -- "$@"; }
