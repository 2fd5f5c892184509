# name: replace-binary
# Replaces a binary atomically, even while it runs. Arguments: the source, the target.
cp -p "$1" "$2.new" && sync -d "$2.new" && mv "$2.new" "$2"
