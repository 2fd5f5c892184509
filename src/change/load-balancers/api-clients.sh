# name: api-clients
# Prints who uses some addresses of the API on this machine and in its pods. Arguments: the addresses, as host:port.
# Records, separated by tabs: `resolved ADDRESS IP:PORT`, `file ADDRESS PATH`, `socket LOCAL PEER PROGRAM POD_UID`.
set -eu
filter=
for address; do
  port=${address##*:}
  filter="${filter:+$filter or }sport = :$port or dport = :$port"
  case ${address%:*} in
    *[!0-9.]*) timeout $((5 * TIME_FACTOR)) getent ahostsv4 "${address%:*}" | awk '$2 == "STREAM" { print $1 }' ;;
    *) echo "${address%:*}" ;;
  esac | while read -r ip; do printf 'resolved\t%s\t%s:%s\n' "$address" "$ip" "$port"; done
  grep -lswF "$address" /etc/kubernetes/*.conf /etc/cni/net.d/* /etc/cni/net.d/*/* /root/.kube/config /home/*/.kube/config |
    while read -r path; do printf 'file\t%s\t%s\n' "$address" "$path"; done
done
# These fail without the tools, so that an empty list is never a guess.
ss -Htn state established "( $filter )" >/dev/null
# lsns fails if a process ends while it reads.
owners=$(for _ in 1 2 3 4 5 6 7 8; do lsns -t net -n -o PID && exit; done; echo 'lsns failed' >&2; exit 1)
for owner in $owners; do
  # Finding the processes is slow, so only where there are connections.
  [ -n "$(nsenter -t "$owner" -n ss -Htn state established "( $filter )" 2>/dev/null)" ] || continue
  nsenter -t "$owner" -n ss -Htnp state established "( $filter )" | awk '{
    split($0, quoted, "\"")
    pod = ""
    if (match($0, /pid=[0-9]+/)) {
      cgroup = "/proc/" substr($0, RSTART + 4, RLENGTH - 4) "/cgroup"
      while ((getline line < cgroup) > 0) if (match(line, /pod[0-9a-f]+[-_][-_0-9a-f]+/)) pod = substr(line, RSTART + 3, RLENGTH - 3)
      close(cgroup)
      gsub(/_/, "-", pod)
    }
    gsub(/\[::ffff:|\]/, "")
    print "socket\t" $3 "\t" $4 "\t" quoted[2] "\t" pod
  }'
done
