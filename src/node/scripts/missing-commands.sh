# name: missing-commands
# Prints the commands among its arguments that are not installed.
for name; do command -v "$name" >/dev/null || echo "$name"; done
