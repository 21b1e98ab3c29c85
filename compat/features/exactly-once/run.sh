#!/bin/bash
# Transactions under kill -9, with Apache Kafka's Java client, kafkajs and franz-go.
#   compat/features/exactly-once/run.sh                    kills 5 processes for each client and layout
#   compat/features/exactly-once/run.sh 200 java kafkajs   kills 200; only scenarios whose name contains one of these words
# Needs a JDK of 17 or newer, Maven and Go, which download the clients at the first run.
set -euo pipefail
cd "$(dirname "$0")"
command -v go >/dev/null || { echo 'go is not installed (Debian: apt-get install golang)' >&2; exit 1; }
source ../../lib/jars.sh
(cd ../retention && download_jars target/jars)
javac -cp '../retention/target/jars/*' -d target/classes Transformer.java
go build -o target/transformer .
export KILLS=5
if [[ ${1:-} =~ ^[0-9]+$ ]]; then
  KILLS=$1
  shift
fi
node scenarios.js "$@"
