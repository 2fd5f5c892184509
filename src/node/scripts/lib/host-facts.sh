# shellcheck shell=sh
# Records for host-facts.ts. LISTED_FILES, LISTED_SYSCTLS and LISTED_MODULES name what cluster.yaml asks for.
. lib/originals.sh

host_fact() { printf 'host\t%s\t%s\t%s\n' "$1" "$2" "$3"; }

# Adds the files that quorate has written to $paths.
host_facts() {
  [ ! -d "$ORIGINALS_DIR" ] || original_facts
  for path in ${LISTED_FILES-}; do
    path_fact "$path"
    [ ! -f "$ORIGINALS_DIR/permissions$path" ] || path_fact "$ORIGINALS_DIR/permissions$path"
  done
  for path in ${LISTED_SYSCTLS-}; do
    if value=$(cat "$PROC_SYS/$path" 2>/dev/null); then host_fact sysctl "$path" "$value"; fi
  done
  for name in ${LISTED_MODULES-}; do
    if is_module_loaded "$name"; then printf 'host\tmodule\t%s\n' "$name"; fi
  done
  [ -z "${LISTED_SYSCTLS-}" ] || [ ! -e /run/systemd/container ] || printf 'host\tcontainer\n'
}

path_fact() {
  # Readers of a link get the owner and the mode of its target.
  found=$(find "$1" -maxdepth 0 -printf '%y\t' 2>/dev/null &&
    find -L "$1" -maxdepth 0 -type f -printf '%U\t%u\t%G\t%g\t%m' 2>/dev/null)
  printf 'host\tpath\t%s\t%s\t%s\n' "$1" "$(realpath -m -- "${1%/*}")" "$found"
}

original_facts() {
  for kind in kept absent; do
    for path in $(originals $kind); do
      host_fact original "/$path" $kind
      [ ! -f "/$path" ] || paths="$paths /$path"
    done
  done
  for path in $(originals sysctls); do host_fact former "$path" "$(cat "$ORIGINALS_DIR/sysctls/$path")"; done
}
