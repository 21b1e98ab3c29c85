#!/bin/bash
# Each client reads what the others have written. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS.
set -euo pipefail
cd "$(dirname "$0")"
command -v kcat >/dev/null || { echo "kcat is not installed (Debian: apt-get install kcat)" >&2; exit 1; }
for client in kafkajs platformatic; do
  pushd "../$client" >/dev/null
  . ../../lib/install.sh
  popd >/dev/null
done
node scenarios.js "$@"
