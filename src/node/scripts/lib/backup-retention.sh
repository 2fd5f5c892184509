# shellcheck disable=SC2004,SC2154 # quorate finds constants by their dollar sign, and backup.sh sets the variables
# Which backups are removed: the expired ones, and the oldest when the disk is short of space.
. lib/backup-space.sh

# Reads "SIZE FILE" lines, and prints "SIZE NAME FILE" for the archives of every seal among them.
archives() {
  while read -r size file; do
    for ending in $ARCHIVE_SUFFIXES; do
      # shellcheck disable=SC2254 # a pattern
      case $file in $ours$ending) printf '%s %s %s\n' "$size" "${file%"$ending"}" "$file" ;; esac
    done
  done
}

# removable LABELS ARCHIVES: prints "TIME NAME" lines, the oldest first. LABELS is a directory, ARCHIVES a file from
# `archives`. The newest archive that is whole always stays: its label is readable and has its size.
# Without such an archive all stay.
removable() {
  # shellcheck disable=SC2231 # a pattern
  for file in "$1"/$ours.json; do
    [ -f "$file" ] || continue
    item=${file##*/}
    item=${item%.json}
    size=$(awk -v name="$item" '$2 == name { print $1 }' "$2")
    jq -er --arg cluster "$cluster" --arg item "$item" --arg size "$size" 'select(.cluster == $cluster)
      | "\(.takenAt | fromdateiso8601) \(if (.sizeBytes | tostring) == $size then "good" else "bad" end) \($item)"
      ' "$file" 2>/dev/null || echo "$(time_of "$item") bad $item"
  done | sort -n > "$stage/ages"
  # Archives without a label come from interrupted runs.
  while read -r _ item _; do
    [ -e "$1/$item.json" ] || echo "$(time_of "$item") bad $item"
  done < "$2" >> "$stage/ages"
  awk '
    { age[$3] = $1 } $2 == "good" { newest = $3 }
    END { for (name in age) if (newest != "" && name != newest) print age[name], name }' "$stage/ages" | sort -n
}

# Reads the lines of `removable`, and prints the names that are older than the retention.
expired() { awk -v cutoff="$(($(date +%s) - retention_seconds))" '$1 < cutoff { print $2 }'; }

# time_of NAME: seconds since the epoch, from a name such as CLUSTER-20261121T114500Z-MACHINE.
time_of() {
  time=$(printf '%s\n' "${1#"$cluster"-}" |
    sed 's/^\(....\)\(..\)\(..\)T\(..\)\(..\)\(..\)Z.*/\1-\2-\3 \4:\5:\6 UTC/')
  date -u -d "$time" +%s 2>/dev/null || date +%s
}

# Passes lines of `archives` on, newest first. Up to the first with its label's checksum, they get a size that fits none.
without_damaged() {
  sort -r -k 2 | while read -r size item file; do
    sum=$(jq -r '.sha256 // empty' "$directory/$item.json" 2>/dev/null) || sum=
    if [ -z "$sum" ]; then
      echo "$size $item $file"
    elif [ "$sum" = "$(sha256sum < "$directory/$file" | cut -c 1-64)" ]; then
      echo "$size $item $file"
      cat
    else
      echo "-1 $item $file"
    fi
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
  without_damaged < "$stage/archives" > "$stage/sizes"
  removable "$directory" "$stage/sizes" > "$stage/removable"
  for old in $(expired < "$stage/removable"); do remove_archive "$old"; done
}

prune_bucket() {
  delete_trees "$stage/labels"
  mkdir "$stage/labels"
  bucket copy "$remote" "$stage/labels" --max-depth 1 --include "/$ours.json"
  bucket lsf "$remote" --files-only --format sp --separator ' ' --include "/$ours" > "$stage/listed"
  archives < "$stage/listed" > "$stage/sizes"
  for old in $(removable "$stage/labels" "$stage/sizes" | expired); do
    [ ! -e "$stage/labels/$old.json" ] || bucket deletefile "$remote/$old.json"
    for ending in $ARCHIVE_SUFFIXES; do
      ! grep -q " $old$ending$" "$stage/sizes" || bucket deletefile "$remote/$old$ending"
    done
  done
}

# surplus NEEDED: the lines of $stage/removable that have to go, so that NEEDED KiB fit. Backups give way before the
# reserve is reached, down to the size of that margin. The rest goes only if that helps: other files have filled the disk.
surplus() {
  margin=$((disk_size * $MARGIN_PERCENT / 100))
  margin=$((margin < reserve ? margin : reserve))
  list_directory | awk -v left=$((free - $1)) -v reserve="$reserve" -v least="$untouchable" -v margin="$margin" '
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
