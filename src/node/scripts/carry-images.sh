#!/bin/sh
# Carries images that came from no registry through a node's repair. Export and import check their digests.
# Arguments: `save` and the images to leave out, `restore`, or `forget`. Each line that it prints is a warning.
set -eu
. lib/containerd-root.sh
. lib/delete.sh
root=$(containerd_root)
saved=$root/quorate-saved-images

# images SECONDS ARGUMENT...
images() (
  seconds=$1
  shift
  timeout "$seconds" ctr -n k8s.io images "$@" < /dev/null
)

# The file `incomplete` makes the repair keep containerd's old data, which may be the last copy of an image.
give_up() {
  echo "$1"
  (umask 077 && mkdir -p "$saved" && : > "$saved/incomplete" && sync -f "$saved")
}

save() {
  if ! list=$(images $((20 * TIME_FACTOR)) ls); then
    give_up 'containerd does not list its images, so import again those that no registry has'
    return
  fi
  printf '%s\n' "$list" | while read -r image _ digest labels; do
    case $image in REF | sha256:* | *@*) continue ;; esac
    case " $* " in *" $image "*) continue ;; esac
    # The kubelet's pulls also record the name with the digest.
    case $list in *"${image%:*}@$digest"*) continue ;; esac
    save_image "$image" "$labels" || give_up "cannot save the image $image, so import it again"
  done
  [ ! -d "$saved" ] || { rm -f "$saved/partial"; sync -f "$saved"; }
}

# save_image IMAGE LABELS
save_image() {
  file=$saved/$(printf %s "$1" | sha256sum | cut -d ' ' -f 1)
  case $2 in *"$PINNED_LABEL=pinned"*) pin=pinned ;; *) pin= ;; esac
  (umask 077 && mkdir -p "$saved") &&
    images $((300 * TIME_FACTOR)) export "$saved/partial" "$1" >&2 &&
    echo "$1 $pin" > "$file.name" &&
    mv -f "$saved/partial" "$file.tar"
}

restore() {
  for file in "$saved"/*.tar; do
    [ -f "$file" ] && read -r image pin < "${file%.tar}.name" || continue
    if ! images $((600 * TIME_FACTOR)) import "$file" >&2; then
      mv -f "$file" "$root/"
      echo "cannot load the image $image from $root/${file##*/}, so import it again"
    elif [ -n "$pin" ]; then
      images $((20 * TIME_FACTOR)) label "$image" "$PINNED_LABEL=$pin" >&2
    fi
  done
  sync -f "$root"
}

forget() { delete_trees "$saved"; }

"$@"
