#!/bin/bash
# Runs kafkajs, kcat, the Java client and franz-go on SSL and SASL_SSL, against Apache Kafka 4.4.0 and Odradek with the
# same files; then a cluster of both with mutual TLS. Needs kcat, Go, a JDK of 17 or newer, and Maven.
#   compat/security/run.sh           the clients
#   compat/security/run.sh mixed     the cluster, whose nodes are killed and whose certificates change under load
set -euo pipefail
cd "$(dirname "$0")/../apache"
source ../lib/jars.sh
download_jars target/jars
javac -cp 'target/jars/*' -d target/classes ../security/Login.java
cd ../security
[ "${1:-}" = mixed ] && exec node mixed.js
(cd ../go && go build -o target/login ./login)
exec node clients.js
