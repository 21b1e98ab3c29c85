#!/bin/bash
# Consumers with a backlog are stopped five times, cleanly or by kill -9. The findings must accuse no healthy one, and
# must name the offset of a poison pill.
#   run.sh [PART OF A CASE'S NAME]...
# Needs a JDK of 17 or newer, Maven and Python.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/clients.sh
[ target/classes/Worker.class -nt Worker.java ] || javac -cp '../groups/target/streams-jars/*' -d target/classes Worker.java
node main.js "$@"
