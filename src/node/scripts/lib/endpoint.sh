# Prints the records that endpoint-facts.ts reads.
endpoint_facts() {
  endpoint_addresses /etc/kubernetes/admin.conf || endpoint_addresses /etc/kubernetes/kubelet.conf || true
  set --
  for file in /etc/kubernetes/*.conf "$HAPROXY_CONFIG_PATH" "$NGINX_CONFIG_PATH" "$ENDPOINT_PENDING_DIR"/*; do
    [ ! -f "$file" ] || set -- "$@" "$file"
  done
  [ "$#" -eq 0 ] || awk -v pending="$ENDPOINT_PENDING_DIR/" '
    FNR == 1 { is_ours = /^# Written by quorate/; has_server = 0 }
    index(FILENAME, pending) == 1 { print "endpoint\tpending\t" substr(FILENAME, length(pending) + 1) "\t" $0; next }
    is_ours && ($1 == "bind" && $3 == "transparent" || $1 == "listen" && $3 ~ /^so_keepalive/) { print "endpoint\tserved\t" $2 }
    $1 == "server:" && !has_server++ { gsub(/["\047\r]/, ""); print "endpoint\tserver\t" FILENAME "\t" $2 }' "$@"
}

# endpoint_addresses KUBECONFIG: what its server resolves to. Fails unless that is a name.
endpoint_addresses() {
  [ -r "$1" ] || return 1
  while read -r key server_name; do [ "$key" != server: ] || break; done < "$1"
  server_name=${server_name#*//}
  server_name=${server_name%:*}
  case $server_name in *[!a-z0-9.-]* | localhost) return 1 ;; *[a-z]*) ;; *) return 1 ;; esac
  timeout "$TIME_FACTOR" getent ahostsv4 "$server_name" |
    awk -v name="$server_name" '$2 == "STREAM" { all = all " " $1 } END { if (all) print "endpoint\tresolved\t" name "\t" substr(all, 2) }'
}
