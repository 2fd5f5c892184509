# name: mark-joining
# Records the files that a host has before it joins. Arguments: the record, the PKI directory, a last line.
set -eu
mkdir -p "$MANIFESTS_DIR" "${1%/*}" "$2"
{
  find "$KUBERNETES_DIR/" "$2/" ! -type d -printf 'had %p\n'
  echo "$3"
} > "$1.new"
sync -d "$1.new"
mv "$1.new" "$1"
