# name: keep-last-good
# Saves the machine's state for a rollback. Arguments: its state as JSON, then the programs that will be replaced.
# Prints the state that is kept. A complete copy stays, because a killed run has left a mixture behind. Each run keeps
# the programs that it replaces, so one that is not in the copy has not been replaced yet.
set -eu
. lib/delete.sh
. lib/sync.sh
dir=$LAST_GOOD_DIR
state=$1
shift
cd /

keep_programs() {
  touch "$dir/programs"
  for path in "$@"; do grep -qxF "$path" "$dir/programs" || echo "$path"; done > "$dir/more"
  [ -s "$dir/more" ] || return 0
  rm -f "$dir/programs.tar.new"
  [ ! -f "$dir/programs.tar" ] || cp "$dir/programs.tar" "$dir/programs.tar.new"
  while IFS= read -r path; do [ ! -f "$path" ] || echo "$path"; done < "$dir/more" |
    tar -rf "$dir/programs.tar.new" -T -
  sync -d "$dir/programs.tar.new"
  mv "$dir/programs.tar.new" "$dir/programs.tar"
  sync_directories "$dir"
  cat "$dir/more" >> "$dir/programs"
  sync -d "$dir/programs"
}

# A resumed change may write host files that the killed run did not know.
keep_more_files() {
  # shellcheck disable=SC2086 # a list
  [ -f "$dir/paths" ] && printf '%s\n' $KEPT_PATHS | grep -vxFf "$dir/paths" > "$dir/more" || return 0
  while IFS= read -r path; do [ ! -f "$path" ] || echo "$path"; done < "$dir/more" > "$dir/present"
  cp "$dir/files.tar" "$dir/files.tar.new"
  tar -rf "$dir/files.tar.new" -T "$dir/present"
  sync -d "$dir/files.tar.new"
  mv "$dir/files.tar.new" "$dir/files.tar"
  sync_directories "$dir"
  cat "$dir/present" >> "$dir/list"
  sync -d "$dir/list"
  cat "$dir/more" >> "$dir/paths"
  sync -d "$dir/paths"
}

if [ -e "$LAST_GOOD_MARK" ]; then
  keep_more_files
  keep_programs "$@"
else
  delete_trees "$dir"
  install -d -m 0700 "$dir"
  # shellcheck disable=SC2086 # a list
  printf '%s\n' $KEPT_PATHS > "$dir/paths"
  while IFS= read -r path; do [ ! -f "$path" ] || echo "$path"; done < "$dir/paths" > "$dir/list"
  tar -cf "$dir/files.tar" -T "$dir/list"
  printf '%s\n' "$state" > "$dir/state"
  keep_programs "$@"
  sync -d "$dir"/*
  : > "$LAST_GOOD_MARK"
  sync -d "$LAST_GOOD_MARK"
  sync_directories "$dir"
fi
cat "$dir/state"
