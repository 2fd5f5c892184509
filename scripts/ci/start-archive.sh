#!/bin/sh
# Unpacks this platform's archive of dist/release, and runs it in an empty directory.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -xzf dist/release/quorate-*-"${1:?usage: start-archive.sh PLATFORM}".tar.gz --strip-components 1 -C "$work"
mkdir "$work/empty"
cd "$work/empty"
../quorate version
../quorate init --driver ssh
../quorate validate
