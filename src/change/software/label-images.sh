# name: label-images
# Arguments: the value of the label that pins images, then the images.
value=$1
shift
for image; do ctr -n k8s.io images label "$image" "$PINNED_LABEL=$value" || exit; done
