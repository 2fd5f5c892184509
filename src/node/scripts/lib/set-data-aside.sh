. lib/delete.sh

# read_revision: from JSON.
read_revision() { sed -n 's/.*"revision":\([0-9]*\).*/\1/p'; }

print_restored_revision() {
  stamp=$(read_revision 2>/dev/null < "$RESTORED_PATH")
  [ -z "$stamp" ] || echo "restored $stamp"
}

# set_data_aside DATA_DIRECTORY: prints `revision N` or `unreadable`, and sets $aside to where the data is then.
set_data_aside() {
  [ -d "$1/member" ] || return 0
  unproved=$1/${UNPROVED_MARK##*/}
  stamp=$(read_revision 2>/dev/null < "$RESTORED_PATH")
  found=$(etcdutl snapshot status "$1/member/snap/db" -w json 2>/dev/null | read_revision)
  # A restored copy that etcd has run on since is worth keeping.
  if [ -e "$unproved" ] && [ -n "$found" ] && [ "$found" -le "${stamp:-0}" ]; then
    delete_trees "$1/member"
    return
  fi
  if [ -n "$found" ]; then
    echo "revision $found"
    if [ "$found" -gt "${stamp:-0}" ]; then
      install -d -m 0700 "${RESTORED_PATH%/*}"
      printf '{"revision":%s}\n' "$found" > "$RESTORED_PATH"
      sync -d "$RESTORED_PATH"
    fi
  else
    echo unreadable
  fi
  aside=$1/${FORMER_DATA_PREFIX##*/}$(date +%s)
  while [ -e "$aside" ]; do aside=$aside-1; done
  install -d -m 0700 "$aside" && mv -T "$1/member" "$aside/member" || return 1
  rm -f "$unproved"
  sync -f "$1"
}
