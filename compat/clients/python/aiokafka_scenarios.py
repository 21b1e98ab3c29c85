"""Scenarios for aiokafka."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRecord, TopicPartition, __version__
from aiokafka.admin import AIOKafkaAdminClient, NewPartitions, NewTopic, RecordsToDelete
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
from aiokafka.errors import ProducerFenced, TopicAlreadyExistsError, for_code

from records import CODECS, RECORDS, TIMESTAMP_MS, assert_codec
from runner import BOOTSTRAP, empty_batches, numbered, restart_broker, scenario, unique

CLIENT = f"aiokafka {__version__}"


@asynccontextmanager
async def new_admin() -> AsyncIterator[AIOKafkaAdminClient]:
    admin = AIOKafkaAdminClient(bootstrap_servers=BOOTSTRAP)
    await admin.start()
    try:
        yield admin
    finally:
        await admin.close()


async def create(admin: AIOKafkaAdminClient, topic: str, partitions: int) -> None:
    """The admin client returns errors instead of raising them."""
    response = await admin.create_topics([NewTopic(topic, partitions, 1)])
    [(_, code, message)] = response.topic_errors
    if code:
        raise for_code(code)(message)


async def new_topic(prefix: str, partitions: int = 1) -> str:
    topic = unique(prefix)
    async with new_admin() as admin:
        await create(admin, topic, partitions)
    return topic


def new_producer(**settings: object) -> AIOKafkaProducer:
    return AIOKafkaProducer(bootstrap_servers=BOOTSTRAP, **settings)


def new_consumer(*topics: str, **settings: object) -> AIOKafkaConsumer:
    return AIOKafkaConsumer(
        *topics, bootstrap_servers=BOOTSTRAP, auto_offset_reset="earliest", fetch_max_wait_ms=20,
        heartbeat_interval_ms=100, **settings,
    )


async def produce(topic: str, values: list[bytes], producer: AIOKafkaProducer | None = None) -> None:
    """Sends the values to partition 0, and waits for the answers."""
    if producer is None:
        async with new_producer() as producer:
            return await produce(topic, values, producer)
    answers = [await producer.send(topic, value, partition=0) for value in values]
    await asyncio.gather(*answers)


async def read(topic: str, isolation: str) -> list[ConsumerRecord]:
    """Returns all records of partition 0 that the isolation level shows."""
    partition = TopicPartition(topic, 0)
    records: list[ConsumerRecord] = []
    async with new_consumer(isolation_level=isolation) as consumer:
        consumer.assign([partition])
        end = (await consumer.end_offsets([partition]))[partition]
        while await consumer.position(partition) < end:
            records += (await consumer.getmany(partition, timeout_ms=100)).get(partition, [])
    return records


async def values(topic: str, isolation: str = "read_committed") -> list[bytes]:
    return [record.value for record in await read(topic, isolation)]


async def eventually_committed(topic: str, expected: list[bytes]) -> None:
    """The broker writes the markers of a transaction after it has answered the producer."""
    async with asyncio.timeout(30):
        while await values(topic) != expected:
            await asyncio.sleep(0.02)


async def round_trip(codec: str) -> None:
    topic = await new_topic("codec")
    async with new_producer(compression_type=None if codec == "none" else codec) as producer:
        for key, value, headers in RECORDS:
            await producer.send(topic, value, key, partition=0, headers=headers, timestamp_ms=TIMESTAMP_MS)
    records = await read(topic, "read_uncommitted")
    assert [(each.key, each.value, list(each.headers)) for each in records] == RECORDS
    assert [each.offset for each in records] == list(range(len(RECORDS)))
    assert {each.timestamp for each in records} == {TIMESTAMP_MS}
    assert_codec(topic, codec)


for each_codec in CODECS:
    scenario(f"{CLIENT}: produce and consume, {each_codec}", each_codec)(round_trip)


@scenario(f"{CLIENT}: an idempotent producer continues after a restart, once and in order")
async def idempotence() -> None:
    topic = await new_topic("idempotent")
    expected = numbered("v", 900)
    async with new_producer(enable_idempotence=True, max_batch_size=200) as producer:
        await produce(topic, expected[:300], producer)
        during = asyncio.create_task(produce(topic, expected[300:], producer))
        await asyncio.to_thread(restart_broker, "SIGKILL")
        await during
    assert await values(topic) == expected


async def group(assignor: type) -> None:
    topic = await new_topic("shared", 4)
    name = unique("group")
    settings = {"group_id": name, "partition_assignment_strategy": [assignor]}
    async with new_consumer(topic, **settings) as first:
        async with new_consumer(topic, **settings) as second:
            while (len(first.assignment()), len(second.assignment())) != (2, 2):
                await asyncio.sleep(0.02)
        while len(first.assignment()) != 4:
            await asyncio.sleep(0.02)
        await produce(topic, numbered("a", 5))
        assert [(await first.getone()).value for _ in range(5)] == numbered("a", 5)
    await produce(topic, numbered("b", 5))
    async with new_consumer(topic, **settings) as late:
        found = [(await late.getone()).value for _ in range(5)]
    assert found == numbered("b", 5), "continues at the committed offsets"


for each_assignor in [RangePartitionAssignor, StickyPartitionAssignor]:
    scenario(f"{CLIENT}: groups, two members, then one, with {each_assignor.name}", each_assignor)(group)


@scenario(f"{CLIENT}: admin, topics, configurations and groups")
async def admin_calls() -> None:
    topic, name = unique("admin"), unique("group")
    partition = TopicPartition(topic, 0)
    async with new_admin() as admin:
        await create(admin, topic, 2)
        try:
            await create(admin, topic, 2)
            raise AssertionError("the topic was created twice")
        except TopicAlreadyExistsError:
            pass
        await admin.create_partitions({topic: NewPartitions(3)})
        [described] = await admin.describe_topics([topic])
        assert len(described["partitions"]) == 3
        await admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": "86400000"})])
        resource = ConfigResource(ConfigResourceType.TOPIC, topic, {"retention.ms": None})
        [response] = await admin.describe_configs([resource])
        [(_, _, _, _, entries)] = response.resources
        assert [entry[:2] for entry in entries] == [("retention.ms", "86400000")]

        await produce(topic, numbered("v", 5))
        async with new_consumer(topic, group_id=name) as consumer:
            await consumer.getone()
        assert (name, "consumer") in [tuple(each[:2]) for each in await admin.list_consumer_groups()]
        assert (await admin.list_consumer_group_offsets(name))[partition].offset == 1
        await admin.delete_records({partition: RecordsToDelete(before_offset=3)})
        assert await values(topic) == [b"v3", b"v4"]
        await admin.delete_topics([topic])


@scenario(f"{CLIENT}: transactions, commit and abort, with read_committed and read_uncommitted")
async def isolation() -> None:
    topic = await new_topic("isolation")
    async with new_producer(transactional_id=unique("id")) as producer:
        async with producer.transaction():
            await produce(topic, [b"committed"], producer)
            assert await values(topic, "read_uncommitted") == [b"committed"]
            assert await values(topic) == []
        await producer.begin_transaction()
        await produce(topic, [b"aborted"], producer)
        await producer.abort_transaction()
        async with producer.transaction():
            await produce(topic, [b"last"], producer)
    await eventually_committed(topic, [b"committed", b"last"])
    assert await values(topic, "read_uncommitted") == [b"committed", b"aborted", b"last"]


@scenario(f"{CLIENT}: transactions, copy a topic, with the offsets in the transaction")
async def copy() -> None:
    source, target, name = await new_topic("from"), await new_topic("to"), unique("copy")
    settings = {"group_id": name, "enable_auto_commit": False}
    await produce(source, numbered("v", 10))

    async def copy_five(consumer: AIOKafkaConsumer, producer: AIOKafkaProducer) -> None:
        records = [await consumer.getone() for _ in range(5)]
        await produce(target, [record.value for record in records], producer)
        await producer.send_offsets_to_transaction({TopicPartition(source, 0): records[-1].offset + 1}, name)

    async with new_producer(transactional_id=unique("id")) as producer:
        async with new_consumer(source, **settings) as consumer:
            async with producer.transaction():
                await copy_five(consumer, producer)
            await producer.begin_transaction()
            await copy_five(consumer, producer)
            await producer.abort_transaction()
        # The next consumer reads the records of the aborted transaction again.
        async with new_consumer(source, **settings) as consumer:
            async with producer.transaction():
                await copy_five(consumer, producer)
    await eventually_committed(target, numbered("v", 10))


async def assert_fenced(producer: AIOKafkaProducer) -> None:
    try:
        await producer.commit_transaction()
    except ProducerFenced:
        return
    raise AssertionError("the transaction was committed")


@scenario(f"{CLIENT}: transactions, a second producer with the same id fences the first")
async def fencing() -> None:
    topic, name = await new_topic("fencing"), unique("id")
    async with new_producer(transactional_id=name) as first:
        await first.begin_transaction()
        await produce(topic, [b"of the first"], first)
        async with new_producer(transactional_id=name) as second:
            await assert_fenced(first)
            async with second.transaction():
                await produce(topic, [b"of the second"], second)
    await eventually_committed(topic, [b"of the second"])


@scenario(f"{CLIENT}: transactions, an open transaction is aborted after its timeout")
async def timeout() -> None:
    topic, name = await new_topic("timeout"), unique("id")
    async with new_producer(transactional_id=name, transaction_timeout_ms=2000) as producer:
        await producer.begin_transaction()
        await produce(topic, [b"late"], producer)
        await produce(topic, [b"without a transaction"])
        assert await values(topic) == [], "values behind an open transaction"
        await eventually_committed(topic, [b"without a transaction"])
        await assert_fenced(producer)
    async with new_producer(transactional_id=name) as producer, producer.transaction():
        await produce(topic, [b"again"], producer)
    await eventually_committed(topic, [b"without a transaction", b"again"])


@scenario(f"{CLIENT}: transactions, an open transaction continues after a restart")
async def restart() -> None:
    topic = await new_topic("restart")
    async with new_producer(transactional_id=unique("id")) as producer, producer.transaction():
        await produce(topic, [b"before"], producer)
        await asyncio.to_thread(restart_broker, "SIGKILL")
        await produce(topic, [b"after"], producer)
    await eventually_committed(topic, [b"before", b"after"])


@scenario(f"{CLIENT}: reads a compacted log with many empty batches to its end")
async def compacted() -> None:
    for topic, level, expected in empty_batches():
        found = await values(topic, level)
        assert found == expected, f"{level}: {found} instead of {expected}"
