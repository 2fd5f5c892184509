# name: gunzip-into
# Decompresses standard input for the command in its arguments.
gzip -dc | "$@"
