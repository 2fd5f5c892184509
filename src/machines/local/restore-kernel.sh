# name: restore-kernel
# Restores the kernel settings that prepare-kernel.sh has saved to the file in its argument.
set -eu
. lib/kernel.sh

restore_settings "$1"
