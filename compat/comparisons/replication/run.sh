#!/bin/bash
# kafkajs, kcat and the Java client go through the experiments of examples/replication, on three brokers and one controller.
#   compat/comparisons/replication/run.sh          compares what they see with apache-kafka.json
#   compat/comparisons/replication/run.sh record   writes that file anew from Apache Kafka 4.4.0, which takes some minutes
# Needs kcat, a JDK of 17 or newer and Maven, which downloads the jars at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
(cd ../../features/retention && download_jars target/jars)
javac -cp '../../features/retention/target/jars/*' -d target/classes Client.java
if [ "${1:-}" = record ]; then RECORD=true node scenarios.js; else node scenarios.js "$@"; fi
