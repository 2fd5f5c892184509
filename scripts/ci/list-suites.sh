#!/bin/sh
# Writes the make targets of `make test-all` as a step's output, for a matrix.
set -eu
targets=$(make --silent list-tests)
echo "$targets" | sed 's/ /","/g; s/.*/targets=["&"]/' >> "$GITHUB_OUTPUT"
