# shellcheck shell=sh
# kubelet_flag NAME: sets $value. Fails if the kubelet runs without that flag.
kubelet_flag() {
  kubelet=${kubelet-$(pgrep -oax kubelet)}
  case $kubelet in *" --$1"[=\ ]*) value=${kubelet##* --"$1"[= ]} ;; *) return 1 ;; esac
  value=${value%% *}
}

# kubelet_setting FLAG FIELD DEFAULT: sets $words to the flag's items, or else to those in the configuration file.
kubelet_setting() {
  if ! kubelet_flag "$1"; then
    kubelet_flag config || value=/var/lib/kubelet/config.yaml
    config=$value value=$3 is_inside=
    while IFS= read -r line || [ -n "$line" ]; do
      line=${line%%#*}
      case $line in
        "$2:"*) is_inside=yes value=${line#*:} ;;
        [\ -]* | '') [ -z "$is_inside" ] || value="$value $line" ;;
        *) is_inside= ;;
      esac
    done < "$config" || exit
  fi
  IFS=" ,\"'[]"
  # shellcheck disable=SC2086 # a list
  set -- $value
  unset IFS
  words=
  for word; do [ "${word:--}" = - ] || words="${words:+$words }$word"; done
}
