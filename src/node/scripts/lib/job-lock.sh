# shellcheck disable=SC2154,SC2034 # shares its variables with the script
# The lock of a job, in etcd. Each run has a key with a lease, and the oldest key holds the lock.
. lib/job-etcd.sh

lease='' keeper='' endpoints=''

# `lease keep-alive` has no timeout of its own.
ask() {
  for endpoint in $endpoints; do
    ETCDCTL_ENDPOINTS=$endpoint ETCDCTL_CACERT=$etcd_cacert ETCDCTL_CERT=$etcd_cert ETCDCTL_KEY=$etcd_key \
      timeout $((5 * TIME_FACTOR)) etcdctl "$@" 2> /dev/null && return
  done
  return 1
}

seconds_up() { cut -d . -f 1 /proc/uptime; }

# enqueue run|retry: keeps this run's key alive, or adds one. Sets $ahead and $behind to the other runs, as
# KIND/MACHINE/LEASE.
enqueue() {
  [ -n "$endpoints" ] || { reach_etcd; endpoints=$etcd_endpoints; }
  asked=$(seconds_up)
  if [ -z "$lease" ] || ! ask lease keep-alive --once "$lease" > /dev/null; then
    # A lease that is only out of reach keeps its place.
    if [ -n "$lease" ]; then ask lease timetolive "$lease" | grep -q expired || return 1; fi
    granted=$(ask lease grant $((45 * TIME_FACTOR))) || return 1
    lease=$(echo "$granted" | cut -d ' ' -f 2) key=
  fi
  [ -n "$key" ] || ask put --lease="$lease" "$LOCK_PREFIX$job/$1/$MACHINE/$lease" "$MACHINE" > /dev/null || return 1
  key=$1/$MACHINE/$lease
  queue=$(ask get --prefix --keys-only --sort-by=CREATE "$LOCK_PREFIX$job/" | sed -n "s|^$LOCK_PREFIX$job/||p")
  case $queue in *"$key"*) ;; *) return 1 ;; esac
  ahead=${queue%%"$key"*} behind=${queue#*"$key"} confirmed=$asked
}

# True before the lease expires, so that the job has time to stop.
has_lost_lock() { [ -n "$ahead" ] || [ $(($(seconds_up) - confirmed)) -ge $((25 * TIME_FACTOR)) ]; }

# keep_lock run|retry COMMAND: renews the lease in the background, and runs the command after each try.
keep_lock() {
  {
    # systemd would wait for a sleep that outlives the script.
    trap 'trap : TERM; kill $! 2> /dev/null; wait; revoke; exit 0' TERM
    others=
    while sleep 5 & wait $!; do
      # This machine's member does not respond while it is defragmented.
      if [ -z "$others" ]; then
        others=$(ask member list -w json | jq -r '.members[] | select(.isLearner | not) | .clientURLs[0] // empty')
        endpoints="$endpoints $others"
      fi
      enqueue "$1"
      "$2"
    done
  } &
  keeper=$!
}

revoke() { [ -z "$lease" ] || ask lease revoke "$lease" > /dev/null; }

# The keeper may have a newer lease.
unlock() { { [ -n "$keeper" ] && stop_keeper; } || revoke; }

# A subshell loses a signal that arrives just after its fork.
stop_keeper() {
  while kill "$keeper" 2> /dev/null; do sleep 0.2; done
  wait "$keeper" 2> /dev/null
}
