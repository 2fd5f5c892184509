# shellcheck shell=sh
# section NAME: prints the name and standard input as one line, in base64.
section() { printf '%s\t%s\n' "$(printf %s "$1" | base64 -w 0)" "$(base64 -w 0)"; }
