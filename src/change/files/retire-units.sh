# name: retire-units
# Arguments: units as one argument, then paths to remove.
set -eu
. lib/delete.sh
export SYSTEMCTL_SKIP_SYSV=1
units=$1
shift
for unit in $units; do systemctl disable --now "$unit" 2>/dev/null || true; done
for unit in $units; do
  if systemctl is-active --quiet "$unit"; then echo "$unit is still running" >&2; exit 1; fi
done
delete_trees "$@"
for path; do rmdir -- "${path%/*}" 2>/dev/null || true; done
systemctl daemon-reload
