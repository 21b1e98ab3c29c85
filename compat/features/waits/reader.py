"""A reader on a client for Python; see bench/waits/readers.ts."""
import sys

client, bootstrap, name = sys.argv[1:]


def show(value):
    print(value.decode(), flush=True)


if client == "kafka-python":
    from kafka import KafkaConsumer

    # Version 2 gives up after 2 s for its first answer, which a busy machine can exceed.
    patience = {key: 30_000 for key in ["api_version_auto_timeout_ms"] if key in KafkaConsumer.DEFAULT_CONFIG}
    for record in KafkaConsumer(name, bootstrap_servers=bootstrap, group_id=name, **patience):
        show(record.value)
elif client == "aiokafka":
    import asyncio

    from aiokafka import AIOKafkaConsumer

    async def read():
        async with AIOKafkaConsumer(name, bootstrap_servers=bootstrap, group_id=name) as consumer:
            async for record in consumer:
                show(record.value)

    asyncio.run(read())
else:
    from confluent_kafka import Consumer

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "group.protocol": client})
    consumer.subscribe([name])
    while True:
        message = consumer.poll(0.1)
        if message is not None and message.error() is None:
            show(message.value())
