# name: run-in-shell
# Runs its arguments, which may name a builtin. A missing program is exit code 127.
"$@"
