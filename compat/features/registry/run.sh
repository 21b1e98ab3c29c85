#!/bin/bash
# Runs four clients of a schema registry against bin/odradek.js, and the tests that ship in one of them. Needs Go and
# Python, and installs the clients at the first run.
set -euo pipefail
cd "$(dirname "$0")"
command -v go >/dev/null || { echo "go is not installed: see https://go.dev/dl/" >&2; exit 1; }
source ../../lib/install.sh
source ../../lib/venv.sh
go build -o target/client .
for version in 1 2 3; do
  target/bin/python -m grpc_tools.protoc -I schemas --include_imports -o "target/order-$version.pb" "order-$version.proto"
done
target/bin/python -m grpc_tools.protoc -I schemas -o target/basket.pb basket.proto
exec env -u BOOTSTRAP_SERVERS node scenarios.js "$@"
