# name: copy-volume
# The copies of a move. Arguments: an action, the volume's name, its path on this machine, and what the action needs.
set -eu
. lib/moving-volume.sh
. lib/peer-tls.sh
action=$1
locate "$2" "$3"
shift 3
umask 077
export LC_ALL=C

# No program can set a ctime, and the inode shows a directory that has taken the place of another.
list_files() { (cd "$data" && find . -printf '%y %i %C@ %s %p\0'); }

case $action in
  # first|next|again live|last. Prints how many bytes the list of changed files has. `next`: the last list is copied.
  changes)
    take_over "$leaving"
    cd "$leaving"
    case $1 in first) : > files.copied ;; next) mv files.now files.copied ;; esac
    if [ "$2" = live ]; then list_files > files.now 2> /dev/null || true; else list_files > files.now; fi
    sort -z -T . -o files.now files.now
    comm -z -13 files.copied files.now > files.new
    sed -z -n 's/^f [^ ]* [^ ]* [^ ]* //p' files.new > files.changed
    sort -z -T . -o files.changed files.changed
    # From here on every write changes a ctime: also one to a mapped page that was dirty, or in the same second.
    if [ "$2" = live ]; then sync -f "$data" && sleep 1; fi
    wc -c < files.changed ;;
  unchanged) list_files | sort -z -T "$leaving" | cmp -s - "$leaving/files.now" || fail "something has written to $data" ;;
  # OWN TARGET. One connection from one address can read the volume. The chroot keeps a pod's links from leading out.
  serve)
    take_over "$leaving"
    read_credentials
    printf '%s\n' 'use chroot = yes' 'read only = yes' 'uid = 0' 'gid = 0' 'numeric ids = yes' 'munge symlinks = no' \
      'reverse lookup = no' 'log file = /dev/null' '[data]' 'path = %DATA%' '[lists]' 'path = %LISTS%' > "$leaving/files.conf"
    export DATA="$data" LISTS="$leaving"
    cd "$leaving"
    listen=OPENSSL-LISTEN:$TRANSFER_PORT,pf=ip4,bind=$1,range=$2/32,reuseaddr,accept-timeout=$((30 * TIME_FACTOR))
    exec socat -d -d -b 131072 "$listen,$tls" 'EXEC:rsync --server --daemon --config=files.conf .' ;;
  # OWN SOURCE list|tree|compare
  fetch)
    take_over "$arriving"
    read_credentials
    cd "$arriving"
    connect=OPENSSL:$2:$TRANSFER_PORT,pf=ip4,bind=$1,connect-timeout=$((10 * TIME_FACTOR))
    export RSYNC_CONNECT_PROG="exec socat -b 131072 - $connect,$tls"
    copy='rsync --archive --hard-links --acls --xattrs --numeric-ids --sparse --inplace --modify-window=-1 --trust-sender'
    # shellcheck disable=SC2086
    case $3 in
      list) exec rsync --ignore-times source::lists/files.changed files.changed ;;
      tree)
        mkdir -p copy
        # Names that share an inode here may no longer share one at the source, and a write in place changes them all.
        (cd copy && find . -type f -links +1 -print0 | sort -z -T .. | comm -z -12 - ../files.changed | xargs -0r rm -f --)
        exec $copy --delete-before --info=progress2 --no-human-readable source::data/ copy/ ;;
      compare) exec $copy --checksum --from0 --files-from=files.changed --ignore-missing-args --out-format=%i source::data/ copy/ ;;
    esac ;;
  flush) sync -f "$arriving" ;;
esac
