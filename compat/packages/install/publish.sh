#!/bin/bash
# Tries .github/publish*.sh on the release in the current clone, and publishes nothing: `gh` and `git` are stand-ins
# that keep their state in files, and `npm publish` is a dry run.
#   publish.sh TAG    TAG is the tag that npm must get: latest, or next for a prerelease
set -euo pipefail
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
export state

git() {
  if [[ $3 == *refs/tags/go/* ]]; then
    [ "$failing" != go-tag ] || return 1
    ! grep -qxF "git $*" "$state/calls" || return 0
  fi
  echo "git $*" >>"$state/calls"
}
gh() {
  [ "$2" != view ] || { cat "$state/is-draft"; return; }
  [ "$2" != "$failing" ] || return 1
  echo "gh $1 $2" >>"$state/calls"
  case $2 in
    create) echo true >"$state/is-draft" ;;
    edit) echo false >"$state/is-draft" ;;
  esac
}
npm() {
  [ "$1" != view ] || { cat "$state/published"; return; }
  [ "$1" != "$failing" ] || return 1
  command npm "$@" --dry-run --offline --loglevel=notice 2>&1 | grep -o 'with tag [a-z]*' | tee -a "$state/calls" >"$state/published"
}
export -f git gh npm
publish() { .github/publish.sh /dev/null && .github/publish-npm.sh; }

must_fail() { if failing=$1 publish; then echo "a failure of $1 went unnoticed" && exit 1; fi; }

must_fail upload
# A refused tag for Go is only a warning, and the next run pushes it.
failing=go-tag .github/publish.sh /dev/null | grep '^::warning::.*refs/tags/go/'
must_fail publish
# The first of these runs completes the release, and the second has nothing to do.
failing='' publish
failing='' publish

diff - "$state/calls" < <(
  [ "$1" = next ] || echo 'git push origin release'
  printf '%s\n' 'gh release create' 'gh release upload' 'gh release edit'
  echo "git push origin HEAD:refs/tags/go/v$(node -p "require('./package.json').version")"
  echo "with tag $1"
)
