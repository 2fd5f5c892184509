#!/bin/sh
# Writes the tests that `make test-all` can run as a step's output, for a matrix.
set -eu
# What npm prints must not end up in the list.
make --silent node_modules/.ready
tests=$(make --silent list-tests)
echo "$tests" | sed 's/ /","/g; s/.*/tests=["&"]/' >> "$GITHUB_OUTPUT"
