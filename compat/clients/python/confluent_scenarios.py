"""Scenarios for confluent-kafka."""

from collections.abc import Callable

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
    version,
)
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic

from records import CODECS, RECORDS, TIMESTAMP_MS, assert_codec
from runner import BOOTSTRAP, empty_batches, eventually_equal, numbered, restart_broker, scenario, unique

CLIENT = f"confluent-kafka {version()}"
ADMIN = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})


def new_topic(prefix: str, partitions: int = 1) -> str:
    topic = unique(prefix)
    ADMIN.create_topics([NewTopic(topic, partitions, 1)])[topic].result()
    return topic


def new_producer(**settings: object) -> Producer:
    config = {name.replace("_", "."): value for name, value in settings.items()}
    return Producer({"bootstrap.servers": BOOTSTRAP, "linger.ms": 0, "log_level": 0, **config})


def new_consumer(group: str, **settings: object) -> Consumer:
    config = {name.replace("_", "."): value for name, value in settings.items()}
    return Consumer({
        "bootstrap.servers": BOOTSTRAP,
        "group.id": group,
        "auto.offset.reset": "earliest",
        "fetch.wait.max.ms": 20,
        "heartbeat.interval.ms": 100,
        "log_level": 0,
        **config,
    })


def produce(topic: str, values: list[bytes], producer: Producer | None = None) -> None:
    """Sends the values to partition 0, and waits for the answers."""
    producer = producer or new_producer()
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(30) == 0


def poll(consumer: Consumer, count: int) -> list[Message]:
    """Polls until `count` messages have arrived."""
    messages: list[Message] = []
    while len(messages) < count:
        message = consumer.poll(0.1)
        if message and message.error():
            raise KafkaException(message.error())
        if message:
            messages.append(message)
    return messages


def read(topic: str, isolation: str) -> list[Message]:
    """Returns all messages of partition 0 that the isolation level shows."""
    consumer = new_consumer(unique("reader"), enable_partition_eof=True, isolation_level=isolation)
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    messages: list[Message] = []
    try:
        while True:
            message = consumer.poll(0.1)
            if message is None:
                continue
            if not message.error():
                messages.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                return messages
            else:
                raise KafkaException(message.error())
    finally:
        consumer.close()


def values(topic: str, isolation: str = "read_committed") -> list[bytes]:
    return [message.value() for message in read(topic, isolation)]


def eventually_committed(topic: str, expected: list[bytes]) -> None:
    """The broker writes the markers of a transaction after it has answered the producer."""
    eventually_equal(expected, lambda: values(topic))


def round_trip(codec: str) -> None:
    topic = new_topic("codec")
    producer = new_producer(compression_type=codec)
    for key, value, headers in RECORDS:
        producer.produce(topic, value, key, partition=0, headers=headers, timestamp=TIMESTAMP_MS)
    assert producer.flush(30) == 0
    messages = read(topic, "read_uncommitted")
    assert [(each.key(), each.value(), each.headers() or []) for each in messages] == RECORDS
    assert [each.offset() for each in messages] == list(range(len(RECORDS)))
    assert {each.timestamp()[1] for each in messages} == {TIMESTAMP_MS}
    assert_codec(topic, codec)


for each_codec in CODECS:
    scenario(f"{CLIENT}: produce and consume, {each_codec}", each_codec)(round_trip)


@scenario(f"{CLIENT}: an idempotent producer continues after a restart, once and in order")
def idempotence() -> None:
    topic = new_topic("idempotent")
    producer = new_producer(enable_idempotence=True, batch_num_messages=10)
    expected = numbered("v", 3000)
    produce(topic, expected[:1000], producer)
    for value in expected[1000:2000]:
        producer.produce(topic, value, partition=0)
    restart_broker("SIGKILL")
    produce(topic, expected[2000:], producer)
    assert values(topic) == expected


def group(strategy: str) -> None:
    topic = new_topic("shared", 4)
    name = unique("group")
    members = [new_consumer(name, partition_assignment_strategy=strategy) for _ in range(2)]
    for member in members:
        member.subscribe([topic])
    while [len(member.assignment()) for member in members] != [2, 2]:
        for member in members:
            member.poll(0.05)
    members.pop().close()
    while len(members[0].assignment()) != 4:
        members[0].poll(0.05)
    produce(topic, numbered("a", 5))
    assert [each.value() for each in poll(members[0], 5)] == numbered("a", 5)
    members.pop().close()
    produce(topic, numbered("b", 5))
    late = new_consumer(name)
    late.subscribe([topic])
    assert [each.value() for each in poll(late, 5)] == numbered("b", 5), "continues at the committed offsets"
    late.close()


for each_strategy in ["range", "cooperative-sticky"]:
    scenario(f"{CLIENT}: groups, two members, then one, with {each_strategy}", each_strategy)(group)


@scenario(f"{CLIENT}: admin, topics, configurations and groups")
def admin() -> None:
    topic = new_topic("admin", 2)
    try:
        ADMIN.create_topics([NewTopic(topic, 2, 1)])[topic].result()
        raise AssertionError("the topic was created twice")
    except KafkaException as error:
        assert error.args[0].code() == KafkaError.TOPIC_ALREADY_EXISTS, error
    ADMIN.create_partitions([NewPartitions(topic, 3)])[topic].result()
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[
        ConfigEntry("retention.ms", "86400000", incremental_operation=AlterConfigOpType.SET),
    ])
    ADMIN.incremental_alter_configs([resource])[resource].result()
    assert ADMIN.describe_configs([resource])[resource].result()["retention.ms"].value == "86400000"
    assert len(ADMIN.list_topics(topic).topics[topic].partitions) == 3

    name = unique("group")
    consumer = new_consumer(name)
    consumer.subscribe([topic])
    produce(topic, [b"value"])
    poll(consumer, 1)
    consumer.close()
    assert name in [each.group_id for each in ADMIN.list_consumer_groups().result().valid]
    offsets = ADMIN.list_consumer_group_offsets([ConsumerGroupTopicPartitions(name)])[name].result()
    assert [each.offset for each in offsets.topic_partitions if each.partition == 0] == [1]
    ADMIN.delete_consumer_groups([name])[name].result()
    ADMIN.delete_topics([topic])[topic].result()


def new_transactional_producer(name: str, **settings: object) -> Producer:
    producer = new_producer(transactional_id=name, **settings)
    producer.init_transactions(30)
    return producer


@scenario(f"{CLIENT}: transactions, commit and abort, with read_committed and read_uncommitted")
def isolation() -> None:
    topic = new_topic("isolation")
    producer = new_transactional_producer(unique("id"))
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
    source, target, name = new_topic("from"), new_topic("to"), unique("copy")
    produce(source, numbered("v", 10))
    producer = new_transactional_producer(unique("id"))

    def copy_five(consumer: Consumer) -> None:
        messages = poll(consumer, 5)
        producer.begin_transaction()
        produce(target, [each.value() for each in messages], producer)
        offsets = [TopicPartition(source, 0, messages[-1].offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())

    consumer = new_consumer(name, enable_auto_commit=False)
    consumer.subscribe([source])
    copy_five(consumer)
    producer.commit_transaction()
    copy_five(consumer)
    producer.abort_transaction()
    consumer.close()
    # The next consumer reads the messages of the aborted transaction again.
    consumer = new_consumer(name, enable_auto_commit=False)
    consumer.subscribe([source])
    copy_five(consumer)
    producer.commit_transaction()
    assert consumer.committed([TopicPartition(source, 0)], 30)[0].offset == 10
    consumer.close()
    eventually_committed(target, numbered("v", 10))


def refused(commit: Callable[[], None]) -> KafkaError:
    """Returns the error of a commit, which must be fatal for the producer."""
    try:
        commit()
    except KafkaException as error:
        assert error.args[0].fatal(), error
        return error.args[0]
    raise AssertionError("the transaction was committed")


@scenario(f"{CLIENT}: transactions, a second producer with the same id fences the first")
def fencing() -> None:
    topic, name = new_topic("fencing"), unique("id")
    first = new_transactional_producer(name)
    first.begin_transaction()
    produce(topic, [b"of the first"], first)
    second = new_transactional_producer(name)
    assert refused(first.commit_transaction).code() == KafkaError._FENCED
    second.begin_transaction()
    produce(topic, [b"of the second"], second)
    second.commit_transaction()
    eventually_committed(topic, [b"of the second"])


@scenario(f"{CLIENT}: transactions, an open transaction is aborted after its timeout")
def timeout() -> None:
    topic, name = new_topic("timeout"), unique("id")
    producer = new_transactional_producer(name, transaction_timeout_ms=2000)
    producer.begin_transaction()
    produce(topic, [b"late"], producer)
    produce(topic, [b"without a transaction"])
    assert values(topic) == [], "values behind an open transaction"
    eventually_committed(topic, [b"without a transaction"])
    assert refused(producer.commit_transaction).code() == KafkaError._FENCED
    producer = new_transactional_producer(name)
    producer.begin_transaction()
    produce(topic, [b"again"], producer)
    producer.commit_transaction()
    eventually_committed(topic, [b"without a transaction", b"again"])


@scenario(f"{CLIENT}: transactions, an open transaction continues after a restart")
def restart() -> None:
    topic = new_topic("restart")
    producer = new_transactional_producer(unique("id"))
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
