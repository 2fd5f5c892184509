# name: repair-node
# The stages of a node's repair (change/machine/repair-node.ts). Arguments: a function of this file, and its arguments.
# Each line that a stage prints is a warning for the operator.
set -eu
. lib/repair.sh
cni=/var/lib/cni
# It ends with the boot in which the kubelet was disabled.
same_boot=/run/quorate-repair-held

# The next boot starts no pod, and so mounts no volume. `quorate up` undoes this.
hold() {
  : > $same_boot
  systemctl -q unmask --runtime kubelet.service containerd.service
  systemctl -q disable kubelet.service containerd.service
  sync -f /etc/
  # A graceful node shutdown would end pods without a controller for good.
  timeout $((30 * TIME_FACTOR)) systemctl stop kubelet.service || true
}

is_idle() {
  [ ! -e $same_boot ] && ! systemctl -q is-enabled kubelet.service && ! systemctl -q is-active kubelet.service &&
    ! grep -qs '^[^:]*:[^:]*:/kubepods' /proc/[0-9]*/cgroup
}

# Prints how far a repair has come, or nothing.
stage() {
  if [ -e "$renewed" ]; then
    echo renewed
  elif [ "$(systemctl is-enabled kubelet.service containerd.service | sort -u)" = disabled ]; then
    echo held
  fi
}

# keep_programs PATH...: somebody may have replaced them on purpose. A failing disk must not stop their repair.
keep_programs() {
  aside=
  for program; do
    [ -s "$program" ] || continue
    [ -n "$aside" ] || aside=$(new_aside "$root")
    cp -p "$program" "$aside/" || { rm -f "$aside/${program##*/}"; echo "cannot keep a copy of $program"; }
  done
}

# is_movable PATH...: a mount that exists without pods is the owner's, and so is a link to another directory.
is_movable() {
  for entry; do
    if [ -L "$entry" ] && [ -d "$entry" ]; then echo "kept $*: $entry is a link"; return 1; fi
  done
  why=$(can_delete "$@" 2>&1) || { echo "kept $*: $why"; return 1; }
}

has_files() { found=$(find "$1" ! -type d -print -quit) || return 0; [ -n "$found" ]; }
mount_of() { findmnt -nro TARGET -T "$1"; }

# sweep DIRECTORY ENTRY...: deletes the disposable files in the entries, and sets aside what is left of them.
sweep() {
  base=$1 aside=
  shift
  for one; do
    { [ -e "$one" ] || [ -L "$one" ]; } && is_movable "$one" || continue
    # What cannot be read or deleted is set aside too.
    (cd "$base" && LC_ALL=C find ".${one#"$base"}" -xdev -regextype posix-extended \( \
      -type f -regex "$DISPOSABLE_FILES" -o -type f -empty -regex "$DISPOSABLE_EMPTY_FILES" -o \
      -type l -regex "$DISPOSABLE_LINKS" -o -type s -regex "$DISPOSABLE_SOCKETS" \) -exec rm -f {} +) || true
    [ -e "$one" ] || [ -L "$one" ] || continue
    if ! has_files "$one"; then
      delete_trees "$one"
    elif [ "$(mount_of "${one%/*}")" != "$(mount_of "$base")" ]; then
      # A move to another file system is a copy, and could fill it.
      echo "kept $one: it has files that nothing makes again, and ${one%/*} is a file system of its own"
    else
      [ -n "$aside" ] || aside=$(new_aside "$base")
      target=$aside${one#"$base"}
      mkdir -p "${target%/*}"
      mv "$one" "$target"
    fi
  done
}

# Its databases and snapshots refer to each other, so all go or none.
discard_runtime() {
  set -- "$root"/io.containerd.*
  [ -e "$1" ] && is_movable "$@" || return 0
  if [ -e "$proof" ]; then
    for plugin in $CONTAINERD_PLUGINS; do delete_trees "$root/io.containerd.$plugin".*; done
    sweep "$root" "$@"
  else
    aside=$(new_aside "$root")
    mv "$@" "$aside"
  fi
}

# discard KUBELET_DIRECTORY
discard() {
  is_idle || { echo 'the kubelet or a pod runs, although kubelet.service was disabled for this boot' >&2; exit 1; }
  systemctl stop containerd.service
  # From here on, the archive is the only copy of its images.
  if [ -d "$pending" ]; then
    number=100
    while [ -e "$saved/$number" ]; do number=$((number + 1)); done
    mv "$pending" "$saved/$number"
    sync -f "$root"
  fi
  discard_runtime
  kubelet=$1
  set -- "$kubelet"/pods/????????-????-????-????-???????????? "$kubelet"/pods/????????????????????????????????
  set -f
  for pattern in $KUBELET_STATE; do
    set +f
    # shellcheck disable=SC2086 # a pattern
    set -- "$@" "$kubelet"/$pattern
  done
  sweep "$kubelet" "$@"
  sweep $cni $cni/networks $cni/results
}

# containerd takes the first file, even a foreign one. Network agents write theirs again when they start.
reset_cni() {
  rm -f "$CONFLIST_PATH" "$CILIUM_CONFLIST_PATH"
  for file in "${CONFLIST_PATH%/*}"/*; do
    case $file in *.conf | *.conflist | *.json) ;; *) continue ;; esac
    target=$file.disabled
    while [ -e "$target" ]; do target=$target.disabled; done
    mv "$file" "$target"
    echo "renamed $file, which is not quorate's, to $target"
  done
}

mark_renewed() { : > "$renewed"; sync -f "$root"; }
unmark() { [ ! -e "$renewed" ] || { rm "$renewed"; sync -f "$root"; }; }

# list_aside KUBELET_DIRECTORY: for each directory, its KiB and its path, and then some entries, each after a tab.
list_aside() {
  for aside in "$root"/before-reset-* "$1"/before-reset-* "$cni"/before-reset-*; do
    [ -d "$aside" ] && ! rmdir "$aside" 2>/dev/null || continue
    du -skx "$aside" || true
    find "$aside" -xdev -mindepth 1 \( -name 'io.containerd.*' -prune -o ! -type d \) -printf '\t%P\n' |
      cut -d / -f 1-5 | uniq | head -n 100
  done
}

# release renewed|postponed: undoes hold. The archives of a postponed repair are not loaded yet.
release() {
  rm -f "$proof" $same_boot
  [ "$1" != renewed ] || delete_trees "$saved"
  systemctl -q enable --now containerd.service kubelet.service
  sync -f /etc/
}

"$@"
