# Sets a label on the images in its arguments.
for image; do ctr -n k8s.io images label "$image" "$LABEL" || exit; done
