#!/bin/bash
# Compares TLS and SASL of Odradek with Apache Kafka 4.4.0, with the same files for both. Needs kcat, Go, OpenSSL 3, a
# JDK of 17 or newer, and Maven.
#   compat/comparisons/security/run.sh           `stores`, then `clients`
#   compat/comparisons/security/run.sh clients   kafkajs, kcat, the Java client and franz-go on SSL and SASL_SSL
#   compat/comparisons/security/run.sh stores    a matrix of key types, store formats, chains, passwords and client certificates
#   compat/comparisons/security/run.sh mixed     a cluster of both, whose nodes are killed and whose certificates change under load
set -euo pipefail
cd "$(dirname "$0")/../apache"
source ../../lib/jars.sh
./install.sh
javac -cp 'target/jars/*' -d target/classes ../security/*.java
cd ../security
case "${1:-}" in mixed | stores) exec node "$1.js" ;; esac
[ "${1:-}" = clients ] || node stores.js
(cd ../../clients/go && go build -o target/login ./login)
exec node clients.js
