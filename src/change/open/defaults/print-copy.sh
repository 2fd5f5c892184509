# name: print-copy
# Prints the modification time and the content of the first of its arguments that exists.
for file; do
  [ -f "$file" ] || continue
  stat -c %Y "$file" && exec cat "$file"
done
