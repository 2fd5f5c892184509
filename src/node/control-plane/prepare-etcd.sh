#!/bin/sh
# Written by quorate. etcd runs as a user of its own, and files below /etc/kubernetes belong to root. This gives etcd
# its data directory, and copies of the certificates and keys that it reads. Arguments: user and group, as names or
# numbers; with `follow` it only copies certificates, once they have changed. It also runs a member's first start.
set -eu
. lib/sync.sh
user=$1
group=$2

# Everything but the authority's key.
copy() {
  install -d -m 0750 "$ETCD_KEYS_DIR"
  # The install of uutils refuses IDs without a name, and etcd's image has no names for them.
  chgrp "$group" "$ETCD_KEYS_DIR"
  # etcd may start while another run follows changes.
  exec 9< "$ETCD_KEYS_DIR"
  flock 9
  for source in "$ETCD_PKI_DIR"/*; do
    if [ ! -f "$source" ] || [ "${source##*/}" = ca.key ]; then continue; fi
    install -m 0400 "$source" "$ETCD_KEYS_DIR/.${source##*/}"
    chown "$user:$group" "$ETCD_KEYS_DIR/.${source##*/}"
  done
  for new in "$ETCD_KEYS_DIR"/.[!.]*; do
    [ ! -f "$new" ] || mv -f "$new" "$ETCD_KEYS_DIR/${new##*/.}"
  done
  exec 9<&-
}

digest() { cat "$ETCD_PKI_DIR"/* 2>/dev/null | sha256sum; }

# Copies what has not changed for a second, so that keys match their certificates. systemd misses changes while this
# runs, so it looks again for some seconds, and right before it ends.
follow() {
  seen=$(digest) quiet=0
  while [ $quiet -lt 5 ]; do
    sleep 1
    now=$(digest)
    if [ "$now" = "$seen" ]; then quiet=$((quiet + 1)); else seen=$now quiet=0; fi
    if [ $quiet = 1 ]; then copy; fi
  done
}

flag() { sed -n "s/^--$1=//p" "$FIRST_START_PATH"; }

# A founder has its data once it has recorded the voters, and need not wait for them. Others have it once they serve.
has_data() {
  if [ "$state" = new ]; then
    for snapshot in "$ETCD_DATA_DIR"/member/snap/*.snap; do [ ! -e "$snapshot" ] || return 0; done
    return 1
  fi
  etcdctl --endpoints="unix://$FIRST_START_SOCKET" --dial-timeout=$((1 * TIME_FACTOR))s endpoint status >/dev/null 2>&1
}

# Runs etcd once with flags that let it found or join a cluster. With those of its manifest or unit, a member without
# data exits.
first_start() {
  state=$(flag initial-cluster-state)
  position=$(flag initial-cluster | tr , '\n' | grep -n "^$(flag name)=" | cut -d : -f 1)
  set --
  while IFS= read -r flag; do set -- "$@" "$flag"; done < "$FIRST_START_PATH"
  etcd "$@" &
  member=$!
  until has_data; do
    kill -0 $member 2>/dev/null || exit 1
    sleep 0.1
  done
  mv -f "$FIRST_START_PATH" "$FIRST_START_DONE_PATH"
  sync_directories "$ETCD_DATA_DIR"
  # Its log is on disk, and no client is connected.
  kill -KILL $member
  wait $member 2>/dev/null || true
  rm -f "$FIRST_START_SOCKET"
  # Members that start at the same moment wait 7 s for each other's initial corruption check.
  [ "$state" != new ] || sleep $((position - 1))
}

case ${3:-} in
  follow) follow ;;
  first-start) first_start ;;
  *)
    install -d -m 0700 "$ETCD_DATA_DIR"
    # Members that ran as root have left files of root, and restores write as root.
    chown -Rh "$user:$group" "$ETCD_DATA_DIR/."
    copy
    [ ! -f "$FIRST_START_PATH" ] ||
      exec setpriv --reuid="$user" --regid="$group" --clear-groups sh "$0" "$user" "$group" first-start
    ;;
esac
