#!/bin/bash
# Runs the scenarios with two versions of kafka-clients and Kafka Streams. Starts bin/odradek.js, or uses the broker at
# BOOTSTRAP_SERVERS. Needs a JDK 25 and Maven, which downloads the jars to target/ at the first run.
set -euo pipefail
cd "$(dirname "$0")"
versions=(3.9.2 4.4.0)
source ../../lib/jars.sh
for version in "${versions[@]}"; do download_jars "target/jars-$version" -Dkafka.version="$version"; done
# The classes use only what the oldest version has, so that they run with each.
javac -cp "target/jars-${versions[0]}/*" -d target/classes ./*.java

status=0
for version in "${versions[@]}"; do
  node ../../lib/with-broker.js -c transaction.abort.timed.out.transaction.cleanup.interval.ms=500 -c log.cleaner.backoff.ms=200 \
    java "${short_lived_jvm[@]}" -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
    -Dkafka.version="$version" -cp "target/jars-$version/*:target/classes" Scenarios "$@" || status=1
done
exit $status
