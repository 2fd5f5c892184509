# shellcheck disable=SC2154 # the script that includes this file sets it
# shellcheck source=src/node/scripts/lib/backup-files.sh
. lib/backup-files-own.sh

# Under a company's CA. A CA that is self-signed has no chain.
for chain in $CHAIN_FILES; do
  [ ! -f "$root$chain" ] || shared_files="$shared_files $chain"
done
