# name: machine-hang
# Freezes all processes but init and the ancestors of this script. The kernel still answers pings and accepts
# connections, as when a disk hangs.
. lib/operator.sh

inject() {
  mine=" 1 $(ancestors | tr '\n' ' ')"
  for process in /proc/[0-9]*; do
    pid=${process#/proc/}
    case $mine in *" $pid "*) ;; *) kill -STOP "$pid" 2>/dev/null || true ;; esac
  done
}

heal() { for process in /proc/[0-9]*; do kill -CONT "${process#/proc/}" 2>/dev/null || true; done; }

. lib/fault.sh
