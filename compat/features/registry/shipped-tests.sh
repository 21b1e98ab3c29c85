#!/bin/bash
# Runs the integration tests in the package @confluentinc/schemaregistry, inside a new network namespace.
set -euo pipefail
ip link set lo up
# The broker stops when its standard input closes, which happens when this script ends.
coproc node ../../../bin/odradek.js start --owned --schema-registry --log-level warn
read -r _ <&"${COPROC[0]}"
node_modules/.bin/jest --runInBand --forceExit
