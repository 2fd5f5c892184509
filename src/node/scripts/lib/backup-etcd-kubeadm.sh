# shellcheck disable=SC2034 # the script that includes this file reads them
. lib/find-etcd.sh

find_etcd
etcd_image=$(layout_records 'component	etcd' | cut -f 4)
CONTAINERD_ADDRESS=$(layout_value runtime.socket)
export CONTAINERD_ADDRESS
# The owner can upgrade without quorate, so cluster.yaml may be behind.
running_version=$(layout_records 'component	kube-apiserver' | sed -n 's/.*:\(v[0-9]*\.[0-9]*\.[0-9]*\)[^:]*\(@.*\)\{0,1\}$/\1/p')
kubernetes_version=${running_version:-$kubernetes_version}

