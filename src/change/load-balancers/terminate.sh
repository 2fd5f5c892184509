# name: terminate
# Sends SIGTERM to a process ID. The builtin needs no package.
kill -TERM "$1"
