#!/bin/sh
# Publishes dist/release on GitHub, then on npm. A rerun does what is left, and replaces nothing that is public.
set -eu
tag=$GITHUB_REF_NAME
version=${tag#v}
package=./quorate-$version.tgz
case $version in
  *-*) prerelease=true channel=next ;;
  *) prerelease=false channel=latest ;;
esac
errors=$(mktemp)
trap 'rm -f "$errors"' EXIT

fail() {
  echo "publish: $1" >&2
  exit 1
}

release() { gh release "$@" --repo "$GITHUB_REPOSITORY"; }

# Every build gives its SBOMs another time and serial number.
without_sboms() { grep -v '\.cdx\.json$'; }

publish_on_github() {
  if ! draft=$(release view "$tag" --json isDraft --jq .isDraft 2> "$errors"); then
    grep -q 'release not found' "$errors" || fail "cannot query GitHub: $(cat "$errors")"
    # Users do not see a draft, so they never get half of a release.
    release create "$tag" --draft --verify-tag --generate-notes --prerelease="$prerelease"
    draft=true
  fi
  if [ "$draft" = true ]; then
    release upload "$tag" --clobber ./*
    release edit "$tag" --draft=false
    return
  fi
  published=$(release download "$tag" --pattern SHA256SUMS --output -)
  [ "$(echo "$published" | without_sboms)" = "$(without_sboms < SHA256SUMS)" ] ||
    fail "GitHub has $tag with other files. Release a new version."
  echo "GitHub has $tag already"
}

publish_on_npm() {
  if ! published=$(npm view "quorate@$version" dist.shasum --loglevel error 2> "$errors"); then
    grep -q E404 "$errors" || fail "cannot query npm: $(cat "$errors")"
  fi
  if [ -z "$published" ]; then
    npm publish "$package" --access public --tag "$channel" ||
      fail 'npm has refused the package. The first version is published by hand: docs/development/releases.md'
    return
  fi
  [ "$published  $package" = "$(sha1sum "$package")" ] ||
    fail "npm has quorate@$version with other files. Release a new version."
  echo "npm has quorate@$version already"
}

cd dist/release
[ -f "$package" ] || fail "dist/release has no package for $tag"
sha256sum --check --quiet SHA256SUMS
publish_on_github
publish_on_npm
