#!/bin/bash
# Runs clients against brokers started with --as-version: the Java client of that release, one that Apache Kafka 4 no
# longer serves, and confluent-kafka. Needs what the suites java and python need.
#   compat/clients/as-version/run.sh 3.9 4.0                               only these releases
#   BOOTSTRAP_SERVERS=127.0.0.1:9092 compat/clients/as-version/run.sh 4.0  the same for an Apache Kafka 4.0 at that address
set -euo pipefail
cd "$(dirname "$0")"
source ../../lib/jars.sh

# Client of each release, and what its brokers have: metadata.version (0: no features), the default of
# num.recovery.threads.per.data.dir, and whether they accept records from the old client.
declare -A facts=(
  [2.8]='2.8.2 0 1 true'
  [3.9]='3.9.1 21 1 true'
  # 4.0.0 refused JoinGroup v0 and v1, which 4.0.1 accepts again.
  [4.0]='4.0.1 25 2 false'
  [4.1]='4.1.0 27 2 false'
)
old=0.10.2.2
[ $# -gt 0 ] || set -- 2.8 3.9 4.0 4.1

for version in 2.8.2 "$old"; do download_jars "target/jars-$version" -Dkafka.version="$version"; done
# The classes use only what the oldest of these clients has, so that they run with each.
javac -cp 'target/jars-2.8.2/*' -d target/classes ../java/{Runner,Clients}.java Poses.java OfferedVersions.java
javac -cp "target/jars-$old/*" -d target/old-classes ../java/Runner.java OldClient.java
confluent=$(sed -n 's/^confluent-kafka==/confluent-kafka /p' ../python/requirements.txt)

log=$(mktemp)
trap 'rm -f "$log"' EXIT
status=0
# with_broker COMMAND...: runs a command with the address of a broker for $release.
with_broker() {
  node ../../lib/with-broker.js -c "odradek.as.version=$release" "$@" | tee -a "$log" || status=1
}

for release; do
  read -r version metadata_version recovery_threads accepts_old <<<"${facts[$release]:?choose from ${!facts[*]}}"
  download_jars "target/jars-$version" -Dkafka.version="$version"
  java=(java "${short_lived_jvm[@]}" -Dorg.slf4j.simpleLogger.defaultLogLevel=error)
  echo "# as $release"
  with_broker "${java[@]}" -Dkafka.version="$version" -Dmetadata.version="$metadata_version" \
    -Drecovery.threads="$recovery_threads" -cp "target/jars-$version/*:target/classes" Poses
  with_broker "${java[@]}" -Dkafka.version="$old" -Daccepted="$accepts_old" \
    -cp "target/jars-$old/*:target/old-classes" OldClient
  with_broker ../python/run.sh "$confluent: produce and consume, zstd" "$confluent: admin" \
    "$confluent: groups, two members, then one, with range" "$confluent: transactions, copy"
done
awk '/^# .* passed, / { sub(/.*: /, ""); passed += $1; failed += $3 }
  END { print "# as-version: " passed + 0 " passed, " failed + 0 " failed" }' "$log"
exit $status
