#!/bin/bash
# Runs applications under `odradek chaos`: shops on kafkajs, the Java client and librdkafka, and consumer services on
# kafkajs, aiokafka, NestJS, Spring Kafka, Sarama and kafka-go. Each bug must get its verdict, and correct applications must get none.
#   compat/features/chaos/run.sh                        each bug of a shop with one client, 2 seeds for each corrected shop, and three services
#   compat/features/chaos/run.sh --all-clients bug      each bug with all clients; words select the scenarios that contain them
#   compat/features/chaos/run.sh --seeds 50 corrected   50 seeds for each corrected shop; --seed is the first seed
#   compat/features/chaos/run.sh --all-clients --seeds 10 'service on'   each service with 10 seeds, and with its bugs
#   compat/features/chaos/run.sh --all-clients --seeds 5 'service on kafkajs'   the services that split orders and have a retry topic
# --jobs is the number of runs at once; default 5.
# Needs a JDK of 17 or newer, Maven, Python and, for --all-clients, Go. They download the clients at the first run.
set -euo pipefail
cd "$(dirname "$0")"
(cd ../../clients/python && source ../../lib/venv.sh)
source ../../lib/jars.sh
(cd ../../clients/kafkajs && source ../../lib/install.sh)
(cd ../groups && download_jars target/streams-jars)
jars=$(dirname "$PWD")/groups/target/streams-jars
if [ ! target/java/shop.jsa -nt "$(ls -t run.sh Shop.java "$jars/.complete" | sed -n 1p)" ]; then
  javac -cp "$jars/*" -d target/java/classes Shop.java
  jar --create --file target/java/shop.jar -C target/java/classes .
  # A short run of Kafka Streams lists the classes for an archive, with which the later JVMs start sooner.
  [ -e target/java/classes.txt ] ||
  ACCOUNT=$PWD/target/java/account node ../../../bin/odradek.js chaos --for 1s --topic orders --topic invoices -- \
    java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:DumpLoadedClassList=target/java/classes.txt \
    -cp "$PWD/target/java/shop.jar:$jars/*" Shop streams >target/java/archive.log 2>&1 || true
  java -Xshare:dump -XX:SharedClassListFile=target/java/classes.txt -XX:SharedArchiveFile=target/java/shop.jsa \
    -cp "$PWD/target/java/shop.jar:$jars/*" >>target/java/archive.log 2>&1
fi
exec node --test-reporter=tap scenarios.js "$@"
