#!/bin/bash
# Runs the same scenarios through Apache Kafka's console producer and consumer, through ours, and through produce and
# consume, and compares what is stored, printed and committed.
#   compat/comparisons/commands/run.sh               all scenarios
#   compat/comparisons/commands/run.sh quota signal  the scenarios whose name contains one of these words
# Needs kcat, and the JDK and Maven of ../tools, whose jars it uses.
set -euo pipefail
cd "$(dirname "$0")/../tools"
source ../../lib/jars.sh
download_jars target/jars
JVM_OPTIONS="${short_lived_jvm[*]}" exec node ../commands/scenarios.js "$@"
