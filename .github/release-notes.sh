#!/bin/bash
# Prints the changelog's section on the version in package.json. It fails if there is none, or if the pushed tag names
# another version. Only a rehearsal accepts the heading "VERSION (unreleased)".
set -euo pipefail
fail() { echo "$1" >&2; exit 1; }
version=$(node -p "require('./package.json').version")
heading="## $version"

if [ "${GITHUB_EVENT_NAME:-}" = push ]; then
  [ "$GITHUB_REF_NAME" = "v$version" ] || fail "The tag is $GITHUB_REF_NAME, but package.json has the version $version."
elif ! grep -qxF "$heading" CHANGELOG.md; then
  heading="$heading (unreleased)"
fi
notes=$(awk -v heading="$heading" '/^## / { inside = $0 == heading; next } inside' CHANGELOG.md)
[ -n "$notes" ] || fail "CHANGELOG.md has no section with exactly the heading \"$heading\"."
printf '%s\n' "$notes"
