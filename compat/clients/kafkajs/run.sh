#!/bin/bash
# Runs the scenarios for kafkajs. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS.
set -euo pipefail
cd "$(dirname "$0")"
. ../../lib/install.sh
node scenarios.js "$@"
if [ $# -eq 0 ]; then node sasl.js; fi
