# name: render
# Prints what kubeadm would write, in the format of read-files.sh. The working directory has config.yaml and patches/.
# Arguments: kubeadm's path, and `control-plane` for the static pods and CoreDNS.
set -eu
kubeadm=$1
mkdir -p out patches
export KUBEADM_INIT_DRYRUN_DIR="$PWD/out"
phase() { "$kubeadm" init phase "$@" --config config.yaml --dry-run 2> errors || { cat errors; exit 1; } >&2; }
phase kubelet-start > /dev/null
if [ "${2-}" = control-plane ]; then
  phase control-plane all > /dev/null
  phase etcd local > /dev/null
  case $("$kubeadm" version -o short) in
    # These cannot print it for a configuration.
    v1.3[01].*) ;;
    *) phase addon coredns --print-manifest > out/coredns.yaml ;;
  esac
fi
# Before v1.32, each phase writes into a directory of its own.
find out -mindepth 2 -name '*.yaml' -exec mv {} out/ ';'
[ -f out/config.yaml ] || { echo 'it wrote no files' >&2; exit 1; }
for file in out/*.yaml; do printf '600\t%s\t%s\n' "${file#out/}" "$(base64 -w 0 "$file")"; done
