# name: serving
# Prints what ports present, what kubeconfigs contain, and whether programs have read their current certificate:
# `served TARGET BASE64`, `conf PATH SERVER BASE64`, `program NAME fresh|stale`, separated by tabs. Arguments: targets.
# etcd presents its certificate before it asks for the client's, so none is needed.
. lib/delete.sh
. lib/own-processes.sh
dir=$(mktemp -d) || exit 1
trap 'delete_trees "$dir"' EXIT
ask() {
  timeout $((8 * TIME_FACTOR)) openssl s_client -connect "$1" </dev/null 2>/dev/null | openssl x509 2>/dev/null |
    base64 -w0 > "$dir/$1"
}
for target in "$@"; do
  # Twice, because a busy machine may miss the deadline.
  { ask "$target"; [ -s "$dir/$target" ] || ask "$target"; } &
done
wait
for target in "$@"; do printf 'served\t%s\t%s\n' "$target" "$(cat "$dir/$target")"; done

for path in /etc/kubernetes/*.conf; do
  [ -f "$path" ] || continue
  server=$(sed -n 's/^ *server: *//p' "$path" | head -n 1)
  authority=$(sed -n 's/^ *certificate-authority-data: *//p' "$path" | head -n 1)
  printf 'conf\t%s\t%s\t%s\n' "$path" "$server" "$authority"
done

now=$(date +%s)
echo "$READ_AT_START" | while read -r program path; do
  for pid in $(own_pids "$program"); do
    age=$(ps -o etimes= -p "$pid") || continue
    # ps reports whole seconds only.
    [ $((now - age + 1)) -ge "$(stat -c %Y "$path" 2>/dev/null || echo 0)" ] && state=fresh || state=stale
    printf 'program\t%s\t%s\n' "$program" "$state"
  done
done
exit 0
