#!/bin/sh
# Written by quorate. Retries the scheduled jobs that failed, and runs each job on one machine at a time. A job's unit
# calls `job begin NAME`, `job run NAME COMMAND...` and `job end NAME`. A timer calls `job retry`.
. lib/job-record.sh
. lib/job-lock.sh
. lib/lock-holder.sh

job=${2:-}

# The mark exists while `job retry` runs the job's unit. It has then counted the attempt, and holds the lock.
is_retry() { [ -e "$RETRY_MARKS_DIR/$job" ]; }
unit_property() { systemctl show --value -p "$1" "quorate-$job.$2"; }
is_running() { case $(unit_property ActiveState service) in activating | deactivating) ;; *) return 1 ;; esac; }
# Such a job can be stopped at any moment, and two runs of it only cost load.
is_interruptible() { case " $INTERRUPTIBLE_JOBS " in *" $job "*) ;; *) return 1 ;; esac; }
has_operator() { [ -n "$(lock_holder)" ]; }

begin() {
  ! is_retry || return 0
  # If a crash lost this stamp, the timer would fire at each boot, with a new count.
  stamp=$TIMER_STAMPS/stamp-quorate-$job.timer
  [ ! -e "$stamp" ] || sync_directories "$stamp"
  count_attempt '{}'
}

# Without etcd, the job runs anyway: a backup or a renewal matters most then.
await_lock() {
  seconds_left=0 failures=0 said=
  # Not TRIGGER_UNIT, which the systemd of Ubuntu 22.04 does not set.
  [ "$(unit_property SubState timer)" != running ] || seconds_left=$((300 * TIME_FACTOR))
  while ! is_retry; do
    if ! enqueue run; then
      failures=$((failures + 1))
      [ $failures -lt 2 ] || { echo 'running without the lock, which etcd does not grant'; return; }
    else
      failures=0
      [ -n "$ahead" ] || return 0
      if is_interruptible && [ $seconds_left -le 0 ]; then
        case $ahead in *retry/*) ;; *) return 0 ;; esac
      fi
      [ -n "$said" ] || echo "waiting for $(printf %s "$ahead" | cut -d / -f 2 | paste -sd ' ')"
      said=yes
    fi
    sleep 2
    seconds_left=$((seconds_left - 2))
  done
}

run() {
  shift
  trap unlock EXIT
  trap 'exit 1' HUP INT TERM
  await_lock
  if is_retry; then
    export QUORATE_JOB_IS_RETRY=yes
  else
    keep_lock run :
  fi
  "$@" && drop_record
}

end() {
  rm -f "$RETRY_MARKS_DIR/$job"
  count_failure
}

# A retry that hangs must not hold up other machines, and one without the lock must not meet them.
stop_if_in_the_way() {
  is_interruptible || return 0
  case $behind in *run/*) waited=$((waited + 1)) ;; *) waited=0 ;; esac
  if [ $waited -gt 3 ]; then why='another run waits for the lock'
  elif has_lost_lock; then why='it has lost the lock'
  else return 0
  fi
  echo "stopping the retry of $job: $why"
  systemctl stop "quorate-$job.service"
}

# A renewal that ended between a key and its certificate can have stopped the etcd that it would wait for.
repairs_etcd() { [ "$job" = renew-certificates ] && "$SCRIPTS_DIR/$job" has-wrong-key; }

# Waiting costs no attempt.
retry_job() (
  is_due && [ "$(unit_property ActiveState timer)" = active ] && ! is_running && ! has_operator || exit 0
  trap 'rm -f "$RETRY_MARKS_DIR/$job"; unlock' EXIT
  trap 'exit 1' HUP INT TERM
  if enqueue retry; then [ -z "$ahead" ] || exit 0; else repairs_etcd || exit 0; fi
  is_due && ! is_running || exit 0
  count_attempt "$(read_record)" && : > "$RETRY_MARKS_DIR/$job" || exit 1
  echo "retrying $job: attempt $(read_record | jq .attempts)"
  waited=0
  keep_lock retry stop_if_in_the_way
  systemctl start "quorate-$job.service" 2> /dev/null || :
)

retry() {
  status=0
  for job in $JOBS; do [ ! -e "$JOBS_DIR/$job.json" ] || retry_job || status=1; done
  exit $status
}

case ${1:-} in
  begin | end | retry) "$1" ;;
  run) shift; run "$@" ;;
  *) echo 'usage: job begin NAME | run NAME COMMAND... | end NAME | retry' >&2; exit 2 ;;
esac
