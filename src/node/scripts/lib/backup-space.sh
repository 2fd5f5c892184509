# shellcheck disable=SC2034,SC2154 # shares its variables with the script
# How much of a disk backups leave free. Sizes are in KiB.
. lib/kubelet-setting.sh

# etcd may be on this disk. It allocates its log in files of 64 MB, and stops when it cannot.
spare=$((256 * 1024))

# eviction_threshold SIZE: the highest of the running kubelet, as in disk-thresholds.ts.
eviction_threshold() {
  {
    echo "hard $DEFAULT_THRESHOLDS"
    (kubelet_setting eviction-hard evictionHard '' && echo "hard $words") || :
    (kubelet_setting eviction-soft evictionSoft '' && echo "soft $words") || :
  } 2> /dev/null | awk -v size="$1" '
    { rest = $0
      while (match(rest, /[a-z]+fs\.available *[:<] *[0-9.]+[%kKMGT]?i?/)) {
        split(substr(rest, RSTART, RLENGTH), pair, / *[:<] */); rest = substr(rest, RSTART + RLENGTH)
        unit = toupper(pair[2]); sub(/^[0-9.]+/, "", unit)
        power = unit == "" ? 0 : index("KMGT", substr(unit, 1, 1))
        kib = unit == "%" ? pair[2] * size / 100 : pair[2] * (unit ~ /I/ ? 1024 : 1000) ^ power / 1024
        threshold[$1, pair[1]] = pair[2] == "100%" ? 0 : kib
      } }
    END { for (one in threshold) if (threshold[one] > most) most = threshold[one]; printf "%.0f\n", most }'
}

# is_kubelets DEVICE SIZE: the kubelet watches this file system. Subvolumes of btrfs differ in their device numbers.
is_kubelets() {
  kubelet_flag root-dir || value=/var/lib/kubelet
  df -Pk "$value" /var/lib/containerd /var/lib/containers 2> /dev/null |
    awk -v disk="$1 $2" '$1 " " $2 == disk { found = 1 } END { exit !found }'
}

# measure_disk DIRECTORY: sets $disk_size, $free and $reserve. Below $reserve, pods are evicted or `quorate health` fails.
measure_disk() {
  read -r device disk_size _ free _ <<EOT
$(df -Pk "$1" | tail -n 1)
EOT
  reserve=$((disk_size / 5 < 1048576 ? disk_size / 5 : 1048576))
  threshold=0
  ! is_kubelets "$device" "$disk_size" || threshold=$(eviction_threshold "$disk_size")
  reserve=$((threshold > reserve ? threshold : reserve))
  reserve=$((spare > reserve ? spare : reserve))
  # On a disk that is short already, a backup is not the cause, and matters more than ever.
  untouchable=$((free < reserve ? spare : reserve))
}

# require_room DIRECTORY NEEDED: after measure_disk.
require_room() {
  [ "$free" -lt $(($2 + untouchable)) ] || return 0
  echo "not enough space in $1: $((free / 1024)) MiB free, $((($2 + untouchable) / 1024)) MiB needed," \
    "of which $((untouchable / 1024)) MiB stay free for etcd and the kubelet" >&2
  exit 1
}
