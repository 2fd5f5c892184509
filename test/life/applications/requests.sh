#!/bin/sh
# Requests all URLs at once, each a single time. Prints a line for each: ok or failed, the URL, and wget's last message.
for url; do
  if output=$(wget -T 5 -O /dev/null "$url" 2>&1); then
    echo "ok $url"
  else
    echo "failed $url $(echo "$output" | tail -n 3 | tr '\n' ' ')"
  fi &
done
wait
