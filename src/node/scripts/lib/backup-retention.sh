# shellcheck disable=SC2004,SC2154 # quorate finds constants by their dollar sign, and backup.sh sets the variables
# Which backups are removed: the expired ones, and the oldest when the disk is short of space.
. lib/backup-space.sh
. lib/retention-rule.sh

# Reads "SIZE FILE" lines, and prints "SIZE NAME FILE" for the archives of every seal among them.
archives() {
  while read -r size file; do
    for ending in $ARCHIVE_SUFFIXES; do
      # shellcheck disable=SC2254 # a pattern
      case $file in $ours$ending) printf '%s %s %s\n' "$size" "${file%"$ending"}" "$file" ;; esac
    done
  done
}

# inventory LABELS ARCHIVES: prints the lines that `removable` reads, the newest first. LABELS is a directory, ARCHIVES
# a file from `archives`. A backup is good if its label is readable and has its size.
inventory() {
  {
    cut -d ' ' -f 2 "$2"
    (cd "$1" && find . -maxdepth 1 -type f -name "$ours.json" -printf '%f\n') | sed 's/\.json$//'
  } | sort -ru | while read -r item; do
    jq -er --argjson us "$owner" --arg cluster "$cluster" --arg item "$item" --arg size "$(sed -n "s/ $item .*//p" "$2")" '
      select(.cluster == $cluster)
      | (.takenAt >= $us.clusterCreatedAt and .takenAt <= $us.claimsUntil) as $claimed
      | [(.takenAt | fromdateiso8601), .clusterId // (if $claimed then $us.clusterId else "unknown" end),
        (if (.sizeBytes | tostring) == $size then "good" else "bad" end), $item] | map(tostring) | join(" ")
      ' "$1/$item.json" 2>/dev/null || echo "$(time_of "$item") $(owner_by_time "$item") bad $item"
  done
}

# owner_by_time NAME: for an archive without a label, as from an interrupted run. None is older than its cluster.
owner_by_time() {
  echo "$owner" | jq -r --argjson time "$(time_of "$1")" '
    if .clusterId and $time >= (.clusterCreatedAt | fromdateiso8601) then .clusterId else "unknown" end'
}

expired() { removable "$cluster_id" $(($(date +%s) - retention_seconds)); }

# time_of NAME: seconds since the epoch, from a name such as CLUSTER-20261121T114500Z-MACHINE.
time_of() {
  time=$(printf '%s\n' "${1#"$cluster"-}" |
    sed 's/^\(....\)\(..\)\(..\)T\(..\)\(..\)\(..\)Z.*/\1-\2-\3 \4:\5:\6 UTC/')
  date -u -d "$time" +%s 2>/dev/null || date +%s
}

# Passes lines of `inventory` on. This cluster's backups are bad, up to the first that has its label's checksum.
without_damaged() {
  while read -r time id health item; do
    if [ "$id $health" = "$cluster_id good" ] && sum=$(jq -er .sha256 "$directory/$item.json"); then
      file=$(sed -n "s/^[0-9]* $item //p" "$stage/archives")
      if [ "$sum" = "$(sha256sum < "$directory/$file" | cut -c 1-64)" ]; then
        echo "$time $id good $item"
        cat
        break
      fi
      health=bad
    fi
    echo "$time $id $health $item"
  done
}

list_directory() {
  (cd "$directory" && find . -maxdepth 1 -type f -name "$ours" -printf '%s %f\n') > "$stage/listed"
  archives < "$stage/listed"
}

# Labels go first. An interrupted removal leaves an archive without a label, which the next one removes.
remove_archive() { for ending in .json $ARCHIVE_SUFFIXES; do rm -f -- "$directory/$1$ending"; done; }

prune_directory() {
  list_directory > "$stage/archives"
  inventory "$directory" "$stage/archives" | without_damaged > "$stage/inventory"
  expired < "$stage/inventory" | while read -r _ old; do remove_archive "$old"; done
}

prune_bucket() {
  delete_trees "$stage/labels"
  mkdir "$stage/labels"
  bucket copy "$remote" "$stage/labels" --max-depth 1 --include "/$ours.json"
  bucket lsf "$remote" --files-only --format sp --separator ' ' --include "/$ours" > "$stage/listed"
  archives < "$stage/listed" > "$stage/sizes"
  for old in $(inventory "$stage/labels" "$stage/sizes" | expired | cut -d ' ' -f 2); do
    [ ! -e "$stage/labels/$old.json" ] || bucket deletefile "$remote/$old.json"
    for ending in $ARCHIVE_SUFFIXES; do
      ! grep -q " $old$ending$" "$stage/sizes" || bucket deletefile "$remote/$old$ending"
    done
  done
}

# surplus NEEDED: the lines of `removable` that have to go, so that NEEDED KiB fit. Backups give way before the
# reserve is reached, down to the size of that margin. The rest goes only if that helps: other files have filled the disk.
surplus() {
  margin=$((disk_size * $MARGIN_PERCENT / 100))
  margin=$((margin < reserve ? margin : reserve))
  removable "$cluster_id" 0 0 < "$stage/inventory" > "$stage/removable"
  sed -n "s/^[0-9]* $cluster_id [a-z]* //p" "$stage/inventory" > "$stage/own"
  list_directory | grep -wFf "$stage/own" | awk -v left=$((free - $1)) -v reserve="$reserve" -v least="$untouchable" -v margin="$margin" '
    FILENAME == "-" { kib[$2] += $1 / 1024; total += $1 / 1024; next }
    $2 in kib { line[++n] = $0; gain[n] = kib[$2]; most += kib[$2] }
    END {
      goal = left + most >= reserve ? reserve : left + most >= least ? least : left
      for (i = 1; i <= n && (left < goal || left < reserve + margin && total > margin); i++) {
        print line[i]; left += gain[i]; total -= gain[i]
      }
    }' - "$stage/removable"
}

# make_room NEEDED: after prune_directory.
make_room() {
  measure_disk "$directory"
  surplus "$1" > "$stage/surplus"
  if [ -s "$stage/surplus" ]; then
    while read -r _ old; do
      remove_archive "$old"
      echo "warning: removed $old before its retention has ended, because $directory is short of space"
    done < "$stage/surplus"
    put_state '.removedUpTo = ($time | todate)' --argjson time "$(tail -n 1 "$stage/surplus" | cut -d ' ' -f 1)"
    # XFS and btrfs free the space later.
    sync -f "$directory"
    free=$(df -Pk "$directory" | awk 'NR == 2 { print $4 }')
  fi
  require_room "$directory" "$1"
}
