# name: poll-alerts
# Requests the URL in its argument for each line of input. A response is one line of JSON, or empty.
while read -r _; do
  echo
  curl -s --max-time $((3 * TIME_FACTOR)) "$1" </dev/null && echo
  echo "$END_OF_RESPONSE"
done
