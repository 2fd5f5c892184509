# shellcheck disable=SC2154 # the script sets $job
# The record of a job (JobRecord). It exists from the start of a run until a run succeeds.
. lib/sync.sh

read_record() { jq -ec 'objects' "$JOBS_DIR/$job.json" 2> /dev/null; }

# put_record RECORD CHANGE: applies a jq filter, and sets the time of the next attempt if one is left.
put_record() {
  new=$JOBS_DIR/.$job.new
  mkdir -p "$JOBS_DIR" &&
    echo "$1" | jq -ec --argjson delays "$RETRY_DELAYS" --argjson most "$MOST_INTERRUPTIONS" "$2"'
      | $delays[.attempts - 1] as $delay
      | if $delay and .interruptions < $most then .retryAt = (now + $delay | floor | todate) else del(.retryAt) end
    ' > "$new" &&
    sync -d "$new" && mv -f "$new" "$JOBS_DIR/$job.json" && sync_directories "$JOBS_DIR"
}

# count_attempt RECORD: before the job starts, and as interrupted, because the machine may not live to see its end.
count_attempt() { put_record "$1" '.attempts += 1 | .interruptions += 1 | .isRunning = true'; }

count_failure() {
  record=$(read_record) || return 0
  put_record "$record" 'if .isRunning then .interruptions -= 1 else . end | del(.isRunning)'
}

drop_record() {
  [ ! -e "$JOBS_DIR/$job.json" ] || { rm -f "$JOBS_DIR/$job.json" && sync_directories "$JOBS_DIR"; } || :
}

# A time beyond the longest delay means that the clock was set back.
is_due() {
  read_record | jq -se --argjson delays "$RETRY_DELAYS" \
    'any(.[].retryAt | values | fromdateiso8601 - now; . <= 0 or . > ($delays | max))' > /dev/null
}
