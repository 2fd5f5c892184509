# name: carry-images
# Carries images through a node's repair (change/machine/carry-images.ts). Export and import check their digests.
# Arguments: a function of this file, and its arguments. Each line that save and restore print is a warning.
set -eu
. lib/repair.sh

# call SECONDS ARGUMENT...
call() (
  seconds=$1
  shift
  timeout "$seconds" ctr -n k8s.io "$@" < /dev/null
)
list() { call $((20 * TIME_FACTOR)) "$@"; }

# The transfer service of containerd 2 does not sync, and containerd 1.6 has neither flag.
flags_of() { list images "$1" --help | sed -n 's/^ *\(--local\) .*/\1/p; s/^ *\(--sync-fs\) .*/\1/p'; }

# Prints sections. The last one is missing if containerd did not respond.
inspect() {
  echo "@root $root"
  echo @disk; df -Pk "$root" | tail -n 1
  echo @namespaces; list namespaces ls -q || return 0
  echo @images; list images ls || return 0
  echo @content; list content ls || return 0
  echo @containers; list containers ls -q || return 0
  echo @pod-containers; list containers ls 'labels."io.cri-containerd.kind"' || return 0
  echo @complete
}

names_in() { cut -d ' ' -f 1 "$1" | sort -u; }

# export_to FILE IMAGE...
# shellcheck disable=SC2046 # a list
export_to() { call $((900 * TIME_FACTOR)) images export $(flags_of export) "$@" >&2; }

# save disposable|kept: whether the store may be deleted once the images are saved.
# Standard input has a line `NAME [LABEL=VALUE]` for each name and label.
save() {
  store=$1 wanted=$(cat)
  drop_copies
  [ -z "$wanted" ] || save_images || store=kept
  sync -f "$root"
  [ "$store" != disposable ] || : > "$proof"
}

# Fails unless all are saved.
save_images() {
  (umask 077 && mkdir -p "$pending") && printf '%s\n' "$wanted" > "$pending/wanted" || return
  # shellcheck disable=SC2046 # a list
  if export_to "$pending/partial" $(names_in "$pending/wanted"); then
    mv "$pending/wanted" "$pending/images.name" && mv "$pending/partial" "$pending/images.tar"
    return
  fi
  # One damaged image fails the whole export.
  rm -f "$pending/partial"
  set --
  for image in $(names_in "$pending/wanted"); do
    if export_to /dev/null "$image"; then set -- "$@" "$image"; else echo "cannot save the image $image"; fi
  done
  for image; do printf '%s\n' "$wanted" | while read -r name label; do
    [ "$name" != "$image" ] || printf '%s %s\n' "$name" "$label"
  done; done > "$pending/images.name"
  if [ $# -gt 0 ] && ! { export_to "$pending/partial" "$@" && mv "$pending/partial" "$pending/images.tar"; }; then
    rm -f "$pending/partial"
    echo "cannot save the images $*"
  fi
  return 1
}

# Undoes save. Archives of an interrupted repair stay, because the store that had their images may be gone.
drop_copies() {
  rm -f "$proof"
  delete_trees "$pending"
  rmdir "$saved" 2>/dev/null || true
}

# load ARCHIVE: fails unless each image has its names and labels again.
load() {
  # shellcheck disable=SC2046 # a list
  call $((900 * TIME_FACTOR)) images import $(flags_of import) "$1" >&2 && status=0 || status=1
  present=$(list images ls -q) || return
  while read -r image label; do
    printf '%s\n' "$present" | grep -qxF "$image" || { status=1; continue; }
    # Earlier releases of quorate wrote this word, and an archive for each name.
    [ "$label" != pinned ] || label=$PINNED_LABEL=pinned
    [ -z "$label" ] || list images label "$image" "$label" >&2 || status=1
  done < "${1%.tar}.name" || return
  return "$status"
}

# The oldest archive comes first, so that a tag ends at its newest image.
restore() {
  for file in "$saved"/*.tar "$saved"/[0-9]*/images.tar; do
    [ -f "$file" ] && ! load "$file" || continue
    aside=$(new_aside "$root")
    mv "$file" "$aside/images.tar"
    echo "cannot load all images of $aside/images.tar, so import them again"
  done
  sync -f "$root"
}

"$@"
