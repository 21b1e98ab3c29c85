#!/bin/bash
# Runs the scenarios for franz-go and sarama. Starts bin/odradek.js, or uses the broker at BOOTSTRAP_SERVERS. Needs Go,
# which downloads the clients at the first run. Without arguments it also tests the package in go/; the argument `helper`
# runs only those tests.
set -euo pipefail
cd "$(dirname "$0")"
command -v go >/dev/null || { echo "go is not installed: see https://go.dev/dl/" >&2; exit 1; }
[ "${1:-}" != helper ] || exec helper/run.sh
go build -o target/scenarios .
status=0
node ../../lib/with-broker.js -c transaction.abort.timed.out.transaction.cleanup.interval.ms=500 -c log.cleaner.backoff.ms=200 \
  target/scenarios "$@" || status=1
[ $# != 0 ] || [ -n "${BOOTSTRAP_SERVERS:-}" ] || helper/run.sh || status=1
exit $status
