# shellcheck disable=SC2154 # the script that includes this file sets them
# Copies the machine's files to $stage/files, so that digests and archive cover the same content. Prints their names.
collect() {
  mkdir "$stage/files"
  cp "$CLUSTER_FILE_PATH" "$stage/files/cluster.yaml"
  echo cluster.yaml
  for shared in $shared_files; do
    [ -f "$root$shared" ] || fail "/$shared is missing"
    echo "$shared"
  done
  (cd "$root" && find etc/kubernetes/manifests -maxdepth 1 -type f -name '*.yaml' | sort)
  (cd "$root" && find etc/kubernetes/kube-apiserver -type f 2>/dev/null | sort)
}

# Secrets in a snapshot can be read only with the keys that were in use when it was taken.
keys_digest() {
  # shellcheck disable=SC2086 # a list
  (cd "$root" && cat $shared_files 2>/dev/null) | sha256sum
}
