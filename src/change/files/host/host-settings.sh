# name: host-settings
# Applies or undoes one entry of spec.hostFiles, hostSysctls or hostModules. Arguments: a function, and its arguments.
set -euf
. lib/host-settings.sh
umask 022
install -d -m 0700 "$ORIGINALS_DIR"
new=$ORIGINALS_DIR/new

is_taken_over() { is_there "$ORIGINALS_DIR/kept$1" || [ -e "$ORIGINALS_DIR/absent$1" ]; }

# Only the first run finds the original.
keep_original() {
  if is_taken_over "$1"; then return; fi
  if is_there "$1"; then
    duplicate "$1" "$new"
    commit "$new" "$ORIGINALS_DIR/kept$1"
  else
    rm -f "$new"
    : > "$new"
    commit "$new" "$ORIGINALS_DIR/absent$1"
  fi
}

# keep_permissions PATH MODE OWNER: what later runs give the file if its entry does not say.
keep_permissions() {
  rm -f "$new"
  : > "$new"
  chown -- "$3" "$new"
  chmod -- "$2" "$new"
  commit "$new" "$ORIGINALS_DIR/permissions$1"
}

# write_file PATH MODE OWNER: the content is in $STAGED_HOST_FILE, which becomes quorate's copy. MODE and OWNER can be
# empty. A package may have brought the original since the plan.
write_file() {
  trap 'rm -f "$STAGED_HOST_FILE"' EXIT
  require_plain_path "$1"
  temporary=$(temporary_for "$1")
  trap 'rm -f -- "$STAGED_HOST_FILE" "$temporary"' EXIT
  mkdir -p -- "${1%/*}"
  duplicate "$STAGED_HOST_FILE" "$temporary"
  if is_taken_over "$1"; then model=$ORIGINALS_DIR/permissions$1; else model=$1; fi
  mode=0600 owner=0:0
  if [ -f "$model" ]; then
    mode=$(find -L "$model" -maxdepth 0 -printf '0%m')
    owner=$(find -L "$model" -maxdepth 0 -printf '%U:%G')
  fi
  chown -h -- "${3:-$owner}" "$temporary"
  chmod -- "${2:-$mode}" "$temporary"
  # To leave out mode or owner later must not open a file that they have closed.
  [ -z "$3" ] || owner=0:0
  [ ! -f "$model" ] || keep_permissions "$1" "$(printf %o $((mode & 0${2:-$mode})))" "$owner"
  keep_original "$1"
  commit "$temporary" "$1"
  commit "$STAGED_HOST_FILE" "$WRITTEN_DIR$1"
}

# set_sysctl PATH VALUE
set_sysctl() {
  file=$PROC_SYS/$1
  case $1 in net/ipv[46]/conf/* | net/ipv[46]/neigh/*)
    [ -d "${file%/*}" ] || host_error 'the kernel has no such setting, because the interface does not exist yet; new interfaces inherit the keys of "default"' ;;
  esac
  [ -f "$file" ] || host_error 'the kernel has no such setting; if a module provides it, list that in spec.hostModules'
  before=$(cat "$file")
  if [ ! -e "$ORIGINALS_DIR/sysctls/$1" ]; then
    rm -f "$new"
    printf '%s\n' "$before" > "$new"
    commit "$new" "$ORIGINALS_DIR/sysctls/$1"
  fi
  [ "$(tr '\t' ' ' < "$file")" != "$2" ] || return 0
  { printf '%s\n' "$2" > "$file"; } 2>/dev/null || host_error 'the kernel refuses the value'
  now=$(tr '\t' ' ' < "$file")
  [ "$now" != "$2" ] || return 0
  printf '%s\n' "$before" > "$file" || true
  host_error "the kernel turns the value into $now"
}

# systemd honours the blacklist at boot.
load_module() {
  is_module_loaded "$1" || modprobe --use-blacklist "$1"
  is_module_loaded "$1" || host_error 'a file in modprobe.d blocks the module'
}

"$@"
