# name: move-manifests
# Stops or starts the static pods of a control plane, except etcd. Argument: `aside`, `back` or `delete`.
set -eu
for name in kube-apiserver kube-controller-manager kube-scheduler; do
  live=$MANIFESTS_DIR/$name.yaml
  stopped=$STOPPED_MANIFEST_PREFIX$name.yaml
  case $1 in
    aside) [ ! -e "$live" ] || { mkdir -p "${stopped%/*}"; mv -f "$live" "$stopped"; } ;;
    # A manifest that was written since is the newer one.
    back) if [ -e "$live" ] || [ ! -e "$stopped" ]; then rm -f "$stopped"; else mv "$stopped" "$live"; fi ;;
    delete) rm -f "$live" "$stopped" ;;
  esac
done
