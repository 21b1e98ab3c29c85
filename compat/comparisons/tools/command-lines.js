// This file holds test scripts and the input files that they need. Each script is run once with Apache Kafka's
// command-line tools and once with Odradek's, and the results are compared.

/** The input files of the scripts, by file name. They are written to a temporary directory before each run. */
export const FILES = {
  'client.properties': 'client.id=from-a-file\nrequest.timeout.ms=20000\n',
  'topic.properties': 'retention.ms=7000\nsegment.ms=9000\n',
  'offsets.csv': 'orders,0,1\n',
  'server.properties': `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
log.dirs=$DIR/data/a,$DIR/data/b`,
  'dynamic.properties': `process.roles=controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
log.dirs=$DIR/data/c`,
}

/**
 * The test scripts, with one command per line. Each script removes what it has created, so that the next run finds the
 * same cluster.
 * - `$B` stands for `--bootstrap-server` and the broker's address.
 * - `$DIR` stands for the directory that holds the input files.
 * - The text after `<<<` is the command's standard input, with `|` for each line break.
 * - A line that starts with `!` always runs with Apache Kafka's tool, to check the effect of the lines before it.
 * - A line that starts with `~` gives a differently worded error in each tool, so only the presence of an error message
 *   is compared.
 */
export const SCRIPTS = {
  topics: `
    kafka-topics $B --list
    kafka-topics.sh $B --create --topic orders --partitions 3 --replication-factor 1
    kafka-topics $B --create --topic orders
    kafka-topics $B --create --if-not-exists --topic orders
    kafka-topics $B --create --topic pay.v1 --config cleanup.policy=compact,delete --config retention.ms=1000 --config segment.ms=5000
    kafka-topics $B -create --topic=placed --replica-assignment 1,1
    kafka-topics $B --create --topic wide --replication-factor 3
    kafka-topics $B --create --topic zero --partitions 0
    kafka-topics $B --create --topic many --partitions many
    kafka-topics $B --create --topic bad --config nonsense=1
    kafka-topics $B --create --topic bad --config retention.ms
    kafka-topics $B --create --topic a/b
    kafka-topics $B --create
    kafka-topics $B --list --command-config $DIR/client.properties
    kafka-topics $B --list --topic p.*
    kafka-topics $B --describe --exclude-internal
    kafka-topics $B --describe --topic orders,placed
    kafka-topics $B --desc
    kafka-topics $B --describe --topic missing
    kafka-topics $B --describe --topic missing --if-exists
    kafka-topics $B --describe --topic-id AAAAAAAAAAAAAAAAAAAAAw
    kafka-topics $B --describe --under-replicated-partitions
    kafka-topics $B --describe --at-min-isr-partitions --topic placed
    kafka-topics $B --describe --topics-with-overrides --topic pay.v1
    kafka-topics $B --alter --topic orders --partitions 5
    ! kafka-topics $B --describe --topic orders
    kafka-topics $B --alter --topic orders --partitions 2
    kafka-topics $B --alter --topic orders
    kafka-topics $B --list --if-not-exists
    kafka-topics $B --list --create
    kafka-topics $B --list --colour
    kafka-topics --list
    ~ kafka-topics --zookeeper localhost:2181 --list
    kafka-topics --help
    kafka-topics --version
    kafka-topics $B --delete --topic missing
    kafka-topics $B --delete --topic missing --if-exists
    kafka-topics $B --delete --topic orders|p.*
    ! kafka-topics $B --list`,

  'records and offsets': `
    ! kafka-topics $B --create --topic plain
    ! kafka-topics $B --create --topic keyed --partitions 12 --config message.timestamp.type=LogAppendTime
    kafka-console-producer $B --topic plain <<< one||three|
    kafka-console-producer $B --topic plain --compression-codec zstd --sync --reader-property parse.key=true --reader-property parse.headers=true --reader-property null.marker=NIL <<< a:1,b:NIL\tk\tfour|NIL\tNIL\tNIL|
    kafka-console-producer $B --topic keyed --property parse.key=true --property key.separator=: --producer-property acks=1 <<< a:1|b:2:2|a:3|
    kafka-console-producer $B --topic plain --reader-property parse.key=true <<< k\tsix|no key|
    kafka-console-producer $B --topic plain --producer.config $DIR/client.properties --reader-property parse.key=true --reader-property ignore.error=true <<< seven
    kafka-console-producer $B
    ! kafka-console-consumer $B --topic plain --partition 0 --offset earliest --max-messages 7 --formatter-property print.key=true --formatter-property print.headers=true
    kafka-console-consumer $B --topic plain --from-beginning --max-messages 7
    kafka-console-consumer $B --topic plain --partition 0 --offset 3 --max-messages 2 --property print.key=true --property print.headers=true --property print.offset=true --property print.partition=true --property print.timestamp=true
    kafka-console-consumer $B --topic plain --partition 0 --offset 4 --timeout-ms 1500 --formatter-property print.key=true --formatter-property key.separator=- --formatter-property null.literal=none
    kafka-console-consumer $B --include pl.* --from-beginning --max-messages 1 --consumer.config $DIR/client.properties --isolation-level read_committed
    kafka-console-consumer $B --topic keyed --partition 4 --from-beginning --max-messages 1 --formatter-property print.timestamp=true
    kafka-console-consumer $B --topic plain --partition 0 --offset 3 --max-messages 1 --value-deserializer org.apache.kafka.common.serialization.IntegerDeserializer
    kafka-console-consumer $B --topic plain --offset 1
    kafka-console-consumer $B --topic plain --partition 0 --offset first
    kafka-console-consumer $B --topic plain --partition 0 --group g
    kafka-console-consumer $B
    kafka-get-offsets $B --topic keyed
    kafka-get-offsets $B --topic plain --time earliest
    kafka-get-offsets $B --topic keyed --partitions 4,8 --time -1
    kafka-get-offsets $B --topic plain --time 99999999999999
    kafka-get-offsets $B --topic-partitions keyed:2-5,pl.*:0
    kafka-get-offsets $B --topic missing
    kafka-get-offsets $B --topic plain --time noon
    ! kafka-topics $B --delete --topic plain,keyed`,

  groups: `
    ! kafka-topics $B --create --topic orders --partitions 3
    ! kafka-console-producer $B --topic orders --reader-property parse.key=true <<< 1\ta|1\tb|1\tc|1\td|
    kafka-consumer-groups $B --reset-offsets --group billing --topic orders --to-earliest --execute
    kafka-console-consumer $B --topic orders --group billing --max-messages 3
    kafka-console-consumer $B --topic orders --group billing --max-messages 1 --command-property enable.auto.commit=false
    kafka-consumer-groups $B --describe --group billing
    kafka-consumer-groups $B --describe --group billing --state
    kafka-consumer-groups $B --describe --group billing --members
    kafka-consumer-groups $B --describe --group missing
    kafka-consumer-groups $B --reset-offsets --group billing --all-topics --shift-by -2 --dry-run
    kafka-consumer-groups $B --reset-offsets --group billing --topic orders:0,2 --to-offset 99 --dry-run --export
    kafka-consumer-groups $B --reset-offsets --group billing --topic orders:0 --to-datetime 2020-01-01T00:00:00.000 --dry-run
    kafka-consumer-groups $B --reset-offsets --group audit --from-file $DIR/offsets.csv --execute
    ~ kafka-consumer-groups $B --reset-offsets --group billing --topic orders --to-latest
    kafka-consumer-groups $B --reset-offsets --group billing --to-latest --execute
    kafka-consumer-groups $B --list --state
    kafka-consumer-groups $B --list --type classic --state empty
    ~ kafka-consumer-groups $B --list --state sleepy
    kafka-consumer-groups $B --delete-offsets --group billing --topic orders:1
    kafka-consumer-groups $B --delete-offsets --group missing --topic orders:1
    kafka-consumer-groups $B --describe --all-groups
    kafka-consumer-groups $B --describe
    kafka-consumer-groups $B
    kafka-consumer-groups $B --delete --group audit --group missing
    kafka-consumer-groups $B --delete --group billing
    ! kafka-topics $B --delete --topic orders`,

  configs: `
    ! kafka-topics $B --create --topic tuned
    kafka-configs $B --alter --entity-type broker-loggers --entity-name 1 --add-config odradek.replica=ERROR
    kafka-configs $B --describe --broker-logger 1
    kafka-configs $B --alter --entity-type topics --entity-name tuned --add-config retention.ms=5000,cleanup.policy=[compact,delete]
    kafka-configs $B --describe --entity-type topics --entity-name tuned
    kafka-configs $B --alter --topic tuned --add-config-file $DIR/topic.properties --delete-config cleanup.policy
    kafka-configs $B --describe --topic tuned --all
    kafka-configs $B --describe --entity-type topics
    kafka-configs $B --describe --topic missing
    ~ kafka-configs $B --alter --topic missing --add-config retention.ms=1
    ~ kafka-configs $B --alter --topic tuned --add-config nonsense=1
    kafka-configs $B --alter --topic tuned --delete-config flush.ms
    kafka-configs $B --alter --topic tuned
    kafka-configs $B --alter --entity-type topics --add-config retention.ms=1
    kafka-configs $B --describe
    kafka-configs $B --alter --entity-type brokers --entity-default --add-config log.retention.ms=90000000
    kafka-configs $B --alter --broker 1 --add-config log.retention.ms=80000000
    kafka-configs $B --describe --entity-type brokers
    kafka-configs $B --alter --broker 1 --delete-config log.retention.ms
    kafka-configs $B --alter --broker-defaults --delete-config log.retention.ms
    kafka-configs $B --describe --broker one
    kafka-configs $B --alter --entity-type users --entity-name alice --add-config SCRAM-SHA-256=[iterations=8192,password=secret]
    kafka-configs $B --alter --user alice --add-config SCRAM-SHA-512=[password=secret]
    kafka-configs $B --alter --user alice --add-config request_percentage=12.5,producer_byte_rate=1024,consumer_byte_rate=20000000
    kafka-configs $B --alter --entity-type users --entity-name alice --entity-type clients --entity-default --add-config producer_byte_rate=5
    kafka-configs $B --describe --entity-type users
    kafka-configs $B --describe --entity-type users --entity-type clients
    kafka-configs $B --describe --user bob
    kafka-configs $B --alter --user alice --add-config producer_byte_rate=fast
    kafka-configs $B --alter --user alice --delete-config SCRAM-SHA-256
    kafka-configs $B --alter --user alice --delete-config SCRAM-SHA-512
    kafka-configs $B --alter --user alice --delete-config producer_byte_rate,consumer_byte_rate,request_percentage
    kafka-configs $B --alter --user alice --client-defaults --delete-config producer_byte_rate
    kafka-configs $B --alter --group slow --add-config consumer.session.timeout.ms=50000
    kafka-configs $B --describe --group slow
    kafka-configs $B --alter --group slow --delete-config consumer.session.timeout.ms
    ! kafka-topics $B --delete --topic tuned`,

  acls: `
    kafka-acls $B --list
    kafka-acls $B --add --allow-principal User:alice --operation Read --operation Write --topic orders
    kafka-acls $B --add --allow-principal User:alice --operation Read --topic orders
    kafka-acls $B --add --allow-principal User:bob --producer --consumer --topic pay --group pay --resource-pattern-type prefixed
    kafka-acls $B --add --deny-principal User:eve --deny-host 10.0.0.1 --cluster
    kafka-acls $B --list
    kafka-acls $B --list --topic payments --resource-pattern-type match
    kafka-acls $B --list --principal User:eve
    kafka-acls $B --add --topic orders
    kafka-acls $B --add --allow-principal User:alice
    kafka-acls $B --add --allow-principal User:alice --consumer --topic orders
    kafka-acls $B --topic orders
    kafka-acls $B --remove --force --allow-principal User:alice --operation Write --topic orders
    ! kafka-acls $B --list --topic orders
    kafka-acls $B --remove --force --topic orders --cluster
    kafka-acls $B --remove --force --topic pay --group pay --resource-pattern-type any
    ! kafka-acls $B --list`,

  'cluster and storage': `
    kafka-broker-api-versions $B
    kafka-broker-api-versions --command-config $DIR/client.properties
    kafka-cluster cluster-id $B
    kafka-cluster cluster-id $B --config $DIR/client.properties
    kafka-cluster list-endpoints $B
    ~ kafka-cluster unregister $B --id 99
    kafka-storage random-uuid
    kafka-storage info -c $DIR/server.properties
    ~ kafka-storage format -c $DIR/server.properties
    kafka-storage format -t MkU3OEVBNTcwNTJENDM2Qk -c $DIR/server.properties
    kafka-storage format -t MkU3OEVBNTcwNTJENDM2Qk -c $DIR/server.properties
    kafka-storage format --ignore-formatted --cluster-id=MkU3OEVBNTcwNTJENDM2Qk --config $DIR/server.properties
    kafka-storage info -c $DIR/server.properties
    ! kafka-storage info -c $DIR/server.properties
    ~ kafka-storage format -t MkU3OEVBNTcwNTJENDM2Qk -c $DIR/dynamic.properties
    kafka-storage format -t MkU3OEVBNTcwNTJENDM2Qk -c $DIR/dynamic.properties --standalone`,
}

/** The command lines that are run while the group `readers` has a member that reads the topic `live`. */
export const LIVE_GROUP = `
  kafka-consumer-groups $B --list --state stable
  kafka-consumer-groups $B --describe --group readers
  kafka-consumer-groups $B --describe --group readers --members
  kafka-consumer-groups $B --describe --group readers --state
  kafka-consumer-groups $B --reset-offsets --group readers --topic live --to-earliest --execute
  kafka-consumer-groups $B --delete-offsets --group readers --topic live
  kafka-consumer-groups $B --delete --group readers`
