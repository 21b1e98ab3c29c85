"""The service of services.js on the clients for Python."""

import asyncio
import sys
import time

library, bootstrap, variant = sys.argv[1:]
HANDLER_SECONDS = 0.3


def judge(order):
    if order == b"broken":
        raise TypeError("the handler has failed")
    return order != b"cancelled"


def is_billed(order):
    time.sleep(HANDLER_SECONDS)
    return judge(order)


async def is_billed_async(order):
    await asyncio.sleep(HANDLER_SECONDS)
    return judge(order)


def confluent():
    from confluent_kafka import Consumer, Producer

    servers = {"bootstrap.servers": bootstrap}
    commits = {"auto.commit.interval.ms": 100, "enable.auto.offset.store": variant == "early"}
    group = {"group.id": "billing", "group.protocol": "consumer" if variant == "KIP-848" else "classic"}
    consumer, producer = Consumer(servers | commits | group), Producer(servers)
    consumer.subscribe(["orders"])
    try:
        while True:
            message = consumer.poll(0.1)
            if message is None or message.error():
                continue
            if is_billed(message.value()):
                producer.produce("invoices", message.value())
                producer.flush()
            if variant != "early":
                consumer.store_offsets(message)
    finally:
        consumer.close()


def kafka_python():
    from kafka import KafkaConsumer, KafkaProducer

    producer = KafkaProducer(bootstrap_servers=bootstrap)
    consumer = KafkaConsumer("orders", bootstrap_servers=bootstrap, group_id="billing", auto_commit_interval_ms=100)
    try:
        for record in consumer:
            if is_billed(record.value):
                producer.send("invoices", record.value).get()
    finally:
        if variant == "close":
            consumer.close()


async def aiokafka():
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    commits = {"auto_commit_interval_ms": 100} if variant == "early" else {"enable_auto_commit": False}
    consumer = AIOKafkaConsumer("orders", bootstrap_servers=bootstrap, group_id="billing", **commits)
    async with AIOKafkaProducer(bootstrap_servers=bootstrap) as producer, consumer:
        async for record in consumer:
            if await is_billed_async(record.value):
                await producer.send_and_wait("invoices", record.value)
            if variant != "early":
                await consumer.commit()


async def faststream():
    from faststream import AckPolicy, FastStream
    from faststream.kafka import KafkaBroker

    broker = KafkaBroker(bootstrap)
    variants = {"early": {"auto_commit_interval_ms": 100}, "ACK": {"ack_policy": AckPolicy.ACK}}

    @broker.subscriber("orders", group_id="billing", **variants.get(variant, {"ack_policy": AckPolicy.NACK_ON_ERROR}))
    async def bill(order: bytes):
        if await is_billed_async(order):
            await broker.publish(order, "invoices")

    await FastStream(broker).run()


def quix():
    from quixstreams import Application

    def count(_order, state):
        state.set("count", state.get("count", 0) + 1)

    app = Application(broker_address=bootstrap, consumer_group="billing", commit_interval=0.1)
    orders = app.dataframe(app.topic("orders", value_deserializer="bytes")).update(count, stateful=True)
    orders.filter(is_billed).to_topic(app.topic("invoices", value_serializer="bytes"))
    app.run()


if asyncio.iscoroutine(running := globals()[library]()):
    asyncio.run(running)
