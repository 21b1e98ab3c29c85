#!/bin/bash
# Installs and compiles the services of application.js. Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/clients.sh
[ target/classes/Services.class -nt Services.java ] || javac -cp '../groups/target/streams-jars/*' -d target/classes Services.java
(cd ../../clients/go && go build -o ../../features/journal/target/services ./services)
