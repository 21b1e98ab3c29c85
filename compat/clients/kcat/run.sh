#!/bin/bash
# Runs the scenarios for kcat. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS.
set -euo pipefail
cd "$(dirname "$0")"
command -v kcat >/dev/null || { echo "kcat is not installed (Debian: apt-get install kcat)" >&2; exit 1; }
echo "# $(kcat -V | grep Version)"
node scenarios.js "$@"
if [ $# -eq 0 ]; then node sasl.js && node mistakes.js; fi
