# What the scripts of a node's repair share. Its marks are empty files, because the disk may be full.
# shellcheck disable=SC2034 # the scripts use them
. lib/containerd-root.sh
. lib/delete.sh
root=$(containerd_root)
# Archives of images. Those in $pending are copies: containerd still has their images.
saved=$root/quorate-saved-images
pending=$saved/pending
# Everything in containerd's store is in an archive, a registry or the operator's cache.
proof=$root/quorate-store-disposable
# Only the start of the kubelet is left. The API cannot record this: it may need that kubelet.
renewed=$root/quorate-repair-renewed

# new_aside DIRECTORY: prints a new directory for what is set aside. It is inside, because DIRECTORY may be a mount.
new_aside() { mktemp -d "$1/before-reset-XXXXXX"; }
