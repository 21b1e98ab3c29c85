#!/bin/bash
# Runs the programs of Apache Kafka's system tests against three nodes that are killed, restarted and paused, and whose
# partitions move.
#   run.sh [WORD...]      only the scenarios whose name contains one of the words
#   SEED=7 run.sh         other faults than those of seed 1
# Needs kcat, a JDK of 17 or newer, and Maven, which downloads the jars to target/ at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh
download_jars target/jars
exec node scenarios.js "$@"
