# name: sample
# Answers each line on standard input until its end. Arguments: the virtual IP where the machine may hold it, `etcd`
# where it has a member, `haproxy` on a load balancer; otherwise `-`. The first line of an answer comes before
# anything is read, so a slow part does not make the machine seem dead.
export LC_ALL=C
. lib/layout.sh
. lib/lock-record.sh
url=http://127.0.0.1:2381 ca='' certificate='' key=''
if [ "$2" != - ] && ! is_built_by_quorate; then
  discover_layout </dev/null
  plain=$(layout_flag etcd listen-metrics-urls | tr , '\n' | grep -m 1 '^http:')
  # The client port serves metrics too.
  url=${plain:-$(layout_value member.url "$url")}
  ca=$(layout_value member.ca) certificate=$(layout_value member.certificate) key=$(layout_value member.key)
fi
while read -r question; do
  echo beat
  if [ "$question" = look ]; then
    echo sample
    lock_record </dev/null
    [ "$1" = - ] || { [ -n "$(ip -o -4 addr show to "$1" </dev/null)" ] && echo vip held || echo vip none; }
    [ "$2" = - ] || {
      curl -s --max-time $((3 * TIME_FACTOR)) ${ca:+--cacert "$ca"} ${key:+--cert "$certificate" --key "$key"} \
        "$url/metrics" </dev/null
      echo "curl $?"
    } | grep -E "^(curl|etcd_($ETCD_METRICS)[ {])"
    [ "$3" = - ] || {
      echo haproxy
      echo 'show stat' | socat -t 0.5 -T 0.5 stdio "UNIX-CONNECT:$HAPROXY_STATS_SOCKET" 2>/dev/null
    }
  fi
  echo "$END_OF_ANSWER"
done
