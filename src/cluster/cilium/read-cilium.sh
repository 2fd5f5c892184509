# name: read-cilium
# Prints `endpoint STATE` for each endpoint of Cilium's agent, and `address CIDR IDENTITY POD` for each known pod.
set -eu

api=http://localhost/v1
lists=$(curl -fsS --fail-early --noproxy '*' --max-time $((10 * TIME_FACTOR)) --unix-socket "$AGENT_SOCKET" $api/endpoint $api/ip)
printf '%s\n' "$lists" | jq -r '.[] |
  if .status then "endpoint \(.status.state)"
  else select(.metadata.name) | "address \(.cidr) \(.identity) \(.metadata.namespace)/\(.metadata.name)" end'
