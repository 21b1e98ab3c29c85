#!/bin/bash
# Runs the scenarios for @platformatic/kafka 1 and 2. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS.
set -euo pipefail
cd "$(dirname "$0")"
. ../../lib/install.sh
node scenarios.js "$@"
node --import ./version-2.js scenarios.js "$@"
