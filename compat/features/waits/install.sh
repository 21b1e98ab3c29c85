#!/bin/bash
# Installs and compiles the readers of bench/waits/readers.ts. Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/clients.sh
../../lib/old-clients/install.sh
[ target/classes/Reader.class -nt Reader.java ] || javac -cp '../groups/target/streams-jars/*' -d target/classes Reader.java
(cd ../../clients/go && go build -o ../../features/waits/target/reader ./reader)
