#!/bin/bash
# Each client library goes through the same scenarios in development and in production, and must get the outcome that
# it gets from Apache Kafka.
#   run.sh [--on development|production|apache]... [--client NAME]... [--jobs N] [PART OF A SCENARIO'S NAME]...
#   run.sh --planted [PART OF A NAME]...
# --planted gives each shortcut to all clients in a copy of the broker, and fails unless the scenarios show that.
# Needs kcat, a JDK of 17 or newer, Maven, Go and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/clients.sh
[[ " $* " != *" apache "* ]] || (cd ../apache && download_jars target/jars)
../../lib/old-clients/install.sh
javac -cp '../../features/groups/target/streams-jars/*' -d target/classes Members.java
(cd ../../clients/go && go build -o ../../comparisons/profiles/target/members ./members)
if [ "${1:-}" = --planted ]; then node planted.js "${@:2}"; else node main.js "$@"; fi
