# shellcheck shell=sh
. lib/find-etcd.sh

reach_etcd() { find_etcd; }
