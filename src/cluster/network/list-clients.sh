# name: list-clients
# Prints the source addresses of tracked connections to the networks in its arguments, each once.
set -e
for network; do
  case $network in *:*) family=ipv6 ;; *) family=ipv4 ;; esac
  # The first address of an entry is that of the client. A failure must not look like an empty table.
  entries=$(conntrack -L -f $family --orig-dst "$network")
  printf '%s\n' "$entries" | sed -n 's/^[^=]*src=\([^ ]*\).*/\1/p' | sort -u
done
