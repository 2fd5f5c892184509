#!/bin/sh
# Builds dist/release for the tag of a workflow run. It edits package.json, so it needs a disposable checkout.
set -eu
version=$(node -p 'require("./package.json").version')
if [ "$GITHUB_REF_NAME" != "v$version" ]; then
  echo "release: the tag is $GITHUB_REF_NAME, but package.json has version $version" >&2
  exit 1
fi
# npm's provenance needs the repository, which differs in a fork. The edit must not mark the build as dirty.
git update-index --assume-unchanged package.json
npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
make release
