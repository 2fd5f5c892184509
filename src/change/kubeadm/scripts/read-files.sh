# name: read-files
# Prints the files at and below the arguments, one on each line: mode, path and base64, separated by tabs.
set -eu
for path; do
  [ ! -e "$path" ] || find -L "$path" -type f -printf '%m\t%p\t' -exec base64 -w 0 {} \; -printf '\n'
done
