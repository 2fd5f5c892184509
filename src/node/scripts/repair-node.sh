#!/bin/sh
# The stages of a node's repair (change/machine/repair-node.ts). Arguments: a function of this file, and its arguments.
# Each line that a stage prints is a warning for the operator.
set -eu
. lib/containerd-root.sh
. lib/delete.sh
root=$(containerd_root)

# The next boot starts no pod, and so mounts no volume. `quorate up` undoes this.
hold() {
  systemctl -q unmask --runtime kubelet.service containerd.service
  systemctl -q disable kubelet.service containerd.service
  sync -f /etc/
  # A graceful node shutdown would end pods without a controller for good.
  timeout $((30 * TIME_FACTOR)) systemctl stop kubelet.service || true
}

is_idle() {
  ! systemctl -q is-enabled kubelet.service && ! systemctl -q is-active kubelet.service &&
    ! grep -qs '^[^:]*:[^:]*:/kubepods' /proc/[0-9]*/cgroup
}

# is_disposable PATH...: a mount that exists without pods is the owner's, and so is a link to another directory.
is_disposable() {
  for entry; do
    if [ -L "$entry" ] && [ -d "$entry" ]; then echo "kept $*: $entry is a link"; return 1; fi
  done
  why=$(can_delete "$@" 2>&1) || { echo "kept $*: $why"; return 1; }
}

discard_each() {
  for one; do
    if is_disposable "$one"; then delete_trees "$one"; fi
  done
}

has_other_users() {
  for path in "$root"/io.containerd.runtime.v2.task/* /var/lib/docker; do
    [ ! -d "$path" ] || [ "${path##*/}" = k8s.io ] || return 0
  done
  return 1
}

# Its databases and snapshots refer to each other, so all go or none.
discard_runtime() {
  set -- "$root"/io.containerd.*
  [ -e "$1" ] && is_disposable "$@" || return 0
  if [ -e "$BINARIES_STAMP" ] && [ ! -e "$root/quorate-saved-images/incomplete" ] && ! has_other_users; then
    delete_trees "$@"
    return
  fi
  # Inside, because the directory may be a mount point.
  aside=$(mktemp -d "$root/before-reset-XXXXXX")
  mv "$@" "$aside"
  echo "containerd's old data may still be needed, and is in $aside; delete it once all containers run"
}

# discard KUBELET_DIRECTORY
discard() {
  is_idle || { echo 'the kubelet or a pod runs, although kubelet.service was disabled for this boot' >&2; exit 1; }
  systemctl stop containerd.service
  discard_runtime
  # One by one, so that a mount keeps only its own pod's directory.
  discard_each "$1"/pods/????????-????-????-????-???????????? "$1"/pods/????????????????????????????????
  # shellcheck disable=SC2086 # patterns
  (cd "$1" && for name in $KUBELET_STATE; do discard_each "$1/$name"; done)
  discard_each /var/lib/cni/networks /var/lib/cni/results
}

# containerd takes the first file, even a foreign one. Network agents write theirs again when they start.
reset_cni() {
  rm -f "$CONFLIST_PATH" "$CILIUM_CONFLIST_PATH"
  for file in "${CONFLIST_PATH%/*}"/*; do
    case $file in *.conf | *.conflist | *.json) ;; *) continue ;; esac
    mv -f "$file" "$file.disabled"
    echo "renamed $file, which is not quorate's, to $file.disabled"
  done
}

release() {
  systemctl -q enable --now containerd.service kubelet.service
  sync -f /etc/
}

"$@"
