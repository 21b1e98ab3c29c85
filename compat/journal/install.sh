#!/bin/bash
# Installs and compiles the services of application.js. Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../lib/jars.sh
(cd ../platformatic && source ../lib/install.sh)
(cd ../python && source ../lib/venv.sh)
(cd ../groups && download_jars target/streams-jars)
[ target/classes/Services.class -nt Services.java ] || javac -cp '../groups/target/streams-jars/*' -d target/classes Services.java
(cd ../go && go build -o ../journal/target/services ./services)
