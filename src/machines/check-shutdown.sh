# name: check-shutdown
# Prints a line if logind or init reports a shutdown.
# shellcheck disable=SC2086 # $manager is three arguments
manager='org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager'
if [ "$(timeout $((3 * TIME_FACTOR)) busctl get-property $manager PreparingForShutdown 2>/dev/null)" = 'b true' ] ||
  [ "$(systemctl is-system-running 2>/dev/null)" = stopping ]; then echo 'it is shutting down'; fi
