# name: end-with-parent
# Becomes a program that is killed when its parent dies. Arguments: argv.
set -u
if setpriv --pdeathsig KILL true 2> /dev/null; then exec setpriv --pdeathsig KILL "$@"; fi
# macOS and BusyBox have no such option.
(
  while kill -0 $$; do
    kill -0 "$PPID" || { kill -KILL $$; exit; }
    sleep 0.2
  done
) < /dev/null > /dev/null 2>&1 &
exec "$@"
