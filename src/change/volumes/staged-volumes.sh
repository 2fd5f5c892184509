# name: staged-volumes
# Prints a line of JSON for each CSI volume that the kubelet has staged in this boot, and has not finished unstaging.
# The mount table cannot tell: a mount leaves it before the file system is flushed.
. lib/kubelet-setting.sh
kubelet_flag root-dir || value=/var/lib/kubelet
booted=$(sed -n 's/^btime //p' /proc/stat)
for file in "$value"/plugins/kubernetes.io/csi/*/*/vol_data.json; do
  written=$(stat -c %Y "$file" 2>/dev/null) || continue
  # A power cut leaves such files behind.
  [ "$written" -ge "$booted" ] || continue
  cat "$file" || [ ! -e "$file" ] || exit
done
