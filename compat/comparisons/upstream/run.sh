#!/bin/bash
# Runs the tests of Apache Kafka 4.4.0's modules core, server, tools, storage and connect against Odradek. See README.md.
#   compat/comparisons/upstream/run.sh                              all tests that start a node
#   compat/comparisons/upstream/run.sh server tools                 those of these modules
#   compat/comparisons/upstream/run.sh FetchRequestTest 'Ssl*'      these classes; CLASS#METHOD is one test
#   compat/comparisons/upstream/run.sh --resume [CLASS...]          only what has no stored result, or an unexpected one
#   compat/comparisons/upstream/run.sh --apache CLASS...            on Apache Kafka, where every case must pass
# JOBS is the number of tests that run at once, and ATTEMPTS how often a test with an unexpected failure runs.
# Needs Linux, a JDK of 17 or newer, and Maven, which downloads the jars to target/ at the first run.
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/checks.sh
source ../../lib/jars.sh

isolated=(unshare --map-root-user --net --mount)
"${isolated[@]}" ip link set lo up 2>/dev/null || { skip upstream 'needs unshare, ip and the right to create namespaces' && exit; }

prepare() {
  [ ! target/classes/.complete -nt "$(ls -t ./*.java target/jars/.complete | sed -n 1p)" ] || return 0
  rm -rf target/classes
  javac -proc:none -cp 'target/jars/*' -d target/classes ./*.java
  java "${short_lived_jvm[@]}" -cp 'target/jars/*:target/classes' Patches target/classes
  touch target/classes/.complete
}

download_jars target/jars
locked target prepare

scratch=$PWD/target/scratch
mkdir -p "$scratch"
options=(
  -Xms512m -Xmx3g -XX:ReservedCodeCacheSize=200m -XX:-UsePerfData -Dsuite="$PWD" -Djava.io.tmpdir="$scratch"
  -Dorg.slf4j.simpleLogger.{defaultLogLevel=error,logFile="$PWD/target/java.log"}
  # Each cluster writes key stores, also without TLS.
  -Dkeystore.pkcs12.{keyPbe,certPbe,mac}IterationCount=1
  # With this, CompletableFuture starts a thread for each task, which inherits the test that it belongs to.
  -Djava.util.concurrent.ForkJoinPool.common.parallelism=1
)
exec "${isolated[@]}" sh -c 'ip link set lo up && mount -t tmpfs none "$0" && cd "$0" && exec "$@"' "$scratch" \
  java "${short_lived_jvm[@]}" "${options[@]}" -cp "$PWD/target/classes:$PWD/target/jars/*" Suite "$@"
