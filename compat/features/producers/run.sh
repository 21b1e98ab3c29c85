#!/bin/bash
# Idempotent and transactional producers lose and repeat nothing when a broker restarts or does not know them.
#   run.sh [WORD...]      only the scenarios whose name contains one of the words
#   GUARD=off run.sh      shows what is lost without odradek.first.batch.guard.enable
#   RESTARTS=3 run.sh     restarts the whole cluster 3 times instead of 20
#   BUILD=COMMIT run.sh 'all three'   restarts the nodes of another commit
# Needs kcat, a JDK of 17 or newer, Maven, Go and Python, which download the clients at the first run, and a C compiler.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
(cd ../../clients/platformatic && source ../../lib/install.sh)
(cd ../../clients/python && source ../../lib/venv.sh)
(cd ../retention && download_jars target/jars)
javac -cp '../retention/target/jars/*' -d target/classes Producers.java Steady.java
(cd ../../clients/go && go build -o ../../features/producers/target/ ./producers ./steady)
rm -f target/stall.so
if [ "$(uname)" = Linux ] && command -v cc >/dev/null; then cc -shared -fPIC -o target/stall.so stall.c -ldl; fi
node main.js "$@"
