//! The client of ../scenarios.js. Its arguments are a command, the bootstrap servers, and the command's own arguments.
//! A command panics if its result is wrong.
use futures_executor::block_on;
use rdkafka::admin::{AdminClient, AdminOptions, AlterConfig, NewPartitions, NewTopic};
use rdkafka::admin::{ResourceSpecifier, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::{Header, Headers, OwnedHeaders, OwnedMessage};
use rdkafka::producer::{FutureProducer, FutureRecord, Producer};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};
use std::thread::{JoinHandle, spawn};
use std::time::Duration;

const POLL: Duration = Duration::from_millis(100);
const LIMIT: Duration = Duration::from_secs(60);

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &args[2]);
    match args[1].as_str() {
        "records" => records(&config, &args[3]),
        "produce" => produce(&config),
        "consume" => consume(&config, &args[3]),
        "read" => read(&config, &args[3], &args[4]),
        "transactions" => transactions(&config),
        "admin" => admin(&config),
        other => panic!("there is no command {other}"),
    }
}

fn producer_of(config: &ClientConfig, key: &str, value: &str) -> FutureProducer {
    config.clone().set("enable.idempotence", "true").set(key, value).create().unwrap()
}

fn member_of(config: &ClientConfig, group: &str, topic: &str) -> BaseConsumer {
    let mut config = config.clone();
    config.set("group.id", group).set("auto.offset.reset", "earliest").set("enable.auto.commit", "false");
    let consumer: BaseConsumer = config.set("check.crcs", "true").create().unwrap();
    consumer.subscribe(&[topic]).unwrap();
    consumer
}

/// Sends all records at once, and waits until each is acknowledged.
fn send<'a>(producer: &FutureProducer, records: impl IntoIterator<Item = FutureRecord<'a, str, str>>) {
    let deliveries: Vec<_> = records.into_iter().map(|record| producer.send_result(record).unwrap()).collect();
    for delivery in deliveries {
        block_on(delivery).unwrap().unwrap();
    }
}

fn take(consumer: &BaseConsumer, count: usize) -> Vec<OwnedMessage> {
    consumer.iter().take(count).map(|message| message.unwrap().detach()).collect()
}

fn value_of(message: &impl Message) -> &str {
    message.payload_view().unwrap().unwrap()
}

/// Returns a thread that finishes when standard input is closed.
fn end_of_input() -> JoinHandle<usize> {
    spawn(|| std::io::stdin().lines().count())
}

/// Writes 100 records and a tombstone to the topic that is named after the codec, and reads them back.
fn records(config: &ClientConfig, codec: &str) {
    let keys: Vec<String> = (0..100).map(|number| format!("klíč-{number}")).collect();
    let values: Vec<String> = keys.iter().map(|key| key.repeat(50)).collect();
    let headers_of = |key| [Header { key: "trace", value: Some(key) }, Header { key: "empty", value: None }];
    let producer = producer_of(config, "compression.type", codec);
    let records = keys.iter().zip(&values).map(|(key, value)| {
        let headers = headers_of(key.as_bytes()).into_iter().fold(OwnedHeaders::new(), OwnedHeaders::insert);
        FutureRecord::to(codec).key(key.as_str()).payload(value.as_str()).headers(headers)
    });
    send(&producer, records.chain([FutureRecord::to(codec).key("deleted")]));

    let read = take(&member_of(config, codec, codec), keys.len() + 1);
    for (index, key) in keys.iter().enumerate() {
        let message = &read[index];
        assert_eq!((message.offset(), message.key()), (index as i64, Some(key.as_bytes())));
        assert_eq!(value_of(message), values[index]);
        assert_eq!(message.headers().unwrap().iter().collect::<Vec<_>>(), headers_of(key.as_bytes()));
    }
    let tombstone = &read[keys.len()];
    assert_eq!((tombstone.key(), tombstone.payload()), (Some("deleted".as_bytes()), None));
}

/// Writes rising numbers to `events` until standard input is closed, and prints how many are acknowledged.
fn produce(config: &ClientConfig) {
    // With more requests in flight, librdkafka itself can double a record when a leader changes.
    let producer = producer_of(config, "max.in.flight", "1");
    let end = end_of_input();
    let mut sent = 0;
    while !end.is_finished() {
        let numbers: Vec<String> = (sent..sent + 20).map(|number| number.to_string()).collect();
        send(
            &producer,
            numbers.iter().map(|text| FutureRecord::to("events").key(text.as_str()).payload(text.as_str())),
        );
        sent += numbers.len();
        println!("{sent}");
    }
}

/// Prints the values of `events` until standard input is closed. Then it commits, and leaves its group.
fn consume(config: &ClientConfig, protocol: &str) {
    let consumer = member_of(config.clone().set("group.protocol", protocol), "readers", "events");
    let end = end_of_input();
    while !end.is_finished() {
        match consumer.poll(POLL) {
            Some(Ok(message)) => println!("{}", value_of(&message)),
            // The crate also reports each lost connection here.
            Some(Err(error)) => eprintln!("{error}"),
            None => {}
        }
    }
    consumer.commit_consumer_state(CommitMode::Sync).unwrap();
}

/// Prints the values of a topic with one partition, up to its end.
fn read(config: &ClientConfig, topic: &str, level: &str) {
    let consumer =
        member_of(config.clone().set("isolation.level", level).set("enable.partition.eof", "true"), level, topic);
    for message in consumer.iter().take_while(|message| !matches!(message, Err(KafkaError::PartitionEOF(_)))) {
        println!("{}", value_of(&message.unwrap()));
    }
}

/// Copies `orders` to `invoices` in a transaction that is aborted, and then in one that is committed.
fn transactions(config: &ClientConfig) {
    send(&producer_of(config, "acks", "all"), [FutureRecord::to("orders").payload("order")]);
    let consumer = member_of(config, "billing", "orders");
    assert_eq!(value_of(&take(&consumer, 1)[0]), "order");
    let committed = || consumer.committed(LIMIT).unwrap().find_partition("orders", 0).unwrap().offset();
    let producer = producer_of(config, "transactional.id", "billing");
    producer.init_transactions(LIMIT).unwrap();
    let write = |value: &str| {
        producer.begin_transaction().unwrap();
        send(&producer, [FutureRecord::to("invoices").payload(value)]);
        let (position, group) = (consumer.position().unwrap(), consumer.group_metadata().unwrap());
        producer.send_offsets_to_transaction(&position, &group, LIMIT).unwrap();
    };

    write("aborted");
    producer.abort_transaction(LIMIT).unwrap();
    assert_eq!(committed(), Offset::Invalid);
    write("committed");
    producer.commit_transaction(LIMIT).unwrap();
    assert_eq!(committed(), Offset::Offset(1));

    for (level, first) in [("read_committed", "committed"), ("read_uncommitted", "aborted")] {
        let reader = member_of(config.clone().set("isolation.level", level), level, "invoices");
        assert_eq!(value_of(&take(&reader, 1)[0]), first);
    }
}

/// A broker learns of a change a moment after the controller has answered. The scenario's time limit ends the wait.
fn until(is_so: impl Fn() -> bool) {
    while !is_so() {
        std::thread::sleep(POLL);
    }
}

fn admin(config: &ClientConfig) {
    let admin: AdminClient<DefaultClientContext> = config.create().unwrap();
    let options = AdminOptions::new().operation_timeout(Some(LIMIT));
    let resource = ResourceSpecifier::Topic("audit");
    let in_sync = || -> Vec<usize> {
        let metadata = admin.inner().fetch_metadata(None, LIMIT).unwrap();
        let topics = metadata.topics().iter().filter(|topic| topic.name() == "audit");
        topics.flat_map(|topic| topic.partitions()).map(|partition| partition.isr().len()).collect()
    };
    let has_retention = |value| {
        let described = block_on(admin.describe_configs([&resource], &options)).unwrap().remove(0);
        described.is_ok_and(|all| all.get("retention.ms").is_some_and(|entry| entry.value.as_deref() == Some(value)))
    };

    let topic = NewTopic::new("audit", 2, TopicReplication::Fixed(3)).set("retention.ms", "3600000");
    let create = || block_on(admin.create_topics([&topic], &options)).unwrap().remove(0);
    create().unwrap();
    assert_eq!(create().unwrap_err().1, RDKafkaErrorCode::TopicAlreadyExists);
    until(|| in_sync() == [3, 3] && has_retention("3600000"));

    let change = AlterConfig::new(resource).set("retention.ms", "7200000");
    block_on(admin.alter_configs([&change], &options)).unwrap().remove(0).unwrap();
    block_on(admin.create_partitions([&NewPartitions::new("audit", 3)], &options)).unwrap().remove(0).unwrap();
    until(|| in_sync() == [3, 3, 3] && has_retention("7200000"));

    let values = ["deleted", "kept"];
    send(
        &producer_of(config, "acks", "all"),
        values.map(|value| FutureRecord::to("audit").partition(0).payload(value)),
    );
    let mut before = TopicPartitionList::new();
    before.add_partition_offset("audit", 0, Offset::Offset(1)).unwrap();
    let starts = block_on(admin.delete_records(&before, &options)).unwrap();
    assert_eq!(starts.find_partition("audit", 0).unwrap().offset(), Offset::Offset(1));

    let consumer = member_of(config, "auditors", "audit");
    assert_eq!(value_of(&take(&consumer, 1)[0]), "kept");
    consumer.commit_consumer_state(CommitMode::Sync).unwrap();
    let delete_group = || block_on(admin.delete_groups(&["auditors"], &options)).unwrap().remove(0);
    assert_eq!(delete_group().unwrap_err().1, RDKafkaErrorCode::NonEmptyGroup);
    drop(consumer);
    until(|| delete_group().is_ok());

    block_on(admin.delete_topics(&["audit"], &options)).unwrap().remove(0).unwrap();
    until(|| in_sync().is_empty());
}
