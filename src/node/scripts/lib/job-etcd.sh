# shellcheck disable=SC2034,SC2153 # quorate sets the constants, and lib/job-lock.sh reads the variables
reach_etcd() {
  etcd_endpoints=$ETCD_ENDPOINTS etcd_cacert=$ETCD_CACERT etcd_cert=$ETCD_CERT etcd_key=$ETCD_KEY
}
