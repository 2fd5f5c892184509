# name: announce
# Records its identity and becomes a program, which keeps pid and start time. If quorate is killed, its next run finds
# the program by that file. Arguments: process file, log, argv.
set -eu
read -r line </proc/self/stat
{
  cat /proc/sys/kernel/random/boot_id
  printf '%s\n' "$line"
} >"$1.new"
mv "$1.new" "$1"
exec >"$2" 2>&1
shift 2
exec "$@"
