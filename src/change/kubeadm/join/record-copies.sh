# name: record-copies
# Appends standard input to the record of a join. Arguments: the record, then directories to create.
set -e
record=$1
shift
cat >> "$record"
sync -d "$record"
[ $# = 0 ] || mkdir -p "$@"
