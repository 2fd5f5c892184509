# shellcheck disable=SC2034 # the script that includes this file reads them
. lib/layout.sh

# find_etcd: discovers the layout, and how this machine reaches etcd: through its own member, or as its API server does.
find_etcd() {
  discover_layout
  etcd_endpoints=$(layout_value member.url) etcd_cacert=$(layout_value member.ca)
  etcd_cert=$(layout_value member.certificate) etcd_key=$(layout_value member.key)
  [ -n "$(layout_value member.name)" ] || etcd_endpoints=$(layout_flag kube-apiserver etcd-servers | tr , ' ')
  PATH=$TOOLS_DIR:$PATH
}
