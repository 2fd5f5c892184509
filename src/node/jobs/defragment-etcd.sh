#!/bin/sh
# name: defragment-etcd
# Written by quorate. Frees the unused space in etcd's files. Each machine with a member starts it at the same time,
# and the leader's machine does the work for all: one member after the other, its own last. A retry does the work
# wherever the leader is by then. Exits with 75 if it is postponed.
# `quorate etcd defrag` passes the name of this machine's member, to defragment only that one.
. lib/lock.sh
. lib/defragment-member.sh
# voters: id, name and URL of each member that votes.
voters() { ask $own member list | awk -F ', ' '$6 == "false" { sub(/,.*/, "", $5); print $1, $3, $5 }'; }
# number NAME: from $json, which leaves out zeros. An adopted host without timers may lack jq.
number() { echo "$json" | sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" | grep . || echo 0; }
# status URL: leader, follower or lost, then the file's size, the bytes in use, and the last applied entry.
status() {
  json=$(ask "$1" endpoint status -w json 2>/dev/null)
  case $(number leader) in 0) state=lost ;; "$(number member_id)") state=leader ;; *) state=follower ;; esac
  echo "$state $(number dbSize) $(number dbSizeInUse) $(number raftAppliedIndex)"
}
stop() {
  echo "$1"
  exit "${2:-0}"
}

# is_worth_it URL: the file is large, and a large part of it is unused.
is_worth_it() {
  read -r _ size in_use _ <<EOT
$(status "$1")
EOT
  [ "$size" -ge "$DEFRAG_MIN_BYTES" ] && [ $(((size - in_use) * 100)) -gt $((size * min_percent)) ]
}

# can_spare ID: the other members are a quorum.
can_spare() {
  total=0 up=0
  while read -r id _ url; do
    total=$((total + 1))
    [ "$id" != "$1" ] || continue
    case $(status "$url") in leader* | follower*) up=$((up + 1)) ;; esac
  done <<EOT
$(voters)
EOT
  [ $up -gt $((total / 2)) ]
}

# has_caught_up URL INDEX
has_caught_up() {
  read -r role _ _ applied <<EOT
$(status "$1")
EOT
  [ "$role" != lost ] && [ "$applied" -ge "$2" ]
}

# centiseconds: since the boot.
centiseconds() { sed 's/ .*//; s/\.//; s/^0*//' /proc/uptime; }

# last_of ROLE: id, name and URL of the last voter with that role.
last_of() {
  voters | while read -r id name url; do
    case $(status "$url") in "$1"*) echo "$id $name $url" ;; esac
  done | tail -n 1
}

# defragment NAME URL: returns once the member is as good as the others again.
defragment() {
  read -r role before _ <<EOT
$(status "$2")
EOT
  # The leader hands over first: while it is busy, all writes would wait for an election.
  if [ "$role" = leader ] && heir=$(last_of follower) && [ -n "$heir" ]; then
    ask "$2" move-leader "${heir%% *}" >/dev/null || stop "the leader could not transfer leadership" 1
  fi
  began=$(centiseconds)
  ask "$2" defrag --command-timeout="${DEFRAG_DEADLINE_S}s" >/dev/null || stop "$1 could not be defragmented" 1
  paused_ms=$((($(centiseconds) - began) * 10))
  leading=$(last_of leader)
  read -r _ _ _ goal <<EOT
$(status "${leading##* }")
EOT
  tries=0
  until has_caught_up "$2" "$goal"; do
    tries=$((tries + 1))
    [ $tries -lt "$DEFRAG_DEADLINE_S" ] || stop "$1 does not catch up with the leader" 1
    sleep 1
  done
  read -r _ after _ <<EOT
$(status "$2")
EOT
  echo "$1: $((before / 1048576)) MiB before, $((after / 1048576)) MiB now"
}

# The command holds the lock, and has asked the quorum gate.
if [ $# -gt 0 ]; then
  defragment "$1" $own >&2
  stop $paused_ms
fi

case $(status $own) in
  leader*) ;;
  follower*) [ -n "${QUORATE_JOB_IS_RETRY:-}" ] || stop "skipped: the etcd leader's machine defragments all members" ;;
  *) stop "postponed: this machine's etcd member is down, or has no leader" 75 ;;
esac

lock_id="defragmentation-$(cat /proc/sys/kernel/random/uuid)"
holder=$(printf '{"id":"%s","who":"root@%s","verb":"defragmentation (its timer)","process":{"pid":%d}}' \
  "$lock_id" "$(cat /proc/sys/kernel/hostname)" $$)
lock take "$lock_id" "$holder" >/dev/null || stop "postponed: an operator is changing the cluster" 75
heartbeat() {
  # systemd would wait for a sleep that outlives the script.
  trap 'kill $!; wait; exit' TERM
  while sleep 10 & wait $!; do lock beat "$lock_id"; done
}
heartbeat >/dev/null 2>&1 &
beat=$!
trap 'kill $beat; wait $beat; lock drop "$lock_id"' EXIT
trap 'exit 1' HUP INT TERM

alarms=$(ask $own alarm list) || stop "etcd does not answer" 1
[ -z "$alarms" ] || stop "etcd has raised an alarm, see quorate etcd status: $alarms" 1

# defragment_if_due ID NAME URL
defragment_if_due() {
  is_worth_it "$3" || return 0
  # With fewer than three members, waiting does not help.
  can_spare "$1" || stop "$2 is not defragmented: without it, etcd would have no quorum" $((total < 3 ? 0 : 75))
  defragment "$2" "$3"
}

leader=$(last_of leader)
[ -n "$leader" ] || stop "postponed: the etcd leader does not respond" 75
while read -r id name url; do
  case $(status "$url") in follower*) defragment_if_due "$id" "$name" "$url" ;; esac
done <<EOT
$(voters)
EOT
# shellcheck disable=SC2086 # three words
defragment_if_due $leader
