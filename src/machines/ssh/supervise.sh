#!/bin/bash
# shellcheck shell=bash
# Runs a command until the connection ends. Arguments: size of the input (or `all`), then argv. sshd would leave a
# command running when its connection ends. So standard input stays open after the input, and its end sends SIGTERM.
printf %b "$START_MARK"
printf %b "$START_MARK" >&2
umask 022
# root may not be able to enter the user's home directory.
cd . 2>/dev/null || cd /
exec 3<&0

# feed SIZE PROCESS. head(1) reads exactly the input. It checks its parent, so it never signals a reused process id. It
# must not keep standard output or error open: bash would do so with `feed 2>/dev/null` instead of `exec`, and $BASHPID
# inside <( ) would be the wrong one.
feed() {
  exec 2>/dev/null
  # The cat of uutils locks the pipe while it waits on a socket, so the command could not read.
  if [ "$1" = all ]; then dd bs=65536 <&3; else head -c "$1" <&3; fi
  exec >/dev/null
  cat <&3
  read -r _ _ _ parent _ </proc/self/stat
  if [ "$parent" = "$2" ]; then
    kill -TERM "$2"
    # A timeout(1) that is signalled while it starts the command exits without it (coreutils 9.1; up to 4 of 100
    # connections). Hence the second signal, to the process group.
    sleep 0.2
    kill -0 "$2" || kill -TERM -- "-$2"
  fi
}

size=$1
shift
(
  # A background job would ignore these.
  trap - INT QUIT
  command=$BASHPID
  exec < <(feed "$size" "$command") 3<&-
  exec "$@"
) &
wait $!
code=$?
# The timeout(1) of uutils sends SIGKILL only to the command, not to its process group.
[ "$code" -ne 137 ] || kill -KILL -- "-$!" 2>/dev/null
[ "$code" -ne "$SSH_FAILED" ] || printf %b "$OWN_CODE_MARK" >&2
exit "$code"
