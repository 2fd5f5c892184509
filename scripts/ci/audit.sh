#!/bin/sh
# Looks for known vulnerabilities in a lock file. Further arguments go to npm or pip-audit.
set -eu
file=${1:?usage: audit.sh LOCK_FILE [OPTION...]}
shift
case $file in
  # quorate bundles its packages, so all of them are devDependencies.
  *package-lock.json) npm audit --include=dev --prefix "$(dirname "$file")" "$@" ;;
  *) pipx run pip-audit --require-hashes --disable-pip --requirement "$file" "$@" ;;
esac
