#!/bin/bash
# Tests that share a running application. Arguments choose the scenarios whose name contains one of them.
#   TESTS=100  the tests of each suite          ROUNDS=20  the consumers that each library starts, and the tests of each service
#   SEED=1     chooses the order of the tests   BUSY=0     the busy loops beside the scenarios
# Needs kcat, a JDK of 17 or newer, Maven, Go and Python. The scenarios `service` also need micromamba and a C++ compiler.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
../waits/install.sh
(cd ../chaos/services/nestjs && source ../../../../lib/install.sh)
(cd pytest && source ../../../lib/venv.sh)
(cd spring && download_jars target/jars && copy_junit_jar target/odradek-junit.jar &&
  javac -proc:none -cp 'target/odradek-junit.jar:target/jars/*' -d target/classes ./*.java)
node scenarios.js "$@"
