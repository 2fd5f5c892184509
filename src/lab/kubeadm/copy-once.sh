# name: copy-once
# Copies $1 to $2, unless $2 exists.
[ -e "$2" ] || cp "$1" "$2"
