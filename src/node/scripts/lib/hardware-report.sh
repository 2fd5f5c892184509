# Prints the hardware probe's report as the node exporter would. Fails if a disk hangs, is frozen or returns errors.
hardware_report() {
  [ -f "$HARDWARE_REPORT_PATH" ] || return 0
  report_now=$(date +%s) reported=0 is_stalled=
  echo "node_time_seconds $report_now"
  while read -r metric value; do
    echo "$metric $value"
    case $metric=$value in
      quorate_disk_state*="$DISK_HUNG" | quorate_disk_state*="$DISK_FAILING") is_stalled=yes ;;
      quorate_disk_state*="$DISK_FROZEN") is_stalled=yes ;;
      quorate_probe_timestamp_seconds=*) reported=$value ;;
    esac
  done < "$HARDWARE_REPORT_PATH"
  [ -z "$is_stalled" ] || [ $((report_now - reported)) -gt "$REPORT_STALE_SECONDS" ]
}
