#!/bin/sh
# Every Perl script uses strict and warnings, compiles without a warning, and calls the kernel by name.
status=0
fail() { echo "$file: $1" >&2 && status=1; }
# shellcheck disable=SC2044 # paths without spaces
for file in $(find src -name '*.pl'); do
  for pragma in strict warnings; do grep -qx "use $pragma;" "$file" || fail "add: use $pragma;"; done
  output=$(LC_ALL=C perl -wc "$file" 2>&1)
  [ "$output" = "$file syntax OK" ] || fail "$output"
  # adjtimex and mlock have no command that every host has.
  case ${file##*/} in clock-tick.pl | keep-in-memory.pl) continue ;; esac
  ! grep -qw syscall "$file" || fail 'use a standard tool in place of syscall'
done
exit $status
