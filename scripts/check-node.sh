#!/bin/sh
# Ends with a clear error unless Node.js 26 or newer is here.
set -eu
if ! command -v node >/dev/null 2>&1; then
  found="there is no 'node' on the PATH"
elif node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)'; then
  exit 0
else
  found="this is $(node --version)"
fi
echo "Node.js 26 or newer is needed, and $found. Install one from https://nodejs.org/en/download" >&2
exit 3
