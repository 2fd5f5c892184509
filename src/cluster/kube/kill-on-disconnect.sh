# name: kill-on-disconnect
# Runs its arguments until standard input closes: the kubelet kills nothing when a client disconnects.
exec 3<&0
"$@" </dev/null & program=$!
{ read -r _ <&3; kill $program; } >/dev/null 2>&1 & reader=$!
wait $program; code=$?
kill $reader 2>/dev/null
exit $code
