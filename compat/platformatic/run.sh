#!/bin/bash
# Runs the scenarios for @platformatic/kafka 1 and 2. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS.
set -euo pipefail
cd "$(dirname "$0")"
. ../lib/install.sh
. ../lib/checks.sh
node scenarios.js "$@"
if has_conda; then
  conda node-24 nodejs=24
  "$tools/node-24/bin/node" --conditions version-2 scenarios.js "$@"
else
  skip 'version 2, which needs Node.js 22.22' "$without_conda"
fi
