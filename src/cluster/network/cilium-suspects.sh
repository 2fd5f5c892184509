# name: cilium-suspects
# Prints some of the nodes that the Cilium agent could not reach.
curl -s --max-time $((3 * TIME_FACTOR)) --unix-socket /var/run/cilium/health.sock http://localhost/v1beta/status |
  jq -r '.nodes[]? | select((."health-endpoint"."primary-address".http.status // "") != "") | "suspect\t\(.name)"' |
  shuf -n "$SUSPECTS_EACH"
