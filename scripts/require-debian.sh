#!/bin/sh
# Ends with a clear error unless this host can run local machines. Argument: an os-release file.
set -eu
release=${1:-/etc/os-release}
field() { sed -n "s/^$1=//p" "$release" 2>/dev/null | tr -d '"'; }
[ "$(field ID)" != debian ] || exit 0
name=$(field PRETTY_NAME)
echo "The demo needs Debian, and this host runs ${name:-$(uname -s)}. Run it in a Debian container: make container" >&2
exit 3
