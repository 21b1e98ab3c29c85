"""A billing service on aiokafka. It writes an invoice or a dead letter for each order."""

import asyncio
import json
import logging
import os

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRecord
from aiokafka.errors import KafkaError

CLIENT = {"bootstrap_servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "client_id": "billing"}
PAYMENT_SECONDS = 0.4
log = logging.getLogger("billing")


async def bill(producer: AIOKafkaProducer, record: ConsumerRecord) -> None:
    order = json.loads(record.value)
    log.info("received order %s", order["id"])
    await asyncio.sleep(PAYMENT_SECONDS)
    await producer.send_and_wait("invoices" if order["cents"] > 0 else "orders.DLT", record.value, record.key)
    log.info("settled order %s", order["id"])


async def consume() -> None:
    consumer = AIOKafkaConsumer(
        "orders", group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False, **CLIENT
    )
    async with AIOKafkaProducer(enable_idempotence=True, **CLIENT) as producer, consumer:
        while True:
            batches = await consumer.getmany(timeout_ms=1000)
            tasks = [asyncio.create_task(bill(producer, record)) for batch in batches.values() for record in batch]
            await asyncio.gather(*tasks)
            await consumer.commit()


async def main() -> None:
    while True:
        try:
            await consume()
        except KafkaError as error:
            log.warning("continuing at the committed offsets after %r", error)
            await asyncio.sleep(0.5)


logging.basicConfig(level=logging.WARNING)
log.setLevel(logging.INFO)
asyncio.run(main())
