# name: missing-files
# Prints the paths among its arguments that are missing or empty.
for path; do [ -s "$path" ] || echo "$path"; done
