#!/bin/bash
# Runs this build, then another program, then this build on one data directory.
#   compat/rollback/run.sh            Apache Kafka, and the releases 0514b25 and 1b26303, which it builds from git
#   compat/rollback/run.sh 0514b25    the scenarios with this name
# With BUILDS=PREFIX, a release is taken from the built clone PREFIX0514b25.
set -euo pipefail
cd "$(dirname "$0")"
source ../lib/jars.sh
(cd ../apache && download_jars target/jars)
node scenarios.js "$@"
