#!/bin/bash
# One table of real values is written in each way and read in each other, from the built packages. Arguments choose the
# scenarios whose name contains one of them. WAYS limits the table, as in WAYS=library,python. Needs Chromium, kcat, a JDK
# of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
CHROMIUM=${CHROMIUM:-$(command -v chromium || command -v chromium-browser || command -v google-chrome || true)}
[ -n "$CHROMIUM" ] || { echo 'chromium is not installed (Debian: apt-get install chromium)' >&2; exit 1; }
export CHROMIUM KAFKAJS_NO_PARTITIONER_WARNING=1
source ../../lib/install.sh
(cd ../console && source ../../lib/install.sh)
(cd ../registry && source ../../lib/venv.sh)
projects=$(mktemp -d)
trap 'rm -rf "$projects"' EXIT
PROJECTS=$projects node scenarios.js "$@"
