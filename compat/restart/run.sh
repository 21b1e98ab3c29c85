#!/bin/bash
# Producers of the Java client, kafkajs and librdkafka outlive a restart of the default broker, and a reset().
# Needs a JDK of 17 or newer, Maven and Python, which download the clients at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../lib/jars.sh
(cd ../python && source ../lib/venv.sh)
(cd ../retention && download_jars target/jars)
javac -cp '../retention/target/jars/*' -d target/classes Producers.java
node scenarios.js "$@"
