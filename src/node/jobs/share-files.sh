#!/bin/sh
# Written by quorate. Keeps this machine's files in etcd, encrypted as backups are, so that every backup has the files of
# all control planes, also of those that are off. `put` stores them. `collect DIRECTORY` writes the files of all machines
# there, and prints their names.
. lib/delete.sh
. lib/find-etcd.sh
. lib/machine-files.sh

umask 077
export LC_ALL=C
# The backup sets it, and etcdctl refuses a variable beside its flag.
unset ETCDCTL_DIAL_TIMEOUT

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

find_etcd
ask() { run_etcdctl --endpoints="$(printf %s "$etcd_endpoints" | tr ' ' ,)" --command-timeout=$((20 * TIME_FACTOR))s "$@"; }
work=$(mktemp -d /run/quorate-files.XXXXXX) || exit 1
trap 'delete_trees "$work"' EXIT
trap 'exit 1' HUP INT TERM

# The files of a machine that is being repaired or restored must not replace those that worked.
seal() (
  for component in $COMPONENTS; do
    [ -n "$(layout_records "component	$component" | cut -f 2,3 | tr -d '\t')" ] ||
      fail "$component has no manifest or unit on $MACHINE, so the machine's files are not saved"
  done
  [ ! -e "$(layout_value member.data)/${UNPROVED_MARK##*/}" ] || fail "a restore is in progress on $MACHINE"
  # etcd accepts 1.5 MiB in a request, so the largest files are left out until the rest fits as base64.
  for kib in 1024 256 64; do
    pack_files "$work" $kib > "$work/files" || fail "the files of $MACHINE cannot be read"
    [ "$(stat -c %s "$work/files")" -ge $((1100 * 1024)) ] || exec age -R "$RECIPIENTS_PATH" -o "$work/encrypted" "$work/files"
  done
  fail "the files of $MACHINE are too large for etcd; move what Kubernetes does not need out of /etc/kubernetes"
)

put() {
  base64 -w0 < "$work/encrypted" | ask put "$KEY_PREFIX$MACHINE" > /dev/null || return 1
  install -d -m 0700 "${SHARED_STAMP%/*}"
  cp "$RECIPIENTS_PATH" "$SHARED_STAMP"
}

collect() {
  is_fresh=
  # etcd refuses writes when it is full, and a backup matters most then.
  if seal; then is_fresh=yes; put || echo "the backups of other machines keep earlier files of $MACHINE" >&2; fi
  for name in $MACHINES; do
    if [ "$name" = "$MACHINE" ] && [ -n "$is_fresh" ]; then
      cp "$work/encrypted" "$1/$name$ENTRY_SUFFIX" || exit 1
    else
      ask get "$KEY_PREFIX$name" --print-value-only --consistency=s > "$work/value" || exit 1
      if [ ! -s "$work/value" ]; then
        [ "$name" != "$MACHINE" ] || exit 1
        echo "the backup lacks the files of $name, which has never saved them" >&2
        continue
      fi
      base64 -d < "$work/value" > "$1/$name$ENTRY_SUFFIX" || exit 1
    fi
    echo "$name"
  done
}

case ${1:-} in
  put) seal && put ;;
  collect) collect "$2" ;;
  *) fail 'usage: share-files put|collect DIRECTORY' ;;
esac
