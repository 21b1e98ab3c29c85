#!/bin/bash
# parts.sh PART...: the checks of run.sh, which has built the image and provides the command `docker`.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../../lib/checks.sh"
source "$here/engine.sh"
image=odradek-compat:0.0.0 kraft_image=odradek-compat:8.4.0 client=$here/client.sh
export COMPOSE_PROJECT_NAME=odradek-compat
network=${COMPOSE_PROJECT_NAME}_default
home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
cd "$home" || exit 1

# eventually COMMAND...: repeats a command until it succeeds, for at most two minutes.
eventually() {
  local end=$((SECONDS + 120))
  until "$@"; do [ $SECONDS -lt $end ] && sleep 0.5 || return; done
}
prints() { "${@:2}" 2>&1 | tee /dev/stderr | grep -E -- "$1" >/dev/null; }
refuses() { { "${@:2}" 2>&1; [ $? = 1 ]; } | tee /dev/stderr | grep -E -- "$1" >/dev/null; }
sibling() { docker run --rm --network "$network" --volume "$home/secrets:/etc/kafka/secrets:ro" "$image" "$@"; }

# sibling_client ADDRESS [PROPERTIES]: Apache Kafka's console tools write a record and read it, in another container.
sibling_client() {
  sibling bash -ec 'options=(--bootstrap-server "$1" --topic "$3" ${2:+--command-config "$2"})
    echo hello | kafka-console-producer "${options[@]}"
    kafka-console-consumer "${options[@]}" --from-beginning --max-messages 1 --timeout-ms 90000 | grep -x hello' \
    - "$1" "${2:-}" "sibling-$RANDOM"
}

# Writes a key store, a JAAS file and the settings of clients. A shell would expand the password of the store.
write_secrets() (
  mkdir secrets && cd secrets && printf %s '$(false) `false`' >password &&
    openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=kafka -addext subjectAltName=DNS:kafka,DNS:localhost \
      -keyout key.pem -out ca.pem 2>/dev/null &&
    openssl pkcs12 -export -inkey key.pem -in ca.pem -passout file:password -out kafka.p12 || exit
  login='org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret"'
  echo "KafkaServer { $login user_alice=\"secret\"; };" >jaas.conf
  printf '%s\n' security.protocol=SASL_SSL sasl.mechanism=PLAIN | tee client.properties >kcat.conf
  printf '%s\n' "sasl.jaas.config=$login;" ssl.truststore.{type=PEM,location=/etc/kafka/secrets/ca.pem} >>client.properties
  printf '%s\n' sasl.username=alice sasl.password=secret "ssl.ca.location=$PWD/ca.pem" >>kcat.conf
  chmod -R a+rX .
)

# --- The image by itself

remove_broker() { docker rm --force --volumes odradek-compat >/dev/null 2>&1; }
has_state() { docker inspect --format '{{.State.Status}} {{.State.Health.Status}}' odradek-compat | grep -qE "$1"; }
# starts DOCKER-ARGUMENTS...: starts a container under the name kafka, and waits for the health check of the image.
starts() {
  remove_broker
  docker run --detach --name odradek-compat --network "$network" --network-alias kafka "$@" &&
    eventually has_state '^exited| healthy$' && has_state '^running healthy$' ||
    { docker logs odradek-compat && false; }
}
in_broker() { docker exec odradek-compat "$@"; }

# formats_and_starts FILE [OPTION]: starts a broker with the commands of Apache Kafka's quick start.
formats_and_starts() {
  starts --workdir /opt/kafka "$image" bash -ec 'bin/kafka-storage.sh format -t "$(bin/kafka-storage.sh random-uuid)" -c "$@"
    exec bin/kafka-server-start.sh "$1" --override num.partitions=2' - "$@" && sibling_client kafka:9092
}

# Fails if the entrypoint takes a command of odradek for a program of the image that has the same name.
commands_reach_odradek() {
  sibling bash -ec 'for name in $(odradek --help | sed -nE "s/^  odradek ([a-z][a-z-]*).*/\1/p"); do
    command -v "$name" >/dev/null || continue
    /opt/odradek/docker/entrypoint "$name" --help | grep -qE "^odradek $name|--bootstrap-server|--cluster-id"
  done; [ -n "$name" ]'
}

keeps_zookeeper_data() {
  local list='find /var/lib/kafka/data -printf "%p %s %T@\n"'
  sibling bash -c "printf 'version=0\nbroker.id=1\n' >/var/lib/kafka/data/meta.properties; before=\$($list)
    KAFKA_LOG_DIRS=/var/lib/kafka/data /etc/kafka/docker/run; [ \$? = 1 ] && [ \"\$before\" = \"\$($list)\" ]"
}

has_bash_as_sh() {
  sibling /bin/sh -ec 'set -o pipefail; words=({1..3}); [ ${#words[@]} = 3 ]; [ "$(echo -e "a\nb" | head -1)" = a ]
    if false &>/dev/null; then exit 1; fi'
}

part_habits() {
  docker network create "$network" >/dev/null
  check 'sh is bash' has_bash_as_sh
  check 'appuser, with the data below /opt/kafka: healthy' starts --user appuser:appuser -e KAFKA_LOG_DIRS=/opt/kafka/data "$image"
  check 'sh opens /dev/tcp' in_broker /bin/sh -c 'echo >/dev/tcp/localhost/9092'
  check 'the working directory is writable, and leads to ./opt/kafka' in_broker sh -c \
    'echo a=b >client.properties && ./opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --list'
  check 'ps, pgrep and wget' in_broker sh -c 'ps 1 && pgrep -f odradek && wget --version'
  check 'kafka-metadata-quorum' prints '^LeaderId: +1' in_broker kafka-metadata-quorum --bootstrap-server localhost:9092 describe --status
  remove_broker
  docker network rm "$network" >/dev/null
}

part_plain() {
  docker network create "$network" >/dev/null
  check 'a command of another program runs' prints '^\$HOME$' sibling echo '$HOME'
  check 'no program hides a command of odradek' commands_reach_odradek

  check '--topic: healthy' starts -p 127.0.0.1:9092:9092 "$image" --topic a:3
  check '--topic: the data is in the volume' in_broker test -d /var/lib/odradek/a-2
  check '--topic: a sibling' sibling_client kafka:9092
  check '--topic: the host' "$client" localhost:9092
  check 'the log names the variable for another published port' prints 'set KAFKA_ADVERTISED_LISTENERS=' docker logs odradek-compat
  check 'the log has no lines for Testcontainers' eval '! docker logs odradek-compat 2>&1 | grep KafkaServer'
  check 'docker stop ends the broker cleanly' eval 'docker stop odradek-compat && prints ^0$ docker wait odradek-compat'

  check '--port: healthy' starts -p 127.0.0.1:9093:9093 "$image" --port 9093
  check '--port: the host' "$client" localhost:9093
  check '--brokers: healthy' starts -p 127.0.0.1:9092-9094:9092-9094 "$image" --brokers 3
  check '--brokers: a sibling' sibling_client kafka:9092
  check '--brokers: the host' "$client" localhost:9092
  check '--tls --sasl: healthy' starts "$image" --tls --sasl plain=alice:secret

  check 'another published port: healthy' starts -p 127.0.0.1:39092:9092 -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:39092 "$image"
  check 'another published port: the host' "$client" localhost:39092
  check 'one advertised listener: healthy' starts -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092 "$image"
  check 'one advertised listener: a sibling' sibling_client kafka:29092
  check "Bitnami's users: healthy" starts -p 127.0.0.1:39092:39092 -e KAFKA_CFG_ADVERTISED_LISTENERS=SASL_PLAINTEXT://localhost:39092 \
    -e KAFKA_CLIENT_USERS=bob,alice -e KAFKA_CLIENT_PASSWORDS=other,secret "$image"
  for mechanism in PLAIN SCRAM-SHA-512; do
    check "Bitnami's users: $mechanism" "$client" localhost:39092 -F secrets/kcat.conf -X security.protocol=SASL_PLAINTEXT -X "sasl.mechanism=$mechanism"
  done
  check 'the start commands of Apache Kafka 3' formats_and_starts config/kraft/server.properties
  check 'the start commands of Apache Kafka 4' formats_and_starts config/server.properties --standalone
  remove_broker

  check '--console: the message names the variable' refuses KAFKA_ODRADEK_CONSOLE_PASSWORD sibling --console
  check 'a directory of root: the message names chown' refuses 'chown -R 1000:1000' sibling --data-dir /mnt
  check 'the data of a ZooKeeper cluster stays as it is' prints 'cluster with ZooKeeper' keeps_zookeeper_data
  docker network rm "$network" >/dev/null
}

# --- Compose files

sets_up() { timeout 300 docker compose run --rm -T setup || { docker compose logs && false; }; }
down() { docker compose down --volumes --timeout 1 >/dev/null 2>&1; }

# one_line NAME [DATA-DIRECTORY]: runs compose/NAME.yml with only its lines `image:` changed.
one_line() {
  local properties='' options=()
  [ "$1" != sasl-ssl ] || { properties=/etc/kafka/secrets/client.properties options=(-F "$home/secrets/kcat.conf"); }
  sed "s/image: .*/image: $image/" "$here/compose/$1.yml" >compose.yml
  if check "$1: the broker becomes healthy, and the set-up container succeeds" sets_up; then
    check "$1: the data is in $2" docker compose exec -T kafka test -d "$2/orders-2"
    check "$1: the host" "$client" localhost:39092 "${options[@]}"
    check "$1: a sibling" sibling_client kafka:29092 "$properties"
    ! grep -q ZOOKEEPER compose.yml || check "$1: the broker names odradek compose" prints 'odradek compose' docker compose logs kafka
  fi
  down
}
part_apache() { one_line apache /tmp/kraft-combined-logs; }
part_confluent() { one_line confluent /var/lib/kafka/data; }
part_bitnami() { one_line bitnami /bitnami/kafka/data; }
part_wurstmeister() { one_line wurstmeister /kafka/kafka-logs; }
part_sasl-ssl() { one_line sasl-ssl /var/lib/odradek; }

converts() {
  docker run --rm --volume "$here/compose:/files:ro" "$image" compose "/files/$1.yml" --image "$image" >compose.yml
}
registers() {
  sibling curl -fsS --max-time 30 -H 'content-type: application/json' -d '{"schema":"\"string\""}' "http://registry:8081/subjects/$1/versions"
}

part_stack() {
  check 'stack: odradek compose converts the file' converts stack || return
  if check 'stack: three brokers form a cluster' sets_up; then
    check 'stack: the host' "$client" localhost:39092
    check 'stack: the registry has its host name' eventually registers before
    check 'stack: the console has the port of the UI' eventually curl -fsS -u user:odradek localhost:38080
    check 'stack: a broker is killed' docker compose kill kafka-2
    check 'stack: the host, with two brokers' "$client" localhost:39092
    check 'stack: the registry, with two brokers' eventually registers after
    check 'stack: the registry has its port and both schemas' eventually prints '"after","before"' curl -fsS localhost:38081/subjects
  fi
  down
}

all_up() { timeout 300 docker compose up --detach --wait || { docker compose logs && false; }; }
converts_and_starts() { converts "$1" && all_up; }

# converted NAME: starts the conversion of compose/NAME.yml, and lets a client on the host write and read.
converted() {
  check "$1: the converted file starts" converts_and_starts "$1" && check "$1: the host" "$client" localhost:39092
}
in_first() { docker compose exec -T kafka-1 "$@"; }

# replicates PORT: the host writes to a partition of each of three brokers, and all replicas must acknowledge.
replicates() {
  in_first kafka-topics --bootstrap-server "kafka-1:$1" --create --topic wide --replica-assignment 1:2:3,2:3:1,3:1:2 \
    --config min.insync.replicas=3 || return
  for partition in 0 1 2; do echo $partition | host_kcat -P -t wide -p $partition -X acks=all || return; done
  cmp <(seq 0 2) <(host_kcat -C -t wide -e -c 3 | sort)
}

part_networks() {
  if converted networks; then
    check 'networks: a sibling in the first network' sibling_client kafka:29092
    network=${COMPOSE_PROJECT_NAME}_back check 'networks: the console in the second' sibling curl -fsS -u user:odradek ui:9021
  fi
  down
}

# The suite pulls no image, so a program that opens ZooKeeper's port stands in for both ZooKeeper and ClickHouse.
part_clickhouse() {
  local stand_in="{ image: '$image', command: zookeeper-server-start, healthcheck: { test: nc -z zookeeper 2181 } }"
  touch config.xml && echo "services: { zookeeper: $stand_in, clickhouse: $stand_in }" >compose.override.yml
  converted clickhouse && check 'clickhouse: ZooKeeper has stayed' prints '^zookeeper$' docker compose -f compose.yml config --services
  down
  rm compose.override.yml
}

denies_the_host() {
  in_first kafka-acls --bootstrap-server kafka-1:29092 --add --allow-principal User:alice --operation All --topic wide &&
    eventually refuses 'authorization failed' eval 'echo denied | timeout 30 kcat -b 127.0.0.1:39092 -P -t wide'
}

part_authorizer() {
  converted authorizer && check 'authorizer: three replicas' replicates 29092 && check 'authorizer: ACLs apply' denies_the_host
  down
}

part_conditions() {
  converted conditions && check 'conditions: three replicas' replicates 29092
  down
}

part_profiles() {
  local -x COMPOSE_PROFILES=
  converted profiles && COMPOSE_PROFILES=cluster && check 'profiles: two more brokers join' all_up &&
    check 'profiles: three replicas' replicates 29092
  down
}

part_hostname-command() {
  converted hostname-command && check 'hostname-command: three replicas' replicates 9092 &&
    check 'hostname-command: a sibling' sibling_client kafka-2:9092
  down
}

part_redpanda() {
  converted redpanda && check 'redpanda: the host reaches the registry' eventually curl -fsS localhost:38081/subjects
  down
}

part_debezium() {
  converted debezium && check 'debezium: the data is in the volume' docker compose exec -T kafka test -d /kafka/data/2/orders-0
  down
}

# --- Volumes that another broker has written

example_id=MkU3OEVBNTcwNTJENDM2Qk

# Apache Kafka 3.6 writes the directory kafka-3.6: a topic `old` with 100,000 records, of which a group has read 3.
apache_writes() (
  printf '%s\n' process.roles=broker,controller node.id=0 controller.quorum.voters=0@127.0.0.1:39093 \
    listeners=PLAINTEXT://127.0.0.1:39092,CONTROLLER://127.0.0.1:39093 controller.listener.names=CONTROLLER \
    "log.dirs=$home/kafka-3.6" offsets.topic.{replication.factor,num.partitions}=1 group.initial.rebalance.delay.ms=0 >kafka.properties
  java=(java -Xmx512M -XX:TieredStopAtLevel=1 -cp "$here/target/kafka-3.6/*")
  "${java[@]}" kafka.tools.StorageTool format -t $example_id -c kafka.properties || exit
  "${java[@]}" kafka.Kafka kafka.properties >kafka.log 2>&1 &
  trap "kill $!; wait; tail kafka.log" EXIT
  eventually grep -q 'Kafka Server started' kafka.log && seq 3 | host_kcat -P -t old &&
    host_kcat -G readers -X auto.offset.reset=earliest -e old && seq 4 100000 | host_kcat -P -t old &&
    grep -x "cluster.id=${example_id%k}g" kafka-3.6/meta.properties
)
host_kcat() { timeout 90 kcat -q -b 127.0.0.1:39092 "$@"; }
up() { timeout 300 docker compose up --detach --wait kafka || { docker compose logs && false; }; }
serves_old() { up && cmp <(seq 100000) <(host_kcat -C -t old -e); }
in_service() { timeout 120 docker compose run --rm -T "$@"; }

# fill_volume DIRECTORY OWNER: copies what Apache Kafka has written into the volume of the service.
fill_volume() {
  in_service --user root --volume "$home/kafka-3.6:/old:ro" kafka bash -ec 'cp -r /old/. "$1"; chown -R "$2" "$1"' - "$@"
}

part_volumes() {
  check 'Apache Kafka 3.6 writes a data directory' apache_writes || return
  sed "s/image: .*/image: $image/; s|data:/bitnami|data:/var/lib/kafka/data|; s/KAFKA_ENABLE_KRAFT=yes/CLUSTER_ID=$example_id/" \
    "$here/compose/bitnami.yml" >compose.yml
  check 'Kafka 3.6: the volume is filled' fill_volume /var/lib/kafka/data 1000:1000
  check "Kafka 3.6: all records are served under the id of Confluent's examples" serves_old
  check 'Kafka 3.6: the group continues' prints '^4$' host_kcat -G readers -c 1 old
  check 'Kafka 3.6: the id keeps its stored spelling' prints "cluster ${example_id%k}g" docker compose logs kafka
  check "the broker has read from its disk under the engine's seccomp profile" \
    docker compose exec -T kafka grep -E '^Seccomp:\s+2' /proc/1/status
  down

  sed "s/image: .*/image: $image/" "$here/compose/bitnami.yml" >compose.yml
  check "Bitnami's owner: the volume is filled" fill_volume /bitnami/kafka/data 1001:0
  check "Bitnami's owner: uid 1000 stops with the remedy" refuses 'has data.*chown -R 1000:1000' in_service kafka
  check "Bitnami's owner: odradek compose converts the file" converts bitnami
  check "Bitnami's owner: all records are served" serves_old
  check "Bitnami's owner: a new topic is written" eval 'echo new | host_kcat -P -t new'
  check "Bitnami's owner: both topics outlast down and up" eval 'docker compose down && serves_old && prints ^new$ host_kcat -C -t new -e'
  down
}

# --- Testcontainers

part_java() { check 'Java: KafkaContainer and ConfluentKafkaContainer' java -cp "$here/java/target/jars/*" "$here/java/Main.java" "$image" "$client"; }
part_go() { check 'Go' "$here/go/target/module" "$image" "$client"; }

part_python() {
  check 'Python' "$here/python/target/bin/python" "$here/python/main.py" "$image" "$client"
  check 'Python: with_kraft' "$here/python/target/bin/python" "$here/python/main.py" "$kraft_image" "$client" kraft
}

part_node() {
  local PATH=$PATH
  [ -z "${IN_PODMAN:-}" ] || PATH=$podman_home/node/bin:$PATH
  check 'Node' node "$here/node/main.js" "$image" "$client"
  check 'Node: KRaft with SASL_SSL' node "$here/node/main.js" "$kraft_image" "$client" "$home/secrets"
}

write_secrets || exit 1
for part in "$@"; do
  if declare -F "part_$part" >/dev/null; then "part_$part"; else check "$part is a part" false; fi
done
totals
