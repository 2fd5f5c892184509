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
  timeout $((1 * TIME_FACTOR)) getent ahostsv4 "$server_name" |
    awk -v name="$server_name" '$2 == "STREAM" { all = all " " $1 } END { if (all) print "endpoint\tresolved\t" name "\t" substr(all, 2) }'
}

# balancer_facts ROOT: the owner's kube-vip, keepalived, HAProxy and NGINX. Call discover_layout first.
balancer_facts() {
  running=
  for process in "$1"/proc/[0-9]*; do
    read -r program < "$process/comm" || continue
    case $program in kube-vip | keepalived | haproxy | nginx) ;; *) continue ;; esac
    # One that crashes at each start lives for a moment.
    [ "$process/ns/net" -ef "$1/proc/1/ns/net" ] && [ $(($(start_tick "$1/proc/self") - $(start_tick "$process"))) -gt 200 ] || continue
    if [ "$program" = kube-vip ]; then running_kube_vip "$1" "$process"; else running="$running $program"; fi
  done 2>/dev/null
  for program in kube-vip keepalived haproxy nginx; do
    manifest=$(layout_records pod | sed -n "s/^[^	]*${program}[^	]*	//p" | head -n 1)
    case $running in *$program*) state=running ;; *) state=down ;; esac
    # A DaemonSet's pod has only its logs on the machine. Workloads have containers named like the proxies.
    case $program in kube-vip) logs=$program ;; *) logs=none ;; esac
    for file in "${manifest:+$1$manifest}" "$1"/etc/systemd/system/*.wants/"$program.service" "$1"/var/log/pods/*/"$logs" ''; do
      [ ! -e "$file" ] && [ ! -L "$file" ] || break
    done
    case $file$state in down) continue ;; running | *.service*) kind=unit ;; *) kind=pod ;; esac
    printf 'endpoint\tbalancer\t%s\t%s\t%s\t%s\n' $program "$kind" $state \
      "$(balancer_settings "$1" $program "${manifest:+$1$manifest}" 2>/dev/null | xargs)"
  done
}

start_tick() { sed 's/.*) //' "$1/stat" | cut -d ' ' -f 20 | grep . || echo 99999999999; }

KUBE_VIP_SETTINGS='(address|vip_address|cp_enable|vip_arp|vip_leasename)'

# running_kube_vip ROOT PROCESS: a second one often serves only Services, so each has its own record.
running_kube_vip() {
  settings=$(tr '\0' '\n' < "$2/environ" | grep -E "^$KUBE_VIP_SETTINGS=")
  lease=$(printf '%s\n' "$settings" | sed -n 's/^vip_leasename=//p')
  state=running
  # It keeps running when it cannot read its Lease, and logs that at each attempt.
  find "$1"/var/log/pods/*/kube-vip -name '*.log' -newermt '-5 seconds' -exec tail -n 3 {} \; |
    grep -F "${lease:-plndr-cp-lock}" | grep -qE 'Unauthorized|forbidden|x509:|dial tcp' && state=rejected
  printf 'endpoint\tbalancer\tkube-vip\tpod\t%s\t%s\n' $state "$(printf %s "$settings" | tr '\n' ' ')"
}

# balancer_settings ROOT PROGRAM MANIFEST: kube-vip's variables, keepalived's virtual IPs, or a proxy's API servers.
balancer_settings() {
  if [ "$2" = kube-vip ]; then
    tr -d "\"'" < "$3" | tr '\n' ' ' | grep -oE "name: *$KUBE_VIP_SETTINGS,? +value: *[A-Za-z0-9.,:-]*" |
      sed -E 's/^name: *//; s/,? +value: */=/'
    return
  fi
  { echo "/etc/$2"; grep -oE "/[A-Za-z0-9_./-]*$2[A-Za-z0-9_./-]*" "$3"; } | sort -u | while IFS= read -r path; do
    grep -Rho --include='*.conf' --include='*.cfg' '^[^#!]*' "$1$path"
  done | tr '\n' ' ' | if [ "$2" = keepalived ]; then
    grep -oE 'virtual_ipaddress[^}]*|real_server' | grep -oE '([0-9]+\.){3}[0-9]+|real_server'
  else
    grep -oE "[A-Za-z0-9._-]+:$(layout_value api.port 6443)\\b"
  fi | sort -u
}
