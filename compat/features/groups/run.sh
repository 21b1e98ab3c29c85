#!/bin/bash
# Consumer groups of KIP-848 with the Java client, librdkafka, franz-go and @platformatic/kafka, while their coordinator
# is killed, or moves to Apache Kafka and back; the same for share groups with the Java client and franz-go, and
# for streams groups with Kafka Streams.
# Arguments choose the scenarios whose name contains one of them.
# Needs a JDK of 17 or newer, Maven, Go and Python, which download the clients at the first run.
set -euo pipefail
cd "$(dirname "$0")"
command -v go >/dev/null || { echo 'go is not installed (Debian: apt-get install golang)' >&2; exit 1; }
source ../../lib/jars.sh
../../comparisons/apache/install.sh
(cd ../../clients/platformatic && source ../../lib/install.sh)
export APACHE_KAFKA_JARS=$PWD/../../comparisons/apache/target/jars
javac -cp "$APACHE_KAFKA_JARS/*" -d target/classes Member.java Worker.java
download_jars target/streams-jars
javac -cp 'target/streams-jars/*' -d target/classes Counter.java
go build -o target/member .
go build -o target/worker ./worker
(cd ../../clients/python && source ../../lib/venv.sh)
node scenarios.js "$@"
