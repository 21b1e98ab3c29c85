#!/bin/bash
# Runs the same command lines with Apache Kafka 4.4.0's tools and with ours against one broker, and compares the results.
#   compat/comparisons/tools/run.sh              all scenarios
#   compat/comparisons/tools/run.sh acls groups  the scenarios whose name contains one of these words
# Needs a JDK of 17 or newer and Maven, which downloads the jars to target/ at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
download_jars target/jars
exec node scenarios.js "$@"
