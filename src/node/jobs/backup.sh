#!/bin/sh
# Written by quorate. `backup await` waits for etcd (ExecStartPre), `backup run` makes a backup, and `backup record`
# notes how an attempt ended (ExecStopPost). `backup try_bucket` shows whether a backup would reach the bucket.
# shellcheck disable=SC2154 # the configuration sets the variables in lower case
set -eu
. lib/delete.sh
. lib/sync.sh
umask 077
export LC_ALL=C
etc=$BACKUP_CONFIG_DIR
state=$BACKUP_STATE_DIR
stage=/run/quorate-backup
metrics=$TEXTFILE_METRICS_DIR
root=/
# An interrupted update can leave the configuration of an earlier release.
bucket_url=
# shellcheck source=/dev/null
. "$etc/config"
retention_seconds=${QUORATE_BACKUP_RETENTION_SECONDS:-$retention_seconds}
# A killed run leaves its files in $work and $stage. The next run and `record` remove them.
work=$(realpath -ms -- "$directory/.quorate-backup-$machine")
# The archives of clusters with this name: the name, the time, the machine.
ours="$cluster-????????T??????Z-*"
# The container of a second etcd (read_snapshot_keys).
copy=quorate-backup
# Names the backup that is in $directory, until it is in the bucket too.
unsent=$state/unsent

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# put_state PROGRAM ARGUMENTS...: changes state.json with jq.
put_state() {
  program=$1
  shift
  before=$(jq -ec 'objects' "$state/state.json" 2>/dev/null) || before='{}'
  printf '%s\n' "$before" | jq "$@" "$program" > "$state/.state.json.new"
  sync -d "$state/.state.json.new"
  mv -f "$state/.state.json.new" "$state/state.json"
  sync_directories "$state"
}

# For the textfile collector of Debian's node exporter. A backup does not fail without it.
put_metrics() {
  (umask 022; mkdir -p "$metrics") 2>/dev/null || return 0
  jq -r '
    def metric(name; help; value): value as $v | select($v != null)
      | "# HELP quorate_backup_\(name) \(help)\n# TYPE quorate_backup_\(name) gauge\nquorate_backup_\(name) \($v)";
    def success: if . == "ok" then 1 elif . == "failed" then 0 else null end;
    metric("last_success_timestamp_seconds"; "When the snapshot of the last backup that succeeded was taken.";
      .lastSuccess | values | fromdateiso8601),
    metric("last_attempt_timestamp_seconds"; "When the last attempt began."; .lastAttempt | values | fromdateiso8601),
    metric("last_attempt_success"; "1 when the last attempt succeeded."; .outcome | success),
    metric("size_bytes"; "Size of the last archive."; .sizeBytes),
    metric("duration_seconds"; "How long the last attempt took."; .durationSeconds)
  ' "$state/state.json" > "$metrics/.quorate_backup.prom.new" 2>/dev/null || return 0
  chmod 0644 "$metrics/.quorate_backup.prom.new"
  mv -f "$metrics/.quorate_backup.prom.new" "$metrics/quorate_backup.prom"
}

# finish ok|failed [REASON]
finish() {
  if [ -s "$stage/made" ]; then
    put_state '.lastSuccess = $made[0].takenAt | .archive = $made[0].archive | .sizeBytes = $made[0].sizeBytes
      | .uploadedTo = $bucket' --slurpfile made "$stage/made" --arg bucket "$bucket_url"
  fi
  put_state '.outcome = $outcome | .durationSeconds = (now - (.lastAttempt | fromdateiso8601) | floor)
    | if $error == "" then del(.error) else .error = $error end' --arg outcome "$1" --arg error "${2:-}"
  put_metrics
  delete_trees "$stage"
}

record() {
  install -d -m 0700 "$state" "$stage"
  exec 9>> "$state/lock"
  flock -w $((5 * TIME_FACTOR)) 9 || exit 0
  if [ "$(jq -r .outcome "$state/state.json" 2>/dev/null)" != running ]; then
    # The attempt has recorded its own outcome, unless it was killed before it could record its start.
    case ${SERVICE_RESULT:-success} in success|exit-code) exit 0 ;; esac
    put_state '.lastAttempt = (now | floor | todate) | .outcome = "running" | del(.isRetry)'
  fi
  case ${SERVICE_RESULT:-unknown} in
    timeout) why='timed out' ;;
    signal|core-dump) why="was killed (${EXIT_STATUS:-signal})" ;;
    success) why='was stopped before it was done' ;;
    *) why="ended before it was done (${SERVICE_RESULT:-unknown})" ;;
  esac
  end_copy
  delete_trees "$work"
  finish failed "$why"
}

has_recipient() {
  grep -q "^$RECIPIENT_PREFIX" "$etc/recipients" 2>/dev/null
}

# A member answers. Before this machine's first backup, it must also have the cluster record: a new etcd is empty.
has_cluster() {
  for endpoint in $etcd_endpoints; do
    found=$(ETCDCTL_ENDPOINTS=$endpoint etcdctl get "$CLUSTER_RECORD_KEY" --consistency=s --keys-only) || continue
    [ -n "$found" ] || [ -e "$state/state.json" ] || continue
    return 0
  done
  return 1
}

# The timer fires before etcd runs: during `up`, and at boot for a missed backup. After the timeout, the attempt fails.
await() {
  # Not TRIGGER_UNIT, which the systemd of Ubuntu 22.04 does not set.
  [ "$(systemctl show --value -p SubState "$BACKUP_TIMER")" = running ] || return 0
  tries=$((60 * TIME_FACTOR))
  until [ "$tries" -eq 0 ] || { has_recipient && has_cluster 2>/dev/null; }; do
    tries=$((tries - 1))
    sleep 10
  done
}

run() {
  install -d -m 0700 "$state"
  exec 9>> "$state/lock"
  flock -w $((60 * TIME_FACTOR)) 9 || fail 'another backup is in progress on this machine'
  delete_trees "$stage"
  install -d -m 0700 "$stage"
  # A retry keeps the last error until it has succeeded.
  put_state '.lastAttempt = (now | floor | todate) | .outcome = "running"
    | if env.QUORATE_JOB_IS_RETRY then .isRetry = true else del(.isRetry, .error) end'
  code=0
  # A process of its own, so that its first failing command ends it, but not this one.
  "$0" attempt 2> "$stage/stderr" || code=$?
  cat "$stage/stderr" >&2
  # First, so that a full disk has room for state.json.
  end_copy
  delete_trees "$work"
  if [ "$code" -eq 0 ]; then
    finish ok
  else
    error=$(grep . "$stage/stderr" | tail -n 1 | cut -c 1-500) || error=
    finish failed "${error:-exited with $code}"
  fi
  exit "$code"
}
. lib/backup-etcd.sh
export ETCDCTL_CACERT="$etcd_cacert" ETCDCTL_CERT="$etcd_cert" ETCDCTL_KEY="$etcd_key" ETCDCTL_DIAL_TIMEOUT=$((5 * TIME_FACTOR))s

# Takes the first voting member that answers: sets ETCDCTL_ENDPOINTS, etcd_version and database_bytes.
choose_member() {
  for endpoint in $etcd_endpoints; do
    export ETCDCTL_ENDPOINTS="$endpoint"
    etcdctl endpoint status -w json --command-timeout=$((10 * TIME_FACTOR))s > "$stage/status" 2> "$stage/why" || continue
    etcd_version=$(jq -er '.[0].Status | select(.isLearner != true) | .version' "$stage/status") || continue
    database_bytes=$(jq -r '.[0].Status.dbSize // 0' "$stage/status")
    return 0
  done
  fail "no etcd member responds ($etcd_endpoints): $(grep . "$stage/why" | tail -n 1)"
}

# Sets $owner (BackupOwner) and $cluster_id. Until `quorate up` has written them, no backup is removed.
read_owner() {
  owner=$(jq -ec 'select(.clusterId)' "$BACKUP_OWNER_PATH" 2>/dev/null) || owner='{}'
  cluster_id=$(echo "$owner" | jq -r '.clusterId // "none"')
}

# A restore can bring the data of another cluster. An encrypted or missing value proves nothing.
drop_stale_owner() {
  etcdctl get /registry/namespaces/kube-system --consistency=s --print-value-only > "$stage/namespace" || return 0
  if grep -aq kube-system "$stage/namespace" && ! grep -aqF "$cluster_id" "$stage/namespace"; then
    [ "$cluster_id" = none ] || rm -f "$BACKUP_OWNER_PATH"
    read_owner
  fi
}

# content_hash REVISION: prints the hash. Writes the number of keys to $stage/keys, and of objects to $stage/objects.
content_hash() {
  read_keys "$1" || { grep -q 'has been compacted' "$stage/why" && read_snapshot_keys "$1"; } || {
    why=$(grep . "$stage/why" | tail -n 1)
    fail "the keys of revision $1 cannot be read: ${why:-the list is not complete}"
  }
  sed -n 's/^object\t//p' "$stage/content" > "$stage/objects"
  sed -n 's/^\([0-9a-f]\{64\}\) .*/\1/p' "$stage/content"
}

read_keys() {
  ask="etcdctl $CONTENT_QUERY" revision=$1 awk "$CONTENT_AWK" > "$stage/content" 2> "$stage/why"
  sed -n 's/^keys\t//p' "$stage/content" > "$stage/keys"
  [ -s "$stage/keys" ]
}

# API servers compact revisions after five minutes, and a snapshot can take longer. Then a second etcd serves a copy of
# the snapshot, on a socket that only root can open.
read_snapshot_keys() {
  etcdutl snapshot restore "$work/snapshot.db" --data-dir "$work/copy" > /dev/null 2> "$stage/why" || return 1
  ctr -n k8s.io run --rm --env GOMEMLIMIT=512MiB --mount "type=bind,src=$work,dst=/work,options=rbind:rw" \
    --mount "type=bind,src=$stage,dst=/stage,options=rbind:rw" "$etcd_image" $copy /usr/local/bin/etcd \
    --data-dir=/work/copy --listen-client-urls=unix:///stage/client --advertise-client-urls=http://localhost:2379 \
    --listen-peer-urls=unix:///stage/peer --log-level=error > "$stage/copy.log" 2>&1 &
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  export ETCDCTL_ENDPOINTS="unix://$stage/client"
  until etcdctl endpoint health --command-timeout=$((10 * TIME_FACTOR))s > /dev/null 2>&1; do
    kill -0 $! 2> /dev/null || { cp "$stage/copy.log" "$stage/why"; return 1; }
    sleep 1
  done
  read_keys "$1"
  code=$?
  end_copy
  return $code
}

# Removes the second etcd, also the one of a killed run.
end_copy() {
  [ -d "$work/copy" ] || return 0
  ctr -n k8s.io tasks kill -s KILL $copy > /dev/null 2>&1 || :
  wait
  ctr -n k8s.io tasks rm -f $copy > /dev/null 2>&1 || :
  ctr -n k8s.io containers rm $copy > /dev/null 2>&1 || :
  ctr -n k8s.io snapshots rm $copy > /dev/null 2>&1 || :
  delete_trees "$work/copy"
}

# hash_kv REVISION: etcd's own hash, or null. A member accepts no writes while it hashes (mvcc, HashByRev). That takes
# tenths of a second for 256 MiB, and half a minute for a gigabyte that is not in memory.
hash_kv() {
  [ "$database_bytes" -le $((256 * 1024 * 1024)) ] || { echo null; return; }
  etcdctl endpoint hashkv --rev="$1" -w json --command-timeout=$((1 * TIME_FACTOR))m 2>/dev/null | jq -ce '
    .[0].HashKV | select(.hash != null)
    | { hash: (.hash | tostring), compactRevision: ((.compact_revision // 0) | tostring) }' | grep . || echo null
}
. lib/backup-files.sh

# What meta.json and the label have in common.
facts() {
  jq -n --arg cluster "$cluster" --arg machine "$machine" --arg taken "$taken" --arg kubernetes "$kubernetes_version" \
    --arg etcd "$etcd_version" --argjson revision "$revision" --argjson bytes "$snapshot_bytes" --arg hash "$content" \
    --argjson keys "$(cat "$stage/keys")" --argjson kv "$kv" --rawfile objects "$stage/objects" --argjson owner "$owner" '
    { format: 1, cluster: $cluster, machine: $machine, takenAt: $taken, kubernetesVersion: $kubernetes,
      etcdVersion: $etcd, revision: $revision, snapshotBytes: $bytes, contentHash: $hash, keys: $keys,
      objects: ($objects | split("\n") | map(select(. != "") | split("\t")
        | { key: .[0], value: (.[1] | tonumber) }) | sort_by(.key) | from_entries) }
    + $owner + (if $kv == null then {} else { hashKV: $kv } end)'
}

# The output of sha256sum as an object.
digests() {
  jq -R -s 'split("\n") | map(select(. != "") | { key: .[66:], value: .[:64] }) | from_entries'
}

seal_age() {
  age -R "$etc/recipients" -o "$work/archive"
}

# openssl opens a message in memory, and none of 2 GiB. So every 16 MiB are a message, and a tar holds them.
seal_cms() {
  # openssl takes a recipient only as a certificate, and ignores its signature.
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-384 -out "$stage/signer"
  grep "^$RECIPIENT_PREFIX" "$etc/recipients" > "$stage/recipients"
  while read -r recipient; do
    certificate=$(mktemp "$stage/certificate.XXXXXX")
    printf %s "$recipient" | base64 -d | openssl pkey -pubin -inform DER -out "$stage/public" ||
      fail "$recipient is not a public key; correct etcd.snapshots.recipients, then run: quorate up"
    openssl x509 -new -subj /CN=quorate-backup -key "$stage/signer" -force_pubkey "$stage/public" -out "$certificate"
    set -- "$@" -recip "$certificate" -keyopt ecdh_kdf_md:sha384
  done < "$stage/recipients"
  parts=0
  while :; do
    dd bs=1M count=16 iflag=fullblock status=none of="$work/plain"
    [ -s "$work/plain" ] || break
    part=$(printf 'part-%06d.cms' "$parts")
    openssl cms -encrypt -binary -aes-256-gcm -in "$work/plain" -outform DER -out "$work/$part" "$@"
    # openssl does not notice when its last write fails.
    openssl cms -cmsout -noout -inform DER -in "$work/$part" ||
      fail "the archive could not be written; look for a full disk: df -h $directory"
    tar --format=gnu --blocking-factor=1 -rf "$work/archive" -C "$work" "$part"
    rm "$work/plain" "$work/$part"
    parts=$((parts + 1))
  done
}

# Packs and encrypts. A failing tar would not fail the pipe, so it leaves a mark.
seal() {
  rm -f "$stage/tar.failed"
  {
    tar --format=gnu --owner=root:0 --group=root:0 --numeric-owner --mtime="$taken" --no-recursion -cf - \
      -C "$stage/files" meta.json -T "$stage/names" -C "$work" snapshot.db || : > "$stage/tar.failed"
  } | "seal_$SEAL"
  [ ! -e "$stage/tar.failed" ] || fail 'the archive could not be packed'
}

label() {
  locked=/dev/null
  [ ! -s "$LOCKED_IDENTITY" ] || locked=$LOCKED_IDENTITY
  jq --arg archive "$name$SUFFIX" --argjson size "$(stat -c %s "$work/archive")" \
    --arg sum "$(sha256sum < "$work/archive" | cut -c 1-64)" \
    --rawfile recipients "$etc/recipients" --rawfile locked "$locked" '
    . + { archive: $archive, sizeBytes: $size, sha256: $sum,
      recipients: ($recipients | split("\n") | map(gsub("^\\s+|\\s+$"; "")
        | select(. != "" and (startswith("#") | not)))) }
    + (if $locked == "" then {} else { lockedIdentity: $locked } end)' "$stage/facts.json"
}

# A failure ends with the store's reason. rclone adds request IDs after it, in a line of their own.
bucket() {
  [ -z "$remote_authority" ] || export RCLONE_CA_CERT="$remote_authority"
  { said=$(AWS_SHARED_CREDENTIALS_FILE=$etc/s3-credentials rclone --config "$etc/rclone.conf" --retries "${retries:-3}" \
    --contimeout $((15 * TIME_FACTOR))s --timeout $((2 * TIME_FACTOR))m "$@" 2>&1 >&3) && return 0; } 3>&1
  printf '%s\n' "$said" >&2
  fail "$(printf '%s\n' "$said" | grep -v '^[[:space:]]*status code: ' | grep . | tail -n 1 | sed 's,^[0-9/]\{10\} [0-9:]\{8\} ,,')"
}

# upload FILE: without the request that checks the destination, whose refusal has no reason.
upload() { bucket copyto "$1" "$remote/${1##*/}" --no-check-dest; }

# Does what a backup does, with a small file. Credentials that cannot delete work until a backup expires.
try_bucket() {
  # shellcheck source=/dev/null
  [ ! -f "$PROXY_PATH" ] || { set -a; . "$PROXY_PATH"; set +a; }
  export RCLONE_LOW_LEVEL_RETRIES=2
  retries=1
  probe=quorate-probe-$cluster-$machine
  echo "$machine" > "$etc/$probe"
  trap 'rm -f "$etc/$probe"' EXIT
  upload "$etc/$probe"
  bucket lsf "$remote" --files-only --include "/$probe" > /dev/null
  bucket cat "$remote/$probe" > /dev/null
  (bucket deletefile "$remote/$probe") || echo cannot-delete
}

. lib/backup-retention.sh

# Removes what killed runs of this machine have left. The lock is held, so no other run uses it.
drop_leftovers() {
  end_copy
  delete_trees "$work"
  for file in "$directory/$cluster"-????????T??????Z-"$machine$SUFFIX"; do
    [ -f "$file" ] && [ ! -e "${file%"$SUFFIX"}.json" ] || continue
    [ "$(owner_by_time "${file##*/}")" != "$cluster_id" ] || rm -f -- "$file"
  done
}

# Sets $name.
make_archive() {
  rm -f "$unsent"
  has_recipient ||
    fail "$etc/recipients names no recipient for $SEAL, so no key could decrypt a backup; run: quorate backup key create"
  [ -d "$directory" ] || install -d -m 0700 "$directory"
  drop_leftovers
  prune_directory
  choose_member
  drop_stale_owner
  # The snapshot and the archive.
  make_room $((database_bytes * 2 / 1024))
  mkdir -m 0700 "$work"
  taken=$(date -u +%Y-%m-%dT%H:%M:%SZ)
  name=$cluster-$(printf %s "$taken" | tr -d ':-')-$machine
  keys_before=$(keys_digest)
  etcdctl snapshot save "$work/snapshot.db" --command-timeout=$((1 * TIME_FACTOR))h > /dev/null
  revision=$(etcdutl snapshot status "$work/snapshot.db" -w json | jq -er .revision)
  snapshot_bytes=$(stat -c %s "$work/snapshot.db")
  content=$(content_hash "$revision")
  kv=$(hash_kv "$revision")
  touch "$stage/objects"
  facts > "$stage/facts.json"
  collect > "$stage/names"
  tail -n +2 "$stage/names" | (cd "$root" && tar -cf - --no-recursion -T -) | tar -xf - -C "$stage/files"
  [ "$(keys_digest)" = "$keys_before" ] ||
    fail "the cluster's keys changed during the backup and may not match the snapshot; the next backup will be consistent"
  {
    cd "$stage/files"
    xargs -d '\n' sha256sum -- < "$stage/names"
    cd "$work"
    sha256sum snapshot.db
  } | digests > "$stage/digests"
  jq --slurpfile files "$stage/digests" '. + { files: $files[0] }' "$stage/facts.json" > "$stage/files/meta.json"
  seal
  label > "$work/label"
  sync -d "$work/archive" "$work/label"
  mv "$work/archive" "$directory/$name$SUFFIX"
  # An archive counts once its label is there.
  mv "$work/label" "$directory/$name.json"
  sync_directories "$directory"
  delete_trees "$work"
}

# Sets $name. A new snapshot for each retry would fill the disk while the bucket is down.
has_unsent() {
  name=$(cat "$unsent" 2>/dev/null) && sum=$(jq -er .sha256 "$directory/$name.json" 2>/dev/null) &&
    [ "$sum" = "$(sha256sum "$directory/$name$SUFFIX" 2>/dev/null | cut -c 1-64)" ]
}

attempt() {
  read_owner
  if [ -z "${QUORATE_JOB_IS_RETRY:-}" ] || ! has_unsent; then make_archive; fi
  if [ -n "$remote" ]; then
    echo "$name" > "$unsent"
    upload "$directory/$name$SUFFIX"
    upload "$directory/$name.json"
  fi
  cp "$directory/$name.json" "$stage/made"
  prune_directory
  [ -z "$remote" ] || prune_bucket
  rm -f "$unsent"
}

case ${1:-} in
  await|run|record|attempt|try_bucket) "$1" ;;
  *) fail 'usage: backup await|run|record|try_bucket' ;;
esac
