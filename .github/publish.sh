#!/bin/bash
# Publishes what `npm run release` has built: the branch `release`, the release on GitHub, and the tag of the Go module.
# It skips what an earlier run has done, so a failed workflow can be run again.
#   .github/publish.sh FILE-WITH-RELEASE-NOTES
set -euo pipefail
notes=$1
version=$(node -p "require('./package.json').version")
tag=v$version

# A prerelease such as 1.0.0-rc.1 must not reach the users of the branch.
is_prerelease=false
[[ $version != *-* ]] || is_prerelease=true

if ! is_draft=$(gh release view "$tag" --json isDraft --jq .isDraft); then
  $is_prerelease || git push origin release
  gh release create "$tag" --draft --verify-tag --prerelease=$is_prerelease --notes-file "$notes"
  is_draft=true
fi
if $is_draft; then
  gh release upload "$tag" dist/release/* --clobber
  gh release edit "$tag" --draft=false
fi

# GitHub may refuse this push if the workflows on main have changed since the tag (actions/checkout#1421). That must not
# stop the uploads to the registries. Pushing a tag that is already there changes nothing.
git push origin "HEAD:refs/tags/go/$tag" ||
  echo "::warning::The tag of the Go module is missing. Push it from your clone: git push origin '$tag^{commit}:refs/tags/go/$tag'"
