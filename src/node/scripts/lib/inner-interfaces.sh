# is_inner DEVICE: true for an interface of a pod or a tunnel. Needs INNER_INTERFACES.
is_inner() {
  set -f
  for pattern in $INNER_INTERFACES; do
    # shellcheck disable=SC2254 # a pattern
    case $1 in $pattern) return 0 ;; esac
  done
  return 1
}
