# name: await-unlocked
# Waits until no process locks the directory in its argument.
[ ! -d "$1" ] || flock "$1" true
