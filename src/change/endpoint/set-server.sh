# name: set-server
# Replaces the URL of a server in a kubeconfig, with one rename. Arguments: the file, the old URL, the new URL.
set -eu
file=$(readlink -f -- "$1")
candidate=${file%/*}/.${file##*/}.quorate
trap 'rm -f -- "$candidate"' EXIT
cp -a -- "$file" "$candidate"
awk -v old="$2" -v new="$3" '
  $1 == "server:" {
    url = $2
    gsub(/["\047\r]/, "", url)
    if (url == old) { at = index($0, old); $0 = substr($0, 1, at - 1) new substr($0, at + length(old)); url = new }
    if (url == new) found = 1
  }
  { print }
  END { exit !found }' "$file" > "$candidate" || { echo "$file has no server $2" >&2; exit 1; }
sync -d -- "$candidate"
mv -f -- "$candidate" "$file"
