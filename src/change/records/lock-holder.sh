# name: lock-holder
# Prints who holds the operator lock.
. lib/lock-holder.sh

lock_holder
