# name: dial-from-pods
# Defines dial_from_pods, which cluster/observe/dial.ts runs beside its other probes.
. lib/pod-networks.sh

# dial_from_pods COMMAND...: probes from one pod. If that proves nothing, starts the probe in more pods, and fails.
dial_from_pods() {
  in_first_pod "$@"
  case $result in
    '' | *silent* | *refused* | *rejected*)
      in_pods "$@"
      return 1
      ;;
    *) echo "$result" ;;
  esac
}
