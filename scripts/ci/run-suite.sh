#!/bin/sh
# Runs a make target in a job's container, where the checkout belongs to another user.
set -eu
git config --global --add safe.directory "$PWD"
# A clone of the checkout asks for this path.
git config --global --add safe.directory "$PWD/.git"
exec make "${1:?usage: run-suite.sh TARGET}"
