#!/bin/bash
# Three nodes remove old records while kafkajs and Apache Kafka's Java client read them.
# Needs a JDK of 17 or newer and Maven, which downloads the client at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
download_jars target/jars
javac -cp 'target/jars/*' -d target/classes Reader.java
node scenarios.js "$@"
