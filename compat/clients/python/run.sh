#!/bin/bash
# Runs the scenarios for confluent-kafka, aiokafka and kafka-python. Starts bin/odradek.js, or uses the broker at
# BOOTSTRAP_SERVERS. Installs the clients to target/ at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/venv.sh
exec node ../../lib/with-broker.js -c transaction.abort.timed.out.transaction.cleanup.interval.ms=500 -c log.cleaner.backoff.ms=200 \
  target/bin/python -B scenarios.py "$@"
