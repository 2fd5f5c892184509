# name: use-services
# Connects to the `kubernetes` Service, and resolves its name with the DNS servers that the kubelet gives to pods.
# Arguments: who tries first, `pod` or `machine`; the Service's `ADDRESS PORT`; its name; the DNS port. If that fails,
# both try. Prints `used machine|pod SERVERS SERVICE DNS` for each network.
. lib/kubelet-setting.sh
. lib/pod-networks.sh

kubelet_setting cluster-dns clusterDNS ''
servers=
for word in $words; do case $word in *[!0-9.]*) ;; *) servers=${servers:+$servers,}$word ;; esac; done
origin=$1 address=${2% *} tab='	'
pod="used${tab}pod$tab$servers" machine="used${tab}machine$tab$servers"
set -- $((3 * TIME_FACTOR)) "$2" ${servers:+"$servers $4 $3"}
if [ "$origin" = pod ]; then in_first_pod perl -e "$USE_SERVICES" "$pod" "$@"; else result=$(perl -e "$USE_SERVICES" "$machine" "$@"); fi
case $result in *"${tab}ok$tab$address") echo "$result" && exit ;; esac
in_pods perl -e "$USE_SERVICES" "$pod" "$@"
if [ "$origin" = pod ]; then perl -e "$USE_SERVICES" "$machine" "$@"; else echo "$result"; fi
wait
