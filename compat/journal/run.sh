#!/bin/bash
# Each client library runs a small application with a retry topic and a dead-letter topic, with client ids of its own and
# with its default. `odradek watch` and `odradek trace` must agree with what the services have printed.
#   run.sh [--library NAME]... [one] [three] [kill]
# Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../lib/jars.sh
(cd ../platformatic && source ../lib/install.sh)
(cd ../python && source ../lib/venv.sh)
(cd ../groups && download_jars target/streams-jars)
javac -cp '../groups/target/streams-jars/*' -d target/classes Services.java
(cd ../go && go build -o ../journal/target/services ./services)
node main.js "$@"
