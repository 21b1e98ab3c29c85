"""Scenarios for kafka-python."""

from collections.abc import Callable

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType
from kafka.consumer.fetcher import ConsumerRecord
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.errors import ProducerFencedError, TopicAlreadyExistsError
from kafka.version import __version__

from records import CODECS, RECORDS, TIMESTAMP_MS, assert_codec
from runner import BOOTSTRAP, empty_batches, eventually_equal, numbered, restart_broker, scenario, unique

CLIENT = f"kafka-python {__version__}"


def new_topic(prefix: str, partitions: int = 1) -> str:
    topic = unique(prefix)
    with KafkaAdminClient(bootstrap_servers=BOOTSTRAP) as admin:
        admin.create_topics({topic: {"num_partitions": partitions}}, wait_for_metadata=True)
    return topic


def new_producer(**settings: object) -> KafkaProducer:
    return KafkaProducer(bootstrap_servers=BOOTSTRAP, reconnect_backoff_max_ms=1000, **settings)


def new_consumer(*topics: str, **settings: object) -> KafkaConsumer:
    return KafkaConsumer(
        *topics, bootstrap_servers=BOOTSTRAP, auto_offset_reset="earliest", fetch_max_wait_ms=20,
        heartbeat_interval_ms=100, **settings,
    )


def produce(topic: str, values: list[bytes], producer: KafkaProducer | None = None) -> None:
    """Sends the values to partition 0, and waits for the answers."""
    if producer is None:
        with new_producer() as producer:
            return produce(topic, values, producer)
    for answer in [producer.send(topic, value, partition=0) for value in values]:
        answer.get(30)


def read(topic: str, isolation: str) -> list[ConsumerRecord]:
    """Returns all records of partition 0 that the isolation level shows."""
    partition = TopicPartition(topic, 0)
    records: list[ConsumerRecord] = []
    with new_consumer(isolation_level=isolation) as consumer:
        consumer.assign([partition])
        end = consumer.end_offsets([partition])[partition]
        while consumer.position(partition) < end:
            records += consumer.poll(100).get(partition, [])
    return records


def values(topic: str, isolation: str = "read_committed") -> list[bytes]:
    return [record.value for record in read(topic, isolation)]


def eventually_committed(topic: str, expected: list[bytes]) -> None:
    """The broker writes the markers of a transaction after it has answered the producer."""
    eventually_equal(expected, lambda: values(topic))


def round_trip(codec: str) -> None:
    topic = new_topic("codec")
    with new_producer(compression_type=None if codec == "none" else codec) as producer:
        for key, value, headers in RECORDS:
            producer.send(topic, value, key, headers, 0, TIMESTAMP_MS)
    records = read(topic, "read_uncommitted")
    assert [(each.key, each.value, each.headers) for each in records] == RECORDS
    assert [each.offset for each in records] == list(range(len(RECORDS)))
    assert {each.timestamp for each in records} == {TIMESTAMP_MS}
    assert_codec(topic, codec)


for each_codec in CODECS:
    scenario(f"{CLIENT}: produce and consume, {each_codec}", each_codec)(round_trip)


@scenario(f"{CLIENT}: an idempotent producer continues after a restart, once and in order")
def idempotence() -> None:
    topic = new_topic("idempotent")
    expected = numbered("v", 900)
    with new_producer(batch_size=200) as producer:
        produce(topic, expected[:300], producer)
        for value in expected[300:600]:
            producer.send(topic, value, partition=0)
        restart_broker("SIGKILL")
        produce(topic, expected[600:], producer)
    assert values(topic) == expected


def group(assignor: type) -> None:
    topic = new_topic("shared", 4)
    settings = {"group_id": unique("group"), "partition_assignment_strategy": [assignor]}
    members = [new_consumer(topic, **settings) for _ in range(2)]
    # A leader that learns of the topic after its join joins again, and kafka-python drops that assignment if it arrives
    # between two polls. It does so with Apache Kafka too.
    for member in members:
        member.partitions_for_topic(topic)
    while [len(member.assignment()) for member in members] != [2, 2]:
        for member in members:
            member.poll(50)
    members.pop().close()
    while len(members[0].assignment()) != 4:
        members[0].poll(50)
    produce(topic, numbered("a", 5))
    assert [next(members[0]).value for _ in range(5)] == numbered("a", 5)
    members.pop().close()
    produce(topic, numbered("b", 5))
    with new_consumer(topic, **settings) as late:
        assert [next(late).value for _ in range(5)] == numbered("b", 5), "continues at the committed offsets"


for each_assignor in [RangePartitionAssignor, CooperativeStickyAssignor]:
    scenario(f"{CLIENT}: groups, two members, then one, with {each_assignor.name}", each_assignor)(group)


@scenario(f"{CLIENT}: admin, topics, configurations and groups")
def admin_calls() -> None:
    topic, name = new_topic("admin", 2), unique("group")
    partition = TopicPartition(topic, 0)
    with KafkaAdminClient(bootstrap_servers=BOOTSTRAP) as admin:
        try:
            admin.create_topics([topic])
            raise AssertionError("the topic was created twice")
        except TopicAlreadyExistsError:
            pass
        admin.create_partitions({topic: 3})
        [described] = admin.describe_topics([topic])
        assert len(described["partitions"]) == 3
        admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "86400000"})])
        configs = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, topic)])["topic"][topic]
        assert {key: config["value"] for key, config in configs.items()} == {"retention.ms": "86400000"}

        produce(topic, numbered("v", 5))
        with new_consumer(topic, group_id=name) as consumer:
            next(consumer)
        assert name in [each["group_id"] for each in admin.list_groups()]
        assert admin.list_group_offsets(name)[name][partition].offset == 1
        assert admin.delete_groups([name]) == {name: "OK"}
        admin.delete_records({partition: 3})
        assert values(topic) == [b"v3", b"v4"]
        admin.delete_topics([topic])


def new_transactional_producer(name: str, **settings: object) -> KafkaProducer:
    producer = new_producer(transactional_id=name, **settings)
    producer.init_transactions()
    return producer


@scenario(f"{CLIENT}: transactions, commit and abort, with read_committed and read_uncommitted")
def isolation() -> None:
    topic = new_topic("isolation")
    with new_transactional_producer(unique("id")) as producer:
        producer.begin_transaction()
        produce(topic, [b"committed"], producer)
        assert values(topic, "read_uncommitted") == [b"committed"]
        assert values(topic) == []
        producer.commit_transaction()
        producer.begin_transaction()
        produce(topic, [b"aborted"], producer)
        producer.abort_transaction()
        producer.begin_transaction()
        produce(topic, [b"last"], producer)
        producer.commit_transaction()
    eventually_committed(topic, [b"committed", b"last"])
    assert values(topic, "read_uncommitted") == [b"committed", b"aborted", b"last"]


@scenario(f"{CLIENT}: transactions, copy a topic, with the offsets in the transaction")
def copy() -> None:
    source, target = new_topic("from"), new_topic("to")
    partition = TopicPartition(source, 0)
    settings = {"group_id": unique("copy"), "enable_auto_commit": False, "isolation_level": "read_committed"}
    produce(source, numbered("v", 10))

    def copy_five(consumer: KafkaConsumer, producer: KafkaProducer) -> None:
        records = [next(consumer) for _ in range(5)]
        producer.begin_transaction()
        produce(target, [record.value for record in records], producer)
        offsets = {partition: OffsetAndMetadata(records[-1].offset + 1, "", -1)}
        producer.send_offsets_to_transaction(offsets, consumer.group_metadata())

    with new_transactional_producer(unique("id")) as producer:
        with new_consumer(source, **settings) as consumer:
            copy_five(consumer, producer)
            producer.commit_transaction()
            copy_five(consumer, producer)
            producer.abort_transaction()
        # The next consumer reads the records of the aborted transaction again.
        with new_consumer(source, **settings) as consumer:
            copy_five(consumer, producer)
            producer.commit_transaction()
            assert consumer.committed(partition) == 10
    eventually_committed(target, numbered("v", 10))


def assert_fenced(commit: Callable[[], None]) -> None:
    try:
        commit()
    except ProducerFencedError:
        return
    raise AssertionError("the transaction was committed")


@scenario(f"{CLIENT}: transactions, a second producer with the same id fences the first")
def fencing() -> None:
    topic, name = new_topic("fencing"), unique("id")
    with new_transactional_producer(name) as first:
        first.begin_transaction()
        produce(topic, [b"of the first"], first)
        with new_transactional_producer(name) as second:
            assert_fenced(first.commit_transaction)
            second.begin_transaction()
            produce(topic, [b"of the second"], second)
            second.commit_transaction()
    eventually_committed(topic, [b"of the second"])


@scenario(f"{CLIENT}: transactions, an open transaction is aborted after its timeout")
def timeout() -> None:
    topic, name = new_topic("timeout"), unique("id")
    with new_transactional_producer(name, transaction_timeout_ms=2000) as producer:
        producer.begin_transaction()
        produce(topic, [b"late"], producer)
        produce(topic, [b"without a transaction"])
        assert values(topic) == [], "values behind an open transaction"
        eventually_committed(topic, [b"without a transaction"])
        assert_fenced(producer.commit_transaction)
    with new_transactional_producer(name) as producer:
        producer.begin_transaction()
        produce(topic, [b"again"], producer)
        producer.commit_transaction()
    eventually_committed(topic, [b"without a transaction", b"again"])


@scenario(f"{CLIENT}: transactions, an open transaction continues after a restart")
def restart() -> None:
    topic = new_topic("restart")
    with new_transactional_producer(unique("id")) as producer:
        producer.begin_transaction()
        produce(topic, [b"before"], producer)
        restart_broker("SIGKILL")
        produce(topic, [b"after"], producer)
        producer.commit_transaction()
    eventually_committed(topic, [b"before", b"after"])


@scenario(f"{CLIENT}: reads a compacted log with many empty batches to its end")
def compacted() -> None:
    for topic, level, expected in empty_batches():
        found = values(topic, level)
        assert found == expected, f"{level}: {found} instead of {expected}"
