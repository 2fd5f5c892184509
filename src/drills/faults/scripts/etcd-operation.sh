# name: etcd-operation
# Maintenance of etcd at the worst moment.
. lib/layout.sh

ask() { run_etcdctl --command-timeout=$((60 * TIME_FACTOR))s "$@"; }

# first_number NAME: its first value in JSON.
first_number() { grep -o "\"$1\":[0-9]*" | head -n 1 | cut -d : -f 2; }

inject() {
  case $OPERATION in
    defrag) ask defrag ;;
    compact)
      ask compact "$(ask endpoint status -w json | first_number revision)" --physical
      ask defrag
      ;;
    move-leader)
      me=$(ask endpoint status -w json | first_number member_id)
      other=$(ask member list -w json | grep -o '"ID":[0-9]*' | cut -d : -f 2 | grep -vx "$me" | head -n 1)
      ask move-leader "$(printf '%x' "$other")"
      ;;
  esac
}

heal() { :; }

. lib/fault.sh
