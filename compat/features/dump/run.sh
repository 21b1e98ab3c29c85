#!/bin/bash
# Dumps Apache Kafka 4.4.0 and an Odradek cluster, loads the dumps, and compares what kcat and the Java client read.
# Needs kcat, a JDK of 17 or newer, and Maven, which downloads Apache Kafka to compat/comparisons/apache/target at the first run.
set -euo pipefail
command -v kcat >/dev/null || { echo "kcat is not installed (Debian: apt-get install kcat)" >&2; exit 1; }
cd "$(dirname "$0")"
source ../../lib/jars.sh
../../comparisons/apache/install.sh
javac -cp '../../comparisons/apache/target/jars/*' -d ../../comparisons/apache/target/classes Incident.java
node scenarios.js "$@"
