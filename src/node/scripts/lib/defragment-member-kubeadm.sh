# shellcheck disable=SC2034 # the script that includes this file reads them
. lib/layout.sh

discover_layout
own=$(layout_value member.url)
min_percent=$DEFRAG_MIN_PERCENT

# ask URL ARGUMENTS...: etcdctl with one member.
ask() {
  url=$1
  shift
  run_etcdctl --endpoints="$url" "$@"
}
