# shellcheck disable=SC2154 # the script that includes this file sets them
root=$stage/root

# Prints the names of the archive's files, and adds the machines that they are from to the facts.
collect() {
  mkdir "$stage/files" "$root" "$root/machines"
  cp "$CLUSTER_FILE_PATH" "$stage/files/cluster.yaml"
  "$SHARE_FILES_PATH" collect "$root/machines" > "$stage/machines"
  jq --rawfile names "$stage/machines" '.machines = ($names | split("\n") | map(select(. != "")))' \
    "$stage/facts.json" > "$stage/facts.new"
  mv "$stage/facts.new" "$stage/facts.json"
  echo cluster.yaml
  (cd "$root" && find machines -type f | sort)
}

# Secrets in a snapshot can be read only with the keys that were in use when it was taken.
keys_digest() {
  # shellcheck disable=SC2002 # a missing file has the sum of an empty one
  cat "$(layout_value api.encryption /dev/null)" 2>/dev/null | sha256sum
}
